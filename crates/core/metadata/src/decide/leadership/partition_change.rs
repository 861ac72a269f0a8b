//! The rules for every change of a partition's replicas, in-sync replicas and leader.
//!
//! A decision describes the state that it wants, for example with fewer in-sync replicas.
//! [`PartitionChangeRules::change`] adds what follows from it:
//!
//! 1. A reassignment is complete when its new replicas are in sync (KIP-455).
//! 2. Too few in-sync replicas can't commit records. Who leaves them then still has all committed records, and stays an
//!    eligible leader (KIP-966). After a crash of its broker, it is a last known eligible leader.
//! 3. The leader stays if it can. Otherwise the first replica in the assignment that is in sync and active leads.
//!    Without one, the partition has no leader until the logs of its replicas are compared
//!    ([`super::unclean_recovery`]). Where a replica can't take part in that, Kafka's rule holds: an eligible leader
//!    leads, or else the last known leader, or any replica if `unclean.leader.election.enable` allows it.
//! 4. A new leader begins a new leader epoch. So does the loss of a replica, which thus can't fetch any more.

use record::planted::{self, Bug};
use record::{BrokerId, PartitionIndex, Uuid};

use crate::features::ELR_VERSION;
use crate::records::PartitionChangeRecord;
use crate::{Image, Partition, Topic, reserved_directory_ids};

/// The config with the number of replicas that must be in sync to commit records.
pub(crate) const MIN_IN_SYNC: &str = "min.insync.replicas";
const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";

/// The settings of the controller's node for topics that have no values of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicReplicationDefaults {
    /// The id of the controller's node, whose configs may have been changed at run time.
    pub node: BrokerId,
    /// `true` if a replica that isn't in sync may lead when no other can (`unclean.leader.election.enable`).
    pub unclean_leader_election: bool,
    /// The number of replicas that must be in sync to commit records (`min.insync.replicas`).
    pub min_insync_replicas: u32,
}

impl Default for TopicReplicationDefaults {
    fn default() -> TopicReplicationDefaults {
        TopicReplicationDefaults { node: BrokerId::NONE, unclean_leader_election: false, min_insync_replicas: 1 }
    }
}

/// A partition of the cluster, with its topic and its number.
#[derive(Clone, Copy)]
pub(crate) struct PartitionRef<'a> {
    pub(crate) topic: &'a Topic,
    pub(crate) index: PartitionIndex,
    pub(crate) partition: &'a Partition,
}

/// Returns all partitions of the cluster, sorted by topic name and number.
pub(crate) fn partitions(image: &Image) -> impl Iterator<Item = PartitionRef<'_>> {
    image
        .topics()
        .iter()
        .flat_map(|topic| topic.partitions().map(move |(index, partition)| PartitionRef { topic, index, partition }))
}

/// The state that a decision wants for a partition.
pub(crate) struct TargetPartitionState {
    /// The brokers that have a replica, the preferred leader first. During a reassignment they include those in
    /// `removing`.
    pub(crate) replicas: Vec<BrokerId>,
    /// The members of `replicas` that the reassignment adds.
    pub(crate) adding: Vec<BrokerId>,
    /// The members of `replicas` that the reassignment removes when it is complete.
    pub(crate) removing: Vec<BrokerId>,
    pub(crate) isr: Vec<BrokerId>,
    pub(crate) leader_recovery_state: i8,
    /// A replica that lies in another log directory from now on.
    pub(crate) directory: Option<(BrokerId, Uuid)>,
    /// The brokers whose replica may lack committed records, so that nothing counts that the metadata know about it.
    pub(crate) damaged: Vec<BrokerId>,
    /// A broker that has crashed and still has its disks. Its replica lacks no committed record if the crash lost none.
    pub(crate) crashed: Option<BrokerId>,
    /// A broker that is no last known eligible leader any more, because its directories are not those of its last
    /// process.
    pub(crate) forgotten: Option<BrokerId>,
    /// A broker that has none of its former log directories.
    pub(crate) emptied: Option<BrokerId>,
    /// The leader that the decision has chosen itself, as by a comparison of the logs.
    pub(crate) recovered: Option<ElectedLeader>,
    /// `true` if the preferred leader shall lead, even if the present one could stay.
    pub(crate) prefers_first: bool,
    /// `true` if any replica may lead when no other can, whatever the configs of the topic say.
    pub(crate) accepts_loss: bool,
}

