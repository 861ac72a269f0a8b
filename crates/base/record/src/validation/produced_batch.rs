//! The checks of a produced batch that need no decompression.
//!
//! [`validate`] always checks the checksum, the header and the counts. It also reads uncompressed records and checks
//! their structure, offset deltas, timestamps and, if the topic requires them, keys and schema ids.
//! [`decompress_and_check`](crate::decompress_and_check()) reads compressed records; [`ProduceRules::must_decompress`]
//! decides for which batches this is necessary. If a batch has several errors, the one that Apache Kafka would report
//! is returned.
//!
//! The header is replaced if its `max_timestamp` is not that of the records, as Apache Kafka does: some clients leave
//! the field unset, and retention and lookups by time rely on it. If the topic uses the time of the append, every batch
//! gets it. If not, a batch that claims to use it loses the claim.

use std::borrow::Cow;

use super::invalid_batch::InvalidBatch;
use super::produce_rules::{ProduceRules, TimestampType};
use super::record_scan::{Findings, walk};
use super::schema_ids::SchemaIdUse;
use crate::batch::Batch;
use crate::batch::header::{
    BatchHeader, CRC_COVERS_FROM, HEADER_LEN, LOG_OVERHEAD, MAGIC, MIN_BATCH_LENGTH, STAMP_LEN,
};
use crate::codec::Compression;
use crate::crc::crc32c_of_parts;
use crate::ids::{Offset, ProducerId, Timestamp};

/// A produced batch that passed the checks of [`validate`]. Only
/// [`decompress_and_check`](crate::decompress_and_check()) may change it.
#[derive(Clone, Debug)]
pub struct ProducedBatch<'a> {
    header: BatchHeader,
    bytes: Cow<'a, [u8]>,
    /// The new header of the batch, if it differs from the one that the producer sent.
    new_header: Option<[u8; HEADER_LEN]>,
    pub(super) schema_ids: Option<Box<[SchemaIdUse]>>,
}

impl<'a> ProducedBatch<'a> {
    /// Returns the decoded header of the batch, with the changes that the broker has made.
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the whole batch as the producer sent it, without the changes to its header.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the bytes of the records, compressed as the attributes of the batch state.
    pub fn body(&self) -> &[u8] {
        &self.bytes[HEADER_LEN..]
    }

    /// Returns the first use of each schema id, in the order of the records. Returns `None` if the rules require no
    /// ids, or if the records are not decompressed yet.
    pub fn schema_ids(&self) -> Option<&[SchemaIdUse]> {
        self.schema_ids.as_deref()
    }

    /// Returns the batch with its own copy of the bytes, so that it no longer borrows from the request.
    pub fn into_owned(self) -> ProducedBatch<'static> {
        let ProducedBatch { header, bytes, new_header, schema_ids } = self;
        ProducedBatch { header, bytes: Cow::Owned(bytes.into_owned()), new_header, schema_ids }
    }

    #[cfg(test)]
    pub(crate) fn capacity(&self) -> usize {
        match &self.bytes {
            Cow::Borrowed(bytes) => bytes.len(),
            Cow::Owned(bytes) => bytes.capacity(),
        }
    }

    /// Returns the bytes of the batch to write after the [stamp](crate::stamp): those of the producer, except that the
    /// header may be new.
    pub fn after_stamp(&self) -> [&[u8]; 2] {
        match &self.new_header {
            Some(header) => [&header[STAMP_LEN..], &self.bytes[HEADER_LEN..]],
            None => [&self.bytes[STAMP_LEN..], &[]],
        }
    }

    /// Sets the timestamp of all records to `now`, the time of the append, if the topic uses that as timestamp.
    pub fn set_append_time(&mut self, now: Timestamp) {
        if self.header.attributes.is_log_append_time() {
            self.set_header(BatchHeader { max_timestamp: now, ..self.header });
        }
    }

    /// Replaces the header of the batch by `header` with a new checksum. Does nothing if they are equal.
    pub(crate) fn set_header(&mut self, mut header: BatchHeader) {
        // Most headers are right already, and a new checksum would read the whole batch again.
        if header == self.header {
            return;
        }
        header.crc = crc32c_of_parts([&header.encode()[CRC_COVERS_FROM..], self.body()]);
        self.header = header;
        self.new_header = Some(header.encode());
    }

    /// Returns a batch that the broker has built itself. It may be what no producer may send, such as a transaction
    /// marker.
    pub fn of_broker(batch: &Batch<'a>) -> ProducedBatch<'a> {
        ProducedBatch::unchanged(batch)
    }

    fn unchanged(batch: &Batch<'a>) -> ProducedBatch<'a> {
        ProducedBatch {
            header: *batch.header(),
            bytes: Cow::Borrowed(batch.bytes()),
            new_header: None,
            schema_ids: None,
        }
    }

    /// Returns a batch of the records in `bytes`, which begins with [`HEADER_LEN`] unused bytes. The length and the
    /// checksum in `header` are computed here.
    pub(crate) fn rebuilt(
        mut header: BatchHeader,
        mut bytes: Vec<u8>,
        schema_ids: Option<Box<[SchemaIdUse]>>,
    ) -> ProducedBatch<'static> {
        header.batch_length = i32::try_from(bytes.len() - LOG_OVERHEAD).expect("held against max.message.bytes");
        header.crc = crc32c_of_parts([&header.encode()[CRC_COVERS_FROM..], &bytes[HEADER_LEN..]]);
        bytes[..HEADER_LEN].copy_from_slice(&header.encode());
        // A codec reserves memory for the worst case, and the batch may have to wait for others.
        bytes.shrink_to_fit();
        ProducedBatch { header, bytes: Cow::Owned(bytes), new_header: None, schema_ids }
    }
}

