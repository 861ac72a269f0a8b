//! Asks the leaders of partitions for offsets: this node directly, other brokers by ListOffsets.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::{StartOffsetLookup, StartOffsets};
use metadata::Topic;
use record::{BrokerId, Offset, PartitionIndex, Timestamp, TopicId};
use replica_runtime::error_codes::read_failure;
use replica_runtime::partition::until_downloaded;
use replica_runtime::partition::{Partition, ReadUpperBound};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use wire::ErrorCode;
use wire::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic};

use crate::background::Background;
use crate::groups::GroupCoordinators;

/// The timestamp by which ListOffsets asks for the high watermark.
const LATEST: Timestamp = Timestamp(-1);
/// The timestamp by which ListOffsets asks for the log start offset.
const EARLIEST: Timestamp = Timestamp(-2);
/// The replica id of consumers, who see records up to the high watermark.
const CONSUMER: i32 = -1;

/// A topic id and a partition number.
type PartitionId = (TopicId, i32);

/// The result for each partition; `None` if it has no record from the requested time on.
type Listed = BTreeMap<PartitionId, Result<Option<Offset>, ErrorCode>>;

/// The timestamps to look up at one leader: for each topic, by partition number.
type Wanted = BTreeMap<TopicId, (Arc<Topic>, Vec<(i32, Timestamp)>)>;

/// The way to the leaders of all partitions.
#[derive(Clone)]
pub struct LeaderOffsets {
    pub groups: Arc<GroupCoordinators>,
    pub background: Arc<Background>,
}

impl LeaderOffsets {
    /// Returns the high watermark of each partition, or an error if its leader gave none within `time_limit`.
    pub async fn latest(
        &self,
        partitions: Vec<PartitionId>,
        time_limit: Duration,
    ) -> BTreeMap<PartitionId, Result<Offset, ErrorCode>> {
        self.bounds(partitions, LATEST, time_limit).await
    }

    /// Returns the log start offset of each partition, or an error if its leader gave none within `time_limit`.
    pub async fn earliest(
        &self,
        partitions: Vec<PartitionId>,
        time_limit: Duration,
    ) -> BTreeMap<PartitionId, Result<Offset, ErrorCode>> {
        self.bounds(partitions, EARLIEST, time_limit).await
    }

    async fn bounds(
        &self,
        partitions: Vec<PartitionId>,
        bound: Timestamp,
        time_limit: Duration,
    ) -> BTreeMap<PartitionId, Result<Offset, ErrorCode>> {
        let listed = self.list(partitions.into_iter().map(|id| (id, bound)).collect(), time_limit).await;
        let known = |offset: Option<Offset>| offset.ok_or(ErrorCode::OFFSET_NOT_AVAILABLE);
        listed.into_iter().map(|(id, result)| (id, result.and_then(known))).collect()
    }

