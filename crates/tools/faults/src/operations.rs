//! [`Operator`]: makes the faults that change the cluster itself. It reaches the nodes directly, so it meets no fault.

use std::time::Duration;

use client::{Address, Admin, BrokerId, MemberToRemove, Partition, StopBlocker, Topic, TopicPartition};
use tokio::sync::{Mutex, mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use crate::error::FaultError;

/// The longest wait for the cluster to show a change, or to recover from the last one.
const SETTLING_MAX: Duration = Duration::from_secs(15);
/// The pause between two looks at the cluster.
const PAUSE: Duration = Duration::from_millis(10);
/// The number of nodes from which a cluster has enough controllers to lose one.
pub const NODES_FOR_FAILOVER: usize = 3;

/// A change of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeChange {
    /// The running node stops, and keeps its data.
    Stop,
    /// The stopped node starts at its former addresses.
    Start,
}

/// An order to the owner of the nodes.
#[derive(Debug)]
pub struct NodeOrder {
    /// The id of the node.
    pub node: BrokerId,
    /// The change of the node.
    pub change: NodeChange,
    /// The receiver of the outcome, with the reason of a failure.
    pub done: oneshot::Sender<Result<(), FaultError>>,
}

/// Changes a cluster, as its operator could.
pub struct Operator {
    admin: Admin,
    /// The address of each node for other nodes, in the order of their ids, which begin at 1.
    nodes: Vec<Address>,
    orders: mpsc::Sender<NodeOrder>,
    /// Only one node is stopped at a time: with two, the start of one could wait for the other.
    stopped: Mutex<Option<BrokerId>>,
    /// The node at whose address nobody shall listen.
    absent: watch::Sender<Option<BrokerId>>,
}

impl Operator {
    /// Creates the operator of the cluster with these `nodes`, whose owner gets `orders`.
    pub fn new(admin: Admin, nodes: Vec<Address>, orders: mpsc::Sender<NodeOrder>) -> Operator {
        Operator { admin, nodes, orders, stopped: Mutex::new(None), absent: watch::Sender::default() }
    }

    /// Waits until `node` begins to stop, or with `is_absent` false, until it begins to start.
    pub async fn until_absent(&self, node: BrokerId, is_absent: bool) {
        let _ = self.absent.subscribe().wait_for(|absent| (*absent == Some(node)) == is_absent).await;
    }

    /// Returns the client with which the operator works.
    pub fn admin(&self) -> &Admin {
        &self.admin
    }

    /// Returns the position of `node` among the nodes.
    pub fn index_of(&self, node: BrokerId) -> Result<usize, FaultError> {
        let index = usize::try_from(node.0).ok().and_then(|id| id.checked_sub(1));
        let unknown = || format!("there is no node {node}; the ids go from 1 to {}", self.nodes.len());
        index.filter(|index| *index < self.nodes.len()).ok_or_else(|| FaultError::Impossible(unknown()))
    }

    /// Stops `node` once the others can take over, as in a rolling restart.
    pub async fn stop_node(&self, node: BrokerId) -> Result<(), FaultError> {
        self.index_of(node)?;
        let mut stopped = self.stopped.lock().await;
        if let Some(other) = *stopped {
            return Err(FaultError::Impossible(format!("node {other} is stopped, and only one can be at a time")));
        }
        self.until_recovered(node).await?;
        self.order(node, NodeChange::Stop).await?;
        *stopped = Some(node);
        Ok(())
    }

    /// Waits until the cluster can do without `node`, as far as it ever can.
    async fn until_recovered(&self, node: BrokerId) -> Result<(), FaultError> {
        // A new cluster makes its nodes controllers one after the other.
        let passes = |blocker: &StopBlocker| match blocker {
            StopBlocker::TooFewControllers(_) => self.nodes.len() >= NODES_FOR_FAILOVER,
            other => !other.is_permanent(),
        };
        let is_ready = async || self.admin.stop_blockers(Some(node)).await.is_ok_and(|all| !all.iter().any(passes));
        until("the cluster has not recovered from the last fault", is_ready).await
    }

