//! Removes records from a stored batch, as log compaction does.
//!
//! The offsets of the batch stay, and so do its codec and its producer's sequence numbers. The records that remain are
//! copied byte for byte. Only if the batch gets a delete horizon (KIP-534), the timestamps in them are encoded anew:
//! the horizon takes the place of the base timestamp, to which they are relative.

use super::Batch;
use super::header::{BatchHeader, HEADER_LEN, LOG_OVERHEAD};
use super::malformed_record::MalformedRecord;
use super::records::{RecordError, Records};
use super::restored::seal;
use super::varint::{ByteCursor, put_varint, varint_len};
use crate::codec::{Compression, DecompressionLimits, compress, decompress};
use crate::ids::Timestamp;

/// The decompressed records of a stored batch, of which some may be removed.
#[derive(Clone, Copy, Debug)]
pub struct StoredRecords<'a> {
    header: BatchHeader,
    body: &'a [u8],
}

impl<'a> StoredRecords<'a> {
    /// Decompresses the records of `batch` into `scratch`, whose old contents are lost. Records that are not compressed
    /// are borrowed from the batch. Check [`Batch::crc_ok`] first.
    ///
    /// # Errors
    /// The codec is unknown, or the records can't be decompressed within `limits`.
    pub fn decompress(
        batch: &Batch<'a>,
        limits: &DecompressionLimits,
        scratch: &'a mut Vec<u8>,
    ) -> Result<StoredRecords<'a>, RecordError> {
        let header = *batch.header();
        let body = match header.attributes.compression() {
            Ok(Compression::None) => batch.body(),
            // An emptied batch has nothing to decompress.
            Ok(_) if header.record_count == 0 => &[],
            Ok(codec) => {
                decompress(codec, batch.body(), limits, scratch)?;
                scratch
            }
            Err(id) => return Err(RecordError::UnknownCodec { id }),
        };
        Ok(StoredRecords { header, body })
    }

    /// Returns an iterator over the records, those of control batches too.
    pub fn iter(&self) -> Records<'a> {
        Records::over(&self.header, self.body)
    }

    /// Returns the batch with only those records whose element in `keeps` is `true`. With `delete_horizon`, that time
    /// becomes the batch's delete horizon. Otherwise a batch that has one keeps it.
    ///
    /// # Errors
    /// A record is malformed. [`StoredRecords::iter`] finds that before.
    ///
    /// # Panics
    /// If the new batch would exceed 2 GiB, the limit of the format.
    pub fn rebuild(&self, keeps: &[bool], delete_horizon: Option<Timestamp>) -> Result<Vec<u8>, RecordError> {
        let header = &self.header;
        let base_timestamp = delete_horizon.unwrap_or(header.base_timestamp);
        let mut records = Vec::with_capacity(self.body.len());
        let (mut cursor, mut record_count, mut largest) = (ByteCursor::new(self.body), 0, None);
        for (index, keeps) in (0..).zip(keeps) {
            let record = RawRecord::read(&mut cursor).map_err(|reason| RecordError::Malformed { index, reason })?;
            if *keeps {
                let timestamp = Timestamp(header.base_timestamp.0.wrapping_add(record.timestamp_delta));
                largest = largest.max(Some(timestamp));
                record_count += 1;
                record.put(timestamp.0.wrapping_sub(base_timestamp.0), &mut records);
            }
        }
        // With `LogAppendTime` the header has the only timestamp that counts.
        let is_append_time = header.attributes.is_log_append_time();
        let max_timestamp = largest.filter(|_| !is_append_time).unwrap_or(header.max_timestamp);
        let mut bytes = vec![0; HEADER_LEN];
        let codec = header.attributes.compression().unwrap_or_default();
        compress(codec, &records, &mut bytes);
        let attributes = match delete_horizon {
            Some(_) => header.attributes.with_delete_horizon(),
            None => header.attributes,
        };
        Ok(sealed(BatchHeader { attributes, base_timestamp, max_timestamp, record_count, ..*header }, bytes))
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
