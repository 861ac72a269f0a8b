//! A cluster that does only what a test tells it, step by step.
//!
//! Three nodes vote, and three others have the replicas of one partition, with `min.insync.replicas=2`. All invariants
//! of the random simulations are checked after each message. Each step returns when it is done. A write is sent
//! once, so wait for the new leader after a change.

use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{MarkerAttempt, MarkerStep, PartitionKey};
use controller::Request as ControllerRequest;
use host::sim::PowerLossOutcome;
use metadata::decide::{ElectLeaders, ElectionType, ReassignReplicas, Reassignment, ReplicaAssignment};
use metadata::{Image, MetadataOp, Partition};
use record::{BrokerId, PartitionIndex, ProducerEpoch, ProducerId, TransactionResult};

use crate::client::creation;
use crate::invariants::committed_records::describe;
use crate::invariants::compacted_records::ConsumedRecords;
use crate::invariants::violation::Violation;
use crate::network::packet::{
    CLIENT, MachineId, NewRecord, Packet, PacketKind, RecordContent, Request, Response, TransactionalWrite,
};
use crate::node::machine::{NodeSettings, empty_disk};
use crate::removed_files::remove_files;
use crate::topic_settings::MAX_LAG;
use crate::world::World;

const TOPIC: &str = "c.script";
const INDEX: PartitionIndex = PartitionIndex(0);
const PRODUCER: ProducerId = ProducerId(1);
/// A time in which a message and its response arrive, and the fetches that wait at a leader end.
const MOMENT: Duration = Duration::from_millis(600);

/// The result of a step, which fails if the cluster breaks a promise or doesn't get there.
pub type Step = Result<(), Violation>;

/// A node with a replica of the partition. `A` is its first leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Node {
    /// The first replica in the assignment.
    A = 4,
    /// The second replica.
    B,
    /// The third replica.
    C,
}

/// The messages that a test may lose or hold back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Messages {
    /// The fetches of a follower.
    FetchesOf(Node),
    /// The responses of a leader to its followers.
    FetchResponsesOf(Node),
    /// The AlterPartition requests of a leader.
    IsrChangesOf(Node),
    /// The registrations of a node's processes.
    RegistrationsOf(Node),
}

/// A cluster that follows a script.
pub struct Script {
    world: World,
    /// The sequence number of the next transactional record.
    sequence: i32,
}

impl Script {
    /// Starts a cluster whose replicas are all in sync, and lets it follow `script`.
    pub fn run(script: impl FnOnce(&mut Script) -> Step) -> Step {
        let mut cluster = Script { world: World::new(1), sequence: 0 };
        let result = cluster.form().and_then(|()| script(&mut cluster));
        result.map_err(|violation| cluster.world.explain(&violation))
    }

    fn form(&mut self) -> Step {
        self.world.is_scripted = true;
        let voters: Vec<_> = (1..=3).map(|node| (BrokerId(node), node)).collect();
        for node in 1..=Node::C.machine() {
            let settings = NodeSettings { voters: voters.clone(), id: Some(BrokerId(node)), ..NodeSettings::default() };
            self.world.add(empty_disk(), settings);
        }
        self.world.until(|world| world.healthy())?;

        let mut request = creation(&self.world.rng, TOPIC, -1, -1);
        let replicas = [Node::A, Node::B, Node::C].map(Node::broker).into();
        request.topics[0].assignments = vec![ReplicaAssignment { index: INDEX, replicas }];
        self.world.request_until_done(|world, _| {
            let is_missing = world.history.newest()?.topic(TOPIC).is_none();
            is_missing.then(|| ControllerRequest::Change(MetadataOp::CreateTopics(request.clone())))
        })?;
        self.world.until(|world| world.settled())
    }

    /// Writes one record for each letter of `keys`, and waits until all replicas in sync have it.
    pub fn commit(&mut self, keys: &str) -> Step {
        for key in keys.bytes() {
            self.produce(key, None)?;
        }
        Ok(())
    }

    /// Lets the leader append a record, and doesn't wait for its followers.
    pub fn append(&mut self, key: char) -> Step {
        let content = RecordContent::Keyed { key: key as u8, value: Some(0), transaction: None };
        self.send_record(NewRecord { partition: self.key(), content, waits_for_all: false })
    }

    /// Writes a record in the open transaction of the one producer, or begins its next one in the same epoch.
    pub fn write_in_transaction(&mut self, key: char) -> Step {
        let write = TransactionalWrite { producer: PRODUCER, sequence: self.sequence };
        self.sequence += 1;
        self.produce(key as u8, Some(write))
    }

    /// Lets the coordinator end the open transaction.
    pub fn end_transaction(&mut self, result: TransactionResult) -> Step {
        let (mut attempt, marker) = self.prepare_marker(result)?;
        match attempt.responded(&self.call_leader(marker)?) {
            MarkerStep::Done => Ok(()),
            MarkerStep::Send(_) | MarkerStep::Failed => Err(Violation("the leader refuses the marker".to_owned())),
        }
    }

