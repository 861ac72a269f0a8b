//! Applies the responses of leaders to the logs of this node, and logs what removes records.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use config::ReplicationConfig;
use deletion::Reason;
use host::Clock;
use metrics::Metrics;
use metrics::replica_fetchers::ReplicaFetcherCounters;
use record::{BrokerId, Offset, Timestamp};
use replica::{FetchPosition, LeaderOffsets};
use storage::AppendError;

use super::backoff::FetchFailureSource;
use super::fetch_outcome::{FetchOutcome, LeaderResponse};
use super::followed_partition::FollowedPartition;
use crate::log_dirs::Trash;
use crate::partition::{FlushHold, FollowerAppendError, Partition, RemovedSegmentFiles, TieredReplica, Truncation};
use crate::replication_throttle::ReplicationThrottles;

/// The part of the replica fetchers that applies responses to the logs. All their tasks share it.
pub struct FollowerAppender {
    /// The id of this node.
    pub this: BrokerId,
    /// The settings of replication, as read at startup.
    pub settings: ReplicationConfig,
    /// The files of removed segments, which are deleted after `file.delete.delay.ms`.
    pub trash: Trash,
    /// The limits on the copying of throttled replicas.
    pub throttles: Arc<ReplicationThrottles>,
    /// The metrics of the node, with the counters of fetches and the clock.
    pub metrics: Arc<Metrics>,
}

impl FollowerAppender {
    /// Returns the clock for timestamps, pauses and limits.
    pub fn clock(&self) -> &Clock {
        &self.metrics.clock
    }

    /// Returns the counters of fetches and failures.
    pub fn counters(&self) -> &Arc<ReplicaFetcherCounters> {
        &self.metrics.followers
    }

    /// Returns whether `partition` is copied at the rate for reassignments. A throttle of Kafka replaces that rate,
    /// also with a higher one.
    pub fn is_paced(&self, partition: &Arc<Partition>) -> bool {
        let ReplicationThrottles { follower, reassignment, .. } = &*self.throttles;
        partition.is_being_added()
            && reassignment.is_limited()
            && !(follower.is_limited() && partition.is_throttled_follower(self.this))
    }

    /// Applies `response`, the leader's response to a fetch from `fetched`. After a panic only this partition is out of
    /// service. A flush of the new records waits for the end of `hold`.
    pub fn apply(
        &self,
        followed: &FollowedPartition,
        fetched: &FetchPosition,
        response: LeaderResponse<'_>,
        hold: &mut FlushHold,
    ) -> FetchOutcome {
        let Some(partition) = followed.partition() else { return FetchOutcome::Gone };
        let apply = || match response {
            LeaderResponse::Records([], bounds) if partition.apply_high_watermark_only(fetched, bounds) => {
                Ok(FetchOutcome::SamePosition)
            }
            LeaderResponse::Records(records, bounds) => {
                hold.include(&partition);
                self.append(followed, &partition, fetched, (records, bounds))?;
                Ok(FetchOutcome::Continue)
            }
            LeaderResponse::Diverging(leaders) => {
                self.truncated(followed, &partition, partition.truncate_diverging(fetched, leaders)?);
                Ok(FetchOutcome::Continue)
            }
            LeaderResponse::OutOfRange => Ok(FetchOutcome::OutOfRange),
            LeaderResponse::MovedToStore(local_start) => {
                // A round of tiered storage restarts the log, so that no fetcher waits for the store.
                let is_news =
                    |tiered: &Arc<TieredReplica>| tiered.work().leaders_local_start.replace(local_start).is_none();
                partition.tiered().filter(is_news).inspect(|tiered| tiered.hurry());
                Ok(FetchOutcome::refused(wire::ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE))
            }
            LeaderResponse::Refused(code @ wire::ErrorCode::CORRUPT_MESSAGE) => {
                partition.apply_leader_damage(fetched.epoch, Timestamp(self.clock().now_ms()))?;
                Ok(FetchOutcome::refused(code))
            }
            LeaderResponse::Refused(code) => Ok(FetchOutcome::refused(code)),
        };
        // A panic under the lock of the log breaks that log only. The task continues with its other partitions.
        let applied = catch_unwind(AssertUnwindSafe(apply)).unwrap_or(Ok(FetchOutcome::Gone));
        applied
            .inspect_err(|error| partition.note_refused_response(fetched, error))
            .unwrap_or_else(|error| FetchOutcome::after(&error))
    }

