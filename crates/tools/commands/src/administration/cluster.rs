//! `ottla cluster`: shows the nodes of the cluster, their replicas and the metadata quorum, balances, empties and
//! removes nodes, waits until one may stop, and raises features.

mod balance;
mod balancer_state;
mod drain;
mod elect;
mod features;
mod lost_logs;
mod overview;
pub mod recover_quorum;
mod remove_node;
mod wait;

use admin::cluster::current_overview;
use admin::cluster::status_poll::{ClusterStatus, QuorumState};
use admin::formatting::{plural, time};
use client::Quorum;
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

/// Show the nodes of the cluster, their partitions, and the metadata quorum; balance, drain and remove nodes
#[derive(Debug, clap::Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "\
Examples:
  ottla cluster
  ottla cluster --check
  ottla cluster quorum
  ottla cluster features
  ottla cluster balance
  ottla cluster wait
  ottla cluster drain 3
  ottla cluster remove 3
  ottla cluster --json | jq -r .cluster

The exit code is 1 if the cluster has no quorum, and with --check if it has any problem, or if the user
may not describe it."
)]
pub struct ClusterArgs {
    #[command(subcommand)]
    command: Option<ClusterCommand>,
    #[command(flatten)]
    describe: ClusterDescribeArgs,
}

#[derive(Debug, clap::Args)]
struct ClusterDescribeArgs {
    /// Fail if anything is wrong, such as a node that is down or a replica out of sync
    #[arg(long)]
    check: bool,
}

#[derive(Debug, clap::Subcommand)]
enum ClusterCommand {
    /// Show the nodes, the number of offline and under-replicated partitions, and what is wrong (default)
    #[command(after_help = "Example:\n  ottla cluster describe --json | jq '.brokers[].address'")]
    Describe(ClusterDescribeArgs),
    /// Show the nodes of the metadata quorum, and the lag of each one
    #[command(after_help = "Example:\n  ottla cluster quorum --json | jq .leader")]
    Quorum,
    /// Show the features of the cluster, such as share groups, and raise their levels after an upgrade
    #[command(after_help = features::EXAMPLES)]
    Features(features::FeaturesArgs),
    /// Show or run the moves that spread replicas and leaders over the nodes; switch the automatic balancer
    #[command(after_help = balance::EXAMPLES)]
    Balance(balance::BalanceArgs),
    /// Wait until it is safe to stop a node, as between the steps of a rolling restart
    #[command(after_help = wait::EXAMPLES)]
    Wait(wait::WaitArgs),
    /// Reassign all partitions of a node to the others, to decommission the node
    #[command(after_help = drain::EXAMPLES)]
    Drain(drain::DrainArgs),
    /// Remove a node that was stopped permanently and has no partitions
    #[command(after_help = "Example:\n  ottla cluster remove 3")]
    Remove(remove_node::RemoveNodeArgs),
    /// Continue without the nodes that partitions wait for; records that only they have are lost to the partitions
    #[command(after_help = elect::EXAMPLES)]
    Elect(elect::UncleanElectionArgs),
    /// Continue with a single controller after most of the others are lost permanently; runs on the stopped node's
    /// machine
    #[command(after_help = recover_quorum::EXAMPLE)]
    Recover(recover_quorum::RecoverQuorumArgs),
}