impl TargetPartitionState {
    /// Returns the present state of a partition, of which the caller changes what it wants otherwise.
    pub(crate) fn present(partition: &Partition) -> TargetPartitionState {
        TargetPartitionState {
            replicas: partition.replicas.to_vec(),
            adding: partition.adding_replicas().to_vec(),
            removing: partition.removing_replicas().to_vec(),
            isr: partition.isr.to_vec(),
            leader_recovery_state: partition.leader_recovery_state(),
            directory: None,
            damaged: Vec::new(),
            crashed: None,
            forgotten: None,
            emptied: None,
            recovered: None,
            prefers_first: false,
            accepts_loss: false,
        }
    }

    /// Ends the reassignment if all new replicas are in sync. One that leaves fewer replicas than before also waits
    /// until all that stay are in sync. Otherwise its end could leave a single replica in sync, although the old ones
    /// still are.
    fn complete_reassignment(&mut self) {
        if self.adding.is_empty() && self.removing.is_empty() {
            return;
        }
        let isr = without(&self.isr, &self.removing);
        let replicas = without(&self.replicas, &self.removing);
        let awaited = if self.adding.len() < self.removing.len() { &replicas } else { &self.adding };
        // The old replicas leave only when one that stays has all records (KIP-455).
        if !isr.is_empty() && awaited.iter().all(|id| isr.contains(id)) {
            (self.replicas, self.isr) = (replicas, isr);
            (self.adding, self.removing) = (Vec::new(), Vec::new());
        }
    }
}

/// The rules for one decision, with the cluster metadata on which it is based.
#[derive(Clone, Copy)]
pub(crate) struct PartitionChangeRules<'a> {
    pub(super) image: &'a Image,
    defaults: &'a TopicReplicationDefaults,
    has_elr: bool,
    /// A broker that can't lead from now on. The image doesn't show that yet.
    leaving: Option<BrokerId>,
    /// A broker that is no longer fenced. The image doesn't show that yet.
    returning: Option<BrokerId>,
}

