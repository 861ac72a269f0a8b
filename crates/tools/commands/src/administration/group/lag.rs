//! `ottla group lag`: shows the number of records that groups haven't read yet, and whether it grows.

use std::collections::HashMap;
use std::io::{self, IsTerminal};
use std::time::Duration;

use admin::datetime::parse_duration;
use admin::escape::on_one_line;
use admin::formatting::{duration, or_dash};
use client::{Admin, AnyGroup, GroupDescription, PartitionLag, TopicPartition, UnreadRecords};
use serde_json::{Value, json};

use super::lag_columns::{number, reader_name, total};
use super::{lag_trend, share_lag};
use crate::administration::coordinators::check_all_groups_listed;
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// The default length of the observation for a trend. It includes two commits of a client with Kafka's defaults.
const TREND_WINDOW: Duration = Duration::from_secs(12);

/// Show consumer lag by partition, whether it grows, and when a group will have caught up
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group lag readers
  ottla group lag                                   all groups
  ottla group lag readers --json | jq -s 'map(.lag) | add'
  ottla group lag readers --trend 70s               for a group that commits every 30 s
  ottla group lag readers --trend 12s --json | jq -s '.[0].group_trend'

Without a committed offset all records of a partition count. Lag counts offsets, so with compaction or transactions
there are fewer records. The lag of a share group counts what waits or is with a member. All before START is finished.")]
pub struct GroupLagArgs {
    /// Groups to show [default: all]
    groups: Vec<String>,
    /// Watch the commits for this time to find the trend; it should include two commits, and 0s shows no trend
    /// [default: 12s for groups that are behind if stdout is a terminal and there is no --json, otherwise 0s]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    trend: Option<i64>,
}

/// Prints for each group the number of unread records in each partition, and the trend.
pub async fn run(args: &GroupLagArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut failed = Vec::new();
    let mut names = args.groups.clone();
    if names.is_empty() {
        let is_consumer = |group: &client::GroupListing| {
            matches!(group.protocol_type.as_str(), "consumer" | "share" | "streams" | "")
        };
        let listed = admin.list_groups(&[], &[]).await?;
        names.extend(listed.into_iter().filter(is_consumer).map(|group| group.group_id));
        failed.extend(check_all_groups_listed(admin).await.err());
        if names.is_empty() && failed.is_empty() && !output.json {
            return Ok(output.line("the cluster has no consumer groups that this user may describe", &Value::Null)?);
        }
    }
    let borrowed: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut groups = Vec::new();
    for (_, described) in admin.describe_any_groups(&borrowed).await? {
        match described {
            Ok(described) => groups.push(described),
            Err(refusal) => failed.push(CommandError::from(refusal)),
        }
    }
    let window = args.trend.map(|ms| Duration::from_millis(ms.unsigned_abs()));
    match output.json {
        true => show_to_scripts(&groups, window.unwrap_or_default(), admin, output).await?,
        false => print_for_terminal(&groups, window, admin, output).await?,
    }
    CommandError::of_all(failed)
}

/// Prints one object for each partition. Unless `window` is zero, each has the trend of its whole group.
async fn show_to_scripts(
    groups: &[AnyGroup],
    window: Duration,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let watched: Vec<&AnyGroup> = groups.iter().filter(|_| !window.is_zero()).collect();
    let trends = admin.lag_trends(&watched, window).await?;
    for (index, group) in groups.iter().enumerate() {
        let lines = match group {
            AnyGroup::Share(described) => share_lag::lines(described, admin).await?,
            _ => lines(group, admin).await?,
        };
        for mut line in lines {
            if let Some(trend) = trends.get(index) {
                line["group_trend"] = lag_trend::object(*trend);
            }
            output.line("", &line)?;
        }
    }
    Ok(())
}

