//! The records of compacted topics, and what a consumer of committed records makes of them.

use std::collections::{BTreeMap, BTreeSet};

use broker::simulated::Partition as Replica;
use metadata::topic_copy::LogCut;
use record::{Batch, DecompressionLimits, Offset, ProducerId, TransactionMarker, TransactionResult};
use storage::ReadOptions;

use crate::network::packet::KeyedRecord;

/// The result of reading a partition from its start with `isolation.level=read_committed`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ConsumedRecords {
    last_stable: Offset,
    values: BTreeMap<u8, u64>,
    /// The keys that have a later record behind the last stable offset. A replica that restarts with a marker which is
    /// not committed yet counts that transaction as ended, and may compact their older records away. The consumer gets
    /// the later record when the marker is written again.
    superseded: BTreeSet<u8>,
}

/// All committed records of a partition, also those that compactions have removed.
#[derive(Debug, Default)]
pub(crate) struct RecordHistory(BTreeMap<Offset, KeyedRecord>);

impl RecordHistory {
    /// Returns the records with which a copy of the partition begins: those below `cut`, and its markers.
    pub(crate) fn copied(&self, cut: &LogCut) -> RecordHistory {
        let markers = cut.transactions.iter().zip(0..).map(|(open, index)| {
            let result = if open.is_committed { TransactionResult::Commit } else { TransactionResult::Abort };
            (cut.end + index, KeyedRecord::Marker(open.producer_id, result))
        });
        RecordHistory(self.0.range(..cut.end).map(|(offset, record)| (*offset, *record)).chain(markers).collect())
    }

    /// Compares the records between two offsets of a replica with the committed ones, which end at `end`. Adds those
    /// that are new.
    pub(crate) fn compare(&mut self, replica: &Replica, from: Offset, to: Offset, end: Offset) -> Result<(), String> {
        read(replica, from, to, |batch, _| {
            for (offset, record) in records(batch).into_iter().filter(|(offset, _)| (from..to).contains(offset)) {
                if offset >= end {
                    self.0.insert(offset, record);
                } else if self.0.get(&offset).is_some_and(|known| *known != record) {
                    return Err(format!("another record than the committed one lies at offset {offset}"));
                }
            }
            Ok(())
        })
    }

    /// Returns the offset and the result of the first marker of `producer` after `offset`.
    pub(crate) fn marker_after(&self, producer: ProducerId, offset: Offset) -> Option<(Offset, TransactionResult)> {
        self.0.range(offset..).find_map(|(offset, record)| match *record {
            KeyedRecord::Marker(id, result) if id == producer => Some((*offset, result)),
            _ => None,
        })
    }

    /// Returns what a consumer must get from a replica whose high watermark is `end`.
    pub(crate) fn consumed(&self, end: Offset) -> ConsumedRecords {
        // From the end, so that the next marker of each producer is known.
        let (mut results, mut last_stable, mut counted) = (BTreeMap::new(), end, Vec::new());
        for (offset, record) in self.0.range(..end).rev() {
            match *record {
                KeyedRecord::Marker(producer, result) => drop(results.insert(producer, result)),
                KeyedRecord::Value { key, value, transaction } => {
                    match transaction.map(|producer| results.get(&producer)) {
                        None | Some(Some(TransactionResult::Commit)) => counted.push((*offset, key, value)),
                        Some(Some(TransactionResult::Abort)) => {}
                        Some(None) => last_stable = *offset,
                    }
                }
            }
        }
        let superseded = counted.iter().filter(|(offset, ..)| *offset >= last_stable).map(|(_, key, _)| *key).collect();
        let mut consumed = ConsumedRecords { last_stable, values: BTreeMap::new(), superseded };
        let stable = counted.into_iter().rev().filter(|(offset, ..)| *offset < last_stable);
        stable.for_each(|(_, key, value)| consumed.apply(key, value));
        consumed
    }
}