    /// Lets the coordinator send a marker for the open transaction, which the network holds back.
    pub fn hold_marker(&mut self, result: TransactionResult) -> Step {
        let (_, marker) = self.prepare_marker(result)?;
        let leader = self.leader()?;
        self.world.filters.held.push((CLIENT, leader, Packet::Request(0, Request::Marker(marker))));
        Ok(())
    }

    /// Loses these messages from now on. Returns when no fetch waits at a leader any more.
    pub fn lose(&mut self, messages: &[Messages]) -> Step {
        self.world.filters.lost.extend(messages.iter().map(|messages| messages.filter()));
        self.world.wait(MOMENT)
    }

    /// Holds these messages back from now on.
    pub fn hold(&mut self, messages: &[Messages]) {
        self.world.filters.holding.extend(messages.iter().map(|messages| messages.filter()));
    }

    /// Lets these messages pass from now on. Those that are held back stay so.
    pub fn pass(&mut self, messages: &[Messages]) {
        for filter in messages.iter().map(|messages| messages.filter()) {
            self.world.filters.lost.remove(&filter);
            self.world.filters.holding.remove(&filter);
        }
    }

    /// Waits until the network holds a message back.
    pub fn await_held(&mut self) -> Step {
        self.world.until(|world| require(!world.filters.held.is_empty(), || "no message is held back".to_owned()))
    }

    /// Delivers the messages that are held back.
    pub fn deliver_held(&mut self) -> Step {
        self.world.deliver_held();
        self.world.wait(MOMENT)
    }

    /// Waits until each follower that doesn't fetch counts as late at its leader.
    pub fn let_followers_lag(&mut self) -> Step {
        self.world.wait(2 * MAX_LAG)
    }

    /// Cuts all links of `node`, and waits until the controller has fenced it.
    pub fn isolate(&mut self, node: Node) -> Step {
        for other in self.world.nodes() {
            self.world.network.cut.extend([(node.machine(), other), (other, node.machine())]);
        }
        self.world.until_fenced(node.broker())
    }

    /// Mends all links, and waits until `node` serves.
    pub fn reconnect(&mut self, node: Node) -> Step {
        self.world.network.cut.clear();
        self.await_service(node)
    }

    /// Kills the process of `node`. The page cache survives.
    pub fn kill(&mut self, node: Node) {
        self.world.switch_off(node.machine());
    }

    /// Shuts `node` down gracefully.
    pub fn stop(&mut self, node: Node) -> Step {
        self.world.stop_in_order(node.machine())
    }

    /// Cuts the power of `node`, which loses all records that it has not flushed.
    pub fn cut_power(&mut self, node: Node) {
        self.world.machine(node.machine()).is_off = true;
        self.world.cut_power(node.machine(), PowerLossOutcome::None);
    }

    /// Starts a process on `node`, without waiting for it.
    pub fn start(&mut self, node: Node) {
        self.world.resume(node.machine());
    }

    /// Waits until the process of `node` is registered, and no longer fenced.
    pub fn await_service(&mut self, node: Node) -> Step {
        self.world.until(|world| world.serves(node.machine()))
    }

    /// Removes the files of the replica on the stopped `node` whose names `is_removed` accepts.
    pub fn remove_files(&mut self, node: Node, is_removed: impl Fn(&str) -> bool) -> Step {
        self.world.remove_files(node.machine(), self.key(), |disk, log| remove_files(disk, log, is_removed))
    }

    /// Makes `node`, which must be in sync, the preferred leader, and elects it.
    pub fn elect(&mut self, node: Node) -> Step {
        self.world.request_until_done(|world, _| {
            let partition = partition(world);
            if partition.leader == Some(node.broker()) {
                return None;
            }
            Some(ControllerRequest::Change(if partition.replicas[0] == node.broker() {
                preferred_election()
            } else {
                move_to_front(partition, node.broker())
            }))
        })?;
        self.await_leader(node)
    }

    /// Waits until `node` is elected, and knows that.
    pub fn await_leader(&mut self, node: Node) -> Step {
        let key = self.key();
        self.world.until(|world| {
            let replica = world.replica(newest(world), node.broker(), key);
            let leads = replica.is_some_and(|replica| {
                replica.is_led_here() && replica.leader_epoch() == partition(world).leader_epoch
            });
            require(leads, || format!("{node:?} doesn't lead: {}", describe(partition(world))))
        })
    }

    /// Waits until exactly these `nodes` are in sync.
    pub fn await_isr(&mut self, nodes: &[Node]) -> Step {
        self.world.until(|world| {
            let isr = &partition(world).isr;
            let is_reached = isr.len() == nodes.len() && nodes.iter().all(|node| isr.contains(&node.broker()));
            require(is_reached, || format!("the ISR is not {nodes:?}: {}", describe(partition(world))))
        })
    }

