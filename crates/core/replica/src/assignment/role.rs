//! Decides which role an open replica takes.

use metadata::Partition;
use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset};

use super::Assignment;
use crate::leader::PartitionState;
use crate::leadership::Leadership;

/// The role of a replica before it applies new metadata.
#[derive(Clone, Copy, Debug)]
pub struct CurrentRole {
    pub leadership: Leadership,
    /// `true` if the partition has had several replicas since its log was opened.
    pub is_replicated: bool,
    /// The leader epoch of the replica's [`Leader`](crate::Leader), if it has one.
    pub leader_epoch: Option<LeaderEpoch>,
}

/// The change by which a replica takes its role in new metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoleChange {
    /// Change nothing: the replica is the only one, and keeps its leadership.
    Keep,
    /// Take the new leadership, and nothing else: the replica is the only one, so it has no followers and no leader.
    ChangeEpochAlone,
    /// Create a new [`Leader`](crate::Leader), whose epoch begins at the end of the log. The followers may have
    /// truncated their logs, so their earlier progress says nothing.
    BecomeLeader(PartitionState),
    /// Create a [`Leader`](crate::Leader) for a replica that has led alone so far. Its epoch begins at the high
    /// watermark, because it has committed everything on its own.
    AddFirstFollowers(PartitionState),
    /// Pass the state to [`Leader::update`](crate::Leader::update). Within one epoch the progress of the followers
    /// stays valid.
    UpdateIsr(PartitionState),
    /// Drop the [`Leader`](crate::Leader), if there is one.
    BecomeFollower,
}

/// The fate of the notes that the recovery of a log has missed records at its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LostEnd {
    /// Keep the notes: another replica may still bring the records back.
    Undecided,
    /// Remove the notes: this follower is in sync, so it has got the records back.
    Recovered,
    /// Tell the operator: this replica leads, and gives the offsets of the lost records to new ones.
    Final,
}

/// The consequences of new metadata for the fetches of an open replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchChange {
    /// `true` if the replica must call [`Follower::handle_new_epoch`](crate::Follower::handle_new_epoch).
    pub begins_epoch: bool,
    /// The leader from which the replica must begin to fetch.
    pub fetches_from: Option<BrokerId>,
}

/// The facts about a tiered replica that decide whether it may lead at once.
#[derive(Clone, Copy, Debug)]
pub struct TieredLog {
    /// The log end offset.
    pub end: Offset,
    /// The end of the records that the partition is known to have had: in the store, or from the source of a fork.
    pub known_end: Offset,
    /// The latest leader epoch in which records of the log, or the manifest, were written.
    pub last_written_epoch: LeaderEpoch,
    /// `true` if the log is empty, and has never noted anything about the store.
    pub is_new: bool,
}

impl Assignment<'_> {
    /// Returns the change by which a replica with the `current` role takes the role `next`. That is
    /// [`Assignment::leadership`], unless a tiered replica must wait before it leads.
    pub fn role_change(self, current: CurrentRole, next: Leadership) -> RoleChange {
        let is_same_leadership = current.leadership == next;
        if !current.is_replicated && self.partition.replicas.len() <= 1 {
            return if is_same_leadership { RoleChange::Keep } else { RoleChange::ChangeEpochAlone };
        }
        if !next.is_here {
            return RoleChange::BecomeFollower;
        }

        let state = PartitionState::from(self.partition);
        if current.leader_epoch == Some(next.epoch) {
            RoleChange::UpdateIsr(state)
        } else if is_same_leadership {
            RoleChange::AddFirstFollowers(state)
        } else {
            RoleChange::BecomeLeader(state)
        }
    }

    /// Decides on the notes that the log of this replica has lost its end.
    pub fn lost_end(self) -> LostEnd {
        match self.partition.leader {
            Some(leader) if self.is_in_sync() && leader == self.own => LostEnd::Final,
            Some(_) if self.is_in_sync() => LostEnd::Recovered,
            _ => LostEnd::Undecided,
        }
    }

    /// Decides on the fetches of a replica whose metadata were `before`; `None` if its log was just opened. `has_moved`
    /// says that the log has just moved to another log directory.
    pub fn fetch_change(self, before: Option<&Partition>, has_moved: bool, is_withdrawn: bool) -> FetchChange {
        // A move begins no epoch. The leader may know the end of the log, and relies on it for the rest of its epoch.
        let is_new_epoch = before.is_none_or(|before| before.leader_epoch != self.partition.leader_epoch);
        // The leader must learn that a withdrawn replica has emptied its log, also in the session of an idle partition.
        let restarts = is_new_epoch || has_moved || is_withdrawn;
        let fetches_from = if restarts { self.other_leader() } else { None };
        FetchChange { begins_epoch: is_new_epoch && fetches_from.is_some(), fetches_from }
    }

    /// Returns whether a tiered replica whose role was `before` serves nobody yet, although it is elected.
    /// `is_deferred` says that it has waited so far. `log` returns the facts about its log; `None` if that is out of
    /// service.
    pub fn defers_leading(
        self,
        before: Leadership,
        is_deferred: bool,
        log: impl FnOnce() -> Option<TieredLog>,
    ) -> bool {
        let is_elected = self.leadership().is_here && !before.is_here;
        is_elected && (is_deferred || log().is_some_and(|log| self.may_lack_uploads(log)))
    }

    /// Returns whether an elected replica must compare its `log` with tiered storage before it leads. If the log ended
    /// before the uploaded records, it would give their offsets to other records.
    pub(super) fn may_lack_uploads(self, log: TieredLog) -> bool {
        let is_short = log.end < log.known_end;
        // Whoever has written records or the manifest after an unclean election has compared them before.
        let may_be_unclean = self.partition.doubtful_election().leader_epoch > log.last_written_epoch;
        let is_only_replica = self.partition.replicas.len() == 1;
        let may_have_lost_log = log.is_new && is_only_replica && self.partition.leader_epoch > LeaderEpoch(0);
        (is_short || may_be_unclean || may_have_lost_log) && !planted::is(Bug::ElectionsIgnoreTheStore)
    }
}
