//! [`SalvagedBatches`]: the batches that a search of replicas has found, and the results of their transactions.

use std::collections::BTreeMap;

use record::{BatchHeader, LeaderEpoch, Offset, TransactionResult};

use crate::reader::batch_listing::has_transactional_records;

/// The result of [`crate::LogScrub::salvage`].
#[derive(Clone, Debug, Default)]
pub struct SalvagedBatches {
    /// Whole batches without damage between them.
    pub bytes: Vec<u8>,
    /// The known results of transactions, by the base offsets and leader epochs of their batches.
    pub results: BTreeMap<(Offset, LeaderEpoch), TransactionResult>,
}

impl SalvagedBatches {
    /// Returns batches without results.
    pub fn of(bytes: Vec<u8>) -> SalvagedBatches {
        SalvagedBatches { bytes, results: BTreeMap::new() }
    }

    /// Returns the one of `all` whose bytes have the lowest `rank`, with the results that any of them knows. It ends
    /// in front of a batch without a result that lies behind one of the others, whose next batches may bring it.
    pub fn best<R: Ord>(all: Vec<SalvagedBatches>, rank: impl Fn(&[u8]) -> R) -> SalvagedBatches {
        let mut results = BTreeMap::new();
        for (batch, result) in all.iter().flat_map(|one| &one.results) {
            // An earlier repair may have aborted a transaction whose result it didn't know.
            if results.get(batch) != Some(&TransactionResult::Abort) {
                results.insert(*batch, *result);
            }
        }
        let all_told_to = all.iter().filter_map(|one| Some(one.headers().last()?.next_offset())).min();
        let bytes = all.into_iter().map(|one| one.bytes).min_by_key(|bytes| rank(bytes));
        let mut best = SalvagedBatches { bytes: bytes.unwrap_or_default(), results };
        let is_untold = |header: &BatchHeader| {
            Some(header.base_offset) >= all_told_to
                && has_transactional_records(header)
                && best.result_of(header).is_none()
        };
        let untold = best.headers().position(|header| is_untold(&header));
        if let Some(told) = untold {
            best.bytes.truncate(best.headers().take(told.max(1)).map(|header| header.total_len()).sum());
        }
        best
    }

    fn headers(&self) -> impl Iterator<Item = BatchHeader> {
        record::batches(&self.bytes).map_while(Result::ok).map(|batch| *batch.header())
    }

    pub(super) fn result_of(&self, header: &BatchHeader) -> Option<TransactionResult> {
        self.results.get(&(header.base_offset, header.partition_leader_epoch)).copied()
    }
}