    /// Ends all faults, and checks that each replica then gives a consumer of committed records a value for exactly
    /// these `keys`. Name them in alphabetical order, each once.
    pub fn heal_and_expect(&mut self, keys: &str) -> Step {
        self.world.filters = Default::default();
        self.world.network.cut.clear();
        for node in [Node::A, Node::B, Node::C] {
            self.start(node);
        }
        self.world.heal()?;

        for node in [Node::A, Node::B, Node::C] {
            let replica =
                self.world.replica(newest(&self.world), node.broker(), self.key()).expect("all logs are open");
            let found: String = ConsumedRecords::of(replica).map_err(Violation)?.keys().map(char::from).collect();
            require(found == keys, || format!("a consumer of {node:?} gets {found:?}, not {keys:?}"))
                .map_err(Violation)?;
        }
        Ok(())
    }

    fn produce(&mut self, key: u8, transaction: Option<TransactionalWrite>) -> Step {
        let content = RecordContent::Keyed { key, value: Some(0), transaction };
        self.send_record(NewRecord { partition: self.key(), content, waits_for_all: true })
    }

    fn send_record(&mut self, record: NewRecord) -> Step {
        match self.call(Request::Produce(vec![record]))? {
            Response::Produce(Some(_)) => Ok(()),
            _ => Err(Violation(format!("the leader refuses {record:?}"))),
        }
    }

    /// Takes the steps of a coordinator up to its request with the marker, whose frame is returned.
    fn prepare_marker(&mut self, result: TransactionResult) -> Result<(MarkerAttempt, Vec<u8>), Violation> {
        let attempt = MarkerAttempt::new(newest(&self.world), self.key(), PRODUCER, ProducerEpoch(0), result);
        let mut attempt = attempt.ok_or_else(no_leader)?;
        let log_end = self.call_leader(attempt.first_request())?;
        match attempt.responded(&log_end) {
            MarkerStep::Send(marker) => Ok((attempt, marker)),
            MarkerStep::Done | MarkerStep::Failed => unreachable!("a leader of Ottla is asked for its log end first"),
        }
    }

    fn call_leader(&mut self, frame: Vec<u8>) -> Result<Vec<u8>, Violation> {
        match self.call(Request::Marker(frame))? {
            Response::Marker(frame) => Ok(frame),
            other => Err(Violation::unexpected(other)),
        }
    }

    /// Sends `request` to the leader, and returns its response.
    fn call(&mut self, request: Request) -> Result<Response, Violation> {
        let leader = self.leader()?;
        let packet = self.world.client.scripted_request(request);
        self.world.send(CLIENT, vec![(leader, packet)]);

        let deadline = self.world.now + 2 * MAX_LAG;
        while self.world.now < deadline {
            self.world.wait(Duration::from_millis(10))?;
            if let Some(response) = self.world.client.scripted_response.take() {
                return Ok(response);
            }
        }
        Err(Violation("the leader doesn't respond".to_owned()))
    }

    fn leader(&self) -> Result<MachineId, Violation> {
        Ok(partition(&self.world).leader.ok_or_else(no_leader)?.0)
    }

    fn key(&self) -> PartitionKey {
        (newest(&self.world).topic(TOPIC).expect("the topic exists").id, INDEX)
    }
}

impl Node {
    fn machine(self) -> MachineId {
        self as MachineId
    }

    fn broker(self) -> BrokerId {
        BrokerId(self.machine())
    }
}

impl Messages {
    fn filter(self) -> (MachineId, PacketKind) {
        match self {
            Messages::FetchesOf(node) => (node.machine(), PacketKind::ReplicaFetch),
            Messages::FetchResponsesOf(node) => (node.machine(), PacketKind::ReplicaFetchResponse),
            Messages::IsrChangesOf(node) => (node.machine(), PacketKind::IsrChange),
            Messages::RegistrationsOf(node) => (node.machine(), PacketKind::Registration),
        }
    }
}

fn newest(world: &World) -> &Arc<Image> {
    world.history.newest().expect("the cluster has metadata")
}

fn partition(world: &World) -> &Partition {
    newest(world).topic(TOPIC).and_then(|topic| topic.partition(INDEX)).expect("the topic exists")
}

fn preferred_election() -> MetadataOp {
    MetadataOp::ElectLeaders(ElectLeaders {
        election_type: ElectionType::Preferred,
        partitions: None,
        logs: Default::default(),
    })
}

/// Returns the request that makes `broker` the first replica of `partition`.
fn move_to_front(partition: &Partition, broker: BrokerId) -> MetadataOp {
    let mut replicas = partition.replicas.to_vec();
    replicas.sort_by_key(|id| *id != broker);
    let partitions = vec![Reassignment { topic: TOPIC.into(), index: INDEX, replicas: Some(replicas) }];
    MetadataOp::ReassignReplicas(ReassignReplicas { partitions, may_change_factor: false, chooses_factor: false })
}

fn require(holds: bool, problem: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(problem()) }
}

fn no_leader() -> Violation {
    Violation("the partition has no leader".to_owned())
}
