//! One stream of fetches from a leader: a connection, and the partitions that are copied over it. One fetch is under
//! way at a time.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Weak};
use std::time::Duration;

use net::outgoing::{Address, CallError, Link, LinkError, ResponseFrame};
use record::{BrokerId, Offset, PartitionIndex};
use tokio::time::{sleep, timeout};
use wire::messages::fetch::{FetchRequest, FetchResponse};
use wire::messages::list_offsets::ListOffsetsResponse;
use wire::{Api, ErrorCode, Versions};

use super::appender::FollowerAppender;
use super::backoff::{Backoff, FetchFailureSource};
use super::fetch_outcome::{FetchOutcome, LeaderResponse};
use super::fetch_states::{FetchStates, NextFetch};
use super::followed_partition::{FollowedPartition, PartitionKey};
use super::requests::{FetchSizeLimits, LOG_END, LOG_START, fetch_request, offsets_in, offsets_request};
use crate::partition::{FlushHold, Partition};
use crate::view::View;

/// A connection to one leader, and the partitions that are copied over it.
pub struct FetchLoop {
    leader: BrokerId,
    link: Link,
    /// The partitions that are copied over the connection.
    pub states: FetchStates,
    /// The failures in a row of whole fetches.
    backoff: Option<Backoff>,
    /// The view from which the link has its addresses. Weak, so that it keeps no log of a deleted topic.
    view: Weak<View>,
    /// The epoch of this node's registration in that view.
    own_epoch: i64,
}

/// The part of the cluster metadata that a fetch needs.
pub struct LeaderFetchMetadata {
    /// The addresses of the leader; empty if the metadata has none.
    pub addresses: Vec<Address>,
    /// The epoch of this node's registration; -1 if it isn't registered.
    pub own_epoch: i64,
}

/// The failure of a whole fetch, which pauses all partitions of its connection.
#[derive(Debug)]
pub struct FetchFailure {
    cause: FetchFailureSource,
    reason: String,
}

impl FetchFailure {
    fn new(cause: FetchFailureSource, reason: impl Display) -> FetchFailure {
        FetchFailure { cause, reason: reason.to_string() }
    }
}

/// The longest time for which all partitions wait until the records of some are on disk. Those with a slower disk are
/// left behind.
const SYNC_TIMEOUT: Duration = Duration::from_millis(100);
/// The first version of Fetch that names topics by id.
const TOPIC_IDS_FROM: i16 = 13;

impl FetchLoop {
    /// Creates a fetch loop. `link` is the connection to `leader`.
    pub fn new(leader: BrokerId, link: Link, states: FetchStates) -> FetchLoop {
        FetchLoop { leader, link, states, backoff: None, view: Weak::new(), own_epoch: -1 }
    }

    /// Has the next fetches use the metadata that `find` takes from `view`. Calls `find` only if the view is new.
    pub fn follow_view(&mut self, view: &Arc<View>, find: impl FnOnce(&View) -> LeaderFetchMetadata) {
        if self.view.as_ptr() != Arc::as_ptr(view) {
            let LeaderFetchMetadata { addresses, own_epoch } = find(view);
            self.link.set_addresses(addresses);
            self.states.registered(own_epoch);
            (self.view, self.own_epoch) = (Arc::downgrade(view), own_epoch);
        }
    }

    /// Sends `fetch` to the leader, applies the response to the logs, and waits until the next fetch may leave. After a
    /// failure it pauses.
    ///
    /// A caller that stops waiting loses no partition: the next fetch continues where the logs end.
    pub async fn fetch(&mut self, fetch: NextFetch, appender: &FollowerAppender) {
        appender.counters().fetched();
        let response = self.exchange(&fetch, appender).await;
        let applied =
            response.map_err(|error| FetchFailure::new(FetchFailureSource::Leader, error)).and_then(|frame| {
                let response: FetchResponse<'_> =
                    frame.read().map_err(|error| FetchFailure::new(FetchFailureSource::Response, error))?;
                apply(&mut self.states, &response, appender)
            });
        match applied {
            Ok(out_of_range) => {
                self.backoff = None;
                self.realign(out_of_range, appender).await;
                // The next fetch acknowledges the new records, so it waits for their flush.
                self.wait_for_disk().await;
            }
            Err(FetchFailure { cause, reason }) => {
                // The leader may or may not have advanced the session, so the next fetch opens a new one.
                self.states.failed();
                self.pause(cause, &reason, appender).await;
            }
        }
    }

    async fn exchange(&self, fetch: &NextFetch, appender: &FollowerAppender) -> Result<ResponseFrame, LinkError> {
        let settings = &appender.settings;
        let sizes = FetchSizeLimits {
            min: settings.min_bytes,
            max: settings.response_max_bytes,
            partition_max: settings.partition_max_bytes,
        };
        let request = fetch_request(fetch, (appender.this, self.own_epoch), sizes);
        let connection = self.link.connection().await?;
        let version = connection.version_of::<FetchRequest<'_>>(i16::MAX)?;
        // The request has topic ids only, which an older version can't carry.
        if version < TOPIC_IDS_FROM {
            let ours = Versions { min: TOPIC_IDS_FROM, max: FetchRequest::VERSIONS.max };
            let (address, api) = (connection.address().clone(), FetchRequest::API_KEY);
            return Err(CallError::Unsupported { address, api, ours }.into());
        }
        Ok(connection.call_in(version, &request, fetch.max_wait).await?)
    }

