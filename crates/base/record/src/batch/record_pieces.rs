//! The records of a batch, decompressed a few at a time. Memory grows with the largest record, not with the batch.

use super::header::BatchHeader;
use super::malformed_record::MalformedRecord;
use super::records::{RecordError, Records};
use super::varint::ByteCursor;
use crate::codec::{CodecError, Compression, DecompressionLimits, Decompressor};

/// The largest size of all decompressed records of a batch, in bytes. It only bounds the time. A compaction can make
/// tiny records almost twice as large, because it encodes their timestamps again.
const BATCH_BYTES_MAX: usize = 2 * DecompressionLimits::LARGEST_BATCH.max_decompressed_bytes;

/// The size of the decompressed records up to which a reader keeps all of them, in bytes.
const KEPT_BYTES_MAX: usize = 512 << 10;

/// A reader that returns the records of a batch in pieces, each of which has whole records.
pub struct RecordPieces<'a> {
    header: BatchHeader,
    body: &'a [u8],
    /// The decompression of `body`; `None` if the records are not compressed, and so are one piece.
    stream: Option<Decompressor<'a>>,
    record_bytes_max: usize,
    /// The index in the batch of the next piece's first record.
    index: i32,
    /// The length in bytes of the last piece, which `stream` still holds.
    returned_len: usize,
}

impl<'a> RecordPieces<'a> {
    pub(crate) fn new(header: BatchHeader, body: &'a [u8], record_bytes_max: usize) -> Result<Self, RecordError> {
        let stream = match header.attributes.compression().map_err(|id| RecordError::UnknownCodec { id })? {
            Compression::None => None,
            codec => Some(Decompressor::new(codec, body, BATCH_BYTES_MAX)?.keeping(KEPT_BYTES_MAX)),
        };
        Ok(RecordPieces { header, body, stream, record_bytes_max, index: 0, returned_len: 0 })
    }

    /// Returns the header of the batch.
    pub(crate) fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Goes back to the first record. The records of a usual batch are still there, and are not decompressed again.
    pub(crate) fn rewind(&mut self) -> Result<(), RecordError> {
        if self.stream.as_mut().is_some_and(|stream| !stream.rewind()) {
            // First, so that the new stream gets the thread's decoder.
            self.stream = None;
            *self = RecordPieces::new(self.header, self.body, self.record_bytes_max)?;
        }
        (self.index, self.returned_len) = (0, 0);
        Ok(())
    }

    /// Returns the next records; `None` after the last one.
    ///
    /// # Errors
    /// The records can't be decompressed, one is too large, or their lengths don't fit the batch.
    pub fn next_piece(&mut self) -> Result<Option<Records<'_>>, RecordError> {
        let (index, count) = (self.index, self.header.record_count);
        let Some(stream) = self.stream.as_mut().filter(|_| count > 0) else {
            self.index = count;
            return Ok((index < count).then(|| Records::over(&self.header, self.body)));
        };
        stream.pass(std::mem::take(&mut self.returned_len));
        if index == count {
            // Reading to the end also makes the codec verify its own checksum.
            let has_more = !stream.unread().is_empty() || stream.more()?;
            let trailing = RecordError::Malformed { index: count - 1, reason: MalformedRecord::TrailingBytes };
            return if has_more { Err(trailing) } else { Ok(None) };
        }
        loop {
            match whole_records(stream.unread(), count - index) {
                Ok((records, len)) => {
                    (self.index, self.returned_len) = (index + records, len);
                    return Ok(Some(Records::over(&self.header, &stream.unread()[..len]).numbered(index..self.index)));
                }
                Err(MalformedRecord::Truncated) if stream.unread().len() > self.record_bytes_max => {
                    let codec = self.header.attributes.compression().unwrap_or_default();
                    return Err(CodecError::TooLarge { codec, allowed: self.record_bytes_max }.into());
                }
                Err(MalformedRecord::Truncated) if stream.more()? => {}
                Err(reason) => return Err(RecordError::Malformed { index, reason }),
            }
        }
    }
}

/// Returns the number of whole records at the start of `bytes`, from 1 to `count_max`, and their length in bytes.
fn whole_records(bytes: &[u8], count_max: i32) -> Result<(i32, usize), MalformedRecord> {
    let (mut count, mut rest) = (1, after_record(bytes)?);
    while count < count_max
        && let Ok(after) = after_record(rest)
    {
        (count, rest) = (count + 1, after);
    }
    Ok((count, bytes.len() - rest.len()))
}

fn after_record(bytes: &[u8]) -> Result<&[u8], MalformedRecord> {
    let mut cursor = ByteCursor::new(bytes);
    let len = usize::try_from(cursor.varint()?).map_err(|_| MalformedRecord::NegativeLength)?;
    cursor.take(len)?;
    Ok(cursor.remaining())
}
