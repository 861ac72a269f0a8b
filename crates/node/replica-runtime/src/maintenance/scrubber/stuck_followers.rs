//! Finds unknown damage at which followers have stopped. They refuse the batch, and can't tell their leader why.

use std::collections::HashMap;
use std::sync::Arc;

use record::{Offset, PartitionIndex, TopicId};

use crate::partition::Partition;

/// The log ends of the followers that are out of sync, each with the number of searches that have found it.
#[derive(Default)]
pub struct StuckFollowers(HashMap<(TopicId, PartitionIndex, Offset), u32>);

impl StuckFollowers {
    /// Verifies the next batches of each follower that has not got on since the last call, once. Requests a check of
    /// the logs in which they are damaged. `pace` gets the sizes of the reads, and returns whether to continue.
    pub fn suspect_damage(&mut self, partitions: &[Arc<Partition>], pace: impl Fn(u64) -> bool) {
        let before = std::mem::take(&mut self.0);
        for partition in partitions {
            for end in partition.followers().iter().filter(|one| !one.is_in_sync).filter_map(|one| one.end) {
                let key = (partition.topic_id(), partition.index(), end);
                let searches = before.get(&key).map_or(1, |count| count.saturating_add(1));
                if self.0.insert(key, searches).is_none() && searches == 2 && !pace(partition.verify_from(end)) {
                    return;
                }
            }
        }
    }
}
