//! The choice of a partition for each record. By default, a key goes to the same partition as with Kafka's Java client.
//! All producers of a topic must agree on it, or the records of one key would lie in two partitions.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use record::PartitionIndex;

use crate::ProducerRecord;

/// The rule that chooses the partition of a record that names none.
#[derive(Clone, Debug)]
pub enum Partitioner {
    /// Chooses by the record's key ([`partition_of`]). Records without a key fill one partition after the other, each
    /// with the bytes of one batch. Partitions with shorter queues are chosen more often (KIP-794). The default, as in
    /// Kafka 3.3 and later.
    Adaptive(Adaptive),
    /// Chooses by the record's key ([`partition_of`]). Records without a key go to one partition for a whole batch,
    /// then to another (KIP-480).
    Sticky,
    /// Chooses by the CRC-32 of the record's key, as librdkafka does by default (`partitioner=consistent_random`).
    /// Records without a key, or with an empty one, fill one random partition after the other.
    ConsistentRandom,
    /// Takes the partitions in turn, record by record, and ignores keys (Kafka's `RoundRobinPartitioner`).
    RoundRobin,
    /// Calls a function of the caller, made with [`Partitioner::custom`].
    Custom(CustomPartitioner),
}

/// Settings of [`Partitioner::Adaptive`], which chooses partitions by key and by load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Adaptive {
    /// `true` to choose partitions with shorter queues more often for records without a key
    /// (`partitioner.adaptive.partitioning.enable`).
    pub by_load: bool,
    /// The time after which a partition that cannot send a waiting batch is no longer chosen
    /// (`partitioner.availability.timeout.ms`); `None` for no limit.
    pub availability_timeout: Option<Duration>,
    /// `true` to choose partitions without regard to the records' keys (`partitioner.ignore.keys`).
    pub ignore_keys: bool,
}

impl Default for Adaptive {
    /// Returns Kafka's defaults: by load, without an availability timeout, and with regard to keys.
    fn default() -> Adaptive {
        Adaptive { by_load: true, availability_timeout: None, ignore_keys: false }
    }
}

impl Default for Partitioner {
    /// Returns [`Partitioner::Adaptive`] with its default settings.
    fn default() -> Partitioner {
        Partitioner::Adaptive(Adaptive::default())
    }
}

type PartitionerFn = dyn Fn(&ProducerRecord<'_>, i32) -> PartitionIndex + Send + Sync;

/// A function of the caller that chooses the partition of a record. Clones are cheap.
#[derive(Clone)]
pub struct CustomPartitioner(Arc<PartitionerFn>);

impl fmt::Debug for CustomPartitioner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CustomPartitioner(..)")
    }
}

impl Partitioner {
    /// Creates a partitioner from a function of the record and the number of partitions. The function must return a
    /// number below that, or sending fails with [`SendError::NoSuchPartition`](crate::SendError::NoSuchPartition). It
    /// runs while a lock is held, so it must neither block nor use the producer.
    pub fn custom(decide: impl Fn(&ProducerRecord<'_>, i32) -> PartitionIndex + Send + Sync + 'static) -> Partitioner {
        Partitioner::Custom(CustomPartitioner(Arc::new(decide)))
    }

    /// Returns the partition of a record among `count` partitions; `None` if it depends on earlier records or on the
    /// queues.
    pub(crate) fn decide(&self, record: &ProducerRecord<'_>, count: i32) -> Option<PartitionIndex> {
        let by_key = || record.key.map(|key| partition_of(key, count));
        match self {
            Partitioner::Adaptive(adaptive) if adaptive.ignore_keys => None,
            Partitioner::Adaptive(_) | Partitioner::Sticky => by_key(),
            Partitioner::ConsistentRandom => {
                let hash = crc_fast::crc32_iso_hdlc(record.key.filter(|key| !key.is_empty())?);
                Some(PartitionIndex(hash.checked_rem(count.unsigned_abs())?.cast_signed()))
            }
            Partitioner::RoundRobin => None,
            Partitioner::Custom(CustomPartitioner(decide)) => Some(decide(record, count)),
        }
    }
}

/// Returns the partition of `key` among `partition_count` partitions.
///
/// # Panics
/// If `partition_count` is not positive.
///
/// ```
/// # use ottla_client as client;
/// assert_eq!(client::partition_of(b"foobar", 1).0, 0);
/// ```
pub fn partition_of(key: &[u8], partition_count: i32) -> PartitionIndex {
    assert!(partition_count > 0, "a topic has at least one partition");
    PartitionIndex((murmur2(key) & i32::MAX) % partition_count)
}

/// Returns the 32-bit MurmurHash2 of `bytes`, little-endian, with the seed of Kafka's Java client. Partitioners choose
/// a partition by this hash of the key.
pub fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const M: u32 = 0x5bd1_e995;
    let mut hash = SEED ^ bytes.len() as u32;
    let (words, rest) = bytes.as_chunks::<4>();
    for &word in words {
        let word = u32::from_le_bytes(word).wrapping_mul(M);
        hash = hash.wrapping_mul(M) ^ (word ^ word >> 24).wrapping_mul(M);
    }
    if !rest.is_empty() {
        let tail = rest.iter().rev().fold(0, |tail, &byte| tail << 8 | u32::from(byte));
        hash = (hash ^ tail).wrapping_mul(M);
    }
    hash = (hash ^ hash >> 13).wrapping_mul(M);
    (hash ^ hash >> 15).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hashes are the same as in the tests of Kafka's own client.
    #[test]
    fn hashes_are_those_of_the_java_client() {
        let cases = [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            ("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
            ("abc", 479_470_107),
        ];
        for (key, hash) in cases {
            assert_eq!(murmur2(key.as_bytes()), hash, "{key}");
        }
    }

    #[test]
    fn partitions_are_in_range() {
        for i in 0..1_000 {
            assert!((0..7).contains(&partition_of(format!("key {i}").as_bytes(), 7).0));
        }
    }
}