    /// Brings partitions that the leader has refused because of their offset into the range of the leader's log.
    async fn realign(&mut self, partitions: Vec<FollowedPartition>, appender: &FollowerAppender) {
        if partitions.is_empty() {
            return;
        }
        let starts = self.offsets(&partitions, LOG_START, appender).await;
        let ends = self.offsets(&partitions, LOG_END, appender).await;
        for followed in &partitions {
            let key = followed.key;
            let outcome = match (offset_of(&starts, &key), offset_of(&ends, &key)) {
                (Ok(start), Ok(end)) => appender.realign(followed, start, end),
                (Err(failed), _) | (_, Err(failed)) => failed,
            };
            self.states.note(key, outcome, appender, appender.clock().monotonic());
        }
    }

    async fn offsets(
        &self,
        of: &[FollowedPartition],
        timestamp: i64,
        appender: &FollowerAppender,
    ) -> Result<ListedOffsets, LinkError> {
        let response = self.link.call(&offsets_request(of, appender.this, timestamp)).await?;
        Ok(offsets_in(&response.read::<ListOffsetsResponse<'_>>()?, of))
    }

    /// Waits until the leader may learn of all new records, because they are on disk where an acknowledgement
    /// guarantees that.
    async fn wait_for_disk(&self) {
        let partitions = self.states.unsafe_partitions();
        if partitions.is_empty() {
            return;
        }
        let all_safe = async {
            // The flushes run side by side, so it doesn't matter which one is awaited first.
            for partition in &partitions {
                partition.wait_for_required_flush().await;
            }
        };
        // After the time-out, the slow partitions rest, and the others continue.
        let _ = timeout(SYNC_TIMEOUT, all_safe).await;
    }

    async fn pause(&mut self, cause: FetchFailureSource, reason: &str, appender: &FollowerAppender) {
        appender.counters().failed();
        let now = appender.clock().monotonic();
        let decision =
            self.backoff.get_or_insert_with(|| Backoff::new(now)).note(cause, now, appender.settings.backoff);
        if decision.is_reported {
            tracing::error!(
                leader = self.leader.0,
                reason,
                "the replicas of partitions that another broker leads cannot be copied from it; the broker tries again"
            );
        }
        sleep(decision.pause).await;
    }
}

/// Applies the leader's response to the logs of this node. Returns the partitions whose offset the leader has refused
/// as out of range. The next fetch needs the first and the last offset of the leader's log for them.
pub fn apply(
    states: &mut FetchStates,
    response: &FetchResponse<'_>,
    appender: &FollowerAppender,
) -> Result<Vec<FollowedPartition>, FetchFailure> {
    let code = response.error_code;
    states.responded(code, response.session_id);
    if code != ErrorCode::NONE {
        // The leader has lost the session, because it has restarted or has too many.
        return Err(FetchFailure::new(FetchFailureSource::Leader, format_args!("it responds {code}")));
    }
    let (mut out_of_range, now) = (Vec::new(), appender.clock().monotonic());
    let (mut hold, mut trimmed) = (FlushHold::default(), Vec::new());
    for topic in &response.responses {
        for data in &topic.partitions {
            let key = (topic.topic_id, PartitionIndex(data.partition_index));
            // A partition that has left the session meanwhile has no position that the records could continue.
            let (Some(followed), Some(fetched)) = (states.partition(&key), states.fetched(&key)) else {
                continue;
            };
            let content = LeaderResponse::of(&data);
            let outcome = appender.apply(followed, &fetched, content, &mut hold);
            if outcome == FetchOutcome::OutOfRange {
                out_of_range.push(followed.clone());
            }
            if matches!(content, LeaderResponse::Records(_, leader) if leader.log_start > fetched.log_start) {
                trimmed.extend(followed.partition().map(|partition| (partition, followed.leader)));
            }
            states.count_for_pace(&key, content, appender);
            states.note(key, outcome, appender, now);
        }
    }
    // The flushes of the new records need not wait for the checkpoints.
    drop(hold);
    store_log_starts(trimmed.iter().map(|(partition, _)| &**partition));
    for (partition, leader) in &trimmed {
        appender.remove_deleted_segments(partition, *leader);
    }
    Ok(out_of_range)
}

/// Makes the log start offsets of `partitions` durable, with one checkpoint for each log directory. The next fetch
/// reports them, and the leader then tells its client that the records are deleted for good.
fn store_log_starts<'p>(partitions: impl Iterator<Item = &'p Partition>) {
    let dirs: BTreeMap<_, _> = partitions.map(|partition| (partition.dir().path(), partition.dir())).collect();
    for (path, dir) in dirs {
        // The fetches continue, because deletions must work on a full disk. Other errors fail the directory.
        if let Err(error) = dir.checkpoints().write_checkpoints() {
            tracing::warn!(dir = %path.display(), %error,
                "the checkpoints could not be written; after a crash, deleted records may be readable here again");
        }
    }
}

/// The offsets in a response of the leader, or its errors, by partition.
type ListedOffsets = BTreeMap<PartitionKey, Result<Offset, ErrorCode>>;

/// Returns the offset of one partition, or the outcome if the leader has sent none.
fn offset_of(offsets: &Result<ListedOffsets, LinkError>, key: &PartitionKey) -> Result<Offset, FetchOutcome> {
    match offsets.as_ref().map(|offsets| offsets.get(key)) {
        Ok(Some(Ok(offset))) => Ok(*offset),
        Ok(Some(Err(code))) => Err(FetchOutcome::refused(*code)),
        Ok(None) => Err(FetchOutcome::Failed(
            FetchFailureSource::Response,
            "the leader doesn't report the range of its log".to_owned(),
        )),
        Err(error) => Err(FetchOutcome::Failed(FetchFailureSource::Leader, error.to_string())),
    }
}
