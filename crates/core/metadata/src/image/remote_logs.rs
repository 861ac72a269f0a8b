//! The remote logs of tiered topics, and their store.

use record::{TopicId, Uuid};
use rpds::RedBlackTreeMapSync;

use super::Image;
use super::change_log::ChangeLog;
use crate::records::{Record, RemoteLogRecord, RemoteStoreRecord};

/// The remote logs of the cluster, also those whose objects are still to be removed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RemoteLogs {
    by_id: RedBlackTreeMapSync<Uuid, RemoteLogRecord>,
    by_topic: RedBlackTreeMapSync<TopicId, Uuid>,
    /// The changes of `by_topic`.
    changes: ChangeLog,
    /// The id in the marker object of the store; `None` until a broker has written the marker.
    pub store: Option<Uuid>,
}

impl RemoteLogs {
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub fn by_id(&self, id: Uuid) -> Option<&RemoteLogRecord> {
        self.by_id.get(&id)
    }

    /// Returns the id of the remote log of a topic, which may be deleted; `None` if the topic is not tiered.
    pub fn of_topic(&self, topic: TopicId) -> Option<Uuid> {
        self.by_topic.get(&topic).copied()
    }

    pub fn iter(&self) -> impl Iterator<Item = &RemoteLogRecord> {
        self.by_id.values()
    }

    /// Returns the topics that have another remote log than in `before`, or none any more.
    pub(super) fn changed_topics(&self, before: &RemoteLogs) -> impl Iterator<Item = TopicId> {
        let all = || self.by_topic.keys().chain(before.by_topic.keys()).copied().collect();
        let ids = self.changes.since(&before.changes).unwrap_or_else(all);
        ids.into_iter().filter(|id| self.of_topic(*id) != before.of_topic(*id))
    }

    pub(super) fn insert(&mut self, log: &RemoteLogRecord) {
        self.detach(log.id);
        self.by_id.insert_mut(log.id, log.clone());
        if log.topic_id != TopicId::ZERO {
            self.by_topic.insert_mut(log.topic_id, log.id);
            self.changes.note(log.topic_id, self.by_topic.size());
        }
    }

    pub(super) fn remove(&mut self, id: Uuid) {
        self.detach(id);
        self.by_id.remove_mut(&id);
        self.store.take_if(|_| self.by_id.is_empty());
    }

    /// Takes the remote log `id` from its topic.
    fn detach(&mut self, id: Uuid) {
        if let Some(log) = self.by_id.get(&id) {
            self.by_topic.remove_mut(&log.topic_id);
            self.changes.note(log.topic_id, self.by_topic.size());
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        self.iter().cloned().map(Record::from).chain(self.store.map(|id| RemoteStoreRecord { id }.into()))
    }
}

impl Image {
    /// Returns whether the remote log `id` belongs to a topic, which may be kept for an undelete.
    pub fn uses_remote_log(&self, id: Uuid) -> bool {
        let exists = |topic| self.topic_by_id(topic).is_some() || self.deleted_topics().by_id(topic).is_some();
        self.remote_logs().by_id(id).is_some_and(|log| exists(log.topic_id))
    }
}
