//! Makes new transaction markers for offsets that an unclean repair gives up.
//!
//! Followers and consumers learn the result of a transaction only from its marker. Without it the transaction would
//! stay open, or get the result of its producer's next one. This log still knows the results: its index has the aborted
//! transactions, its producer state has the open ones, and all others were committed.
//!
//! If the index was removed with its segment, the result is unknown. Such a transaction is aborted, unless another
//! replica knows its commit, or a snapshot or its epoch shows that it continues behind the gap.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use record::{BatchHeader, Offset, ProducerEpoch, ProducerId, TransactionResult};

use super::error::SegmentRepairError;
use super::foreign_result::{self, ForeignResult};
use super::needed_markers::new_marker;
use super::repair::SegmentRepair;
use super::repair_options::SalvageReplicas;
use super::transaction_evidence::{END, TransactionEvidence, visit_batches};
use crate::compaction::CompactionError;
use crate::reader::transaction_replay::producers_up_to;

/// The transactions of a log at the offset up to which a repair has written its segment.
pub(super) struct LostMarkers<'a> {
    repair: &'a SegmentRepair<'a>,
    pub(super) evidence: TransactionEvidence<'a>,
    /// The latest batch of each transaction that has had no marker so far.
    unended: LatestBatches,
    /// The first offset of each of them, if its batch was seen.
    starts: BTreeMap<ProducerId, Offset>,
    /// The producers of those that another replica still has, so that its compaction has kept their markers.
    pub(super) shared: BTreeSet<ProducerId>,
    /// The number of unused bytes in each marker that names a gap.
    pub(super) padding: usize,
    /// The markers that an earlier attempt has got from other replicas; `None` in the first one.
    pub(super) foreseen: Option<CopiedEnds>,
    /// `true` once a marker was due that the index doesn't name, which those of other replicas may make needless.
    pub(super) has_ended_any: bool,
}

/// The markers of other replicas by their producers and offsets; `true` for a commit.
pub(super) type CopiedEnds = BTreeMap<(ProducerId, Offset), bool>;

/// The latest batches of transactions, by their producers.
type LatestBatches = BTreeMap<ProducerId, BatchHeader>;

