//! The partition's part in telling all replicas which records an unclean repair has given up (ADR 47).

use record::{GivenUpAnnouncement, LeaderEpoch, ReplicatedBatches};
use storage::{AppendError, Log};

use crate::partition::leadership::Leadership;
use crate::partition::replication::FollowerState;
use crate::partition::{Partition, PartitionAppendError};

impl Partition {
    /// Durably appends `announcements` of a repair by this leader, or keeps them until it has followers. Blocks.
    ///
    /// # Errors
    /// [`PartitionAppendError::NotLeader`] if another node leads, and [`PartitionAppendError::Log`] if a write fails.
    pub fn announce_given_up(&self, announcements: &[GivenUpAnnouncement]) -> Result<(), PartitionAppendError> {
        if announcements.is_empty() {
            return Ok(());
        }
        let announced = self.log.with(|log| {
            // Loaded under the lock of the log, so that no marker gets an epoch that has ended.
            let Leadership { epoch, is_here: true } = self.leadership.load() else {
                return Err(PartitionAppendError::NotLeader);
            };
            match self.can_announce() {
                true => log.announce_given_up(announcements, epoch, self.now()),
                false => log.postpone_announcements(announcements),
            }
            .map_err(PartitionAppendError::Log)
        })?;
        self.log_has_grown();
        self.flush();
        announced
    }

    /// Notes that a repair is about to copy `markers` of unclean repairs from another replica. Blocks.
    ///
    /// # Errors
    /// The log can't be written.
    pub fn expect_markers(&self, markers: &[GivenUpAnnouncement]) -> Result<(), PartitionAppendError> {
        self.log.with(|log| log.expect_markers(markers, !self.is_led_here()))?.map_err(PartitionAppendError::Log)
    }

    /// Announces the repairs whose markers the log has without an announcement, if this node leads. Blocks.
    pub fn announce_unannounced(&self) {
        if self.is_led_here() && matches!(self.log.with(|log| self.announce_in(log, self.leader_epoch())), Ok(true)) {
            self.log_has_grown();
            self.flush();
        }
    }

    /// Does the work of [`Partition::announce_unannounced`] in `epoch`, under the lock of `log`. Returns whether the
    /// log may have grown.
    pub(in crate::partition) fn announce_in(&self, log: &mut Log, epoch: LeaderEpoch) -> bool {
        self.can_announce()
            && log.announce_unannounced(epoch, self.now()).unwrap_or_else(|error| {
                tracing::warn!(log = log.name(), %error,
                    "an unclean repair could not be announced to the followers; the broker tries again");
                true
            })
    }

    /// Applies the announcements among the `batches` that the leader of `epoch` has sent. Returns `false` if this
    /// replica is being added and has disowned segments. It must then be copied again: otherwise it would be in sync
    /// before their repair, and the reassignment might remove all replicas that have the records.
    pub(in crate::partition) fn follow_announcements(
        &self,
        log: &mut Log,
        copy: &mut FollowerState,
        batches: &ReplicatedBatches<'_>,
        epoch: LeaderEpoch,
    ) -> Result<bool, AppendError> {
        if self.reader.end().offset == self.local_start() {
            copy.empty_in = epoch;
        }
        let damaged = self.is_being_added().then(|| self.reader.damaged_segments());
        // A new copy that is all from this leader has given-up records only if the leader has got them back.
        if damaged.is_none() || copy.empty_in != epoch {
            log.follow_announcements(batches, copy.fresh.is_some())?;
        }
        Ok(damaged.is_none_or(|before| self.reader.damaged_segments() <= before))
    }

    /// Returns the unclean repairs that this follower knows of. A replica that is being added has none yet, because the
    /// move could remove its leader while a disowned segment waits for its repair.
    pub fn repairs_to_compare(&self) -> Vec<GivenUpAnnouncement> {
        if self.is_led_here() || self.is_being_added() {
            return Vec::new();
        }
        self.log.with(Log::listed_repairs).ok().and_then(Result::ok).unwrap_or_default()
    }

    /// Calls `work` with the log if this node still follows the leader of `epoch`. Blocks.
    pub fn as_follower_in(&self, epoch: LeaderEpoch, work: impl FnOnce(&mut Log)) {
        let is_current = || self.leadership.load() == Leadership { epoch, is_here: false };
        let _ = self.log.with(|log| is_current().then(|| work(log)));
    }

    /// Returns whether this node has followers, and may append. The caller holds the lock of the log.
    fn can_announce(&self) -> bool {
        !self.followers().is_empty() && self.check_writable().is_ok()
    }
}
