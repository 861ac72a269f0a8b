//! `ottla cluster elect`: gives partitions a leader without the nodes or the lost logs that they wait for.

use admin::cluster::node_statuses::NodeStatuses;
use admin::formatting::plural;
use client::{Admin, BrokerId, ErrorCode, TopicPartition};
use serde_json::json;

use super::lost_logs::LostLogs;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::confirmation::confirm;
use crate::output::OutputFormat;

/// The largest number of partitions in one request, which is below the limit of brokers.
const PARTITIONS_MAX: usize = 1000;

/// The examples in the help text of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster elect
  ottla cluster elect --topic orders --yes

A partition without a leader waits for nodes that may have acknowledged records which the running nodes lack. This command makes
the running replica with the best log the leader. Records that only the absent nodes have are then missing from the partition.
A node of Ottla that returns moves them to the directory `quarantine` of its log.

A partition also waits if the log of its only replica is missing after a crash. This command lets it continue with an
empty log, at the last offset that is known.";

/// Continue without the nodes that partitions wait for; records that only they have are lost to the partitions
#[derive(Debug, clap::Args)]
pub struct UncleanElectionArgs {
    /// Only the partitions of this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    /// Don't ask for confirmation
    #[arg(long)]
    yes: bool,
}

impl UncleanElectionArgs {
    fn includes(&self, topic: &str) -> bool {
        self.topics.is_empty() || self.topics.iter().any(|name| name == topic)
    }
}

/// Holds an unclean election in each partition without a leader. Fails if any is left without one, or if it is too
/// early to tell.
pub async fn run(
    args: &UncleanElectionArgs,
    admin: &Admin,
    nodes: &NodeStatuses,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let lost = LostLogs::of(nodes, |topic| args.includes(topic));
    let leaders = leaders(args, admin).await?;
    let silent = leaders.iter().filter(|(_, leader)| *leader != BrokerId::NONE && nodes.is_silent(*leader)).count();
    let leaderless =
        leaders.into_iter().filter(|(_, leader)| *leader == BrokerId::NONE).map(|(partition, _)| partition);
    let leaderless: Vec<_> = leaderless.filter(|partition| !lost.partitions.contains(partition)).collect();
    let absent = if lost.partitions.is_empty() { "absent nodes" } else { "absent nodes or lost logs" };
    let waiting = leaderless.len() + lost.partitions.len();
    if waiting > 0 {
        let count = plural(waiting as u64, "partition");
        let question = format!("Records that only {absent} have will be missing from {count}. Continue?");
        confirm(args.yes, &question, "nothing was changed")?;
    }
    lost.accept(admin).await?;
    let mut elected: Vec<String> = lost.partitions.iter().map(ToString::to_string).collect();
    let mut refused = Vec::new();
    for partitions in leaderless.chunks(PARTITIONS_MAX) {
        for (partition, result) in admin.elect_unclean_leaders(Some(partitions)).await? {
            match result {
                Ok(()) => elected.push(partition.to_string()),
                // The partition has got a leader meanwhile.
                Err(refusal) if refusal.code == ErrorCode::ELECTION_NOT_NEEDED => {}
                Err(refusal) if refusal.code == ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE => {
                    refused.push(partition.to_string());
                }
                Err(refusal) => return Err(CommandError::failed(refusal)),
            }
        }
    }
    let mut text = match waiting {
        0 if silent > 0 => "elected no leader".to_owned(),
        0 => "every partition has a leader".to_owned(),
        _ if elected.is_empty() => "elected no leader".to_owned(),
        _ => format!(
            "elected the leaders of {}; records that only {absent} had are missing",
            plural(elected.len() as u64, "partition")
        ),
    };
    if silent > 0 {
        let count = plural(silent as u64, "partition");
        text += &format!("; the leader of {count} doesn't answer: run the command again once its node counts as down");
    }
    output.line(&text, &json!({"elected": elected, "without_leader": refused}))?;
    if silent > 0 && waiting == 0 {
        return Err(CommandError::failed("it is unknown whether every partition has a leader"));
    }
    let Some(first) = refused.first() else { return Ok(()) };
    let count = plural(refused.len() as u64, "partition");
    let hint = Some("start a node that has them; if one has just started, run the command again");
    Err(CommandError::failed(format!("no running node is ready to lead {count}, such as {first}")).with_hint(hint))
}

/// Returns the partitions of the topics that `args` name, each with its leader or [`BrokerId::NONE`].
async fn leaders(args: &UncleanElectionArgs, admin: &Admin) -> Result<Vec<(TopicPartition, BrokerId)>, CommandError> {
    let topics = admin.list_topics().await?;
    if let Some(unknown) = args.topics.iter().find(|name| topics.iter().all(|topic| topic.name != **name)) {
        return Err(CommandError::of(CommandFailureKind::Existence, format!("the cluster has no topic {unknown:?}")));
    }
    let mut leaders = Vec::new();
    for topic in topics.iter().filter(|topic| args.includes(&topic.name)) {
        let named = |partition| TopicPartition { topic: topic.name.clone(), partition };
        leaders.extend(topic.partitions.iter().map(|one| (named(one.index), one.leader)));
    }
    Ok(leaders)
}
