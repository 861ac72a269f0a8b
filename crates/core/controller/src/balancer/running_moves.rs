//! Begins the balancer's moves as ordinary reassignments, follows their progress, and cancels them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::balance::marks::{BalancerMarks, MarkedMove};
use metadata::balance::settings::BalanceSettings;
use metadata::balance::{DELETION_TIME, Move, MoveReason};
use metadata::decide::{
    ElectLeaders, ElectionType, PartitionToElect, ReassignReplicas, Reassignment, TopicReplicationDefaults,
};
use metadata::{Image, MetadataOp, Partition, Record, Topic};
use record::BrokerId;

use super::reports::{PartitionKey, SizeReports};
use super::status::BalancerMove;

/// The progress of the balancer's running moves, and the partitions that rest after theirs.
#[derive(Debug, Default)]
pub(super) struct RunningMoves {
    progress: BTreeMap<PartitionKey, Progress>,
    cooldowns: BTreeMap<PartitionKey, Cooldown>,
    /// The time until which a relieved disk may still have the files of its moved replicas.
    deletes_until: Duration,
}

#[derive(Debug)]
struct Progress {
    /// The smallest number of offsets by which the new replica was behind its leader.
    least_lag: i64,
    shrunk_at: Duration,
}

#[derive(Debug)]
struct Cooldown {
    until: Duration,
    /// The reason why the move did not succeed; `None` if it did.
    failure: Option<String>,
}

impl RunningMoves {
    /// Removes the moves that have ended from `marks`, and lets their partitions rest. Returns whether there were any.
    pub(super) fn forget_ended(
        &mut self,
        image: &Image,
        settings: &BalanceSettings,
        marks: &mut BalancerMarks,
        now: Duration,
    ) -> bool {
        let ended: Vec<_> = marks.moves.extract_if(.., |key, marked| running(image, *key, marked).is_none()).collect();
        for &(key, MarkedMove { to, reason, .. }) in &ended {
            let Some((topic, partition)) = find(image, key) else { continue };
            if partition.replicas.contains(&to) {
                self.cooldowns.insert(key, Cooldown { until: now + settings.rest, failure: None });
            } else {
                let failure = format!("somebody has cancelled the move of {}-{} to node {to}", topic.name, key.1);
                self.fail(key, failure, settings, now);
            }
            if reason == MoveReason::Disk {
                self.deletes_until = now + DELETION_TIME;
            }
        }
        self.progress.retain(|key, _| marks.moves.contains_key(key));
        !ended.is_empty()
    }

    /// Removes the moves from `marks` that have made no progress for too long, and returns them.
    pub(super) fn take_stalled(
        &mut self,
        image: &Image,
        reports: &SizeReports,
        settings: &BalanceSettings,
        marks: &mut BalancerMarks,
        now: Duration,
    ) -> Vec<(PartitionKey, MarkedMove)> {
        // The moves to a broker share one rate, so a move has not stalled while another one makes progress.
        let mut shrunk_at: BTreeMap<BrokerId, Duration> = BTreeMap::new();
        for (&key, marked) in &marks.moves {
            let progress = self.progress.entry(key).or_insert(Progress { least_lag: i64::MAX, shrunk_at: now });
            if let Some(lag) = lag(image, reports, key, marked.to).filter(|lag| *lag < progress.least_lag) {
                *progress = Progress { least_lag: lag, shrunk_at: now };
            }
            let latest = shrunk_at.entry(marked.to).or_default();
            *latest = progress.shrunk_at.max(*latest);
        }
        let has_stalled = |marked: &MarkedMove| now >= shrunk_at[&marked.to] + settings.stall_timeout;
        let stalled: Vec<_> = marks.moves.extract_if(.., |_, marked| has_stalled(marked)).collect();
        for &(key, MarkedMove { to, .. }) in &stalled {
            let Some((topic, _)) = find(image, key) else { continue };
            let failure = format!(
                "the move of {}-{} to node {to} was cancelled, because its lag had not shrunk for {:?}",
                topic.name, key.1, settings.stall_timeout
            );
            self.fail(key, failure, settings, now);
        }
        stalled
    }

    fn fail(&mut self, key: PartitionKey, failure: String, settings: &BalanceSettings, now: Duration) {
        tracing::warn!("{failure}; the balancer tries again later");
        self.cooldowns
            .insert(key, Cooldown { until: now + settings.rest.min(settings.stall_timeout), failure: Some(failure) });
    }

    /// Forgets the cooldowns that are over. Returns whether a failed move may be tried again.
    pub(super) fn expire_cooldowns(&mut self, now: Duration) -> bool {
        let ended = self.cooldowns.extract_if(.., |_, rest| now >= rest.until);
        ended.filter(|(_, rest)| rest.failure.is_some()).count() > 0
    }

    /// Returns whether a partition must not move. If `is_urgent`, a partition has a cooldown only after a failed move.
    pub(super) fn is_in_cooldown(&self, key: PartitionKey, is_urgent: bool) -> bool {
        self.cooldowns.get(&key).is_some_and(|rest| !is_urgent || rest.failure.is_some())
    }

    /// Returns the reason for a failed move that is not tried again yet.
    pub(super) fn failure(&self) -> Option<String> {
        self.cooldowns.values().find_map(|rest| rest.failure.clone())
    }

