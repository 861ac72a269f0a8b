//! Searches a damaged log for evidence of how its transactions have ended.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use record::{BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult};

use super::repair::SegmentRepair;
use crate::compaction::CompactionError;
use crate::producers::ProducerStates;
use crate::reader::batch_listing::is_aborted;
use crate::reader::transaction_replay::{producers_from, producers_up_to};
use crate::transactions::AbortedTransaction;

/// The place of a marker that the log doesn't have.
pub(super) const END: Offset = Offset(i64::MAX);

/// The indexes, snapshots and intact batches of a log whose segment is being repaired.
pub(super) struct TransactionEvidence<'a> {
    repair: &'a SegmentRepair<'a>,
    pub(super) aborted: Vec<AbortedTransaction>,
    /// The offset below which `aborted` has all markers.
    pub(super) known_end: Offset,
    /// The producers behind the segment, if `aborted` may lack transactions that ended in it.
    pub(super) behind_lost_index: Option<ProducerStates>,
}

impl<'a> TransactionEvidence<'a> {
    /// Reads the indexes of the log.
    pub(super) fn of(repair: &'a SegmentRepair<'a>) -> Result<TransactionEvidence<'a>, CompactionError> {
        let (reader, known_end) = (repair.reader, repair.reader.end().offset);
        let mut aborted = reader.known_aborted(&(reader.log_start_offset()..known_end))?;
        let behind = || producers_from(repair.segment.files(), repair.end);
        let behind_lost_index = repair.segment.may_lack_aborts(repair.end)?.then(behind).transpose()?;
        if behind_lost_index.is_some() {
            // An entry may come from the batches, and so include an earlier transaction whose commit is lost. In a
            // doubtful index it may even come from a damaged commit marker.
            let is_doubtful = repair.segment.transactions.is_doubtful();
            let is_lost = |offset| !is_doubtful && repair.lost.iter().any(|lost| lost.offsets.contains(&offset));
            let own = repair.segment.base_offset..repair.end;
            aborted.retain(|one| !own.contains(&one.last_offset) || is_lost(one.last_offset));
        }
        Ok(TransactionEvidence { repair, aborted, known_end, behind_lost_index })
    }

    /// Returns the offset of the next intact marker of each `sought` producer from `from` on, or [`END`].
    pub(super) fn next_markers(
        &self,
        mut sought: BTreeSet<ProducerId>,
        from: Offset,
    ) -> Result<Vec<(ProducerId, Offset)>, CompactionError> {
        let mut found = Vec::new();
        if sought.is_empty() {
            return Ok(found);
        }
        visit_batches(self.repair, from..self.known_end, |header, _| {
            // A later marker may be an abort that `aborted` lacks.
            if header.base_offset >= self.known_end {
                return ControlFlow::Break(());
            }
            if header.attributes.is_control() && sought.remove(&header.producer_id) {
                found.push((header.producer_id, header.base_offset));
            }
            if sought.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        found.extend(sought.into_iter().map(|id| (id, END)));
        Ok(found)
    }

    /// Returns the `sought` producers whose next batch from `from` on is a marker.
    pub(super) fn ending_next(
        &self,
        mut sought: BTreeSet<ProducerId>,
        from: Offset,
    ) -> Result<BTreeSet<ProducerId>, CompactionError> {
        let mut ending = BTreeSet::new();
        visit_batches(self.repair, from..self.known_end, |header, _| {
            ending.extend(sought.take(&header.producer_id).filter(|_| header.attributes.is_control()));
            if sought.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(ending)
    }

    /// Returns those of the transactions with the first offsets `unended` that no later segment can have a marker for.
    pub(super) fn without_later_marker(
        &self,
        mut unended: BTreeMap<ProducerId, Offset>,
    ) -> Result<BTreeMap<ProducerId, Offset>, CompactionError> {
        let SegmentRepair { end, still_open, .. } = *self.repair;
        unended.retain(|id, first| still_open.get(id).is_none_or(|open| open > first));
        if unended.is_empty() || self.has_damage_in(end..END) {
            return Ok(BTreeMap::new());
        }
        let later = self.next_markers(unended.keys().copied().collect(), end)?;
        later.iter().filter(|(_, offset)| *offset != END).for_each(|(id, _)| _ = unended.remove(id));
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

    /// Returns the `sought` producers that write more records in the same epoch from `from` on, and commit them with a
    /// new one. Each of their transactions has its own epoch (KIP-890), so no marker lies in between.
    pub(super) fn committed_in_epoch(
        &self,
        mut sought: BTreeMap<ProducerId, BatchHeader>,
        from: Offset,
    ) -> Result<BTreeSet<ProducerId>, CompactionError> {
        let (mut continued, mut committed) = (BTreeSet::new(), BTreeSet::new());
        let mut next = from;
        if sought.is_empty() {
            return Ok(committed);
        }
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

    /// Removes the transactions that may end behind the segment, where damage may have taken their aborts.
    pub(super) fn forget_ending_later(
        &self,
        sought: &mut BTreeMap<ProducerId, BatchHeader>,
    ) -> Result<(), CompactionError> {
        let SegmentRepair { reader, segment, end, .. } = *self.repair;
        let (behind, at) = producers_up_to(segment.files(), end)?;
        if at == end {
            sought.retain(|id, latest| behind.transaction_start(*id).is_none_or(|first| first > latest.base_offset));
        } else if reader.lacking_aborts()?.iter().any(|lacking| lacking.start >= end) {
            sought.clear();
        }
        Ok(())
    }

    pub(super) fn is_committed(&self, batch: &BatchHeader) -> bool {
        let SegmentRepair { run, still_open, .. } = *self.repair;
        // Only a lost marker lets a transaction seem open there.
        let has_ended = run.is_compacted && batch.base_offset < run.stable;
        !is_aborted(batch, &self.aborted)
            && (has_ended || still_open.get(&batch.producer_id).is_none_or(|first| *first > batch.base_offset))
    }

    /// Returns whether the marker at `offset` is a commit. The index lacks the aborts of transactions without records.
    pub(super) fn commits_at(&self, offset: Offset) -> bool {
        let commits = |marker: TransactionMarker| marker.result == TransactionResult::Commit;
        self.repair.first_batch_is(offset, |batch| TransactionMarker::read(batch).is_some_and(commits))
    }

    /// Returns whether records at `offsets` may be lost. Their repair may bring an abort that the index lacks.
    pub(super) fn has_damage_in(&self, offsets: Range<Offset>) -> bool {
        let SegmentRepair { reader, lost, end, .. } = *self.repair;
        let later = reader.segment_list();
        lost.iter().any(|lost| lost.offsets.start.max(offsets.start) < lost.offsets.end.min(offsets.end))
            || later.from(end).iter().any(|segment| segment.base_offset < offsets.end && segment.is_suspect())
    }

    /// Returns whether the producer of `batch` aborts a later transaction below `end`.
    pub(super) fn aborts_before(&self, batch: &BatchHeader, end: Offset) -> bool {
        let offsets = batch.base_offset..end;
        self.aborted.iter().any(|one| one.producer_id == batch.producer_id && offsets.contains(&one.last_offset))
    }

    pub(super) fn next_abort(&self, id: ProducerId, from: Offset) -> Offset {
        let abort = self.aborted.iter().find(|one| one.producer_id == id && one.last_offset >= from);
        abort.map_or(END, |abort| abort.last_offset)
    }
}

/// Calls `visit` with the intact batches at `offsets`, until it breaks. It also gets whether the batch is a marker that
/// may stand in for records.
pub(super) fn visit_batches(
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