    /// Returns the offsets at which partitions ended when a share group subscribed to them, and one of the errors of
    /// the partitions that are missing in the result.
    pub async fn starts(
        &self,
        lookups: &[StartOffsetLookup],
        time_limit: Duration,
    ) -> (StartOffsets, Option<ErrorCode>) {
        let ends = self.latest(lookups.iter().map(|lookup| lookup.partition).collect(), time_limit).await;
        let now = self.groups.context().clock.monotonic();
        // Members may have reported that they are ready, and producers may have written since.
        let late = lookups.iter().filter(|lookup| now >= lookup.unconfirmed_until && ends[&lookup.partition].is_ok());
        // After the ends, so that no record can arrive unseen between the two lookups.
        let by_time =
            self.list(late.map(|lookup| (lookup.partition, lookup.subscribed_at)).collect(), time_limit).await;
        let (mut starts, mut error) = (StartOffsets::new(), None);
        for (id, end) in ends {
            let earlier = by_time.get(&id).copied().unwrap_or(Ok(None));
            match end.and_then(|end| Ok(earlier?.map_or(end, |earlier| earlier.min(end)))) {
                Ok(start) => drop(starts.insert(id, Some(start))),
                // No later try would succeed. The leader then chooses at the first fetch, as it always does in Kafka.
                Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                    tracing::warn!(
                        topic_id = %id.0,
                        partition = id.1,
                        "this broker's user may not describe a topic, so a new share group starts at its first fetch"
                    );
                    starts.insert(id, None);
                }
                Err(code) => error = Some(code),
            }
        }
        (starts, error)
    }

    /// Looks up a timestamp in each partition. All leaders are asked at the same time.
    async fn list(&self, partitions: Vec<(PartitionId, Timestamp)>, time_limit: Duration) -> Listed {
        let image = Arc::clone(self.groups.context().published.load().image());
        let (mut listed, mut by_leader) = (Listed::new(), BTreeMap::<BrokerId, Wanted>::new());
        for ((id, index), timestamp) in partitions {
            let topic = image.topic_by_id(id);
            let error = match topic.and_then(|topic| Some((topic, topic.partition(PartitionIndex(index))?.leader))) {
                Some((topic, Some(leader))) => {
                    let wanted = by_leader.entry(leader).or_default();
                    wanted.entry(id).or_insert_with(|| (Arc::clone(topic), Vec::new())).1.push((index, timestamp));
                    ErrorCode::REQUEST_TIMED_OUT
                }
                Some((_, None)) => ErrorCode::LEADER_NOT_AVAILABLE,
                None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            };
            listed.insert((id, index), Err(error));
        }
        let deadline = Instant::now() + time_limit;
        let ask = |(leader, wanted)| {
            let this = self.clone();
            self.background.runtime().spawn(async move { timeout_at(deadline, this.ask(leader, wanted)).await })
        };
        for answer in by_leader.into_iter().map(ask).collect::<Vec<_>>() {
            // The task's own deadline never comes while its thread waits for a shard whose disk hangs.
            let Ok(Ok(Ok(answer))) = timeout_at(deadline, answer).await else { continue };
            for (id, result) in answer {
                listed.entry(id).and_modify(|known| *known = result);
            }
        }
        listed
    }

    async fn ask(&self, leader: BrokerId, wanted: Wanted) -> Listed {
        if leader == self.groups.broker() {
            return self.ask_this_node(wanted).await;
        }
        let request = ListOffsetsRequest {
            replica_id: CONSUMER,
            topics: wanted.values().map(|(topic, partitions)| requested(topic, partitions)).collect(),
            ..Default::default()
        };
        let frame = self.background.connections().call(leader, &request).await;
        frame.and_then(|frame| Some(listed_in(&frame.read().ok()?, &wanted))).unwrap_or_default()
    }

    async fn ask_this_node(&self, wanted: Wanted) -> Listed {
        let (view, mut listed) = (self.groups.context().published.load_full(), Listed::new());
        for (id, (_, partitions)) in wanted {
            for (index, timestamp) in partitions {
                let topic = view.topic_by_id(id).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
                let led = topic.and_then(|topic| topic.partition(PartitionIndex(index)).map_err(|error| error.code));
                let result = match led {
                    Ok(partition) => self.look_up(partition, timestamp).await,
                    Err(code) => Err(code),
                };
                listed.insert((id, index), result);
            }
        }
        listed
    }

    async fn look_up(&self, partition: &Arc<Partition>, timestamp: Timestamp) -> Result<Option<Offset>, ErrorCode> {
        let end = partition.latest_offset(ReadUpperBound::HighWatermark)?;
        match timestamp {
            LATEST => return Ok(Some(end)),
            EARLIEST => return Ok(Some(partition.log_start_offset())),
            _ => {}
        }
        // On a pool, because the lookup reads files.
        let attempt = || {
            let (partition, (sender, found)) = (Arc::clone(partition), oneshot::channel());
            let task = Box::new(move || drop(sender.send(partition.offset_for_timestamp(timestamp, end))));
            if let Some(pool) = self.groups.context().pool.upgrade() {
                // A pool that is too busy drops the sender.
                drop(pool.try_run(task));
            } else {
                drop(task);
            }
            found
        };
        let found = until_downloaded(attempt).await.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?;
        found.map(|found| found.map(|(offset, _)| offset)).map_err(|error| read_failure(&error))
    }
}

fn requested<'t>(topic: &'t Topic, partitions: &[(i32, Timestamp)]) -> ListOffsetsTopic<'t> {
    let partitions = partitions.iter().map(|&(partition_index, timestamp)| ListOffsetsPartition {
        partition_index,
        current_leader_epoch: topic.partition(PartitionIndex(partition_index)).map_or(-1, |of| of.leader_epoch.0),
        timestamp: timestamp.0,
    });
    ListOffsetsTopic { name: &topic.name, partitions: partitions.collect() }
}

fn listed_in(response: &ListOffsetsResponse<'_>, wanted: &Wanted) -> Listed {
    let ids: BTreeMap<&str, TopicId> = wanted.values().map(|(topic, _)| (&*topic.name, topic.id)).collect();
    let mut listed = Listed::new();
    for topic in &response.topics {
        let Some(id) = ids.get(topic.name) else { continue };
        for partition in &topic.partitions {
            let result = match partition.error_code {
                ErrorCode::NONE => Ok((partition.offset >= 0).then_some(Offset(partition.offset))),
                code => Err(code),
            };
            listed.insert((*id, partition.partition_index), result);
        }
    }
    listed
}
