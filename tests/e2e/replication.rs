//! Tests of partitions with several replicas. The nodes are processes of their own, which the tests kill, stop and
//! start again.

mod acks;
mod admin_load;
pub mod balancing;
mod commands;
pub mod disks;
mod documented_guarantees;
mod failover;
mod failure_detection;
mod fault_campaign;
mod faults;
mod full_disk;
mod groups;
mod kafka_tools;
pub mod ledgers;
pub mod load;
mod log_equality;
mod machines;
pub mod network;
mod quorum_recovery;
mod racks;
mod reassignment;
mod safe_stop;
pub mod sick_nodes;
pub mod slow_syncs;
mod transactions;

use std::path::Path;
use std::thread;
use std::time::Duration;

use harness::calls::topic_name;
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement, unique};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;

use crate::cli::ottla;
use crate::cluster::until;

/// The settings of all nodes. New topics have a replica on each node, and a killed node counts as down after 1.5 s.
pub const SETTINGS: [&str; 7] = [
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "broker.session.timeout.ms=1500",
    "broker.heartbeat.interval.ms=200",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "group.initial.rebalance.delay.ms=0",
];

/// A time after which the cluster has noticed that a node is gone.
const LONGER_THAN_SESSION: Duration = Duration::from_millis(2500);

/// The nodes of a cluster. Their ids count from 1, in the order in which they joined.
pub struct Nodes(Vec<Broker>);

/// A partition with its leader and its replicas, as a Metadata response describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionState {
    pub index: i32,
    /// The id of the leader; -1 without one.
    pub leader: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

impl PartitionState {
    fn is_in_sync(&self) -> bool {
        self.leader >= 0 && self.isr.len() == self.replicas.len()
    }
}

/// Returns whether the preferred replica leads each partition.
pub fn are_preferred(partitions: &[PartitionState]) -> bool {
    partitions.iter().all(|partition| partition.leader == partition.replicas[0])
}

impl Nodes {
    /// Starts `count` nodes one after the other, and waits until three of them are controllers.
    pub fn start(count: usize) -> Nodes {
        Nodes::start_with(count, &[])
    }

    /// Starts nodes like [`Nodes::start`], with more options of `ottla serve`.
    pub fn start_with(count: usize, more: &[&str]) -> Nodes {
        let options = [&options()[..], more].concat();
        let mut nodes = Nodes(vec![Broker::own(&options)]);
        while nodes.0.len() < count {
            nodes.join_with(&options);
        }
        nodes
    }

    /// Returns nodes that a test has started itself. Their ids count from 1, in this order.
    pub fn of(nodes: Vec<Broker>) -> Nodes {
        Nodes(nodes)
    }

    /// Starts `count` nodes like [`Nodes::start`]. `place` returns the place of the node with an id, and more options
    /// for it.
    pub fn start_at(count: i32, place: impl Fn(i32) -> (BrokerPlacement, Vec<String>)) -> Nodes {
        let mut nodes = Nodes(Vec::new());
        for id in 1..=count {
            let (place, more) = place(id);
            let mut all = options();
            all.extend(more.iter().map(String::as_str));
            let first = nodes.0.first().map(|first| first.bootstrap().to_owned());
            all.extend(first.iter().flat_map(|first| ["--join", first]));
            let node = Broker::own_at(place, &all);
            nodes.add(node);
        }
        nodes
    }

    /// Starts another node.
    pub fn join(&mut self) {
        self.join_with(&options());
    }

    fn join_with(&mut self, options: &[&str]) {
        let first = self.0[0].bootstrap().to_owned();
        let joined = Broker::own(&[options, &["--join", &first]].concat());
        self.add(joined);
    }

    /// Adds a broker that has joined, and waits until the node that gets the commands of the test lists it. As in
    /// Kafka, a broker can be ready before the others know that.
    pub fn add(&mut self, broker: Broker) {
        self.add_node(broker);
        let (id, request) = (self.0.len() as i32, MetadataRequest::default().with_topics(Some(Vec::new())));
        let is_listed = || self.connection().call(12, &request).brokers.iter().any(|broker| broker.node_id.0 == id);
        assert_eventually!(is_listed(), "broker {id} is not listed");
    }

