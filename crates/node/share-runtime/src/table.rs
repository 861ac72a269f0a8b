//! The share partitions of a node, by group and partition.
//!
//! An entry stays only if the share coordinator has a state for it, so names that clients invent take no memory beyond
//! their sessions.

use std::sync::{Arc, Weak};
use std::time::Duration;

use coordinator::share_state::SharePartitionKey;
use foldhash::HashMap;
use parking_lot::Mutex;
use record::{PartitionIndex, TopicId};
use replica_runtime::partition::Partition;
use replica_runtime::view::View;
use tokio::sync::Semaphore;
use wire::{ErrorCode, KafkaError};

use crate::context::QueuesContext;
use crate::hosted::HostedSharePartition;
use crate::waiting::{FetchSignal, Fetcher, lock};

/// The largest number of share partitions whose first load is under way. A load outlasts the session that began it.
const LOADS_MAX: usize = 10_000;
/// The time between two searches for share partitions whose groups were deleted.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// A partition as the requests of share groups name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionId {
    pub topic: TopicId,
    pub index: PartitionIndex,
}

/// The share partitions that this node hosts.
pub struct SharePartitionTable {
    pub context: Arc<QueuesContext>,
    by_group: Mutex<HashMap<Arc<str>, GroupPartitions>>,
    loads: Arc<Semaphore>,
}

type GroupPartitions = HashMap<PartitionId, Arc<HostedSharePartition>>;

/// The tie between a share session and one of its share partitions, which ends when this value is dropped.
pub struct Attachment {
    table: Arc<SharePartitionTable>,
    pub hosted: Arc<HostedSharePartition>,
    pub fetcher: Arc<Fetcher>,
}

impl SharePartitionTable {
    /// Creates an empty table, and starts the task that sweeps it.
    pub fn start(context: &Arc<QueuesContext>) -> Arc<SharePartitionTable> {
        let loads = Arc::new(Semaphore::new(LOADS_MAX));
        let table = Arc::new(SharePartitionTable { context: Arc::clone(context), by_group: Mutex::default(), loads });
        context.background.runtime().spawn(sweep(Arc::downgrade(&table)));
        table
    }

    pub fn find(&self, group: &str, id: PartitionId) -> Option<Arc<HostedSharePartition>> {
        lock(&self.by_group).get(group)?.get(&id).cloned()
    }

    /// Releases the records that `member` holds in all share partitions of `group`.
    pub fn release_all(&self, group: &str, member: &str) {
        // Under the lock of the table, so that no successor takes over the member's locks meanwhile.
        let by_group = lock(&self.by_group);
        by_group.get(group).into_iter().flat_map(HashMap::values).for_each(|hosted| hosted.release_all(member));
    }

    pub fn all(&self) -> Vec<Arc<HostedSharePartition>> {
        lock(&self.by_group).values().flat_map(HashMap::values).cloned().collect()
    }

    /// Attaches the session with `signal` to the share partition of `group` in `partition`, which it creates if needed.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, after which clients try again: the leader has changed, or too many loads are under way.
    pub fn attach(
        self: &Arc<Self>,
        group: &Arc<str>,
        topic_name: &Arc<str>,
        partition: &Arc<Partition>,
        signal: &Arc<FetchSignal>,
    ) -> Result<Attachment, KafkaError> {
        let fetcher = Fetcher::new(signal);
        let hosted = self.find_or_create(group, topic_name, partition, |hosted| hosted.attach(&fetcher))?;
        Ok(Attachment { table: Arc::clone(self), hosted, fetcher })
    }

    /// Loads the share partition of `group` in `partition` without a session, unless it is loaded.
    ///
    /// # Errors
    /// Those of [`SharePartitionTable::attach`].
    pub fn load(&self, group: &Arc<str>, topic_name: &Arc<str>, partition: &Arc<Partition>) -> Result<(), KafkaError> {
        self.find_or_create(group, topic_name, partition, |hosted| !hosted.is_closed())?.check_if_idle();
        Ok(())
    }

    /// Returns the share partition of `group` in `partition`. `enter` returns `false` for one that is closed, which a
    /// new one then replaces.
    fn find_or_create(
        &self,
        group: &Arc<str>,
        topic_name: &Arc<str>,
        partition: &Arc<Partition>,
        enter: impl Fn(&Arc<HostedSharePartition>) -> bool,
    ) -> Result<Arc<HostedSharePartition>, KafkaError> {
        if partition.is_being_restored() {
            return Err(ErrorCode::REPLICA_NOT_AVAILABLE.into());
        }
        let id = PartitionId { topic: partition.topic_id(), index: partition.index() };
        let mut by_group = lock(&self.by_group);
        let known = by_group.get(group).and_then(|partitions| partitions.get(&id));
        if let Some(hosted) = known.filter(|hosted| enter(hosted)) {
            return Ok(Arc::clone(hosted));
        }
        let permit = Arc::clone(&self.loads).try_acquire_owned().map_err(|_| ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let key = SharePartitionKey { group: Arc::clone(group), topic: id.topic, partition: id.index };
        let hosted = HostedSharePartition::new(key, topic_name, partition, &self.context, permit);
        let is_successor = known.inspect(|earlier| hosted.succeed(earlier)).is_some();
        let is_entered = enter(&hosted);
        // A successor that is closed already, because its log is still moving, keeps the locks for the next one.
        if is_entered || is_successor {
            by_group.entry(Arc::clone(group)).or_default().insert(id, Arc::clone(&hosted));
        }
        if is_entered { Ok(hosted) } else { Err(ErrorCode::NOT_LEADER_OR_FOLLOWER.into()) }
    }

    /// Applies the settings of groups in `view`, and removes the share partitions that this node no longer leads. Loads
    /// those again that have locks and whose logs have moved: a member may acknowledge before anybody fetches.
    pub fn follow(&self, view: &View) {
        for hosted in self.all() {
            hosted.follow(view.image());
            self.remove_if_obsolete(&hosted);
            if hosted.is_closed()
                && !hosted.is_obsolete()
                && let Some(topic) = view.topic_by_id(hosted.key.topic)
                && let Ok(partition) = topic.partition(hosted.key.partition)
            {
                // After a failure the next fetch loads the share partition.
                let _ = self.load(&hosted.key.group, &topic.name, partition);
            }
        }
    }

    pub fn close_all(&self) {
        let by_group = std::mem::take(&mut *lock(&self.by_group));
        by_group.values().flat_map(HashMap::values).for_each(HostedSharePartition::close);
    }

    fn remove_if_obsolete(&self, hosted: &Arc<HostedSharePartition>) {
        if !hosted.is_obsolete() {
            return;
        }
        let SharePartitionKey { group, topic, partition } = &hosted.key;
        let (id, mut by_group) = (PartitionId { topic: *topic, index: *partition }, lock(&self.by_group));
        let Some(partitions) = by_group.get_mut(group) else { return };
        // A successor may have its place already.
        if partitions.get(&id).is_some_and(|known| Arc::ptr_eq(known, hosted)) {
            partitions.remove(&id);
        }
        if partitions.is_empty() {
            by_group.remove(group);
        }
    }
}

impl Drop for Attachment {
    fn drop(&mut self) {
        self.hosted.detach(&self.fetcher);
        self.table.remove_if_obsolete(&self.hosted);
    }
}

/// Has the share partitions without sessions check that their state still exists, and removes those that are closed.
async fn sweep(table: Weak<SharePartitionTable>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(table) = table.upgrade() else { return };
        for hosted in table.all() {
            table.remove_if_obsolete(&hosted);
            hosted.check_if_idle();
        }
    }
}
