//! The overview of a cluster that `ottla cluster` and the console show: its nodes, their shares of the
//! partitions, and what is wrong.

use std::time::Duration;

use client::{Address, BoxedFuture, BrokerId, NodeDescription, Partition, RequestError, Topic};

use super::disks::{self, NodeDisks};
use super::drain_progress::Drains;
use super::feature_levels::ClusterFeatures;
use super::finding::Finding;
use super::links;
use super::node_statuses::NodeStatuses;
use super::node_summary::{NodeState, NodeSummary, working};
use super::problems::{self, IneffectiveSetting};
use super::replication_summary::ReplicationSummary;
use super::status_poll::ClusterStatus;
use super::unfinished_restores;
use super::{data_risks, deleted_schemas, hanging_transactions, mirrors};
use crate::formatting::plural;
use crate::moves::Moves;

/// The nodes of a cluster with their partitions and roles, and everything that is wrong with them.
#[derive(Debug)]
pub struct ClusterOverview {
    pub cluster: String,
    /// The node with the active controller; `None` without one.
    pub controller: Option<BrokerId>,
    /// The brokers and controllers, sorted by id.
    pub nodes: Vec<NodeSummary>,
    /// The topics that the user may describe.
    pub topics: Vec<Topic>,
    /// The state of the partitions; `None` without a quorum, because nobody notes their failures then.
    pub health: Option<PartitionHealthCounts>,
    /// The disks of the running brokers; empty if the user may not describe the cluster.
    pub disks: Vec<NodeDisks>,
    /// The time since the node that has told all this was in contact with an active controller; `None` if unknown.
    pub metadata_age: Option<Duration>,
    /// The settings of the nodes' starts for which the cluster has stored other values.
    pub not_in_force: Vec<IneffectiveSetting>,
    /// The state of the replicas.
    pub replication: ReplicationSummary,
    /// Everything that is wrong.
    pub problems: Vec<Finding>,
    /// A sentence for each possible problem that can't be ruled out.
    pub unknowns: Vec<String>,
    /// The names of the features that are off, although all running brokers support them.
    pub unused_features: Vec<String>,
    /// The setting with which every node finds the cluster again, even without its data; `None` for a single node, or
    /// if the brokers don't tell the addresses of the controllers.
    pub setting: Option<String>,
}

/// The numbers of partitions that are not healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionHealthCounts {
    /// The number of partitions without a leader.
    pub without_leader: usize,
    /// The number of partitions with a replica that isn't in sync, unless that is copied to replace another one.
    pub under_replicated: usize,
    /// The number of partitions with fewer replicas in sync than `min.insync.replicas` demands.
    pub too_few_in_sync: usize,
}

impl PartitionHealthCounts {
    fn of(topics: &[Topic], replication: &ReplicationSummary, moves: &Moves) -> PartitionHealthCounts {
        let count = |is_counted: &dyn Fn(&str, &Partition) -> bool| {
            topics.iter().map(|topic| topic.partitions.iter().filter(|one| is_counted(&topic.name, one)).count()).sum()
        };
        PartitionHealthCounts {
            without_leader: count(&|_, partition| partition.leader == BrokerId::NONE),
            under_replicated: count(&|topic, partition| moves.is_under_replicated(topic, partition)),
            too_few_in_sync: replication.too_few_in_sync,
        }
    }
}

