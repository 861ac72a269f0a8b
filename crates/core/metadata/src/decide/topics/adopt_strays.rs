//! Decides on AdoptStrays: repeats the lost creation of a topic or of partitions, or a lost move of replicas (ADR 38).
//!
//! The topic keeps the id in its logs, so the offsets of its groups, the states of its queues and its backups apply to
//! it again. No empty log is served in between.

use std::collections::BTreeMap;
use std::sync::Arc;

use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};

use super::create_topics::{ConfigCheck, MAX_PARTITIONS_PER_BATCH, check_name};
use super::replica_placement::check_replicas;
use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::partition_change::directory_of_new_replica;
use crate::decide::leadership::quorum_loss_recovery::{EPOCH_STEP, has_outlived_a_quorum};
use crate::records::{ConfigRecord, ConfigResource, PartitionRecord, TopicRecord};
use crate::{Image, Partition, Record, Refusal};

/// A request to make the strays of one topic its replicas.
#[derive(Debug, Clone)]
pub struct AdoptStrays {
    /// The name that the topic had.
    pub name: String,
    /// The topic id in the files of the strays.
    pub id: TopicId,
    /// The configs of the topic, if the metadata lacks it. The last value of a key counts.
    pub configs: Vec<(String, String)>,
    /// The function that checks the configs.
    pub check_configs: ConfigCheck,
    /// The partitions that are added or get other replicas, in ascending order.
    pub partitions: Vec<AdoptedPartition>,
}

/// A partition with the replicas that it has after an adoption.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdoptedPartition {
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The ids of the brokers, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The leader epoch in which the sender has seen the partition; [`LeaderEpoch::NONE`] if the metadata lacked it.
    pub seen_epoch: LeaderEpoch,
    /// The latest leader epoch in the strays.
    pub stray_epoch: LeaderEpoch,
}

pub(crate) fn decide(image: &Image, intent: &AdoptStrays) -> Result<ControllerDecision<()>, Refusal> {
    // Apache Kafka would open an empty log beside its stray.
    if let Some(node) = image.kafka_node() {
        let text = format!("an adoption needs Ottla on all nodes, but node {node} runs Apache Kafka");
        return Err(Refusal::UnsupportedVersion(text));
    }
    let topic = image.topic_by_id(intent.id);
    let mut records = match topic {
        Some(topic) if *topic.name == *intent.name => Vec::new(),
        Some(topic) => return Err(Refusal::InvalidRequest(format!("The logs are copies of '{}'.", topic.name))),
        None => topic_records(image, intent)?,
    };
    check_indexes(&intent.partitions, topic.map_or(0, |topic| topic.partitions.len()))?;
    for adopted in &intent.partitions {
        let present = topic.and_then(|topic| topic.partition(adopted.index));
        adopted.check(image, present)?;
        records.push(adopted.record(image, intent.id, present).into());
    }
    Ok(ControllerDecision { records, reply: () })
}

fn topic_records(image: &Image, intent: &AdoptStrays) -> Result<Vec<Record>, Refusal> {
    // The id 1 is that of the metadata log.
    if u128::from_be_bytes(intent.id.0) <= 1 || image.is_kept_or_undeleted(intent.id) {
        let text = "The id is reserved, or its topic was deleted without these logs. Read them with `ottla log dump`.";
        return Err(Refusal::InvalidRequest(text.into()));
    }
    check_name(image, &intent.name)?;
    let configs: BTreeMap<&str, &str> = intent.configs.iter().map(|(key, value)| (&**key, &**value)).collect();
    (intent.check_configs)(&configs)?;
    let name: Arc<str> = intent.name.as_str().into();
    let resource = ConfigResource::Topic(Arc::clone(&name));
    let configs = configs.into_iter().map(|(key, value)| ConfigRecord::new(&resource, key, Some(value.into())).into());
    Ok([TopicRecord { name, topic_id: intent.id }.into()].into_iter().chain(configs).collect())
}

/// Checks that `partitions` ascend, and that the new ones follow the `existing` ones without a gap.
fn check_indexes(partitions: &[AdoptedPartition], existing: usize) -> Result<(), Refusal> {
    let indexes = partitions.iter().map(|partition| usize::try_from(partition.index.0).unwrap_or(usize::MAX));
    let is_valid = (1..=MAX_PARTITIONS_PER_BATCH).contains(&partitions.len())
        && indexes.clone().is_sorted_by(|a, b| a < b)
        && indexes.filter(|index| *index >= existing).zip(existing..).all(|(index, next)| index == next);
    let text = || format!("An adoption takes 1 to {MAX_PARTITIONS_PER_BATCH} ascending partitions, and leaves no gap.");
    is_valid.then_some(()).ok_or_else(|| Refusal::InvalidPartitions(text()))
}

impl AdoptedPartition {
    fn check(&self, image: &Image, present: Option<&Partition>) -> Result<(), Refusal> {
        check_replicas(image, &self.replicas, None)?;
        let is_active = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_active());
        // The sender leaves out replicas that it has found empty. A later leader may have given them records.
        let obstacle = if present.map_or(LeaderEpoch::NONE, |present| present.leader_epoch) != self.seen_epoch {
            "has changed meanwhile"
        } else if present.is_some_and(|present| !has_outlived_a_quorum(present)) {
            // Both logs use the same epochs, so replicas would take different records for equal.
            "was re-created, so its strays don't fit it. Read them with `ottla log dump`"
        } else if !self.replicas.iter().any(is_active) {
            "would have no replica in service"
        } else if self.seen_epoch.max(self.stray_epoch).0 > i32::MAX - 2 * EPOCH_STEP {
            "has no leader epochs left"
        } else {
            return Ok(());
        };
        Err(Refusal::InvalidRequest(format!("Partition {} {obstacle}.", self.index)))
    }

    fn record(&self, image: &Image, topic_id: TopicId, present: Option<&Partition>) -> PartitionRecord {
        let directory = |id: &BrokerId| {
            present.and_then(|present| present.directory(*id)).unwrap_or_else(|| directory_of_new_replica(image, *id))
        };
        let record = PartitionRecord {
            partition_id: self.index,
            topic_id,
            replicas: self.replicas.clone(),
            directories: self.replicas.iter().map(directory).collect(),
            // Clients and queues may know later epochs than the logs, of leaders that wrote nothing.
            leader_epoch: LeaderEpoch(self.seen_epoch.max(self.stray_epoch).0.max(0) + EPOCH_STEP),
            partition_epoch: present.map_or(0, |present| present.partition_epoch.saturating_add(1)),
            ..Default::default()
        };
        match *self.replicas {
            [only] => PartitionRecord { leader: only, isr: vec![only], ..record },
            // Any of the logs may be the longest, as after a crash of all replicas. So the election compares them.
            _ => PartitionRecord { leader: BrokerId::NONE, last_known_elr: Some(self.replicas.clone()), ..record },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_partitions_follow_the_existing_ones_without_a_gap() {
        let none = LeaderEpoch::NONE;
        let partition = |index: &i32| AdoptedPartition {
            index: PartitionIndex(*index),
            replicas: Vec::new(),
            seen_epoch: none,
            stray_epoch: none,
        };
        let is_valid = |indexes: &[i32]| check_indexes(&Vec::from_iter(indexes.iter().map(partition)), 2).is_ok();
        assert_eq!([&[1][..], &[0, 2, 3], &[2]].map(is_valid), [true; 3]);
        assert_eq!([&[][..], &[3], &[2, 4], &[1, 1], &[1, 0], &[-1]].map(is_valid), [false; 6]);
    }
}
