//! Finds the valid batches in the bytes of a segment, for recovery, for the scrubber and for readers.

use std::io;
use std::ops::Range;

use record::{Batch, BatchHeader, HEADER_LEN, MAGIC, Offset};

use crate::files::segment_byte_source::ReadAt;
use crate::segment::header_scan::is_plausible;

/// The batches and the damage that were found in a range of a segment.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ValidBatchExtent {
    /// The position in the segment at which the last valid batch ends.
    pub(crate) end: u32,
    /// The offset after the last valid batch of the segment.
    pub(crate) next_offset: Offset,
    /// The bytes before the last valid batch's end that belong to no valid batch.
    pub(crate) damage: Vec<DamagedBytes>,
}

/// Bytes of a segment that belong to no valid batch.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DamagedBytes {
    /// The positions of the damaged bytes in the segment's file.
    pub(crate) bytes: Range<u32>,
    /// The offset that the batch in the damaged bytes should have.
    pub(crate) offset: Offset,
}

/// Reads a segment of `len` bytes from `position`, the start of a batch. Calls `see` with the header and position of
/// each valid batch. Their offsets ascend and lie in `offsets`.
///
/// No checksum covers the base offset of a batch. So a batch behind a gap counts only if what follows confirms its
/// offsets, or if `has_gaps` is set, because the log is known to have gaps.
///
/// Bytes that look like batches but aren't make the search slow. If there are too many of them, the rest of the segment
/// counts as damage.
pub(crate) fn find_batches(
    file: &dyn ReadAt,
    position: u32,
    len: u32,
    offsets: Range<Offset>,
    has_gaps: bool,
    see: impl FnMut(&BatchHeader, u32),
) -> io::Result<ValidBatchExtent> {
    BufferedSegment::new(file, len, has_gaps).walk(position, offsets, see)
}

/// Finds the valid batches like [`find_batches`], but only those that begin at `positions`. It reads in pieces that
/// stay in the processor's cache.
pub(crate) fn find_batches_until(
    file: &dyn ReadAt,
    positions: Range<u32>,
    len: u32,
    offsets: Range<Offset>,
    has_gaps: bool,
) -> io::Result<ValidBatchExtent> {
    assert!(positions.end <= len, "batches begin within their segment");
    let whole = BufferedSegment::new(file, len, has_gaps);
    BufferedSegment { until: positions.end, piece_len: SMALL_PIECE_LEN, ..whole }.walk(
        positions.start,
        offsets,
        |_, _| (),
    )
}

/// The limit for bytes that are read only to find a wrong checksum, as a multiple of the segment's size. Beyond it the
/// search for batches ends.
const WASTED_SEGMENTS: u64 = 4;

/// A segment that is read in large pieces to find its valid batches.
struct BufferedSegment<'a> {
    file: &'a dyn ReadAt,
    len: u32,
    /// The position from which on no batch is wanted.
    until: u32,
    /// The number of bytes in one read, unless a batch is larger.
    piece_len: u32,
    /// `true` if the log is known to have gaps between its batches.
    has_gaps: bool,
    buffer: Vec<u8>,
    /// The position in the segment's file at which the buffer begins.
    from: u32,
    /// The number of bytes that were read only to find that a checksum is wrong. The search for batches ends when there
    /// are too many.
    wasted: u64,
    wasted_max: u64,
}

const PIECE_LEN: u32 = 1 << 20;
const SMALL_PIECE_LEN: u32 = 128 << 10;

