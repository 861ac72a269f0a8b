//! Replaces a deleted topic in the record of a share group by the topic that an undelete has created.

use std::sync::Arc;

use metadata::Image;
use record::{Timestamp, TopicId};

use crate::records::share::{FirstSubscription, ShareTopic, ShareTopics};

/// Updates the `topics` of a share group after undeletes. Adds each topic that was undeleted from one of them, and
/// removes each deleted topic whose queue state is no longer needed.
pub(super) fn follow_undeletes(topics: &mut ShareTopics, image: &Image, now: Timestamp) {
    let is_unkept = |id: &TopicId| image.topic_by_id(*id).is_none() && image.deleted_topics().by_id(*id).is_none();
    for source in topics.keys().copied().filter(is_unkept).collect::<Vec<_>>() {
        let Some(undeleted) = image.undeleted_topic(source) else { continue };
        let old = &topics[&source];
        if !topics.contains_key(&undeleted.id) && !old.is_deleting {
            let count = undeleted.origin.as_ref().map_or(0, |origin| origin.partitions.len());
            let partition_count = i32::try_from(count).unwrap_or(i32::MAX);
            // A group that an operator has given its offsets has no state in the other partitions.
            let initializing = match old.first_subscription {
                Some(_) => &old.initialized | &old.initializing,
                None => old.initialized.clone(),
            };
            let first = old.first_subscription.unwrap_or(FirstSubscription { timestamp: now, partition_count });
            let name = Arc::clone(&undeleted.name);
            let new = ShareTopic { name, initializing, first_subscription: Some(first), ..ShareTopic::default() };
            if !new.initializing.is_empty() {
                topics.insert(undeleted.id, new);
            }
        }
        if topics.get(&undeleted.id).is_none_or(|new| new.initializing.is_empty()) {
            topics.remove(&source);
        }
    }
}
