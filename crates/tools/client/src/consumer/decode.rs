//! Decoding of fetched batches into records that own their bytes.

use std::sync::Arc;

use bytes::Bytes;
use record::{Batch, DecompressionLimits, Offset, PartitionIndex, Record};

use super::{ConsumerRecord, Damage};
use crate::TimeRange;

/// The length of the shortest record, in bytes.
const RECORD_LEN_MIN: usize = 7;

/// The offsets and timestamps of the records that a consumer wants from a batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WantedOffsetRange {
    /// The offset of the first wanted record.
    pub(crate) from: Offset,
    /// The offset after the last wanted record; `None` without a limit.
    pub(crate) end: Option<Offset>,
    pub(crate) times: TimeRange,
    pub(crate) check_crc: bool,
}

impl WantedOffsetRange {
    fn contains(&self, offset: Offset) -> bool {
        offset >= self.from && self.end.is_none_or(|end| offset < end)
    }
}

/// Decodes `batch` and appends those of its records whose offsets are in `span` to `out`. Appends nothing if a record
/// is damaged.
pub(crate) fn decode_batch(
    batch: &Batch<'_>,
    span: WantedOffsetRange,
    (topic, partition): (&Arc<str>, PartitionIndex),
    scratch: &mut Vec<u8>,
    out: &mut impl Extend<ConsumerRecord>,
) -> Result<(), Damage> {
    if span.check_crc && !batch.crc_ok() {
        return Err(Damage::Checksum);
    }
    // Transaction markers take offsets, but are no records for the caller.
    if batch.header().attributes.is_control() || span.times.rules_out(batch.header()) {
        return Ok(());
    }
    // Brokers take batches that shrink by any ratio, such as a large value of zeros. The size bounds the memory.
    let records = batch.records(&DecompressionLimits::LARGEST_BATCH, scratch)?;
    // One copy for all records. A record that the caller keeps must not keep a whole response in memory.
    let (borrowed, owned) = (records.rest(), Bytes::copy_from_slice(records.rest()));
    let keep = |part: &[u8]| owned.slice(borrowed.subslice_range(part).expect("a part of the records"));
    let count = usize::try_from(batch.header().record_count).unwrap_or(0);
    let mut decoded = Vec::with_capacity(count.min(borrowed.len() / RECORD_LEN_MIN));
    for record in records {
        let Record { offset, timestamp, key, value, headers, .. } = record?;
        // Brokers send whole batches, so the first one may begin before the fetch offset.
        if span.contains(offset) && span.times.contains(timestamp) {
            let headers = headers.map(|header| (keep(header.key), header.value.map(keep))).collect();
            let (topic, key, value) = (Arc::clone(topic), key.map(keep), value.map(keep));
            decoded.push(ConsumerRecord { topic, partition, offset, timestamp, key, value, headers });
        }
    }
    out.extend(decoded);
    Ok(())
}

#[cfg(test)]
mod tests;
