//! Remembers failed repairs, to try them again ever more seldom and to report each reason once.

use std::collections::HashMap;
use std::time::Duration;

use record::{Offset, PartitionIndex, TopicId};
use replica::RepairObstacle;
use storage::RepairError;

use crate::partition::Partition;

/// The reason why a damaged segment is still there.
#[derive(Debug, thiserror::Error)]
pub enum RepairFailure {
    #[error(transparent)]
    Waits(#[from] RepairObstacle),
    #[error(transparent)]
    Failed(#[from] RepairError),
    #[error("the replica leaves the ISR to copy the partition")]
    Copying,
}

impl RepairFailure {
    /// Returns whether the next attempt will hardly do better, so that no client should wait for it.
    fn is_lasting(&self) -> bool {
        matches!(
            self,
            RepairFailure::Waits(RepairObstacle::NoIntactReplica)
                | RepairFailure::Failed(RepairError::StorageFull | RepairError::Io(_))
        )
    }
}

/// The partition of a segment, and the segment's base offset.
pub type SegmentKey = (TopicId, PartitionIndex, Offset);

/// Returns the key of the segment at `base_offset`.
pub fn key(partition: &Partition, base_offset: Offset) -> SegmentKey {
    (partition.topic_id(), partition.index(), base_offset)
}

/// The damaged segments whose last repair has failed.
#[derive(Debug, Default)]
pub struct FailedRepairs {
    segments: HashMap<SegmentKey, FailedRepair>,
}

#[derive(Debug)]
struct FailedRepair {
    reason: String,
    is_lasting: bool,
    /// The partition epoch at the failure. With another leader or ISR, the repair may succeed at once.
    partition_epoch: i32,
    /// The number of failures in a row.
    count: u32,
    /// The time of the last failure on the monotonic clock.
    at: Duration,
}

/// The pause after the first failure.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
/// The longest pause. A repair reads the whole segment.
const LONGEST_PAUSE: Duration = Duration::from_secs(3600);

impl FailedRepairs {
    /// Notes a failure at `now` on the monotonic clock. Returns whether the reason is another one than the last time.
    pub fn note(&mut self, key: SegmentKey, error: &RepairFailure, partition_epoch: i32, now: Duration) -> bool {
        let (before, reason) = (self.segments.remove(&key), error.to_string());
        let count = before.as_ref().map_or(0, |before| before.count) + 1;
        let is_update = before.is_none_or(|before| before.reason != reason);
        self.segments
            .insert(key, FailedRepair { reason, is_lasting: error.is_lasting(), partition_epoch, count, at: now });
        is_update
    }

    /// Returns whether a segment may be repaired at `now`. No pause is longer than `interval`, in which the segment
    /// would be checked again.
    pub fn is_due(&self, key: &SegmentKey, partition_epoch: i32, now: Duration, interval: Duration) -> bool {
        self.segments.get(key).is_none_or(|failure| {
            let pause = FIRST_PAUSE.saturating_mul(1_u32.checked_shl(failure.count - 1).unwrap_or(u32::MAX));
            failure.partition_epoch != partition_epoch
                || now >= failure.at.saturating_add(pause.min(LONGEST_PAUSE).min(interval))
        })
    }

    /// Returns whether the last repair of a segment has failed for a reason that hardly passes by itself.
    pub fn is_lasting(&self, key: &SegmentKey) -> bool {
        self.segments.get(key).is_some_and(|failure| failure.is_lasting)
    }

    /// Forgets the failures of a segment, because it was repaired.
    pub fn forget(&mut self, key: &SegmentKey) {
        self.segments.remove(key);
    }

    /// Forgets the segments for which `is_damaged` is `false`: they have left their logs.
    pub fn keep_only(&mut self, is_damaged: impl Fn(&SegmentKey) -> bool) {
        self.segments.retain(|key, _| is_damaged(key));
    }
}

#[cfg(test)]
mod tests {
    use replica::RepairObstacle::NoIntactReplica;

    use super::*;

    #[test]
    fn a_repair_is_tried_ever_more_seldom_and_each_reason_reported_once() {
        let (mut failures, key) = (FailedRepairs::default(), (TopicId::default(), PartitionIndex(0), Offset(7)));
        let (mut now, week) = (Duration::ZERO, Duration::from_secs(7 * 24 * 3600));
        let mut pauses = Vec::new();
        for attempt in 0..12 {
            let reason = if attempt < 6 { RepairFailure::Copying } else { NoIntactReplica.into() };
            assert_eq!(failures.note(key, &reason, 0, now), attempt == 0 || attempt == 6);
            assert_eq!(failures.is_lasting(&key), attempt >= 6);
            let failed = now;
            while !failures.is_due(&key, 0, now, week) {
                now += Duration::from_secs(10);
            }
            pauses.push((now - failed).as_secs());
        }
        assert_eq!(pauses, [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600, 3600]);
        failures.note(key, &RepairFailure::Copying, 0, now);
        assert!(failures.is_due(&key, 1, now, week));
        assert!(failures.is_due(&key, 0, now + Duration::from_secs(1), Duration::from_secs(1)));
        failures.keep_only(|_| false);
        assert!(failures.is_due(&key, 0, now, week));
    }
}