/// Checks `records` of a Produce request, which must be one batch. Allocates only for schema ids.
///
/// Up to 16 bytes after the batch are ignored, as in Apache Kafka. More of them could be the start of another batch.
pub fn validate<'a>(records: &'a [u8], rules: &ProduceRules) -> Result<ProducedBatch<'a>, InvalidBatch> {
    // The order of these checks decides which error a batch with several faults gets. It is that of Kafka.
    let batch = only_batch(records)?;
    check_placement(&batch, rules)?;
    let compression = check_header(batch.header())?;
    let header = *batch.header();
    check_append_time(&header, rules)?;
    let Findings { largest, schema_ids } = match compression {
        Compression::None => walk(&header, batch.body(), rules)?,
        // The broker decompresses these records later, and only if `ProduceRules::must_decompress` says so.
        _ => Findings { largest: header.max_timestamp, schema_ids: None },
    };
    // For a batch that gets another codec, the size afterwards counts.
    if !rules.recompresses(compression) {
        rules.check_fits_segment(batch.bytes().len())?;
    }
    let (attributes, max_timestamp) = rules.stored_fields(header.attributes, largest);
    let mut produced = ProducedBatch { schema_ids, ..ProducedBatch::unchanged(&batch) };
    produced.set_header(BatchHeader { attributes, max_timestamp, ..header });
    Ok(produced)
}

/// The number of bytes up to the magic byte, which are the same in all message formats.
const UP_TO_MAGIC: usize = 17;
/// Returns the only batch in `records`, or an error if there are none or several.
fn only_batch(records: &[u8]) -> Result<Batch<'_>, InvalidBatch> {
    let (magic, len) = frame(records)?.ok_or(InvalidBatch::NoBatch)?;
    let (first, rest) = records.split_at_checked(len).ok_or(InvalidBatch::NoBatch)?;
    if magic != MAGIC {
        return Err(InvalidBatch::OldMagic { magic });
    }
    match frame(rest) {
        Ok(None) => {}
        Ok(Some(_)) => return Err(InvalidBatch::MoreThanOneBatch),
        Err(_) => return Err(InvalidBatch::AfterBatch),
    }
    Batch::parse(first).map_err(|_| InvalidBatch::NoHeader { batch_length: (len - LOG_OVERHEAD) as i32 })
}

/// Returns the magic byte and the total length of the first batch in `bytes`; `None` if there are too few bytes for
/// both fields.
fn frame(bytes: &[u8]) -> Result<Option<(i8, usize)>, InvalidBatch> {
    let Some(start) = bytes.first_chunk::<UP_TO_MAGIC>() else {
        return Ok(None);
    };
    let batch_length = i32::from_be_bytes([start[8], start[9], start[10], start[11]]);
    let magic = i8::from_be_bytes([start[16]]);
    if batch_length < MIN_BATCH_LENGTH {
        return Err(InvalidBatch::BatchLength { batch_length });
    }
    if !(0..=MAGIC).contains(&magic) {
        return Err(InvalidBatch::UnknownMagic { magic });
    }
    Ok(Some((magic, LOG_OVERHEAD + batch_length as usize)))
}

/// Checks the base offset, the size and the checksum of a produced batch.
fn check_placement(batch: &Batch<'_>, rules: &ProduceRules) -> Result<(), InvalidBatch> {
    let base_offset = batch.header().base_offset;
    if base_offset != Offset(0) {
        return Err(InvalidBatch::BaseOffset { base_offset });
    }
    // The size comes first, so that no checksum is computed for a batch that is too large anyway.
    rules.check_message_size(batch.bytes().len())?;
    let (stored, computed) = (batch.header().crc, batch.computed_crc());
    if stored != computed {
        return Err(InvalidBatch::Checksum { stored, computed });
    }
    Ok(())
}

/// Checks the codec, the counts and the fields that only brokers may set. Returns the codec.
fn check_header(header: &BatchHeader) -> Result<Compression, InvalidBatch> {
    let compression = header.attributes.compression().map_err(|id| InvalidBatch::UnknownCodec { id })?;
    let BatchHeader { last_offset_delta, record_count, producer_id, base_sequence, .. } = *header;
    if last_offset_delta < 0 {
        return Err(InvalidBatch::LastOffsetDelta { last_offset_delta });
    }
    if record_count <= 0 {
        return Err(InvalidBatch::RecordCount { record_count });
    }
    // The log assigns offsets by the header alone. Only compaction may leave offsets without records.
    if last_offset_delta != record_count - 1 {
        return Err(InvalidBatch::OffsetRange { last_offset_delta, record_count });
    }
    // A producer could otherwise end transactions with markers of its own.
    if header.attributes.is_control() {
        return Err(InvalidBatch::Control);
    }
    if producer_id > ProducerId::NONE && base_sequence < 0 {
        return Err(InvalidBatch::Sequence { producer_id, base_sequence });
    }
    if header.attributes.has_delete_horizon() {
        return Err(InvalidBatch::DeleteHorizon);
    }
    Ok(compression)
}

fn check_append_time(header: &BatchHeader, rules: &ProduceRules) -> Result<(), InvalidBatch> {
    let is_claimed = rules.timestamp_type == TimestampType::LogAppendTime || header.max_timestamp == Timestamp::NONE;
    if header.attributes.is_log_append_time() && is_claimed {
        return Err(InvalidBatch::LogAppendTime);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
