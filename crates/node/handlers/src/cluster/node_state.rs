//! NodeState (key 20003), version 0: the cluster of this node, for nodes that look for one. Only Ottla has this API.

use api::call::{Call, HandlerResult};
use controller_runtime::membership::accidental_bootstrap_detection::{
    ForeignClusterCall, OwnClusterUse, has_topics_of_users,
};
use controller_runtime::membership::cluster_acls;
use controller_runtime::membership::join_decision::{ClusterJoinError, PROTOCOL_VERSIONS};
use controller_runtime::peers::is_client_id;
use metadata::Voter;
use net::Outbox;
use net::outgoing::Address;
use quorum::{Roster, is_same_place};
use record::{BrokerId, Uuid};
use wire::ErrorCode;
use wire::messages::node_state::{NodeStateRequest, NodeStateResponse};

use super::join_cluster::controllers;

/// The answer of a node that only fetches the metadata from its controllers.
const ONLY_A_BROKER: &str =
    "it is only a broker, which takes no other nodes: name its controllers in controller.quorum.bootstrap.servers";

/// Responds with the cluster and its controllers, or with the reason why this node takes no others.
pub fn handle(call: &Call<'_>, request: NodeStateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let node = call.node;
    let (listener, peer) = (call.connection.listener, call.connection.peer.ip());
    let theirs = Roster::decode(request.roster).ok();
    // A starting node with a wrong setting asks once, and has another client id.
    if ![Uuid::ZERO, node.cluster.id].contains(&request.cluster_id) && is_client_id(call.client_id) {
        note_foreign_call(call, request.cluster_id, theirs.as_ref());
    }
    let checked = node.cluster.peer_admission.check(listener, peer, call.view.image());
    if let Err(refusal) = checked.and_then(|()| node.cluster.peer_admission.check_audience(listener)) {
        let text = refusal.to_string();
        let (error_code, error_message) = (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, Some(&*text));
        call.respond(outbox, &NodeStateResponse { error_code, error_message, ..Default::default() });
        return HandlerResult::Done;
    }
    if !node.cluster.control.has_controller() {
        let (error_code, error_message) = (ErrorCode::NOT_CONTROLLER, Some(ONLY_A_BROKER));
        call.respond(outbox, &NodeStateResponse { error_code, error_message, ..Default::default() });
        return HandlerResult::Done;
    }
    // Each running node sends its roster. But 0.5.0 has none, and 0.16.0 a shorter one.
    if theirs.is_none() && request.cluster_id == node.cluster.id && is_client_id(call.client_id) {
        let text = ClusterJoinError::TooOld.to_string();
        let (error_code, error_message) = (ErrorCode::UNSUPPORTED_VERSION, Some(&*text));
        call.respond(outbox, &NodeStateResponse { error_code, error_message, ..Default::default() });
        return HandlerResult::Done;
    }
    let mut roster = Vec::new();
    if let Some(roster_exchange) =
        node.cluster.peers.roster_exchange().filter(|_| request.cluster_id == node.cluster.id)
    {
        if theirs.is_none_or(|theirs| roster_exchange.meet(&theirs)) {
            node.cluster.peers.greeted_by(BrokerId(request.node_id));
        }
        roster = roster_exchange.roster().encode();
    }
    let quorum = node.cluster.quorum.state();
    let response = NodeStateResponse {
        min_protocol_version: *PROTOCOL_VERSIONS.start(),
        max_protocol_version: *PROTOCOL_VERSIONS.end(),
        node_id: node.config.node_id.0,
        directory_id: node.cluster.directory_id,
        cluster_id: node.cluster.id,
        active_controller_id: quorum.status.leader.unwrap_or_default().0,
        controllers: controllers(&quorum),
        roster: &roster,
        cluster_acls: cluster_acls::encode(call.view.image()),
        ..Default::default()
    };
    call.respond(outbox, &response);
    HandlerResult::Done
}

/// Notes that a running node of `cluster`, which has the roster `theirs`, has called this one.
fn note_foreign_call(call: &Call<'_>, cluster: Uuid, theirs: Option<&Roster>) {
    // Until the logs are open, the view lacks the topics and the brokers.
    let is_open = call.view.image().cluster_id() == call.node.cluster.id;
    let Some(roster_exchange) = call.node.cluster.peers.roster_exchange().filter(|_| is_open) else { return };
    let (ours, image) = (roster_exchange.roster(), call.view.image());
    let endpoint = theirs.and_then(|theirs| theirs.own.endpoints.first());
    let address = endpoint.map(|endpoint| Address { host: endpoint.host.to_string(), port: endpoint.port }.to_string());
    let is_here = |member: &&Voter| is_same_place(member, &ours.own);
    let foreign = ForeignClusterCall {
        cluster,
        address: address.unwrap_or_else(|| format!("{}:PORT", call.connection.peer.ip())),
        node: theirs.and_then(|theirs| theirs.members().find(is_here)).map(|member| member.node.0),
        has_leader: theirs.is_some_and(|theirs| theirs.standing.has_leader),
    };
    let mut nodes = ours.members().map(|member| member.node).chain(image.brokers().map(|broker| broker.id));
    let own = match (nodes.any(|node| node != ours.own.node), has_topics_of_users(image)) {
        (true, _) => OwnClusterUse::HasNodes,
        (false, true) => OwnClusterUse::HasTopics,
        (false, false) => OwnClusterUse::Unused,
    };
    call.node.cluster.peers.foreign_calls().note(&foreign, own, call.node.clock.monotonic());
}
