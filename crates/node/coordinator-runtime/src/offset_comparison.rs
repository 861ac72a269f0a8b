//! The task that compares committed offsets with the logs of their partitions, which may have lost records (ADR 48).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use coordinator::EpochQuery;
use metadata::Image;
use record::{BrokerId, Offset, Uuid};
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::background::Background;
use crate::groups::GroupCoordinators;

/// The longest wait for a leader, which delays the answers of the others.
const TIME_LIMIT: Duration = Duration::from_secs(1);
/// The first pause after a round without answers. It doubles up to [`PAUSE_MAX`].
const PAUSE: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(5);

type EpochEnds = BTreeMap<EpochQuery, Offset>;

/// The comparison of the offsets in all shards of this node.
#[derive(Clone)]
pub struct OffsetComparison {
    groups: Arc<GroupCoordinators>,
    background: Arc<Background>,
}

impl OffsetComparison {
    /// Starts the task, which runs after each [`GroupCoordinators::compare_offsets_soon`]. It ends with the thread of
    /// `background`.
    pub fn start(groups: &Arc<GroupCoordinators>, background: &Arc<Background>) {
        let comparison = OffsetComparison { groups: Arc::clone(groups), background: Arc::clone(background) };
        background.runtime().spawn(comparison.run());
    }

    async fn run(self) {
        let mut pause = PAUSE;
        loop {
            let Some(queries) = self.queries() else {
                self.groups.comparison_requested().await;
                pause = PAUSE;
                continue;
            };
            let ends = self.ask_all(queries).await;
            if ends.is_empty() {
                let _ = timeout(pause, self.groups.comparison_requested()).await;
                pause = PAUSE_MAX.min(pause * 2);
                continue;
            }
            for shard in self.groups.shards().iter().filter(|shard| !shard.is_stalled()) {
                // A shard that is out of service has its queries again after the next load.
                shard.contain_panic(|shard| {
                    drop(shard.run(Uuid::ZERO, |state, step| state.compare_offsets(step, &ends)))
                });
            }
            tokio::task::yield_now().await;
        }
    }

    /// Returns the queries of all shards; `None` if nothing is left to do.
    fn queries(&self) -> Option<BTreeSet<EpochQuery>> {
        let context = self.groups.context();
        let (view, now) = (context.published.load_full(), context.clock.monotonic());
        let (mut queries, mut has_skipped) = (BTreeSet::new(), false);
        for shard in self.groups.shards() {
            if shard.is_stalled() {
                has_skipped = true;
            } else {
                shard.if_active(|state| queries.extend(state.epoch_queries(view.image(), now)));
            }
        }
        (has_skipped || !queries.is_empty()).then_some(queries)
    }

    /// Returns the answers that arrive in time. All leaders are asked at once.
    async fn ask_all(&self, queries: BTreeSet<EpochQuery>) -> EpochEnds {
        let image = Arc::clone(self.groups.context().published.load().image());
        let mut by_leader = BTreeMap::<BrokerId, Vec<EpochQuery>>::new();
        for query in queries {
            let partition = image.topic_by_id(query.topic).and_then(|topic| topic.partition(query.index));
            if let Some(leader) = partition.and_then(|partition| partition.leader) {
                by_leader.entry(leader).or_default().push(query);
            }
        }
        let mut ends = self.ask_this_node(&by_leader.remove(&self.groups.broker()).unwrap_or_default());
        let mut tasks = JoinSet::new();
        for (leader, queries) in by_leader {
            let (this, image) = (self.clone(), Arc::clone(&image));
            tasks.spawn(async move { timeout(TIME_LIMIT, this.ask_other(leader, &image, queries)).await.ok()? });
        }
        while let Some(answered) = tasks.join_next().await {
            ends.extend(answered.ok().flatten().unwrap_or_default());
        }
        ends
    }

    fn ask_this_node(&self, queries: &[EpochQuery]) -> EpochEnds {
        let view = self.groups.context().published.load();
        let answer = |query: &EpochQuery| {
            let partition = view.topic_by_id(query.topic)?.open_partition(query.index)?;
            partition.check_leader(query.leader_epoch).ok()?;
            Some((*query, partition.end_of_epoch(query.epoch).ok()??.end))
        };
        queries.iter().filter_map(answer).collect()
    }

    async fn ask_other(&self, leader: BrokerId, image: &Image, queries: Vec<EpochQuery>) -> Option<EpochEnds> {
        // A response doesn't repeat the epochs, so a partition's other queries wait for the next round.
        let mut asked = BTreeMap::<&str, BTreeMap<i32, EpochQuery>>::new();
        for query in queries {
            asked.entry(&image.topic_by_id(query.topic)?.name).or_default().insert(query.index.0, query);
        }
        let partition = |query: &EpochQuery| OffsetForLeaderPartition {
            partition: query.index.0,
            current_leader_epoch: query.leader_epoch.0,
            leader_epoch: query.epoch.0,
        };
        let topics = asked.iter().map(|(topic, queries)| OffsetForLeaderTopic {
            topic,
            partitions: queries.values().map(partition).collect(),
        });
        let request = OffsetForLeaderEpochRequest { replica_id: -1, topics: topics.collect() };
        let frame = self.background.connections().call(leader, &request).await?;
        let mut ends = EpochEnds::new();
        for topic in &frame.read::<OffsetForLeaderEpochResponse<'_>>().ok()?.topics {
            let Some(queries) = asked.get(topic.topic) else { continue };
            for end in topic.partitions.iter().filter(|end| end.error_code.is_none()) {
                // A broker of Apache Kafka has no end for a log without epochs, which shows no loss.
                let offset = Offset(if end.end_offset < 0 { i64::MAX } else { end.end_offset });
                ends.extend(queries.get(&end.partition).map(|query| (*query, offset)));
            }
        }
        Some(ends)
    }
}
