//! Records that partitions have lost, as nodes report them, and the way to continue without a lost log.

use record::{Offset, PartitionIndex};
use wire::messages::accept_lost_logs::{AcceptLostLogsRequest, AcceptLostLogsResponse, LostPartition};
use wire::messages::describe_cluster::{ACCEPTED, MISSING, REPLACED, ROLLED_BACK, StatusLoss, TRUNCATED};

use crate::{Address, Admin, Refusal, RequestError, TopicPartition};

const SUBJECT: &str = "the lost logs";

/// Records that a partition has lost.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordLoss {
    /// The partition that has lost the records.
    pub partition: TopicPartition,
    /// The way in which the records were lost.
    pub kind: RecordLossKind,
    /// The offset after the lost records, as far as it is known; before them for [`RecordLossKind::RolledBack`].
    pub end: Offset,
    /// The path of the node's note about the loss; empty for [`RecordLossKind::Missing`], and for a loss that a group
    /// has shown.
    pub note_path: String,
}

/// The way in which a partition has lost records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum RecordLossKind {
    /// The log of the only replica is missing, and the partition waits for [`Admin::accept_lost_logs`].
    Missing,
    /// The log of the only replica was missing, and the partition has continued at its end.
    Replaced,
    /// The log of the only replica was missing, and an operator has let the partition continue. Nothing is left to do.
    Accepted,
    /// The log was put back to an older state or has lost its end, and may lack records from there on.
    RolledBack,
    /// The leader lacks records that were acknowledged, or may have been. The node has them in quarantine.
    Truncated,
    /// A node of a later release reports another kind.
    Other,
}

impl RecordLoss {
    pub(super) fn from_wire(loss: StatusLoss<'_>) -> RecordLoss {
        let kind = match loss.kind {
            MISSING => RecordLossKind::Missing,
            REPLACED => RecordLossKind::Replaced,
            ACCEPTED => RecordLossKind::Accepted,
            ROLLED_BACK => RecordLossKind::RolledBack,
            TRUNCATED => RecordLossKind::Truncated,
            _ => RecordLossKind::Other,
        };
        let partition =
            TopicPartition { topic: loss.topic.to_owned(), partition: PartitionIndex(loss.partition_index) };
        RecordLoss { partition, kind, end: Offset(loss.end_offset), note_path: loss.note_path.to_owned() }
    }
}

impl Admin {
    /// Lets `partitions` continue with empty logs on the broker at `address`, which reports them as
    /// [`RecordLossKind::Missing`]. Returns before the logs exist; the broker then no longer reports them.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn accept_lost_logs(&self, address: &Address, partitions: &[TopicPartition]) -> Result<(), RequestError> {
        let lost = partitions.iter().map(|one| LostPartition { topic: &one.topic, partition_index: one.partition.0 });
        let frame =
            self.client.call_own(address, &AcceptLostLogsRequest { partitions: lost.collect() }, SUBJECT).await?;
        Ok(Refusal::check(frame.read::<AcceptLostLogsResponse>()?.error_code, || SUBJECT.to_owned())?)
    }
}
