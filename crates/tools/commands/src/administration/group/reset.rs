//! `ottla group reset`: changes the committed offsets of a group.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use admin::datetime;
use admin::escape::on_one_line;
use admin::formatting::plural;
use admin::groups::new_queue;
use admin::groups::reset::{self, OffsetChange, ResetPlan, ResetTargets};
use admin::groups::reset_plan::{OffsetResetTarget, TopicPartitionSelection, from_file, topic_partitions};
use admin::groups::{CommitResults, GroupChangeError, OffsetKind, StoredOffsets};
use admin::invalid_input::InvalidInput;
use client::{Admin, Offset, Timestamp};
use config::text_encoding::{decode_with_comments, is_hash_comment};
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::input::progress_loss::ProgressLossArgs;
use crate::output::{OutputFormat, table};

/// Change the offsets at which a group of any type resumes; without --execute only show the changes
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
    #[command(flatten)]
    progress_loss: ProgressLossArgs,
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
    #[arg(long, value_name = "TIME", value_parser = datetime::parse_time, allow_hyphen_values = true)]
    to_datetime: Option<Timestamp>,
    /// Set the committed offset to the first record of the last DURATION, such as 2h or P1DT2H
    #[arg(long, value_name = "DURATION", value_parser = datetime::parse_duration)]
    by_duration: Option<i64>,
    /// Read the new offsets from a file with lines `topic,partition,offset` or `group,topic,partition,offset`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["topic", "all_topics"])]
    from_file: Option<PathBuf>,
}

impl ResetTargetArgs {
    /// Returns the target of all options but `--from-file`.
    fn target(&self) -> OffsetResetTarget {
        match *self {
            ResetTargetArgs { to_offset: Some(offset), .. } => OffsetResetTarget::Offset(Offset(offset)),
            ResetTargetArgs { to_earliest: true, .. } => OffsetResetTarget::Earliest,
            ResetTargetArgs { shift_by: Some(by), .. } => OffsetResetTarget::ShiftBy(by),
            ResetTargetArgs { to_datetime: Some(time), .. } => OffsetResetTarget::Time(time),
            ResetTargetArgs { by_duration: Some(ago), .. } => {
                OffsetResetTarget::Time(Timestamp(datetime::before(now_ms(), ago)))
            }
            _ => OffsetResetTarget::Latest,
        }
    }
}

/// The types of groups that keep their offsets in different ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum GroupTypeArg {
    /// A group of consumers or a streams group, with committed offsets
    Consumer,
    /// A share group, which makes a queue of its topics
    Share,
}

/// Computes the new committed offsets, shows them, and with `--execute` commits them.
pub async fn run(args: &GroupResetArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    args.progress_loss.check(&args.group)?;
    let kind = args.group_type.map(|wanted| match wanted {
        GroupTypeArg::Consumer => OffsetKind::Committed,
        GroupTypeArg::Share => OffsetKind::ShareStart,
    });
    let stored = match StoredOffsets::read(&args.group, kind, admin).await {
        Err(error @ GroupChangeError::OtherType { .. }) => {
            return Err(CommandError::failed(error).with_hint(Some("--type is needed only for a new group")));
        }
        stored => stored?,
    };
    let targets = targets(args, &stored.topics, admin).await?;
    let ResetPlan { changes, obstacle } = reset::plan(targets, &stored, admin).await?;
    let is_new_queue = stored.kind == OffsetKind::ShareStart && stored.described.is_none();
    if !args.execute {
        if let Some(obstacle) = obstacle {
            writeln!(io::stderr(), "warning: --execute would be refused: {}", on_one_line(&obstacle.to_string()))?;
        }
        if is_new_queue && !output.json {
            let note = "--execute gives the new queue read_committed and a dead-letter topic, unless it has others";
            output.line(note, &Value::Null)?;
        }
        return show(&changes, None, output);
    }
    obstacle.map_or(Ok(()), Err)?;
    if is_new_queue {
        set_up_queue(&args.group, admin, output).await?;
    }
    let outcomes = stored.replace(reset::new_offsets(&changes), admin).await?;
    show(&changes, Some(&outcomes), output)?;
    let failed = reset::first_failure(&changes, &outcomes);
    if failed.is_none() && stored.described.is_none() && args.group_type.is_none() && !output.json {
        let note = format!("created consumer group `{}`; --type share creates a queue", args.group);
        output.line(&note, &Value::Null)?;
    }
    failed.map_or(Ok(()), |refusal| Err(refusal.into()))
}

