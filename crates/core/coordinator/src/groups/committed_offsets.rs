//! The committed offsets of all groups of a shard in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use record::{LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::kept_offsets::KeptOffsets;
use super::pending_transactional_offsets::PendingTxnOffsets;
use crate::records::OffsetCommit;
use crate::runtime::monotonic_timestamps::JumpLimitedWallClock;
use crate::runtime::operation_input_and_result::{CoordinatorStep, Now};

/// The committed offsets of one group, by topic name and partition number.
pub(crate) type GroupOffsets = BTreeMap<Arc<str>, BTreeMap<i32, OffsetCommit>>;

/// The committed offsets of all groups of a shard. Groups and topics without offsets have no entry.
#[derive(Debug, Default)]
pub(crate) struct CommittedOffsets {
    pub(crate) groups: BTreeMap<Arc<str>, GroupOffsets>,
    /// The empty string, shared by all committed offsets without a text of the client.
    no_metadata: Arc<str>,
    /// The clock by which offsets expire.
    clock: JumpLimitedWallClock,
    /// The group and topic with which the removal of expired offsets continues; `None` between two scans.
    pub(crate) expiry_from: Option<OffsetExpiryCursor>,
    /// The deleted topics whose committed offsets still have to be removed.
    pub(crate) deleted: DeletedTopics,
    pub(crate) pending: PendingTxnOffsets,
    pub(crate) kept: KeptOffsets,
    /// The time at which the shard was loaded, on the monotonic clock.
    pub(crate) loaded_at: Duration,
    /// The queries that no leader has answered yet, each with the monotonic time of its first attempt.
    pub(crate) asked_since: BTreeMap<EpochQuery, Duration>,
    /// The latest loss of records that an offset of this shard has shown in each partition.
    pub(crate) losses: BTreeMap<(TopicId, PartitionIndex), LostEnd>,
}

/// The place at which a log has lost its end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LostEnd {
    /// The latest leader epoch that the lost records can have had.
    pub(crate) epoch: LeaderEpoch,
    pub(crate) offset: Offset,
    /// The time at which the loss has shown, on the monotonic clock.
    pub(crate) noticed_at: Duration,
}

/// A request to the leader of a partition for the end offset of `epoch` in its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EpochQuery {
    pub topic: TopicId,
    pub index: PartitionIndex,
    pub epoch: LeaderEpoch,
    /// The epoch of the leader that must answer.
    pub leader_epoch: LeaderEpoch,
}

impl CommittedOffsets {
    pub(crate) fn of(&self, group: &str) -> Option<&GroupOffsets> {
        self.groups.get(group)
    }

    /// Returns the offset that a group has committed for one partition; `None` if there is none.
    pub(crate) fn offset(&self, group: &str, topic: &str, partition: i32) -> Option<&OffsetCommit> {
        self.groups.get(group)?.get(topic)?.get(&partition)
    }

    /// Returns all committed and pending offsets, each with its group and the number of its partition.
    pub(crate) fn commits_mut(&mut self) -> impl Iterator<Item = (&Arc<str>, i32, &mut OffsetCommit)> {
        let committed = self.groups.iter_mut().flat_map(|(group, topics)| {
            topics.values_mut().flatten().map(move |(index, commit)| (group, *index, commit))
        });
        committed.chain(self.pending.commits_mut())
    }

    /// Returns the empty string that all committed offsets without a text of the client share.
    pub(crate) fn no_metadata(&self) -> &Arc<str> {
        &self.no_metadata
    }

    /// Stores the committed offset of one partition, and replaces the previous one.
    pub(crate) fn put(&mut self, group: &Arc<str>, topic: &Arc<str>, partition: i32, commit: &OffsetCommit) {
        let mut commit = commit.clone();
        if commit.metadata.is_empty() {
            commit.metadata = Arc::clone(&self.no_metadata);
        }
        // All commits share the names of the first one.
        let topics = entry(&mut self.groups, group);
        entry(topics, topic).insert(partition, commit);
    }

    /// Removes the committed offset of one partition.
    pub(crate) fn remove(&mut self, group: &str, topic: &str, partition: i32) {
        let Some(topics) = self.groups.get_mut(group) else { return };
        let Some(partitions) = topics.get_mut(topic) else { return };
        partitions.remove(&partition);
        if partitions.is_empty() {
            topics.remove(topic);
        }
        if topics.is_empty() {
            self.groups.remove(group);
        }
    }

    /// Starts the clock by which offsets expire, because the shard was loaded from its log.
    pub(crate) fn loaded(&mut self, now: Now) {
        self.clock.start(now);
        self.loaded_at = now.monotonic;
    }

    /// Returns the time by which offsets expire, in milliseconds since 1970.
    pub(crate) fn expiry_clock(&self, step: &CoordinatorStep<'_>) -> i64 {
        self.clock.read(step)
    }
}

