//! Reads the batch headers of a segment one after the other, a few KiB at a time.

use std::io;

use record::{Batch, BatchHeader, HEADER_LEN, MAGIC, Offset, TransactionMarker};

use super::Segment;
use crate::files::open_files::ReadMode;
use crate::producers::ProducerStates;
use crate::read_error::BatchHeaderScanError;

/// A batch header with its position in the segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LocatedBatch {
    /// The number of bytes in the segment before the batch.
    pub(crate) position: u32,
    pub(crate) header: BatchHeader,
    /// `true` if damaged bytes, found by recovery, lie between the previous batch and this one.
    pub(crate) after_damage: bool,
}

impl LocatedBatch {
    /// Returns the position after this batch, at which the next one begins.
    pub(crate) fn end(&self) -> u32 {
        self.position + self.header.total_len() as u32
    }

    /// Returns the marker in a control batch of `segment`; `None` for other batches.
    pub(crate) fn marker(&self, segment: &Segment) -> io::Result<Option<TransactionMarker>> {
        if !self.header.attributes.is_control() {
            return Ok(None);
        }
        Ok(Batch::parse(&self.bytes(segment)?).ok().as_ref().and_then(TransactionMarker::read))
    }

    /// Updates the state of the producer for this batch of `segment`.
    pub(crate) fn replay_into(&self, producers: &mut ProducerStates, segment: &Segment) -> io::Result<()> {
        self.marker(segment).map(|marker| producers.replay_with(&self.header, marker))
    }

    /// Reads the batch in `segment`, and returns whether its checksum is right.
    pub(crate) fn is_intact(&self, segment: &Segment) -> io::Result<bool> {
        Ok(Batch::parse(&self.bytes(segment)?).is_ok_and(|batch| batch.crc_ok()))
    }

    fn bytes(&self, segment: &Segment) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.header.total_len()];
        segment.read_log(&mut bytes, u64::from(self.position), ReadMode::MayBlock).map(|()| bytes)
    }
}

/// An iterator over the batches of a segment from the start of one of them up to the position `end`.
pub(crate) struct BatchHeaderScan<'a> {
    segment: &'a Segment,
    position: u32,
    end: u32,
    mode: ReadMode,
    /// The lowest offset at which the next batch may begin.
    min_offset: Offset,
    buffer: [u8; BUFFER_LEN],
    /// The position in the segment's file of the first byte in `buffer`.
    buffered_from: u32,
    buffered_len: usize,
}

const BUFFER_LEN: usize = 4096;

impl<'a> BatchHeaderScan<'a> {
    pub(crate) fn new(segment: &'a Segment, from: u32, end: u32, mode: ReadMode) -> BatchHeaderScan<'a> {
        let min_offset = segment.base_offset;
        let buffer = [0; BUFFER_LEN];
        BatchHeaderScan { segment, position: from, end, mode, min_offset, buffer, buffered_from: 0, buffered_len: 0 }
    }

    /// Returns the position in the segment at which the next batch begins.
    pub(crate) fn position(&self) -> u32 {
        self.position
    }

    /// Restarts the scan at `position`, the start of a batch, and keeps the buffered bytes.
    pub(crate) fn again_from(self, position: u32) -> BatchHeaderScan<'a> {
        BatchHeaderScan { position, min_offset: self.segment.base_offset, ..self }
    }

