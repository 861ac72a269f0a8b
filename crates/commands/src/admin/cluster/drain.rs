//! `ottla cluster drain`: moves all partitions of a node to the others.

use client::{
    Admin, BalanceGoal, BalanceObstacle, BalancePlan, BalanceRun, BalancerAction, BrokerId, ConfigOrigin,
    ConfigResource, ErrorCode, RegisteredBroker, RequestError, TopicPartition,
};
use serde_json::json;
use tooling::formatting::plural;

use super::balance::{hidden_topics, preview};
use super::node_statuses::NodeStatuses;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::OutputFormat;
use crate::partition_reassignment::placement::{CORDONED, ReplicaPlacer};
use crate::partition_reassignment::start_and_progress;

/// The help text below the options of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster drain 3 --dry-run
  ottla cluster drain 3
  ottla cluster drain 3 --cancel

New partitions avoid the node from then on. Ctrl-C ends the command, but not the drain: `ottla cluster` shows it.
The node may be down if each of its partitions has a replica in sync on another node.";

/// Move all partitions of a node to the others, so that the node can be removed
#[derive(Debug, clap::Args)]
pub struct DrainArgs {
    /// Id of the node; `ottla cluster` lists all nodes
    #[arg(value_name = "NODE")]
    node: i32,
    /// Cancel the moves away from the node, and let it get new partitions again
    #[arg(long)]
    cancel: bool,
    /// Return as soon as the drain has begun
    #[arg(long, conflicts_with = "cancel")]
    no_wait: bool,
    /// Show the moves, and change nothing
    #[arg(long, conflicts_with_all = ["cancel", "no_wait"])]
    dry_run: bool,
}

/// Empties the node, or cancels that.
pub async fn run(
    args: &DrainArgs,
    admin: &Admin,
    answers: &NodeStatuses,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let id = BrokerId(args.node);
    let known = admin.list_registered_brokers().await?.into_iter().find(|registered| registered.broker.id == id);
    let Some(mut node) = known else {
        return Err(CommandError::of(CommandFailureKind::Existence, format!("the cluster has no node {id}")));
    };
    // A dead node is fenced only when its session has ended.
    node.is_fenced |= answers.is_silent(id);
    if args.cancel { cancel(&node, admin, output).await } else { drain(&node, args, admin, output).await }
}

async fn drain(
    node: &RegisteredBroker,
    args: &DrainArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let id = node.broker.id;
    let plan = admin.plan_balance(&BalanceGoal::Drain(id)).await?;
    check(id, &plan, admin).await?;
    if args.dry_run {
        return preview(&plan, "nothing was changed", output);
    }
    let run = begin(node, admin).await?;
    let moving = plan.moves.len() + plan.running;
    if args.no_wait && moving > 0 {
        let partitions = plural(moving as u64, "partition");
        let text = format!("{partitions} will leave node {id}; `ottla cluster` shows the progress");
        return Ok(output.line(&text, &json!({"node": id.0, "moving": moving}))?);
    }
    let finished = async {
        let end = start_and_progress::finish(run, admin, output.json).await?;
        refuse_any(id, &end.obstacles.iter().collect::<Vec<_>>(), admin).await
    };
    let unfinished = Some("the drain has begun: run the command again to finish it, or with --cancel");
    finished.await.map_err(|failure| failure.with_hint(unfinished))?;
    let text = format!("node {id} has no partitions; to remove it, stop it and run `ottla cluster remove {id}`");
    Ok(output.line(&text, &json!({"node": id.0, "moving": 0}))?)
}

/// Fails if the drain of node `id` can't end as planned. Partitions without a leader count only if nothing else is
/// left, so that they don't keep the others from getting their replicas back.
async fn check(id: BrokerId, plan: &BalancePlan, admin: &Admin) -> Result<(), CommandError> {
    if let Some(topics) = hidden_topics(plan) {
        let error = CommandError::failed(format!("what node {id} has is unknown: the cluster has {topics}"));
        return Err(error.with_hint(Some("a drain needs Describe on all topics")));
    }
    let has_work = !plan.moves.is_empty() || plan.running > 0;
    let counts = |obstacle: &&BalanceObstacle| !has_work || !matches!(obstacle, BalanceObstacle::NoLeader { .. });
    refuse_any(id, &plan.obstacles.iter().filter(counts).collect::<Vec<_>>(), admin).await?;
    if !plan.moves.is_empty() && plan.balancer.as_ref().is_some_and(|balancer| balancer.is_paused_by_operator) {
        let hint = Some("`ottla cluster balance --resume` ends the pause");
        return Err(CommandError::failed("the balancer, which carries out drains, is paused").with_hint(hint));
    }
    Ok(())
}

