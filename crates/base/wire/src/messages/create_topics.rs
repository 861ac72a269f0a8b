//! CreateTopics: creates topics.
//!
//! Apache Kafka 4 supports no versions below 2 (KIP-896). Changes by version:
//! - 2: throttle time in the response.
//! - 4: the broker can choose the numbers of partitions and replicas (KIP-464).
//! - 5: flexible encoding (KIP-482); the topic's configs in the response (KIP-525).
//! - 6: THROTTLING_QUOTA_EXCEEDED may be returned (KIP-599).
//! - 7: topic id in the response (KIP-516).

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request to create topics.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 19, versions = 2..=7, flexible = 5..)]
pub struct CreateTopicsRequest<'a> {
    pub topics: Array<'a, CreatableTopic<'a>>,
    /// The time limit for creating the topics, in milliseconds.
    #[kafka(default = 60000)]
    pub timeout_ms: i32,
    /// `true` if the broker only validates the request and creates nothing.
    pub validate_only: bool,
    /// Ottla's own: in the request of a node, the principal whose request has caused it; otherwise empty.
    #[kafka(versions = 5.., tag = 20000)]
    pub user: &'a str,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CreatableTopic<'a> {
    pub name: &'a str,
    /// The number of partitions of the new topic; -1 for the broker's default, or if `assignments` is set.
    pub num_partitions: i32,
    /// The number of replicas of each partition of the new topic; -1 for the broker's default, or if `assignments` is
    /// set.
    pub replication_factor: i16,
    /// The brokers that get the replicas of each partition; empty if the cluster chooses them.
    pub assignments: Array<'a, CreatableReplicaAssignment<'a>>,
    /// The configs of the new topic that differ from the broker's defaults.
    pub configs: Array<'a, CreatableTopicConfig<'a>>,
}

/// The brokers that get the replicas of one partition of the new topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CreatableReplicaAssignment<'a> {
    pub partition_index: i32,
    /// The ids of the brokers that get a replica, the preferred leader first.
    pub broker_ids: Array<'a, i32>,
}

/// A config of a topic to create, with its key and value.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CreatableTopicConfig<'a> {
    /// The config key, such as `retention.ms`.
    pub name: &'a str,
    /// The value of the config; null is refused.
    #[kafka(default = Some(""))]
    pub value: Option<&'a str>,
}

/// The result for each topic of a [`CreateTopicsRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 19, versions = 2..=7, flexible = 5..)]
pub struct CreateTopicsResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The results of creating topics, one entry for each topic.
    pub topics: Array<'a, CreatableTopicResult<'a>>,
}

/// The result of creating one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CreatableTopicResult<'a> {
    pub name: &'a str,
    /// The id of the topic; zero after an error.
    #[kafka(versions = 7..)]
    pub topic_id: Uuid,
    /// The reason why this topic was not created; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The reason why `configs` is missing, such as TOPIC_AUTHORIZATION_FAILED; `NONE` if it is present.
    #[kafka(versions = 5.., tag = 0)]
    pub topic_config_error_code: ErrorCode,
    /// The number of partitions of the new topic; -1 if unknown.
    #[kafka(versions = 5.., default = -1)]
    pub num_partitions: i32,
    /// The number of replicas of each partition of the new topic; -1 if unknown.
    #[kafka(versions = 5.., default = -1)]
    pub replication_factor: i16,
    /// The configs of the new topic; null if the client may not read them.
    #[kafka(versions = 5.., default = Some(Array::EMPTY))]
    pub configs: Option<Array<'a, CreatableTopicConfigs<'a>>>,
}

/// A config of a created topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CreatableTopicConfigs<'a> {
    /// The config key, such as `retention.ms`.
    pub name: &'a str,
    /// The value of the config; null if it is a secret.
    #[kafka(default = Some(""))]
    pub value: Option<&'a str>,
    /// `true` if the config cannot be changed.
    pub read_only: bool,
    /// The source of the value, a number of Kafka's `ConfigSource`, such as 1 for the topic itself; -1 if unknown.
    #[kafka(default = -1)]
    pub config_source: i8,
    /// `true` if the value is a secret, such as a password.
    pub is_sensitive: bool,
}
