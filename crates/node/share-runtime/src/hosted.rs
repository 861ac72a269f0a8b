//! One share partition on its leader: the state machine of crate `share`, with its log, its share coordinator and the
//! requests that wait for it.
//!
//! Everything happens in [`HostedSharePartition::update`], under one lock, and the thread that has made a change starts
//! the tasks that follow from it:
//!
//! - `acquisition` reads batch headers and acquires records for a fetch.
//! - `deliveries` finds out whether rejected records were damaged.
//! - `state_reads` loads the stored state, and reads it again to notice that the group's offsets were reset.
//! - `lost_records` corrects a stored state after the log has lost its tail.
//! - `state_writes` applies acknowledgements, and stores all changes.
//! - `giving_up` has dead letters written, and reports jobs that get none.
//! - `reports` returns the figures for metrics.

mod acquisition;
mod deliveries;
mod giving_up;
mod lost_records;
mod reports;
mod state;
mod state_reads;
mod state_writes;

use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use coordinator::share_state::SharePartitionKey;
use metadata::Image;
use parking_lot::Mutex;
use record::{LeaderEpoch, Offset};
use replica_runtime::partition::{LeadershipTenure, OffsetWaiterId, Partition, ReadUpperBound};
use share::{GroupSettings, SharePartition};
use storage::LogPosition;
use tokio::sync::OwnedSemaphorePermit;
use wire::{ErrorCode, KafkaError};

use crate::context::QueuesContext;
use crate::waiting::{Fetcher, LogStartListener, WaitingFetchers, lock};
pub use acquisition::{AcquiredRecords, ColdListing, PartitionAttempt, PartitionLimits};
pub use reports::{SharePartitionReport, report};
use state::{HostedState, KeptLocks};
pub use state_writes::PendingAcknowledgements;

/// The longest sleep of a timer. A later deadline takes several.
const SLEEP_MAX: Duration = Duration::from_secs(3600);

/// A share partition whose partition this node leads.
pub struct HostedSharePartition {
    pub key: SharePartitionKey,
    topic_name: Arc<str>,
    partition: Arc<Partition>,
    tenure: LeadershipTenure,
    /// The leader epoch in all calls to the share coordinator. While the tenure lasts, nobody stores a higher one.
    leader_epoch: LeaderEpoch,
    context: Arc<QueuesContext>,
    waiting: Arc<WaitingFetchers>,
    state: Mutex<HostedState>,
}

impl HostedSharePartition {
    /// Creates a share partition that is not loaded yet. It holds `load_permit` until its first load has ended.
    pub fn new(
        key: SharePartitionKey,
        topic_name: &Arc<str>,
        partition: &Arc<Partition>,
        context: &Arc<QueuesContext>,
        load_permit: OwnedSemaphorePermit,
    ) -> Arc<HostedSharePartition> {
        Arc::new(HostedSharePartition {
            key,
            topic_name: Arc::clone(topic_name),
            partition: Arc::clone(partition),
            // Before the epoch: if the leader changes in between, the tenure is outdated, which closes this value.
            tenure: partition.tenure(),
            leader_epoch: partition.leader_epoch(),
            context: Arc::clone(context),
            waiting: Arc::default(),
            state: Mutex::new(HostedState { load_permit: Some(load_permit), ..HostedState::default() }),
        })
    }

    /// Adds a fetcher, which gets records once the stored state was read. Returns `false` if the share partition is
    /// closed.
    pub fn attach(self: &Arc<Self>, fetcher: &Arc<Fetcher>) -> bool {
        self.update(|state| {
            if state.closed.is_none() {
                state.fetcher_count += 1;
                state.unadmitted.push(Arc::downgrade(fetcher));
            }
            state.closed.is_none()
        })
    }

    /// Removes a fetcher that was attached. A loaded share partition stays, for its locks and its metrics.
    pub fn detach(self: &Arc<Self>, fetcher: &Arc<Fetcher>) {
        self.waiting.remove(fetcher);
        self.update(|state| {
            state.fetcher_count -= 1;
            state.unadmitted.retain(|other| other.as_ptr() != Arc::as_ptr(fetcher));
            self.close_if_unused(state);
            self.call_fetcher(state);
        });
    }

