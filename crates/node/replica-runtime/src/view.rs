//! Gives request handlers a consistent view of the cluster: the metadata image together with the open partitions of
//! that image.
//!
//! The thread `hosting` publishes a new view after each change. A request keeps its view, so the state doesn't change
//! while it is handled.

use std::sync::Arc;

use access::{Authorizer, AuthorizerSettings};
use foldhash::fast::RandomState;
use metadata::Image;
use metadata::image::{Acls, ChangeLog};
use record::{PartitionIndex, Uuid};
use rpds::HashTrieMapSync;
use security::authentication::DelegationTokenSecrets;
use wire::{ErrorCode, KafkaError};

use crate::log_dirs::Stray;
use crate::partition::Partition;

/// The number of partitions that a request to the controller may name beyond those of the cluster.
const UNKNOWN_PARTITIONS_MAX: usize = 10_000;

/// The cluster metadata at one offset of the metadata log, with all topics and the partitions that this node hosts.
#[derive(Clone, Default)]
pub struct View {
    image: Arc<Image>,
    quorum: Arc<quorum::QuorumStatus>,
    /// The ACLs in force; `None` if all clients may do everything.
    authorizer: Option<Arc<Authorizer>>,
    /// The ACLs that the authorizer has. Those of the first view are newer than its empty image.
    acls: Arc<Acls>,
    /// The secrets of the delegation tokens; `None` if the node serves no tokens.
    delegation: Option<Arc<DelegationTokenSecrets>>,
    strays: Arc<[Stray]>,
    by_name: HashTrieMapSync<Arc<str>, Arc<HostedTopic>, RandomState>,
    by_id: HashTrieMapSync<Uuid, Arc<HostedTopic>, RandomState>,
    /// The changes of the topics, in the metadata or on this node.
    changes: ChangeLog,
    /// The changes up to the view before this one. Those of this view may not have reached the partitions yet.
    settled: ViewMark,
}

/// A point in the history of the views, at which a task has seen all topics. The default lies before all views.
#[derive(Clone, Default)]
pub struct ViewMark(ChangeLog);

/// A topic of the cluster, with those of its partitions that this node hosts.
pub struct HostedTopic {
    pub name: Arc<str>,
    pub id: Uuid,
    /// All partitions of the topic by their index, also those that only other brokers have.
    pub partitions: Vec<HostedPartition>,
}

/// A partition of a topic, as far as this node hosts it.
#[derive(Clone)]
pub enum HostedPartition {
    /// A partition of which this node has a replica with an open log. The partition knows whether this node leads it.
    Open(Arc<Partition>),
    /// A partition of which this node has a replica whose log could not be opened. The node tries again from time to
    /// time.
    Offline,
    /// A partition of which only other brokers have replicas.
    Elsewhere,
}

impl View {
    /// Returns a view without topics, in which `acls` decide what clients may do. The views that follow it have the
    /// ACLs of their images.
    pub fn restricted(settings: AuthorizerSettings, acls: &Arc<Acls>) -> View {
        let authorizer = Authorizer::new(settings, acls.iter().map(|(_, acl)| Arc::clone(acl)));
        View { authorizer: Some(Arc::new(authorizer)), acls: Arc::clone(acls), ..View::default() }
    }

    /// Returns the authorizer, which decides what clients may do; `None` if they may do everything.
    pub fn authorizer(&self) -> Option<&Arc<Authorizer>> {
        self.authorizer.as_ref()
    }

    /// Returns this view with the delegation tokens of `delegation`. The views that follow it have the tokens of their
    /// images.
    pub fn with_delegation(self, delegation: Option<DelegationTokenSecrets>) -> View {
        View { delegation: delegation.map(Arc::new), ..self }
    }

    /// Returns the secrets of the delegation tokens; `None` if the node serves no tokens.
    pub fn delegation(&self) -> Option<&DelegationTokenSecrets> {
        self.delegation.as_deref()
    }

    /// Returns this view with the `strays` of the node.
    pub fn with_strays(self, strays: &[Stray]) -> View {
        View { strays: strays.into(), ..self }
    }

    /// Returns the logs that this node keeps and doesn't serve.
    pub fn strays(&self) -> &[Stray] {
        &self.strays
    }

    /// Returns whether the metadata has lost changes, so that any node may have strays.
    pub fn is_rolled_back(&self) -> bool {
        metadata::rollback::is_pending(self.image())
    }

