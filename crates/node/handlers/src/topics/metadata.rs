//! Metadata (key 3), versions 0-13: brokers, topics and partition leaders. v4 may forbid the creation of topics, v7
//! leader epochs, v9 flexible, v10 topic ids in responses, v12 topic ids in requests (KIP-516), v13 an error code for
//! the whole response.
//!
//! Missing topics are created first, if the broker and the client allow that, so that the first response already
//! contains them.

mod auto_create;
mod response;

use std::collections::HashSet;

use api::call::{Call, HandlerResult, directions};
use api::listener_view::ListenerClusterView;
use api::listings;
use net::{DeferredResponse, Outbox};
use record::Uuid;
use wire::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic};
use wire::{ErrorCode, Text};

use response::{MetadataQuery, RequestedTopic};

/// Responds with the brokers and the requested topics. Creates missing topics first, if the broker and the client allow
/// that.
pub fn handle(call: &Call<'_>, request: MetadataRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let topics = match requested_topics(call.version(), &request) {
        Ok(topics) => topics,
        Err(error_code) => return reject(call, &request, error_code, outbox),
    };
    // A node that was removed while it runs may be the only one with this listener.
    if ListenerClusterView::new(call.view, call.node, call.connection.listener).brokers().next().is_none() {
        let reason = "no broker of the cluster has this listener, so the client must ask another node".into();
        return HandlerResult::Later(Box::pin(std::future::ready(DeferredResponse::Close(reason))));
    }
    let query = MetadataQuery::new(call, &request, topics);
    if query.is_for_all_topics() && listings::is_large(call.view) {
        return list_all(call, query);
    }
    // Before version 4 a client can't forbid the creation.
    let may_create = call.version() < 4 || request.allow_auto_topic_creation;
    let missing = if may_create { auto_create::missing_topics(call, &query) } else { Vec::new() };
    let (missing, refused) = query.creatable(missing);
    if missing.is_empty() {
        query.respond(call.node, call.view, &refused, outbox);
        return HandlerResult::after_directions(call.node);
    }
    auto_create::create_then_respond(call, query, missing, refused)
}

/// Responds with all topics of a large cluster, away from the event loop.
fn list_all(call: &Call<'_>, query: MetadataQuery) -> HandlerResult {
    listings::later(
        call,
        move |node, view| (query.answer(node, view, &[]), query),
        |(answer, query), node| directions(node, move |outbox| query.send(answer, outbox)),
    )
}

/// Returns the topics that a Metadata request names, each once; `None` for all topics. Version 0 cannot send a null
/// list, so its empty list means all.
fn requested_topics(version: i16, request: &MetadataRequest<'_>) -> Result<Option<Vec<RequestedTopic>>, ErrorCode> {
    let Some(topics) = &request.topics else { return Ok(None) };
    if version == 0 && topics.is_empty() {
        return Ok(None);
    }
    let topics: Result<Vec<_>, ErrorCode> = topics.iter().map(|topic| requested_topic(version, &topic)).collect();
    let mut seen = HashSet::new();
    topics.map(|topics| Some(topics.into_iter().filter(|topic| seen.insert(topic.clone())).collect()))
}

fn requested_topic(version: i16, topic: &MetadataRequestTopic<'_>) -> Result<RequestedTopic, ErrorCode> {
    match topic.name {
        Some(name) if topic.topic_id == Uuid::ZERO => Ok(RequestedTopic::Name(name.to_str().into_owned())),
        // The id decides, even if the request has a name too.
        _ if version >= 12 && topic.topic_id != Uuid::ZERO => Ok(RequestedTopic::Id(topic.topic_id)),
        _ => Err(ErrorCode::INVALID_REQUEST),
    }
}

/// Responds to an invalid Metadata request with the error for every topic.
fn reject(call: &Call<'_>, request: &MetadataRequest<'_>, error_code: ErrorCode, outbox: &mut Outbox) -> HandlerResult {
    let topics = request.topics.iter().flat_map(|topics| topics.iter()).map(|topic| MetadataResponseTopic {
        error_code,
        // Names may be null from version 12 on.
        name: topic.name.and_then(Text::as_str).or((call.version() < 12).then_some("")),
        topic_id: topic.topic_id,
        ..Default::default()
    });
    call.respond(outbox, &MetadataResponse { error_code, topics: topics.collect(), ..Default::default() });
    HandlerResult::Done
}
