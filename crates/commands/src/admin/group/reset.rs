//! `ottla group reset`: changes the committed offsets of a group.

use std::collections::{BTreeMap, HashMap};
use std::io::Read;
use std::path::PathBuf;

use client::{Admin, ErrorCode, Offset, OffsetFound, OffsetSpec, PartitionIndex, Refusal, Timestamp, TopicPartition};
use config::text_encoding::decode;
use serde_json::{Value, json};
use tooling::datetime;
use tooling::formatting::plural;
use tooling::invalid_input::InvalidInput;

use super::reset_plan::{
    OffsetResetTarget, PartitionOffsets, TopicPartitionSelection, from_file, new_offset, topic_partitions,
};
use super::stored_offsets::{CommitResults, GroupTypeArg, StoredOffsets};
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// Change the offsets at which a group of any type goes on; without --execute only show the changes
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group reset readers --all-topics --to-earliest
  ottla group reset readers --topic orders --to-datetime 2026-11-21T14:00:00Z --execute
  ottla group reset readers --topic orders:0,3 --shift-by -100 --execute
  ottla group reset readers --topic orders --by-duration 2h --execute
  ottla group reset readers --from-file offsets.csv --execute
  ottla group reset workers --type share --topic jobs --to-earliest --execute

The group must have no members. An offset that a partition does not have becomes its first offset or its end.
A share group delivers all records from the new offsets on, also accepted ones. A streams group keeps its state.")]
pub struct GroupResetArgs {
    /// Group to change, which is created if it does not exist
    group: String,
    /// Type of the group if it does not exist [default: consumer]
    #[arg(long = "type", value_name = "TYPE", value_enum)]
    group_type: Option<GroupTypeArg>,
    /// Topic to change, with all partitions or some of them; can be repeated
    #[arg(long, value_name = "TOPIC[:P,..]", value_parser = topic_partitions)]
    topic: Vec<TopicPartitionSelection>,
    /// Change all topics for which the group has offsets, except the repartition topics of a streams group
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    #[command(flatten)]
    to: ResetTargetArgs,
    /// Make the changes
    #[arg(long)]
    execute: bool,
}

/// The options for the new offsets, exactly one of which must be given.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct ResetTargetArgs {
    /// Set the committed offset to this number
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    to_offset: Option<i64>,
    /// Set the committed offset to the first record
    #[arg(long)]
    to_earliest: bool,
    /// Set the committed offset to the end, after the last record
    #[arg(long)]
    to_latest: bool,
    /// Add N to the committed offset; a negative N goes back
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    shift_by: Option<i64>,
    /// Set the committed offset to the first record from this time on; in UTC without a zone
    #[arg(long, value_name = "TIME", value_parser = datetime::parse)]
    to_datetime: Option<i64>,
    /// Set the committed offset to the first record of the last DURATION, such as 2h or P1DT2H
    #[arg(long, value_name = "DURATION", value_parser = datetime::parse_duration)]
    by_duration: Option<i64>,
    /// Read the new offsets from a file with lines `topic,partition,offset` or `group,topic,partition,offset`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["topic", "all_topics"])]
    from_file: Option<PathBuf>,
}

/// The change of a group's committed offset in one partition.
struct CommittedOffsetChange {
    partition: TopicPartition,
    /// The committed offset before the change; `None` if the group has committed none.
    before: Option<Offset>,
    after: Offset,
    /// The end offset of the partition, from which the new lag is computed.
    latest: Offset,
}

