//! Decides which transaction markers a salvage must write into its gaps. Does no I/O.
//!
//! Followers and consumers learn the result of a transaction only from the next marker of its producer. So where two
//! batches of a producer with a gap between them have different results, that gap needs a marker for the first one.
//! The real markers had room there, so the new ones have too.

use std::collections::BTreeMap;
use std::ops::Range;

use record::{Batch, BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult, invariant};

use super::RepairError;
use crate::reader::batch_listing::is_aborted;
use crate::transactions::AbortedTransaction;

/// The results that an operator has chosen for the transactions of producers.
pub type TransactionResults = BTreeMap<ProducerId, TransactionResult>;

/// Intact records of a transaction that was open where offsets are lost. It may have had records there, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionAtGap {
    pub producer_id: ProducerId,
    /// The offset of the first one of these records.
    pub first_offset: Offset,
    pub verdict: Verdict,
}

/// The fate of a transaction's intact records in a salvage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The records keep this result, or get it because an operator has chosen it.
    Ended(TransactionResult),
    /// The transaction is still open, and its coordinator ends it.
    Open,
    /// Nothing shows their result, and nobody has chosen one.
    Unknown,
}

/// The knowledge about results besides the batches.
pub(super) struct Evidence<'a> {
    pub(super) aborted: &'a [AbortedTransaction],
    /// The first offset of each transaction that is open at the end of the log.
    pub(super) open: &'a BTreeMap<ProducerId, Offset>,
    pub(super) chosen: &'a TransactionResults,
}

/// Offsets that are given up.
pub(super) struct Gap {
    pub(super) offsets: Range<Offset>,
    /// `true` if [`Evidence::aborted`] may lack transactions that ended here.
    pub(super) lacks_aborts: bool,
    /// `true` if [`Evidence::open`] may come from the damaged batches too.
    pub(super) is_doubtful: bool,
}

/// A marker to write.
pub(super) struct NewMarker {
    pub(super) result: TransactionResult,
    /// The last batch that the marker ends.
    pub(super) ended: BatchHeader,
}

/// The search for lost markers, which sees the batches and gaps of a log in order.
pub(super) struct LostMarkers<'a> {
    evidence: Evidence<'a>,
    gaps: Vec<Gap>,
    /// The runs of each producer since its last marker.
    unended: BTreeMap<ProducerId, Vec<Run>>,
    /// The markers that are needed, each with the offset in front of which it must lie.
    needed: Vec<(Offset, NewMarker)>,
    transactions: Vec<TransactionAtGap>,
}

/// Transactional batches of one producer with neither a marker nor a gap between them.
struct Run {
    first: Offset,
    last: BatchHeader,
    /// The number of gaps in front of the run.
    gaps_before: usize,
}

impl<'a> LostMarkers<'a> {
    /// Begins where the transactions with these first batches are `open`.
    pub(super) fn new(evidence: Evidence<'a>, open: BTreeMap<ProducerId, BatchHeader>) -> LostMarkers<'a> {
        let run = |(id, last): (_, BatchHeader)| (id, vec![Run { first: last.base_offset, last, gaps_before: 0 }]);
        let unended = open.into_iter().map(run).collect();
        LostMarkers { evidence, gaps: Vec::new(), unended, needed: Vec::new(), transactions: Vec::new() }
    }

    pub(super) fn see_gap(&mut self, gap: Gap) {
        invariant!(self.gaps.last().is_none_or(|last| last.offsets.end <= gap.offsets.start), "gaps ascend");
        self.gaps.push(gap);
    }

    /// Forgets the records so far, because they are deleted.
    pub(super) fn see_deletion(&mut self) {
        self.unended.clear();
    }

    pub(super) fn see(&mut self, batch: &Batch<'_>) {
        let (header, gaps_before) = (*batch.header(), self.gaps.len());
        if header.attributes.is_control() {
            // A marker that a compaction has emptied aborts nothing.
            let result = TransactionMarker::read(batch).map_or(TransactionResult::Commit, |marker| marker.result);
            let runs = self.unended.remove(&header.producer_id).unwrap_or_default();
            self.end_runs(&runs, header.base_offset, Verdict::Ended(result));
        } else if header.attributes.is_transactional() {
            let runs = self.unended.entry(header.producer_id).or_default();
            match runs.last_mut().filter(|run| run.gaps_before == gaps_before) {
                Some(run) => run.last = header,
                None => runs.push(Run { first: header.base_offset, last: header, gaps_before }),
            }
        }
    }

    /// Returns whether later batches can't change the result, unless another gap comes.
    pub(super) fn is_settled(&self) -> bool {
        self.unended.values().all(|runs| runs[0].gaps_before == self.gaps.len())
    }

    /// Ends the search at the end of the log, or where it [is settled](LostMarkers::is_settled). Returns the
    /// transactions at the gaps, and the markers by their offsets.
    pub(super) fn finish(mut self) -> Result<(Vec<TransactionAtGap>, BTreeMap<Offset, NewMarker>), RepairError> {
        for runs in std::mem::take(&mut self.unended).into_values() {
            self.end_runs(&runs, Offset(i64::MAX), Verdict::Open);
        }
        self.transactions.sort_by_key(|transaction| transaction.first_offset);
        // The earliest deadline first: that finds room for all markers if there is any.
        self.needed.sort_by_key(|(deadline, _)| *deadline);
        let mut markers = BTreeMap::new();
        for (deadline, marker) in self.needed {
            let behind = self.gaps.iter().filter(|gap| gap.offsets.start > marker.ended.base_offset);
            let offsets = behind.flat_map(|gap| gap.offsets.start.0..gap.offsets.end.0).map(Offset);
            let free = offsets.take_while(|offset| *offset < deadline).find(|offset| !markers.contains_key(offset));
            markers.insert(free.ok_or(RepairError::NoRoom(marker.ended.producer_id))?, marker);
        }
        Ok((self.transactions, markers))
    }

    /// Decides on the `runs` of a producer. Without new markers they would all get the verdict `inherited`, from its
    /// marker at the offset `next` or from the end of the log.
    fn end_runs(&mut self, runs: &[Run], mut next: Offset, mut inherited: Verdict) {
        for run in runs.iter().rev() {
            let gaps = &self.gaps[run.gaps_before..];
            if !gaps.is_empty() {
                let verdict = self.evidence.verdict(&run.last, gaps);
                if let Verdict::Ended(result) = verdict
                    && std::mem::replace(&mut inherited, verdict) != verdict
                {
                    self.needed.push((next, NewMarker { result, ended: run.last }));
                }
                let (producer_id, first_offset) = (run.last.producer_id, run.first);
                self.transactions.push(TransactionAtGap { producer_id, first_offset, verdict });
            }
            next = run.first;
        }
    }
}

impl Evidence<'_> {
    /// Decides on `batch`, whose marker may have been in any of `gaps`.
    fn verdict(&self, batch: &BatchHeader, gaps: &[Gap]) -> Verdict {
        let is_open = self.open.get(&batch.producer_id).is_some_and(|first| *first <= batch.base_offset);
        if is_open && !gaps.iter().any(|gap| gap.is_doubtful) {
            Verdict::Open
        } else if gaps.iter().any(|gap| gap.lacks_aborts) {
            self.chosen.get(&batch.producer_id).map_or(Verdict::Unknown, |chosen| Verdict::Ended(*chosen))
        } else if is_aborted(batch, self.aborted) {
            Verdict::Ended(TransactionResult::Abort)
        } else {
            Verdict::Ended(TransactionResult::Commit)
        }
    }
}
