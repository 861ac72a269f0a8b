//! The answers of the nodes to the question for their status, and the decision what they say about the quorum.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use client::{Address, BrokerId, NodeDescription, NodeStatus};

/// The time after which the remaining nodes have noticed that others failed just before the command began. They need
/// 2 s for that.
const NOTICED_AFTER: Duration = Duration::from_millis(2400);
/// The time for which the command waits for a node while the quorum works.
const SILENT_AFTER: Duration = Duration::from_secs(3);
/// The time for which the command waits for a node that is fenced, and so most likely down.
const FENCED_SILENT_AFTER: Duration = Duration::from_millis(500);
/// The age of the metadata up to which a majority of running voters is taken to be in an election.
const ELECTION_MAX: Duration = Duration::from_secs(6);

/// The latest result of asking one node for its status.
#[derive(Debug, Clone)]
pub enum NodeStatusPollResult {
    /// The node has neither answered nor refused the connection yet.
    Pending,
    /// Nobody answers at the node's address, or a node of another cluster does.
    Silent,
    /// The node runs but tells nothing, for example at a listener that only controllers use.
    Running,
    /// The node has described its cluster.
    Described(Box<NodeDescription>),
}

/// A node that the command asks.
#[derive(Debug, Clone)]
pub struct PolledNode {
    /// The address at which the node is asked.
    pub address: Address,
    /// `false` for a fenced broker, for whose answer the command waits only briefly.
    pub is_expected: bool,
    /// The latest answer of the node.
    pub answer: NodeStatusPollResult,
}

/// The answers of all nodes, by node id.
#[derive(Debug, Default)]
pub struct NodeStatuses(pub BTreeMap<BrokerId, PolledNode>);

/// The state of the quorum, as far as the answers of the nodes tell it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumHealthVerdict {
    /// More answers are needed, or newer ones.
    Open,
    /// The node is in contact with an active controller, or may be and doesn't tell.
    AskNode(BrokerId),
    /// No node is in contact with an active controller.
    NoQuorum,
}

impl PolledNode {
    /// Returns the node's description of its cluster; `None` if it has given none.
    pub fn description(&self) -> Option<&NodeDescription> {
        match &self.answer {
            NodeStatusPollResult::Described(description) => Some(description),
            NodeStatusPollResult::Pending | NodeStatusPollResult::Silent | NodeStatusPollResult::Running => None,
        }
    }

    /// Returns the status of the node; `None` if it has told none.
    pub fn status(&self) -> Option<&NodeStatus> {
        self.description()?.status.as_ref()
    }
}

impl NodeStatuses {
    /// Returns the status of one node; `None` if it has told none.
    pub fn status(&self, id: BrokerId) -> Option<&NodeStatus> {
        self.0.get(&id)?.status()
    }

    /// Returns the statuses that nodes have told, in the order of their ids.
    pub fn statuses(&self) -> impl Iterator<Item = &NodeStatus> {
        self.0.values().filter_map(PolledNode::status)
    }

    /// Returns the status of the node with the newest metadata. A node that is starting comes last.
    pub fn newest(&self) -> Option<&NodeStatus> {
        self.statuses().min_by_key(|status| (status.is_starting, status.metadata_age))
    }

    /// Returns whether the node was asked and has not answered.
    pub fn is_silent(&self, id: BrokerId) -> bool {
        self.0
            .get(&id)
            .is_some_and(|asked| matches!(asked.answer, NodeStatusPollResult::Pending | NodeStatusPollResult::Silent))
    }

    /// Returns the voters of the quorum with their addresses; none if no node tells them.
    pub fn voters(&self) -> &[(BrokerId, Address)] {
        self.newest().map_or(&[], |status| &status.voters)
    }

    /// Returns whether so many voters are silent that the others are no majority.
    pub fn lack_majority(&self) -> bool {
        let voters = self.voters();
        !voters.is_empty() && voters.iter().filter(|(id, _)| self.is_silent(*id)).count() * 2 >= voters.len()
    }

    /// Decides on the state of the quorum, `elapsed` after the command began to ask.
    pub fn verdict(&self, elapsed: Duration) -> QuorumHealthVerdict {
        let is_awaited = |asked: &&PolledNode| asked.is_expected || elapsed < FENCED_SILENT_AFTER;
        // A fenced node is most likely down, and must not delay the command.
        let is_complete =
            self.0.values().filter(is_awaited).all(|asked| !matches!(asked.answer, NodeStatusPollResult::Pending));
        let (lack_majority, has_noticed) = (self.lack_majority(), elapsed >= NOTICED_AFTER);
        let unreported =
            self.0.iter().find(|(_, asked)| asked.description().is_some_and(|reported| reported.status.is_none()));
        let source = self.in_contact().or(unreported.map(|(id, _)| *id).filter(|_| !lack_majority));
        match source {
            // The silent voters may have failed a moment ago. Or only this command can't reach them.
            Some(_) if lack_majority && !has_noticed => QuorumHealthVerdict::Open,
            Some(id) if is_complete || elapsed >= SILENT_AFTER => QuorumHealthVerdict::AskNode(id),
            Some(_) => QuorumHealthVerdict::Open,
            None if lack_majority && is_complete => QuorumHealthVerdict::NoQuorum,
            None if !has_noticed || (!lack_majority && self.may_be_electing()) => QuorumHealthVerdict::Open,
            None => QuorumHealthVerdict::NoQuorum,
        }
    }

