//! Counts the records that groups have not committed, for the history of the node.
//!
//! The count runs whether or not anybody looks, so it reads no log and keeps nothing. It is the number that `ottla
//! group lag` shows: transaction markers count, and so do records that retention has deleted.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::Topic;
use metrics::history::group_lags::{LagMeasurement, MeasuredLag};
use metrics::history::standstills::{Standstill, Standstills};
use net::YieldPace;
use record::{Offset, PartitionIndex, TopicId};
use replica_runtime::partition::ReadUpperBound;
use replica_runtime::view::View;

use super::commits::{self, TopicCommits};
use crate::Coordinators;
use crate::leader_offsets::LeaderOffsets;

/// The longest wait for other brokers.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);

/// The source of the lag in the history of one node.
pub struct LagCounter {
    leaders: LeaderOffsets,
    may_describe: MayDescribe,
}

/// A function that returns whether other brokers let this node describe a topic, by the ACLs of a view.
pub type MayDescribe = Box<dyn Fn(&View, &str) -> bool + Send + Sync>;

/// The result of one count.
pub struct CountedLag {
    /// The lag of each group in each topic.
    pub measurement: LagMeasurement,
    /// The committed offsets with lag.
    pub standstills: Standstills,
    /// The number of committed offsets and partitions that the count has visited, which is a measure of its cost.
    pub visited: usize,
}

/// The log start offsets and high watermarks of one topic, by partition. `None` stands for an unknown offset.
struct TopicBounds {
    topic: Arc<Topic>,
    /// `true` if a group lacks an offset in some partition. Otherwise other brokers are not asked for the starts.
    needs_starts: bool,
    starts: Vec<Option<Offset>>,
    ends: Vec<Option<Offset>>,
}

impl LagCounter {
    /// Creates a counter for the groups of `coordinators`. It asks other brokers only about the topics for which
    /// `may_describe` holds, because they would count and log a denial each time.
    pub fn new(coordinators: &Coordinators, may_describe: MayDescribe) -> LagCounter {
        let Coordinators { groups, background, .. } = coordinators;
        let leaders = LeaderOffsets { groups: Arc::clone(groups), background: Arc::clone(background) };
        LagCounter { leaders, may_describe }
    }

    /// Returns the lag of the groups that this node coordinates. Waits at most two seconds for other brokers; the lag
    /// that depends on a missing response is unknown.
    pub async fn count(&self, earlier: &Standstills) -> CountedLag {
        let (commits, unread_shards) = commits::of_all_shards(&self.leaders.groups).await;
        let topics = self.bounds(&commits).await;
        // Added up once for each topic, because many groups may each have committed in few of its partitions.
        let totals: HashMap<TopicId, _> = topics.iter().map(|(id, bounds)| (*id, bounds.all_records())).collect();
        let mut visited = topics.values().map(|bounds| bounds.ends.len()).sum();
        let (mut lags, mut pace) = (Vec::with_capacity(commits.len()), YieldPace::default());
        let (mut standstills, now) = (Standstills::default(), self.leaders.groups.context().clock.monotonic());
        for TopicCommits { group, topic, offsets } in commits {
            let records = topics[&topic.id].lag(&offsets, totals[&topic.id]);
            standstills.add(
                (Arc::clone(&group), Arc::clone(&topic.name)),
                topics[&topic.id].behind(&offsets, now),
                earlier,
            );
            lags.push(MeasuredLag { group, topic: Arc::clone(&topic.name), records });
            visited += offsets.len();
            pace.after(offsets.len()).await;
        }
        CountedLag { measurement: LagMeasurement { lags, lacks_groups: unread_shards > 0 }, standstills, visited }
    }

