//! A consumer of committed records that verifies no checksum, as librdkafka by default.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use broker::simulated::frames;
use record::{Offset, ProducerId, TransactionMarker, TransactionResult};
use wire::messages::fetch::{FetchRequest, PartitionData};
use wire::{ErrorCode, Records};

use super::history::KeyValue;
use crate::invariants::compacted_records::records;
use crate::network::packet::KeyedRecord;
use crate::one_partition::broker::Broker;
use crate::one_partition::controller::PARTITION;

/// The records that a consumer has got from one broker at one moment.
pub(super) struct Reading {
    /// The offsets that it has passed.
    pub(super) offsets: Range<Offset>,
    pub(super) records: BTreeMap<Offset, KeyValue>,
    /// The error with which the reading has ended; `NONE` if the broker has sent no more records.
    pub(super) error: ErrorCode,
}

/// Fetches from the offset `from` on until the consumer has passed `until`, or would have to wait.
pub(super) fn read(broker: &Broker, from: Offset, until: Offset) -> Result<Reading, String> {
    let mut reading = Reading { offsets: from..from, records: BTreeMap::new(), error: ErrorCode::NONE };
    loop {
        let position = reading.offsets.end;
        let request =
            FetchRequest { isolation_level: 1, ..frames::consumer_fetch(PARTITION, position, Duration::ZERO) };
        let frame = broker.respond(&frames::fetch(&request));
        for data in frames::fetch_response(&frame).responses.iter().flat_map(|topic| topic.partitions) {
            reading.take(&data)?;
        }
        if reading.offsets.end == position || reading.offsets.end >= until {
            return Ok(reading);
        }
    }
}

impl Reading {
    fn take(&mut self, data: &PartitionData<'_>) -> Result<(), String> {
        self.error = data.error_code;
        let listed = data.aborted_transactions.iter().flatten();
        let mut listed = BTreeSet::from_iter(listed.map(|one| (Offset(one.first_offset), ProducerId(one.producer_id))));
        let mut aborted = BTreeSet::new();
        for batch in record::batches(data.records.as_ref().and_then(Records::bytes).unwrap_or_default()) {
            let batch = batch.ok().filter(record::Batch::crc_ok);
            let batch = batch.ok_or_else(|| format!("it gets a damaged batch at offset {}", self.offsets.end))?;
            let header = batch.header();
            let begun = listed.extract_if(.., |(first, _)| *first <= header.last_offset());
            aborted.extend(begun.map(|(_, producer)| producer));
            if TransactionMarker::read(&batch).is_some_and(|marker| marker.result == TransactionResult::Abort) {
                aborted.remove(&header.producer_id);
            }
            for (offset, record) in records(&batch).into_iter().filter(|(offset, _)| *offset >= self.offsets.end) {
                if let KeyedRecord::Value { key, value, transaction } = record
                    && transaction.is_none_or(|producer| !aborted.contains(&producer))
                {
                    self.records.insert(offset, (key, value));
                }
            }
            self.offsets.end = self.offsets.end.max(header.next_offset());
        }
        Ok(())
    }
}
