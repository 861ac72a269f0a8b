//! `ottla tier status`: where the records of tiered partitions are.

use std::time::Duration;

use admin::formatting::{size, time};
use admin::topics::tiering_survey::TieringSurvey;
use client::{Admin, ConfigResource, RequestError, TieredReplica, Topic};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

pub const ENABLE: &str = "remote.storage.enable";
const PATIENCE: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(200);
const HEAD: [&str; 10] = [
    "TOPIC",
    "PARTITION",
    "EARLIEST",
    "LOCAL FROM",
    "UPLOADED TO",
    "LATEST",
    "ON DISK",
    "IN STORE",
    "PENDING",
    "SINCE",
];

/// Show which records of tiered topics are on the leaders' disks, and which are in the store
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla tier status

PENDING is what is not uploaded yet, and SINCE the time of its oldest record. The exit code is 1 after a fault.")]
pub struct TierStatusArgs {
    /// Topic to show [default: all tiered topics]
    topic: Option<String>,
}

pub async fn run(args: &TierStatusArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let (survey, topics) = settled(args, admin).await?;
    let (mut table, mut notes) = (table(&HEAD, &[1, 2, 3, 4, 5, 6, 7, 8]), Vec::new());
    for topic in topics {
        for partition in &topic.partitions {
            let leader = survey.leader(&topic, partition);
            if output.json {
                let mut line = leader.map_or(json!({"known": false}), figures_json);
                (line["topic"], line["partition"]) = (json!(topic.name), json!(partition.index.0));
                output.line("", &line)?;
            }
            let figures = leader.map_or(vec!["unknown".to_owned()], cells);
            table.add_row([topic.name.clone(), partition.index.to_string()].into_iter().chain(figures));
        }
        let borrowed: u64 =
            topic.partitions.iter().filter_map(|one| survey.leader(&topic, one)).map(|one| one.borrowed_bytes).sum();
        notes.extend(
            (borrowed > 0).then(|| format!("`{}` still copies {} from its source", topic.name, size(borrowed))),
        );
    }
    let removals = survey.pending_removals.iter().filter(|_| args.topic.is_none());
    notes.extend(
        removals.map(|name| format!("the store still has objects of `{name}`, which is deleted or no longer tiered")),
    );
    if !output.json {
        output.table(&table)?;
        notes.iter().try_for_each(|note| output.line(note, &Value::Null))?;
    }
    CommandError::of_all(survey.problems.into_iter().map(CommandError::failed).collect::<Vec<_>>())
}

/// Returns the survey with its topics, once new leaders have read their manifests. What stays unknown is a fault.
async fn settled(args: &TierStatusArgs, admin: &Admin) -> Result<(TieringSurvey, Vec<Topic>), CommandError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let mut survey = TieringSurvey::take(admin, args.topic.as_deref()).await?;
        let topics = tiered_topics(args, admin, &survey).await?;
        let unknown =
            topics.iter().find(|topic| topic.partitions.iter().any(|one| survey.leader(topic, one).is_none()));
        if let Some(topic) = unknown.filter(|_| Instant::now() >= deadline) {
            survey
                .problems
                .push(format!("`{}` has partitions without a leader that has read the manifest", topic.name));
        }
        if unknown.is_none() || !survey.problems.is_empty() {
            return Ok((survey, topics));
        }
        sleep(PAUSE).await;
    }
}

async fn tiered_topics(
    args: &TierStatusArgs,
    admin: &Admin,
    survey: &TieringSurvey,
) -> Result<Vec<Topic>, CommandError> {
    let all = match &args.topic {
        Some(name) => vec![describe(admin, name).await?],
        None => admin.list_topics().await?,
    };
    let mut tiered = Vec::new();
    for topic in all {
        // No broker reports a topic whose replicas are all down.
        let may_be_missed = args.topic.is_some() || topic.partitions.iter().all(|partition| partition.leader.0 < 0);
        if survey.topics.contains_key(&topic.name) || may_be_missed && is_tiered(admin, &topic.name).await? {
            tiered.push(topic);
        } else if args.topic.is_some() {
            return Err(CommandError::failed(format!("the topic `{}` is not tiered", topic.name)));
        }
    }
    Ok(tiered)
}

pub async fn describe(admin: &Admin, name: &str) -> Result<Topic, CommandError> {
    let (_, topic) = admin
        .describe_topics(&[name])
        .await?
        .pop()
        .ok_or_else(|| CommandError::failed("the broker has described no topic"))?;
    Ok(topic.map_err(RequestError::from)?)
}

pub async fn is_tiered(admin: &Admin, name: &str) -> Result<bool, RequestError> {
    let configs = admin.describe_configs(&ConfigResource::Topic(name.to_owned())).await?;
    Ok(configs.iter().any(|config| {
        config.key == ENABLE && config.value.as_deref().is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    }))
}

fn cells(leader: &TieredReplica) -> Vec<String> {
    let offsets =
        [leader.earliest, leader.earliest_local, leader.uploaded_end, leader.latest].map(|one| one.to_string());
    let sizes = [leader.local_bytes, leader.remote_bytes, leader.pending_bytes].map(size);
    offsets.into_iter().chain(sizes).chain([leader.oldest_pending.map_or("-".to_owned(), time)]).collect()
}

fn figures_json(leader: &TieredReplica) -> Value {
    json!({
        "known": true,
        "earliest": leader.earliest.0,
        "earliest_local": leader.earliest_local.0,
        "uploaded_end": leader.uploaded_end.0,
        "latest": leader.latest.0,
        "local_bytes": leader.local_bytes,
        "remote_bytes": leader.remote_bytes,
        "pending_bytes": leader.pending_bytes,
        "oldest_pending_ms": leader.oldest_pending.map(|time| time.0),
        "borrowed_bytes": leader.borrowed_bytes,
    })
}
