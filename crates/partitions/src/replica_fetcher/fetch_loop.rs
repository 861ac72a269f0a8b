//! One stream of fetches from a leader: a connection, and the partitions that are copied over it. One fetch is under way at a time.

use std::collections::BTreeMap;
use std::time::Duration;

use net::outgoing::{Address, CallError, Link, LinkError, ResponseFrame};
use record::{BrokerId, Offset, PartitionIndex};
use tokio::time::{sleep, timeout};
use wire::messages::fetch::{FetchRequest, FetchResponse};
use wire::messages::list_offsets::ListOffsetsResponse;
use wire::{Api, ErrorCode, Versions};

use super::appender::FollowerAppender;
use super::backoff::{Backoff, FailureSource};
use super::fetch_states::{FetchStates, NextFetch};
use super::followed_partition::{FollowedPartition, PartitionKey};
use super::outcome::{FetchOutcome, LeaderResponse};
use super::requests::{FetchSizes, LOG_END, LOG_START, fetch_request, offsets_in, offsets_request};

/// A connection to one leader, and the partitions that are copied over it.
pub struct FetchLoop {
    leader: BrokerId,
    link: Link,
    /// The partitions that are copied over the connection.
    pub work: FetchStates,
    /// The failures in a row of whole fetches.
    trouble: Option<Backoff>,
}

/// The part of the cluster metadata that a fetch needs.
pub struct LeaderRoute {
    /// The addresses of the leader; empty if the metadata has none.
    pub addresses: Vec<Address>,
    /// The epoch of this node's registration; -1 if it isn't registered.
    pub own_epoch: i64,
}

/// The longest time for which all partitions wait until the records of some are on disk. Those with a slower disk are left behind.
const SYNC_PATIENCE: Duration = Duration::from_millis(100);
/// The first version of Fetch that names topics by id.
const TOPIC_IDS_FROM: i16 = 13;

impl FetchLoop {
    /// Creates a lane without partitions. `link` is the connection to `leader`.
    pub fn new(leader: BrokerId, link: Link, work: FetchStates) -> FetchLoop {
        FetchLoop { leader, link, work, trouble: None }
    }

    /// Sends `fetch` to the leader, applies the response to the logs, and waits until the next fetch may leave. After a failure it
    /// pauses.
    ///
    /// A caller that stops waiting loses no partition: the next fetch continues where the logs end.
    pub async fn fetch(&mut self, fetch: NextFetch, copier: &FollowerAppender, route: LeaderRoute) {
        copier.counters().fetched();
        let response = self.exchange(&fetch, copier, route).await;
        let applied = response.map_err(|error| (FailureSource::Leader, error.to_string())).and_then(|frame| {
            let response: FetchResponse<'_> =
                frame.read().map_err(|error| (FailureSource::Response, error.to_string()))?;
            apply(&mut self.work, &response, copier)
        });
        match applied {
            Ok(out_of_range) => {
                self.trouble = None;
                self.realign(out_of_range, copier).await;
                self.wait_for_disk().await;
            }
            Err((cause, reason)) => {
                self.work.failed();
                self.pause(cause, &reason, copier).await;
            }
        }
    }

    async fn exchange(
        &self,
        fetch: &NextFetch,
        copier: &FollowerAppender,
        route: LeaderRoute,
    ) -> Result<ResponseFrame, LinkError> {
        self.link.set_addresses(route.addresses);
        let settings = &copier.settings;
        let sizes = FetchSizes {
            min: settings.min_bytes,
            max: settings.response_max_bytes,
            partition_max: settings.partition_max_bytes,
        };
        let request = fetch_request(fetch, (copier.this, route.own_epoch), sizes);
        let connection = self.link.connection().await?;
        let version = connection.version_of::<FetchRequest<'_>>(i16::MAX)?;
        if version < TOPIC_IDS_FROM {
            let ours = Versions { min: TOPIC_IDS_FROM, max: FetchRequest::VERSIONS.max };
            let (address, api) = (connection.address().clone(), FetchRequest::API_KEY);
            return Err(CallError::Unsupported { address, api, ours }.into());
        }
        Ok(connection.call_in(version, &request, fetch.max_wait).await?)
    }

