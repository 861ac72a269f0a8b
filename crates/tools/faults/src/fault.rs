//! [`Fault`]: a fault that a cluster can have, and its description.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use client::{BrokerId, TopicPartition};
use wire::{ApiKey, ErrorCode};

/// A fault that a cluster can have.
#[derive(Clone, Debug)]
pub enum Fault {
    /// A fault that waits for requests.
    OnRequests(RequestFault),
    /// A fault that happens at once.
    Now(Operation),
}

/// A fault that the next requests meet.
#[derive(Clone, Debug)]
pub struct RequestFault {
    /// The requests that meet it.
    pub selector: Selector,
    /// The effect on each of them.
    pub effect: Effect,
    /// The number of the requests, at least 1.
    pub count: u32,
}

/// The conditions on a request, all of which must hold.
#[derive(Clone, Debug, Default)]
pub struct Selector {
    /// The request's API.
    pub api: Option<ApiKey>,
    /// A topic that the request names.
    pub topic: Option<String>,
    /// A group that the request names.
    pub group: Option<String>,
}

/// The effect of a fault on a request that meets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The request is not carried out, and gets this error.
    Refuse(ErrorCode),
    /// The request gets this error, and then the connection closes. No request behind it is carried out.
    RefuseAndClose(ErrorCode),
    /// The response is held back for this time.
    Delay(Duration),
    /// The connection closes in place of the response.
    LoseResponse,
    /// The member that has sent the request is removed from its group before the node gets the request.
    ExpireMember,
}

/// A change of the cluster.
#[derive(Clone, Debug)]
pub enum Operation {
    /// Closes the connections of clients to one node, or to all.
    CutConnections(Option<BrokerId>),
    /// Stops a node.
    StopNode(BrokerId),
    /// Starts a stopped node.
    StartNode(BrokerId),
    /// Gives the lead of a partition to this node, or to the next replica.
    MoveLeader(TopicPartition, Option<BrokerId>),
    /// Removes a member from this group.
    Rebalance(String),
}

impl Display for Fault {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Fault::OnRequests(fault) => fault.fmt(f),
            Fault::Now(operation) => operation.fmt(f),
        }
    }
}

impl Display for RequestFault {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Selector { api, topic, group } = &self.selector;
        let requests = [
            Some(self.count.to_string()),
            api.map(|api| api.to_string()),
            Some(if self.count == 1 { "request" } else { "requests" }.to_owned()),
            topic.as_ref().map(|topic| format!("for topic {topic}")),
            group.as_ref().map(|group| format!("for group {group}")),
        ];
        let requests = requests.into_iter().flatten().collect::<Vec<_>>().join(" ");
        match self.effect {
            Effect::Refuse(code) => write!(f, "answer {requests} with {code}"),
            Effect::RefuseAndClose(code) => write!(f, "answer {requests} with {code}, and close the connection"),
            Effect::Delay(delay) => write!(f, "answer {requests} {} ms late", delay.as_millis()),
            Effect::LoseResponse => write!(f, "lose the response to {requests}"),
            Effect::ExpireMember => write!(f, "let the member's session time out before {requests}"),
        }
    }
}

impl Display for Operation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Operation::CutConnections(None) => write!(f, "cut all connections"),
            Operation::CutConnections(Some(node)) => write!(f, "cut the connections to node {node}"),
            Operation::StopNode(node) => write!(f, "stop node {node}"),
            Operation::StartNode(node) => write!(f, "start node {node}"),
            Operation::MoveLeader(partition, None) => write!(f, "move the leader of {partition}"),
            Operation::MoveLeader(partition, Some(node)) => write!(f, "move the leader of {partition} to node {node}"),
            Operation::Rebalance(group) => write!(f, "make group {group} rebalance"),
        }
    }
}
