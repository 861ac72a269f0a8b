//! One node in the overview of a cluster.

use client::{Broker, BrokerId, Quorum, RegisteredBroker, Topic};

use super::status_poll::{ClusterStatus, QuorumState};
use crate::follower_lag::FollowerLag;
use crate::moves::Moves;

/// The milliseconds after which a controller that doesn't answer counts as down, by the times of the quorum.
const UNHEARD_MS: i64 = 5_000;

/// A node with its share of the partitions, its role and its state.
#[derive(Debug)]
pub struct NodeSummary {
    /// The id, address and rack of the node.
    pub broker: Broker,
    /// `false` for a node that only decides (`process.roles=controller`). It may have replicas from its time as a
    /// broker.
    pub has_partitions: bool,
    /// The state of the node, by the metadata and by its own answer.
    pub state: NodeState,
    /// `true` if the node gets no new partitions.
    pub is_cordoned: bool,
    /// The number of partitions that the node leads.
    pub leads: usize,
    /// The number of partitions of which the node has a replica.
    pub replicas: usize,
    /// The number of the node's replicas that are not in sync.
    pub out_of_sync: usize,
    /// The number of topics that the user may not describe, and that the three numbers above leave out.
    pub hidden_topics: usize,
    /// The number of the node's replicas whose logs the node can't open.
    pub offline: usize,
    /// The records that the node's replicas lack; `None` if the leaders don't tell it.
    pub behind: Option<FollowerLag>,
    /// The part of the node in the metadata quorum; `None` if the brokers don't tell it.
    pub role: Option<&'static str>,
    /// The number of metadata records that the node lacks; `None` if unknown.
    pub lag: Option<i64>,
}

/// The state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    /// The node is in service, and answers.
    Running,
    /// The metadata has the node in service, but it doesn't answer this command.
    Silent,
    /// The node answers, but is fenced: it is starting, or its heartbeats don't reach the controller.
    Fenced,
    /// The node is out of service, and doesn't answer.
    Down,
}

impl NodeState {
    /// Returns the word for the state in tables and in JSON.
    pub fn word(self) -> &'static str {
        match self {
            NodeState::Running => "running",
            NodeState::Silent => "no answer",
            NodeState::Fenced => "fenced",
            NodeState::Down => "down",
        }
    }
}

impl NodeSummary {
    /// Returns all brokers and controllers of the cluster, sorted by id. `behind` and `hidden_topics` are not set.
    pub fn all(survey: &ClusterStatus, topics: &[Topic]) -> Vec<NodeSummary> {
        let former = survey.description.status.as_ref().map_or(&[][..], |status| &status.former_brokers);
        let (registered, controllers) = (&survey.description.brokers, controllers(survey));
        let node = |one: &RegisteredBroker| match former.contains(&one.broker.id) {
            true => {
                let controller = controllers.iter().find(|controller| controller.id == one.broker.id);
                NodeSummary::of_controller(controller.unwrap_or(&one.broker).clone(), survey, topics)
            }
            false => NodeSummary::of_broker(one.broker.clone(), one.is_fenced, survey, topics),
        };
        let mut nodes: Vec<NodeSummary> = registered.iter().map(node).collect();
        let is_broker = |id| registered.iter().any(|one| one.broker.id == id);
        let others = controllers.iter().filter(|controller| !is_broker(controller.id));
        nodes.extend(others.map(|controller| {
            let node = NodeSummary::of_controller(controller.clone(), survey, topics);
            // A node knows no brokers until its logs are open, not even itself.
            let is_starting = survey.description.status.as_ref().is_some_and(|status| status.is_starting);
            if is_starting && node.replicas > 0 {
                NodeSummary::of_broker(node.broker, true, survey, topics)
            } else {
                node
            }
        }));
        nodes.sort_unstable_by_key(|node| node.broker.id);
        nodes
    }

    /// Returns whether the controllers have taken the node out of service.
    pub fn is_down(&self) -> bool {
        matches!(self.state, NodeState::Fenced | NodeState::Down)
    }

    /// Returns whether the node is known to have no replica.
    pub fn is_empty(&self) -> bool {
        self.replicas == 0 && self.hidden_topics == 0
    }

    /// Returns `count`, one of the node's numbers of partitions; `None` if it leaves topics out.
    pub fn whole(&self, count: usize) -> Option<usize> {
        (self.hidden_topics == 0).then_some(count)
    }

    /// Counts the replicas that are out of sync again, without those that are copied to replace others.
    pub(super) fn leave_out_replacements(&mut self, topics: &[Topic], moves: &Moves) {
        let (id, partitions) =
            (self.broker.id, topics.iter().flat_map(|of| of.partitions.iter().map(move |one| (of, one))));
        let lacking = partitions.filter(|(_, one)| one.replicas.contains(&id) && !one.isr.contains(&id));
        self.out_of_sync = lacking.filter(|(topic, one)| !moves.is_replacement(&topic.name, one, id)).count();
    }

