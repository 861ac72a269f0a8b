//! Counts over all partitions, which each record keeps current, so that no decision walks the cluster for them.

use std::sync::Arc;

use record::BrokerId;
use rpds::RedBlackTreeMapSync;

use super::topic::Partition;

/// The numbers of the cluster's partitions in several states.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PartitionCounts {
    pub all: usize,
    pub leaderless: usize,
    /// The sum of the sizes of all ISRs.
    pub replicas_in_sync: usize,
    by_replicas: RedBlackTreeMapSync<Arc<[BrokerId]>, usize>,
}

impl PartitionCounts {
    /// Returns each list of replicas that partitions have, with the number of these partitions.
    pub fn by_replicas(&self) -> impl Iterator<Item = (&[BrokerId], usize)> {
        self.by_replicas.iter().map(|(replicas, count)| (&**replicas, *count))
    }

    pub(super) fn add(&mut self, partition: &Partition) {
        self.all += 1;
        self.leaderless += usize::from(partition.leader.is_none());
        self.replicas_in_sync += partition.isr.len();
        match self.by_replicas.get_mut(&partition.replicas) {
            Some(count) => *count += 1,
            None => self.by_replicas.insert_mut(Arc::clone(&partition.replicas), 1),
        }
    }

    pub(super) fn remove(&mut self, partition: &Partition) {
        self.all -= 1;
        self.leaderless -= usize::from(partition.leader.is_none());
        self.replicas_in_sync -= partition.isr.len();
        match self.by_replicas.get_mut(&partition.replicas).expect("the partition was counted") {
            1 => _ = self.by_replicas.remove_mut(&partition.replicas),
            count => *count -= 1,
        }
    }
}
