//! ListOffsets (key 2), versions 1-11: the first and last offsets of partitions, and offsets by timestamp. v2 isolation
//! level, v4 leader epochs (KIP-320), v6 flexible, v7 the maximum timestamp (KIP-734), v8 earliest local (KIP-405), v9
//! latest tiered (KIP-1005), v11 earliest pending upload (KIP-1023).
//!
//! Clients get offsets up to the high watermark, followers up to the end of the log. A new leader must first learn
//! which records of earlier leaders are committed (KIP-207). One without a lease must first rule out a successor: with
//! an outdated end, a backup would lack acknowledged records.
//!
//! Lookups by timestamp run on a pool thread, because they read files and decompress batches.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::node::Node;
use net::{DeferredResponse, Outbox};
use record::{LeaderEpoch, Offset, PartitionIndex, Timestamp};
use replica_runtime::error_codes::read_failure;
use replica_runtime::partition::{DOWNLOAD_POLL, Partition, ReadUpperBound};
use storage::ReadError;
use tokio::time::{Instant, sleep};
use wire::ErrorCode;
use wire::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
    ListOffsetsTopicResponse,
};

use crate::unconfirmed_leader::UnconfirmedLeader;

const READ_UNCOMMITTED: i8 = 0;
const READ_COMMITTED: i8 = 1;

/// The replica id of consumers.
const CONSUMER: i32 = -1;
/// The replica id of tools that may read from any replica.
const DEBUGGING: i32 = -2;

// The special values of `timestamp`.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// One topic of a ListOffsets request, with its partitions.
struct ListOffsetsTopicLookup {
    name: String,
    partitions: Vec<PartitionOffsetLookup>,
}

/// One partition of a ListOffsets request, with the lookup of its offset.
struct PartitionOffsetLookup {
    index: i32,
    state: Result<OffsetLookupState, ErrorCode>,
}

/// The result of looking up an offset, or the lookup that is still to be made. `Done(None)` says that there is no such
/// offset.
#[derive(Clone)]
enum OffsetLookupState {
    Done(Option<ListOffsetsResult>),
    /// The lookup, still to be made, of the partition's first record that isn't older than the timestamp.
    Timestamp(Arc<Partition>, ReadUpperBound, Timestamp),
    /// The lookup, still to be made, of the partition's first record with the largest timestamp.
    MaxTimestamp(Arc<Partition>, ReadUpperBound),
    /// A lookup that depends on the end of the log. It counts only if this node still leads.
    Unconfirmed(UnconfirmedLeader, Box<OffsetLookupState>),
}

/// The sender of a ListOffsets request.
struct ListOffsetsSender {
    /// The id of the follower, or a negative number for a client.
    replica_id: i32,
    /// `true` if the client reads only records of committed transactions.
    reads_committed: bool,
}

impl ListOffsetsSender {
    /// Returns the end up to which the sender reads partitions.
    fn end(&self) -> ReadUpperBound {
        match self.replica_id {
            CONSUMER if self.reads_committed => ReadUpperBound::LastStable,
            CONSUMER => ReadUpperBound::HighWatermark,
            _ => ReadUpperBound::LogEnd,
        }
    }
}

/// An offset that a ListOffsets request asked for, with the values that the response reports beside it.
#[derive(Clone, Copy)]
struct ListOffsetsResult {
    offset: Offset,
    /// The timestamp of the record at the offset, in milliseconds since 1970; -1 unless the lookup was by timestamp.
    timestamp: Timestamp,
    /// The leader epoch of the record at the offset; the present epoch for the latest offset, which has no record yet.
    leader_epoch: LeaderEpoch,
}

