//! The part of a running node in the membership of its cluster: it takes new nodes, and tells the quorum its own
//! address.

use std::collections::BTreeMap;
use std::time::Duration;

use broker::simulated::{AdmittedNodes, ClusterJoinRequest, StoredClusterMembership};
use controller::{Controller, Request as ControllerRequest};
use metadata::Voter;
use quorum::{MemberId, MembershipChange, QuorumStatus};
use record::{BrokerId, Uuid};

use super::request_ids::RequestIds;
use crate::network::packet::{JoinResponse, MachineId, Outbox, Packet, Request, Response};

/// The pause before the active controller gets the address of this node again.
const PAUSE: Duration = Duration::from_secs(1);

/// The requests of other nodes that a member works on.
pub(crate) struct QuorumMembership {
    cluster: Uuid,
    admissions: AdmittedNodes,
    /// The requests that this node has passed on, by their new numbers. Each has its sender and its old number.
    forwarded: BTreeMap<u64, (MachineId, u64)>,
    /// The nodes that the quorum is adding, by the numbers of the requests to the own controller.
    adding: BTreeMap<u64, (MachineId, u64, BrokerId)>,
    announces_at: Duration,
}

/// The things with which a member answers and sends requests.
pub(crate) struct MemberContext<'a> {
    pub(crate) controller: &'a Controller,
    /// The address of the active controller, as far as the node knows.
    pub(crate) active: Option<MachineId>,
    pub(crate) now: Duration,
    pub(crate) request_ids: &'a mut RequestIds,
    pub(crate) out: &'a mut Outbox,
}

impl QuorumMembership {
    pub(crate) fn new(cluster: Uuid) -> QuorumMembership {
        let (forwarded, adding) = (BTreeMap::new(), BTreeMap::new());
        QuorumMembership {
            cluster,
            admissions: AdmittedNodes::default(),
            forwarded,
            adding,
            announces_at: Duration::ZERO,
        }
    }

    /// Answers a node that asks to join, or passes its request on to the active controller.
    pub(crate) fn serve(
        &mut self,
        (from, id): (MachineId, u64),
        request: ClusterJoinRequest,
        own: &mut MemberContext<'_>,
    ) {
        let answer = match own.active {
            _ if own.controller.is_active() => self.admit((from, id), &request, own).err(),
            Some(active) if own.controller.quorum().leader() != Some(own_id(own)) => {
                let number = own.request_ids.next();
                self.forwarded.insert(number, (from, id));
                own.out.push((active, Packet::Request(number, Request::Join(request))));
                None
            }
            _ => Some(JoinResponse::Later("no controller is active".to_owned())),
        };
        own.out.extend(answer.map(|answer| (from, Packet::Response(id, Response::Join(answer)))));
    }

    fn admit(
        &mut self,
        (from, id): (MachineId, u64),
        request: &ClusterJoinRequest,
        own: &mut MemberContext<'_>,
    ) -> Result<(), JoinResponse> {
        let quorum = own.controller.quorum();
        let admitted = self.admissions.admit(request, (&quorum.image(), &quorum.status()), own.now);
        let member = admitted.map_err(|error| match error.is_retriable() {
            true => JoinResponse::Later(error.to_string()),
            false => JoinResponse::Never(error.to_string()),
        })?;
        let number = own.request_ids.next();
        self.adding.insert(number, (from, id, member.node));
        own.out.push((address_of(&quorum.member()), change(number, MembershipChange::AddLearner(member))));
        Ok(())
    }

    /// Takes the response to a request that this node sent for a starting one. Returns `false` if it belongs to another
    /// request.
    pub(crate) fn receive(&mut self, number: u64, response: &Response, out: &mut Outbox) -> bool {
        if let Some((from, id)) = self.forwarded.remove(&number) {
            out.push((from, Packet::Response(id, response.clone())));
            return true;
        }
        let Some((from, id, node)) = self.adding.remove(&number) else { return false };
        let answer = match response {
            Response::Controller(Ok(_)) => JoinResponse::Taken(StoredClusterMembership { cluster: self.cluster, node }),
            other => JoinResponse::Later(format!("{other:?}")),
        };
        out.push((from, Packet::Response(id, Response::Join(answer))));
        true
    }

    /// Sends the address of this node to the active controller, if the quorum has another one.
    pub(crate) fn announce(&mut self, own: &mut MemberContext<'_>) {
        let Some(active) = own.active.filter(|_| own.now >= self.announces_at) else { return };
        self.announces_at = own.now + PAUSE;
        let (member, status) = (own.controller.quorum().member(), own.controller.quorum().status());
        let known = members(&status).find(|known| MemberId::from(*known) == MemberId::from(&member));
        let may_move = !status.standing.is_settled && !own.controller.is_active();
        if let Some(known) = known.filter(|known| known.endpoints != member.endpoints && may_move) {
            let moved = Voter { kraft_versions: known.kraft_versions, ..member };
            own.out.push((active, change(own.request_ids.next(), MembershipChange::Update(moved))));
        }
    }
}

fn own_id(own: &MemberContext<'_>) -> BrokerId {
    own.controller.quorum().member().node
}

fn change(number: u64, change: MembershipChange) -> Packet {
    Packet::Request(number, Request::Controller(ControllerRequest::Members(change)))
}

/// Returns the voters and the learners of a quorum.
pub(crate) fn members(status: &QuorumStatus) -> impl Iterator<Item = &Voter> {
    status.voters.iter().chain(&status.learners).map(|replica| &replica.member)
}

/// Returns the address of a member of the quorum; one that nobody has if the member has none.
pub(crate) fn address_of(member: &Voter) -> MachineId {
    member.endpoints.first().map_or(-1, |endpoint| MachineId::from(endpoint.port))
}
