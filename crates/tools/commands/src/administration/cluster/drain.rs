//! `ottla cluster drain`: moves all partitions of a node to the others.

use std::io::{self, Write};

use admin::cluster::drain::{self, DrainError};
use admin::cluster::kept_logs;
use admin::cluster::node_statuses::NodeStatuses;
use admin::formatting::plural;
use client::{Admin, BalancePlan, BalanceRun, BrokerId, RegisteredBroker};
use serde_json::{Value, json};

use super::balance::preview;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::OutputFormat;
use crate::partition_reassignment::start_and_progress;

/// The help text below the options of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster drain 3 --dry-run
  ottla cluster drain 3
  ottla cluster drain 3 --cancel

New partitions avoid the node from then on. Ctrl-C ends the command, but not the drain: `ottla cluster` shows it.
The node may be down if each of its partitions has a replica in sync on another node.";

const UNFINISHED: &str = "the drain has begun: run the command again to finish it, or with --cancel";

/// Reassign all partitions of a node to the others, to decommission the node
#[derive(Debug, clap::Args)]
pub struct DrainArgs {
    /// Id of the node; `ottla cluster` lists all nodes
    #[arg(value_name = "NODE")]
    node: i32,
    /// Drain all brokers with this id or a higher one, if there are any; refuse unless all of them can stop together
    #[arg(long)]
    and_higher: bool,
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

/// Empties the nodes, or cancels that.
pub async fn run(
    args: &DrainArgs,
    admin: &Admin,
    answers: &NodeStatuses,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let first = BrokerId(args.node);
    let ids = if args.and_higher { drain::brokers_from(first, admin).await? } else { vec![first] };
    if ids.is_empty() {
        return Ok(report_none_from(first, output)?);
    }
    let mut nodes = Vec::new();
    for id in &ids {
        nodes.push(drain::find_node(*id, admin, answers).await?);
    }
    if args.cancel {
        return cancel(&nodes, admin, output).await;
    }
    let plans =
        if args.and_higher { drain::plan_together(&ids, admin).await? } else { vec![drain::plan(first, admin).await?] };
    for id in &ids {
        warn_of_kept_logs(*id, admin).await?;
    }
    if args.dry_run {
        return plans.iter().try_for_each(|plan| preview(plan, "nothing was changed", output));
    }
    // All drains begin before the first is awaited, so that no node takes replicas which it must hand on.
    let mut runs = Vec::new();
    for node in &nodes {
        match drain::begin(node, admin).await {
            Ok(run) => runs.push(run),
            Err(error) if runs.is_empty() => return Err(error.into()),
            Err(error) => return Err(CommandError::from(error).with_hint(Some(UNFINISHED))),
        }
    }
    for ((id, plan), run) in ids.into_iter().zip(&plans).zip(runs) {
        follow(id, plan, run, args, admin, output).await?;
    }
    Ok(())
}

/// Reports that `--and-higher` has found no node. The JSON has a line for each node, and so none.
pub fn report_none_from(first: BrokerId, output: OutputFormat) -> io::Result<()> {
    match output.json {
        true => Ok(()),
        false => output.line(&format!("the cluster has no broker with the id {first} or a higher one"), &Value::Null),
    }
}

async fn cancel(nodes: &[RegisteredBroker], admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    for node in nodes {
        let moves = drain::cancel(node, admin).await?;
        output.line(&drain::cancelled_text(node, moves), &json!({"node": node.broker.id.0, "cancelled": moves}))?;
    }
    Ok(())
}

/// Waits for the end of a drain that has begun, unless `args` say otherwise, and reports its state.
async fn follow(
    id: BrokerId,
    plan: &BalancePlan,
    run: BalanceRun,
    args: &DrainArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let moving = plan.moves.len() + plan.running;
    if args.no_wait && moving > 0 {
        let partitions = plural(moving as u64, "partition");
        let text = format!("{partitions} will leave node {id}; `ottla cluster` shows the progress");
        return Ok(output.line(&text, &json!({"node": id.0, "moving": moving}))?);
    }
    let finished = async {
        let end = start_and_progress::finish(run, admin, output.json).await?;
        drain::refuse_any(id, &end.obstacles.iter().collect::<Vec<_>>(), admin).await.map_err(CommandError::from)
    };
    finished.await.map_err(|failure| failure.with_hint(Some(UNFINISHED)))?;
    let text = format!("node {id} has no partitions; to remove it, stop it and run `ottla cluster remove {id}`");
    Ok(output.line(&text, &json!({"node": id.0, "moving": 0}))?)
}

/// Prints the warnings about the logs of deleted topics on the node `id`. Returns whether there are any.
pub async fn warn_of_kept_logs(id: BrokerId, admin: &Admin) -> io::Result<bool> {
    let warnings = kept_logs::warnings(id, admin).await;
    warnings.iter().try_for_each(|warning| writeln!(io::stderr(), "warning: {warning}"))?;
    Ok(!warnings.is_empty())
}

impl From<DrainError> for CommandError {
    fn from(error: DrainError) -> CommandError {
        match error {
            DrainError::NoSuchNode(_) => CommandError::of(CommandFailureKind::Existence, error),
            DrainError::Impossible { reason, hint } => CommandError::failed(reason).with_hint(hint),
            DrainError::NotCancelled(refusals) => {
                CommandError::of_all(refusals.into_iter().map(CommandError::from)).expect_err("there is a refusal")
            }
            DrainError::Request(error) => error.into(),
            DrainError::Balance(error) => error.into(),
        }
    }
}
