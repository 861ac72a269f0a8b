//! Moves of replicas to other brokers: how much is copied, how fast, and how long the rest takes.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::time::Duration;

use client::{Admin, BrokerId, Reassignment, Replica, RequestError, TopicPartition};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::formatting::{duration, plural, size};

/// The time between two checks of the progress.
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time after which a check continues without the sizes from a broker.
pub const SIZES_WITHIN: Duration = Duration::from_secs(3);
/// The time over which the rate of copying is measured.
const RATE_OVER: Duration = Duration::from_secs(10);

/// The bytes that a new replica has, and those that it will have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaCopyProgress {
    /// The bytes that are copied.
    pub done: u64,
    /// The bytes of the complete replica.
    pub all: u64,
}

/// The new replicas that are copied, by partition and broker.
pub type CopyProgressByReplica = HashMap<(TopicPartition, BrokerId), ReplicaCopyProgress>;

/// The moves that were in progress at the first check or later.
#[derive(Debug, Default)]
pub struct ReassignmentProgress {
    /// The partitions that were moving at the last check.
    pub moving: HashSet<TopicPartition>,
    copies: CopyProgressByReplica,
    /// The latest checks: their times, and the number of bytes that were copied then.
    samples: VecDeque<(Duration, u64)>,
    /// The number of moves that have not begun yet, and their bytes.
    pub planned: (usize, u64),
}

impl ReassignmentProgress {
    /// Asks the cluster for all moves twice within a second, so that their rate is known. Returns `None` if there are
    /// none.
    pub async fn in_progress(admin: &Admin) -> Result<Option<ReassignmentProgress>, RequestError> {
        let (mut moves, begun) = (ReassignmentProgress::default(), Instant::now());
        moves.poll(admin, begun).await?;
        if moves.moving.is_empty() {
            return Ok(None);
        }
        sleep(POLL_INTERVAL).await;
        moves.poll(admin, begun).await?;
        Ok(Some(moves))
    }

    /// Asks the cluster for its moves and their sizes. `begun` is the time of the first check.
    pub async fn poll(&mut self, admin: &Admin, begun: Instant) -> Result<(), RequestError> {
        let moving = admin.list_reassignments().await?;
        let partitions: Vec<TopicPartition> = moving.iter().map(|found| found.partition.clone()).collect();
        let mut brokers: Vec<BrokerId> = moving.iter().flat_map(|found| found.replicas.iter().copied()).collect();
        brokers.sort_unstable();
        brokers.dedup();
        let replicas = admin.describe_replicas_within(&brokers, Some(&partitions), SIZES_WITHIN).await;
        self.note(begun.elapsed(), partitions.into_iter().collect(), copies(&moving, &replicas));
        Ok(())
    }

    /// Stores what a check has found. New replicas that are no longer listed are complete.
    fn note(&mut self, now: Duration, moving: HashSet<TopicPartition>, found: CopyProgressByReplica) {
        for (replica, copied) in &mut self.copies {
            if !found.contains_key(replica) {
                copied.done = copied.all;
            }
        }
        // Complete replicas stay in the map, so that the progress never goes back when one ends.
        self.copies.extend(found);
        self.moving = moving;
        self.samples.push_back((now, self.total().done));
        while self.samples.len() > 2 && now - self.samples[1].0 >= RATE_OVER {
            self.samples.pop_front();
        }
    }

    /// Returns the sum over all moves, including those that have ended or not begun.
    pub fn total(&self) -> ReplicaCopyProgress {
        let add = |sum: ReplicaCopyProgress, copied: &ReplicaCopyProgress| ReplicaCopyProgress {
            done: sum.done + copied.done,
            all: sum.all + copied.all,
        };
        self.copies.values().fold(ReplicaCopyProgress { done: 0, all: self.planned.1 }, add)
    }

    /// Returns the number of bytes that are copied each second; `None` before the second check.
    fn bytes_per_second(&self) -> Option<u64> {
        let ((from, before), (to, now)) = (self.samples.front()?, self.samples.back()?);
        let time = *to - *from;
        (!time.is_zero()).then(|| (now.saturating_sub(*before) as f64 / time.as_secs_f64()) as u64)
    }

