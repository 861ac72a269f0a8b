//! The plan of an offset reset: the partitions that it changes, and the old and the new offset of each.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::time::Duration;

use client::{
    Admin, BrokerId, ErrorCode, Offset, OffsetSpec, Operation, PartitionIndex, Refusal, TopicId, TopicPartition,
};
use tokio::time::{Instant, sleep};

use super::change_error::GroupChangeError;
use super::removal::check_allowed;
use super::reset_plan::{OffsetResetTarget, PartitionOffsets, TopicPartitionSelection, new_offset};
use super::stored_offsets::{CommitResults, StoredOffsets, check_readable};
use crate::datetime::is_recent_as_seconds;

/// The time that a plan gives the election of a leader.
const ELECTION_TIME: Duration = Duration::from_secs(3);

/// The partitions that a reset changes, each with the place at which the group is to continue.
pub type ResetTargets = BTreeMap<TopicPartition, OffsetResetTarget>;

/// The change of a group's committed offset in one partition.
pub struct OffsetChange {
    /// The partition whose offset changes.
    pub partition: TopicPartition,
    /// The id of the partition's topic.
    pub topic_id: TopicId,
    /// The offsets of the partition and of the group before the change.
    pub before: PartitionOffsets,
    /// The committed offset after the change.
    pub after: Offset,
}

impl OffsetChange {
    /// Returns the number of offsets that the group has to read after the change.
    pub fn lag(&self) -> i64 {
        self.before.latest - self.after
    }

    /// Returns the number of existing offsets that the change skips; a negative number counts those that are read
    /// again. Without an offset, all records count as unread, as in the lag.
    pub fn distance(&self) -> i64 {
        self.after - self.first_unread()
    }

    /// Returns the offsets between the old and the new position, which are skipped or read again.
    pub fn crossed(&self) -> Range<Offset> {
        self.first_unread().min(self.after)..self.first_unread().max(self.after)
    }

    fn first_unread(&self) -> Offset {
        self.before.limit(self.before.committed.unwrap_or_default())
    }
}

/// The changes of a reset, for the command and for the page.
pub struct ResetPlan {
    /// The present and the new offset of each partition.
    pub changes: Vec<OffsetChange>,
    /// The reason why the cluster would refuse the changes now: members of the group, or a missing permission.
    pub obstacle: Option<GroupChangeError>,
}

/// Returns `target` for each of the chosen partitions of `topics`.
///
/// # Errors
/// A topic doesn't exist or may not be described, or no broker responds.
pub async fn targets(
    topics: &[TopicPartitionSelection],
    target: OffsetResetTarget,
    admin: &Admin,
) -> Result<ResetTargets, GroupChangeError> {
    let names: Vec<&str> = topics.iter().map(|chosen| chosen.topic.as_str()).collect();
    let described: HashMap<String, _> = admin.describe_topics(&names).await?.into_iter().collect();
    let mut chosen = BTreeMap::new();
    for TopicPartitionSelection { topic, partitions } in topics {
        // A topic may be given twice, with different partitions.
        let all: Vec<PartitionIndex> = match described.get(topic) {
            Some(Ok(topic)) => topic.partitions.iter().map(|partition| partition.index).collect(),
            Some(Err(refusal)) => return Err(refusal.clone().into()),
            None => Vec::new(),
        };
        let numbers = if partitions.is_empty() { &all } else { partitions };
        let named = |&partition: &PartitionIndex| (TopicPartition { topic: topic.clone(), partition }, target);
        chosen.extend(numbers.iter().map(named));
    }
    Ok(chosen)
}

/// Returns the targets for partitions whose new offsets the user has listed.
pub fn listed_targets(offsets: Vec<(TopicPartition, Offset)>) -> ResetTargets {
    offsets.into_iter().map(|(partition, offset)| (partition, OffsetResetTarget::Offset(offset))).collect()
}

/// Plans the reset of the `stored` offsets to `targets`. Changes nothing.
///
/// # Errors
/// A partition doesn't exist, has no leader, or has no offset that could be shifted.
pub async fn plan(targets: ResetTargets, stored: &StoredOffsets, admin: &Admin) -> Result<ResetPlan, GroupChangeError> {
    let mut topics: Vec<&str> = targets.keys().map(|partition| partition.topic.as_str()).collect();
    topics.dedup();
    let ids = check_leaders(&topics, &targets, admin).await?;
    let obstacle = check_accepted(&topics, stored, admin).await.err();
    Ok(ResetPlan { changes: changes(targets, &ids, &stored.offsets, admin).await?, obstacle })
}

async fn check_accepted(topics: &[&str], stored: &StoredOffsets, admin: &Admin) -> Result<(), GroupChangeError> {
    stored.check_no_members()?;
    check_allowed(&[&stored.group], Operation::Read, admin).await?;
    check_readable(topics, admin).await
}

