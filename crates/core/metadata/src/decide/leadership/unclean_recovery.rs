//! Elects the leader of a partition that has no replica in sync, by comparing the logs of its replicas (after KIP-966).
//!
//! The metadata say which replicas had all committed records when they left: the eligible leaders, and the last known
//! eligible leaders, whose broker has crashed since. Each live replica says what its log holds, and whether it may have
//! lost records.
//!
//! | the present replicas include | the election waits for |
//! |---|---|
//! | an eligible leader that has lost nothing | nobody |
//! | a last known eligible leader that claims to have lost nothing | all live replicas, and enough logs to confirm the claim |
//! | neither | all replicas, because each may have committed records that the others have lost |
//!
//! A restored snapshot makes the claim, too. That is why other logs must confirm it, why a higher high watermark
//! refutes it, and why a log that supersedes it wins. If the other logs are as old as the snapshot, the claim passes.
//! So the metadata remember such an election. It counts as unclean once an absent replica returns with more records.
//! An election is not remembered if two present replicas were still in sync when the absent ones crashed. Unless both
//! are snapshots, the records that only an absent replica has were never committed. Such an election, like any other,
//! counts as unclean if a replica returns with records below its high watermark that the leader lacks.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::partition_change::{
    ElectedLeader, PartitionChangeRules, PartitionRef, TargetPartitionState, TopicReplicationDefaults,
};
use super::quorum_loss_recovery::{after_missed_decisions, may_have_moved};
use super::replica_log_comparison::ReplicaLog;
use crate::decide::decision::ControllerDecision;
use crate::records::{DoubtfulElection, PartitionChangeRecord};
use crate::{Image, Record};

/// The logs that replicas have described, by partition.
pub type ReplicaLogs = BTreeMap<(TopicId, PartitionIndex), Vec<ReplicaLog>>;

/// A request to elect leaders of partitions by the logs of their replicas.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecoverPartitions {
    /// The partitions with the known logs of their replicas. A broker names its own logs, and the controller adds the
    /// others.
    pub logs: ReplicaLogs,
    /// The fenced brokers that send heartbeats, and so will describe their logs soon. The controller fills this in.
    pub starting: Vec<BrokerId>,
    /// The replicas of each partition that were in sync when the absent ones were last in service.
    /// The controller derives them from the heartbeats of the absent replicas.
    pub in_sync_at_outage: BTreeMap<(TopicId, PartitionIndex), Vec<BrokerId>>,
    /// The elections whose leaders have turned out to lack records of the reporting broker.
    pub refuted: Vec<RefutedElection>,
}

/// An election whose leader lacks records that may have been committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RefutedElection {
    pub topic_id: TopicId,
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The leader epoch that began with the election; a later one if the metadata don't remember the election.
    pub leader_epoch: LeaderEpoch,
}

impl RefutedElection {
    /// Returns whether the election still counts as clean in `image`.
    pub fn is_update(&self, image: &Image) -> bool {
        let partition = image.topic_by_id(self.topic_id).and_then(|topic| topic.partition(self.index));
        partition.is_some_and(|known| {
            let DoubtfulElection { leader_epoch: doubted, is_unclean } = known.doubtful_election();
            // An unclean election that compared no logs has been counted, but isn't remembered.
            let remembers_unclean = || known.replicas.iter().all(|id| image.is_ottla(*id));
            match self.leader_epoch.cmp(&doubted) {
                Ordering::Less => false,
                Ordering::Equal => !is_unclean && doubted != LeaderEpoch::NONE,
                Ordering::Greater => self.leader_epoch <= known.leader_epoch && remembers_unclean(),
            }
        })
    }

    fn record(&self) -> PartitionChangeRecord {
        let doubtful_election = DoubtfulElection { leader_epoch: self.leader_epoch, is_unclean: true };
        PartitionChangeRecord {
            topic_id: self.topic_id,
            partition_id: self.index,
            doubtful_election,
            ..Default::default()
        }
    }
}

