//! Fetch: reads record batches, for consumers and for followers.
//!
//! Apache Kafka 4 supports no versions below 4 (KIP-896). Changes by version:
//! - 4: isolation level; last stable offset and aborted transactions (KIP-98).
//! - 5: log start offset.
//! - 6: KAFKA_STORAGE_ERROR may be returned (KIP-112).
//! - 7: fetch sessions (KIP-227).
//! - 9: current leader epoch (KIP-320).
//! - 10: zstd batches may be returned (KIP-110).
//! - 11: rack and preferred read replica (KIP-392).
//! - 12: flexible encoding (KIP-482); last fetched epoch, diverging epoch, current leader (KIP-595).
//! - 13: topic ids in place of names (KIP-516).
//! - 14: OFFSET_MOVED_TO_TIERED_STORAGE may be returned (KIP-405).
//! - 15: replica state in place of replica id (KIP-903).
//! - 16: node endpoints in the response (KIP-951).
//! - 17: directory id of the follower (KIP-853).
//! - 18: high watermark of the follower (KIP-1166).

use record::Uuid;

use crate::messages::produce::{LeaderIdAndEpoch, NodeEndpoint};
use crate::{Array, ErrorCode, Message, Records, Text};

/// A request for record batches, with the position to read from in each partition.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 1, versions = 4..=18, flexible = 12..)]
pub struct FetchRequest<'a> {
    /// The id of the cluster that the client expects; null if it does not know.
    #[kafka(versions = 12.., tag = 0)]
    pub cluster_id: Option<&'a str>,
    /// The broker id of a follower; -1 for a consumer. Version 15 replaced it by `replica_state`.
    #[kafka(versions = ..=14, default = -1)]
    pub replica_id: i32,
    /// The broker id and broker epoch of a follower that replicates the partitions.
    #[kafka(versions = 15.., tag = 1)]
    pub replica_state: ReplicaState,
    /// The longest time that the broker waits for `min_bytes` of records, in milliseconds.
    pub max_wait_ms: i32,
    /// The number of bytes of records for which the broker waits, up to `max_wait_ms`, before it responds.
    pub min_bytes: i32,
    /// The largest number of bytes in the response; only the first batch may be larger (KIP-74).
    #[kafka(default = i32::MAX)]
    pub max_bytes: i32,
    /// The isolation level: 0 to read all records, 1 to read none of open or aborted transactions.
    pub isolation_level: i8,
    /// The id of the fetch session, in which the client sends only changes (KIP-227); 0 without a session.
    #[kafka(versions = 7..)]
    pub session_id: i32,
    /// The number of the request in its fetch session; 0 starts a session, -1 ends it, or reads without one.
    #[kafka(versions = 7.., default = -1)]
    pub session_epoch: i32,
    /// The partitions to read, grouped by topic; in a fetch session only those that are new or changed.
    pub topics: Array<'a, FetchTopic<'a>>,
    /// The partitions to remove from the fetch session, grouped by topic.
    #[kafka(versions = 7..)]
    pub forgotten_topics_data: Array<'a, ForgottenTopic<'a>>,
    /// The rack of the consumer; empty if it has none.
    #[kafka(versions = 11..)]
    pub rack_id: Text<'a>,
    /// `true` if a backup or a link reads, which must get CORRUPT_MESSAGE where a segment is missing. The field is an
    /// extension of Ottla.
    #[kafka(versions = 12.., tag = 20000)]
    pub is_copy: bool,
    /// `true` if a node reads for the repair of its replica, for which ClusterAction is enough. The field is an
    /// extension of Ottla.
    #[kafka(versions = 12.., tag = 20001)]
    pub is_repair: bool,
}

/// The broker id and broker epoch of a follower that replicates partitions.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReplicaState {
    /// The broker id of the follower that sends the request; -1 for a consumer.
    #[kafka(default = -1)]
    pub replica_id: i32,
    /// The broker epoch of the follower; -1 if unknown.
    #[kafka(default = -1)]
    pub replica_epoch: i64,
}

/// The partitions of one topic to read records from.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FetchTopic<'a> {
    #[kafka(versions = ..=12)]
    pub topic: &'a str,
    #[kafka(versions = 13..)]
    pub topic_id: Uuid,
    /// The partitions to read, with the offset to read from in each.
    pub partitions: Array<'a, FetchPartition>,
}

