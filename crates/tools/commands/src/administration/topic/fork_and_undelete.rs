//! `ottla topic fork` and `ottla topic undelete`: create a topic with the records of another one.

use std::io::{self, IsTerminal, Write};

use admin::datetime;
use admin::formatting::{plural, size, time};
use admin::key_value::config_value;
use admin::topics::copy::{
    CopySource, contents, is_unanswered, replicas_warning, restore_warning, retention_warning, share_group_warning,
};
use admin::topics::deletion::{KeptTopicError, find_kept};
use admin::topics::fork_end::{ForkEnd, ForkEndError};
use admin::topics::registry_topic::SchemaLoss;
use client::{
    Admin, Client, CopiedPartition, CopiedTopic, DeletedTopic, ErrorCode, RequestError, Timestamp, TopicCopy, TopicId,
};
use serde_json::{Value, json};

use crate::administration::tier::status::{ENABLE, is_tiered};
use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::confirmation::confirm;
use crate::input::cut_choice::CutArgs;
use crate::input::schema_loss::SchemaLossArgs;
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
    /// Copy the records up to this time: 2026-11-21T14:00 (UTC), -1h for an hour ago, or @ and milliseconds
    #[arg(long, value_name = "TIME", value_parser = datetime::parse_time, allow_hyphen_values = true)]
    until: Option<Timestamp>,
    #[command(flatten)]
    cut: CutArgs,
    /// Of a tiered topic, copy only the records on the disks, to a topic that is not tiered
    #[arg(long)]
    local: bool,
    #[command(flatten)]
    options: CopyOptions,
}