/// Computes the new committed offsets, shows them, and with `--execute` commits them.
pub async fn run(args: &GroupResetArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let stored = StoredOffsets::read(&args.group, args.group_type, admin).await?;
    let chosen = chosen_partitions(args, &stored.topics, admin).await?;
    let changes = plan(args, chosen, &stored.offsets, admin).await?;
    if !args.execute {
        return show(&changes, None, output);
    }
    let offsets = changes.iter().map(|change| (change.partition.clone(), change.after)).collect();
    let outcomes = stored.replace(offsets, admin).await?;
    show(&changes, Some(&outcomes), output)?;
    let failed = changes
        .iter()
        .find_map(|change| outcomes.get(&change.partition).map_or_else(no_outcome, |outcome| outcome.clone().err()));
    if failed.is_none() && stored.is_new && args.group_type.is_none() && !output.json {
        let note = format!("created consumer group `{}`; --type share creates a queue", args.group);
        output.line(&note, &Value::Null)?;
    }
    failed.map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// Returns the error for a partition that is missing in the broker's response to a commit of offsets.
fn no_outcome() -> Option<Refusal> {
    let message = Some("the broker did not confirm all offsets".to_owned());
    Some(Refusal { subject: "the offsets".to_owned(), code: ErrorCode::UNKNOWN_SERVER_ERROR, message })
}

/// Returns the partitions whose committed offsets the user wants to change, each with its new offset if `--from-file`
/// is given. `topics` are those of `--all-topics`.
async fn chosen_partitions(
    args: &GroupResetArgs,
    topics: &[String],
    admin: &Admin,
) -> Result<BTreeMap<TopicPartition, Option<Offset>>, CommandError> {
    if let Some(path) = &args.to.from_file {
        let mut bytes = Vec::new();
        crate::input::file::open(path)?.0.read_to_end(&mut bytes)?;
        let text = decode(&bytes).map_err(InvalidInput::new);
        let offsets = text.and_then(|text| from_file(&text, &args.group));
        let offsets = offsets.map_err(|wrong| CommandError::usage(format!("{}: {wrong}", path.display())))?;
        return Ok(offsets.into_iter().map(|(partition, offset)| (partition, Some(offset))).collect());
    }
    if args.all_topics {
        if topics.is_empty() {
            return Err(CommandError::failed(format!(
                "group `{}` has no committed offsets: choose topics with --topic",
                args.group
            )));
        }
        let whole = |topic: &String| TopicPartitionSelection { topic: topic.clone(), partitions: Vec::new() };
        return partitions(&topics.iter().map(whole).collect::<Vec<_>>(), admin).await;
    }
    if args.topic.is_empty() {
        return Err(CommandError::usage("choose topics with --topic, or all of them with --all-topics"));
    }
    partitions(&args.topic, admin).await
}

async fn partitions(
    topics: &[TopicPartitionSelection],
    admin: &Admin,
) -> Result<BTreeMap<TopicPartition, Option<Offset>>, CommandError> {
    let names: Vec<&str> = topics.iter().map(|chosen| chosen.topic.as_str()).collect();
    let mut described: HashMap<String, _> = admin.describe_topics(&names).await?.into_iter().collect();
    let mut chosen = BTreeMap::new();
    for TopicPartitionSelection { topic, partitions } in topics {
        // A topic may be given twice, with different partitions.
        let all: Vec<PartitionIndex> = match described.get_mut(topic) {
            Some(Ok(topic)) => topic.partitions.iter().map(|partition| partition.index).collect(),
            Some(Err(refusal)) => return Err(refusal.clone().into()),
            None => Vec::new(),
        };
        let numbers = if partitions.is_empty() { &all } else { partitions };
        let named = |&partition: &PartitionIndex| (TopicPartition { topic: topic.clone(), partition }, None);
        chosen.extend(numbers.iter().map(named));
    }
    Ok(chosen)
}

/// Returns the present and the new committed offset of each chosen partition.
async fn plan(
    args: &GroupResetArgs,
    chosen: BTreeMap<TopicPartition, Option<Offset>>,
    committed: &BTreeMap<TopicPartition, Offset>,
    admin: &Admin,
) -> Result<Vec<CommittedOffsetChange>, CommandError> {
    let earliest = look_up(&chosen, OffsetSpec::Earliest, admin).await?;
    let latest = look_up(&chosen, OffsetSpec::Latest, admin).await?;
    let since = match (args.to.to_datetime, args.to.by_duration) {
        (Some(ms), _) => Some(ms),
        (_, Some(ago)) => Some(datetime::before(now_ms(), ago)),
        _ => None,
    };
    let by_time = match since {
        Some(ms) => look_up(&chosen, OffsetSpec::At(Timestamp(ms)), admin).await?,
        None => HashMap::new(),
    };
    let mut changes = Vec::new();
    for (partition, from_file) in chosen {
        let of = |found: &HashMap<TopicPartition, OffsetFound>| found.get(&partition).and_then(|found| found.offset);
        let before = committed.get(&partition).copied();
        let latest = of(&latest).unwrap_or_default();
        let offsets = PartitionOffsets { earliest: of(&earliest).unwrap_or_default(), latest, committed: before };
        let target = match (&args.to, from_file) {
            (_, Some(offset)) => OffsetResetTarget::Offset(offset),
            (ResetTargetArgs { to_offset: Some(offset), .. }, _) => OffsetResetTarget::Offset(Offset(*offset)),
            (ResetTargetArgs { to_earliest: true, .. }, _) => OffsetResetTarget::Earliest,
            (ResetTargetArgs { shift_by: Some(by), .. }, _) => OffsetResetTarget::ShiftBy(*by),
            // Without a record from this time on, the group continues at the end.
            (ResetTargetArgs { to_datetime: Some(_), .. } | ResetTargetArgs { by_duration: Some(_), .. }, _) => {
                of(&by_time).map_or(OffsetResetTarget::Latest, OffsetResetTarget::Offset)
            }
            _ => OffsetResetTarget::Latest,
        };
        let nothing =
            || CommandError::failed(format!("{partition} has no committed offset that --shift-by could change"));
        let after = new_offset(target, offsets).ok_or_else(nothing)?;
        changes.push(CommittedOffsetChange { partition, before, after, latest });
    }
    Ok(changes)
}

#[expect(clippy::disallowed_methods, reason = "--by-duration is relative to the user's clock")]
fn now_ms() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// Requests one offset of each chosen partition. `spec` says which one, such as that of the first record.
async fn look_up(
    chosen: &BTreeMap<TopicPartition, Option<Offset>>,
    spec: OffsetSpec,
    admin: &Admin,
) -> Result<HashMap<TopicPartition, OffsetFound>, CommandError> {
    let chosen: Vec<_> = chosen.keys().map(|partition| (partition.clone(), spec)).collect();
    let found = admin.list_offsets(&chosen).await?;
    found.into_iter().map(|(partition, found)| Ok((partition, found?))).collect()
}

/// Prints the changes of committed offsets: those that were made, or without `outcomes` those that `--execute` would
/// make.
fn show(
    changes: &[CommittedOffsetChange],
    outcomes: Option<&CommitResults>,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let is_done = |change: &CommittedOffsetChange| {
        outcomes.is_some_and(|outcomes| matches!(outcomes.get(&change.partition), Some(Ok(()))))
    };
    if output.json {
        return Ok(changes.iter().try_for_each(|change| output.line("", &line(change, is_done(change))))?);
    }
    let mut table = table(&["TOPIC", "PARTITION", "FROM", "TO", "NEW LAG"], &[1, 2, 3, 4]);
    for change in changes {
        let CommittedOffsetChange { partition, before, after, latest } = change;
        let fails = outcomes.is_some() && !is_done(change);
        table.add_row([
            partition.topic.clone(),
            partition.partition.to_string(),
            before.map_or("-".to_owned(), |before| before.to_string()),
            if fails { "failed".to_owned() } else { after.to_string() },
            if fails { "-".to_owned() } else { (*latest - *after).to_string() },
        ]);
    }
    output.table(&table)?;
    if outcomes.is_none() {
        let note = format!("nothing was changed: --execute changes {}", plural(changes.len() as u64, "partition"));
        output.line(&note, &Value::Null)?;
    }
    Ok(())
}

fn line(change: &CommittedOffsetChange, is_done: bool) -> Value {
    json!({
        "topic": change.partition.topic,
        "partition": change.partition.partition.0,
        "from": change.before.map(|before| before.0),
        "to": change.after.0,
        "lag": change.latest - change.after,
        "executed": is_done,
    })
}
