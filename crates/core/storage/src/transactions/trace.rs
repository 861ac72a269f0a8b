//! Follows the transactions through the batches of a log, and corrects what the log has noted about them.
//!
//! A repair may bring records or markers that the log has never seen. But the batches don't tell everything either: a
//! gap may have had the first records of a transaction, or its marker. So a noted transaction counts unless a marker
//! has ended it, and records in front of a gap count only if they were once given up. A compacted log may have lost
//! the markers of those too, so it gets no open transaction that it has not noted.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use record::{Batch, BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult};

use super::AbortedTransaction;

/// The transactions at one position in a log. Each batch from there on moves the position forward.
#[derive(Debug)]
pub(crate) struct TransactionTrace {
    unended: BTreeMap<ProducerId, Unended>,
    /// The offset below which all transactions of a producer have ended.
    ended_below: BTreeMap<ProducerId, Offset>,
    /// The offset at which the trace has begun. It stands in for a missing entry of `ended_below`.
    from: Offset,
    /// The offset of the next batch, unless a gap comes first.
    next: Offset,
    /// The offsets that unclean repairs have given up.
    given_up: Vec<Range<Offset>>,
    is_compacted: bool,
    /// The markers since the last correction of an index that may be aborts.
    ends: Vec<SeenEnd>,
    /// The producers of the transactions that the log has noted as open, by their first offsets.
    noted: BTreeMap<Offset, ProducerId>,
}

/// A transaction whose marker has not come yet.
#[derive(Debug)]
struct Unended {
    /// The offset of the first batch that counts.
    first: Option<Offset>,
    /// The offset of the first batch that was once given up.
    first_returned: Option<Offset>,
    latest: BatchHeader,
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
    /// Begins at the offset `from`, at which exactly the transactions with these first batches are `open`.
    pub(crate) fn new(
        from: Offset,
        open: BTreeMap<ProducerId, BatchHeader>,
        given_up: Vec<Range<Offset>>,
        is_compacted: bool,
    ) -> TransactionTrace {
        let ended_below = open.iter().map(|(id, first)| (*id, first.base_offset)).collect();
        let begun = |latest: BatchHeader| Unended { first: Some(latest.base_offset), first_returned: None, latest };
        let unended = open.into_iter().map(|(id, first)| (id, begun(first))).collect();
        let (ends, noted) = Default::default();
        TransactionTrace { unended, ended_below, from, next: from, given_up, is_compacted, ends, noted }
    }

    /// Also ends those of the log's `open` transactions whose first offset has a record of another producer. A start
    /// without a snapshot takes such a transaction from a damaged header.
    pub(crate) fn checking(self, open: &BTreeMap<ProducerId, Offset>) -> TransactionTrace {
        TransactionTrace { noted: open.iter().map(|(id, first)| (*first, *id)).collect(), ..self }
    }

    /// Returns whether the trace has met any transaction.
    pub(crate) fn has_any(&self) -> bool {
        !self.unended.is_empty() || !self.ended_below.is_empty()
    }

    /// Returns the latest batch of each transaction that has had no marker so far, unless it was once given up.
    pub(crate) fn known_unended(&self) -> BTreeMap<ProducerId, BatchHeader> {
        let known = self.unended.iter().filter(|(_, one)| one.first_returned.is_none());
        known.map(|(id, one)| (*id, one.latest)).collect()
    }

    /// Returns the latest batch of each transaction that has had no marker so far, if it was once given up.
    pub(crate) fn returned_unended(&self) -> BTreeMap<ProducerId, BatchHeader> {
        let is_returned = |header: &BatchHeader| self.given_up.iter().any(|one| one.contains(&header.base_offset));
        self.unended.iter().map(|(id, one)| (*id, one.latest)).filter(|(_, latest)| is_returned(latest)).collect()
    }

    /// Takes note that no further batch lies below `offset`.
    pub(crate) fn reach(&mut self, offset: Offset) {
        if offset > self.next {
            self.unended.values_mut().for_each(|one| one.first = one.first_returned);
            self.next = offset;
        }
    }

    /// Takes note of the next batch.
    pub(crate) fn see(&mut self, batch: &Batch<'_>) {
        let (header, producer_id, offset) = (batch.header(), batch.header().producer_id, batch.header().base_offset);
        self.reach(offset);
        self.next = header.next_offset();
        let has_records = !header.attributes.is_control() && header.record_count > 0;
        let is_other = |id: &&ProducerId| has_records && (**id != producer_id || !header.attributes.is_transactional());
        self.ended_below.extend(self.noted.get(&offset).filter(is_other).map(|id| (*id, offset + 1)));
        if producer_id < ProducerId(0) {
            return;
        }
        if header.attributes.is_control() {
            let (start, result) = (self.start_of(producer_id), TransactionMarker::read(batch).map(|one| one.result));
            self.unended.remove(&producer_id);
            self.ended_below.insert(producer_id, offset + 1);
            if result != Some(TransactionResult::Commit) {
                let last_stable_offset = self.unended.values().filter_map(|one| one.first).min().unwrap_or(offset + 1);
                self.ends.push(SeenEnd { producer_id, offset, is_abort: result.is_some(), start, last_stable_offset });
            }
        } else if header.attributes.is_transactional() {
            let returned = self.given_up.iter().any(|offsets| offsets.contains(&offset)).then_some(offset);
            let old = self.unended.get(&producer_id);
            let first_returned = old.and_then(|old| old.first_returned).or(returned);
            let first = old.and_then(|old| old.first).or(Some(offset));
            self.unended.insert(producer_id, Unended { first, first_returned, latest: *header });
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
    /// first offset and the latest batch of its transaction, if it has one.
    pub(crate) fn correct_open(
        &self,
        noted: &BTreeMap<ProducerId, Offset>,
    ) -> Vec<(ProducerId, Option<(Offset, BatchHeader)>)> {
        let ids: BTreeSet<_> = noted.keys().chain(self.unended.keys()).copied().collect();
        let wrong = ids.into_iter().filter_map(|id| {
            let (noted, seen) = (noted.get(&id).copied(), self.start_of(id));
            let first_batch = seen.first_batch.filter(|_| noted.is_some() || !self.is_compacted);
            let right = SeenStart { first_batch, ..seen }.correct(noted);
            (right != noted).then(|| (id, right.zip(self.unended.get(&id).map(|one| one.latest))))
        });
        wrong.collect()
    }

    /// Returns whether batches count that belong to none of the `noted` transactions, and have no marker yet.
    pub(crate) fn has_unnoted(&self, noted: &BTreeMap<ProducerId, Offset>) -> bool {
        self.unended.iter().any(|(id, one)| one.first.is_some() && !noted.contains_key(id))
    }

    fn start_of(&self, id: ProducerId) -> SeenStart {
        let earliest = self.ended_below.get(&id).copied().unwrap_or(self.from);
        SeenStart { first_batch: self.unended.get(&id).and_then(|one| one.first), earliest }
    }
}
