//! `ottla tier download`: makes a tiered topic local again.

use std::io::{self, Write};
use std::time::Duration;

use admin::formatting::plural;
use admin::topics::tiering_survey::TieringSurvey;
use client::{Admin, ConfigResource, Topic};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::status::{ENABLE, describe, is_tiered};
use crate::command_error::CommandError;
use crate::output::OutputFormat;

const DOWNLOAD: &str = "ottla.tier.download";
const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
const PAUSE: Duration = Duration::from_millis(250);
/// The time between two lines about the progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The time without progress after which an obstacle ends the command.
const PATIENCE: Duration = Duration::from_secs(45);
const HINT: &str = "the topic is still tiered, and its brokers keep trying. Repeat this command to finish, or remove the \
                    topic's config ottla.tier.download to continue with uploads";

/// Get all records of a tiered topic back to the disks of its replicas, and turn tiered storage off for it
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla tier download orders

Clients keep working. The objects in the store are removed only after every replica has all records. You can interrupt
the command and repeat it; the topic uploads nothing in between.")]
pub struct TierDownloadArgs {
    /// Topic to make local
    topic: String,
}

pub async fn run(args: &TierDownloadArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let (name, resource) = (&args.topic, ConfigResource::Topic(args.topic.clone()));
    let alter = async |changes: &[(&str, Option<&str>)]| {
        let changes: Vec<_> =
            changes.iter().map(|(key, value)| ((*key).to_owned(), value.map(str::to_owned))).collect();
        admin.alter_configs(&resource, &changes).await
    };
    // First, because on Apache Kafka, or without the permission for it, nothing may change.
    TieringSurvey::take(admin, Some(name)).await?;
    if is_tiered(admin, name).await? {
        alter(&[(DOWNLOAD, Some("true"))]).await?;
        await_replicas(admin, name).await.map_err(|error| error.with_hint(Some(HINT)))?;
        alter(&[(ENABLE, None), (DOWNLOAD, None), (DELETE_ON_DISABLE, Some("true"))]).await?;
        alter(&[(DELETE_ON_DISABLE, None)]).await?;
    }
    Ok(output.line(
        &format!("all records of `{name}` are on the brokers' disks"),
        &json!({"topic": name, "tiered": false}),
    )?)
}

async fn await_replicas(admin: &Admin, name: &str) -> Result<(), CommandError> {
    let (mut left, mut progressed_at, mut reported_at) = (0, Instant::now(), Instant::now());
    // Twice, because a new replica may have skipped records just before its leader had them again.
    let mut confirmations = 0;
    while confirmations < 2 {
        sleep(PAUSE).await;
        let (survey, topic) = (TieringSurvey::take(admin, Some(name)).await?, describe(admin, name).await?);
        let progress = Progress::of(&survey, &topic);
        confirmations = if progress.is_done { confirmations + 1 } else { 0 };
        match progress.obstacle.clone().filter(|_| progress.offsets == left && !progress.is_done) {
            Some(obstacle) if progressed_at.elapsed() >= PATIENCE => return Err(CommandError::failed(obstacle)),
            Some(_) => {}
            None => (left, progressed_at) = (progress.offsets, Instant::now()),
        }
        if reported_at.elapsed() >= REPORT_INTERVAL {
            let lack = || format!("the replicas still lack {}", plural(left, "record"));
            writeln!(
                io::stderr(),
                "waiting: {}",
                progress.obstacle.unwrap_or_else(lack).replace(char::is_control, " ")
            )?;
            reported_at = Instant::now();
        }
    }
    Ok(())
}

struct Progress {
    is_done: bool,
    /// The number of offsets that replicas still have to download.
    offsets: u64,
    obstacle: Option<String>,
}

impl Progress {
    fn of(survey: &TieringSurvey, topic: &Topic) -> Progress {
        let mut progress = Progress { is_done: true, offsets: 0, obstacle: None };
        for (partition, broker) in topic.partitions.iter().flat_map(|one| one.replicas.iter().map(move |id| (one, *id)))
        {
            let replica = survey.replica(topic, partition, broker).filter(|_| partition.isr.contains(&broker));
            progress.is_done &= replica.is_some_and(|replica| replica.is_downloaded);
            match replica {
                Some(replica) if replica.is_downloaded => {}
                Some(replica) => {
                    progress.offsets += replica.earliest_local.0.abs_diff(replica.earliest.0);
                    let problem = survey.store_problems.get(&broker).or(replica.problem.as_ref());
                    progress.obstacle =
                        progress.obstacle.or(problem.map(|problem| format!("node {broker}: {problem}")));
                }
                None => {
                    let text =
                        format!("the replica of partition {} on node {broker} is down or not in sync", partition.index);
                    progress.obstacle.get_or_insert(text);
                }
            }
        }
        progress
    }
}
