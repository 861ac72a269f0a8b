//! DeleteRecords (key 21), versions 0-2: deletes the oldest records of partitions (KIP-107). v2 flexible.
//!
//! The response follows when all replicas on live brokers have deleted the records, or at the timeout of the request.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::node::Node;
use config::topic::CleanupPolicy;
use deletion::Reason;
use metadata::events::{Event, kind};
use net::wake::Wake;
use net::{DeferredResponse, Outbox};
use record::{BrokerId, Offset, PartitionIndex};
use replica_runtime::error_codes::{append_failure, delete_records_failure};
use replica_runtime::internal_topics::is_internal;
use replica_runtime::partition::{OffsetWaiterId, Partition, Waiters};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteRecordsTopic, DeleteRecordsTopicResult,
};

/// The offset in a DeleteRecords request that stands for the high watermark at the time of the deletion.
const HIGH_WATERMARK: i64 = -1;
/// The time between two checks of the live brokers. The fencing of one that is out of sync changes no partition, so it
/// wakes nobody.
const RECHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Deletes the records below the requested offsets. Runs on a pool thread, because the new log start offsets have to be
/// on disk before the response.
pub fn handle(call: &Call<'_>, request: DeleteRecordsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let authorization = call.authorization();
    let topics = request.topics.iter().map(|topic| {
        let checked = authorization.check(Operation::Delete, Resource::topic(topic.name));
        let deletion = |partition: &_| PartitionRecordsDeletion::new(call, topic.name, checked, partition);
        TopicRecordsDeletion { name: topic.name.to_owned(), partitions: unique(&topic).iter().map(deletion).collect() }
    });
    let mut topics: Vec<TopicRecordsDeletion> = topics.collect();
    let (node, responder, pool) = (Arc::clone(call.node), call.responder(), call.node.pools.blocking_work.clone());
    let deadline = Instant::now() + Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let deleting = Arc::clone(&node);
    let reason = Reason::DeleteRecords {
        principal: call.user(),
        client_id: call.client_id.to_owned(),
        host: call.connection.host.trim_start_matches('/').to_owned(),
    };
    let cause = format!("DeleteRecords from {}", call.connection.host.trim_start_matches('/'));
    let event = Event { user: Some(call.user()), ..Event::new(kind::RECORDS, "deleted records of", cause) };
    let work = move || {
        delete(&mut topics, &deleting, &reason);
        let events = topics.iter().filter_map(|topic| topic.event(event.clone()));
        events.for_each(|event| deleting.cluster.events.keep_routine(event));
        topics
    };
    HandlerResult::Later(Box::pin(async move {
        let mut topics = match pool.run(work).await {
            Ok(topics) => topics,
            Err(unfinished) => return unfinished.close(),
        };
        for deletion in topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            // All partitions share one deadline, so waiting for one after the other takes no longer.
            deletion.wait_for_followers(&node, deadline).await;
        }
        DeferredResponse::write(move |outbox| respond(responder, &topics, outbox))
    }))
}

/// Returns the partitions that a DeleteRecords request names for `topic`, each once. For a partition that is named
/// several times, the last offset counts.
fn unique(topic: &DeleteRecordsTopic<'_>) -> Vec<DeleteRecordsPartition> {
    let unique: BTreeMap<i32, DeleteRecordsPartition> =
        topic.partitions.iter().map(|partition| (partition.partition_index, partition)).collect();
    unique.into_values().collect()
}

