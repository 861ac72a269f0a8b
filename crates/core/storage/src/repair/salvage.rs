//! Rule 3: leaves the offsets unused that no replica has, so that readers get past the damage.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use record::planted::{self, Bug};
use record::{Offset, TransactionMarker};

use super::lost_markers::{Evidence, Gap, LostMarkers, NewMarker, TransactionAtGap, TransactionResults, Verdict};
use super::pieces::Piece;
use super::{BUFFER_BYTES, RepairError, RepairOptions};
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::scrub::{DamagedSegment, LogScrub};
use crate::segment::Segment;

/// All that a salvage would change.
#[derive(Debug, Default)]
pub struct SalvagePlan {
    /// The offsets that it gives up, in ascending order.
    pub lost: Vec<Range<Offset>>,
    /// The transactions with intact records that were open at the lost offsets.
    pub transactions: Vec<TransactionAtGap>,
    /// The batches that it writes at lost offsets.
    pub(super) markers: BTreeMap<Offset, Vec<u8>>,
}

impl LogScrub {
    /// Plans to give up the `lost` offsets, each range of which lies within one hole of the `damaged` segments. These
    /// are all that the log has, in order. The rest of their holes must come from the sources. Changes nothing.
    pub fn plan_salvage(
        &self,
        damaged: &[DamagedSegment],
        lost: Vec<Range<Offset>>,
        chosen: &TransactionResults,
        options: &RepairOptions<'_>,
    ) -> Result<SalvagePlan, RepairError> {
        let (Some(first), Some(last)) = (damaged.first(), damaged.last()) else { return Ok(SalvagePlan::default()) };
        let open = self.transactions_before(first, options.pace)?.producers().transaction_headers();
        // First, because that finds out which indexes are doubtful.
        let aborted = self.reader.known_aborted(&(first.base_offset()..self.end))?;
        let mut search = LostMarkers::new(Evidence { aborted: &aborted, open: &self.open_transactions, chosen }, open);
        for segment in self.reader.segment_list().from(first.base_offset()) {
            match damaged.iter().find(|damaged| damaged.base_offset() == segment.base_offset) {
                Some(damaged) => self.search_damaged(damaged, &lost, &mut search, options)?,
                None if segment.base_offset >= last.end && search.is_settled() => break,
                None => self.search_intact(segment, &mut search, options)?,
            }
        }
        let (transactions, mut ends) = search.finish()?;
        ends.retain(|_, _| !planted::is(Bug::SalvageWritesNoMarkers));
        let markers = lost.iter().flat_map(|gap| self.markers_in(gap, &ends)).collect();
        Ok(SalvagePlan { lost, transactions, markers })
    }

    /// Carries out `plan`, which was made for the `damaged` segments. Returns the paths of their old files in the
    /// directory `quarantine`.
    ///
    /// # Errors
    /// The first segments may be salvaged after an error. Another plan has the rest.
    pub fn salvage(
        &self,
        damaged: &[DamagedSegment],
        plan: &SalvagePlan,
        options: &RepairOptions<'_>,
    ) -> Result<Vec<PathBuf>, RepairError> {
        if let Some(undecided) = plan.transactions.iter().find(|one| one.verdict == Verdict::Unknown) {
            return Err(RepairError::Undecided(undecided.producer_id));
        }
        damaged.iter().map(|damaged| self.rewrite(damaged, plan, options)).collect()
    }

    fn search_damaged(
        &self,
        damaged: &DamagedSegment,
        lost: &[Range<Offset>],
        search: &mut LostMarkers<'_>,
        options: &RepairOptions<'_>,
    ) -> Result<(), RepairError> {
        let lacks_aborts = damaged.segment.may_lack_aborts(damaged.end)?;
        let is_doubtful = damaged.segment.transactions.is_doubtful();
        self.visit_pieces(damaged, lost, options, &mut |piece| {
            match piece {
                Piece::Batch(batch) => search.see(batch),
                Piece::Gap(offsets) => search.see_gap(Gap { offsets, lacks_aborts, is_doubtful }),
                Piece::Deleted => search.see_deletion(),
            }
            Ok(())
        })
    }

    fn search_intact(
        &self,
        segment: &Segment,
        search: &mut LostMarkers<'_>,
        options: &RepairOptions<'_>,
    ) -> Result<(), RepairError> {
        if segment.is_damaged() {
            return Err(RepairError::MoreDamage { segment: segment.base_offset, position: 0 });
        }
        let size = segment.bytes_before(self.reader.end());
        let mut batches = SegmentBatchReader::part(segment, 0..size, BUFFER_BYTES, options.pace)?;
        // The open transactions are those at `self.end`.
        while let Some(batch) = batches.next()?.filter(|batch| batch.header().base_offset < self.end) {
            search.see(&batch);
        }
        Ok(())
    }

    /// Returns the batches for `gap` by their offsets: the `ends` of transactions there, and a marker at its last
    /// offset, so that readers reach the end of a log that ends with the gap. Each names the gap for links and backups.
    fn markers_in(&self, gap: &Range<Offset>, ends: &BTreeMap<Offset, NewMarker>) -> BTreeMap<Offset, Vec<u8>> {
        let batch = |(offset, NewMarker { result, ended }): (&Offset, &NewMarker)| {
            // No coordinator has a lower epoch, so none is fenced by the marker.
            let marker = TransactionMarker { result: *result, coordinator_epoch: 0 };
            (*offset, marker.to_batch(ended.producer_id, ended.producer_epoch, ended.max_timestamp))
        };
        let mut markers = BTreeMap::from_iter(ends.range(gap.clone()).map(batch));
        markers.entry(gap.end + -1).or_insert_with_key(|last| record::placeholder_in(&self.reader.log_name(), *last));
        for (offset, marker) in &mut markers {
            *marker = self.placed(&record::with_given_up(marker, gap), *offset);
        }
        markers
    }
}
