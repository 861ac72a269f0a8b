//! DiscardDeletedTopic (key 20009), version 0: ends the keeping of a deleted topic. Only Ottla has this API.

use std::sync::Arc;

use access::Operation;
use metadata::MetadataOp;
use net::Outbox;
use security::audit::AuditedChange;
use wire::messages::discard_deleted_topic::{DiscardDeletedTopicRequest, DiscardDeletedTopicResponse};
use wire::{ErrorCode, KafkaError};

use super::kept_topics_forwarding::forward_or_refuse;
use crate::call::{Call, HandlerResult, Responder};

/// Responds when the topic can no longer be undeleted. The brokers then remove its logs and its groups' offsets.
pub fn handle(call: &Call<'_>, request: DiscardDeletedTopicRequest, outbox: &mut Outbox) -> HandlerResult {
    if let Some(result) = forward_or_refuse(call, &request, outbox, respond) {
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

/// Returns the name of the deleted topic if the client may delete a topic of that name.
fn check(call: &Call<'_>, request: &DiscardDeletedTopicRequest) -> Result<Arc<str>, ErrorCode> {
    let kept = call.view.image().deleted_topics().by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
    call.authorization().check_topic_or_cluster(Operation::Delete, &kept.name)?;
    Ok(Arc::clone(&kept.name))
}

fn respond(responder: &Responder, result: &KafkaError, outbox: &mut Outbox) {
    let (error_code, error_message) = (result.code, result.message.as_deref());
    responder.respond(outbox, &DiscardDeletedTopicResponse { error_code, error_message, ..Default::default() });
}
