//! The part of a hosted share partition that its lock covers.

use std::sync::Weak;
use std::time::Duration;

use net::wake::Wake;
use record::LeaderEpoch;
use replica_runtime::partition::OffsetWaiterId;
use share::{DeliveryTotals, Locks, SharePartition, StateVersion};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::AbortHandle;
use wire::KafkaError;

use super::deliveries::Deliveries;
use crate::waiting::Fetcher;

/// The time without a read or a write after which a share partition with sessions counts as idle.
const IDLE_AFTER: Duration = Duration::from_secs(30);

/// The state of a hosted share partition, which one lock protects.
#[derive(Default)]
pub struct HostedState {
    /// The records; `None` while they load, and once the share partition is closed.
    pub records: Option<SharePartition>,
    /// The number of times that `records` was dropped. A result that belongs to earlier records is ignored.
    pub generation: u64,
    /// The state epoch with which `records` was stored.
    pub state_epoch: i32,
    /// The totals of the records that were dropped last, which the next ones continue.
    pub earlier_totals: DeliveryTotals,
    /// The number of dropped records that the node knows of.
    pub reported_drops: i64,
    /// The error for all further requests; `None` while the share partition is open.
    pub closed: Option<KafkaError>,
    pub fetcher_count: usize,
    /// The fetchers that wait for the next read of the stored state.
    pub unadmitted: Vec<Weak<Fetcher>>,
    /// `true` if the stored state must be read even if no fetcher waits for that.
    pub wants_read: bool,
    pub load_permit: Option<OwnedSemaphorePermit>,
    pub running: RunningTasks,
    /// The latest time on the monotonic clock at which the share coordinator is known to have had this state.
    pub confirmed_at: Duration,
    /// The tasks that wait until a version is stored. The end of a read or a failure wakes them too.
    pub store_waiters: Vec<(StateVersion, Wake)>,
    /// The task that calls `SharePartition::pass_time`, and the time on the monotonic clock at which it does.
    pub timer: Option<(Duration, AbortHandle)>,
    /// The latest registration with the log, which may have fired.
    pub log_watch: Option<OffsetWaiterId>,
    /// The latest registration for a move of the log start offset, which may have fired.
    pub start_watch: Option<OffsetWaiterId>,
    /// The locks that wait for the next load, after the log has moved to another log directory.
    pub kept_locks: Option<KeptLocks>,
    pub deliveries: Deliveries,
}

/// The locks of a share partition whose log was closed, with the epochs in which they hold.
pub struct KeptLocks {
    pub locks: Locks,
    pub deliveries: Deliveries,
    pub state_epoch: i32,
    pub leader_epoch: LeaderEpoch,
}

/// The tasks of which a share partition has at most one at a time.
#[derive(Default)]
pub struct RunningTasks {
    pub read: bool,
    /// A task that hands a write to the share coordinator. That keeps writes in order; several may await their commits.
    pub submission: bool,
    pub dead_letters: bool,
}

impl HostedState {
    /// Returns the records, if they are still those of `generation`.
    pub fn records_of(&mut self, generation: u64) -> Option<&mut SharePartition> {
        self.records.as_mut().filter(|_| self.generation == generation)
    }

    /// Returns whether the share partition has no session, or only such that change nothing.
    pub fn is_idle(&self, now: Duration) -> bool {
        self.fetcher_count == 0 || now.saturating_sub(self.confirmed_at) >= IDLE_AFTER
    }

    /// Drops the records with their locks. Acknowledgements that are not stored yet fail.
    pub fn drop_records(&mut self) {
        if let Some(records) = self.records.take() {
            self.earlier_totals = records.totals;
        }
        self.generation += 1;
        self.deliveries = Deliveries::default();
        self.wake_store_waiters();
    }

    pub fn wake_store_waiters(&mut self) {
        self.store_waiters.drain(..).for_each(|(_, wake)| wake.wake());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_that_stores_nothing_does_not_hide_a_reset_for_ever() {
        let state = HostedState { fetcher_count: 1, confirmed_at: IDLE_AFTER, ..HostedState::default() };
        assert_eq!([state.is_idle(IDLE_AFTER), state.is_idle(2 * IDLE_AFTER)], [false, true]);
    }
}
