//! The error of repairing a segment.

use std::io;

use record::{Offset, ProducerId};

use crate::compaction::CompactionError;
use crate::read_error::ReadError;

/// The reason why a segment could not be repaired. The segment is as before.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// The caller has stopped the repair, or the log has changed. A later attempt may succeed.
    #[error("the repair was interrupted")]
    Interrupted,
    /// A source has not answered, and may have the batches.
    #[error("{0}")]
    Unanswered(String),
    /// No source has batches that fit the hole, for these reasons.
    #[error("{0}")]
    Lacking(String),
    /// The repair must read another part of the log, which is damaged too.
    #[error("segment {segment} is damaged too, at position {position}")]
    MoreDamage {
        /// The base offset of the segment with the other damage.
        segment: Offset,
        /// The number of bytes in that segment before the damage.
        position: u32,
    },
    /// The disk has no space for another copy of the segment.
    #[error("the disk has no space for the repaired segment")]
    StorageFull,
    /// Nothing shows the result of a transaction of this producer, and the caller has not chosen one.
    #[error("the result of a transaction of producer {0} is unknown")]
    Undecided(ProducerId),
    /// The chosen results need more markers than the lost offsets can have had.
    #[error("the lost offsets have no room for a marker of producer {0}, so not all chosen results can be right")]
    NoRoom(ProducerId),
    /// An I/O error.
    #[error(transparent)]
    Io(io::Error),
}

impl From<CompactionError> for RepairError {
    fn from(error: CompactionError) -> RepairError {
        match error {
            CompactionError::GivenUp => RepairError::Interrupted,
            CompactionError::StorageFull => RepairError::StorageFull,
            CompactionError::Damaged { segment, position } => RepairError::MoreDamage { segment, position },
            CompactionError::Io(error) => RepairError::Io(error),
            CompactionError::Records { .. } | CompactionError::UnlistedAbort { .. } => {
                unreachable!("a repair decodes no records and trusts no index")
            }
        }
    }
}

impl From<ReadError> for RepairError {
    fn from(error: ReadError) -> RepairError {
        CompactionError::from(error).into()
    }
}

impl From<io::Error> for RepairError {
    fn from(error: io::Error) -> RepairError {
        CompactionError::from(error).into()
    }
}
