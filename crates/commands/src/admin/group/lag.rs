//! `ottla group lag`: shows the number of records that groups haven't read yet.

use std::collections::{HashMap, HashSet};

use client::{Admin, AnyGroup, GroupDescription, Offset, OffsetSpec, PartitionLag, TopicPartition};
use serde_json::{Value, json};

use super::lag_columns::{number, reader_name, total};
use super::share_lag;
use crate::command_error::CommandError;
use crate::output::formatting::or_dash;
use crate::output::{OutputFormat, table};

/// Show the number of unread records of groups, by partition; without a committed offset all records count
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group lag readers
  ottla group lag                                   all groups
  ottla group lag readers --json | jq -s 'map(.lag) | add'

The lag of a share group counts the records that wait or are with a member. All before START are finished.")]
pub struct GroupLagArgs {
    /// Groups to show [default: all]
    groups: Vec<String>,
}

/// The position of a group in one partition.
struct GroupLagRow {
    offsets: PartitionLag,
    /// The number of records that the group has not read; `None` if the partition has no leader that could tell.
    unread: Option<i64>,
}

/// Prints for each group the number of unread records in each partition.
pub async fn run(args: &GroupLagArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut groups = args.groups.clone();
    if groups.is_empty() {
        let is_consumer = |group: &client::GroupListing| {
            matches!(group.protocol_type.as_str(), "consumer" | "share" | "streams" | "")
        };
        let listed = admin.list_groups(&[], &[]).await?;
        groups.extend(listed.into_iter().filter(is_consumer).map(|group| group.group_id));
    }
    let borrowed: Vec<&str> = groups.iter().map(String::as_str).collect();
    let mut failed = Vec::new();
    for (group, described) in admin.describe_any_groups(&borrowed).await? {
        match described {
            Ok(AnyGroup::Share(described)) => share_lag::show(&described, admin, output).await?,
            Ok(described) => show(&group, &described, admin, output).await?,
            Err(refusal) => failed.push(CommandError::from(refusal)),
        }
    }
    CommandError::of_all(failed)
}

async fn show(group: &str, any: &AnyGroup, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let described = any.description();
    let readers = readers(described);
    let rows = rows(group, readers.keys().map(|&partition| partition.clone()).collect(), admin).await?;
    let reader = |row: &GroupLagRow| readers.get(&row.offsets.partition).map_or("", String::as_str);
    if output.json {
        return Ok(rows.iter().try_for_each(|row| output.line("", &line(group, any.type_name(), row, reader(row))))?);
    }
    output
        .line(&format!("{group} ({}, {})", described.state, total(rows.iter().map(|row| row.unread))), &Value::Null)?;
    let mut table = table(&["  TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "READ BY"], &[1, 2, 3, 4]);
    for row in &rows {
        let PartitionLag { partition, committed, end } = &row.offsets;
        table.add_row([
            format!("  {}", partition.topic),
            partition.partition.to_string(),
            number(committed.as_ref().map(|committed| committed.offset.0)),
            number(end.map(|end| end.0)),
            number(row.unread),
            or_dash(reader(row)),
        ]);
    }
    if rows.is_empty() { Ok(()) } else { Ok(output.table(&table)?) }
}

/// Returns a row for each partition of the topics in which the group has committed an offset, or which are `assigned`
/// to its members.
async fn rows(group: &str, assigned: Vec<TopicPartition>, admin: &Admin) -> Result<Vec<GroupLagRow>, CommandError> {
    let mut lags = admin.group_lag(group, &assigned).await?;
    let topics: HashSet<&str> = lags.iter().map(|lag| lag.partition.topic.as_str()).collect();
    let mut all: HashSet<TopicPartition> = lags.iter().map(|lag| lag.partition.clone()).collect();
    for (topic, described) in admin.describe_topics(&Vec::from_iter(topics)).await? {
        let partitions = described.iter().flat_map(|described| &described.partitions);
        all.extend(partitions.map(|partition| TopicPartition { topic: topic.clone(), partition: partition.index }));
    }
    if all.len() > lags.len() {
        lags = admin.group_lag(group, &Vec::from_iter(all)).await?;
    }
    let uncommitted = lags.iter().filter(|lag| lag.committed.is_none() && lag.end.is_some());
    let wanted: Vec<_> = uncommitted.map(|lag| (lag.partition.clone(), OffsetSpec::Earliest)).collect();
    let found = admin.list_offsets(&wanted).await?.into_iter();
    let starts: HashMap<TopicPartition, Offset> =
        found.filter_map(|(partition, found)| Some((partition, found.ok()?.offset?))).collect();
    let row = |offsets: PartitionLag| {
        let all_records = || Some((offsets.end? - *starts.get(&offsets.partition)?).max(0));
        GroupLagRow { unread: offsets.lag().or_else(all_records), offsets }
    };
    Ok(lags.into_iter().map(row).collect())
}

/// Returns for each partition the member that reads it: the member's instance id or else its client id, and its host.
fn readers(group: &GroupDescription) -> HashMap<&TopicPartition, String> {
    let pairs = group.members.iter().flat_map(|member| {
        let name = reader_name(member);
        member.assigned.iter().map(move |partition| (partition, name.clone()))
    });
    pairs.collect()
}

fn line(group: &str, kind: &str, GroupLagRow { offsets: lag, unread }: &GroupLagRow, reader: &str) -> Value {
    json!({
        "group": group,
        "type": kind,
        "topic": lag.partition.topic,
        "partition": lag.partition.partition.0,
        "committed": lag.committed.as_ref().map(|committed| committed.offset.0),
        "metadata": lag.committed.as_ref().map(|committed| committed.metadata.as_str()),
        "end": lag.end.map(|end| end.0),
        "lag": unread,
        "reader": if reader.is_empty() { Value::Null } else { reader.into() },
    })
}
