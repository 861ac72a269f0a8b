//! Reads a damaged segment as it will be after its repair.

use std::ops::Range;

use record::{Batch, BatchHeader, Offset};

use super::sources::ExpectedBatches;
use super::{BUFFER_BYTES, RepairError, RepairOptions};
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::files::offset_gaps;
use crate::scrub::{DamagedSegment, Hole, LogScrub};

/// A part of a repaired segment.
pub(super) enum Piece<'a> {
    /// A batch of the segment itself, or of another replica.
    Batch(&'a Batch<'a>),
    /// Offsets that a salvage gives up.
    Gap(Range<Offset>),
    /// A hole below the log start offset, which needs no batches.
    Deleted,
}

type SeePiece<'s> = &'s mut dyn FnMut(Piece<'_>) -> Result<(), RepairError>;

impl LogScrub {
    /// Calls `see` with the pieces of `damaged` in the order of their offsets. Each of the `given_up` ranges lies
    /// within one hole of the log.
    pub(super) fn visit_pieces(
        &self,
        damaged: &DamagedSegment,
        given_up: &[Range<Offset>],
        options: &RepairOptions<'_>,
        see: SeePiece<'_>,
    ) -> Result<(), RepairError> {
        let mut position = 0;
        for hole in &damaged.holes {
            assert!(position <= hole.positions.start, "holes ascend");
            self.visit_intact(damaged, position..hole.positions.start, options, see)?;
            self.visit_hole(damaged, hole, given_up, options, see)?;
            position = hole.positions.end;
        }
        let size = damaged.segment.sealed_size().expect("a damaged segment is sealed");
        self.visit_intact(damaged, position..size, options, see)
    }

    fn visit_intact(
        &self,
        damaged: &DamagedSegment,
        positions: Range<u32>,
        options: &RepairOptions<'_>,
        see: SeePiece<'_>,
    ) -> Result<(), RepairError> {
        // The file may be gone.
        if positions.is_empty() {
            return Ok(());
        }
        let batches = SegmentBatchReader::part(&damaged.segment, positions, BUFFER_BYTES, options.pace)?;
        let mut batches = batches.ending_at(damaged.end);
        while let Some(batch) = batches.next()? {
            match damaged.wrong_epoch.filter(|offset| *offset == batch.header().base_offset) {
                Some(offset) => see(Piece::Batch(&parsed(&self.placed(batch.bytes(), offset))))?,
                None => see(Piece::Batch(&batch))?,
            }
        }
        Ok(())
    }

    fn visit_hole(
        &self,
        damaged: &DamagedSegment,
        Hole { offsets: hole, .. }: &Hole,
        given_up: &[Range<Offset>],
        options: &RepairOptions<'_>,
        see: SeePiece<'_>,
    ) -> Result<(), RepairError> {
        let mut next = hole.start.max(damaged.log_start);
        if next > hole.start {
            see(Piece::Deleted)?;
        }
        let expected = ExpectedBatches {
            hole: hole.clone(),
            epochs: &self.epochs,
            is_compacted: self.config.is_compacted,
            has_gaps: offset_gaps::are_allowed(self.dir.disk(), damaged.segment.files().dir())?,
        };
        for gap in given_up.iter().filter(|gap| hole.contains(&gap.start)) {
            assert!(next <= gap.start && gap.end <= hole.end, "a salvage gives up only the offsets of holes");
            expected.fetch(options.sources, next..gap.start, |batch| see(Piece::Batch(batch)))?;
            see(Piece::Gap(gap.clone()))?;
            next = gap.end;
        }
        expected.fetch(options.sources, next..hole.end, |batch| see(Piece::Batch(batch)))
    }

    /// Returns a valid `batch` with `base_offset`, and with the leader epoch that the log has there.
    pub(super) fn placed(&self, batch: &[u8], base_offset: Offset) -> Vec<u8> {
        let partition_leader_epoch = self.epochs.at(base_offset);
        let header = BatchHeader { base_offset, partition_leader_epoch, ..*parsed(batch).header() };
        [&header.encode(), &batch[record::HEADER_LEN..]].concat()
    }
}

/// Returns the batch in `bytes`, which the repair has built or verified.
pub(super) fn parsed(bytes: &[u8]) -> Batch<'_> {
    Batch::parse(bytes).expect("the batch is valid")
}
