//! `ottla link list` and `ottla link status`.

use std::time::Duration;

use admin::escape::on_one_line;
use admin::formatting::{count, duration, or_dash, size};
use admin::links::summary::{LinkSummary, has_schemas};
use client::Admin;
use client::links::LinkStatus;
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// Prints one line for each link.
pub async fn list(admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut rows = table(&["LINK", "STATE", "SOURCE", "MIRRORS", "LAG", "BEHIND", "PROBLEMS"], &[3, 4, 5, 6]);
    for status in admin.describe_links(None).await? {
        let of = LinkSummary::of(&status);
        if output.json {
            output.line("", &json!(of))?;
        }
        let ([lag, behind], problems) = (lag_cells(&status, of.lag_records, of.lag_ms), of.problems.len().to_string());
        rows.add_row([of.link, of.state.to_owned(), of.source, of.mirrors.len().to_string(), lag, behind, problems]);
    }
    if output.json { Ok(()) } else { Ok(output.table(&rows)?) }
}

/// Prints the settings of a link, its mirrors and its problems.
pub fn show(status: &LinkStatus, output: OutputFormat) -> Result<(), CommandError> {
    let of = LinkSummary::of(status);
    if output.json {
        return Ok(output.line("", &json!(of))?);
    }
    let line = |text: String| output.line(&on_one_line(&text), &Value::Null);
    let parts = [
        (true, "configs"),
        (!of.groups.is_empty(), "group offsets"),
        (has_schemas(status), "schemas"),
        (of.acls, "ACLs"),
    ];
    let parts: Vec<&str> = parts.into_iter().filter_map(|(is_copied, part)| is_copied.then_some(part)).collect();
    let facts = [
        ("link", Some(format!("{}, {}", of.link, of.state))),
        ("source", Some(format!("profile {}, cluster {}", of.source, of.source_cluster))),
        ("topics", Some(of.topics.join(" "))),
        ("except", (!of.exclude.is_empty()).then(|| of.exclude.join(" "))),
        ("groups", (of.groups != [".*"]).then(|| or_dash(&of.groups.join(" ")))),
        ("with", Some(parts.join(", "))),
        (
            "schemas",
            (of.schemas && !has_schemas(status))
                .then(|| format!("none, because `{}` has no mirror", status.schema_topic)),
        ),
        ("rate", of.rate.map(|rate| format!("at most {}/s on each broker", size(rate.unsigned_abs())))),
        ("checkpoint", Some(of.checkpoint_age_ms.map_or("none".to_owned(), |ms| format!("{} old", time_span(ms))))),
    ];
    facts.into_iter().filter_map(|(name, value)| Some(format!("{name:<12}{}", value?))).try_for_each(line)?;
    let mut rows = table(&["TOPIC", "STATE", "PARTITIONS", "LAG", "BEHIND"], &[2, 3, 4]);
    for mirror in of.mirrors {
        let [lag, behind] = lag_cells(status, mirror.lag_records, mirror.lag_ms);
        let state = mirror.stopped.map_or(mirror.state.to_owned(), |kind| format!("{} ({kind})", mirror.state));
        rows.add_row([mirror.topic, state, mirror.partitions.to_string(), lag, behind]);
    }
    line(String::new())?;
    output.table(&rows)?;
    of.problems.iter().try_for_each(|problem| line(format!("problem: {}: {}", problem.text, problem.remedy)))?;
    Ok(of.notes.iter().try_for_each(|note| line(format!("note: {note}")))?)
}

fn lag_cells(status: &LinkStatus, records: Option<u64>, ms: Option<u64>) -> [String; 2] {
    let absent = if status.link.state.is_mirroring() { "unknown" } else { "-" };
    [records.map(count), ms.map(time_span)].map(|cell| cell.unwrap_or_else(|| absent.to_owned()))
}

/// Formats milliseconds, rounded up to seconds: a lag must not look like none.
pub fn time_span(ms: u64) -> String {
    duration(Duration::from_secs(ms.div_ceil(1000)))
}
