//! One shard: a partition of `__consumer_offsets` with its groups, or one of `__transaction_state` with its
//! transactions.
//!
//! The state is ahead of the log only during a step, while the shard is locked. When the records of a step cannot be
//! appended, the state is dropped, every request that waits fails with NOT_COORDINATOR, and the shard is loaded from
//! its log again.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use coordinator::transactions::ProducerIdentity;
use coordinator::{
    CoordinatorStateMachine, CoordinatorStep, JoinOrSyncRequestId, LostRecords, Now, Shard, StateMachineStep,
    StoredRecord as _,
};
use host::{Clock, Pool};
use record::{BrokerId, Compression, PartitionIndex, Timestamp, TopicId, Uuid};
use replica_runtime::error_codes::{end_transaction_failure, sequence_failure};
use replica_runtime::partition::{AckCondition, Partition};
use replica_runtime::view::View;
use storage::TransactionEnd;
use wire::ErrorCode;

use super::append::{self, CoordinatorAppendError};
use super::deferred_response::{ResponseSlot, ShardCommitPoint};
use super::durability_wait::ShardCommitStatus;
use super::local_logs::HostedLogs;
use super::log_replay::{self, ReplayedShardLogEntry, ShardLoadError};
use super::timers::ShardTimers;

/// The time after which a shard is loaded again when a load or a write has failed, or a step has panicked. Each further
/// failure doubles the time, up to [`RELOAD_DELAY_MAX`]; a successful write resets it.
const RELOAD_DELAY: Duration = Duration::from_secs(1);
const RELOAD_DELAY_MAX: Duration = Duration::from_secs(60);
/// The interval at which a shard checks whether its log takes records again, after a full disk for example.
const WRITABLE_CHECK: Duration = Duration::from_secs(1);

/// The parts of the node that all shards of a topic share.
pub struct ShardContext<S: CoordinatorStateMachine> {
    /// The latest view of the cluster. Each step uses the view that is current when it begins.
    pub published: Arc<ArcSwap<View>>,
    /// The id of this node.
    pub broker: BrokerId,
    /// The clock for the timestamps of records and for timers.
    pub clock: Clock,
    /// The threads that load shards. Weak, because the last shard may be dropped on one of them, and a pool cannot wait
    /// for its own thread.
    pub pool: Weak<Pool>,
    /// The timers of all shards, such as those for the sessions of group members.
    pub timers: Arc<ShardTimers<HostedShard<S>>>,
    /// The part of the node that is notified of each change.
    pub observer: Box<dyn ShardObserver<S>>,
    /// The settings of the coordinator that apply now, including changes at run time.
    pub settings: ArcSwap<S::Settings>,
    /// The compression of the topic's batches (`offsets.topic.compression.codec` for groups).
    pub codec: Compression,
    /// The longest wait until the records of a commit are safe (`offsets.commit.timeout.ms`).
    pub commit_timeout: Duration,
}

/// The part of the node that is told what happens in shards, while the shard is locked.
pub trait ShardObserver<S: CoordinatorStateMachine>: Send + Sync {
    /// The shard of this partition has appended records.
    fn appended(&self, partition: PartitionIndex, records: &[S::Record]);

    /// The shard of this partition was loaded from its log.
    fn loaded(&self, partition: PartitionIndex);

    /// A step has found that a group had read records which their partition has lost.
    fn noticed_loss(&self, _lost: &LostRecords, _now: Now) {}
}

/// The place of a response that a later step gives. The waiting request and the shard share it.
pub(super) type SharedSlot<S> = Arc<ResponseSlot<<S as CoordinatorStateMachine>::Response>>;

/// The name and id of a deleted topic.
pub type DeletedTopic = (Arc<str>, TopicId);

/// A partition of an internal topic that this node leads: the log, the state that it stores, and the requests that wait
/// for a later step.
pub struct HostedShard<S: CoordinatorStateMachine = Shard> {
    partition: Arc<Partition>,
    context: Arc<ShardContext<S>>,
    /// The id of the shard among the owners of `context.timers`.
    timers_id: u64,
    inner: Mutex<LockedShard<S>>,
}

