//! The shards with transactions whose result is decided, on their way to the thread that ends them.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use record::PartitionIndex;
use tokio::sync::Notify;

/// The partitions of `__transaction_state` that have transactions to end. Each is listed once, however often it is
/// added.
#[derive(Default)]
pub struct TxnCompletionQueue {
    partitions: Mutex<BTreeSet<PartitionIndex>>,
    added: Notify,
}

impl TxnCompletionQueue {
    /// Adds a partition, and wakes [`TxnCompletionQueue::next`].
    pub fn add(&self, partition: PartitionIndex) {
        self.partitions.lock().insert(partition);
        // `notify_one` stores a permit, so a wake-up between the check in `next` and its wait is not lost.
        self.added.notify_one();
    }

    /// Waits until there are partitions, and takes them all.
    pub async fn next(&self) -> BTreeSet<PartitionIndex> {
        loop {
            let partitions = std::mem::take(&mut *self.partitions.lock());
            if !partitions.is_empty() {
                return partitions;
            }
            self.added.notified().await;
        }
    }
}
