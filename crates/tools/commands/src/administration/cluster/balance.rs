//! `ottla cluster balance`: shows and runs the moves that spread replicas and leaders, and switches the balancer.

use admin::access::names::check_excluded_topics;
use admin::cluster::balance::{APPLY_HINT, NO_BALANCER, is_balanced, set_mode, size_or_unknown, summary, warnings};
use admin::formatting::{count, plural};
use client::{Admin, BalanceGoal, BalancePlan, BalancerAction, BalancerStatus, MoveReason, NodeShare, PlannedMove};
use serde_json::{Value, json};

use super::balancer_state;
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};
use crate::partition_reassignment::start_and_progress;

/// The help text below the options of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster balance                      show the moves, and change nothing
  ottla cluster balance --apply
  ottla cluster balance --apply --exclude 'scratch-*'
  ottla cluster balance --mode join          nodes that join get their share without a command
  ottla cluster balance --pause

After Ctrl-C, the few moves that --apply has begun end by themselves; run it again for the rest. It also works with the
brokers and controllers of Apache Kafka. The other switches are for the balancer in Ottla's active controller.";

/// The largest number of moves in the table for people.
const ROWS_MAX: usize = 50;

/// Show or run the moves that spread replicas and leaders over the nodes; switch the automatic balancer
#[derive(Debug, clap::Args)]
pub struct BalanceArgs {
    /// Run the moves, a few at a time, and wait for them
    #[arg(long, conflicts_with = "switch")]
    apply: bool,
    /// Leave this topic where it is; a name that ends with * is a prefix; may be repeated
    #[arg(long, value_name = "TOPIC", conflicts_with = "switch")]
    exclude: Vec<String>,
    /// Set when the cluster balances itself: never, after a node has joined or was drained, or whenever it is uneven
    #[arg(long, group = "switch", value_parser = ["off", "join", "continuous"])]
    mode: Option<String>,
    /// Let the balancer begin no more moves, also for drains; running moves continue
    #[arg(long, group = "switch")]
    pause: bool,
    /// End the pause of the balancer
    #[arg(long, group = "switch")]
    resume: bool,
    /// Pause the balancer, and cancel its running moves
    #[arg(long, group = "switch")]
    cancel: bool,
}

/// Switches the balancer, or shows the plan and with `--apply` carries it out.
pub async fn run(args: &BalanceArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    if let Some(status) = switch(args, admin).await? {
        return Ok(output.line(&balancer_state::text(&status), &balancer_state::json(&status))?);
    }
    check_excluded_topics(&args.exclude.join(",")).map_err(CommandError::usage)?;
    let goal = BalanceGoal::Even { excluded_topics: args.exclude.clone() };
    let plan = admin.plan_balance(&goal).await?;
    if !args.apply {
        return preview(&plan, &advice(&plan), output);
    }
    print(&plan, output)?;
    apply(&plan, goal, admin, output).await
}

/// Prints a plan that is not carried out. For people, `conclusion` is the last line.
pub fn preview(plan: &BalancePlan, conclusion: &str, output: OutputFormat) -> Result<(), CommandError> {
    print(plan, output)?;
    Ok(output.line(conclusion, &plan_json(plan))?)
}

/// Changes the balancer as `args` demand, and returns its state; `None` if they have no switch.
async fn switch(args: &BalanceArgs, admin: &Admin) -> Result<Option<BalancerStatus>, CommandError> {
    let hint = |error: client::RequestError| match error.code() {
        Some(client::ErrorCode::UNSUPPORTED_VERSION) => CommandError::failed(error).with_hint(Some(APPLY_HINT)),
        _ => error.into(),
    };
    let missing = || CommandError::failed(NO_BALANCER).with_hint(Some(APPLY_HINT));
    let action = match args {
        BalanceArgs { mode: Some(mode), .. } => return set_mode(mode, admin).await?.ok_or_else(missing).map(Some),
        BalanceArgs { pause: true, .. } => BalancerAction::Pause,
        BalanceArgs { resume: true, .. } => BalancerAction::Resume,
        BalanceArgs { cancel: true, .. } => BalancerAction::Cancel,
        _ => return Ok(None),
    };
    admin.alter_balancer(action).await.map(Some).map_err(hint)
}

