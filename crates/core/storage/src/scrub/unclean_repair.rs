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

use record::{
    Batch, BatchHeader, GivenUpAnnouncement, Offset, ProducerId, ReplicatedBatches, TransactionMarker,
    TransactionResult,
};

use super::error::SegmentRepairError;
use super::lost_markers::{CopiedEnds, LostMarkers};
use super::needed_markers::placed;
use super::overwritten_file;
use super::repair::SegmentRepair;
use super::repair_options::{AnnounceLoss, SalvageReplicas};
use super::replica_reader::ReplicaBatchReader;
use super::salvaged_batches::SalvagedBatches;
use super::salvaged_transactions::{SalvagedTransactions, WithoutCommit};
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::files::inventory::Inventory;
use crate::reader::batch_listing::{has_transactional_records, is_aborted};
use crate::transactions::AbortedTransaction;

/// The findings of earlier attempts to write the segment. Each new one takes another attempt.
#[derive(Clone, Default, PartialEq)]
struct Findings {
    /// The number of unused bytes in each marker. Only its size tells the old file from the new one.
    padding: usize,
    /// The offset from which on each producer's batches are left out, because a compaction has removed their marker.
    forgotten: BTreeMap<ProducerId, Offset>,
    /// The markers of other replicas. A needless commit marker would take the offset of one that a replica needs.
    foreseen: Option<CopiedEnds>,
    without_commit: WithoutCommit,
}

/// Repairs a segment. Returns the path at which the damaged file is kept, and the offsets that were given up.
pub(super) fn run(
    repair: &SegmentRepair<'_>,
    (salvage, announce): (SalvageReplicas<'_>, AnnounceLoss<'_>),
) -> Result<(PathBuf, Vec<Range<Offset>>), SegmentRepairError> {
    let (segment, inventory) = (repair.segment, Inventory::load(repair.dir.disk(), repair.segment.files().dir())?);
    let listed_size = inventory.within(&(segment.base_offset..repair.end)).first().map(|entry| entry.size);
    let (doubtful, known_aborts) = (&overwritten_file::without_marker(repair)?, repair.known_aborts()?);
    let mut findings = Findings::default();
    loop {
        let (mut given_up, known) = (Vec::new(), findings.clone());
        let kept = repair.replace(segment, |output| {
            let mut markers = LostMarkers::new(repair)?;
            (markers.padding, markers.foreseen) = (known.padding, known.foreseen.clone());
            let mut writer = Writer {
                repair,
                salvage,
                markers,
                doubtful,
                forgotten: &known.forgotten,
                known_aborts: known_aborts.as_deref(),
                output,
                copied: Copied::default(),
                salvaged: SalvagedTransactions { open: BTreeMap::new(), without_commit: known.without_commit.clone() },
                follows_marker: false,
            };
            given_up = writer.write()?;
            let Writer { markers, copied, salvaged, .. } = writer;
            findings.without_commit = salvaged.without_commit;
            findings.forgotten.extend(markers.evidence.without_later_marker(copied.starts)?);
            if markers.has_ended_any || known.foreseen.is_some() {
                findings.foreseen = Some(copied.ends);
            }
            let keeps_size = [segment.sealed_size(), listed_size].contains(&Some(output.size()));
            findings.padding += usize::from(keeps_size && !given_up.is_empty());
            if findings != known {
                return Err(SegmentRepairError::GivenUp);
            }
            // Before the file is replaced, so that no crash leaves a repair unannounced.
            (repair.run.expect_markers)(&copied.announcements)?;
            announce(&given_up.iter().map(|offsets| repair.announcement(offsets)).collect::<Vec<_>>())?;
            repair.allow_gaps()
        });
        if findings == known {
            return Ok((kept?.expect("a repaired segment differs from the damaged one"), given_up));
        }
    }
}

/// The facts about the batches that have come from other replicas.
#[derive(Default)]
struct Copied {
    /// The announcements in the markers of earlier repairs.
    announcements: Vec<GivenUpAnnouncement>,
    /// The first offsets of the transactions whose markers a compaction may have removed, and have not come yet.
    starts: BTreeMap<ProducerId, Offset>,
    ends: CopiedEnds,
}

struct Writer<'a, 'o> {
    repair: &'a SegmentRepair<'a>,
    salvage: SalvageReplicas<'a>,
    markers: LostMarkers<'a>,
    /// The offset from which on each producer's salvaged batches are left out, because they may be aborted.
    doubtful: &'a BTreeMap<ProducerId, Offset>,
    forgotten: &'a BTreeMap<ProducerId, Offset>,
    /// The result of [`SegmentRepair::known_aborts`].
    known_aborts: Option<&'a [AbortedTransaction]>,
    output: &'a mut CleanedSegmentWriter<'o>,
    copied: Copied,
    salvaged: SalvagedTransactions,
    /// `true` if the last batch of the output is a marker.
    follows_marker: bool,
}

