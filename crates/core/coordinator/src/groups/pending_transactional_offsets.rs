//! The offsets that open transactions will commit. Until then they don't count, and OffsetFetch can tell a consumer to
//! wait for them (KIP-447).
//!
//! Of all committed offsets of a partition, the one with the latest record counts, in whichever order their
//! transactions end. A compaction of `__consumer_offsets` keeps that record, so it changes no offset.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use record::{ProducerId, TransactionResult};

use crate::records::OffsetCommit;

/// A partition by the name of its topic and its number.
type TopicPartition = (Arc<str>, i32);

/// The offsets that open transactions will commit, for all groups of a shard.
#[derive(Debug, Default)]
pub(crate) struct PendingTxnOffsets {
    groups: BTreeMap<Arc<str>, BTreeMap<TopicPartition, PendingPartitionOffsets>>,
    /// The groups and partitions for which each producer has, or had, a pending offset.
    producers: BTreeMap<ProducerId, BTreeSet<(Arc<str>, TopicPartition)>>,
}

/// The pending offsets of one partition. Their records are numbered from 1, in the order of the log.
#[derive(Debug, Default)]
struct PendingPartitionOffsets {
    /// The latest offset of each producer, with the number of its record.
    producers: BTreeMap<ProducerId, (u64, OffsetCommit)>,
    /// The number of the latest record.
    latest: u64,
    /// The number up to which records can't count any more, because a later one is committed.
    superseded: u64,
}

/// An offset that a transaction has committed, with its group and partition.
pub(crate) struct CommittedOffset {
    pub(crate) group: Arc<str>,
    pub(crate) topic: Arc<str>,
    pub(crate) partition: i32,
    pub(crate) commit: OffsetCommit,
}

impl PendingTxnOffsets {
    /// Stores an offset that counts when the transaction of the producer is committed.
    pub(crate) fn put(
        &mut self,
        producer: ProducerId,
        group: &Arc<str>,
        topic: &Arc<str>,
        partition: i32,
        commit: OffsetCommit,
    ) {
        let at = (Arc::clone(topic), partition);
        self.producers.entry(producer).or_default().insert((Arc::clone(group), at.clone()));
        let offsets = self.groups.entry(Arc::clone(group)).or_default().entry(at).or_default();
        offsets.latest += 1;
        offsets.producers.insert(producer, (offsets.latest, commit));
    }

    /// Removes the pending offsets of a producer, whose transaction has ended. Returns those that count from now on.
    pub(crate) fn end(&mut self, producer: ProducerId, result: TransactionResult) -> Vec<CommittedOffset> {
        let mut counted = Vec::new();
        for (group, at) in self.producers.remove(&producer).unwrap_or_default() {
            let Some(offsets) = self.groups.get_mut(&group).and_then(|of| of.get_mut(&at)) else { continue };
            let Some((number, commit)) = offsets.producers.remove(&producer) else { continue };
            // The order of the records decides, not that of the markers, so that a compaction changes nothing.
            let counts = result == TransactionResult::Commit && number > offsets.superseded;
            if counts {
                offsets.superseded = number;
            }
            let (topic, partition) = at;
            if offsets.producers.is_empty() {
                self.remove(&group, &topic, partition);
            }
            if counts {
                counted.push(CommittedOffset { group, topic, partition, commit });
            }
        }
        counted
    }

    /// Notes that an offset of a partition was committed without a transaction, so that the pending ones can't count.
    /// The partition stays unstable until their transactions end, as in Kafka.
    pub(crate) fn supersede(&mut self, group: &str, topic: &Arc<str>, partition: i32) {
        let Some(partitions) = self.groups.get_mut(group) else { return };
        if let Some(offsets) = partitions.get_mut(&(Arc::clone(topic), partition)) {
            offsets.superseded = offsets.latest;
        }
    }

    /// Drops the pending offsets of a partition.
    pub(crate) fn remove(&mut self, group: &str, topic: &Arc<str>, partition: i32) {
        let Some(partitions) = self.groups.get_mut(group) else { return };
        partitions.remove(&(Arc::clone(topic), partition));
        if partitions.is_empty() {
            self.groups.remove(group);
        }
    }

    /// Returns whether an open transaction will commit an offset of the group for this partition.
    pub(crate) fn has(&self, group: &str, topic: &Arc<str>, partition: i32) -> bool {
        let partitions = self.groups.get(group);
        partitions.is_some_and(|partitions| partitions.contains_key(&(Arc::clone(topic), partition)))
    }

    /// Returns the pending offsets of a group for one partition.
    pub(crate) fn of(&self, group: &str, topic: &Arc<str>, partition: i32) -> impl Iterator<Item = &OffsetCommit> {
        let offsets = self.groups.get(group).and_then(|partitions| partitions.get(&(Arc::clone(topic), partition)));
        offsets.into_iter().flat_map(|offsets| offsets.producers.values().map(|(_, commit)| commit))
    }

    /// Returns all pending offsets, each with its group and the number of its partition.
    pub(crate) fn commits_mut(&mut self) -> impl Iterator<Item = (&Arc<str>, i32, &mut OffsetCommit)> {
        self.groups.iter_mut().flat_map(|(group, partitions)| {
            partitions.iter_mut().flat_map(move |((_, index), offsets)| {
                offsets.producers.values_mut().map(move |(_, commit)| (group, *index, commit))
            })
        })
    }

    /// Returns the group, topic and number of each partition with pending offsets.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<str>, i32)> {
        self.groups.iter().flat_map(|(group, of)| of.keys().map(move |(topic, partition)| (group, topic, *partition)))
    }

    /// Returns whether an open transaction will commit any offset of the group.
    pub(crate) fn has_group(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// Returns the partitions for which open transactions will commit offsets of the group.
    pub(crate) fn of_group(&self, group: &str) -> impl Iterator<Item = TopicPartition> {
        self.groups.get(group).into_iter().flat_map(|partitions| partitions.keys().cloned())
    }
}
