//! The state that the clones of a producer and their background task share.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, Semaphore};

use super::ProducerConfig;
use super::accumulator::RecordAccumulator;
use super::transaction::ProducerTransactionState;
use crate::Client;

pub(super) struct SharedProducerState {
    pub(super) client: Client,
    pub(super) config: ProducerConfig,
    pub(super) queues: Mutex<RecordAccumulator>,
    /// The free bytes of the producer's buffer, as permits.
    pub(super) room: Semaphore,
    /// Wakes the sender task when a batch is due, or when the time at which the next one is due has changed.
    pub(super) work: Notify,
    /// The transaction that all records belong to; `None` outside of transactions.
    pub(super) transaction: Option<Arc<ProducerTransactionState>>,
}

impl SharedProducerState {
    pub(super) fn queues(&self) -> MutexGuard<'_, RecordAccumulator> {
        self.queues.lock()
    }
}
