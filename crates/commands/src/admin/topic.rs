//! `ottla topic`: creates, lists, describes, changes and deletes topics.

mod alter;
mod compaction_status;
mod delete_records;
mod describe;
mod page_cache_residency;
mod replication_factor;

use client::{Admin, CreatedTopic, ErrorCode, NewTopic, Operation, Topic};
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::confirmation::confirm;
use crate::input::key_value::key_value;
use crate::output::formatting::plural;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla topic create greetings --partitions 3
  ottla topic list
  ottla topic describe greetings
  ottla topic alter greetings --set max.message.bytes=2097152
  ottla topic replicas 3 --all
  ottla topic delete greetings";

/// Create, list, describe, alter and delete topics
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum TopicCommand {
    Create(TopicCreateArgs),
    List(TopicListArgs),
    Describe(describe::TopicDescribeArgs),
    Alter(alter::TopicAlterArgs),
    Replicas(replication_factor::TopicReplicasArgs),
    Delete(TopicDeleteArgs),
    DeleteRecords(delete_records::DeleteRecordsArgs),
}

/// Create a topic
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic create greetings
  ottla topic create orders --partitions 12 --config max.message.bytes=2097152
  ottla topic create orders --if-not-exists")]
pub struct TopicCreateArgs {
    /// Name of the topic: letters, digits, `.`, `_` and `-`
    name: String,
    /// Number of partitions [default: the broker's num.partitions]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Number of replicas of each partition [default: default.replication.factor, or one for each broker, up to three]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set a config of the topic, by Kafka's key
    #[arg(short, long, visible_alias = "set", short_alias = 's', value_name = "KEY=VALUE", value_parser = key_value)]
    config: Vec<(String, String)>,
    /// Succeed if the topic already exists, even with other settings
    #[arg(long)]
    if_not_exists: bool,
}

/// List all topics
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic list
  ottla topic list --json | jq -r .name")]
pub struct TopicListArgs {
    /// Include internal topics, such as __consumer_offsets
    #[arg(long)]
    internal: bool,
}

/// Delete topics with all their records
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic delete greetings
  ottla topic delete greetings orders --yes")]
pub struct TopicDeleteArgs {
    /// Topics to delete
    #[arg(required = true)]
    names: Vec<String>,
    /// Delete without a question; there is none either if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Runs a subcommand of `ottla topic`.
pub async fn run(command: TopicCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let admin = connect.client().await?.admin();
    match command {
        TopicCommand::Create(args) => create(args, &admin, output).await,
        TopicCommand::List(args) => list(&args, &admin, output).await,
        TopicCommand::Describe(args) => describe::run(&args, &admin, output).await,
        TopicCommand::Alter(args) => alter::run(args, &admin, output).await,
        TopicCommand::Replicas(args) => replication_factor::run(&args, &admin, output).await,
        TopicCommand::Delete(args) => delete(&args, &admin, output).await,
        TopicCommand::DeleteRecords(args) => delete_records::run(&args, &admin, output).await,
    }
}

async fn create(args: TopicCreateArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let topic = NewTopic {
        name: args.name.clone(),
        partitions: args.partitions,
        replication_factor: args.replication_factor,
        configs: args.config,
    };
    let (name, mut created) = (&args.name, None);
    for (_, outcome) in admin.create_and_describe_topics(&[topic]).await? {
        match outcome {
            Err(refusal) if refusal.code == ErrorCode::TOPIC_ALREADY_EXISTS && args.if_not_exists => {}
            outcome => created = Some(outcome?),
        }
    }
    let Some(created) = created else {
        return Ok(output.line(&format!("topic `{name}` already exists"), &json!({"name": name, "created": false}))?);
    };
    let result = json!({
        "name": name,
        "created": true,
        "partitions": created.partitions,
        "replication_factor": created.replication_factor,
        "min_insync_replicas": created.min_insync_replicas,
    });
    Ok(output.line(&format!("created topic `{name}`{}", layout(&created)), &result)?)
}

/// Returns the words on the partitions and replicas of a new topic; none if the cluster hasn't told them.
fn layout(created: &CreatedTopic) -> String {
    let Some((partitions, replicas)) = created.partitions.zip(created.replication_factor) else { return String::new() };
    let min = created.min_insync_replicas.filter(|_| replicas > 1);
    let min = min.map(|min| format!(" (min.insync.replicas={min})")).unwrap_or_default();
    format!(" with {} and {}{min}", plural(partitions.into(), "partition"), plural(replicas.into(), "replica"))
}

async fn list(args: &TopicListArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| args.internal || !topic.is_internal);
    if output.json {
        for topic in &topics {
            output.line("", &listed(topic))?;
        }
        return Ok(());
    }
    let mut table = table(&["NAME", "PARTITIONS", "REPLICAS", "ID"], &[1, 2]);
    for topic in &topics {
        let (partitions, replicas) = (topic.partitions.len().to_string(), replication_factor(topic).to_string());
        table.add_row([topic.name.clone(), partitions, replicas, topic.id.to_string()]);
    }
    Ok(output.table(&table)?)
}

fn listed(topic: &Topic) -> Value {
    json!({
        "name": topic.name,
        "id": topic.id.to_string(),
        "internal": topic.is_internal,
        "partitions": topic.partitions.len(),
        "replication_factor": replication_factor(topic),
    })
}

fn replication_factor(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(0)
}

async fn delete(args: &TopicDeleteArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let question =
        format!("delete {} and all records ({})?", plural(args.names.len() as u64, "topic"), args.names.join(", "));
    let names: Vec<&str> = args.names.iter().map(String::as_str).collect();
    let mut unauthorized = Vec::new();
    // The cluster decides on each topic by itself, but one wrong name must not cost the other topics.
    if names.len() > 1 {
        let described = admin.describe_topics(&names).await?.into_iter();
        CommandError::of_all(described.filter_map(|(_, topic)| topic.err().map(CommandError::from)))?;
        unauthorized = admin.unauthorized_topics(&names, Operation::Delete).await?;
    }
    confirm(args.yes, &question, "nothing was deleted")?;
    // Only the attempt shows whether an ACL for the whole cluster allows what those of a topic don't.
    let (doubtful, allowed): (Vec<&str>, _) =
        names.iter().partition(|name| unauthorized.iter().any(|one| one == *name));
    // The doubtful topics go first, so that a denial ends the command before the others are deleted.
    for names in [doubtful, allowed].iter().filter(|names| !names.is_empty()) {
        delete_all(names, admin, output).await?;
    }
    Ok(())
}

async fn delete_all(names: &[&str], admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut failed = Vec::new();
    for (name, outcome) in admin.delete_topics(names).await? {
        match outcome {
            Ok(()) => output.line(&format!("deleted topic `{name}`"), &json!({"name": name, "deleted": true}))?,
            Err(refusal) => failed.push(refusal.into()),
        }
    }
    CommandError::of_all(failed)
}