    /// Returns the time until everything is copied at the present rate; `None` if nothing is being copied.
    fn time_left(&self) -> Option<Duration> {
        let ReplicaCopyProgress { done, all } = self.total();
        let rate = self.bytes_per_second().filter(|rate| *rate > 0)?;
        Some(Duration::from_secs((all - done).div_ceil(rate)))
    }

    /// Describes the progress for people.
    pub fn text(&self) -> String {
        let ReplicaCopyProgress { done, all } = self.total();
        let rate = self.bytes_per_second().map(|rate| format!(", {} per second", size(rate))).unwrap_or_default();
        let left = self.time_left().map(|left| format!(", about {} left", duration(left))).unwrap_or_default();
        let moving = plural(self.moving.len() as u64, "moving partition");
        let planned = if self.planned.0 > 0 { format!(" and {} to come", self.planned.0) } else { String::new() };
        format!("{moving}{planned}: {} of {} copied{rate}{left}", size(done), size(all))
    }

    /// Describes the progress for scripts.
    pub fn json(&self) -> Value {
        let ReplicaCopyProgress { done, all } = self.total();
        json!({
            "partitions": self.moving.len(),
            "copied": done,
            "size": all,
            "bytes_per_second": self.bytes_per_second(),
            "seconds_left": self.time_left().map(|left| left.as_secs()),
        })
    }
}

/// Returns the sizes of the replicas that brokers are getting. A new replica will be as large as the largest complete
/// one.
pub fn copies(
    moving: &[Reassignment],
    replicas: &BTreeMap<(TopicPartition, BrokerId), Replica>,
) -> CopyProgressByReplica {
    let mut copies = CopyProgressByReplica::new();
    for found in moving {
        let bytes = |broker: BrokerId| replicas.get(&(found.partition.clone(), broker)).map_or(0, |one| one.size_bytes);
        let complete = found.replicas.iter().filter(|broker| !found.adding.contains(broker));
        let all = complete.map(|&broker| bytes(broker)).max().unwrap_or(0);
        copies.extend(found.adding.iter().map(|&broker| {
            let copied = ReplicaCopyProgress { done: bytes(broker).min(all), all };
            ((found.partition.clone(), broker), copied)
        }));
    }
    copies
}

#[cfg(test)]
mod tests {
    use client::PartitionIndex;

    use super::*;

    const MIB: u64 = 1 << 20;

    fn partition(index: i32) -> TopicPartition {
        TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(index) }
    }

    /// Notes a check after `seconds` at which each of `found`, a partition with its copied MiB of 100, was moving to
    /// broker 2.
    fn poll(moves: &mut ReassignmentProgress, seconds: u64, found: &[(i32, u64)]) {
        let moving = found.iter().map(|(index, _)| partition(*index)).collect();
        let copied = |done: u64| ReplicaCopyProgress { done: done * MIB, all: 100 * MIB };
        let found = found.iter().map(|(index, done)| ((partition(*index), BrokerId(2)), copied(*done))).collect();
        moves.note(Duration::from_secs(seconds), moving, found);
    }

    #[test]
    fn the_rest_is_expected_to_take_as_long_as_the_last_seconds_say() {
        let mut moves = ReassignmentProgress::default();
        poll(&mut moves, 0, &[(0, 10), (1, 0)]);
        assert_eq!(moves.text(), "2 moving partitions: 10.0 MiB of 200.0 MiB copied");
        poll(&mut moves, 2, &[(0, 60), (1, 10)]);
        let text = "2 moving partitions: 70.0 MiB of 200.0 MiB copied, 30.0 MiB per second, about 5 s left";
        assert_eq!(moves.text(), text);
        // A partition that no longer moves is complete.
        poll(&mut moves, 4, &[(1, 20)]);
        assert_eq!((moves.total().done, moves.moving.len()), (120 * MIB, 1));
        // Nothing was copied in the last ten seconds.
        poll(&mut moves, 20, &[(1, 20)]);
        poll(&mut moves, 31, &[(1, 20)]);
        assert_eq!((moves.bytes_per_second(), moves.time_left()), (Some(0), None));
    }
}
