//! The part of a follower's state that other threads read without the lock of the log.

use record::{BrokerId, LeaderEpoch};

use super::messages::{FetchPosition, LeaderOffsets};
use crate::log_facts::LogOffsets;

/// A summary of a follower's state. It changes seldom, and never by the mere arrival of records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerStatus {
    /// The leader of the partition if that is another broker, and this replica is not in the ISR.
    pub leader_while_out_of_sync: Option<BrokerId>,
    /// The leader epoch of an election whose leader has lacked records of this replica.
    pub refuted_epoch: Option<LeaderEpoch>,
    /// `true` once the log is known to have no old segments that wait for the end of a new copy.
    pub is_settled: bool,
    pub withdrawal: WithdrawalStep,
}

/// The step that a damaged replica has reached on its way out of the ISR and back.
///
/// ```text
/// withdraw --> the node reports the replica's directory as lost --> the controller takes it out of the ISR
///          --> the replica empties its log, and copies it --> the node reports the directory --> the replica joins
/// ```
///
/// The report is that of a failed disk (KIP-858), so it needs no message of its own, and moves the leadership too. No
/// leader takes such a replica into the ISR. That must last for the whole copy, because a leader remembers the highest
/// end that a follower has had in its epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WithdrawalStep {
    /// The replica has not withdrawn, or has copied its log to the end.
    #[default]
    None,
    /// The replica waits for the controller to take it out of the ISR.
    Leaving,
    /// The replica has left the ISR, and is about to empty its log.
    Left,
    /// The replica has emptied its log, and copies it.
    Copying,
}

impl FollowerStatus {
    /// Returns whether the cluster metadata must have the replica's directory as lost.
    pub fn is_withdrawn(self) -> bool {
        self.withdrawal != WithdrawalStep::None
    }

    /// Returns whether the replica has withdrawn, and still has its damaged log.
    pub fn is_leaving(self) -> bool {
        matches!(self.withdrawal, WithdrawalStep::Leaving | WithdrawalStep::Left)
    }

    /// Returns whether a response without records changes nothing but the high watermark of the `log`, as half of all
    /// responses do. The caller has checked the leader epoch.
    #[inline]
    pub fn changes_only_high_watermark(self, fetched: &FetchPosition, leader: LeaderOffsets, log: LogOffsets) -> bool {
        let is_unchanged = log.end == fetched.end && log.start == fetched.log_start;
        let has_leaders_start = leader.log_start <= fetched.log_start;
        // A follower that lacks records may have to pause for its throttle.
        let has_committed_records = leader.high_watermark <= fetched.end;
        self.is_settled && is_unchanged && has_leaders_start && has_committed_records
    }
}
