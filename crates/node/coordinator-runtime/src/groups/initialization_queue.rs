//! The share groups that have partitions to initialize, on their way to the task that does it.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use record::PartitionIndex;
use tokio::sync::Notify;

/// Share groups that may have partitions to initialize.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InitializingGroups {
    /// The group with this name.
    Named(Arc<str>),
    /// All groups in this partition of `__consumer_offsets`, which was just loaded.
    OfShard(PartitionIndex),
}

/// The share groups that wait for the initialization of partitions. Each is listed once, however often it is added.
#[derive(Default)]
pub struct InitializationQueue {
    groups: Mutex<BTreeSet<InitializingGroups>>,
    added: Notify,
}

impl InitializationQueue {
    /// Adds groups, and wakes [`InitializationQueue::next`].
    pub fn add(&self, groups: InitializingGroups) {
        self.groups.lock().insert(groups);
        self.added.notify_one();
    }

    /// Waits until groups were added, and takes all. The result may be empty.
    pub async fn next(&self) -> BTreeSet<InitializingGroups> {
        self.added.notified().await;
        std::mem::take(&mut *self.groups.lock())
    }
}