impl<'a> PartitionChangeRules<'a> {
    pub(crate) fn new(image: &'a Image, defaults: &'a TopicReplicationDefaults) -> PartitionChangeRules<'a> {
        PartitionChangeRules {
            image,
            defaults,
            has_elr: image.feature(ELR_VERSION) > 0,
            leaving: None,
            returning: None,
        }
    }

    /// Returns the rules for a decision after which `broker` can't lead.
    pub(crate) fn without(self, broker: BrokerId) -> PartitionChangeRules<'a> {
        PartitionChangeRules { leaving: Some(broker), ..self }
    }

    /// Returns the rules for a decision after which `broker` is no longer fenced.
    pub(crate) fn with(self, broker: BrokerId) -> PartitionChangeRules<'a> {
        PartitionChangeRules { returning: Some(broker), ..self }
    }

    /// Returns the record that takes a partition to the wanted state, with all that follows from it; `None` if nothing
    /// changes.
    pub(crate) fn change(
        &self,
        known: PartitionRef<'_>,
        mut wanted: TargetPartitionState,
    ) -> Option<PartitionChangeRecord> {
        let PartitionRef { topic, index, partition } = known;
        // Before the election, which must not choose a replica that the reassignment removes.
        wanted.complete_reassignment();
        let directories = self.directories(partition, &wanted);
        // Before the election, too: an eligible leader is a candidate when no replica is in sync.
        let mut elr = self.eligible_leaders(known, &wanted);
        let election = wanted.recovered.or_else(|| self.elect(known, &wanted, &elr, directories.as_deref()));
        let leader = election.map(|elected| elected.leader);
        match election {
            Some(ElectedLeader { leader, is_clean: false }) => {
                // The records of this replica count as committed from now on.
                (wanted.isr, elr, wanted.leader_recovery_state) = (vec![leader], Vec::new(), 1);
            }
            Some(ElectedLeader { leader, is_clean: true }) if wanted.isr.is_empty() => {
                // A leader is always in sync, and no replica is in both lists.
                wanted.isr = vec![leader];
                elr.retain(|id| *id != leader);
            }
            // Without the feature, the last in-sync replicas are remembered as such, because only they may lead again.
            None if wanted.isr.is_empty() && !self.has_elr => wanted.isr = partition.isr.to_vec(),
            _ => {}
        }
        let has_lost_replica = partition.replicas.iter().any(|id| !wanted.replicas.contains(id));
        // A new leader epoch keeps a removed replica from fetching on.
        let is_same_term = leader == partition.leader && !has_lost_replica;
        let recovery_changes = wanted.leader_recovery_state != partition.leader_recovery_state();
        let last_known = match election {
            Some(ElectedLeader { is_clean: false, .. }) => Vec::new(),
            _ if self.compares_logs(&wanted.replicas) => match self.last_known_eligible_leaders(known, &wanted, &elr) {
                crashed if crashed.is_empty() && leader.is_none() => last_eligible_leader(partition, &elr),
                crashed => crashed,
            },
            _ => self.last_known_leader(partition, &wanted, leader),
        };
        let unchanged = PartitionChangeRecord { topic_id: topic.id, partition_id: index, ..Default::default() };
        let record = PartitionChangeRecord {
            isr: changed(wanted.isr, &partition.isr),
            // Naming a leader raises the leader epoch, even if it is the present one.
            leader: if is_same_term { unchanged.leader } else { leader.unwrap_or(BrokerId::NONE) },
            replicas: changed(wanted.replicas, &partition.replicas),
            removing_replicas: changed(wanted.removing, partition.removing_replicas()),
            adding_replicas: changed(wanted.adding, partition.adding_replicas()),
            leader_recovery_state: if recovery_changes { wanted.leader_recovery_state } else { -1 },
            eligible_leader_replicas: changed(elr, partition.elr()),
            last_known_elr: changed(last_known, partition.last_known_elr()),
            directories: directories.and_then(|directories| changed(directories, &partition.directories)),
            ..unchanged.clone()
        };
        (record != unchanged).then_some(record)
    }

    /// Returns whether a replica that isn't in sync may lead the topic's partitions when no other can.
    pub(crate) fn permits_unclean_election(&self, topic: &Topic) -> bool {
        match self.config(topic, UNCLEAN_ELECTION) {
            Some(value) => value.trim().eq_ignore_ascii_case("true"),
            None => self.defaults.unclean_leader_election,
        }
    }

    /// Returns whether a partition with these replicas gets its leader by a comparison of their logs, when none is in
    /// sync.
    pub(crate) fn compares_logs(&self, replicas: &[BrokerId]) -> bool {
        let describes_logs = |id: &BrokerId| self.image.broker(*id).is_some_and(|broker| broker.is_ottla());
        replicas.len() > 1 && replicas.iter().all(describes_logs) && !planted::is(Bug::LogsAreNotCompared)
    }

    /// Returns whether the cluster has the feature of eligible leader replicas.
    pub(crate) fn has_elr(&self) -> bool {
        self.has_elr
    }

    /// Returns the epoch of a broker's registration; `None` if it isn't registered.
    pub(crate) fn broker_epoch(&self, id: BrokerId) -> Option<i64> {
        self.image.broker(id).map(|broker| broker.epoch)
    }

    /// Returns the leader of a partition in its wanted state; `None` if no replica can lead.
    fn elect(
        &self,
        known: PartitionRef<'_>,
        wanted: &TargetPartitionState,
        elr: &[BrokerId],
        directories: Option<&[Uuid]>,
    ) -> Option<ElectedLeader> {
        let partition = known.partition;
        let directory = |id: &BrokerId| match directories {
            Some(directories) => {
                let at = wanted.replicas.iter().position(|replica| replica == id)?;
                directories.get(at).copied()
            }
            None => partition.directory(*id),
        };
        let can_lead = |id: &&BrokerId| self.can_lead(**id, directory(id));
        let compares_logs = self.compares_logs(&wanted.replicas);
        // Without the feature, the last replica in sync stays in the set through crashes and new disks.
        if compares_logs && !self.has_elr && partition.leader.is_none() {
            return None;
        }
        let is_eligible = |id: &BrokerId| !compares_logs && wanted.isr.is_empty() && elr.contains(id);
        let has_all_records = |id: &&BrokerId| wanted.isr.contains(id) || is_eligible(id);
        let preferred = wanted.replicas.first().filter(|_| wanted.prefers_first);
        // The present leader stays if it can, because each election interrupts the clients.
        let mut in_order = preferred.into_iter().chain(&partition.leader).chain(&wanted.replicas);
        // The records of a leader whose log directory has failed can still be read. A follower that reads them can lead
        // then.
        let reader = || partition.leader.as_ref().filter(|id| wanted.isr.contains(id) && self.can_lead(**id, None));
        if let Some(leader) = in_order.find(|id| has_all_records(id) && can_lead(id)).or_else(reader) {
            return Some(ElectedLeader { leader: *leader, is_clean: true });
        }
        // The election waits until the replicas have described their logs.
        if compares_logs {
            return None;
        }
        // The list has several brokers if the logs of the partition were compared until now.
        let has_no_better = self.has_elr && wanted.isr.is_empty() && elr.is_empty();
        let mut last_known = partition.last_known_elr().iter().filter(|_| has_no_better);
        let last_known = last_known.find(|id| wanted.replicas.contains(id) && can_lead(id));
        let any = || {
            let is_permitted = wanted.accepts_loss || self.permits_unclean_election(known.topic);
            wanted.replicas.iter().find(can_lead).filter(|_| is_permitted)
        };
        // The last known leader has crashed since it led, so its election is unclean too.
        last_known.or_else(any).map(|leader| ElectedLeader { leader: *leader, is_clean: false })
    }

    /// Returns whether a broker may lead a partition whose replica lies in `directory`: the broker is active, and the
    /// directory works.
    pub(crate) fn can_lead(&self, id: BrokerId, directory: Option<Uuid>) -> bool {
        let is_fenced = |fenced: bool| fenced && self.returning != Some(id);
        self.leaving != Some(id)
            && self.image.broker(id).is_some_and(|broker| {
                !is_fenced(broker.fenced)
                    && !broker.in_controlled_shutdown
                    && directory.is_none_or(|directory| broker.has_online_dir(directory))
            })
    }

    /// Returns the eligible leaders of a partition in its wanted state: the replicas that have left the in-sync ones
    /// while these were too few to commit records.
    fn eligible_leaders(&self, known: PartitionRef<'_>, wanted: &TargetPartitionState) -> Vec<BrokerId> {
        let (partition, count) = (known.partition, wanted.replicas.len());
        // While records can be committed, a replica that isn't in sync falls behind the high watermark (KIP-966).
        if !self.has_elr || self.can_commit(known, wanted) {
            return Vec::new();
        }
        // Nobody has the records that the only replica may have lost, so there is no better leader.
        let is_damaged = |id: &BrokerId| (wanted.damaged.contains(id) || wanted.crashed == Some(*id)) && count > 1;
        let had_all_records = |id: &BrokerId| partition.isr.contains(id) || partition.elr().contains(id);
        let replicas = wanted.replicas.iter().copied();
        replicas.filter(|id| had_all_records(id) && !wanted.isr.contains(id) && !is_damaged(id)).collect()
    }

    /// Returns the replicas that would be eligible leaders if their broker had not crashed since they left the in-sync
    /// ones.
    fn last_known_eligible_leaders(
        &self,
        known: PartitionRef<'_>,
        wanted: &TargetPartitionState,
        elr: &[BrokerId],
    ) -> Vec<BrokerId> {
        if !self.has_elr || self.can_commit(known, wanted) {
            return Vec::new();
        }
        let is_listed = |id: &BrokerId| wanted.isr.contains(id) || elr.contains(id);
        let is_doubtful = |id: &BrokerId| wanted.damaged.contains(id) || wanted.forgotten == Some(*id);
        let replicas = wanted.replicas.iter().copied();
        replicas.filter(|id| known.partition.had_all_records(*id) && !is_listed(id) && !is_doubtful(id)).collect()
    }

    /// Returns whether enough replicas are in sync in the wanted state for the leader to commit records.
    fn can_commit(&self, known: PartitionRef<'_>, wanted: &TargetPartitionState) -> bool {
        // The leader may not count the replicas that are still being added: see `Image::exempts_adding_replicas`.
        let established = wanted.replicas.len().saturating_sub(wanted.adding.len()).max(1);
        wanted.isr.len() >= established.min(self.min_in_sync(known.topic))
    }

    /// Returns the last leader of a partition that will have none, as the list that the metadata has for it. With
    /// `leader` the list is empty. Unlike in Apache Kafka, a broker that returns with new disks is not listed: the
    /// others would truncate their logs to its empty one.
    fn last_known_leader(
        &self,
        partition: &Partition,
        wanted: &TargetPartitionState,
        leader: Option<BrokerId>,
    ) -> Vec<BrokerId> {
        let last = match (leader, partition.last_known_elr()) {
            _ if !self.has_elr => &[],
            (Some(_), _) => &[],
            (None, []) => partition.leader.as_slice(),
            (None, known) => known,
        };
        without(last, wanted.emptied.as_slice())
    }

    /// Returns the number of replicas that must be in sync to commit records, if the partition has so many.
    pub(crate) fn min_in_sync(&self, topic: &Topic) -> usize {
        let number = self.config(topic, MIN_IN_SYNC).and_then(|value| value.trim().parse().ok());
        number.unwrap_or(self.defaults.min_insync_replicas as usize)
    }

    /// Returns the value of a topic's config that was set at run time, for the topic or as a default; `None` without
    /// any.
    fn config<'t>(&'t self, topic: &'t Topic, key: &str) -> Option<&'t str> {
        let of_node = || self.image.broker_configs(self.defaults.node)?.value(key);
        // Kafka's precedence: the topic, then this node, then all brokers (KIP-226).
        topic.configs.value(key).or_else(of_node).or_else(|| self.image.default_broker_configs().value(key))
    }

    /// Returns the log directories of the wanted replicas; `None` if they stay as they are.
    fn directories(&self, partition: &Partition, wanted: &TargetPartitionState) -> Option<Vec<Uuid>> {
        let directory = |id: &BrokerId| match wanted.directory {
            Some((broker, directory)) if broker == *id => directory,
            _ => partition.directory(*id).unwrap_or_else(|| directory_of_new_replica(self.image, *id)),
        };
        let may_change = wanted.directory.is_some() || *wanted.replicas != *partition.replicas;
        may_change.then(|| wanted.replicas.iter().map(directory).collect())
    }
}