/// Responds with an offset for each requested partition: at once, or after the lookups by timestamp.
pub fn handle(call: &Call<'_>, request: ListOffsetsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let is_level_valid = matches!(request.isolation_level, READ_UNCOMMITTED | READ_COMMITTED);
    // A follower that had to pause could fall out of sync.
    if request.replica_id >= 0 {
        call.exempt_node();
    }
    let reader = ListOffsetsSender {
        replica_id: request.replica_id,
        reads_committed: request.isolation_level == READ_COMMITTED,
    };
    let authorization = call.authorization();
    let topics = request.topics.iter().map(|topic| {
        // Before the lookup, so that the error doesn't tell a denied client whether the topic exists.
        let checked = authorization.check(Operation::Describe, Resource::topic(topic.name));
        let lookup = |(index, partition): (i32, Option<ListOffsetsPartition>)| {
            let valid = checked.and_then(|()| partition.filter(|_| is_level_valid).ok_or(ErrorCode::INVALID_REQUEST));
            PartitionOffsetLookup {
                index,
                state: valid.and_then(|partition| look_up(call, &reader, topic.name, &partition)),
            }
        };
        ListOffsetsTopicLookup {
            name: topic.name.to_owned(),
            partitions: unique(&topic).into_iter().map(lookup).collect(),
        }
    });
    let (mut topics, responder): (Vec<ListOffsetsTopicLookup>, _) = (topics.collect(), call.responder());
    if are_done(&topics) {
        respond(responder, &topics, outbox);
        return HandlerResult::Done;
    }
    let node = Arc::clone(call.node);
    let asked = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0).map(Duration::from_millis);
    let deadline = Instant::now() + asked.unwrap_or_else(|| node.partitions.remote_store.settings().lookup_timeout);
    HandlerResult::Later(Box::pin(async move {
        confirm(&node, &mut topics).await;
        while !are_done(&topics) {
            let is_last = Instant::now() >= deadline;
            let work = move || {
                topics.iter_mut().flat_map(|topic| &mut topic.partitions).for_each(|lookup| lookup.run(is_last));
                topics
            };
            topics = match node.pools.blocking_work.run(work).await {
                Ok(topics) => topics,
                Err(unfinished) => return unfinished.close(),
            };
            if !are_done(&topics) {
                sleep(DOWNLOAD_POLL).await;
            }
        }
        DeferredResponse::write(move |outbox| respond(responder, &topics, outbox))
    }))
}

fn are_done(topics: &[ListOffsetsTopicLookup]) -> bool {
    topics.iter().flat_map(|topic| &topic.partitions).all(PartitionOffsetLookup::is_done)
}

/// Waits for a lease if offsets in `topics` need one, and refuses those of partitions that may have another leader.
async fn confirm(node: &Node, topics: &mut [ListOffsetsTopicLookup]) {
    for lookup in topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        let Ok(OffsetLookupState::Unconfirmed(leader, next)) = &lookup.state else { continue };
        let is_leader = leader.is_confirmed(node).await;
        lookup.state = is_leader.then(|| (**next).clone()).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
}

/// Returns the partitions that the request names for a topic, in order and each once; `None` for a partition that is
/// named several times, which is an error.
fn unique(topic: &ListOffsetsTopic<'_>) -> Vec<(i32, Option<ListOffsetsPartition>)> {
    let mut positions: HashMap<i32, usize> = HashMap::new();
    let mut unique = Vec::new();
    for partition in topic.partitions.iter() {
        let index = partition.partition_index;
        match positions.entry(index) {
            Entry::Occupied(position) => unique[*position.get()] = (index, None),
            Entry::Vacant(position) => {
                position.insert(unique.len());
                unique.push((index, Some(partition)));
            }
        }
    }
    unique
}