impl ConsumedRecords {
    /// Reads a replica as a consumer does: up to the last stable offset, and without the transactions that the broker
    /// calls aborted.
    pub(crate) fn of(replica: &Replica) -> Result<ConsumedRecords, String> {
        let last_stable = replica.last_stable().offset;
        let mut consumed = ConsumedRecords { last_stable, ..ConsumedRecords::default() };
        read(replica, replica.log_start_offset(), last_stable, |batch, is_aborted| {
            for (offset, record) in records(batch) {
                tracing::debug!(%offset, ?record, is_aborted, "a consumer reads a record");
                if let KeyedRecord::Value { key, value, .. } = record
                    && !is_aborted
                {
                    consumed.apply(key, value);
                }
            }
            Ok(())
        })?;
        Ok(consumed)
    }

    /// Returns the keys that have a value, in ascending order.
    pub(crate) fn keys(&self) -> impl Iterator<Item = u8> {
        self.values.keys().copied()
    }

    fn apply(&mut self, key: u8, value: Option<u64>) {
        match value {
            Some(value) => self.values.insert(key, value),
            None => self.values.remove(&key),
        };
    }

    /// Returns the first difference from what a consumer must get, in words; `None` if there is none.
    pub(crate) fn difference(&self, right: &ConsumedRecords) -> Option<String> {
        if self.last_stable != right.last_stable {
            return Some(format!("the last stable offset is {}, not {}", self.last_stable, right.last_stable));
        }
        let mut keys = self.values.keys().chain(right.values.keys());
        let is_compacted = |key: &u8| !self.values.contains_key(key) && right.superseded.contains(key);
        let key = keys.find(|key| self.values.get(key) != right.values.get(key) && !is_compacted(key))?;
        Some(format!("key {key} has the value {:?}, not {:?}", self.values.get(key), right.values.get(key)))
    }
}

/// Calls `take` with each batch between two offsets of a replica, and with whether a consumer takes it for aborted.
fn read(
    replica: &Replica,
    from: Offset,
    to: Offset,
    mut take: impl FnMut(&Batch<'_>, bool) -> Result<(), String>,
) -> Result<(), String> {
    let (reader, mut next) = (replica.reader(), from);
    let text = |error: storage::ReadError| error.to_string();
    while next < to {
        let read = reader.read_committed(next, ReadOptions::up_to(reader.end())).map_err(text)?;
        let Some((slice, mut listed)) = read else { break };
        // A consumer learns only where each aborted transaction begins, and finds its end by the marker.
        let mut aborting = BTreeSet::new();
        let mut bytes = Vec::new();
        slice.read_into(&mut bytes).map_err(|error| error.to_string())?;
        for batch in record::batches(&bytes).flatten() {
            if batch.header().base_offset >= to {
                return Ok(());
            }
            let header = batch.header();
            let begun = listed.extract_if(.., |transaction| transaction.first_offset <= header.last_offset());
            aborting.extend(begun.map(|transaction| transaction.producer_id));
            if TransactionMarker::read(&batch).is_some_and(|marker| marker.result == TransactionResult::Abort) {
                aborting.remove(&header.producer_id);
            }

            take(&batch, header.attributes.is_transactional() && aborting.contains(&header.producer_id))?;
            next = batch.header().next_offset();
        }
    }
    Ok(())
}

/// Returns the records of `batch` with their offsets.
pub(crate) fn records(batch: &Batch<'_>) -> Vec<(Offset, KeyedRecord)> {
    let header = batch.header();
    if header.attributes.is_control() {
        let marker =
            TransactionMarker::read(batch).map(|marker| KeyedRecord::Marker(header.producer_id, marker.result));
        return marker.map(|marker| (header.base_offset, marker)).into_iter().collect();
    }
    let (transaction, mut scratch) = (header.attributes.is_transactional().then_some(header.producer_id), Vec::new());
    let records =
        batch.records(&DecompressionLimits::default(), &mut scratch).expect("the simulator writes valid batches");
    let keyed = |record: record::Record<'_>| {
        let value = record.value.and_then(|value| value.try_into().ok()).map(u64::from_be_bytes);
        Some((record.offset, KeyedRecord::Value { key: *record.key?.first()?, value, transaction }))
    };
    records.flatten().filter_map(keyed).collect()
}
