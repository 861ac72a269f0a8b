//! The orders to the thread `controller`.

use controller::{ProbeResult, Request};
use quorum::MemberId;
use record::BrokerId;

use super::error::ControllerReply;

/// An order to the thread `controller`.
pub enum ControllerCommand {
    /// Has the controller carry out a request, and sends the answer.
    Request {
        /// The request to the active controller.
        request: Request,
        /// The channel for the reply.
        answered: ControllerReply,
    },
    /// Allocates producer ids to this node's broker.
    AllocateProducerIds {
        /// The channel for the reply.
        answered: ControllerReply,
    },
    /// Passes a message from the controller of another node to this node's controller.
    Received(Box<quorum::RaftMessage>),
    /// Tells this node's controller what became of a message to another one.
    Delivery(RaftDeliveryReport),
    /// Tells this node's controller the result of a probe of another node.
    Probed(BrokerId, ProbeResult),
    /// Sends heartbeats to the other controllers now, because one of them has just started.
    Greeted,
    /// Passes what another node knows of the quorum's members to this node's controller.
    Met(Box<quorum::Roster>),
    /// Hands the leadership of the quorum to another voter, because this node stops.
    Resign,
    /// Ends the thread.
    Stop,
}

/// The fate of a message to the controller of another node.
#[derive(Debug, Clone, Copy)]
pub struct RaftDeliveryReport {
    /// The member of the quorum that the message was for.
    pub to: MemberId,
    /// `true` if the message had a snapshot. The quorum sends such a member nothing else before it knows the fate.
    pub is_snapshot: bool,
    /// `true` if the message arrived.
    pub has_arrived: bool,
}
