//! EraseKeys: has a node compact the values of some keys away, and search its files for them. The API is an extension
//! of Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// One step of an erasure in one topic. The client repeats it for the replicas that are not yet erased.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20040, versions = 0..=0, flexible = 0..)]
pub struct EraseKeysRequest<'a> {
    pub topic_id: Uuid,
    pub keys: Array<'a, KeyToErase<'a>>,
    /// The replicas on this node that are to be compacted and searched.
    pub partitions: Array<'a, PartitionToErase>,
    /// `true` if the request takes no step, and only reports that an erasure begins. The node keeps an event.
    #[kafka(tag = 0)]
    pub is_announcement: bool,
}

/// A key as records have it.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct KeyToErase<'a> {
    pub bytes: &'a [u8],
}

/// A replica on the node.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionToErase {
    pub partition_index: i32,
    /// The offset behind the tombstones, which the replica must have reached.
    pub end_offset: i64,
}

/// The progress of an erasure on one node.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20040, versions = 0..=0, flexible = 0..)]
pub struct EraseKeysResponse<'a> {
    pub error_code: ErrorCode,
    pub error_message: Option<&'a str>,
    /// The replicas of the request that are not erased.
    pub unfinished: Array<'a, UnfinishedErasure<'a>>,
    /// The files outside of the logs that may have a value, and the log directories that can't be searched. Empty
    /// while a replica is unfinished.
    pub set_aside: Array<'a, &'a str>,
    /// The topics that began as a copy of this one.
    pub forks: Array<'a, &'a str>,
    /// The indexes of the keys of which the searched logs have a value or a tombstone.
    #[kafka(tag = 0)]
    pub found_keys: Array<'a, i32>,
    /// `true` if the node has kept the event of an announcement.
    #[kafka(tag = 1)]
    pub has_event: bool,
}

/// A replica that may still have a value.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct UnfinishedErasure<'a> {
    pub partition_index: i32,
    /// The obstacle in words.
    pub reason: &'a str,
    /// The index of a key whose last value has no tombstone; -1 for other obstacles.
    pub undeleted_key: i32,
    /// The offset of that value.
    pub undeleted_offset: i64,
}