/// Fails with the reason and its remedy if `obstacles` keep partitions on node `id`.
async fn refuse_any(id: BrokerId, obstacles: &[&BalanceObstacle], admin: &Admin) -> Result<(), CommandError> {
    let has_leader = |obstacle: &&&BalanceObstacle| !matches!(obstacle, BalanceObstacle::NoLeader { .. });
    let text = match obstacles.iter().find(has_leader) {
        Some(BalanceObstacle::TooFewNodes { topic, index, .. }) => {
            let placer = ReplicaPlacer::load(admin).await?;
            format!(
                "{topic}-{index} can't keep all its replicas, because only {} can take them: {}, or lower the \
                 number with `ottla topic replicas`",
                plural(placer.brokers_without(id) as u64, "other node"),
                placer.remedy(id)
            )
        }
        Some(obstacle) => format!("{obstacle}: add a node, or make room"),
        None if obstacles.is_empty() => return Ok(()),
        None => format!(
            "no other replica of {} is in sync: start node {id} again, go on without its records with \
             `ottla cluster elect`, or delete the topics",
            plural(obstacles.len() as u64, "partition")
        ),
    };
    Err(CommandError::failed(text))
}

/// Cordons the node and begins its drain. After a refusal nothing is changed.
async fn begin(node: &RegisteredBroker, admin: &Admin) -> Result<BalanceRun, CommandError> {
    let id = node.broker.id;
    // A fenced node cannot change its configs, and brokers older than KIP-1066 lack this one.
    let configs = if node.is_fenced { Vec::new() } else { admin.describe_configs(&ConfigResource::Broker(id)).await? };
    let Some(before) = configs.into_iter().find(|config| config.key == CORDONED) else {
        return Ok(admin.begin_balance(BalanceGoal::Drain(id)).await?);
    };
    // The cordon comes before the moves, so that no new partition lands on the node meanwhile.
    cordon(id, Some("*"), admin).await?;
    let run = admin.begin_balance(BalanceGoal::Drain(id)).await;
    if run.is_err() {
        // Only a dynamic value is written back; removing the cordon restores any other.
        cordon(id, before.value.as_deref().filter(|_| before.origin == ConfigOrigin::Broker), admin).await?;
    }
    Ok(run?)
}

/// Returns the partitions that are moving away from a node.
async fn leaving(id: BrokerId, admin: &Admin) -> Result<Vec<TopicPartition>, RequestError> {
    let moving = admin.list_reassignments().await?.into_iter();
    Ok(moving.filter(|found| found.removing.contains(&id)).map(|found| found.partition).collect())
}

async fn cancel(node: &RegisteredBroker, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let id = node.broker.id;
    let resource = ConfigResource::Broker(id);
    let configs = if node.is_fenced { Vec::new() } else { admin.describe_configs(&resource).await? };
    // Other values are the operator's own, and name single directories.
    let drained = configs.iter().find(|config| config.key == CORDONED && config.value.as_deref() == Some("*"));
    // Only an empty value replaces one from the node's file.
    let change =
        drained.map(|config| [(CORDONED.to_owned(), (config.origin != ConfigOrigin::Broker).then(String::new))]);
    if let Some(change) = &change {
        // Checked before the moves are cancelled, so that a refusal changes nothing.
        admin.validate_configs(&resource, change).await?;
    }
    let leaving = leaving(id, admin).await?;
    // First, or the balancer would begin the cancelled moves again.
    match admin.alter_balancer(BalancerAction::CancelDrain(id)).await {
        Err(error) if error.code() != Some(ErrorCode::UNSUPPORTED_VERSION) => return Err(error.into()),
        _ => {}
    }
    if !leaving.is_empty() {
        let outcomes = admin.cancel_reassignments(&leaving).await?;
        let refusals = outcomes.into_iter().filter_map(|(_, outcome)| outcome.err());
        // A move may have ended meanwhile.
        CommandError::of_all(
            refusals.filter(|one| one.code != ErrorCode::NO_REASSIGNMENT_IN_PROGRESS).map(CommandError::from),
        )?;
    }
    if let Some(change) = &change {
        admin.alter_configs(&resource, change).await?;
    }
    let moves = plural(leaving.len() as u64, "move");
    let text = match node.is_fenced {
        true => {
            format!("{moves} away from node {id} cancelled; if it is cordoned, run this command again when it runs")
        }
        false => format!("node {id} can get new partitions again; {moves} away from it cancelled"),
    };
    Ok(output.line(&text, &json!({"node": id.0, "cancelled": leaving.len()}))?)
}

/// Sets the directories of a node that get no new partitions.
async fn cordon(id: BrokerId, directories: Option<&str>, admin: &Admin) -> Result<(), RequestError> {
    admin.alter_configs(&ConfigResource::Broker(id), &[(CORDONED.to_owned(), directories.map(str::to_owned))]).await
}
