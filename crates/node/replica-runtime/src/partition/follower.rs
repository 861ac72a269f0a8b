//! The follower's side of a partition: where it continues to copy its leader's log, and how it applies the leader's
//! responses.
//!
//! Every change of the log checks the leader epoch under the lock of the log. So nothing that an earlier leader has
//! sent gets into the log after a change of leaders (KIP-101).

mod truncated_records;
mod withdrawal;

use crate::partition::Following;
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use deletion::Reason;
use metadata::decide::RefutedElection;
use net::wake::Wake;
use record::{BrokerId, LeaderEpoch, Offset, ReplicatedBatchError, ReplicatedBatches, Timestamp};
use replica::{EpochEnd, OutOfRangeAction, truncation};
use storage::{AppendAsFollowerError, AppendError, Log};

use super::Partition;
use super::errors::PartitionAppendError;
use super::leadership::Leadership;
use super::offset_waiters::OffsetWaiterId;
use super::replication::{FollowerState, Withdrawal};
pub use truncated_records::RemovedSegmentFiles;

/// The position at which a follower continues to copy its leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerFetchPosition {
    /// The leader epoch that the follower knows.
    pub epoch: LeaderEpoch,
    /// The end of the follower's log. A fetch from there acknowledges all records before.
    pub end: Offset,
    /// The leader epoch of the last record in the follower's log; -1 if there is none. It shows the leader whether the
    /// logs diverge.
    pub last_epoch: LeaderEpoch,
    /// The first offset of the follower's log.
    pub log_start: Offset,
    /// `true` if the leader must verify its batches from `end` on, because the follower has refused them.
    pub is_doubted: bool,
}

/// The offsets of a leader's log that its followers take over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderOffsets {
    /// The offset below which all records are committed.
    pub high_watermark: Offset,
    /// The first offset of the leader's log. The records before are deleted.
    pub log_start: Offset,
}

/// The removal of records that a follower has and its leader has not.
#[derive(Debug, PartialEq, Eq)]
pub struct Truncation {
    /// The end of the log before.
    pub from: Offset,
    /// The end of the log now.
    pub to: Offset,
    /// `true` if committed records were removed: the leader was elected without them.
    pub lost_committed: bool,
    /// The files that have left the log.
    pub removed: RemovedSegmentFiles,
}

/// The reason why a follower doesn't apply a response of its leader.
#[derive(Debug, thiserror::Error)]
pub enum FollowerAppendError {
    /// The leader or its epoch has changed since the fetch.
    #[error("the leader epoch has changed since the fetch")]
    OtherEpoch,
    /// The follower's log has changed since the fetch, so the response doesn't continue it.
    #[error("the log has ended at offset {end} since the fetch from offset {fetched}")]
    OtherEnd {
        /// The offset of the fetch.
        fetched: Offset,
        /// The present end of the log.
        end: Offset,
    },
    /// The leader has records of a later leader epoch, which the follower doesn't know yet.
    #[error("the leader has records of epoch {0}, which this node doesn't know yet")]
    LaterEpoch(LeaderEpoch),
    /// The partition is out of service on this node.
    #[error(transparent)]
    Unavailable(PartitionAppendError),
    /// The leader's records are damaged or in the wrong order.
    #[error(transparent)]
    Invalid(#[from] ReplicatedBatchError),
    /// The leader's response has bytes, but no whole batch.
    #[error("the leader sent only a part of the batch at offset {0}")]
    Cut(Offset),
    /// The leader's records don't continue the log.
    #[error("the leader's records don't continue the log: {0}")]
    Misplaced(AppendAsFollowerError),
    /// The leader claims that the logs diverge, but names no difference.
    #[error(
        "the leader names epoch {} and offset {} as the place where the logs diverge, but they agree up to there",
        .0.epoch,
        .0.end
    )]
    NoDivergence(EpochEnd),
    /// The log can't be written, for example because the disk is full.
    #[error(transparent)]
    Log(AppendError),
}

impl From<AppendAsFollowerError> for FollowerAppendError {
    fn from(error: AppendAsFollowerError) -> FollowerAppendError {
        match error {
            AppendAsFollowerError::Append(error) => FollowerAppendError::Log(error),
            misplaced => FollowerAppendError::Misplaced(misplaced),
        }
    }
}

impl From<AppendError> for FollowerAppendError {
    fn from(error: AppendError) -> FollowerAppendError {
        FollowerAppendError::Log(error)
    }
}

