//! SalvageReplica: has a damaged replica give up the records that no replica has, or tell which those are. The API is
//! an extension of Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use record::Uuid;

use super::describe_damage::OffsetRange;
use crate::{Array, ErrorCode, Message};

/// A request to the node with the replica. It first tries the repairs that lose nothing.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20039, versions = 0..=0, flexible = 0..)]
pub struct SalvageReplicaRequest<'a> {
    pub topic_id: Uuid,
    pub partition_index: i32,
    /// `true` if nothing may be given up.
    pub validate_only: bool,
    /// The offsets that an earlier response has named. The node refuses to give up any others.
    pub lost: Array<'a, OffsetRange>,
    /// The producers whose transactions count as committed where nothing shows the result.
    pub committed_producers: Array<'a, i64>,
    /// The producers whose transactions count as aborted where nothing shows the result.
    pub aborted_producers: Array<'a, i64>,
}

/// The state of the replica, with the effects of its salvage.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20039, versions = 0..=0, flexible = 0..)]
pub struct SalvageReplicaResponse<'a> {
    /// The reason why the replica can't be salvaged; `NONE` means success.
    pub error_code: ErrorCode,
    /// The error in words, or the reason for the `state`; null if there is none.
    pub error_message: Option<&'a str>,
    /// One of the values in [`state`].
    pub state: i8,
    /// The offsets that the salvage gives up, in ascending order.
    pub lost: Array<'a, OffsetRange>,
    /// The transactions with intact records that were open at the lost offsets.
    pub transactions: Array<'a, TransactionAtLoss>,
    /// `true` if the topic is compacted.
    pub is_compacted: bool,
}

/// Intact records of a transaction in front of lost offsets.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct TransactionAtLoss {
    pub producer_id: i64,
    /// The offset of the first intact record.
    pub first_offset: i64,
    /// One of the values in [`verdict`].
    pub verdict: i8,
}

/// The states of a replica.
pub mod state {
    /// The replica knows of no damage.
    pub const INTACT: i8 = 0;
    /// The replica has no result yet. The client asks again.
    pub const BUSY: i8 = 1;
    /// The replica needs no salvage, because it will copy an intact one.
    pub const COPYING: i8 = 2;
    /// The replica has been salvaged, or can be if the request has `validate_only`.
    pub const SALVAGED: i8 = 3;
}

/// The fates of a transaction's intact records.
pub mod verdict {
    /// Nothing shows the result, and the request has not chosen one.
    pub const UNKNOWN: i8 = 0;
    /// The transaction is still open.
    pub const OPEN: i8 = 1;
    pub const COMMITTED: i8 = 2;
    pub const ABORTED: i8 = 3;
}
