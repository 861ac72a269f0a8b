//! Finds the partitions that other nodes have taken over from this one unnoticed, and sends their clients away.
//!
//! A node can be replaced only while it has no lease. Without one, it asks its followers in sync for their epochs:
//!
//! | a follower in sync | the partition |
//! |---|---|
//! | knows no later leader epoch | is served, as when only the controllers are away |
//! | refuses connections, so its process has ended | is served |
//! | knows a later leader epoch | has another leader |
//! | doesn't answer | may have another leader, on the other side of a divided network |
//!
//! A queue must not deliver what a successor has finished, so it waits until all these followers have answered.
//!
//! Consumers also read from the followers in their rack. So a node with a rack asks its leaders in the same way.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::node::Node;
use metadata::events::{Event, kind};
use net::Disconnector;
use net::outgoing::{ConnectError, Connection};
use record::BrokerId;
use replica_runtime::broker_connections::BrokerConnectOptions;
use replica_runtime::partition::Partition;
use replica_runtime::view::View;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use wire::ErrorCode;
use wire::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

/// The pause before each round of questions.
const PAUSE: Duration = Duration::from_millis(500);
/// The time in which a node must answer.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The number of rounds in a row without an answer after which a node counts as cut off.
const SILENT_ROUNDS: u32 = 2;
/// The time for which a write must have waited for its connection to count as held by the disk.
const HELD: Duration = Duration::from_secs(2);

/// The partitions that a node is asked for: the index and the leader epoch of each, by topic.
type Question = BTreeMap<Arc<str>, Vec<(i32, i32)>>;

/// The partitions for which a node knows a later leader epoch; `None` if it hasn't answered.
type Answer = Option<HashSet<(String, i32)>>;

/// A partition for which this node may have clients.
struct ServedPartition {
    topic: Arc<str>,
    partition: Arc<Partition>,
    /// The nodes to ask: the followers in sync, or the leader.
    witnesses: Vec<BrokerId>,
}

/// The facts that this node has learned since it lost its lease.
#[derive(Default)]
struct Inquiry {
    silent_rounds: HashMap<BrokerId, u32>,
    /// The partitions whose clients are sent away.
    given_up: Vec<Arc<Partition>>,
    /// `true` once a disk has held clients that were sent away.
    has_disconnected: bool,
}

/// Asks the other replicas whenever this node has no lease, for ever.
pub async fn watch(node: &Node, clients: &Disconnector) {
    let lease = node.cluster.peers.lease();
    loop {
        sleep(PAUSE).await;
        let mut inquiry = Inquiry::default();
        tokio::select! {
            biased;
            () = lease.held(&node.clock) => {}
            () = inquiry.run(node, clients) => {}
        }
        inquiry.give_up(node, Vec::new());
    }
}

impl Inquiry {
    async fn run(&mut self, node: &Node, clients: &Disconnector) {
        loop {
            sleep(PAUSE).await;
            let served = served_partitions(&node.view(), node.config.node_id);
            let asked_at = node.clock.monotonic();
            let answers = ask_all(&node.partitions.to_brokers, &served).await;
            // A confirmation lasts until the next round has ended, if that takes about as long as this one.
            let confirmed_until = asked_at + 2 * (PAUSE + TIMEOUT.min(node.clock.monotonic() - asked_at));
            let rounds = |id: &BrokerId| self.silent_rounds.get(id).map_or(1, |before| before + 1);
            let silent = answers.iter().filter(|(_, answer)| answer.is_none());
            self.silent_rounds = silent.map(|(id, _)| (*id, rounds(id))).collect();
            let mut events: BTreeMap<String, Event> = BTreeMap::new();
            let (mut given_up, mut is_held) = (Vec::new(), false);
            for one in served {
                let cause = self.cause(&one, &answers);
                let is_confirmed = cause.is_none() && one.witnesses.iter().all(|id| answers[id].is_some());
                one.partition.confirm_leader(if is_confirmed { confirmed_until } else { Duration::ZERO });
                let Some(cause) = cause else { continue };
                if !one.partition.may_be_replaced() {
                    let text = format!("node {} sends away the clients of", node.config.node_id);
                    let event = events.entry(cause).or_insert_with_key(|cause| Event::new(kind::LEADER, text, cause));
                    event.add(&one.topic, Some(one.partition.index().0));
                    is_held |= one.partition.dir().present_wait() >= HELD;
                }
                given_up.push(one.partition);
            }
            self.give_up(node, given_up);
            // Their event loops wait for the disk, so these clients would get no response before their own timeouts.
            if is_held {
                clients.end_all();
            }
            // Clients come back until they learn of the new leader, and may get a blocked event loop again.
            self.has_disconnected |= is_held;
            if self.has_disconnected && node.partitions.log_dirs.all().iter().any(|dir| dir.present_wait() >= HELD) {
                clients.end_waiting();
            }
            events.into_values().for_each(|event| node.cluster.events.warn(event));
        }
    }

