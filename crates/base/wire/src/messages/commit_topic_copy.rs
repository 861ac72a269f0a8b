//! CommitTopicCopy: has the active controller create a topic whose logs the replicas have staged. The API is an
//! extension of Ottla. ApiVersions does not list it, and a broker sends it only if all nodes support it.

use record::Uuid;

use super::copy_topic::CopyConfig;
use super::stage_replicas::PartitionCut;
use crate::{Array, ErrorCode, Message};

/// A broker's request to complete an undelete or a fork.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20015, versions = 0..=0, flexible = 0..)]
pub struct CommitTopicCopyRequest<'a> {
    /// The id of the topic that is copied.
    pub source_id: Uuid,
    /// `true` if the source is a deleted topic.
    pub is_undelete: bool,
    /// The name of the new topic.
    pub name: &'a str,
    /// The id of the new topic, under which the logs are staged.
    pub topic_id: Uuid,
    /// The configs in which the new topic differs from the source.
    pub configs: Array<'a, CopyConfig<'a>>,
    /// The partitions of the new topic, sorted by partition number.
    pub partitions: Array<'a, CommittedCopyPartition<'a>>,
    /// The principal that has asked for the copy, for the event.
    #[kafka(tag = 0)]
    pub user: &'a str,
}

/// One partition of the new topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CommittedCopyPartition<'a> {
    /// The offsets at which the replicas have cut their logs.
    pub cut: PartitionCut<'a>,
    /// The ids of the brokers that get a replica, the preferred leader first.
    pub replicas: Array<'a, i32>,
    /// The brokers that have staged the whole log.
    pub holders: Array<'a, StagedLogHolder>,
}

/// A broker that has staged the whole log of a partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StagedLogHolder {
    pub broker_id: i32,
    /// The epoch of the broker's registration when it staged the log.
    pub broker_epoch: i64,
}

/// The result of a [`CommitTopicCopyRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20015, versions = 0..=0, flexible = 0..)]
pub struct CommitTopicCopyResponse<'a> {
    /// The time for which the controller delays the broker because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why the topic was not created; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
}
