//! The changes of its log that a follower decides on, and that the runtime carries out.

use record::{BatchHeader, LeaderEpoch, Offset};

/// The action for a response with records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordsAction {
    /// Append the batches byte for byte.
    Append(OldSegments),
    /// Append nothing, and make this change instead.
    Refuse(LogChange),
}

/// The fate of the segments that a log has set aside for a [`LogChange::Recopy`], when it gets new batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OldSegments {
    /// The log has no such segments.
    Absent,
    /// Give the segments up if the log no longer needs them after the append.
    Compare {
        /// `true` if the leader has no more records.
        has_all: bool,
    },
    /// Keep the segments for good before the append. They may be the last ones with records that a salvage has given
    /// up.
    Preserve,
}

/// A removal of records from a follower's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogChange {
    /// Remove the records from `to` on, which the leader lacks.
    Truncate {
        to: Offset,
        fate: Fate,
        /// `true` if the removed records have replaced older ones in a compaction.
        was_compacted: bool,
    },
    /// Set everything from the first damaged record on aside, to fetch it again.
    TruncateDamage,
    /// Set all records aside, to fetch them again from the offset `from` on.
    Recopy { from: Offset, cause: RecopyCause },
    /// Delete all records and continue at this offset. The leader has deleted everything that could follow them.
    RestartAt(Offset),
}

/// The fate of records that a follower has and its leader lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The records are known not to be committed, and are deleted.
    Uncommitted,
    /// The records move to `quarantine/`, because this replica may have their last copy.
    Quarantined,
    /// The records move to `quarantine/`, and a note tells the operator that acknowledged records are lost.
    Lost {
        /// The offset of the first removed record.
        first: Offset,
        /// The leader epoch of the first removed record. A later election was unclean.
        epoch: LeaderEpoch,
    },
}

/// The reason why a follower fetches its whole log again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecopyCause {
    /// The compacted log may have values whose tombstones it lacks, or lack values that are current again.
    Compaction,
    /// The replica is damaged, and has left the ISR.
    Damage,
}

/// The action of a follower whose leader can't read the records that the follower needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderDamageAction {
    /// Change nothing: the old segments were searched for these records already.
    Wait,
    /// Continue the log with records from its old segments. Preserve those segments if they don't help.
    ReuseOldSegments,
    /// Keep the old segments for good, because a salvage must not delete a last copy.
    PreserveOldSegments,
}

/// The properties by which a follower recognizes a batch, whatever its leader epoch is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BatchFingerprint {
    /// The offset after the last record of the batch.
    pub end: Offset,
    crc: u32,
}

impl From<&BatchHeader> for BatchFingerprint {
    fn from(header: &BatchHeader) -> BatchFingerprint {
        BatchFingerprint { end: header.next_offset(), crc: header.crc }
    }
}
