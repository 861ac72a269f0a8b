//! [`Leader`]: the state of the registry during one tenure of this node as the leader of its topic.
//!
//! The order of locks is `turn`, `gate`, `state`. A long decision holds `gate` for reading, and a replay holds it for
//! writing before it asks for `state`. So a replay never queues for `state` behind a long decision, and lookups, which
//! take only `state`, never wait for one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicI64, Ordering};
use std::time::Duration;

use api::node::RegistryFigures;
use host::Clock;
use parking_lot::Mutex;
use record::{BatchBuilder, Compression, Offset, Timestamp};
use registry::{NewId, RequestKind, Response};
use replica_runtime::error_codes::append_failure;
use replica_runtime::partition::{AckCondition, LeadershipTenure, Partition, PartitionAppendError, ReadUpperBound};
use storage::AppendError;
use tokio::sync::{Mutex as AsyncMutex, RwLock};
use tokio::time::timeout;
use wire::{ErrorCode, KafkaError};

use crate::errors::{not_leader, stopping, unavailable, unfit_change};
use crate::late_changes::SubjectChanges;
use crate::own_ids::OwnIds;
use crate::replay::ReplayedLog;
use crate::threads::Threads;
use crate::verdict::{ClientRequest, Verdict};

/// The longest wait for the replicas, and for the turn of a change. The client then looks for the leader again.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The number of times that a change is decided again because another producer has written to the topic meanwhile.
const CONFLICTS_MAX: usize = 5;
/// The value of an offset that is not known yet.
const NO_OFFSET: i64 = -1;

const DELETES_SCHEMAS: &str =
    "the cleanup.policy of the topic that stores the schemas would delete them; set it to compact";

/// The registry on the leader of its topic.
pub struct Leader {
    partition: Arc<Partition>,
    tenure: LeadershipTenure,
    threads: Threads,
    clock: Clock,
    /// The lock that a change holds from its last decision until its records are applied.
    turn: AsyncMutex<OwnIds>,
    changes: Mutex<SubjectChanges>,
    gate: Arc<RwLock<()>>,
    state: RwLock<ReplayedLog>,
    /// A copy of the end of `state`, which needs no lock.
    applied_end: AtomicI64,
    /// The end of the batch that the change with the turn has appended at `applied_end`. No client knows of the batch
    /// yet, so other requests need not wait until it is applied.
    own_end: AtomicI64,
    /// A copy of the highest id in `state`, which needs no lock.
    highest_id: AtomicI32,
    has_damage: AtomicBool,
    is_dismissed: AtomicBool,
    figures: Mutex<Option<RegistryFigures>>,
}

/// The result of an attempt to append the records of a verdict.
enum Appended {
    /// The log has the records, and the response may leave when the partition has reached the condition.
    Until(AckCondition, Response),
    /// The topic doesn't take such records.
    Unfit(Response),
    /// The log has grown since the decision, and has not got the records.
    Outdated,
}

/// A guard that resets [`Leader::own_end`] when a change ends, however it does.
struct UnannouncedBatch<'l>(&'l AtomicI64);

impl Drop for UnannouncedBatch<'_> {
    fn drop(&mut self) {
        self.0.store(NO_OFFSET, Ordering::Release);
    }
}

impl Leader {
    /// Creates the registry for the present tenure of `partition`. The first request replays the log.
    pub fn new(partition: Arc<Partition>, threads: Threads, clock: Clock) -> Leader {
        Leader {
            tenure: partition.tenure(),
            changes: Mutex::new(SubjectChanges::new(partition.reader().end().offset)),
            partition,
            threads,
            clock,
            turn: AsyncMutex::default(),
            gate: Arc::default(),
            state: RwLock::default(),
            applied_end: AtomicI64::new(NO_OFFSET),
            own_end: AtomicI64::new(NO_OFFSET),
            highest_id: AtomicI32::new(0),
            has_damage: AtomicBool::new(false),
            is_dismissed: AtomicBool::new(false),
            figures: Mutex::default(),
        }
    }

