//! Decides on AlterPartitionReassignments, which moves replicas to other brokers (KIP-455).
//!
//! ```text
//! replicas        adding   removing   event
//! [0, 1]          []       []         a client wants the replicas [2, 1]
//! [2, 1, 0]       [2]      [0]        the replica on broker 2 copies the partition
//! [2, 1]          []       []         it is in sync
//! ```
//!
//! The last step belongs to the change of the in-sync replicas that makes it possible
//! ([`PartitionChangeRules::change`]).

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use record::{BrokerId, PartitionIndex};

use super::replica_placement;
use super::replica_placement::bad_assignment;
use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::partition_change::{
    PartitionChangeRules, PartitionRef, TargetPartitionState, TopicReplicationDefaults, without,
};
use crate::topic_growth::{self, Growth, SAFE_REPLICAS};
use crate::{Image, MAX_TOPIC_NAME_LEN, Partition, Record, Refusal};

/// A request to move replicas of partitions to other brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReassignReplicas {
    /// The partitions with the brokers that shall have their replicas.
    pub partitions: Vec<Reassignment>,
    /// `true` if a partition may get another number of replicas (KIP-860).
    pub may_change_factor: bool,
    /// `true` if the request chooses the replication factor of its topics, also where no partition gets another one.
    pub chooses_factor: bool,
}

/// The brokers that shall have the replicas of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reassignment {
    pub topic: Arc<str>,
    /// The number of the partition in its topic, from 0.
    pub index: PartitionIndex,
    /// The ids of the brokers that shall have a replica, the preferred leader first; `None` cancels the present
    /// reassignment.
    pub replicas: Option<Vec<BrokerId>>,
}

/// The result of reassigning one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReassignmentOutcome {
    pub topic: Arc<str>,
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// Success, or the reason why the replicas do not move.
    pub result: Result<(), Refusal>,
}

pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &ReassignReplicas,
) -> ControllerDecision<Vec<ReassignmentOutcome>> {
    let rules = PartitionChangeRules::new(image, defaults);
    let (mut records, mut seen, mut marks) = (Vec::new(), HashSet::new(), BTreeMap::new());
    let reassign = |wanted: &Reassignment| {
        // Both entries would be decided from one image, and the second record would contradict the first.
        let known = match seen.insert((Arc::clone(&wanted.topic), wanted.index)) {
            true => find(image, wanted),
            false => Err(Refusal::InvalidRequest("Each partition must appear at most once.".into())),
        };
        let next = known.and_then(|known| {
            let next = match &wanted.replicas {
                Some(target) => change(image, known.partition, target, intent.may_change_factor),
                None => cancel(&rules, known),
            };
            Ok((known, next?))
        });
        let result = next.map(|(known, next)| {
            let count = wanted.replicas.as_ref().map(Vec::len);
            // A topic whose replication factor somebody has chosen no longer grows by itself.
            if let Some(count) = count.filter(|count| intent.chooses_factor || *count != factor(known.partition)) {
                let is_requested = intent.chooses_factor && count >= SAFE_REPLICAS;
                marks.insert(known.topic.id, is_requested.then_some(Growth::Requested));
            }
            records.extend(rules.change(known, next).map(Record::from));
        });
        ReassignmentOutcome { topic: Arc::clone(&wanted.topic), index: wanted.index, result }
    };
    let reply = intent.partitions.iter().map(reassign).collect();
    records.extend(marks.into_iter().filter_map(|(topic, growth)| topic_growth::mark(image, topic, growth)));
    ControllerDecision { records, reply }
}

/// Returns the replication factor of a partition. During a reassignment it is that of the target (KIP-860).
fn factor(partition: &Partition) -> usize {
    partition.replicas.len().saturating_sub(partition.removing_replicas().len())
}

fn find<'a>(image: &'a Image, wanted: &Reassignment) -> Result<PartitionRef<'a>, Refusal> {
    // The messages repeat the name for every partition, so a name that is too long is cut.
    let (name, index) = (&wanted.topic, wanted.index);
    let shown = || &name[..name.floor_char_boundary(MAX_TOPIC_NAME_LEN)];
    let unknown = |text: String| Refusal::UnknownTopicOrPartition(text);
    let topic = image.topic(name).ok_or_else(|| unknown(format!("Unable to find a topic named {}.", shown())))?;
    let partition = topic.partition(index);
    let partition = partition.ok_or_else(|| unknown(format!("Unable to find partition {}:{index}.", shown())))?;
    Ok(PartitionRef { topic, index, partition })
}

fn change(
    image: &Image,
    partition: &Partition,
    target: &[BrokerId],
    may_change_factor: bool,
) -> Result<TargetPartitionState, Refusal> {
    replica_placement::check_replicas(image, target, None)?;
    let factor = factor(partition);
    if !may_change_factor && factor != target.len() {
        let text = format!("The replication factor is changed from {factor} to {}", target.len());
        return Err(Refusal::InvalidReplicationFactor(text));
    }
    Ok(toward(partition, target))
}

/// Returns the state of a partition that moves its replicas to the brokers in `target`. Those that the present
/// reassignment has added and that aren't in sync yet leave at once, unless they are in `target`, too.
pub(crate) fn toward(partition: &Partition, target: &[BrokerId]) -> TargetPartitionState {
    let is_added = |id: &BrokerId| partition.adding_replicas().contains(id);
    let mut adding = target.to_vec();
    adding.retain(|id| is_added(id) || !partition.replicas.contains(id));
    let mut removing = without(&partition.replicas, target);
    // An added replica that is in sync may be the only one, so it stays until the new ones have caught up.
    removing.retain(|id| !is_added(id) || partition.isr.contains(id));
    adding.sort_unstable();
    removing.sort_unstable();
    // The target comes first, so that its first broker is the preferred leader from now on.
    let replicas = target.iter().chain(&removing).copied().collect();
    TargetPartitionState { replicas, adding, removing, ..TargetPartitionState::present(partition) }
}

/// Returns the state of a partition without the replicas that the present reassignment has added.
fn cancel(rules: &PartitionChangeRules<'_>, known: PartitionRef<'_>) -> Result<TargetPartitionState, Refusal> {
    let PartitionRef { topic, index, partition } = known;
    if !partition.is_reassigning() {
        return Err(Refusal::NoReassignmentInProgress);
    }
    let replicas = without(&partition.replicas, partition.adding_replicas());
    let isr = without(&partition.isr, partition.adding_replicas());
    let is_lost =
        isr.is_empty() && !partition.isr.is_empty() && !replicas.iter().any(|id| partition.elr().contains(id));
    let wanted = TargetPartitionState {
        replicas,
        isr,
        adding: Vec::new(),
        removing: Vec::new(),
        ..TargetPartitionState::present(partition)
    };
    match wanted.replicas.first().copied() {
        _ if !is_lost => Ok(wanted),
        // Only new replicas have all records.
        Some(first) if rules.permits_unclean_election(topic) => {
            Ok(TargetPartitionState { isr: vec![first], leader_recovery_state: 1, ..wanted })
        }
        _ => Err(bad_assignment(format!(
            "Unable to revert partition assignment for {}:{index} because it would require an unclean leader election.",
            topic.name
        ))),
    }
}

#[cfg(test)]
mod tests;
