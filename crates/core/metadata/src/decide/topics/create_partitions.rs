//! Decides on CreatePartitions. Each topic is checked separately, in Kafka's order: existence, number of partitions,
//! assignments.

use std::collections::HashMap;

use record::{BrokerId, PartitionIndex};

use super::create_topics::MAX_PARTITIONS_PER_BATCH;
use super::replica_placement;
use super::replica_placement::{NewPartitionAssignment, ReplicaPlacer, bad_assignment};
use crate::decide::decision::ControllerDecision;
use crate::{Image, Record, Refusal, Topic, mirror_rules};

/// A request to add partitions to topics.
#[derive(Debug, Clone)]
pub struct CreatePartitions {
    /// The topics to add partitions to, with their new numbers of partitions.
    pub topics: Vec<PartitionCountIncrease>,
    /// If set, the controller only validates the request and changes nothing.
    pub validate_only: bool,
    /// The brokers that are silent or stalled, and get replicas last. The controller fills this in.
    pub unfit: Vec<BrokerId>,
}

/// A topic that is to get more partitions, with their total number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionCountIncrease {
    pub name: String,
    /// The total number of partitions that the topic shall have, the existing ones included.
    pub count: i32,
    /// The ids of the brokers that get the replicas of each new partition; `None` if the controller chooses them.
    pub assignments: Option<Vec<Vec<BrokerId>>>,
}

/// The result of adding partitions to one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionCreationResult {
    /// The name of the topic, as in the request.
    pub name: String,
    /// Success, or the reason why no partitions were added.
    pub result: Result<(), Refusal>,
}

pub(crate) fn decide(
    image: &Image,
    intent: &CreatePartitions,
) -> Result<ControllerDecision<Vec<PartitionCreationResult>>, Refusal> {
    check_total(image, intent)?;
    let mut occurrences: HashMap<&str, usize> = HashMap::new();
    for topic in &intent.topics {
        *occurrences.entry(&topic.name).or_insert(0) += 1;
    }
    let (mut records, mut reply) = (Vec::new(), Vec::new());
    // One for the whole request, so that each topic sees the replicas of those before it.
    let mut placement = ReplicaPlacer::new(image).avoiding(&intent.unfit);
    for topic in &intent.topics {
        let result = match std::mem::replace(occurrences.entry(&topic.name).or_insert(0), 0) {
            // The name occurs several times in the request and already has its result.
            0 => continue,
            1 => image
                .topic(&topic.name)
                .map_or(Ok(()), |topic| mirror_rules::check_not_mirror(image, topic, "its partitions"))
                .and_then(|()| enlarge(image, &mut placement, topic))
                .map(|more| records.extend(more)),
            _ => Err(Refusal::InvalidRequest("Duplicate topic name.".into())),
        };
        reply.push(PartitionCreationResult { name: topic.name.clone(), result });
    }
    // Only now, so that a validation gets the same errors as the real request.
    if intent.validate_only {
        records.clear();
    }
    Ok(ControllerDecision { records, reply })
}

/// Refuses a request that would add more than `MAX_PARTITIONS_PER_BATCH` partitions in all, before any record is
/// created.
fn check_total(image: &Image, intent: &CreatePartitions) -> Result<(), Refusal> {
    let more = |wanted: &PartitionCountIncrease| {
        let there = image.topic(&wanted.name).map_or(0, |topic| topic.partitions.len());
        usize::try_from(wanted.count).unwrap_or(0).saturating_sub(there)
    };
    let total = intent.topics.iter().map(more).fold(0usize, usize::saturating_add);
    if total <= MAX_PARTITIONS_PER_BATCH {
        return Ok(());
    }
    let text =
        format!("the request asks for {total} partitions; at most {MAX_PARTITIONS_PER_BATCH} are created at once");
    Err(Refusal::PolicyViolation(text))
}

/// Returns the records that create the new partitions of a topic.
pub(crate) fn enlarge(
    image: &Image,
    placement: &mut ReplicaPlacer<'_>,
    wanted: &PartitionCountIncrease,
) -> Result<Vec<Record>, Refusal> {
    let topic = image.topic(&wanted.name).ok_or_else(|| Refusal::UnknownTopic(wanted.name.clone()))?;
    let there = topic.partitions.len();
    let count = check_count(wanted, there)?;
    crate::rollback::check_creation(image)?;
    let replicas = match &wanted.assignments {
        Some(assignments) => assigned_by_hand(image, topic, count - there, assignments)?,
        None => {
            let placed = placement.place(there..count, replication_factor(topic), topic.id);
            placed.map_err(|error| Refusal::InvalidReplicationFactor(error.to_string()))?
        }
    };
    let new = (there..).zip(replicas).map(|(index, replicas)| replica_placement::with_isr(image, index, replicas));
    let new = new.collect::<Result<Vec<NewPartitionAssignment>, Refusal>>()?;
    let indexes = topic.partitions.len() as i32..;
    Ok(indexes.map(PartitionIndex).zip(new).map(|(index, assigned)| assigned.record(topic.id, index)).collect())
}

fn check_count(wanted: &PartitionCountIncrease, there: usize) -> Result<usize, Refusal> {
    let text = match usize::try_from(wanted.count) {
        Ok(count) if count > there => return Ok(count),
        Ok(count) if count == there => format!("Topic already has {there} partition(s)."),
        _ => format!(
            "The topic {} currently has {there} partition(s); {} would not be an increase.",
            wanted.name, wanted.count
        ),
    };
    Err(Refusal::InvalidPartitions(text))
}

/// Returns the number of replicas of the existing partitions, which new ones also get.
fn replication_factor(topic: &Topic) -> usize {
    topic.partitions.first().map_or(1, |partition| partition.replicas.len())
}

fn assigned_by_hand(
    image: &Image,
    topic: &Topic,
    more: usize,
    assignments: &[Vec<BrokerId>],
) -> Result<Vec<Vec<BrokerId>>, Refusal> {
    if assignments.len() != more {
        let given = assignments.len();
        return Err(bad_assignment(format!(
            "Attempted to add {more} additional partition(s), but only {given} assignment(s) were specified."
        )));
    }
    let factor = replication_factor(topic);
    assignments.iter().try_for_each(|replicas| replica_placement::check_replicas(image, replicas, Some(factor)))?;
    Ok(assignments.to_vec())
}

#[cfg(test)]
mod tests;
