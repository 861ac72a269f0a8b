//! The deleted topics whose logs the brokers keep for an undelete.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use record::TopicId;

use crate::Record;
use crate::records::KeptTopicRecord;

/// The deleted topics that can be undeleted, by the ids that they had. An expired topic stays in the list until the
/// next deletion, so readers check [`KeptTopicRecord::is_expired`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeletedTopics {
    by_id: BTreeMap<TopicId, Arc<KeptTopicRecord>>,
    /// The name and the id of each topic. The end of each transaction looks its topics up by name.
    names: BTreeSet<(Arc<str>, TopicId)>,
}

impl DeletedTopics {
    /// Returns a deleted topic by the id that it had; `None` if it is not kept.
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<KeptTopicRecord>> {
        self.by_id.get(&id)
    }

    /// Returns the deleted topics that had `name`.
    pub fn named(&self, name: &Arc<str>) -> impl Iterator<Item = &Arc<KeptTopicRecord>> {
        let from_name = self.names.range((Arc::clone(name), TopicId::ZERO)..);
        from_name.take_while(move |(found, _)| found == name).filter_map(|(_, id)| self.by_id(*id))
    }

    /// Returns the deleted topics that `next` lacks, because they were undeleted or discarded.
    pub fn missing_from<'d>(&'d self, next: &'d DeletedTopics) -> impl Iterator<Item = &'d Arc<KeptTopicRecord>> {
        // Most changes of the metadata leave the list as it is.
        let candidates = (!std::ptr::eq(self, next)).then(|| self.iter());
        candidates.into_iter().flatten().filter(|kept| next.by_id(kept.topic_id).is_none())
    }

    /// Returns all deleted topics, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<KeptTopicRecord>> {
        self.by_id.values()
    }

    pub(super) fn keep(&mut self, r: &KeptTopicRecord) {
        self.by_id.insert(r.topic_id, Arc::new(r.clone()));
        self.names.insert((Arc::clone(&r.name), r.topic_id));
    }

    /// Removes a deleted topic. An unknown id is no error: a checkpoint of Apache Kafka has no deleted topics.
    pub(super) fn discard(&mut self, id: TopicId) {
        if let Some(kept) = self.by_id.remove(&id) {
            self.names.remove(&(Arc::clone(&kept.name), id));
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        self.iter().map(|kept| KeptTopicRecord::clone(kept).into())
    }
}
