//! WriteTxnMarkers: a transaction coordinator has the leaders of partitions write the ends of transactions (KIP-98).
//!
//! Apache Kafka 4 supports no version 0 (KIP-896). Changes by version:
//! - 1: flexible encoding (KIP-482).
//! - 2: the version of the transaction, which decides how its epoch is checked (KIP-1228).

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request to write transaction markers.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 27, versions = 1..=2, flexible = 1..)]
pub struct WriteTxnMarkersRequest<'a> {
    /// The transactions that end.
    pub markers: Array<'a, WritableTxnMarker<'a>>,
}

/// The end of one transaction, with the partitions that need a marker.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct WritableTxnMarker<'a> {
    /// The id of the producer whose transaction ends.
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// `true` if the transaction is committed, `false` if it is aborted.
    pub transaction_result: bool,
    /// The partitions that need a marker, grouped by topic.
    pub topics: Array<'a, WritableTxnMarkerTopic<'a>>,
    /// The epoch of the coordinator that ends the transaction.
    pub coordinator_epoch: i32,
    /// The version of the transaction: 2 if each transaction has an epoch of its own.
    #[kafka(versions = 2..)]
    pub transaction_version: i8,
    /// The base timestamp that all markers of the transaction get; -1 for none. An extension of Ottla.
    #[kafka(tag = 20000, default = -1)]
    pub base_timestamp: i64,
}

/// The partitions of one topic that need a marker.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct WritableTxnMarkerTopic<'a> {
    pub name: &'a str,
    /// The indexes of the partitions in their topic.
    pub partition_indexes: Array<'a, i32>,
    /// The end of each partition's log, in the order of `partition_indexes`; empty if the coordinator has not asked for
    /// them. An extension of Ottla.
    #[kafka(tag = 20000)]
    pub seen_ends: Array<'a, SeenLogEnd>,
}

/// The end of a partition's log, as the coordinator has seen it after its decision. The marker must not end a
/// transaction that has begun later.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct SeenLogEnd {
    pub topic_id: Uuid,
    pub leader_epoch: i32,
    pub end_offset: i64,
}

/// The results of a [`WriteTxnMarkersRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 27, versions = 1..=2, flexible = 1..)]
pub struct WriteTxnMarkersResponse<'a> {
    /// The results, one entry for each producer.
    pub markers: Array<'a, WritableTxnMarkerResult<'a>>,
}

/// The results of writing the markers of one producer.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct WritableTxnMarkerResult<'a> {
    /// The id of the producer whose transaction ends.
    pub producer_id: i64,
    /// The results, grouped by topic.
    pub topics: Array<'a, WritableTxnMarkerTopicResult<'a>>,
}

/// The results of writing markers to partitions of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct WritableTxnMarkerTopicResult<'a> {
    pub name: &'a str,
    /// The results, one entry for each partition.
    pub partitions: Array<'a, WritableTxnMarkerPartitionResult>,
}

/// The result of writing the marker of one partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct WritableTxnMarkerPartitionResult {
    pub partition_index: i32,
    /// The reason why the marker was not written; `NONE` means success.
    pub error_code: ErrorCode,
}
