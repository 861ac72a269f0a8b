//! The description of a replica's log, and the comparison of such logs.
//!
//! The log with the latest epoch and the highest end is not always the best one. A leader commits records of earlier
//! epochs without writing any of its own, so another replica can have a later epoch in records that were never
//! committed, and lack committed ones. A log therefore [supersedes](ReplicaLog::supersedes) another one only with
//! evidence.

use record::{BrokerId, LeaderEpoch, Offset};

/// The log of one replica of a partition that has no leader. The log can't change before the next leader epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaLog {
    /// The id of the broker that has the log.
    pub broker: BrokerId,
    /// The epoch of the broker's registration.
    pub broker_epoch: i64,
    /// The leader epoch of the partition in the broker's metadata.
    pub leader_epoch: LeaderEpoch,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark as the replica knows it, which may be lower than the last leader's.
    pub high_watermark: Offset,
    /// The leader epochs of the records, the latest first, and at most [`ReplicaLog::EPOCHS_MAX`] of them.
    pub epochs: Vec<LeaderEpochOffsetRange>,
    /// `true` if the broker knows of no loss of records since the replica was in sync. A restored snapshot of a disk
    /// says so, too.
    pub is_intact: bool,
    /// `true` if the log has damaged records, at which consumers stop until they are repaired.
    pub is_damaged: bool,
}

/// The records of one leader epoch in a log. They end where the next epoch begins, or with the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderEpochOffsetRange {
    /// The leader epoch in which the records were written.
    pub epoch: LeaderEpoch,
    /// The offset of the first record that the log still has.
    pub start: Offset,
}

impl ReplicaLog {
    /// The largest number of leader epochs in the description of a log.
    pub const EPOCHS_MAX: usize = 16;

    /// Returns the last leader epoch and the end of the log. Without other evidence, the greater log is the better one
    /// (KIP-966).
    pub(crate) fn rank(&self) -> (LeaderEpoch, Offset) {
        (self.last_epoch(), self.end)
    }

    /// Returns whether this log has all committed records of `other`, and more records.
    pub(crate) fn supersedes(&self, other: &ReplicaLog) -> bool {
        if other.epochs.is_empty() {
            // Where retention has removed all records, nothing shows whether this log continues them.
            return self.end > other.end && (other.end == Offset(0) || self.high_watermark > other.end);
        }
        if self.epochs.is_empty() {
            return self.start > other.end;
        }
        let (epoch, end) = self.end_of(other.last_epoch());
        let continues = epoch.is_none_or(|epoch| epoch == other.last_epoch()) && end >= other.end;
        // The logs differ from here on at the latest. Records below a high watermark are committed, so the other ones
        // are not.
        let has_committed_others = self.high_watermark > end.min(other.end);
        self.rank() > other.rank() && (continues || has_committed_others)
    }

    /// Returns whether this log has committed records of an earlier epoch where the last epoch of `other` begins, and
    /// is at least as long. Without an unclean election, that epoch was never committed, or the disk has changed it.
    pub(super) fn disproves_last_epoch_of(&self, other: &ReplicaLog) -> bool {
        other.epochs.first().is_some_and(|last| {
            self.epochs.first().is_some_and(|own| own.epoch < last.epoch)
                && self.high_watermark > last.start
                && self.end >= other.end
        })
    }

    pub(super) fn last_epoch(&self) -> LeaderEpoch {
        self.epochs.first().map_or(LeaderEpoch::NONE, |range| range.epoch)
    }

    /// Returns the latest known epoch up to `epoch`, and the offset at which the later epochs begin.
    fn end_of(&self, epoch: LeaderEpoch) -> (Option<LeaderEpoch>, Offset) {
        let later = self.epochs.iter().take_while(|range| range.epoch > epoch);
        let end = later.last().map_or(self.end, |range| range.start);
        (self.epochs.iter().map(|range| range.epoch).find(|known| *known <= epoch), end)
    }
}

#[cfg(test)]
pub(crate) mod tests;
