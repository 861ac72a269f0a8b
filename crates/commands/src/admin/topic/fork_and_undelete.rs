//! `ottla topic fork` and `ottla topic undelete`: create a topic with the records of another one.

use std::io::{self, IsTerminal, Write};

use client::{
    Admin, CallError, CopiedPartition, CopiedTopic, DeletedTopic, ErrorCode, Refusal, RequestError, Timestamp,
    TopicCopy, TopicId,
};
use serde_json::{Value, json};
use tooling::datetime;
use tooling::formatting::{plural, size, time};

use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::confirmation::confirm;
use crate::input::key_value::key_value;
use crate::output::{OutputFormat, table};

/// Bring a deleted topic back, with its records, its configs and the offsets of its groups
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic list --deleted
  ottla topic undelete orders --dry-run
  ottla topic undelete orders
  ottla topic undelete orders orders-restored --config retention.ms=-1")]
pub struct TopicUndeleteArgs {
    /// Name that the deleted topic had
    name: String,
    /// Name under which the topic comes back [default: its old name]
    new_name: Option<String>,
    /// Id of the deleted topic, if several had the name; `ottla topic list --deleted` shows it
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    id: Option<TopicId>,
    #[command(flatten)]
    options: CopyOptions,
}

/// Make an independent copy of a topic that shares its files, and so takes neither time nor space
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic fork orders orders-test
  ottla topic fork orders orders-test --until 2026-11-21T14:00 --dry-run
  ottla topic fork orders orders-archive --config retention.ms=-1

The copy has the records that a read_committed consumer of the source can read, and no offsets of groups.")]
pub struct TopicForkArgs {
    /// Topic to copy
    source: String,
    /// Name of the new topic
    copy: String,
    /// End each partition before its first batch with a later record: 2026-11-21T14:00 (UTC), or @ and milliseconds
    #[arg(long, value_name = "TIME", value_parser = datetime::parse)]
    until: Option<i64>,
    #[command(flatten)]
    options: CopyOptions,
}

#[derive(Debug, clap::Args)]
struct CopyOptions {
    /// Give the new topic another value of a config, by Kafka's key
    #[arg(short, long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = key_value)]
    config: Vec<(String, String)>,
    /// Show what the new topic would have, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Go on without a question if retention would remove all records; there is none either if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// The topic from which an undelete or a fork takes its records.
enum CopySource<'a> {
    Deleted(&'a DeletedTopic),
    Existing { name: &'a str, until: Option<Timestamp> },
}

/// Undeletes the topic, or shows what would come back.
pub async fn undelete(args: &TopicUndeleteArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut kept = admin.list_deleted_topics(Some(&args.name)).await?;
    kept.retain(|topic| args.id.is_none_or(|id| id == topic.id));
    let name = args.new_name.as_ref().unwrap_or(&args.name);
    run(&CopySource::Deleted(only_one(&args.name, &kept)?), name, &args.options, admin, output).await?;
    if may_have_share_groups(admin).await {
        writeln!(
            io::stderr(),
            "warning: share groups begin anew in `{name}`, so by default they skip the records that were waiting; \
             `ottla group reset` chooses the place before the workers start"
        )?;
    }
    Ok(())
}

/// Returns `false` if the cluster has never had a share group. Listing the groups would wait for brokers that hang.
async fn may_have_share_groups(admin: &Admin) -> bool {
    let is_missing = |refusal: &Refusal| refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let described = admin.describe_topics(&["__share_group_state"]).await.unwrap_or_default();
    !described.iter().any(|(_, topic)| topic.as_ref().is_err_and(is_missing))
}

/// Forks the topic, or shows what the copy would have.
pub async fn fork(args: &TopicForkArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    if args.until.is_some() && is_compacted(admin, &args.source).await {
        let warning = "is compacted: the copy lacks the values that compaction has removed since that time";
        writeln!(io::stderr(), "warning: `{}` {warning}", args.source)?;
    }
    let source = CopySource::Existing { name: &args.source, until: args.until.map(Timestamp) };
    run(&source, &args.copy, &args.options, admin, output).await
}

/// Returns whether a topic is known to be compacted. A fork needs no right to read the configs.
async fn is_compacted(admin: &Admin, topic: &str) -> bool {
    let topics = admin.describe_topic_configs(&[topic]).await.unwrap_or_default();
    let mut configs = topics.into_iter().flat_map(|(_, configs)| configs.unwrap_or_default());
    configs.any(|config| config.key == "cleanup.policy" && config.value.is_some_and(|value| value.contains("compact")))
}

/// Returns the only one of the deleted topics `kept`. The latest of several is no safe guess: producers may have
/// created an empty topic of the same name.
fn only_one<'a>(name: &str, kept: &'a [DeletedTopic]) -> Result<&'a DeletedTopic, CommandError> {
    let described = |topic: &DeletedTopic| {
        format!(
            "\n  {}  deleted at {}, {}",
            topic.id,
            time(topic.deleted),
            plural(topic.partitions.into(), "partition")
        )
    };
    match kept {
        [topic] => Ok(topic),
        [] => Err(CommandError::of(CommandFailureKind::Existence, format!("no such deleted topic `{name}` is kept"))
            .with_hint(Some("`ottla topic list --deleted` lists the topics that can be undeleted"))),
        _ => {
            let all: String = kept.iter().map(described).collect();
            let error = CommandError::failed(format!("{} deleted topics had the name `{name}`:{all}", kept.len()));
            Err(error.with_hint(Some("choose one with --id; --dry-run shows its records")))
        }
    }
}

