//! The image: the cluster metadata at one offset of the metadata log.
//!
//! An image is cheap to clone. A controller clones the published image, applies a batch to the clone and publishes it,
//! while readers keep the previous one. Both share all that the batch doesn't change: the large parts are persistent
//! maps, which also know what has changed between two images (ADR 52). The first change of a topic copies that topic.

mod acls;
mod broker;
mod change_log;
mod config;
mod delegation_tokens;
mod deleted_topics;
mod links;
mod partition_counts;
mod quotas;
mod remote_logs;
mod scram;
mod snapshot;
mod topic;
mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use config_types::dynamic::DynamicConfigs;
use record::{BrokerId, PartitionIndex, ProducerId, TopicId, Uuid};

pub use acls::Acls;
pub use broker::Broker;
pub use change_log::ChangeLog;
pub use config::ConfigsByResourceName;
pub use config_types::dynamic::Configs;
pub use delegation_tokens::DelegationTokens;
pub use deleted_topics::DeletedTopics;
pub use links::Links;
pub use partition_counts::PartitionCounts;
pub use quotas::{AppliedQuota, CLIENT_ID, ClientQuotas, IP, QuotaOwner, USER, owner as quota_owner};
pub use remote_logs::RemoteLogs;
pub use scram::{ScramIterationsAndSaltLen, ScramUsers};
pub(crate) use snapshot::partition_record;
pub use topic::{Partition, Topic};
pub use topics::Topics;

use crate::features::{self, METADATA_VERSION};
use crate::records::KeptTopicRecord;
use crate::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, RegisterControllerRecord, ZkMigrationStateRecord,
};
use crate::{Batch, LogEnd, Record, metadata_version};

/// The cluster metadata after all batches up to [`Image::end`]: nodes, topics, configs, features and producer ids.
#[derive(Debug, Clone, PartialEq)]
pub struct Image {
    end: LogEnd,
    last_batch: LastBatchTime,
    cluster_id: Uuid,
    brokers: Arc<BTreeMap<BrokerId, Arc<Broker>>>,
    controllers: Arc<BTreeMap<BrokerId, Arc<RegisterControllerRecord>>>,
    topics: Topics,
    deleted_topics: Arc<DeletedTopics>,
    remote_logs: RemoteLogs,
    broker_configs: Arc<BTreeMap<BrokerId, Arc<Configs>>>,
    default_broker_configs: Arc<Configs>,
    client_metrics: Arc<ConfigsByResourceName>,
    groups: Arc<ConfigsByResourceName>,
    next_producer_id: ProducerId,
    highest_schema_id: i32,
    removed_log_dirs: Arc<BTreeSet<Uuid>>,
    features: Arc<BTreeMap<Arc<str>, i16>>,
    scram: Arc<ScramUsers>,
    acls: Arc<Acls>,
    tokens: Arc<DelegationTokens>,
    quotas: Arc<ClientQuotas>,
    links: Arc<Links>,
    /// Kafka's number for the state of a migration from ZooKeeper that is not finished.
    zk_migration: Option<i8>,
}

/// The timestamp of the batch that an image has applied last. Snapshots lack it, so it never makes two images differ.
#[derive(Debug, Clone, Copy)]
struct LastBatchTime(Option<i64>);

impl PartialEq for LastBatchTime {
    fn eq(&self, _: &LastBatchTime) -> bool {
        true
    }
}

impl Default for Image {
    fn default() -> Image {
        Image::new(Uuid::ZERO)
    }
}

impl RegisterControllerRecord {
    /// Returns whether the controller's node has no broker (`process.roles=controller`).
    pub(crate) fn has_no_broker(&self) -> bool {
        self.features.iter().any(|range| &*range.name == crate::features::ONLY_CONTROLLER)
    }
}

