//! Notices new partitions of the topics that a share group subscribes to or has offsets in, and raises the group epoch.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use metadata::{Image, Topic};
use record::TopicId;

use super::group_mutation_context::ShareGroupContext;
use crate::group_history::{GroupEvent, RebalanceCause};
use crate::groups::share_group::ShareGroup;
use crate::records::share::{FirstSubscription, ShareGroupMetadata, ShareGroupPart, ShareTopic};

/// The longest time for which the response to a heartbeat waits until new partitions are initialized. Clients wait at
/// least 10 s for a response.
pub const HEARTBEAT_HOLD_MAX: Duration = Duration::from_secs(3);

impl ShareGroup {
    /// Returns the subscribed topics that exist, with the partitions that members may get.
    pub(super) fn assignable_topics<'g>(&'g self, image: &'g Image) -> impl Iterator<Item = (TopicId, &'g ShareTopic)> {
        let ids = self.subscribers.keys().filter_map(|name| Some(image.topic(name)?.id));
        ids.filter_map(|id| Some((id, self.topics.get(&id)?))).filter(|(_, topic)| !topic.initialized.is_empty())
    }

    /// Returns a hash of the partitions that members may get; 0 without any. Kafka hashes other values, so the move of
    /// a group between Kafka and Ottla raises the epoch once.
    fn hash_of_topics(&self, image: &Image) -> i64 {
        self.assignable_topics(image).fold(0, |hash: i64, (id, topic)| {
            let mut hasher = DefaultHasher::new();
            (hash, id.0, topic.initialized.len()).hash(&mut hasher);
            hasher.finish() as i64
        })
    }

    /// Returns the partitions of `topic` that the group needs a state for and doesn't know yet. Without a subscriber
    /// these are only the added ones, whose jobs must count in the lag and the metrics.
    fn new_partitions(&self, topic: &Topic) -> Vec<i32> {
        let known = self.topics.get(&topic.id);
        let first = if self.is_subscribed_to(&topic.name) { Some(0) } else { known.and_then(first_added_partition) };
        let is_new = |index: &i32| {
            known.is_none_or(|known| !known.initializing.contains(index) && !known.initialized.contains(index))
        };
        first.map(|first| (first..partition_count(topic)).filter(is_new).collect()).unwrap_or_default()
    }

    /// Returns whether the group's record lacks partitions of `topic`, or the subscription to it.
    fn is_behind(&self, topic: &Topic) -> bool {
        let lacks_subscription = self.topics.get(&topic.id).is_some_and(|known| known.first_subscription.is_none());
        (lacks_subscription && self.is_subscribed_to(&topic.name)) || !self.new_partitions(topic).is_empty()
    }
}

/// Returns the number of partitions of `topic`.
pub(super) fn partition_count(topic: &Topic) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

/// Returns the index from which partitions were added after a group began with a topic; `None` if it has not begun.
fn first_added_partition(known: &ShareTopic) -> Option<i32> {
    // Kafka stores no count, nor did a reset in 0.16.0.
    let after_last =
        known.initialized.last().filter(|_| known.initializing.is_empty()).map(|last| last.saturating_add(1));
    known.first_subscription.map(|first| first.partition_count).or(after_last)
}

impl ShareGroupContext<'_, '_> {
    /// Marks the partitions of the group's topics that it doesn't know yet as initializing. `first_subscribed`
    /// has the names that no member subscribed to before this step.
    pub(super) fn add_new_partitions(&mut self, first_subscribed: &BTreeSet<Arc<str>>) {
        let (image, now) = (self.step.image, self.step.now);
        // First, or an undeleted topic would count as a new one.
        if self.group.topics.keys().any(|id| image.topic_by_id(*id).is_none()) {
            self.change_topics(|_| ());
        }
        let subscribed = self.group.subscribers.keys().filter_map(|name| image.topic(name));
        let known = self.group.topics.keys().filter_map(|id| image.topic_by_id(*id));
        let all = subscribed.chain(known.filter(|topic| !self.group.is_subscribed_to(&topic.name)));
        let changed: Vec<&Arc<Topic>> = all.filter(|topic| self.group.is_behind(topic)).collect();
        if changed.is_empty() {
            return;
        }
        let hold_until = now.monotonic + HEARTBEAT_HOLD_MAX;
        let mut topics = self.group.topics.clone();
        for topic in changed {
            let (known, is_first) = (topics.entry(topic.id).or_default(), first_subscribed.contains(&topic.name));
            // A reset may have left out some partitions. For those, `latest` means this join.
            if known.first_subscription.is_none() || (is_first && known.initializing.is_empty()) {
                let present = if is_first {
                    self.group.volatile.unconfirmed_until.insert(topic.id, hold_until);
                    partition_count(topic)
                } else {
                    // The subscription is older than the other partitions, or than the whole topic.
                    known.initializing.iter().chain(&known.initialized).max().map_or(0, |last| last.saturating_add(1))
                };
                let partition_count = first_added_partition(known).unwrap_or(present);
                known.first_subscription = Some(FirstSubscription { timestamp: now.wall, partition_count });
            }
            known.name = Arc::clone(&topic.name);
            known.initializing.extend(self.group.new_partitions(topic));
            // The initialization replaces the states that a failed deletion has left.
            known.is_deleting = false;
        }
        self.group.volatile.hold_until = hold_until;
        self.apply(ShareGroupPart::StatePartitionMetadata(Some(topics)));
    }

    /// Raises the group epoch if there is a `cause`, or if the partitions that members may get have changed.
    pub(super) fn update_epoch(&mut self, cause: Option<RebalanceCause>) {
        let metadata_hash = self.group.hash_of_topics(self.step.image);
        let topics_changed = metadata_hash != self.group.metadata.metadata_hash;
        if let Some(cause) = cause.or(topics_changed.then_some(RebalanceCause::Topics)) {
            let epoch = self.group.metadata.epoch.saturating_add(1);
            self.apply(ShareGroupPart::GroupMetadata(Some(ShareGroupMetadata { epoch, metadata_hash })));
            self.note(GroupEvent::Epoch { epoch, cause });
        }
    }

    /// Raises the group epoch above its present value and above `floor`, and returns it as a state epoch.
    ///
    /// The share coordinator replaces a state with each InitializeShareGroupState whose epoch is not lower. With a new
    /// epoch for each try, a delayed request can't undo what members have acknowledged since, and a leader that still
    /// has the old state is fenced. That includes the state of a deleted group of the same name.
    pub(super) fn next_state_epoch(&mut self, floor: i32) -> i32 {
        let epoch = self.group.metadata.epoch.max(floor).max(self.deleted_epoch).saturating_add(1);
        self.apply(ShareGroupPart::GroupMetadata(Some(ShareGroupMetadata { epoch, ..self.group.metadata })));
        epoch
    }
}
