//! InitializeShareGroupState: makes the share coordinator store a new state for share partitions (KIP-932). The group
//! coordinator sends it.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request to give some share partitions of one group a new state.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 83, versions = 0..=0, flexible = 0..)]
pub struct InitializeShareGroupStateRequest<'a> {
    pub group_id: &'a str,
    /// The share partitions to initialize, grouped by topic.
    pub topics: Array<'a, InitializeStateData<'a>>,
}

/// The share partitions of one topic to initialize.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct InitializeStateData<'a> {
    pub topic_id: Uuid,
    /// The new states, one entry for each partition.
    pub partitions: Array<'a, PartitionData>,
}

/// The new state of one share partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    pub partition: i32,
    /// The state epoch of the share partition, which rises each time that the group coordinator initializes the state.
    pub state_epoch: i32,
    /// The start offset of the share partition; -1 if its leader shall choose one by `share.auto.offset.reset`.
    pub start_offset: i64,
    /// The `log_end_offset` of a summary that the sender has read just before; -1 for none. The share coordinator
    /// refuses the request if the state was initialized or deleted since. An extension of Ottla.
    #[kafka(tag = 20000, default = -1)]
    pub seen_offset: i64,
}

/// The result for each partition of an [`InitializeShareGroupStateRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 83, versions = 0..=0, flexible = 0..)]
pub struct InitializeShareGroupStateResponse<'a> {
    /// The results, grouped by topic.
    pub results: Array<'a, InitializeStateResult<'a>>,
}

/// The results of initializing the share partitions of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct InitializeStateResult<'a> {
    pub topic_id: Uuid,
    /// The results, one entry for each partition.
    pub partitions: Array<'a, PartitionResult<'a>>,
}

/// The result of initializing one share partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionResult<'a> {
    pub partition: i32,
    /// The reason why the state was not stored, such as FENCED_STATE_EPOCH; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
}
