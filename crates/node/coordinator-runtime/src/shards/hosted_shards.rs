//! The shards of an internal topic, such as `__consumer_offsets`, that this node leads.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use coordinator::{CoordinatorStateMachine, Shard, shard_of};
use parking_lot::Mutex;
use record::{PartitionIndex, Uuid};
use replica_runtime::partition::{LeadershipTenure, Partition};
use replica_runtime::view::HostedTopic;
use wire::ErrorCode;

use super::shard::{HostedShard, ShardContext};

/// The shards of one internal topic on this node: the partitions that it leads, with the state in them.
pub struct HostedShards<S: CoordinatorStateMachine = Shard> {
    context: Arc<ShardContext<S>>,
    /// The shards of the present topic; `None` while the topic does not exist.
    hosted: ArcSwapOption<InternalTopicShards<S>>,
    /// `true` once the node is stopping: from then on no shard is opened. Locked while shards are opened and unloaded.
    is_stopped: Mutex<bool>,
}

/// The shards of a topic, one for each partition. They are replaced when the topic is created again, with another id.
struct InternalTopicShards<S: CoordinatorStateMachine> {
    topic: Uuid,
    /// The shards by partition; `None` where this node is not the leader or the log is not open. The length is the
    /// number of partitions when the topic was first seen. Partitions that are added later are used after the next
    /// start, as in Apache Kafka: until then each group or transactional id keeps its partition.
    shards: Vec<Option<ShardWithLeaderTenure<S>>>,
}

/// A shard, with the tenure in which this node leads its partition.
struct ShardWithLeaderTenure<S: CoordinatorStateMachine> {
    shard: Arc<HostedShard<S>>,
    tenure: LeadershipTenure,
}

impl<S: CoordinatorStateMachine> ShardWithLeaderTenure<S> {
    /// Returns this shard if it can continue with the state in memory; `None` if it must be loaded again, because the
    /// log was replaced, or another broker may have changed it meanwhile.
    fn continued(&self, partition: &Arc<Partition>) -> Option<ShardWithLeaderTenure<S>> {
        let is_same = partition.tenure() == self.tenure && Arc::ptr_eq(self.shard.partition(), partition);
        is_same.then(|| ShardWithLeaderTenure { shard: Arc::clone(&self.shard), tenure: self.tenure })
    }
}

impl<S: CoordinatorStateMachine> InternalTopicShards<S> {
    fn partition_of(&self, key: &str) -> PartitionIndex {
        PartitionIndex(shard_of(key, i32::try_from(self.shards.len()).unwrap_or(i32::MAX)))
    }

    fn get(&self, partition: PartitionIndex) -> Option<&Arc<HostedShard<S>>> {
        self.shards.get(usize::try_from(partition.0).ok()?)?.as_ref().map(|led| &led.shard)
    }

    fn all(&self) -> impl Iterator<Item = &Arc<HostedShard<S>>> {
        self.shards.iter().flatten().map(|led| &led.shard)
    }
}

impl<S: CoordinatorStateMachine> HostedShards<S> {
    /// Creates the shards of a topic that this node hasn't seen yet.
    pub fn new(context: Arc<ShardContext<S>>) -> HostedShards<S> {
        HostedShards { context, hosted: ArcSwapOption::empty(), is_stopped: Mutex::default() }
    }

    /// Returns the parts of the node that the shards share.
    pub fn context(&self) -> &Arc<ShardContext<S>> {
        &self.context
    }

    /// Returns the shard of a group or transactional id: the partition that the hash of the name selects.
    ///
    /// # Errors
    /// NOT_COORDINATOR when this node does not have the shard, or another node may have taken it over.
    pub fn shard_of(&self, key: &str) -> Result<Arc<HostedShard<S>>, ErrorCode> {
        let hosted = self.hosted.load();
        let shard = hosted.as_ref().and_then(|hosted| hosted.get(hosted.partition_of(key)));
        shard.filter(|shard| !shard.partition().may_be_replaced()).cloned().ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Returns the shard of a partition, if this node has it.
    pub fn shard(&self, partition: PartitionIndex) -> Option<Arc<HostedShard<S>>> {
        self.hosted.load().as_ref()?.get(partition).cloned()
    }

    /// Returns the partition that stores a group or transactional id, whichever broker leads it; `None` while the topic
    /// doesn't exist.
    pub fn partition_of(&self, key: &str) -> Option<PartitionIndex> {
        self.hosted.load().as_ref().map(|hosted| hosted.partition_of(key))
    }

    /// Returns all shards of this node.
    pub fn all(&self) -> Vec<Arc<HostedShard<S>>> {
        self.hosted.load().as_ref().map_or_else(Vec::new, |hosted| hosted.all().cloned().collect())
    }

    /// Unloads the shards whose partition this node no longer leads, and loads those that it has begun to lead. `topic`
    /// is the present topic; `None` if it doesn't exist.
    pub fn host(&self, topic: Option<&HostedTopic>) {
        // Held to the end, so that no shard is opened after `unload` has taken them all.
        let is_stopped = self.is_stopped.lock();
        if *is_stopped {
            return;
        }
        // `partition_of` divides by the number of partitions.
        let topic = topic.filter(|topic| !topic.partitions.is_empty());
        let before = self.hosted.load_full();
        let same = before.as_ref().filter(|hosted| topic.is_some_and(|topic| topic.id == hosted.topic));
        // The number of partitions stays as first seen: with another one, a key would hash to a shard that lacks its
        // records.
        let count = same.map_or(topic.map_or(0, |topic| topic.partitions.len()), |hosted| hosted.shards.len());
        let led =
            (0..).map(PartitionIndex).take(count).map(|index| topic.and_then(|topic| topic.partition(index).ok()));
        let led: Vec<Option<&Arc<Partition>>> = led.collect();
        let kept = |(index, partition): (usize, &Option<&Arc<Partition>>)| {
            same?.shards[index].as_ref()?.continued((*partition)?)
        };
        let kept: Vec<Option<ShardWithLeaderTenure<S>>> = led.iter().enumerate().map(kept).collect();
        // Unloaded before another shard loads the same log, so that the load misses no record.
        let is_kept = |shard: &&Arc<HostedShard<S>>| kept.iter().flatten().any(|kept| Arc::ptr_eq(&kept.shard, shard));
        before.iter().flat_map(|hosted| hosted.all()).filter(|shard| !is_kept(shard)).for_each(|shard| shard.unload());
        let open = |partition: &Arc<Partition>| ShardWithLeaderTenure {
            tenure: partition.tenure(),
            shard: HostedShard::open(Arc::clone(partition), Arc::clone(&self.context)),
        };
        let shards = kept.into_iter().zip(led).map(|(kept, partition)| kept.or_else(|| partition.map(open))).collect();
        self.hosted.store(topic.map(|topic| Arc::new(InternalTopicShards { topic: topic.id, shards })));
    }

    /// Takes all shards out of service permanently, because the node is stopping.
    pub fn unload(&self) {
        let mut is_stopped = self.is_stopped.lock();
        *is_stopped = true;
        // Unpublished first, so that new requests find no shard.
        let hosted = self.hosted.swap(None);
        hosted.iter().flat_map(|hosted| hosted.all()).for_each(|shard| shard.unload());
    }
}
