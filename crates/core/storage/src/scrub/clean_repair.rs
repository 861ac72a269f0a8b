//! Writes a damaged segment again with the records of another replica, and the older segments that have values of keys
//! which its lost records deleted.

use std::collections::VecDeque;
use std::ops::Range;
use std::path::PathBuf;

use record::Offset;

use super::abort_markers::AbortMarkers;
use super::error::SegmentRepairError;
use super::intact_records::IntactRecords;
use super::lost_markers::LostMarkers;
use super::lost_tombstones::{DeletedKeySearch, LastOffsetsByKey, RepairRecordCounts};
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
        // The oldest values go first, so that a crash leaves no key with an older value than it had.
        self.remove_from_older_segments(&deleted)?;
        let kept = self.replace(self.segment, |output| {
            self.restore(&deleted, output)?;
            // The search for deleted keys has relied on these tombstones.
            if before.tombstones > 0
                && RepairRecordCounts::count(self.run, &uncompacted)?.tombstones < before.tombstones
            {
                return Err(SegmentRepairError::TombstonesRemoved);
            }
            Ok(())
        })?;
        Ok(kept.expect("a repaired segment differs from the damaged one"))
    }

    /// Returns the lost offsets of a compacted log whose tombstones may not have removed earlier values yet.
    fn uncompacted_losses(&self) -> Vec<Range<Offset>> {
        let start = self.reader.log_start_offset().max(self.compacted_to);
        let lost = self.lost.iter().map(|lost| lost.offsets.start.max(start)..lost.offsets.end);
        lost.filter(|offsets| self.run.is_compacted && offsets.start < offsets.end).collect()
    }

    /// Returns the last values of the keys that the records at the offsets `lost` deleted, if the other replica no
    /// longer tells that.
    fn deleted_keys(
        &self,
        lost: &[Range<Offset>],
        found: RepairRecordCounts,
    ) -> Result<LastOffsetsByKey, SegmentRepairError> {
        if found.missing == 0 {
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
            markers: AbortMarkers::new(ending_here, self.epochs, run.now),
            commits: VecDeque::new(),
            expected_to: None,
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
            restore.commits = match run.is_compacted && !unended.is_empty() {
                true => LostMarkers::with_unended(self, unended)?.commits_before(records.offsets.end)?.into(),
                false => VecDeque::new(),
            };
            restore.write(&records.offsets, output)?;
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
