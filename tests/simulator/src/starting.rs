//! A process that looks for its cluster. It asks the questions of `start/beginning.rs` over the simulated network, and leaves all
//! decisions to the real code.

use std::collections::BTreeMap;
use std::time::Duration;

use broker::simulated::{Membership, NO_ANSWER, NodeState, StartingNode, Step};
use record::Uuid;

use crate::packet::{JoinAnswer, Node, Outbox, Packet, Request, Response};
use crate::process::{Calls, Exit};

/// The longest time that a node without a cluster waits for each answer.
const PATIENCE: Duration = Duration::from_secs(2);
/// The longest time that a node with a cluster waits for each answer.
const PATIENCE_OF_MEMBER: Duration = Duration::from_millis(300);
/// The pause before a node asks again.
const PAUSE: Duration = Duration::from_millis(200);

/// A process that has no cluster yet.
pub(crate) struct Starter {
    pub(crate) node: StartingNode,
    stage: Stage,
    calls: Calls,
    /// The requests without a response, each with the index of its receiver among the named nodes.
    open: BTreeMap<u64, usize>,
    /// The end of the wait for responses, or of the pause.
    until: Duration,
    /// The directory of the node that this one expects to found the cluster.
    founder: Option<Uuid>,
    /// The reason why the node has no cluster yet.
    pub(crate) reason: String,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    Pausing,
    /// The node asks the named nodes for their states.
    Asking,
    /// The node asks whether the quorum still knows it.
    Returning(Membership),
    /// The node asks the cluster with this id to take it.
    Joining(Uuid),
    /// The node has its place; `None` as the founder.
    Done(Option<Membership>),
}

impl Starter {
    pub(crate) fn new(node: StartingNode, boot: u64) -> Starter {
        let (calls, open, until) = (Calls::of_starter(boot), BTreeMap::new(), Duration::ZERO);
        Starter { node, stage: Stage::Pausing, calls, open, until, founder: None, reason: String::new() }
    }

    /// Returns the place of the node once it has one: its membership, or `None` for a founder.
    pub(crate) fn place(&self) -> Option<Option<Membership>> {
        match self.stage {
            Stage::Done(membership) => Some(membership),
            _ => None,
        }
    }

    /// Takes a message from the network.
    pub(crate) fn receive(&mut self, from: Node, packet: Packet, now: Duration, out: &mut Outbox) -> Result<(), Exit> {
        match packet {
            Packet::Request(id, Request::State) if self.node.facts().stored.is_none() => {
                out.push((from, Packet::Response(id, Response::State(self.node.state(self.founder)))));
            }
            Packet::Response(id, response) => {
                if let Some(at) = self.open.remove(&id) {
                    self.answered(at, response, now, out)?;
                }
            }
            Packet::Request(..) | Packet::Quorum(_) => {}
        }
        Ok(())
    }

    fn answered(&mut self, at: usize, response: Response, now: Duration, out: &mut Outbox) -> Result<(), Exit> {
        match (self.stage, response) {
            (Stage::Asking, Response::State(state)) => self.node.facts().named[at].state = state,
            (Stage::Asking, _) => self.node.facts().named[at].state = unreachable("nobody listens there"),
            (Stage::Returning(own), Response::Members(Some(members))) if !members.contains(&own.node) => {
                self.node.begin_anew(own.node)?;
                self.join(own.cluster, now, out);
            }
            (Stage::Returning(own), Response::Members(Some(_))) => self.stage = Stage::Done(Some(own)),
            (Stage::Joining(_), Response::Join(JoinAnswer::Taken(own))) => self.stage = Stage::Done(Some(own)),
            (Stage::Joining(_), Response::Join(JoinAnswer::Later(reason))) => self.reason = reason,
            (Stage::Joining(_), Response::Join(JoinAnswer::Never(reason))) => return Err(Exit::Refused(reason)),
            _ => {}
        }
        Ok(())
    }

    /// Does what is due.
    pub(crate) fn work(&mut self, now: Duration, out: &mut Outbox) -> Result<(), Exit> {
        let is_waiting = matches!(self.stage, Stage::Pausing) || !self.open.is_empty();
        if is_waiting && now < self.until {
            return Ok(());
        }
        let silent = std::mem::take(&mut self.open);
        match self.stage {
            Stage::Pausing => {
                let patience = if self.node.facts().stored.is_some() { PATIENCE_OF_MEMBER } else { PATIENCE };
                self.stage = Stage::Asking;
                self.ask(|state| *state != NodeState::Itself, &Request::State, now + patience, out);
            }
            Stage::Asking => {
                silent.values().for_each(|at| self.node.facts().named[*at].state = unreachable(NO_ANSWER));
                self.decide(now, out)?;
            }
            Stage::Returning(own) => self.stage = Stage::Done(Some(own)),
            Stage::Joining(cluster) if self.node.facts().stored.is_some() && now >= self.until => {
                self.join(cluster, now, out);
            }
            Stage::Joining(_) if self.node.facts().stored.is_some() => {}
            Stage::Joining(_) => (self.stage, self.until) = (Stage::Pausing, now + PAUSE),
            Stage::Done(_) => {}
        }
        Ok(())
    }

    fn decide(&mut self, now: Duration, out: &mut Outbox) -> Result<(), Exit> {
        match self.node.decide()? {
            Step::Found => self.stage = Stage::Done(None),
            Step::Continue(own) => {
                self.stage = Stage::Returning(own);
                self.ask(is_member, &Request::Members, now + PATIENCE_OF_MEMBER, out);
            }
            Step::Join { cluster, .. } => self.join(cluster, now, out),
            Step::Wait { reason, founder } => {
                (self.reason, self.founder) = (reason, founder);
                (self.stage, self.until) = (Stage::Pausing, now + PAUSE);
            }
        }
        Ok(())
    }

    fn join(&mut self, cluster: Uuid, now: Duration, out: &mut Outbox) {
        self.stage = Stage::Joining(cluster);
        self.open.clear();
        let request = Request::Join(self.node.join_request(cluster));
        self.ask(is_member, &request, now + PATIENCE, out);
    }

    /// Sends `request` to the named nodes whose state is `wanted`.
    fn ask(&mut self, wanted: fn(&NodeState) -> bool, request: &Request, until: Duration, out: &mut Outbox) {
        self.until = until;
        for (at, named) in self.node.facts().named.iter().enumerate().filter(|(_, named)| wanted(&named.state)) {
            let port = named.address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
            let id = self.calls.next();
            self.open.insert(id, at);
            out.push((port.expect("addresses have ports"), Packet::Request(id, request.clone())));
        }
    }
}

fn is_member(state: &NodeState) -> bool {
    matches!(state, NodeState::Member { .. })
}

fn unreachable(reason: &str) -> NodeState {
    NodeState::Unreachable(reason.to_owned())
}