    /// Returns whether this node has a stray of the topic `name`, which the metadata may have lost.
    pub fn has_stray(&self, name: &str) -> bool {
        self.strays.iter().any(|stray| stray.is_of(name) && !stray.is_deleted)
    }

    /// Returns the cluster metadata of this view.
    pub fn image(&self) -> &Arc<Image> {
        &self.image
    }

    /// Returns whether a request that names this number of partitions has far more than the cluster. Each of them would
    /// cost the controller a message, although it takes four bytes in the request.
    pub fn are_too_many_partitions(&self, named: usize) -> bool {
        named > UNKNOWN_PARTITIONS_MAX + self.image().topics().partition_counts().all
    }

    /// Returns the state of the quorum that keeps the metadata log: its leader, voters and offsets.
    pub fn quorum(&self) -> &quorum::QuorumStatus {
        &self.quorum
    }

    /// Returns this view with a newer state of the quorum that keeps the metadata log.
    pub fn with_quorum(self, quorum: quorum::QuorumStatus) -> View {
        View { quorum: Arc::new(quorum), ..self }
    }

    /// Returns whether the cluster metadata of this view is newer than `image`, which must then not replace it.
    pub fn is_newer_than(&self, image: &Image) -> bool {
        self.image.end().offset > image.end().offset
    }

    /// Returns the topic with this name, with its partitions on this node; `None` if it doesn't exist.
    pub fn topic(&self, name: &str) -> Option<&HostedTopic> {
        self.by_name.get(name).map(Arc::as_ref)
    }

    /// Returns the topic with this id, with its partitions on this node; `None` if it doesn't exist.
    pub fn topic_by_id(&self, id: Uuid) -> Option<&HostedTopic> {
        self.by_id.get(&id).map(Arc::as_ref)
    }

    /// Returns the same topic as [`View::topic`], for a caller that keeps it.
    pub(crate) fn shared_topic(&self, name: &str) -> Option<&Arc<HostedTopic>> {
        self.by_name.get(name)
    }

    /// Returns the same topic as [`View::topic_by_id`], for a caller that keeps it.
    pub(crate) fn shared_topic_by_id(&self, id: Uuid) -> Option<&Arc<HostedTopic>> {
        self.by_id.get(&id)
    }

    /// Returns all topics of the cluster with their partitions on this node, in no particular order.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<HostedTopic>> {
        self.by_id.values()
    }

    /// Returns the topics that may have changed since `mark`. After a change of a broker, these are all topics.
    pub fn topics_since(&self, mark: &ViewMark) -> Vec<&HostedTopic> {
        match self.changes.since(&mark.0) {
            Some(ids) => ids.into_iter().filter_map(|id| self.topic_by_id(id)).collect(),
            None => self.topics().map(Arc::as_ref).collect(),
        }
    }

    /// Returns the mark for a task that has dealt with all [`View::topics_since`] its last one.
    pub fn mark(&self) -> ViewMark {
        self.settled.clone()
    }

    /// Returns whether this node leads any partition in an earlier epoch than its log has.
    pub fn leads_in_outdated_epoch(&self) -> bool {
        self.topics().flat_map(|topic| topic.open_partitions()).any(|open| open.leads_in_outdated_epoch())
    }

    /// Corrects the leader epochs that a recovery has doubted, and that no leader has had. The metadata of this view
    /// must be newer than the start of the node.
    pub fn refute_damaged_epochs(&self) {
        for open in self.topics().flat_map(|topic| topic.open_partitions()) {
            let assigned = self.image().topic_by_id(open.topic_id()).and_then(|topic| topic.partition(open.index()));
            assigned.inspect(|assigned| open.refute_epoch_above(assigned.leader_epoch));
        }
    }

    /// Returns the number of replicas on this node whose logs could not be opened.
    pub fn offline_replicas(&self) -> usize {
        let partitions = self.topics().flat_map(|topic| &topic.partitions);
        partitions.filter(|hosted| matches!(hosted, HostedPartition::Offline)).count()
    }

    /// Returns the number of segments on this node that are known to be damaged.
    pub fn damaged_segments(&self) -> usize {
        self.topics().flat_map(|topic| topic.open_partitions()).map(|open| open.reader().damaged_segments()).sum()
    }

    /// Returns the view that follows this one, for the metadata `image`. `opened` are the topics that are new or have
    /// changed; topics that `image` lacks are left out.
    pub fn next(&self, image: Arc<Image>, opened: Vec<HostedTopic>) -> View {
        let mut next = View { settled: ViewMark(self.changes.clone()), ..self.clone() };
        // Before the new topics, which may have the names of deleted ones.
        for topic in image.topics().deleted_since(self.image.topics()) {
            next.by_id.remove_mut(&topic.id);
            next.by_name.remove_mut(&topic.name);
        }
        let changed = image.changed_topics(&self.image).into_iter().map(|topic| topic.id);
        changed.chain(opened.iter().map(|topic| topic.id)).for_each(|id| next.changes.note(id, image.topics().len()));
        if !image.shares_brokers_with(&self.image) {
            next.changes = ChangeLog::unrelated();
        }
        for topic in opened.into_iter().map(Arc::new) {
            next.by_name.insert_mut(Arc::clone(&topic.name), Arc::clone(&topic));
            next.by_id.insert_mut(topic.id, topic);
        }
        // The first view has stored ACLs, which its empty image must not replace.
        if !Arc::ptr_eq(&self.image, &image) && !Arc::ptr_eq(&self.acls, image.acls()) {
            next.authorizer.iter_mut().for_each(|rules| image.acls().update(Arc::make_mut(rules), &self.acls));
            next.acls = Arc::clone(image.acls());
        }
        if let Some(delegation) = next.delegation.as_mut().filter(|_| !Arc::ptr_eq(self.image.tokens(), image.tokens()))
        {
            *delegation = Arc::new(delegation.with_tokens(image.tokens()));
        }
        next.image = image;
        next
    }
}

