//! Carries out what crate `replica` decides about new metadata: the role of a replica, and its settings.

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use record::LeaderEpoch;
use replica::{Assignment, CurrentRole, Follower, Leadership, LostEnd, RoleChange, recovered_high_watermark};
use storage::{Log, LogPosition};

use super::replication::{ReplicationState, position_in};
use super::{Partition, TopicSettings};

impl Partition {
    /// Applies the newest metadata of the partition, from the next batch on: its leader, its leader epoch and its
    /// replicas. `now` is the time on the monotonic clock.
    ///
    /// A change of the leadership wakes every request that waits for the partition. If this node no longer leads it,
    /// they fail, and their clients look for the new leader.
    pub fn apply_assignment(self: &Arc<Self>, assignment: Assignment<'_>, now: Duration) {
        match self.tiered() {
            Some(tiered) => self.apply_tiered_assignment(&tiered, assignment, now),
            None => self.take_role(assignment, assignment.leadership(), now),
        }
    }

    /// Applies the rule by which the controllers in `image` count replicas for `min.insync.replicas`. Call this before
    /// [`Partition::apply_assignment`], which raises the high watermark by that rule.
    pub fn count_like_controllers(&self, assignment: Assignment<'_>, image: &Image) {
        self.role.set_exempts_adding(assignment.exempts_adding_replicas(image));
    }

    /// Continues the work of `moved`, the same replica before its log moved to another log directory. Must be called
    /// before [`Partition::apply_assignment`].
    ///
    /// The leader epoch continues, so the leader must not forget a follower that it has proposed as in sync, nor how
    /// far the followers have got. Their file positions hold in the copy, too.
    pub fn continue_from(self: &Arc<Self>, moved: &Partition) {
        let Some(replication) = moved.replication.get() else { return };
        if moved.reader.end() != self.reader.end() {
            return;
        }

        let follower = moved.log.with_replica(|_, follower| follower.clone());
        self.log.with_replica(|_, own| *own = follower);
        self.replication.get_or_init(|| Box::new(replication.hand_over()));
        // The result of a request in flight goes to the old partition, so this one asks again.
        self.alterations.add(self);
    }

    /// Applies changed settings of the topic, from the next batch on.
    pub fn set_config(&self, settings: Arc<TopicSettings>) {
        // With `flush.messages=1` the high watermark is the durable end, and must never go back.
        let becomes_durable = settings.log.flush_messages == 1 && self.settings.load().log.flush_messages != 1;
        let store = |log: &mut Log| {
            log.set_config(Arc::clone(&settings.log));
            self.settings.store(Arc::clone(&settings));
        };

        if becomes_durable {
            self.with_durable_log(store);
        } else {
            // A log that was taken away needs no settings.
            let _ = self.log.with(store);
        }
        self.advance_high_watermark();
    }

    /// Gives the replica the role `next` in `assignment`. Calls must not overlap.
    pub(super) fn take_role(self: &Arc<Self>, assignment: Assignment<'_>, next: Leadership, now: Duration) {
        let current = self.current_role();
        let change = assignment.role_change(current, next);
        if change == RoleChange::Keep {
            return;
        }

        self.role.set_being_added(assignment.is_being_added());
        self.reader.set_replicated(assignment.has_other_copy());
        // Under the lock, so that no batch gets the epoch of a leadership that has ended.
        self.log.with_replica(|log, follower| {
            if let Some(log) = log.as_deref() {
                settle_lost_end(log, assignment.lost_end());
            }
            if change != RoleChange::ChangeEpochAlone {
                let follower = follower.get_or_insert_with(|| Box::new(self.new_follower(log.as_deref())));
                follower.handle_assignment(assignment, next);
                self.change_role(change, assignment, log.as_deref(), follower, now);
            }
            if next.is_here
                && let Some(log) = log
            {
                // Before a consumer finds its offset out of range. After a failure, each append tries again.
                let _ = self.skip_to_floor(log, next.epoch);
            }
            // Last, so that whoever sees the new leadership finds its state ready.
            self.role.set_leadership(next);
        });

        // Even without a new marker: fewer replicas may be in sync, which the high watermark no longer waits for.
        self.log_has_grown();
        self.call_for_fetches();
        if self.reader.damaged_segments() > 0 {
            // The next step of a repair depends on the leader and the ISR.
            self.maintenance.wake_scrubber();
        }
        if current.leadership != next {
            self.wake_all();
        } else if !assignment.is_in_sync() {
            // The consumers of this follower go back to the leader.
            self.wake_fetches();
        }
    }

