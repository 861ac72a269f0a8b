//! The requests that wait for the active controller. Those of nodes overtake those of clients, so that no flood of
//! clients makes a node seem dead or keeps its replicas out of sync.

use std::collections::VecDeque;

use metadata::MetadataOp;
use record::Offset;

use crate::request::{ControllerRequestId, Request};

/// The waiting requests, by their urgency.
#[derive(Debug, Default)]
pub(crate) struct RequestQueue {
    /// The heartbeats that the controller has not looked at yet, with the reports that precede them. Most of them
    /// change nothing, and are answered while a decision is being committed.
    pub(crate) signs_of_life: VecDeque<WaitingRequest>,
    pub(crate) of_nodes: VecDeque<WaitingRequest>,
    pub(crate) of_clients: VecDeque<WaitingRequest>,
}

/// A request that waits for its decision.
#[derive(Debug)]
pub(crate) struct WaitingRequest {
    pub(crate) ticket: ControllerRequestId,
    pub(crate) request: Request,
    /// The end of the metadata log as the sender has seen it; `None` if the request can't be late, or doesn't say.
    pub(crate) seen: Option<Offset>,
}

impl RequestQueue {
    pub(crate) fn push(&mut self, waiting: WaitingRequest) {
        let queue = match &waiting.request {
            Request::Heartbeat(_) | Request::Change(MetadataOp::ReportLogDirs(_)) => &mut self.signs_of_life,
            request if request.is_of_client() => &mut self.of_clients,
            _ => &mut self.of_nodes,
        };
        queue.push_back(waiting);
    }

    /// Removes all requests, and returns their tickets.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = ControllerRequestId> {
        let of_nodes = self.signs_of_life.drain(..).chain(self.of_nodes.drain(..));
        of_nodes.chain(self.of_clients.drain(..)).map(|waiting| waiting.ticket)
    }
}

impl Request {
    /// Returns whether clients cause requests of this kind, so that there may be any number of them. A node has only a
    /// few of its own under way.
    pub fn is_of_client(&self) -> bool {
        !matches!(
            self,
            Request::Heartbeat(_)
                | Request::Sizes(_)
                | Request::Change(
                    MetadataOp::ReportLogDirs(_)
                        | MetadataOp::RegisterBroker(_)
                        | MetadataOp::RegisterController(_)
                        | MetadataOp::AlterPartitions(_)
                        | MetadataOp::RecoverPartitions(_)
                        | MetadataOp::AssignReplicasToDirs(_)
                        | MetadataOp::AllocateProducerIds(_)
                )
        )
    }
}
