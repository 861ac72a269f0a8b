//! AttachTopic: creates a topic with the records that the store of tiered storage has of another one. The API is an
//! extension of Ottla, and ApiVersions does not list it.

use record::Uuid;

use super::copy_topic::CopyConfig;
use crate::{Array, ErrorCode, Message};

/// A request to create a topic from the objects below `CLUSTER-ID/REMOTE-LOG-ID` in the brokers' store.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20031, versions = 0..=0, flexible = 0..)]
pub struct AttachTopicRequest<'a> {
    pub cluster_id: Uuid,
    pub remote_log_id: Uuid,
    /// The name of the new topic.
    pub name: &'a str,
    /// The number of replicas; -1 for the cluster's default.
    pub replication_factor: i16,
    /// The configs in which the new topic differs from the stored one.
    pub configs: Array<'a, CopyConfig<'a>>,
}

/// The confirmation that the topic exists. Its leaders may still be reading their manifests.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20031, versions = 0..=0, flexible = 0..)]
pub struct AttachTopicResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds.
    pub throttle_time_ms: i32,
    /// The reason why the request has failed; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The partitions in the order of their numbers.
    pub partitions: Array<'a, AttachedPartition>,
}

/// The records with which a partition of an attached topic begins.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct AttachedPartition {
    pub log_start_offset: i64,
    pub log_end_offset: i64,
    /// The first leader epoch of the partition, which is above those of all its records.
    pub leader_epoch: i32,
}
