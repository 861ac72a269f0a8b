//! The steps that each kind of repair takes to replace a damaged segment.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use config_types::log::LogConfig;
use record::{Batch, GivenUpAnnouncement, Offset, ProducerId};

use super::abort_markers::placed;
use super::damaged_ranges::LostRecords;
use super::error::SegmentRepairError;
use super::lost_tombstones::LastOffsetsByKey;
use super::repair_options::SegmentRepairOptions;
use super::replica_reader::unreadable;
use super::transaction_audit::{TransactionAudit, trace_before};
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::compaction::segment_swap;
use crate::compaction::segment_writer::{self, CleanedSegmentWriter};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::LastProducerBatches;
use crate::reader::aborted_transactions::TransactionReplay;
use crate::reader::{LogReader, ReadOptions};
use crate::recovery;
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::transactions::TransactionTrace;

/// One attempt to repair a segment.
pub(super) struct SegmentRepair<'a> {
    pub(super) reader: &'a LogReader,
    pub(super) dir: &'a LogDir,
    pub(super) config: &'a LogConfig,
    pub(super) last_batches: &'a LastProducerBatches,
    pub(super) epochs: &'a LeaderEpochs,
    pub(super) run: &'a SegmentRepairOptions<'a>,
    /// The damaged segment.
    pub(super) segment: &'a Arc<Segment>,
    /// The base offset of the next segment.
    pub(super) end: Offset,
    /// The records that the segment has lost, in ascending order.
    pub(super) lost: &'a [LostRecords],
    /// The base offset of an intact batch with a damaged leader epoch.
    pub(super) wrong_epoch: Option<Offset>,
    /// The offset up to which the log is compacted.
    pub(super) compacted_to: Offset,
    /// The number of truncations of the log before the repair began.
    pub(super) truncations: u64,
    /// `true` if any producer of the log has an open transaction, or has ended one.
    pub(super) has_transactions: bool,
    /// The first offset of each transaction that is open at the end of the log.
    pub(super) still_open: &'a BTreeMap<ProducerId, Offset>,
}

