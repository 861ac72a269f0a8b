//! Returns the committed offsets of groups for OffsetFetch requests.

use std::sync::Arc;

use metadata::Image;
use record::TopicId;
use wire::ErrorCode;
use wire::messages::restore_batches::{HAS_OFFSETS, UNFINISHED_RESTORE};

use super::PartitionCommittedOffset;
use crate::groups::committed_offsets::GroupOffsets;
use crate::records::OffsetCommit;
use crate::{CoordinatorStep, Shard};

impl Shard {
    /// Returns the committed offsets of one group for OffsetFetch: those of the given partitions, or all. `member` has
    /// the member id and epoch of the request; `None` stands for a null id and the epoch -1. With `require_stable`, a
    /// partition whose offset an open transaction will change gets UNSTABLE_OFFSET_COMMIT instead (KIP-447).
    ///
    /// # Errors
    /// The group does not have the member, or the member is in another epoch. COORDINATOR_LOAD_IN_PROGRESS
    /// while the offsets of an undeleted topic are restored, or before a restore from a backup has stored those of a
    /// topic: without them the consumer would reset its position. Also while an offset waits for
    /// [`Shard::compare_offsets`].
    pub fn offset_fetch(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        group: &str,
        member: Option<(&str, i32)>,
        partitions: Option<&[(&str, i32)]>,
        require_stable: bool,
    ) -> Result<Vec<PartitionCommittedOffset>, ErrorCode> {
        let found = self.groups.get(group);
        found.map_or(Ok(()), |found| found.validate_offset_fetch(member))?;
        if self.is_restoring(step.image, group, partitions) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        let offsets = found.and_then(|_| self.offsets.of(group));
        let mut fetched = match partitions {
            Some(partitions) => self.fetch_some(step.image, offsets, partitions),
            None => self.fetch_all(step.image, offsets),
        };
        let is_awaited = |one: &PartitionCommittedOffset| one.offset < 0 && awaits_offsets(step.image, &one.topic);
        if partitions.is_some() && fetched.iter().any(is_awaited) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        let may_be_lost = |one: &PartitionCommittedOffset| {
            let commit = offsets.and_then(|offsets| offsets.get(&one.topic)?.get(&one.partition));
            commit.is_some_and(|commit| self.awaits_comparison(step, one.partition, commit))
        };
        if fetched.iter().any(may_be_lost) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        // The new owner of a partition would otherwise read records again that an open transaction has processed
        // (KIP-447).
        if require_stable && self.offsets.pending.has_group(group) {
            let is_pending =
                |one: &&mut PartitionCommittedOffset| self.offsets.pending.has(group, &one.topic, one.partition);
            for unstable in fetched.iter_mut().filter(is_pending) {
                (unstable.offset, unstable.leader_epoch) = (-1, -1);
                unstable.metadata = Arc::clone(self.offsets.no_metadata());
                unstable.error = ErrorCode::UNSTABLE_OFFSET_COMMIT;
            }
        }
        Ok(fetched)
    }

    fn fetch_some(
        &self,
        image: &Image,
        offsets: Option<&GroupOffsets>,
        partitions: &[(&str, i32)],
    ) -> Vec<PartitionCommittedOffset> {
        let mut names = TopicIdCache::default();
        let fetch = |(topic, partition): &(&str, i32)| {
            let (name, topic_id) = names.of(image, topic);
            let commit = offsets.and_then(|offsets| offsets.get(*topic)?.get(partition));
            // The offsets of a deleted topic are removed only later, and must not count for a new one of the same name.
            let commit = commit.filter(|commit| is_of(commit, topic_id));
            self.fetched(&name, topic_id, *partition, commit)
        };
        partitions.iter().map(fetch).collect()
    }

    /// Returns all committed offsets of a group whose partitions exist. Earlier versions of Ottla also stored offsets
    /// of other partitions, and Kafka's tools would ask forever for the log end offsets of these.
    fn fetch_all(&self, image: &Image, offsets: Option<&GroupOffsets>) -> Vec<PartitionCommittedOffset> {
        let mut fetched = Vec::new();
        for (topic, partitions) in offsets.into_iter().flatten() {
            let found = image.topic(topic);
            let topic_id = found.map_or(TopicId::ZERO, |topic| topic.id);
            let count = found.map_or(i32::MAX, |topic| i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX));
            let commits = partitions.range(..count).filter(|(_, commit)| is_of(commit, topic_id));
            fetched.extend(commits.map(|(partition, commit)| self.fetched(topic, topic_id, *partition, Some(commit))));
        }
        fetched
    }

    fn fetched(
        &self,
        topic: &Arc<str>,
        topic_id: TopicId,
        partition: i32,
        commit: Option<&OffsetCommit>,
    ) -> PartitionCommittedOffset {
        let metadata = commit.map_or(self.offsets.no_metadata(), |commit| &commit.metadata);
        PartitionCommittedOffset {
            topic: Arc::clone(topic),
            topic_id,
            partition,
            offset: commit.map_or(-1, |commit| commit.offset),
            leader_epoch: commit.map_or(-1, |commit| commit.leader_epoch.max(-1)),
            metadata: Arc::clone(metadata),
            error: ErrorCode::NONE,
        }
    }
}

/// Returns whether a restore from a backup may still store offsets of this topic. That ends before the records are
/// restored, because a consumer that waits for one offset reads none of its other topics either.
fn awaits_offsets(image: &Image, topic: &str) -> bool {
    let restore = image.topic(topic).and_then(|topic| topic.configs.value(UNFINISHED_RESTORE));
    restore.is_some_and(|value| !value.ends_with(HAS_OFFSETS))
}

/// Returns whether a committed offset belongs to the topic with this id, not to a deleted one with the same name. Also
/// returns `true` if either topic id is unknown.
fn is_of(commit: &OffsetCommit, topic_id: TopicId) -> bool {
    commit.topic_id == topic_id || commit.topic_id == TopicId::ZERO || topic_id == TopicId::ZERO
}

/// The name and id of the topic that was looked up last. They are kept because the partitions of a topic usually follow
/// each other in a request.
#[derive(Default)]
struct TopicIdCache {
    last: Option<(Arc<str>, TopicId)>,
}

impl TopicIdCache {
    fn of(&mut self, image: &Image, topic: &str) -> (Arc<str>, TopicId) {
        if let Some((name, topic_id)) = &self.last
            && **name == *topic
        {
            return (Arc::clone(name), *topic_id);
        }
        let topic_id = image.topic(topic).map_or(TopicId::ZERO, |topic| topic.id);
        self.last.insert((topic.into(), topic_id)).clone()
    }
}