/// Runs a subcommand of `ottla cluster`; `describe` if none is given. The caller brings the code of `recover`.
pub async fn run(
    args: ClusterArgs,
    connect: &ConnectionArgs,
    output: OutputFormat,
    recover: recover_quorum::RecoverQuorum,
) -> Result<(), CommandError> {
    let command = match args.command.unwrap_or(ClusterCommand::Describe(args.describe)) {
        // It works on the files of a stopped node, and needs no cluster.
        ClusterCommand::Recover(args) => return recover(&args, output),
        // It waits also while no node answers.
        ClusterCommand::Wait(args) => return wait::run(&args, &connect.unconnected()?.admin(), output).await,
        command => command,
    };
    // Connecting would request metadata, which a node without a quorum may never return.
    let client = connect.unconnected()?;
    let survey = ClusterStatus::take(&client).await?;
    if let ClusterCommand::Describe(args) = &command {
        return describe(args, survey, output).await;
    }
    // All other commands need the active controller, and would wait for it without a word.
    if let Some(outage) = survey.outage() {
        return Err(CommandError::failed(outage));
    }
    // Such a user sees neither all partitions nor the lost logs, and would be told that nothing waits.
    if let (ClusterCommand::Elect(_), Some(denial)) = (&command, survey.denial()) {
        return Err(denial.clone().into());
    }
    // From here on the client may use all brokers, so that a long drain survives the restart of one.
    survey.admin.describe_cluster().await?;
    match (command, survey.quorum) {
        (ClusterCommand::Balance(args), _) => balance::run(&args, &client.admin(), output).await,
        (ClusterCommand::Drain(args), _) => drain::run(&args, &client.admin(), &survey.answers, output).await,
        (ClusterCommand::Features(args), _) => features::run(&args, &survey.admin, output).await,
        (ClusterCommand::Elect(args), _) => elect::run(&args, &survey.admin, &survey.answers, output).await,
        (ClusterCommand::Remove(args), _) => {
            remove_node::run(&args, &client, &survey.admin, &survey.answers, output).await
        }
        (_, QuorumState::Working(described)) => quorum(&described, output),
        (_, QuorumState::Unreported(error)) => Err(error.into()),
        (_, QuorumState::Lost) => unreachable!("a lost quorum is an outage"),
    }
}

async fn describe(args: &ClusterDescribeArgs, survey: ClusterStatus, output: OutputFormat) -> Result<(), CommandError> {
    let (survey, overview) = current_overview::load(survey).await?;
    if output.json {
        output.line("", &overview::json(&overview))?
    } else {
        overview::print(&overview, output)?
    }
    match (survey.outage(), overview.problems.len()) {
        (Some(outage), _) => Err(CommandError::failed(outage)),
        (None, problems @ 1..) if args.check => {
            Err(CommandError::failed(format!("the cluster has {}", plural(problems as u64, "problem"))))
        }
        (None, _) if args.check && survey.denial().is_some() => Err(CommandError::failed(
            "the nodes, their disks and the quorum were not checked, because this user may not describe the cluster",
        )),
        (None, _) => Ok(()),
    }
}

fn quorum(quorum: &Quorum, output: OutputFormat) -> Result<(), CommandError> {
    let end = |id| quorum.voters.iter().find(|voter| voter.id == id).and_then(|voter| voter.log_end_offset);
    let leader_end = quorum.leader.and_then(end);
    let voters = quorum.voters.iter().map(|replica| (replica, "voter"));
    let replicas = voters.chain(quorum.observers.iter().map(|replica| (replica, "observer")));
    let lag = |replica_end: Option<i64>| Some(leader_end? - replica_end?);
    if output.json {
        let replica = |(replica, role): (&client::QuorumReplica, _)| {
            let (end, caught_up) = (replica.log_end_offset, replica.last_caught_up_ms);
            json!({"id": replica.id.0, "role": role, "end": end, "lag": lag(end), "caught_up": caught_up})
        };
        let described = json!({
            "leader": quorum.leader.map(|leader| leader.0),
            "leader_epoch": quorum.leader_epoch,
            "high_watermark": quorum.high_watermark,
            "replicas": replicas.map(replica).collect::<Vec<_>>(),
        });
        return Ok(output.line("", &described)?);
    }
    let leader = quorum.leader.map_or("no leader".to_owned(), |leader| format!("leader {leader}"));
    let (epoch, high_watermark) = (quorum.leader_epoch, quorum.high_watermark);
    output.line(&format!("metadata log ({leader}, epoch {epoch}, high watermark {high_watermark})"), &Value::Null)?;
    let mut table = table(&["  NODE", "ROLE", "END", "LAG", "CAUGHT UP"], &[0, 2, 3]);
    for (replica, role) in replicas {
        let number = |number: Option<i64>| number.map_or("-".to_owned(), |number| number.to_string());
        table.add_row([
            replica.id.to_string(),
            if Some(replica.id) == quorum.leader { "leader".to_owned() } else { role.to_owned() },
            number(replica.log_end_offset),
            number(lag(replica.log_end_offset)),
            replica.last_caught_up_ms.map_or("-".to_owned(), |ms| time(client::Timestamp(ms))),
        ]);
    }
    Ok(output.table(&table)?)
}
