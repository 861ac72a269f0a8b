//! DescribeTiering (key 20030), version 0: the tiered replicas of this broker, or the topics in its store (ADR 44).
//! Only Ottla has this API. The client needs Describe on the cluster, as for DescribeLogDirs.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use metadata::Image;
use net::Outbox;
use replica_runtime::partition::{self, Partition};
use tier::TierError;
use tier_runtime::status::{self, StoredLog};
use wire::messages::describe_tiering::{DescribeTieringRequest, DescribeTieringResponse, StoredTopic, TieredReplica};
use wire::{ErrorCode, KafkaError};

use super::store_calls;

/// The figures of a replica, with the texts that its part of the response borrows.
struct DescribedReplica {
    topic: Arc<str>,
    problem: Option<String>,
    figures: TieredReplica<'static>,
}

pub fn handle(call: &Call<'_>, request: DescribeTieringRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    let (topic, lists_store) = (request.topic.map(str::to_owned), request.lists_store);
    HandlerResult::later(async move {
        let (replicas, stored) = match lists_store {
            true => (Ok(Vec::new()), stored_logs(&node).await),
            false => (replicas(&node, topic).await, Ok(Vec::new())),
        };
        move |outbox: &mut Outbox| {
            let (view, store) = (node.view(), &node.partitions.remote_store);
            let (image, location, problem) = (view.image(), store.location.to_string_lossy(), store.problem());
            let problem = problem.or_else(|| store.upkeep_problem());
            let unused = image.remote_logs().iter().filter(|log| image.topic_by_id(log.topic_id).is_none());
            let error = replicas.as_ref().err().or(stored.as_ref().err());
            let response = DescribeTieringResponse {
                throttle_time_ms: 0,
                error_code: error.map_or(ErrorCode::NONE, |error| error.code),
                error_message: error.and_then(|error| error.message.as_deref()),
                store: &location,
                store_problem: problem.as_deref(),
                replicas: replicas.iter().flatten().map(DescribedReplica::response).collect(),
                pending_removals: unused.map(|log| &*log.topic_name).collect(),
                stored_topics: stored.iter().flatten().map(|log| stored_topic(&node, image, log)).collect(),
            };
            responder.respond(outbox, &response);
        }
    })
}

async fn replicas(node: &Node, only: Option<String>) -> Result<Vec<DescribedReplica>, KafkaError> {
    let view = node.partitions.published.load_full();
    let work = move || {
        let wanted = status::tiered_replicas(&view)
            .filter(|(topic, ..)| only.as_deref().is_none_or(|only| only == &*topic.name));
        wanted.map(|(topic, open, tiered)| DescribedReplica::new(&topic.name, open, &tiered)).collect()
    };
    node.pools.blocking_work.run(work).await.map_err(|_| ErrorCode::BROKER_NOT_AVAILABLE.into())
}

impl DescribedReplica {
    fn new(topic: &Arc<str>, partition: &Arc<Partition>, tiered: &partition::TieredReplica) -> DescribedReplica {
        let (manifest, start, work) = (tiered.records().manifest, partition.log_start_offset(), tiered.work().clone());
        let (pending_bytes, pending_timestamp) = status::pending(partition, manifest.end);
        let borrowed = manifest.from(start).iter().filter(|extent| extent.start < manifest.borrowed_below);
        // Otherwise the store may have records that no replica knows.
        let agrees = !matches!(work.problem, Some(TierError::Diverged(_) | TierError::Fenced(_)))
            && !work.is_deferred
            && (!partition.is_led_here() || work.compared_in.max(work.owned_in) == Some(partition.leader_epoch()));
        let figures = TieredReplica {
            topic: "",
            partition_index: partition.index().0,
            is_leader: partition.is_led_here(),
            is_known: manifest.exists() && (!partition.is_led_here() || manifest.owner == partition.leader_epoch()),
            log_start_offset: start.0,
            local_start_offset: partition.local_start().0,
            uploaded_end_offset: manifest.end.max(start).0,
            log_end_offset: partition.reader().end().offset.0,
            local_bytes: partition.reader().size_bytes() as i64,
            remote_bytes: manifest.bytes_from(start),
            pending_bytes: pending_bytes as i64,
            pending_timestamp: pending_timestamp.0,
            borrowed_bytes: borrowed.map(|extent| extent.bytes).sum(),
            is_downloaded: agrees
                && work.downloaded_at.is_some()
                && work.leaders_local_start.is_none()
                && partition.tiering_settings().is_downloading,
            problem: None,
        };
        DescribedReplica { topic: Arc::clone(topic), problem: status::problem_of(tiered), figures }
    }

    fn response(&self) -> TieredReplica<'_> {
        TieredReplica { topic: &self.topic, problem: self.problem.as_deref(), ..self.figures.clone() }
    }
}

async fn stored_logs(node: &Node) -> Result<Vec<StoredLog>, KafkaError> {
    let ids = match store_calls::for_each(node, [()], |store, ()| StoredLog::ids(store)).await {
        Err(_) if node.partitions.remote_store.is_unused_default() => Vec::new(),
        ids => ids?,
    };
    Ok(store_calls::for_each(node, ids.concat(), StoredLog::read).await?.into_iter().flatten().collect())
}

fn stored_topic<'a>(node: &Node, image: &'a Image, log: &'a StoredLog) -> StoredTopic<'a> {
    let state = match image.remote_logs().by_id(log.log) {
        _ if log.cluster != node.cluster.id => "other cluster",
        Some(known) if image.topic_by_id(known.topic_id).is_some() => "in use",
        Some(_) => "deleted",
        None => "unknown",
    };
    let name = image.remote_logs().by_id(log.log).map_or(&*log.name, |known| &*known.topic_name);
    let StoredLog { cluster: cluster_id, log: remote_log_id, partitions, bytes, newest, .. } = *log;
    StoredTopic { cluster_id, remote_log_id, name, partitions, bytes, newest_timestamp: newest.0, state }
}
