//! DeleteShareGroupState: makes the share coordinator delete the state of share partitions (KIP-932). The group
//! coordinator sends it.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request to delete the state of some share partitions of one group.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 86, versions = 0..=0, flexible = 0..)]
pub struct DeleteShareGroupStateRequest<'a> {
    pub group_id: &'a str,
    /// The share partitions whose state to delete, grouped by topic.
    pub topics: Array<'a, DeleteStateData<'a>>,
}

/// The share partitions of one topic whose state to delete.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct DeleteStateData<'a> {
    pub topic_id: Uuid,
    /// The partitions whose state to delete.
    pub partitions: Array<'a, PartitionData>,
}

/// A share partition whose state to delete.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    pub partition: i32,
    /// The `log_end_offset` of a summary that the sender has read just before; -1 for none. The share coordinator
    /// refuses the request if the state was initialized or deleted since. An extension of Ottla.
    #[kafka(tag = 20000, default = -1)]
    pub seen_offset: i64,
}

/// The result for each partition of a [`DeleteShareGroupStateRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 86, versions = 0..=0, flexible = 0..)]
pub struct DeleteShareGroupStateResponse<'a> {
    /// The results, grouped by topic.
    pub results: Array<'a, DeleteStateResult<'a>>,
}

/// The results of deleting the state of the share partitions of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct DeleteStateResult<'a> {
    pub topic_id: Uuid,
    /// The results, one entry for each partition.
    pub partitions: Array<'a, PartitionResult<'a>>,
}

/// The result of deleting the state of one share partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionResult<'a> {
    pub partition: i32,
    /// The reason why the state was not deleted; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
}
