//! Creates topics that clients need but didn't create themselves: `__consumer_offsets`, and those of
//! `auto.create.topics.enable`.

mod internal_topics;

use cluster::control::ControllerCommandError;
use cluster::default_replication_factor::{decided_elsewhere, decided_here};
use metadata::decide::{CreateTopics, NewTopic};
use partitions::error_codes::refusal_error;
use wire::KafkaError;

use crate::node::Node;
pub use internal_topics::create_internal_topic;

/// A topic that was not created.
pub struct TopicCreationFailure {
    /// The name of the topic.
    pub name: String,
    /// The reason why the topic was not created, such as TOPIC_ALREADY_EXISTS.
    pub error: KafkaError,
}

/// Has the active controller create `topics`, whichever node it is. Returns those that were not created.
pub async fn create(node: &Node, topics: Vec<NewTopic>) -> Vec<TopicCreationFailure> {
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let creation = CreateTopics { topics, ..node.topic_creation(false) };
    let here = decided_here(creation.clone(), &node.config, node.view().image());
    // This node's controller is tried first: only its reply says for certain whether it is the active one.
    let error = match node.cluster.control.create_topics(here).await {
        Ok(results) => {
            let failed = |(name, refusal)| TopicCreationFailure { name, error: refusal_error(&refusal) };
            return results.into_iter().filter_map(|one| Some((one.name, one.result.err()?))).map(failed).collect();
        }
        Err(ControllerCommandError::NotController) => {
            match node.cluster.peers.create_topics(&decided_elsewhere(creation, &node.config)).await {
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
