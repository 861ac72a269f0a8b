//! One partition of which this node has a replica: its log, its high watermark, and the requests that wait for either.
//!
//! The partition stays the same object while its leader changes. Only the leader takes records from producers.
//!
//! Crate `replica` decides on replication. `apply` carries out its decisions on new metadata, `follower` those on the
//! responses of a leader, and `leader` those on fetches and the ISR.
//!
//! With a single replica, the high watermark is an end of the log. With several, the partition has a `replication`
//! state, too.
//!
//! Event loops share a partition behind an `Arc`. An append holds the lock of the log (`log_lock`), never across an
//! `await`; readers take no lock. A flush syncs without that lock, on a thread of the [`FlushQueue`].
//!
//! The order of locks is: that of syncs in `flusher`, the log with the follower, the leader in `replication`.

mod ack_point;
mod acknowledgement;
mod apply;
mod changed_partitions;
mod conditional_append;
mod errors;
mod flusher;
mod follower;
mod isr_change_queue;
mod leader;
mod leadership;
mod log_bounds;
mod log_lock;
mod maintenance;
mod mirror;
mod offset_waiters;
mod published;
mod reads;
mod replication;
mod restore;
mod retirement;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod tiered_replica;
mod tiering;
mod transactions;

use std::sync::{Arc, OnceLock};

use config::topic::CleanupPolicy;
use metrics::partition_traffic::PartitionTraffic;
use record::{LeaderEpoch, Offset, PartitionIndex, ProduceRules, ProducedBatch, Timestamp, TopicId, invariant};
use replica::Leadership;
use storage::{ActiveProducer, AppendOutcomes, Log, LogDir, LogPosition, LogReader};
use wire::ErrorCode;

use crate::wake_signal::WakeSignal;
pub use ack_point::AckCondition;
pub use acknowledgement::AckWaiter;
pub use changed_partitions::{ChangedPartitions, PartitionChangeKind};
pub use errors::{DeleteRecordsError, MarkerAppendError, PartitionAppendError, RetentionError};
use flusher::Flusher;
pub use flusher::{FLUSHES_MAX, FlushHold, FlushQueue};
pub use follower::{FollowerAppendError, RemovedSegmentFiles, Truncation};
pub use isr_change_queue::IsrChangeQueue;
pub use leadership::LeadershipTenure;
use log_lock::LogLock;
pub use log_lock::OutOfServiceLog;
use maintenance::Maintenance;
pub use maintenance::{ErasureState, SalvageOrder, SalvageOutcome};
pub use offset_waiters::{OffsetWaiterId, Waiters};
pub use published::TopicSettings;
use published::{PublishedRole, PublishedSettings};
pub use reads::{DOWNLOAD_POLL, until_downloaded};
use replication::ReplicationState;
pub use restore::{RestoreError, RestoredBatches};
use tiered_replica::RemoteTier;
pub use tiered_replica::{RemoteRecords, TierWork, TieredReplica};

/// A partition of which this node has a replica, with its open log.
pub struct Partition {
    index: PartitionIndex,
    topic_id: TopicId,
    role: PublishedRole,
    settings: PublishedSettings,
    log: LogLock,
    reader: LogReader,
    dir: Arc<LogDir>,
    /// The followers' progress and the high watermark. It is missing as long as the partition has had no other replica.
    replication: OnceLock<Box<ReplicationState>>,
    /// The queue of partitions whose ISR should change.
    alterations: IsrChangeQueue<Partition>,
    /// The requests that wait until the high watermark rises: consumers' fetches, and requests whose records must reach
    /// all replicas in sync.
    fetch_waiters: Waiters,
    flusher: Flusher<Partition>,
    remote: RemoteTier,
    maintenance: Maintenance,
    traffic: PartitionTraffic,
}

/// The end up to which a client reads a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadUpperBound {
    /// The high watermark: consumers read only records that all replicas in sync have.
    HighWatermark,
    /// The last stable offset: some consumers read only records of transactions that have ended.
    LastStable,
    /// The end of the log, up to which followers copy it.
    LogEnd,
}

impl Partition {
    /// Puts `log` in service as partition `index` of a topic. The partition serves nobody until
    /// [`Partition::apply_assignment`] has applied its metadata.
    pub fn new(
        index: PartitionIndex,
        topic_id: TopicId,
        settings: Arc<TopicSettings>,
        log: Log,
        flush_queue: FlushQueue<Partition>,
        alterations: IsrChangeQueue<Partition>,
        scrubber: Arc<WakeSignal>,
    ) -> Partition {
        log.reader().wake_on_damage(Arc::clone(&scrubber).into());
        Partition {
            index,
            topic_id,
            role: PublishedRole::new(log.latest_epoch()),
            settings: PublishedSettings::new(settings),
            reader: log.reader(),
            dir: Arc::clone(log.dir()),
            log: LogLock::new(log),
            replication: OnceLock::new(),
            alterations,
            fetch_waiters: Waiters::default(),
            flusher: Flusher::new(flush_queue),
            remote: RemoteTier::default(),
            maintenance: Maintenance::new(scrubber),
            traffic: PartitionTraffic::default(),
        }
    }

