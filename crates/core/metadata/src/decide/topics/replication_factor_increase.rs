//! Gives the partitions of a topic more replicas when the cluster has grown.
//!
//! Each decision begins a limited number of moves and counts those that are under way. The controller repeats it until
//! nothing is left to do, so the moves never take up the whole network.

use std::sync::Arc;

use record::BrokerId;

use super::reassignment::toward;
use super::replica_placement::ReplicaPlacer;
use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::partition_change::{PartitionChangeRules, PartitionRef, TopicReplicationDefaults};
use crate::topic_growth::{SAFE_REPLICAS, growing_topics};
use crate::{Broker, Image, Record, Topic};

/// A request to give the partitions of a topic more replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaiseReplication {
    pub topic: Arc<str>,
    /// The number of replicas that each partition shall have. Partitions with more replicas keep them.
    pub factor: usize,
    /// The maximum number of partitions that get replicas at the same time.
    pub moves_max: usize,
}

/// Adds replicas to partitions that have too few, as far as there are active brokers for them. Returns the number of
/// partitions that still get replicas.
pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &RaiseReplication,
) -> ControllerDecision<usize> {
    let Some(topic) = image.topic(&intent.topic) else { return ControllerDecision { records: Vec::new(), reply: 0 } };
    raise(image, defaults, partitions_of(topic), intent.factor, intent.moves_max)
}

/// Adds replicas like [`decide`] to the topics whose replication factor nobody has chosen, to at most `moves_max` of
/// their partitions at the same time.
pub(crate) fn grow(image: &Image, defaults: &TopicReplicationDefaults, moves_max: usize) -> ControllerDecision<usize> {
    let is_active = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_active());
    // Moves that wait for a node must not use up the limit of all topics.
    let can_copy = |known: &PartitionRef<'_>| {
        known.partition.leader.is_some() && known.partition.adding_replicas().iter().all(is_active)
    };
    raise(image, defaults, growing_topics(image).flat_map(partitions_of).filter(can_copy), SAFE_REPLICAS, moves_max)
}

fn partitions_of(topic: &Topic) -> impl Iterator<Item = PartitionRef<'_>> {
    topic.partitions().map(move |(index, partition)| PartitionRef { topic, index, partition })
}

fn raise<'a>(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    all: impl Iterator<Item = PartitionRef<'a>>,
    factor: usize,
    moves_max: usize,
) -> ControllerDecision<usize> {
    let mut records = Vec::new();
    let (moving, settled): (Vec<_>, Vec<_>) = all.partition(|known| known.partition.is_reassigning());
    let can_take = |broker: &Broker| broker.is_active() && image.takes_partitions(broker);
    let takers: Vec<BrokerId> = image.brokers().filter(|broker| can_take(broker)).map(|broker| broker.id).collect();
    let is_short = |known: &PartitionRef<'_>| {
        let replicas = &known.partition.replicas;
        replicas.len() < factor && takers.iter().any(|id| !replicas.contains(id))
    };
    let short = settled.into_iter().filter(is_short);
    // Moves that are under way count against the limit, whoever has begun them.
    let short: Vec<_> = short.take(moves_max.saturating_sub(moving.len())).collect();
    if !short.is_empty() {
        let rules = PartitionChangeRules::new(image, defaults);
        let mut placement = ReplicaPlacer::new(image);
        for known in short {
            let mut target = known.partition.replicas.to_vec();
            while target.len() < factor
                && let Some(new) = placement.another(&target)
            {
                target.push(new);
            }
            records.extend(rules.change(known, toward(known.partition, &target)).map(Record::from));
        }
    }
    ControllerDecision { reply: moving.len() + records.len(), records }
}

#[cfg(test)]
mod tests;
