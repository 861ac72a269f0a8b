//! A topic and its partitions in the cluster metadata.

use std::sync::Arc;

use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId, Uuid};

use super::{Configs, RecordApplyError};
use crate::records::{DoubtfulElection, PartitionChangeRecord, PartitionRecord, TopicOriginRecord, TopicRecord};
use crate::reserved_directory_ids;

/// A topic with its partitions and configs.
#[derive(Debug, Clone, PartialEq)]
pub struct Topic {
    pub name: Arc<str>,
    /// The id of the topic, which differs from that of an earlier topic with the same name.
    pub id: TopicId,
    /// The partitions of the topic, sorted by partition number.
    pub partitions: Vec<Partition>,
    /// The configs that were set for the topic; others have the broker's defaults.
    pub configs: Arc<Configs>,
    /// The origin of a topic that an undelete or a fork has created; `None` for a topic that began empty.
    pub origin: Option<Arc<TopicOriginRecord>>,
}

impl Topic {
    /// Returns the ids of the deleted topics that this one continues, the latest first; none unless it was undeleted.
    pub fn former_ids(&self) -> impl Iterator<Item = TopicId> {
        let origin = self.origin.iter().filter(|origin| origin.is_undelete);
        origin.flat_map(|origin| std::iter::once(origin.source_id).chain(origin.former_ids.iter().copied()))
    }

    pub(super) fn new(r: &TopicRecord) -> Topic {
        Topic {
            name: Arc::clone(&r.name),
            id: r.topic_id,
            partitions: Vec::new(),
            configs: Arc::default(),
            origin: None,
        }
    }

    /// Returns a partition of the topic by its number; `None` if there is none.
    pub fn partition(&self, index: PartitionIndex) -> Option<&Partition> {
        self.partitions.get(usize::try_from(index.0).ok()?)
    }

    /// Returns all partitions of the topic with their numbers.
    pub fn partitions(&self) -> impl Iterator<Item = (PartitionIndex, &Partition)> {
        (0..).map(PartitionIndex).zip(&self.partitions)
    }

    /// Creates a partition, or replaces its state. The first one may share its lists with `others`.
    pub(super) fn put(&mut self, r: &PartitionRecord, others: &[Partition]) -> Result<(), RecordApplyError> {
        // The number of a partition is its place in the list, so a new one must follow the last.
        let at = usize::try_from(r.partition_id.0).ok().filter(|at| *at <= self.partitions.len());
        let at = at.ok_or(RecordApplyError::UnknownPartition(self.id, r.partition_id))?;
        let before = if at == 0 { others } else { &self.partitions[..at] };
        let partition = Partition::new(r, &before[before.len().saturating_sub(SHARERS)..]);
        match self.partitions.get_mut(at) {
            Some(known) => *known = partition,
            None => self.partitions.push(partition),
        }
        Ok(())
    }

    pub(super) fn change(&mut self, r: &PartitionChangeRecord) -> Result<(), RecordApplyError> {
        let unknown = RecordApplyError::UnknownPartition(self.id, r.partition_id);
        let at = usize::try_from(r.partition_id.0).map_err(|_| unknown.clone())?;
        self.partitions.get_mut(at).ok_or(unknown)?.assign(r);
        Ok(())
    }

    pub(super) fn has_elr(&self) -> bool {
        self.partitions.iter().any(|partition| !partition.elr().is_empty() || !partition.last_known_elr().is_empty())
    }

    /// Removes the eligible leader replicas of all partitions. Changes no epoch, like Apache Kafka.
    pub(super) fn clear_elr(&mut self) {
        self.partitions.iter_mut().for_each(|partition| {
            partition.with_rare(|rare| (rare.elr, rare.last_known_elr) = (Vec::new(), Vec::new()));
        });
    }
}

/// The number of partitions before a new one that are searched for equal lists, which the new one then shares. As many
/// brokers can take turns in the lists.
const SHARERS: usize = 8;