    /// Adds a node with any roles that has joined. If it is the third, waits until the cluster has three controllers,
    /// so that each node may fail.
    pub fn add_node(&mut self, node: Broker) {
        self.0.push(node);
        if self.0.len() == 3 {
            until(&self.0[0], &["cluster", "quorum"], |quorum| {
                let replicas = quorum["replicas"].as_array().unwrap();
                replicas.iter().filter(|replica| replica["role"] == "voter").count() == 3
            });
        }
    }

    /// Returns the node with this id.
    pub fn node(&self, id: i32) -> &Broker {
        &self.0[id as usize - 1]
    }

    /// Puts another broker in the place of the node with this id.
    pub fn put(&mut self, id: i32, node: Broker) {
        self.0[id as usize - 1] = node;
    }

    /// Returns the node with this id, to kill, stop or start it.
    pub fn node_mut(&mut self, id: i32) -> &mut Broker {
        &mut self.0[id as usize - 1]
    }

    /// Kills all nodes, then starts them again at the same time: none is ready without a majority.
    pub fn crash(&mut self) {
        self.0.iter_mut().for_each(Broker::kill);
        self.start_together(None);
    }

    /// Starts the nodes that don't run, except `late`, at the same time.
    pub fn start_together(&mut self, late: Option<i32>) {
        thread::scope(|scope| {
            for (_, node) in (1..).zip(&mut self.0).filter(|(id, node)| Some(*id) != late && !node.is_ours()) {
                scope.spawn(|| node.start_again_there());
            }
        });
    }

    /// Returns the ids of all nodes except `id`.
    pub fn others(&self, id: i32) -> Vec<i32> {
        (1..=self.0.len() as i32).filter(|other| *other != id).collect()
    }

    /// Returns the addresses of all nodes, separated by commas.
    pub fn addresses(&self) -> String {
        self.0.iter().map(Broker::bootstrap).collect::<Vec<_>>().join(",")
    }

    /// Returns a node whose process runs.
    pub fn running(&self) -> &Broker {
        self.0.iter().find(|node| node.is_ours()).expect("one node runs")
    }

    /// Connects to a running node.
    pub fn connection(&self) -> Connection {
        Connection::open(self.running())
    }

    /// Runs `ottla` with `args` and `input` against a running node, and returns its output. The command must succeed.
    pub fn ottla(&self, args: &[&str], input: &str) -> String {
        String::from_utf8(output_of(&mut ottla(self.running(), args), input.as_bytes())).unwrap()
    }

    /// Creates a topic with a unique name and with `options` of `ottla topic create`. Waits until all its replicas are
    /// in sync.
    pub fn create(&self, prefix: &str, options: &[&str]) -> String {
        let topic = unique(prefix);
        self.ottla(&[&["topic", "create", &topic], options].concat(), "");
        self.until_in_sync(&topic);
        // A node that has older metadata refuses records of the topic. Clients send them again, but tests do not.
        for node in self.0.iter().filter(|node| node.is_ours()) {
            assert_eventually!(
                Connection::open(node).topics().contains(&topic),
                "{} does not know {topic}",
                node.bootstrap()
            );
        }
        topic
    }

    /// Returns the partitions of a topic, as a running node knows them; none if the topic doesn't exist.
    pub fn partitions(&self, topic: &str) -> Vec<PartitionState> {
        Nodes::partitions_at(self.running(), topic)
    }

    /// Returns the partitions of a topic, as `node` knows them; none if the topic doesn't exist.
    pub fn partitions_at(node: &Broker, topic: &str) -> Vec<PartitionState> {
        let named = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
        let request = MetadataRequest::default().with_topics(Some(vec![named])).with_allow_auto_topic_creation(false);
        let response = Connection::open(node).call(12, &request);
        let mut partitions: Vec<_> = response.topics[0]
            .partitions
            .iter()
            .map(|partition| PartitionState {
                index: partition.partition_index,
                leader: partition.leader_id.0,
                replicas: partition.replica_nodes.iter().map(|id| id.0).collect(),
                isr: partition.isr_nodes.iter().map(|id| id.0).collect(),
            })
            .collect();
        partitions.sort_by_key(|partition| partition.index);
        partitions
    }