    async fn bounds(&self, commits: &[TopicCommits]) -> HashMap<TopicId, TopicBounds> {
        let mut topics = HashMap::new();
        for TopicCommits { topic, offsets, .. } in commits {
            let bounds = topics.entry(topic.id).or_insert_with(|| TopicBounds::unknown(topic));
            bounds.needs_starts |= offsets.len() < topic.partitions.len();
        }
        let (view, mut pace) = (self.leaders.groups.context().published.load_full(), YieldPace::default());
        let (mut other_starts, mut other_ends) = (Vec::new(), Vec::new());
        for (id, TopicBounds { topic, needs_starts, starts, ends }) in &mut topics {
            let (hosted, may_ask) = (view.topic_by_id(*id), (self.may_describe)(&view, &topic.name));
            for at in 0..topic.partitions.len() {
                let index = PartitionIndex(at as i32);
                match hosted.and_then(|hosted| hosted.open_partition(index)).filter(|open| open.is_led_here()) {
                    Some(led) => {
                        starts[at] = Some(led.log_start_offset());
                        ends[at] = led.latest_offset(ReadUpperBound::HighWatermark).ok();
                    }
                    None if may_ask => {
                        other_starts.extend(needs_starts.then_some((*id, index.0)));
                        other_ends.push((*id, index.0));
                    }
                    None => {}
                }
                pace.after(1).await;
            }
        }
        // The view keeps the logs of deleted topics open.
        drop(view);
        let (starts, ends) = tokio::join!(
            self.leaders.earliest(other_starts, LEADER_TIMEOUT),
            self.leaders.latest(other_ends, LEADER_TIMEOUT)
        );
        for ((id, index), start) in starts {
            topics.entry(id).and_modify(|bounds| bounds.starts[index as usize] = start.ok());
        }
        for ((id, index), end) in ends {
            topics.entry(id).and_modify(|bounds| bounds.ends[index as usize] = end.ok());
        }
        topics
    }
}

/// The records in all partitions of a topic whose bounds are known, and the number of the other partitions.
#[derive(Clone, Copy)]
struct AllRecords {
    known: i64,
    unknown_partitions: usize,
}

impl TopicBounds {
    /// Returns those of the committed `offsets` that are known to have lag at the time `since`.
    fn behind(&self, offsets: &[(usize, Offset)], since: Duration) -> Box<[Standstill]> {
        let standstill = |&(at, offset): &(usize, Offset)| {
            let lag = self.ends[at]?.0.saturating_sub(offset.0);
            (lag > 0).then_some(Standstill { partition: at as i32, offset: offset.0, lag, since })
        };
        offsets.iter().filter_map(standstill).collect()
    }

    fn unknown(topic: &Arc<Topic>) -> TopicBounds {
        let none = vec![None; topic.partitions.len()];
        TopicBounds { topic: Arc::clone(topic), needs_starts: false, starts: none.clone(), ends: none }
    }

    fn records(&self, partition: usize) -> Option<i64> {
        Some(self.ends[partition]?.0.saturating_sub(self.starts[partition]?.0).max(0))
    }

    fn all_records(&self) -> AllRecords {
        let known = || (0..self.ends.len()).filter_map(|partition| self.records(partition));
        AllRecords {
            known: known().fold(0, i64::saturating_add),
            unknown_partitions: self.ends.len() - known().count(),
        }
    }

    /// Returns the lag of a group with these committed offsets. In the other partitions, all records are lag.
    fn lag(&self, offsets: &[(usize, Offset)], all: AllRecords) -> Option<i64> {
        let (mut uncommitted, mut behind) = (all, 0_i64);
        for &(partition, offset) in offsets {
            match self.records(partition) {
                Some(records) => uncommitted.known = uncommitted.known.saturating_sub(records),
                None => uncommitted.unknown_partitions -= 1,
            }
            // Clients can commit any number.
            behind = behind.saturating_add(self.ends[partition]?.0.saturating_sub(offset.0.max(0)).max(0));
        }
        (uncommitted.unknown_partitions == 0).then_some(behind.saturating_add(uncommitted.known))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_known_if_the_bounds_that_it_needs_are() {
        let (name, id) = ("topic".into(), TopicId::ZERO);
        let topic = Arc::new(Topic { name, id, partitions: Vec::new(), configs: Arc::default(), origin: None });
        let lag = |starts: [Option<i64>; 2], ends: [Option<i64>; 2], offsets: &[(usize, i64)]| {
            let [starts, ends] = [starts, ends].map(|bounds| bounds.map(|offset| offset.map(Offset)).to_vec());
            let bounds = TopicBounds { starts, ends, ..TopicBounds::unknown(&topic) };
            let offsets: Vec<_> = offsets.iter().map(|(partition, offset)| (*partition, Offset(*offset))).collect();
            bounds.lag(&offsets, bounds.all_records())
        };
        let ends = [Some(100), Some(50)];
        assert_eq!(lag([None, None], ends, &[(0, 90), (1, 45)]), Some(15));
        assert_eq!(lag([Some(0), Some(20)], ends, &[(0, 90)]), Some(40), "without an offset, all records count");
        assert_eq!(lag([Some(0), None], ends, &[(0, 90)]), None);
        assert_eq!(lag([Some(0), Some(0)], [Some(100), None], &[(0, 90), (1, 45)]), None);
        assert_eq!(lag([None, None], ends, &[(0, i64::MAX), (1, i64::MIN)]), Some(50));
    }
}
