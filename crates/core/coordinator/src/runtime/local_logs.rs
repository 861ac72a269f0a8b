//! The logs of other partitions, as far as a coordinator can see them without a wait.

use std::ops::Range;
use std::sync::Arc;

use record::{LeaderEpoch, Offset, PartitionIndex, TopicId};

/// The logs of the in-sync replicas on the coordinator's node. No method waits or reads a disk.
pub trait LocalLogs {
    /// Returns the log of a partition; `None` unless this node has a replica in sync.
    fn log(&self, topic: TopicId, index: PartitionIndex) -> Option<LocalLog>;

    /// Returns the end offset of `epoch` in the log of a partition (KIP-101); `None` if it is unknown.
    fn end_of_epoch(&self, topic: TopicId, index: PartitionIndex, epoch: LeaderEpoch) -> Option<Offset>;
}

/// The log of an in-sync replica, which has every record that a consumer can have read.
#[derive(Clone, Copy, Debug)]
pub struct LocalLog {
    pub end: Offset,
    pub is_leader: bool,
    /// `true` if a graceful shutdown preceded the start of the node, so that the log has lost nothing.
    pub was_closed: bool,
    /// `true` if a power failure may have preceded the start of the node. The death of a process loses no records.
    pub may_have_lost: bool,
}

/// Records that a group had read, and that their partition has lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRecords {
    pub group: Arc<str>,
    pub topic: TopicId,
    pub index: PartitionIndex,
    /// The offsets of the lost records, which new records get.
    pub offsets: Range<Offset>,
}
