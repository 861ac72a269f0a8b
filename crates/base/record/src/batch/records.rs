//! The records of a batch, read one by one without copying them.
//!
//! ```text
//! length varint | attributes i8 | timestamp delta varlong | offset delta varint
//!   | key length varint, key | value length varint, value
//!   | header count varint | { key length varint, key | value length varint, value } ...
//! ```

use super::header::BatchHeader;
use super::malformed_record::MalformedRecord;
use super::varint::ByteCursor;
use crate::codec::{CodecError, Compression, DecompressionLimits, decompress};
use crate::ids::{Offset, Timestamp};

/// A record. It borrows from its batch, or from the buffer that the batch was decompressed into.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// The offset of the record in its partition.
    pub offset: Offset,
    /// The timestamp that the producer gave the record, or the time of the append if the batch states so.
    pub timestamp: Timestamp,
    /// The key of the record; `None` for a null key.
    pub key: Option<&'a [u8]>,
    /// The value of the record; `None` for null, which deletes the key on a compacted topic.
    pub value: Option<&'a [u8]>,
    /// The headers of the record in the order of the producer. Several may have the same key (KIP-82).
    pub headers: Headers<'a>,
}

/// A header of a record. Its key should be UTF-8, but no broker checks that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    /// The key of the header, which is never null.
    pub key: &'a [u8],
    /// The value of the header; `None` for null.
    pub value: Option<&'a [u8]>,
}

/// An iterator over the records of a batch. It ends after the first error.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    cursor: ByteCursor<'a>,
    base_offset: Offset,
    base_timestamp: Timestamp,
    /// The timestamp of all records in the batch, if the batch uses the time of the append.
    append_time: Option<Timestamp>,
    index: i32,
    count: i32,
}

/// The facts about the records of a batch that tell whether any may name a schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordsOutline {
    /// `true` if a record has headers.
    pub has_headers: bool,
    /// The length of the longest key or value whose first byte is zero; 0 if there is none.
    pub zero_led_len_max: usize,
}

impl<'a> Records<'a> {
    pub(crate) fn decompress(
        header: &BatchHeader,
        body: &'a [u8],
        limits: &DecompressionLimits,
        scratch: &'a mut Vec<u8>,
    ) -> Result<Records<'a>, RecordError> {
        let body = match header.attributes.compression() {
            Ok(Compression::None) => body,
            Ok(codec) => {
                decompress(codec, body, limits, scratch)?;
                scratch
            }
            Err(id) => return Err(RecordError::UnknownCodec { id }),
        };
        Ok(Records::over(header, body))
    }

    /// Returns an iterator over the decompressed records in `body`, which belong to a batch with this header.
    pub(crate) fn over(header: &BatchHeader, body: &'a [u8]) -> Records<'a> {
        Records {
            cursor: ByteCursor::new(body),
            base_offset: header.base_offset,
            base_timestamp: header.base_timestamp,
            append_time: header.attributes.is_log_append_time().then_some(header.max_timestamp),
            index: 0,
            count: header.record_count,
        }
    }

    /// Returns the iterator for bytes that have only the records with these `indexes` in their batch.
    pub(crate) fn numbered(self, indexes: std::ops::Range<i32>) -> Records<'a> {
        Records { index: indexes.start, count: indexes.end, ..self }
    }

    /// Returns the uncompressed bytes of the records that the iterator hasn't returned yet. Each key, value and header
    /// lies in them in one piece.
    pub fn rest(&self) -> &'a [u8] {
        self.cursor.remaining()
    }

    /// Returns an outline of the remaining records, without building a [`Record`] for each.
    /// Returns `None` if one is malformed.
    pub fn outline(&self) -> Option<RecordsOutline> {
        let zero_led_len = |bytes: Option<&[u8]>| if let Some(bytes @ [0, ..]) = bytes { bytes.len() } else { 0 };
        let (mut cursor, mut outline) = (self.cursor, RecordsOutline::default());
        for _ in self.index..self.count {
            let RecordFields { key, value, headers, .. } = RecordFields::read(&mut cursor).ok()?;
            outline.has_headers |= headers.count > 0;
            outline.zero_led_len_max = outline.zero_led_len_max.max(zero_led_len(key)).max(zero_led_len(value));
        }
        (cursor.is_empty() || self.index >= self.count).then_some(outline)
    }

    fn read(&mut self) -> Result<Record<'a>, MalformedRecord> {
        let fields = RecordFields::read(&mut self.cursor)?;
        if self.index + 1 == self.count && !self.cursor.is_empty() {
            return Err(MalformedRecord::TrailingBytes);
        }
        // Producers subtract with wrap-around too, so this restores every timestamp.
        let own_time = Timestamp(self.base_timestamp.0.wrapping_add(fields.timestamp_delta));
        Ok(Record {
            offset: Offset(self.base_offset.0.saturating_add(i64::from(fields.offset_delta))),
            timestamp: self.append_time.unwrap_or(own_time),
            key: fields.key,
            value: fields.value,
            headers: fields.headers,
        })
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = Result<Record<'a>, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.index >= self.count {
            return None;
        }
        let index = self.index;
        let record = self.read().map_err(|reason| RecordError::Malformed { index, reason });
        self.index = if record.is_ok() { index + 1 } else { self.count };
        Some(record)
    }
}

