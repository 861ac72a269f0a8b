//! Keeps the leader of a former mirror from giving out offsets that groups may have passed at the source (ADR 45).
//!
//! A log may end below such offsets after a lost disk or an unclean election, also long after the failover. The leader
//! skips them with a marker. So no group has to move back, and none skips a new record.

use record::{LeaderEpoch, Offset, ReplicatedBatches, Timestamp};
use storage::{AppendAsFollowerError, Log};

use crate::partition::restore::stamp_all;
use crate::partition::{Partition, PartitionAppendError};

impl Partition {
    /// Sets the lowest offset that a producer may get.
    pub fn set_offset_floor(&self, floor: Offset) {
        self.settings.set_offset_floor(floor);
    }

    /// Skips the offsets up to the floor if this node leads the partition. Blocks.
    ///
    /// # Errors
    /// The log can't be written.
    pub fn reach_offset_floor(&self) -> Result<(), PartitionAppendError> {
        self.log.with(
            |log| {
                if self.is_led_here() { self.skip_to_floor(log, self.leader_epoch()) } else { Ok(()) }
            },
        )??;
        self.log_has_grown();
        Ok(())
    }

    /// Appends a marker just below the floor, unless the log has got there. This node leads in `epoch`.
    #[inline]
    pub(in crate::partition) fn skip_to_floor(
        &self,
        log: &mut Log,
        epoch: LeaderEpoch,
    ) -> Result<(), PartitionAppendError> {
        let floor = self.settings.offset_floor().0;
        if floor == 0 || floor <= self.reader.end().offset.0 {
            return Ok(());
        }
        let (end, now) = (self.reader.end().offset, self.flusher.now());
        // The epoch must begin before the gap. Otherwise a replica that returns with the lost records would keep them.
        if log.latest_epoch() < epoch && end.0 < floor - 1 {
            append_marker(log, end, epoch, now)?;
        }
        append_marker(log, Offset(floor - 1), epoch, now)
    }
}

#[cold]
fn append_marker(log: &mut Log, at: Offset, epoch: LeaderEpoch, now: Timestamp) -> Result<(), PartitionAppendError> {
    let mut marker = record::placeholder_marker(at);
    stamp_all(&mut marker, epoch).expect("a placeholder fits into every log");
    // Only an offset that no log can have is invalid.
    let batches = ReplicatedBatches::check(&marker).map_err(|_| PartitionAppendError::MirrorEnding)?;
    log.append_as_follower(&batches, now).map_err(|error| match error {
        AppendAsFollowerError::Append(error) => PartitionAppendError::Log(error),
        _ => PartitionAppendError::NotLeader,
    })
}
