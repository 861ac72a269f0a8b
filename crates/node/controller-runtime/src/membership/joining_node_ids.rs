//! Gives ids to nodes that join the cluster, and remembers them until the nodes register.

use std::time::Duration;

use metadata::decide::RegisterBroker;
use metadata::{Broker, Endpoint, Image, Voter};
use parking_lot::Mutex;
use quorum::QuorumStatus;
use record::{BrokerId, Uuid};

use super::join_decision::{Address, ClusterJoinError, JoiningNode, Member, admit};

/// The time after which a node that hasn't registered loses its id.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The nodes that the cluster has taken and that aren't registered yet. Only the active controller knows them. If
/// another one becomes active before such a node registers, two nodes may get the same id; the second one is then
/// refused when it registers.
#[derive(Debug, Default)]
pub struct UnregisteredJoinedNodes(Mutex<Vec<UnregisteredJoinedNode>>);

#[derive(Debug)]
struct UnregisteredJoinedNode {
    id: BrokerId,
    directories: Vec<Uuid>,
    host: String,
    port: u16,
    /// The time on the monotonic clock at which the id becomes free again.
    until: Duration,
}

impl UnregisteredJoinedNodes {
    /// Decides whether the cluster of `image` and `quorum` takes a node, and returns the node's id. `now` is the time
    /// on the monotonic clock.
    pub fn admit(
        &self,
        joining: &JoiningNode<'_>,
        image: &Image,
        quorum: &QuorumStatus,
        now: Duration,
    ) -> Result<BrokerId, ClusterJoinError> {
        let was_removed = |directories: &[Uuid]| directories.iter().any(|id| image.is_removed_log_dir(*id));
        if was_removed(joining.directories) {
            return Err(ClusterJoinError::Removed);
        }
        // Held until the node is listed, so that two nodes that join at once get different ids.
        let mut pending = self.0.lock();
        pending.retain(|node| now < node.until && image.broker(node.id).is_none() && !was_removed(&node.directories));
        let has_broker = |id| image.broker(id).is_some() && !image.is_only_controller(id);
        let is_known = |id| has_broker(id) || pending.iter().any(|node| node.id == id);
        let replicas = quorum.voters.iter().chain(&quorum.learners).map(|replica| &replica.member);
        let controllers = replicas.filter(|member| !is_known(member.node));
        let controllers = controllers.map(|member| controller(member, joining, quorum));
        let brokers = image.brokers().map(|broker| registered(broker));
        let members: Vec<Member<'_>> =
            brokers.chain(pending.iter().map(|node| node.member(joining))).chain(controllers).collect();
        let id = admit(joining, image.cluster_id(), &members)?;
        // A node that asks again replaces its earlier entry.
        pending.retain(|node| node.id != id);
        pending.push(UnregisteredJoinedNode {
            id,
            directories: joining.directories.to_vec(),
            host: joining.address.host.to_owned(),
            port: joining.address.port,
            until: now + TIMEOUT,
        });
        Ok(id)
    }
}

/// Returns whether `registration` would take the place of a process that is in service at other addresses, and is the
/// node's member of the quorum. The process that a copy of its directory has displaced has the same directory ids, so
/// those prove nothing. A node that moves registers its controller, and is taken after that.
pub fn is_displaced(image: &Image, registration: &RegisterBroker) -> bool {
    let Some(known) = image.broker(registration.id).filter(|known| !known.fenced) else { return false };
    let is_shared = |own: &Endpoint| known.endpoints.iter().any(|its| its.port == own.port && its.host == own.host);
    let mut controllers = image.controllers().filter(|controller| controller.controller_id == known.id);
    known.incarnation != registration.incarnation
        && !registration.endpoints.iter().any(is_shared)
        && controllers.any(|controller| controller.incarnation_id == known.incarnation)
}

impl UnregisteredJoinedNode {
    /// Returns the pending node as a member. It has stopped if `joining` has its address.
    fn member(&self, joining: &JoiningNode<'_>) -> Member<'_> {
        let address = Address { host: &self.host, port: self.port };
        Member { id: self.id, directories: &self.directories, address, is_alive: address != joining.address }
    }
}

/// Returns a node that is only a controller. It sends no heartbeats, so it counts as alive while it answers in the
/// `quorum`, unless the new node has its address: then it is the same one, which has lost its disk.
fn controller<'a>(member: &'a Voter, joining: &JoiningNode<'_>, quorum: &QuorumStatus) -> Member<'a> {
    let address = member.endpoints.first().map(|endpoint| Address { host: &endpoint.host, port: endpoint.port });
    let address = address.unwrap_or(Address { host: "", port: 0 });
    let directories = std::slice::from_ref(&member.directory);
    let is_alive = address != joining.address && !quorum.standing.silent.contains(&member.into());
    Member { id: member.node, directories, address, is_alive }
}

fn registered(broker: &Broker) -> Member<'_> {
    let address = broker.endpoints.first().map(|endpoint| Address { host: &endpoint.host, port: endpoint.port });
    Member {
        id: broker.id,
        directories: &broker.log_dirs,
        address: address.unwrap_or(Address { host: "", port: 0 }),
        is_alive: !broker.fenced,
    }
}