impl Following<'_> {
    /// Returns the position at which this follower continues to copy; `None` if this node leads the partition, or its
    /// log is out of service.
    pub fn fetch_from(self) -> Option<FollowerFetchPosition> {
        let place = self.0.log.with(|_| {
            let Leadership { epoch, is_here } = self.0.leadership.load();
            let (log_start, end) = (self.0.log_start_offset(), self.0.reader.end().offset);
            let last_epoch = if end > log_start { self.0.epoch_at(end + -1) } else { LeaderEpoch::NONE };
            let is_doubted = self.0.replication.get().is_some_and(|of| of.follower_state().doubted_at == Some(end));
            (!is_here).then_some(FollowerFetchPosition { epoch, end, last_epoch, log_start, is_doubted })
        });
        place.ok().flatten()
    }

    /// Has the leader verify its response to the next fetch from `fetched`, if damage there may be the cause of
    /// `error`.
    pub fn doubt_leader(self, fetched: &FollowerFetchPosition, error: &FollowerAppendError) {
        use FollowerAppendError::{Cut, Invalid, LaterEpoch, Misplaced};
        if matches!(error, Invalid(_) | Cut(_) | Misplaced(_) | LaterEpoch(_)) {
            // Another leader has other bytes.
            let _ = self.0.change_copy(fetched.epoch, |_, copy| Ok(copy.doubted_at.replace(fetched.end)));
        }
    }

    /// Appends `records`, the leader's response to a fetch from `fetched`, byte for byte. Then takes over the leader's
    /// high watermark and log start offset. Returns the files that have left the log. The segments below the start stay
    /// until [`Partition::retire_deleted_segments`].
    ///
    /// If the leader has compacted records that this follower never saw, the log starts over instead: they may have
    /// been tombstones or markers ([`replica::has_gap`]).
    ///
    /// Requests a flush if acknowledged records must be on disk: see [`Partition::can_report_log_end`].
    ///
    /// # Errors
    /// The log is unchanged after all errors but [`FollowerAppendError::Log`], after which it may have some of the
    /// batches.
    pub fn append_copies(
        self,
        fetched: &FollowerFetchPosition,
        records: &[u8],
        leader: LeaderOffsets,
        now: Timestamp,
    ) -> Result<RemovedSegmentFiles, FollowerAppendError> {
        // Checksums are checked before the lock of the log is taken.
        let batches = checked_batches(fetched, records)?;
        let removed = self.0.change_copy(fetched.epoch, |log, copy| {
            let end = self.0.reader.end().offset;
            if end != fetched.end {
                return Err(FollowerAppendError::OtherEnd { fetched: fetched.end, end });
            }
            let topic = &self.0.settings.load().topic;
            let rules = (fetched.epoch, &topic.compaction);
            // A mirror gets gaps from its source. The leader's own cleaner makes none above the high watermark.
            let has_sources_gaps = topic.mirror.is_some() && end >= leader.high_watermark;
            if topic.cleanup.compacts
                && truncated_records::may_miss_deletions(log, copy, &batches, rules, now)
                && !has_sources_gaps
            {
                // Counted as a truncation, so that a move to another log directory gives up its copy.
                self.0.truncations.fetch_add(1, Ordering::SeqCst);
                let start = leader.log_start.max(self.0.log_start_offset()).min(end);
                return Ok(truncated_records::start_recopy(log, copy, start)?);
            }
            if copy.may_have_previous && truncated_records::has_salvage_marker(&batches) {
                // The old segments may be the last ones with the given-up records.
                log.preserve_previous()?;
            }
            let appended = log.append_as_follower(&batches, now);
            let has_all = batches.is_empty() && end >= leader.high_watermark;
            // Also after a full disk has refused the batches, because it may make space.
            let settled = truncated_records::settle(log, copy, has_all);
            appended?;
            self.0.withdraw_loss(log, copy, &batches);
            self.0.traffic.copied(batches.bytes().len() as u64);
            Ok(settled?)
        })?;
        if !batches.is_empty() {
            self.0.log_has_grown();
            self.flush_copies();
        }
        // After the append, because a follower's high watermark never exceeds its own log end.
        self.0.leaders_high_watermark(leader.high_watermark);
        if removed.is_recopied {
            // Consumers of this follower may wait at an offset that it no longer has.
            self.0.wake_fetches();
        }
        self.0.traffic.set_lag(Some(leader.high_watermark.0.saturating_sub(self.0.reader.end().offset.0)));
        // Records that aren't committed here yet can't be deleted there.
        let start = leader.log_start.min(self.0.high_watermark().offset);
        if start > self.0.log_start_offset() {
            // A log without retention loses records only when later ones replace them, as the snapshots of share
            // partitions do. A power failure must not keep the deletion and lose those.
            if !self.0.cleanup().deletes {
                self.0.flush();
            }
            let leader = self.0.replication.get().map_or(BrokerId::NONE, |of| of.follower_state().leader);
            self.0.raise_start(start, &Reason::LeaderDeleted(leader)).map_err(unavailable)?;
        }
        Ok(removed)
    }

    /// Applies a response without records if it only concerns the high watermark, as half of all responses do. Returns
    /// `false`, and has changed nothing, if [`Following::append_copies`] must apply it.
    pub fn follow_high_watermark(self, fetched: &FollowerFetchPosition, leader: LeaderOffsets) -> bool {
        let is_settled = self.0.replication.get().is_some_and(|of| !of.follower_state().may_have_previous);
        let is_plain = is_settled
            && self.0.leadership.load() == Leadership { epoch: fetched.epoch, is_here: false }
            && self.0.reader.end().offset == fetched.end
            && self.0.log_start_offset() == fetched.log_start
            && leader.log_start <= fetched.log_start
            // A follower that lacks records may have to pause for its throttle.
            && leader.high_watermark <= fetched.end;
        if is_plain {
            self.0.leaders_high_watermark(leader.high_watermark);
            self.0.traffic.set_lag(Some(0));
        }
        is_plain
    }

    /// Removes the records after the place where this log and that of the leader diverge. `leaders` is the diverging
    /// epoch in the response to a fetch in `epoch`. The logs may still differ afterwards, and then the next response
    /// says so.
    pub fn truncate_diverging(self, epoch: LeaderEpoch, leaders: EpochEnd) -> Result<Truncation, FollowerAppendError> {
        self.0.truncate_copy(epoch, |log, copy, end| {
            let own = log.end_of_epoch(leaders.epoch).map(|(epoch, end)| EpochEnd { epoch, end });
            let to = truncation(leaders, own, end);
            // Without a truncation, the next fetch would get the same response for ever.
            if to >= end {
                return Err(FollowerAppendError::NoDivergence(leaders));
            }
            Ok(truncated_records::truncate(log, copy, to, self.0.high_watermark().offset)?)
        })
    }

    /// Brings this log into the range of the leader's log, which begins and ends at these offsets, after the leader has
    /// refused a fetch in `epoch` because of its offset or its last leader epoch.
    pub fn realign(
        self,
        epoch: LeaderEpoch,
        leaders_start: Offset,
        leaders_end: Offset,
    ) -> Result<Truncation, FollowerAppendError> {
        self.0.truncate_copy(epoch, |log, copy, end| {
            let start = self.0.local_start();
            if end > start && log.epoch_at(end + -1) > epoch {
                // The cluster metadata went back to an earlier state. Its present epoch may be given for the second
                // time, so records of that epoch can't be compared either.
                let to = log.end_of_epoch(LeaderEpoch(epoch.0 - 1)).map_or(start, |(_, end)| end);
                return Ok(truncated_records::truncate(log, copy, to, end)?);
            }
            Ok(match OutOfRangeAction::new(end, leaders_start, leaders_end) {
                OutOfRangeAction::TruncateTo(to) => {
                    truncated_records::truncate(log, copy, to, self.0.high_watermark().offset)?
                }
                OutOfRangeAction::RestartAt(at) => {
                    self.0.raise_remote_start(at);
                    let reason = Reason::LeaderDeleted(copy.leader);
                    RemovedSegmentFiles::deleted(log.delete_for(&reason).truncate_fully_and_start_at(at)?)
                }
                OutOfRangeAction::Nothing => RemovedSegmentFiles::default(),
            })
        })
    }

    /// Continues the log with the records that this follower has set aside, because the leader of `epoch` can't read
    /// its own. If they don't help, they are kept for good: a salvage must not delete a last copy.
    pub fn pass_leaders_damage(self, epoch: LeaderEpoch, now: Timestamp) -> Result<(), FollowerAppendError> {
        self.0.change_copy(epoch, |log, copy| {
            let end = self.0.reader.end().offset;
            if copy.stuck_at == Some((epoch, end)) {
                return Ok(());
            }
            // A copy from scratch passes gaps, which may have had the tombstones for old values.
            let is_from_scratch = copy.fresh.is_some() || end == self.0.log_start_offset();
            let may_revive_keys = self.0.cleanup().compacts && is_from_scratch;
            if may_revive_keys || !log.reuse_previous(epoch, now)? {
                log.preserve_previous()?;
                copy.stuck_at = Some((epoch, end));
            }
            Ok(())
        })?;
        self.flush_copies();
        Ok(())
    }

    /// Removes everything from the first damaged record on, so that this follower copies it from its leader again. A
    /// fetch from the end of the log would acknowledge the lost records. Returns the files that are no longer needed.
    ///
    /// Does nothing while the cluster relies on the replica of this node, the broker `this`, because it is in sync or
    /// may lead. After a crash it is neither.
    pub fn drop_damage(self, assignment: &metadata::Partition, this: BrokerId) -> Vec<PathBuf> {
        let is_relied_on = assignment.isr.contains(&this) || assignment.elr().contains(&this);
        if is_relied_on || assignment.leader.is_none_or(|leader| leader == this) {
            return Vec::new();
        }
        let truncated = self.0.truncate_copy(assignment.leader_epoch, |log, copy, _| {
            // A replica that has withdrawn copies all of the log.
            if log.damage().is_empty() || copy.withdrawal == Withdrawal::Leaving {
                return Ok(RemovedSegmentFiles::default());
            }
            copy.may_have_previous = true;
            Ok(RemovedSegmentFiles::deleted(log.delete_for(&Reason::CopyAgain(copy.leader)).truncate_damage()?))
        });
        match truncated {
            Ok(Truncation { from, to, removed, .. }) => {
                if from != to {
                    let log = self.0.reader.log_name();
                    tracing::warn!(
                        log,
                        %from,
                        %to,
                        "a damaged replica is copied from its leader again, from the damage on"
                    );
                }
                removed.files
            }
            Err(error) => {
                tracing::error!(
                    log = self.0.reader.log_name(),
                    %error,
                    "the damaged end of a replica could not be removed"
                );
                Vec::new()
            }
        }
    }

    /// Returns whether the leader may learn of the end of this log, as [`Partition::can_report_log_end`] does. Requests
    /// a flush otherwise.
    pub fn flush_copies(self) -> bool {
        let is_safe = self.0.can_report_log_end();
        if !is_safe {
            self.0.flush_queue.add(self.0);
        }
        is_safe
    }

    /// Waits until [`Partition::can_report_log_end`], or until the flush for it has failed.
    pub async fn wait_for_required_flush(self) {
        FollowerFlushFuture { partition: self.0, waiter: None }.await;
    }

    /// Returns the leader of the partition if that is another broker, and this replica is not in the ISR.
    pub fn leader_while_out_of_sync(self) -> Option<BrokerId> {
        let copy = self.0.replication.get().filter(|_| !self.0.is_led_here())?.follower_state();
        (!copy.is_in_sync && copy.leader != BrokerId::NONE).then_some(copy.leader)
    }

    /// Returns whether the configs of the topic limit the rate at which this replica, on the broker `this`, is copied
    /// from its leader.
    pub fn is_throttled_follower(self, this: BrokerId) -> bool {
        self.0.settings.load().topic.throttled_followers.contains(self.0.index, this)
    }

    /// Returns the election whose leader has lacked records of this replica; `None` if there was none.
    pub fn refuted_election(self) -> Option<RefutedElection> {
        let leader_epoch = LeaderEpoch(self.0.replication.get()?.refuted_epoch.load(Ordering::Relaxed));
        (leader_epoch != LeaderEpoch::NONE).then_some(RefutedElection {
            topic_id: self.0.topic_id,
            index: self.0.index,
            leader_epoch,
        })
    }
}