    /// Returns whether the reports may not show yet that a disk was relieved.
    pub(super) fn awaits_deletion(&self, now: Duration) -> bool {
        now < self.deletes_until
    }
}

/// Adds `moves` to `marks`. Returns the number of moves that begin, and their records.
pub(super) fn begin(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    moves: &[Move],
    marks: &mut BalancerMarks,
) -> (usize, Vec<Record>) {
    let changes_leaders = moves.iter().any(|planned| planned.reason == MoveReason::Leaders);
    // The running moves may be followed by others, which would undo the changes of leaders.
    if changes_leaders && !marks.moves.is_empty() {
        return (0, Vec::new());
    }
    let reassignment = |planned: &Move| Reassignment {
        topic: Arc::clone(&planned.topic),
        index: planned.index,
        replicas: Some(planned.replicas.clone()),
    };
    let mut records = reassign(image, defaults, moves.iter().map(reassignment).collect());
    if changes_leaders {
        tracing::info!(partitions = moves.len(), "the balancer changes preferred leaders");
        records.extend(elect(image, defaults, &records, moves));
        return (moves.len(), records);
    }
    for &Move { ref topic, index, from, to, reason, .. } in moves {
        tracing::info!(topic = &**topic, partition = index.0, from = from.0, to = to.0, "the balancer {reason}");
        marks.moves.extend(image.topic(topic).map(|topic| ((topic.id, index), MarkedMove { from, to, reason })));
    }
    (moves.len(), records)
}

/// Returns the records that elect the preferred leaders of `moves`, after the records `reordered`.
fn elect(image: &Image, defaults: &TopicReplicationDefaults, reordered: &[Record], moves: &[Move]) -> Vec<Record> {
    let mut image = image.clone();
    reordered.iter().try_for_each(|record| image.apply(record)).expect("the records were decided from this image");
    let election = |planned: &Move| PartitionToElect { topic: Arc::clone(&planned.topic), index: planned.index };
    let partitions = Some(moves.iter().map(election).collect());
    let elections = ElectLeaders { election_type: ElectionType::Preferred, partitions, logs: BTreeMap::new() };
    records(&image, defaults, &MetadataOp::ElectLeaders(elections))
}

/// Returns the records that give the partitions of `moves` their former replicas. Unlike after the cancellation of a
/// reassignment, the replicas have their former order, and so the partition has its preferred leader.
pub(super) fn cancel(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    moves: &[(PartitionKey, MarkedMove)],
) -> Vec<Record> {
    let back = |(key, marked): &(PartitionKey, MarkedMove)| {
        let (topic, partition) = running(image, *key, marked)?;
        let target = partition.replicas.iter().filter(|id| **id != marked.from);
        let replicas = target.map(|id| if *id == marked.to { marked.from } else { *id }).collect();
        Some(Reassignment { topic: Arc::clone(&topic.name), index: key.1, replicas: Some(replicas) })
    };
    reassign(image, defaults, moves.iter().filter_map(back).collect())
}

/// Returns the moves in `marks` that still run, with their sizes.
pub(super) fn describe(image: &Image, marks: &BalancerMarks, reports: &SizeReports) -> Vec<BalancerMove> {
    let described = |(&key, &marked): (&PartitionKey, &MarkedMove)| {
        let (topic, partition) = running(image, key, &marked)?;
        let bytes = |broker| reports.log(broker, key).map(|log| log.bytes);
        let (bytes, copied_bytes) = (partition.leader.and_then(bytes), bytes(marked.to));
        Some(BalancerMove { topic: Arc::clone(&topic.name), index: key.1, marked, bytes, copied_bytes })
    };
    marks.moves.iter().filter_map(described).collect()
}

fn reassign(image: &Image, defaults: &TopicReplicationDefaults, partitions: Vec<Reassignment>) -> Vec<Record> {
    records(
        image,
        defaults,
        &MetadataOp::ReassignReplicas(ReassignReplicas { partitions, may_change_factor: false, chooses_factor: false }),
    )
}

/// Returns the records of a decision that is never refused as a whole.
fn records(image: &Image, defaults: &TopicReplicationDefaults, intent: &MetadataOp) -> Vec<Record> {
    metadata::decide(image, defaults, intent).map(|decision| decision.records).unwrap_or_default()
}

fn find(image: &Image, (topic, index): PartitionKey) -> Option<(&Topic, &Partition)> {
    let topic = image.topic_by_id(topic)?;
    Some((topic, topic.partition(index)?))
}

/// Returns the partition of a marked move; `None` if the move has ended, or somebody has replaced it by another one.
fn running<'i>(image: &'i Image, key: PartitionKey, marked: &MarkedMove) -> Option<(&'i Topic, &'i Partition)> {
    find(image, key)
        .filter(|(_, known)| known.adding_replicas() == [marked.to] && known.removing_replicas() == [marked.from])
}

/// Returns the number of offsets by which the replica on `broker` is behind its leader; `None` if unknown.
fn lag(image: &Image, reports: &SizeReports, key: PartitionKey, broker: BrokerId) -> Option<i64> {
    let leader = find(image, key)?.1.leader?;
    Some(reports.log(leader, key)?.end.0.saturating_sub(reports.log(broker, key)?.end.0).max(0))
}