    /// Calls another fetcher in place of one that didn't use its call.
    pub fn pass_call_on(self: &Arc<Self>) {
        self.update(|state| self.call_fetcher(state));
    }

    /// Releases the records that `member` holds.
    pub fn release_all(self: &Arc<Self>, member: &str) {
        let now = self.context.clock.monotonic();
        self.update(|state| {
            if let Some(records) = &mut state.records {
                records.release_all(member, now);
            }
            if let Some(kept) = &mut state.kept_locks {
                kept.locks.release_all(member, now);
            }
            self.call_fetcher(state);
        });
    }

    /// Applies the settings that the group has in `image`.
    pub fn follow(self: &Arc<Self>, image: &Image) {
        let settings = GroupSettings::of(&self.key.group, image, &self.context.settings);
        self.change_records(|records| records.change_settings(settings, self.context.clock.monotonic()));
    }

    /// Reads the stored state again if nothing else would show that the group was reset or deleted.
    pub fn check_if_idle(self: &Arc<Self>) {
        self.update(|state| state.wants_read |= state.is_idle(self.context.clock.monotonic()));
    }

    /// Returns whether the share partition serves nobody any more.
    pub fn is_closed(self: &Arc<Self>) -> bool {
        self.update(|state| state.closed.is_some())
    }

    /// Returns whether the share partition is closed, and has no locks for a successor.
    pub fn is_obsolete(self: &Arc<Self>) -> bool {
        let now = self.context.clock.monotonic();
        self.update(|state| {
            state.closed.is_some() && state.kept_locks.as_ref().is_none_or(|kept| kept.locks.end() <= now)
        })
    }

    /// Takes over the locks of the closed share partition whose log has moved to another log directory.
    pub fn succeed(self: &Arc<Self>, earlier: &HostedSharePartition) {
        let kept = lock(&earlier.state).kept_locks.take();
        lock(&self.state).kept_locks = kept.filter(|kept| kept.leader_epoch == self.leader_epoch);
    }

    /// Drops the state without a further write.
    pub fn close(self: &Arc<Self>) {
        self.update(|state| self.close_with(state, ErrorCode::NOT_LEADER_OR_FOLLOWER.into()));
    }

    /// Returns whether another leader, or a copy of the log in another log directory, may have served the group.
    fn is_outdated(&self) -> bool {
        !self.partition.is_served() || self.partition.tenure() != self.tenure
    }

    /// Calls `change` with the state, and starts the work that is due afterwards.
    fn update<T>(self: &Arc<Self>, change: impl FnOnce(&mut HostedState) -> T) -> T {
        let mut state = lock(&self.state);
        if self.is_outdated() {
            self.close_with(&mut state, ErrorCode::NOT_LEADER_OR_FOLLOWER.into());
        }
        let result = change(&mut state);
        if state.closed.is_none() {
            self.report_dropped(&mut state);
            self.start_due_work(&mut state);
        }
        result
    }

    /// Calls `change` with the records if they are loaded, and then a fetcher if there are some for it.
    fn change_records(self: &Arc<Self>, change: impl FnOnce(&mut SharePartition)) {
        self.update(|state| {
            if let Some(records) = &mut state.records {
                change(records);
            }
            self.call_fetcher(state);
        });
    }

