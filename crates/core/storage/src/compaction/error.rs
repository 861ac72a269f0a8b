//! The error of compacting a log.

use std::io;

use record::{Offset, RecordError};

use crate::files::io_errors::{is_out_of_descriptors, is_storage_full};
use crate::read_error::ReadError;

/// The reason why a compaction ended before its time. The log has all records that it needs, and some segments may be
/// compacted already.
#[derive(Debug, thiserror::Error)]
pub enum CompactionError {
    /// The caller has stopped the compaction, or the log was truncated, moved, closed or deleted meanwhile, or the
    /// process has no descriptor left. Nothing is wrong with the log.
    #[error("the compaction was given up")]
    GivenUp,
    /// The disk has no space for a copy of the segments. The compaction succeeds once there is room.
    #[error("the disk has no space for the compacted segments")]
    StorageFull,
    /// A segment has bytes that are no valid batch, so nobody knows which records it has.
    #[error("segment {segment} is damaged at position {position}")]
    Damaged {
        /// The base offset of the damaged segment.
        segment: Offset,
        /// The number of bytes in the segment before the damage.
        position: u32,
    },
    /// The records of a batch can't be read, although its checksum is right.
    #[error("the records of the batch at offset {base_offset} can't be read: {error}")]
    Records {
        /// The first offset of the batch.
        base_offset: Offset,
        /// The reason why the records can't be read.
        error: RecordError,
    },
    /// The index of aborted transactions lacks one, so its records would count as the last ones of their keys. A search
    /// through all batches did not find the transaction either.
    #[error("the transaction that ends at offset {marker} was aborted, but the file `.txnindex` doesn't have it")]
    UnlistedAbort {
        /// The offset of the marker that ended the transaction.
        marker: Offset,
    },
    /// An I/O error.
    #[error(transparent)]
    Io(io::Error),
}

impl CompactionError {
    /// Returns a name for the kind of the error, for metrics.
    pub fn kind(&self) -> &'static str {
        match self {
            CompactionError::GivenUp => "given_up",
            CompactionError::StorageFull => "storage_full",
            CompactionError::Damaged { .. } => "damaged_segment",
            CompactionError::Records { .. } => "unreadable_records",
            CompactionError::UnlistedAbort { .. } => "unlisted_abort",
            CompactionError::Io(_) => "io_error",
        }
    }
}

impl From<io::Error> for CompactionError {
    fn from(error: io::Error) -> CompactionError {
        match error.kind() {
            io::ErrorKind::Interrupted => CompactionError::GivenUp,
            // The process may have descriptors again later.
            _ if is_out_of_descriptors(&error) => CompactionError::GivenUp,
            _ if is_storage_full(&error) => CompactionError::StorageFull,
            _ => CompactionError::Io(error),
        }
    }
}

impl From<ReadError> for CompactionError {
    fn from(error: ReadError) -> CompactionError {
        match error {
            ReadError::Corrupt { segment, position } => CompactionError::Damaged { segment, position },
            ReadError::Deleted => CompactionError::GivenUp,
            ReadError::Io(error) => error.into(),
            other @ (ReadError::NotCached
            | ReadError::Downloading
            | ReadError::StoreUnavailable(_)
            | ReadError::ObjectLost(_)
            | ReadError::OffsetOutOfRange { .. }) => CompactionError::Io(io::Error::other(other)),
        }
    }
}
