//! Finds the leader epochs of a log in the headers of its batches.
//!
//! No checksum covers the epoch of a batch, and the log with the latest epoch wins elections. So a new epoch counts
//! only if the next batch confirms it. Otherwise the checkpoint of epochs decides, even if it contradicts the batch.

use std::io;

use record::{BatchHeader, LeaderEpoch, Offset};

use super::context::RecoveryContext;
use crate::leader_epochs::LeaderEpochs;

/// The leader epochs of the batches that a recovery has read so far.
pub(super) struct EpochReplay<'a> {
    opening: RecoveryContext<'a>,
    epochs: LeaderEpochs,
    /// The epoch and the base offset of the last batch, if that epoch is new.
    unconfirmed: Option<(LeaderEpoch, Offset)>,
}

impl<'a> EpochReplay<'a> {
    /// Begins with the `epochs` that are known already.
    pub(super) fn new(opening: RecoveryContext<'a>, epochs: LeaderEpochs) -> EpochReplay<'a> {
        EpochReplay { opening, epochs, unconfirmed: None }
    }

    /// Takes note of the next batch.
    pub(super) fn see(&mut self, header: &BatchHeader) -> io::Result<()> {
        let next = header.partition_leader_epoch;
        if let Some((epoch, offset)) = self.unconfirmed {
            let noted = if epoch > next { self.checkpoint()?.map(|all| all.at(offset)) } else { None };
            self.epochs.assign(epoch.min(noted.unwrap_or(next)), offset);
        }
        self.unconfirmed = (next > self.epochs.latest()).then_some((next, header.base_offset));
        Ok(())
    }

    /// Returns the epochs of all batches, and the checkpoint's epoch for the last batch if either may be right.
    pub(super) fn finish(mut self) -> io::Result<(LeaderEpochs, Option<LeaderEpoch>)> {
        let Some((epoch, offset)) = self.unconfirmed else { return Ok((self.epochs, None)) };
        let noted = self.checkpoint()?.map_or(epoch, |all| all.latest().min(epoch));
        // After a power failure the checkpoint may lack the last epoch.
        let is_doubtful = noted < epoch && self.opening.durable_below < Offset(i64::MAX);
        self.epochs.assign(if is_doubtful { epoch } else { noted }, offset);
        Ok((self.epochs, is_doubtful.then_some(noted)))
    }

    fn checkpoint(&self) -> io::Result<Option<LeaderEpochs>> {
        Ok(LeaderEpochs::load(self.opening.disk(), self.opening.path)?.filter(|all| !all.starts().is_empty()))
    }
}