    /// Returns the partition of the registry's topic.
    pub fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    /// Returns the threads of the registry.
    pub fn threads(&self) -> &Threads {
        &self.threads
    }

    /// Returns whether this node has led the partition without a break since the state was created. Otherwise the log
    /// may have lost records that the state has seen. A repair that brings records back ends the state too.
    pub fn is_current(&self) -> bool {
        self.partition.is_served()
            && self.partition.tenure() == self.tenure
            && !self.is_dismissed.load(Ordering::Acquire)
    }

    /// Takes the state out of service, and ends a replay that is running.
    pub fn dismiss(&self) {
        self.is_dismissed.store(true, Ordering::Release);
    }

    /// Returns whether a part of the log could not be read.
    pub fn has_damage(&self) -> bool {
        self.has_damage.load(Ordering::Relaxed)
    }

    /// Returns the highest id in the records that the state has seen; 0 before the first replay.
    pub fn highest_id(&self) -> i32 {
        self.highest_id.load(Ordering::Relaxed)
    }

    /// Returns the figures for the metrics; `None` before the first replay has ended.
    pub fn figures(&self) -> Option<RegistryFigures> {
        *self.figures.lock()
    }

    /// Decides on a lookup without waiting; `None` if the state lacks committed records or is being changed.
    pub fn look_up(&self, client: &ClientRequest) -> Option<Verdict> {
        let committed = self.partition.latest_offset(ReadUpperBound::HighWatermark).ok()?;
        let state = self.has_announced(committed).then(|| self.state.try_read().ok())??;
        Some(client.decide(&state, self.read_only_because(None)))
    }

    /// Decides on a request by a state with all that any client was told before the call. `other_writer` is a reason
    /// to refuse changes.
    ///
    /// # Errors
    /// The committed records are not known in time, or the node leads no longer.
    pub async fn decide(
        self: &Arc<Self>,
        client: &Arc<ClientRequest>,
        other_writer: Option<String>,
    ) -> Result<Verdict, KafkaError> {
        self.catch_up().await?;
        if matches!(client.request.kind(), RequestKind::Lookup) {
            return Ok(client.decide(&*self.state.read().await, self.read_only_because(other_writer.as_deref())));
        }
        self.decide_on(&self.threads.checks, client, other_writer).await
    }

    /// Applies the committed records of other producers and of earlier leaders.
    ///
    /// # Errors
    /// The committed records are not known in time, or the node leads no longer.
    pub async fn catch_up(self: &Arc<Self>) -> Result<(), KafkaError> {
        match self.partition.latest_offset(ReadUpperBound::HighWatermark) {
            Ok(committed) if self.has_announced(committed) => Ok(()),
            Ok(committed) => self.apply_up_to(committed).await,
            // The previous leader may have acknowledged records above this node's high watermark.
            Err(_) => self.apply_whole_log().await,
        }
    }

