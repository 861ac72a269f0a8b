//! Collects the strays of all nodes, and finds out which of their topics were deleted.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use client::{ClusterEvent, EventFilter, RequestError, TopicId};
use metadata::events::DELETED_TOPICS;
pub use metadata::rollback::NOTICED_MS as ROLLBACK_MARK;

use super::adoption::StrayTopic;
use crate::cluster::status_poll::ClusterStatus;

/// The longest wait for the events of a node.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the topics with strays, sorted by name.
///
/// A node that was down during a deletion has ordinary strays. The kept logs of other nodes show the deletion, and
/// where those are gone the events do, which outlast a restore of the metadata.
pub async fn stray_topics(survey: &ClusterStatus) -> Result<Vec<StrayTopic>, RequestError> {
    let mut strays = StrayTopic::all(survey.answers.statuses());
    if strays.iter().any(|topic| !topic.is_deleted) {
        let filter = EventFilter { since: None, until: None, topic: None, limit: usize::MAX };
        let events = survey.admin.describe_events(&filter, TIMEOUT).await?.events;
        let by_id = deletions_by_id(&events);
        for topic in &mut strays {
            topic.is_deleted |= by_id.get(&topic.id) == Some(&true);
        }
    }
    if strays.iter().any(|topic| topic.is_deleted) {
        // A topic that is back needs all its logs.
        let existing: HashSet<_> = survey.admin.list_topics().await?.iter().map(|topic| topic.id).collect();
        strays.iter_mut().for_each(|topic| topic.is_deleted &= !existing.contains(&topic.id));
    }
    Ok(strays)
}

/// Returns for each topic whose id is in `events` whether it was deleted last, and not created or adopted.
fn deletions_by_id(events: &[ClusterEvent]) -> HashMap<TopicId, bool> {
    events.iter().flat_map(|event| event.topic_ids.values().map(|id| (*id, event.text == DELETED_TOPICS))).collect()
}
