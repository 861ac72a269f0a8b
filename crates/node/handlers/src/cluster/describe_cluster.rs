//! DescribeCluster (key 60), versions 0-2: the cluster's id and its brokers or controllers. v1 endpoint type (KIP-919),
//! v2 fenced brokers (KIP-1073). Ottla adds the status of the responding node as a tagged field.

use std::borrow::Cow;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use api::listener_view::ListenerClusterView;
use net::Outbox;
use quorum::QuorumStatus;
use security::listeners::audience::ListenerAudience;
use wire::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse, NodeStatus, StatusLoss, StatusStall,
};
use wire::{ApiKey, Array, ErrorCode};

use super::node_status;

/// The `endpoint_type` in DescribeCluster requests and responses that stands for brokers.
const BROKERS: i8 = 1;
/// The `endpoint_type` in DescribeCluster requests and responses that stands for controllers.
const CONTROLLERS: i8 = 2;

/// Responds with the id of the cluster and its brokers, or on a listener for controllers with its controllers. Leaves
/// out fenced brokers unless the client requests them.
pub fn handle(call: &Call<'_>, request: DescribeClusterRequest, outbox: &mut Outbox) -> HandlerResult {
    let listener = call.connection.listener;
    let served = match call.node.cluster.peer_admission.audience(listener) {
        ListenerAudience::Controllers => CONTROLLERS,
        ListenerAudience::Clients | ListenerAudience::Everyone => BROKERS,
    };
    // As in Apache Kafka, controllers require more permissions than brokers.
    if served == CONTROLLERS
        && let Err(error_code) = call.authorization().check(Operation::Alter, Resource::CLUSTER)
    {
        call.respond(outbox, &DescribeClusterResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    }
    if let Some((error_code, message)) = endpoint_type_error(served, request.endpoint_type, call.version()) {
        let error_message = Some(&*message);
        call.respond(outbox, &DescribeClusterResponse { error_code, error_message, ..Default::default() });
        return HandlerResult::Done;
    }
    let cluster_id = call.node.cluster.id.to_string();
    let response = DescribeClusterResponse {
        endpoint_type: served,
        cluster_id: &cluster_id,
        cluster_authorized_operations: call
            .authorization()
            .operations_on_cluster(request.include_cluster_authorized_operations),
        last_own_api_key: if request.include_status { ApiKey::last_own().0 } else { 0 },
        ..Default::default()
    };
    if served == CONTROLLERS {
        let status = &call.node.cluster.quorum.state().status;
        let brokers = controllers(status, &call.node.config.listeners[listener].name);
        let is_known = |id: &i32| brokers.iter().any(|node| node.broker_id == *id);
        let controller_id = status.leader.map(|leader| leader.0).filter(is_known).unwrap_or(-1);
        call.respond(outbox, &DescribeClusterResponse { controller_id, brokers, ..response });
        return HandlerResult::Done;
    }
    let cluster = ListenerClusterView::new(call.view, call.node, listener);
    let included = cluster.brokers().filter(|(broker, _)| !broker.fenced || request.include_fenced_brokers);
    let brokers = included.map(|(broker, endpoint)| DescribeClusterBroker {
        broker_id: broker.id.0,
        host: &endpoint.host,
        port: i32::from(endpoint.port),
        rack: broker.rack.as_deref(),
        is_fenced: broker.fenced,
    });
    let (controller_id, brokers) = (cluster.controller().0, brokers.collect());
    respond_with_status(call, &request, DescribeClusterResponse { controller_id, brokers, ..response }, outbox);
    HandlerResult::Done
}

/// Sends `response`, with the status of this node if the client has requested it.
/// Without Describe or ClusterAction on the cluster, the client learns only whether the metadata is rolled back, and
/// the losses in the topics that it may read.
fn respond_with_status(
    call: &Call<'_>,
    request: &DescribeClusterRequest,
    response: DescribeClusterResponse<'_>,
    outbox: &mut Outbox,
) {
    let (node, may) = (call.node, |operation| call.authorization().may(operation, Resource::CLUSTER));
    if !request.include_status || !(may(Operation::Describe) || may(Operation::ClusterAction)) {
        // Backups and links must know this, and need no permission on the cluster.
        let is_metadata_rolled_back = request.include_status && call.view.is_rolled_back();
        let losses = if request.include_status { node_status::losses(node, call.view) } else { Vec::new() };
        let losses = losses.iter().map(|loss| StatusLoss { note_path: "", ..loss.status() });
        let losses =
            losses.filter(|loss| call.authorization().may(Operation::Read, Resource::topic(loss.topic))).collect();
        let status = NodeStatus { is_metadata_rolled_back, losses, ..NodeStatus::default() };
        call.respond(outbox, &DescribeClusterResponse { status, ..response });
        return;
    }
    let health = node.cluster.peers.quorum_health(node.clock.monotonic());
    let (overridden, mistakes) = match may(Operation::DescribeConfigs) {
        true => (config::overridden(&node.config, call.view.image().as_ref()), &node.config.listener_mistakes[..]),
        false => (Vec::new(), &[][..]),
    };
    let (losses, hung) = (node_status::losses(node, call.view), node.partitions.log_dirs.hung_paths());
    let stalled = node.cluster.stalled_disks.at(node.clock.monotonic());
    let stalls =
        stalled.iter().map(|one| StatusStall { broker_id: one.broker.0, path: &one.path, level: one.level as i8 });
    let cluster = ListenerClusterView::new(call.view, node, call.connection.listener);
    let unlisted = call.view.image().brokers().filter(|broker| !broker.fenced && cluster.alive(broker.id).is_none());
    let failed = node.partitions.log_dirs.failed_paths();
    let mut of_tiering = tier_runtime::status::problems(call.view, &node.partitions.remote_store);
    of_tiering.extend(tier_runtime::status::topic_without_remote_log(call.view));
    let may_read = |topic: &&str| call.authorization().may(Operation::Read, Resource::topic(topic));
    let (readable, hidden): (Vec<_>, Vec<_>) = node_status::topics_in_transactions(call.view).partition(may_read);
    let status = NodeStatus {
        failed_log_dirs: failed.iter().map(String::as_str).collect(),
        tiering_problems: of_tiering.iter().map(String::as_str).collect(),
        topics_in_transactions: readable.into(),
        has_hidden_transactions: !hidden.is_empty(),
        unlisted_brokers: unlisted.map(|broker| broker.id.0).collect(),
        stalled_disks: stalls.collect(),
        hung_log_dirs: hung.iter().map(String::as_str).collect(),
        listener_mistakes: mistakes.iter().map(String::as_str).collect(),
        ..node_status::status(node, call.view, &health, &overridden, &losses)
    };
    call.respond(outbox, &DescribeClusterResponse { status, ..response });
}

/// Returns the voters of the quorum, each with its address at the listener with this name, or with its first address.
fn controllers<'s>(status: &'s QuorumStatus, listener: &str) -> Array<'s, DescribeClusterBroker<'s>> {
    let address = |voter: &'s quorum::QuorumReplica| {
        let endpoints = &voter.member.endpoints;
        let endpoint = endpoints.iter().find(|endpoint| &*endpoint.listener == listener).or(endpoints.first())?;
        Some(DescribeClusterBroker {
            broker_id: voter.member.node.0,
            host: &endpoint.host,
            port: i32::from(endpoint.port),
            rack: None,
            is_fenced: false,
        })
    };
    status.voters.iter().filter_map(address).collect()
}

/// Returns the error for a client that requests other nodes than those which the listener serves.
fn endpoint_type_error(served: i8, requested: i8, version: i16) -> Option<(ErrorCode, Cow<'static, str>)> {
    // Version 0 can't request controllers, so its clients don't know the errors.
    let code = |since_v1| if version == 0 { ErrorCode::INVALID_REQUEST } else { since_v1 };
    match requested {
        _ if requested == served => None,
        BROKERS => Some((
            code(ErrorCode::MISMATCHED_ENDPOINT_TYPE),
            "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER".into(),
        )),
        CONTROLLERS => Some((
            code(ErrorCode::MISMATCHED_ENDPOINT_TYPE),
            "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER".into(),
        )),
        other => {
            Some((code(ErrorCode::UNSUPPORTED_ENDPOINT_TYPE), format!("Unsupported endpoint type {other}").into()))
        }
    }
}
