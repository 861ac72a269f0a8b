//! The transactions that hold back the last stable offset, up to which consumers of committed records read.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use record::Offset;

use crate::log_position::LogPosition;

/// The transactions of a log that are open, or whose end may not be committed yet. The writer of the log changes them,
/// and any thread asks for the first one.
#[derive(Debug, Default)]
pub(crate) struct UnstableTransactions {
    /// `true` while there is any such transaction. Readers of other logs need no lock.
    has_any: AtomicBool,
    transactions: Mutex<TransactionFirstOffsets>,
}

#[derive(Debug, Default)]
struct TransactionFirstOffsets {
    /// The positions at which the open transactions begin, by offset.
    open: BTreeMap<Offset, LogPosition>,
    /// The transactions that have a marker, by their first offset. They count until the marker is below the high
    /// watermark: another leader may not have it.
    ended: BTreeMap<Offset, EndedTransaction>,
}

#[derive(Clone, Copy, Debug)]
struct EndedTransaction {
    start: LogPosition,
    /// The offset of the marker that ended the transaction.
    marker: Offset,
}

impl UnstableTransactions {
    /// Notes that a transaction begins at `start`. Must be called before readers see the batch there.
    pub(crate) fn begin(&self, start: LogPosition) {
        let mut transactions = self.transactions.lock();
        transactions.open.insert(start.offset, start);
        // The flag changes only under the lock, so `first` can't clear it for a transaction that has just begun.
        self.has_any.store(true, Ordering::Release);
    }

    /// Notes that the marker at the offset `marker` ends the transaction that began at `first`. Returns the last stable
    /// offset that follows once the marker is committed.
    pub(crate) fn end(&self, first: Offset, marker: Offset) -> Offset {
        let mut transactions = self.transactions.lock();
        if let Some(start) = transactions.open.remove(&first) {
            transactions.ended.insert(first, EndedTransaction { start, marker });
        }
        transactions.open.keys().next().copied().unwrap_or(marker + 1)
    }

    /// Replaces all transactions by open ones that begin at `starts`.
    pub(crate) fn replace(&self, starts: impl Iterator<Item = LogPosition>) {
        let mut transactions = self.transactions.lock();
        let open: BTreeMap<_, _> = starts.map(|start| (start.offset, start)).collect();
        self.has_any.store(!open.is_empty(), Ordering::Release);
        *transactions = TransactionFirstOffsets { open, ended: BTreeMap::new() };
    }

    /// Returns where the first transaction begins that is open, or whose marker is not below `high_watermark`. Forgets
    /// ended ones whose markers are.
    #[inline]
    pub(crate) fn first(&self, high_watermark: Offset) -> Option<LogPosition> {
        // Pairs with the store in `begin`, which precedes the publication of the transaction's first batch.
        if self.has_any.load(Ordering::Acquire) { self.first_of_some(high_watermark) } else { None }
    }

    fn first_of_some(&self, high_watermark: Offset) -> Option<LogPosition> {
        let mut transactions = self.transactions.lock();
        let TransactionFirstOffsets { open, ended } = &mut *transactions;
        // Until its marker is committed, a new leader may lack the marker, and the transaction would be open again.
        while ended.first_entry().is_some_and(|entry| entry.get().marker < high_watermark) {
            ended.pop_first();
        }
        let first_ended = ended.values().next().map(|ended| ended.start);
        let first = open.values().next().copied().into_iter().chain(first_ended).min_by_key(|start| start.offset);
        self.has_any.store(first.is_some(), Ordering::Release);
        first
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(offset: i64) -> LogPosition {
        LogPosition { offset: Offset(offset), segment: Offset(0), position: 10 * offset as u32 }
    }

    fn first(unstable: &UnstableTransactions, high_watermark: i64) -> Option<i64> {
        unstable.first(Offset(high_watermark)).map(|start| start.offset.0)
    }

    #[test]
    fn the_first_open_transaction_counts() {
        let unstable = UnstableTransactions::default();
        assert_eq!(first(&unstable, 100), None);
        unstable.begin(at(5));
        unstable.begin(at(7));
        assert_eq!(first(&unstable, 100), Some(5));
        assert_eq!(unstable.end(Offset(5), Offset(9)), Offset(7));
        assert_eq!(first(&unstable, 100), Some(7));
        assert_eq!(unstable.end(Offset(7), Offset(12)), Offset(13));
        assert_eq!(first(&unstable, 100), None);
    }

    #[test]
    fn an_ended_transaction_counts_until_its_marker_is_committed() {
        let unstable = UnstableTransactions::default();
        unstable.begin(at(5));
        unstable.begin(at(6));
        unstable.end(Offset(5), Offset(8));
        unstable.end(Offset(6), Offset(7));
        assert_eq!(first(&unstable, 8), Some(5), "the marker at 8 is not below the high watermark");
        assert_eq!(first(&unstable, 9), None);
        unstable.begin(at(20));
        unstable.replace([at(3)].into_iter());
        assert_eq!(first(&unstable, 30), Some(3));
    }
}