    /// Stores the change of the verdict `first`, and returns its response once the records are committed and applied.
    /// Decides again if the log has grown since `first`. `reserve` stores a new id outside of the topic, and returns
    /// the highest one that was stored there before.
    ///
    /// # Errors
    /// The change was not stored in time. The code says whether it may still take effect.
    pub async fn store(
        self: &Arc<Self>,
        client: &Arc<ClientRequest>,
        first: Verdict,
        reserve: impl AsyncFn(i32) -> Result<i32, KafkaError>,
    ) -> Result<Stored, KafkaError> {
        let turn = timeout(WAIT_MAX, self.turn.lock()).await;
        let mut own_ids = turn.map_err(|_| unavailable("earlier changes of the schemas take too long"))?;
        let mut earlier = Some(first);
        for _ in 0..CONFLICTS_MAX {
            let too_few = |code| KafkaError::new(code, "too few replicas of the topic with the schemas are in sync");
            self.partition.check_in_sync().map_err(too_few)?;
            // The log may end with a change that has timed out or whose client has left, and that will be committed.
            self.apply_whole_log().await?;
            let verdict = match earlier.take() {
                Some(verdict) if verdict.based_on.0 == self.applied_end.load(Ordering::Acquire) => verdict,
                _ => self.decide_on(&self.threads.log, client, None).await?,
            };
            if verdict.records.is_empty() {
                return Ok(Stored::Nothing(verdict));
            }
            self.changes.lock().check(client)?;
            if !self.claim_id(verdict.new_id, &mut own_ids, &reserve).await? {
                continue;
            }
            client.report_demands(&verdict);
            let (leader, author) = (Arc::clone(self), Arc::clone(client));
            let appended = self.threads.log.run(move || leader.append(&author, verdict)).await;
            match appended.map_err(|_| unknown_outcome("the broker failed or is stopping"))?? {
                Appended::Until(point, response) => return self.commit(point).await.map(|()| Stored::Final(response)),
                Appended::Unfit(response) => return Ok(Stored::Final(response)),
                Appended::Outdated => {}
            }
        }
        Err(unavailable("another producer keeps writing to the topic that stores the schemas"))
    }

    /// Reserves a new id before any record names it. Returns `false` if a schema has had the id whose records the topic
    /// lacks. The state then skips all such ids.
    async fn claim_id(
        &self,
        new_id: Option<NewId>,
        own_ids: &mut OwnIds,
        reserve: &impl AsyncFn(i32) -> Result<i32, KafkaError>,
    ) -> Result<bool, KafkaError> {
        match new_id {
            Some(NewId::Next(id)) => {
                let Some(last) = own_ids.take(id, self.clock.monotonic()) else { return Ok(true) };
                let previous = reserve(last).await?;
                own_ids.reserved(previous, last);
                if previous >= id {
                    tracing::info!(up_to = previous, "the schema registry skips ids that its topic has no record of");
                    let _gate = self.gate.write().await;
                    self.state.write().await.registry.skip_ids(previous);
                    return Ok(false);
                }
            }
            Some(NewId::Imported(id)) => _ = reserve(id).await?,
            None => {}
        }
        Ok(true)
    }

    /// Returns whether the state has all records below `committed` that a client may have heard of.
    fn has_announced(&self, committed: Offset) -> bool {
        // In this order, because `own_end` is reset after `applied_end` has risen.
        self.own_end.load(Ordering::Acquire) >= committed.0 || self.applied_end.load(Ordering::Acquire) >= committed.0
    }

