//! Divides the partitions of a link among the streams to each broker of the source.
//!
//! A stream copies one fetch in each round trip, so over a long line the fullest stream decides when a topic is copied.

use std::collections::HashMap;

use record::{BrokerId, PartitionIndex, TopicId};

/// The largest number of streams to one broker of the source.
const STREAMS_PER_BROKER: usize = 8;

/// A partition of a mirror, with its leader at the source.
pub type SourcePartition = (BrokerId, TopicId, PartitionIndex);

/// The number of each partition's stream among those to its leader.
#[derive(Debug, Default)]
pub struct StreamNumbers(HashMap<SourcePartition, usize>);

impl StreamNumbers {
    /// Returns the numbers for `partitions`. Known ones keep their streams, because a move interrupts the copy. Each
    /// other one goes to the stream with the fewest partitions of its topic, and then of all topics.
    pub fn for_partitions(&self, partitions: &[SourcePartition]) -> StreamNumbers {
        let (known, new): (Vec<_>, Vec<_>) = partitions.iter().partition(|one| self.0.contains_key(one));
        let (mut numbers, mut of_topic, mut of_all) = (HashMap::new(), HashMap::new(), HashMap::new());
        for partition @ (leader, topic, _) in known.into_iter().chain(new) {
            let of_topic: &mut [usize; STREAMS_PER_BROKER] = of_topic.entry((leader, topic)).or_default();
            let of_all: &mut [usize; STREAMS_PER_BROKER] = of_all.entry(leader).or_default();
            let emptiest = (0..STREAMS_PER_BROKER).min_by_key(|number| (of_topic[*number], of_all[*number]));
            let number = self.0.get(&partition).copied().or(emptiest).unwrap_or_default();
            of_topic[number] += 1;
            of_all[number] += 1;
            numbers.insert(partition, number);
        }
        StreamNumbers(numbers)
    }

    /// Returns the number of a partition that was given to [`StreamNumbers::for_partitions`].
    pub fn of(&self, partition: &SourcePartition) -> usize {
        self.0[partition]
    }
}

#[cfg(test)]
mod tests {
    use record::Uuid;

    use super::*;

    /// Returns the partitions of a topic, which `brokers` lead in turn.
    fn topic(id: u8, partitions: i32, brokers: i32) -> Vec<SourcePartition> {
        (0..partitions).map(|index| (BrokerId(index % brokers), Uuid([id; 16]), PartitionIndex(index))).collect()
    }

    /// Returns the fewest and the most of `partitions` that a stream to broker 0 has.
    fn loads(numbers: &StreamNumbers, partitions: &[SourcePartition]) -> (usize, usize) {
        let load = |number| partitions.iter().filter(|one| one.0 == BrokerId(0) && numbers.of(one) == number).count();
        (0..STREAMS_PER_BROKER).map(load).fold((usize::MAX, 0), |(min, max), load| (min.min(load), max.max(load)))
    }

    #[test]
    fn the_streams_to_a_broker_get_equal_shares() {
        let small_topics = (0..20).flat_map(|id| topic(id, 1, 1)).collect();
        for (partitions, expected) in [(topic(1, 100, 1), (12, 13)), (topic(1, 64, 8), (1, 1)), (small_topics, (2, 3))]
        {
            assert_eq!(loads(&StreamNumbers::default().for_partitions(&partitions), &partitions), expected);
        }
    }

    #[test]
    fn a_new_topic_moves_no_partition_and_uses_all_streams() {
        let (old, new) = (topic(1, 80, 1), topic(2, 8, 1));
        let before = StreamNumbers::default().for_partitions(&old);
        let left: Vec<_> = old.into_iter().filter(|one| before.of(one) > 0).collect();
        let after = before.for_partitions(&[&new[..], &left].concat());
        assert!(left.iter().all(|one| after.of(one) == before.of(one)));
        assert_eq!(loads(&after, &new), (1, 1));
    }
}