impl Image {
    /// Returns the metadata of a cluster whose log is empty. The id of the cluster is not in the log, as in Apache
    /// Kafka.
    pub fn new(cluster_id: Uuid) -> Image {
        Image {
            end: LogEnd::START,
            last_batch: LastBatchTime(None),
            cluster_id,
            brokers: Arc::default(),
            controllers: Arc::default(),
            topics: Topics::default(),
            deleted_topics: Arc::default(),
            remote_logs: RemoteLogs::default(),
            broker_configs: Arc::default(),
            default_broker_configs: Arc::default(),
            client_metrics: Arc::default(),
            groups: Arc::default(),
            next_producer_id: ProducerId(0),
            highest_schema_id: 0,
            removed_log_dirs: Arc::default(),
            features: Arc::default(),
            scram: Arc::default(),
            acls: Arc::default(),
            tokens: Arc::default(),
            quotas: Arc::default(),
            links: Arc::default(),
            zk_migration: None,
        }
    }

    /// Restores the image that contains the metadata log up to `end` from the records that [`Image::records`] returned.
    pub fn restore(cluster_id: Uuid, end: LogEnd, records: &[Record]) -> Result<Image, RecordApplyError> {
        let mut image = Image::new(cluster_id).at(end);
        records.iter().try_for_each(|record| image.apply(record))?;
        Ok(image)
    }

    /// Returns the end of the part of the metadata log that the image contains. Its offset is the base offset of the
    /// next batch.
    pub fn end(&self) -> LogEnd {
        self.end
    }

    /// Returns the same metadata at another end of the log, which is right if the records between both ends change
    /// nothing. These are those of an aborted transaction.
    pub fn at(self, end: LogEnd) -> Image {
        Image { end, last_batch: LastBatchTime(None), ..self }
    }

    /// Returns the timestamp of the batch that ends at [`Image::end`]; `None` for an image from a snapshot.
    pub(crate) fn last_batch_ms(&self) -> Option<i64> {
        self.last_batch.0
    }

    /// Returns the same metadata for the cluster with this id.
    pub(crate) fn of_cluster(self, cluster_id: Uuid) -> Image {
        Image { cluster_id, ..self }
    }

    /// Returns the cluster id; [`Uuid::ZERO`] in an image that belongs to no cluster.
    pub fn cluster_id(&self) -> Uuid {
        self.cluster_id
    }

    /// Returns the registration of a broker, fenced or not; `None` if the broker is not registered.
    pub fn broker(&self, id: BrokerId) -> Option<&Arc<Broker>> {
        self.brokers.get(&id)
    }

    /// Returns all registered brokers, sorted by id.
    pub fn brokers(&self) -> impl Iterator<Item = &Arc<Broker>> {
        self.brokers.values()
    }

    /// Returns whether this image shares the registrations and configs of all brokers with `other`. A change of these
    /// can matter to any partition.
    pub fn shares_brokers_with(&self, other: &Image) -> bool {
        let configs = |image: &Image, id| image.broker_configs(id).map(Arc::as_ptr);
        Arc::ptr_eq(&self.brokers, &other.brokers)
            && Arc::ptr_eq(&self.default_broker_configs, &other.default_broker_configs)
            && self.brokers.keys().all(|id| configs(self, *id) == configs(other, *id))
    }

    /// Returns the topics that are new or may have changed since the image `before`, sorted by name. A change of a
    /// topic's remote log counts too.
    pub fn changed_topics(&self, before: &Image) -> Vec<&Arc<Topic>> {
        let mut changed = self.topics.changed_since(&before.topics);
        changed.extend(self.remote_logs.changed_topics(&before.remote_logs).filter_map(|id| self.topic_by_id(id)));
        changed.sort_by_key(|topic| &topic.name);
        changed.dedup_by_key(|topic| topic.id);
        changed
    }

    /// Returns whether `broker` has a log directory for new partitions.
    pub fn takes_partitions(&self, broker: &Broker) -> bool {
        // Registrations have no cordons at these levels. The config still reports a broker that is being drained.
        let is_drained = self.metadata_version() < metadata_version::CORDONED_LOG_DIRS
            && self.broker_configs(broker.id).and_then(|configs| configs.value("cordoned.log.dirs")) == Some("*");
        broker.has_uncordoned_log_dir() && !is_drained
    }

