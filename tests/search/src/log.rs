//! A log in memory, in which each record is a batch of its own.

use std::sync::LazyLock;

use metadata::decide::LeaderEpochOffsetRange;
use record::{Batch, BatchBuilder, Compression, LeaderEpoch, Offset, STAMP_LEN, Timestamp};
use storage::{LeaderEpochs, LogPosition};

/// A record. Its offset is its index in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Record {
    pub(crate) epoch: LeaderEpoch,
    /// The number of records that were produced before this one.
    pub(crate) value: u8,
}

/// The records of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Log(pub(crate) Vec<Record>);

impl Log {
    pub(crate) fn end(&self) -> Offset {
        Offset(self.0.len() as i64)
    }

    /// Returns the records below `end`.
    pub(crate) fn below(&self, end: Offset) -> &[Record] {
        &self.0[..index(end)]
    }

    /// Returns the records from `start` on.
    pub(crate) fn from(&self, start: Offset) -> &[Record] {
        &self.0[index(start)..]
    }

    pub(crate) fn truncate(&mut self, end: Offset) {
        self.0.truncate(index(end));
    }

    /// Returns the leader epochs as crate `storage` keeps them.
    pub(crate) fn epochs(&self) -> LeaderEpochs {
        let mut epochs = LeaderEpochs::default();
        for (offset, record) in (0..).zip(&self.0) {
            epochs.assign(record.epoch, Offset(offset));
        }
        epochs
    }

    /// Returns the leader epochs with their first offsets, the latest first.
    pub(crate) fn epoch_starts(&self) -> Vec<LeaderEpochOffsetRange> {
        let all = (0..)
            .zip(&self.0)
            .map(|(offset, record)| LeaderEpochOffsetRange { epoch: record.epoch, start: Offset(offset) });
        let mut starts: Vec<_> = all.collect();
        starts.dedup_by_key(|range| range.epoch);
        starts.reverse();
        starts
    }
}

/// Returns `offset` as a position in a log. No decision reads the position in a file.
pub(crate) fn position(offset: Offset) -> LogPosition {
    LogPosition { offset, ..LogPosition::default() }
}

/// Returns the batches of `records` as a leader sends them, from `offset` on.
pub(crate) fn encode(records: &[Record], offset: Offset) -> Vec<u8> {
    static BATCH: LazyLock<Vec<u8>> = LazyLock::new(|| {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.append(Timestamp(0), None, None, &[]);
        batch.build()
    });

    let mut bytes = Vec::new();
    for (offset, record) in (offset.0..).zip(records) {
        let batch = Batch::parse(&BATCH).expect("the builder makes valid batches");
        bytes.extend(record::stamp(batch.header(), Offset(offset), record.epoch));
        bytes.extend(&BATCH[STAMP_LEN..]);
    }
    bytes
}

fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).expect("offsets in a log are not negative")
}