struct LockedShard<S: CoordinatorStateMachine> {
    state: ShardState<S>,
    /// The number of times that the shard has begun to load. Only the result of the latest load counts.
    load: u64,
    /// The earliest time at which a failed shard loads its log again, on the monotonic clock.
    reload_at: Duration,
    /// The time between the next failure and the load that follows it.
    reload_delay: Duration,
    next_ticket: u64,
    /// The earliest time of the next warning about a group that is too large, on the monotonic clock.
    next_size_warning: Duration,
    /// The time of the shard's earliest timer, on the monotonic clock; `None` when no timer is set.
    timer_at: Option<Duration>,
    /// The deleted topics whose committed offsets the shard still has to remove, because it was not in service or its
    /// log took no records when the topics were deleted.
    deleted: Vec<DeletedTopic>,
}

enum ShardState<S: CoordinatorStateMachine> {
    /// A thread is replaying the log. Requests fail with COORDINATOR_LOAD_IN_PROGRESS.
    Loading,
    /// The state is loaded, and the shard serves requests.
    Active(Box<ActiveShard<S>>),
    /// The state was dropped after an error. It is loaded again when the shard's timer expires.
    Failed,
    /// The shard is out of service permanently: its topic was deleted, another broker leads its partition, or the node
    /// is stopping.
    Unloaded,
}

struct ActiveShard<S: CoordinatorStateMachine> {
    shard: S,
    /// The requests whose response a later step produces. JoinGroup waits during a rebalance, for example.
    waiting: HashMap<JoinOrSyncRequestId, SharedSlot<S>>,
    /// The state that the shard's partition must reach before a response that depends on the present state may be sent.
    committed_at: AckCondition,
}

impl<S: CoordinatorStateMachine> HostedShard<S> {
    /// Creates the shard of `partition`, and begins to load it.
    pub fn open(partition: Arc<Partition>, context: Arc<ShardContext<S>>) -> Arc<HostedShard<S>> {
        let shard = Arc::new_cyclic(|this: &Weak<HostedShard<S>>| {
            let inner = LockedShard {
                // The only state from which `begin_load` starts.
                state: ShardState::Failed,
                load: 0,
                reload_at: Duration::ZERO,
                reload_delay: RELOAD_DELAY,
                next_ticket: 0,
                next_size_warning: Duration::ZERO,
                timer_at: None,
                deleted: Vec::new(),
            };
            HostedShard { timers_id: context.timers.register(this), partition, context, inner: Mutex::new(inner) }
        });
        shard.begin_load();
        shard
    }

