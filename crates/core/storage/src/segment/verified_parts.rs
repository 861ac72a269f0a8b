//! Reads a segment as a sequence of valid batches and damage, whether a check has found that or not.

use std::io;
use std::ops::Range;

use record::Offset;

use super::Segment;
use super::batch_scan::find_batches;
use super::header_scan::LocatedBatch;
use crate::files::io_errors::is_unreadable;
use crate::files::{self, offset_gaps};

/// A part of a segment.
pub(crate) enum SegmentPart {
    /// A batch whose checksum is right.
    Batch(LocatedBatch),
    /// Other bytes, with the offsets that they may have had.
    Damage(Range<Offset>),
}

impl Segment {
    /// Calls `see` with the parts of the first `size` bytes, in order. All behind a bad sector counts as damage.
    pub(crate) fn verify_parts(&self, size: u32, mut see: impl FnMut(SegmentPart)) -> io::Result<()> {
        let (mut end, mut next, limit) = (0, self.base_offset, self.offset_limit());
        let (disk, dir) = (self.files.disk(), self.files.dir());
        let has_gaps = offset_gaps::are_allowed(disk, dir)?;
        let found = find_batches(&*self.log()?, 0, size, next..limit, true, |&header, position| {
            // No checksum covers the offset of a batch. For the last one, only the next segment can confirm it.
            let is_last_behind_gap =
                position == end && header.base_offset > next && position + header.total_len() as u32 == size;
            let next_segment = || disk.exists(&files::path(dir, header.next_offset(), files::LOG)).unwrap_or(false);
            if is_last_behind_gap && !has_gaps && !next_segment() {
                return;
            }
            if position > end {
                see(SegmentPart::Damage(next..header.base_offset));
            }
            see(SegmentPart::Batch(LocatedBatch { position, header, after_damage: position > end }));
            (end, next) = (position + header.total_len() as u32, header.next_offset());
        });
        match found {
            Err(error) if !is_unreadable(&error) && error.kind() != io::ErrorKind::UnexpectedEof => return Err(error),
            _ if end < size => see(SegmentPart::Damage(next..limit)),
            _ => {}
        }
        Ok(())
    }
}