#[derive(Clone, Debug, clap::Args)]
struct CopyOptions {
    /// Give the new topic another value of a config, by Kafka's key
    #[arg(short, long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = config_value)]
    config: Vec<(String, String)>,
    /// Show what the new topic would have, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Continue without confirmation if retention would remove all records; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Undeletes the topic, or shows what would come back.
pub async fn undelete(args: &TopicUndeleteArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let kept = only_kept(admin, &args.name, args.id, "choose one with --id; --dry-run shows its records").await?;
    let name = args.new_name.as_ref().unwrap_or(&args.name);
    args.options.schemas.check((*name != args.name).then_some(SchemaLoss::Renaming), &[&args.name], admin).await?;
    run(&CopySource::Deleted(kept), name, &args.options, admin, output).await
}

/// Forks the topic, or shows what the copy would have.
pub async fn fork(args: &TopicForkArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    let admin = &client.admin();
    let end = match args.until {
        Some(until) => Some(ForkEnd::find(client, &args.source, until, args.cut.cut).await?),
        None => None,
    };
    warn(end.as_ref().and_then(|end| end.cut.note(&args.copy)))?;

    let source = CopySource::Existing { name: args.source.clone(), end };
    warn(source.compaction_warning(admin).await)?;
    let is_off =
        args.options.config.iter().any(|(key, value)| key == ENABLE && value.trim().eq_ignore_ascii_case("false"));
    if is_off && !args.local && is_tiered(admin, &args.source).await.unwrap_or(false) {
        let hint = "use --local for that; for all records, fork the topic and run `ottla tier download` on the fork";
        return Err(
            CommandError::failed("a fork without tiered storage gets only the local records").with_hint(Some(hint))
        );
    }
    let mut options = args.options.clone();
    options.config.extend(args.local.then(|| (ENABLE.to_owned(), "false".to_owned())));
    run(&source, &args.copy, &options, admin, output).await
}

/// Returns the only deleted topic that had `name` and, if given, `id`. The failure for several lists them, and has the
/// hint `how_to_choose`.
pub async fn only_kept(
    admin: &Admin,
    name: &str,
    id: Option<TopicId>,
    how_to_choose: &'static str,
) -> Result<DeletedTopic, CommandError> {
    let described = |topic: &DeletedTopic| {
        let partitions = plural(topic.partitions.into(), "partition");
        format!("\n  {}  deleted at {}, {partitions}", topic.id, time(topic.deleted))
    };
    find_kept(admin, name, id).await.map_err(|error| match &error {
        KeptTopicError::Request(error) => error.into(),
        KeptTopicError::Missing(_) => CommandError::of(CommandFailureKind::Existence, &error)
            .with_hint(Some("`ottla topic list --deleted` lists the topics that can be undeleted")),
        KeptTopicError::Several { topics, .. } => {
            let all: String = topics.iter().map(described).collect();
            CommandError::failed(format!("{error}:{all}")).with_hint(Some(how_to_choose))
        }
    })
}

impl From<ForkEndError> for CommandError {
    fn from(error: ForkEndError) -> CommandError {
        match error {
            ForkEndError::NeedsChoice(error) => error.into(),
            ForkEndError::Request(error) => error.into(),
        }
    }
}

fn warn(warning: Option<String>) -> io::Result<()> {
    warning.map_or(Ok(()), |warning| writeln!(io::stderr(), "warning: {warning}"))
}

async fn run(
    source: &CopySource,
    name: &str,
    options: &CopyOptions,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let changes = options.config.iter().map(|(key, value)| (key.as_str(), Some(value.as_str())));
    options.schemas.check(SchemaLoss::of_changes(changes), &[name], admin).await?;
    let mut copy = TopicCopy::new(name);
    (copy.configs, copy.dry_run) = (options.config.clone(), true);
    let preview = source.copy(admin, &copy).await.map_err(|error| failure(&error, source, &copy))?;
    let expiry = retention_warning(&preview);
    let keeps_records = expiry.is_none();
    warn(expiry.map(|warning| format!("{warning}; --config retention.ms=-1 keeps them")))?;
    warn(restore_warning(name, &preview))?;
    if matches!(source, CopySource::Deleted(_)) {
        warn(share_group_warning(admin, name, &preview).await)?;
    }
    if options.dry_run {
        if !output.json {
            output.table(&partitions_table(&preview))?;
        }
        return report(source, name, &preview, output);
    }
    confirm(options.yes || keeps_records, "create the topic anyway?", "nothing was created")?;
    if io::stderr().is_terminal() {
        writeln!(io::stderr(), "linking the files of {} ...", contents(&preview))?;
    }
    copy.dry_run = false;
    let copied = source.copy(admin, &copy).await.map_err(|error| failure(&error, source, &copy))?;
    report(source, name, &copied, output)
}

/// Returns the failure for a request that was to copy a topic, with the next step for the user.
fn failure(error: &RequestError, source: &CopySource, copy: &TopicCopy) -> CommandError {
    let is_unanswered = is_unanswered(error);
    let hint = match error.code() {
        _ if is_unanswered && copy.dry_run => Some("nothing was changed; run the command again"),
        _ if is_unanswered => Some("the topic may exist: if `ottla topic list` lacks it, run the command again"),
        Some(ErrorCode::TOPIC_ALREADY_EXISTS) => matches!(source, CopySource::Deleted(_)).then_some(
            "`ottla topic undelete NAME NEW_NAME` gives it another name. If clients have re-created the topic, \
             stop them before you delete that one",
        ),
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => Some(source.required_permissions()),
        _ => return error.into(),
    };
    CommandError::from(error).with_hint(hint)
}

fn report(source: &CopySource, name: &str, copied: &CopiedTopic, output: OutputFormat) -> Result<(), CommandError> {
    warn(replicas_warning(name, copied))?;
    let result = json!({
        "name": name,
        "source": source.name(),
        "id": copied.id.map(|id| id.to_string()),
        "dry_run": copied.id.is_none(),
        "cut": source.end().map(|end| end.cut.summary()),
        "unfinished_restore": copied.is_being_restored,
        "partitions": copied.partitions.iter().map(partition_json).collect::<Vec<_>>(),
    });
    Ok(output.line(&source.report(name, copied), &result)?)
}

fn partition_json(partition: &CopiedPartition) -> Value {
    json!({
        "partition": partition.index.0,
        "earliest": partition.earliest.0,
        "latest": partition.latest.0,
        "bytes": partition.bytes,
        "remote_bytes": partition.remote_bytes,
        "past_retention": partition.is_past_retention,
        "aborted_transactions": partition.aborted_transactions,
        "replicas": partition.replicas.iter().map(|broker| broker.0).collect::<Vec<_>>(),
        "missing_replicas": partition.missing_replicas,
    })
}

fn partitions_table(copied: &CopiedTopic) -> comfy_table::Table {
    let mut table = table(&["PARTITION", "EARLIEST", "LATEST", "SIZE", "REPLICAS"], &[0, 1, 2, 3]);
    for CopiedPartition { index, earliest, latest, bytes, remote_bytes, replicas, .. } in &copied.partitions {
        let in_store =
            if *remote_bytes > 0 { format!(", {} in the store", size(*remote_bytes)) } else { String::new() };
        let replicas: Vec<String> = replicas.iter().map(ToString::to_string).collect();
        table.add_row([
            index.to_string(),
            earliest.to_string(),
            latest.to_string(),
            size(*bytes) + &in_store,
            replicas.join(","),
        ]);
    }
    table
}
