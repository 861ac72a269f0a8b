//! Writes the abort markers that a repaired segment needs, and that a compaction of the other replica has removed
//! already.
//!
//! Consumers skip the records of a producer from the first offset of its aborted transaction up to the marker. The
//! index of this log still names the transaction. So without the marker they would skip all later records of the
//! producer, too.

use std::collections::VecDeque;

use record::{Batch, BatchHeader, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult};

use super::error::SegmentRepairError;
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::leader_epochs::LeaderEpochs;
use crate::transactions::AbortedTransaction;

/// The aborted transactions whose markers are among the lost records, and are not written yet.
pub(super) struct AbortMarkers<'a> {
    expected: VecDeque<AbortedTransaction>,
    epochs: &'a LeaderEpochs,
    now: Timestamp,
}

impl<'a> AbortMarkers<'a> {
    /// Expects the markers of the transactions `aborted`. `epochs` are the leader epochs of the log.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>, epochs: &'a LeaderEpochs, now: Timestamp) -> Self {
        aborted.sort_unstable_by_key(|transaction| transaction.last_offset);
        AbortMarkers { expected: aborted.into(), epochs, now }
    }

    /// Forgets the markers below `offset`, because the segment has them.
    pub(super) fn skip_to(&mut self, offset: Offset) {
        while self.expected.pop_front_if(|next| next.last_offset < offset).is_some() {}
    }

    /// Writes the missing markers below `offset`.
    pub(super) fn write_below(
        &mut self,
        offset: Offset,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<(), SegmentRepairError> {
        while let Some(transaction) = self.expected.pop_front_if(|next| next.last_offset < offset) {
            // The epoch 0 never counts, because the producer has a later one or the same.
            let marker = new_marker(TransactionResult::Abort, (transaction.producer_id, ProducerEpoch(0)), self.now);
            output.replace(&placed(marker, transaction.last_offset, self.epochs))?;
        }
        Ok(())
    }

    /// Returns whether `batch` is an expected marker that a compaction of the other replica has emptied. Consumers
    /// ignore such a batch.
    pub(super) fn is_emptied(&self, batch: &Batch<'_>) -> bool {
        self.is_next_at(batch.header().base_offset) && TransactionMarker::read(batch).is_none()
    }

    /// Returns whether the next marker that is not written yet has this `offset`.
    pub(super) fn is_next_at(&self, offset: Offset) -> bool {
        self.expected.front().is_some_and(|next| next.last_offset == offset)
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