impl<'a> BufferedSegment<'a> {
    fn new(file: &'a dyn ReadAt, len: u32, has_gaps: bool) -> BufferedSegment<'a> {
        let (piece_len, buffer, wasted_max) = (PIECE_LEN, Vec::new(), WASTED_SEGMENTS * u64::from(len));
        BufferedSegment { file, len, until: len, piece_len, has_gaps, buffer, from: 0, wasted: 0, wasted_max }
    }

    fn walk(
        mut self,
        position: u32,
        offsets: Range<Offset>,
        mut see: impl FnMut(&BatchHeader, u32),
    ) -> io::Result<ValidBatchExtent> {
        let mut extent = ValidBatchExtent { end: position, next_offset: offsets.start, damage: Vec::new() };
        while extent.end < self.until {
            let expected = extent.next_offset..offsets.end;
            // Behind damage any offset may come next, because nobody knows how many records are lost.
            let is_after_damage = extent.damage.last().is_some_and(|damage| damage.bytes.end == extent.end);
            match self.batch(extent.end, &expected)? {
                Some(header) if is_after_damage || self.is_in_place(extent.end, &header, &expected)? => {
                    see(&header, extent.end);
                    extent.end += header.total_len() as u32;
                    extent.next_offset = header.next_offset();
                }
                _ => {
                    let next = self.next_batch(extent.end, &expected)?;
                    let gave_up = self.wasted >= self.wasted_max;
                    // Bytes that no valid batch follows are no damage but the end of a write, which the caller handles.
                    let Some(position) = next.or(gave_up.then_some(self.len)) else { break };
                    extent.damage.push(DamagedBytes { bytes: extent.end..position, offset: extent.next_offset });
                    extent.end = position;
                }
            }
        }
        Ok(extent)
    }

    /// Returns `len` bytes of the segment from `position`, or fewer at the end of the file.
    fn at(&mut self, position: u32, len: u32) -> io::Result<&[u8]> {
        let len = len.min(self.len - position);
        let buffered = self.from..self.from + self.buffer.len() as u32;
        if position < buffered.start || position + len > buffered.end {
            // The beginning of a batch that the last piece has cut is not read again.
            let kept = if buffered.contains(&position) { (buffered.end - position) as usize } else { 0 };
            let kept_from = self.buffer.len() - kept;
            self.buffer.copy_within(kept_from.., 0);
            self.buffer.resize(len.max(self.piece_len.min(self.until.saturating_sub(position))) as usize, 0);
            self.from = position;
            let read = self.file.read_exact_at(&mut self.buffer[kept..], u64::from(position) + kept as u64);
            read.inspect_err(|_| self.buffer.clear())?;
        }
        let at = (position - self.from) as usize;
        Ok(&self.buffer[at..at + len as usize])
    }

    /// Returns the header of the batch at `position` if the batch is complete and valid and its offsets lie within
    /// `offsets`, otherwise `None`.
    fn batch(&mut self, position: u32, offsets: &Range<Offset>) -> io::Result<Option<BatchHeader>> {
        let Some(header) = self.at(position, HEADER_LEN as u32)?.first_chunk().map(BatchHeader::decode) else {
            return Ok(None);
        };
        let len = header.total_len() as u64;
        // The length is checked against the file before the batch is read, so a damaged one allocates no more than
        // that.
        let fits = is_plausible(&header, offsets.start)
            && header.next_offset() <= offsets.end
            && len <= u64::from(self.len - position);
        if !fits || self.wasted >= self.wasted_max {
            return Ok(None);
        }
        let batch = Batch::parse(self.at(position, len as u32)?);
        let valid = batch.ok().filter(Batch::crc_ok).map(|batch| *batch.header());
        self.wasted += if valid.is_none() { len } else { 0 };
        Ok(valid)
    }

    /// Returns whether the base offset of a valid batch can be trusted, since no checksum covers it. It must be the
    /// next offset, or what follows must continue from it: another batch, or at the end of the segment the next
    /// segment, which begins at `offsets.end`. If nothing follows, the offset is trusted only in a log that is known to
    /// have gaps.
    fn is_in_place(&mut self, position: u32, header: &BatchHeader, offsets: &Range<Offset>) -> io::Result<bool> {
        if header.base_offset == offsets.start {
            return Ok(true);
        }
        let behind = position + header.total_len() as u32;
        if behind == self.len {
            return Ok(self.has_gaps || header.next_offset() == offsets.end);
        }
        Ok(match self.batch(behind, offsets)? {
            Some(following) => following.base_offset >= header.next_offset(),
            None => self.has_gaps,
        })
    }

    /// Returns the position of the next valid batch after `position`, or `None` if none follows. If there is a
    /// plausible header at `position`, its length is tried first, because the records of a batch may contain something
    /// that looks like a batch.
    fn next_batch(&mut self, position: u32, offsets: &Range<Offset>) -> io::Result<Option<u32>> {
        let header = self.at(position, HEADER_LEN as u32)?.first_chunk().map(BatchHeader::decode);
        let header = header.filter(|header| header.total_len() >= HEADER_LEN);
        let end = header.map_or(0, |header| u64::from(position) + header.total_len() as u64);
        if header.is_some() && end < u64::from(self.len) && self.batch(end as u32, offsets)?.is_some() {
            return Ok(Some(end as u32));
        }
        // The file ends within this batch, so anything in it that looks like a batch comes from its records. That isn't
        // true if its length is what is wrong.
        let torn = header.filter(|header| {
            end >= u64::from(self.len) && is_plausible(header, offsets.start) && header.base_offset == offsets.start
        });
        // So only a batch with the offset after this one counts. A batch in a record may have any offset, but hardly
        // this one.
        let first = torn.map_or(offsets.start, |header| header.next_offset());
        self.search(position + 1, &(first..offsets.end), torn.is_some())
    }

    /// Returns the position of the first valid batch in the segment from `position` on, or `None` if there is none.
    /// With `exactly` its base offset must be the first of `offsets`.
    fn search(&mut self, mut position: u32, offsets: &Range<Offset>, exactly: bool) -> io::Result<Option<u32>> {
        while self.len - position >= HEADER_LEN as u32 {
            let bytes = self.at(position, PIECE_LEN)?;
            // Every batch has the magic byte, which is far cheaper to find than a right checksum.
            let Some(at) = bytes.iter().skip(MAGIC_AT).position(|byte| *byte == MAGIC as u8) else {
                position += (bytes.len() - MAGIC_AT) as u32;
                continue;
            };
            position += at as u32;
            let found = self.batch(position, offsets)?;
            if found.is_some_and(|header| !exactly || header.base_offset == offsets.start) {
                return Ok(Some(position));
            }
            position += 1;
        }
        Ok(None)
    }
}

/// The position of the byte in a batch that holds the version of the format.
const MAGIC_AT: usize = 16;

#[cfg(test)]
mod tests;
