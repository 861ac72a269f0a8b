//! DescribeCluster (key 60), versions 0-2: the cluster's id and its brokers or controllers. v1 endpoint type (KIP-919),
//! v2 fenced brokers (KIP-1073). Ottla adds the status of the responding node as a tagged field.

use std::borrow::Cow;

use access::{Operation, Resource};
use api::call::{Call, EncodedResponse, HandlerResult, Responder};
use api::listener_view::ListenerClusterView;
use api::listings;
use api::node::Node;
use net::Outbox;
use quorum::QuorumStatus;
use replica_runtime::view::View;
use security::authorization::ClientAuthorization;
use security::listeners::audience::ListenerAudience;
use wire::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse, NodeStatus, StatusDrops, StatusLoss,
    StatusStall,
};
use wire::{ApiKey, Array, ErrorCode};

use super::node_status;
use super::replica_survey::ReplicaSurvey;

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
    let query = ClusterQuery { listener, authorization: call.authorization(), request };
    if served == CONTROLLERS {
        let (status, cluster_id) = (&call.node.cluster.quorum.state().status, call.node.cluster.id.to_string());
        let brokers = controllers(status, &call.node.config.listeners[listener].name);
        let is_known = |id: &i32| brokers.iter().any(|node| node.broker_id == *id);
        let controller_id = status.leader.map(|leader| leader.0).filter(is_known).unwrap_or(-1);
        let response = DescribeClusterResponse { controller_id, brokers, ..query.response(CONTROLLERS, &cluster_id) };
        call.respond(outbox, &response);
        return HandlerResult::Done;
    }
    if !query.request.include_status || !(query.may(Operation::Describe) || query.may(Operation::ClusterAction)) {
        query.respond_without_status(call, outbox);
    } else if query.request.is_brief {
        let responder = call.responder();
        responder.send(&query.with_status(call.node, call.view, &responder), outbox);
    } else {
        return listings::respond(call, outbox, move |node, view, responder| query.with_status(node, view, responder));
    }
    HandlerResult::Done
}

/// A DescribeCluster request, with the facts about its client.
struct ClusterQuery {
    listener: usize,
    authorization: ClientAuthorization,
    request: DescribeClusterRequest,
}

impl ClusterQuery {
    fn may(&self, operation: Operation) -> bool {
        self.authorization.may(operation, Resource::CLUSTER)
    }

    fn may_read(&self, topic: &str) -> bool {
        self.authorization.may(Operation::Read, Resource::topic(topic))
    }

    fn may_describe_group(&self, group: &str) -> bool {
        self.authorization.may(Operation::Describe, Resource::group(group))
    }

    /// Returns the response without any nodes.
    fn response<'r>(&self, endpoint_type: i8, cluster_id: &'r str) -> DescribeClusterResponse<'r> {
        let has_operations = self.request.include_cluster_authorized_operations;
        DescribeClusterResponse {
            endpoint_type,
            cluster_id,
            cluster_authorized_operations: self.authorization.operations_on_cluster(has_operations),
            last_own_api_key: if self.request.include_status { ApiKey::last_own().0 } else { 0 },
            ..Default::default()
        }
    }

    /// Returns the response with the brokers of `cluster`.
    fn with_brokers<'r>(&self, cluster: ListenerClusterView<'r>, cluster_id: &'r str) -> DescribeClusterResponse<'r> {
        let included = cluster.brokers().filter(|(broker, _)| !broker.fenced || self.request.include_fenced_brokers);
        let brokers = included.map(|(broker, endpoint)| DescribeClusterBroker {
            broker_id: broker.id.0,
            host: &endpoint.host,
            port: i32::from(endpoint.port),
            rack: broker.rack.as_deref(),
            is_fenced: broker.fenced,
        });
        let (controller_id, brokers) = (cluster.controller().0, brokers.collect());
        DescribeClusterResponse { controller_id, brokers, ..self.response(BROKERS, cluster_id) }
    }

    /// Responds with the brokers. A client that requests the status without Describe or ClusterAction on the cluster
    /// learns whether the metadata is rolled back, and the losses in the topics that it may read. Backups and links
    /// must know these.
    fn respond_without_status(&self, call: &Call<'_>, outbox: &mut Outbox) {
        let (node, view, is_requested) = (call.node, call.view, self.request.include_status);
        let losses = if is_requested { node_status::losses(node, view) } else { Vec::new() };
        let losses = losses.iter().map(|loss| StatusLoss { note_path: "", ..loss.status() });
        let status = NodeStatus {
            is_metadata_rolled_back: is_requested && view.is_rolled_back(),
            losses: losses.filter(|loss| self.may_read(loss.topic)).collect(),
            ..NodeStatus::default()
        };
        let cluster_id = node.cluster.id.to_string();
        let response = self.with_brokers(ListenerClusterView::new(view, node, self.listener), &cluster_id);
        call.respond(outbox, &DescribeClusterResponse { status, ..response });
    }

    /// Encodes the response with the brokers and the status of this node.
    fn with_status(&self, node: &Node, view: &View, responder: &Responder) -> EncodedResponse {
        let health = node.cluster.peers.quorum_health(node.clock.monotonic());
        let (overridden, mistakes) = match self.may(Operation::DescribeConfigs) {
            true => (config::overridden(&node.config, view.image().as_ref()), &node.config.listener_mistakes[..]),
            false => (Vec::new(), &[][..]),
        };
        let (losses, hung) = (node_status::losses(node, view), node.partitions.log_dirs.hung_paths());
        let stalled = node.cluster.stalled_disks.at(node.clock.monotonic());
        let stalls =
            stalled.iter().map(|one| StatusStall { broker_id: one.broker.0, path: &one.path, level: one.level as i8 });
        let (cluster, cluster_id) = (ListenerClusterView::new(view, node, self.listener), node.cluster.id.to_string());
        let unlisted = view.image().brokers().filter(|broker| !broker.fenced && cluster.alive(broker.id).is_none());
        let failed = node.partitions.log_dirs.failed_paths();
        let survey = (!self.request.is_brief).then(|| ReplicaSurvey::of(view, &node.partitions.remote_store));
        let (survey, count) = (survey.unwrap_or_default(), |count| i32::try_from(count).unwrap_or(i32::MAX));
        let (readable, hidden): (Vec<_>, Vec<_>) = survey.in_transactions.iter().partition(|one| self.may_read(one));
        let dropped = node.queues.dropped_jobs(view.image());
        let drops = dropped.iter().map(|drops| StatusDrops {
            queue: Some(&*drops.queue).filter(|queue| self.may_describe_group(queue)),
            count: drops.count,
        });
        let status = NodeStatus {
            dropped_jobs: drops.collect(),
            failed_log_dirs: failed.iter().map(String::as_str).collect(),
            offline_replicas: count(survey.offline),
            unchecked_logs: count(survey.unchecked),
            damaged_segments: count(survey.damaged_segments),
            tiering_problems: survey.tiering_problems.iter().map(String::as_str).collect(),
            topics_in_transactions: readable.into(),
            has_hidden_transactions: !hidden.is_empty(),
            unlisted_brokers: unlisted.map(|broker| broker.id.0).collect(),
            stalled_disks: stalls.collect(),
            hung_log_dirs: hung.iter().map(String::as_str).collect(),
            listener_mistakes: mistakes.iter().map(String::as_str).collect(),
            ..node_status::status(node, view, &health, &overridden, &losses)
        };
        responder.encode(&DescribeClusterResponse { status, ..self.with_brokers(cluster, &cluster_id) })
    }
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
