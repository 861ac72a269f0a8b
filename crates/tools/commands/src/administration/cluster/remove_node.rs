//! `ottla cluster remove`: removes a node that was stopped permanently.

use std::time::Duration;

use admin::cluster::drain::brokers_from;
use admin::cluster::node_statuses::NodeStatuses;
use admin::cluster::status_poll::ClusterStatus;
use admin::datetime;
use admin::formatting::plural;
use client::{Admin, BrokerId, Client, QuorumReplica};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::drain::{report_none_from, warn_of_kept_logs};
use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::confirmation::confirm;
use crate::output::OutputFormat;

/// The time between two checks whether the nodes are down.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Remove a node that was stopped permanently and has no partitions
#[derive(Debug, clap::Args)]
pub struct RemoveNodeArgs {
    /// Id of the node; `ottla cluster` lists all nodes
    #[arg(value_name = "NODE")]
    node: i32,
    /// Remove all brokers with this id or a higher one, if there are any, once all of them are down
    #[arg(long)]
    and_higher: bool,
    /// With --and-higher: wait this long for the nodes to stop, such as 90s or 5m
    #[arg(long, value_name = "DURATION", requires = "and_higher", value_parser = datetime::parse_duration)]
    wait: Option<i64>,
    /// Don't ask for confirmation if the node keeps logs of deleted topics; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Removes the nodes that `args` name. Removes none if one of them runs or has partitions.
pub async fn run(
    args: &RemoveNodeArgs,
    client: &Client,
    admin: &Admin,
    answers: &NodeStatuses,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let first = BrokerId(args.node);
    if !args.and_higher {
        return remove(first, args, admin, answers, output).await;
    }
    let ids = brokers_from(first, admin).await?;
    if ids.is_empty() {
        return Ok(report_none_from(first, output)?);
    }
    for id in &ids {
        refuse_partitions(*id, admin).await?;
    }
    let status = until_down(&ids, client, Duration::from_millis(args.wait.unwrap_or(0).unsigned_abs())).await?;
    for id in ids {
        remove(id, args, &status.admin, &status.answers, output).await?;
    }
    Ok(())
}

/// Returns the status of the cluster as soon as all nodes `ids` are silent and fenced. Fails after `limit`.
async fn until_down(ids: &[BrokerId], client: &Client, limit: Duration) -> Result<ClusterStatus, CommandError> {
    let begun = Instant::now();
    loop {
        match status_if_down(ids, client).await {
            Err(_) if begun.elapsed() < limit => sleep(POLL_INTERVAL).await,
            result => return result,
        }
    }
}

async fn status_if_down(ids: &[BrokerId], client: &Client) -> Result<ClusterStatus, CommandError> {
    let status = ClusterStatus::take(client).await?;
    if let Some(outage) = status.outage() {
        return Err(CommandError::failed(outage));
    }
    for node in status.admin.list_registered_brokers().await? {
        let id = node.broker.id;
        if ids.contains(&id) && !(node.is_fenced && status.answers.is_silent(id)) {
            return Err(CommandError::failed(format!("node {id} is not down: stop it first; nothing was removed")));
        }
    }
    Ok(status)
}

/// Takes the node out of the metadata quorum and out of the list of brokers. Refuses a node that runs or has
/// partitions.
async fn remove(
    id: BrokerId,
    args: &RemoveNodeArgs,
    admin: &Admin,
    answers: &NodeStatuses,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let running = || {
        CommandError::failed(format!(
            "node {id} is running: stop it first, and wait until `ottla cluster` shows it as down"
        ))
    };
    let known = admin.list_registered_brokers().await?.into_iter().find(|registered| registered.broker.id == id);
    let quorum = admin.describe_quorum().await?;
    let voter = quorum.voters.iter().find(|voter| voter.id == id);
    // The listener of a controller may be closed to this command, so the word of the active one counts too.
    let of_active = quorum.leader.and_then(|active| answers.status(active));
    let is_heard = of_active.is_some_and(|of| !of.silent_voters.contains(&id) && !of.silent_observers.contains(&id));
    let node = match (known, voter.or_else(|| quorum.observers.iter().find(|observer| observer.id == id))) {
        (Some(node), _) => node,
        // The node is only a controller.
        (None, Some(_)) if is_heard || (answers.0.contains_key(&id) && !answers.is_silent(id)) => return Err(running()),
        (None, Some(member)) => return remove_controller(member, admin).await.and_then(|()| removed(id, output)),
        (None, None) => {
            return Err(CommandError::of(CommandFailureKind::Existence, format!("the cluster has no node {id}")));
        }
    };
    refuse_partitions(id, admin).await?;
    if !answers.is_silent(id) {
        return Err(running());
    }
    if !node.is_fenced {
        let hint = Some("run the command again when `ottla cluster` shows the node as down");
        return Err(
            CommandError::failed(format!("node {id} doesn't answer, but its session has not ended")).with_hint(hint)
        );
    }
    let keeps_logs = warn_of_kept_logs(id, admin).await?;
    confirm(args.yes || !keeps_logs, &format!("remove node {id} anyway?"), "nothing was removed")?;
    // The vote goes first: if the second step fails, the node is still listed as a broker for another run.
    if let Some(voter) = voter {
        admin.remove_voter(id, voter.directory).await?;
    }
    admin.unregister_broker(id).await?;
    removed(id, output)
}

async fn refuse_partitions(id: BrokerId, admin: &Admin) -> Result<(), CommandError> {
    let topics = admin.list_topics().await?;
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let held = partitions.filter(|partition| partition.replicas.contains(&id)).count();
    if held > 0 {
        let held = plural(held as u64, "partition");
        let hint = Some("`ottla cluster drain NODE` moves them to other nodes");
        return Err(CommandError::failed(format!("node {id} has {held}, whose records would be lost")).with_hint(hint));
    }
    Ok(())
}

async fn remove_controller(member: &QuorumReplica, admin: &Admin) -> Result<(), CommandError> {
    admin.remove_controller(member.id, member.directory).await?;
    // Apache Kafka removes only voters, and takes any other node for one that has left.
    if member.address.is_none() && admin.describe_quorum().await?.observers.iter().any(|one| one.id == member.id) {
        let text = format!("node {} has no vote, and the active controller can't remove such a node", member.id);
        return Err(CommandError::failed(text));
    }
    Ok(())
}

fn removed(id: BrokerId, output: OutputFormat) -> Result<(), CommandError> {
    Ok(output.line(&format!("removed node {id} from the cluster"), &json!({ "removed": id.0 }))?)
}