    /// Returns the partition that holds the shard's log.
    pub fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    /// Checks whether the shard's log takes records now.
    ///
    /// # Errors
    /// NOT_COORDINATOR after an I/O error in the log directory; COORDINATOR_NOT_AVAILABLE while the disk is full or too
    /// few replicas are in sync.
    pub fn check_writable(&self) -> Result<(), ErrorCode> {
        let dir = self.partition.dir();
        if dir.failed() {
            return Err(ErrorCode::NOT_COORDINATOR);
        }
        let in_sync = self.partition.check_in_sync();
        let is_writable = !dir.is_full() && in_sync.is_ok();
        is_writable.then_some(()).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)
    }

    /// Takes a step: runs `work` on the state, and appends the records that `work` writes. Returns the value of `work`,
    /// and the records that must be committed before a client may see the value; `None` when they are committed
    /// already.
    ///
    /// # Errors
    /// The error code for the client, when the shard is not in service or the log refused the records.
    pub(super) fn step<T>(
        &self,
        fresh_id: Uuid,
        work: impl FnOnce(&mut S, &mut StateMachineStep<'_, S>) -> T,
    ) -> Result<(T, Option<ShardCommitPoint>), ErrorCode> {
        self.step_locked(&mut self.lock(), fresh_id, work)
    }

    /// Takes a step within the transaction of `producer`, like [`HostedShard::step`].
    ///
    /// # Errors
    /// The error code for the client, also when the transaction has ended since it was verified.
    pub(super) fn step_in_transaction<T>(
        &self,
        producer: ProducerIdentity,
        work: impl FnOnce(&mut S, &mut StateMachineStep<'_, S>) -> T,
    ) -> Result<(T, Option<ShardCommitPoint>), ErrorCode> {
        let mut inner = self.lock();
        inner.active()?;
        // Under the lock, which the end of a transaction takes as well.
        let checked = self.partition.check_verified(producer.id, producer.epoch);
        checked.map_err(|error| sequence_failure(&error).code)?;
        self.step_locked(&mut inner, Uuid::ZERO, work)
    }

    /// Takes a step for a request that may have to wait for its response, such as JoinGroup. This step or a later one
    /// stores the response in the returned slot, and the ticket identifies the request. The errors are those of
    /// [`HostedShard::step`].
    pub(super) fn deferred_step(
        &self,
        fresh_id: Uuid,
        work: impl FnOnce(&mut S, &mut StateMachineStep<'_, S>, JoinOrSyncRequestId),
    ) -> Result<(JoinOrSyncRequestId, SharedSlot<S>), ErrorCode> {
        let mut inner = self.lock();
        let ticket = JoinOrSyncRequestId(inner.next_ticket);
        inner.next_ticket += 1;
        let slot = SharedSlot::<S>::default();
        // Inserted before the step, which may produce the response at once.
        inner.active()?.waiting.insert(ticket, Arc::clone(&slot));
        self.step_locked(&mut inner, fresh_id, |shard, step| work(shard, step, ticket))?;
        Ok((ticket, slot))
    }

    /// Calls `read` with the state of the shard. Returns the value of `read`, and the records that it
    /// depends on unless they are committed.
    ///
    /// # Errors
    /// The error code for the client, when the shard is not in service.
    pub(super) fn read_state<T>(&self, read: impl FnOnce(&S) -> T) -> Result<(T, Option<ShardCommitPoint>), ErrorCode> {
        let mut inner = self.lock();
        let value = read(&inner.active()?.shard);
        // A read waits too: the state has changes that another leader could lose.
        let commit = self.uncommitted(&mut inner)?;
        Ok((value, commit))
    }

    fn step_locked<T>(
        &self,
        inner: &mut LockedShard<S>,
        fresh_id: Uuid,
        work: impl FnOnce(&mut S, &mut StateMachineStep<'_, S>) -> T,
    ) -> Result<(T, Option<ShardCommitPoint>), ErrorCode> {
        let active = inner.active()?;
        // Loaded under the lock, so that steps never see older metadata than the last change that the shard was
        // notified of.
        let view = self.context.published.load();
        let logs = HostedLogs { view: &view, broker: self.context.broker };
        let mut step = CoordinatorStep::new(self.now(), view.image(), fresh_id);
        step.logs = Some(&logs);
        step.is_clock_in_doubt = self.context.clock.doubt().is_some();
        let value = work(&mut active.shard, &mut step);
        step.losses().iter().for_each(|lost| self.context.observer.noticed_loss(lost, step.now));
        if let Some(group) = step.oversized_group() {
            self.warn_of_size(inner, group, step.now);
        }
        let commit = self.take_effects(inner, step)?;
        Ok((value, commit))
    }

    /// Logs that `group` is too large to store, at most once a minute, because its members try again and again.
    fn warn_of_size(&self, inner: &mut LockedShard<S>, group: &str, now: Now) {
        if now.monotonic >= inner.next_size_warning {
            inner.next_size_warning = now.monotonic + Duration::from_secs(60);
            let rules = self.partition.rules(now.wall);
            tracing::warn!(
                ?group,
                bytes_max = rules.max_message_bytes.min(rules.max_segment_bytes),
                "the group is too large to store, so its members get UNKNOWN_SERVER_ERROR; raise max.message.bytes of \
                 the topic __consumer_offsets"
            );
        }
    }

    /// Appends the records of a step, then hands its responses to the requests that wait for them. Returns the records
    /// that must be committed before a client may learn of the step; `None` when all are.
    fn take_effects(
        &self,
        inner: &mut LockedShard<S>,
        step: StateMachineStep<'_, S>,
    ) -> Result<Option<ShardCommitPoint>, ErrorCode> {
        let (now, transaction) = (step.now, step.transaction());
        let (records, responses) = step.into_effects();
        if !records.is_empty() {
            // Under the lock of the shard, so that the log has the steps in the order in which they changed the state.
            let appended = append::append(&self.partition, &records, self.context.codec, transaction, now.wall);
            if let Err(error) = appended.map(|committed_at| inner.appended(committed_at)) {
                // The step has changed the state already and can't be undone. Only the log is right now.
                return Err(self.drop_state(inner, &error));
            }
            self.context.observer.appended(self.partition.index(), &records);
        }
        // Also without records of its own, a step has seen those of earlier steps.
        let commit = self.uncommitted(inner)?;
        let ShardState::Active(active) = &mut inner.state else { return Err(ErrorCode::NOT_COORDINATOR) };
        for (ticket, response) in responses {
            // A request whose connection was closed has no slot any more.
            if let Some(slot) = active.waiting.remove(&ticket) {
                slot.fill(Ok((response, commit)));
            }
        }
        self.update_timer(inner);
        Ok(commit)
    }

    /// Returns the records that must be committed before a response that depends on the present state may be sent;
    /// `None` when all are committed.
    fn uncommitted(&self, inner: &mut LockedShard<S>) -> Result<Option<ShardCommitPoint>, ErrorCode> {
        let ShardState::Active(active) = &inner.state else { return Err(ErrorCode::NOT_COORDINATOR) };
        let point = ShardCommitPoint { load: inner.load, reached_at: active.committed_at };
        match self.partition.acknowledgement(&point.reached_at) {
            Some(Ok(())) => Ok(None),
            None => Ok(Some(point)),
            // The state has changes whose records will never be committed.
            Some(Err(error)) => Err(self.drop_state(inner, &error.into())),
        }
    }

    /// Writes the end of a producer's transaction, which has records in the shard's log, and lets these count or drops
    /// them. Returns the state that the partition must reach before the marker is safe.
    ///
    /// # Errors
    /// The error code for the coordinator of the transaction.
    pub fn end_transaction(&self, end: &TransactionEnd) -> Result<AckCondition, ErrorCode> {
        // Held for the marker and its replay, so that no step comes between them and a load gets the same order.
        let mut inner = self.lock();
        let now = self.now().wall;
        let active = inner.active()?;
        let point = self.partition.end_transaction(end, now).map_err(|error| end_transaction_failure(&error))?;
        active.shard.replay_end(end.producer_id, end.marker.result);
        inner.appended(point);
        self.update_timer(&mut inner);
        Ok(point)
    }

    /// Removes the slot for the response to the request with this ticket, because the connection no longer waits for
    /// the response.
    pub(super) fn withdraw(&self, ticket: JoinOrSyncRequestId) {
        // The holder of the lock may wait for a disk, and the caller is an event loop. A slot that stays goes when its
        // response is due.
        if let Ok(mut inner) = self.inner.try_lock()
            && let ShardState::Active(active) = &mut inner.state
        {
            active.waiting.remove(&ticket);
        }
    }

    /// Makes the shard use the settings that apply now.
    pub fn configure(&self) {
        if let ShardState::Active(active) = &mut self.lock().state {
            active.shard.configure(self.context.settings.load_full());
        }
    }

    /// Removes the committed offsets of deleted topics, now or as soon as the shard's log takes records. The published
    /// view must lack these topics already.
    pub fn topics_deleted(&self, topics: &[DeletedTopic]) {
        let mut inner = self.lock();
        match inner.state {
            // The removal writes records, and a failed append would drop the state of the whole shard.
            ShardState::Active(_) if self.check_writable().is_err() => {
                inner.deleted.extend_from_slice(topics);
                self.check_writable_later(&mut inner);
            }
            ShardState::Active(_) => {
                let removed =
                    self.step_locked(&mut inner, Uuid::ZERO, |shard, step| shard.topics_deleted(step, topics));
                // When the log refuses the records, the shard is loaded again, and removes the offsets then.
                if removed.is_err() {
                    inner.deleted.extend_from_slice(topics);
                }
            }
            ShardState::Loading | ShardState::Failed => inner.deleted.extend_from_slice(topics),
            ShardState::Unloaded => {}
        }
    }

    /// Runs `work` on the state of the shard, or does nothing if the shard is not in service. `work` must write no
    /// records.
    pub fn if_active(&self, work: impl FnOnce(&mut S)) {
        if let ShardState::Active(active) = &mut self.lock().state {
            work(&mut active.shard);
        }
    }

    /// Returns whether the shard is locked while its disk is slow, so that a caller may have to wait long.
    pub fn is_stalled(&self) -> bool {
        self.partition.dir().is_slow() && matches!(self.inner.try_lock(), Err(TryLockError::WouldBlock))
    }

    /// Runs `count` on the state like [`HostedShard::if_active`], for the metrics. Skips a shard that is locked while
    /// its disk is slow: the metrics and the health check must not wait for that write.
    pub fn count_unless_stalled(&self, count: impl FnOnce(&mut S)) {
        if !self.is_stalled() {
            self.if_active(count);
        }
    }

    /// Runs `work` on the shard. When `work` panics, only this shard loses its state: its waiting requests fail at
    /// once, and the calling thread continues to other shards.
    pub fn contain_panic(self: &Arc<Self>, work: impl FnOnce(&Arc<HostedShard<S>>)) {
        if catch_unwind(AssertUnwindSafe(|| work(self))).is_err() {
            // Locking a poisoned shard drops its state.
            drop(self.lock());
        }
    }

    /// Does the work that is due when the shard's timer expires: lets members, offsets and transactions expire, or
    /// loads a failed shard again.
    pub fn timer_expired(self: &Arc<Self>) {
        let mut inner = self.lock();
        // Cleared first: `set_timer` sets no timer that is later than this one.
        inner.timer_at = None;
        match inner.state {
            // Expiry writes records, and a failed append would drop the state.
            ShardState::Active(_) if self.check_writable().is_err() => {
                self.check_writable_later(&mut inner);
            }
            ShardState::Active(_) => {
                let deleted = std::mem::take(&mut inner.deleted);
                let done = self.step_locked(&mut inner, Uuid::ZERO, |shard, step| {
                    if !deleted.is_empty() {
                        shard.topics_deleted(step, &deleted);
                    }
                    shard.tick(step);
                });
                // When the log refuses the records, the shard is loaded again, and does this work then.
                if done.is_err() {
                    inner.deleted = deleted;
                }
            }
            ShardState::Failed => {
                // `begin_load` takes the lock, and checks the state again.
                drop(inner);
                self.begin_load();
            }
            ShardState::Loading | ShardState::Unloaded => {}
        }
    }

    /// Takes the shard out of service permanently, because its topic is deleted, another broker leads its partition, or
    /// the node is stopping. Every request that waits fails with NOT_COORDINATOR, and its client looks for the new
    /// coordinator.
    pub fn unload(&self) {
        let mut inner = self.lock();
        inner.replace_state(ShardState::Unloaded);
        self.context.timers.remove(self.timers_id);
    }

    fn begin_load(self: &Arc<Self>) {
        let mut inner = self.lock();
        let ShardState::Failed = inner.state else { return };
        inner.state = ShardState::Loading;
        inner.load += 1;
        let load = ShardLoadInProgress { shard: Arc::clone(self), number: inner.load };
        // The load takes the lock itself, and may run on this thread.
        drop(inner);
        // An empty log is loaded on this thread, in no time. So the request that had the topic created finds its
        // coordinator.
        let is_empty = self.partition.log_start_offset() >= self.partition.reader().end().offset;
        match self.context.pool.upgrade().filter(|_| !is_empty) {
            Some(pool) => pool.run(Box::new(move || load.run())),
            None => load.run(),
        }
    }

    /// Returns whether the load with this number is still under way, not cancelled or replaced by a later one.
    fn is_loading(&self, load: u64) -> bool {
        let inner = self.lock();
        inner.load == load && matches!(inner.state, ShardState::Loading)
    }

    /// Reads the state from the log, for the load with the number `load`. Stops with an error when that load was
    /// cancelled. Blocks.
    fn replay(&self, load: u64) -> Result<S, ShardLoadError> {
        let mut shard = S::create(self.context.settings.load_full());
        let mut skipped = 0_u64;
        let is_wanted = || self.is_loading(load);
        log_replay::read_all(&self.partition, is_wanted, |read| match read {
            ReplayedShardLogEntry::Record { key, record, producer } => match S::Record::decode(key, record.value) {
                Ok(Some(decoded)) => match producer {
                    // The records of a transaction take effect only with its commit marker.
                    Some(producer) => shard.replay_pending(producer, &decoded),
                    None => shard.replay(&decoded),
                },
                Ok(None) => {}
                Err(error) => {
                    if skipped == 0 {
                        tracing::warn!(
                            log = self.partition.reader().log_name(),
                            offset = record.offset.0,
                            %error,
                            "a log of the broker itself has a record that this version cannot read; this record and \
                             others like it are skipped"
                        );
                    }
                    skipped += 1;
                }
            },
            ReplayedShardLogEntry::End { producer, result } => shard.replay_end(producer, result),
        })?;
        Ok(shard)
    }

    /// Puts the state that a load has read in service, or schedules another load after an error.
    fn finish_load(&self, load: u64, shard: Result<S, ShardLoadError>) {
        let mut inner = self.lock();
        // The shard was unlocked during the load, and may have been unloaded since.
        if inner.load != load || !matches!(inner.state, ShardState::Loading) {
            return;
        }
        let mut shard = match shard {
            Ok(shard) => shard,
            Err(error) => {
                // A load that fails because this node has lost the partition is no error for operators.
                if self.partition.is_served() {
                    tracing::error!(
                        log = self.partition.reader().log_name(),
                        %error,
                        "the {} in a log cannot be loaded; the broker tries again",
                        S::CONTENT
                    );
                }
                return self.fail(&mut inner);
            }
        };
        // `configure` skips a shard that is loading, so the settings may have changed.
        shard.configure(self.context.settings.load_full());
        // Records that were replayed may not be committed yet. Until they are, no client learns of them.
        let committed_at = self.partition.ack_point();
        inner.state = ShardState::Active(Box::new(ActiveShard { shard, waiting: HashMap::new(), committed_at }));
        let deleted = std::mem::take(&mut inner.deleted);
        let begun = self.step_locked(&mut inner, Uuid::ZERO, |shard, step| {
            shard.loaded(step);
            if !deleted.is_empty() {
                shard.topics_deleted(step, &deleted);
            }
        });
        match begun {
            Ok(_) => self.context.observer.loaded(self.partition.index()),
            Err(_) => inner.deleted = deleted,
        }
    }

    /// Drops the state, because `error` kept its latest changes out of the log. Returns the error code for the client
    /// whose request caused the error.
    fn drop_state(&self, inner: &mut LockedShard<S>, error: &CoordinatorAppendError) -> ErrorCode {
        if self.partition.is_served() {
            tracing::error!(
                log = self.partition.reader().log_name(),
                %error,
                "changes of {} could not be written; the broker loads them again",
                S::CONTENT
            );
        }
        self.fail(inner);
        error.code()
    }

    /// Drops the state and schedules the next load from the log.
    fn fail(&self, inner: &mut LockedShard<S>) {
        inner.reload_at = self.context.clock.monotonic() + inner.reload_delay;
        inner.reload_delay = RELOAD_DELAY_MAX.min(inner.reload_delay * 2);
        inner.replace_state(ShardState::Failed);
        self.update_timer(inner);
    }

    /// Sets a timer for the next work that is due in the shard, unless an earlier timer is set.
    fn update_timer(&self, inner: &mut LockedShard<S>) {
        let due = match &inner.state {
            ShardState::Active(active) => active.shard.next_due(),
            ShardState::Failed => Some(inner.reload_at),
            ShardState::Loading | ShardState::Unloaded => None,
        };
        due.into_iter().for_each(|due| self.set_timer(inner, due));
    }

    fn check_writable_later(&self, inner: &mut LockedShard<S>) {
        let at = self.context.clock.monotonic() + WRITABLE_CHECK;
        self.set_timer(inner, at);
    }

    fn set_timer(&self, inner: &mut LockedShard<S>, due: Duration) {
        // A later time needs no timer yet: the earlier one expires first, and then sets the next.
        if inner.timer_at.is_none_or(|at| due < at) {
            inner.timer_at = Some(due);
            self.context.timers.set(self.timers_id, due);
        }
    }

    /// Returns the number of times that the shard began to load its log.
    #[cfg(test)]
    pub fn loads(&self) -> u64 {
        self.lock().load
    }

    /// Returns the time at which the shard's earliest timer expires, on the monotonic clock; `None` when no timer is
    /// set.
    #[cfg(test)]
    pub fn timer_at(&self) -> Option<Duration> {
        self.lock().timer_at
    }

    fn now(&self) -> Now {
        Now { wall: Timestamp(self.context.clock.stamp_ms()), monotonic: self.context.clock.monotonic() }
    }

    fn lock(&self) -> MutexGuard<'_, LockedShard<S>> {
        self.inner.lock().unwrap_or_else(|poisoned| {
            // A panic in a step may have left the state half changed. The log is in order.
            self.inner.clear_poison();
            let mut inner = poisoned.into_inner();
            if let ShardState::Active(_) = inner.state {
                tracing::error!(
                    log = self.partition.reader().log_name(),
                    "a request to a coordinator caused a panic; the broker loads the {} of this log again",
                    S::CONTENT
                );
                self.fail(&mut inner);
            }
            inner
        })
    }
}

impl<S: CoordinatorStateMachine> LockedShard<S> {
    /// Returns the state, with the requests that wait for it.
    ///
    /// # Errors
    /// The error code for the client, when the shard is not in service.
    fn active(&mut self) -> Result<&mut ActiveShard<S>, ErrorCode> {
        match &mut self.state {
            ShardState::Active(active) => Ok(active),
            ShardState::Loading | ShardState::Failed => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
            ShardState::Unloaded => Err(ErrorCode::NOT_COORDINATOR),
        }
    }

    fn appended(&mut self, committed_at: AckCondition) {
        self.reload_delay = RELOAD_DELAY;
        if let ShardState::Active(active) = &mut self.state {
            // Earlier records are committed by then, too.
            active.committed_at = committed_at;
        }
    }

    /// Replaces the state of the shard. The requests that waited for the old state fail with NOT_COORDINATOR.
    fn replace_state(&mut self, next: ShardState<S>) {
        if let ShardState::Active(active) = std::mem::replace(&mut self.state, next) {
            active.waiting.into_values().for_each(|slot| slot.fill(Err(ErrorCode::NOT_COORDINATOR)));
        }
    }
}

impl<S: CoordinatorStateMachine> ShardCommitStatus for HostedShard<S> {
    fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    fn commit_timeout(&self) -> Duration {
        self.context.commit_timeout
    }

    fn commitment(&self, point: &ShardCommitPoint) -> Option<Result<(), ErrorCode>> {
        let committed = self.partition.acknowledgement(&point.reached_at)?;
        Some(committed.map_err(|error| {
            let mut inner = self.lock();
            // A failure of records from an earlier load must not drop the state of the present one.
            match inner.load == point.load && matches!(inner.state, ShardState::Active(_)) {
                true => self.drop_state(&mut inner, &error.into()),
                false => ErrorCode::NOT_COORDINATOR,
            }
        }))
    }
}

/// A load of a shard that is under way. When it ends with a panic, the shard counts as failed and is loaded again
/// later.
struct ShardLoadInProgress<S: CoordinatorStateMachine> {
    shard: Arc<HostedShard<S>>,
    number: u64,
}

impl<S: CoordinatorStateMachine> ShardLoadInProgress<S> {
    fn run(self) {
        let shard = self.shard.replay(self.number);
        self.shard.finish_load(self.number, shard);
    }
}

impl<S: CoordinatorStateMachine> Drop for ShardLoadInProgress<S> {
    fn drop(&mut self) {
        let mut inner = self.shard.lock();
        // `finish_load` always leaves this state, so the load has not got there.
        if inner.load == self.number && matches!(inner.state, ShardState::Loading) {
            tracing::error!(
                log = self.shard.partition.reader().log_name(),
                "loading the {} in a log caused a panic; the broker tries again",
                S::CONTENT
            );
            self.shard.fail(&mut inner);
        }
    }
}
