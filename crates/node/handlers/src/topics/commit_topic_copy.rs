//! CommitTopicCopy (key 20015), version 0: creates the topic whose logs replicas have staged for an undelete or a fork
//! (ADR 27). Only Ottla has this API.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use api::topic_rules::requester;
use controller_runtime::control::{on_behalf_of, present_user};
use controller_runtime::peers::decision;
use metadata::MetadataOp;
use metadata::decide::{CopyTopic, StagedPartition};
use net::Outbox;
use net::outgoing::ResponseFrame;
use record::{BrokerId, PartitionIndex};
use wire::messages::commit_topic_copy::{
    CommitTopicCopyRequest, CommitTopicCopyResponse, CommittedCopyPartition, StagedLogHolder,
};
use wire::messages::copy_topic::CopyConfig;
use wire::{Array, ErrorCode, KafkaError};

use super::stage_replicas::{cut_from_wire, cut_to_wire};

/// Responds when the topic is committed.
pub fn handle(call: &Call<'_>, request: CommitTopicCopyRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let staged = |partition: CommittedCopyPartition<'_>| StagedPartition {
        cut: cut_from_wire(&partition.cut),
        replicas: partition.replicas.iter().map(BrokerId).collect(),
        holders: partition.holders.iter().map(|holder| (BrokerId(holder.broker_id), holder.broker_epoch)).collect(),
    };
    let intent = CopyTopic {
        source_id: request.source_id,
        is_undelete: request.is_undelete,
        name: request.name.to_owned(),
        id: request.topic_id,
        config_overrides: config_overrides(&request.configs),
        check_configs: config::topic::check,
        partitions: request.partitions.iter().map(staged).collect(),
    };
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    let user = Some(request.user.to_owned()).filter(|user| !user.is_empty());
    HandlerResult::later(async move {
        let error = on_behalf_of(user, decide(&node, intent)).await.err().unwrap_or(ErrorCode::NONE.into());
        move |outbox: &mut Outbox| {
            let (error_code, error_message) = (error.code, error.message.as_deref());
            responder.respond(outbox, &CommitTopicCopyResponse { error_code, error_message, ..Default::default() });
        }
    })
}

/// Returns the configs in a request as keys and values.
pub fn config_overrides(configs: &Array<'_, CopyConfig<'_>>) -> Vec<(String, String)> {
    configs.iter().map(|config| (config.name.to_owned(), config.value.to_owned())).collect()
}

/// Has the active controller create the topic, on this node or on another one.
///
/// # Errors
/// The controller has refused the topic. After NOT_CONTROLLER it is unknown whether the topic was created.
pub async fn commit(node: &Node, intent: &CopyTopic) -> Result<(), KafkaError> {
    let is_active = node.cluster.quorum.state().is_active;
    if is_active {
        return decide(node, intent.clone()).await;
    }
    let result = |frame: &ResponseFrame| {
        let response = frame.read::<CommitTopicCopyResponse<'_>>().ok()?;
        decision(response.error_code, response.error_message)
    };
    let user = present_user().unwrap_or_default();
    node.cluster.peers.ask_active(&request(intent, &user), result).await?
}

async fn decide(node: &Node, intent: CopyTopic) -> Result<(), KafkaError> {
    let requester = present_user().and_then(|user| requester(node, &user));
    let reply = node.cluster.control.clone().ruled(requester).ask(MetadataOp::CopyTopic(intent)).await;
    reply.map(drop).map_err(|error| KafkaError::new(error.code(), error.to_string()))
}

fn request<'a>(intent: &'a CopyTopic, user: &'a str) -> CommitTopicCopyRequest<'a> {
    let holder = |(broker, epoch): &(BrokerId, i64)| StagedLogHolder { broker_id: broker.0, broker_epoch: *epoch };
    let partition = |(index, staged): (i32, &StagedPartition)| CommittedCopyPartition {
        cut: cut_to_wire(PartitionIndex(index), &staged.cut),
        replicas: staged.replicas.iter().map(|broker| broker.0).collect(),
        holders: staged.holders.iter().map(holder).collect(),
    };
    CommitTopicCopyRequest {
        source_id: intent.source_id,
        is_undelete: intent.is_undelete,
        name: &intent.name,
        topic_id: intent.id,
        configs: intent.config_overrides.iter().map(|(name, value)| CopyConfig { name, value }).collect(),
        partitions: (0..).zip(&intent.partitions).map(partition).collect(),
        user,
    }
}
