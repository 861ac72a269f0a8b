//! The partition's part in telling all replicas which records an unclean repair has given up (ADR 47).

use std::ops::Range;

use record::{GivenUpAnnouncement, LeaderEpoch, Offset, ReplicatedBatches};
use storage::{AppendError, Log, SegmentRepairError};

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

    /// Notes that a repair is about to replace the segment at `base_offset`, with these `markers` of unclean repairs
    /// from another replica. Blocks.
    ///
    /// # Errors
    /// The log can't be written.
    pub fn expect_repair(
        &self,
        base_offset: Offset,
        markers: &[GivenUpAnnouncement],
    ) -> Result<(), PartitionAppendError> {
        let expect = |log: &mut Log| {
            let Leadership { epoch, is_here } = self.leadership.load();
            log.expect_markers(markers, !is_here)?;
            if !is_here {
                self.compare_if_repaired(log);
            }
            // Followers that compare before the segment is replaced meet its damage, and try again.
            Ok(is_here && self.can_announce() && log.announce_replacement(base_offset, epoch, self.now())?)
        };
        if self.log.with(expect)?.map_err(PartitionAppendError::Log)? {
            self.log_has_grown();
            self.flush();
        }
        Ok(())
    }

    /// Returns whether a repair may have given up offsets of the segment at `base_offset`. Blocks.
    pub fn has_given_up_in(&self, base_offset: Offset) -> bool {
        !matches!(self.log.with(|log| log.has_given_up_in(base_offset)), Ok(Ok(false)))
    }

    /// Prepares a compacted follower for a repair that brings records back to the given-up `offsets`. Blocks. A leader
    /// has had these records before, or its followers would have given them up.
    ///
    /// # Errors
    /// The log can't be written.
    pub fn expect_records(&self, offsets: &Range<Offset>) -> Result<(), SegmentRepairError> {
        let is_prepared = self.log.with(|log| self.is_led_here() || log.revoke_markers(offsets));
        is_prepared.unwrap_or(false).then_some(()).ok_or(SegmentRepairError::GivenUp)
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
        let announcements: Vec<_> = batches.iter().filter_map(|batch| GivenUpAnnouncement::read(&batch)).collect();
        if announcements.is_empty() {
            return Ok(true);
        }
        self.request_comparison();
        let damaged = self.is_being_added().then(|| self.reader.damaged_segments());
        // A new copy that is all from this leader has given-up records only if the leader has got them back.
        if damaged.is_none() || copy.empty_in != epoch {
            log.follow_announcements(&announcements, copy.fresh.is_some())?;
        }
        Ok(damaged.is_none_or(|before| self.reader.damaged_segments() <= before))
    }

    /// Returns whether this node has followers, and may append. The caller holds the lock of the log.
    fn can_announce(&self) -> bool {
        !self.followers().is_empty() && self.check_writable().is_ok()
    }
}