/// Returns the elections that `records` declare unclean after the fact.
pub fn refuted_elections(records: &[Record]) -> impl Iterator<Item = RefutedElection> {
    records.iter().filter_map(|record| {
        let Record::PartitionChange(change) = record else { return None };
        let DoubtfulElection { leader_epoch, is_unclean } = change.doubtful_election;
        let is_afterwards = is_unclean && change.leader == PartitionChangeRecord::SAME_LEADER;
        is_afterwards.then_some(RefutedElection { topic_id: change.topic_id, index: change.partition_id, leader_epoch })
    })
}

impl RecoverPartitions {
    /// The largest number of logs that a broker describes at once. It limits the size of the batch in the metadata log.
    pub const LOGS_MAX: usize = 2000;
}

/// Elects a leader for each partition whose logs allow it. A partition whose logs are newer than the metadata gets a
/// later epoch first, in which its logs are described again. The other partitions stay as they are.
pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &RecoverPartitions,
) -> ControllerDecision<()> {
    let rules = PartitionChangeRules::new(image, defaults);
    let known = |(topic_id, index): (TopicId, PartitionIndex)| {
        let topic = image.topic_by_id(topic_id)?;
        Some(PartitionRef { topic, index, partition: topic.partition(index)? })
    };
    let (stale, current): (Vec<_>, Vec<_>) =
        intent.logs.iter().partition(|(key, logs)| has_unknown_epoch(image, **key, logs));
    let comparisons = current.into_iter().filter_map(|(key, logs)| {
        let mut comparison = ReplicaLogComparison::new(&rules, known(*key)?, logs)?;
        comparison.in_sync_at_outage = intent.in_sync_at_outage.get(key).map_or(&[], Vec::as_slice);
        Some(comparison)
    });
    let recover = |comparison: ReplicaLogComparison<'_>| {
        // Even an unclean election waits for brokers that are starting, whose logs may be better.
        let accepts_loss =
            rules.permits_unclean_election(comparison.known.topic) && !comparison.lacks_any(&intent.starting);
        comparison.elect(&intent.starting, accepts_loss)
    };
    let refuted: BTreeSet<_> = intent.refuted.iter().filter(|election| election.is_update(image)).collect();
    // First, so that a new doubtful election of the same partition replaces the old one.
    let changes = refuted.into_iter().map(RefutedElection::record).chain(comparisons.filter_map(recover));
    let mut records: Vec<Record> = changes.map(Record::from).collect();
    if !stale.is_empty() {
        let stale =
            stale.into_iter().filter_map(|(key, logs)| known(*key).zip(logs.iter().map(ReplicaLog::last_epoch).max()));
        records.extend(after_missed_decisions(image, &rules, stale));
    }
    ControllerDecision { records, reply: () }
}

/// Returns whether one of the `logs` of a partition has records of a leader that the metadata doesn't know, as after a
/// restore from an older backup. Followers can't copy such records in an earlier epoch.
pub fn has_unknown_epoch(image: &Image, (topic_id, index): (TopicId, PartitionIndex), logs: &[ReplicaLog]) -> bool {
    let Some(partition) = image.topic_by_id(topic_id).and_then(|topic| topic.partition(index)) else { return false };
    let is_newer =
        |log: &ReplicaLog| partition.replicas.contains(&log.broker) && log.last_epoch() > partition.last_led_epoch();
    logs.iter().any(is_newer) && !planted::is(Bug::RecoveryKeepsEpochs)
}

/// Returns the change that elects the best of the live replicas, without waiting for absent ones; `None` if there is
/// none, or while a live replica has not described its log.
pub(crate) fn elect_best(
    rules: &PartitionChangeRules<'_>,
    known: PartitionRef<'_>,
    logs: &ReplicaLogs,
) -> Option<PartitionChangeRecord> {
    ReplicaLogComparison::new(rules, known, logs.get(&(known.topic.id, known.index))?)?.elect(&[], true)
}