/// Refuses a partition that gets no leader soon. The lookup of its offsets would wait long, and not name it.
/// Returns the ids of the topics.
async fn check_leaders(
    topics: &[&str],
    targets: &ResetTargets,
    admin: &Admin,
) -> Result<HashMap<String, TopicId>, GroupChangeError> {
    let deadline = Instant::now() + ELECTION_TIME;
    loop {
        let described: Vec<_> =
            admin.describe_topics(topics).await?.into_iter().filter_map(|(_, topic)| topic.ok()).collect();
        let mut leaderless = described.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter().filter(|partition| partition.leader == BrokerId::NONE);
            partitions.map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index })
        });
        let Some(missing) = leaderless.find(|partition| targets.contains_key(partition)) else {
            return Ok(described.iter().map(|topic| (topic.name.clone(), topic.id)).collect());
        };
        if Instant::now() >= deadline {
            return Err(GroupChangeError::NoLeader(missing));
        }
        sleep(ELECTION_TIME / 10).await;
    }
}

async fn changes(
    targets: ResetTargets,
    ids: &HashMap<String, TopicId>,
    committed: &BTreeMap<TopicPartition, Offset>,
    admin: &Admin,
) -> Result<Vec<OffsetChange>, GroupChangeError> {
    let earliest = look_up(&targets, |_| Some(OffsetSpec::Earliest), admin).await?;
    let latest = look_up(&targets, |_| Some(OffsetSpec::Latest), admin).await?;
    let by_time = look_up(&targets, |target| target.time().map(OffsetSpec::At), admin).await?;
    let mut changes = Vec::new();
    for (partition, target) in targets {
        let of = |found: &HashMap<TopicPartition, Option<Offset>>| found.get(&partition).copied().flatten();
        let before = PartitionOffsets {
            earliest: of(&earliest).unwrap_or_default(),
            latest: of(&latest).unwrap_or_default(),
            at_time: of(&by_time),
            committed: committed.get(&partition).copied(),
        };
        if let OffsetResetTarget::Offset(wanted) = target
            && wanted > before.latest
            && [1, 1_000, 1_000_000].into_iter().any(|per_second| is_recent_as_seconds(wanted.0 / per_second))
        {
            return Err(GroupChangeError::TimeAsOffset(partition, wanted));
        }
        let Some(after) = new_offset(target, before) else { return Err(GroupChangeError::NothingToShift(partition)) };
        let topic_id = ids.get(&partition.topic).copied().unwrap_or(TopicId::ZERO);
        changes.push(OffsetChange { partition, topic_id, before, after });
    }
    Ok(changes)
}

/// Requests one offset of each partition in `targets` for which `spec` names one.
async fn look_up(
    targets: &ResetTargets,
    spec: fn(OffsetResetTarget) -> Option<OffsetSpec>,
    admin: &Admin,
) -> Result<HashMap<TopicPartition, Option<Offset>>, GroupChangeError> {
    let wanted: Vec<_> =
        targets.iter().filter_map(|(partition, target)| Some((partition.clone(), spec(*target)?))).collect();
    let found = admin.list_offsets(&wanted).await?;
    found.into_iter().map(|(partition, found)| Ok((partition, found?.offset))).collect()
}

/// Returns the new offset of each partition in `changes`.
pub fn new_offsets(changes: &[OffsetChange]) -> BTreeMap<TopicPartition, Offset> {
    changes.iter().map(|change| (change.partition.clone(), change.after)).collect()
}

/// Returns the reason why the first of `changes` that failed was not made; `None` if the broker has confirmed all.
pub fn first_failure(changes: &[OffsetChange], outcomes: &CommitResults) -> Option<Refusal> {
    let unconfirmed = || {
        let message = Some("the broker did not confirm all offsets".to_owned());
        Some(Refusal { subject: "the offsets".to_owned(), code: ErrorCode::UNKNOWN_SERVER_ERROR, message })
    };
    changes
        .iter()
        .find_map(|change| outcomes.get(&change.partition).map_or_else(unconfirmed, |outcome| outcome.clone().err()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_offsets_that_exist_count_as_skipped_or_read_again() {
        let distance = |committed: Option<i64>, after| {
            let before = PartitionOffsets {
                earliest: Offset(10),
                latest: Offset(100),
                at_time: None,
                committed: committed.map(Offset),
            };
            let partition = TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(0) };
            OffsetChange { partition, topic_id: TopicId::ZERO, before, after: Offset(after) }.distance()
        };
        assert_eq!([distance(Some(50), 70), distance(Some(50), 10)], [20, -40]);
        assert_eq!(distance(Some(3), 10), 0, "retention has deleted the records in between");
        assert_eq!(distance(Some(500), 90), -10, "the committed offset lay beyond the end");
        assert_eq!([distance(None, 10), distance(None, 100)], [0, 90], "without an offset all records are unread");
    }
}
