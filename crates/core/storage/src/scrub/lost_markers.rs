//! Makes new transaction markers for offsets that an unclean repair gives up.
//!
//! Followers and consumers learn the result of a transaction only from its marker. Without it the transaction would
//! stay open, or get the result of its producer's next one. This log still knows the results: its index has the aborted
//! transactions, its producer state has the open ones, and all others were committed.
//!
//! If the index was removed with its segment, the result is unknown. Such a transaction is aborted, because it may have
//! lost records, too, unless a snapshot or its epoch shows that it continues behind the gap.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use record::{BatchHeader, Offset, ProducerEpoch, ProducerId, TransactionResult};

use super::error::SegmentRepairError;
use super::needed_markers::new_marker;
use super::repair::SegmentRepair;
use super::transaction_evidence::{END, TransactionEvidence, visit_batches};
use crate::compaction::CompactionError;
use crate::producers::ProducerStates;
use crate::reader::transaction_replay::producers_up_to;

/// The transactions of a log at the offset up to which a repair has written its segment.
pub(super) struct LostMarkers<'a> {
    repair: &'a SegmentRepair<'a>,
    pub(super) evidence: TransactionEvidence<'a>,
    /// The latest batch of each transaction that has had no marker so far.
    unended: BTreeMap<ProducerId, BatchHeader>,
    /// The number of unused bytes in each marker that names a gap.
    pub(super) padding: usize,
    /// The markers that an earlier attempt has got from other replicas; `None` in the first one.
    pub(super) foreseen: Option<CopiedEnds>,
    /// `true` once a commit marker was due, which those of other replicas may make needless.
    pub(super) has_committed: bool,
}

/// The markers of other replicas by their producers and offsets; `true` for a commit.
pub(super) type CopiedEnds = BTreeMap<(ProducerId, Offset), bool>;

/// A producer whose transaction needs a marker, after the offset in front of which that must come.
type Deadline = (Offset, ProducerId);