impl Writer<'_, '_> {
    /// Writes the whole segment, and returns the offsets that are given up.
    fn write(&mut self) -> Result<Vec<Range<Offset>>, SegmentRepairError> {
        let SegmentRepair { segment, reader, dir, lost, end, .. } = *self.repair;
        self.output.differ()?;
        if segment.is_overwritten() {
            let given_up = self.fill(segment.base_offset.max(reader.log_start_offset())..end)?;
            // Otherwise the next compaction would remove tombstones, and keep the old values of their keys.
            dir.lower_compacted_to(&reader.log_name(), segment.base_offset)?;
            dir.write_checkpoints()?;
            return Ok(given_up);
        }
        let (mut given_up, mut position) = (Vec::new(), 0);
        for lost in lost {
            self.copy_intact(position..lost.positions.start)?;
            given_up.extend(self.fill(lost.offsets.start.max(reader.log_start_offset())..lost.offsets.end)?);
            self.markers.evidence.forget_committed(&mut self.salvaged.open, lost.offsets.end)?;
            self.salvaged.end_at(lost.offsets.end);
            position = lost.positions.end;
        }
        self.copy_intact(position..segment.sealed_size().unwrap_or_default())?;
        Ok(given_up)
    }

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
        let mut source = ReplicaBatchReader::new(self.repair.run.replica, lost.clone()).only_aborts(self.known_aborts);
        while let Some(batches) = source.next()? {
            for batch in batches.iter() {
                if self.overlaps_marker(batch.header(), lost) {
                    return Err(SegmentRepairError::Nowhere);
                }
                self.copy(&batch, lost)?;
            }
            // Aborted batches that were left out must not be salvaged.
            let read_to = source.next_offset().min(lost.end);
            self.pass(lost.start..read_to)?;
            lost.start = lost.start.max(read_to);
        }
        Ok(())
    }

    /// Copies the next batches that any replica has intact. Takes their offsets out of `lost`, and also those in front
    /// of them, which it returns.
    fn copy_salvaged(&mut self, lost: &mut Range<Offset>) -> Result<Option<Range<Offset>>, SegmentRepairError> {
        let salvaged = (self.salvage)(lost).map_err(SegmentRepairError::of_replica)?;
        let batches = ReplicatedBatches::check(&salvaged.bytes)
            .map_err(|error| SegmentRepairError::Replica(error.to_string()))?;
        let first = batches.iter().next();
        let refused_to = first.as_ref().and_then(|first| self.refused_to(first.header(), &salvaged, lost));
        let end = refused_to.or(batches.first().map(|first| first.base_offset));
        let gap = lost.start..end.map_or(lost.end, |end| end.clamp(lost.start, lost.end));
        let is_loss = refused_to.is_some() || self.is_loss(&gap);
        let given_up = if is_loss { Some(gap.clone()) } else { self.unmarked_part(&gap, first.as_ref()) };
        if first.as_ref().is_none_or(|first| first.header().base_offset > gap.start) {
            self.salvaged.end_at(gap.start);
        }
        if let Some(given_up) = &given_up {
            self.give_up(given_up)?;
        }
        lost.start = gap.end;
        // A replica that serves the next batches also tells which of them are aborted.
        if refused_to.is_some() || self.repair.run.is_compacted && !gap.is_empty() {
            return Ok(given_up);
        }
        for batch in batches.iter() {
            if self.refused_to(batch.header(), &salvaged, lost).is_some() {
                break;
            }
            if self.accepts(batch.header(), salvaged.result_of(batch.header())) {
                self.copy(&batch, lost)?;
            } else {
                self.pass(lost.start..batch.header().next_offset().min(lost.end))?;
                lost.start = batch.header().next_offset().min(lost.end);
            }
        }
        Ok(given_up)
    }

    /// Returns whether the output takes the salvaged batch with `header`, whose replica knows this `result`.
    fn accepts(&mut self, header: &BatchHeader, result: Option<TransactionResult>) -> bool {
        match (result, self.known_aborts) {
            (Some(TransactionResult::Commit), _) => true,
            (Some(TransactionResult::Abort), Some(known)) => is_aborted(header, known),
            _ if self.doubtful.get(&header.producer_id).is_some_and(|first| *first <= header.base_offset) => {
                tracing::error!(log = self.repair.reader.log_name(), offset = %header.base_offset,
                    "a batch of an overwritten file is left out, because its transaction may be aborted");
                false
            }
            _ => {
                if self.may_be_forgotten(header) {
                    self.salvaged.begin(header);
                }
                true
            }
        }
    }

    /// Returns whether a compaction of this log may have removed the abort of the batch with `header`.
    fn may_be_forgotten(&self, header: &BatchHeader) -> bool {
        let is_compacted = header.base_offset < self.repair.compacted_to && !self.repair.segment.is_overwritten();
        is_compacted && has_transactional_records(header) && !is_aborted(header, self.known_aborts.unwrap_or_default())
    }

    /// Returns the offset up to which the records stay given up, if the batch of `salvaged` with `header` is of no use.
    fn refused_to(&self, header: &BatchHeader, salvaged: &SalvagedBatches, lost: &Range<Offset>) -> Option<Offset> {
        let result = salvaged.result_of(header);
        let is_in_doubt = result != Some(TransactionResult::Commit) && self.salvaged.refuses(header);
        let is_refused = self.overlaps_marker(header, lost) || is_in_doubt;
        // Behind a gap, a replica may serve the batch with its result. This log may have compacted that away.
        let lacks_result = self.repair.run.is_compacted
            && has_transactional_records(header)
            && result.is_none()
            && header.base_offset <= lost.start;
        self.repair
            .given_up_around(header)
            .filter(|_| lacks_result)
            .map(|given_up| given_up.end)
            .or(is_refused.then(|| header.next_offset()))
    }

    /// Returns whether a batch of an old replica reaches from the `lost` offsets to a marker of an earlier repair.
    fn overlaps_marker(&self, header: &BatchHeader, lost: &Range<Offset>) -> bool {
        let (from, to) = (header.base_offset, header.next_offset());
        let reaches_back = from < lost.start && lost.start > self.repair.reader.log_start_offset();
        // The list may lack a repair after a crash, and a marker can't be read in a damaged segment.
        let is_listed = || self.repair.given_up_around(header).is_some();
        let is_marker =
            |offset| is_listed() || self.repair.first_batch_is(offset, |own| own.header().attributes.is_control());
        to > lost.start
            && (reaches_back && (self.follows_marker || is_marker(from)) || to > lost.end && is_marker(lost.end))
    }

    /// Returns the part of `gap` that an earlier repair has given up, unless the `next` batch is its marker.
    fn unmarked_part(&self, gap: &Range<Offset>, next: Option<&Batch<'_>>) -> Option<Range<Offset>> {
        let end = next.and_then(record::given_up_offsets).map_or(gap.end, |marked| marked.start.min(gap.end));
        let parts = self.repair.given_up.iter().map(|given_up| given_up.start.max(gap.start)..given_up.end.min(end));
        parts.filter(|part| !part.is_empty()).reduce(|a, b| a.start.min(b.start)..a.end.max(b.end))
    }

    /// Returns whether `gap` may have had records. An overwritten file also has the gaps of earlier compactions.
    fn is_loss(&self, gap: &Range<Offset>) -> bool {
        self.repair.lost.iter().any(|lost| lost.offsets.start.max(gap.start) < lost.offsets.end.min(gap.end))
    }

    fn copy(&mut self, batch: &Batch<'_>, lost: &mut Range<Offset>) -> Result<(), SegmentRepairError> {
        let (from, to) = (batch.header().base_offset, batch.header().next_offset());
        // Records can be deleted up to the middle of a batch.
        if to > lost.end || to <= lost.start || from < lost.start && lost.start > self.repair.reader.log_start_offset()
        {
            return Err(SegmentRepairError::Replica(format!("its batch at offset {from} belongs elsewhere")));
        }
        self.pass(lost.start..from)?;
        lost.start = to;
        self.salvaged.see(batch);
        let (header, producer_id) = (batch.header(), batch.header().producer_id);
        let is_returned = || self.repair.run.is_compacted && self.repair.given_up_around(header).is_some();
        if has_transactional_records(header) && (from < self.repair.compacted_to || is_returned()) {
            if self.forgotten.get(&producer_id).is_some_and(|first| *first <= from) {
                return Ok(());
            }
            self.copied.starts.entry(producer_id).or_insert(from);
        }
        self.copied.announcements.extend(GivenUpAnnouncement::of_marker(batch));
        let commits = TransactionMarker::read(batch).map(|marker| marker.result == TransactionResult::Commit);
        self.copied.ends.extend(commits.map(|commits| ((producer_id, from), commits)));
        self.markers.shared.extend(has_transactional_records(header).then_some(producer_id));
        self.keep(batch)
    }

    /// Writes the markers that only this log needs in `gap`, whose batches are compacted away or left out.
    fn pass(&mut self, gap: Range<Offset>) -> Result<(), SegmentRepairError> {
        let markers = self.markers.in_compacted(&gap, self.salvage)?;
        self.place(markers)
    }

    fn skip(&mut self, gap: Range<Offset>) -> Result<(), SegmentRepairError> {
        if self.is_loss(&gap) { self.give_up(&gap) } else { Ok(()) }
    }

    fn give_up(&mut self, gap: &Range<Offset>) -> Result<(), SegmentRepairError> {
        let markers = self.markers.all_in(gap, &self.salvaged.open, self.salvage)?;
        self.place(markers)
    }

    /// Writes `batches` at their offsets, with the leader epochs that the log has there.
    fn place(&mut self, batches: BTreeMap<Offset, Vec<u8>>) -> Result<(), SegmentRepairError> {
        batches.into_iter().try_for_each(|(offset, batch)| {
            self.keep(&Batch::parse(&placed(batch, offset, self.repair.epochs)).expect("the batch is valid"))
        })
    }

    fn keep(&mut self, batch: &Batch<'_>) -> Result<(), SegmentRepairError> {
        self.markers.see(batch.header());
        self.follows_marker = batch.header().attributes.is_control();
        if self.follows_marker {
            self.copied.starts.remove(&batch.header().producer_id);
        }
        Ok(self.output.keep(batch)?)
    }
}
