//! The invalid records of a rejected batch, for the `record_errors` of a Produce response (KIP-467).

use super::invalid_batch::InvalidBatch;
use super::produce_rules::ProduceRules;
use crate::batch::Batch;
use crate::batch::records::Record;
use crate::codec::{Compression, DecompressionLimits};

/// An invalid record of a batch that was rejected for it, as a Produce response reports it (KIP-467).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidRecordReport {
    /// The index of the invalid record in the batch, from 0.
    pub index: i32,
    /// The reason why the record is invalid, in the words of Apache Kafka.
    pub message: String,
}

/// The largest number of invalid records that one response lists. Otherwise a request with many tiny records would
/// cause a far larger response.
pub const MAX_FAULTS: usize = 1_000;
/// The largest number of bytes that are decompressed to find the invalid records of one request.
const MAX_DECOMPRESSED_BYTES: usize = 1 << 20;

/// The remaining budget for finding invalid records, shared by all batches of a request. Once it is used up, rejected
/// batches get no `record_errors`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordErrorBudget {
    faults: usize,
    decompressed_bytes: usize,
}

impl Default for RecordErrorBudget {
    /// Returns the budget of one request: [`MAX_FAULTS`] records, and 1 MiB of data to decompress.
    fn default() -> RecordErrorBudget {
        RecordErrorBudget { faults: MAX_FAULTS, decompressed_bytes: MAX_DECOMPRESSED_BYTES }
    }
}

/// Returns all invalid records of a rejected batch, as far as `budget` lasts. `invalid` is the error from
/// [`validate`](crate::validate()) or [`decompress_and_check`](crate::decompress_and_check()), which stop at the first
/// invalid record. `partition` is the name of the partition, `<topic>-<index>`.
///
/// The result is empty if the batch as a whole is invalid. Apache Kafka treats unreadable records as such a case.
pub fn record_faults(
    records: &[u8],
    rules: &ProduceRules,
    invalid: &InvalidBatch,
    budget: &mut RecordErrorBudget,
    partition: &str,
) -> Vec<InvalidRecordReport> {
    if budget.faults == 0 {
        return Vec::new();
    }
    let faults = match *invalid {
        InvalidBatch::NoKey { .. } | InvalidBatch::RecordTimestamp { .. } => {
            find_faults(records, budget, |index, record| {
                key_fault(record, rules, partition).or_else(|| timestamp_fault(index, record, rules))
            })
        }
        InvalidBatch::LogAppendTime => find_faults(records, budget, |_, record| Some(append_time_fault(record))),
        InvalidBatch::OffsetDelta { index, .. }
        | InvalidBatch::NoSchemaId { index, .. }
        | InvalidBatch::MalformedSchemaIdHeader { index, .. }
        | InvalidBatch::TooManySchemaIds { index, .. } => {
            vec![InvalidRecordReport { index, message: invalid.to_string() }]
        }
        _ => Vec::new(),
    };
    budget.faults -= faults.len();
    faults
}

/// Returns the faults of a batch: the records for which `fault`, called with the index and the record, returns a
/// message. Stops when `budget` is used up.
fn find_faults(
    records: &[u8],
    budget: &mut RecordErrorBudget,
    fault: impl Fn(i32, &Record<'_>) -> Option<String>,
) -> Vec<InvalidRecordReport> {
    let Ok(batch) = Batch::parse(records) else { return Vec::new() };
    let mut scratch = Vec::new();
    let is_compressed = batch.header().attributes.compression() != Ok(Compression::None);
    let mut limits = DecompressionLimits::default();
    if is_compressed {
        if budget.decompressed_bytes == 0 {
            return Vec::new();
        }
        limits.max_decompressed_bytes = budget.decompressed_bytes;
    }
    let Ok(records) = batch.records(&limits, &mut scratch) else {
        if is_compressed {
            // The failed decompression may have used the whole budget.
            budget.decompressed_bytes = 0;
        }
        return Vec::new();
    };
    let faulty = (0..).zip(records).filter_map(|(index, record)| {
        let message = fault(index, &record.ok()?)?;
        Some(InvalidRecordReport { index, message })
    });
    let faults = faulty.take(budget.faults).collect();
    budget.decompressed_bytes = budget.decompressed_bytes.saturating_sub(scratch.len());
    faults
}

fn key_fault(record: &Record<'_>, rules: &ProduceRules, partition: &str) -> Option<String> {
    let is_missing = rules.keys_required && record.key.is_none();
    is_missing.then(|| format!("Compacted topic cannot accept message without key in topic partition {partition}"))
}

fn timestamp_fault(index: i32, record: &Record<'_>, rules: &ProduceRules) -> Option<String> {
    let timestamp = Some(record.timestamp).filter(|timestamp| !rules.allows(*timestamp))?;
    let (min, max) = rules.allowed().into_inner();
    Some(format!(
        "Timestamp {timestamp} of message with offset {index} is out of range. \
         The timestamp should be within [{min}, {max}]"
    ))
}

fn append_time_fault(record: &Record<'_>) -> String {
    let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let (offset, timestamp, key, value) = (record.offset, record.timestamp, len(record.key), len(record.value));
    format!(
        "Invalid timestamp type in message DefaultRecord(offset={offset}, timestamp={timestamp}, key={key} bytes, \
         value={value} bytes). Producer should not set timestamp type to LogAppendTime."
    )
}

#[cfg(test)]
mod tests;
