//! Creates topics that clients need but didn't create themselves: internal topics such as `__consumer_offsets`,
//! those of `auto.create.topics.enable`, and topics for dead letters.

mod internal_topics;

use std::sync::Arc;

use controller_runtime::control::ControllerCommandError;
use controller_runtime::default_replication_factor::{decided_elsewhere, decided_here};
use metadata::decide::{CreateTopics, NewTopic};
use replica_runtime::error_codes::refusal_error;
use replica_runtime::internal_topics::InternalTopic;
use wire::{ErrorCode, KafkaError};

use crate::node::Node;
use crate::topic_rules;

/// The configs of an adopted or attached topic. The cluster's defaults or an old retention could delete its records.
pub const KEEP_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// A topic that was not created.
pub struct TopicCreationFailure {
    pub name: String,
    /// The reason why the topic was not created, such as TOPIC_ALREADY_EXISTS.
    pub error: KafkaError,
}

/// Creates the internal topic `name`, and logs a failure.
/// The caller learns from the next view of the cluster whether the topic exists.
pub async fn create_internal_topic(node: &Node, name: &str) {
    let failure = try_internal_topic(node, name, false).await;
    // Another request may have created the topic meanwhile.
    if let Some(reason) = failure.filter(|error| error.code != ErrorCode::TOPIC_ALREADY_EXISTS) {
        tracing::warn!(topic = name, %reason, "could not create an internal topic that clients need");
    }
}

/// Has the active controller create the internal topic `name`. With `validate_only`, the controller only checks whether
/// it could. Returns the reason why not, such as TOPIC_ALREADY_EXISTS; `None` on success.
pub async fn try_internal_topic(node: &Node, name: &str, validate_only: bool) -> Option<KafkaError> {
    // The number of replicas follows from the brokers.
    node.cluster.peers.first_nodes().joined().await;
    let topics = vec![internal_topic(node, name)?];
    submit(node, CreateTopics { topics, ..node.topic_creation(validate_only) }, None)
        .await
        .pop()
        .map(|failed| failed.error)
}

/// Returns the internal topic `name` as the controller is asked to create it; `None` for any other name.
pub fn internal_topic(node: &Node, name: &str) -> Option<NewTopic> {
    Some(internal_topics::new_topic(InternalTopic::named(name, &node.config)?, node))
}

/// Begins to create the topics that the tasks of the thread `queues` ask for, one at a time.
pub fn create_wanted_topics(node: &Arc<Node>) {
    let (background, weak) = (Arc::clone(&node.coordinators.background), Arc::downgrade(node));
    node.coordinators.background.runtime().spawn(async move {
        loop {
            let wanted = background.next_wanted_topic().await;
            let Some(node) = weak.upgrade() else { return };
            // Many tasks ask for the same topic, and some have given up by now.
            let is_needed = !wanted.done.is_closed() && node.view().image().topic(&wanted.name).is_none();
            let of_users = || NewTopic { configs: wanted.configs, ..node.new_topic(&wanted.name) };
            let topic = internal_topic(&node, &wanted.name).unwrap_or_else(of_users);
            let failed = if is_needed { create(&node, vec![topic], None).await.pop() } else { None };
            let failed = failed.filter(|failed| failed.error.code != ErrorCode::TOPIC_ALREADY_EXISTS);
            let _ = wanted.done.send(failed.map_or(Ok(()), |failed| Err(failed.error)));
        }
    });
}

/// Has the active controller create `topics`, whichever node it is. Returns those that were not created. `user` is
/// the principal whose request causes the creation, which then must keep the rules for topics.
pub async fn create(node: &Node, topics: Vec<NewTopic>, user: Option<&str>) -> Vec<TopicCreationFailure> {
    submit(node, CreateTopics { topics, ..node.topic_creation(false) }, user).await
}

async fn submit(node: &Node, creation: CreateTopics, user: Option<&str>) -> Vec<TopicCreationFailure> {
    let names: Vec<String> = creation.topics.iter().map(|topic| topic.name.clone()).collect();
    // An empty topic would hide a stray: groups would start over, and transactions would never end.
    if names.iter().any(|name| node.view().has_stray(name)) {
        let reason = "the cluster's metadata has lost changes, and maybe this topic; `ottla cluster` shows what to do";
        let error = KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, reason.to_owned());
        return names.into_iter().map(|name| TopicCreationFailure { name, error: error.clone() }).collect();
    }
    node.cluster.peers.first_nodes().joined().await;
    let here = decided_here(creation.clone(), &node.config, node.view().image());
    let requester = user.and_then(|user| topic_rules::requester(node, user));
    // A node that knows no rules knows no user in the request either.
    let user = user.filter(|_| requester.is_some());
    // This node's controller is tried first: only its reply says for certain whether it is the active one.
    let error = match node.cluster.control.clone().ruled(requester).create_topics(here).await {
        Ok(results) => {
            let failed = |(name, refusal)| TopicCreationFailure { name, error: refusal_error(&refusal) };
            return results.into_iter().filter_map(|one| Some((one.name, one.result.err()?))).map(failed).collect();
        }
        Err(ControllerCommandError::NotController) => {
            match node.cluster.peers.create_topics(&decided_elsewhere(creation, &node.config), user).await {
                Ok(results) => {
                    let failed = results.into_iter().filter(|(_, error)| !error.code.is_none());
                    return failed.map(|(name, error)| TopicCreationFailure { name, error }).collect();
                }
                Err(code) => code.into(),
            }
        }
        Err(error) => KafkaError::new(error.code(), error.to_string()),
    };
    names.into_iter().map(|name| TopicCreationFailure { name, error: error.clone() }).collect()
}