impl SegmentRepair<'_> {
    /// Writes an overwritten segment again with all batches of its file, which is the right one again. The indexes may
    /// belong to another version.
    pub(super) fn accept_file(&self) -> Result<PathBuf, SegmentRepairError> {
        let bare = self.segment.bare_file(self.segment.sealed_size().unwrap_or_default());
        let kept = self.replace(self.segment, |output| {
            let source = SegmentBatchReader::open(&bare, 0, self.run.memory.buffer_bytes, self.run.pace)?;
            output.differ()?;
            self.copy(source, &LastOffsetsByKey::new(&self.run.secret), output)
        })?;
        Ok(kept.expect("the file was written again"))
    }

    /// Returns the announcement that this repair gives up the records at `offsets`.
    pub(super) fn announcement(&self, offsets: &Range<Offset>) -> GivenUpAnnouncement {
        // An overwritten segment is compacted again.
        let limit = if self.segment.is_overwritten() { self.segment.base_offset } else { self.compacted_to };
        GivenUpAnnouncement { offsets: offsets.clone(), compacted_to: self.compacted_to.min(limit) }
    }

    /// Must come before the swap of a segment with gaps. Otherwise recovery would take them for lost writes.
    pub(super) fn allow_gaps(&self) -> Result<(), SegmentRepairError> {
        let shared = self.reader.shared();
        let mut sealed = shared.sealed();
        if self.dir.failed() || !sealed.may_finish(self.segment.files(), self.truncations) {
            return Err(SegmentRepairError::GivenUp);
        }
        Ok(self.dir.watch(shared.allow_gaps_below(&mut sealed, self.end))?)
    }

    /// Returns whether the first batch of the log from `offset` on is intact, and `is_wanted`.
    pub(super) fn first_batch_is(&self, offset: Offset, is_wanted: impl FnOnce(&Batch<'_>) -> bool) -> bool {
        let (options, mut bytes) = (ReadOptions { max_bytes: 1, ..ReadOptions::up_to(self.reader.end()) }, Vec::new());
        self.reader.read(offset, options).ok().flatten().is_some_and(|slice| slice.read_into(&mut bytes).is_ok())
            && Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok() && is_wanted(&batch))
    }

    /// Returns a reader of the intact batches at `positions`; `None` if there are none, as in a removed file.
    pub(super) fn intact(&self, positions: Range<u32>) -> Result<Option<SegmentBatchReader<'_>>, SegmentRepairError> {
        let SegmentRepair { run, segment, .. } = *self;
        let open = |positions| SegmentBatchReader::part(segment, positions, run.memory.buffer_bytes, run.pace);
        Ok(Some(positions).filter(|positions| !positions.is_empty()).map(open).transpose()?)
    }

    /// Replaces a segment by the batches that `write` adds, unless they are the same. Returns the path at which the old
    /// file is kept.
    pub(super) fn replace(
        &self,
        segment: &Arc<Segment>,
        write: impl FnOnce(&mut CleanedSegmentWriter<'_>) -> Result<(), SegmentRepairError>,
    ) -> Result<Option<PathBuf>, SegmentRepairError> {
        let (shared, interval) = (self.reader.shared(), self.config.index_interval_bytes);
        let mut output =
            CleanedSegmentWriter::new(self.dir, shared, segment, self.run.memory.buffer_bytes, interval, self.run.pace);
        let is_repaired = Arc::ptr_eq(segment, self.segment);
        // The index of aborted transactions may be gone with the batches.
        let has_new_index = segment.missing().is_some() || is_repaired && segment.may_lack_aborts(self.end)?;
        if has_new_index {
            output.index_aborted(TransactionReplay::before(self.reader.segment_list().all(), segment)?);
        }
        if is_repaired {
            let is_compacted = self.run.is_compacted || self.compacted_to > Offset(0);
            output.trace = trace_before(self.reader, segment, (self.has_transactions, is_compacted), self.run.pace)?;
        }
        let replaced = write(&mut output)
            .and_then(|()| output.trace.take().map_or(Ok(()), |trace| self.audit(trace, has_new_index)))
            .and_then(|()| output.finish(None)?.map(|written| self.swap(segment, &written)).transpose());
        replaced.inspect_err(|_| segment_writer::discard(self.dir, shared, segment))
    }

    /// Has the log correct its transactions if they contradict the `trace` of the repaired segment.
    fn audit(&self, trace: TransactionTrace, has_new_index: bool) -> Result<(), SegmentRepairError> {
        let mut audit = TransactionAudit::new(trace, (self.segment, self.end), has_new_index, self.truncations)?;
        audit.advance(self.reader, self.run.pace)?;
        if audit.finds_nothing() { Ok(()) } else { (self.run.correct_transactions)(audit) }
    }

    /// Puts the finished files in the place of a segment, whose file of batches moves to the directory `quarantine`.
    fn swap(&self, segment: &Arc<Segment>, written: &ClosedSegmentSizes) -> Result<PathBuf, SegmentRepairError> {
        let kept = recovery::quarantine_path(self.dir, self.config, segment)?;
        // The swap moves the damaged file only when the next start would complete it, so the log always has the
        // segment.
        let (replaced, set_aside) = (std::slice::from_ref(segment), || recovery::set_aside(self.dir, segment, &kept));
        segment_swap::replace(self.dir, self.reader.shared(), replaced, written, self.truncations, set_aside)?;
        Ok(kept)
    }

    /// Copies intact batches without the records of deleted keys.
    pub(super) fn copy(
        &self,
        mut source: SegmentBatchReader<'_>,
        deleted: &LastOffsetsByKey,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<(), SegmentRepairError> {
        while let Some(batch) = source.next()? {
            match deleted.remove_from(&batch).map_err(unreadable)? {
                Some(bytes) => output.replace(&bytes)?,
                None if self.wrong_epoch == Some(batch.header().base_offset) => {
                    output.replace(&placed(batch.bytes().to_vec(), batch.header().base_offset, self.epochs))?;
                }
                None => output.keep(&batch)?,
            }
        }
        Ok(())
    }
}
