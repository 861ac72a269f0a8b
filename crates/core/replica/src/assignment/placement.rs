//! Decides which replicas a node opens, retires and reconfigures.

use metadata::{Image, Partition, Topic};
use record::BrokerId;

/// The action for one partition, so that a node has open replicas of exactly the partitions that it is assigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// Open the log, or create it.
    Open,
    /// Leave the replica open.
    Keep,
    /// Take the replica out of service, and remove its log.
    Retire(RetireReason),
    /// Do nothing: only other brokers have replicas.
    Elsewhere,
}

/// The reason why a node gives up a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetireReason {
    /// The topic is deleted.
    TopicDeleted,
    /// The partition has moved to other brokers.
    Moved,
}

impl Placement {
    /// Decides on a partition of the broker `own`, whose replica `is_open` or not. `partition` is `None` if the topic
    /// is deleted.
    pub fn decide(own: BrokerId, is_open: bool, partition: Option<&Partition>) -> Placement {
        let is_assigned = partition.is_some_and(|partition| partition.replicas.contains(&own));
        if !is_open {
            return if is_assigned { Placement::Open } else { Placement::Elsewhere };
        }

        match partition {
            None => Placement::Retire(RetireReason::TopicDeleted),
            // Without any replica in the metadata, this log may be all that is left of the partition.
            Some(partition) if is_assigned || partition.replicas.is_empty() => Placement::Keep,
            Some(_) => Placement::Retire(RetireReason::Moved),
        }
    }
}

/// Returns whether the open replicas of `topic`, which is in the metadata `after`, have had other configs or another
/// remote log in the metadata `before`.
pub fn needs_reconfiguring(topic: &Topic, before: &Image, after: &Image) -> bool {
    let has_other_configs = before.topic_by_id(topic.id).is_some_and(|earlier| earlier.configs != topic.configs);
    let has_other_remote_log = before.remote_logs().of_topic(topic.id) != after.remote_logs().of_topic(topic.id);
    has_other_configs || has_other_remote_log
}