impl Partition {
    /// Takes back the report of a lost batch if the leader's `batches` have brought it back.
    fn withdraw_loss(&self, log: &Log, copy: &mut FollowerState, batches: &ReplicatedBatches<'_>) {
        if truncated_records::withdraw_loss(log, copy, batches) {
            self.replication.get().inspect(|of| of.refuted_epoch.store(LeaderEpoch::NONE.0, Ordering::Relaxed));
            tracing::warn!(
                log = log.name(),
                "the leader has the quarantined batch with another epoch; nothing is lost"
            );
        }
    }

    /// Returns whether the leader may learn of the end of this log. That is false while an acknowledgement guarantees
    /// that records are on disk and the last ones are not: a fetch would acknowledge them.
    pub fn can_report_log_end(&self) -> bool {
        self.required_flush_end() <= self.reader.durable_end().offset
    }

    /// Returns whether a reassignment adds this replica, and the replica is not in sync yet.
    pub fn is_being_added(&self) -> bool {
        self.is_being_added.load(Ordering::Relaxed)
    }

    /// Returns the number of times that records were removed from the end of this log. A copy in another log directory
    /// is useless after that.
    pub fn truncations(&self) -> u64 {
        self.truncations.load(Ordering::SeqCst)
    }

    fn required_flush_end(&self) -> Offset {
        self.settings.load().log.durable_before_ack(self.reader.end().offset)
    }

