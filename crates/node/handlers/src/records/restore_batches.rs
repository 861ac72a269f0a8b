//! RestoreBatches (key 20016), version 0: appends batches from a backup at their own offsets.
//!
//! The client needs Write and Create on the topic. The response follows when all replicas in sync have the whole log.

use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource, ResourceType};
use api::call::{Call, HandlerResult, Responder};
use net::{DeferredResponse, Outbox};
use record::{Offset, PartitionIndex, Timestamp, Uuid};
use replica_runtime::error_codes::{append_failure, restore_failure};
use replica_runtime::partition::{AckCondition, Partition, PartitionAppendError, RestoreError, RestoredBatches};
use wire::messages::restore_batches::{RestoreBatchesRequest, RestoreBatchesResponse};
use wire::{ErrorCode, KafkaError};

/// Appends the batches on a pool thread, because they are large and their checksums are computed.
pub fn handle(call: &Call<'_>, request: RestoreBatchesRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let responder = call.responder();
    let partition = match restored_partition(call, &request) {
        Ok(Some(partition)) => partition,
        without_work => {
            respond(&responder, without_work.map(|_| Offset(-1)), outbox);
            return HandlerResult::Done;
        }
    };
    let (log_end, flush) = (Offset(request.log_end_offset), request.flush);
    let batches = RestoredBatches { log_end, bytes: request.batches.to_vec(), flush };
    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let (appending, now) = (Arc::clone(&partition), Timestamp(call.node.clock.now_ms()));
    let appended = call.node.pools.blocking_work.run(move || appending.append_restored(batches, now));
    HandlerResult::Later(Box::pin(async move {
        let result = match appended.await {
            Ok(Ok((end, point))) => acknowledged(&partition, point, timeout).await.map(|()| end),
            Ok(Err(error)) => Err(restore_failure(&error)),
            Err(unfinished) => return unfinished.close(),
        };
        DeferredResponse::write(move |outbox| respond(&responder, result, outbox))
    }))
}

/// Returns the partition that takes the batches; `None` if the client only asks whether the cluster supports restores.
fn restored_partition(
    call: &Call<'_>,
    request: &RestoreBatchesRequest<'_>,
) -> Result<Option<Arc<Partition>>, KafkaError> {
    let (authorization, topic) = (call.authorization(), call.view.topic_by_id(request.topic_id));
    match topic {
        Some(topic) => {
            authorization.check(Operation::Write, Resource::topic(&topic.name))?;
            authorization.check_topic_or_cluster(Operation::Create, &topic.name)?;
        }
        // Write is named, too, because `may_any` doesn't count permissions that others imply.
        None if authorization.may_any(Operation::Write, ResourceType::Topic) => {}
        None if authorization.may_any(Operation::Describe, ResourceType::Topic) => {}
        None => return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED.into()),
    }
    if let Some(node) = call.view.image().kafka_node() {
        let reason = format!("node {node} runs Apache Kafka");
        return Err(KafkaError::new(ErrorCode::UNSUPPORTED_VERSION, reason));
    }
    if request.topic_id == Uuid::ZERO {
        return Ok(None);
    }
    let partition = topic.ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?.partition(PartitionIndex(request.partition_index))?;
    if !partition.is_being_restored() {
        return Err(restore_failure(&RestoreError::NotBeingRestored));
    }
    partition.check_in_sync()?;
    Ok(Some(Arc::clone(partition)))
}

/// Waits until the partition has reached `point` with at least `min.insync.replicas` replicas.
async fn acknowledged(partition: &Arc<Partition>, point: AckCondition, timeout: Duration) -> Result<(), KafkaError> {
    let reached = tokio::time::timeout(timeout, partition.reached(point)).await;
    reached.unwrap_or(Err(PartitionAppendError::TimedOut)).map_err(|error| append_failure(&error))?;
    partition.check_in_sync().map_err(|_| append_failure(&PartitionAppendError::TooFewInSync))
}

fn respond(responder: &Responder, result: Result<Offset, KafkaError>, outbox: &mut Outbox) {
    let response = match &result {
        Ok(end) => RestoreBatchesResponse { log_end_offset: end.0, ..Default::default() },
        Err(error) => RestoreBatchesResponse {
            error_code: error.code,
            error_message: error.message.as_deref(),
            log_end_offset: -1,
            ..Default::default()
        },
    };
    responder.respond(outbox, &response);
}
