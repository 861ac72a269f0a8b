//! Makes new transaction markers for offsets that an unclean repair gives up.
//!
//! Followers and consumers learn the result of a transaction only from its marker. Without it the transaction would
//! stay open, or get the result of its producer's next one. This log still knows the results: its index has the aborted
//! transactions, its producer state has the open ones, and all others were committed.
//!
//! If the index was removed with its segment, the result is unknown. Such a transaction is aborted, because it may have
//! lost records, too, unless a snapshot or its epoch shows that it continues behind the gap.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use record::{BatchHeader, Offset, ProducerEpoch, ProducerId, TransactionMarker, TransactionResult};

use super::error::SegmentRepairError;
use super::needed_markers::new_marker;
use super::repair::SegmentRepair;
use crate::compaction::CompactionError;
use crate::producers::ProducerStates;
use crate::reader::batch_listing::is_aborted;
use crate::reader::transaction_replay::{producers_from, producers_up_to};
use crate::transactions::AbortedTransaction;

/// The transactions of a log at the offset up to which a repair has written its segment.
pub(super) struct LostMarkers<'a> {
    repair: &'a SegmentRepair<'a>,
    aborted: Vec<AbortedTransaction>,
    /// The offset below which `aborted` has all markers.
    known_end: Offset,
    /// The producers behind the segment, if `aborted` may lack transactions that ended in it.
    behind_lost_index: Option<ProducerStates>,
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

