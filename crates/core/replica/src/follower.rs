//! The follower of a partition: decides how each response of its leader changes the log.
//!
//! The methods `handle_*` take an event with the facts about the log, and return what is to be done. The runtime holds
//! the lock of the log from the facts to the end of the action, and reports each [`LogChange`] that it has made.
//!
//! Each method that takes a response checks the leader epoch first. So nothing that an earlier leader has sent gets
//! into the log after a change of leaders (KIP-101).

mod actions;
mod messages;
mod status;

use std::ops::Range;

use metadata::reserved_directory_ids;
use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset, Timestamp, invariant};

use crate::assignment::Assignment;
use crate::compaction_gaps::{CompactionRules, InitialReplicaCopy, has_gap};
use crate::divergence::{EpochEnd, truncation_offset};
use crate::leadership::Leadership;
use crate::log_facts::{LogFacts, LogOffsets};
pub use actions::{BatchFingerprint, Fate, LeaderDamageAction, LogChange, OldSegments, RecopyCause, RecordsAction};
pub use messages::{FetchPosition, FetchedRecords, LeaderOffsets, ResponseError};
pub use status::{FollowerStatus, WithdrawalStep};

/// The state of a replica between two responses of its leader. The replica keeps it while it leads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Follower {
    leadership: Leadership,
    /// The broker that leads the partition, which may be this one.
    leader: Option<BrokerId>,
    /// The leader epoch that began with the partition's latest election that may have been unclean; -1 without one.
    last_unclean_epoch: LeaderEpoch,
    /// The leader epoch of an election whose leader has lacked records of this replica.
    refuted_epoch: Option<LeaderEpoch>,
    withdrawal: Withdrawal,
    log: LogState,
}

/// The follower's knowledge about the present records of its log, which ends when the log starts over.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LogState {
    /// `true` while the cluster metadata has the replica in the ISR.
    is_in_sync: bool,
    /// The end of the records that may be committed although the high watermark is lower, because this process began
    /// with an old checkpoint.
    possibly_committed_end: Offset,
    /// `true` once the log has stored `possibly_committed_end` for the next process.
    is_committed_end_stored: bool,
    /// The copy that began with an empty log, until the replica is in sync. The leader's high watermark can't tell
    /// when it has caught up: that may be from an old checkpoint.
    initial_copy: Option<InitialReplicaCopy>,
    /// `false` once the log is known to have no old segments that wait for the end of a new copy.
    may_have_old_segments: bool,
    /// The leader epoch and the offset of damage at the leader for which the old segments were searched in vain.
    searched_damage: Option<EpochEnd>,
    /// The offset from which the leader has sent batches that this replica has refused.
    refused_offset: Option<Offset>,
    /// The one batch that was noted as a loss, until the leader has sent its own batch for these offsets.
    lost_batch: Option<BatchFingerprint>,
}

/// The state behind a [`WithdrawalStep`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Withdrawal {
    None,
    /// The replica still has its damaged log.
    Leaving,
    /// The replica has emptied its log in this leader epoch.
    Copying(LeaderEpoch),
}

impl Follower {
    /// Creates the state of a replica whose log ends at `log_end`. `is_high_watermark_exact` says that the last process
    /// has stored its high watermark when it stopped. Otherwise all records may be committed.
    pub fn new(log_end: Offset, is_high_watermark_exact: bool) -> Follower {
        let possibly_committed_end = if is_high_watermark_exact { Offset(0) } else { log_end };
        Follower {
            leadership: Leadership::UNKNOWN,
            leader: None,
            last_unclean_epoch: LeaderEpoch::NONE,
            refuted_epoch: None,
            withdrawal: Withdrawal::None,
            log: LogState::new(possibly_committed_end),
        }
    }

    /// Applies newer cluster metadata, by which this node has the role `leadership`.
    pub fn handle_assignment(&mut self, assignment: Assignment<'_>, leadership: Leadership) {
        self.leadership = leadership;
        self.leader = assignment.partition.leader;
        self.last_unclean_epoch = assignment.partition.doubtful_election().leader_epoch;

        if self.log.is_in_sync || assignment.is_in_sync() {
            self.log.initial_copy = None;
        }
        self.log.is_in_sync = assignment.is_in_sync();
    }

