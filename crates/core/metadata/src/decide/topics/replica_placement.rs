//! Chooses the brokers that get the replicas of partitions.
//!
//! Leaderships and replicas go to the brokers that have the fewest, so a new broker fills up first. The replicas of a
//! partition go to as many racks as possible. Brokers that are equal take turns. Brokers that are fenced or stopping
//! get replicas only if there are too few others, so that topics can be created while a broker is restarted.

use std::collections::HashMap;
use std::ops::Range;

use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId, Uuid};

use crate::decide::leadership::partition_change::directory_of_new_replica;
use crate::records::PartitionRecord;
use crate::{Image, Record, Refusal};

/// The brokers that can get replicas, with the number that they have. The numbers grow with the partitions of a
/// request.
pub(crate) struct ReplicaPlacer<'a> {
    image: &'a Image,
    /// The brokers that are active and have a log directory for new partitions, sorted by id.
    active: Vec<CandidateBroker<'a>>,
    /// The fenced or stopping brokers with a log directory for new partitions, sorted by id.
    fenced: Vec<CandidateBroker<'a>>,
    /// The numbers of partitions by their first two replicas: the preferred leader, and the broker that leads if this
    /// one fails.
    successions: HashMap<(BrokerId, BrokerId), usize>,
}

/// The reason why replicas can't be placed, in the words of Apache Kafka.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReplicaPlacementError {
    #[error("All brokers are currently fenced, or have all their log directories cordoned.")]
    NoActiveBroker,
    #[error(
        "The target replication factor of {factor} cannot be reached because only {brokers} broker(s) are registered \
         or some brokers have all their log directories cordoned."
    )]
    TooFewBrokers { factor: usize, brokers: usize },
}

struct CandidateBroker<'a> {
    id: BrokerId,
    rack: Option<&'a str>,
    /// The number of partitions of which this broker is the preferred leader.
    leaders: usize,
    /// The number of partitions of which this broker has a replica.
    replicas: usize,
}

impl<'a> ReplicaPlacer<'a> {
    /// Counts the replicas that each broker has in `image`.
    pub(crate) fn new(image: &'a Image) -> ReplicaPlacer<'a> {
        let takers = image.brokers().filter(|broker| image.takes_partitions(broker));
        let (mut active, mut fenced) = (Vec::new(), Vec::new());
        for broker in takers {
            let candidate = CandidateBroker { id: broker.id, rack: broker.rack.as_deref(), leaders: 0, replicas: 0 };
            if broker.is_active() { active.push(candidate) } else { fenced.push(candidate) }
        }
        let mut placement = ReplicaPlacer { image, active, fenced, successions: HashMap::new() };
        image.topics().partition_counts().by_replicas().for_each(|(replicas, count)| placement.count(replicas, count));
        placement
    }

    /// Treats the `unfit` brokers like fenced ones, unless no other one is active.
    pub(crate) fn avoiding(mut self, unfit: &[BrokerId]) -> ReplicaPlacer<'a> {
        if self.active.iter().any(|broker| !unfit.contains(&broker.id)) {
            self.fenced.extend(self.active.extract_if(.., |broker| unfit.contains(&broker.id)));
            self.fenced.sort_by_key(|broker| broker.id);
        }
        self
    }

    fn count(&mut self, replicas: &[BrokerId], partitions: usize) {
        if let [leader, successor, ..] = replicas {
            *self.successions.entry((*leader, *successor)).or_default() += partitions;
        }
        for (nth, id) in replicas.iter().enumerate() {
            for candidates in [&mut self.active, &mut self.fenced] {
                if let Ok(at) = candidates.binary_search_by_key(id, |candidate| candidate.id) {
                    candidates[at].replicas += partitions;
                    candidates[at].leaders += if nth == 0 { partitions } else { 0 };
                }
            }
        }
    }

    /// Returns the brokers that get the replicas of each partition in `partitions`, `factor` for each. The random id of
    /// the topic determines the first broker among equal ones.
    pub(crate) fn place(
        &mut self,
        partitions: Range<usize>,
        factor: usize,
        id: TopicId,
    ) -> Result<Vec<Vec<BrokerId>>, ReplicaPlacementError> {
        if self.active.is_empty() {
            return Err(ReplicaPlacementError::NoActiveBroker);
        }
        let brokers = self.active.len() + self.fenced.len();
        if factor > brokers {
            return Err(ReplicaPlacementError::TooFewBrokers { factor, brokers });
        }
        // The id is random, so topics begin at different brokers although a decision draws no random number.
        let start = (u128::from_le_bytes(id.0) % self.active.len() as u128) as usize;
        Ok(partitions.map(|partition| self.replicas(start, partition, factor)).collect())
    }

