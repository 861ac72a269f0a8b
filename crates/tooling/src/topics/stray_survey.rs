//! Collects the strays of all nodes, and finds out which of their topics were deleted.

use std::collections::HashSet;
use std::time::Duration;

use client::{Admin, EventFilter, RequestError};
use metadata::events::{CREATED_TOPICS, DELETED_TOPICS};
pub use metadata::rollback::NOTICED_MS as ROLLBACK_MARK;

use super::adoption::StrayTopic;
use crate::cluster::status_poll::ClusterStatus;

/// The longest wait for the events of a node.
const PATIENCE: Duration = Duration::from_secs(5);

/// Returns the topics with strays, sorted by name.
///
/// A node that was down during a deletion has ordinary strays. The kept logs of other nodes show the deletion, and
/// where those are gone the events do, which outlast a restore of the metadata.
pub async fn stray_topics(survey: &ClusterStatus) -> Result<Vec<StrayTopic>, RequestError> {
    let mut strays = StrayTopic::all(survey.answers.statuses());
    if strays.iter().any(|topic| !topic.is_deleted) {
        let deleted = deleted_before_rollback(&survey.admin).await?;
        strays.iter_mut().for_each(|topic| topic.is_deleted |= deleted.contains(&topic.name));
    }
    if strays.iter().any(|topic| topic.is_deleted) {
        // A topic that is back needs all its logs.
        let existing: HashSet<_> = survey.admin.list_topics().await?.iter().map(|topic| topic.id).collect();
        strays.iter_mut().for_each(|topic| topic.is_deleted &= !existing.contains(&topic.id));
    }
    Ok(strays)
}

/// Returns the names whose last topic was deleted before the latest rollback, as far as the nodes tell their events.
/// Events have no topic ids, and a later deletion concerns a topic that the metadata knows.
async fn deleted_before_rollback(admin: &Admin) -> Result<HashSet<String>, RequestError> {
    let filter = EventFilter { since: None, until: None, topic: None, limit: usize::MAX };
    let (mut events, marked) = (admin.describe_events(&filter, PATIENCE).await?.events, format!("set {ROLLBACK_MARK}"));
    events.truncate(events.iter().rposition(|event| event.text.starts_with(&marked)).unwrap_or(events.len()));
    let mut deleted = HashSet::new();
    for event in events {
        match &*event.text {
            DELETED_TOPICS => deleted.extend(event.topics.into_keys()),
            CREATED_TOPICS => event.topics.keys().for_each(|name| _ = deleted.remove(name)),
            _ => {}
        }
    }
    Ok(deleted)
}