    /// Calls `work` with the log, its state and its end if this node still follows the leader of `epoch`. `work`
    /// removes records.
    fn truncate_copy(
        &self,
        epoch: LeaderEpoch,
        work: impl FnOnce(&mut Log, &mut FollowerState, Offset) -> Result<RemovedSegmentFiles, FollowerAppendError>,
    ) -> Result<Truncation, FollowerAppendError> {
        // Loaded first, because the high watermark goes back with the end of the log.
        let committed = self.high_watermark().offset;
        let truncated = self.change_copy(epoch, |log, copy| {
            let from = self.reader.end().offset;
            let removed = work(log, copy, from);
            let to = self.reader.end().offset;
            if let Some(replication) = self.replication.get()
                && let Ok(RemovedSegmentFiles { lost_epoch: Some(lost), .. }) = removed
            {
                // If the metadata remember no election since the records, the present leadership stands for it.
                let refuted = if lost < copy.doubtful_epoch { copy.doubtful_epoch } else { epoch };
                replication.refuted_epoch.store(refuted.0, Ordering::Relaxed);
            }
            // Counted before the error is returned: a failed truncation may have removed a part.
            if to != from {
                self.truncations.fetch_add(1, Ordering::SeqCst);
            }
            if to < from {
                self.limit_remote_start(to)?;
            }
            Ok(Truncation { from, to, lost_committed: to < committed, removed: removed? })
        });
        // The high watermark must not exceed the new end.
        self.leaders_high_watermark(Offset(0));
        // Consumers of this follower may wait at an offset that it no longer has.
        self.wake_fetches();
        truncated
    }