/// The replicas, the leader and the epochs of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partition {
    /// The ids of the brokers that have a replica of the partition, the preferred leader first.
    pub replicas: Arc<[BrokerId]>,
    /// The id of the log directory of each replica, in the order of `replicas`. See [`crate::reserved_directory_ids`].
    pub directories: Arc<[Uuid]>,
    /// The ids of the brokers whose replica is in sync, which means that it has every committed record.
    pub isr: Arc<[BrokerId]>,
    /// The id of the broker that leads the partition; `None` if no replica can lead.
    pub leader: Option<BrokerId>,
    /// The number of the partition's current leadership, which rises with each election.
    pub leader_epoch: LeaderEpoch,
    /// The number of the partition's current state, which rises with each change of leader or replicas.
    pub partition_epoch: i32,
    /// The fields that few partitions have; `None` if all of them are empty.
    rare: Option<Box<ReassignmentAndElrState>>,
}

/// The state of a partition during a reassignment or after a failure.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct ReassignmentAndElrState {
    removing_replicas: Vec<BrokerId>,
    adding_replicas: Vec<BrokerId>,
    elr: Vec<BrokerId>,
    last_known_elr: Vec<BrokerId>,
    leader_recovery_state: i8,
    doubtful_election: DoubtfulElection,
}

impl Partition {
    /// Returns the ids of the brokers that lose their replica in the current reassignment (KIP-455).
    pub fn removing_replicas(&self) -> &[BrokerId] {
        self.rare.as_ref().map_or(&[], |rare| &rare.removing_replicas)
    }

    /// Returns the ids of the brokers that get a replica in the current reassignment (KIP-455).
    pub fn adding_replicas(&self) -> &[BrokerId] {
        self.rare.as_ref().map_or(&[], |rare| &rare.adding_replicas)
    }

    /// Returns the ids of the brokers that may lead the partition if no replica is in sync (KIP-966).
    pub fn elr(&self) -> &[BrokerId] {
        self.rare.as_ref().map_or(&[], |rare| &rare.elr)
    }

