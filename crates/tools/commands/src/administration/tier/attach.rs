//! `ottla tier list` and `ottla tier attach`: the topics in the store, and a new topic with the records of one.

use std::io::{self, Write};
use std::time::Duration;

use admin::formatting::{or_dash, plural, size, time};
use admin::key_value::config_value;
use admin::topics::tiering_survey::TieringSurvey;
use client::{Admin, Attachment, StoredTopic};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::{OutputFormat, table};

/// The longest time for which the command waits until the leaders have read their manifests.
const TIMEOUT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

/// List the topics in the brokers' store, also those of other clusters
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla tier list

The cluster never removes objects in the states `other cluster` and `unknown`.")]
pub struct TierListArgs {}

/// Create a topic with the records that the store has of a lost one, at the same offsets
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla tier attach orders orders-recovered

The topic works at once, and copies the objects within the store; the originals stay. It keeps all records until you
set its retention. Records that were not uploaded, and the offsets of groups, are not in the store.")]
pub struct TierAttachArgs {
    /// Name that the topic had, or its prefix as `ottla tier list` shows it
    #[arg(allow_hyphen_values = true)]
    source: String,
    /// Name of the new topic [default: its old name]
    name: Option<String>,
    /// Number of replicas of each partition [default: the cluster's]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Give the new topic another value of a config, by Kafka's key
    #[arg(short, long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = config_value)]
    config: Vec<(String, String)>,
}

pub async fn list(admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let mut table = table(&["NAME", "PARTITIONS", "SIZE", "NEWEST RECORD", "STATE", "PREFIX"], &[1, 2]);
    let mut topics = admin.list_stored_topics().await?;
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    for topic in topics {
        let (prefix, StoredTopic { name, partitions, bytes, newest, state, .. }) = (prefix(&topic), topic);
        if output.json {
            let line = json!({
                "name": name, "partitions": partitions, "bytes": bytes, "newest_ms": newest.map(|time| time.0),
                "state": state, "prefix": prefix,
            });
            output.line("", &line)?;
        }
        table.add_row([
            or_dash(&name),
            partitions.to_string(),
            size(bytes),
            newest.map_or("-".to_owned(), time),
            state,
            prefix,
        ]);
    }
    if output.json { Ok(()) } else { Ok(output.table(&table)?) }
}

fn prefix(topic: &StoredTopic) -> String {
    format!("{}/{}", topic.ids.0, topic.ids.1)
}

pub async fn run(args: TierAttachArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let source = find(admin, args.source.trim_end_matches('/')).await?;
    let name = args.name.unwrap_or(source.name);
    let attachment = Attachment {
        source: source.ids,
        name: name.clone(),
        replication_factor: args.replication_factor,
        configs: args.config,
    };
    let partitions = admin.attach_topic(&attachment).await?;
    await_leaders(admin, &name, partitions.len()).await?;
    let empty: Vec<_> =
        (0..partitions.len()).filter(|at| partitions[*at].end.0 == 0).map(|at| at.to_string()).collect();
    if !empty.is_empty() {
        writeln!(io::stderr(), "warning: the store has no records of these partitions: {}", empty.join(", "))?;
    }
    let offsets = partitions
        .iter()
        .enumerate()
        .map(|(at, one)| json!({"partition": at, "earliest": one.start.0, "latest": one.end.0}));
    let text =
        format!("attached `{name}` with {} and {}", plural(partitions.len() as u64, "partition"), size(source.bytes));
    Ok(output.line(&text, &json!({"name": name, "bytes": source.bytes, "partitions": offsets.collect::<Vec<_>>()}))?)
}

async fn find(admin: &Admin, source: &str) -> Result<StoredTopic, CommandError> {
    let mut topics = admin.list_stored_topics().await?;
    topics.retain(|topic| topic.name == source || source.ends_with(&prefix(topic)));
    let error = match topics.len() {
        1 => return Ok(topics.remove(0)),
        0 => CommandError::of(CommandFailureKind::Existence, format!("the store has no topic `{source}`")),
        count => {
            CommandError::failed(format!("the store has {count} topics called `{source}`; name one by its prefix"))
        }
    };
    Err(error.with_hint(Some("`ottla tier list` shows the topics in the store")))
}

async fn await_leaders(admin: &Admin, name: &str, partitions: usize) -> Result<(), CommandError> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let survey = TieringSurvey::take(admin, Some(name)).await?;
        if survey.topics.values().flat_map(|replicas| replicas.values()).filter(|one| one.is_leader).count()
            >= partitions
        {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let cause = survey.problems.first().map_or("see `ottla cluster`", String::as_str);
            return Err(CommandError::failed(format!("`{name}` was created, but doesn't serve clients yet: {cause}")));
        }
        sleep(PAUSE).await;
    }
}