/// The transactions that count as aborted for lack of an index, by their producers, each with the reason.
type Aborts = BTreeMap<ProducerId, ForeignResult>;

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
        unended: LatestBatches,
    ) -> Result<LostMarkers<'a>, CompactionError> {
        let evidence = TransactionEvidence::of(repair)?;
        let (starts, shared) = Default::default();
        Ok(LostMarkers { repair, evidence, unended, starts, shared, padding: 0, foreseen: None, has_ended_any: false })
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
        let lacking = if self.evidence.behind_lost_index.is_some() {
            Vec::new()
        } else {
            self.without_commit_marker(self.unended.clone(), from)?
        };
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
        Ok(self.by_urgency(self.without_commit_marker(self.unended.clone(), from)?, from))
    }

    /// Takes note of the next batch.
    pub(super) fn see(&mut self, header: &BatchHeader) {
        if header.attributes.is_control() {
            self.unended.remove(&header.producer_id);
            self.starts.remove(&header.producer_id);
            self.shared.remove(&header.producer_id);
        } else if header.attributes.is_transactional() {
            self.starts.entry(header.producer_id).or_insert(header.base_offset);
            self.unended.insert(header.producer_id, *header);
        }
    }

    /// Returns the abort markers that the index names in `gap`, by their offsets.
    fn aborts_in(&self, gap: &Range<Offset>) -> BTreeMap<Offset, Vec<u8>> {
        let later = &self.evidence.aborted[self.evidence.aborted.partition_point(|one| one.last_offset < gap.start)..];
        let inside = later.iter().take_while(|one| one.last_offset < gap.end);
        inside.map(|one| (one.last_offset, self.marker(TransactionResult::Abort, one.producer_id))).collect()
    }

    /// Returns the abort markers for `gap`, in which another replica has compacted the batches away, by their offsets.
    pub(super) fn in_compacted(
        &mut self,
        gap: &Range<Offset>,
        salvage: SalvageReplicas<'_>,
    ) -> Result<BTreeMap<Offset, Vec<u8>>, SegmentRepairError> {
        let mut markers = self.aborts_in(gap);
        if self.repair.run.is_compacted && !gap.is_empty() && self.evidence.behind_lost_index.is_some() {
            let mut sought = self.unended.clone();
            sought.retain(|id, _| self.shared.insert(*id));
            let (aborted, _) = self.without_index(sought, gap.end, salvage)?;
            // One that finds no free offset here gets the next one.
            aborted.keys().for_each(|id| _ = self.shared.remove(id));
            self.add(Vec::new(), &aborted, gap, &mut markers)?;
        }
        Ok(markers)
    }

    /// Returns all markers for `gap` by their offsets. One takes its last offset, so that readers reach the end of a
    /// log that ends with the gap. Each names the gap, so that links and backups notice if its records come back.
    /// The producers `in_doubt` get none.
    pub(super) fn all_in(
        &mut self,
        gap: &Range<Offset>,
        in_doubt: &BTreeMap<ProducerId, Offset>,
        salvage: SalvageReplicas<'_>,
    ) -> Result<BTreeMap<Offset, Vec<u8>>, SegmentRepairError> {
        let (mut markers, mut sought) = (self.aborts_in(gap), self.unended.clone());
        sought.retain(|id, _| !in_doubt.contains_key(id));
        let (aborted, committed) = match self.evidence.behind_lost_index {
            Some(_) => self.without_index(sought, gap.end, salvage)?,
            None => (BTreeMap::new(), sought),
        };
        self.add(self.without_commit_marker(committed, gap.end)?, &aborted, gap, &mut markers)?;
        let log = self.repair.reader.log_name();
        markers.entry(gap.end + -1).or_insert_with_key(|last| record::placeholder_in(&log, *last));
        let announcement = self.repair.announcement(gap);
        markers.values_mut().for_each(|marker| *marker = record::with_given_up(marker, &announcement, self.padding));
        Ok(markers)
    }

    /// Adds the markers for `commits` and `aborted` at the offsets of `gap` that `markers` leaves free. If those are
    /// too few, the transactions go without whose real markers may follow.
    fn add(
        &mut self,
        commits: Vec<Deadline>,
        aborted: &Aborts,
        gap: &Range<Offset>,
        markers: &mut BTreeMap<Offset, Vec<u8>>,
    ) -> Result<(), CompactionError> {
        let (mut needed, mut undecided, mut optional) = (Vec::new(), Vec::new(), Vec::new());
        let unknown = |id: &ProducerId| aborted.get(id) == Some(&ForeignResult::Unknown);
        for (id, own) in self.evidence.next_markers(aborted.keys().copied().collect(), gap.end)? {
            match self.next_marker(id, gap.end..own) {
                // The segment gets a new index, in which that abort takes the transaction along.
                (next, false) if next < self.repair.end => optional.push(id),
                (next, _) if next != END && unknown(&id) => undecided.insert(0, id),
                (next, _) => needed.push((next, id)),
            }
        }
        // A marker that follows without further records is hardly that of another transaction.
        let ending = self.evidence.ending_next(undecided.iter().copied().collect(), gap.end)?;
        undecided.sort_by_key(|id| ending.contains(id));
        let ended = [self.by_urgency([needed, commits].concat(), gap.start), undecided, optional].concat();
        self.has_ended_any |= !ended.is_empty();
        let mut free = (gap.start.0..gap.end.0).map(Offset);
        for id in ended {
            let offset = free.find(|offset| !markers.contains_key(offset));
            if unknown(&id) && self.foreseen.is_some() {
                let remedy =
                    if offset.is_some() { "counts as aborted" } else { "gets that of its producer's next marker" };
                tracing::error!(log = self.repair.reader.log_name(), producer_id = id.0,
                    last_offset = %self.unended[&id].last_offset(), "the result of a transaction is lost; it {remedy}");
            }
            let result = if aborted.contains_key(&id) { TransactionResult::Abort } else { TransactionResult::Commit };
            markers.extend(offset.map(|offset| (offset, self.marker(result, id))));
        }
        Ok(())
    }

    /// Sorts producers by their next abort from `from` on, before which their markers must come.
    fn by_urgency(&self, mut deadlines: Vec<Deadline>, from: Offset) -> Vec<ProducerId> {
        deadlines.sort_by_cached_key(|&(deadline, id)| self.evidence.next_abort(id, from).min(deadline));
        deadlines.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns those of the `sought` transactions that count as aborted because the index is lost, and the committed
    /// ones. Leaves out those that are known to be aborted, or to continue from the offset `from` on.
    fn without_index(
        &self,
        mut sought: LatestBatches,
        from: Offset,
        salvage: SalvageReplicas<'_>,
    ) -> Result<(Aborts, LatestBatches), SegmentRepairError> {
        let open_from = |id| self.evidence.behind_lost_index.as_ref()?.transaction_start(id);
        sought.retain(|id, latest| {
            self.evidence.is_committed(latest) && open_from(*id).is_none_or(|first| first > latest.base_offset)
        });
        let continuing = self.evidence.committed_in_epoch(sought.clone(), from)?;
        let (mut aborted, mut committed) = (BTreeMap::new(), BTreeMap::new());
        for (id, latest) in sought.into_iter().filter(|(id, _)| !continuing.contains(id)) {
            let first = self.starts.get(&id).copied().unwrap_or(latest.base_offset);
            let offsets = first.max(self.repair.reader.log_start_offset())..latest.next_offset();
            match foreign_result::ask((self.repair, salvage), id, offsets)? {
                ForeignResult::Committed => _ = committed.insert(id, latest),
                result => _ = aborted.insert(id, result),
            }
        }
        Ok((aborted, committed))
    }

    /// Returns the `sought` transactions that were committed, and whose next marker from `from` on doesn't say so.
    fn without_commit_marker(&self, mut sought: LatestBatches, from: Offset) -> Result<Vec<Deadline>, CompactionError> {
        sought.retain(|_, latest| self.evidence.is_committed(latest));
        if !sought.is_empty() {
            self.evidence.forget_ending_later(&mut sought)?;
        }
        let next_markers = self.evidence.next_markers(sought.into_keys().collect(), from)?.into_iter();
        Ok(next_markers.filter_map(|(id, own)| Some((self.deadline(id, from..own)?, id))).collect())
    }

    /// Returns the offset of the next marker of the producer `id`, and whether it is a commit. The log has no intact
    /// marker of that producer at `offsets`, but has one at their end.
    fn next_marker(&self, id: ProducerId, offsets: Range<Offset>) -> (Offset, bool) {
        let copied = self.foreseen.iter().flat_map(|ends| ends.range((id, offsets.start)..=(id, offsets.end))).next();
        match copied {
            Some(((_, offset), commits)) => (*offset, *commits),
            None => (offsets.end, offsets.end != END && self.evidence.commits_at(offsets.end)),
        }
    }

    /// Returns the offset in front of which the producer `id` needs a commit marker; `None` if it gets one anyway.
    /// `offsets` are those of [`LostMarkers::next_marker`].
    fn deadline(&self, id: ProducerId, offsets: Range<Offset>) -> Option<Offset> {
        let (latest, (next, commits)) = (&self.unended[&id], self.next_marker(id, offsets.clone()));
        if !commits || self.evidence.aborts_before(latest, next + 1) {
            return Some(next);
        }
        let knows_segment = self.foreseen.is_some() && self.evidence.behind_lost_index.is_none();
        let unknown_from = if knows_segment { self.repair.end } else { offsets.start };
        self.evidence.has_damage_in(unknown_from..next).then_some(END)
    }

    fn marker(&self, result: TransactionResult, id: ProducerId) -> Vec<u8> {
        let epoch = self.unended.get(&id).map_or(ProducerEpoch(0), |latest| latest.producer_epoch);
        new_marker(result, (id, epoch), self.repair.run.now)
    }
}