    /// Returns the registration of the controller with this node id; `None` if there is none.
    pub fn controller(&self, node: BrokerId) -> Option<&Arc<RegisterControllerRecord>> {
        self.controllers.get(&node)
    }

    /// Returns the registrations of all controllers, sorted by node id. Controllers of Ottla need none.
    pub fn controllers(&self) -> impl Iterator<Item = &Arc<RegisterControllerRecord>> {
        self.controllers.values()
    }

    /// Returns whether `node` has registered a controller of Ottla.
    pub fn has_ottla_controller(&self, node: BrokerId) -> bool {
        self.controllers.get(&node).is_some_and(|controller| features::is_ottla(&controller.features))
    }

    /// Returns whether `node` is a node of Ottla. The node's registration as a controller decides. Without one, its
    /// registration as a broker decides.
    pub fn is_ottla(&self, node: BrokerId) -> bool {
        match self.controllers.contains_key(&node) {
            true => self.has_ottla_controller(node),
            false => self.broker(node).is_some_and(|broker| broker.is_ottla()),
        }
    }

    /// Returns whether the latest process of `node` is only a controller. The node may still be registered as a fenced
    /// broker, with partitions from the time when it had that role.
    pub fn is_only_controller(&self, node: BrokerId) -> bool {
        self.controllers.get(&node).is_some_and(|controller| controller.has_no_broker())
            && self.broker(node).is_none_or(|broker| broker.fenced)
    }

    /// Returns a registered node of Apache Kafka, fenced or not; `None` if all nodes are those of Ottla.
    pub fn kafka_node(&self) -> Option<BrokerId> {
        self.node_below_ottla_level(1)
    }

    /// Returns a registered node that lacks `level` of [`features::OTTLA_FEATURE`], fenced or not; `None` if all nodes
    /// have it.
    pub fn node_below_ottla_level(&self, level: i16) -> Option<BrokerId> {
        // The registration as a broker is outdated once the node is only a controller.
        let brokers = self.brokers().filter(|broker| !self.is_only_controller(broker.id));
        let brokers = brokers.map(|broker| (broker.id, features::ottla_level(&broker.features)));
        // The registration of a controller that has left the quorum may stay, without listeners.
        let controllers = self.controllers().filter(|one| !one.end_points.is_empty());
        let controllers = controllers.map(|one| (one.controller_id, features::ottla_level(&one.features)));
        brokers.chain(controllers).find(|(_, highest)| *highest < level).map(|(node, _)| node)
    }

    /// Returns whether the directory with this id has belonged to a broker that was removed.
    pub fn is_removed_log_dir(&self, directory: Uuid) -> bool {
        self.removed_log_dirs.contains(&directory)
    }

    /// Returns the deleted topics that are kept for an undelete. Images share them as long as none changes.
    pub fn deleted_topics(&self) -> &Arc<DeletedTopics> {
        &self.deleted_topics
    }

    pub fn remote_logs(&self) -> &RemoteLogs {
        &self.remote_logs
    }

    /// Returns the topic that one or more undeletes have made of the deleted topic `source`. Searches all topics.
    pub fn undeleted_topic(&self, source: TopicId) -> Option<&Arc<Topic>> {
        self.topics.iter().find(|topic| topic.former_ids().any(|id| id == source))
    }

    /// Returns whether the deleted topic `id` is kept for an undelete, or was undeleted.
    pub fn is_kept_or_undeleted(&self, id: TopicId) -> bool {
        self.kept_topic(id).is_some() || self.undeleted_topic(id).is_some()
    }

    /// Returns the kept topic that has the id `id`, or had it before an undelete. The latter searches all kept topics.
    pub fn kept_topic(&self, id: TopicId) -> Option<&Arc<KeptTopicRecord>> {
        self.deleted_topics.by_id(id).or_else(|| self.deleted_topics.iter().find(|kept| kept.former_ids.contains(&id)))
    }

    /// Returns all topics of the cluster, which can be looked up by name and id.
    pub fn topics(&self) -> &Topics {
        &self.topics
    }

