//! The state that a share consumer's caller and tasks share, with the means to wake each other.

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::config::ShareConfig;
use super::record::{Acknowledgement, ShareRecord};
use super::state::ShareState;
use crate::coordinator::{CoordinatorClient, random_member_id};
use crate::{Client, GroupError};

/// The [`ShareState`] of a consumer. Each `Notify` has one waiter, for which it keeps a wake-up that comes early.
pub(super) struct SharedShareState {
    pub(super) config: ShareConfig,
    pub(super) coordinator: CoordinatorClient,
    pub(super) member_id: String,
    state: Mutex<ShareState>,
    /// Wakes the caller, which waits for records or for the results of acknowledgements.
    pub(super) caller: Notify,
    /// Wakes the task that sends the requests of the share sessions.
    pub(super) sessions: Notify,
    /// Wakes the task that sends heartbeats.
    pub(super) member: Notify,
}

impl SharedShareState {
    pub(super) fn new(client: Client, config: ShareConfig) -> SharedShareState {
        SharedShareState {
            member_id: random_member_id(client.rng()),
            state: Mutex::new(ShareState::new(&config, client.config().metadata_max_age)),
            coordinator: CoordinatorClient::of_group(client, config.group_id.clone()),
            config,
            caller: Notify::new(),
            sessions: Notify::new(),
            member: Notify::new(),
        }
    }

    pub(super) fn client(&self) -> &Client {
        self.coordinator.client()
    }

    pub(super) fn state(&self) -> MutexGuard<'_, ShareState> {
        self.state.lock()
    }

    /// Returns the next record or error for the caller. Without one, has records fetched.
    pub(super) fn take_or_ask(&self) -> Option<Result<ShareRecord, GroupError>> {
        self.change(|state| state.take_or_ask(Instant::now()))
    }

    pub(super) fn acknowledge(&self, record: &ShareRecord, kind: Acknowledgement) -> bool {
        self.change(|state| state.acknowledge(record, kind, Instant::now()))
    }

    /// Changes the state, and wakes the session task only if it has new work, because this runs for each record.
    fn change<T>(&self, change: impl FnOnce(&mut ShareState) -> T) -> T {
        let mut state = self.state();
        let result = change(&mut state);
        if std::mem::take(&mut state.has_new_work) {
            self.sessions.notify_one();
        }
        result
    }

    pub(super) fn wake_tasks(&self) {
        self.sessions.notify_one();
        self.member.notify_one();
    }

    pub(super) fn close(&self) {
        self.state().is_closing = true;
        self.wake_tasks();
    }
}

/// Marks the caller as waiting for records, from the creation of this guard until its drop.
pub(super) struct WaitingGuard<'a>(&'a SharedShareState);

impl WaitingGuard<'_> {
    pub(super) fn begin(shared: &SharedShareState) -> WaitingGuard<'_> {
        shared.state().is_waiting = true;
        WaitingGuard(shared)
    }
}

impl Drop for WaitingGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.is_waiting = false;
        state.calls += 1;
    }
}