impl HostedTopic {
    /// Returns the partitions whose logs this node has open, whether it leads them or not.
    pub fn open_partitions(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.partitions.iter().filter_map(HostedPartition::open)
    }

    /// Returns the partition with this index if its log is open on this node.
    pub fn open_partition(&self, index: PartitionIndex) -> Option<&Arc<Partition>> {
        self.hosted(index)?.open()
    }

    /// Returns whether this node has a replica of the partition with this index whose log could not be opened.
    pub fn is_offline(&self, index: PartitionIndex) -> bool {
        matches!(self.hosted(index), Some(HostedPartition::Offline))
    }

    /// Returns whether this node has a replica of any partition of the topic.
    pub fn has_replicas(&self) -> bool {
        self.partitions.iter().any(|hosted| !matches!(hosted, HostedPartition::Elsewhere))
    }

    /// Returns whether this node has a replica of any partition of the topic whose log could not be opened.
    pub fn has_offline(&self) -> bool {
        self.partitions.iter().any(|hosted| matches!(hosted, HostedPartition::Offline))
    }

    /// Returns whether this node has a replica of the partition with this index that [`Partition::may_be_replaced`].
    pub fn may_be_replaced(&self, index: PartitionIndex) -> bool {
        self.open_partition(index).is_some_and(|partition| partition.may_be_replaced())
    }

    /// Returns the partition with this index, which this node leads.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER when another broker leads the partition or may do so, or none. Otherwise those of
    /// [`HostedTopic::replica`].
    pub fn partition(&self, index: PartitionIndex) -> Result<&Arc<Partition>, KafkaError> {
        let partition = self.replica(index)?;
        let serves = partition.is_led_here() && !partition.may_be_replaced();
        serves.then_some(partition).ok_or_else(|| ErrorCode::NOT_LEADER_OR_FOLLOWER.into())
    }

    /// Returns the partition with this index, whether this node leads it or not.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR when its log could not be opened, or NOT_LEADER_OR_FOLLOWER when
    /// only other brokers have replicas.
    pub fn replica(&self, index: PartitionIndex) -> Result<&Arc<Partition>, KafkaError> {
        match self.hosted(index) {
            Some(HostedPartition::Open(partition)) => Ok(partition),
            Some(HostedPartition::Offline) => Err(ErrorCode::KAFKA_STORAGE_ERROR.into()),
            Some(HostedPartition::Elsewhere) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER.into()),
            None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into()),
        }
    }

    fn hosted(&self, index: PartitionIndex) -> Option<&HostedPartition> {
        self.partitions.get(usize::try_from(index.0).ok()?)
    }
}

impl HostedPartition {
    fn open(&self) -> Option<&Arc<Partition>> {
        match self {
            HostedPartition::Open(partition) => Some(partition),
            HostedPartition::Offline | HostedPartition::Elsewhere => None,
        }
    }
}
