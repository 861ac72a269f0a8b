//! [`DroppedJobs`]: the jobs that have run out of deliveries lately, in queues without a dead-letter topic.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// The time for which the jobs of a queue are reported after the last of them was dropped.
const REPORTED_FOR: Duration = Duration::from_secs(3600);

/// The jobs that the partitions of this node have dropped lately, by queue. Times are on the monotonic clock.
#[derive(Debug, Default)]
pub struct DroppedJobs(Mutex<BTreeMap<Arc<str>, QueueDrops>>);

/// The jobs that one queue has dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueDrops {
    /// The id of the share group.
    pub queue: Arc<str>,
    /// The number of jobs.
    pub count: i64,
    /// The time at which the last job was dropped.
    last_at: Duration,
}

impl DroppedJobs {
    /// Counts jobs of `queue`. Returns `true` if it has dropped none in the hour before.
    pub fn add(&self, queue: &Arc<str>, count: i64, now: Duration) -> bool {
        let mut queues = self.0.lock();
        if let Some(drops) = queues.get_mut(queue).filter(|drops| drops.is_recent(now)) {
            drops.count += count;
            drops.last_at = now;
            return false;
        }

        queues.retain(|_, drops| drops.is_recent(now));
        queues.insert(Arc::clone(queue), QueueDrops { queue: Arc::clone(queue), count, last_at: now });
        true
    }

    /// Returns the queues that have dropped a job in the last hour.
    pub fn recent(&self, now: Duration) -> Vec<QueueDrops> {
        self.0.lock().values().filter(|drops| drops.is_recent(now)).cloned().collect()
    }
}

impl QueueDrops {
    fn is_recent(&self, now: Duration) -> bool {
        now < self.last_at + REPORTED_FOR
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_are_reported_for_an_hour_after_the_last_one() {
        let dropped = DroppedJobs::default();
        let queue = Arc::from("workers");
        let minutes = |count: u64| Duration::from_secs(count * 60);
        assert!(dropped.add(&queue, 1, minutes(0)));
        assert!(!dropped.add(&queue, 2, minutes(10)));
        assert_eq!(dropped.recent(minutes(69))[0].count, 3);
        assert_eq!(dropped.recent(minutes(70)), []);
        assert!(dropped.add(&queue, 1, minutes(70)));
    }
}
