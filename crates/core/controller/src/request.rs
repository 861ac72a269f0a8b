//! Defines the requests to a controller and its answers.

use std::sync::Arc;

use metadata::decide::Requester;
use metadata::{MetadataOp, Refusal, Reply};
use quorum::MembershipChange;

use crate::balancer::{BalancerCommand, BalancerStatus, SizeReport};
use crate::failure_detection::broker_sessions::{Heartbeat, HeartbeatReply};

/// A number by which the owner of a controller recognizes the answer to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ControllerRequestId(pub u64);

/// A request to the active controller.
#[derive(Debug, Clone)]
pub enum Request {
    /// A change of the cluster metadata.
    Change(MetadataOp),
    /// A client's change of topics, which must keep the rules for topics.
    RuledChange(MetadataOp, Arc<Requester>),
    /// A sign of life of a broker, with the state that the broker wants.
    Heartbeat(Heartbeat),
    /// A change of the quorum's members.
    Members(MembershipChange),
    /// The command of an operator to the balancer.
    Balancer(BalancerCommand),
    /// The sizes of a broker's logs and disks, for the balancer.
    Sizes(SizeReport),
}

/// The answer of the active controller to a request of the same kind.
#[derive(Debug, Clone, PartialEq)]
pub enum ControllerResponse {
    /// The reply to a change, which is committed.
    Change(Reply),
    /// The state in which the broker is now.
    Heartbeat(HeartbeatReply),
    /// The members of the quorum are as the request wanted them.
    Members,
    /// The state of the balancer after the command.
    Balancer(Box<BalancerStatus>),
    /// The balancer has the report.
    Sizes,
}

/// The reason why a controller did not carry out a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The request contradicts the cluster metadata or the rules for it.
    #[error(transparent)]
    Refusal(#[from] Refusal),
    /// The controller is not the active one, or stopped being it before the change was committed. The change may still
    /// take effect.
    #[error("this node is not the active controller")]
    NotController,
    /// Something that the request would change has changed since its sender has seen the metadata log. The request may
    /// be one that the sender has given up; otherwise the sender asks again.
    #[error("the metadata has changed since the request was sent")]
    Late,
    /// The disk has no space for the metadata log. Deletions usually still work.
    #[error("no space is left on the disk for cluster metadata")]
    StorageFull,
    /// The quorum did not take the change, for a reason that the text describes.
    #[error("the metadata log did not take the change: {0}")]
    NotCommitted(String),
}