    /// Brings partitions that the leader has refused because of their offset into the range of the leader's log.
    async fn realign(&mut self, partitions: Vec<FollowedPartition>, copier: &FollowerAppender) {
        if partitions.is_empty() {
            return;
        }
        let starts = self.offsets(&partitions, LOG_START, copier).await;
        let ends = self.offsets(&partitions, LOG_END, copier).await;
        for followed in &partitions {
            let key = followed.key;
            let outcome = match (offset_of(&starts, &key), offset_of(&ends, &key)) {
                (Ok(start), Ok(end)) => copier.realign(followed, start, end),
                (Err(failed), _) | (_, Err(failed)) => failed,
            };
            self.work.note(key, outcome, copier, copier.clock().monotonic());
        }
    }

    async fn offsets(
        &self,
        of: &[FollowedPartition],
        timestamp: i64,
        copier: &FollowerAppender,
    ) -> Result<ListedOffsets, LinkError> {
        let response = self.link.call(&offsets_request(of, copier.this, timestamp)).await?;
        Ok(offsets_in(&response.read::<ListOffsetsResponse<'_>>()?, of))
    }

    /// Waits until the leader may learn of all new records, because they are on disk where an acknowledgement guarantees that.
    async fn wait_for_disk(&self) {
        let partitions = self.work.unsafe_partitions();
        let all_safe = async {
            // The flushes run side by side, so it doesn't matter which one is awaited first.
            for partition in &partitions {
                partition.safe_copies().await;
            }
        };
        // After the time-out, the slow ones rest.
        let _ = timeout(SYNC_PATIENCE, all_safe).await;
    }

    async fn pause(&mut self, cause: FailureSource, reason: &str, copier: &FollowerAppender) {
        copier.counters().failed();
        let now = copier.clock().monotonic();
        let reaction = self.trouble.get_or_insert_with(|| Backoff::new(now)).note(cause, now, copier.settings.backoff);
        if reaction.is_reported {
            tracing::error!(
                leader = self.leader.0,
                reason,
                "the replicas of partitions that another broker leads cannot be copied from it; the broker tries again"
            );
        }
        sleep(reaction.pause).await;
    }
}

/// Applies the leader's response to the logs of this node. Returns the partitions whose offset the leader has refused as out of range. The
/// next fetch needs the first and the last offset of the leader's log for them.
pub fn apply(
    work: &mut FetchStates,
    response: &FetchResponse<'_>,
    copier: &FollowerAppender,
) -> Result<Vec<FollowedPartition>, (FailureSource, String)> {
    let code = response.error_code;
    work.responded(code, response.session_id);
    if code != ErrorCode::NONE {
        // The leader has lost the session, because it has restarted or has too many.
        return Err((FailureSource::Leader, format!("it responds {code}")));
    }
    let mut out_of_range = Vec::new();
    for topic in &response.responses {
        for data in &topic.partitions {
            let key = (topic.topic_id, PartitionIndex(data.partition_index));
            let (Some(followed), Some(fetched)) = (work.partition(&key), work.fetched(&key)) else {
                continue;
            };
            let outcome = copier.apply(followed, &fetched, LeaderResponse::of(&data));
            if outcome == FetchOutcome::OutOfRange {
                out_of_range.push(followed.clone());
            }
            work.note(key, outcome, copier, copier.clock().monotonic());
        }
    }
    Ok(out_of_range)
}

/// The offsets in a response of the leader, or its errors, by partition.
type ListedOffsets = BTreeMap<PartitionKey, Result<Offset, ErrorCode>>;

/// Returns the offset of one partition, or the outcome if the leader has sent none.
fn offset_of(offsets: &Result<ListedOffsets, LinkError>, key: &PartitionKey) -> Result<Offset, FetchOutcome> {
    match offsets.as_ref().map(|offsets| offsets.get(key)) {
        Ok(Some(Ok(offset))) => Ok(*offset),
        Ok(Some(Err(code))) => Err(FetchOutcome::refused(*code)),
        Ok(None) => Err(FetchOutcome::Failed(
            FailureSource::Response,
            "the leader doesn't tell the range of its log".to_owned(),
        )),
        Err(error) => Err(FetchOutcome::Failed(FailureSource::Leader, error.to_string())),
    }
}