/// Prints the tables at once, and the trends after the observation. `window` is `None` without `--trend`.
async fn print_for_terminal(
    groups: &[AnyGroup],
    window: Option<Duration>,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let mut watched = Vec::new();
    for group in groups {
        let is_behind = match group {
            AnyGroup::Share(described) => share_lag::show(described, admin, output).await?,
            _ => show(group.description(), admin, output).await?,
        };
        watched.extend((is_behind || window.is_some()).then_some(group));
    }
    let is_terminal = io::stdout().is_terminal();
    let window = window.unwrap_or(if is_terminal { TREND_WINDOW } else { Duration::ZERO });
    if window.is_zero() || watched.is_empty() {
        return Ok(());
    }
    if is_terminal {
        output
            .line(&format!("\nwatching the commits for {}; Ctrl-C skips the trend", duration(window)), &Value::Null)?;
    }
    for (group, trend) in watched.iter().zip(admin.lag_trends(&watched, window).await?) {
        let name = on_one_line(&group.description().group_id);
        output.line(&format!("{name}: {}", lag_trend::text(trend, window)), &Value::Null)?;
    }
    Ok(())
}

/// Prints the table of a group that is no share group. Returns whether the group has unread records.
async fn show(group: &GroupDescription, admin: &Admin, output: OutputFormat) -> Result<bool, CommandError> {
    let rows = rows(group, admin).await?;
    let name = on_one_line(&group.group_id);
    let head = format!("{name} ({}, {})", group.state, total(rows.iter().map(|(row, _)| row.count)));
    output.line(&head, &Value::Null)?;
    let mut table = table(&["  TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "READ BY"], &[1, 2, 3, 4]);
    for (row, reader) in &rows {
        let PartitionLag { partition, committed, end } = &row.offsets;
        table.add_row([
            format!("  {}", partition.topic),
            partition.partition.to_string(),
            number(committed.as_ref().map(|committed| committed.offset.0)),
            number(end.map(|end| end.0)),
            number(row.count),
            or_dash(reader),
        ]);
    }
    if !rows.is_empty() {
        output.table(&table)?;
    }
    Ok(rows.iter().any(|(row, _)| row.count > Some(0)))
}

/// Returns the JSON objects of a group that is no share group.
async fn lines(any: &AnyGroup, admin: &Admin) -> Result<Vec<Value>, CommandError> {
    let group = any.description();
    let rows = rows(group, admin).await?;
    Ok(rows.iter().map(|(row, reader)| line(&group.group_id, any.type_name(), row, reader)).collect())
}

/// Returns the unread records of each partition of the group's topics, with the name of the member that reads the
/// partition. The name is empty without such a member.
async fn rows(group: &GroupDescription, admin: &Admin) -> Result<Vec<(UnreadRecords, String)>, CommandError> {
    let mut readers = readers(group);
    let assigned: Vec<TopicPartition> = readers.keys().cloned().collect();
    let with_reader = |row: UnreadRecords| {
        let reader = readers.remove(&row.offsets.partition).unwrap_or_default();
        (row, reader)
    };
    Ok(admin.unread_records(&group.group_id, &assigned).await?.into_iter().map(with_reader).collect())
}

/// Returns for each partition the member that reads it: the member's instance id or else its client id, and its host.
fn readers(group: &GroupDescription) -> HashMap<TopicPartition, String> {
    let pairs = group.members.iter().flat_map(|member| {
        let name = reader_name(member);
        member.assigned.iter().map(move |partition| (partition.clone(), name.clone()))
    });
    pairs.collect()
}

fn line(group: &str, kind: &str, UnreadRecords { offsets: lag, count }: &UnreadRecords, reader: &str) -> Value {
    json!({
        "group": group,
        "type": kind,
        "topic": lag.partition.topic,
        "partition": lag.partition.partition.0,
        "committed": lag.committed.as_ref().map(|committed| committed.offset.0),
        "metadata": lag.committed.as_ref().map(|committed| committed.metadata.as_str()),
        "end": lag.end.map(|end| end.0),
        "lag": count,
        "reader": if reader.is_empty() { Value::Null } else { reader.into() },
    })
}
