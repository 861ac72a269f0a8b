//! `ottla topic replicas`: changes the number of replicas of topics.

use std::cmp::Ordering;
use std::io::{self, Write as _};

use admin::cluster::placement::ReplicaPlacer;
use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::plural;
use admin::min_isr_warning;
use admin::moves::Moves;
use client::{Admin, BrokerId, Client, Partition, Topic, TopicPartition};
use serde_json::json;

use crate::command_error::CommandError;
use crate::output::OutputFormat;
use crate::partition_reassignment::start_and_progress;

/// Change the number of replicas of topics, while clients keep running
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic replicas 3 --all                 all topics that have fewer
  ottla topic replicas 3 orders payments
  ottla topic replicas 1 scratch --no-wait

New replicas go to the brokers that have the fewest. Ctrl-C ends the command, but not the change.
With three replicas in sync, a topic gets min.insync.replicas=2, unless somebody has chosen a value.")]
pub struct TopicReplicasArgs {
    /// New number of replicas of each partition
    #[arg(value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    count: u16,
    /// Topics to change
    #[arg(value_name = "NAME", required_unless_present = "all")]
    names: Vec<String>,
    /// Change all topics that have fewer replicas; the others keep theirs
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Return at once; `ottla cluster` shows the progress
    #[arg(long)]
    no_wait: bool,
}

/// Gives each partition of the topics as many replicas as the user wants, and waits until all are in sync.
pub async fn run(args: &TopicReplicasArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    // This also waits until all nodes know of those that have just joined.
    if let Some(outage) = ClusterStatus::take(client).await?.outage() {
        return Err(CommandError::failed(outage));
    }
    let (count, admin) = (usize::from(args.count), &client.admin());
    let topics = chosen(args, admin).await?;
    let mut placement = ReplicaPlacer::load(admin).await?;
    let moves = Moves::load(admin).await;
    let (mut targets, mut unchanged) = (Vec::<(TopicPartition, Vec<BrokerId>)>::new(), Vec::new());
    for topic in &topics {
        let key = |partition: &Partition| TopicPartition { topic: topic.name.clone(), partition: partition.index };
        let changes = |partition: &&Partition| {
            is_changed(partition.replicas.len(), moves.of(&topic.name, partition).is_some(), args)
        };
        // The cluster must learn of the choice also if nothing moves, or it would go on adding replicas.
        if !args.all && !topic.partitions.iter().any(|partition| changes(&partition)) {
            unchanged.extend(topic.partitions.first().map(|first| (key(first), first.replicas.clone())));
        }
        for partition in topic.partitions.iter().filter(changes) {
            let Some(replicas) = placement.resized(partition, count) else {
                let brokers = plural(placement.brokers_without(BrokerId::NONE) as u64, "broker");
                let remedy = placement.remedy(BrokerId::NONE);
                let text =
                    format!("{count} replicas need as many brokers, but only {brokers} can take replicas: {remedy}");
                return Err(CommandError::failed(text));
            };
            targets.push((key(partition), replicas));
        }
    }
    // Before the moves begin, so that the user has the warning when producers get the errors.
    let of_fewer = if args.all { None } else { min_isr_warning::warning_of_fewer(&topics, count, admin).await };
    for warning in min_isr_warning::warning(&topics, &targets, admin).await.into_iter().chain(of_fewer) {
        let _ = writeln!(io::stderr(), "warning: {warning}");
    }
    let refusals = admin.set_replication_factor(&[&targets[..], &unchanged].concat()).await?;
    CommandError::of_all(refusals.into_iter().map(CommandError::from))?;
    let partitions: Vec<TopicPartition> = targets.into_iter().map(|(partition, _)| partition).collect();
    if !args.no_wait {
        start_and_progress::wait(admin, &partitions, output.json).await?;
    }
    let replicas = plural(count as u64, "replica");
    let changed = plural(partitions.len() as u64, "partition");
    let text = match (partitions.is_empty(), args.no_wait) {
        (true, _) => {
            format!("nothing to do: no partition has {} {replicas}", if args.all { "fewer than" } else { "other than" })
        }
        (false, true) => format!("{changed} will have {replicas}; `ottla cluster` shows the progress"),
        (false, false) if partitions.len() == 1 => format!("{changed} now has {replicas}"),
        (false, false) => format!("{changed} now have {replicas}"),
    };
    let json = json!({"replicas": count, "partitions": partitions.len(), "done": !args.no_wait});
    Ok(output.line(&text, &json)?)
}

/// Returns whether the command changes a partition that lists `present` replicas. Those of a partition that `is_moving`
/// include the ones that are still being copied, or are about to leave.
fn is_changed(present: usize, is_moving: bool, args: &TopicReplicasArgs) -> bool {
    match present.cmp(&usize::from(args.count)) {
        Ordering::Less => true,
        Ordering::Equal => is_moving,
        Ordering::Greater => !args.all,
    }
}

async fn chosen(args: &TopicReplicasArgs, admin: &Admin) -> Result<Vec<Topic>, CommandError> {
    if args.all {
        return Ok(admin.list_topics().await?);
    }
    let names: Vec<&str> = args.names.iter().map(String::as_str).collect();
    let (mut topics, mut missing) = (Vec::new(), Vec::new());
    for (_, topic) in admin.describe_topics(&names).await? {
        match topic {
            Ok(topic) => topics.push(topic),
            Err(refusal) => missing.push(refusal.into()),
        }
    }
    // Either all topics are changed or none.
    CommandError::of_all(missing)?;
    Ok(topics)
}
