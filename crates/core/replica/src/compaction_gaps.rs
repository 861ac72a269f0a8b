//! Decides whether a follower may continue its compacted log where the leader's has a gap.
//!
//! Each replica compacts its own log. Tombstones and the markers of transactions go `delete.retention.ms` later. A
//! follower that has not copied them by then keeps the deleted records, or a transaction that never ends. It can't see
//! what a gap once had, and needs neither clocks nor help from its leader to be safe: **a follower that has records and
//! meets a gap copies the log again**. The leader has just compacted that log, which took as much work.
//!
//! A copy from the start meets gaps all the time. It only misses something if the leader removes a record that the copy
//! has already, and then its tombstone. That takes `delete.retention.ms`, and a leader of Ottla removes no tombstone
//! while a copy gets on (`Leader::has_copying_follower`).

use std::time::Duration;

use record::{BatchHeader, LeaderEpoch, Offset, Timestamp};

/// The longest time without new records for which a follower trusts that its leader keeps tombstones.
const PAUSE_MAX_MS: i64 = 5 * 60 * 1000;
/// The time for which a leader keeps tombstones and markers after a follower that is out of sync has got on.
pub(crate) const DELETIONS_WAIT: Duration = Duration::from_millis(2 * PAUSE_MAX_MS as u64);

/// The settings of a compacted topic that matter to its followers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionRules {
    /// The topic's `delete.retention.ms`.
    pub delete_retention_ms: i64,
    /// `true` if a link fills the topic, which copies the gaps of its source.
    pub is_mirror: bool,
}

/// A copy of a leader's log that began with an empty log and is not in sync yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct InitialReplicaCopy {
    epoch: LeaderEpoch,
    began: Timestamp,
    advanced: Timestamp,
    /// `true` after a pause in which the leader may have removed tombstones.
    has_paused: bool,
}

impl InitialReplicaCopy {
    /// Begins a copy at `now`, from the leader of `epoch`.
    pub(crate) fn new(epoch: LeaderEpoch, now: Timestamp) -> InitialReplicaCopy {
        InitialReplicaCopy { epoch, began: now, advanced: now, has_paused: false }
    }

    /// Returns the copy after it has got more records at `now`.
    #[must_use]
    pub(crate) fn advance(self, now: Timestamp) -> InitialReplicaCopy {
        let has_paused = self.has_paused || now.0.saturating_sub(self.advanced.0) > PAUSE_MAX_MS;
        InitialReplicaCopy { advanced: now, has_paused, ..self }
    }

    /// Returns whether the leader of `epoch` still has all tombstones and markers that the copy needs. Another leader
    /// may have compacted its log much earlier than the one with which the copy began.
    pub(crate) fn may_pass_gaps(self, epoch: LeaderEpoch, delete_retention_ms: i64) -> bool {
        let is_young = self.advanced.0.saturating_sub(self.began.0) < delete_retention_ms;
        epoch == self.epoch && (is_young || !self.has_paused)
    }
}

/// Returns whether offsets from `end` on have no record in the batches with these `headers`, up to the last one.
pub(crate) fn has_gap(mut end: Offset, mut headers: impl Iterator<Item = BatchHeader>) -> bool {
    headers.any(|header| {
        let lacks_batches = header.base_offset > std::mem::replace(&mut end, header.next_offset());
        // A compaction removes whole batches, or records within one, which keeps its offsets.
        lacks_batches || i64::from(header.record_count) <= i64::from(header.last_offset_delta)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_passes_gaps_while_its_leader_keeps_what_it_needs() {
        const MINUTE: i64 = 60_000;
        // The minutes at which records come, the present epoch, and `delete.retention.ms` in minutes.
        for (case, minutes, epoch, retention, passes) in [
            ("gets on, however long it takes", &[4, 8, 12][..], 1, 0, true),
            ("has paused, but no tombstone can have expired", &[30], 1, 60, true),
            ("has paused, and is older than tombstones get", &[30, 34], 1, 32, false),
            ("has another leader", &[1], 2, 60, false),
        ] {
            let begun = InitialReplicaCopy::new(LeaderEpoch(1), Timestamp(0));
            let copy = minutes.iter().fold(begun, |copy, minute| copy.advance(Timestamp(minute * MINUTE)));
            assert_eq!(copy.may_pass_gaps(LeaderEpoch(epoch), retention * MINUTE), passes, "{case}");
        }
    }
}
