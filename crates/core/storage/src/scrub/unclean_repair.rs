//! Writes a damaged segment again without the records that no replica has, so that readers get past the damage.
//!
//! ```text
//! this log         0 1 [2 3 4 5 6] 7        [damaged]
//! other replicas   0 1  2 [3 4 5] 6 7
//! result           0 1  2      M  6 7       M: the markers of `lost_markers`
//! ```

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use record::{Batch, Offset, ProducerId};

use super::abort_markers::placed;
use super::error::SegmentRepairError;
use super::lost_markers::LostMarkers;
use super::repair::SegmentRepair;
use super::replica_reader::ReplicaBatchReader;
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::files::offset_gaps;

/// Repairs a segment. Returns the path at which the damaged file is kept, and the offsets that were given up.
pub(super) fn run(
    repair: &SegmentRepair<'_>,
    open_transactions: &BTreeMap<ProducerId, Offset>,
) -> Result<(PathBuf, Vec<Range<Offset>>), SegmentRepairError> {
    let SegmentRepair { dir, segment, reader, .. } = *repair;
    let mut given_up = Vec::new();
    let kept = repair.replace(segment, |output| {
        output.differ()?;
        let mut writer = Writer { repair, markers: LostMarkers::new(repair, open_transactions)?, output };
        let mut position = 0;
        for lost in repair.lost {
            writer.copy_intact(position..lost.positions.start)?;
            given_up.extend(writer.fill(lost.offsets.start.max(reader.log_start_offset())..lost.offsets.end)?);
            position = lost.positions.end;
        }
        writer.copy_intact(position..segment.sealed_size().unwrap_or_default())?;
        // Durable before the swap. Otherwise recovery would take the gaps for lost writes.
        Ok(dir.watch(offset_gaps::allow_below(dir.disk(), segment.files().dir(), repair.end))?)
    })?;
    Ok((kept.expect("a repaired segment differs from the damaged one"), given_up))
}

struct Writer<'a, 'o> {
    repair: &'a SegmentRepair<'a>,
    markers: LostMarkers<'a>,
    output: &'a mut CleanedSegmentWriter<'o>,
}

impl Writer<'_, '_> {
    fn copy_intact(&mut self, positions: Range<u32>) -> Result<(), SegmentRepairError> {
        let SegmentRepair { segment, run, .. } = *self.repair;
        let mut source = SegmentBatchReader::part(segment, positions, run.memory.buffer_bytes, run.pace)?;
        while let Some(batch) = source.next()? {
            match self.repair.wrong_epoch.filter(|offset| *offset == batch.header().base_offset) {
                Some(offset) => self.place([(offset, batch.bytes().to_vec())].into())?,
                None => self.keep(&batch)?,
            }
        }
        Ok(())
    }

    /// Writes what other replicas have at the `lost` offsets, and markers for the rest. Returns that rest.
    fn fill(&mut self, mut lost: Range<Offset>) -> Result<Vec<Range<Offset>>, SegmentRepairError> {
        let mut given_up = Vec::new();
        while !lost.is_empty() {
            let end = match self.copy_from_others(&mut lost) {
                Err(SegmentRepairError::Nowhere) => {
                    let end = self.next_readable(lost.clone())?;
                    given_up.push(lost.start..end);
                    end
                }
                copied => copied.map(|()| lost.end)?,
            };
            self.skip(lost.start..end)?;
            lost.start = end;
        }
        Ok(given_up)
    }

    /// Copies the batches of other replicas, and takes their offsets out of `lost`.
    fn copy_from_others(&mut self, lost: &mut Range<Offset>) -> Result<(), SegmentRepairError> {
        let mut source = ReplicaBatchReader::new(self.repair.run.replica, lost.clone());
        while let Some(batches) = source.next()? {
            for batch in batches.iter() {
                let (from, to) = (batch.header().base_offset, batch.header().next_offset());
                // Records can be deleted up to the middle of a batch.
                if to > lost.end || from < lost.start && lost.start > self.repair.reader.log_start_offset() {
                    return Err(SegmentRepairError::Replica(format!("its batch at offset {from} belongs elsewhere")));
                }
                self.place(self.markers.aborts_in(&(lost.start..from)))?;
                self.keep(&batch)?;
                lost.start = to;
            }
        }
        Ok(())
    }

    /// Returns an offset in `lost` from which on a replica has records again, or its end. None has the first offset.
    fn next_readable(&self, lost: Range<Offset>) -> Result<Offset, SegmentRepairError> {
        let (mut missing, mut readable, mut step) = (lost.start, lost.end, 1_i64);
        while readable - missing > 1 {
            // Growing steps find the end of a small damage also if the replica has more of it later.
            let probe = missing + step.min((readable - missing) / 2);
            match ReplicaBatchReader::new(self.repair.run.replica, probe..lost.end).next() {
                Err(SegmentRepairError::Nowhere) => (missing, step) = (probe, step.saturating_mul(2)),
                found => readable = found.map(|_| probe)?,
            }
        }
        Ok(readable)
    }

    fn skip(&mut self, gap: Range<Offset>) -> Result<(), SegmentRepairError> {
        if gap.is_empty() { Ok(()) } else { self.place(self.markers.all_in(&gap)?) }
    }

    /// Writes `batches` at their offsets, with the leader epochs that the log has there.
    fn place(&mut self, batches: BTreeMap<Offset, Vec<u8>>) -> Result<(), SegmentRepairError> {
        batches.into_iter().try_for_each(|(offset, batch)| {
            self.keep(&Batch::parse(&placed(batch, offset, self.repair.epochs)).expect("the batch is valid"))
        })
    }

    fn keep(&mut self, batch: &Batch<'_>) -> Result<(), SegmentRepairError> {
        self.markers.see(batch.header());
        Ok(self.output.keep(batch)?)
    }
}
