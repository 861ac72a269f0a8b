//! Finds unknown damage at which followers have stopped. They refuse the batch, and can't tell their leader why.

use std::collections::HashMap;
use std::sync::Arc;

use record::{Offset, PartitionIndex, ReplicatedBatches, TopicId};
use storage::{ReadError, ReadOptions};

use crate::partition::Partition;

/// The number of bytes that are verified, which a follower gets with one fetch by default.
const VERIFIED_BYTES: u32 = 1 << 20;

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
                let mut bytes = Vec::new();
                if self.0.insert(key, searches).is_none() && searches == 2 && is_damaged(partition, end, &mut bytes) {
                    partition.cleaning().suspect();
                }
                if !pace(bytes.len() as u64) {
                    return;
                }
            }
        }
    }
}

fn is_damaged(partition: &Partition, from: Offset, bytes: &mut Vec<u8>) -> bool {
    let reader = partition.reader();
    match reader.read(from, ReadOptions { max_bytes: VERIFIED_BYTES, ..ReadOptions::up_to(reader.end()) }) {
        Ok(Some(slice)) if slice.read_into(bytes).is_ok() => !ReplicatedBatches::check(bytes).is_ok_and(|batches| {
            let mut headers = batches.iter().map(|batch| *batch.header());
            headers.all(|header| header.partition_leader_epoch == partition.epoch_at(header.last_offset()))
        }),
        Ok(slice) => slice.is_some(),
        Err(error) => matches!(error, ReadError::Corrupt { .. }) && reader.damaged_segments() == 0,
    }
}
