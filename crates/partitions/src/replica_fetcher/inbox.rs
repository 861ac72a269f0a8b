//! Passes partitions from the thread that applies the metadata to the task that copies them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use super::followed_partition::{FollowedPartition, PartitionKey};

/// The new partitions for the task that copies from one leader. Each partition is in it at most once, which bounds its size.
#[derive(Default)]
pub struct Inbox {
    state: Mutex<State>,
    added: Notify,
}

#[derive(Default)]
struct State {
    partitions: BTreeMap<PartitionKey, FollowedPartition>,
    is_closed: bool,
}

impl Inbox {
    /// Adds a partition, or replaces it by one of a later leader epoch. Gives it back if the task has ended.
    pub fn add(&self, followed: FollowedPartition) -> Result<(), FollowedPartition> {
        let mut state = self.lock();
        if state.is_closed {
            return Err(followed);
        }
        state.partitions.insert(followed.key, followed);
        drop(state);
        self.added.notify_one();
        Ok(())
    }

    /// Removes and returns all partitions.
    pub fn take(&self) -> Vec<FollowedPartition> {
        std::mem::take(&mut self.lock().partitions).into_values().collect()
    }

    /// Waits until there are partitions.
    pub async fn filled(&self) {
        while self.lock().partitions.is_empty() {
            self.added.notified().await;
        }
    }

    /// Closes the inbox if it is empty, because the task ends. Returns whether it is closed.
    pub fn close_if_empty(&self) -> bool {
        let mut state = self.lock();
        state.is_closed |= state.partitions.is_empty();
        state.is_closed
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