    /// Returns the latest leader epoch that records can have. The loss of a leader raises the epoch, and nobody writes
    /// in that one.
    pub fn last_led_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.leader_epoch.0 - i32::from(self.leader.is_none()))
    }

    /// Returns the ids of the brokers that were eligible leaders until they crashed (KIP-966). Where replicas can't
    /// compare their logs, the list has the last leader instead, as in Apache Kafka.
    pub fn last_known_elr(&self) -> &[BrokerId] {
        self.rare.as_ref().map_or(&[], |rare| &rare.last_known_elr)
    }

    /// Returns whether the replica of `broker` has all committed records, unless a crash of the broker has lost some.
    pub fn had_all_records(&self, broker: BrokerId) -> bool {
        [&*self.isr, self.elr(), self.last_known_elr()].iter().any(|list| list.contains(&broker))
    }

    /// Returns 1 if an unclean election chose the leader, and the leader has not confirmed that it has recovered;
    /// otherwise 0.
    pub fn leader_recovery_state(&self) -> i8 {
        self.rare.as_ref().map_or(0, |rare| rare.leader_recovery_state)
    }

    /// Returns the latest election whose leader may lack committed records; the default if there was none.
    pub fn doubtful_election(&self) -> DoubtfulElection {
        self.rare.as_ref().map(|rare| rare.doubtful_election).unwrap_or_default()
    }

    /// Returns whether replicas of the partition are moving to other brokers (KIP-455).
    pub fn is_reassigning(&self) -> bool {
        !self.adding_replicas().is_empty() || !self.removing_replicas().is_empty()
    }

    /// Returns the state of the partition after the change in `r`.
    pub(crate) fn after(&self, r: &PartitionChangeRecord) -> Partition {
        let mut next = self.clone();
        next.assign(r);
        next
    }

    /// Returns the id of the log directory that has the replica of `broker`; `None` if the broker has no replica.
    pub fn directory(&self, broker: BrokerId) -> Option<Uuid> {
        let at = self.replicas.iter().position(|id| *id == broker)?;
        self.directories.get(at).copied()
    }

    /// Returns the state of a new partition. Lists that equal one of `before` are shared with it, because a cluster has
    /// many partitions and few different lists.
    fn new(r: &PartitionRecord, before: &[Partition]) -> Partition {
        let replicas = shared(&r.replicas, before.iter().map(|partition| &partition.replicas));
        let isr = shared(&r.isr, [&replicas].into_iter().chain(before.iter().map(|partition| &partition.isr)));
        let directories = directories(&r.directories, replicas.len());
        let directories = shared(&directories, before.iter().map(|partition| &partition.directories));
        let mut partition = Partition {
            replicas,
            directories,
            isr,
            leader: some_broker(r.leader),
            leader_epoch: r.leader_epoch,
            partition_epoch: r.partition_epoch,
            rare: None,
        };
        partition.with_rare(|rare| {
            *rare = ReassignmentAndElrState {
                removing_replicas: r.removing_replicas.clone(),
                adding_replicas: r.adding_replicas.clone(),
                elr: r.eligible_leader_replicas.clone().unwrap_or_default(),
                last_known_elr: r.last_known_elr.clone().unwrap_or_default(),
                leader_recovery_state: r.leader_recovery_state,
                doubtful_election: r.doubtful_election,
            }
        });
        partition
    }

    fn assign(&mut self, r: &PartitionChangeRecord) {
        if let Some(replicas) = &r.replicas {
            self.replicas = replicas.as_slice().into();
        }
        let known = r.directories.as_deref().unwrap_or(&self.directories);
        if known.len() != self.replicas.len() || r.directories.is_some() {
            self.directories = directories(known, self.replicas.len()).into();
        }
        if let Some(isr) = &r.isr {
            self.isr = shared(isr, [&self.replicas].into_iter());
        }
        // The record has no epochs. Each node counts them, so all must follow Kafka's rule exactly.
        if r.leader != PartitionChangeRecord::SAME_LEADER {
            self.leader = some_broker(r.leader);
            self.leader_epoch = LeaderEpoch(self.leader_epoch.0.saturating_add(1));
        }
        self.partition_epoch = self.partition_epoch.saturating_add(1);
        self.with_rare(|rare| {
            assign_list(&mut rare.removing_replicas, &r.removing_replicas);
            assign_list(&mut rare.adding_replicas, &r.adding_replicas);
            assign_list(&mut rare.elr, &r.eligible_leader_replicas);
            assign_list(&mut rare.last_known_elr, &r.last_known_elr);
            if r.leader_recovery_state >= 0 {
                rare.leader_recovery_state = r.leader_recovery_state;
            }
            if r.doubtful_election != DoubtfulElection::default() {
                rare.doubtful_election = r.doubtful_election;
            }
        });
    }

    /// Changes the fields that few partitions have, and frees their memory if they are empty afterwards.
    fn with_rare(&mut self, change: impl FnOnce(&mut ReassignmentAndElrState)) {
        let mut rare = self.rare.take().map(|rare| *rare).unwrap_or_default();
        change(&mut rare);
        self.rare = (rare != ReassignmentAndElrState::default()).then(|| Box::new(rare));
    }
}

fn some_broker(id: BrokerId) -> Option<BrokerId> {
    (id.0 >= 0).then_some(id)
}

fn assign_list(list: &mut Vec<BrokerId>, change: &Option<Vec<BrokerId>>) {
    if let Some(change) = change {
        list.clone_from(change);
    }
}

/// Returns the directories of a partition's replicas. Records of old Kafka versions have none.
fn directories(given: &[Uuid], replicas: usize) -> Vec<Uuid> {
    if given.len() == replicas { given.to_vec() } else { vec![reserved_directory_ids::MIGRATING; replicas] }
}

fn shared<'a, T: Clone + PartialEq + 'a>(list: &[T], mut known: impl Iterator<Item = &'a Arc<[T]>>) -> Arc<[T]> {
    known.find(|known| ***known == *list).cloned().unwrap_or_else(|| list.into())
}
