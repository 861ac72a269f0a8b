//! Elects the leaders of partitions: on request, when brokers come and go, and to balance the leaderships.

use std::sync::Arc;

use record::{BrokerId, PartitionIndex};

use super::partition_change::{
    PartitionChangeRules, PartitionRef, TargetPartitionState, TopicReplicationDefaults, partitions, without,
};
use super::unclean_recovery;
use super::unclean_recovery::ReplicaLogs;
use crate::decide::decision::ControllerDecision;
use crate::{Image, MAX_TOPIC_NAME_LEN, Record, Refusal};

/// A request to elect leaders of partitions.
#[derive(Debug, Clone)]
pub struct ElectLeaders {
    /// The permitted candidates of the elections: only preferred leaders, or any replica.
    pub election_type: ElectionType,
    /// The partitions to elect leaders for; `None` for all partitions.
    pub partitions: Option<Vec<PartitionToElect>>,
    /// The logs of the replicas of partitions without a leader, for unclean elections. The controller fills this in.
    pub logs: ReplicaLogs,
}

/// The replicas that an election may choose as leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionType {
    /// Elects the first replica of the partition's assignment if it is in sync.
    Preferred,
    /// Elects the live replica with the best log if the partition has no leader. Records that only other replicas have
    /// are lost.
    Unclean,
}

/// A partition to elect a leader for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionToElect {
    pub topic: Arc<str>,
    /// The number of the partition in its topic, from 0.
    pub index: PartitionIndex,
}

/// The result of the election in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectionOutcome {
    /// The partition whose leader was to be elected.
    pub election: PartitionToElect,
    /// Success, or the reason why no leader was elected.
    pub result: Result<(), Refusal>,
}

/// A periodic task of the controller, which elects leaders that partitions lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BalanceLeaders {
    /// The partitions whose leaders the controller elects.
    pub imbalance: ElectionReason,
    /// The maximum number of elections, which limits the size of the batch in the metadata log.
    pub elections_max: usize,
}

/// The reason why a partition needs an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionReason {
    /// The partition has no leader, although a replica may lead now. That happens when `unclean.leader.election.enable`
    /// changes.
    NoLeader,
    /// The partition has another leader than the first replica of its assignment.
    OtherLeader,
}

/// Elects leaders of partitions and returns the records for this. A request for all partitions gets no results for
/// those that need no election.
pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &ElectLeaders,
) -> ControllerDecision<Vec<ElectionOutcome>> {
    let rules = PartitionChangeRules::new(image, defaults);
    let mut records = Vec::new();
    let mut hold = |election: PartitionToElect| {
        let elected = find(image, &election).and_then(|known| elect(&rules, known, intent));
        ElectionOutcome { election, result: elected.map(|record| records.push(record)) }
    };
    let reply = match &intent.partitions {
        Some(elections) => elections.iter().cloned().map(hold).collect(),
        None => {
            let election =
                |known: PartitionRef<'_>| PartitionToElect { topic: Arc::clone(&known.topic.name), index: known.index };
            let all = partitions(image).map(election).map(&mut hold);
            all.filter(|outcome| outcome.result != Err(Refusal::ElectionNotNeeded)).collect()
        }
    };
    ControllerDecision { records, reply }
}

fn find<'a>(image: &'a Image, election: &PartitionToElect) -> Result<PartitionRef<'a>, Refusal> {
    let PartitionToElect { topic: name, index } = election;
    // A request may contain the same long name many times. The messages contain at most as many bytes as a valid name
    // has.
    let shown = || &name[..name.floor_char_boundary(MAX_TOPIC_NAME_LEN)];
    let topic =
        image.topic(name).ok_or_else(|| Refusal::UnknownTopicOrPartition(format!("No such topic as {}", shown())))?;
    let unknown = || Refusal::UnknownTopicOrPartition(format!("No such partition as {}-{index}", shown()));
    let partition = topic.partition(*index).ok_or_else(unknown)?;
    Ok(PartitionRef { topic, index: *index, partition })
}

fn elect(rules: &PartitionChangeRules<'_>, known: PartitionRef<'_>, intent: &ElectLeaders) -> Result<Record, Refusal> {
    let (partition, election_type) = (known.partition, intent.election_type);
    let (is_needed, refusal) = match election_type {
        ElectionType::Preferred => (!has_preferred_leader(known), Refusal::PreferredLeaderNotAvailable),
        ElectionType::Unclean => (partition.leader.is_none(), Refusal::EligibleLeadersNotAvailable),
    };
    if !is_needed {
        return Err(Refusal::ElectionNotNeeded);
    }
    let wanted = TargetPartitionState {
        prefers_first: election_type == ElectionType::Preferred,
        accepts_loss: election_type == ElectionType::Unclean,
        ..TargetPartitionState::present(partition)
    };
    // A change that elects nobody, or keeps the leader, has a negative id there.
    let elected = rules.change(known, wanted).filter(|record| record.leader.0 >= 0);
    // Where logs are compared, the rules elect nobody outside the in-sync replicas. The reported logs decide.
    let best =
        || unclean_recovery::elect_best(rules, known, &intent.logs).filter(|_| election_type == ElectionType::Unclean);
    elected.or_else(best).map(Record::from).ok_or(refusal)
}

