//! AlterPartitionReassignments: moves replicas of partitions to other brokers (KIP-455).
//!
//! Changes by version:
//! - 1: the number of replicas may be held fixed (KIP-860).

use crate::{Array, ErrorCode, Message};

/// A request to move replicas to other brokers.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 45, versions = 0..=1, flexible = 0..)]
pub struct AlterPartitionReassignmentsRequest<'a> {
    /// The time limit for starting to move the replicas, in milliseconds.
    #[kafka(default = 60000)]
    pub timeout_ms: i32,
    /// `true` if a partition may get another number of replicas.
    #[kafka(versions = 1.., default = true)]
    pub allow_replication_factor_change: bool,
    /// The partitions whose replicas shall move, grouped by topic.
    pub topics: Array<'a, ReassignableTopic<'a>>,
    /// `true` if the request chooses the replication factor of its topics, as `ottla topic replicas` does. The field is
    /// an extension of Ottla.
    #[kafka(tag = 20000)]
    pub chooses_replication_factor: bool,
}

/// The partitions of one topic whose replicas shall move.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReassignableTopic<'a> {
    pub name: &'a str,
    /// The partitions of the topic whose replicas shall move, with their new brokers.
    pub partitions: Array<'a, ReassignablePartition<'a>>,
}

/// A partition whose replicas shall move, with their new brokers.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReassignablePartition<'a> {
    pub partition_index: i32,
    /// The ids of the brokers that shall have a replica of the partition, the preferred leader first; null cancels a
    /// move in progress.
    pub replicas: Option<Array<'a, i32>>,
}

/// The result for each partition of an [`AlterPartitionReassignmentsRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 45, versions = 0..=1, flexible = 0..)]
pub struct AlterPartitionReassignmentsResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// `true` if partitions may get another number of replicas, as in the request.
    #[kafka(versions = 1.., default = true)]
    pub allow_replication_factor_change: bool,
    /// The reason why the whole request was refused; `NONE` means that each partition has its own result.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The results of moving replicas, grouped by topic.
    pub responses: Array<'a, ReassignableTopicResponse<'a>>,
}

/// The results of moving replicas of partitions of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReassignableTopicResponse<'a> {
    pub name: &'a str,
    /// The results of moving replicas, one entry for each partition.
    pub partitions: Array<'a, ReassignablePartitionResponse<'a>>,
}

/// The result of moving the replicas of one partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReassignablePartitionResponse<'a> {
    pub partition_index: i32,
    /// The reason why the replicas of this partition do not move; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
}
