//! Writes the transaction markers that a repaired segment needs, and that the other replica lacks: its compaction has
//! removed them, or its unclean repair has not known them.
//!
//! Consumers skip the records of a producer from the first offset of its aborted transaction up to the marker. The
//! index of this log still names the transaction. So without the marker they would skip all later records of the
//! producer, too. Without a commit marker, a transaction would get the result of its producer's next one.

use std::collections::VecDeque;
use std::ops::Range;

use record::{
    Batch, BatchHeader, GivenUpAnnouncement, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker,
    TransactionResult,
};

use super::error::SegmentRepairError;
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::leader_epochs::LeaderEpochs;
use crate::transactions::AbortedTransaction;

/// The markers among the lost records that are not written yet.
pub(super) struct NeededMarkers<'a> {
    /// The aborted transactions, whose markers have known offsets.
    aborted: VecDeque<AbortedTransaction>,
    /// The markers that take the next free offsets, unless the other replica has a batch of their producer first.
    pub(super) unplaced: VecDeque<(ProducerId, Vec<u8>)>,
    epochs: &'a LeaderEpochs,
    now: Timestamp,
}

impl<'a> NeededMarkers<'a> {
    /// Expects the markers of the transactions `aborted`. `epochs` are the leader epochs of the log.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>, epochs: &'a LeaderEpochs, now: Timestamp) -> Self {
        aborted.sort_unstable_by_key(|transaction| transaction.last_offset);
        NeededMarkers { aborted: aborted.into(), unplaced: VecDeque::new(), epochs, now }
    }

    /// Forgets the markers below `offset`, because the segment has them.
    pub(super) fn skip_to(&mut self, offset: Offset) {
        while self.aborted.pop_front_if(|next| next.last_offset < offset).is_some() {}
    }

    /// Writes the markers for `gap`. Those at the given-up offsets of `note` get it, or they would count as records
    /// that the leader lacks.
    pub(super) fn write_in(
        &mut self,
        mut gap: Range<Offset>,
        note: Option<&GivenUpAnnouncement>,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<(), SegmentRepairError> {
        loop {
            let free = Some(gap.start).filter(|_| !self.unplaced.is_empty());
            let next = free.into_iter().chain(self.aborted.front().map(|next| next.last_offset)).min();
            let Some(offset) = next.filter(|offset| *offset < gap.end) else { return Ok(()) };
            let abort = self.take_abort_at(offset);
            let (_, marker) = abort.or_else(|| self.unplaced.pop_front()).expect("the offset is that of a marker");
            let marker = match note.filter(|note| note.offsets.contains(&offset)) {
                Some(note) => record::with_given_up(&marker, note, 0),
                None => marker,
            };
            output.replace(&placed(marker, offset, self.epochs))?;
            gap.start = offset + 1;
        }
    }

    /// Takes note of the other replica's next `batch`, which has this `note`. Returns `true` if a marker was written in
    /// its place, because it is an emptied one or a placeholder. Consumers ignore those.
    pub(super) fn replace(
        &mut self,
        batch: &Batch<'_>,
        note: Option<&GivenUpAnnouncement>,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<bool, SegmentRepairError> {
        let BatchHeader { base_offset, producer_id, .. } = *batch.header();
        // A later gap may lie within the next transaction.
        self.unplaced.retain(|(id, _)| *id != producer_id);
        let expected = self.aborted.front().filter(|next| next.last_offset == base_offset).map(|next| next.producer_id);
        let is_placeholder = note.is_some() && producer_id < ProducerId(0);
        let is_needed = match expected {
            Some(_) => is_placeholder || TransactionMarker::read(batch).is_none(),
            None => is_placeholder && !self.unplaced.is_empty(),
        };
        if is_needed {
            self.write_in(base_offset..base_offset + 1, note, output)?;
        } else if note.is_some() && expected.is_some_and(|id| id != producer_id) {
            // The unclean repair has used the offset for another producer's marker.
            let displaced = self.take_abort_at(base_offset);
            self.unplaced.extend(displaced);
        }
        self.skip_to(batch.header().next_offset());
        Ok(is_needed)
    }

    fn take_abort_at(&mut self, offset: Offset) -> Option<(ProducerId, Vec<u8>)> {
        let id = self.aborted.pop_front_if(|next| next.last_offset == offset)?.producer_id;
        // The epoch 0 never counts, because the producer has a later one or the same.
        Some((id, new_marker(TransactionResult::Abort, (id, ProducerEpoch(0)), self.now)))
    }
}

/// Returns a marker in place of a lost one. Its coordinator epoch is 0, because nobody knows it any more.
pub(super) fn new_marker(
    result: TransactionResult,
    (id, epoch): (ProducerId, ProducerEpoch),
    now: Timestamp,
) -> Vec<u8> {
    TransactionMarker { result, coordinator_epoch: 0 }.to_batch(id, epoch, now)
}

/// Returns a valid `batch` with `base_offset`, and with the leader epoch that the log has there.
pub(super) fn placed(mut batch: Vec<u8>, base_offset: Offset, epochs: &LeaderEpochs) -> Vec<u8> {
    let header = Batch::parse(&batch).expect("the batch is valid").header().to_owned();
    let header = BatchHeader { base_offset, partition_leader_epoch: epochs.at(base_offset), ..header };
    batch[..record::HEADER_LEN].copy_from_slice(&header.encode());
    batch
}