    /// Decides on the log before the first fetch in the leader epoch of `assignment`. A damaged log ends at its damage,
    /// because a fetch from its end would acknowledge the lost records.
    pub fn handle_new_epoch(
        &mut self,
        assignment: Assignment<'_>,
        log: LogOffsets,
        is_damaged: bool,
    ) -> Result<Option<LogChange>, ResponseError> {
        self.check_epoch(assignment.partition.leader_epoch)?;
        if planted::is(Bug::FollowersTruncateToTheHighWatermark) && log.high_watermark < log.end {
            return Ok(Some(LogChange::Truncate {
                to: log.high_watermark,
                fate: Fate::Uncommitted,
                was_compacted: false,
            }));
        }

        // The cluster relies on the other records of a replica that may lead. After a crash it may not.
        let may_lose_records = assignment.other_leader().is_some() && !assignment.may_be_elected();
        // A replica that has withdrawn copies all of its log.
        if !is_damaged || !may_lose_records || self.withdrawal == Withdrawal::Leaving {
            return Ok(None);
        }

        self.log.may_have_old_segments = true;
        Ok(Some(LogChange::TruncateDamage))
    }

    /// Returns the position of the next fetch; `None` while this node leads. `epoch_at` returns the leader epoch of a
    /// record in the `log`.
    pub fn poll_fetch(&self, log: LogOffsets, epoch_at: impl FnOnce(Offset) -> LeaderEpoch) -> Option<FetchPosition> {
        if self.leadership.is_here {
            return None;
        }

        let names_epoch = log.end > log.start && !planted::is(Bug::FollowersTruncateToTheHighWatermark);
        Some(FetchPosition {
            epoch: self.leadership.epoch,
            end: log.end,
            last_epoch: if names_epoch { epoch_at(log.end + -1) } else { LeaderEpoch::NONE },
            log_start: log.start,
            needs_verification: self.log.refused_offset == Some(log.end),
        })
    }

    /// Decides on the `response` to a fetch from `fetched`. `compaction` is `None` unless the topic is compacted.
    ///
    /// # Errors
    /// The response is outdated.
    pub fn handle_records(
        &mut self,
        fetched: &FetchPosition,
        response: &FetchedRecords<'_>,
        log: LogOffsets,
        compaction: Option<CompactionRules>,
        now: Timestamp,
    ) -> Result<RecordsAction, ResponseError> {
        self.check_epoch(fetched.epoch)?;
        if log.end != fetched.end {
            return Err(ResponseError::OtherEnd { fetched: fetched.end, end: log.end });
        }

        if let Some(rules) = compaction
            && !response.batches.is_empty()
        {
            self.advance_initial_copy(log, now);
            if self.may_miss_deletions(response, log, rules) {
                let from = response.leader.log_start.max(log.start).min(log.end);
                return Ok(RecordsAction::Refuse(self.recopy(from, RecopyCause::Compaction)));
            }
        }

        let old_segments = if !self.log.may_have_old_segments {
            OldSegments::Absent
        } else if response.has_salvage_marker() {
            OldSegments::Preserve
        } else {
            OldSegments::Compare { has_all: response.batches.is_empty() && log.end >= response.leader.high_watermark }
        };
        Ok(RecordsAction::Append(old_segments))
    }

    /// Takes note that the batches of `response` were appended. Returns the lost batch if they begin with its records.
    /// The logs then differed only in the leader epoch of that batch, which no checksum protects from damage. The
    /// caller removes the note about the loss, and calls [`Follower::handle_loss_disproved`].
    pub fn handle_appended(&mut self, response: &FetchedRecords<'_>) -> Option<BatchFingerprint> {
        let lost = self.log.lost_batch?;
        let first = response.batches.first()?;
        self.log.lost_batch = None;
        (lost == BatchFingerprint::from(&first)).then_some(lost)
    }

    /// Takes note that the latest truncation has removed one `batch` as lost, and that no other loss is known.
    pub fn handle_single_loss(&mut self, batch: BatchFingerprint) {
        self.log.lost_batch = Some(batch);
    }

    /// Takes note that no records are lost after all, so that the election was clean.
    pub fn handle_loss_disproved(&mut self) {
        self.refuted_epoch = None;
    }

