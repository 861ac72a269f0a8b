//! Defines the errors of a partition's operations.

use storage::{AppendError, EndTransactionError, ReadError};

/// The reason why a partition refuses an operation that writes, or could not make its records durable.
#[derive(Debug, thiserror::Error)]
pub enum PartitionAppendError {
    /// The topic of the partition was deleted, or the node is stopping.
    #[error("the partition was deleted")]
    Deleted,
    /// The partition's log now lies in another log directory, or on other brokers. Clients refresh their metadata and
    /// retry.
    #[error("the partition has moved to another log directory or broker")]
    Moved,
    /// Another broker leads the partition, or none does. Clients refresh their metadata and retry.
    #[error("this broker does not lead the partition")]
    NotLeader,
    /// The topic is being restored from a backup. Clients retry.
    #[error("the topic is being restored from a backup")]
    BeingRestored,
    /// The topic takes records only from its link.
    #[error("the topic is a read-only mirror; `ottla link promote` or `ottla link failover` makes it writable")]
    Mirror,
    /// The topic is a mirror that is about to become writable. Clients retry.
    #[error("the topic is a mirror that is about to become writable")]
    MirrorEnding,
    /// An earlier append panicked and may have left the partition's log half changed. The next start recovers the log.
    #[error("the partition's log is out of service")]
    Broken,
    /// The partition's log refused the batches, for example because the disk is full.
    #[error(transparent)]
    Log(#[from] AppendError),
    /// The partition's log has the records, but the disk failed to sync them: a power failure may lose them.
    #[error("the records could not be made durable")]
    NotDurable,
    /// The partition's log has the records, but the request's timeout ended before they were durable, or before all
    /// replicas in sync had them.
    #[error("the records were not durable, or not on all replicas in sync, in time")]
    TimedOut,
    /// The partition's log has the records, but by now fewer replicas are in sync than `min.insync.replicas` demands.
    #[error("the records were written, but too few replicas are in sync now")]
    TooFewInSync,
}

/// The reason why a partition got no transaction marker.
#[derive(Debug, thiserror::Error)]
pub enum MarkerAppendError {
    /// The partition takes no writes, for the reason in the error.
    #[error(transparent)]
    Partition(#[from] PartitionAppendError),
    /// The partition's log refused the marker.
    #[error(transparent)]
    Log(#[from] EndTransactionError),
}

/// The reason why DeleteRecords deleted nothing in a partition.
#[derive(Debug, thiserror::Error)]
pub enum DeleteRecordsError {
    /// The offset below which records should be deleted lies above the high watermark, or is negative.
    #[error("the offset is out of range")]
    OffsetOutOfRange,
    /// The partition takes no writes, for the reason in the error.
    #[error(transparent)]
    Partition(#[from] PartitionAppendError),
}

/// The reason why expired records stay in a partition.
#[derive(Debug, thiserror::Error)]
pub enum RetentionError {
    /// The partition's log could not be read to find the expired records.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The log start offset could not be raised, so the expired records stay.
    #[error(transparent)]
    Log(#[from] PartitionAppendError),
}
