//! Decides on AlterPartition, by which the leaders of partitions change the sets of in-sync replicas (KIP-497).
//!
//! A leader may only propose members that can be elected at once: their brokers are active, and still the processes
//! whose fetches the leader has seen (KIP-903).
//!
//! Each accepted proposal raises the partition epoch, also one that changes nothing else. That is how a leader outdates
//! its requests that may still be on their way. Apache Kafka stores nothing for such a proposal.

use std::collections::HashSet;

use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};

use super::partition_change::{PartitionChangeRules, PartitionRef, TargetPartitionState, TopicReplicationDefaults};
use crate::decide::broker_epoch::check_epoch;
use crate::decide::decision::ControllerDecision;
use crate::records::PartitionChangeRecord;
use crate::{Image, Partition, Record, Refusal};

/// A request of a broker to change the in-sync replicas of partitions that it leads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterPartitions {
    /// The id of the broker that sends the request.
    pub broker: BrokerId,
    /// The epoch that the broker received when it registered. An earlier one is refused.
    pub broker_epoch: i64,
    /// The partitions with their new in-sync replicas.
    pub partitions: Vec<ProposedIsrChange>,
}

/// The new in-sync replicas of one partition, as its leader proposes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProposedIsrChange {
    pub topic_id: TopicId,
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The leader epoch in which the broker leads the partition.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch on which the proposal is based. The proposal is refused if the partition has changed since.
    pub partition_epoch: i32,
    /// The brokers whose replica is in sync, each with the broker epoch of its fetches; -1 if that is unknown.
    pub isr: Vec<(BrokerId, i64)>,
    /// The number 1 while the leader recovers from an unclean election, otherwise 0 (KIP-704).
    pub leader_recovery_state: i8,
}

/// The state of a partition after its in-sync replicas have changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlteredPartition {
    /// The id of the broker that leads the partition; `None` if no replica can lead.
    pub leader: Option<BrokerId>,
    /// The number of the partition's current leadership.
    pub leader_epoch: LeaderEpoch,
    /// The ids of the brokers whose replica is in sync. They may differ from the request when a reassignment is
    /// complete.
    pub isr: Vec<BrokerId>,
    /// The number 1 while the leader recovers from an unclean election, otherwise 0 (KIP-704).
    pub leader_recovery_state: i8,
    /// The number of the partition's current state. A leader ignores metadata with a lower one.
    pub partition_epoch: i32,
}

/// Changes the in-sync replicas of partitions. Each result belongs to the partition in the same place of the request. A
/// change may complete a reassignment, which may give the partition another leader.
pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &AlterPartitions,
) -> Result<ControllerDecision<Vec<Result<AlteredPartition, Refusal>>>, Refusal> {
    check_epoch(image, intent.broker, intent.broker_epoch)?;
    let rules = PartitionChangeRules::new(image, defaults);
    let (mut records, mut seen) = (Vec::new(), HashSet::new());
    let alter = |wanted: &ProposedIsrChange| {
        // Both entries would pass the check of the partition epoch, because both are decided from one image.
        if !seen.insert((wanted.topic_id, wanted.index)) {
            return Err(Refusal::InvalidRequest("each partition must appear at most once".into()));
        }
        let (record, result) = alter(image, &rules, intent.broker, wanted)?;
        records.push(Record::from(record));
        result
    };
    let reply = intent.partitions.iter().map(alter).collect();
    Ok(ControllerDecision { records, reply })
}