/// Elects the leaders that partitions lack. Returns `true` if there may be more partitions than `elections_max` that
/// need this.
pub(crate) fn balance(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &BalanceLeaders,
) -> ControllerDecision<bool> {
    if intent.imbalance == ElectionReason::NoLeader && image.topics().partition_counts().leaderless == 0 {
        return ControllerDecision { reply: false, records: Vec::new() };
    }
    let rules = PartitionChangeRules::new(image, defaults);
    let needs_leader = |known: &PartitionRef<'_>| match intent.imbalance {
        ElectionReason::NoLeader => known.partition.leader.is_none(),
        ElectionReason::OtherLeader => known.partition.leader.is_some() && !has_preferred_leader(*known),
    };
    let elected = partitions(image).filter(needs_leader).filter_map(|known| {
        let wanted = TargetPartitionState {
            prefers_first: intent.imbalance == ElectionReason::OtherLeader,
            ..TargetPartitionState::present(known.partition)
        };
        rules.change(known, wanted).filter(|record| record.leader.0 >= 0)
    });
    let records: Vec<Record> = elected.take(intent.elections_max).map(Record::from).collect();
    ControllerDecision { reply: records.len() == intent.elections_max, records }
}

fn has_preferred_leader(known: PartitionRef<'_>) -> bool {
    known.partition.leader == known.partition.replicas.first().copied()
}

/// Returns the records that change partitions when broker `gone` is fenced or about to stop. The broker leaves the
/// in-sync replicas, and other brokers take over the partitions that it led.
pub(crate) fn after_fencing<'a>(
    rules: PartitionChangeRules<'a>,
    image: &'a Image,
    gone: BrokerId,
) -> impl Iterator<Item = Record> {
    // The image still shows the broker as active, because the record that says otherwise is in this batch.
    let rules = rules.without(gone);
    partitions(image).filter(move |known| serves(known, gone)).filter_map(move |known| {
        let isr = without(&known.partition.isr, &[gone]);
        rules
            .change(known, TargetPartitionState { isr, ..TargetPartitionState::present(known.partition) })
            .map(Record::from)
    })
}

/// The state of a broker's logs, as the registration of a new process tells it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct RestartedBrokerLogState {
    /// `true` if the previous process shut down gracefully.
    pub(crate) is_clean: bool,
    /// `true` if the broker has the log directories of the previous process, as that process left them.
    pub(crate) is_continued: bool,
    /// `true` if the broker has none of the log directories of the previous process.
    pub(crate) is_emptied: bool,
}

/// Returns the records that change partitions when `broker` registers a new process. It leaves the in-sync replicas.
/// Unless it has shut down gracefully, its replicas may lack committed records, and are no longer eligible leaders.
pub(crate) fn after_restart<'a>(
    rules: PartitionChangeRules<'a>,
    image: &'a Image,
    broker: BrokerId,
    restart: RestartedBrokerLogState,
) -> impl Iterator<Item = Record> {
    let rules = rules.without(broker);
    // Eligible leaders are affected too, although they aren't in sync (KIP-966).
    let is_hit = move |known: &PartitionRef<'_>| serves(known, broker) || known.partition.had_all_records(broker);
    partitions(image).filter(is_hit).filter_map(move |known| {
        let only_if = |is_so: bool| is_so.then_some(broker);
        let wanted = TargetPartitionState {
            isr: without(&known.partition.isr, &[broker]),
            crashed: only_if(!restart.is_clean),
            forgotten: only_if(!restart.is_continued),
            emptied: only_if(restart.is_emptied),
            ..TargetPartitionState::present(known.partition)
        };
        rules.change(known, wanted).map(Record::from)
    })
}

/// Returns the records that elect leaders of partitions without one, after broker `back` has been unfenced.
pub(crate) fn after_unfencing<'a>(
    rules: PartitionChangeRules<'a>,
    image: &'a Image,
    back: BrokerId,
) -> impl Iterator<Item = Record> {
    // The image still shows the broker as fenced, because the record that unfences it is in this batch.
    let rules = rules.with(back);
    let lacks_leader = |known: &PartitionRef<'_>| known.partition.leader.is_none();
    partitions(image).filter(lacks_leader).filter_map(move |known| {
        let record = rules.change(known, TargetPartitionState::present(known.partition))?;
        (record.leader.0 >= 0).then(|| record.into())
    })
}

fn serves(known: &PartitionRef<'_>, broker: BrokerId) -> bool {
    known.partition.isr.contains(&broker) || known.partition.leader == Some(broker)
}

/// Returns the partitions for which `records` declare replicas to be in sync that may lack committed records: unclean
/// elections, and cancelled reassignments whose old replicas are out of sync. The records were decided from `image`.
pub fn unclean_elections<'a>(image: &'a Image, records: &'a [Record]) -> impl Iterator<Item = PartitionToElect> + 'a {
    records.iter().filter_map(|record| {
        let Record::PartitionChange(change) = record else { return None };
        let topic = image.topic_by_id(change.topic_id)?;
        let partition = topic.partition(change.partition_id)?;
        let recovers = partition.after(change).leader_recovery_state() == 1;
        let may_lack_records = |id: &BrokerId| !partition.isr.contains(id) && !partition.elr().contains(id);
        let is_unclean = recovers && change.isr.as_ref()?.iter().any(may_lack_records);
        is_unclean.then(|| PartitionToElect { topic: Arc::clone(&topic.name), index: change.partition_id })
    })
}

#[cfg(test)]
mod tests;
