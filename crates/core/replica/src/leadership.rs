//! The leader epoch of a partition, which fences requests that were meant for another leader (KIP-320).

use record::LeaderEpoch;
use record::planted::{self, Bug};
use wire::ErrorCode;

/// The leadership of a partition, as the node with one of its replicas knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Leadership {
    /// The leader epoch of the partition, which rises with each election.
    pub epoch: LeaderEpoch,
    /// `true` when this node leads the partition in `epoch`; `false` when another broker does, or none.
    pub is_here: bool,
}

impl Leadership {
    /// The leadership of a partition whose metadata this node doesn't know yet.
    pub const UNKNOWN: Leadership = Leadership { epoch: LeaderEpoch::NONE, is_here: false };

    /// Returns whether this node is a follower, and the leader epoch is `epoch`.
    pub fn follows_in(self, epoch: LeaderEpoch) -> bool {
        !self.is_here && self.epoch == epoch
    }

    /// Compares the leader epoch with the one in a request. An epoch of -1 matches every other.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH if the request has an older epoch, and UNKNOWN_LEADER_EPOCH if it has a newer one.
    #[inline]
    pub fn check_epoch(self, requested: LeaderEpoch) -> Result<(), ErrorCode> {
        if requested == self.epoch || requested == LeaderEpoch::NONE || planted::is(Bug::LeaderEpochsAreNotChecked) {
            Ok(())
        } else if requested < self.epoch {
            Err(ErrorCode::FENCED_LEADER_EPOCH)
        } else {
            Err(ErrorCode::UNKNOWN_LEADER_EPOCH)
        }
    }

    /// Checks that this node leads the partition in the leader epoch of a request.
    ///
    /// # Errors
    /// The errors of [`Leadership::check_epoch`], and NOT_LEADER_OR_FOLLOWER if this node doesn't lead.
    #[inline]
    pub fn check_leader(self, requested: LeaderEpoch) -> Result<(), ErrorCode> {
        self.check_epoch(requested)?;
        if self.is_here { Ok(()) } else { Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) }
    }
}
