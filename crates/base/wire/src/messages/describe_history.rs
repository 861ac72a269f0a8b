//! DescribeHistory: returns the traffic, the latencies and the lag that one node has measured in the last hour. The API
//! is an extension of Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use crate::{Array, ErrorCode, Message};

/// The most groups in one request.
pub const GROUPS_MAX: usize = 100;
/// The most topics in one request.
pub const TOPICS_MAX: usize = 10_000;

/// A request for the last hour of one node, and of groups that the node coordinates.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20021, versions = 0..=0, flexible = 0..)]
pub struct DescribeHistoryRequest<'a> {
    /// `true` if the response shall contain [`DescribeHistoryResponse::steps`], which needs Describe on the cluster.
    pub include_node: bool,
    /// The ids of at most [`GROUPS_MAX`] groups whose lag the response shall contain.
    pub groups: Array<'a, &'a str>,
    /// The names of at most [`TOPICS_MAX`] topics whose traffic the response shall contain.
    #[kafka(tag = 0)]
    pub topics: Array<'a, &'a str>,
    /// The time without progress from which [`DescribeHistoryResponse::standing_groups`] has a group, in milliseconds;
    /// 0 if no such groups are wanted.
    #[kafka(tag = 1)]
    pub standing_for_ms: i64,
}

/// The last hour of one node.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20021, versions = 0..=0, flexible = 0..)]
pub struct DescribeHistoryResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why the broker refused the whole request; `NONE` means success.
    pub error_code: ErrorCode,
    /// The distance between the timestamps of two steps that follow each other, in milliseconds.
    pub step_ms: i32,
    /// The upper bounds of the buckets in which steps count latencies, in microseconds. One more bucket has no bound.
    pub latency_bounds_us: Array<'a, i64>,
    /// The steps in which the node has measured, the oldest first.
    pub steps: Array<'a, HistoryStep<'a>>,
    /// One result for each group, in the order of the request.
    pub groups: Array<'a, GroupLagHistory<'a>>,
    /// One result for each topic, in the order of the request.
    #[kafka(tag = 0)]
    pub topics: Array<'a, TopicTraffic>,
    /// The groups of the node that have a committed offset which has not moved for the requested time.
    #[kafka(tag = 1)]
    pub standing_groups: Array<'a, StandingGroup<'a>>,
}

/// The figures of a node in one step of time.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct HistoryStep<'a> {
    /// The beginning of the step, in milliseconds since 1970. It is a multiple of the length of a step.
    pub timestamp: i64,
    /// The time that the counts cover, in milliseconds.
    pub measured_ms: i64,
    /// The number of records that producers have sent.
    pub records_in: i64,
    /// The bytes of the batches that producers have sent.
    pub bytes_in: i64,
    /// The bytes of the batches that consumers have got.
    pub bytes_out: i64,
    /// The number of Produce requests in each bucket of latency. Empty buckets at the end are left out.
    pub produce_latencies: Array<'a, i32>,
    /// The number of OffsetCommit requests in each bucket of latency. Empty buckets at the end are left out.
    pub commit_latencies: Array<'a, i32>,
    /// The sum of the known lag of the groups that the node coordinates, in records; -1 if the node measures no lag.
    pub lag: i64,
    /// `true` if `lag` lacks groups or topics whose lag was unknown.
    pub is_lag_partial: bool,
}

/// The lag of one group over time, in the topics that the client may describe.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct GroupLagHistory<'a> {
    /// The reason why there are no points; `NONE` means success. POLICY_VIOLATION says that the node keeps the lag of
    /// only some groups, or of none.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The points at equal distances, the oldest first. The last one may follow sooner.
    pub points: Array<'a, LagPoint>,
    /// The committed offsets that have not moved for the longest time although records follow them.
    #[kafka(tag = 0)]
    pub standstills: Array<'a, Standstill<'a>>,
}

/// The lag of a group at one time.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LagPoint {
    /// The time, in milliseconds since 1970.
    pub timestamp: i64,
    /// The number of records that the group had not committed; -1 if unknown.
    pub lag: i64,
}

/// A committed offset that doesn't move although records follow it.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct Standstill<'a> {
    pub topic: &'a str,
    pub partition_index: i32,
    /// The committed offset.
    pub offset: i64,
    /// The time for which the node has seen that, in milliseconds.
    pub duration_ms: i64,
}

/// A group with the one of its [`Standstill`]s that has the largest lag.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StandingGroup<'a> {
    pub group_id: &'a str,
    pub topic: &'a str,
    pub partition_index: i32,
    /// The committed offset.
    pub offset: i64,
    /// The number of offsets from the committed one to the end of the partition.
    pub lag: i64,
    /// The time for which the node has seen the offset with lag, in milliseconds.
    pub duration_ms: i64,
}

/// The traffic of one topic at a node, in about the last minute.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicTraffic {
    /// The time that the counts cover, in milliseconds; 0 if the client may not describe the topic.
    pub measured_ms: i64,
    /// The number of records that producers have sent.
    pub records_in: i64,
    /// The bytes of the batches that producers have sent.
    pub bytes_in: i64,
    /// The bytes of the batches that consumers have got.
    pub bytes_out: i64,
}