/// The group and the topic that a scan for expired offsets has reached.
#[derive(Clone, Debug)]
pub(crate) struct OffsetExpiryCursor {
    pub(crate) group: Arc<str>,
    /// The topic with which the scan of the group continues; `None` for the group's first topic.
    pub(crate) topic: Option<Arc<str>>,
}

/// Deleted topics whose committed offsets still have to be removed from all groups.
#[derive(Debug, Default)]
pub(crate) struct DeletedTopics {
    /// The names and ids of the deleted topics whose offsets the current scan removes.
    pub(crate) current: BTreeMap<Arc<str>, Vec<TopicId>>,
    /// The group with which the current scan continues; `None` for the first group.
    pub(crate) resume_from: Option<Arc<str>>,
    /// The deleted topics whose offsets the next scan removes.
    pub(crate) next: Vec<(Arc<str>, TopicId)>,
    /// The kept topics in which open transactions have offsets. The end of a transaction scans them again.
    pub(crate) in_transactions: BTreeSet<(Arc<str>, TopicId)>,
}

impl CommittedOffsets {
    /// Returns the group, topic and partition of the pending offsets that belong to the topics of the current scan.
    /// Omits a partition that also has an offset of a newer topic with the same name, because a tombstone would remove
    /// both.
    pub(crate) fn pending_of_deleted(&self) -> Vec<(Arc<str>, Arc<str>, i32)> {
        let is_gone = |(group, topic, partition): &(&Arc<str>, &Arc<str>, i32)| {
            let mut all = self.pending.of(group, topic, *partition).chain(self.offset(group, topic, *partition));
            self.deleted.current.get(*topic).is_some_and(|ids| all.all(|commit| is_of(commit, ids)))
        };
        let gone = self.pending.partitions().filter(is_gone);
        gone.map(|(group, topic, partition)| (Arc::clone(group), Arc::clone(topic), partition)).collect()
    }
}

impl DeletedTopics {
    /// Returns whether an open transaction has offsets in the deleted topic `id`.
    pub(crate) fn awaits_transaction(&self, id: TopicId) -> bool {
        self.in_transactions.iter().any(|(_, awaited)| *awaited == id)
    }

    /// Returns the ids of the topics of the current scan and of the next one.
    pub(crate) fn ids(&self) -> impl Iterator<Item = TopicId> {
        self.current.values().flatten().copied().chain(self.next.iter().map(|(_, id)| *id))
    }

    /// Returns the group, topic and partition of up to `room` committed offsets of deleted topics, which the caller
    /// then removes. Fewer than `room` mean that all groups were searched; the caller then clears `current`.
    pub(crate) fn take_offsets(
        &mut self,
        groups: &BTreeMap<Arc<str>, GroupOffsets>,
        pending: &PendingTxnOffsets,
        room: usize,
    ) -> Vec<(Arc<str>, Arc<str>, i32)> {
        let mut gone = Vec::new();
        let from = self.resume_from.take();
        let from = (from.as_deref().map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded);
        for (group, offsets) in groups.range::<str, _>(from) {
            let mut add = |topic: &Arc<str>, ids: &[TopicId], partitions: &BTreeMap<i32, OffsetCommit>| {
                // The tombstone would also remove what a transaction holds for a kept topic, or for a newer one.
                let is_gone = |(partition, commit): &(&i32, &OffsetCommit)| {
                    is_of(commit, ids) && !pending.has(group, topic, **partition)
                };
                let of_topic = partitions.iter().filter(is_gone).take(room - gone.len());
                gone.extend(of_topic.map(|(partition, _)| (Arc::clone(group), Arc::clone(topic), *partition)));
            };
            if offsets.len() < self.current.len() {
                let both = offsets.iter().filter_map(|(topic, of)| Some((topic, self.current.get(topic)?, of)));
                both.for_each(|(topic, ids, partitions)| add(topic, ids, partitions));
            } else {
                let both = self.current.iter().filter_map(|(topic, ids)| Some((topic, ids, offsets.get(topic)?)));
                both.for_each(|(topic, ids, partitions)| add(topic, ids, partitions));
            }
            if gone.len() >= room {
                self.resume_from = Some(Arc::clone(group));
                return gone;
            }
        }
        gone
    }
}

/// Returns whether an offset belongs to one of the topics with these ids. Old records have no id, and count for each.
fn is_of(commit: &OffsetCommit, ids: &[TopicId]) -> bool {
    commit.topic_id == TopicId::ZERO || ids.contains(&commit.topic_id)
}

fn entry<'m, T: Default>(map: &'m mut BTreeMap<Arc<str>, T>, key: &Arc<str>) -> &'m mut T {
    map.entry(Arc::clone(key)).or_default()
}
