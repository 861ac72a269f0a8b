//! [`AddedTopicIds`]: tells the topics of a transaction from others that get their names by a loss of metadata.
//!
//! Requests and markers name topics. An older log under such a name may have an earlier transaction of the producer
//! open, on which the marker would decide (ADR 38).

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::Image;
use metadata::decide::has_outlived_a_quorum;
use record::TopicId;

/// The ids of a transaction's topics, by name. Kafka and Ottla up to 0.16.0 store none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddedTopicIds(BTreeMap<Arc<str>, TopicId>);

impl AddedTopicIds {
    /// Returns the id that `topic` had when the transaction last added one of its partitions.
    pub fn of(&self, topic: &str) -> Option<TopicId> {
        self.0.get(topic).copied()
    }

    /// Returns whether the name `topic` now stands for another topic, whose logs are from before a loss of metadata. A
    /// topic that was only re-created continues with the transaction, as in Kafka.
    pub fn is_replaced(&self, topic: &str, image: &Image) -> bool {
        let other = image.topic(topic).filter(|now| self.of(topic).is_some_and(|added| added != now.id));
        other.is_some_and(|other| other.partitions.iter().any(has_outlived_a_quorum))
    }

    pub(super) fn set(&mut self, topic: Arc<str>, id: TopicId) {
        self.0.extend((id != TopicId::ZERO).then_some((topic, id)));
    }
}
