//! DiscardDeletedTopic (key 20009), version 0: makes the deletion of a kept topic final. Only Ottla has this API.

use std::sync::Arc;

use api::call::{Call, HandlerResult, Responder};
use api::schema_ids;
use metadata::MetadataOp;
use metadata::topic_copy::check_support;
use net::Outbox;
use replica_runtime::error_codes::refusal_error;
use security::audit::AuditedChange;
use wire::messages::discard_deleted_topic::{DiscardDeletedTopicRequest, DiscardDeletedTopicResponse};
use wire::{ErrorCode, KafkaError};

use super::kept_topic_access;
use super::kept_topics_forwarding::forward_to_active;

/// Responds when the topic can no longer be undeleted. The brokers then remove its logs and its groups' offsets.
pub fn handle(call: &Call<'_>, request: DiscardDeletedTopicRequest, outbox: &mut Outbox) -> HandlerResult {
    if let Err(error) = check_controller(call, &request) {
        respond(&call.responder(), &error, outbox);
        return HandlerResult::Done;
    }
    if let Some(result) = forward_to_active(call, &request, respond) {
        return result;
    }
    let (responder, node, authorization) = (call.responder(), Arc::clone(call.node), call.authorization());
    let (id, client) = (request.topic_id, call.connection.forwarded());
    let name = match check(call, &request) {
        Ok(name) => name,
        Err(code) => {
            respond(&responder, &code.into(), outbox);
            return HandlerResult::Done;
        }
    };
    HandlerResult::later(async move {
        schema_ids::before_deletion(&node, &name).await;
        let result = match node.cluster.control.ask(MetadataOp::DiscardDeletedTopics(vec![id])).await {
            Ok(_) => {
                let (topic, principal) = (&*name, client.principal.as_str());
                tracing::info!(topic, %id, ?principal, host = %client.address, "discarded a deleted topic");
                authorization.note_changes(std::iter::once(AuditedChange::of_discarded_topic(topic)));
                ErrorCode::NONE.into()
            }
            Err(error) => KafkaError::new(error.code(), error.to_string()),
        };
        move |outbox: &mut Outbox| respond(&responder, &result, outbox)
    })
}

/// Checks that the active controller can discard the topic. A topic that was kept before a broker of Apache Kafka
/// registered can still be discarded, because that broker skips the record and keeps no logs.
fn check_controller(call: &Call<'_>, request: &DiscardDeletedTopicRequest) -> Result<(), KafkaError> {
    let (image, quorum) = (call.view.image(), call.node.cluster.quorum.state());
    let is_own = quorum.is_active || quorum.status.leader.is_none_or(|node| image.has_ottla_controller(node));
    match check_support(image) {
        Err(refusal) if !is_own || image.deleted_topics().by_id(request.topic_id).is_none() => {
            Err(refusal_error(&refusal))
        }
        _ => Ok(()),
    }
}

/// Returns the name of the deleted topic if the client may delete a topic of that name.
fn check(call: &Call<'_>, request: &DiscardDeletedTopicRequest) -> Result<Arc<str>, ErrorCode> {
    let kept = call.view.image().deleted_topics().by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
    kept_topic_access::check_delete(call, &kept.name)?;
    Ok(Arc::clone(&kept.name))
}

fn respond(responder: &Responder, result: &KafkaError, outbox: &mut Outbox) {
    let (error_code, error_message) = (result.code, result.message.as_deref());
    responder.respond(outbox, &DiscardDeletedTopicResponse { error_code, error_message, ..Default::default() });
}