    /// Chooses the brokers for one partition, the leader first, and counts them.
    fn replicas(&mut self, start: usize, partition: usize, factor: usize) -> Vec<BrokerId> {
        let count = self.active.len();
        // Among equal brokers, the leaderships go round.
        let turn = |at: usize| (at + count - (start + partition) % count) % count;
        let leader =
            (0..count).min_by_key(|at| (self.active[*at].leaders, turn(*at))).expect("there are active brokers");
        let mut chosen = vec![self.active[leader].id];
        let turn = |at: usize| (at + count - leader - 1) % count;
        while chosen.len() < factor {
            // Fenced brokers come last, so that a topic can be created during a restart.
            let follower = self.best(&self.active, &chosen, turn).or_else(|| self.best(&self.fenced, &chosen, |at| at));
            chosen.push(follower.expect("the replication factor is at most the number of brokers"));
        }
        self.count(&chosen, 1);
        chosen
    }

    /// Returns the broker in `candidates` that gets the next replica of a partition, whose other replicas are on
    /// `chosen`. `turn` decides between equal ones. Returns `None` if all have a replica.
    ///
    /// The second replica goes to the broker that has followed the leader least often, so that all brokers share the
    /// leaderships of one that fails.
    fn best(
        &self,
        candidates: &[CandidateBroker<'_>],
        chosen: &[BrokerId],
        turn: impl Fn(usize) -> usize,
    ) -> Option<BrokerId> {
        let racks: Vec<_> =
            chosen.iter().filter_map(|id| self.image.broker(*id)).map(|one| one.rack.as_deref()).collect();
        let in_rack = |one: &CandidateBroker<'_>| racks.iter().filter(|rack| **rack == one.rack).count();
        let successions = |one: &CandidateBroker<'_>| match chosen {
            [leader] => self.successions.get(&(*leader, one.id)).copied().unwrap_or(0),
            _ => 0,
        };
        let others = candidates.iter().enumerate().filter(|(_, one)| !chosen.contains(&one.id));
        // Racks come before balance, so that the loss of one rack takes as few replicas as possible (KIP-36).
        let best = others.min_by_key(|(at, one)| (in_rack(one), successions(one), one.replicas, turn(*at)));
        best.map(|(_, one)| one.id)
    }

    /// Returns the active broker that can best take another replica of a partition, whose others are on `chosen`, and
    /// counts that replica. Returns `None` if no broker is left.
    pub(crate) fn another(&mut self, chosen: &[BrokerId]) -> Option<BrokerId> {
        let best = self.best(&self.active, chosen, |at| at)?;
        let at = self.active.binary_search_by_key(&best, |one| one.id).ok()?;
        self.active[at].replicas += 1;
        Some(best)
    }
}

/// The brokers that get the replicas of a new partition, with its log directories, its in-sync replicas and its leader.
pub(crate) struct NewPartitionAssignment {
    pub(crate) replicas: Vec<BrokerId>,
    directories: Vec<Uuid>,
    isr: Vec<BrokerId>,
    leader: BrokerId,
}

impl NewPartitionAssignment {
    pub(crate) fn record(self, topic_id: TopicId, partition_id: PartitionIndex) -> Record {
        Record::Partition(PartitionRecord {
            partition_id,
            topic_id,
            replicas: self.replicas,
            directories: self.directories,
            isr: self.isr,
            leader: self.leader,
            leader_epoch: LeaderEpoch(0),
            partition_epoch: 0,
            ..Default::default()
        })
    }
}

/// Returns a new partition with its in-sync replicas and its leader. All replicas on active brokers are in sync,
/// because the partition is empty. `index` is the number of the partition, for error messages.
pub(crate) fn with_isr(
    image: &Image,
    index: usize,
    replicas: Vec<BrokerId>,
) -> Result<NewPartitionAssignment, Refusal> {
    let alive = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_active());
    let isr: Vec<_> = replicas.iter().copied().filter(alive).collect();
    let directories = replicas.iter().map(|id| directory_of_new_replica(image, *id)).collect();
    match isr.first().copied() {
        Some(leader) => Ok(NewPartitionAssignment { replicas, directories, isr, leader }),
        None => Err(bad_assignment(format!(
            "All brokers specified in the manual partition assignment for partition {index} are fenced or in controlled \
             shutdown."
        ))),
    }
}

/// Checks the brokers that a client chose for the replicas of one partition. They must be registered and distinct, and
/// their number must equal `others`, that of the topic's other partitions.
pub(crate) fn check_replicas(image: &Image, replicas: &[BrokerId], others: Option<usize>) -> Result<(), Refusal> {
    let bad = |what: String| Err(bad_assignment(format!("The manual partition assignment includes {what}")));
    if replicas.is_empty() {
        return bad("an empty replica list.".to_owned());
    }
    let mut sorted = replicas.to_vec();
    sorted.sort_unstable();
    for (at, id) in sorted.iter().enumerate() {
        if image.broker(*id).is_none() {
            return bad(format!("broker {id}, but no such broker is registered."));
        }
        if sorted[..at].last() == Some(id) {
            return bad(format!("the broker {id} more than once."));
        }
    }
    let count = replicas.len();
    match others.filter(|others| *others != count) {
        Some(others) => bad(format!(
            "a partition with {count} replica(s), but this is not consistent with previous partitions, which have \
             {others} replica(s)."
        )),
        None => Ok(()),
    }
}

pub(crate) fn bad_assignment(text: String) -> Refusal {
    Refusal::InvalidReplicaAssignment(text)
}

#[cfg(test)]
mod tests;