/// Finds the requested offset of a partition at once, or returns the lookup by timestamp that is still to be made.
/// `reader` sent the request.
fn look_up(
    call: &Call<'_>,
    reader: &ListOffsetsSender,
    topic: &str,
    requested: &ListOffsetsPartition,
) -> Result<OffsetLookupState, ErrorCode> {
    let topic = call.view.topic(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    let partition = topic.replica(PartitionIndex(requested.partition_index)).map_err(|error| error.code)?;
    let epoch = LeaderEpoch(requested.current_leader_epoch);
    if reader.replica_id == DEBUGGING { partition.check_epoch(epoch) } else { partition.check_leader(epoch) }?;
    let end = reader.end();
    let version = call.version();
    let found = |offset, leader_epoch| {
        Ok(OffsetLookupState::Done(Some(ListOffsetsResult { offset, timestamp: Timestamp::NONE, leader_epoch })))
    };
    let at = |offset| found(offset, partition.epoch_at(offset));
    let (start, remote) = (partition.log_start_offset(), partition.tiered().map(|tiered| tiered.records()));
    let uploaded_end = remote.as_ref().and_then(|remote| remote.manifest.from(start).last()).map(|last| last.end);
    let none = || Ok(OffsetLookupState::Done(None));
    let state = match requested.timestamp {
        LATEST => found(partition.latest_offset(end)?, partition.leader_epoch()),
        EARLIEST if end != ReadUpperBound::LogEnd && remote.as_ref().is_some_and(|remote| !remote.is_known) => {
            Err(ErrorCode::OFFSET_NOT_AVAILABLE)
        }
        EARLIEST => at(start),
        MAX_TIMESTAMP if version >= 7 => Ok(OffsetLookupState::MaxTimestamp(Arc::clone(partition), end)),
        EARLIEST_LOCAL if version >= 8 => at(partition.local_start()),
        LATEST_TIERED if version >= 9 => uploaded_end.map_or_else(none, |end| at(end + -1)),
        EARLIEST_PENDING_UPLOAD if version >= 11 => {
            remote.filter(|remote| remote.is_known).map_or_else(none, |_| at(uploaded_end.unwrap_or(start)))
        }
        0.. => Ok(OffsetLookupState::Timestamp(Arc::clone(partition), end, Timestamp(requested.timestamp))),
        // Apache Kafka's error for a special timestamp that the request's version doesn't have.
        _ => Err(ErrorCode::UNSUPPORTED_VERSION),
    }?;
    let needs_end = reader.replica_id == CONSUMER && matches!(requested.timestamp, LATEST | MAX_TIMESTAMP | 0..);
    Ok(match UnconfirmedLeader::of(partition, call.node).filter(|_| needs_end) {
        Some(leader) => OffsetLookupState::Unconfirmed(leader, Box::new(state)),
        None => state,
    })
}

impl PartitionOffsetLookup {
    fn is_done(&self) -> bool {
        matches!(self.state, Ok(OffsetLookupState::Done(_)) | Err(_))
    }

    /// Makes the partition's lookup by timestamp, if there is one to make. May block on the disk.
    /// A lookup that waits for tiered storage stays to be made, unless this attempt `is_last` (KIP-1075).
    fn run(&mut self, is_last: bool) {
        let (partition, end, found) = match &self.state {
            Ok(OffsetLookupState::Timestamp(partition, end, timestamp)) => {
                (partition, *end, partition.offset_for_timestamp(*timestamp, partition.read_end(*end).offset))
            }
            Ok(OffsetLookupState::MaxTimestamp(partition, end)) => {
                (partition, *end, partition.max_timestamp(partition.read_end(*end).offset))
            }
            Ok(OffsetLookupState::Done(_) | OffsetLookupState::Unconfirmed(..)) | Err(_) => return,
        };
        self.state = match found {
            Err(ReadError::Downloading) if is_last => Err(ErrorCode::REQUEST_TIMED_OUT),
            Err(ReadError::Downloading) => return,
            found => finish(partition, end, found).map(OffsetLookupState::Done),
        };
    }

    /// Returns the partition's part of the response, which has this version.
    fn response(&self, version: i16) -> ListOffsetsPartitionResponse {
        let partition_index = self.index;
        let none = ListOffsetsPartitionResponse { partition_index, timestamp: -1, offset: -1, ..Default::default() };
        match &self.state {
            Ok(OffsetLookupState::Done(Some(found))) => ListOffsetsPartitionResponse {
                offset: found.offset.0,
                timestamp: found.timestamp.0,
                leader_epoch: found.leader_epoch.0,
                ..none
            },
            Ok(OffsetLookupState::Done(None)) => none,
            Ok(_) => {
                unreachable!("all lookups are done before the response")
            }
            // Older clients don't know the error.
            Err(ErrorCode::OFFSET_NOT_AVAILABLE) if version < 5 => {
                ListOffsetsPartitionResponse { error_code: ErrorCode::LEADER_NOT_AVAILABLE, ..none }
            }
            Err(error_code) => ListOffsetsPartitionResponse { error_code: *error_code, ..none },
        }
    }
}

/// Adds the leader epoch to the record that a lookup up to `end` has found. If it has found none, the partition must
/// know all committed records: one of the others may be the right one.
fn finish(
    partition: &Partition,
    end: ReadUpperBound,
    found: Result<Option<(Offset, Timestamp)>, ReadError>,
) -> Result<Option<ListOffsetsResult>, ErrorCode> {
    let found = found.map_err(|error| read_failure(&error))?;
    if found.is_none() {
        partition.latest_offset(end)?;
    }
    Ok(found.map(|(offset, timestamp)| ListOffsetsResult {
        offset,
        timestamp,
        leader_epoch: partition.epoch_at(offset),
    }))
}

fn respond(responder: Responder, topics: &[ListOffsetsTopicLookup], outbox: &mut Outbox) {
    let topics = topics.iter().map(|topic| ListOffsetsTopicResponse {
        name: &topic.name,
        partitions: topic.partitions.iter().map(|partition| partition.response(responder.version())).collect(),
    });
    responder.respond(outbox, &ListOffsetsResponse { topics: topics.collect(), ..Default::default() });
}