    /// Waits until `is_reached` accepts the partitions of a topic, and returns them. `what` describes the expected
    /// state.
    #[track_caller]
    pub fn until(
        &self,
        topic: &str,
        what: &str,
        is_reached: impl Fn(&[PartitionState]) -> bool,
    ) -> Vec<PartitionState> {
        testkit::wait_for_ok(|| {
            let partitions = self.partitions(topic);
            if !partitions.is_empty() && is_reached(&partitions) {
                return Ok(partitions);
            }
            Err(format!("{topic}: {what}, but {partitions:?}"))
        })
    }

    /// Waits until each partition of a topic has a leader and all its replicas are in sync. All running nodes must say
    /// so: one that was cut off may still have the metadata from before.
    #[track_caller]
    pub fn until_in_sync(&self, topic: &str) {
        testkit::wait_for_ok(|| {
            let running = self.0.iter().filter(|node| node.is_ours());
            let answers: Vec<_> = running.map(|node| Nodes::partitions_at(node, topic)).collect();
            let is_in_sync = !answers[0].is_empty() && answers[0].iter().all(PartitionState::is_in_sync);
            if is_in_sync && answers.iter().all(|answer| *answer == answers[0]) {
                return Ok(());
            }
            Err(format!("{topic}: not all replicas are in sync: {answers:?}"))
        })
    }

    /// Waits until a partition has another leader than `old`, and returns the new one.
    #[track_caller]
    pub fn until_led_by_another(&self, topic: &str, partition: usize, old: i32) -> i32 {
        let is_moved = |all: &[PartitionState]| all[partition].leader >= 0 && all[partition].leader != old;
        self.until(topic, &format!("node {old} no longer leads partition {partition}"), is_moved)[partition].leader
    }

    /// Asserts that all replicas that are in sync have the same bytes in their logs. Nobody may write to the topic
    /// meanwhile.
    #[track_caller]
    pub fn assert_equal_logs(&self, topic: &str) {
        let mut is_empty = true;
        for partition in self.partitions(topic) {
            let log = |id: &i32| log_bytes(&self.node(*id).partition_dir(topic, partition.index));
            let logs: Vec<Vec<u8>> = partition.isr.iter().map(log).collect();
            is_empty &= logs[0].is_empty();
            for (id, other) in partition.isr.iter().zip(&logs) {
                let differs = logs[0].iter().zip(other).position(|(a, b)| a != b);
                assert!(
                    differs.is_none() && logs[0].len() == other.len(),
                    "{topic}-{}: node {} has {} bytes and node {id} has {}; the first difference is at {differs:?}",
                    partition.index,
                    partition.isr[0],
                    logs[0].len(),
                    other.len()
                );
            }
        }
        assert!(!is_empty, "{topic}: all logs are empty");
    }
}

/// Returns the options for [`SETTINGS`]. Replicas stay where a test has put them, however long it runs.
fn options() -> Vec<&'static str> {
    SETTINGS.iter().chain(&["ottla.balance=off"]).flat_map(|setting| ["--set", setting]).collect()
}

/// Returns the content of all segments in the directory of a partition, in the order of their offsets. Nodes may divide
/// a log into segments at different offsets.
pub fn log_bytes(partition: &Path) -> Vec<u8> {
    let entries = std::fs::read_dir(partition).unwrap_or_else(|error| panic!("{}: {error}", partition.display()));
    let paths = entries.map(|entry| entry.unwrap().path());
    let mut segments: Vec<_> =
        paths.filter(|path| path.extension().is_some_and(|extension| extension == "log")).collect();
    segments.sort();
    segments.iter().flat_map(|segment| std::fs::read(segment).unwrap()).collect()
}
