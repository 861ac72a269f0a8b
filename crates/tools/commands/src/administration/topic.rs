//! `ottla topic`: creates, lists, describes, changes, deletes, undeletes and forks topics.

mod adopt;
mod alter;
mod compaction_status;
mod delete;
pub(super) mod delete_key;
mod delete_records;
mod describe;
mod discard;
mod fork_and_undelete;
mod page_cache_residency;
mod replication_factor;
mod rules;
mod salvage;

use admin::formatting::plural;
use admin::key_value::config_value;
use admin::schemas::Registry;
use admin::topics::registry_topic::SchemaLoss;
use admin::topics::replication::replication_factor;
use client::{Admin, CreatedTopic, ErrorCode, NewTopic, Topic};
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla topic create greetings --partitions 3
  ottla topic list
  ottla topic describe greetings
  ottla topic alter greetings --set max.message.bytes=2097152
  ottla topic replicas 3 --all
  ottla topic fork greetings greetings-test
  ottla topic delete greetings
  ottla topic undelete greetings";

/// Create, list, describe, alter, delete, undelete and fork topics
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum TopicCommand {
    Create(TopicCreateArgs),
    List(TopicListArgs),
    Describe(describe::TopicDescribeArgs),
    Alter(alter::TopicAlterArgs),
    Replicas(replication_factor::TopicReplicasArgs),
    Delete(delete::TopicDeleteArgs),
    Undelete(fork_and_undelete::TopicUndeleteArgs),
    Discard(discard::TopicDiscardArgs),
    Fork(fork_and_undelete::TopicForkArgs),
    Adopt(adopt::TopicAdoptArgs),
    Salvage(salvage::TopicSalvageArgs),
    DeleteRecords(delete_records::DeleteRecordsArgs),
    DeleteKey(delete_key::DeleteKeyArgs),
    Rules(rules::TopicRulesArgs),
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
    /// Number of replicas of each partition [default: default.replication.factor, or one for each broker, up to three,
    /// also as brokers join]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set a config of the topic, by Kafka's key
    #[arg(short, long, visible_alias = "set", short_alias = 's', value_name = "KEY=VALUE", value_parser = config_value)]
    config: Vec<(String, String)>,
    /// Succeed if the topic already exists, even with other settings
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// List all topics
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic list
  ottla topic list --deleted
  ottla topic list --json | jq -r .name")]
pub struct TopicListArgs {
    /// Include internal topics, such as __consumer_offsets
    #[arg(long)]
    internal: bool,
    /// List the deleted topics that can be undeleted instead, with the time until which they are kept
    #[arg(long, conflicts_with = "internal")]
    deleted: bool,
    /// List the topics with stray logs instead, which the cluster's metadata has lost
    #[arg(long, conflicts_with_all = ["internal", "deleted"])]
    strays: bool,
}

/// Runs a subcommand of `ottla topic`.
pub async fn run(command: TopicCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    // The other subcommands must work with wrong options for a schema registry.
    let (client, registry) = match command {
        TopicCommand::DeleteKey(_) => connect.client_and_registry().await?,
        _ => connect.client().await.map(|client| (client.clone(), Registry::of(&client, None)))?,
    };
    let admin = client.admin();
    match command {
        TopicCommand::Create(args) => create(args, &admin, output).await,
        TopicCommand::List(args) if args.deleted => delete::list(&admin, output).await,
        TopicCommand::List(args) if args.strays => adopt::list(&client, output).await,
        TopicCommand::List(args) => list(&args, &admin, output).await,
        TopicCommand::Describe(args) => describe::run(&args, &admin, output).await,
        TopicCommand::Alter(args) => alter::run(args, &admin, output).await,
        TopicCommand::Replicas(args) => replication_factor::run(&args, &client, output).await,
        TopicCommand::Delete(args) => delete::run(&args, &client, output).await,
        TopicCommand::Undelete(args) => fork_and_undelete::undelete(&args, &admin, output).await,
        TopicCommand::Discard(args) => discard::run(&args, &admin, output).await,
        TopicCommand::Fork(args) => fork_and_undelete::fork(&args, &client, output).await,
        TopicCommand::Rules(args) => rules::run(&args, &admin, output).await,
        TopicCommand::Adopt(args) => adopt::run(&args, &client, output).await,
        TopicCommand::Salvage(args) => salvage::run(&args, &admin, output).await,
        TopicCommand::DeleteRecords(args) => delete_records::run(&args, &admin, output).await,
        TopicCommand::DeleteKey(args) => delete_key::run(&args, &client, &registry, output).await,
    }
}

async fn create(args: TopicCreateArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let is_skipped = async || {
        let described = admin.describe_topics(&[&args.name]).await.unwrap_or_default();
        args.if_not_exists && described.iter().any(|(_, topic)| topic.is_ok())
    };
    if let Err(refusal) = args.schemas.check(SchemaLoss::of_new_topic(&args.config), &[&args.name], admin).await
        && !is_skipped().await
    {
        return Err(refusal);
    }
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
