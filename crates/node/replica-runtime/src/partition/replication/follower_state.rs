//! Keeps what a follower must remember between two responses of its leader.

use record::{BrokerId, LeaderEpoch, Offset};
use replica::InitialReplicaCopy;

/// The state of a replica beside its log. It changes only while the log is locked.
#[derive(Clone, Copy, Debug)]
pub struct FollowerState {
    /// The end of the records that may be committed although the high watermark is lower, because this process began
    /// with an old checkpoint.
    pub may_be_committed: Offset,
    /// `true` once the log has stored `may_be_committed` for the next process.
    pub is_noted: bool,
    /// The copy that began with an empty log, until the replica is in sync. The leader's high watermark can't tell
    /// when it has caught up: that may be from an old checkpoint.
    pub fresh: Option<InitialReplicaCopy>,
    /// `true` while the cluster metadata has the replica in the ISR.
    pub is_in_sync: bool,
    /// `false` once the log is known to have no old segments that wait for a new copy.
    pub may_have_previous: bool,
    /// The epoch and the offset of damage at the leader for which the old segments were searched in vain.
    pub stuck_at: Option<(LeaderEpoch, Offset)>,
    /// The offset from which the leader has sent batches that this replica has refused.
    pub doubted_at: Option<Offset>,
    /// The broker that leads the partition, for which this replica deletes records; -1 without one.
    pub leader: BrokerId,
    /// The leader epoch that began with the partition's latest doubtful election; [`LeaderEpoch::NONE`] without one.
    pub doubtful_epoch: LeaderEpoch,
    /// The end offset and the checksum of a single batch that was noted as a loss, until the leader has sent its own.
    pub lost_batch: Option<(Offset, u32)>,
    /// The step that the replica has reached if it copies the log again because of damage.
    pub withdrawal: Withdrawal,
}

/// The way of a damaged replica out of the ISR and back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Withdrawal {
    None,
    /// The replica still has its log, and waits for the controller to take it out of the ISR.
    Leaving,
    /// The replica has emptied its log in this leader epoch.
    Copying(LeaderEpoch),
}

impl FollowerState {
    /// Creates the state of a replica whose records below `may_be_committed` may be committed.
    pub fn new(may_be_committed: Offset) -> FollowerState {
        FollowerState {
            may_be_committed,
            is_noted: false,
            fresh: None,
            is_in_sync: false,
            may_have_previous: true,
            stuck_at: None,
            doubted_at: None,
            leader: BrokerId::NONE,
            doubtful_epoch: LeaderEpoch::NONE,
            lost_batch: None,
            withdrawal: Withdrawal::None,
        }
    }

    /// Applies newer cluster metadata, which has the replica in the ISR or not.
    pub fn set_in_sync(&mut self, is_in_sync: bool) {
        if std::mem::replace(&mut self.is_in_sync, is_in_sync) || is_in_sync {
            self.fresh = None;
        }
    }
}
