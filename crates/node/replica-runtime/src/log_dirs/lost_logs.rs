//! The partitions that wait for an operator, because the log of their only replica is missing and its end is unknown.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use record::{Offset, PartitionIndex, TopicId};

type PartitionKey = (TopicId, PartitionIndex);

/// The lost logs of a node. The thread `hosting` finds them, and requests of operators accept their loss.
#[derive(Debug, Default)]
pub struct LostLogs {
    waiting: Mutex<BTreeMap<PartitionKey, LostLog>>,
    is_rolled_back: AtomicBool,
}

#[derive(Clone, Copy, Debug)]
struct LostLog {
    known_end: Offset,
    is_accepted: bool,
}

impl LostLogs {
    /// Returns the partitions that wait, each with the offset up to which it is known to have had records. A partition
    /// stays in the list if its topic is deleted.
    pub fn waiting(&self) -> Vec<(PartitionKey, Offset)> {
        self.waiting.lock().iter().map(|(key, lost)| (*key, lost.known_end)).collect()
    }

    /// Lets `partition` continue with an empty log when it is opened next. Does nothing unless the partition waits.
    pub fn accept(&self, partition: PartitionKey) {
        self.waiting.lock().get_mut(&partition).into_iter().for_each(|lost| lost.is_accepted = true);
    }

    /// Notes whether the disks of a starting node are in an older state than the cluster has seen, or may be.
    pub fn set_rolled_back(&self, is_rolled_back: bool) {
        self.is_rolled_back.store(is_rolled_back, Ordering::Release);
    }

    pub(crate) fn is_rolled_back(&self) -> bool {
        self.is_rolled_back.load(Ordering::Acquire)
    }

    pub(crate) fn is_accepted(&self, partition: PartitionKey) -> bool {
        self.waiting.lock().get(&partition).is_some_and(|lost| lost.is_accepted)
    }

    /// Adds a partition that waits. Returns `false` if it has waited before.
    pub(crate) fn add(&self, partition: PartitionKey, known_end: Offset) -> bool {
        let mut all = self.waiting.lock();
        let is_new = !all.contains_key(&partition);
        all.entry(partition).or_insert(LostLog { known_end, is_accepted: false });
        is_new
    }

    pub(crate) fn remove(&self, partition: PartitionKey) {
        self.waiting.lock().remove(&partition);
    }
}
