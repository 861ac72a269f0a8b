//! Takes a damaged replica out of the ISR, so that it can copy the log from the start.
//!
//! ```text
//! withdraw --> the node reports the replica's directory as lost --> the controller takes it out of the ISR
//!          --> the replica empties its log, and copies it --> the node reports the directory --> the replica joins
//! ```
//!
//! The report is that of a failed disk (KIP-858), so it needs no message of its own, and moves the leadership too. No
//! leader takes such a replica into the ISR. That must last for the whole copy, because a leader remembers the highest
//! end that a follower has had in its epoch.

use std::path::PathBuf;

use metadata::reserved_directory_ids;
use record::BrokerId;

use super::{FollowerAppendError, truncated_records};
use crate::partition::Following;
use crate::partition::replication::Withdrawal;

impl Following<'_> {
    /// Begins the withdrawal. The caller then has the directories of the replicas reported.
    pub(crate) fn withdraw(self) {
        self.set_withdrawal(Withdrawal::Leaving);
    }

    /// Returns whether the replica waits for the controller to take it out of the ISR.
    pub(crate) fn is_leaving(self) -> bool {
        self.0.replication.get().is_some_and(|of| of.follower_state().withdrawal == Withdrawal::Leaving)
    }

    /// Returns whether the replica has left the ISR, and is about to empty its log.
    pub(crate) fn awaits_copy(self) -> bool {
        self.is_leaving() && self.0.replication.get().is_some_and(|of| !of.follower_state().is_in_sync)
    }

    /// Returns whether the cluster metadata must have the replica's directory as lost.
    pub fn is_withdrawn(self) -> bool {
        self.0.replication.get().map(|of| *of.follower_state()).is_some_and(|copy| match copy.withdrawal {
            Withdrawal::None => false,
            Withdrawal::Leaving => true,
            Withdrawal::Copying(epoch) => copy.may_have_previous && epoch == self.0.leader_epoch(),
        })
    }

    /// Empties the log of a replica that [is leaving](Following::is_leaving), once `assignment` shows that it has left.
    /// `this` is the id of this node. Returns the files that are no longer needed; `None` if the log stays as it is.
    pub(crate) fn copy_if_out(
        self,
        assignment: &metadata::Partition,
        this: BrokerId,
    ) -> Result<Option<Vec<PathBuf>>, FollowerAppendError> {
        if assignment.directory(this) != Some(reserved_directory_ids::LOST) {
            return Ok(None);
        }
        if assignment.isr.contains(&this) || assignment.leader.is_none() {
            // The intact replica has gone meanwhile.
            self.set_withdrawal(Withdrawal::None);
            return Ok(None);
        }
        let emptied = self.0.truncate_copy(assignment.leader_epoch, |log, copy, _| {
            assert!(copy.withdrawal == Withdrawal::Leaving, "only a replica that has withdrawn empties its log");
            let removed = truncated_records::start_recopy(log, copy, self.0.local_start())?;
            copy.withdrawal = Withdrawal::Copying(assignment.leader_epoch);
            Ok(removed)
        });
        emptied.map(|emptied| Some(emptied.removed.files))
    }

    fn set_withdrawal(self, withdrawal: Withdrawal) {
        // A log that is out of service needs no copy.
        let _ = self.0.log.with(|_| self.0.replication.get().inspect(|of| of.follower_state().withdrawal = withdrawal));
    }
}
