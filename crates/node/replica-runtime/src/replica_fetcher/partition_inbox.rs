//! Passes partitions from the thread `hosting` to the task that copies them.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::followed_partition::{FollowedPartition, PartitionKey};

/// The new partitions for the task that copies from one leader. Each partition is in it at most once, which bounds its
/// size.
#[derive(Default)]
pub struct FetcherPartitionInbox {
    state: Mutex<FetcherPartitionInboxState>,
    added: Notify,
}

#[derive(Default)]
struct FetcherPartitionInboxState {
    partitions: BTreeMap<PartitionKey, FollowedPartition>,
    is_closed: bool,
}

impl FetcherPartitionInbox {
    /// Adds a partition, or replaces it by one of a later leader epoch. Gives it back if the task has ended.
    pub fn add(&self, followed: FollowedPartition) -> Result<(), FollowedPartition> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(followed);
        }
        state.partitions.insert(followed.key, followed);
        drop(state);
        // `notify_one` stores a permit, so a wake-up between the check in `filled` and its wait is not lost.
        self.added.notify_one();
        Ok(())
    }

    /// Removes and returns all partitions.
    pub fn take(&self) -> Vec<FollowedPartition> {
        std::mem::take(&mut self.state.lock().partitions).into_values().collect()
    }

    /// Waits until there are partitions.
    pub async fn filled(&self) {
        while self.state.lock().partitions.is_empty() {
            self.added.notified().await;
        }
    }

    /// Closes the inbox if it is empty, because the task ends. Returns whether it is closed.
    pub fn close_if_empty(&self) -> bool {
        let mut state = self.state.lock();
        // Checked and closed under one lock, so that no partition is added to an inbox that nobody reads.
        state.is_closed |= state.partitions.is_empty();
        state.is_closed
    }
}
