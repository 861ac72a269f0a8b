//! The facts about a run of a backup that the operator should know.

use std::ops::Range;

use client::{RequestError, TopicPartition};
use record::Offset;

/// A fact about a run of a backup that the operator should know, although the run has succeeded.
#[derive(Debug, thiserror::Error)]
pub enum CopyWarning {
    /// The cluster no longer has a topic.
    #[error("the cluster no longer has the topic of copy `{label}`; the copy stays in the backup")]
    Deleted {
        /// The label of the topic's copy.
        label: String,
    },
    /// The cluster has lost or replaced records that the backup has.
    #[error("the cluster has lost records of copy `{label}`; that copy stays in the backup, and a new one has begun")]
    Truncated {
        /// The label of the earlier copy, which has the lost records.
        label: String,
    },
    /// The topic has become compacted, and the cluster has removed records that the backup has.
    #[error("the topic of copy `{label}` has become compacted; that copy stays in the backup, and a new one has begun")]
    Compacted {
        /// The label of the earlier copy, which has the removed records.
        label: String,
    },
    /// The cluster removed records before a run had copied them.
    #[error("{partition}: offsets {} to {} were deleted before they were copied", offsets.start, offsets.end.0 - 1)]
    Missed {
        /// The partition that had the records.
        partition: TopicPartition,
        /// The offsets of the records.
        offsets: Range<Offset>,
    },
    /// A partition of a topic that is not compacted has offsets without records.
    #[error(
        "{partition}: the leader has no records at offsets {} to {}, and maybe at later ones; it has lost a segment, \
         unless the topic was once compacted",
        offsets.start,
        offsets.end.0 - 1
    )]
    Gap {
        /// The partition with the gap.
        partition: TopicPartition,
        /// The first gap that the run has passed.
        offsets: Range<Offset>,
    },
    /// The log start offset has fallen below the first record of the copy.
    #[error("{0}: the cluster has old records again that the copy may lack; a run with --anew copies them")]
    Returned(TopicPartition),
    /// A partition was compacted during a copy that took longer than its tombstones stay.
    #[error("{0}: the copy took longer than delete.retention.ms and may lack tombstones; the next run copies it again")]
    SlowCopy(TopicPartition),
    /// The topic with this name is being restored, and can't be read.
    #[error("topic `{0}` is left out, because its restore is unfinished")]
    Unfinished(String),
    /// The offsets of groups that the run has read may be ahead of the records in the topics with these names.
    #[error(
        "groups keep their last consistent offsets, because the backup lacks records that they may have written to {}",
        .0.join(", ")
    )]
    HeldOffsets(Vec<String>),
    /// The share group with this name has no stored start in a partition with records.
    #[error("share group `{0}` has no stored start in some partitions; after a restore it reads all their records")]
    Unstarted(String),
    /// The cluster has not taken the time of this run for its metric.
    #[error("the metric of the backup's age lacks this run; it needs AlterConfigs on group `ottla-backup`: {0}")]
    NotReported(RequestError),
    /// The brokers don't support the export of SCRAM credentials.
    #[error("the users are left out: {0}")]
    NoUsers(RequestError),
}