async fn set_up_queue(queue: &str, admin: &Admin, output: OutputFormat) -> io::Result<()> {
    let setup = new_queue::set_up(queue, admin).await;
    if let Some(warning) = setup.warning(queue) {
        writeln!(io::stderr(), "warning: {}", on_one_line(&warning))?;
    }
    match setup.summary(queue) {
        Some(summary) if !output.json => output.line(&summary, &Value::Null),
        _ => Ok(()),
    }
}

/// Returns the partitions whose committed offsets the user wants to change, each with its target. `topics` are those of
/// `--all-topics`.
async fn targets(args: &GroupResetArgs, topics: &[String], admin: &Admin) -> Result<ResetTargets, CommandError> {
    if let Some(path) = &args.to.from_file {
        return targets_in_file(path, &args.group);
    }
    let all: Vec<_> = topics.iter().map(|topic| TopicPartitionSelection::whole(topic)).collect();
    if args.all_topics && all.is_empty() {
        return Err(CommandError::failed(format!(
            "group `{}` has no committed offsets: choose topics with --topic",
            args.group
        )));
    }
    if !args.all_topics && args.topic.is_empty() {
        return Err(CommandError::usage("choose topics with --topic, or all of them with --all-topics"));
    }
    Ok(reset::targets(if args.all_topics { &all } else { &args.topic }, args.to.target(), admin).await?)
}

fn targets_in_file(path: &Path, group: &str) -> Result<ResetTargets, CommandError> {
    let mut bytes = Vec::new();
    crate::input::file::open(path)?.0.read_to_end(&mut bytes)?;
    let text = decode_with_comments(&bytes, is_hash_comment).map_err(InvalidInput::new);
    let offsets = text.and_then(|text| from_file(&text, group));
    Ok(reset::listed_targets(offsets.map_err(|wrong| CommandError::usage(format!("{}: {wrong}", path.display())))?))
}

#[expect(clippy::disallowed_methods, reason = "--by-duration is relative to the user's clock")]
fn now_ms() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// Prints the changes of committed offsets: those that were made, or without `outcomes` those that `--execute` would
/// make.
fn show(changes: &[OffsetChange], outcomes: Option<&CommitResults>, output: OutputFormat) -> Result<(), CommandError> {
    let is_done = |change: &OffsetChange| {
        outcomes.is_some_and(|outcomes| matches!(outcomes.get(&change.partition), Some(Ok(()))))
    };
    if output.json {
        return Ok(changes.iter().try_for_each(|change| output.line("", &line(change, is_done(change))))?);
    }
    let mut table = table(&["TOPIC", "PARTITION", "FROM", "TO", "NEW LAG"], &[1, 2, 3, 4]);
    for change in changes {
        let OffsetChange { partition, before, after, .. } = change;
        let fails = outcomes.is_some() && !is_done(change);
        table.add_row([
            partition.topic.clone(),
            partition.partition.to_string(),
            before.committed.map_or("-".to_owned(), |before| before.to_string()),
            if fails { "failed".to_owned() } else { after.to_string() },
            if fails { "-".to_owned() } else { change.lag().to_string() },
        ]);
    }
    output.table(&table)?;
    if outcomes.is_none() {
        let note = format!("nothing was changed: --execute changes {}", plural(changes.len() as u64, "partition"));
        output.line(&note, &Value::Null)?;
    }
    Ok(())
}

fn line(change: &OffsetChange, is_done: bool) -> Value {
    json!({
        "topic": change.partition.topic,
        "partition": change.partition.partition.0,
        "from": change.before.committed.map(|before| before.0),
        "to": change.after.0,
        "lag": change.lag(),
        "executed": is_done,
    })
}
