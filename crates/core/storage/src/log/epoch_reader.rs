//! Shows the leader epochs of a log to threads that must not wait for the log's lock.

use std::sync::Arc;

use arc_swap::ArcSwap;
use record::{LeaderEpoch, Offset};

use crate::leader_epochs::LeaderEpochs;

/// A copy of the leader epochs of a log, which any thread may read. It has an epoch before readers see its first batch.
/// Clones show the same epochs.
#[derive(Clone, Debug)]
pub struct EpochReader(Arc<ArcSwap<LeaderEpochs>>);

impl EpochReader {
    pub(super) fn new(epochs: &LeaderEpochs) -> EpochReader {
        EpochReader(Arc::new(ArcSwap::from_pointee(epochs.clone())))
    }

    /// Replaces the copy by `epochs`. The writer of the log calls this after each change of its epochs.
    pub(super) fn publish(&self, epochs: &LeaderEpochs) {
        self.0.store(Arc::new(epochs.clone()));
    }

    /// Returns the leader epoch of the record at `offset`, or [`LeaderEpoch::NONE`] if that is below all known epochs.
    pub fn at(&self, offset: Offset) -> LeaderEpoch {
        self.0.load().at(offset)
    }

    /// Returns the largest epoch up to `epoch` with its end offset, in a log that ends at `log_end_offset` (KIP-101,
    /// KIP-279). For an epoch above all epochs of the log that is the latest one. Returns `None` if the log has none.
    pub fn end_of(&self, epoch: LeaderEpoch, log_end_offset: Offset) -> Option<(LeaderEpoch, Offset)> {
        self.0.load().end_of_nearest(epoch, log_end_offset)
    }
}