/// The deadline of a transaction whose producer has no further marker.
const END: Offset = Offset(i64::MAX);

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
        let (reader, known_end) = (repair.reader, repair.reader.end().offset);
        let aborted = reader.known_aborted(&(reader.log_start_offset()..known_end))?;
        let behind = || producers_from(repair.segment.files(), repair.end);
        let behind_lost_index = repair.segment.may_lack_aborts(repair.end)?.then(behind).transpose()?;
        Ok(LostMarkers {
            repair,
            aborted,
            known_end,
            behind_lost_index,
            unended,
            padding: 0,
            foreseen: None,
            has_committed: false,
        })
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
        let lacking = if self.behind_lost_index.is_some() { Vec::new() } else { self.without_commit_marker(from)? };
        Ok(self
            .by_urgency(lacking, from)
            .into_iter()
            .map(|id| (id, self.marker(TransactionResult::Commit, id)))
            .collect())
    }

    /// Returns the producers whose committed transaction provably gets no such marker from `from` on.
    pub(super) fn without_any_commit(&self, from: Offset) -> Result<Vec<ProducerId>, CompactionError> {
        if self.has_damage_in(from..self.known_end) {
            return Ok(Vec::new());
        }
        Ok(self.by_urgency(self.without_commit_marker(from)?, from))
    }

    /// Returns those of the transactions with the first offsets `unended` that no later segment can have a marker for.
    pub(super) fn without_later_marker(
        &self,
        mut unended: BTreeMap<ProducerId, Offset>,
    ) -> Result<BTreeMap<ProducerId, Offset>, CompactionError> {
        let SegmentRepair { reader, end, still_open, .. } = *self.repair;
        unended.retain(|id, first| still_open.get(id).is_none_or(|open| open > first));
        if unended.is_empty() || reader.segment_list().from(end).iter().any(|later| later.is_damaged()) {
            return Ok(BTreeMap::new());
        }
        visit_batches(self.repair, end..self.known_end, |header, _| {
            if header.attributes.is_control() {
                unended.remove(&header.producer_id);
            }
            if unended.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(unended)
    }

    /// Removes the `open` transactions whose commit markers or committed records follow from `from` on, without a gap.
    pub(super) fn forget_committed(
        &self,
        open: &mut BTreeMap<ProducerId, Offset>,
        from: Offset,
    ) -> Result<(), CompactionError> {
        let (mut sought, mut next) = (BTreeSet::from_iter(open.keys().copied()), from);
        visit_batches(self.repair, from..self.known_end, |header, may_hide_records| {
            if sought.is_empty() || header.base_offset != next || may_hide_records {
                return ControlFlow::Break(());
            }
            next = header.next_offset();
            if header.attributes.is_transactional() && sought.remove(&header.producer_id) {
                let commits = match header.attributes.is_control() {
                    true => self.commits_at(header.base_offset),
                    false => header.record_count > 0 && self.behind_lost_index.is_none() && self.is_committed(header),
                };
                open.retain(|id, _| !commits || *id != header.producer_id);
            }
            ControlFlow::Continue(())
        })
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
        let later = &self.aborted[self.aborted.partition_point(|one| one.last_offset < gap.start)..];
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
        let (result, ended) = match &self.behind_lost_index {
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
        deadlines.sort_by_cached_key(|&(deadline, id)| self.next_abort(id, from).min(deadline));
        deadlines.into_iter().map(|(_, id)| id).collect()
    }

    fn next_abort(&self, id: ProducerId, from: Offset) -> Offset {
        let abort = self.aborted.iter().find(|one| one.producer_id == id && one.last_offset >= from);
        abort.map_or(END, |abort| abort.last_offset)
    }

    /// Returns and logs the producers whose transaction is not known to be aborted, to be open `behind` the segment, or
    /// to continue from the offset `from` on.
    fn without_result(&self, behind: &ProducerStates, from: Offset) -> Result<Vec<Deadline>, CompactionError> {
        let mut unknown = self.unended.clone();
        unknown.retain(|id, latest| {
            self.is_committed(latest) && behind.transaction_start(*id).is_none_or(|first| first > latest.base_offset)
        });
        let committed = self.committed_in_epoch(unknown.clone(), from)?;
        unknown.retain(|id, _| !committed.contains(id));
        for (id, latest) in &unknown {
            tracing::error!(log = self.repair.reader.log_name(), producer_id = id.0,
                last_offset = %latest.last_offset(), "the result of a transaction is lost; it counts as aborted");
        }
        Ok(unknown.into_keys().map(|id| (END, id)).collect())
    }

    /// Returns the `sought` producers that write more records in the same epoch from `from` on, and commit them with a
    /// new one. Each of their transactions has its own epoch (KIP-890), so no marker lies in between.
    fn committed_in_epoch(
        &self,
        mut sought: BTreeMap<ProducerId, BatchHeader>,
        from: Offset,
    ) -> Result<BTreeSet<ProducerId>, CompactionError> {
        let (mut continued, mut committed) = (BTreeSet::new(), BTreeSet::new());
        let mut next = from;
        visit_batches(self.repair, from..self.known_end, |header, may_hide_records| {
            let (id, is_marker) = (header.producer_id, header.attributes.is_control());
            // Another loss, repaired or not, may hide a marker and a restart of the producer.
            let is_unbroken = header.base_offset == next && !may_hide_records;
            next = header.next_offset();
            if !is_unbroken || next > self.known_end {
                return ControlFlow::Break(());
            }
            if let Some(is_same_epoch) = sought.get(&id).map(|latest| latest.producer_epoch == header.producer_epoch) {
                if is_same_epoch && !is_marker && self.is_committed(header) {
                    continued.insert(id);
                } else {
                    committed.extend(continued.take(&id).filter(|_| is_marker && !is_same_epoch));
                    sought.remove(&id);
                }
            }
            if sought.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(committed)
    }

    /// Returns the producers whose transaction was committed, and whose next marker from `from` on doesn't say so.
    fn without_commit_marker(&self, from: Offset) -> Result<Vec<Deadline>, CompactionError> {
        let (mut sought, mut next_markers) = (self.unended.clone(), Vec::new());
        sought.retain(|_, latest| self.is_committed(latest));
        if !sought.is_empty() {
            self.forget_ending_later(&mut sought)?;
        }
        visit_batches(self.repair, from..self.known_end, |header, _| {
            // A later marker may be an abort that `aborted` lacks.
            if header.base_offset >= self.known_end {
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
            None => (offsets.end, offsets.end != END && self.commits_at(offsets.end)),
        };
        if !commits || self.aborts_before(latest, next + 1) {
            return Some(next);
        }
        let unknown_from = if self.foreseen.is_some() { self.repair.end } else { offsets.start };
        self.has_damage_in(unknown_from..next).then_some(END)
    }

    /// Removes the transactions that may end behind the segment, where damage may have taken their aborts.
    fn forget_ending_later(&self, sought: &mut BTreeMap<ProducerId, BatchHeader>) -> Result<(), CompactionError> {
        let SegmentRepair { reader, segment, end, .. } = *self.repair;
        let (behind, at) = producers_up_to(segment.files(), end)?;
        if at == end {
            sought.retain(|id, latest| behind.transaction_start(*id).is_none_or(|first| first > latest.base_offset));
        } else if reader.lacking_aborts()?.iter().any(|lacking| lacking.start >= end) {
            sought.clear();
        }
        Ok(())
    }

    fn is_committed(&self, batch: &BatchHeader) -> bool {
        !is_aborted(batch, &self.aborted)
            && self.repair.still_open.get(&batch.producer_id).is_none_or(|first| *first > batch.base_offset)
    }

    /// Returns whether the marker at `offset` is a commit. The index lacks the aborts of transactions without records.
    fn commits_at(&self, offset: Offset) -> bool {
        let commits = |marker: TransactionMarker| marker.result == TransactionResult::Commit;
        self.repair.first_batch_is(offset, |batch| TransactionMarker::read(batch).is_some_and(commits))
    }

    /// Returns whether records at `offsets` may be lost. Their repair may bring an abort that the index lacks.
    fn has_damage_in(&self, offsets: Range<Offset>) -> bool {
        let SegmentRepair { reader, lost, end, .. } = *self.repair;
        let later = reader.segment_list();
        lost.iter().any(|lost| lost.offsets.start.max(offsets.start) < lost.offsets.end.min(offsets.end))
            || later.from(end).iter().any(|segment| segment.base_offset < offsets.end && segment.is_damaged())
    }

    /// Returns whether the producer of `batch` aborts a later transaction below `end`.
    fn aborts_before(&self, batch: &BatchHeader, end: Offset) -> bool {
        let offsets = batch.base_offset..end;
        self.aborted.iter().any(|one| one.producer_id == batch.producer_id && offsets.contains(&one.last_offset))
    }

    fn marker(&self, result: TransactionResult, id: ProducerId) -> Vec<u8> {
        let epoch = self.unended.get(&id).map_or(ProducerEpoch(0), |latest| latest.producer_epoch);
        new_marker(result, (id, epoch), self.repair.run.now)
    }
}

/// Calls `visit` with the intact batches at `offsets`, until it breaks. It also gets whether the batch is a marker that
/// may stand in for records.
fn visit_batches(
    repair: &SegmentRepair<'_>,
    offsets: Range<Offset>,
    mut visit: impl FnMut(&BatchHeader, bool) -> ControlFlow<()>,
) -> Result<(), CompactionError> {
    let (end, list) = (repair.reader.end(), repair.reader.segment_list());
    for segment in list.from(offsets.start).iter().take_while(|segment| segment.base_offset < offsets.end) {
        if segment.is_removed() {
            continue;
        }
        let mut scan = segment.scan(0, segment.bytes_before(end));
        while let Some(batch) = scan.next().map_err(|error| segment.scan_error(error))? {
            (repair.run.pace)(record::HEADER_LEN as u64)?;
            let is_placeholder = batch.header.attributes.is_control() && batch.header.producer_id.0 < 0;
            let may_hide_records = is_placeholder && batch.announcement(segment)?.is_none();
            if batch.header.next_offset() > offsets.start && visit(&batch.header, may_hide_records).is_break() {
                return Ok(());
            }
        }
    }
    Ok(())
}