/// Returns a list with one of the eligible leaders `elr`, if possible the last leader. A controller of Apache Kafka
/// that takes the partition over needs exactly one last known leader, in case all eligible ones return from a crash.
fn last_eligible_leader(partition: &Partition, elr: &[BrokerId]) -> Vec<BrokerId> {
    let preferred = partition.leader.iter().chain(partition.last_known_elr()).chain(elr);
    preferred.filter(|id| elr.contains(id)).take(1).copied().collect()
}

impl Image {
    /// Returns whether leaders may leave the replicas that a reassignment adds out of the number that caps
    /// `min.insync.replicas`, so that a partition takes records while it gets more replicas.
    ///
    /// Every controller must count so. One of Apache Kafka would take replicas for eligible leaders that lack the
    /// records committed meanwhile. The other way round is safe: for a leader that demands more replicas than the
    /// controller expects, the controller only knows fewer eligible leaders.
    pub fn exempts_adding_replicas(&self) -> bool {
        // A registration can't be removed. That of a node which has left the quorum has no listeners.
        let mut controllers = self.controllers().filter(|known| !known.end_points.is_empty()).peekable();
        controllers.peek().is_some() && controllers.all(|known| self.has_ottla_controller(known.controller_id))
    }
}

/// The leader that an election has chosen.
#[derive(Clone, Copy)]
pub(crate) struct ElectedLeader {
    pub(crate) leader: BrokerId,
    /// `true` if the leader has all committed records.
    pub(crate) is_clean: bool,
}

/// Returns the log directory of a new replica on a broker: the only one that the broker has. A broker with several
/// chooses one itself and reports it.
pub(crate) fn directory_of_new_replica(image: &Image, broker: BrokerId) -> Uuid {
    match image.broker(broker).map(|broker| &*broker.log_dirs) {
        Some([only]) => *only,
        _ => reserved_directory_ids::UNASSIGNED,
    }
}

/// Returns the members of `ids` that are not in `others`.
pub(crate) fn without(ids: &[BrokerId], others: &[BrokerId]) -> Vec<BrokerId> {
    ids.iter().copied().filter(|id| !others.contains(id)).collect()
}

fn changed<T: PartialEq>(list: Vec<T>, present: &[T]) -> Option<Vec<T>> {
    (list != present).then_some(list)
}

#[cfg(test)]
mod tests;