    /// Takes note that the response to a fetch from `fetched` was refused, perhaps because of damage in the leader's
    /// log. The next fetch from there asks the leader to verify its batches.
    pub fn handle_refused_records(&mut self, fetched: &FetchPosition) {
        // Another leader has other bytes.
        if self.leadership.follows_in(fetched.epoch) {
            self.log.refused_offset = Some(fetched.end);
        }
    }

    /// Decides on the response to a fetch from `fetched` that names a `diverging` epoch (KIP-595).
    ///
    /// # Errors
    /// The response is outdated, or would remove nothing. The next fetch would then get the same response for ever.
    pub fn handle_divergence(
        &self,
        fetched: &FetchPosition,
        diverging: EpochEnd,
        log: &LogFacts<'_>,
    ) -> Result<LogChange, ResponseError> {
        self.check_epoch(fetched.epoch)?;
        // The log may have been truncated since, and may have acknowledged other records up to the same offset.
        let end = log.offsets.end;
        let has_other_last_record = end > log.offsets.local_start && log.last_epoch() != fetched.last_epoch;
        if end != fetched.end || has_other_last_record {
            return Err(ResponseError::OtherEnd { fetched: fetched.end, end });
        }

        let own = log.epochs.end_of(diverging.epoch, end).map(EpochEnd::from);
        let to = truncation_offset(diverging, own, end);
        if to >= end {
            return Err(ResponseError::NoDivergence(diverging));
        }
        Ok(self.truncate(to, log.offsets.high_watermark, log))
    }

    /// Decides on the response OFFSET_OUT_OF_RANGE in `epoch`, from a leader whose log has `leaders_offsets`. Returns
    /// `None` if the leader's log has changed since that response, so that the follower only fetches again.
    ///
    /// # Errors
    /// The response is outdated.
    pub fn handle_out_of_range(
        &self,
        epoch: LeaderEpoch,
        leaders_offsets: Range<Offset>,
        log: &LogFacts<'_>,
    ) -> Result<Option<LogChange>, ResponseError> {
        self.check_epoch(epoch)?;

        let LogOffsets { local_start, high_watermark, end, .. } = log.offsets;
        if log.last_epoch() > epoch {
            // The cluster metadata went back to an earlier state. Its present epoch may be given for the second time,
            // so records of that epoch can't be compared either. Any of the records may have been committed.
            let earlier_epoch = log.epochs.end_of(LeaderEpoch(epoch.0 - 1), end);
            let to = earlier_epoch.map_or(local_start, |(_, end)| end);
            return Ok(Some(self.truncate(to, end, log)));
        }

        if leaders_offsets.end < end {
            Ok(Some(self.truncate(leaders_offsets.end, high_watermark, log)))
        } else if leaders_offsets.start > end {
            Ok(Some(LogChange::RestartAt(leaders_offsets.start)))
        } else {
            Ok(None)
        }
    }

    /// Decides on the response CORRUPT_MESSAGE in `epoch`: the leader can't read the records at the end of the `log`.
    ///
    /// # Errors
    /// The response is outdated.
    pub fn handle_leader_damage(
        &self,
        epoch: LeaderEpoch,
        log: LogOffsets,
        is_compacted: bool,
    ) -> Result<LeaderDamageAction, ResponseError> {
        self.check_epoch(epoch)?;
        if self.log.searched_damage == Some(EpochEnd { epoch, end: log.end }) {
            return Ok(LeaderDamageAction::Wait);
        }

        // A copy from the start passes gaps, which may have had the tombstones for the values in the old segments.
        let is_copy_from_start = self.log.initial_copy.is_some() || log.end == log.start;
        if is_compacted && is_copy_from_start {
            Ok(LeaderDamageAction::PreserveOldSegments)
        } else {
            Ok(LeaderDamageAction::ReuseOldSegments)
        }
    }

    /// Takes note that the old segments are kept for good, because they can't pass the leader's damage at `offset`.
    pub fn handle_old_segments_preserved(&mut self, offset: Offset) {
        self.log.searched_damage = Some(EpochEnd { epoch: self.leadership.epoch, end: offset });
    }

    /// Takes note that the log has no old segments any more.
    pub fn handle_old_segments_gone(&mut self) {
        self.log.may_have_old_segments = false;
    }