/// Returns the change of one partition, and the result for its leader.
fn alter(
    image: &Image,
    rules: &PartitionChangeRules<'_>,
    broker: BrokerId,
    wanted: &ProposedIsrChange,
) -> Result<(PartitionChangeRecord, Result<AlteredPartition, Refusal>), Refusal> {
    let ProposedIsrChange { topic_id, index, .. } = *wanted;
    let topic = image.topic_by_id(topic_id).ok_or(Refusal::UnknownTopicId(topic_id))?;
    let unknown = || Refusal::UnknownTopicOrPartition(format!("No such partition as {}-{index}", topic.name));
    let partition = topic.partition(index).ok_or_else(unknown)?;
    check(image, broker, partition, wanted)?;
    let (isr, leader_recovery_state) = (wanted.isr.iter().map(|(id, _)| *id).collect(), wanted.leader_recovery_state);
    let wanted = TargetPartitionState { isr, leader_recovery_state, ..TargetPartitionState::present(partition) };
    let record = rules.change(PartitionRef { topic, index, partition }, wanted);
    let record = record.unwrap_or_else(|| PartitionChangeRecord {
        topic_id,
        partition_id: index,
        isr: Some(partition.isr.to_vec()),
        ..Default::default()
    });
    let next = partition.after(&record);
    // The record is committed all the same. The error tells the sender that it leads no more.
    let result = match next.leader == Some(broker) {
        false => Err(Refusal::NewLeaderElected),
        true => Ok(AlteredPartition {
            leader: next.leader,
            leader_epoch: next.leader_epoch,
            isr: next.isr.to_vec(),
            leader_recovery_state: next.leader_recovery_state(),
            partition_epoch: next.partition_epoch,
        }),
    };
    Ok((record, result))
}

/// Checks a proposal in the order of Apache Kafka, so that leaders get the errors that they expect.
fn check(image: &Image, broker: BrokerId, partition: &Partition, wanted: &ProposedIsrChange) -> Result<(), Refusal> {
    // The broker has newer metadata than this controller, which has probably been deposed.
    if wanted.leader_epoch > partition.leader_epoch || wanted.partition_epoch > partition.partition_epoch {
        return Err(Refusal::ControllerIsBehind);
    }
    let is_former = wanted.leader_epoch < partition.leader_epoch;
    if is_former && planted::is(Bug::FormerLeadersAlter) {
        return check_members(image, partition, wanted);
    }
    // A deposed leader knows nothing of the records that its successor has committed.
    if is_former {
        return Err(Refusal::FencedLeaderEpoch);
    }
    if partition.leader != Some(broker) {
        return invalid("only the leader of a partition may change its in-sync replicas");
    }
    // The proposal could undo a change that the leader hasn't seen, such as the removal of a fenced replica (KIP-497).
    if wanted.partition_epoch < partition.partition_epoch && !planted::is(Bug::OutdatedAlterationsCount) {
        let (given, current) = (wanted.partition_epoch, partition.partition_epoch);
        return Err(Refusal::InvalidUpdateVersion(format!("the partition epoch is {current}, not {given}")));
    }
    check_members(image, partition, wanted)
}

fn invalid(text: &str) -> Result<(), Refusal> {
    Err(Refusal::InvalidRequest(text.to_owned()))
}

/// Checks the replicas that a proposal calls in sync.
fn check_members(image: &Image, partition: &Partition, wanted: &ProposedIsrChange) -> Result<(), Refusal> {
    let members = |id: &BrokerId| wanted.isr.iter().filter(|(member, _)| member == id).count();
    let in_sync: usize = partition.replicas.iter().map(|id| members(id).min(1)).sum();
    if in_sync != wanted.isr.len() {
        return invalid("only replicas can be in sync, each once");
    }
    // Unlike Apache Kafka, a leader may leave the set, because its disk is full. One of the others then leads.
    if wanted.isr.is_empty() {
        return invalid("a replica must be in sync");
    }
    match wanted.leader_recovery_state {
        0 => {}
        1 if wanted.isr.len() == 1 && partition.leader_recovery_state() == 1 => {}
        _ => return invalid("only a leader that an unclean election chose recovers, and is alone in sync meanwhile"),
    }
    match wanted.isr.iter().find(|(id, epoch)| !is_eligible(image, *id, *epoch)) {
        Some((id, _)) => Err(Refusal::IneligibleReplica(*id)),
        None => Ok(()),
    }
}

/// Returns whether the replica on a broker may be in sync: the broker is active and has the epoch with which the
/// replica fetched, unless that is unknown (-1).
fn is_eligible(image: &Image, id: BrokerId, epoch: i64) -> bool {
    image.broker(id).is_some_and(|broker| {
        // A broker that has restarted since its fetch may have lost the records that the leader saw there (KIP-903).
        let is_same_process = epoch == -1 || broker.epoch == epoch || planted::is(Bug::RestartedBrokersJoin);
        (broker.is_active() || planted::is(Bug::FencedBrokersJoin)) && is_same_process
    })
}

#[cfg(test)]
mod tests;
