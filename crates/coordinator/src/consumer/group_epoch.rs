//! Raises the group epoch of a consumer group after each change of its members, their subscriptions or the subscribed
//! topics.

use std::collections::BTreeSet;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use metadata::{Image, Topic};

use super::group_mutation_context::ConsumerGroupContext;
use crate::Record;
use crate::group_history::{GroupEvent, RebalanceCause};
use crate::groups::consumer_group::ConsumerGroup;
use crate::records::ConsumerGroupMetadata;

impl ConsumerGroup {
    /// Returns the names of all topics to which any member subscribes, by name or by regular expression.
    pub(super) fn subscribed_names(&self) -> BTreeSet<&Arc<str>> {
        let used = self.resolved_regexes.iter().filter(|(regex, _)| self.regex_subscribers.contains_key(*regex));
        self.topic_subscribers.keys().chain(used.flat_map(|(_, resolved)| &resolved.topics)).collect()
    }

    /// Returns a hash of the ids, partitions and racks of the subscribed topics, by which the group notices their
    /// changes (KIP-1101); 0 without topics.
    fn hash_of_topics(&mut self, image: &Image) -> i64 {
        match self.volatile.hash {
            Some((at, hash)) if at == image.end() => hash,
            _ => {
                let topics = self.subscribed_names().into_iter().filter_map(|name| image.topic(name));
                let hash = topics.fold(0_i64, |hash, topic| hash.wrapping_mul(31).wrapping_add(hash_of(image, topic)));
                self.volatile.hash = Some((image.end(), hash));
                hash
            }
        }
    }
}

/// Returns the hash of one topic, by which a group notices changes of the topic. `DefaultHasher::new` has no random
/// key, so all processes of one Ottla version compute the same hash. A version with another hash function causes one
/// rebalance.
fn hash_of(image: &Image, topic: &Topic) -> i64 {
    let mut hasher = DefaultHasher::new();
    topic.id.0.hash(&mut hasher);
    topic.partitions.len().hash(&mut hasher);
    for partition in &topic.partitions {
        let racks = partition.replicas.iter().filter_map(|id| image.broker(*id)?.rack.as_deref());
        // A set, so that another order of the replicas causes no rebalance.
        let racks: BTreeSet<&str> = racks.collect();
        racks.hash(&mut hasher);
    }
    hasher.finish() as i64
}

impl ConsumerGroupContext<'_, '_> {
    /// Raises the group epoch, which leads to a rebalance, if there is a `cause` or if the subscribed topics have
    /// changed.
    pub(super) fn update_epoch(&mut self, cause: Option<RebalanceCause>) {
        let hash = self.group.hash_of_topics(self.step.image);
        self.group.volatile.metadata_stale = false;
        let topics_changed = hash != self.group.metadata_hash;
        if let Some(cause) = cause.or(topics_changed.then_some(RebalanceCause::Topics)) {
            self.raise_epoch(hash, cause);
        }
    }

    fn raise_epoch(&mut self, metadata_hash: i64, cause: RebalanceCause) {
        let epoch = self.group.epoch.saturating_add(1);
        let (group, value) = (Arc::clone(&self.group.id), Some(ConsumerGroupMetadata { epoch, metadata_hash }));
        self.apply(Record::ConsumerGroupMetadata { group, value });
        self.note(GroupEvent::Epoch { epoch, cause });
    }
}