    /// Calls `work` with the log and its state, under the lock of the log, if this node still follows the leader of
    /// `epoch`.
    fn change_copy<T>(
        &self,
        epoch: LeaderEpoch,
        work: impl FnOnce(&mut Log, &mut FollowerState) -> Result<T, FollowerAppendError>,
    ) -> Result<T, FollowerAppendError> {
        let changed = self.log.with(|log| match (self.leadership.load(), self.replication.get()) {
            (Leadership { epoch: present, is_here: false }, Some(replication)) if present == epoch => {
                work(log, &mut replication.follower_state())
            }
            _ => Err(FollowerAppendError::OtherEpoch),
        });
        changed.unwrap_or_else(|error| Err(unavailable(error)))
    }
}

/// A future that completes when all copies are on disk where an acknowledgement guarantees that, or never will be.
struct FollowerFlushFuture<'p> {
    partition: &'p Partition,
    waiter: Option<OffsetWaiterId>,
}

impl Future for FollowerFlushFuture<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.withdraw();
        let partition = self.partition;
        // Registers before it checks, so that no flush is missed. A waiter is woken when the durable end passes its
        // offset.
        let last = Offset(partition.required_flush_end().0 - 1);
        self.waiter = Some(partition.flush_waiters.register(last, Wake::of(cx)));
        let is_over = partition.can_report_log_end() || partition.dir.failed() || partition.is_retired();
        if is_over { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl FollowerFlushFuture<'_> {
    fn withdraw(&mut self) {
        self.waiter.take().into_iter().for_each(|waiter| self.partition.flush_waiters.withdraw(waiter));
    }
}

impl Drop for FollowerFlushFuture<'_> {
    fn drop(&mut self) {
        self.withdraw();
    }
}

/// Returns the batches in `records`, the leader's response to a fetch from `fetched`, if the follower may append them.
fn checked_batches<'r>(
    fetched: &FollowerFetchPosition,
    records: &'r [u8],
) -> Result<ReplicatedBatches<'r>, FollowerAppendError> {
    let batches = ReplicatedBatches::check(records)?;
    match batches.last() {
        // This node must learn of that epoch from the metadata first, or its log would be ahead of its own leader
        // epoch.
        Some(last) if last.partition_leader_epoch > fetched.epoch => {
            Err(FollowerAppendError::LaterEpoch(last.partition_leader_epoch))
        }
        // Every response holds the first batch as a whole, or nothing.
        None if !records.is_empty() => Err(FollowerAppendError::Cut(fetched.end)),
        _ => Ok(batches),
    }
}

fn unavailable(error: PartitionAppendError) -> FollowerAppendError {
    match error {
        PartitionAppendError::Log(error) => FollowerAppendError::Log(error),
        error => FollowerAppendError::Unavailable(error),
    }
}

#[cfg(test)]
mod tests;
