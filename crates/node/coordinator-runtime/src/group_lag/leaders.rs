//! Asks the leaders of partitions to search for first records: this node directly, other brokers by a request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use net::BlockingPool;
use record::{BrokerId, Offset, Timestamp};
use replica_runtime::broker_connections::BrokerConnections;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use wire::messages::find_first_records::{
    FindFirstRecordsRequest, FindFirstRecordsResponse, FirstRecordResult, FirstRecordSearch,
};

use super::fetched_records;
use super::first_record::{self, FirstRecord, SEARCHES_MAX, Search};
use crate::Coordinators;
use crate::groups::GroupCoordinators;

/// The searches that have succeeded, with their results.
type Found = Vec<(Search, FirstRecord)>;

/// Sends each search to the leader of its partition.
#[derive(Clone)]
pub struct FirstRecordFinder {
    groups: Arc<GroupCoordinators>,
    /// Connections that carry nothing else, because a search may wait for the leader's disk.
    connections: Arc<BrokerConnections>,
    pool: BlockingPool,
}

impl FirstRecordFinder {
    /// Creates a finder that searches the logs of this node on `pool`.
    pub fn new(coordinators: &Coordinators, pool: BlockingPool) -> FirstRecordFinder {
        let Coordinators { groups, background, .. } = coordinators;
        FirstRecordFinder { groups: Arc::clone(groups), connections: Arc::new(background.new_connections()), pool }
    }

    /// Returns the searches that succeed within `time_limit`. All leaders are asked at the same time.
    pub async fn find(&self, searches: Vec<Search>, time_limit: Duration) -> Found {
        let image = Arc::clone(self.groups.context().published.load().image());
        let mut by_leader = BTreeMap::<BrokerId, Vec<Search>>::new();
        for search in searches {
            let partition = image.topic_by_id(search.topic).and_then(|topic| topic.partition(search.partition));
            if let Some(leader) = partition.and_then(|partition| partition.leader) {
                by_leader.entry(leader).or_default().push(search);
            }
        }
        let (deadline, mut tasks) = (Instant::now() + time_limit, JoinSet::new());
        for (leader, searches) in by_leader {
            let (this, image) = (self.clone(), Arc::clone(&image));
            tasks.spawn(async move {
                let mut found = Found::new();
                // The results from before the deadline count.
                let _ = timeout_at(deadline, this.ask(leader, &image, searches, &mut found)).await;
                found
            });
        }
        let mut found = Found::new();
        while let Some(of_leader) = tasks.join_next().await {
            found.extend(of_leader.unwrap_or_default());
        }
        found
    }

    async fn ask(&self, leader: BrokerId, image: &Image, searches: Vec<Search>, found: &mut Found) {
        let is_here = leader == self.groups.broker();
        if !is_here && !image.broker(leader).is_some_and(|broker| broker.is_ottla()) {
            return fetched_records::find(&self.connections, leader, image, searches, found).await;
        }
        for part in searches.chunks(SEARCHES_MAX) {
            let results = if is_here { self.ask_this_node(part).await } else { self.ask_other(leader, part).await };
            let Some(results) = results else { return };
            found.extend(part.iter().zip(results).filter_map(|(search, record)| Some((*search, record?))));
        }
    }

    async fn ask_this_node(&self, searches: &[Search]) -> Option<Vec<Option<FirstRecord>>> {
        let context = self.groups.context();
        let (view, clock, searches) = (context.published.load_full(), context.clock.clone(), searches.to_vec());
        let results = self.pool.run(move || first_record::find_all(&view, &searches, &clock)).await.ok()?;
        Some(results.into_iter().map(Result::ok).collect())
    }

    async fn ask_other(&self, leader: BrokerId, searches: &[Search]) -> Option<Vec<Option<FirstRecord>>> {
        let request = FindFirstRecordsRequest { searches: searches.iter().map(requested).collect() };
        let frame = self.connections.call_unlisted(leader, &request).await?;
        let response = frame.read::<FindFirstRecordsResponse<'_>>().ok()?;
        response.error_code.is_none().then(|| response.results.iter().map(record_in).collect())
    }
}

fn requested(search: &Search) -> FirstRecordSearch {
    FirstRecordSearch { topic_id: search.topic, partition_index: search.partition.0, offset: search.from.0 }
}

fn record_in(result: FirstRecordResult) -> Option<FirstRecord> {
    let FirstRecordResult { error_code, offset, timestamp, is_stable } = result;
    error_code.is_none().then_some(FirstRecord { offset: Offset(offset), timestamp: Timestamp(timestamp), is_stable })
}
