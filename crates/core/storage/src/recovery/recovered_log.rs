//! The result of opening a log: the state from which its writer starts, and how much of the log is durable.

use std::sync::Arc;

use record::{LeaderEpoch, Offset};

use crate::leader_epochs::LeaderEpochs;
use crate::producers::ProducerStates;
use crate::segment::Segment;
use crate::segment::active::ActiveSegment;

/// The result of opening a log: its segments, offsets, producers and leader epochs, from which the writer starts.
pub(crate) struct RecoveredLog {
    pub(crate) segments: Vec<Arc<Segment>>,
    pub(crate) active: ActiveSegment,
    pub(crate) log_start_offset: Offset,
    pub(crate) next_offset: Offset,
    pub(crate) producers: ProducerStates,
    pub(crate) epochs: LeaderEpochs,
    /// The leader epoch that the checkpoint had for the last batch, if the batch has another one and may be right.
    pub(crate) overruled_epoch: Option<LeaderEpoch>,
    /// The number of bytes of the active segment that a snapshot of the producers covers. The writer of the log decides
    /// by it when to take the next one.
    pub(crate) snapshot_position: u32,
    pub(crate) durability: LogDurability,
}

/// The part of an opened log that is durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogDurability {
    /// All of the log is durable, together with the files that closing a log writes, so that the next close has nothing
    /// to do.
    Closed,
    /// All of the log is durable.
    All,
    /// All of the log is durable once the caller has synced the filesystem. Nobody may use the log before.
    AfterSync,
    /// The log was opened without syncs after a crash of the process. The records below this offset, the recovery
    /// point, were synced before the crash. A power failure may still lose later records and the files of new segments.
    Below(Offset),
}

impl RecoveredLog {
    /// Returns the recovery point of the opened log: the offset below which it is durable, or will be when it is used.
    pub(crate) fn recovery_point(&self) -> Offset {
        match self.durability {
            LogDurability::Closed | LogDurability::All | LogDurability::AfterSync => self.next_offset,
            LogDurability::Below(point) => point,
        }
    }
}