    /// Begins to take this damaged replica out of the ISR, so that it can copy its log from the start.
    pub fn withdraw(&mut self) {
        self.withdrawal = Withdrawal::Leaving;
    }

    /// Decides whether a replica that has withdrawn empties its `log` now, by the newest metadata.
    ///
    /// # Errors
    /// The partition has not applied the leader epoch of `assignment` yet.
    pub fn handle_withdrawal(
        &mut self,
        assignment: Assignment<'_>,
        log: LogOffsets,
    ) -> Result<Option<LogChange>, ResponseError> {
        let is_reported = assignment.partition.directory(assignment.own) == Some(reserved_directory_ids::LOST);
        if self.withdrawal != Withdrawal::Leaving || !is_reported {
            return Ok(None);
        }
        if assignment.is_in_sync() || assignment.partition.leader.is_none() {
            // The intact replica has gone meanwhile.
            self.withdrawal = Withdrawal::None;
            return Ok(None);
        }

        self.check_epoch(assignment.partition.leader_epoch)?;
        Ok(Some(self.recopy(log.local_start, RecopyCause::Damage)))
    }

    /// Takes note that the runtime has made `change`, which has turned the log's offsets from `before` into `after`.
    /// Returns a change that must follow under the same lock.
    pub fn handle_changed(&mut self, change: LogChange, before: LogOffsets, after: LogOffsets) -> Option<LogChange> {
        match change {
            LogChange::Truncate { to, fate, was_compacted } => {
                invariant!(after.end <= to.max(before.local_start), "a log that was truncated to {to} ends there");
                self.handle_truncated(fate, after.end);
                // The removed records have replaced older ones, which are the last ones of their keys again.
                let lacks_current_values = was_compacted && after.end > before.local_start;
                lacks_current_values.then(|| self.recopy(before.local_start, RecopyCause::Compaction))
            }
            LogChange::Recopy { cause, .. } => {
                invariant!(after.end == after.local_start, "a log that starts over is empty");
                // The replica lacks committed records, whatever its cluster metadata says so far.
                self.log = LogState::new(Offset(0));
                if cause == RecopyCause::Damage {
                    self.withdrawal = Withdrawal::Copying(self.leadership.epoch);
                }
                None
            }
            LogChange::TruncateDamage | LogChange::RestartAt(_) => None,
        }
    }

    /// Returns the end of the records that may be committed, if the log must store it beside a checkpoint of
    /// `high_watermark`. After a clean shutdown the next process trusts that checkpoint, which may still be too low.
    pub fn poll_committed_end(&self, high_watermark: Offset) -> Option<Offset> {
        let end = self.log.possibly_committed_end;
        (end > high_watermark && !self.log.is_committed_end_stored).then_some(end)
    }

    /// Takes note that the log has stored the result of [`Follower::poll_committed_end`].
    pub fn handle_committed_end_stored(&mut self) {
        self.log.is_committed_end_stored = true;
    }

    /// Returns the broker for which this replica removes records; -1 if the partition has no leader.
    pub fn leader(&self) -> BrokerId {
        self.leader.unwrap_or(BrokerId::NONE)
    }

    /// Returns the summary of the state for other threads.
    #[inline]
    pub fn status(&self) -> FollowerStatus {
        let withdrawal = match self.withdrawal {
            Withdrawal::Leaving if self.log.is_in_sync => WithdrawalStep::Leaving,
            Withdrawal::Leaving => WithdrawalStep::Left,
            Withdrawal::Copying(epoch) if epoch == self.leadership.epoch && self.log.may_have_old_segments => {
                WithdrawalStep::Copying
            }
            Withdrawal::Copying(_) | Withdrawal::None => WithdrawalStep::None,
        };
        let is_out_of_sync = !self.leadership.is_here && !self.log.is_in_sync;
        FollowerStatus {
            leader_while_out_of_sync: if is_out_of_sync { self.leader } else { None },
            refuted_epoch: self.refuted_epoch,
            is_settled: !self.log.may_have_old_segments,
            withdrawal,
        }
    }