    /// Removes the segments of `partition` whose records `leader` has deleted.
    pub fn remove_deleted_segments(&self, partition: &Partition, leader: BrokerId) {
        // After a panic only this partition is out of service.
        let retire = AssertUnwindSafe(|| partition.retire_deleted_segments(&Reason::LeaderDeleted(leader)));
        match catch_unwind(retire) {
            Ok(Ok(files)) => self.discard(partition, RemovedSegmentFiles { files, ..RemovedSegmentFiles::default() }),
            Ok(Err(error)) if !partition.is_retired() => tracing::warn!(log = partition.reader().log_name(), %error,
                "deleted segments could not be removed; the broker tries again at the next retention check"),
            Ok(Err(_)) | Err(_) => {}
        }
    }

    /// Brings the log of a partition into the range of its leader's log, which begins and ends at these offsets.
    pub fn realign(&self, followed: &FollowedPartition, leaders_start: Offset, leaders_end: Offset) -> FetchOutcome {
        let Some(partition) = followed.partition() else { return FetchOutcome::Gone };
        match partition.realign(followed.epoch, leaders_start..leaders_end) {
            // The leader's log has changed since it refused the fetch.
            Ok(unchanged) if unchanged.from == unchanged.to => FetchOutcome::Failed(
                FetchFailureSource::Leader,
                "the leader refuses an offset that is in its log".to_owned(),
            ),
            Ok(truncated) => {
                self.truncated(followed, &partition, truncated);
                FetchOutcome::Continue
            }
            Err(error) => FetchOutcome::after(&error),
        }
    }

    fn truncated(&self, followed: &FollowedPartition, partition: &Partition, truncated: Truncation) {
        let Truncation { from, to, lost_committed, removed } = truncated;
        let (topic, index, leader) = (&*followed.topic, partition.index().0, followed.leader.0);
        match removed.quarantined.as_deref().map(Path::display) {
            Some(kept) if lost_committed => tracing::error!(topic, partition = index, leader, %from, %to, %kept,
                "the leader was elected without committed records; this replica has moved them to quarantine"),
            Some(kept) => tracing::warn!(topic, partition = index, leader, %from, %to, %kept,
                "the leader lacks records that may have been committed; this replica has moved them to quarantine"),
            None => tracing::debug!(topic, partition = index, leader, %from, %to,
                "the end of a replica has changed to agree with its leader"),
        }
        self.discard(partition, removed);
    }

    /// Appends the leader's `records`, the response to a fetch from `fetched`.
    ///
    /// On a full disk it appends nothing, not even to a segment with reserved space: a leader waits for a follower as
    /// long as that gets on anywhere on the disk. It still deletes what the leader has deleted.
    fn append(
        &self,
        followed: &FollowedPartition,
        partition: &Arc<Partition>,
        fetched: &FetchPosition,
        (records, bounds): (&[u8], LeaderOffsets),
    ) -> Result<(), FollowerAppendError> {
        let is_refused = !records.is_empty() && partition.dir().check_space().unwrap_or(false);
        let records = if is_refused { &[] } else { records };
        let removed = partition.append_fetched(fetched, records, bounds, Timestamp(self.clock().now_ms()))?;
        let (topic, index, leader) = (&*followed.topic, partition.index().0, followed.leader.0);
        if removed.is_recopied {
            tracing::info!(topic, partition = index, leader, end = %fetched.end,
                "the leader has compacted records that this replica never got, or has given up records; the replica is \
                 copied again");
        }
        if let Some(kept) = removed.quarantined.as_deref().map(Path::display) {
            tracing::warn!(topic, partition = index, leader, %kept,
                "the leader may lack records that this replica had before its new copy; its old segments are in quarantine");
        }
        self.discard(partition, removed);
        if partition.is_throttled_follower(self.this) {
            let has_kept_up = partition.traffic().lag() == Some(0);
            self.throttles.follower.spend_for_replica(records.len() as u64, has_kept_up, self.clock().monotonic());
        }
        if is_refused { Err(FollowerAppendError::Log(AppendError::StorageFull)) } else { Ok(()) }
    }

    /// Counts what has left the log of `partition`, and has the files removed that are not kept.
    fn discard(&self, partition: &Partition, removed: RemovedSegmentFiles) {
        let RemovedSegmentFiles { files, quarantined, is_recopied, .. } = removed;
        if quarantined.is_some() {
            self.counters().quarantined();
        }
        if is_recopied {
            self.counters().recopied();
        }
        if !files.is_empty() {
            let due = self.clock().monotonic().saturating_add(partition.file_delete_delay());
            files.into_iter().for_each(|path| self.trash.add(path, due));
        }
    }
}
