//! SalvageBatches: asks a replica for intact batches that its leader is about to give up. The API is an extension of
//! Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for the batches at a range of offsets, whether they are committed, set aside or neither.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20037, versions = 0..=0, flexible = 0..)]
pub struct SalvageBatchesRequest {
    pub topic_id: Uuid,
    pub partition_index: i32,
    /// The first offset that the leader has lost.
    pub start_offset: i64,
    /// The offset from which on the leader has records again.
    pub end_offset: i64,
}

/// The first intact batches in the range.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20037, versions = 0..=0, flexible = 0..)]
pub struct SalvageBatchesResponse<'a> {
    /// The reason why the replica was not searched; `NONE` means success.
    pub error_code: ErrorCode,
    /// Whole batches without damage between them; empty if the replica has none in the range.
    pub batches: &'a [u8],
    /// The results that the replica knows for the transactions of such batches.
    #[kafka(tag = 0)]
    pub results: Array<'a, BatchResult>,
}

/// The result of the transaction that has written a batch.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct BatchResult {
    pub base_offset: i64,
    pub leader_epoch: i32,
    pub is_committed: bool,
}
