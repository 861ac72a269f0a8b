//! The replicas of a topic for people: their number, their lag, and the age of the metadata that shows them.

use client::{NodeDescription, Topic};

use crate::follower_lag::FollowerLag;
use crate::formatting::duration;

/// Returns the largest number of replicas that a partition of `topic` has.
pub fn replication_factor(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(0)
}

/// Returns the `lag` of a follower for people; `None` if the follower is in sync and has not been behind for a while.
pub fn lag_text(lag: Option<FollowerLag>, is_in_sync: bool) -> Option<String> {
    let is_shown = !is_in_sync || lag.is_some_and(FollowerLag::is_shown);
    is_shown.then(|| lag.map_or("not fetching".to_owned(), FollowerLag::text))
}

/// Returns a warning if the responding node says that it has no contact with an active controller.
pub fn outdated_metadata_warning(node: &NodeDescription) -> Option<String> {
    let status = node.status.as_ref().filter(|status| status.active_controller.is_none())?;
    let (node, age) = (status.node, duration(status.metadata_age));
    Some(format!(
        "node {node} has had no contact with an active controller for {age}, so leaders and replicas in sync may be \
         outdated"
    ))
}
