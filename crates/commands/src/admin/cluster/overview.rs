//! The overview of a cluster that `ottla cluster` shows: its nodes, their shares of the partitions, and what is wrong.

use std::time::Duration;

use client::{Address, BrokerId, Partition, Topic};
use serde_json::{Value, json};
use tooling::formatting::plural;

use super::feature_levels::ClusterFeatures;
use super::node_summary::{NodeState, NodeSummary, working};
use super::problems::{self, IneffectiveSetting};
use super::replication_summary::ReplicationSummary;
use super::status_poll::ClusterStatus;
use super::{balancer_state, full_disks};
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};
use crate::partition_reassignment::follower_lag::FollowerLag;

/// The nodes of a cluster with their partitions and roles, and everything that is wrong with them.
#[derive(Debug)]
pub struct ClusterOverview {
    cluster: String,
    controller: Option<BrokerId>,
    nodes: Vec<NodeSummary>,
    topics: usize,
    /// The state of the partitions; `None` without a quorum, because nobody notes their failures then.
    health: Option<PartitionHealthCounts>,
    partitions: usize,
    /// The time since the node that has told all this was in contact with an active controller; `None` if unknown.
    metadata_age: Option<Duration>,
    not_in_force: Vec<IneffectiveSetting>,
    replication: ReplicationSummary,
    problems: Vec<String>,
    /// The names of the features that are off, although all running brokers support them.
    unused_features: Vec<String>,
    /// The setting with which every node finds the cluster again, even without its data; `None` for a single node, or
    /// if the brokers don't tell the addresses of the controllers.
    setting: Option<String>,
}

/// The numbers of partitions without a leader, with a replica that isn't in sync, and with too few in sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PartitionHealthCounts {
    without_leader: usize,
    under_replicated: usize,
    too_few_in_sync: usize,
}

impl PartitionHealthCounts {
    fn of(topics: &[Topic], replication: &ReplicationSummary) -> PartitionHealthCounts {
        let count = |is_counted: fn(&Partition) -> bool| {
            topics.iter().flat_map(|topic| &topic.partitions).filter(|partition| is_counted(partition)).count()
        };
        PartitionHealthCounts {
            without_leader: count(|partition| partition.leader == BrokerId::NONE),
            under_replicated: count(|partition| partition.isr.len() < partition.replicas.len()),
            too_few_in_sync: replication.too_few_in_sync,
        }
    }
}

impl ClusterOverview {
    /// Asks the cluster for its topics and replicas. Without a quorum, asks only what one node knows by itself.
    pub async fn load(survey: &ClusterStatus) -> Result<ClusterOverview, CommandError> {
        let (admin, status, outage) = (&survey.admin, survey.description.status.as_ref(), survey.outage());
        let is_waiting = outage.is_some() && status.is_some_and(|status| status.is_starting);
        let topics = if is_waiting { Vec::new() } else { admin.list_topics().await? };
        let mut nodes = NodeSummary::all(survey, &topics);
        let running = nodes.iter().filter(|node| node.has_partitions && node.state == NodeState::Running);
        let running: Vec<BrokerId> = running.map(|node| node.broker.id).collect();
        let replication = match outage {
            Some(_) => ReplicationSummary::of_metadata(&topics),
            None => ReplicationSummary::load(&running, &topics, admin).await?,
        };
        nodes.iter_mut().for_each(|node| node.behind = replication.behind.get(&node.broker.id).copied());
        let quorum = working(survey);
        let controller = match quorum {
            Some(quorum) => quorum.leader,
            None if outage.is_some() => None,
            // Apache Kafka's brokers name any broker as the controller, because clients need not know it.
            None => Some(admin.describe_cluster().await?.controller).filter(|id| *id != BrokerId::NONE),
        };
        let voters = quorum.into_iter().flat_map(|quorum| &quorum.voters);
        let controllers: Vec<_> = voters.map(|voter| (voter.id, voter.address.as_ref())).collect();
        let not_in_force = IneffectiveSetting::all(&survey.answers);
        let problems = match &outage {
            // No other remedy works before the quorum is back.
            Some(outage) => vec![outage.to_string()],
            None => {
                let mut problems = problems::of_nodes(&nodes, controllers.len());
                problems.extend(full_disks::warnings(&running, admin).await);
                problems.extend(problems::of_partitions(&nodes, &topics, replication.too_few_in_sync));
                problems
                    .extend(not_in_force.iter().filter(|setting| setting.is_problem()).map(IneffectiveSetting::text));
                problems
            }
        };
        Ok(ClusterOverview {
            cluster: survey.description.cluster_id.clone(),
            setting: setting(&nodes, &controllers),
            controller,
            topics: topics.len(),
            health: outage.is_none().then(|| PartitionHealthCounts::of(&topics, &replication)),
            partitions: topics.iter().map(|topic| topic.partitions.len()).sum(),
            metadata_age: status.map(|status| status.metadata_age),
            not_in_force,
            replication,
            problems,
            unused_features: if outage.is_none() { unused_features(survey, &nodes).await } else { Vec::new() },
            nodes,
        })
    }