impl<'a> LostMarkers<'a> {
    /// Reads the batch headers in front of the damaged segment.
    pub(super) fn new(repair: &'a SegmentRepair<'a>) -> Result<LostMarkers<'a>, CompactionError> {
        let (mut markers, base_offset) =
            (LostMarkers::with_unended(repair, BTreeMap::new())?, repair.segment.base_offset);
        visit_batches(repair, repair.reader.log_start_offset()..base_offset, |header, _| {
            markers.see(header);
            ControlFlow::Continue(())
        })?;
        // A follower may wait for the marker of a transaction whose records are deleted or given up.
        let (producers, from) = producers_up_to(repair.segment.files(), base_offset)?;
        let mut unended = if from == base_offset { producers.transaction_headers() } else { BTreeMap::new() };
        // If a compaction has removed them, the result is gone too. Each replica with the records knows it itself.
        let compacted = repair.reader.log_start_offset()..repair.compacted_to;
        unended.retain(|_, first| {
            !compacted.contains(&first.base_offset)
                || repair.given_up.iter().any(|one| one.contains(&first.base_offset))
        });
        unended.append(&mut markers.unended);
        Ok(LostMarkers { unended, ..markers })
    }

    /// Begins where the transactions with these latest batches are `unended`.
    pub(super) fn with_unended(
        repair: &'a SegmentRepair<'a>,
        unended: BTreeMap<ProducerId, BatchHeader>,
    ) -> Result<LostMarkers<'a>, CompactionError> {
        let evidence = TransactionEvidence::of(repair)?;
        Ok(LostMarkers { repair, evidence, unended, padding: 0, foreseen: None, has_committed: false })
    }

    /// Forgets the transactions in front of the segment that a compaction has removed, with their results.
    pub(super) fn without_compacted(mut self) -> Result<LostMarkers<'a>, CompactionError> {
        let end = self.repair.segment.base_offset;
        let mut gone = self.unended.clone();
        gone.retain(|_, first| first.base_offset < end.min(self.repair.compacted_to));
        let Some(start) = gone.values().map(|first| first.base_offset).min() else { return Ok(self) };
        visit_batches(self.repair, start..end, |header, _| {
            if gone.get(&header.producer_id).is_some_and(|first| (first.base_offset..end).contains(&header.base_offset))
            {
                gone.remove(&header.producer_id);
            }
            if gone.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        self.unended.retain(|id, _| !gone.contains_key(id));
        Ok(self)
    }

    /// Returns a marker for each transaction that is known to be committed, and gets no such marker from `from` on.
    pub(super) fn commits_before(&self, from: Offset) -> Result<Vec<(ProducerId, Vec<u8>)>, CompactionError> {
        let lacking =
            if self.evidence.behind_lost_index.is_some() { Vec::new() } else { self.without_commit_marker(from)? };
        Ok(self
            .by_urgency(lacking, from)
            .into_iter()
            .map(|id| (id, self.marker(TransactionResult::Commit, id)))
            .collect())
    }

    /// Returns the producers whose committed transaction provably gets no such marker from `from` on.
    pub(super) fn without_any_commit(&self, from: Offset) -> Result<Vec<ProducerId>, CompactionError> {
        if self.evidence.has_damage_in(from..self.evidence.known_end) {
            return Ok(Vec::new());
        }
        Ok(self.by_urgency(self.without_commit_marker(from)?, from))
    }

    /// Takes note of the next batch.
    pub(super) fn see(&mut self, header: &BatchHeader) {
        if header.attributes.is_control() {
            self.unended.remove(&header.producer_id);
        } else if header.attributes.is_transactional() {
            self.unended.insert(header.producer_id, *header);
        }
    }

    /// Returns the abort markers that the index names in `gap`, by their offsets.
    pub(super) fn aborts_in(&self, gap: &Range<Offset>) -> BTreeMap<Offset, Vec<u8>> {
        let later = &self.evidence.aborted[self.evidence.aborted.partition_point(|one| one.last_offset < gap.start)..];
        let inside = later.iter().take_while(|one| one.last_offset < gap.end);
        inside.map(|one| (one.last_offset, self.marker(TransactionResult::Abort, one.producer_id))).collect()
    }

    /// Returns all markers for `gap` by their offsets. One takes its last offset, so that readers reach the end of a
    /// log that ends with the gap. Each names the gap, so that links and backups notice if its records come back.
    /// The producers `in_doubt` get none.
    pub(super) fn all_in(
        &mut self,
        gap: &Range<Offset>,
        in_doubt: &BTreeMap<ProducerId, Offset>,
    ) -> Result<BTreeMap<Offset, Vec<u8>>, SegmentRepairError> {
        let mut markers = self.aborts_in(gap);
        let (result, ended) = match &self.evidence.behind_lost_index {
            Some(behind) => (TransactionResult::Abort, self.without_result(behind, gap.end)?),
            None => (TransactionResult::Commit, self.without_commit_marker(gap.end)?),
        };
        let free = (gap.start.0..gap.end.0).map(Offset).filter(|offset| !markers.contains_key(offset));
        let mut ended = self.by_urgency(ended, gap.start);
        ended.retain(|id| !in_doubt.contains_key(id));
        let ends: Vec<_> = ended.iter().zip(free).map(|(id, at)| (at, self.marker(result, *id))).collect();
        self.has_committed |= result == TransactionResult::Commit && !ended.is_empty();
        markers.extend(ends);
        let log = self.repair.reader.log_name();
        markers.entry(gap.end + -1).or_insert_with_key(|last| record::placeholder_in(&log, *last));
        let announcement = self.repair.announcement(gap);
        markers.values_mut().for_each(|marker| *marker = record::with_given_up(marker, &announcement, self.padding));
        Ok(markers)
    }

    /// Sorts producers by their next abort from `from` on, before which their markers must come.
    fn by_urgency(&self, mut deadlines: Vec<Deadline>, from: Offset) -> Vec<ProducerId> {
        deadlines.sort_by_cached_key(|&(deadline, id)| self.evidence.next_abort(id, from).min(deadline));
        deadlines.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns and logs the producers whose transaction is not known to be aborted, to be open `behind` the segment, or
    /// to continue from the offset `from` on.
    fn without_result(&self, behind: &ProducerStates, from: Offset) -> Result<Vec<Deadline>, CompactionError> {
        let mut unknown = self.unended.clone();
        unknown.retain(|id, latest| {
            self.evidence.is_committed(latest)
                && behind.transaction_start(*id).is_none_or(|first| first > latest.base_offset)
        });
        let committed = self.evidence.committed_in_epoch(unknown.clone(), from)?;
        unknown.retain(|id, _| !committed.contains(id));
        for (id, latest) in &unknown {
            tracing::error!(log = self.repair.reader.log_name(), producer_id = id.0,
                last_offset = %latest.last_offset(), "the result of a transaction is lost; it counts as aborted");
        }
        Ok(unknown.into_keys().map(|id| (END, id)).collect())
    }

    /// Returns the producers whose transaction was committed, and whose next marker from `from` on doesn't say so.
    fn without_commit_marker(&self, from: Offset) -> Result<Vec<Deadline>, CompactionError> {
        let (mut sought, mut next_markers) = (self.unended.clone(), Vec::new());
        sought.retain(|_, latest| self.evidence.is_committed(latest));
        if !sought.is_empty() {
            self.evidence.forget_ending_later(&mut sought)?;
        }
        visit_batches(self.repair, from..self.evidence.known_end, |header, _| {
            // A later marker may be an abort that `aborted` lacks.
            if header.base_offset >= self.evidence.known_end {
                return ControlFlow::Break(());
            }
            if header.attributes.is_control() && sought.remove(&header.producer_id).is_some() {
                next_markers.push((header.producer_id, header.base_offset));
            }
            if sought.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        next_markers.extend(sought.into_keys().map(|id| (id, END)));
        Ok(next_markers.into_iter().filter_map(|(id, own)| Some((self.deadline(id, from..own)?, id))).collect())
    }

    /// Returns the offset in front of which the producer `id` needs a commit marker; `None` if it gets one anyway. The
    /// log has no intact marker of that producer at `offsets`, but has one at their end.
    fn deadline(&self, id: ProducerId, offsets: Range<Offset>) -> Option<Offset> {
        let latest = &self.unended[&id];
        let copied = self.foreseen.iter().flat_map(|ends| ends.range((id, offsets.start)..=(id, offsets.end))).next();
        let (next, commits) = match copied {
            Some(((_, offset), commits)) => (*offset, *commits),
            None => (offsets.end, offsets.end != END && self.evidence.commits_at(offsets.end)),
        };
        if !commits || self.evidence.aborts_before(latest, next + 1) {
            return Some(next);
        }
        let unknown_from = if self.foreseen.is_some() { self.repair.end } else { offsets.start };
        self.evidence.has_damage_in(unknown_from..next).then_some(END)
    }

    fn marker(&self, result: TransactionResult, id: ProducerId) -> Vec<u8> {
        let epoch = self.unended.get(&id).map_or(ProducerEpoch(0), |latest| latest.producer_epoch);
        new_marker(result, (id, epoch), self.repair.run.now)
    }
}
