//! Decides when a replica of a tiered partition skips records, because the store has them (KIP-405).

use record::{LeaderEpoch, Offset};

use crate::leadership::Leadership;

/// The facts about a follower whose leader has responded OFFSET_MOVED_TO_TIERED_STORAGE.
#[derive(Clone, Copy, Debug)]
pub struct MovedRecords {
    /// The end of the follower's log.
    pub end: Offset,
    /// The first offset that the leader has on its disk.
    pub leaders_local_start: Offset,
    /// The end of the records in the follower's manifest.
    pub uploaded_end: Offset,
    /// `true` if followers copy no uploaded records, not even those that the leader still has.
    pub skips_all: bool,
}

/// The next step of a follower with [`MovedRecords`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MovedRecordsAction {
    /// The follower has got past these records meanwhile, and fetches on.
    Continue,
    /// The follower needs a newer manifest. With its own one, nobody would have the skipped records for it.
    AwaitManifest,
    /// The log begins again at this offset.
    RestartAt(Offset),
}

/// A decided restart of a log behind uploaded records. It reads from the store, so time passes before its last step.
#[derive(Clone, Copy, Debug)]
pub struct RestartAfterUploads {
    /// The leader epoch in which the restart was decided.
    pub epoch: LeaderEpoch,
    /// The offset at which the log will begin.
    pub offset: Offset,
    /// `true` if the store contradicts the records of the log, which go to quarantine.
    pub is_contradicted: bool,
}

impl MovedRecords {
    /// Decides on the next step.
    pub fn action(self) -> MovedRecordsAction {
        if self.end >= self.leaders_local_start {
            MovedRecordsAction::Continue
        } else if self.uploaded_end < self.leaders_local_start {
            MovedRecordsAction::AwaitManifest
        } else if self.skips_all {
            MovedRecordsAction::RestartAt(self.uploaded_end)
        } else {
            MovedRecordsAction::RestartAt(self.leaders_local_start)
        }
    }
}

impl RestartAfterUploads {
    /// Returns whether the restart is still right for a replica with the role `leadership`, whose log ends at `end`.
    pub fn is_due(self, leadership: Leadership, end: Offset) -> bool {
        leadership.follows_in(self.epoch) && (self.is_contradicted || end < self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::MovedRecordsAction::{AwaitManifest, Continue, RestartAt};
    use super::*;

    #[test]
    fn a_follower_skips_only_records_that_its_manifest_has() {
        // The leader's disk begins at offset 10.
        for (end, uploaded_end, skips_all, expected) in [
            (10, 20, true, Continue),
            (5, 9, false, AwaitManifest),
            (5, 20, false, RestartAt(Offset(10))),
            (5, 20, true, RestartAt(Offset(20))),
        ] {
            let (end, uploaded_end) = (Offset(end), Offset(uploaded_end));
            let moved = MovedRecords { end, leaders_local_start: Offset(10), uploaded_end, skips_all };
            assert_eq!(moved.action(), expected, "{moved:?}");
        }
    }

    #[test]
    fn a_restart_lapses_when_the_role_changes_or_the_log_has_got_there() {
        for (epoch, is_here, end, is_contradicted, is_due) in [
            (3, false, 9, false, true),
            (3, false, 10, false, false),
            (3, false, 10, true, true),
            (3, true, 9, true, false),
            (4, false, 9, true, false),
        ] {
            let restart = RestartAfterUploads { epoch: LeaderEpoch(3), offset: Offset(10), is_contradicted };
            let leadership = Leadership { epoch: LeaderEpoch(epoch), is_here };
            assert_eq!(restart.is_due(leadership, Offset(end)), is_due, "{restart:?} {leadership:?} {end}");
        }
    }
}
