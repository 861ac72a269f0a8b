//! JoinCluster (key 20004), version 0: takes a new node into the cluster, and gives it an id. Only Ottla has this API.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use api::call::{Call, HandlerResult};
use api::node::Node;
use controller_runtime::control::QuorumState;
use controller_runtime::membership::join_decision::{Address, ClusterJoinError, JoiningNode};
use metadata::records::SecurityProtocol;
use metadata::{Voter, VoterEndpoint};
use net::Outbox;
use quorum::MembershipChange;
use record::{BrokerId, Uuid};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use wire::messages::broker_registration::Listener;
use wire::messages::join_cluster::{JoinClusterRequest, JoinClusterResponse};
use wire::messages::node_state::Controller;
use wire::{Array, ErrorCode};

use crate::quorum::voter_changes;

/// The bit in the roles of a node that says that the node may become a controller.
const CONTROLLER: i8 = 2;

/// The longest time for finding the IP address of a new node.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Takes the node and responds with its id, once the quorum has added the node. The new member gets the metadata, but
/// no vote yet.
pub fn handle(call: &Call<'_>, request: JoinClusterRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let (node, responder) = (Arc::clone(call.node), call.responder());
    let refuse = |outbox: &mut Outbox, error_code, text: &str, is_retriable| {
        let error_message = Some(text);
        let refusal = JoinClusterResponse { error_code, error_message, is_retriable, ..Default::default() };
        responder.respond(outbox, &refusal);
    };
    if call.view.image().cluster_id() != node.cluster.id {
        refuse(outbox, ErrorCode::NOT_CONTROLLER, "the active controller has just started", true);
        return HandlerResult::Done;
    }
    let directories = request.directory_ids.to_vec();
    let Some((listener, directory)) = request.listeners.iter().next().zip(directories.first().copied()) else {
        refuse(outbox, ErrorCode::INVALID_REQUEST, "the new node has no listener or no directory", false);
        return HandlerResult::Done;
    };
    if !is_host(listener.host) || listener.port == 0 {
        refuse(
            outbox,
            ErrorCode::INVALID_REQUEST,
            "the new node advertises no valid address: check advertised.listeners",
            false,
        );
        return HandlerResult::Done;
    }
    let joining = JoiningNode {
        cluster: Some(request.cluster_id).filter(|id| *id != Uuid::ZERO),
        id: Some(BrokerId(request.node_id)).filter(|id| *id != BrokerId::NONE),
        directories: &directories,
        address: Address { host: listener.host, port: listener.port },
        is_on_this_machine: node.cluster.peer_admission.is_this_machine(call.connection.peer.ip()),
        has_tls: has_tls(listener.security_protocol),
        members_use_tls: node.cluster.peers.use_tls(),
        demands_login: has_sasl(listener.security_protocol),
        members_log_in: node.cluster.peers.log_in(),
        protocol_version: request.protocol_version,
        software_version: request.software_version,
    };
    let quorum = node.cluster.quorum.state();
    let id = match node.cluster.pending_nodes.admit(&joining, call.view.image(), &quorum.status, node.clock.monotonic())
    {
        Ok(id) => id,
        Err(error) => {
            log_refusal(&error, call.connection.peer);
            refuse(outbox, ErrorCode::INVALID_REGISTRATION, &error.to_string(), error.is_retriable());
            return HandlerResult::Done;
        }
    };
    tracing::info!(node = id.0, host = listener.host, port = listener.port, "a node joins the cluster");
    let (member, address) = (member(id, directory, &request), (listener.host.to_owned(), listener.port));
    HandlerResult::later(async move {
        let added = add(&node, member, address).await;
        move |outbox: &mut Outbox| {
            if let Err((error_code, text)) = added {
                let error_message = Some(&*text);
                let refusal =
                    JoinClusterResponse { error_code, error_message, is_retriable: true, ..Default::default() };
                return responder.respond(outbox, &refusal);
            }
            let quorum = node.cluster.quorum.state();
            let response = JoinClusterResponse {
                cluster_id: node.cluster.id,
                node_id: id.0,
                controllers: controllers(&quorum),
                ..Default::default()
            };
            responder.respond(outbox, &response);
        }
    })
}

/// Logs why the node at `peer` wasn't taken. A node that replaces another one only has to wait, which is no warning.
fn log_refusal(error: &ClusterJoinError, peer: SocketAddr) {
    match error.is_retriable() {
        true => tracing::info!(%error, %peer, "the cluster doesn't take a node yet"),
        false => tracing::warn!(%error, %peer, "the cluster didn't take a node"),
    }
}

/// Adds the new member to the quorum, if its name has an address: the controllers connect to it at once.
async fn add(node: &Node, member: Voter, (host, port): (String, u16)) -> Result<(), (ErrorCode, String)> {
    let name = host.clone();
    // The system's resolver blocks, so it must not run on the event loop.
    let resolve = move || (host, port).to_socket_addrs().is_ok_and(|mut addresses| addresses.next().is_some());
    if !matches!(timeout(LOOKUP_TIMEOUT, spawn_blocking(resolve)).await, Ok(Ok(true))) {
        let text = format!(
            "the cluster finds no address for {name}, the name that the new node advertises: check advertised.listeners"
        );
        return Err((ErrorCode::INVALID_REGISTRATION, text));
    }
    node.cluster
        .control
        .change_members(MembershipChange::AddLearner(member))
        .await
        .map_err(|error| (error.code(), error.to_string()))
}

/// Returns whether the security protocol with this number is encrypted.
fn has_tls(protocol: i16) -> bool {
    [SecurityProtocol::Ssl, SecurityProtocol::SaslSsl].iter().any(|encrypted| encrypted.id() == protocol)
}

/// Returns whether clients log in at listeners with the security protocol that has this number.
fn has_sasl(protocol: i16) -> bool {
    [SecurityProtocol::SaslPlaintext, SecurityProtocol::SaslSsl].iter().any(|one| one.id() == protocol)
}

/// Returns whether `text` can be a host name or an IP address.
fn is_host(text: &str) -> bool {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_' | b':' | b'%');
    (1..=253).contains(&text.len()) && text.bytes().all(is_part)
}

/// Returns the new member of the quorum. One that must not become a controller supports only the level of
/// `kraft.version` in which the voters never change.
fn member(node: BrokerId, directory: Uuid, request: &JoinClusterRequest<'_>) -> Voter {
    let endpoint = |Listener { name, host, port, .. }: Listener<'_>| VoterEndpoint {
        listener: name.into(),
        host: host.into(),
        port,
    };
    let may_vote = request.roles & CONTROLLER != 0;
    Voter {
        node,
        directory,
        endpoints: request.listeners.iter().map(endpoint).collect(),
        kraft_versions: if may_vote { voter_changes::MAY_VOTE } else { voter_changes::FOLLOWS },
    }
}

/// Returns the voters of the quorum, with their addresses.
pub fn controllers(quorum: &QuorumState) -> Array<'_, Controller<'_>> {
    quorum.status.voters.iter().map(|voter| controller_in(&voter.member)).collect()
}

fn controller_in(voter: &Voter) -> Controller<'_> {
    let listeners = voter.endpoints.iter().map(|VoterEndpoint { listener, host, port }| Listener {
        name: listener,
        host,
        port: *port,
        security_protocol: 0,
    });
    Controller { node_id: voter.node.0, directory_id: voter.directory, listeners: listeners.collect() }
}