    /// Returns a sentence for each thing that is wrong.
    pub fn problems(&self) -> &[String] {
        &self.problems
    }

    /// Writes the overview for people. Leaves out that there is no quorum, which is the error of the command.
    pub fn print(&self, output: OutputFormat) -> Result<(), CommandError> {
        let brokers = || self.nodes.iter().filter(|node| node.has_partitions);
        let running = brokers().filter(|node| node.state == NodeState::Running).count();
        let controller = self.controller.map_or("no controller".to_owned(), |id| format!("controller {id}"));
        let head = format!("cluster {} ({}, {controller})", self.cluster, plural(running as u64, "broker"));
        output.line(&head, &Value::Null)?;
        self.print_nodes(output)?;
        let Some(PartitionHealthCounts { without_leader, under_replicated, too_few_in_sync }) = self.health else {
            return Ok(output.line("the state of the partitions is unknown, because there is no quorum", &Value::Null)?);
        };
        let summary = format!(
            "{} with {}: {without_leader} without a leader, {under_replicated} with replicas out of sync, \
             {too_few_in_sync} with too few in sync",
            plural(self.topics as u64, "topic"),
            plural(self.partitions as u64, "partition"),
        );
        output.line(&summary, &Value::Null)?;
        if let Some(moves) = &self.replication.moves {
            output.line(&moves.text(), &Value::Null)?;
        }
        if let Some(balancer) = self.replication.balancer.as_ref().filter(|_| brokers().count() > 1) {
            output.line(&balancer_state::text(balancer), &Value::Null)?;
        }
        for problem in &self.problems {
            output.line(&format!("warning: {problem}"), &Value::Null)?;
        }
        let takers = || brokers().filter(|node| !node.is_cordoned);
        let advice = self.replication.advice(takers().count(), takers().filter(|node| !node.is_down()).count());
        let overridden = self.not_in_force.iter().filter(|setting| !setting.is_problem()).map(IneffectiveSetting::text);
        let features = (!self.unused_features.is_empty()).then(|| {
            format!(
                "some features are off: run `ottla cluster features raise {}` once no node has to go back to an \
                 earlier release",
                self.unused_features.join(" ")
            )
        });
        for note in advice.into_iter().chain(overridden).chain(features) {
            output.line(&format!("note: {note}"), &Value::Null)?;
        }
        if let Some(setting) = &self.setting {
            let text = "each node needs this setting, so that it finds the cluster again if it loses its data:";
            output.line(&format!("{text}\n  {setting}"), &Value::Null)?;
        }
        Ok(())
    }

    fn print_nodes(&self, output: OutputFormat) -> Result<(), CommandError> {
        let head = ["  BROKER", "ADDRESS", "RACK", "LEADS", "REPLICAS", "BEHIND", "ROLE", "LAG"];
        let mut table = table(&head, &[0, 3, 4, 7]);
        for node in &self.nodes {
            let role = if node.state == NodeState::Running { node.role.unwrap_or("-") } else { node.state.word() };
            table.add_row([
                node.broker.id.to_string(),
                node.broker.address.to_string(),
                node.broker.rack.clone().unwrap_or_else(|| "-".to_owned()),
                node.leads.to_string(),
                node.replicas.to_string(),
                node.behind.filter(|behind| behind.is_shown()).map_or("-".to_owned(), FollowerLag::text),
                if node.is_cordoned { format!("cordoned, {role}") } else { role.to_owned() },
                node.lag.map_or("-".to_owned(), |lag| lag.to_string()),
            ]);
        }
        Ok(output.table(&table)?)
    }

    /// Returns the overview for scripts. Numbers that are unknown are null.
    pub fn json(&self) -> Value {
        let broker = |node: &NodeSummary| {
            json!({
                "id": node.broker.id.0,
                "address": node.broker.address.to_string(),
                "rack": node.broker.rack,
                "state": node.state.word(),
                "cordoned": node.is_cordoned,
                "leads": node.leads,
                "replicas": node.replicas,
                "offline_replicas": node.offline,
                "behind_records": node.behind.map(|behind| behind.records),
                "behind_ms": node.behind.and_then(|behind| behind.time).map(|time| time.as_millis() as u64),
                "role": node.role,
                "lag": node.lag,
            })
        };
        let running = self.nodes.iter().filter(|node| node.has_partitions && !node.is_down());
        json!({
            "cluster": self.cluster,
            "controller": self.controller.unwrap_or(BrokerId::NONE).0,
            "has_quorum": self.health.is_some(),
            "metadata_age_ms": self.metadata_age.map(|age| age.as_millis() as u64),
            "brokers": running.map(broker).collect::<Vec<_>>(),
            "controllers_only": self.nodes.iter().filter(|node| !node.has_partitions).map(broker).collect::<Vec<_>>(),
            "down": self.nodes.iter().filter(|node| node.is_down()).map(broker).collect::<Vec<_>>(),
            "topics": self.topics,
            "partitions": self.partitions,
            "partitions_without_leader": self.health.map(|health| health.without_leader),
            "partitions_under_replicated": self.health.map(|health| health.under_replicated),
            "partitions_with_too_few_in_sync": self.health.map(|health| health.too_few_in_sync),
            "topics_with_one_replica": self.replication.single,
            "moves": self.replication.moves_json(),
            "balancer": self.replication.balancer.as_ref().map(balancer_state::json),
            "problems": self.problems,
            "settings_not_in_force": self.not_in_force.iter().map(IneffectiveSetting::json).collect::<Vec<_>>(),
            "features_to_raise": self.unused_features,
            "setting": self.setting,
        })
    }
}

