//! Writes a damaged segment again with the records of another replica, and the older segments that have values of keys
//! which its lost records deleted.

use std::collections::VecDeque;
use std::ops::Range;
use std::path::PathBuf;

use record::Offset;
use record::planted::{self, Bug};

use super::damaged_ranges::LostRecords;
use super::error::SegmentRepairError;
use super::intact_records::IntactRecords;
use super::lost_markers::LostMarkers;
use super::lost_tombstones::{DeletedKeySearch, LastOffsetsByKey, RepairRecordCounts};
use super::needed_markers::NeededMarkers;
use super::repair::SegmentRepair;
use super::restore_records::LostRecordRestorer;
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::files::offset_gaps;
use crate::transactions::TransactionTrace;

impl SegmentRepair<'_> {
    /// Repairs the segment, and returns the path at which the damaged file is kept.
    pub(super) fn run(&self) -> Result<PathBuf, SegmentRepairError> {
        let uncompacted = self.uncompacted_losses();
        let before = RepairRecordCounts::count(self.run, &uncompacted)?;
        let deleted = self.deleted_keys(&uncompacted, before)?;
        let returned = self.returned_tombstones()?;
        // The oldest values go first, so that a crash leaves no key with an older value than it had.
        self.remove_from_older_segments(&deleted)?;
        let kept = self.replace(self.segment, |output| {
            self.restore(&deleted, returned.is_some(), output)?;
            // The search for deleted keys has relied on these tombstones.
            if before.tombstones > 0
                && RepairRecordCounts::count(self.run, &uncompacted)?.tombstones < before.tombstones
            {
                return Err(SegmentRepairError::TombstonesRemoved);
            }
            Ok(())
        })?;
        self.compact_returned_tombstones(returned)?;
        Ok(kept.expect("a repaired segment differs from the damaged one"))
    }

    /// Returns the offset from which the log must be compacted again, because the repair brings given-up tombstones
    /// back into its compacted part; `None` if it brings none.
    fn returned_tombstones(&self) -> Result<Option<Offset>, SegmentRepairError> {
        for (lost, given_up) in self.lost.iter().flat_map(|lost| self.given_up.iter().map(move |one| (lost, one))) {
            let start = lost.offsets.start.max(given_up.start).max(self.reader.log_start_offset());
            let both = [start..lost.offsets.end.min(given_up.end).min(self.compacted_to)];
            if self.run.is_compacted && RepairRecordCounts::count(self.run, &both)?.tombstones > 0 {
                return Ok(Some(start));
            }
        }
        Ok(None)
    }

    /// Lets the next compaction apply the tombstones from `offset` on, which this log may never have seen.
    fn compact_returned_tombstones(&self, offset: Option<Offset>) -> Result<(), SegmentRepairError> {
        let Some(offset) = offset else { return Ok(()) };
        self.dir.lower_compacted_to(&self.reader.log_name(), offset)?;
        Ok(self.dir.write_checkpoints()?)
    }

    /// Tells a compacted log if it lacks the commit marker of given-up records that are back below `end`. Then damage
    /// has kept the comparison with the leader from finding them.
    fn check_returned(&self, trace: Option<&TransactionTrace>, end: Offset) -> Result<(), SegmentRepairError> {
        let returned = trace.map(TransactionTrace::returned_unended).unwrap_or_default();
        if returned.is_empty() || !self.run.is_compacted || self.segment.is_overwritten() {
            return Ok(());
        }
        let lacking = LostMarkers::with_unended(self, returned.clone())?.without_any_commit(end)?;
        let Some(offsets) = lacking.iter().find_map(|id| self.given_up_around(&returned[id])) else { return Ok(()) };
        (self.run.expect_records)(offsets)?;
        let is_current = self.dir.compacted_to(&self.reader.log_name())?.unwrap_or_default() == self.compacted_to;
        is_current.then_some(()).ok_or(SegmentRepairError::GivenUp)
    }

    /// Returns the lost offsets of a compacted log whose tombstones may not have removed earlier values yet.
    fn uncompacted_losses(&self) -> Vec<Range<Offset>> {
        let lost = self.lost.iter().map(|LostRecords { offsets, .. }| {
            // No compaction has seen the records that come back.
            let given_up = self.given_up.iter().filter(|one| one.end > offsets.start).map(|one| one.start);
            let start = given_up.fold(self.compacted_to, Offset::min).max(self.reader.log_start_offset());
            offsets.start.max(start)..offsets.end
        });
        lost.filter(|offsets| self.run.is_compacted && offsets.start < offsets.end).collect()
    }

    /// Returns the last values of the keys that the records at the offsets `lost` deleted, if the other replica no
    /// longer tells that.
    fn deleted_keys(
        &self,
        lost: &[Range<Offset>],
        found: RepairRecordCounts,
    ) -> Result<LastOffsetsByKey, SegmentRepairError> {
        if found.missing == 0 || planted::is(Bug::RepairsForgetTombstones) {
            return Ok(LastOffsetsByKey::new(&self.run.secret));
        }
        let deleted =
            DeletedKeySearch { run: self.run, intact: IntactRecords::of(self.reader, self.run)?, lost }.run()?;
        // Each lost record deleted one key at most. More keys may have their later records in the damage of other
        // segments.
        if deleted.len() as u64 > found.missing + deleted.single_records() as u64 && self.reader.damaged_segments() <= 1
        {
            return Err(SegmentRepairError::Replica(
                "it lacks older records that no compaction has removed".to_owned(),
            ));
        }
        Ok(deleted)
    }

    /// Writes those segments in front of the damaged one again that have records of deleted keys.
    fn remove_from_older_segments(&self, deleted: &LastOffsetsByKey) -> Result<(), SegmentRepairError> {
        let Some(end) = deleted.end() else { return Ok(()) };
        self.allow_gaps()?;
        let (list, end) = (self.reader.segment_list(), end.min(self.segment.base_offset));
        let segments = list.from(self.reader.log_start_offset());
        for segment in segments.iter().take_while(|segment| segment.base_offset < end) {
            let kept = self.replace(segment, |output| {
                self.copy(
                    SegmentBatchReader::open(segment, 0, self.run.memory.buffer_bytes, self.run.pace)?,
                    deleted,
                    output,
                )
            })?;
            if let Some(kept) = kept {
                let (log, kept) = (self.reader.log_name(), kept.display());
                tracing::warn!(log, %kept,
                    "a segment had values of keys that lost records deleted; it was rewritten, and is kept");
            }
        }
        Ok(())
    }

    /// Writes the intact batches of the damaged segment, and those of the other replica in place of the lost ones.
    fn restore(
        &self,
        deleted: &LastOffsetsByKey,
        has_new_tombstones: bool,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<(), SegmentRepairError> {
        let SegmentRepair { run, segment, .. } = *self;
        // The disk may have lost a part of the segment that the page cache still has, so all batches are written.
        output.differ()?;
        let known_aborts = self.known_aborts()?;
        let ending_here = known_aborts.iter().flatten().filter(|one| one.last_offset < self.end).copied().collect();
        let mut restore = LostRecordRestorer {
            repair: self,
            known_aborts: known_aborts.as_deref(),
            markers: NeededMarkers::new(ending_here, self.epochs, run.now),
            keeps_deletions: has_new_tombstones || run.is_clock_in_doubt,
            has_gaps: false,
            has_given_up: false,
            repairs: Vec::new(),
        };
        let copy_intact = |positions, output: &mut CleanedSegmentWriter<'_>| {
            self.intact(positions)?.map_or(Ok(()), |source| self.copy(source, deleted, output))
        };
        let mut position = 0;
        for records in self.lost {
            copy_intact(position..records.positions.start, output)?;
            // Without its marker, a transaction would get the result of its producer's next one.
            let unended = output.trace.as_ref().map(TransactionTrace::known_unended).unwrap_or_default();
            restore.markers.unplaced = match run.is_compacted && !unended.is_empty() {
                true => LostMarkers::with_unended(self, unended)?
                    .without_compacted()?
                    .commits_before(records.offsets.end)?
                    .into(),
                false => VecDeque::new(),
            };
            restore.write(&records.offsets, output)?;
            self.check_returned(output.trace.as_ref(), records.offsets.end)?;
            position = records.positions.end;
        }
        copy_intact(position..segment.sealed_size().unwrap_or_default(), output)?;
        if restore.has_gaps {
            let (disk, log) = (self.dir.disk(), segment.files().dir());
            // In a log that has no gaps, a missing record means that the other replica has lost it, too.
            if !run.is_compacted && !offset_gaps::are_allowed(disk, log)? {
                return Err(SegmentRepairError::Replica("it lacks some of the records".to_owned()));
            }
        }
        (run.expect_markers)(&restore.repairs)?;
        if restore.has_gaps || restore.has_given_up { self.allow_gaps() } else { Ok(()) }
    }
}