    fn start_due_work(self: &Arc<Self>, state: &mut HostedState) {
        let background = self.context.background.runtime();
        let begins = |is_due: bool, is_running: &mut bool| is_due && !std::mem::replace(is_running, true);
        if begins(state.wants_read || !state.unadmitted.is_empty(), &mut state.running.read) {
            background.spawn(Arc::clone(self).read_state());
        }
        let Some(records) = &state.records else { return };
        state.deliveries.forget_ended(records);
        if begins(records.is_write_due(), &mut state.running.submission) {
            self.context.spawn_write(Arc::clone(self).write_state());
        }
        if begins(records.has_given_up(), &mut state.running.dead_letters) {
            background.spawn(Arc::clone(self).write_dead_letters());
        }
        // A timer that is due earlier stays. Each lock ends later than the one before, so most start none.
        if let Some(deadline) = records.next_deadline()
            && state.timer.as_ref().is_none_or(|(due, _)| deadline < *due)
        {
            let timer = background.spawn(Arc::clone(self).pass_time_at(deadline)).abort_handle();
            state.timer.replace((deadline, timer)).inspect(|(_, later)| later.abort());
        }
    }

    async fn pass_time_at(self: Arc<Self>, deadline: Duration) {
        tokio::time::sleep(deadline.saturating_sub(self.context.clock.monotonic()).min(SLEEP_MAX)).await;
        self.update(|state| {
            state.timer.take_if(|(due, _)| *due == deadline);
            if let Some(records) = &mut state.records {
                records.pass_time(self.context.clock.monotonic());
            }
            self.call_fetcher(state);
        });
    }

    /// Calls one waiting fetcher if it would get records now. If it lacks only records in the log, has the log call it.
    fn call_fetcher(&self, state: &mut HostedState) {
        let Some(records) = &mut state.records else { return };
        if records.next_offset().is_none() && self.waiting.begin_watching_start() {
            // Retention may free records at the limit of locks. No append passes this offset.
            state.start_watch =
                self.watch(Offset(i64::MAX), Arc::new(LogStartListener(Arc::clone(&self.waiting))).into());
            records.follow_log_start(self.partition.log_start_offset());
        }
        let Some(next) = records.next_offset() else { return };
        let mut end = self.read_end(records).offset;
        if next >= end && self.waiting.begin_watching() {
            state.log_watch = self.watch(end, Arc::clone(&self.waiting).into());
            end = self.read_end(records).offset;
        }
        if next < end {
            self.waiting.call_next();
        }
    }

    /// Has the log wake `listener` once, when its high watermark passes `beyond` or its start moves.
    fn watch(&self, beyond: Offset, listener: Waker) -> Option<OffsetWaiterId> {
        self.partition.waiters(ReadUpperBound::HighWatermark).map(|waiters| waiters.register_listener(beyond, listener))
    }

    /// Returns the position up to which the group reads the log.
    fn read_end(&self, records: &SharePartition) -> LogPosition {
        match records.settings().reads_committed {
            true => self.partition.last_stable(),
            false => self.partition.high_watermark(),
        }
    }

    /// Closes a share partition that has neither a state nor a fetcher, so that invented groups leave nothing behind.
    fn close_if_unused(&self, state: &mut HostedState) {
        if state.fetcher_count == 0 && state.records.is_none() {
            self.close_with(state, ErrorCode::NOT_LEADER_OR_FOLLOWER.into());
        }
    }

    /// Drops the state, and wakes all requests that wait. They fail with `error`, unless it was closed before.
    fn close_with(&self, state: &mut HostedState, error: KafkaError) {
        if state.closed.is_some() {
            return;
        }
        state.closed = Some(error);
        if let Some(records) = state.records.as_ref().filter(|_| self.partition.is_retired()) {
            let (state_epoch, leader_epoch) = (state.state_epoch, self.partition.leader_epoch());
            let deliveries = std::mem::take(&mut state.deliveries);
            state.kept_locks = Some(KeptLocks { locks: records.locks(), deliveries, state_epoch, leader_epoch });
        }
        state.drop_records();
        state.timer.take().inspect(|(_, timer)| timer.abort());
        if let Some(waiters) = self.partition.waiters(ReadUpperBound::HighWatermark) {
            state.log_watch.into_iter().chain(state.start_watch).for_each(|watch| waiters.withdraw(watch));
        }
        state.unadmitted.drain(..).filter_map(|fetcher| fetcher.upgrade()).for_each(|fetcher| fetcher.admit());
        while self.waiting.call_next() {}
    }
}