impl ClusterOverview {
    /// Asks the cluster for its topics and disks. Without a quorum, asks only what one node knows by itself.
    pub fn load(survey: &ClusterStatus) -> BoxedFuture<'_, Result<ClusterOverview, RequestError>> {
        Box::pin(ClusterOverview::ask(survey))
    }

    async fn ask(survey: &ClusterStatus) -> Result<ClusterOverview, RequestError> {
        let (admin, status, outage) = (&survey.admin, survey.description.status.as_ref(), survey.outage());
        let is_waiting = outage.is_some() && status.is_some_and(|status| status.is_starting);
        let mut topics = if is_waiting { Vec::new() } else { admin.list_topics().await? };
        survey.answers.statuses().for_each(|status| data_risks::clear_waiting_leaders(status, &mut topics));
        let (nodes, drains) = nodes_and_drains(survey, &topics).await;
        let mut with_disks = running_brokers(&nodes);
        with_disks.retain(|id| !is_waiting && survey.denial().is_none() && survey.is_responsive(*id));
        let disks = disks::load(&with_disks, admin).await;
        let replication = match outage {
            Some(_) => ReplicationSummary::of_metadata(&topics),
            None => ReplicationSummary::load(&topics, admin).await?,
        };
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
        let unlisted = status.map_or(&[][..], |status| &status.unlisted_brokers);
        let mut unknowns: Vec<_> = survey.answers.statuses().filter_map(data_risks::unknown_loss).collect();
        let problems = match &outage {
            // No other remedy works before the quorum is back.
            Some(outage) => vec![outage.clone()],
            // Such a broker looks absent, and its partitions seem to have no leader.
            None if !unlisted.is_empty() => unlisted.iter().copied().map(problems::of_unlisted_broker).collect(),
            None => {
                let mut problems = reported_problems(&survey.answers, &nodes, controllers.len(), &drains);
                // Only nodes of Ottla tell a status, and only they know the requests.
                if status.is_some() {
                    let asked = nodes.iter().map(|node| &node.broker).filter(|one| with_disks.contains(&one.id));
                    problems.extend(links::findings(&asked.collect::<Vec<_>>(), admin).await);
                    problems.extend(deleted_schemas::finding(&topics, admin).await);
                    if survey.denial().is_none() {
                        mirrors::search(admin, &mut problems, &mut unknowns).await;
                    }
                }
                problems.extend(disks.iter().flat_map(NodeDisks::findings));
                problems.extend(problems::of_partitions(&nodes, &topics, replication.too_few_in_sync, &drains.moves));
                let (hanging, unknown) = hanging_transactions::search(survey, &topics).await;
                problems.extend(hanging);
                unknowns.extend(unknown);
                problems.extend(unfinished_restores::finding(&topics, admin, survey.denial().is_some()).await?);
                problems.extend(
                    not_in_force.iter().filter(|setting| setting.is_problem()).map(IneffectiveSetting::finding),
                );
                problems
            }
        };
        Ok(ClusterOverview {
            cluster: survey.description.cluster_id.clone(),
            setting: setting(&nodes, &controllers),
            controller,
            health: outage.is_none().then(|| PartitionHealthCounts::of(&topics, &replication, &drains.moves)),
            metadata_age: status.map(|status| status.metadata_age),
            not_in_force,
            replication,
            problems,
            unknowns,
            unused_features: if outage.is_none() { unused_features(survey, &nodes).await } else { Vec::new() },
            nodes,
            topics,
            disks,
        })
    }

    /// Adds the lag of all followers, the moves with their rate, and the state of the balancer. The time for that grows
    /// with the number of replicas, and is at least half a second while replicas move. Does nothing without a quorum.
    pub async fn add_replica_reports(&mut self, survey: &ClusterStatus) {
        if self.health.is_some() {
            self.replication.add_reports(&running_brokers(&self.nodes), &self.topics, &survey.admin).await;
            self.nodes.iter_mut().for_each(|node| node.behind = self.replication.behind.get(&node.broker.id).copied());
        }
    }

    /// Returns the number of partitions in all topics.
    pub fn partitions(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions.len()).sum()
    }

    /// Returns the reason why the numbers of partitions on the nodes are unknown; `None` if the user sees all topics.
    pub fn hidden_topics(&self) -> Option<String> {
        let count = self.nodes.first().map(|node| node.hidden_topics).filter(|count| *count > 0)?;
        Some(format!(
            "this user may not describe {}, so the partitions of the nodes are unknown, and problems of these topics \
             are missing",
            plural(count as u64, "topic")
        ))
    }

    /// Returns a sentence for each piece of advice that is no problem, or not known to be one.
    pub fn notes(&self) -> Vec<String> {
        let takers = || self.nodes.iter().filter(|node| node.has_partitions && !node.is_cordoned);
        let advice = self.replication.advice(takers().count(), takers().filter(|node| !node.is_down()).count());
        let overridden = self.not_in_force.iter().filter(|setting| !setting.is_problem());
        let overridden = overridden.map(|setting| setting.finding().to_string());
        let features = (!self.unused_features.is_empty()).then(|| {
            format!(
                "some features are off: run `ottla cluster features raise {}` once no node has to go back to an \
                 earlier release",
                self.unused_features.join(" ")
            )
        });
        self.unknowns
            .iter()
            .cloned()
            .chain(self.hidden_topics())
            .chain(advice)
            .chain(overridden)
            .chain(features)
            .collect()
    }
}

/// Returns the nodes with their shares of `topics`, and the drains that explain their state.
async fn nodes_and_drains(survey: &ClusterStatus, topics: &[Topic]) -> (Vec<NodeSummary>, Drains) {
    let mut nodes = NodeSummary::all(survey, topics);
    if survey.outage().is_some() || survey.denial().is_some() {
        return (nodes, Drains::default());
    }
    let (hidden_topics, drains) = tokio::join!(count_hidden(survey, topics), Drains::load(&nodes, &survey.admin));
    for node in &mut nodes {
        node.hidden_topics = hidden_topics;
        if node.out_of_sync > 0 {
            node.leave_out_replacements(topics, &drains.moves);
        }
    }
    (nodes, drains)
}

/// Returns the number of topics that are missing from `topics` because the user may not describe them.
async fn count_hidden(survey: &ClusterStatus, topics: &[Topic]) -> usize {
    let hidden =
        |node: &NodeDescription| node.status.as_ref().map_or(0, |of| of.topic_count.saturating_sub(topics.len()));
    match hidden(&survey.description) {
        0 => 0,
        // A topic may have been deleted between the status and the list.
        before => survey.admin.describe_node_briefly().await.map_or(before, |node| hidden(&node).min(before)),
    }
}

/// Returns the problems that need no request beyond those for the statuses. `voters` is the number of controllers.
fn reported_problems(answers: &NodeStatuses, nodes: &[NodeSummary], voters: usize, drains: &Drains) -> Vec<Finding> {
    // First, because a stalled disk explains why its node is out of service.
    let mut problems = problems::of_stalled_disks(answers);
    problems.extend(answers.statuses().find_map(data_risks::of_rollback));
    problems.extend(problems::of_nodes(nodes, voters, drains));
    problems.extend(answers.statuses().flat_map(problems::of_status));
    problems.extend(answers.statuses().flat_map(data_risks::findings));
    problems.extend(data_risks::of_dropped_jobs(answers.statuses()));
    problems
}

/// Returns the ids of the brokers among `nodes` that are in service and answer.
pub fn running_brokers(nodes: &[NodeSummary]) -> Vec<BrokerId> {
    let running = nodes.iter().filter(|node| node.has_partitions && node.state == NodeState::Running);
    running.map(|node| node.broker.id).collect()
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