    fn of_broker(broker: Broker, is_fenced: bool, survey: &ClusterStatus, topics: &[Topic]) -> NodeSummary {
        let (id, answers) = (broker.id, &survey.answers);
        let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
        let state = match (is_fenced, answers.is_silent(id)) {
            (false, false) => NodeState::Running,
            (false, true) => NodeState::Silent,
            (true, false) => NodeState::Fenced,
            (true, true) => NodeState::Down,
        };
        let quorum = working(survey);
        let replica = quorum.and_then(|quorum| quorum.voters.iter().chain(&quorum.observers).find(|one| one.id == id));
        let end = replica.and_then(|replica| replica.log_end_offset);
        NodeSummary {
            broker,
            has_partitions: true,
            state,
            is_cordoned: survey.description.status.as_ref().is_some_and(|status| status.cordoned.contains(&id)),
            leads: partitions().filter(|partition| partition.leader == id).count(),
            replicas: partitions().filter(|partition| partition.replicas.contains(&id)).count(),
            out_of_sync: partitions().filter(|one| one.replicas.contains(&id) && !one.isr.contains(&id)).count(),
            hidden_topics: 0,
            offline: answers.status(id).map_or(0, |status| status.offline_replicas),
            behind: None,
            role: role(id, survey),
            lag: quorum.zip(end).map(|(quorum, end)| (quorum.high_watermark - end).max(0)),
        }
    }

    /// Returns a node that only decides. Its listener may be closed to this command, so the word of the active
    /// controller counts if that has given one.
    fn of_controller(node: Broker, survey: &ClusterStatus, topics: &[Topic]) -> NodeSummary {
        let (id, answers) = (node.id, &survey.answers);
        let active = working(survey).and_then(|quorum| quorum.leader);
        let state = match active.and_then(|active| answers.status(active)) {
            Some(status) if status.silent_voters.contains(&id) || status.silent_observers.contains(&id) => {
                NodeState::Down
            }
            None if active != Some(id) && answers.is_silent(id) => match working(survey) {
                Some(quorum) if is_unheard(id, quorum) => NodeState::Down,
                _ => NodeState::Silent,
            },
            _ => NodeState::Running,
        };
        let summary = NodeSummary::of_broker(node, false, survey, topics);
        let role = summary.role.map(|role| if role == "broker" { "observer" } else { role });
        NodeSummary { has_partitions: false, state, is_cordoned: false, role, ..summary }
    }
}

/// Returns whether the active controller has not heard for a while that the node `id` has all metadata.
fn is_unheard(id: BrokerId, quorum: &Quorum) -> bool {
    let caught_up = |id| quorum.voters.iter().chain(&quorum.observers).find(|one| one.id == id)?.last_caught_up_ms;
    quorum.leader.and_then(caught_up).is_some_and(|now| caught_up(id).is_none_or(|then| now - then > UNHEARD_MS))
}

/// Returns the quorum as its active controller has described it; `None` if that hasn't happened.
pub fn working(survey: &ClusterStatus) -> Option<&Quorum> {
    match &survey.quorum {
        QuorumState::Working(quorum) => Some(quorum),
        QuorumState::Unreported(_) | QuorumState::Lost => None,
    }
}

/// Returns the voters whose addresses are known, and the nodes without a vote that are only controllers.
fn controllers(survey: &ClusterStatus) -> Vec<Broker> {
    let broker = |(id, address)| Broker { id, address, rack: None };
    let mut all: Vec<Broker> = match working(survey) {
        Some(quorum) => {
            quorum.voters.iter().filter_map(|one| Some((one.id, one.address.clone()?))).map(broker).collect()
        }
        None => survey.answers.voters().iter().cloned().map(broker).collect(),
    };
    let observing = survey.description.status.iter().flat_map(|status| status.observing_controllers.iter().cloned());
    // The status may be from just before the node got its vote.
    let observing: Vec<Broker> =
        observing.filter(|(id, _)| all.iter().all(|voter| voter.id != *id)).map(broker).collect();
    all.extend(observing);
    all
}

fn role(id: BrokerId, survey: &ClusterStatus) -> Option<&'static str> {
    let votes = match working(survey) {
        Some(quorum) if quorum.leader == Some(id) => return Some("active controller"),
        Some(quorum) => quorum.voters.iter().any(|voter| voter.id == id),
        None if survey.answers.voters().is_empty() => return None,
        None => survey.answers.voters().iter().any(|(voter, _)| *voter == id),
    };
    Some(if votes { "controller" } else { "broker" })
}

#[cfg(test)]
impl NodeSummary {
    /// Returns a controller and broker for tests, which has `replicas` and lacks no metadata.
    pub fn example(id: i32, state: NodeState, replicas: usize) -> NodeSummary {
        NodeSummary {
            broker: Broker { id: BrokerId(id), address: format!("host-{id}:9092").parse().unwrap(), rack: None },
            has_partitions: true,
            state,
            is_cordoned: false,
            leads: 0,
            replicas,
            out_of_sync: 0,
            hidden_topics: 0,
            offline: 0,
            behind: None,
            role: Some("controller"),
            lag: Some(0),
        }
    }
}
