//! The remote logs of tiered topics, and their store.

use std::collections::BTreeMap;

use record::{TopicId, Uuid};

use super::Image;
use crate::records::{Record, RemoteLogRecord, RemoteStoreRecord};

/// The remote logs of the cluster, also those whose objects are still to be removed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RemoteLogs {
    by_id: BTreeMap<Uuid, RemoteLogRecord>,
    by_topic: BTreeMap<TopicId, Uuid>,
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

    pub(super) fn insert(&mut self, log: &RemoteLogRecord) {
        if let Some(before) = self.by_id.insert(log.id, log.clone()) {
            self.by_topic.remove(&before.topic_id);
        }
        self.by_topic.extend((log.topic_id != TopicId::ZERO).then_some((log.topic_id, log.id)));
    }

    pub(super) fn remove(&mut self, id: Uuid) {
        if let Some(before) = self.by_id.remove(&id) {
            self.by_topic.remove(&before.topic_id);
        }
        self.store.take_if(|_| self.by_id.is_empty());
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