/// Deletes records in three steps: stores the new log start offsets, writes one checkpoint file for each log directory,
/// and applies the offsets. After the checkpoint no crash brings the records back.
fn delete(topics: &mut [TopicRecordsDeletion], node: &Node, reason: &Reason) {
    let mut deletions: Vec<&mut PartitionRecordsDeletion> =
        topics.iter_mut().flat_map(|topic| &mut topic.partitions).collect();
    deletions.iter_mut().for_each(|deletion| deletion.note());
    for dir in node.partitions.log_dirs.all() {
        let is_in_checkpoint = |deletion: &PartitionRecordsDeletion| {
            deletion.result.is_ok()
                && deletion.partition.as_ref().is_some_and(|partition| Arc::ptr_eq(partition.dir(), dir))
        };
        let mut noted = deletions.iter_mut().filter(|deletion| is_in_checkpoint(deletion)).peekable();
        // Before any offset is applied: records that clients saw deleted must not return after a crash.
        let written = noted.peek().map_or(Ok(()), |_| dir.checkpoints().write_checkpoints());
        if let Err(error) = written {
            tracing::warn!(%error, "deleted no records: could not write the new log start offsets");
            noted.for_each(|deletion| deletion.result = Err(ErrorCode::KAFKA_STORAGE_ERROR));
        }
    }
    deletions.iter_mut().for_each(|deletion| deletion.apply(node, reason));
}

struct TopicRecordsDeletion {
    name: String,
    partitions: Vec<PartitionRecordsDeletion>,
}

impl TopicRecordsDeletion {
    /// Returns `event` with the partitions that have lost records; `None` if there are none.
    fn event(&self, mut event: Event) -> Option<Event> {
        let changed = self.partitions.iter().filter(|one| one.result.is_ok_and(|start| start > one.earlier_start));
        let changed: Vec<_> = changed.collect();
        if let [PartitionRecordsDeletion { result: Ok(start), .. }] = changed[..] {
            event.text = format!("deleted the records below offset {start} of");
        }
        changed.iter().for_each(|one| event.add(&self.name, Some(one.index)));
        (!changed.is_empty()).then_some(event)
    }
}

/// The deletion of the records below an offset from one partition, as a DeleteRecords request wants it.
struct PartitionRecordsDeletion {
    index: i32,
    /// The offset below which the client wants the records deleted, or [`HIGH_WATERMARK`].
    before: i64,
    /// The partition; `None` when it doesn't exist or its records cannot be deleted.
    partition: Option<Arc<Partition>>,
    /// The partition's log start offset before the request.
    earlier_start: Offset,
    /// The partition's log start offset after the steps so far, or the error code for the client.
    result: Result<Offset, ErrorCode>,
}

impl PartitionRecordsDeletion {
    /// Finds the partition that the client `requested`, unless `checked` says that the client may not delete its
    /// records.
    fn new(
        call: &Call<'_>,
        topic: &str,
        checked: Result<(), ErrorCode>,
        requested: &DeleteRecordsPartition,
    ) -> PartitionRecordsDeletion {
        let (index, before) = (requested.partition_index, requested.offset);
        let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        let found = checked.and_then(|()| call.view.topic(topic).ok_or(unknown)).and_then(|hosted| {
            let partition = hosted.partition(PartitionIndex(index)).map_err(|error| error.code)?;
            check_allowed(topic, partition).map(|()| Arc::clone(partition))
        });
        let result = found.as_ref().map(|partition| partition.log_start_offset()).map_err(|error| *error);
        PartitionRecordsDeletion {
            index,
            before,
            partition: found.ok(),
            earlier_start: result.unwrap_or_default(),
            result,
        }
    }

    /// Stores the new log start offset that the deletion leads to in the partition, so that the next checkpoint file
    /// contains it.
    fn note(&mut self) {
        let Some(partition) = &self.partition else { return };
        let before = match self.before {
            HIGH_WATERMARK => partition.high_watermark().offset,
            offset => Offset(offset),
        };
        let noted = partition.mark_deleted(before).map(|()| before);
        self.result = noted.map_err(|error| delete_records_failure(&error));
    }

    /// Moves the partition's log start offset, so that clients no longer see the deleted records. Files without later
    /// records are removed after `file.delete.delay.ms`.
    fn apply(&mut self, node: &Node, reason: &Reason) {
        let (Some(partition), Ok(before)) = (&self.partition, self.result) else { return };
        self.result = match partition.advance_start(before, reason) {
            Ok(files) => {
                let due = node.clock.monotonic().saturating_add(partition.file_delete_delay());
                files.into_iter().for_each(|file| node.partitions.trash.add(file, due));
                Ok(partition.log_start_offset())
            }
            Err(error) => {
                tracing::debug!(partition = self.index, %error, "deleted no records");
                Err(append_failure(&error).code)
            }
        };
    }