    /// Returns a topic by its name; `None` if it does not exist.
    pub fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.named(name)
    }

    /// Returns a topic by its id; `None` if it does not exist.
    pub fn topic_by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.topics.by_id(id)
    }

    /// Returns the configs that were set at run time for one broker only; `None` if there are none.
    pub fn broker_configs(&self, id: BrokerId) -> Option<&Arc<Configs>> {
        self.broker_configs.get(&id)
    }

    /// Returns the configs that were set at run time for all brokers.
    pub fn default_broker_configs(&self) -> &Arc<Configs> {
        &self.default_broker_configs
    }

    /// Returns the client metrics subscriptions (KIP-714) with their configs, by name. Each has at least one config.
    pub fn client_metrics(&self) -> &Arc<ConfigsByResourceName> {
        &self.client_metrics
    }

    /// Returns the configs of groups by group name. Each group in it has at least one config.
    pub fn group_configs(&self) -> &ConfigsByResourceName {
        &self.groups
    }

    /// Returns the first producer id that is not yet allocated to any broker.
    pub fn next_producer_id(&self) -> ProducerId {
        self.next_producer_id
    }

    /// Returns the highest id that the schema registry has given to a schema, in any of its topics; 0 at first.
    pub fn highest_schema_id(&self) -> i32 {
        self.highest_schema_id
    }

    /// Returns the level of a feature, such as `transaction.version`; 0 if it was never set.
    pub fn feature(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// Returns the level of `metadata.version`; that of a new cluster before the first record has set it.
    pub fn metadata_version(&self) -> i16 {
        self.features.get(METADATA_VERSION).copied().unwrap_or(metadata_version::BOOTSTRAP)
    }

    /// Returns whether the cluster's migration from ZooKeeper has begun and is not finalized (KIP-866).
    pub fn is_migrating_from_zookeeper(&self) -> bool {
        self.zk_migration.is_some()
    }

    /// Returns all features with their levels, except those with level 0.
    pub fn features(&self) -> impl Iterator<Item = (&Arc<str>, i16)> {
        self.features.iter().map(|(name, level)| (name, *level))
    }

    /// Returns the credentials of the users who authenticate by SCRAM.
    pub fn scram(&self) -> &ScramUsers {
        &self.scram
    }

    /// Returns the ACLs of the cluster. Images share them as long as none changes.
    pub fn acls(&self) -> &Arc<Acls> {
        &self.acls
    }

    /// Returns the delegation tokens of the cluster. Images share them as long as no token changes.
    pub fn tokens(&self) -> &Arc<DelegationTokens> {
        &self.tokens
    }

    /// Returns the quotas of the cluster. Images share them as long as no quota changes.
    pub fn quotas(&self) -> &Arc<ClientQuotas> {
        &self.quotas
    }

    /// Returns the links to other clusters, with their mirrors.
    pub fn links(&self) -> &Arc<Links> {
        &self.links
    }

    /// Returns the image after `batch`; `None` if the batch does not begin at the end of this image. It was then
    /// decided from another image, and does not count.
    pub fn after(&self, batch: &Batch) -> Result<Option<Image>, RecordApplyError> {
        if batch.base_offset != self.end.offset {
            return Ok(None);
        }
        // A batch takes effect as a whole. The clone shares all parts that the batch doesn't change.
        let mut next = self.clone();
        batch.records.iter().try_for_each(|record| next.apply(record))?;
        (next.end, next.last_batch) = (batch.end(), LastBatchTime(Some(batch.timestamp_ms)));
        Ok(Some(next))
    }

    /// Applies one record to the image. Fails without a change if the record refers to an object that does not exist;
    /// such a record was not decided from this image. Control records and the limits of transactions change nothing.
    pub fn apply(&mut self, record: &Record) -> Result<(), RecordApplyError> {
        match record {
            Record::RegisterBroker(r) => {
                Arc::make_mut(&mut self.brokers).insert(r.broker_id, Arc::new(Broker::from(r)));
            }
            Record::UnregisterBroker(r) => {
                self.check_broker(r.broker_id, r.broker_epoch)?;
                Arc::make_mut(&mut self.brokers).remove(&r.broker_id);
            }
            Record::FenceBroker(r) => self.broker_mut(r.id, r.epoch)?.fenced = true,
            Record::UnfenceBroker(r) => self.broker_mut(r.id, r.epoch)?.unfence(),
            Record::BrokerRegistrationChange(r) => self.broker_mut(r.broker_id, r.broker_epoch)?.change(r),
            Record::RegisterController(r) => {
                Arc::make_mut(&mut self.controllers).insert(r.controller_id, Arc::new(r.clone()));
            }
            Record::UnregisterController(r) => {
                Arc::make_mut(&mut self.controllers).remove(&r.controller_id);
            }
            Record::Topic(r) => self.topics.insert(r)?,
            Record::RemoveTopic(r) => {
                self.topics.remove(r.topic_id)?;
                if self.links.knows(r.topic_id) {
                    Arc::make_mut(&mut self.links).apply(record);
                }
            }
            Record::Link(_) | Record::Mirror(_) | Record::CheckpointEnds(_) | Record::RemoveLink(_) => {
                Arc::make_mut(&mut self.links).apply(record)
            }
            Record::KeptTopic(r) => Arc::make_mut(&mut self.deleted_topics).keep(r),
            Record::DiscardKeptTopic(r) => Arc::make_mut(&mut self.deleted_topics).discard(r.topic_id),
            Record::RemoteLog(r) => self.remote_logs.insert(r),
            Record::RemoveRemoteLog(r) => self.remote_logs.remove(r.id),
            Record::RemoteStore(r) => self.remote_logs.store = Some(r.id),
            Record::TopicOrigin(r) => self.topics.topic_mut(r.topic_id)?.origin = Some(Arc::new(r.clone())),
            Record::Partition(r) => self.topics.put(r)?,
            Record::PartitionChange(r) => self.topics.change(r)?,
            Record::ClearElr(r) if r.topic_name.is_empty() => self.topics.clear_elr()?,
            Record::ClearElr(r) => self.topics.named_mut(&r.topic_name)?.clear_elr(),
            Record::Config(r) => self.set_config(r)?,
            Record::ProducerIds(r) => self.next_producer_id = r.next_producer_id,
            Record::HighestSchemaId(r) => self.highest_schema_id = self.highest_schema_id.max(r.schema_id),
            Record::RemovedLogDirs(r) => Arc::make_mut(&mut self.removed_log_dirs).extend(&r.log_dirs),
            Record::FeatureLevel(r) => self.set_feature(r),
            Record::UserScramCredential(_) | Record::RemoveUserScramCredential(_) => {
                Arc::make_mut(&mut self.scram).apply(record);
            }
            Record::AccessControlEntry(_) | Record::RemoveAccessControlEntry(_) => {
                Arc::make_mut(&mut self.acls).apply(record);
            }
            Record::DelegationToken(_) | Record::RemoveDelegationToken(_) => {
                Arc::make_mut(&mut self.tokens).apply(record);
            }
            Record::ClientQuota(r) => Arc::make_mut(&mut self.quotas).apply(r),
            Record::ZkMigrationState(r) => {
                let unfinished = [ZkMigrationStateRecord::PRE_MIGRATION, ZkMigrationStateRecord::MIGRATION];
                self.zk_migration = unfinished.into_iter().find(|state| *state == r.zk_migration_state);
            }
            Record::NoOp(_)
            | Record::BeginTransaction(_)
            | Record::EndTransaction(_)
            | Record::AbortTransaction(_)
            | Record::LeaderChange(_)
            | Record::SnapshotHeader(_)
            | Record::SnapshotFooter(_)
            | Record::KRaftVersion(_)
            | Record::Voters(_) => {}
        }
        Ok(())
    }

    /// Checks that a broker is registered in the epoch that a record names.
    fn check_broker(&self, id: BrokerId, epoch: i64) -> Result<(), RecordApplyError> {
        let broker = self.brokers.get(&id).ok_or(RecordApplyError::UnknownBroker(id))?;
        if broker.epoch == epoch {
            Ok(())
        } else {
            Err(RecordApplyError::BrokerEpoch { id, epoch, current: broker.epoch })
        }
    }

    fn broker_mut(&mut self, id: BrokerId, epoch: i64) -> Result<&mut Broker, RecordApplyError> {
        self.check_broker(id, epoch)?;
        let broker = Arc::make_mut(&mut self.brokers).get_mut(&id).ok_or(RecordApplyError::UnknownBroker(id))?;
        Ok(Arc::make_mut(broker))
    }

    fn set_config(&mut self, r: &ConfigRecord) -> Result<(), RecordApplyError> {
        let unknown = || RecordApplyError::UnknownResource(r.resource_type, Arc::clone(&r.resource_name));
        match &r.resource().ok_or_else(unknown)? {
            ConfigResource::Topic(name) => {
                Arc::make_mut(&mut self.topics.named_mut(name)?.configs).assign(&r.name, r.value.as_ref());
            }
            ConfigResource::Broker(id) => config::assign_in(Arc::make_mut(&mut self.broker_configs), id, r),
            ConfigResource::DefaultBroker => {
                Arc::make_mut(&mut self.default_broker_configs).assign(&r.name, r.value.as_ref())
            }
            ConfigResource::ClientMetrics(name) => Arc::make_mut(&mut self.client_metrics).assign(name, r),
            ConfigResource::Group(name) => Arc::make_mut(&mut self.groups).assign(name, r),
        }
        Ok(())
    }

    fn set_feature(&mut self, r: &FeatureLevelRecord) {
        let features = Arc::make_mut(&mut self.features);
        match r.feature_level {
            // Level 0 and a missing feature are the same (KIP-584).
            0 => features.remove(&r.name),
            level => features.insert(Arc::clone(&r.name), level),
        };
    }
}

