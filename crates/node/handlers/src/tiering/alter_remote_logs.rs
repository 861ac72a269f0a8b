//! AlterRemoteLogs (key 20032), version 0: records what a broker has done in the store of tiered storage (ADR 44). Only
//! Ottla has this API.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use controller_runtime::control::on_behalf_of;
use controller_runtime::default_replication_factor::decided_here;
use controller_runtime::peers::decision;
use metadata::MetadataOp;
use metadata::decide::{AlterRemoteLogs, CreateTopics, NewTopic};
use net::Outbox;
use net::outgoing::ResponseFrame;
use record::{LeaderEpoch, Offset};
use wire::messages::alter_remote_logs::{
    ATTACH, AlterRemoteLogsRequest, AlterRemoteLogsResponse, EXPIRE, FORGET, USE_STORE,
};
use wire::{ErrorCode, KafkaError};

/// Responds when the change is committed.
pub fn handle(call: &Call<'_>, request: AlterRemoteLogsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (intent, responder, node) = (intent(call.node, &request), call.responder(), Arc::clone(call.node));
    let user = Some(request.user.to_owned()).filter(|user| !user.is_empty());
    HandlerResult::later(async move {
        let error = on_behalf_of(user, decide(&node, intent)).await.err().unwrap_or(ErrorCode::NONE.into());
        move |outbox: &mut Outbox| {
            let (error_code, error_message) = (error.code, error.message.as_deref());
            responder.respond(outbox, &AlterRemoteLogsResponse { error_code, error_message, ..Default::default() });
        }
    })
}

/// Has the active controller commit `request`, on this node or on another one.
///
/// # Errors
/// The controller has refused the change. After NOT_CONTROLLER or a time-out, it may be committed nevertheless.
pub async fn commit(node: &Node, request: &AlterRemoteLogsRequest<'_>) -> Result<(), KafkaError> {
    let is_active = node.cluster.quorum.state().is_active;
    if is_active {
        return decide(node, intent(node, request)).await;
    }
    let result = |frame: &ResponseFrame| {
        let response = frame.read::<AlterRemoteLogsResponse<'_>>().ok()?;
        decision(response.error_code, response.error_message)
    };
    node.cluster.peers.ask_active(request, result).await?
}

fn intent(node: &Node, request: &AlterRemoteLogsRequest<'_>) -> Option<AlterRemoteLogs> {
    Some(match request.action {
        USE_STORE => AlterRemoteLogs::UseStore(request.id),
        EXPIRE => AlterRemoteLogs::Expire(request.id),
        FORGET => AlterRemoteLogs::Forget(request.id),
        ATTACH => {
            let topic = NewTopic {
                id: request.id,
                num_partitions: request.partitions.len().try_into().ok()?,
                replication_factor: request.replication_factor,
                configs: request.configs.iter().map(|one| (one.name.to_owned(), Some(one.value.to_owned()))).collect(),
                ..node.new_topic(request.name)
            };
            let creation = CreateTopics { topics: vec![topic], ..node.topic_creation(false) };
            let starts =
                request.partitions.iter().map(|one| (Offset(one.log_end_offset), LeaderEpoch(one.leader_epoch)));
            AlterRemoteLogs::Attach(decided_here(creation, &node.config, node.view().image()), starts.collect())
        }
        _ => return None,
    })
}

async fn decide(node: &Node, intent: Option<AlterRemoteLogs>) -> Result<(), KafkaError> {
    let reply = node.cluster.control.ask(MetadataOp::AlterRemoteLogs(intent.ok_or(ErrorCode::INVALID_REQUEST)?)).await;
    reply.map(drop).map_err(|error| KafkaError::new(error.code(), error.to_string()))
}