    /// Returns whether to wait for a node that is about to apply the metadata log up to `offset`, `elapsed` after the
    /// command began to ask. Until then it may call a node down that has just reported that it is ready.
    pub fn awaits_metadata(&self, offset: Option<i64>, elapsed: Duration) -> bool {
        let in_contact = self.statuses().filter(|status| status.active_controller.is_some() && !status.is_starting);
        elapsed < SILENT_AFTER && in_contact.filter_map(|status| status.metadata_offset).any(|own| Some(own) < offset)
    }

    /// Returns a node that is in contact with an active controller, if possible the one that has it. A controller knows
    /// before its followers that it has lost its majority.
    fn in_contact(&self) -> Option<BrokerId> {
        let is_confirmed = |active| self.status(active).is_none_or(|own| own.active_controller == Some(active));
        let in_contact = self.statuses().filter(|status| status.active_controller.is_some_and(is_confirmed));
        // A former controller that hangs or is cut off may not know of its successor.
        let rank = |status: &&NodeStatus| {
            (status.is_starting, Reverse(status.quorum_epoch), status.active_controller != Some(status.node))
        };
        in_contact.min_by_key(rank).map(|status| status.node)
    }

    fn may_be_electing(&self) -> bool {
        let is_recent = |status: &NodeStatus| status.metadata_age < ELECTION_MAX;
        !self.voters().is_empty() && self.statuses().any(is_recent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the answers of three voters. Each node is `pending`, `silent`, `old` (it tells no status), or its active
    /// controller and the age of its metadata in seconds, such as `1/0` and `-/9`. The epoch of the quorum is the id of
    /// the active controller, and the metadata log grows by one each second up to offset 100.
    fn answers(nodes: [&str; 3]) -> NodeStatuses {
        let address: Address = "host:9092".parse().unwrap();
        let described = |status| {
            NodeStatusPollResult::Described(Box::new(NodeDescription {
                cluster_id: String::new(),
                brokers: Vec::new(),
                status,
            }))
        };
        let answer = |id, text: &str| match text.split_once('/') {
            None if text == "pending" => NodeStatusPollResult::Pending,
            None if text == "silent" => NodeStatusPollResult::Silent,
            None => described(None),
            Some((active, age)) => {
                let mut status = NodeStatus::default();
                (status.node, status.active_controller) = (id, active.parse().ok().map(BrokerId));
                status.quorum_epoch = active.parse().unwrap_or(0);
                status.metadata_age = Duration::from_secs(age.parse().unwrap());
                status.metadata_offset = Some(100 - age.parse::<i64>().unwrap());
                status.voters = (1..=3).map(|id| (BrokerId(id), address.clone())).collect();
                described(Some(status))
            }
        };
        let asked =
            |(id, text)| (id, PolledNode { address: address.clone(), is_expected: true, answer: answer(id, text) });
        NodeStatuses((1..).map(BrokerId).zip(nodes).map(asked).collect())
    }

    #[test]
    fn only_a_node_that_gets_new_metadata_is_awaited_and_not_for_long() {
        for (nodes, millis, expected) in [
            (["2/0", "2/0", "2/0"], 0, false),
            (["2/1", "2/0", "2/0"], 2900, true),
            (["2/1", "2/0", "2/0"], 3000, false),
            (["-/60", "2/0", "old"], 0, false),
        ] {
            assert_eq!(answers(nodes).awaits_metadata(Some(100), Duration::from_millis(millis)), expected, "{nodes:?}");
        }
    }

    #[test]
    fn a_lost_quorum_is_known_within_three_seconds_and_a_working_one_is_never_denied() {
        use QuorumHealthVerdict::{NoQuorum, Open};
        let ask = |id| QuorumHealthVerdict::AskNode(BrokerId(id));
        for (nodes, millis, expected) in [
            (["2/0", "2/0", "2/0"], 0, ask(2)),
            (["2/0", "2/0", "silent"], 0, ask(2)),
            // A node is frozen or slow.
            (["2/0", "2/0", "pending"], 2900, Open),
            (["2/0", "2/0", "pending"], 3000, ask(2)),
            // The node that the command has reached first is cut off from the others.
            (["-/60", "3/0", "3/0"], 0, ask(3)),
            // The former controller hangs.
            (["1/0", "2/0", "2/0"], 0, ask(2)),
            // Two nodes are dead, or frozen.
            (["-/60", "silent", "silent"], 0, NoQuorum),
            (["-/60", "pending", "pending"], 0, Open),
            (["-/2", "pending", "pending"], 2400, NoQuorum),
            // They have died a moment ago, or only the command can't reach them.
            (["1/1", "silent", "silent"], 1000, Open),
            (["1/0", "silent", "silent"], 2400, ask(1)),
            // The controller has noticed the loss of its majority before its follower.
            (["-/7", "1/7", "silent"], 2400, NoQuorum),
            // An election is under way, or all nodes run but can't reach each other.
            (["silent", "-/3", "-/3"], 3000, Open),
            (["-/6", "-/6", "-/6"], 2400, NoQuorum),
            (["old", "old", "silent"], 0, ask(1)),
            (["-/60", "old", "old"], 0, ask(2)),
        ] {
            let verdict = answers(nodes).verdict(Duration::from_millis(millis));
            assert_eq!(verdict, expected, "{nodes:?} after {millis} ms");
        }
    }
}
