//! Converts an image of the cluster metadata to records, for checkpoints.

use std::sync::Arc;

use record::{BrokerId, PartitionIndex};

use super::{Configs, Image, Partition, Topic};
use crate::Record;
use crate::features::METADATA_VERSION;
use crate::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, HighestSchemaIdRecord, PartitionRecord, ProducerIdsRecord,
    RemovedLogDirsRecord, TopicRecord, ZkMigrationStateRecord,
};

impl Image {
    /// Returns the records that create this image from an empty one, in a fixed order. A checkpoint of the metadata log
    /// consists of these records and [`Image::end`].
    pub fn records(&self) -> Vec<Record> {
        let mut records = Vec::new();
        // `metadata.version` decides on the formats of all other records, so it comes first.
        let (first, others): (Vec<_>, Vec<_>) = self.features().partition(|(name, _)| &***name == METADATA_VERSION);
        for (name, feature_level) in first.into_iter().chain(others) {
            records.push(FeatureLevelRecord { name: Arc::clone(name), feature_level }.into());
        }
        if let Some(zk_migration_state) = self.zk_migration {
            records.push(ZkMigrationStateRecord { zk_migration_state }.into());
        }
        records.extend(self.brokers().map(|broker| broker.record().into()));
        records.extend(self.controllers().map(|controller| Record::RegisterController((**controller).clone())));
        push_configs(&mut records, &ConfigResource::DefaultBroker, &self.default_broker_configs);
        for (id, configs) in self.broker_configs.iter() {
            push_configs(&mut records, &ConfigResource::Broker(*id), configs);
        }
        for (name, configs) in self.client_metrics.iter() {
            push_configs(&mut records, &ConfigResource::ClientMetrics(Arc::clone(name)), configs);
        }
        for (name, configs) in self.groups.iter() {
            push_configs(&mut records, &ConfigResource::Group(Arc::clone(name)), configs);
        }
        for topic in self.topics.iter() {
            push_topic(&mut records, topic);
        }
        records.extend(self.deleted_topics.records());
        records.extend(self.remote_logs.records());
        // The image does not contain the broker that got the last block. Only the next id matters.
        if self.next_producer_id.0 != 0 {
            let next_producer_id = self.next_producer_id;
            records.push(ProducerIdsRecord { broker_id: BrokerId::NONE, broker_epoch: -1, next_producer_id }.into());
        }
        if self.highest_schema_id > 0 {
            records.push(HighestSchemaIdRecord { schema_id: self.highest_schema_id }.into());
        }
        if !self.removed_log_dirs.is_empty() {
            records.push(RemovedLogDirsRecord { log_dirs: self.removed_log_dirs.iter().copied().collect() }.into());
        }
        records.extend(self.scram.records());
        records.extend(self.acls.records());
        records.extend(self.tokens.records());
        records.extend(self.quotas.records());
        records.extend(self.links.records());
        records
    }
}

fn push_topic(records: &mut Vec<Record>, topic: &Topic) {
    // The topic comes first: its configs and partitions can't be applied without it.
    records.push(TopicRecord { name: Arc::clone(&topic.name), topic_id: topic.id }.into());
    push_configs(records, &ConfigResource::Topic(Arc::clone(&topic.name)), &topic.configs);
    for (index, partition) in topic.partitions() {
        records.push(partition_record(topic, index, partition).into());
    }
    records.extend(topic.origin.as_deref().cloned().map(Record::from));
}

/// Returns the record that creates a partition in its present state.
pub(crate) fn partition_record(topic: &Topic, index: PartitionIndex, partition: &Partition) -> PartitionRecord {
    let unless_empty = |list: &[BrokerId]| (!list.is_empty()).then(|| list.to_vec());
    PartitionRecord {
        partition_id: index,
        topic_id: topic.id,
        replicas: partition.replicas.to_vec(),
        isr: partition.isr.to_vec(),
        removing_replicas: partition.removing_replicas().to_vec(),
        adding_replicas: partition.adding_replicas().to_vec(),
        leader: partition.leader.unwrap_or(BrokerId::NONE),
        leader_recovery_state: partition.leader_recovery_state(),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        directories: partition.directories.to_vec(),
        eligible_leader_replicas: unless_empty(partition.elr()),
        last_known_elr: unless_empty(partition.last_known_elr()),
        doubtful_election: partition.doubtful_election(),
    }
}

fn push_configs(records: &mut Vec<Record>, resource: &ConfigResource, configs: &Configs) {
    let set = configs.iter().map(|(key, value)| ConfigRecord::new(resource, Arc::clone(key), Some(Arc::clone(value))));
    records.extend(set.map(Record::Config));
}
