//! Finds out what a log must note differently about its transactions once a segment is repaired.
//!
//! The snapshots of the producers and the indexes of aborted transactions were made from the batches that the log had
//! then. If the repair brings others, aborted records would be served, or committed ones hidden. So the audit follows
//! the transactions from the repaired segment on, up to the first snapshot that agrees. Mostly that is the next one.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use record::Offset;

use super::error::SegmentRepairError;
use crate::compaction::IoThrottle;
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::files::open_files::ReadMode;
use crate::producers::{ProducerStates, snapshot};
use crate::reader::LogReader;
use crate::segment::Segment;
use crate::transactions::{AbortedTransaction, TransactionTrace, is_loss};

/// An audit that has found something to correct. [`crate::Log::correct_transactions`] finishes it.
#[derive(Debug)]
pub struct TransactionAudit {
    pub(crate) trace: TransactionTrace,
    /// The base offset of the repaired segment.
    pub(crate) repaired: Offset,
    /// The number of truncations of the log before the repair began.
    pub(crate) truncations: u64,
    /// The size of each read in bytes.
    buffer_bytes: u32,
    /// The base offset of the segment with the next batch, and its position; `None` once the audit has ended.
    pub(crate) next: Option<(Offset, u32)>,
    /// The right indexes in place of wrong ones, by the base offsets of their segments.
    pub(crate) indexes: BTreeMap<Offset, Vec<AbortedTransaction>>,
    /// The right snapshots in place of wrong ones, by their offsets.
    pub(crate) snapshots: BTreeMap<Offset, ProducerStates>,
}

impl TransactionAudit {
    /// Begins at the end of the repaired `segment`, which is the offset `end`, with the `trace` of its new batches.
    pub(super) fn new(
        trace: TransactionTrace,
        (segment, end): (&Segment, Offset),
        has_new_index: bool,
        truncations: u64,
        buffer_bytes: u32,
    ) -> io::Result<TransactionAudit> {
        let (repaired, (next, indexes, snapshots)) = (segment.base_offset, Default::default());
        let mut audit = TransactionAudit { trace, repaired, truncations, buffer_bytes, next, indexes, snapshots };
        audit.leave(segment, end)?;
        if has_new_index {
            audit.indexes.clear();
        }
        Ok(audit)
    }

    /// Returns whether the audit has ended without a correction.
    pub(super) fn finds_nothing(&self) -> bool {
        self.next.is_none() && self.indexes.is_empty() && self.snapshots.is_empty()
    }

    /// Continues up to the end of the log. Ends at a damaged segment, whose own repair goes on from there.
    /// Until then, `reader::returned_transactions` holds back the records whose results are unknown.
    pub(crate) fn advance(&mut self, reader: &LogReader, pace: IoThrottle<'_>) -> Result<(), SegmentRepairError> {
        while let Some((base_offset, position)) = self.next {
            let (end, list) = (reader.end(), reader.segment_list());
            let segments: &[Arc<Segment>] = list.from(base_offset);
            let segment =
                segments.first().filter(|one| one.base_offset == base_offset).ok_or(SegmentRepairError::GivenUp)?;
            if segment.is_damaged() {
                self.next = None;
                break;
            }
            let size = segment.bytes_before(end).max(position);
            let mut batches = SegmentBatchReader::part(segment, position..size, self.buffer_bytes, pace)?;
            while let Some(batch) = batches.next()? {
                self.trace.see(&batch);
            }
            self.next = Some((base_offset, size));
            match segments.get(1).filter(|_| end.segment > base_offset) {
                Some(next) => self.leave(segment, next.base_offset)?,
                None => break,
            }
        }
        Ok(())
    }

    /// Checks the index of `segment`, and the snapshot at its `end`. The audit ends if that is right.
    fn leave(&mut self, segment: &Segment, end: Offset) -> io::Result<()> {
        let mut noted = Vec::new();
        match segment.transactions.collect(&(Offset(0)..Offset(i64::MAX)), ReadMode::MayBlock, &mut noted) {
            Err(error) if !is_loss(&error) => return Err(error),
            _ => {}
        }
        self.trace.reach(end);
        let right = self.trace.correct_index(&noted);
        if right != noted {
            self.indexes.insert(segment.base_offset, right);
        }
        let goes_on = match snapshot::load(segment.files().disk(), segment.files().dir(), end)? {
            Some(snapshot::ProducerSnapshot { mut producers, .. }) => {
                let is_wrong = producers.correct_transactions(&self.trace);
                let goes_on = is_wrong || self.trace.has_unnoted(&producers.transaction_starts().collect());
                self.snapshots.extend(is_wrong.then_some((end, producers)));
                goes_on
            }
            None => self.trace.has_any(),
        };
        self.next = goes_on.then_some((end, 0));
        Ok(())
    }
}
