//! Keeps the leader of a former mirror from giving out offsets that groups may have passed at the source (ADR 45).
//!
//! A log may end below such offsets after a lost disk or an unclean election, also long after the failover. The leader
//! skips them with a marker. So no group has to move back, and none skips a new record.

use std::sync::atomic::Ordering;

use record::{Batch, LeaderEpoch, Offset, ReplicatedBatches, STAMP_LEN, Timestamp};
use storage::{AppendAsFollowerError, Log};

use crate::partition::{Partition, PartitionAppendError};

impl Partition {
    /// Sets the lowest offset that a producer may get. A leader whose log ends below it skips to there. Blocks.
    pub fn set_offset_floor(&self, floor: Offset) {
        if self.offset_floor.swap(floor.0, Ordering::Relaxed) != floor.0 {
            // After a failure, each append tries again and reports the error.
            let _ = self.reach_offset_floor();
        }
    }

    /// Skips the offsets up to the floor if this node leads the partition. Blocks.
    ///
    /// # Errors
    /// The log can't be written.
    pub fn reach_offset_floor(&self) -> Result<(), PartitionAppendError> {
        self.log
            .with(|log| if self.is_led_here() { self.skip_to_floor(log, self.leader_epoch()) } else { Ok(()) })??;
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
        let floor = self.offset_floor.load(Ordering::Relaxed);
        if floor == 0 || floor <= self.reader.end().offset.0 {
            return Ok(());
        }
        let (end, now) = (self.reader.end().offset, Timestamp(self.flush_queue.clock().stamp_ms()));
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
    let stamp = record::stamp(Batch::parse(&marker).expect("the batch was just built").header(), at, epoch);
    marker[..STAMP_LEN].copy_from_slice(&stamp);
    // Only an offset that no log can have is invalid.
    let batches = ReplicatedBatches::check(&marker).map_err(|_| PartitionAppendError::MirrorEnding)?;
    log.append_as_follower(&batches, now).map_err(|error| match error {
        AppendAsFollowerError::Append(error) => PartitionAppendError::Log(error),
        _ => PartitionAppendError::NotLeader,
    })
}