    /// Returns the reason why another node may lead a partition; `None` if none can.
    fn cause(&self, served: &ServedPartition, answers: &HashMap<BrokerId, Answer>) -> Option<String> {
        let key = (served.topic.to_string(), served.partition.index().0);
        let knows_later = |id: &&BrokerId| answers[*id].as_ref().is_some_and(|later| later.contains(&key));
        if let Some(id) = served.witnesses.iter().find(knows_later) {
            return Some(format!("node {id} knows of a later leader"));
        }
        let is_cut_off = |id: &&BrokerId| self.silent_rounds.get(*id).is_some_and(|rounds| *rounds >= SILENT_ROUNDS);
        let id = served.witnesses.iter().find(is_cut_off)?;
        Some(format!("it reaches neither an active controller nor node {id}, so another node may lead"))
    }

    /// Sends away the clients of `partitions`, and serves those of all others again.
    fn give_up(&mut self, node: &Node, partitions: Vec<Arc<Partition>>) {
        let still: HashSet<*const Partition> = partitions.iter().map(Arc::as_ptr).collect();
        let served = self.given_up.iter().filter(|partition| !still.contains(&Arc::as_ptr(partition)));
        served.for_each(|partition| partition.set_may_be_replaced(false));
        node.partitions.may_be_replaced.store(!partitions.is_empty(), Ordering::Relaxed);
        partitions.iter().for_each(|partition| partition.set_may_be_replaced(true));
        self.given_up = partitions;
    }
}

fn served_partitions(view: &View, own: BrokerId) -> Vec<ServedPartition> {
    let has_rack = view.image().broker(own).is_some_and(|broker| broker.rack.is_some());
    let mut served = Vec::new();
    for hosted in view.topics() {
        let Some(topic) = view.image().topic_by_id(hosted.id) else { continue };
        for partition in hosted.open_partitions() {
            let leader = topic.partition(partition.index()).and_then(|known| known.leader);
            let witnesses = if partition.is_led_here() {
                let in_sync = partition.followers().into_iter().filter(|follower| follower.is_in_sync);
                in_sync.map(|follower| follower.follower).collect()
            } else {
                leader.filter(|id| has_rack && *id != own).into_iter().collect()
            };
            served.push(ServedPartition {
                topic: Arc::clone(&topic.name),
                partition: Arc::clone(partition),
                witnesses,
            });
        }
    }
    served
}

async fn ask_all(route: &BrokerConnectOptions, served: &[ServedPartition]) -> HashMap<BrokerId, Answer> {
    let mut questions: HashMap<BrokerId, Question> = HashMap::new();
    for ServedPartition { topic, partition, witnesses } in served {
        for witness in witnesses {
            let of_topic = questions.entry(*witness).or_default().entry(Arc::clone(topic)).or_default();
            of_topic.push((partition.index().0, partition.leader_epoch().0));
        }
    }
    let mut tasks = JoinSet::new();
    for (witness, question) in questions {
        let route = route.clone();
        tasks.spawn(async move { (witness, timeout(TIMEOUT, ask(&route, witness, &question)).await.ok().flatten()) });
    }
    tasks.join_all().await.into_iter().collect()
}

async fn ask(route: &BrokerConnectOptions, witness: BrokerId, question: &Question) -> Answer {
    let connection = match Connection::open(&route.address(witness)?, &route.link.connect).await {
        Err(ConnectError::NobodyListens { .. }) => return Some(HashSet::new()),
        opened => opened.ok()?,
    };
    let partition = |&(partition, epoch): &(i32, i32)| OffsetForLeaderPartition {
        partition,
        current_leader_epoch: epoch,
        leader_epoch: epoch,
    };
    let topics = question
        .iter()
        .map(|(topic, of)| OffsetForLeaderTopic { topic, partitions: of.iter().map(partition).collect() });
    let request = OffsetForLeaderEpochRequest { topics: topics.collect(), ..Default::default() };
    let frame = connection.call(&request).await.ok()?;
    let mut later = HashSet::new();
    for topic in frame.read::<OffsetForLeaderEpochResponse<'_>>().ok()?.topics.iter() {
        let fenced = topic.partitions.iter().filter(|one| one.error_code == ErrorCode::FENCED_LEADER_EPOCH);
        later.extend(fenced.map(|one| (topic.topic.to_owned(), one.partition)));
    }
    Some(later)
}
