//! All topics in the cluster metadata.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use foldhash::fast::FixedState;
use record::{PartitionIndex, TopicId};
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};

use super::RecordApplyError;
use super::change_log::ChangeLog;
use super::partition_counts::PartitionCounts;
use super::topic::Topic;
use crate::records::{PartitionChangeRecord, PartitionRecord, TopicRecord};

/// The characters in names of topics that metric systems don't tell apart.
const COLLIDING: [char; 2] = ['.', '_'];

/// All topics of the cluster, by name and by id. Clones share all that neither of them changes.
///
/// Names map to ids, and ids to topics. Each topic is thus stored once, and can be changed without a copy if no other
/// image shares it.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Topics {
    ids: RedBlackTreeMapSync<Arc<str>, TopicId>,
    topics: HashTrieMapSync<TopicId, Arc<Topic>, FixedState>,
    counts: PartitionCounts,
    changes: ChangeLog,
}

impl Topics {
    /// Returns the number of topics.
    pub fn len(&self) -> usize {
        self.ids.size()
    }

    /// Returns whether there are no topics.
    pub fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    /// Returns the numbers of the partitions of all topics.
    pub fn partition_counts(&self) -> &PartitionCounts {
        &self.counts
    }

    /// Returns a topic by its name; `None` if it does not exist.
    pub fn named(&self, name: &str) -> Option<&Arc<Topic>> {
        self.by_id(*self.ids.get(name)?)
    }

    /// Returns a topic by its id; `None` if it does not exist.
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.topics.get(&id)
    }

    /// Returns all topics, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.ids.values().map(|id| &self.topics[id])
    }

    /// Returns the topics whose name is `first` or follows it in alphabetical order, sorted by name.
    pub fn from<'a>(&'a self, first: &'a str) -> impl Iterator<Item = &'a Arc<Topic>> {
        self.ids.range::<str, _>((Bound::Included(first), Bound::Unbounded)).map(|(_, id)| &self.topics[id])
    }

    /// Returns a topic whose name differs from `name` at most by `.` and `_` in each other's places.
    pub(crate) fn colliding_with(&self, name: &str) -> Option<&Arc<Topic>> {
        let is_in_use = |start: &String| self.from(start).next().is_some_and(|topic| topic.name.starts_with(start));
        let mut parts = name.split(COLLIDING);
        let mut starts = Vec::from_iter(parts.next().map(str::to_owned));
        for part in parts {
            let longer = starts.iter().flat_map(|start| COLLIDING.map(|between| format!("{start}{between}{part}")));
            starts = longer.filter(is_in_use).collect();
        }
        starts.iter().find_map(|name| self.named(name))
    }

    /// Returns the topics that are new or may have changed since `before`, sorted by name.
    pub fn changed_since(&self, before: &Topics) -> Vec<&Arc<Topic>> {
        self.differing_from(before, self.changes.since(&before.changes))
    }

    /// Returns the topics of `before` that are deleted, sorted by name. A new topic may have the name of one.
    pub fn deleted_since<'b>(&self, before: &'b Topics) -> Vec<&'b Arc<Topic>> {
        let mut former = before.differing_from(self, self.changes.since(&before.changes));
        former.retain(|topic| self.by_id(topic.id).is_none());
        former
    }

    /// Returns the topics that `other` doesn't share. Only those with `ids` can differ; with `None`, all can.
    fn differing_from(&self, other: &Topics, ids: Option<BTreeSet<TopicId>>) -> Vec<&Arc<Topic>> {
        let mut topics: Vec<_> = match ids {
            Some(ids) => ids.into_iter().filter_map(|id| self.by_id(id)).collect(),
            None => self.iter().collect(),
        };
        topics.retain(|topic| other.by_id(topic.id).is_none_or(|known| !Arc::ptr_eq(known, topic)));
        topics.sort_unstable_by_key(|topic| &topic.name);
        topics
    }

    pub(super) fn insert(&mut self, r: &TopicRecord) -> Result<(), RecordApplyError> {
        if self.ids.contains_key(&r.name) || self.topics.contains_key(&r.topic_id) {
            return Err(RecordApplyError::TopicExists(Arc::clone(&r.name)));
        }
        self.ids.insert_mut(Arc::clone(&r.name), r.topic_id);
        self.topics.insert_mut(r.topic_id, Arc::new(Topic::new(r)));
        self.changes.note(r.topic_id, self.len());
        Ok(())
    }

    pub(super) fn remove(&mut self, id: TopicId) -> Result<(), RecordApplyError> {
        let topic = self.topics.get(&id).ok_or(RecordApplyError::UnknownTopicId(id))?;
        topic.partitions.iter().for_each(|partition| self.counts.remove(partition));
        self.ids.remove_mut(&topic.name);
        self.topics.remove_mut(&id);
        self.changes.note(id, self.len());
        Ok(())
    }

    /// Creates a partition, or replaces its state.
    pub(super) fn put(&mut self, r: &PartitionRecord) -> Result<(), RecordApplyError> {
        let topic = self.by_id(r.topic_id).ok_or(RecordApplyError::UnknownTopicId(r.topic_id))?;
        // The first partition of a topic shares its lists with the topic before. Many topics have only one partition.
        let neighbour = match topic.partitions.is_empty() {
            true => self.ids.range::<str, _>((Bound::Unbounded, Bound::Excluded(&*topic.name))).next_back(),
            false => None,
        };
        let neighbour = neighbour.map(|(_, id)| Arc::clone(&self.topics[id]));
        let others = neighbour.as_ref().map_or(&[][..], |topic| &topic.partitions);
        self.alter_partition(r.topic_id, r.partition_id, |topic| topic.put(r, others))
    }

    pub(super) fn change(&mut self, r: &PartitionChangeRecord) -> Result<(), RecordApplyError> {
        self.alter_partition(r.topic_id, r.partition_id, |topic| topic.change(r))
    }

    fn alter_partition(
        &mut self,
        id: TopicId,
        index: PartitionIndex,
        alter: impl FnOnce(&mut Topic) -> Result<(), RecordApplyError>,
    ) -> Result<(), RecordApplyError> {
        let topic = self.topic_mut(id)?;
        let before = topic.partition(index).cloned();
        alter(topic)?;
        self.counts.add(self.topics[&id].partition(index).expect("the partition was just altered"));
        before.inspect(|before| self.counts.remove(before));
        Ok(())
    }

    /// Returns a topic for a change that leaves the [`PartitionCounts`] as they are.
    pub(super) fn topic_mut(&mut self, id: TopicId) -> Result<&mut Topic, RecordApplyError> {
        let len = self.len();
        let topic = self.topics.get_mut(&id).ok_or(RecordApplyError::UnknownTopicId(id))?;
        self.changes.note(id, len);
        Ok(Arc::make_mut(topic))
    }

    pub(super) fn named_mut(&mut self, name: &Arc<str>) -> Result<&mut Topic, RecordApplyError> {
        let id = *self.ids.get(name).ok_or_else(|| RecordApplyError::UnknownTopic(Arc::clone(name)))?;
        self.topic_mut(id)
    }

    /// Removes the eligible leader replicas of all topics. Topics without any stay shared with other images.
    pub(super) fn clear_elr(&mut self) -> Result<(), RecordApplyError> {
        let with_elr: Vec<TopicId> = self.iter().filter(|topic| topic.has_elr()).map(|topic| topic.id).collect();
        with_elr.into_iter().try_for_each(|id| self.topic_mut(id).map(Topic::clear_elr))
    }
}