/// Returns the value of [`ClusterOverview::unused_features`]. Returns none while a broker is not in service, and under
/// controllers of Apache Kafka, where the levels must stay as they are for the way back.
async fn unused_features(survey: &ClusterStatus, nodes: &[NodeSummary]) -> Vec<String> {
    // Only controllers of Ottla tell the voters. A node that is only a broker exempts such replicas under no others.
    let status = survey.description.status.as_ref();
    let has_own_controllers = status.is_some_and(|status| !status.voters.is_empty() || status.exempts_adding_replicas);
    let brokers = || nodes.iter().filter(|node| node.has_partitions);
    if !has_own_controllers || brokers().any(|node| node.state != NodeState::Running) {
        return Vec::new();
    }
    let brokers: Vec<_> = brokers().map(|node| node.broker.clone()).collect();
    // The overview is useful without this advice, and a broker may have stopped a moment ago.
    let off = async |brokers| ClusterFeatures::load(brokers, &survey.admin).await.map(|of| of.switched_off());
    // In most clusters the first broker tells that nothing is off.
    match off(&brokers[..brokers.len().min(1)]).await {
        Ok(names) if !names.is_empty() => off(&brokers).await.unwrap_or_default(),
        _ => Vec::new(),
    }
}

/// Returns the value of [`ClusterOverview::setting`]. `controllers` has the voters of the metadata quorum with their
/// addresses.
///
/// A node of Ottla leads others to the cluster at the address for clients. If a controller has that address, all nodes
/// are named, because other ones may become controllers. Apache Kafka's controllers always listen at a separate
/// address, and only they lead others on.
fn setting(nodes: &[NodeSummary], controllers: &[(BrokerId, Option<&Address>)]) -> Option<String> {
    let broker_address = |id| nodes.iter().find(|node| node.broker.id == id && node.has_partitions).map(address);
    let addresses = match controllers.iter().any(|(id, address)| address.is_some() && *address == broker_address(*id)) {
        true => nodes.iter().map(address).collect(),
        false => controllers.iter().map(|(_, address)| *address).collect::<Option<Vec<_>>>()?,
    };
    let addresses: Vec<String> = addresses.into_iter().map(Address::to_string).collect();
    let is_useful = nodes.len() > 1 && !addresses.is_empty();
    is_useful.then(|| format!("controller.quorum.bootstrap.servers={}", addresses.join(",")))
}

fn address(node: &NodeSummary) -> &Address {
    &node.broker.address
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_find_the_cluster_where_its_controllers_answer() {
        let brokers = || [NodeSummary::example(1, NodeState::Running, 3), NodeSummary::example(2, NodeState::Down, 3)];
        let with_controller = || {
            brokers()
                .into_iter()
                .chain([NodeSummary { has_partitions: false, ..NodeSummary::example(9, NodeState::Running, 0) }])
        };
        let address = |text: &str| Some(text.parse::<Address>().unwrap());
        let (of_clients, separate) = (address("host-1:9092"), address("host-1:9093"));
        let only = |address: &Option<Address>| vec![(BrokerId(1), address.clone())];
        for (nodes, controllers, expected) in [
            (brokers().into(), only(&of_clients), Some("host-1:9092,host-2:9092")),
            (brokers().into(), only(&separate), Some("host-1:9093")),
            (brokers().into(), only(&None), None),
            (brokers().into(), vec![], None),
            (vec![NodeSummary::example(1, NodeState::Running, 3)], only(&of_clients), None),
            // A node that only decides is shown with the address of its controller.
            (with_controller().collect::<Vec<_>>(), vec![(BrokerId(9), address("host-9:9092"))], Some("host-9:9092")),
        ] {
            let controllers: Vec<_> = controllers.iter().map(|(id, address)| (*id, address.as_ref())).collect();
            let expected = expected.map(|servers| format!("controller.quorum.bootstrap.servers={servers}"));
            assert_eq!(setting(&nodes, &controllers), expected, "{controllers:?}");
        }
    }
}
