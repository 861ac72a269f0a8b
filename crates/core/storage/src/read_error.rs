//! The errors of reading a log.

use std::io;

use record::Offset;

/// The error of reading a log or looking up a record.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The requested offset is below the log start offset or above the log end offset.
    #[error("offset {requested} is out of range: the log begins at {log_start_offset} and ends at {log_end_offset}")]
    OffsetOutOfRange {
        /// The offset that the reader has requested.
        requested: Offset,
        /// The first offset that the log still has.
        log_start_offset: Offset,
        /// The offset that the next record of the log gets.
        log_end_offset: Offset,
    },
    /// The bytes at the requested offset are not a valid batch.
    #[error("segment {segment} is damaged at position {position}")]
    Corrupt {
        /// The base offset of the damaged segment.
        segment: Offset,
        /// The number of bytes in the segment before the damage.
        position: u32,
    },
    /// The log, or the segment with the requested offset, was deleted, and its files are gone.
    #[error("the log or the segment with the offset was deleted")]
    Deleted,
    /// The read would block on the disk or verify batches, but [`crate::ReadMode::CachedOnly`] forbids that.
    #[error("the batch headers are not in the page cache")]
    NotCached,
    /// Only tiered storage has the records, and a download has begun. The read may succeed later.
    #[error("the records are being downloaded from tiered storage")]
    Downloading,
    /// Only tiered storage has the records, and can't be read now for the reason in the text.
    #[error("{0}")]
    StoreUnavailable(String),
    /// The object that the text names is missing from tiered storage, or is damaged.
    #[error("{0}")]
    ObjectLost(String),
    /// An I/O error of reading a file of the log.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl ReadError {
    /// Returns whether the error comes from a missing file that still belongs to the log, because somebody removed it.
    /// Readers continue with the next segment, as in Apache Kafka.
    pub(crate) fn is_missing_file(&self) -> bool {
        matches!(self, ReadError::Io(error) if error.kind() == io::ErrorKind::NotFound)
    }
}

/// The error that ends the reading of a segment's batch headers.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BatchHeaderScanError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("there is no valid batch header at position {position}")]
    NoBatch { position: u32 },
}