/// A partition to read, with the offset to read from.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FetchPartition {
    pub partition: i32,
    /// The leader epoch of the partition in the client's metadata; -1 if unknown. The broker rejects a request whose
    /// epoch differs from its own.
    #[kafka(versions = 9.., default = -1)]
    pub current_leader_epoch: i32,
    /// The offset of the first record to read.
    pub fetch_offset: i64,
    /// The leader epoch of the follower's last record; -1 if there is none.
    #[kafka(versions = 12.., default = -1)]
    pub last_fetched_epoch: i32,
    /// The log start offset of the follower; -1 for a consumer.
    #[kafka(versions = 5.., default = -1)]
    pub log_start_offset: i64,
    /// The largest number of bytes of records to return for this partition; only the first batch may be larger
    /// (KIP-74).
    pub partition_max_bytes: i32,
    /// The id of the log directory in which the follower has its replica.
    #[kafka(versions = 17.., tag = 0)]
    pub replica_directory_id: Uuid,
    /// The high watermark of the partition, as far as the follower knows it.
    #[kafka(versions = 18.., tag = 1, default = i64::MAX)]
    pub high_watermark: i64,
    /// `true` if the client has got damaged batches from this offset, so that the broker verifies all that it sends.
    /// The field is an extension of Ottla.
    #[kafka(versions = 12.., tag = 20000)]
    pub is_doubted: bool,
}

/// The partitions of one topic to remove from the fetch session.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ForgottenTopic<'a> {
    #[kafka(versions = ..=12)]
    pub topic: &'a str,
    #[kafka(versions = 13..)]
    pub topic_id: Uuid,
    /// The indexes of the partitions to remove from the fetch session.
    pub partitions: Array<'a, i32>,
}

/// The record batches of the requested partitions.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 1, versions = 4..=18, flexible = 12..)]
pub struct FetchResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The error of the whole request, such as FETCH_SESSION_ID_NOT_FOUND; `NONE` means that each partition has its own
    /// result.
    #[kafka(versions = 7..)]
    pub error_code: ErrorCode,
    /// The id of the fetch session, in which the client sends only changes (KIP-227); 0 without a session.
    #[kafka(versions = 7..)]
    pub session_id: i32,
    /// The record batches, grouped by topic.
    pub responses: Array<'a, FetchableTopicResponse<'a>>,
    /// The addresses of the brokers that `current_leader` names as leaders of partitions.
    #[kafka(versions = 16.., tag = 0)]
    pub node_endpoints: Array<'a, NodeEndpoint<'a>>,
}

/// The record batches of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FetchableTopicResponse<'a> {
    #[kafka(versions = ..=12)]
    pub topic: &'a str,
    #[kafka(versions = 13..)]
    pub topic_id: Uuid,
    /// The record batches, one entry for each partition.
    pub partitions: Array<'a, PartitionData<'a>>,
}

/// The record batches of one partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData<'a> {
    pub partition_index: i32,
    /// The reason why no records of this partition are returned; `NONE` means success.
    pub error_code: ErrorCode,
    /// The high watermark: the offset below which all records are committed.
    pub high_watermark: i64,
    /// The last stable offset: the offset below which no transaction is open.
    #[kafka(default = -1)]
    pub last_stable_offset: i64,
    /// The offset of the first record that the partition still has; -1 if unknown.
    #[kafka(versions = 5.., default = -1)]
    pub log_start_offset: i64,
    /// The end of the last leader epoch that the logs of leader and follower may share, if the follower's log diverges.
    #[kafka(versions = 12.., tag = 0)]
    pub diverging_epoch: EpochEndOffset,
    /// The current leader of the partition, if the error is NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH.
    #[kafka(versions = 12.., tag = 1)]
    pub current_leader: LeaderIdAndEpoch,
    /// The snapshot to read instead, if a follower of the metadata log requests deleted records.
    #[kafka(versions = 12.., tag = 2)]
    pub snapshot_id: SnapshotId,
    /// The aborted transactions whose records are in `records`, for a consumer that reads committed records only;
    /// otherwise null or empty.
    #[kafka(default = Some(Array::EMPTY))]
    pub aborted_transactions: Option<Array<'a, AbortedTransaction>>,
    /// The id of the broker that the consumer should read this partition from; -1 for the one that it reads from now.
    #[kafka(versions = 11.., default = -1)]
    pub preferred_read_replica: i32,
    /// The requested record batches. The last one may be incomplete.
    pub records: Option<Records<'a>>,
}

/// The offset at which a leader epoch ends in the log.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct EpochEndOffset {
    /// The leader epoch that ends at `end_offset`; -1 if there is none.
    #[kafka(default = -1)]
    pub epoch: i32,
    /// The offset after the last record of the epoch; -1 if there is none.
    #[kafka(default = -1)]
    pub end_offset: i64,
}

/// The id of a snapshot of the metadata log, which consists of the offset and epoch at its end.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct SnapshotId {
    /// The offset after the last record in the snapshot; -1 if there is none.
    #[kafka(default = -1)]
    pub end_offset: i64,
    /// The epoch of the last record in the snapshot; -1 if there is none.
    #[kafka(default = -1)]
    pub epoch: i32,
}

/// An aborted transaction. The consumer drops its records.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct AbortedTransaction {
    pub producer_id: i64,
    /// The offset of the first record in the transaction.
    pub first_offset: i64,
}
