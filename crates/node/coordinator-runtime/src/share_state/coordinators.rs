//! The shards of `__share_group_state` that this node leads.

use std::sync::Arc;

use coordinator::share_state::{SharePartitionKey, ShareStates, StateOperation, StateOutcome};
use record::{PartitionIndex, Uuid};
use replica_runtime::internal_topics::SHARE_STATE_TOPIC;
use replica_runtime::view::View;
use wire::KafkaError;

use crate::shards::{CoordinatorStepResult, DeletedTopic, HostedShards};

/// The result of an operation on a share partition.
pub type StateResult = Result<StateOutcome, KafkaError>;

/// The result of an operation, with the records that must be committed before anybody may learn of it.
pub type UncommittedResult = CoordinatorStepResult<StateResult>;

/// The share coordinators of this node: the partitions of `__share_group_state` that it leads.
pub struct ShareCoordinators {
    pub(super) shards: HostedShards<ShareStates>,
}

impl ShareCoordinators {
    /// Carries out an operation on the calling thread, and appends its record. The result is NOT_COORDINATOR if this
    /// node doesn't have the shard of the share partition.
    pub fn run(&self, key: &SharePartitionKey, operation: &StateOperation) -> UncommittedResult {
        let ran = self.shards.shard_of(&key.to_string()).and_then(|shard| {
            // A failed append would drop the state of the whole shard.
            if !matches!(operation, StateOperation::Summary) {
                shard.check_writable()?;
            }
            // The end is read under the lock of the shard, which all appends hold.
            shard.run(Uuid::ZERO, |states, step| {
                states.run(step, key, operation, shard.partition().reader().end().offset)
            })
        });
        ran.unwrap_or_else(|code| CoordinatorStepResult { value: Err(code.into()), commit: None })
    }

    /// Returns the partition of `__share_group_state` that stores a share partition, whichever broker leads it; `None`
    /// while the topic doesn't exist.
    pub fn partition_of(&self, key: &SharePartitionKey) -> Option<PartitionIndex> {
        self.shards.partition_of(&key.to_string())
    }

    /// Returns whether this node has the shard in a partition of `__share_group_state`.
    pub fn has_shard(&self, partition: PartitionIndex) -> bool {
        self.shards.shard(partition).is_some()
    }

    /// Adapts the shards to a new view of the cluster: opens and unloads them, and removes the state of deleted topics
    /// that are not kept. The thread `hosting` calls it after it has published `next` in place of `before`.
    pub fn published(&self, before: &View, next: &View) {
        self.shards.host(next.topic(SHARE_STATE_TOPIC));
        let shards = self.shards.all();
        if shards.is_empty() {
            return;
        }
        // Only a topic that this node has seen and that is gone now counts as deleted.
        let gone = next.image().topics().deleted_since(before.image().topics()).into_iter();
        let mut deleted: Vec<DeletedTopic> = gone.map(|topic| (Arc::clone(&topic.name), topic.id)).collect();
        let no_longer_kept = before.image().deleted_topics().missing_from(next.image().deleted_topics());
        deleted.extend(no_longer_kept.map(|kept| (Arc::clone(&kept.name), kept.topic_id)));
        if !deleted.is_empty() {
            shards.iter().for_each(|shard| shard.contain_panic(|shard| shard.topics_deleted(&deleted)));
        }
    }
}
