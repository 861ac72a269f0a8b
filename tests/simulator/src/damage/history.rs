//! All records that were written to the partition, as its producers know them.

use std::collections::BTreeMap;
use std::ops::Range;

use broker::simulated::Partition;
use record::{LeaderEpoch, Offset, ProducerId, TransactionResult};

use crate::network::packet::KeyedRecord;

/// The key of a record, and its value unless it is a tombstone.
pub(super) type KeyValue = (u8, Option<u64>);

/// Returns the result of the transaction that begins at `start`. Each leader writes the same one, as for a coordinator.
pub(super) fn result_of(start: Offset) -> TransactionResult {
    if start.0 % 2 == 0 { TransactionResult::Commit } else { TransactionResult::Abort }
}

/// The records that leaders have appended, and the committed ones among them.
#[derive(Default)]
pub(super) struct History {
    appended: BTreeMap<(LeaderEpoch, Offset), KeyedRecord>,
    /// The committed records that are not part of a transaction which is aborted, or will be.
    visible: BTreeMap<Offset, KeyValue>,
    /// The first offset of each producer's open transaction among the committed records.
    open: BTreeMap<ProducerId, Offset>,
    /// The highest high watermark that a replica has had.
    pub(super) committed: Offset,
}

impl History {
    /// Notes that the leader of `epoch` has appended `records` from `offset` on.
    pub(super) fn append(
        &mut self,
        epoch: LeaderEpoch,
        offset: Offset,
        records: Vec<KeyedRecord>,
    ) -> Result<(), String> {
        if offset < self.committed {
            return Err(format!("the leader appends at {offset}, below the committed offset {}", self.committed));
        }
        self.appended.extend((offset.0..).map(|offset| (epoch, Offset(offset))).zip(records));
        Ok(())
    }

    /// Takes the records below the high watermark of `replica` for committed.
    pub(super) fn commit(&mut self, replica: &Partition) {
        for offset in (self.committed.0..replica.high_watermark().offset.0).map(Offset) {
            match self.appended.remove(&(replica.epoch_at(offset), offset)) {
                Some(KeyedRecord::Value { key, value, transaction }) => {
                    let start = transaction.map(|producer| *self.open.entry(producer).or_insert(offset));
                    if start.is_none_or(|start| result_of(start) == TransactionResult::Commit) {
                        self.visible.insert(offset, (key, value));
                    }
                }
                Some(KeyedRecord::Marker(producer, _)) => _ = self.open.remove(&producer),
                // A repair appends markers of its own.
                None => {}
            }
            self.committed = offset + 1;
        }
    }

    /// Forgets the values at `offsets`, which the operator has given up. Their transactions keep their results.
    pub(super) fn give_up(&mut self, offsets: &Range<Offset>) {
        self.visible.retain(|offset, _| !offsets.contains(offset));
    }

    /// Checks the records that a consumer of committed records has got at `offsets`, all at one moment.
    pub(super) fn check(
        &self,
        offsets: Range<Offset>,
        got: &BTreeMap<Offset, KeyValue>,
        is_compacted: bool,
    ) -> Result<(), String> {
        let visible = &self.visible;
        if let Some((offset, record)) = got.iter().find(|(offset, record)| visible.get(offset) != Some(record)) {
            return Err(format!("it gets {record:?} at offset {offset}, instead of {:?}", visible.get(offset)));
        }
        let last_offsets =
            BTreeMap::from_iter(visible.range(offsets.start..).map(|(offset, (key, _))| (*key, *offset)));
        let mut values_got = BTreeMap::new();
        for (offset, (key, value)) in visible.range(offsets) {
            if got.contains_key(offset) {
                values_got.insert(*key, value.map(|_| *offset));
            } else if !is_compacted || value.is_some() && last_offsets[key] == *offset {
                return Err(format!("it misses the record at offset {offset}"));
            } else if let Some(Some(old)) = values_got.get(key).filter(|_| last_offsets[key] == *offset) {
                return Err(format!("it keeps key {key} from offset {old}, which offset {offset} has deleted"));
            }
        }
        Ok(())
    }
}
