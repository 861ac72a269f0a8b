//! The losses of records that have shown on this node because a group had read beyond what a log still has.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::LostRecords;
use parking_lot::Mutex;
use record::{Offset, PartitionIndex, TopicId};

/// The time for which a loss is reported. The broker has done all that can be done, so no operator has to end that.
const REPORTED_FOR: Duration = Duration::from_secs(3600);

/// The losses that consumer groups and queues have shown on this node lately. Times are on the monotonic clock.
#[derive(Debug, Default)]
pub struct NoticedLosses(Mutex<BTreeMap<(TopicId, PartitionIndex), (Offset, Duration)>>);

/// A partition that has lost records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoticedLoss {
    pub topic: TopicId,
    pub index: PartitionIndex,
    /// The offset of the first lost record.
    pub from: Offset,
}

impl NoticedLosses {
    /// Remembers a loss, which replaces an earlier one of its partition.
    pub fn add(&self, lost: &LostRecords, now: Duration) {
        self.0.lock().insert((lost.topic, lost.index), (lost.offsets.start, now));
    }

    /// Returns the losses of the last hour.
    pub fn recent(&self, now: Duration) -> Vec<NoticedLoss> {
        let mut all = self.0.lock();
        all.retain(|_, (_, noticed)| now < *noticed + REPORTED_FOR);
        all.iter().map(|(&(topic, index), &(from, _))| NoticedLoss { topic, index, from }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_reported_for_an_hour_after_it_has_last_shown() {
        let (losses, minutes) = (NoticedLosses::default(), |count: u64| Duration::from_secs(count * 60));
        let (topic, index) = (TopicId::ZERO, PartitionIndex(2));
        let lost = LostRecords { group: "billing".into(), topic, index, offsets: Offset(3)..Offset(9) };
        losses.add(&lost, minutes(0));
        losses.add(&lost, minutes(10));
        assert_eq!(losses.recent(minutes(69)), [NoticedLoss { topic, index, from: Offset(3) }]);
        assert_eq!(losses.recent(minutes(70)), []);
    }
}
