//! Follows the transactions through the batches of a log, and corrects what the log has noted about them.
//!
//! A repair may bring records or markers that the log has never seen. But the batches alone don't tell everything
//! either: the first records of a transaction may be compacted, deleted or given up. So a noted transaction counts,
//! unless a marker has ended it. And a compaction may have removed a marker, so a transaction in a compacted log
//! counts as open only if it is noted.

use std::collections::{BTreeMap, BTreeSet};

use record::{Batch, BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult};

use super::AbortedTransaction;

/// The transactions at one position in a log. Each batch from there on moves the position forward.
#[derive(Debug)]
pub(crate) struct TransactionTrace {
    /// The first offset of each open transaction, and its latest batch if that was seen.
    open: BTreeMap<ProducerId, (Offset, Option<BatchHeader>)>,
    /// The first offsets of the open transactions, in order.
    starts: BTreeSet<Offset>,
    /// The offset below which all transactions of a producer have ended.
    ended_below: BTreeMap<ProducerId, Offset>,
    /// The offset at which the trace has begun. It stands in for a missing entry of `ended_below`.
    from: Offset,
    is_compacted: bool,
    /// The markers since the last correction of an index that may be aborts.
    ends: Vec<SeenEnd>,
}

/// A marker that is no commit. A compaction may have emptied it.
#[derive(Debug)]
struct SeenEnd {
    producer_id: ProducerId,
    offset: Offset,
    is_abort: bool,
    start: SeenStart,
    last_stable_offset: Offset,
}

/// The evidence of the batches on where a producer's present transaction begins.
#[derive(Clone, Copy, Debug)]
struct SeenStart {
    first_batch: Option<Offset>,
    earliest: Offset,
}

impl SeenStart {
    fn correct(self, noted: Option<Offset>) -> Option<Offset> {
        noted.filter(|noted| *noted >= self.earliest).into_iter().chain(self.first_batch).min()
    }
}

impl TransactionTrace {
    /// Begins at the offset `from`, at which exactly the transactions with these first offsets are `open`.
    pub(crate) fn new(
        from: Offset,
        open: impl Iterator<Item = (ProducerId, Offset)>,
        is_compacted: bool,
    ) -> TransactionTrace {
        let ended_below: BTreeMap<_, _> = open.collect();
        let open = ended_below.iter().map(|(id, start)| (*id, (*start, None))).collect();
        TransactionTrace {
            open,
            starts: ended_below.values().copied().collect(),
            ended_below,
            from,
            is_compacted,
            ends: Vec::new(),
        }
    }

    /// Returns whether the trace has met any transaction.
    pub(crate) fn has_any(&self) -> bool {
        !self.open.is_empty() || !self.ended_below.is_empty()
    }

    /// Takes note of the next batch.
    pub(crate) fn see(&mut self, batch: &Batch<'_>) {
        let (header, producer_id, offset) = (batch.header(), batch.header().producer_id, batch.header().base_offset);
        if producer_id < ProducerId(0) {
            return;
        }
        if header.attributes.is_control() {
            let (start, result) = (self.start_of(producer_id), TransactionMarker::read(batch).map(|one| one.result));
            self.open.remove(&producer_id).inspect(|(first, _)| _ = self.starts.remove(first));
            self.ended_below.insert(producer_id, offset + 1);
            if result != Some(TransactionResult::Commit) {
                let last_stable_offset = self.starts.first().copied().unwrap_or(offset + 1);
                self.ends.push(SeenEnd { producer_id, offset, is_abort: result.is_some(), start, last_stable_offset });
            }
        } else if header.attributes.is_transactional() {
            let (first, latest) = self.open.entry(producer_id).or_insert((offset, None));
            *latest = Some(*header);
            self.starts.insert(*first);
        }
    }

    /// Returns the index of aborted transactions for the batches since the last call, for which the log has `noted`.
    pub(crate) fn correct_index(&mut self, noted: &[AbortedTransaction]) -> Vec<AbortedTransaction> {
        let mut entries: BTreeMap<_, _> = noted.iter().map(|entry| (entry.last_offset, *entry)).collect();
        for SeenEnd { producer_id, offset, is_abort, start, last_stable_offset } in std::mem::take(&mut self.ends) {
            let old = entries.remove(&offset);
            let first = start.correct(old.map(|old| old.first_offset)).filter(|_| is_abort || old.is_some());
            // An offset that is too low only makes a search longer.
            let last_stable_offset =
                old.map_or(last_stable_offset, |old| old.last_stable_offset.min(last_stable_offset));
            let entry = |first_offset| AbortedTransaction {
                producer_id,
                first_offset,
                last_offset: offset,
                last_stable_offset,
            };
            entries.extend(first.map(|first| (offset, entry(first))));
        }
        entries.into_values().collect()
    }

    /// Returns the producers for which `noted` has a wrong open transaction or lacks one. Each comes with the right
    /// first offset, if it has a transaction, and with the latest batch of that.
    pub(crate) fn correct_open(
        &self,
        noted: &BTreeMap<ProducerId, Offset>,
    ) -> Vec<(ProducerId, Option<Offset>, Option<BatchHeader>)> {
        let ids: BTreeSet<_> = noted.keys().chain(self.open.keys()).copied().collect();
        let wrong = ids.into_iter().filter_map(|id| {
            let (noted, latest) = (noted.get(&id).copied(), self.open.get(&id).and_then(|(_, latest)| *latest));
            let seen = self.start_of(id);
            let first_batch = seen.first_batch.filter(|_| !self.is_compacted);
            let right = SeenStart { first_batch, ..seen }.correct(noted);
            (right != noted).then_some((id, right, latest))
        });
        wrong.collect()
    }

    /// Returns whether batches were seen that belong to none of the `noted` transactions, and have no marker yet.
    pub(crate) fn has_unnoted(&self, noted: &BTreeMap<ProducerId, Offset>) -> bool {
        self.open
            .iter()
            .any(|(id, (first, latest))| latest.is_some() && noted.get(id).is_none_or(|noted| noted > first))
    }

    fn start_of(&self, id: ProducerId) -> SeenStart {
        let earliest = self.ended_below.get(&id).copied().unwrap_or(self.from);
        SeenStart { first_batch: self.open.get(&id).map(|(first, _)| *first), earliest }
    }
}
