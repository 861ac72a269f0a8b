//! ListDeletedTopics (key 20013), version 0: returns the deleted topics that can be undeleted. Only Ottla has this API.

use access::{Operation, Resource};
use net::Outbox;
use wire::KafkaError;
use wire::messages::list_deleted_topics::{ListDeletedTopicsRequest, ListDeletedTopicsResponse, ListedDeletedTopic};

use super::kept_topics_forwarding::forward_or_refuse;
use crate::call::{Call, HandlerResult, Responder};

/// Responds with the deleted topics that have not expired and that the client may describe.
pub fn handle(call: &Call<'_>, request: ListDeletedTopicsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if let Some(result) = forward_or_refuse(call, &request, outbox, refuse) {
        return result;
    }
    let (authorization, now_ms) = (call.authorization(), call.node.clock.now_ms());
    let kept = call.view.image().deleted_topics().iter().filter(|kept| {
        request.name.is_none_or(|name| *name == *kept.name)
            && !kept.is_expired(now_ms)
            && authorization.may(Operation::Describe, Resource::topic(&kept.name))
    });
    let topics = kept.map(|kept| ListedDeletedTopic {
        name: &kept.name,
        topic_id: kept.topic_id,
        partitions: i32::try_from(kept.partitions.len()).unwrap_or(i32::MAX),
        deleted_timestamp: kept.deleted_ms,
        expiry_timestamp: kept.expires_ms,
    });
    let response = ListDeletedTopicsResponse { topics: topics.collect(), error_message: None, ..Default::default() };
    call.respond(outbox, &response);
    HandlerResult::Done
}

fn refuse(responder: &Responder, error: &KafkaError, outbox: &mut Outbox) {
    let (error_code, error_message) = (error.code, error.message.as_deref());
    responder.respond(outbox, &ListDeletedTopicsResponse { error_code, error_message, ..Default::default() });
}