/// The logs of the replicas of one partition that can lead now.
struct ReplicaLogComparison<'a> {
    rules: &'a PartitionChangeRules<'a>,
    known: PartitionRef<'a>,
    /// In the order of the assignment.
    logs: Vec<&'a ReplicaLog>,
    in_sync_at_outage: &'a [BrokerId],
}

impl<'a> ReplicaLogComparison<'a> {
    /// Returns `None` if the partition needs no comparison. Ignores logs that may have changed since they were
    /// described.
    fn new(
        rules: &'a PartitionChangeRules<'a>,
        known: PartitionRef<'a>,
        logs: &'a [ReplicaLog],
    ) -> Option<ReplicaLogComparison<'a>> {
        let partition = known.partition;
        if partition.leader.is_some() || !rules.compares_logs(&partition.replicas) {
            return None;
        }
        // A restart of the broker or a later leader may have changed the log.
        let is_current = |log: &&ReplicaLog| {
            log.leader_epoch == partition.leader_epoch && rules.broker_epoch(log.broker) == Some(log.broker_epoch)
        };
        let live = partition.replicas.iter().filter(|id| rules.can_lead(**id, partition.directory(**id)));
        let logs = live.filter_map(|id| logs.iter().filter(is_current).find(|log| log.broker == *id)).collect();
        Some(ReplicaLogComparison { rules, known, logs, in_sync_at_outage: &[] })
    }

    fn elect(&self, starting: &[BrokerId], accepts_loss: bool) -> Option<PartitionChangeRecord> {
        let partition = self.known.partition;
        // Every high watermark is proof of committed records, whatever the log claims.
        let lacks_committed = |log: &ReplicaLog| self.logs.iter().any(|other| other.high_watermark > log.end);
        let is_complete = |log: &ReplicaLog| log.is_intact && self.had_all_records(log.broker) && !lacks_committed(log);
        let is_certain = self.logs.iter().any(|log| log.is_intact && self.is_eligible(log.broker))
            || planted::is(Bug::ClaimsDecideAlone) && self.logs.iter().any(|log| is_complete(log));
        let can_lead = |id: &BrokerId| self.rules.can_lead(*id, partition.directory(*id));
        // A live replica will describe its log soon, and that may be the best one.
        if !is_certain && self.absent().any(|id| can_lead(&id)) {
            return None;
        }
        // A lost decision has moved a replica. The others may have left too while they were down, and be outdated.
        let is_missing =
            |log: &&ReplicaLog| !log.is_intact && log.end == Offset(0) && !self.had_all_records(log.broker);
        if !accepts_loss && may_have_moved(self.rules.image, partition) && self.logs.iter().any(is_missing) {
            return None;
        }
        let complete = self.best(is_complete);
        let is_clean = is_certain || complete.is_some_and(|claim| self.confirms(claim, starting));
        // An absent replica may have committed records that all present ones have lost.
        if !is_clean && !accepts_loss && self.absent().next().is_some() {
            return None;
        }
        let first = complete.or_else(|| self.best(|log| self.had_all_records(log.broker)));
        let first = first.or_else(|| self.best(|_| true))?;
        let longest = self.best(|log| log.supersedes(first)).unwrap_or(first);
        // Consumers stop at damage. A follower mends its own by a new copy, so a whole log leads if it has the
        // committed records. A high watermark from an old checkpoint doesn't prove that.
        let can_replace = |log: &ReplicaLog| {
            let had_them = if is_clean {
                is_complete(log)
            } else {
                // Logs that end in the same epoch at the same offset have the same records.
                log.rank() == longest.rank() || self.had_all_records(log.broker) && log.end >= longest.end
            };
            longest.is_damaged && !log.is_damaged && had_them && log.end >= longest.high_watermark
        };
        let leader = self.best(can_replace).unwrap_or(longest);
        // A shorter log may lack only records that were never committed, but it may also be a restored snapshot.
        let lacks_records = |log: &&&ReplicaLog| !log.is_intact || leader.supersedes(log);
        let wanted = TargetPartitionState {
            isr: vec![leader.broker],
            damaged: self.logs.iter().filter(lacks_records).map(|log| log.broker).collect(),
            recovered: Some(ElectedLeader { leader: leader.broker, is_clean }),
            ..TargetPartitionState::present(partition)
        };
        let mut change = self.rules.change(self.known, wanted)?;
        if !is_clean || !is_certain && self.may_be_refuted() {
            let leader_epoch = partition.after(&change).leader_epoch;
            change.doubtful_election = DoubtfulElection { leader_epoch, is_unclean: !is_clean };
        }
        Some(change)
    }

    /// Returns whether an absent replica has committed records that the present ones lack, if one is a snapshot.
    fn may_be_refuted(&self) -> bool {
        let witnesses = self.logs.iter().filter(|log| log.is_intact && self.in_sync_at_outage.contains(&log.broker));
        witnesses.count() < 2 && self.absent().any(|id| self.had_all_records(id))
    }

    /// Returns whether enough other logs are present to show that `claim` is no restored snapshot: one of every set of
    /// replicas that can have committed a record. Where a single replica commits, no number proves that, and only
    /// running nodes are awaited.
    fn confirms(&self, claim: &ReplicaLog, starting: &[BrokerId]) -> bool {
        // A log that was behind already says nothing about later records, and an empty one may lie on a new disk.
        let reached = claim.high_watermark.max(claim.end.min(Offset(1)));
        let compared = self.logs.iter().filter(|log| log.end >= reached).count();
        let needed = match self.rules.min_in_sync(self.known.topic) {
            // Without the feature, the metadata don't tell a clean shutdown from a crash.
            _ if !self.rules.has_elr() => 1,
            ..=1 => 1,
            // A committed record was on `min_in_sync` replicas, and any set of this size includes one of them.
            min_in_sync => (self.known.partition.replicas.len() + 1).saturating_sub(min_in_sync).max(2),
        };
        self.absent().next().is_none() || (compared >= needed && (compared > 1 || !self.lacks_any(starting)))
    }

    /// Returns the best of the logs that `is_candidate` accepts. Of equal logs, the first in the assignment is the
    /// best.
    fn best(&self, is_candidate: impl Fn(&ReplicaLog) -> bool) -> Option<&'a ReplicaLog> {
        let witnesses = || self.logs.iter().filter(|log| self.had_all_records(log.broker));
        let is_disproved = |log: &ReplicaLog| witnesses().any(|witness| witness.disproves_last_epoch_of(log));
        let candidates = || self.logs.iter().copied().filter(|log| is_candidate(log) && !is_disproved(log));
        // A log whose records have all expired has no epoch, so its rank is too low.
        let is_superseded = |log: &ReplicaLog| candidates().any(|other| other.supersedes(log));
        // A log with an earlier start may have missed a deletion, and would bring the records back.
        let rank = |log: &&ReplicaLog| (log.rank(), log.start);
        // Reversed, because `max_by_key` returns the last of equal elements.
        let unsurpassed = candidates().filter(|log| !is_superseded(log)).rev().max_by_key(rank);
        unsurpassed.or_else(|| candidates().rev().max_by_key(rank))
    }

    /// Returns the replicas whose logs are not in the comparison.
    fn absent(&self) -> impl Iterator<Item = BrokerId> {
        let replicas = self.known.partition.replicas.iter().copied();
        replicas.filter(|id| self.logs.iter().all(|log| log.broker != *id))
    }

    fn lacks_any(&self, brokers: &[BrokerId]) -> bool {
        self.absent().any(|id| brokers.contains(&id))
    }

    /// Returns whether the replica had all committed records when it left, and its broker has not crashed since.
    fn is_eligible(&self, id: BrokerId) -> bool {
        let partition = self.known.partition;
        self.rules.has_elr() && (partition.isr.contains(&id) || partition.elr().contains(&id))
    }

    fn had_all_records(&self, id: BrokerId) -> bool {
        self.known.partition.had_all_records(id)
    }
}

#[cfg(test)]
mod tests;
