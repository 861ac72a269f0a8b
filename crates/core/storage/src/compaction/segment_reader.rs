//! Reads the batches of a segment from its start to its end, with large reads that don't evict the page cache of
//! clients.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use host::File;
use record::{Batch, BatchHeader, DecompressionLimits, HEADER_LEN, Offset};

use super::error::CompactionError;
use crate::segment::Segment;
use crate::segment::header_scan::is_plausible;

/// The size of the largest record that is decompressed, in bytes. Produce has a lower limit, but not for the batches
/// from before the topic was compacted.
pub(crate) const RECORD_BYTES_MAX: usize = DecompressionLimits::LARGEST_BATCH.max_decompressed_bytes;

/// A function that is told the number of bytes before they are read or written. It waits until the budget for I/O
/// allows them. Its error `Interrupted` ends the compaction.
pub type IoThrottle<'a> = &'a dyn Fn(u64) -> io::Result<()>;

/// The batches of a sealed segment, one after the other. Their checksums and the order of their offsets are verified.
pub(crate) struct SegmentBatchReader<'a> {
    segment: &'a Segment,
    file: Arc<File>,
    cache: PageCacheEvictor,
    pace: IoThrottle<'a>,
    /// The number of bytes that one read should return.
    buffer_bytes: u32,
    buffer: Vec<u8>,
    /// The position in the file at which the buffer begins.
    buffered_from: u32,
    /// The position in the file of the next batch.
    position: u32,
    /// The position in the file after the last batch.
    len: u32,
    /// The offsets that the remaining batches may have.
    offsets: Range<Offset>,
}

impl<'a> SegmentBatchReader<'a> {
    /// Opens the sealed segment and begins at the batch at `position`.
    pub(crate) fn open(
        segment: &'a Segment,
        position: u32,
        buffer_bytes: u32,
        pace: IoThrottle<'a>,
    ) -> Result<SegmentBatchReader<'a>, CompactionError> {
        if let Some(damage) = segment.losses().next() {
            return Err(CompactionError::Damaged { segment: damage.segment, position: damage.position });
        }
        SegmentBatchReader::part(segment, position..segment.sealed_size().unwrap_or_default(), buffer_bytes, pace)
    }

    /// Opens a part of the sealed segment that begins and ends between two batches, and has no damage.
    pub(crate) fn part(
        segment: &'a Segment,
        positions: Range<u32>,
        buffer_bytes: u32,
        pace: IoThrottle<'a>,
    ) -> Result<SegmentBatchReader<'a>, CompactionError> {
        let file = segment.log().map_err(|error| segment.read_error(error))?;
        let cache = PageCacheEvictor::new(segment, &file, positions.clone())?;
        let (Range { start: position, end: len }, buffer_bytes) = (positions, buffer_bytes.max(1));
        let (buffer, buffered_from) = (Vec::new(), position);
        let offsets = segment.base_offset..segment.offset_limit();
        Ok(SegmentBatchReader {
            segment,
            file,
            cache,
            pace,
            buffer_bytes,
            buffer,
            buffered_from,
            position,
            len,
            offsets,
        })
    }

    /// Takes a batch with offsets from `end` on for damage, because the next segment begins there.
    pub(crate) fn ending_at(self, end: Offset) -> SegmentBatchReader<'a> {
        SegmentBatchReader { offsets: self.offsets.start..end.min(self.offsets.end), ..self }
    }

    /// Returns the next batch of the segment, or `None` at its end.
    pub(crate) fn next(&mut self) -> Result<Option<Batch<'_>>, CompactionError> {
        if self.position >= self.len {
            self.cache.release(self.len);
            return Ok(None);
        }
        let (segment, position) = (self.segment, self.position);
        let damaged = || CompactionError::from(segment.corrupt(position));
        let Some(header) = self.bytes(position, HEADER_LEN)?.first_chunk().map(BatchHeader::decode) else {
            return Err(damaged());
        };
        // Checked before the batch is read, so that a damaged length allocates no memory.
        let is_whole = header.total_len() <= (self.len - position) as usize;
        // No checksum covers the offsets, and a record that seems to be later would replace the last one of its key.
        if !is_whole || !is_plausible(&header, self.offsets.start) || header.next_offset() > self.offsets.end {
            return Err(damaged());
        }
        self.offsets.start = header.next_offset();
        self.position += header.total_len() as u32;
        let batch = Batch::parse(self.bytes(position, header.total_len())?).ok().filter(Batch::crc_ok);
        batch.map(Some).ok_or_else(damaged)
    }

    /// Returns `len` bytes of the file from `position`, or fewer at the end of the segment.
    fn bytes(&mut self, position: u32, len: usize) -> Result<&[u8], CompactionError> {
        let len = len.min((self.len - position) as usize);
        let at = (position - self.buffered_from) as usize;
        if at + len <= self.buffer.len() {
            return Ok(&self.buffer[at..at + len]);
        }
        let read = len.max(self.buffer_bytes as usize).min((self.len - position) as usize);
        (self.pace)(read as u64)?;
        self.cache.release(position);
        self.buffer.resize(read, 0);
        self.buffered_from = position;
        self.file.read_exact_at(&mut self.buffer, position.into()).map_err(|error| self.segment.read_error(error))?;
        Ok(&self.buffer[..len])
    }
}

/// Removes from the page cache what only the compaction has read, so that the records that clients read stay there.
struct PageCacheEvictor {
    file: Arc<File>,
    /// The position in the file at which the first piece begins.
    from: u32,
    /// For each piece of the file, whether some of it was in the page cache before.
    was_cached: Vec<bool>,
    /// The number of pieces that were given back.
    released: usize,
}

/// The size of a piece of a file, for each of which the kernel is asked whether clients use it.
const PIECE_BYTES: u32 = 1 << 20;

impl PageCacheEvictor {
    /// Notes which pieces of the file are in the page cache at `positions`. If the system doesn't report that, all
    /// pieces stay there.
    fn new(segment: &Segment, file: &Arc<File>, positions: Range<u32>) -> io::Result<PageCacheEvictor> {
        let reports = !positions.is_empty() && segment.files().open_files().reports_cached(file, 0)?;
        let pieces = if reports { positions.len().div_ceil(PIECE_BYTES as usize) } else { 0 };
        let was_cached = |piece: usize| {
            let position = u64::from(positions.start) + piece as u64 * u64::from(PIECE_BYTES);
            let len = u64::from(PIECE_BYTES).min(u64::from(positions.end) - position);
            file.cached_bytes(position, len) != Some(0)
        };
        let was_cached = (0..pieces).map(was_cached).collect();
        Ok(PageCacheEvictor { file: Arc::clone(file), from: positions.start, was_cached, released: 0 })
    }

    /// Removes the pieces before `position` from the page cache, except for those that were there before.
    fn release(&mut self, position: u32) {
        let is_end = |piece: usize| piece == self.was_cached.len();
        let passed = ((position - self.from).div_ceil(PIECE_BYTES) as usize).min(self.was_cached.len());
        // The last piece before `position` may continue after it.
        let passed = if is_end(passed) { passed } else { passed.saturating_sub(1) };
        while self.released < passed {
            if !self.was_cached[self.released] {
                let position = u64::from(self.from) + self.released as u64 * u64::from(PIECE_BYTES);
                self.file.forget_cached(position, u64::from(PIECE_BYTES));
            }
            self.released += 1;
        }
    }
}
