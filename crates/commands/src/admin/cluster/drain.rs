//! `ottla cluster drain`: moves all partitions of a node to the others.

use std::collections::HashSet;

use client::{
    Admin, BrokerId, ConfigOrigin, ConfigResource, ErrorCode, RegisteredBroker, RequestError, TopicPartition,
};
use serde_json::json;

use super::node_statuses::NodeStatuses;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::OutputFormat;
use crate::output::formatting::plural;
use crate::partition_reassignment::placement::{CORDONED, ReplicaPlacer};
use crate::partition_reassignment::start_and_progress;

/// The help text below the options of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster drain 3
  ottla cluster drain 3 --cancel

New partitions avoid the node from then on. Ctrl-C ends the command, but not the moves: `ottla cluster` shows them.
The node may be down if each of its partitions has a replica in sync on another node.";

/// The number of times that the command looks for partitions on the node. Brokers older than KIP-1066 may get new ones
/// meanwhile.
const ROUNDS_MAX: usize = 5;

/// Move all partitions of a node to the others, so that the node can be removed
#[derive(Debug, clap::Args)]
pub struct DrainArgs {
    /// Id of the node; `ottla cluster` lists all nodes
    #[arg(value_name = "NODE")]
    node: i32,
    /// Cancel the moves away from the node, and let it get new partitions again
    #[arg(long)]
    cancel: bool,
    /// Return as soon as the moves have begun
    #[arg(long, conflicts_with = "cancel")]
    no_wait: bool,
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
    if args.cancel { cancel(&node, admin, output).await } else { drain(&node, args.no_wait, admin, output).await }
}

async fn drain(
    node: &RegisteredBroker,
    no_wait: bool,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let id = node.broker.id;
    let mut partitions = begin(node, admin).await?;
    for _ in 0..ROUNDS_MAX {
        if no_wait && !partitions.is_empty() {
            let moving = plural(partitions.len() as u64, "partition");
            let text = format!("{moving} will leave node {id}; `ottla cluster` shows the progress");
            return Ok(output.line(&text, &json!({"node": id.0, "moving": partitions.len()}))?);
        }
        if !partitions.is_empty() {
            start_and_progress::wait(admin, &partitions, output.json).await?;
        }
        let unfinished = Some("the drain has begun: run the command again to finish it, or with --cancel");
        let rest = async { NodeDrainPlan::new(id, admin).await?.carry_out(admin).await };
        partitions = rest.await.map_err(|failure| failure.with_hint(unfinished))?;
        if partitions.is_empty() {
            let text =
                format!("node {id} has no partitions; to remove it, stop it and run `ottla cluster remove {id}`");
            return Ok(output.line(&text, &json!({"node": id.0, "moving": 0}))?);
        }
    }
    Err(CommandError::failed(format!(
        "node {id} still has partitions, because moves were cancelled or new partitions came"
    )))
}

/// Cordons the node and begins the moves, and returns the partitions that leave it. After a refusal nothing is changed.
async fn begin(node: &RegisteredBroker, admin: &Admin) -> Result<Vec<TopicPartition>, CommandError> {
    let id = node.broker.id;
    let plan = NodeDrainPlan::new(id, admin).await?;
    // A fenced node cannot change its configs.
    if node.is_fenced {
        return plan.carry_out(admin).await;
    }
    let configs = admin.describe_configs(&ConfigResource::Broker(id)).await?;
    // Brokers older than KIP-1066 lack the config.
    let Some(before) = configs.into_iter().find(|config| config.key == CORDONED) else {
        return plan.carry_out(admin).await;
    };
    // The cordon comes before the moves, so that no new partition lands on the node meanwhile.
    cordon(id, Some("*"), admin).await?;
    let leaving = plan.carry_out(admin).await;
    if leaving.is_err() {
        // Only a dynamic value is written back; removing the cordon restores any other.
        cordon(id, before.value.as_deref().filter(|_| before.origin == ConfigOrigin::Broker), admin).await?;
    }
    leaving
}

/// The moves that empty a node.
struct NodeDrainPlan {
    /// The partitions that are leaving the node already.
    leaving: Vec<TopicPartition>,
    /// The other partitions of the node, each with another broker in the node's place.
    targets: Vec<(TopicPartition, Vec<BrokerId>)>,
}

impl NodeDrainPlan {
    /// Chooses brokers for the partitions of node `id`, and changes nothing. Fails if there are too few brokers, or if
    /// only partitions without a leader are left. Those don't keep the others from getting their replicas back.
    async fn new(id: BrokerId, admin: &Admin) -> Result<NodeDrainPlan, CommandError> {
        let leaving = leaving(id, admin).await?;
        let is_leaving: HashSet<&TopicPartition> = leaving.iter().collect();
        let mut placement = ReplicaPlacer::load(admin).await?;
        let (mut targets, mut alone) = (Vec::new(), 0);
        for topic in admin.list_topics().await? {
            for partition in topic.partitions.iter().filter(|partition| partition.replicas.contains(&id)) {
                let named = TopicPartition { topic: topic.name.clone(), partition: partition.index };
                if is_leaving.contains(&named) {
                    continue;
                }
                if partition.leader == BrokerId::NONE {
                    alone += 1;
                    continue;
                }
                let Some(replicas) = placement.replaced(&partition.replicas, id) else {
                    let replicas = plural(partition.replicas.len() as u64, "replica");
                    let (others, remedy) = (placement.brokers_without(id) as u64, placement.remedy(id));
                    return Err(CommandError::failed(format!(
                        "{named} has {replicas}, but only {} can take them: {remedy}, or lower the number with \
                         `ottla topic replicas`",
                        plural(others, "other node")
                    )));
                };
                targets.push((named, replicas));
            }
        }
        if leaving.is_empty() && targets.is_empty() && alone > 0 {
            let alone = plural(alone, "partition");
            let text = format!(
                "no other replica of {alone} is in sync: start node {id} again, go on without its records with \
                 `ottla cluster elect`, or delete the topics"
            );
            return Err(CommandError::failed(text));
        }
        Ok(NodeDrainPlan { leaving, targets })
    }

    /// Begins the moves, and returns all partitions that are leaving the node.
    async fn carry_out(self, admin: &Admin) -> Result<Vec<TopicPartition>, CommandError> {
        start_and_progress::begin(admin, &self.targets).await?;
        Ok(self.leaving.into_iter().chain(self.targets.into_iter().map(|(partition, _)| partition)).collect())
    }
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
