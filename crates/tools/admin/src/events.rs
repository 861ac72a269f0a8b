//! The words and the JSON for the events of a cluster, which the command and the console share.

use std::collections::BTreeMap;

use client::{BrokerId, ClusterEvent, Timestamp};
use metadata::events::users_first;
use schemars::JsonSchema;
use serde::Serialize;

use crate::formatting;

/// The largest number of topics or partitions that a sentence names.
const NAMES_MAX: usize = 8;

/// Something that has happened in the cluster.
#[derive(Serialize, JsonSchema)]
pub struct EventRow {
    /// The time on the clock of the node.
    pub time_ms: i64,
    /// The node that has seen the event.
    pub node: i32,
    /// The kind of the event, such as `leader`.
    pub kind: String,
    /// The event in words.
    pub text: String,
    /// The partitions that the event concerns, by topic. A topic without any is concerned as a whole.
    pub topics: BTreeMap<String, Vec<i32>>,
    /// The group that the event concerns.
    pub group: Option<String>,
    /// The cause in words.
    pub cause: String,
    /// The principal whose request has caused the event.
    pub user: Option<String>,
}

impl EventRow {
    /// Creates the row of `event`.
    pub fn of(event: ClusterEvent) -> EventRow {
        let text = sentence(&event);
        let ClusterEvent { node, time, kind, topics, group, cause, user, .. } = event;
        let topics = topics.into_iter().map(|(name, of)| (name, of.iter().map(|index| index.0).collect())).collect();
        EventRow { time_ms: time.0, node: node.0, kind, text, topics, group, cause, user }
    }
}

/// Returns the sentence of `event` without its cause.
pub fn sentence(event: &ClusterEvent) -> String {
    let mut names = users_first(&event.topics).flat_map(|(topic, partitions)| {
        let whole = partitions.is_empty().then(|| topic.clone());
        whole.into_iter().chain(partitions.iter().map(move |index| format!("{topic}-{index}")))
    });
    let named = names.by_ref().take(NAMES_MAX).collect::<Vec<_>>().join(", ");
    match names.count() {
        0 if named.is_empty() => event.text.clone(),
        0 => format!("{}: {named}", event.text),
        more => format!("{}: {named} and {more} more", event.text),
    }
}

/// Returns the remark that `node` may have dropped events from before `time`.
pub fn kept_since(node: BrokerId, time: Timestamp) -> String {
    format!("node {node} has no room for events from before {}", formatting::time(time))
}
