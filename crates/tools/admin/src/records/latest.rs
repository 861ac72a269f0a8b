//! Reads the present value of each key in a partition, in bounded memory.
//!
//! A first pass notes the last offset of each key's hash, and a second one returns those records. If the keys don't fit
//! into the memory, both passes are repeated for one range of hashes after the other.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::ops::RangeInclusive;

use client::{
    Client, Consumer, ConsumerConfig, ConsumerRecord, Isolation, Offset, PollError, Reset, Start, TopicPartition,
};

use super::split_keys::SplitKeys;

/// The number of keys in one pass. Their table takes about 100 MB.
pub const KEYS_MAX: usize = 3_500_000;
/// The number of times that a pass continues to the new end of the log. While it runs, a compaction may remove a record
/// in favor of a later one.
const CATCH_UPS_MAX: usize = 3;

/// The records that have the present values of one partition.
pub struct LatestRecords {
    consumer: Consumer,
    partition: TopicPartition,
    offsets: LastOffsets,
    /// The number of times that the second pass may still continue; `None` before the first pass of a range of hashes.
    catch_ups: Option<usize>,
}

/// The last offsets of the keys whose hashes are in one range.
struct LastOffsets {
    hashers: [RandomState; 2],
    range: RangeInclusive<u64>,
    by_hash: HashMap<[u64; 2], Offset>,
    keys_max: usize,
}

impl LatestRecords {
    /// Prepares the read of `partition`.
    pub fn new(client: &Client, partition: TopicPartition, isolation: Isolation) -> LatestRecords {
        let config = ConsumerConfig { until_end: true, reset: Reset::Earliest, isolation, ..ConsumerConfig::default() };
        LatestRecords {
            consumer: client.consumer(config),
            partition,
            offsets: LastOffsets::new(KEYS_MAX),
            catch_ups: None,
        }
    }

    /// Returns the last record of another key, unless that is a tombstone; `None` after the last key. Gives all
    /// records of the partition to `split_keys`.
    ///
    /// # Errors
    /// The partition can't be read.
    pub async fn next(&mut self, mut split_keys: Option<&mut SplitKeys>) -> Result<Option<ConsumerRecord>, PollError> {
        loop {
            let Some(catch_ups) = self.catch_ups else {
                self.note_offsets(split_keys.as_deref_mut()).await?;
                continue;
            };
            while !self.offsets.by_hash.is_empty()
                && let Some(record) = self.consumer.next().await?
            {
                if self.offsets.take(&record) && record.value.is_some() {
                    return Ok(Some(record));
                }
            }
            if !self.offsets.by_hash.is_empty() && catch_ups > 0 {
                self.catch_ups = Some(catch_ups - 1);
                self.read_from(self.position()).await?;
            } else if self.offsets.next_range() {
                self.catch_ups = None;
            } else {
                return Ok(None);
            }
        }
    }

    async fn note_offsets(&mut self, mut split_keys: Option<&mut SplitKeys>) -> Result<(), PollError> {
        self.read_from(Start::Beginning).await?;
        for _ in 0..CATCH_UPS_MAX {
            while let Some(record) = self.consumer.next().await? {
                self.offsets.note(&record);
                if let Some(split_keys) = &mut split_keys {
                    split_keys.note(&record);
                }
            }
            self.read_from(self.position()).await?;
            if self.consumer.lag() == 0 {
                break;
            }
        }
        self.catch_ups = Some(CATCH_UPS_MAX);
        self.read_from(Start::Beginning).await
    }

    fn position(&self) -> Start {
        self.consumer.position(&self.partition).map_or(Start::End, Start::Offset)
    }

    /// Lets the consumer read from `start` to the present end.
    async fn read_from(&mut self, start: Start) -> Result<(), PollError> {
        self.consumer.unassign(&self.partition);
        Ok(self.consumer.assign(&self.partition.topic, Some(&[self.partition.partition]), start).await?)
    }
}

impl LastOffsets {
    fn new(keys_max: usize) -> LastOffsets {
        LastOffsets { hashers: Default::default(), range: 0..=u64::MAX, by_hash: HashMap::new(), keys_max }
    }

    fn hash(&self, record: &ConsumerRecord) -> Option<[u64; 2]> {
        let key = record.key.as_ref()?;
        Some(self.hashers.each_ref().map(|hasher| hasher.hash_one(key))).filter(|hash| self.range.contains(&hash[0]))
    }

    /// Notes `record` in the first pass. A full table leaves the upper half of its range to a later pass.
    fn note(&mut self, record: &ConsumerRecord) {
        let Some(hash) = self.hash(record) else { return };
        match record.value {
            Some(_) => self.by_hash.insert(hash, record.offset),
            None => self.by_hash.remove(&hash),
        };
        if self.by_hash.len() > self.keys_max {
            self.range = *self.range.start()..=self.range.start().midpoint(*self.range.end());
            self.by_hash.retain(|hash, _| self.range.contains(&hash[0]));
        }
    }

    /// Returns whether `record` is the noted one of its key, or the first after it, and then forgets the key.
    fn take(&mut self, record: &ConsumerRecord) -> bool {
        let is_last = |hash: &[u64; 2]| self.by_hash.get(hash).is_some_and(|last| record.offset >= *last);
        self.hash(record).filter(is_last).and_then(|hash| self.by_hash.remove(&hash)).is_some()
    }

    /// Begins the next range of hashes, which is as wide as the last one; `false` if there is none.
    fn next_range(&mut self) -> bool {
        let Some(start) = self.range.end().checked_add(1) else { return false };
        self.range = start..=start.saturating_add(self.range.end() - self.range.start());
        self.by_hash.clear();
        true
    }
}

#[cfg(test)]
mod tests {
    use client::{PartitionIndex, Timestamp};

    use super::*;

    #[test]
    fn keys_that_exceed_the_memory_are_each_taken_once() {
        let record = |offset: i64| ConsumerRecord {
            topic: "t".into(),
            partition: PartitionIndex(0),
            offset: Offset(offset),
            timestamp: Timestamp(0),
            key: Some((offset % 300).to_string().into()),
            value: (offset < 990).then(|| "v".into()),
            headers: Vec::new(),
        };
        let (log, mut offsets, mut taken) = (Vec::from_iter((0..1000).map(record)), LastOffsets::new(20), Vec::new());
        loop {
            log.iter().for_each(|record| offsets.note(record));
            assert!(offsets.by_hash.len() <= 21);
            taken.extend(log.iter().filter(|record| offsets.take(record)).map(|record| record.offset.0));
            if !offsets.next_range() {
                break;
            }
        }
        taken.sort_unstable();
        assert_eq!(taken, Vec::from_iter(700..990));
    }
}
