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

use record::{Batch, Offset, ProducerId, ReplicatedBatches};

use super::abort_markers::placed;
use super::error::SegmentRepairError;
use super::lost_markers::LostMarkers;
use super::repair::SegmentRepair;
use super::repair_options::{ReadReplica, SalvageReplicas};
use super::replica_reader::ReplicaBatchReader;
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::files::inventory::Inventory;

/// Repairs a segment. Returns the path at which the damaged file is kept, and the offsets that were given up.
pub(super) fn run(
    repair: &SegmentRepair<'_>,
    salvage: SalvageReplicas<'_>,
    open_transactions: &BTreeMap<ProducerId, Offset>,
) -> Result<(PathBuf, Vec<Range<Offset>>), SegmentRepairError> {
    let SegmentRepair { segment, reader, .. } = *repair;
    let (size, inventory) = (segment.sealed_size(), Inventory::load(repair.dir.disk(), segment.files().dir())?);
    let old_size = inventory.within(&(segment.base_offset..repair.end)).first().map(|entry| entry.size);
    let mut padding = 0;
    loop {
        let (mut given_up, mut keeps_size) = (Vec::new(), false);
        let kept = repair.replace(segment, |output| {
            output.differ()?;
            let markers = LostMarkers::new(repair, open_transactions, padding)?;
            let (mut writer, mut position) = (Writer { repair, salvage, markers, output }, 0);
            for lost in repair.lost {
                writer.copy_intact(position..lost.positions.start)?;
                given_up.extend(writer.fill(lost.offsets.start.max(reader.log_start_offset())..lost.offsets.end)?);
                position = lost.positions.end;
            }
            writer.copy_intact(position..size.unwrap_or_default())?;
            // Only its size tells the old file from this one, if somebody puts it back.
            keeps_size = !given_up.is_empty() && [size, old_size].contains(&Some(output.size()));
            if keeps_size { Err(SegmentRepairError::GivenUp) } else { repair.allow_gaps() }
        });
        if !keeps_size {
            return Ok((kept?.expect("a repaired segment differs from the damaged one"), given_up));
        }
        padding += 1;
    }
}

/// Returns whether no other replica serves `offset`, so that an overwritten file is all that is left.
///
/// # Errors
/// Nothing may be given up now, for example because a replica is down.
pub(super) fn is_last_resort(
    offset: Offset,
    replica: ReadReplica<'_>,
    salvage: SalvageReplicas<'_>,
) -> Result<bool, SegmentRepairError> {
    match replica(offset).map_err(SegmentRepairError::of_replica) {
        // No replica has batches in an empty range, so this only asks for the permission.
        Err(SegmentRepairError::Nowhere) => {
            salvage(&(offset..offset)).map(|_| true).map_err(SegmentRepairError::of_replica)
        }
        served => served.map(|_| false),
    }
}

struct Writer<'a, 'o> {
    repair: &'a SegmentRepair<'a>,
    salvage: SalvageReplicas<'a>,
    markers: LostMarkers<'a>,
    output: &'a mut CleanedSegmentWriter<'o>,
}

impl Writer<'_, '_> {
    fn copy_intact(&mut self, positions: Range<u32>) -> Result<(), SegmentRepairError> {
        let Some(mut source) = self.repair.intact(positions)? else { return Ok(()) };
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
            match self.copy_from_others(&mut lost) {
                Err(SegmentRepairError::Nowhere) => given_up.extend(self.copy_salvaged(&mut lost)?),
                copied => return copied.and_then(|()| self.skip(lost)).map(|()| given_up),
            }
        }
        Ok(given_up)
    }

    /// Copies the batches that other replicas serve, and takes their offsets out of `lost`.
    fn copy_from_others(&mut self, lost: &mut Range<Offset>) -> Result<(), SegmentRepairError> {
        let mut source = ReplicaBatchReader::new(self.repair.run.replica, lost.clone());
        while let Some(batches) = source.next()? {
            batches.iter().try_for_each(|batch| self.copy(&batch, lost))?;
        }
        Ok(())
    }

    /// Copies the next batches that any replica has intact. Takes their offsets out of `lost`, and also those in front
    /// of them, which it returns.
    fn copy_salvaged(&mut self, lost: &mut Range<Offset>) -> Result<Option<Range<Offset>>, SegmentRepairError> {
        let bytes = (self.salvage)(lost).map_err(SegmentRepairError::of_replica)?;
        let batches =
            ReplicatedBatches::check(&bytes).map_err(|error| SegmentRepairError::Replica(error.to_string()))?;
        let gap = lost.start..batches.first().map_or(lost.end, |first| first.base_offset.clamp(lost.start, lost.end));
        self.skip(gap.clone())?;
        lost.start = gap.end;
        batches.iter().try_for_each(|batch| self.copy(&batch, lost))?;
        Ok(Some(gap).filter(|gap| !gap.is_empty()))
    }

    fn copy(&mut self, batch: &Batch<'_>, lost: &mut Range<Offset>) -> Result<(), SegmentRepairError> {
        let (from, to) = (batch.header().base_offset, batch.header().next_offset());
        // Records can be deleted up to the middle of a batch.
        if to > lost.end || to <= lost.start || from < lost.start && lost.start > self.repair.reader.log_start_offset()
        {
            return Err(SegmentRepairError::Replica(format!("its batch at offset {from} belongs elsewhere")));
        }
        self.place(self.markers.aborts_in(&(lost.start..from)))?;
        lost.start = to;
        self.keep(batch)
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
