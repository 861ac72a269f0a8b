//! StageReplicas: has a broker describe or link its logs of a topic, for an undelete or a fork. The API is an extension
//! of Ottla. ApiVersions does not list it, and a broker sends it only if all nodes support it.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for one step of a copy on the replicas of one broker.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20014, versions = 0..=0, flexible = 0..)]
pub struct StageReplicasRequest<'a> {
    /// The step: one of the constants of this module, such as [`INSPECT`].
    pub step: i8,
    /// The id of the topic that is copied.
    pub source_id: Uuid,
    /// `true` if the source must be a deleted topic, `false` if it must exist.
    pub is_undelete: bool,
    /// The id of the new topic.
    pub target_id: Uuid,
    /// For [`INSPECT`] the latest timestamp to take, or -1 for all records; for [`STAGE`] the timestamp of markers.
    pub timestamp: i64,
    /// The partitions of the step. [`INSPECT`] uses only their indexes, and the steps for transactions only their
    /// indexes and the transactions of the first partition.
    pub partitions: Array<'a, PartitionCut<'a>>,
}

/// The step that describes the logs of the source, and changes nothing.
pub const INSPECT: i8 = 0;
/// The step that prepares the logs of the new topic.
pub const STAGE: i8 = 1;
/// The step that removes the prepared logs of a copy that has failed.
pub const UNSTAGE: i8 = 2;
/// The step that rolls the logs of the source, so that a cut at their end needs no copy of a large segment.
pub const SEAL: i8 = 3;
/// The step that asks coordinators for the results of the transactions that are open in the logs of a deleted topic.
/// The request names partitions of `__transaction_state`. The response has the results that each partition stores.
pub const FIND_RESULTS: i8 = 4;
/// The step that does the work of [`FIND_RESULTS`], and first aborts those of the transactions that are undecided.
pub const END_TRANSACTIONS: i8 = 5;
/// The step that does the work of [`INSPECT`] for the records below the `end_offset` of each partition.
pub const INSPECT_BELOW: i8 = 6;

/// The offsets at which the log of one partition is cut.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionCut<'a> {
    pub partition_index: i32,
    /// The log start offset of the copy.
    pub start_offset: i64,
    /// The offset after the last batch that is copied.
    pub end_offset: i64,
    /// The leader epoch of the record before `end_offset`; -1 if there is none.
    pub last_epoch: i32,
    /// The leader epoch of the markers.
    pub marker_epoch: i32,
    /// The transactions that get a marker after the cut.
    pub transactions: Array<'a, TransactionAtCut>,
}

/// A transaction that has records before the cut, and no marker there.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct TransactionAtCut {
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// `true` if the source has committed the transaction.
    pub is_committed: bool,
}

/// The results of a [`StageReplicasRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20014, versions = 0..=0, flexible = 0..)]
pub struct StageReplicasResponse<'a> {
    /// The time for which the broker delays the sender because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why the broker did not carry out the step; `NONE` means success.
    pub error_code: ErrorCode,
    /// The epoch of the broker's registration.
    pub broker_epoch: i64,
    /// The results in the order of the request's partitions.
    pub partitions: Array<'a, ReplicaStepResult<'a>>,
}

/// The result of a step for one replica.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReplicaStepResult<'a> {
    /// The reason why the step has failed; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// `true` if [`STAGE`] has prepared the whole log. The other fields are the result of [`INSPECT`].
    pub is_complete: bool,
    pub log_start_offset: i64,
    /// The offset after the last batch that can be copied.
    pub end_offset: i64,
    /// The leader epoch of the record before `end_offset`; -1 if there is none.
    pub last_epoch: i32,
    /// The high watermark as the replica knows it.
    pub high_watermark: i64,
    /// The size of the batches below `end_offset`.
    pub bytes: i64,
    /// The largest timestamp below `end_offset`, or a later one; -1 if there are no records.
    pub newest_timestamp: i64,
    /// The transactions that have records below `end_offset`, and no marker there.
    pub transactions: Array<'a, TransactionAtCut>,
    /// The number of offsets below `log_start_offset` whose records only tiered storage has.
    #[kafka(tag = 0)]
    pub remote_offsets: i64,
}
