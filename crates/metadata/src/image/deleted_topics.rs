//! The deleted topics whose logs the brokers keep for an undelete.

use std::collections::BTreeMap;
use std::sync::Arc;

use record::TopicId;

use crate::Record;
use crate::records::KeptTopicRecord;

/// The deleted topics that can be undeleted, by the ids that they had. An expired topic stays in the list until the
/// next deletion, so readers check [`KeptTopicRecord::is_expired`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeletedTopics(BTreeMap<TopicId, Arc<KeptTopicRecord>>);

impl DeletedTopics {
    /// Returns a deleted topic by the id that it had; `None` if it is not kept.
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<KeptTopicRecord>> {
        self.0.get(&id)
    }

    /// Returns all deleted topics, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<KeptTopicRecord>> {
        self.0.values()
    }

    pub(super) fn keep(&mut self, r: &KeptTopicRecord) {
        self.0.insert(r.topic_id, Arc::new(r.clone()));
    }

    /// Removes a deleted topic. An unknown id is no error: a checkpoint of an earlier release has no deleted topics.
    pub(super) fn discard(&mut self, id: TopicId) {
        self.0.remove(&id);
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        self.iter().map(|kept| KeptTopicRecord::clone(kept).into())
    }
}