async fn apply(plan: &BalancePlan, goal: BalanceGoal, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    if let Some(id) = plan.down.first() {
        return Err(CommandError::failed(format!(
            "node {id} is down, so nothing was moved: start it, or empty it with `ottla cluster drain {id}`"
        )));
    }
    let run = admin.begin_balance(goal).await?;
    let unfinished = Some("run the command again to continue");
    let end = start_and_progress::finish(run, admin, output.json).await.map_err(|error| error.with_hint(unfinished))?;
    let (moves, elections) = (plural(end.begun as u64, "move"), plural(end.elected as u64, "election"));
    let text = match end.obstacles.first() {
        None => format!("done after {moves} and {elections} of a preferred leader"),
        Some(obstacle) => format!("{moves} and {elections} of a preferred leader are done, but {obstacle}"),
    };
    let mut json = plan_json(plan);
    json["applied"] = json!({"moves": end.begun, "elections": end.elected});
    json["obstacles"] = end.obstacles.iter().map(ToString::to_string).collect();
    Ok(output.line(&text, &json)?)
}

/// Prints the tables and warnings of a plan for people, and nothing with `--json`.
fn print(plan: &BalancePlan, output: OutputFormat) -> Result<(), CommandError> {
    if output.json {
        return Ok(());
    }
    let line = |text: &str| output.line(text, &Value::Null);
    let change = |before: usize, after: usize| match before == after {
        true => before.to_string(),
        false => format!("{before} -> {after}"),
    };
    let mut nodes = table(&["  NODE", "REPLICAS", "PREFERRED LEADERS"], &[0, 1, 2]);
    for NodeShare { id, replicas, planned_replicas, leaders, planned_leaders, .. } in &plan.nodes {
        nodes.add_row([id.to_string(), change(*replicas, *planned_replicas), change(*leaders, *planned_leaders)]);
    }
    output.table(&nodes)?;
    if !plan.moves.is_empty() {
        let mut moves = table(&["PARTITION", "FROM", "TO", "SIZE", "REASON"], &[1, 2, 3]);
        for PlannedMove { topic, index, from, to, bytes, reason, .. } in plan.moves.iter().take(ROWS_MAX) {
            let bytes = if *reason == MoveReason::Leaders { "-".to_owned() } else { size_or_unknown(*bytes) };
            moves.add_row([format!("{topic}-{index}"), from.to_string(), to.to_string(), bytes, reason.to_string()]);
        }
        output.table(&moves)?;
        if plan.moves.len() > ROWS_MAX {
            line(&format!("and {} more; --json lists all", count((plan.moves.len() - ROWS_MAX) as u64)))?;
        }
        line(&summary(plan))?;
    }
    if plan.running > 0 {
        line(&format!("the numbers count {} as finished", plural(plan.running as u64, "running move")))?;
    }
    if let Some(status) = &plan.balancer {
        line(&balancer_state::text(status))?;
    }
    for warning in warnings(plan) {
        line(&format!("warning: {warning}"))?;
    }
    Ok(())
}

fn advice(plan: &BalancePlan) -> String {
    match (plan.moves.len(), plan.elections.len()) {
        _ if is_balanced(plan) => "the cluster is balanced".to_owned(),
        (0, elections @ 1..) if plan.is_complete() => {
            let partitions = plural(elections as u64, "partition");
            format!("no replica needs to move; --apply elects the preferred leaders of {partitions}")
        }
        (0, _) => "nothing can be moved now".to_owned(),
        _ => "nothing was changed; --apply runs the moves".to_owned(),
    }
}

fn plan_json(plan: &BalancePlan) -> Value {
    let planned = |one: &PlannedMove| {
        json!({
            "topic": &*one.topic,
            "partition": one.index.0,
            "from": one.from.0,
            "to": one.to.0,
            "replicas": one.replicas.iter().map(|id| id.0).collect::<Vec<_>>(),
            "bytes": one.bytes,
            "reason": one.reason.name(),
        })
    };
    let share = |node: &NodeShare| {
        json!({
            "id": node.id.0,
            "replicas": node.replicas,
            "planned_replicas": node.planned_replicas,
            "leaders": node.leaders,
            "planned_leaders": node.planned_leaders,
        })
    };
    json!({
        "moves": plan.moves.iter().map(planned).collect::<Vec<_>>(),
        "elections": plan.elections.len(),
        "bytes": plan.bytes,
        "seconds": plan.duration.map(|time| time.as_secs()),
        "nodes": plan.nodes.iter().map(share).collect::<Vec<_>>(),
        "running": plan.running,
        "down": plan.down.iter().map(|id| id.0).collect::<Vec<_>>(),
        "out_of_sync": plan.out_of_sync.len(),
        "hidden_topics": plan.hidden_topics,
        "unnamed_topics": plan.unnamed_topics,
        "obstacles": plan.obstacles.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "balancer": plan.balancer.as_ref().map(balancer_state::json),
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_expected_time_rests_on_the_default_rate_of_brokers() {
        assert_eq!(client::DEFAULT_COPY_RATE, config::ThrottledRates::default().reassignment);
    }
}
