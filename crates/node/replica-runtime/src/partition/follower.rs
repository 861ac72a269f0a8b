//! Passes the responses of a leader to the [`Follower`], and carries out its actions.
//!
//! The facts about the log, the decision and its effects all happen under the lock of the log.

mod log_changes;
mod required_flush;

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use deletion::Reason;
use metadata::decide::RefutedElection;
use record::{BrokerId, LeaderEpoch, Offset, Timestamp};
use replica::{
    Assignment, CompactionRules, EpochEnd, FetchPosition, FetchedRecords, Follower, FollowerStatus, LeaderDamageAction,
    LeaderOffsets, LogChange, LogFacts, LogOffsets, OldSegments, RecordsAction, ResponseError,
};
use storage::{AppendAsFollowerError, AppendError, Log, LossKind, LossNote, SegmentsBeforeRecopy};

use super::Partition;
use super::errors::PartitionAppendError;
pub use log_changes::{RemovedSegmentFiles, Truncation};

/// The reason why a follower doesn't apply a response of its leader.
#[derive(Debug, thiserror::Error)]
pub enum FollowerAppendError {
    /// The response is outdated or invalid.
    #[error(transparent)]
    Response(#[from] ResponseError),
    /// The partition is out of service on this node.
    #[error(transparent)]
    Unavailable(PartitionAppendError),
    /// The leader's records don't continue the log.
    #[error("the leader's records don't continue the log: {0}")]
    Misplaced(AppendAsFollowerError),
    /// The log can't be written, for example because the disk is full.
    #[error(transparent)]
    Log(#[from] AppendError),
}

impl From<AppendAsFollowerError> for FollowerAppendError {
    fn from(error: AppendAsFollowerError) -> FollowerAppendError {
        match error {
            AppendAsFollowerError::Append(error) => FollowerAppendError::Log(error),
            misplaced => FollowerAppendError::Misplaced(misplaced),
        }
    }
}

impl From<PartitionAppendError> for FollowerAppendError {
    fn from(error: PartitionAppendError) -> FollowerAppendError {
        match error {
            PartitionAppendError::Log(error) => FollowerAppendError::Log(error),
            error => FollowerAppendError::Unavailable(error),
        }
    }
}

impl Partition {
    /// Returns the position of this follower's next fetch; `None` if this node leads the partition, or its log is out
    /// of service.
    pub fn fetch_position(&self) -> Option<FetchPosition> {
        let position = self
            .with_follower(|_, follower| Ok(follower.poll_fetch(self.log_offsets(), |offset| self.epoch_at(offset))));
        position.ok().flatten()
    }

    /// Applies `records`, the leader's response to a fetch from `fetched`. Then takes over the leader's high watermark
    /// and log start offset. Returns the files that have left the log. The segments below the start stay until
    /// [`Partition::retire_deleted_segments`].
    ///
    /// Requests a flush if acknowledged records must be on disk: see [`Partition::can_report_log_end`].
    ///
    /// # Errors
    /// The log is unchanged after all errors but [`FollowerAppendError::Log`], after which it may have some of the
    /// batches.
    pub fn append_fetched(
        self: &Arc<Self>,
        fetched: &FetchPosition,
        records: &[u8],
        leader: LeaderOffsets,
        now: Timestamp,
    ) -> Result<RemovedSegmentFiles, FollowerAppendError> {
        let response = FetchedRecords::check(fetched, records, leader)?;
        let (removed, leader_id) = self.with_follower(|log, follower| {
            let action =
                follower.handle_records(fetched, &response, self.log_offsets(), self.compaction_for_follower(), now)?;
            let removed = match action {
                RecordsAction::Append(old_segments) => {
                    self.append_response(log, follower, &response, old_segments, now)?
                }
                RecordsAction::Refuse(change) => self.change_log(log, follower, change)?.removed,
            };
            Ok((removed, follower.leader()))
        })?;

        if !response.batches.is_empty() {
            self.log_has_grown();
            self.request_required_flush();
        }
        // After the append, because a follower's high watermark never exceeds its own log end.
        self.follow_high_watermark(leader.high_watermark);
        if removed.is_recopied {
            // Consumers of this follower may wait at an offset that it no longer has.
            self.wake_fetches();
        }

        let log = self.log_offsets();
        self.traffic.set_lag(Some(leader.high_watermark.0.saturating_sub(log.end.0)));
        if let Some(start) = log.start_after(leader.log_start) {
            self.follow_log_start(start, leader_id)?;
        }
        Ok(removed)
    }

    /// Applies a response without records if it only concerns the high watermark, without the lock of the log. Returns
    /// `false`, and has changed nothing, if [`Partition::append_fetched`] must apply it.
    pub fn apply_high_watermark_only(&self, fetched: &FetchPosition, leader: LeaderOffsets) -> bool {
        let is_current = self.role.leadership().follows_in(fetched.epoch);
        if !is_current || !self.follower_status().changes_only_high_watermark(fetched, leader, self.log_offsets()) {
            return false;
        }

        self.follow_high_watermark(leader.high_watermark);
        self.traffic.set_lag(Some(0));
        true
    }

    /// Has the leader verify its response to the next fetch from `fetched`, if damage in its log may have caused
    /// `error`.
    pub fn note_refused_response(&self, fetched: &FetchPosition, error: &FollowerAppendError) {
        let may_be_leader_damage = match error {
            FollowerAppendError::Response(error) => error.may_be_leader_damage(),
            FollowerAppendError::Misplaced(_) => true,
            FollowerAppendError::Unavailable(_) | FollowerAppendError::Log(_) => false,
        };
        if may_be_leader_damage {
            self.notify_follower(|follower| follower.handle_refused_records(fetched));
        }
    }

    /// Applies the `diverging` epoch in the response to a fetch from `fetched`. The logs may still differ afterwards,
    /// and then the next response says so.
    pub fn truncate_diverging(
        &self,
        fetched: &FetchPosition,
        diverging: EpochEnd,
    ) -> Result<Truncation, FollowerAppendError> {
        self.remove_records(|log, follower| {
            Ok(Some(follower.handle_divergence(fetched, diverging, &self.log_facts(log)?)?))
        })
    }

    /// Brings this log into the range of the leader's log, which has `leaders_offsets`, after the leader has refused a
    /// fetch in `epoch` because of its offset or its last leader epoch.
    pub fn realign(
        &self,
        epoch: LeaderEpoch,
        leaders_offsets: Range<Offset>,
    ) -> Result<Truncation, FollowerAppendError> {
        self.remove_records(|log, follower| {
            Ok(follower.handle_out_of_range(epoch, leaders_offsets, &self.log_facts(log)?)?)
        })
    }

    /// Applies the response that the leader of `epoch` can't read the records at the end of this log.
    pub fn apply_leader_damage(
        self: &Arc<Self>,
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<(), FollowerAppendError> {
        self.with_follower(|log, follower| {
            let offsets = self.log_offsets();
            let is_passed = match follower.handle_leader_damage(epoch, offsets, self.cleanup().compacts)? {
                LeaderDamageAction::Wait => return Ok(()),
                LeaderDamageAction::ReuseOldSegments => log.reuse_previous(epoch, now)?,
                LeaderDamageAction::PreserveOldSegments => false,
            };
            if !is_passed {
                log.preserve_previous()?;
                follower.handle_old_segments_preserved(offsets.end);
            }
            Ok(())
        })?;
        self.request_required_flush();
        Ok(())
    }

    /// Prepares the log for the first fetch in the leader epoch of `assignment`. Returns the files that are no longer
    /// needed.
    pub fn begin_following(&self, assignment: Assignment<'_>) -> Vec<PathBuf> {
        let removed = self.remove_records(|log, follower| {
            let is_damaged = !log.damage().is_empty();
            Ok(follower.handle_new_epoch(assignment, self.log_offsets(), is_damaged)?)
        });
        match removed {
            Ok(Truncation { from, to, removed, .. }) => {
                if from != to {
                    tracing::warn!(log = self.reader.log_name(), %from, %to,
                        "a damaged replica is copied from its leader again, from the damage on");
                }
                removed.files
            }
            // The only replica of a partition follows nobody.
            Err(FollowerAppendError::Response(_) | FollowerAppendError::Unavailable(_)) => Vec::new(),
            Err(error) => {
                tracing::error!(log = self.reader.log_name(), %error,
                    "the damaged end of a replica could not be removed");
                Vec::new()
            }
        }
    }

    /// Begins to take this damaged replica out of the ISR. The caller then has the directories of the replicas
    /// reported.
    pub(crate) fn withdraw_from_isr(&self) {
        self.notify_follower(Follower::withdraw);
    }

    /// Empties the log of a replica that has withdrawn, once `assignment` shows that it has left the ISR. Returns the
    /// files that are no longer needed; `None` if the log stays as it is.
    pub(crate) fn recopy_if_withdrawn(
        &self,
        assignment: Assignment<'_>,
    ) -> Result<Option<Vec<PathBuf>>, FollowerAppendError> {
        let Truncation { removed, .. } =
            self.remove_records(|_, follower| Ok(follower.handle_withdrawal(assignment, self.log_offsets())?))?;
        Ok(removed.is_recopied.then_some(removed.files))
    }

    /// Returns the summary of this replica's state as a follower. Takes no lock.
    pub fn follower_status(&self) -> FollowerStatus {
        self.log.follower_status()
    }

    /// Returns whether the configs of the topic limit the rate at which this replica, on the broker `this`, is copied
    /// from its leader.
    pub fn is_throttled_follower(&self, this: BrokerId) -> bool {
        self.settings.load().topic.throttled_followers.contains(self.index, this)
    }

    /// Returns the election whose leader has lacked records of this replica; `None` if there was none.
    pub fn refuted_election(&self) -> Option<RefutedElection> {
        let leader_epoch = self.follower_status().refuted_epoch?;
        Some(RefutedElection { topic_id: self.topic_id, index: self.index, leader_epoch })
    }

    /// Returns whether a reassignment adds this replica, and the replica is not in sync yet.
    pub fn is_being_added(&self) -> bool {
        self.role.is_being_added()
    }

    /// Returns the number of times that records were removed from the end of this log. A copy in another log directory
    /// is useless after that.
    pub fn truncations(&self) -> u64 {
        self.log.truncations()
    }

    /// Applies the leader's high watermark to this follower, which never shows clients more than its own log has. Must
    /// also be called after the end of the log was removed.
    pub fn follow_high_watermark(&self, leaders_high_watermark: Offset) {
        let Some(replication) = self.replication.get() else { return };
        if let Err(error) = replication.follow(leaders_high_watermark, &self.reader) {
            tracing::warn!(log = self.reader.log_name(), %error,
                "the position of the high watermark could not be read; consumers of this follower read less for now");
        }
        self.fetch_waiters.notify(self.high_watermark().offset);
    }

    /// Raises the log start offset to `start`, because the broker `leader` has deleted the records below.
    fn follow_log_start(&self, start: Offset, leader: BrokerId) -> Result<(), PartitionAppendError> {
        // A log without retention loses records only when later ones replace them, as the snapshots of share partitions
        // do. A power failure must not keep the deletion and lose those.
        if !self.cleanup().deletes {
            self.flush();
        }
        self.raise_start(start, &Reason::LeaderDeleted(leader))
    }

    /// Carries out [`RecordsAction::Append`].
    fn append_response(
        &self,
        log: &mut Log,
        follower: &mut Follower,
        response: &FetchedRecords<'_>,
        old_segments: OldSegments,
        now: Timestamp,
    ) -> Result<RemovedSegmentFiles, FollowerAppendError> {
        if old_segments == OldSegments::Preserve {
            log.preserve_previous()?;
        }
        let appended = log.append_as_follower(&response.batches, now);
        // Also after a full disk has refused the batches, because it may make space.
        let settled = match old_segments {
            OldSegments::Absent => Ok(RemovedSegmentFiles::default()),
            OldSegments::Compare { has_all } => settle_old_segments(log, follower, has_all),
            OldSegments::Preserve => settle_old_segments(log, follower, false),
        };
        appended?;

        if let Some(batch) = follower.handle_appended(response) {
            withdraw_loss_note(log, follower, batch.end);
        }
        self.traffic.copied(response.batches.bytes().len() as u64);
        Ok(settled?)
    }

    /// Makes the change that `decide` returns under the lock of the log, and tells the readers of the partition.
    fn remove_records(
        &self,
        decide: impl FnOnce(&Log, &mut Follower) -> Result<Option<LogChange>, FollowerAppendError>,
    ) -> Result<Truncation, FollowerAppendError> {
        let mut has_changed = false;
        let truncation = self.with_follower(|log, follower| {
            let Some(change) = decide(log, follower)? else { return Ok(Truncation::none(self.reader.end().offset)) };
            has_changed = true;
            Ok(self.change_log(log, follower, change)?)
        });

        // Also after an error, which may come when a part is removed already.
        if has_changed {
            // The high watermark must not exceed the new end.
            self.follow_high_watermark(Offset(0));
            // Consumers of this follower may wait at an offset that it no longer has.
            self.wake_fetches();
        }
        truncation
    }

    /// Calls `work` under the lock of the log. A partition that has never had another replica has no follower.
    fn with_follower<T>(
        &self,
        work: impl FnOnce(&mut Log, &mut Follower) -> Result<T, FollowerAppendError>,
    ) -> Result<T, FollowerAppendError> {
        self.log.with_replica(|log, follower| match (log, follower) {
            (Some(log), Some(follower)) => work(log, follower),
            (Some(_), None) => Err(ResponseError::OtherEpoch.into()),
            (None, _) => Err(self.retired_error().into()),
        })
    }

    /// Passes an `event` to the follower that needs no action.
    fn notify_follower(&self, event: impl FnOnce(&mut Follower)) {
        self.log.with_replica(|_, follower| {
            if let Some(follower) = follower {
                event(follower);
            }
        });
    }

    #[inline]
    fn log_offsets(&self) -> LogOffsets {
        LogOffsets {
            start: self.log_start_offset(),
            local_start: self.local_start(),
            high_watermark: self.high_watermark().offset,
            end: self.reader.end().offset,
        }
    }

    /// Collects the facts about `log` for a truncation. May read from the disk.
    fn log_facts<'a>(&self, log: &'a Log) -> Result<LogFacts<'a>, AppendError> {
        let offsets = self.log_offsets();
        Ok(LogFacts {
            offsets,
            epochs: log.epochs(),
            // Without that offset all records may be committed. A log can still begin again then.
            stored_committed_end: log.may_be_committed().unwrap_or(offsets.end),
            compacted_to: self.dir.checkpoints().compacted_to(log.name())?,
        })
    }

    fn compaction_for_follower(&self) -> Option<CompactionRules> {
        let topic = &self.settings.load().topic;
        let delete_retention_ms = topic.compaction.delete_retention_ms;
        topic.cleanup.compacts.then_some(CompactionRules { delete_retention_ms, is_mirror: topic.mirror.is_some() })
    }
}

/// Gives up the old segments of a log that is copied again, if they are no longer needed. `has_all` says that the
/// leader has no more records.
fn settle_old_segments(
    log: &mut Log,
    follower: &mut Follower,
    has_all: bool,
) -> Result<RemovedSegmentFiles, AppendError> {
    let removed = match log.settle_previous(has_all)? {
        SegmentsBeforeRecopy::Needed => return Ok(RemovedSegmentFiles::default()),
        SegmentsBeforeRecopy::Gone(files) => RemovedSegmentFiles::deleted(files),
        SegmentsBeforeRecopy::Quarantined(dir) => RemovedSegmentFiles::quarantined(dir, Vec::new()),
    };
    follower.handle_old_segments_gone();
    Ok(removed)
}

/// Removes the note that `log` has lost a batch below `end`, because the leader has sent the same records.
fn withdraw_loss_note(log: &Log, follower: &mut Follower, end: Offset) {
    let note = LossNote { log: log.name().to_owned(), kind: LossKind::Truncated, end };
    if log.dir().losses().withdraw_loss(&note).is_ok() {
        follower.handle_loss_disproved();
        tracing::warn!(log = log.name(), "the leader has the quarantined batch with another epoch; nothing is lost");
    }
}

#[cfg(test)]
mod tests;