    /// Starts the stopped node, which must be `expected` if that is given, and waits until it is in sync.
    pub async fn start_node(&self, expected: Option<BrokerId>) -> Result<(), FaultError> {
        let mut stopped = self.stopped.lock().await;
        if let Some(node) = expected.filter(|node| *stopped != Some(*node)) {
            self.index_of(node)?;
            return Err(FaultError::Impossible(format!("node {node} is running")));
        }
        if let Some(node) = *stopped {
            self.order(node, NodeChange::Start).await?;
            *stopped = None;
            self.until_recovered(node).await?;
            let has_joined = |one: &Partition| one.isr.contains(&node) || !one.replicas.contains(&node);
            let is_in_sync = |topics: Vec<Topic>| topics.iter().flat_map(|topic| &topic.partitions).all(has_joined);
            for view in self.nodes.iter().map(|address| self.admin.at(address)) {
                until("the node is not in sync", async || view.list_topics().await.is_ok_and(is_in_sync)).await?;
            }
        }
        Ok(())
    }

    async fn order(&self, node: BrokerId, change: NodeChange) -> Result<(), FaultError> {
        self.absent.send_replace((change == NodeChange::Stop).then_some(node));
        let (done, outcome) = oneshot::channel();
        // If nobody takes the order, `done` is dropped with it.
        let _ = self.orders.send(NodeOrder { node, change, done }).await;
        outcome.await.unwrap_or_else(|_| Err(FaultError::Impossible("the cluster is stopping".to_owned())))
    }

    /// Makes `to`, or else the next replica in sync, the leader of `partition`. Returns it once all nodes know.
    pub async fn move_leader(&self, partition: &TopicPartition, to: Option<BrokerId>) -> Result<BrokerId, FaultError> {
        let stopped = self.stopped.lock().await;
        let before = describe(&self.admin, partition).await?;
        let can_lead = |node: &BrokerId| *node != before.leader && before.isr.contains(node) && Some(*node) != *stopped;
        let mut candidates = before.replicas.iter().copied().filter(can_lead);
        let leader = candidates.find(|node| to.is_none_or(|to| to == *node)).ok_or_else(|| {
            let which = to.map_or("there is no".to_owned(), |to| format!("node {to} is not a"));
            FaultError::Impossible(format!("{which} follower of {partition} in sync; node {} leads it", before.leader))
        })?;
        let mut replicas = before.replicas.clone();
        replicas.rotate_left(before.replicas.iter().position(|node| *node == leader).unwrap_or_default());
        for (_, outcome) in self.admin.reassign(&[(partition.clone(), replicas)]).await? {
            outcome?;
        }
        for (_, outcome) in self.admin.elect_preferred_leaders(Some(std::slice::from_ref(partition))).await? {
            outcome?;
        }
        for (_, address) in (1..).zip(&self.nodes).filter(|(id, _)| Some(BrokerId(*id)) != *stopped) {
            let node = self.admin.at(address);
            let knows = async || describe(&node, partition).await.is_ok_and(|now| now.leader == leader);
            until("a node doesn't know the new leader", knows).await?;
        }
        Ok(leader)
    }

    /// Removes the first member of `group`, which makes the group rebalance. The member joins again.
    pub async fn rebalance(&self, group: &str) -> Result<(), FaultError> {
        let described = self.admin.describe_groups(&[group]).await?.into_iter().filter_map(|(_, group)| group.ok());
        let member = described.flat_map(|group| group.members).next();
        let member =
            member.ok_or_else(|| FaultError::Impossible(format!("`{group}` is no consumer group with members")))?;
        self.remove_member(group, member.member_id).await
    }

    /// Removes `member` from `group`, as if its session had timed out.
    pub async fn remove_member(&self, group: &str, member: String) -> Result<(), FaultError> {
        let members = [MemberToRemove::Member(member)];
        for (_, outcome) in self.admin.remove_members(group, &members, "a fault on request").await? {
            outcome?;
        }
        Ok(())
    }
}

async fn describe(admin: &Admin, partition: &TopicPartition) -> Result<Partition, FaultError> {
    let topic = admin.describe_topics(&[&partition.topic]).await?.into_iter().next().map(|(_, topic)| topic);
    let found = topic.transpose()?.and_then(|topic| topic.partition(partition.partition).cloned());
    found.ok_or_else(|| FaultError::Impossible(format!("there is no {partition}")))
}

/// Waits until `holds`, or fails with the text `otherwise`.
async fn until(otherwise: &str, holds: impl AsyncFn() -> bool) -> Result<(), FaultError> {
    let waiting = async {
        while !holds().await {
            sleep(PAUSE).await;
        }
    };
    timeout(SETTLING_MAX, waiting).await.map_err(|_| FaultError::Impossible(format!("{otherwise} in {SETTLING_MAX:?}")))
}
