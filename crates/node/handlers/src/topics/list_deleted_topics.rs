//! ListDeletedTopics (key 20013), version 0: returns the deleted topics that can be undeleted. Only Ottla has this API.
//!
//! The active controller knows which topics are kept. Only each broker knows whether it still has their logs.

use std::collections::HashSet;
use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use metadata::Image;
use metadata::records::{KeptPartition, KeptTopicRecord};
use metadata::topic_copy::check_support;
use net::{DeferredResponse, Outbox};
use record::{BrokerId, PartitionIndex, TopicId};
use replica_runtime::error_codes::refusal_error;
use replica_runtime::topic_copies::TopicCopies;
use wire::messages::list_deleted_topics::{ListDeletedTopicsRequest, ListDeletedTopicsResponse, ListedDeletedTopic};
use wire::{Array, KafkaError};

use super::kept_topics_forwarding::forward_to_active;

/// Responds with the deleted topics that have not expired and that the client may describe, or with this broker's logs
/// of the requested topics.
pub fn handle(call: &Call<'_>, request: ListDeletedTopicsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if !request.logs_of_topics.is_empty() {
        return report_logs(call, &request.logs_of_topics.iter().collect());
    }
    let support = check_support(call.view.image());
    if support.is_ok()
        && let Some(result) = forward_to_active(call, &request, refuse)
    {
        return result;
    }
    let now_ms = call.node.clock.expiry_ms();
    // A deletion may have been answered before it is in force on this node.
    let newest = call.node.cluster.control.newest_image();
    let image = newest.as_deref().unwrap_or(call.view.image());
    let topics =
        visible(call, image, |kept| request.name.is_none_or(|name| *name == *kept.name) && !kept.is_expired(now_ms));
    match support {
        // Topics that were kept before a node of Kafka registered are still listed, so that they can be discarded.
        Err(refusal) if topics.is_empty() => refuse(&call.responder(), &refusal_error(&refusal), outbox),
        _ => {
            let broker = BrokerId(request.replicas_of_broker);
            let topics = topics.iter().map(|kept| listed_with_replicas(kept, image, broker));
            respond(&call.responder(), topics.collect(), outbox);
        }
    }
    HandlerResult::Done
}

/// Responds with the partitions whose logs this broker keeps and lacks. A pool thread reads one file for each topic.
fn report_logs(call: &Call<'_>, ids: &HashSet<TopicId>) -> HandlerResult {
    let topics = visible(call, call.view.image(), |kept| ids.contains(&kept.topic_id));
    let ids: Vec<TopicId> = topics.iter().map(|kept| kept.topic_id).collect();
    let copies = TopicCopies::new(Arc::clone(&call.node.partitions.log_dirs), call.node.clock.clone());
    let logs = call.node.pools.blocking_work.run(move || copies.kept_partitions(&ids));
    let (responder, broker) = (call.responder(), call.node.config.node_id);
    HandlerResult::Later(Box::pin(async move {
        match logs.await {
            Ok(logs) => DeferredResponse::write(move |outbox| {
                respond(&responder, topics.iter().map(|kept| listed_with_logs(kept, broker, &logs)).collect(), outbox);
            }),
            Err(unfinished) => unfinished.close(),
        }
    }))
}

/// Returns the deleted topics for which `is_wanted` is `true` and that the client may describe.
fn visible(call: &Call<'_>, image: &Image, is_wanted: impl Fn(&KeptTopicRecord) -> bool) -> Vec<Arc<KeptTopicRecord>> {
    let authorization = call.authorization();
    let wanted = image.deleted_topics().iter().filter(|kept| is_wanted(kept));
    wanted.filter(|kept| authorization.may(Operation::Describe, Resource::topic(&kept.name))).cloned().collect()
}

fn listed(kept: &KeptTopicRecord) -> ListedDeletedTopic<'_> {
    ListedDeletedTopic {
        name: &kept.name,
        topic_id: kept.topic_id,
        partitions: i32::try_from(kept.partitions.len()).unwrap_or(i32::MAX),
        deleted_timestamp: kept.deleted_ms,
        expiry_timestamp: kept.expires_ms,
        ..Default::default()
    }
}

/// Returns the entry of a deleted topic with the numbers of its replicas on `broker`, unless that is -1.
fn listed_with_replicas<'k>(kept: &'k KeptTopicRecord, image: &Image, broker: BrokerId) -> ListedDeletedTopic<'k> {
    if broker == BrokerId::NONE {
        return listed(kept);
    }
    let on_broker = kept.partitions.iter().filter(|partition| partition.replicas.contains(&broker));
    let is_only =
        |partition: &&KeptPartition| partition.in_sync.iter().filter(|id| image.broker(**id).is_some()).eq([&broker]);
    let count = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
    ListedDeletedTopic {
        replicas_on_broker: count(on_broker.clone().count()),
        only_replicas_on_broker: count(on_broker.filter(is_only).count()),
        ..listed(kept)
    }
}

/// Returns the entry of a deleted topic with the partitions that `broker`, which keeps `logs`, offers and lacks.
fn listed_with_logs<'k>(
    kept: &'k KeptTopicRecord,
    broker: BrokerId,
    logs: &HashSet<(TopicId, PartitionIndex)>,
) -> ListedDeletedTopic<'k> {
    let (mut with_log, mut without) = (Vec::<i32>::new(), Vec::<i32>::new());
    for (index, partition) in (0..).zip(&kept.partitions) {
        // Partitions of other brokers count as missing too, because those brokers may be down or removed.
        if partition.in_sync.contains(&broker) && logs.contains(&(kept.topic_id, PartitionIndex(index))) {
            with_log.push(index);
        } else {
            without.push(index);
        }
    }
    ListedDeletedTopic { kept_partitions: with_log.into(), missing_partitions: without.into(), ..listed(kept) }
}

fn respond<'a>(responder: &Responder, topics: Array<'a, ListedDeletedTopic<'a>>, outbox: &mut Outbox) {
    responder.respond(outbox, &ListDeletedTopicsResponse { topics, error_message: None, ..Default::default() });
}

fn refuse(responder: &Responder, error: &KafkaError, outbox: &mut Outbox) {
    let (error_code, error_message) = (error.code, error.message.as_deref());
    responder.respond(outbox, &ListDeletedTopicsResponse { error_code, error_message, ..Default::default() });
}
