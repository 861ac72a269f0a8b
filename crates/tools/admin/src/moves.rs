//! [`Moves`]: the reassignments in progress, and what they mean for the health of a partition.

use std::collections::HashMap;

use client::{Admin, BrokerId, Partition, Reassignment, TopicPartition};

use crate::min_isr_warning::exempts_adding;

/// The partitions whose replicas are moving to other brokers.
#[derive(Default)]
pub struct Moves {
    moving: HashMap<TopicPartition, Reassignment>,
    /// `true` if the replicas that a move adds don't count for `min.insync.replicas`.
    exempts_adding: bool,
}

impl Moves {
    /// Asks the active controller for the moves, and waits while there is none. A refusal counts as no moves.
    pub async fn load(admin: &Admin) -> Moves {
        // Brokers of other kinds may lack this request.
        let moving = admin.list_reassignments().await.unwrap_or_default();
        let exempts_adding = !moving.is_empty() && exempts_adding(admin).await;
        Moves { moving: moving.into_iter().map(|found| (found.partition.clone(), found)).collect(), exempts_adding }
    }

    /// Returns the move of a partition of `topic`; `None` if the partition stays where it is.
    pub fn of(&self, topic: &str, partition: &Partition) -> Option<&Reassignment> {
        self.moving.get(&TopicPartition { topic: topic.to_owned(), partition: partition.index })
    }

    /// Returns the number of partitions that are moving away from `node`.
    pub fn leaving(&self, node: BrokerId) -> usize {
        self.moving.values().filter(|one| one.removing.contains(&node)).count()
    }

    /// Returns whether the replica on `node` is out of sync only because it is copied to replace another one. The
    /// partition has all the replicas in sync that it had before the move.
    pub fn is_replacement(&self, topic: &str, partition: &Partition, node: BrokerId) -> bool {
        self.of(topic, partition)
            .is_some_and(|one| one.adding.contains(&node) && one.adding.len() <= one.removing.len())
    }

    /// Returns whether a replica of the partition is out of sync, other than one that is copied to replace another.
    pub fn is_under_replicated(&self, topic: &str, partition: &Partition) -> bool {
        let mut lacking = partition.replicas.iter().filter(|node| !partition.isr.contains(node));
        lacking.any(|node| !self.is_replacement(topic, partition, *node))
    }

    /// Returns the number of replicas that must be in sync for a record with `acks=all`: the topic's
    /// `min.insync.replicas`, which is `configured`, but at most all.
    pub fn min_in_sync(&self, topic: &str, partition: &Partition, configured: usize) -> usize {
        let exempt = self.of(topic, partition).filter(|_| self.exempts_adding).map_or(0, |one| one.adding.len());
        partition.replicas.len().saturating_sub(exempt).max(1).min(configured)
    }
}