/// An iterator over the headers of a record. It cannot fail, because the headers were checked with the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Headers<'a> {
    count: u32,
    bytes: &'a [u8],
}

impl<'a> Headers<'a> {
    /// Checks that `bytes` consists of `count` headers, and returns an iterator over them.
    #[inline]
    pub(crate) fn check(count: i32, bytes: &'a [u8]) -> Result<Headers<'a>, MalformedRecord> {
        let count = u32::try_from(count).map_err(|_| MalformedRecord::HeaderCount)?;
        if count != 0 {
            check_headers(count, bytes)?;
        } else if !bytes.is_empty() {
            return Err(MalformedRecord::TrailingBytes);
        }
        Ok(Headers { count, bytes })
    }

    /// Returns an iterator over the last part of a valid record: the number of its headers, and these.
    #[inline(always)]
    pub(crate) fn of_valid(bytes: &'a [u8]) -> Headers<'a> {
        let mut cursor = ByteCursor::new(bytes);
        Headers { count: cursor.varint().map_or(0, i32::unsigned_abs), bytes: cursor.remaining() }
    }
}

impl<'a> Iterator for Headers<'a> {
    type Item = Header<'a>;

    fn next(&mut self) -> Option<Header<'a>> {
        self.count = self.count.checked_sub(1)?;
        let mut cursor = ByteCursor::new(self.bytes);
        let header = read_header(&mut cursor).ok()?;
        self.bytes = cursor.remaining();
        Some(header)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.count as usize, Some(self.count as usize))
    }
}

impl ExactSizeIterator for Headers<'_> {}

/// An error in the records of a batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// A record of the batch violates the record format.
    #[error("record {index} of the batch: {reason}")]
    Malformed {
        /// The index in the batch of the malformed record, from 0.
        index: i32,
        /// The way in which the record violates the format.
        reason: MalformedRecord,
    },
    /// The attributes of the batch contain the id of an unknown codec.
    #[error("unknown compression codec {id}")]
    UnknownCodec {
        /// The id of the unknown codec: 5, 6 or 7.
        id: u8,
    },
    /// The records of the batch cannot be decompressed.
    #[error(transparent)]
    Codec(#[from] CodecError),
}

/// The decoded fields of a record. Its offset and timestamp are relative to those in the batch header.
pub(crate) struct RecordFields<'a> {
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i32,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: Headers<'a>,
}

impl<'a> RecordFields<'a> {
    /// Reads one record and moves `cursor` to the next. The fields must fill the length of the record exactly.
    ///
    /// Always inlined, so that the compiler can drop the fields that the caller does not use.
    #[inline(always)]
    pub(crate) fn read(cursor: &mut ByteCursor<'a>) -> Result<RecordFields<'a>, MalformedRecord> {
        let len = usize::try_from(cursor.varint()?).map_err(|_| MalformedRecord::NegativeLength)?;
        let mut record = ByteCursor::new(cursor.take(len)?);
        // The attributes of a record have no meaning yet.
        record.byte()?;
        Ok(RecordFields {
            timestamp_delta: record.varlong()?,
            offset_delta: record.varint()?,
            key: record.nullable_bytes()?,
            value: record.nullable_bytes()?,
            headers: Headers::check(record.varint()?, record.remaining())?,
        })
    }
}

/// Checks that `bytes` consists of `count` headers. Each has two lengths, so the number of bytes limits `count` before
/// any is read.
#[inline(never)]
fn check_headers(count: u32, bytes: &[u8]) -> Result<(), MalformedRecord> {
    if count as usize > bytes.len() / 2 {
        return Err(MalformedRecord::HeaderCount);
    }
    let mut cursor = ByteCursor::new(bytes);
    for _ in 0..count {
        read_header(&mut cursor)?;
    }
    if cursor.is_empty() { Ok(()) } else { Err(MalformedRecord::TrailingBytes) }
}

fn read_header<'a>(cursor: &mut ByteCursor<'a>) -> Result<Header<'a>, MalformedRecord> {
    let key = cursor.nullable_bytes()?.ok_or(MalformedRecord::NegativeLength)?;
    Ok(Header { key, value: cursor.nullable_bytes()? })
}

#[cfg(test)]
mod tests;
