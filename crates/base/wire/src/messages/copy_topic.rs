//! CopyTopic: undeletes or forks a topic. The API is an extension of Ottla. ApiVersions does not list it, and Apache
//! Kafka's brokers close the connection.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request to create a topic with the records and configs of another one.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20012, versions = 0..=0, flexible = 0..)]
pub struct CopyTopicRequest<'a> {
    /// The id of the topic to copy.
    pub source_id: Uuid,
    /// `true` to undelete a deleted topic, `false` to fork one that exists.
    pub is_undelete: bool,
    /// The name of the new topic.
    pub name: &'a str,
    /// The latest timestamp that a fork takes, in milliseconds since 1970; -1 for all records, or [`AT_OFFSETS`].
    #[kafka(default = -1)]
    pub until_timestamp: i64,
    /// The configs in which the new topic differs from the source.
    pub configs: Array<'a, CopyConfig<'a>>,
    /// `true` if the broker only describes the new topic, and creates nothing.
    pub validate_only: bool,
    /// The offset at which each partition of a fork ends, in the order of their numbers. Counts with [`AT_OFFSETS`].
    #[kafka(tag = 0)]
    pub end_offsets: Array<'a, i64>,
}

/// The `until_timestamp` that asks for a fork up to [`CopyTopicRequest::end_offsets`]. Nodes before 0.42.0 don't know
/// that field, and refuse the value instead of copying all records.
pub const AT_OFFSETS: i64 = -2;

/// One config of the new topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CopyConfig<'a> {
    /// The key of the config.
    pub name: &'a str,
    pub value: &'a str,
}

/// The topic that a [`CopyTopicRequest`] has created, or would create.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20012, versions = 0..=0, flexible = 0..)]
pub struct CopyTopicResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why the topic was not created; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The id of the new topic; zero if none was created.
    pub topic_id: Uuid,
    /// `true` if the new topic is an unfinished restore from a backup, which serves no producers or consumers.
    pub is_being_restored: bool,
    /// The partitions of the new topic, sorted by partition number; empty after an error.
    pub partitions: Array<'a, CopiedPartition<'a>>,
    /// `true` if share groups continue in the new topic where they were in the deleted one.
    #[kafka(tag = 0)]
    pub restores_share_groups: bool,
}

/// One partition of the new topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct CopiedPartition<'a> {
    pub log_start_offset: i64,
    /// The log end offset, after the markers of transactions that the copy ends.
    pub log_end_offset: i64,
    /// The size of the records in one replica.
    pub bytes: i64,
    /// `true` if the partition has records, and all of them are older than `retention.ms` of the new topic.
    pub is_past_retention: bool,
    /// The number of unfinished or aborted transactions that get an abort marker in the copy.
    pub aborted_transactions: i32,
    /// The ids of the brokers that have a replica, the preferred leader first.
    pub replicas: Array<'a, i32>,
    /// The number of replicas that the partition had on brokers that have left the cluster, and that no other broker
    /// can take.
    #[kafka(tag = 0)]
    pub missing_replicas: i32,
    /// The size of the records that a fork copies within the store of tiered storage.
    #[kafka(tag = 1)]
    pub remote_bytes: i64,
}