    fn read_only_because<'r>(&self, other_writer: Option<&'r str>) -> Option<&'r str> {
        other_writer.or(self.partition.cleanup().deletes.then_some(DELETES_SCHEMAS))
    }

    async fn decide_on(
        self: &Arc<Self>,
        queue: &net::BlockingPool,
        client: &Arc<ClientRequest>,
        other_writer: Option<String>,
    ) -> Result<Verdict, KafkaError> {
        let (leader, client, gate) = (Arc::clone(self), Arc::clone(client), Arc::clone(&self.gate).read_owned().await);
        let decided = queue.run(move || {
            let _gate = gate;
            client.decide(&leader.state.blocking_read(), leader.read_only_because(other_writer.as_deref()))
        });
        decided.await.map_err(|_| stopping())
    }

    /// Waits until all records of the log are committed, and applies them.
    async fn apply_whole_log(self: &Arc<Self>) -> Result<(), KafkaError> {
        let end = self.partition.reader().end().offset;
        match timeout(WAIT_MAX, self.partition.reached(self.partition.ack_point())).await {
            Ok(Ok(())) => self.apply_up_to(end).await,
            Ok(Err(error)) => Err(unavailable(format!("the topic that stores the schemas has failed: {error}"))),
            Err(_) => Err(unavailable("the replicas of the topic that stores the schemas lack its latest records")),
        }
    }

    /// Replays the log up to its high watermark, unless the state has reached `end`.
    async fn apply_up_to(self: &Arc<Self>, end: Offset) -> Result<(), KafkaError> {
        let is_behind = || self.applied_end.load(Ordering::Acquire) < end.0;
        if is_behind() {
            let (leader, gate) = (Arc::clone(self), Arc::clone(&self.gate).write_owned().await);
            // Another request may have replayed the log during the wait.
            if is_behind() {
                let replayed = self.threads.log.run(move || {
                    let _gate = gate;
                    leader.replay();
                });
                replayed.await.map_err(|_| stopping())?;
            }
        }
        if self.is_current() { Ok(()) } else { Err(not_leader()) }
    }

    fn replay(&self) {
        let mut state = self.state.blocking_write();
        state.read_up_to(self.partition.reader(), self.partition.high_watermark(), &|| self.is_current());
        let counts = state.registry.counts();
        let (subjects, versions, is_incomplete) = (counts.subjects, counts.versions, state.flaw().is_some());
        let figures = RegistryFigures { subjects, versions, is_incomplete };
        *self.figures.lock() = Some(figures);
        self.highest_id.store(state.registry.highest_id(), Ordering::Relaxed);
        self.has_damage.store(state.has_damage(), Ordering::Relaxed);
        if self.applied_end.swap(state.end.0, Ordering::AcqRel) == NO_OFFSET && self.is_current() {
            tracing::info!(subjects, versions, "this broker serves the schema registry");
        }
    }

    /// Appends the records of `verdict` as one batch, if the log ends where the decision has seen it end. Blocks.
    fn append(&self, client: &ClientRequest, verdict: Verdict) -> Result<Appended, KafkaError> {
        let now = Timestamp(self.clock.stamp_ms());
        let rules = self.partition.rules(now);
        let mut batch = BatchBuilder::new(rules.encoding.map_or(Compression::None, |encoding| encoding.compression));
        for record in &verdict.records {
            batch.append(now, Some(&record.key), record.value.as_deref(), &[]);
        }
        let batch = batch.build();
        let batch = match record::validate(&batch, &rules) {
            Ok(batch) => batch,
            Err(invalid) => {
                let reason = format!("The topic that stores the schemas does not take the change: {invalid}.");
                return Ok(Appended::Unfit(unfit_change(&reason)));
            }
        };
        match self.partition.append_at(batch, self.tenure, verdict.based_on, now) {
            Ok(Some(point)) => {
                // Here, because the change also takes effect if its client leaves before the commit.
                client.report_change();
                self.changes.lock().note(client, verdict.based_on);
                Ok(Appended::Until(point, verdict.response))
            }
            Ok(None) => Ok(Appended::Outdated),
            Err(error) => {
                if let PartitionAppendError::Log(AppendError::StorageFull) = error {
                    self.partition.needs_successor();
                }
                Err(append_failure(&error))
            }
        }
    }

    /// Waits until the batch that ends at `point` is committed, and applies it.
    async fn commit(self: &Arc<Self>, point: AckCondition) -> Result<(), KafkaError> {
        self.own_end.store(point.durable.0, Ordering::Release);
        let _unannounced = UnannouncedBatch(&self.own_end);
        let reached = timeout(WAIT_MAX, self.partition.reached(point)).await;
        reached.unwrap_or(Err(PartitionAppendError::TimedOut)).map_err(unknown_outcome)?;
        // The change has taken effect, even if this node leads no longer.
        let _ = self.apply_up_to(point.durable).await;
        Ok(())
    }
}

/// The end of a request that has asked for a change.
pub enum Stored {
    /// The response to a change that is committed, or that the topic doesn't take.
    Final(Response),
    /// The verdict by a newer state, which changes nothing.
    Nothing(Verdict),
}

fn unknown_outcome(reason: impl std::fmt::Display) -> KafkaError {
    KafkaError::new(ErrorCode::REQUEST_TIMED_OUT, format!("the change may or may not take effect: {reason}"))
}

#[cfg(test)]
mod tests;