    fn current_role(&self) -> CurrentRole {
        let leader_epoch: Option<LeaderEpoch> = self.with_leader(|leader| leader.leader_epoch());
        CurrentRole {
            leadership: self.role.leadership(),
            is_replicated: self.replication.get().is_some(),
            leader_epoch,
        }
    }

    /// Carries out `change` for a partition with several replicas. The caller holds the lock of the log.
    fn change_role(
        self: &Arc<Self>,
        change: RoleChange,
        assignment: Assignment<'_>,
        log: Option<&Log>,
        follower: &mut Follower,
        now: Duration,
    ) {
        let replication = self.replication.get_or_init(|| Box::new(ReplicationState::new(self.first_high_watermark())));
        match change {
            RoleChange::BecomeLeader(state) => {
                if let Some(log) = log {
                    abandon_recopy(log, follower);
                }
                replication.begin_leading(assignment.own, state, self.reader.end(), now);
            }
            RoleChange::AddFirstFollowers(state) => {
                replication.begin_leading(assignment.own, state, replication.high_watermark(), now);
            }
            RoleChange::UpdateIsr(state) => {
                let wants_alteration = replication.with_leader(|leader| {
                    leader.update(state, now);
                    leader.wants_alteration()
                });
                // A follower that has all records may not fetch again soon.
                if wants_alteration == Some(true) {
                    self.alterations.add(self);
                }
            }
            RoleChange::BecomeFollower => replication.stop_leading(),
            RoleChange::Keep | RoleChange::ChangeEpochAlone => {}
        }
    }

    /// Returns the high watermark with which the partition begins to have several replicas: its own if it has served
    /// clients alone, otherwise that of the latest checkpoint.
    fn first_high_watermark(&self) -> LogPosition {
        if self.is_led_here() {
            return self.reader.visible_end(&self.settings.load().log);
        }

        let start = self.reader.log_start_offset();
        let end = self.reader.end();
        let checkpoint = self.dir.checkpoints().high_watermark(&self.reader.log_name()).ok().flatten();
        let offset = recovered_high_watermark(checkpoint, start, end.offset);

        // The start of the log is right too, and needs no read. The replica only takes longer to catch up.
        let lowest = LogPosition { offset: start, segment: start, position: 0 };
        if offset == start { lowest } else { position_in(&self.reader, offset, end).unwrap_or(lowest) }
    }

    fn new_follower(&self, log: Option<&Log>) -> Follower {
        let is_high_watermark_exact = log.is_some_and(|log| {
            log.was_closed() && matches!(self.dir.checkpoints().high_watermark(log.name()), Ok(Some(_)))
        });
        Follower::new(self.reader.end().offset, is_high_watermark_exact)
    }
}

/// Changes the notes that the recovery of `log` has missed records at its end.
fn settle_lost_end(log: &Log, lost_end: LostEnd) {
    let settled = match lost_end {
        LostEnd::Undecided => Ok(()),
        LostEnd::Recovered => log.dir().losses().withdraw_lost_end(log.name()),
        LostEnd::Final => report_lost_end(log),
    };
    if let Err(error) = settled {
        tracing::warn!(log = log.name(), %error, "a note about lost records could not be changed");
    }
}

/// Turns the notes about a lost end of `log`, if it has any, into one for the operator.
fn report_lost_end(log: &Log) -> std::io::Result<()> {
    let losses = log.dir().losses();
    if !losses.has_lost_end(log.name()) {
        return Ok(());
    }

    let end = log.reader().end().offset;
    tracing::error!(log = log.name(), %end, "the log may have lost its last records, and new ones get their offsets");
    losses.note_rollback(log.name(), end)?;
    losses.withdraw_lost_end(log.name())
}

/// Ends the copy of a replica that leads before it has copied its log again. Only an unclean election does that.
fn abandon_recopy(log: &Log, follower: &mut Follower) {
    if follower.status().is_settled {
        return;
    }
    let Some(old_segments) = log.previous_dir() else {
        follower.handle_old_segments_gone();
        return;
    };

    // In later elections this log must count as a whole one.
    let kept = log.abandon_previous().ok().flatten().unwrap_or(old_segments);
    tracing::error!(log = log.name(), kept = %kept.display(),
        "a replica leads although it has not copied its log to the end; its old segments have more records");
}
