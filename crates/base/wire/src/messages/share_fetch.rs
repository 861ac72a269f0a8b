//! ShareFetch: acquires records for a member of a share group, and acknowledges records that it has acquired before
//! (KIP-932).
//!
//! Version 0 belonged to the early access of Kafka 4.0, and no later release supports it. Changes by version:
//! - 2: a strict limit on the number of records (KIP-1206); renewal of locks (KIP-1222).

use record::Uuid;

pub use crate::messages::produce::{LeaderIdAndEpoch, NodeEndpoint};
use crate::{Array, ErrorCode, Message, Records};

/// A request to acquire records, with the acknowledgements of earlier ones.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 78, versions = 1..=2, flexible = 0..)]
pub struct ShareFetchRequest<'a> {
    /// The id of the share group. The broker rejects null.
    pub group_id: Option<&'a str>,
    /// The id of the member, of 1 to 36 characters. The broker rejects null.
    #[kafka(default = Some(""))]
    pub member_id: Option<&'a str>,
    /// The number of the request in its share session; 0 opens a session, -1 closes it.
    pub share_session_epoch: i32,
    /// The longest time that the broker waits for `min_bytes` of records, in milliseconds.
    pub max_wait_ms: i32,
    /// The number of bytes of records for which the broker waits, up to `max_wait_ms`, before it responds.
    pub min_bytes: i32,
    /// The largest number of bytes of records in the response; only the first batch may be larger (KIP-74).
    #[kafka(default = i32::MAX)]
    pub max_bytes: i32,
    /// The number of records to acquire. The broker rounds it up to whole batches, unless `share_acquire_mode` is 1.
    pub max_records: i32,
    /// The number of records that the member prefers in each range of acquired records.
    pub batch_size: i32,
    /// The meaning of `max_records`: 0 to acquire whole batches, 1 for a strict limit.
    #[kafka(versions = 2..)]
    pub share_acquire_mode: i8,
    /// `true` if some acknowledgements renew locks. Such a request acquires nothing, and its limits and wait must be 0.
    #[kafka(versions = 2..)]
    pub is_renew_ack: bool,
    /// The partitions to add to the share session, and those with acknowledgements, grouped by topic.
    pub topics: Array<'a, FetchTopic<'a>>,
    /// The partitions to remove from the share session, grouped by topic.
    pub forgotten_topics_data: Array<'a, ForgottenTopic<'a>>,
    /// `true` if the response is to have `dropping_delivery_count`. Only Ottla knows the field.
    #[kafka(tag = 20000)]
    pub wants_dropping_count: bool,
}

/// The partitions of one topic to acquire records from.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FetchTopic<'a> {
    pub topic_id: Uuid,
    /// The partitions, each with its acknowledgements.
    pub partitions: Array<'a, FetchPartition<'a>>,
}

/// A partition to acquire records from, with the acknowledgements of its records.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FetchPartition<'a> {
    pub partition_index: i32,
    /// The acknowledgements of records in this partition, in ascending order of their offsets.
    pub acknowledgement_batches: Array<'a, AcknowledgementBatch<'a>>,
}

/// The acknowledgements of a range of offsets.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct AcknowledgementBatch<'a> {
    /// The first offset of the range.
    pub first_offset: i64,
    /// The last offset of the range, which belongs to it.
    pub last_offset: i64,
    /// One type for the whole range, or one for each offset: 0 for a gap, 1 to accept, 2 to release, 3 to reject, 4 to
    /// renew the lock.
    pub acknowledge_types: Array<'a, i8>,
}

/// The partitions of one topic to remove from the share session.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ForgottenTopic<'a> {
    pub topic_id: Uuid,
    /// The indexes of the partitions to remove from the share session.
    pub partitions: Array<'a, i32>,
}

/// The acquired records, and the results of the acknowledgements.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 78, versions = 1..=2, flexible = 0..)]
pub struct ShareFetchResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The error of the whole request, such as SHARE_SESSION_NOT_FOUND; `NONE` means that each partition has its own
    /// result.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The time for which the member holds an acquired or renewed record, in milliseconds.
    pub acquisition_lock_timeout_ms: i32,
    /// The records and results, grouped by topic.
    pub responses: Array<'a, ShareFetchableTopicResponse<'a>>,
    /// The addresses of the brokers that `current_leader` names as leaders of partitions.
    pub node_endpoints: Array<'a, NodeEndpoint<'a>>,
    /// The delivery count from which a released record is dropped without a dead letter; 0 if the group has a topic for
    /// those, or the request hasn't asked.
    #[kafka(tag = 20000)]
    pub dropping_delivery_count: i16,
}

/// The acquired records of one topic.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ShareFetchableTopicResponse<'a> {
    pub topic_id: Uuid,
    /// The records and results, one entry for each partition.
    pub partitions: Array<'a, PartitionData<'a>>,
}

/// The acquired records of one partition, and the result of its acknowledgements.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData<'a> {
    pub partition_index: i32,
    /// The reason why no records of this partition are returned; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The reason why the acknowledgements of this partition failed; `NONE` means success.
    pub acknowledge_error_code: ErrorCode,
    /// A text that describes the error in `acknowledge_error_code` in more detail; null if there is none.
    pub acknowledge_error_message: Option<&'a str>,
    /// The current leader of the partition, if the error is NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH.
    pub current_leader: LeaderIdAndEpoch,
    /// The whole batches that contain the acquired records. The member skips their other records.
    pub records: Records<'a>,
    /// The ranges of offsets that the member has acquired, in ascending order.
    pub acquired_records: Array<'a, AcquiredRecords>,
}

/// A range of offsets that a member has acquired.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct AcquiredRecords {
    /// The first offset of the range.
    pub first_offset: i64,
    /// The last offset of the range, which belongs to it.
    pub last_offset: i64,
    /// The number of deliveries of each record in the range, including this one.
    pub delivery_count: i16,
}
