//! AdoptStrays (key 20028), version 0: makes strays the replicas of their topic again (ADR 38). Only Ottla has this
//! API. The client needs Alter on the cluster, as for a reassignment.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::topic_creation::{KEEP_ALL, internal_topic};
use controller_runtime::default_replication_factor::decided_here;
use metadata::MetadataOp;
use metadata::decide::{AdoptStrays, AdoptedPartition, CreateTopics, NewTopic};
use net::Outbox;
use record::{BrokerId, LeaderEpoch, PartitionIndex};
use wire::ErrorCode;
use wire::messages::adopt_strays::{AdoptStraysRequest, AdoptStraysResponse, AdoptedReplicas};

/// Responds when the replicas are in the cluster metadata.
pub fn handle(call: &Call<'_>, request: AdoptStraysRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let partition = |adopted: AdoptedReplicas<'_>| AdoptedPartition {
        index: PartitionIndex(adopted.partition_index),
        replicas: adopted.replicas.iter().map(BrokerId).collect(),
        seen_epoch: LeaderEpoch(adopted.seen_epoch),
        stray_epoch: LeaderEpoch(adopted.stray_epoch),
    };
    let intent = AdoptStrays {
        name: request.name.to_owned(),
        id: request.topic_id,
        configs: configs(call, &request),
        check_configs: config::topic::check,
        partitions: request.partitions.iter().map(partition).collect(),
    };
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    HandlerResult::later(async move {
        let error = node.cluster.control.ask(MetadataOp::AdoptStrays(intent)).await.err();
        let (error_code, text) = error.map_or((ErrorCode::NONE, None), |error| (error.code(), Some(error.to_string())));
        move |outbox: &mut Outbox| {
            let response = AdoptStraysResponse { error_code, error_message: text.as_deref(), ..Default::default() };
            responder.respond(outbox, &response);
        }
    })
}

/// Returns the configs of the topic, with those that a new topic with as many replicas would get.
fn configs(call: &Call<'_>, request: &AdoptStraysRequest<'_>) -> Vec<(String, String)> {
    let owned = |(key, value): (&str, &str)| (key.to_owned(), Some(value.to_owned()));
    let of_users = || NewTopic { configs: KEEP_ALL.map(owned).into(), ..call.node.new_topic(request.name) };
    let mut topic = internal_topic(call.node, request.name).unwrap_or_else(of_users);
    topic.configs.extend(request.configs.iter().map(|config| owned((config.name, config.value))));
    let replicas = request.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(1);
    topic.replication_factor = i16::try_from(replicas).unwrap_or(i16::MAX);
    let creation = CreateTopics { topics: vec![topic], ..call.node.topic_creation(true) };
    let topics = decided_here(creation, &call.node.config, call.view.image()).topics.into_iter();
    topics.flat_map(|topic| topic.configs).filter_map(|(key, value)| Some((key, value?))).collect()
}
