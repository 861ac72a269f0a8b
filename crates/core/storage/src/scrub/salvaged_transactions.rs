//! Decides which salvaged batches of transactions the compacted part of a log may take without their results.
//!
//! A compaction may have removed an abort from this log. So the producer's next marker must be a commit, or its next
//! batch in this log a committed one. A gap in between may have had an abort.

use std::collections::BTreeMap;

use record::{Batch, BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult};

/// The transactions that are given up, by their producers and first offsets, with the offsets at which they may end.
pub(super) type WithoutCommit = BTreeMap<(ProducerId, Offset), Offset>;

/// The transactions of the salvaged batches in one attempt of a repair.
pub(super) struct SalvagedTransactions {
    /// The first offset of each one whose marker has not come yet.
    pub(super) open: BTreeMap<ProducerId, Offset>,
    pub(super) without_commit: WithoutCommit,
}

impl SalvagedTransactions {
    /// Takes note of a salvaged batch with records of a transaction.
    pub(super) fn begin(&mut self, header: &BatchHeader) {
        self.open.entry(header.producer_id).or_insert(header.base_offset);
    }

    /// Takes note of the next batch of another replica.
    pub(super) fn see(&mut self, batch: &Batch<'_>) {
        let BatchHeader { producer_id, base_offset, attributes, .. } = *batch.header();
        if attributes.is_control()
            && let Some(first) = self.open.remove(&producer_id)
            && TransactionMarker::read(batch).is_none_or(|marker| marker.result != TransactionResult::Commit)
        {
            self.without_commit.insert((producer_id, first), base_offset);
        }
    }

    /// Gives up the open transactions, because their markers may have been at or behind `gap`.
    pub(super) fn end_at(&mut self, gap: Offset) {
        self.without_commit.extend(std::mem::take(&mut self.open).into_iter().map(|open| (open, gap)));
    }

    /// Returns whether the batch with `header` belongs to a transaction that is given up.
    pub(super) fn refuses(&self, header: &BatchHeader) -> bool {
        let mut earlier =
            self.without_commit.range((header.producer_id, Offset(0))..=(header.producer_id, header.base_offset));
        earlier.any(|(_, end)| header.base_offset < *end)
    }
}
