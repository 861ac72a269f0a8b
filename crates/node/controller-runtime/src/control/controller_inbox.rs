//! The orders to the thread `controller`.

use controller::{ProbeResult, Request, StallReport};
use quorum::MemberId;
use record::{BrokerId, Offset};

use super::reply::ControllerReply;
use super::requester::present_user;
use super::seen_offset::seen_offset;

/// An order to the thread `controller`.
pub enum ControllerCommand {
    /// Has the controller carry out a request, and sends the answer.
    Request {
        /// The request to the active controller.
        request: Box<Request>,
        /// The principal that has sent the request; `None` for a request of a node.
        user: Option<String>,
        /// The end of the metadata log as another node has seen it before it sent the request; `None` if unknown.
        seen: Option<Offset>,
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
    /// Tells this node's controller that a disk of a broker stalls.
    Stalled(StallReport),
    /// Sends heartbeats to the other controllers now, because one of them has just started.
    Greeted,
    /// Passes what another node knows of the quorum's members to this node's controller.
    Met(Box<quorum::Roster>),
    /// Hands the leadership of the quorum to another voter, because this node stops.
    Resign,
    /// Ends the thread.
    Stop,
}

impl ControllerCommand {
    /// Returns the order for a request of the user for which the present task works.
    pub(super) fn request(request: Request, answered: ControllerReply) -> ControllerCommand {
        ControllerCommand::Request { request: Box::new(request), user: present_user(), seen: seen_offset(), answered }
    }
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