    fn check_epoch(&self, epoch: LeaderEpoch) -> Result<(), ResponseError> {
        if self.leadership.follows_in(epoch) { Ok(()) } else { Err(ResponseError::OtherEpoch) }
    }

    fn advance_initial_copy(&mut self, log: LogOffsets, now: Timestamp) {
        self.log.initial_copy = if log.end == log.local_start {
            Some(InitialReplicaCopy::new(self.leadership.epoch, now))
        } else if self.log.is_in_sync {
            None
        } else {
            self.log.initial_copy.map(|copy| copy.advance(now))
        };
    }

    /// Returns whether the compacted `log` may have values or open transactions that the leader has ended with records
    /// which are missing from the `response`.
    fn may_miss_deletions(&self, response: &FetchedRecords<'_>, log: LogOffsets, rules: CompactionRules) -> bool {
        let leader_keeps_deletions = self
            .log
            .initial_copy
            .is_some_and(|copy| copy.may_pass_gaps(self.leadership.epoch, rules.delete_retention_ms));
        // A mirror gets gaps from its source. The leader's own cleaner makes none above the high watermark.
        let gaps_are_from_source = rules.is_mirror && log.end >= response.leader.high_watermark;
        if leader_keeps_deletions || gaps_are_from_source || planted::is(Bug::CompactionOutrunsReplicas) {
            return false;
        }

        // A salvage at the leader may have given up more than its marker covers, and the follower may still have that.
        has_gap(log.end, response.batches.iter().map(|batch| *batch.header())) || response.has_salvage_marker()
    }

    fn recopy(&mut self, from: Offset, cause: RecopyCause) -> LogChange {
        // Set before the change, because a failure may leave old segments behind.
        self.log.may_have_old_segments = true;
        LogChange::Recopy { from, cause }
    }

    /// Returns the truncation to the offset `to`, of a log whose records below `committed_end` are committed.
    fn truncate(&self, to: Offset, committed_end: Offset, log: &LogFacts<'_>) -> LogChange {
        let LogOffsets { local_start, end, .. } = log.offsets;
        let was_compacted = local_start < end && log.compacted_to.is_some_and(|compacted_to| compacted_to > to);
        let fate = match self.fate_of_records(to.max(local_start), committed_end, log) {
            _ if planted::is(Bug::NothingIsQuarantined) => Fate::Uncommitted,
            // The older values that these records have replaced are gone.
            Fate::Uncommitted if was_compacted => Fate::Quarantined,
            fate => fate,
        };
        LogChange::Truncate { to, fate, was_compacted }
    }

    /// Decides what becomes of the records from `first` on, which the leader lacks.
    fn fate_of_records(&self, first: Offset, committed_end: Offset, log: &LogFacts<'_>) -> Fate {
        let end = log.offsets.end;
        let epoch = log.epochs.at(first);
        if first < committed_end.min(end) {
            return Fate::Lost { first, epoch };
        }

        // After a crash the high watermark comes from an old checkpoint, so later records may be committed too.
        let possibly_committed_end = self.log.possibly_committed_end.max(log.stored_committed_end);
        if first >= possibly_committed_end.min(end) {
            return Fate::Uncommitted;
        }

        // A leader from the ISR has all committed records. Only an unclean election can have lost any.
        if epoch < self.last_unclean_epoch { Fate::Lost { first, epoch } } else { Fate::Quarantined }
    }

    fn handle_truncated(&mut self, fate: Fate, log_end: Offset) {
        self.log.possibly_committed_end = self.log.possibly_committed_end.min(log_end);
        self.log.is_committed_end_stored = false;

        if let Fate::Lost { epoch, .. } = fate {
            self.log.lost_batch = None;
            // If the metadata remember no election since the records, the present leadership stands for it.
            let is_remembered = epoch < self.last_unclean_epoch;
            self.refuted_epoch = Some(if is_remembered { self.last_unclean_epoch } else { self.leadership.epoch });
        }
    }
}

impl LogState {
    fn new(possibly_committed_end: Offset) -> LogState {
        LogState {
            is_in_sync: false,
            possibly_committed_end,
            is_committed_end_stored: false,
            initial_copy: None,
            may_have_old_segments: true,
            searched_damage: None,
            refused_offset: None,
            lost_batch: None,
        }
    }
}

#[cfg(test)]
mod tests;
