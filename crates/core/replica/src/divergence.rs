//! Finds the records that a follower has and its leader has not (KIP-101, KIP-279, KIP-595).
//!
//! Records with the same leader epoch and offset come from the same leader, so they are equal. A fetch names the epoch
//! of the follower's last record. The leader [compares](compare_logs) that with its own epochs, and the follower
//! [truncates](truncation_offset) its log until both agree.

use record::planted::{self, Bug};
use record::{LeaderEpoch, Offset};

/// The end of a leader epoch in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EpochEnd {
    pub epoch: LeaderEpoch,
    /// The offset after the last record of the epoch.
    pub end: Offset,
}

/// The result of comparing the end of a follower's log with the log of its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogComparison {
    /// The follower's log is the beginning of the leader's.
    Agree,
    /// The logs differ at the latest where this epoch ends in the leader's log.
    Diverge(EpochEnd),
    /// The follower's log ends before that of the leader begins, or in an epoch that the leader doesn't know.
    OutOfRange,
}

/// Returns the largest leader epoch up to `requested` with its end offset, as a leader reports it; `None` if
/// `requested` is -1 or above the leader's epoch.
///
/// `present` is the leader's epoch with the end of its log. That epoch may have no records yet. `find_older` searches
/// the log for an earlier epoch.
#[inline]
pub fn end_of_epoch(
    requested: LeaderEpoch,
    present: EpochEnd,
    find_older: impl FnOnce() -> EpochEnd,
) -> Option<EpochEnd> {
    if requested == LeaderEpoch::NONE || requested > present.epoch {
        None
    } else if requested == present.epoch {
        Some(present)
    } else {
        Some(find_older())
    }
}

/// Compares the log of a follower with that of its leader.
///
/// `fetched` is the epoch of the follower's last record, with the end of its log. `own` is the result of
/// [`end_of_epoch`] for that epoch, and `log_start` is the leader's log start offset.
#[inline]
pub fn compare_logs(fetched: EpochEnd, own: Option<EpochEnd>, log_start: Offset) -> LogComparison {
    // A follower without records has nothing that could differ.
    if fetched.epoch < LeaderEpoch(0) {
        return LogComparison::Agree;
    }
    let Some(mut own) = own else { return LogComparison::OutOfRange };
    if fetched.end < log_start {
        return LogComparison::OutOfRange;
    }
    if planted::is(Bug::OnlyEndOffsetsAreCompared) {
        own.epoch = fetched.epoch;
    }

    let leader_lacks_epoch = own.epoch < fetched.epoch;
    let leader_lacks_records = own.end < fetched.end;
    if leader_lacks_epoch || leader_lacks_records { LogComparison::Diverge(own) } else { LogComparison::Agree }
}

/// Returns the offset to which a follower truncates its log if the leader's response has a `diverging` epoch. The logs
/// may still differ afterwards, and then the next response says so.
///
/// `own` is the end of the same epoch in the follower's log, or that of the largest epoch before it; `None` if all
/// epochs of the log are older.
pub(crate) fn truncation_offset(diverging: EpochEnd, own: Option<EpochEnd>, log_end: Offset) -> Offset {
    let offset = match own {
        // The leader has no records of the follower's epochs after `own.epoch`. The next fetch compares `own.epoch`.
        Some(own) if own.epoch != diverging.epoch => own.end,
        Some(own) => own.end.min(diverging.end),
        None => diverging.end,
    };
    offset.min(log_end)
}

impl From<(LeaderEpoch, Offset)> for EpochEnd {
    fn from((epoch, end): (LeaderEpoch, Offset)) -> EpochEnd {
        EpochEnd { epoch, end }
    }
}

#[cfg(test)]
mod tests {
    use super::LogComparison::{Agree, Diverge, OutOfRange};
    use super::*;

    fn end(epoch: i32, end: i64) -> EpochEnd {
        EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) }
    }

    #[test]
    fn a_leader_finds_the_last_epoch_that_both_logs_have() {
        // The leader's log begins at offset 10. It has epoch 3 up to offset 20, and its own epoch 5 up to offset 40.
        for (case, fetched, expected) in [
            ("equal logs", end(5, 40), Agree),
            ("a follower that is behind", end(3, 15), Agree),
            ("an empty follower", end(-1, 0), Agree),
            ("records that the leader never got", end(3, 25), Diverge(end(3, 20))),
            ("an epoch without records at the leader", end(4, 15), Diverge(end(3, 20))),
            ("more records than the leader has written", end(5, 41), Diverge(end(5, 40))),
            ("an epoch after that of the leader", end(6, 25), OutOfRange),
            ("an end before the leader's start", end(3, 9), OutOfRange),
        ] {
            let own = end_of_epoch(fetched.epoch, end(5, 40), || end(3, 20));
            assert_eq!(compare_logs(fetched, own, Offset(10)), expected, "{case}");
        }
    }

    #[test]
    fn a_follower_keeps_what_the_leader_may_have_too() {
        for (case, diverging, own, expected) in [
            ("the leader's epoch ended earlier", end(3, 20), Some(end(3, 25)), 20),
            ("the follower's epoch ended earlier", end(3, 20), Some(end(3, 15)), 15),
            ("the follower lacks the leader's epoch", end(3, 20), Some(end(2, 10)), 10),
            ("the follower has only older epochs", end(1, 5), None, 5),
            ("a leader that claims too much", end(3, 99), Some(end(3, 99)), 30),
        ] {
            assert_eq!(truncation_offset(diverging, own, Offset(30)), Offset(expected), "{case}");
        }
    }
}
