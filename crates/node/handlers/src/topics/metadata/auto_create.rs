//! Creates the missing topics that a Metadata request names (`auto.create.topics.enable`).

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use api::topic_creation::{self, create_internal_topic};
use metadata::events::{Event, kind};
use net::Outbox;
use replica_runtime::internal_topics::InternalTopic;
use wire::{ErrorCode, KafkaError};

use super::response::{AutoTopicCreationFailure, MetadataQuery};

/// Returns the topic names in the request that are valid and belong to no topic; none if the broker creates no topics
/// by itself. The name of the schema registry's topic stays free while a deleted one can be undeleted.
pub fn missing_topics(call: &Call<'_>, query: &MetadataQuery) -> Vec<String> {
    if !call.node.config.auto_create_topics {
        return Vec::new();
    }
    let valid = query.topic_names().filter(|name| metadata::check_topic_name(name).is_ok());
    // An empty topic would hide the records of a kept registry or of a stray, and take the markers of its transactions.
    let valid = valid.filter(|name| !call.node.is_kept_registry_topic(name) && !call.view.has_stray(name));
    let mut missing: Vec<_> = valid.filter(|name| call.view.image().topic(name).is_none()).cloned().collect();
    missing.sort_unstable();
    missing.dedup();
    missing
}

/// Creates the `missing` topics, then responds to the Metadata request. The client may not create the `refused` topics.
pub fn create_then_respond(
    call: &Call<'_>,
    query: MetadataQuery,
    missing: Vec<String>,
    refused: Vec<AutoTopicCreationFailure>,
) -> HandlerResult {
    let node = Arc::clone(call.node);
    let cause = "a client has asked for a missing topic, and auto.create.topics.enable is true";
    let mut event =
        Event { user: Some(call.user()), ..Event::new(kind::TOPIC, "a client has caused the creation of", cause) };
    HandlerResult::later(async move {
        let mut failures = create(&node, missing.clone(), event.user.as_deref()).await;
        for failure in failures.iter().filter(|failure| failure.error.code == ErrorCode::POLICY_VIOLATION) {
            node.cluster.events.warn_routine(refusal_event(failure, event.user.clone()));
        }

        // The controller knows only that this node has asked.
        let created = missing.iter().filter(|name| node.view().image().topic(name).is_some());
        created.for_each(|name| event.add(name, None));
        if !event.topics.is_empty() {
            node.cluster.events.keep_routine(event);
        }
        failures.extend(refused);
        // The latest view, because that of the request lacks the new topics.
        move |outbox: &mut Outbox| query.respond(&node, &node.view(), &failures, outbox)
    })
}

/// Returns the event that names the rule which has refused a topic. A Metadata response has no room for that.
fn refusal_event(failure: &AutoTopicCreationFailure, user: Option<String>) -> Event {
    let rules = failure.error.message.as_deref().unwrap_or_default();
    let mut event = Event { user, ..Event::new(kind::RULE, "a rule has refused the automatic creation of", rules) };
    event.add(&failure.name, None);
    event
}

async fn create(node: &Node, missing: Vec<String>, user: Option<&str>) -> Vec<AutoTopicCreationFailure> {
    // Internal topics have their own partition counts and configs, not the broker's defaults.
    let is_internal = |name: &String| InternalTopic::named(name, &node.config).is_some();
    let (internal, missing): (Vec<_>, Vec<_>) = missing.into_iter().partition(is_internal);
    for name in internal {
        create_internal_topic(node, &name).await;
    }
    if missing.is_empty() { Vec::new() } else { create_client_topics(node, missing, user).await }
}

async fn create_client_topics(node: &Node, missing: Vec<String>, user: Option<&str>) -> Vec<AutoTopicCreationFailure> {
    let topics = missing.iter().map(|name| node.new_topic(name)).collect();
    let failed = topic_creation::create(node, topics, user).await.into_iter();
    failed
        .filter_map(|failed| Some(AutoTopicCreationFailure { name: failed.name, error: client_error(failed.error)? }))
        .collect()
}

/// Returns the error for a client whose Metadata request names a missing topic that could not be created; `None` when
/// another request has created the topic meanwhile.
fn client_error(error: KafkaError) -> Option<KafkaError> {
    match error.code {
        ErrorCode::TOPIC_ALREADY_EXISTS => None,
        // The name is valid, so it must collide with that of another topic, as `a_b` and `a.b` do. The error is that of
        // Apache Kafka.
        ErrorCode::INVALID_TOPIC_EXCEPTION => Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into()),
        // The client would otherwise wait for the topic until its time is over.
        ErrorCode::POLICY_VIOLATION if error.message.as_ref().is_some_and(|text| text.starts_with("rule `")) => {
            Some(error)
        }
        // Apache Kafka doesn't wait for the controller, so clients know only this error for a topic on its way.
        ErrorCode::REQUEST_TIMED_OUT | ErrorCode::NOT_CONTROLLER | ErrorCode::POLICY_VIOLATION => {
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into())
        }
        _ => Some(error),
    }
}