async fn run(
    source: &CopySource<'_>,
    name: &str,
    options: &CopyOptions,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let mut copy = TopicCopy::new(name);
    (copy.configs, copy.dry_run) = (options.config.clone(), true);
    let preview = source.copy(admin, &copy).await?;
    let expiring = preview.partitions.iter().filter(|partition| partition.is_past_retention).count();
    if expiring > 0 {
        writeln!(
            io::stderr(),
            "warning: retention will empty {expiring} of {} at once, because all records are older than retention.ms; \
             --config retention.ms=-1 keeps them",
            plural(preview.partitions.len() as u64, "partition")
        )?;
    }
    if preview.is_being_restored {
        let advice = "it serves no clients until `ottla restore` has finished it";
        writeln!(io::stderr(), "warning: `{name}` will be an unfinished restore from a backup; {advice}")?;
    }
    if options.dry_run {
        if !output.json {
            output.table(&partitions_table(&preview))?;
        }
        return report(source, name, &preview, output);
    }
    confirm(options.yes || expiring == 0, "create the topic all the same?", "nothing was created")?;
    if io::stderr().is_terminal() {
        writeln!(io::stderr(), "linking the files of {} ...", contents(&preview))?;
    }
    copy.dry_run = false;
    report(source, name, &source.copy(admin, &copy).await?, output)
}

impl CopySource<'_> {
    async fn copy(&self, admin: &Admin, copy: &TopicCopy) -> Result<CopiedTopic, CommandError> {
        let copied = match self {
            CopySource::Deleted(deleted) => admin.undelete_topic(deleted, copy).await,
            CopySource::Existing { name, until } => admin.fork_topic(name, *until, copy).await,
        };
        copied.map_err(|error| failure(&error, matches!(self, CopySource::Deleted(_)), copy.dry_run))
    }
}

/// Returns the failure for a request that was to copy a topic, with the next step for the user.
fn failure(error: &RequestError, is_undelete: bool, dry_run: bool) -> CommandError {
    let is_unanswered = matches!(error, RequestError::Call(CallError::Closed { .. } | CallError::TimedOut { .. }));
    let hint = match error.code() {
        _ if is_unanswered && dry_run => Some("nothing was changed; run the command again"),
        _ if is_unanswered => Some("the topic may exist: if `ottla topic list` lacks it, run the command again"),
        Some(ErrorCode::TOPIC_ALREADY_EXISTS) => is_undelete.then_some(
            "`ottla topic undelete NAME NEW_NAME` gives it another name. If clients have created the topic anew, \
             stop them before you delete that one",
        ),
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            Some("the user needs Read on the source, and Create on the new name or on the cluster")
        }
        _ => return error.into(),
    };
    CommandError::from(error).with_hint(hint)
}

fn report(source: &CopySource<'_>, name: &str, copied: &CopiedTopic, output: OutputFormat) -> Result<(), CommandError> {
    let (verb, source) = match (source, copied.id) {
        (CopySource::Deleted(deleted), Some(_)) => ("undeleted", deleted.name.as_str()),
        (CopySource::Deleted(deleted), None) => ("would undelete", deleted.name.as_str()),
        (CopySource::Existing { name, .. }, Some(_)) => ("forked", *name),
        (CopySource::Existing { name, .. }, None) => ("would fork", *name),
    };
    let renamed = if source == name { String::new() } else { format!(" as `{name}`") };
    let aborted = match copied.partitions.iter().filter(|partition| partition.aborted_transactions > 0).count() {
        0 => String::new(),
        count => format!("; unfinished transactions are aborted in {}", plural(count as u64, "partition")),
    };
    let result = json!({
        "name": name,
        "source": source,
        "id": copied.id.map(|id| id.to_string()),
        "dry_run": copied.id.is_none(),
        "unfinished_restore": copied.is_being_restored,
        "partitions": copied.partitions.iter().map(partition_json).collect::<Vec<_>>(),
    });
    Ok(output.line(&format!("{verb} topic `{source}`{renamed} with {}{aborted}", contents(copied)), &result)?)
}

fn contents(copied: &CopiedTopic) -> String {
    let bytes = copied.partitions.iter().map(|partition| partition.bytes).sum();
    format!("{} ({})", plural(copied.partitions.len() as u64, "partition"), size(bytes))
}

fn partition_json(partition: &CopiedPartition) -> Value {
    json!({
        "partition": partition.index.0,
        "earliest": partition.earliest.0,
        "latest": partition.latest.0,
        "bytes": partition.bytes,
        "past_retention": partition.is_past_retention,
        "aborted_transactions": partition.aborted_transactions,
        "replicas": partition.replicas.iter().map(|broker| broker.0).collect::<Vec<_>>(),
    })
}

fn partitions_table(copied: &CopiedTopic) -> comfy_table::Table {
    let mut table = table(&["PARTITION", "EARLIEST", "LATEST", "SIZE", "REPLICAS"], &[0, 1, 2, 3]);
    for CopiedPartition { index, earliest, latest, bytes, replicas, .. } in &copied.partitions {
        let replicas: Vec<String> = replicas.iter().map(ToString::to_string).collect();
        table.add_row([index.to_string(), earliest.to_string(), latest.to_string(), size(*bytes), replicas.join(",")]);
    }
    table
}
