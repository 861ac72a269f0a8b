//! The error of repairing a segment.

use std::io;

use record::Offset;

use crate::compaction::CompactionError;

/// The reason why a segment could not be repaired. The segment is as before.
#[derive(Debug, thiserror::Error)]
pub enum SegmentRepairError {
    /// The caller has stopped the repair, or the segment has changed. A later attempt may succeed.
    #[error("the repair was given up")]
    GivenUp,
    /// The lost records lie above the last stable offset, so other replicas may have different ones.
    #[error("the records are not committed yet, or lie behind an open transaction")]
    Unstable,
    /// The other replica was compacted meanwhile. A later attempt may succeed.
    #[error("it has removed tombstones during the repair")]
    TombstonesRemoved,
    /// The disk has no space for another copy of the segment.
    #[error("the disk has no space for the repaired segment")]
    StorageFull,
    /// The other replica can't help. Another one may.
    #[error("{0}")]
    Replica(String),
    /// A replica has not answered. It may have all records, so this is no case for an unclean repair.
    #[error("{0}")]
    SilentReplica(String),
    /// No replica has the records at an offset.
    #[error("no replica has the records")]
    Nowhere,
    /// The lost records of a compacted log have so many keys that it is unknown which of them are the last ones.
    #[error("the lost records have more keys than log.cleaner.dedupe.buffer.size has room for")]
    TooManyKeys,
    /// The repair must read another part of the log, which is damaged, too.
    #[error("segment {segment} is damaged at position {position}, and must be repaired first")]
    MoreDamage {
        /// The base offset of the segment with the other damage.
        segment: Offset,
        /// The number of bytes in that segment before the damage.
        position: u32,
    },
    /// An I/O error.
    #[error(transparent)]
    Io(io::Error),
}

impl SegmentRepairError {
    /// Returns whether the next attempt will hardly do better, so that no client should wait for it.
    pub fn is_lasting(&self) -> bool {
        use SegmentRepairError::{Io, Nowhere, Replica, StorageFull, TooManyKeys};
        matches!(self, Replica(_) | Nowhere | TooManyKeys | StorageFull | Io(_))
    }

    /// Converts the error of a function that reads other replicas.
    pub(super) fn of_replica(error: io::Error) -> SegmentRepairError {
        match error.kind() {
            io::ErrorKind::Interrupted => SegmentRepairError::GivenUp,
            io::ErrorKind::NotFound => SegmentRepairError::Nowhere,
            _ => SegmentRepairError::Replica(error.to_string()),
        }
    }
}

impl From<CompactionError> for SegmentRepairError {
    fn from(error: CompactionError) -> SegmentRepairError {
        match error {
            CompactionError::GivenUp => SegmentRepairError::GivenUp,
            CompactionError::StorageFull => SegmentRepairError::StorageFull,
            CompactionError::Io(error) => SegmentRepairError::Io(error),
            // Only the records of the other replica are decoded.
            CompactionError::Records { .. } | CompactionError::UnlistedAbort { .. } => {
                SegmentRepairError::Replica(error.to_string())
            }
            CompactionError::Damaged { segment, position } => SegmentRepairError::MoreDamage { segment, position },
        }
    }
}

impl From<io::Error> for SegmentRepairError {
    fn from(error: io::Error) -> SegmentRepairError {
        CompactionError::from(error).into()
    }
}
