//! `ottla events`: lists what has happened in the cluster, with the causes.

use std::time::Duration;

use admin::datetime::parse_time;
use admin::escape::on_one_line;
use admin::{events, formatting};
use client::{ClusterEvent, ClusterEvents, EventFilter, Timestamp};
use comfy_table::Table;
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

/// The time for which a node's response is awaited.
const TIMEOUT: Duration = Duration::from_secs(5);

/// List what has happened in the cluster, with the causes
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla events
  ottla events --since 1h --topic orders
  ottla events --since 2026-11-21T03:10:00+01:00 --until 2026-11-21T03:15:00+01:00

The list has only the topics that the user may describe, and the events of nodes only with Describe on the cluster.
If the events of a node are unknown, the command lists the others and fails.")]
pub struct EventsArgs {
    /// Only events from this time on, or in this time before now, such as 1h
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    since: Option<Timestamp>,
    /// Only events up to this time, or up to this time before now
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    until: Option<Timestamp>,
    /// Only events of this topic
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Largest number of events; the latest ones are listed
    #[arg(long, value_name = "N", default_value_t = 1000)]
    limit: usize,
}

/// Runs `ottla events`.
pub async fn run(args: EventsArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let EventsArgs { since, until, topic, limit } = args;
    let filter = EventFilter { since, until, topic, limit };
    let ClusterEvents { events, has_more, kept_since, known, unknown, .. } =
        connect.client().await?.admin().describe_events(&filter, TIMEOUT).await?;
    if has_more {
        output.line("earlier events are left out; raise --limit", &json!({"type": "limit", "limit": limit}))?;
    }
    for (node, time) in kept_since {
        let object = json!({"type": "incomplete", "node": node.0, "kept_since_ms": time.0});
        output.line(&events::kept_since(node, time), &object)?;
    }
    if output.json {
        events.into_iter().try_for_each(|event| output.line("", &json_line(event)))?;
        let unknown_line = |node: i32, reason: String| json!({"type": "unknown", "node": node, "reason": reason});
        unknown.iter().try_for_each(|(node, error)| output.line("", &unknown_line(node.0, error.to_string())))?;
    } else if !events.is_empty() {
        output.table(&rows(&events))?;
    } else if !known.is_empty() {
        output.line("no event matches", &Value::Null)?;
    }
    CommandError::of_all(unknown.iter().map(|(node, error)| {
        CommandError::of(CommandError::from(error).kind(), format!("the events of node {node} are unknown: {error}"))
    }))
}

fn rows(events: &[ClusterEvent]) -> Table {
    let mut table = table(&["TIME", "NODE", "EVENT", "CAUSE"], &[1]);
    for event in events {
        let user = event.user.as_ref().map(|user| format!(", by {user}")).unwrap_or_default();
        table.add_row([
            formatting::time(event.time),
            event.node.to_string(),
            on_one_line(&events::sentence(event)).into_owned(),
            on_one_line(&format!("{}{user}", event.cause)).into_owned(),
        ]);
    }
    table
}

fn json_line(event: ClusterEvent) -> Value {
    let mut line = json!(events::EventRow::of(event));
    line["type"] = "event".into();
    line
}
