//! A network in memory, in which tests can lose the messages between nodes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use host::sim::PowerLossOutcome;
use metadata::Voter;
use metadata::records::VoterEndpoint;
use raft::eraftpb::MessageType;

use super::*;
use crate::{MemberId, MembershipChange, RaftMessage};

pub(super) struct SimulatedNetwork {
    pub(super) nodes: BTreeMap<i32, Quorum>,
    pub(super) disks: BTreeMap<i32, SimDisk>,
    /// The ids of the nodes that neither send nor receive messages.
    pub(super) silent: BTreeSet<i32>,
    /// If set, all messages with snapshots are lost, and their senders get no report.
    pub(super) lose_snapshots: bool,
    /// The pairs of sender and receiver between which messages are lost.
    pub(super) cut: BTreeSet<(i32, i32)>,
    /// If set, a message arrives only if it has the present address of its receiver.
    pub(super) checks_addresses: bool,
    in_transit: VecDeque<RaftMessage>,
    /// The number of starts so far. Each gets other ids.
    starts: u64,
    ports: BTreeMap<i32, u16>,
}

impl SimulatedNetwork {
    /// Creates a network whose only node is node 1, the leader.
    pub(super) fn new() -> SimulatedNetwork {
        let mut network = SimulatedNetwork {
            nodes: BTreeMap::new(),
            disks: BTreeMap::new(),
            silent: BTreeSet::new(),
            lose_snapshots: false,
            cut: BTreeSet::new(),
            checks_addresses: false,
            in_transit: VecDeque::new(),
            starts: 0,
            ports: BTreeMap::new(),
        };
        network.start(1, QuorumBootstrapMode::Bootstrap, disk());
        network
    }

    /// Creates a network with the voters 1 to 3. Node 1 is the leader.
    pub(super) fn of_three() -> SimulatedNetwork {
        let mut network = SimulatedNetwork::new();
        for node in [2, 3] {
            network.join(node);
            network.change(&MembershipChange::AddVoter(network.nodes[&node].member()));
        }
        network
    }

    /// Starts a node, at the port that it had before.
    pub(super) fn start(&mut self, node: i32, start: QuorumBootstrapMode, disk: SimDisk) {
        self.starts += 1;
        let port = *self.ports.entry(node).or_insert(9000 + self.starts as u16);
        let endpoints = vec![VoterEndpoint { listener: "CONTROLLER".into(), host: "localhost".into(), port }];
        let options = QuorumOptions { endpoints, ..options(node, start) };
        self.nodes.insert(node, open_with(&disk, &options, 10 * self.starts).unwrap());
        self.disks.insert(node, disk);
    }

    /// Starts a node on an empty disk and adds it as a learner.
    pub(super) fn join(&mut self, node: i32) {
        self.start(node, QuorumBootstrapMode::Join, disk());
        self.change(&MembershipChange::AddLearner(self.nodes[&node].member()));
    }

    /// Starts a node again with its disk, at another port.
    pub(super) fn restart(&mut self, node: i32) {
        self.ports.remove(&node);
        self.nodes.remove(&node);
        self.start(node, QuorumBootstrapMode::Join, self.disks[&node].fork_after_process_crash());
    }

    /// Starts a node again with a backup of its disk, at `port`.
    pub(super) fn restore(&mut self, node: i32, backup: SimDisk, port: u16) {
        self.ports.insert(node, port);
        self.start(node, QuorumBootstrapMode::Join, backup);
    }

    pub(super) fn change(&mut self, change: &MembershipChange) {
        let leader = self.leader();
        self.node(leader).change(change).unwrap();
        self.settle();
    }

    pub(super) fn node(&mut self, node: i32) -> &mut Quorum {
        self.nodes.get_mut(&node).unwrap()
    }

    /// Returns the identity of a running node.
    pub(super) fn id(&self, node: i32) -> MemberId {
        (&self.nodes[&node].member()).into()
    }

    pub(super) fn leader(&self) -> i32 {
        let heard = self.nodes.iter().filter(|(id, _)| !self.silent.contains(id));
        let leaders: Vec<i32> = heard.filter(|(_, quorum)| quorum.is_leader()).map(|(id, _)| *id).collect();
        assert_eq!(leaders.len(), 1, "leaders: {leaders:?}");
        leaders[0]
    }

    /// Returns the node ids of the voters that `node` knows.
    pub(super) fn voters(&self, node: i32) -> Vec<i32> {
        self.nodes[&node].voters().iter().map(|voter| voter.node.0).collect()
    }

    /// Commits a record that sets the cluster's feature named `level` to `number`, at the leader.
    pub(super) fn commit(&mut self, number: i16) {
        let leader = self.leader();
        self.node(leader).propose(level(number), NOW_MS).unwrap();
        self.settle();
        assert_eq!(level_of(&self.nodes[&leader]), number);
    }

    pub(super) fn tick(&mut self, times: usize) {
        for _ in 0..times {
            for (node, quorum) in &mut self.nodes {
                // The engine draws its timeouts at random, and equal ones split the vote as long as chance wants.
                quorum.set_election_timeout(10 + (3 * *node as usize) % 10);
                quorum.tick();
            }
            self.settle();
        }
    }

    /// Lets all nodes work and delivers their messages until there are no more.
    pub(super) fn settle(&mut self) {
        loop {
            for node in self.nodes.keys().copied().collect::<Vec<_>>() {
                let messages = self.node(node).ready().unwrap().messages;
                self.check_promises(node, &messages);
                self.in_transit.extend(messages);
            }
            if self.in_transit.is_empty() {
                return;
            }
            while let Some(message) = self.in_transit.pop_front() {
                self.deliver(&message);
            }
        }
    }

    fn deliver(&mut self, message: &RaftMessage) {
        let (from, to) = (message.from().node.0, message.to().node.0);
        if self.silent.contains(&from) || self.silent.contains(&to) || self.cut.contains(&(from, to)) {
            return;
        }
        if message.is_snapshot() && self.lose_snapshots {
            return;
        }
        if self.checks_addresses && self.nodes.get(&to).is_some_and(|node| port(&node.member()) != port(message.to())) {
            return;
        }
        let decoded = RaftMessage::decode(&message.encode()).unwrap();
        let arrived = self.nodes.get_mut(&to).is_some_and(|receiver| receiver.step(decoded).is_ok());
        if message.is_snapshot() {
            self.node(from).report_snapshot(message.to().into(), arrived);
        }
    }

    /// Asserts that a power failure at this moment would lose nothing that the messages of `node` acknowledge.
    fn check_promises(&self, node: i32, messages: &[RaftMessage]) {
        if messages.is_empty() || self.voters(node) == [node] {
            return;
        }
        let cut = self.disks[&node].power_failure(PowerLossOutcome::None);
        let recovered = open_with(&cut, &options(node, QuorumBootstrapMode::Join), 99).unwrap();
        let raft = &recovered.engine.raft;
        for message in messages.iter().map(|message| &message.inner).filter(|message| !message.reject) {
            match message.msg_type {
                MessageType::MsgAppendResponse => assert!(raft.raft_log.last_index() >= message.index, "{message:?}"),
                MessageType::MsgRequestVoteResponse => {
                    assert_eq!((raft.term, raft.vote), (message.term, message.to), "{message:?}");
                }
                MessageType::MsgRequestVote => {
                    assert_eq!((raft.term, raft.vote), (message.term, message.from), "{message:?}");
                }
                _ => {}
            }
        }
    }
}

/// Returns the port of a member's only endpoint.
pub(super) fn port(member: &Voter) -> u16 {
    member.endpoints[0].port
}
