//! Finds the matches in one batch. A batch that the filter rules out costs a checksum, one pass over its bytes, and a
//! look at the start of each key and value, which reports whether it names a schema.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use admin::records::expression::ExpressionFailures;
use admin::schemas::{Decoder, FramedRecord, may_name_schemas};
use client::{Damage, Offset, RecordFilter, Timestamp};
use record::{Batch, DecompressionLimits, Record, Records};
use tokio::time::Instant;

use crate::records::found_record::decode;
use crate::records::order::ReadOrder;

/// The largest size of a batch after decompression, and of a record in memory, in bytes.
pub const BATCH_BYTES_MAX: usize = 32 << 20;
/// The size of the JSON after which a search stops within a batch, so that its budget is checked in time, in bytes.
const DECODED_BYTES_MAX: usize = 8 << 20;
/// The time after which a search stops within a batch. A record that fails to decode may take long and give no JSON.
const DECODING_TIME_MAX: Duration = Duration::from_millis(500);
/// The number of decoded records after which a search stops within a batch.
const DECODED_RECORDS_MAX: usize = 20_000;
/// The number of records between two checks of the clock, which take as long as the test of a small record.
const RECORDS_PER_YIELD: usize = 32;

/// The rule by which records are taken from batches.
pub struct BatchSearch<'f> {
    /// The conditions that a record must meet.
    pub filter: &'f RecordFilter,
    /// The failures of the expression among the conditions.
    pub failures: &'f ExpressionFailures,
    /// The decoder for keys and values that name a schema; `None` to search only the bytes.
    pub decoder: Option<&'f mut Decoder>,
    /// The direction of the read.
    pub order: ReadOrder,
    /// The largest number of matches to take from one batch.
    pub matches_max: usize,
}

/// The result of searching one batch.
pub struct BatchMatches<'b> {
    /// The first matches in the order of the read.
    pub records: VecDeque<Record<'b>>,
    /// The offsets of the records for which the expression has failed.
    pub failed: Vec<Offset>,
    /// The size of the uncompressed batch and of the JSON that was searched, in bytes.
    pub len: usize,
    /// The largest timestamp in the batch; `None` if a compaction has removed all its records, or if the search has
    /// stopped within the batch.
    pub time: Option<Timestamp>,
    /// The border between searched and unsearched offsets, if the search has stopped within the batch.
    pub stopped_at: Option<Offset>,
}

impl BatchSearch<'_> {
    /// Returns the matches with the offsets `wanted` in the batch `bytes`, which is decompressed into `scratch`.
    pub async fn matches<'b>(
        &mut self,
        bytes: &'b [u8],
        wanted: Range<Offset>,
        scratch: &'b mut Vec<u8>,
    ) -> Result<BatchMatches<'b>, Damage> {
        host::yield_if_due();
        let batch = Batch::parse(bytes)?;
        if !batch.crc_ok() {
            return Err(Damage::Checksum);
        }
        let time = (batch.header().record_count > 0).then_some(batch.header().max_timestamp);
        let mut found =
            BatchMatches { records: VecDeque::new(), failed: Vec::new(), len: bytes.len(), time, stopped_at: None };
        if self.filter.times().rules_out(batch.header()) {
            return Ok(found);
        }

        let limits =
            DecompressionLimits { max_decompressed_bytes: BATCH_BYTES_MAX, ..DecompressionLimits::any_ratio() };
        let records = batch.records(&limits, scratch)?;
        found.len = record::HEADER_LEN + records.rest().len();
        let reads_json = self.filter.reads_decoded_key() || self.filter.reads_decoded_value();
        // Only that search can stop within a batch.
        let may_be_slow = self.filter.has_predicate() && self.filter.may_match_within(records.rest());
        if may_be_slow || (reads_json && may_name_schemas(&records)) {
            return self.search_decoded(records, wanted, found).await;
        }
        host::yield_if_due();
        if !self.filter.may_match_within(records.rest()) {
            return Ok(found);
        }
        for (index, record) in records.enumerate() {
            if (index + 1).is_multiple_of(RECORDS_PER_YIELD) {
                host::yield_if_due();
            }
            let record = record?;
            let is_match = wanted.contains(&record.offset) && self.filter.matches_in_batch(&record);
            if is_match && !keep_first(&mut found.records, record, self.order, self.matches_max) {
                break;
            }
        }
        Ok(found)
    }

    /// Adds the `records` to `found` that match with their bytes or their JSON. A few bytes may decode to megabytes, so
    /// the search goes in the order of the read, and may stop within the batch, but not before its first record.
    async fn search_decoded<'b>(
        &mut self,
        records: Records<'b>,
        wanted: Range<Offset>,
        mut found: BatchMatches<'b>,
    ) -> Result<BatchMatches<'b>, Damage> {
        let (len_max, deadline) = (found.len + DECODED_BYTES_MAX, Instant::now() + DECODING_TIME_MAX);
        for (index, record) in self.first_wanted(records, wanted)?.into_iter().enumerate() {
            if index == DECODED_RECORDS_MAX || index > 0 && (found.len >= len_max || Instant::now() >= deadline) {
                let position = record.offset + i64::from(self.order == ReadOrder::Newest);
                return Ok(BatchMatches { time: None, stopped_at: Some(position), ..found });
            }
            let framed = FramedRecord::in_batch(&record).read_by(self.filter);
            let decoded = decode(&framed, self.decoder.as_deref_mut()).await;
            let json = decoded.parts();
            found.len += json.key.map_or(0, str::len) + json.value.map_or(0, str::len);
            let failures_before = self.failures.count();
            if self.filter.matches_decoded_in_batch(&record, json) {
                found.records.push_back(record);
            } else if self.failures.count() > failures_before {
                found.failed.push(record.offset);
            }
            if found.records.len() == self.matches_max {
                break;
            }
        }
        Ok(found)
    }

    /// Returns the first `records` with the offsets `wanted` in the order of the read: one more than may be decoded.
    fn first_wanted<'b>(&self, records: Records<'b>, wanted: Range<Offset>) -> Result<VecDeque<Record<'b>>, Damage> {
        let mut first = VecDeque::new();
        for record in records {
            let record = record?;
            if wanted.contains(&record.offset) && !keep_first(&mut first, record, self.order, DECODED_RECORDS_MAX + 1) {
                break;
            }
        }
        Ok(first)
    }
}

/// Adds `record`, the next one of its batch, to the `first` up to `count_max` records in the direction `order`. Returns
/// `false` if no further record of the batch can be among them.
fn keep_first<'b>(first: &mut VecDeque<Record<'b>>, record: Record<'b>, order: ReadOrder, count_max: usize) -> bool {
    match order {
        ReadOrder::Oldest if first.len() == count_max => return false,
        ReadOrder::Oldest => first.push_back(record),
        ReadOrder::Newest => {
            first.truncate(count_max - 1);
            first.push_front(record);
        }
    }
    true
}
