//! Writes the pieces of a damaged segment to new files, and puts these in its place.

use std::path::PathBuf;

use deletion::Reason;
use record::{Batch, Offset};

use super::pieces::{Piece, parsed};
use super::salvage::SalvagePlan;
use super::transaction_rebuild::TransactionRebuild;
use super::{BUFFER_BYTES, RepairError, RepairOptions};
use crate::compaction::segment_swap;
use crate::compaction::segment_writer::{self, CleanedSegmentWriter};
use crate::files;
use crate::reader::transaction_replay::TransactionReplay;
use crate::recovery;
use crate::scrub::{DamagedSegment, LogScrub};
use crate::segment::ClosedSegmentSizes;
use crate::transactions::AbortedTransaction;

/// The new version of a damaged segment, while it is written.
struct NewSegment<'a> {
    damaged: &'a DamagedSegment,
    files: CleanedSegmentWriter<'a>,
    transactions: TransactionReplay,
    aborted: Vec<AbortedTransaction>,
    /// The offset behind the last batch so far.
    next: Offset,
    /// `true` if offsets from the log start offset on have no batch.
    has_gaps: bool,
}

impl LogScrub {
    /// Replaces `damaged` by its pieces, with the markers of `plan` in its gaps. Returns the path of the old file.
    pub(super) fn rewrite(
        &self,
        damaged: &DamagedSegment,
        plan: &SalvagePlan,
        options: &RepairOptions<'_>,
    ) -> Result<PathBuf, RepairError> {
        let replaced = self.write(damaged, plan, options).and_then(|written| self.swap(damaged, &written));
        replaced.inspect_err(|_| segment_writer::discard(&self.dir, self.reader.shared(), &damaged.segment))
    }

    fn write(
        &self,
        damaged: &DamagedSegment,
        plan: &SalvagePlan,
        options: &RepairOptions<'_>,
    ) -> Result<ClosedSegmentSizes, RepairError> {
        let (shared, interval) = (self.reader.shared(), self.config.index_interval_bytes);
        let mut new = NewSegment {
            damaged,
            files: CleanedSegmentWriter::new(&self.dir, shared, &damaged.segment, BUFFER_BYTES, interval, options.pace),
            transactions: self.transactions_before(damaged, options.pace)?,
            aborted: Vec::new(),
            next: damaged.base_offset(),
            has_gaps: false,
        };
        // Even a batch that stays is written: only the page cache may still have it.
        new.files.differ()?;
        self.visit_pieces(damaged, &plan.lost, options, &mut |piece| match piece {
            Piece::Batch(batch) => new.add(batch),
            Piece::Gap(offsets) => plan.markers.range(offsets).try_for_each(|(_, marker)| new.add(&parsed(marker))),
            Piece::Deleted => {
                // The hole may have had their markers, and their records so far are deleted.
                new.transactions = TransactionReplay::default();
                Ok(())
            }
        })?;
        new.pass_to(damaged.end);
        // Before the swap, which ends the damage: after a crash the next repair finds what is left to rebuild.
        TransactionRebuild::behind(damaged, new.transactions).run(&self.reader, options)?;
        if new.has_gaps || !plan.lost.is_empty() {
            self.allow_gaps(damaged)?;
        }
        Ok(new.files.finish(&new.aborted)?.expect("the new files exist"))
    }

    /// Must come before the swap of a segment with gaps. Otherwise recovery would take them for lost writes.
    fn allow_gaps(&self, damaged: &DamagedSegment) -> Result<(), RepairError> {
        let shared = self.reader.shared();
        let mut sealed = shared.sealed();
        if self.dir.failed() || !sealed.may_finish(damaged.segment.files(), damaged.truncations) {
            return Err(RepairError::Interrupted);
        }
        Ok(self.dir.watch(shared.allow_gaps_below(&mut sealed, damaged.end))?)
    }

    fn swap(&self, damaged: &DamagedSegment, written: &ClosedSegmentSizes) -> Result<PathBuf, RepairError> {
        let DamagedSegment { segment, truncations, .. } = damaged;
        let kept = recovery::quarantine_path(&self.dir, &self.config, segment)?;
        // The swap moves the damaged file only when the next start would complete it, so the log always has a file.
        let (replaced, set_aside) = (std::slice::from_ref(segment), || recovery::set_aside(&self.dir, segment, &kept));
        segment_swap::replace(&self.dir, self.reader.shared(), replaced, written, *truncations, set_aside)?;
        // Nothing reads these files any more, so an error only leaves them behind.
        let _ = self.remove_orphans(damaged);
        Ok(kept)
    }

    /// Removes the indexes that removed segments have left at the offsets of the new one.
    fn remove_orphans(&self, damaged: &DamagedSegment) -> std::io::Result<()> {
        let (disk, dir) = (self.dir.disk(), damaged.segment.files().dir());
        for extension in [files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_NOTE, files::TXN_INDEX] {
            let mut bases = files::offsets(disk, dir, extension)?;
            bases.retain(|base| (damaged.base_offset() + 1..damaged.end).contains(base));
            bases.iter().try_for_each(|base| files::delete(disk, dir, *base, &[extension], &Reason::Outdated))?;
        }
        Ok(())
    }
}

impl NewSegment<'_> {
    fn add(&mut self, batch: &Batch<'_>) -> Result<(), RepairError> {
        let header = batch.header();
        // The disk may have changed the offset of an intact batch since the check.
        if header.base_offset < self.next || header.next_offset() > self.damaged.end {
            return Err(RepairError::MoreDamage { segment: self.damaged.base_offset(), position: self.files.size() });
        }
        // A hole may have been several segments.
        if self.files.size() as usize + header.total_len() > i32::MAX as usize
            || header.next_offset() > self.damaged.segment.offset_limit()
        {
            return Err(RepairError::Lacking("the lost records fill more than one segment".to_owned()));
        }
        self.pass_to(header.base_offset);
        self.next = header.next_offset();
        self.aborted.extend(self.transactions.see_batch(batch));
        Ok(self.files.keep(batch)?)
    }

    fn pass_to(&mut self, offset: Offset) {
        self.has_gaps |= offset > self.next.max(self.damaged.log_start);
    }
}