    /// Returns the next batch of the segment, or `None` at the end of the scan.
    pub(crate) fn next(&mut self) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
        let after_damage = self.skip_damage();
        if self.position >= self.end {
            return Ok(None);
        }
        let header = self.header()?;
        let located = LocatedBatch { position: self.position, header, after_damage };
        self.position = located.end();
        // The disk may have changed the header's last offset. So the next batch only has to begin above the base
        // offset: one bad header must not hide all batches behind it.
        self.min_offset = header.base_offset + 1;
        Ok(Some(located))
    }

    /// Returns the segment's batch that holds `offset`, or the next one if none does. Fails at an invalid header.
    ///
    /// The disk may have changed the last offset in a header, so that several batches seem to hold `offset`. Then the
    /// last of them is returned, because a wrong header must not hide the batches behind it.
    pub(crate) fn find(self, offset: Offset) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
        self.search(offset, false)
    }

    /// Returns the batch like [`BatchHeaderScan::find`], also if it lies behind invalid headers whose lengths are
    /// intact. That suits only readers: a log must not be cut behind damage that it doesn't know.
    pub(crate) fn find_to_read(self, offset: Offset) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
        self.search(offset, true)
    }

    fn search(mut self, offset: Offset, skips: bool) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
        let mut claims: Option<LocatedBatch> = None;
        loop {
            match self.next() {
                Ok(Some(located)) if located.header.base_offset >= offset => {
                    let is_exact = located.header.base_offset == offset;
                    return Ok(if is_exact { Some(located) } else { claims.or(Some(located)) });
                }
                Ok(Some(located)) if located.header.last_offset() >= offset => claims = Some(located),
                Ok(Some(_)) => {}
                Ok(None) => return Ok(claims),
                Err(BatchHeaderScanError::NoBatch { .. }) if skips && self.skip_invalid_batch(offset)? => claims = None,
                Err(BatchHeaderScanError::NoBatch { .. }) if claims.is_some() => return Ok(claims),
                Err(error) => return Err(error),
            }
        }
    }

    /// Moves the scan behind the next batch, whose header is invalid. Returns whether the scan may continue: the length
    /// must lead to a header that begins at or below `offset`, because the invalid batch may hold `offset` otherwise.
    fn skip_invalid_batch(&mut self, offset: Offset) -> io::Result<bool> {
        let left = (self.end - self.position) as usize;
        if left < 2 * HEADER_LEN {
            return Ok(false);
        }
        let invalid = BatchHeader::decode(self.header_bytes()?);
        let has_follower = (HEADER_LEN..=left - HEADER_LEN).contains(&invalid.total_len());
        if !has_follower || !(self.min_offset..offset).contains(&invalid.base_offset) {
            return Ok(false);
        }
        (self.position, self.min_offset) = (self.position + invalid.total_len() as u32, invalid.base_offset + 1);
        let next = BatchHeader::decode(self.header_bytes()?);
        Ok((self.min_offset..=offset).contains(&next.base_offset))
    }

    fn skip_damage(&mut self) -> bool {
        let before = self.position;
        for damage in self.segment.damage() {
            // An index entry may lead into the middle of the damage.
            if damage.position <= self.position && self.position < damage.end() {
                self.position = damage.end();
            }
        }
        self.position > before
    }

    fn header(&mut self) -> Result<BatchHeader, BatchHeaderScanError> {
        let no_batch = BatchHeaderScanError::NoBatch { position: self.position };
        let left = self.end - self.position;
        if (left as usize) < HEADER_LEN {
            return Err(no_batch);
        }
        let header = BatchHeader::decode(self.header_bytes()?);
        let is_batch = is_plausible(&header, self.min_offset)
            && header.last_offset() < self.segment.offset_limit()
            && header.total_len() <= left as usize;
        if is_batch { Ok(header) } else { Err(no_batch) }
    }

    fn header_bytes(&mut self) -> io::Result<&[u8; HEADER_LEN]> {
        let is_buffered = self.position >= self.buffered_from
            && (self.position - self.buffered_from) as usize + HEADER_LEN <= self.buffered_len;
        if !is_buffered {
            // Damaged bytes may be unreadable, or lie beyond the end of a shortened file.
            let mut ahead = self.segment.damage().iter().map(|damage| damage.position.saturating_sub(self.position));
            let intact = ahead.find(|len| *len as usize >= HEADER_LEN).unwrap_or(u32::MAX);
            let len = BUFFER_LEN.min(intact.min(self.end - self.position) as usize);
            // A failed read leaves the buffer partly overwritten.
            self.buffered_len = 0;
            let buffer = &mut self.buffer[..len];
            self.segment.read_log(buffer, u64::from(self.position), self.mode)?;
            (self.buffered_from, self.buffered_len) = (self.position, len);
        }
        let at = (self.position - self.buffered_from) as usize;
        Ok(self.buffer[at..].first_chunk().expect("a whole header is in the buffer"))
    }
}

/// Returns whether `header` can be that of a batch at or above `min_offset`. Does not verify the checksum.
pub(crate) fn is_plausible(header: &BatchHeader, min_offset: Offset) -> bool {
    header.magic == MAGIC
        && header.total_len() >= HEADER_LEN
        && header.last_offset_delta >= 0
        && header.base_offset >= min_offset
        && header.base_offset.0 < i64::MAX - (1 << 32)
}