    /// Waits until all replicas on live brokers have deleted the records, or until `deadline`.
    async fn wait_for_followers(&mut self, node: &Node, deadline: Instant) {
        let (Some(partition), Ok(start)) = (&self.partition, self.result) else { return };
        if partition.start_waiters().is_none() {
            return;
        }
        self.result = loop {
            let deleted = LowWatermarkFuture { partition, node, start, waiter: None };
            match tokio::time::timeout_at(deadline.min(Instant::now() + RECHECK_INTERVAL), deleted).await {
                Ok(result) => break result,
                Err(_) if Instant::now() >= deadline => break Err(ErrorCode::REQUEST_TIMED_OUT),
                Err(_) => {}
            }
        };
    }

    fn response(&self) -> DeleteRecordsPartitionResult {
        let (low_watermark, error_code) = match self.result {
            Ok(start) => (start.0, ErrorCode::NONE),
            Err(error) => (-1, error),
        };
        DeleteRecordsPartitionResult { partition_index: self.index, low_watermark, error_code }
    }
}

/// A future that is ready when the logs of all replicas on live brokers begin at `start` or later. Its value is the
/// lowest of these log start offsets, or the error for the client if this node no longer leads the partition.
struct LowWatermarkFuture<'d> {
    partition: &'d Arc<Partition>,
    node: &'d Node,
    start: Offset,
    waiter: Option<OffsetWaiterId>,
}

impl Future for LowWatermarkFuture<'_> {
    type Output = Result<Offset, ErrorCode>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.withdraw();
        let LowWatermarkFuture { partition, node, start, .. } = *self;
        // Registered before the check, so that no change is missed. A waiter is woken when an offset passes its own.
        let register = |waiters: &Waiters| waiters.register(Offset(start.0 - 1), Wake::of(cx));
        self.waiter = partition.start_waiters().map(register);
        let view = node.view();
        // As in Apache Kafka, only live replicas count for the low watermark, in sync or not (KIP-107).
        let is_alive = |id: BrokerId| view.image().broker(id).is_some_and(|broker| !broker.fenced);
        match partition.low_watermark(is_alive) {
            _ if !partition.is_served() => Poll::Ready(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
            low if low >= start => Poll::Ready(Ok(low)),
            _ => Poll::Pending,
        }
    }
}

impl LowWatermarkFuture<'_> {
    fn withdraw(&mut self) {
        if let Some((waiter, waiters)) = self.waiter.take().zip(self.partition.start_waiters()) {
            waiters.withdraw(waiter);
        }
    }
}

impl Drop for LowWatermarkFuture<'_> {
    fn drop(&mut self) {
        self.withdraw();
    }
}

/// Rejects the deletion of records from internal topics, and from topics with `cleanup.policy=compact`, which would
/// lose the latest records of some keys.
fn check_allowed(topic: &str, partition: &Partition) -> Result<(), ErrorCode> {
    match partition.cleanup() {
        _ if is_internal(topic) => Err(ErrorCode::INVALID_TOPIC_EXCEPTION),
        _ if partition.mirror_phase().is_some() => Err(ErrorCode::POLICY_VIOLATION),
        CleanupPolicy { deletes: false, compacts: true } => Err(ErrorCode::POLICY_VIOLATION),
        _ => Ok(()),
    }
}

fn respond(responder: Responder, topics: &[TopicRecordsDeletion], outbox: &mut Outbox) {
    let topics = topics.iter().map(|topic| DeleteRecordsTopicResult {
        name: &topic.name,
        partitions: topic.partitions.iter().map(PartitionRecordsDeletion::response).collect(),
    });
    responder.respond(outbox, &DeleteRecordsResponse { topics: topics.collect(), ..Default::default() });
}