impl DynamicConfigs for Image {
    fn of_broker(&self, id: BrokerId) -> Option<&Configs> {
        self.broker_configs(id).map(AsRef::as_ref)
    }

    fn of_all_brokers(&self) -> &Configs {
        &self.default_broker_configs
    }

    fn of_topic(&self, name: &str) -> Option<&Configs> {
        self.topic(name).map(|topic| &*topic.configs)
    }

    fn of_group(&self, name: &str) -> Option<&Configs> {
        self.groups.of(name).map(AsRef::as_ref)
    }

    fn of_client_metrics(&self, name: &str) -> Option<&Configs> {
        self.client_metrics.of(name).map(AsRef::as_ref)
    }
}

/// The reason why a record of the metadata log cannot be applied: it contradicts the image.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecordApplyError {
    /// The record refers to a broker that is not registered.
    #[error("a metadata record refers to broker {0}, which is not registered")]
    UnknownBroker(BrokerId),
    /// The record refers to an earlier or later registration of a broker.
    #[error("a metadata record refers to epoch {epoch} of broker {id}, which has the epoch {current}")]
    BrokerEpoch {
        id: BrokerId,
        epoch: i64,
        /// The epoch of the broker's registration.
        current: i64,
    },
    /// The record sets a config of a resource that this software does not know; the fields are the number of the
    /// resource's kind, and its name.
    #[error("a metadata record configures '{1}', a resource of the unknown kind {0}: upgrade this node first")]
    UnknownResource(i8, Arc<str>),
    /// The record refers to a topic id that does not exist.
    #[error("a metadata record refers to the topic {0}, which does not exist")]
    UnknownTopicId(TopicId),
    /// The record refers to a topic name that does not exist.
    #[error("a metadata record refers to the topic '{0}', which does not exist")]
    UnknownTopic(Arc<str>),
    /// The record creates a topic whose name or id exists already.
    #[error("a metadata record creates the topic '{0}', which exists already")]
    TopicExists(Arc<str>),
    /// The record changes a partition that its topic does not have.
    #[error("a metadata record refers to partition {1} of the topic {0}, which does not exist")]
    UnknownPartition(TopicId, PartitionIndex),
}

#[cfg(test)]
mod tests;
