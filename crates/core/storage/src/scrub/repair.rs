//! The steps that each kind of repair takes to replace a damaged segment.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use config_types::log::LogConfig;
use record::{Batch, BatchHeader, GivenUpAnnouncement, Offset, ProducerId};

use super::damaged_ranges::LostRecords;
use super::error::SegmentRepairError;
use super::lost_tombstones::LastOffsetsByKey;
use super::needed_markers::placed;
use super::repair_options::SegmentRepairOptions;
use super::replica_reader::unreadable;
use super::transaction_audit::TransactionAudit;
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::compaction::segment_swap;
use crate::compaction::segment_writer::{self, CleanedSegmentWriter};
use crate::files::io_errors::is_out_of_descriptors;
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::LastProducerBatches;
use crate::read_error::ReadError;
use crate::reader::LogReader;
use crate::reader::transaction_replay::{TransactionReplay, producers_up_to};
use crate::recovery;
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::transactions::{AbortedTransaction, TransactionTrace};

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
    /// The offsets that earlier repairs of the log have given up.
    pub(super) given_up: &'a [Range<Offset>],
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
        let bytes = self.reader.read_bytes(offset, 1).unwrap_or_default();
        Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok() && is_wanted(&batch))
    }

    /// Returns the aborted transactions that the log knows in the segment; `None` unless it is compacted. The batches
    /// of others stay out, because a compaction may have removed their markers. Without an index none are known.
    pub(super) fn known_aborts(&self) -> io::Result<Option<Vec<AbortedTransaction>>> {
        if !self.run.is_compacted {
            return Ok(None);
        }
        match self.reader.known_aborted(&(self.segment.base_offset..self.end)) {
            Err(ReadError::Io(error)) if is_out_of_descriptors(&error) => Err(error),
            known => Ok(Some(known.unwrap_or_default())),
        }
    }

    /// Returns the offsets around the batch with `header` that an earlier repair has given up.
    pub(super) fn given_up_around(&self, header: &BatchHeader) -> Option<&Range<Offset>> {
        self.given_up.iter().find(|offsets| offsets.start <= header.base_offset && header.next_offset() <= offsets.end)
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
            output.trace = self.trace_before()?;
        }
        let replaced = write(&mut output)
            .and_then(|()| output.trace.take().map_or(Ok(()), |trace| self.audit(trace, has_new_index)))
            .and_then(|()| output.finish(None)?.map(|written| self.swap(segment, &written)).transpose());
        replaced.inspect_err(|_| segment_writer::discard(self.dir, shared, segment))
    }

    /// Returns the transactions in front of the segment; `None` if they depend on a damaged one, whose own repair will
    /// pass this one. Reads earlier segments only if this one has no snapshot, and the log has transactions.
    fn trace_before(&self) -> Result<Option<TransactionTrace>, SegmentRepairError> {
        let SegmentRepair { reader, segment, run, .. } = *self;
        let (producers, from) = producers_up_to(segment.files(), segment.base_offset)?;
        let is_compacted = run.is_compacted || self.compacted_to > Offset(0);
        let begin = |from, open| {
            TransactionTrace::new(from, open, self.given_up.to_vec(), is_compacted).checking(self.still_open)
        };
        if from < segment.base_offset && !self.has_transactions {
            return Ok(Some(begin(Offset(0), BTreeMap::new())));
        }
        let (mut trace, list) = (begin(from, producers.transaction_headers()), reader.segment_list());
        let earlier = list.from(from.max(reader.log_start_offset())).iter();
        for earlier in earlier.take_while(|earlier| earlier.base_offset < segment.base_offset) {
            if earlier.is_damaged() {
                return Ok(None);
            }
            let mut batches = SegmentBatchReader::open(earlier, 0, run.memory.buffer_bytes, run.pace)?;
            while let Some(batch) = batches.next()? {
                if batch.header().base_offset >= from {
                    trace.see(&batch);
                }
            }
            trace.correct_index(&[]);
        }
        Ok(Some(trace))
    }

    /// Has the log correct its transactions if they contradict the `trace` of the repaired segment.
    fn audit(&self, trace: TransactionTrace, has_new_index: bool) -> Result<(), SegmentRepairError> {
        let SegmentRepair { segment, end, truncations, run, .. } = *self;
        let mut audit =
            TransactionAudit::new(trace, (segment, end), has_new_index, truncations, run.memory.buffer_bytes)?;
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
