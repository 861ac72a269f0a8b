//! Measures the lag of the groups that this node coordinates, in records and in seconds. Only a scrape of the metrics
//! causes this work. [`record_counts`] is a cheaper measurement without seconds, for the history of the node.
//!
//! A measurement has four steps:
//!
//! 1. `commits` copies the committed offsets from the shards.
//! 2. The leaders return the start and the end of each partition. That happens after the first step, so no consumer has
//!    committed an offset beyond these ends.
//! 3. `leaders` finds the first unread record for each offset below an end. [`first_record`] searches a log of this
//!    node, and `fetched_records` fetches from brokers that lack Ottla's request for that.
//! 4. `partition_lag` computes the lag in each partition, and `report` adds it up by group and topic.
//!
//! The measurement shares its thread with the health checks, so the loops over all groups yield regularly.

mod commits;
mod end_history;
mod fetched_records;
pub mod first_record;
mod leaders;
mod partition_lag;
pub mod record_counts;
mod report;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use net::{BlockingPool, YieldPace};
use record::{PartitionIndex, Timestamp, TopicId};
use tokio::sync::Mutex;

use crate::Coordinators;
use crate::groups::GroupCoordinators;
use crate::leader_offsets::LeaderOffsets;
use commits::TopicCommits;
use end_history::Observation;
use first_record::Search;
use partition_lag::ObservedPartition;

pub use leaders::FirstRecordFinder;
pub use report::{LagReport, TopicLag};

/// The longest wait for the starts and ends of the partitions.
const BOUNDS_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest wait for the first unread records.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// The partitions of the topics that groups read, by topic id and partition number.
type ObservedTopics = HashMap<TopicId, Vec<ObservedPartition>>;

/// The source of the lag metrics on one node.
pub struct LagMeter {
    groups: Arc<GroupCoordinators>,
    leaders: LeaderOffsets,
    finder: FirstRecordFinder,
    series_max: usize,
    state: Mutex<MeterState>,
}

/// The results of earlier measurements that the next one uses.
#[derive(Default)]
struct MeterState {
    topics: ObservedTopics,
    /// The latest report, with the monotonic time at which it was finished.
    latest: Option<(Duration, Arc<LagReport>)>,
}

impl LagMeter {
    /// Creates a meter that reports at most `series_max` pairs of a group and a topic; with 0 it measures nothing. The
    /// logs of this node are searched on `pool`.
    pub fn new(coordinators: &Coordinators, pool: BlockingPool, series_max: usize) -> LagMeter {
        let Coordinators { groups, background, .. } = coordinators;
        LagMeter {
            groups: Arc::clone(groups),
            leaders: LeaderOffsets { groups: Arc::clone(groups), background: Arc::clone(background) },
            finder: FirstRecordFinder::new(coordinators, pool),
            series_max,
            state: Mutex::default(),
        }
    }

    /// Returns the lag of the groups that this node coordinates. Waits at most four seconds for leaders and disks; the
    /// lag that depends on a missing result is unknown. A caller that arrives during a measurement gets its report.
    pub async fn measure(&self) -> Arc<LagReport> {
        if self.series_max == 0 {
            return Arc::default();
        }
        let clock = &self.groups.context().clock;
        let arrived_at = clock.monotonic();
        let mut state = self.state.lock().await;
        if let Some((_, report)) = state.latest.as_ref().filter(|(finished_at, _)| *finished_at > arrived_at) {
            return Arc::clone(report);
        }
        let (commits, unread_shards) = commits::of_all_shards(&self.groups).await;
        let observation = self.observe_bounds(&commits, &mut state.topics).await;
        self.find_first_records(&commits, &mut state.topics).await;
        let lags = report::sums(&commits, &state.topics, observation).await;
        let report = Arc::new(LagReport::of_worst(lags, self.series_max, unread_shards));
        state.latest = Some((clock.monotonic(), Arc::clone(&report)));
        report
    }

    /// Makes `topics` hold exactly the topics of `commits`, with the present start and end of each partition.
    async fn observe_bounds(&self, commits: &[TopicCommits], topics: &mut ObservedTopics) -> Observation {
        let counts: HashMap<TopicId, usize> =
            commits.iter().map(|of| (of.topic.id, of.topic.partitions.len())).collect();
        topics.retain(|id, _| counts.contains_key(id));
        let mut ids = Vec::new();
        for (id, count) in counts {
            topics.entry(id).or_default().resize_with(count, ObservedPartition::default);
            ids.extend((0..).take(count).map(|index| (id, index)));
        }
        let clock = &self.groups.context().clock;
        let asked_at = clock.monotonic();
        let (starts, ends) =
            tokio::join!(self.leaders.earliest(ids.clone(), BOUNDS_TIMEOUT), self.leaders.latest(ids, BOUNDS_TIMEOUT));
        let observation = Observation { asked_at, answered_at: clock.monotonic(), wall: Timestamp(clock.now_ms()) };
        let mut pace = YieldPace::default();
        for (id, partitions) in topics {
            pace.after(partitions.len()).await;
            for (index, partition) in (0..).zip(partitions) {
                let (start, end) = (starts[&(*id, index)].ok(), ends[&(*id, index)].ok());
                partition.observe(start.zip(end).map(|(start, end)| start..end), observation);
            }
        }
        observation
    }

    /// Stores in `topics` the first unread record of each group in each partition, if the leader responds in time.
    async fn find_first_records(&self, commits: &[TopicCommits], topics: &mut ObservedTopics) {
        let mut searches = Vec::new();
        let mut need = |topic: TopicId, index: usize, partition: &mut ObservedPartition, committed| {
            let search = |from| Search { topic, partition: PartitionIndex(index as i32), from };
            searches.extend(partition.needs_search(committed).map(search));
        };
        let (mut partly_committed, mut pace) = (Vec::new(), YieldPace::default());
        for of in commits {
            pace.after(of.offsets.len()).await;
            let Some(partitions) = topics.get_mut(&of.topic.id) else { continue };
            for &(index, offset) in &of.offsets {
                need(of.topic.id, index, &mut partitions[index], Some(offset));
            }
            partly_committed.extend((of.offsets.len() < partitions.len()).then_some(of.topic.id));
        }
        partly_committed.sort_unstable();
        partly_committed.dedup();
        for id in partly_committed {
            let partitions = topics.get_mut(&id).into_iter().flatten();
            partitions.enumerate().for_each(|(index, partition)| need(id, index, partition, None));
        }
        for (search, record) in self.finder.find(searches, SEARCH_TIMEOUT).await {
            pace.after(1).await;
            if let Some(partitions) = topics.get_mut(&search.topic) {
                partitions[search.partition.0 as usize].found(search.from, record);
            }
        }
    }
}