    /// Returns the index of the partition in its topic.
    pub fn index(&self) -> PartitionIndex {
        self.index
    }

    /// Returns the id of the partition's topic.
    pub fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    /// Returns the partition's present leader epoch.
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.role.leadership().epoch
    }

    /// Returns the present tenure, which changes when this node begins or ceases to lead the partition.
    pub fn tenure(&self) -> LeadershipTenure {
        self.role.tenure()
    }

    /// Returns whether this node leads the partition, so that clients may write to it and read from it.
    pub fn is_led_here(&self) -> bool {
        self.role.leadership().is_here
    }

    /// Returns whether another node may lead the partition although this one hasn't been told. Clients are sent away
    /// then, and followers are still served.
    pub fn may_be_replaced(&self) -> bool {
        self.role.may_be_replaced()
    }

    /// Checks that this node leads the partition, in the leader epoch that a client knows (KIP-320). An epoch of -1
    /// matches every other.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH when the client's metadata is older than the broker's, UNKNOWN_LEADER_EPOCH when it is
    /// newer, and NOT_LEADER_OR_FOLLOWER when another broker leads the partition, or none.
    pub fn check_leader(&self, known: LeaderEpoch) -> Result<(), ErrorCode> {
        self.role.leadership().check_leader(known)
    }

    /// Checks that the partition is in the leader epoch that a client knows, whoever leads it. An epoch of -1 matches
    /// every other.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH, as for [`Partition::check_leader`].
    pub fn check_epoch(&self, known: LeaderEpoch) -> Result<(), ErrorCode> {
        self.role.leadership().check_epoch(known)
    }

    /// Returns the policies of the topic's `cleanup.policy`.
    pub fn cleanup(&self) -> CleanupPolicy {
        self.settings.load().topic.cleanup
    }

    /// Returns whether the topic allows dead letters (`errors.deadletterqueue.group.enable`).
    pub fn takes_dead_letters(&self) -> bool {
        self.settings.load().topic.takes_dead_letters
    }

    /// Returns the [`ProduceRules`] for a batch that the broker itself writes to this partition at `now`.
    pub fn rules(&self, now: Timestamp) -> ProduceRules {
        // Only the records of clients need schema ids.
        ProduceRules { schema_ids_required: [false; 2], ..self.rules_for_clients(now).0 }
    }

    /// Returns the [`ProduceRules`] for a batch that a client produces to this partition at `now`.
    /// Also returns the topic's [`config::SchemaValidation`] for keys and for values; `None` if both are off.
    pub fn rules_for_clients(&self, now: Timestamp) -> (ProduceRules, Option<[config::SchemaValidation; 2]>) {
        let settings = self.settings.load();
        let topic = &settings.topic;
        let rules = ProduceRules {
            max_message_bytes: topic.max_message_bytes,
            max_decompressed_record_bytes: topic.max_decompressed_record_bytes,
            max_segment_bytes: topic.segment_bytes,
            now,
            timestamp_before_max_ms: topic.timestamp_before_max_ms,
            timestamp_after_max_ms: topic.timestamp_after_max_ms,
            timestamp_type: topic.timestamp_type,
            encoding: topic.encoding(),
            keys_required: topic.cleanup.compacts,
            schema_ids_required: topic.schema_validation.map(|side| side.is_on),
            headers_are_valid: true,
        };
        (rules, Some(topic.schema_validation).filter(|sides| sides.iter().any(|side| side.is_on)))
    }

    /// Appends `batches` in order, with one write, and adds the outcome of each to `outcomes`. Requests a flush where
    /// an acknowledgement guarantees that records are on disk. Returns the state that the partition must reach before
    /// any of the batches is acknowledged; see [`Partition::acknowledgement`].
    ///
    /// # Errors
    /// This node doesn't lead the partition, or the log took no batch.
    pub fn append(
        self: &Arc<Self>,
        batches: &[ProducedBatch<'_>],
        now: Timestamp,
        outcomes: &mut AppendOutcomes,
    ) -> Result<AckCondition, PartitionAppendError> {
        let decided = outcomes.len();
        let (appended, tenure) = self.log.with(|log| {
            // Loaded under the lock of the log, which a new role needs too, so that no batch gets an epoch that has
            // ended.
            let Leadership { epoch, is_here } = self.role.leadership();
            if !is_here {
                return Err(PartitionAppendError::NotLeader);
            }
            self.check_writable()?;
            self.skip_to_floor(log, epoch)?;
            let appended = log.append(batches, epoch, now, outcomes);
            self.traffic.appended(batches, outcomes[decided..].iter().map(storage::AppendOutcome::is_appended));
            // Also under the lock: the tenure must be the one in which the batches were written.
            Ok((appended, self.role.tenure()))
        })??;
        // Without the lock, and before the error is returned: some batches may have been written.
        self.log_has_grown();
        appended?;
        // A duplicate waits, too: the batch that it repeats may not be safe yet.
        Ok(self.ack_point_in(tenure))
    }

    /// Returns the state that the partition must reach before a client may learn of its present records. Requests a
    /// flush if one is needed for that.
    pub fn ack_point(self: &Arc<Self>) -> AckCondition {
        self.ack_point_in(self.role.tenure())
    }

    fn ack_point_in(self: &Arc<Self>, tenure: LeadershipTenure) -> AckCondition {
        let end = self.reader.end().offset;
        let durable = self.settings.load().log.durable_before_ack(end);
        let needs_flush = durable > self.reader.durable_end().offset;
        if needs_flush {
            self.request_flush();
        }
        invariant!(durable <= end, "an acknowledgement waits only for records that the log has");
        // During a flush, an only replica may get a follower that is in sync without these records.
        AckCondition { durable, committed: (needs_flush || self.replication.get().is_some()).then_some(end), tenure }
    }

    /// Returns the high watermark, the first offset that consumers may not read yet. A single replica decides alone:
    /// its high watermark is the log end offset, or the durable end if an acknowledgement guarantees that records are
    /// on disk.
    pub fn high_watermark(&self) -> LogPosition {
        match self.replication.get() {
            None => self.reader.visible_end(&self.settings.load().log),
            Some(replication) => replication.high_watermark(),
        }
    }

    /// Returns the present position of an end up to which clients read the partition.
    pub fn read_end(&self, end: ReadUpperBound) -> LogPosition {
        match end {
            ReadUpperBound::HighWatermark => self.high_watermark(),
            ReadUpperBound::LastStable => self.last_stable(),
            ReadUpperBound::LogEnd => self.reader.end(),
        }
    }

    /// Returns the first offset of the partition, on this disk or in tiered storage.
    pub fn log_start_offset(&self) -> Offset {
        self.reader.log_start_offset().min(self.remote.start())
    }

    /// Returns the reader of the partition's local log. It reads up to the log end; for consumers, the caller must stop
    /// at the high watermark.
    pub fn reader(&self) -> &LogReader {
        &self.reader
    }

    /// Returns the counters of the records that were appended to the partition and fetched from it.
    pub fn traffic(&self) -> &PartitionTraffic {
        &self.traffic
    }

    /// Returns the registrations of fetches that wait until `end` rises. Those of followers are woken also when the
    /// high watermark rises. Returns `None` for followers of a partition that has none.
    pub fn waiters(&self, end: ReadUpperBound) -> Option<&Waiters> {
        match end {
            ReadUpperBound::HighWatermark | ReadUpperBound::LastStable => Some(&self.fetch_waiters),
            ReadUpperBound::LogEnd => self.replication.get().map(|replication| &replication.follower_waiters),
        }
    }

    /// Has the partition add `number` to `changes` at its next change for a client that reads up to `end`. The caller
    /// must read the partition after this. Returns `None` for followers of a partition that has none.
    pub fn report_next_change(
        &self,
        end: ReadUpperBound,
        changes: &Arc<ChangedPartitions>,
        number: u32,
    ) -> Option<OffsetWaiterId> {
        let waiters = self.waiters(end)?;
        loop {
            let beyond = self.read_end(end).offset;
            let registration = waiters.register_client(beyond, changes, number);
            // After a truncation in between, the end could rise for a long time without passing `beyond`.
            if self.read_end(end).offset >= beyond {
                return Some(registration);
            }
            waiters.withdraw(registration);
        }
    }

    /// Returns the idempotent producers whose state the log keeps, ordered by producer id.
    pub fn active_producers(&self) -> Result<Vec<ActiveProducer>, PartitionAppendError> {
        self.log.with(|log| log.active_producers().collect())
    }

    fn wake_all(&self) {
        self.wake_fetches();
        self.flusher.waiters().notify_all();
        if let Some(replication) = self.replication.get() {
            replication.start_waiters.notify_all();
        }
    }

    /// Wakes all fetches that wait for the partition, and the requests that wait for the high watermark.
    pub(crate) fn wake_fetches(&self) {
        self.fetch_waiters.notify_all();
        if let Some(replication) = self.replication.get() {
            replication.follower_waiters.notify_all();
        }
    }

    /// Returns the error for a request that finds the partition out of service.
    pub fn retired_error(&self) -> PartitionAppendError {
        self.log.state().error()
    }

    /// Returns whether the partition is out of service: its topic is deleted, its log was moved, or the node is
    /// stopping.
    pub fn is_retired(&self) -> bool {
        self.log.state().is_retired()
    }

    /// Returns whether the partition serves clients: it is in service, and this node leads it.
    pub fn is_served(&self) -> bool {
        !self.is_retired() && self.is_led_here()
    }
}

#[cfg(test)]
mod tests;
