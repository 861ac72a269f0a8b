//! Builds the requests of followers: fetches, and lookups of the range of a leader's log.

use std::collections::BTreeMap;
use std::time::Duration;

use record::{BrokerId, Offset};
use replica::FetchPosition;
use wire::ErrorCode;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState};
use wire::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic};

use super::fetch_states::NextFetch;
use super::followed_partition::{FollowedPartition, PartitionKey};

/// The timestamp that stands for the start of a log in a ListOffsets request.
pub const LOG_START: i64 = -2;
/// The timestamp that stands for the end of a log in a ListOffsets request.
pub const LOG_END: i64 = -1;

/// The largest number of bytes of a partition in [`NextFetch::small`].
const SMALL_MAX_BYTES: u32 = 256 << 10;

/// The limits on the response to a follower's fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchSizeLimits {
    /// The number of bytes for which the leader waits.
    pub min: u32,
    /// The largest number of bytes of all partitions together.
    pub max: u32,
    /// The largest number of bytes of one partition.
    pub partition_max: u32,
}

/// Returns the request for `fetch`. `follower` is the id of this node, with the epoch of its registration: the leader
/// takes a replica into the ISR only in the epoch that it fetched in (KIP-903).
pub fn fetch_request(fetch: &NextFetch, follower: (BrokerId, i64), sizes: FetchSizeLimits) -> FetchRequest<'static> {
    let small = sizes.partition_max.min(SMALL_MAX_BYTES);
    let partition = |(key, from, high_watermark): &(PartitionKey, FetchPosition, Offset)| FetchPartition {
        partition: key.1.0,
        current_leader_epoch: from.epoch.0,
        fetch_offset: from.end.0,
        last_fetched_epoch: from.last_epoch.0,
        log_start_offset: from.log_start.0,
        partition_max_bytes: signed(if fetch.small.contains(key) { small } else { sizes.partition_max }),
        replica_directory_id: Default::default(),
        high_watermark: high_watermark.0,
        is_doubted: from.needs_verification,
    };
    let topics = fetch.named.chunk_by(|one, next| one.0.0 == next.0.0).map(|named| FetchTopic {
        topic: "",
        topic_id: named[0].0.0,
        partitions: named.iter().map(partition).collect(),
    });
    let forgotten = fetch.forgotten.chunk_by(|one, next| one.0 == next.0).map(|keys| ForgottenTopic {
        topic: "",
        topic_id: keys[0].0,
        partitions: keys.iter().map(|(_, index)| index.0).collect(),
    });
    let (BrokerId(replica_id), replica_epoch) = follower;
    FetchRequest {
        is_copy: false,
        is_repair: false,
        cluster_id: None,
        replica_id,
        replica_state: ReplicaState { replica_id, replica_epoch },
        max_wait_ms: milliseconds(fetch.max_wait),
        min_bytes: signed(sizes.min),
        max_bytes: signed(sizes.max),
        isolation_level: 0,
        session_id: fetch.session.id,
        session_epoch: fetch.session.epoch,
        topics: topics.collect(),
        forgotten_topics_data: forgotten.collect(),
        rack_id: "".into(),
    }
}

/// Returns the request for one offset in the leader's log of each partition in `of`. `timestamp` is [`LOG_START`] or
/// [`LOG_END`].
pub fn offsets_request(of: &[FollowedPartition], follower: BrokerId, timestamp: i64) -> ListOffsetsRequest<'_> {
    let mut topics: BTreeMap<&str, Vec<ListOffsetsPartition>> = BTreeMap::new();
    for followed in of {
        let (partition_index, current_leader_epoch) = (followed.key.1.0, followed.epoch.0);
        let partition = ListOffsetsPartition { partition_index, current_leader_epoch, timestamp };
        topics.entry(&followed.topic).or_default().push(partition);
    }
    let topic = |(name, partitions): (_, Vec<_>)| ListOffsetsTopic { name, partitions: partitions.into() };
    let topics = topics.into_iter().map(topic).collect();
    ListOffsetsRequest { replica_id: follower.0, isolation_level: 0, topics, timeout_ms: 0 }
}

/// Returns the offset of each partition in the response to [`offsets_request`], or the leader's error.
pub fn offsets_in(
    response: &ListOffsetsResponse<'_>,
    of: &[FollowedPartition],
) -> BTreeMap<PartitionKey, Result<Offset, ErrorCode>> {
    let keys: BTreeMap<(&str, i32), PartitionKey> =
        of.iter().map(|one| ((&*one.topic, one.key.1.0), one.key)).collect();
    let offsets = response.topics.iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| ((topic.name, partition.partition_index), partition))
    });
    let result = |error, offset| match error {
        ErrorCode::NONE if offset >= 0 => Ok(Offset(offset)),
        ErrorCode::NONE => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        code => Err(code),
    };
    offsets.filter_map(|(name, one)| Some((*keys.get(&name)?, result(one.error_code, one.offset)))).collect()
}

fn signed(bytes: u32) -> i32 {
    i32::try_from(bytes).unwrap_or(i32::MAX)
}

fn milliseconds(wait: Duration) -> i32 {
    // Rounded up: a wait that ends early would only be repeated.
    i32::try_from(wait.as_nanos().div_ceil(1_000_000)).unwrap_or(i32::MAX)
}
