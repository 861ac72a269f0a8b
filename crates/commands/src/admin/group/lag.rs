//! `ottla group lag`: shows the number of records that groups haven't read yet.

use std::collections::{HashMap, HashSet};

use client::{Admin, GroupDescription, Offset, OffsetSpec, PartitionLag, TopicPartition};
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::output::formatting::{count, or_dash, plural};
use crate::output::{OutputFormat, table};

/// Show the number of unread records of groups, by partition; without a committed offset all records count
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group lag readers
  ottla group lag                                   all groups
  ottla group lag readers --json | jq -s 'map(.lag) | add'")]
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
        let is_consumer = |group: &client::GroupListing| matches!(group.protocol_type.as_str(), "consumer" | "");
        let listed = admin.list_groups(&[], &[]).await?;
        groups.extend(listed.into_iter().filter(is_consumer).map(|group| group.group_id));
    }
    let borrowed: Vec<&str> = groups.iter().map(String::as_str).collect();
    let mut failed = Vec::new();
    for (group, described) in admin.describe_groups(&borrowed).await? {
        match described {
            Ok(described) => show(&group, &described, admin, output).await?,
            Err(refusal) => failed.push(CommandError::from(refusal)),
        }
    }
    CommandError::of_all(failed)
}

async fn show(
    group: &str,
    described: &GroupDescription,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let readers = readers(described);
    let rows = rows(group, readers.keys().map(|&partition| partition.clone()).collect(), admin).await?;
    let reader = |row: &GroupLagRow| readers.get(&row.offsets.partition).map_or("", String::as_str);
    if output.json {
        return Ok(rows.iter().try_for_each(|row| output.line("", &line(group, row, reader(row))))?);
    }
    output.line(&format!("{group} ({}, {})", described.state, total(&rows)), &Value::Null)?;
    let mut table = table(&["  TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "READ BY"], &[1, 2, 3, 4]);
    for row in &rows {
        let PartitionLag { partition, committed, end } = &row.offsets;
        let number = |number: Option<i64>| number.map_or("-".to_owned(), |number| number.to_string());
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

/// Describes the lag in all partitions together, such as `1,200 behind`.
fn total(rows: &[GroupLagRow]) -> String {
    let known = count(rows.iter().filter_map(|row| row.unread).sum::<i64>().unsigned_abs());
    match rows.iter().filter(|row| row.unread.is_none()).count() {
        0 => format!("{known} behind"),
        unknown => format!("at least {known} behind, unknown in {}", plural(unknown as u64, "partition")),
    }
}

/// Returns for each partition the member that reads it: the member's instance id or else its client id, and its host.
fn readers(group: &GroupDescription) -> HashMap<&TopicPartition, String> {
    let of_member = |member: &'_ client::GroupMember| {
        let name = member.instance_id.as_ref().unwrap_or(&member.client_id);
        format!("{name} {}", member.host)
    };
    let pairs = group.members.iter().flat_map(|member| {
        let name = of_member(member);
        member.assigned.iter().map(move |partition| (partition, name.clone()))
    });
    pairs.collect()
}

fn line(group: &str, GroupLagRow { offsets: lag, unread }: &GroupLagRow, reader: &str) -> Value {
    json!({
        "group": group,
        "topic": lag.partition.topic,
        "partition": lag.partition.partition.0,
        "committed": lag.committed.as_ref().map(|committed| committed.offset.0),
        "metadata": lag.committed.as_ref().map(|committed| committed.metadata.as_str()),
        "end": lag.end.map(|end| end.0),
        "lag": unread,
        "reader": if reader.is_empty() { Value::Null } else { reader.into() },
    })
}
