//! Removes records from a stored batch, as log compaction does.
//!
//! The offsets of the batch stay, and so do its codec and its producer's sequence numbers. The records that remain are
//! copied byte for byte. Only if the batch gets a delete horizon (KIP-534), the timestamps in them are encoded again:
//! the horizon takes the place of the base timestamp, to which they are relative.

use super::header::{BatchHeader, HEADER_LEN, LOG_OVERHEAD};
use super::malformed_record::MalformedRecord;
use super::record_pieces::RecordPieces;
use super::records::RecordError;
use super::restored::seal;
use super::varint::{ByteCursor, put_varint, varint_len};
use crate::codec::{Compression, Compressor, compress};
use crate::ids::Timestamp;

/// The number of bytes of records above which a new batch is compressed in pieces. One call is cheaper for a smaller
/// batch, and writes its size into a zstd frame.
const PENDING_BYTES_MAX: usize = 4 << 20;

/// Returns the batch that `pieces` reads, with only those records whose element in `keeps` is `true`.
/// Begins at the first record, even if `pieces` has returned some already.
/// `delete_horizon` becomes the delete horizon of the batch; with `None`, the batch keeps its own.
///
/// # Errors
/// The records can't be read.
///
/// # Panics
/// If the new batch would exceed 2 GiB, the limit of the format.
pub fn retain_records(
    mut pieces: RecordPieces<'_>,
    keeps: &[bool],
    delete_horizon: Option<Timestamp>,
) -> Result<Vec<u8>, RecordError> {
    pieces.rewind()?;
    let header = *pieces.header();
    let base_timestamp = delete_horizon.unwrap_or(header.base_timestamp);
    let codec = header.attributes.compression().unwrap_or_default();
    let mut kept = KeptRecords { codec, pending: Vec::new(), earlier: None };
    let (mut keeps, mut record_count, mut largest) = ((0..).zip(keeps), 0, None);
    while let Some(piece) = pieces.next_piece()? {
        let mut cursor = ByteCursor::new(piece.rest());
        while !cursor.is_empty()
            && let Some((index, keeps)) = keeps.next()
        {
            let record = RawRecord::read(&mut cursor).map_err(|reason| RecordError::Malformed { index, reason })?;
            if *keeps {
                let timestamp = Timestamp(header.base_timestamp.0.wrapping_add(record.timestamp_delta));
                largest = largest.max(Some(timestamp));
                record_count += 1;
                kept.add(&record, timestamp.0.wrapping_sub(base_timestamp.0));
            }
        }
    }
    // With `LogAppendTime` the header has the only timestamp that counts.
    let is_append_time = header.attributes.is_log_append_time();
    let max_timestamp = largest.filter(|_| !is_append_time).unwrap_or(header.max_timestamp);
    let attributes = match delete_horizon {
        Some(_) => header.attributes.with_delete_horizon(),
        None => header.attributes,
    };
    Ok(sealed(BatchHeader { attributes, base_timestamp, max_timestamp, record_count, ..header }, kept.finish()))
}

/// The records of a batch that is rewritten.
struct KeptRecords {
    codec: Compression,
    /// The last records, which are not compressed yet.
    pending: Vec<u8>,
    /// The compression of the records before `pending`; `None` if there are none.
    earlier: Option<Compressor>,
}

impl KeptRecords {
    fn add(&mut self, record: &RawRecord<'_>, timestamp_delta: i64) {
        if self.pending.len() > PENDING_BYTES_MAX {
            self.earlier.get_or_insert_with(|| Compressor::new(self.codec, vec![0; HEADER_LEN])).write(&self.pending);
            self.pending.clear();
        }
        record.put(timestamp_delta, &mut self.pending);
    }

    /// Returns the compressed records, after room for the header of the batch.
    fn finish(self) -> Vec<u8> {
        let Some(mut compressor) = self.earlier else {
            let mut bytes = vec![0; HEADER_LEN];
            compress(self.codec, &self.pending, &mut bytes);
            return bytes;
        };
        compressor.write(&self.pending);
        compressor.finish()
    }
}

/// Returns the batch with this header without its records. It keeps the offsets and the state of its producer, as
/// Kafka's `DefaultRecordBatch.writeEmptyHeader` does.
pub fn emptied(header: &BatchHeader) -> Vec<u8> {
    let attributes = header.attributes.with_compression(Compression::None).without_delete_horizon();
    let emptied = BatchHeader { attributes, base_timestamp: Timestamp::NONE, record_count: 0, ..*header };
    sealed(emptied, vec![0; HEADER_LEN])
}

/// Writes `header`, with the right length and checksum, to the start of `bytes`, where the batch has room for it.
fn sealed(mut header: BatchHeader, mut bytes: Vec<u8>) -> Vec<u8> {
    header.batch_length = i32::try_from(bytes.len() - LOG_OVERHEAD).expect("a record batch is below 2 GiB");
    seal(header, &mut bytes);
    bytes
}

/// An encoded record, with its timestamp decoded.
struct RawRecord<'a> {
    /// The whole record, with its length.
    bytes: &'a [u8],
    attributes: u8,
    timestamp_delta: i64,
    /// The fields after the timestamp.
    rest: &'a [u8],
}

impl<'a> RawRecord<'a> {
    fn read(cursor: &mut ByteCursor<'a>) -> Result<RawRecord<'a>, MalformedRecord> {
        let from_here = cursor.remaining();
        let len = usize::try_from(cursor.varint()?).map_err(|_| MalformedRecord::NegativeLength)?;
        let mut fields = ByteCursor::new(cursor.take(len)?);
        let bytes = &from_here[..from_here.len() - cursor.remaining().len()];
        let (attributes, timestamp_delta) = (fields.byte()?, fields.varlong()?);
        Ok(RawRecord { bytes, attributes, timestamp_delta, rest: fields.remaining() })
    }

    /// Appends the record to `out` with this difference between its timestamp and that of the batch.
    fn put(&self, timestamp_delta: i64, out: &mut Vec<u8>) {
        if timestamp_delta == self.timestamp_delta {
            return out.extend_from_slice(self.bytes);
        }
        put_varint(out, (1 + varint_len(timestamp_delta) + self.rest.len()) as i64);
        out.push(self.attributes);
        put_varint(out, timestamp_delta);
        out.extend_from_slice(self.rest);
    }
}

#[cfg(test)]
mod tests;
