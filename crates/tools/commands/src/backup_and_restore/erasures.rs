//! Says that a restore undoes erasures, and lists those that the cluster knows.
//!
//! A cluster knows an erasure by an event. Events expire, and a new cluster has none, so the list is never complete.

use std::io;
use std::time::Duration;

use admin::formatting::time;
use backup::{PlannedTopic, RestorePlan};
use client::{Admin, ClusterEvent, EventFilter};
use serde_json::json;

use super::warnings::some_of;
use crate::output::OutputFormat;

/// The kind of the event that `ottla erase` leaves.
const ERASURE: &str = "erasure";
/// The time for which a node may take to list its events.
const EVENTS_TIME: Duration = Duration::from_secs(5);

/// Prints the note for the topics in `plan` that are compacted, or were erased from after a change of their policy.
pub async fn print_note(admin: &Admin, plan: &RestorePlan, output: OutputFormat) -> io::Result<()> {
    let mut tables: Vec<&PlannedTopic> = plan.topics.iter().filter(|topic| !topic.skips_schema_ids).collect();
    let Some(since) = tables.iter().map(|topic| topic.copied_since).min() else { return Ok(()) };

    let filter = EventFilter { since: Some(since), until: None, topic: None, limit: usize::MAX };
    // The note holds also without the list.
    let events = admin.describe_events(&filter, EVENTS_TIME).await.unwrap_or_default().events;
    let erasures: Vec<&ClusterEvent> = events.iter().filter(|event| event.kind == ERASURE).collect();
    tables.retain(|topic| topic.copy.is_compacted() || erasures.iter().any(|erasure| undoes(topic, erasure)));
    if tables.is_empty() {
        return Ok(());
    }

    let names: Vec<String> = tables.iter().map(|topic| format!("`{}`", topic.target.name)).collect();
    let mut text = format!(
        "the restore undoes later erasures: keys that were erased since the copy began return in {}. Erase them again \
         by your receipts, because a cluster doesn't know all erasures",
        some_of(&names)
    );
    let mut known = Vec::new();
    for event in erasures {
        for topic in tables.iter().filter(|topic| undoes(topic, event)) {
            let name = &topic.copy.name;
            let user = event.user.as_deref().unwrap_or("somebody");
            text += &format!("\n  {user} erased keys from `{name}` at {}", time(event.time));
            known.push(json!({"topic": name, "time": event.time.0, "user": event.user}));
        }
    }

    let topics: Vec<&str> = tables.iter().map(|topic| topic.target.name.as_str()).collect();
    output.line(&text, &json!({"type": "erasures", "text": text, "topics": topics, "known": known}))
}

fn undoes(topic: &PlannedTopic, erasure: &ClusterEvent) -> bool {
    erasure.time >= topic.copied_since && erasure.topics.contains_key(&topic.copy.name)
}
