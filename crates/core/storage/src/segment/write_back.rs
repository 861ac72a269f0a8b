//! Chooses the parts of an active segment that are written to the disk behind its writer.
//!
//! Left alone, the kernel collects gigabytes of dirty pages and writes them in a burst, during which appends stall.

use std::ops::Range;

/// The size of the pieces. Each costs a system call and a request to the disk, whatever its size.
const PIECE_BYTES: u32 = 2 << 20;
const PAGE_BYTES: u32 = 4096;

/// The progress of the write-back of one active segment.
#[derive(Debug)]
pub(super) struct WriteBackProgress {
    /// The position below which the write-back was started.
    started: u32,
    /// The position at which the next piece ends.
    piece_end: u32,
}

impl WriteBackProgress {
    /// Begins at `position`. `seed` chooses the size of the first piece, so that the partitions of a topic, which grow
    /// at the same rate, don't all complete their pieces at the same moment.
    pub(super) fn new(position: u32, seed: u64) -> WriteBackProgress {
        let first_pages = 1 + (seed % u64::from(PIECE_BYTES / PAGE_BYTES)) as u32;
        WriteBackProgress { started: position, piece_end: (position / PAGE_BYTES + first_pages) * PAGE_BYTES }
    }

    /// Returns the new whole pieces below `position`, the end of the segment. They end with a page, so the writer
    /// never changes a page that is on its way to the disk.
    pub(super) fn take_pieces(&mut self, position: u32) -> Option<Range<u32>> {
        let end = position - position.checked_sub(self.piece_end)? % PIECE_BYTES;
        self.piece_end = end + PIECE_BYTES;
        self.take_rest(end)
    }

    /// Returns all bytes below `end` that were not returned yet.
    pub(super) fn take_rest(&mut self, end: u32) -> Option<Range<u32>> {
        Some(std::mem::replace(&mut self.started, end)..end).filter(|rest| !rest.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_is_written_back_once_and_at_most_a_piece_behind_the_writer() {
        for (start, seed, step) in [(0, 0, 1000), (70_001, 511, 65_537), (5, 77, 5 << 20)] {
            let (mut progress, mut next) = (WriteBackProgress::new(start, seed), start);
            for position in (start..20 << 20).step_by(step) {
                if let Some(pieces) = progress.take_pieces(position) {
                    assert_eq!((pieces.start, pieces.end % PAGE_BYTES), (next, 0));
                    next = pieces.end;
                }
                assert!(next <= position && position - next < PIECE_BYTES, "{next} at {position}");
            }
            assert_eq!([(); 2].map(|()| progress.take_rest(21 << 20)), [Some(next..21 << 20), None]);
        }
    }
}
