//! ReadShareGroupStateSummary: returns the start offsets and epochs of share partitions (KIP-932). The group
//! coordinator sends it to the share coordinator.
//!
//! Changes by version:
//! - 1: the number of finished records, for the lag (KIP-1226).

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for the start offsets of some share partitions of one group.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 87, versions = 0..=1, flexible = 0..)]
pub struct ReadShareGroupStateSummaryRequest<'a> {
    pub group_id: &'a str,
    /// The share partitions to read, grouped by topic.
    pub topics: Array<'a, ReadStateSummaryData<'a>>,
    /// `true` if the response shall have [`PartitionResult::log_end_offset`]. An extension of Ottla.
    #[kafka(tag = 20000)]
    pub include_log_end: bool,
}

/// The share partitions of one topic to read.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateSummaryData<'a> {
    pub topic_id: Uuid,
    pub partitions: Array<'a, PartitionData>,
}

/// A share partition to read.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    pub partition: i32,
    /// A leader epoch of the partition, which the share coordinator ignores.
    pub leader_epoch: i32,
}

/// The start offset of each partition of a [`ReadShareGroupStateSummaryRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 87, versions = 0..=1, flexible = 0..)]
pub struct ReadShareGroupStateSummaryResponse<'a> {
    /// The results, grouped by topic.
    pub results: Array<'a, ReadStateSummaryResult<'a>>,
}

/// The start offsets of the share partitions of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateSummaryResult<'a> {
    pub topic_id: Uuid,
    /// The start offsets, one entry for each partition.
    pub partitions: Array<'a, PartitionResult<'a>>,
}

/// The start offset and the epochs of one share partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionResult<'a> {
    pub partition: i32,
    /// The reason why the start offset is not returned; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The state epoch of the share partition, which rises each time that the group coordinator initializes the state.
    pub state_epoch: i32,
    /// The latest leader epoch that the share coordinator has stored.
    pub leader_epoch: i32,
    /// The offset below which all records are finished; -1 if there is none yet.
    pub start_offset: i64,
    /// The number of offsets from the start offset on that are acknowledged or archived; -1 if unknown.
    #[kafka(versions = 1.., default = -1)]
    pub delivery_complete_count: i32,
    /// The end of the share coordinator's log; -1 unless requested. An extension of Ottla.
    #[kafka(tag = 20000, default = -1)]
    pub log_end_offset: i64,
}
