//! The state that a group member's caller and tasks share, with the means to wait for its changes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::watch;

use super::config::GroupConfig;
use super::member_state::MemberState;
use crate::Client;
use crate::coordinator::CoordinatorClient;

/// The [`MemberState`] of a group member, and the means to wait for its changes.
pub(super) struct SharedMemberState {
    pub(super) coordinator: CoordinatorClient,
    state: Mutex<MemberState>,
    /// The number of changes of the member's state so far. Each change wakes all tasks that wait for a condition of the
    /// state.
    changes: watch::Sender<u64>,
    /// `true` if the caller must handle a change of its partitions, a commit or an error before it returns another
    /// record.
    pub(super) has_updates: AtomicBool,
    /// The number of calls for records so far, which shows that the caller still asks for them.
    pub(super) polls: AtomicU64,
    /// `true` while the caller waits for records.
    pub(super) is_polling: AtomicBool,
}

impl SharedMemberState {
    pub(super) fn new(client: Client, config: &GroupConfig) -> SharedMemberState {
        SharedMemberState {
            coordinator: CoordinatorClient::of_group(client, config.group_id.clone()),
            state: Mutex::default(),
            changes: watch::Sender::new(0),
            has_updates: AtomicBool::new(false),
            polls: AtomicU64::new(0),
            is_polling: AtomicBool::new(false),
        }
    }

    /// Calls `look` with the member's state and returns its result. Wakes no task, so `look` must not make a condition
    /// true that others wait for.
    pub(super) fn with_state<T>(&self, look: impl FnOnce(&mut MemberState) -> T) -> T {
        look(&mut self.state.lock())
    }

    /// Changes the member's state with `change`, wakes all tasks that wait for a condition of the state, and returns
    /// the result of `change`.
    pub(super) fn update<T>(&self, change: impl FnOnce(&mut MemberState) -> T) -> T {
        let (changed, has_updates) = self.with_state(|state| {
            let changed = change(state);
            (changed, state.has_updates())
        });
        if has_updates {
            // After the change, so that a caller who sees the flag also finds its cause.
            self.has_updates.store(true, Ordering::Release);
        }
        self.changes.send_modify(|changes| *changes += 1);
        changed
    }

    /// Waits until `ready` returns a value for the member's state, and returns that value. Calls `ready` again after
    /// each change. Safe to cancel.
    pub(super) async fn until<T>(&self, mut ready: impl FnMut(&mut MemberState) -> Option<T>) -> T {
        // The subscription comes before the first check, so that no change is missed.
        let mut changed = self.changes.subscribe();
        loop {
            if let Some(ready) = self.with_state(&mut ready) {
                return ready;
            }
            changed.changed().await.expect("the sender lives as long as this borrow");
        }
    }

    /// Waits until the consumer is closed or dropped.
    pub(super) async fn closing(&self) {
        self.until(|state| state.closing.then_some(())).await;
    }
}

/// Marks the caller as waiting for records, from the creation of this guard until its drop.
pub(super) struct PollInProgressGuard(Arc<SharedMemberState>);

impl PollInProgressGuard {
    pub(super) fn begin(shared: Arc<SharedMemberState>) -> PollInProgressGuard {
        shared.is_polling.store(true, Ordering::Relaxed);
        PollInProgressGuard(shared)
    }
}

impl Drop for PollInProgressGuard {
    fn drop(&mut self) {
        self.0.polls.fetch_add(1, Ordering::Relaxed);
        self.0.is_polling.store(false, Ordering::Relaxed);
    }
}
