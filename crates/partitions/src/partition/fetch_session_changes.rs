//! Collects the partitions of one fetch session that have changed since the session's latest read attempt, and wakes
//! the fetch that waits for a change (KIP-227).

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::Context;

use net::wake::Wake;

/// The partitions of one fetch session that have changed, with the waiting fetch that the next change wakes.
#[derive(Default)]
pub struct FetchSessionChanges(Mutex<ChangedPartitions>);

#[derive(Default)]
struct ChangedPartitions {
    /// The changed partitions, by the numbers that the session gave to them. A waiter adds its number once, so the
    /// registered waiters bound the length.
    changed: Vec<u32>,
    wake: Option<Wake>,
}

impl FetchSessionChanges {
    /// Adds the partition that the session knows as `number` to the changed ones, and wakes the fetch that waits for a
    /// change.
    pub fn add(&self, number: u32) {
        // The task is woken without the lock, because it takes the changes first.
        let wake = {
            let mut state = self.lock();
            state.changed.push(number);
            state.wake.take()
        };
        if let Some(wake) = wake {
            wake.wake();
        }
    }

    /// Registers the task of `cx`, which the next change of a partition of the fetch session wakes. Wakes a task that
    /// was registered before. The caller must call [`FetchSessionChanges::take`] after this, not before, or it misses a
    /// change in between.
    pub fn wake_on_change(&self, cx: &Context<'_>) {
        let mut state = self.lock();
        if state.wake.as_ref().is_some_and(|wake| wake.will_wake(cx)) {
            return;
        }
        let replaced = state.wake.replace(Wake::of(cx));
        drop(state);
        // The replaced fetch must not sleep until its deadline: it finds that a later request has advanced the session.
        if let Some(replaced) = replaced {
            replaced.wake();
        }
    }

    /// Removes the collected changes, and returns the changed partitions by the numbers that the fetch session gave to
    /// them.
    pub fn take(&self) -> Vec<u32> {
        std::mem::take(&mut self.lock().changed)
    }

    fn lock(&self) -> MutexGuard<'_, ChangedPartitions> {
        // No statement under this lock can panic half-way through a change.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
