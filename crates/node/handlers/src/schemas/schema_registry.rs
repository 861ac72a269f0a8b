//! SchemaRegistry (key 20023, Ottla's own), version 0: one request of the schema registry's HTTP API.

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::listener_view::ListenerClusterView;
use api::node::{Node, RegistryReply, RegistryResult};
use api::registered_ids;
use config::RegistryConfig;
use net::Outbox;
use record::PartitionIndex;
use record::framing::SchemaId;
use security::listeners::audience::ListenerAudience;
use wire::messages::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse};
use wire::{ErrorCode, KafkaError};

/// Responds with the result of the registry, which also checks the permissions of the client.
pub fn handle(call: &Call<'_>, request: SchemaRegistryRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if request.method.is_empty() {
        let topic = call.node.config.registry.topic.as_str();
        call.respond(outbox, &SchemaRegistryResponse { topic, ..Default::default() });
        return HandlerResult::Done;
    }
    let (responder, listener) = (call.responder(), call.connection.listener);
    let reply = if request.method == registered_ids::SUBJECTS_METHOD {
        subjects_for_node(call, request.target)
    } else if call.node.config.registry.is_enabled {
        Arc::clone(&call.node.registry).serve(call.node, &request, call.authorization())
    } else {
        let message = format!("the schema registry is switched off by {}=false", RegistryConfig::ENABLE);
        RegistryReply::Now(Err(KafkaError::new(ErrorCode::UNSUPPORTED_VERSION, message)))
    };
    match reply {
        RegistryReply::Now(result) => {
            respond(call.node, listener, &responder, &result, outbox);
            HandlerResult::Done
        }
        RegistryReply::Later(result) => {
            let node = Arc::clone(call.node);
            HandlerResult::later(async move {
                let result = result.await;
                move |outbox: &mut Outbox| respond(&node, listener, &responder, &result, outbox)
            })
        }
    }
}

/// Returns the subjects of the id `target` to another node, which validates records.
fn subjects_for_node(call: &Call<'_>, target: &str) -> RegistryReply {
    let is_for_nodes = call.node.cluster.peer_admission.audience(call.connection.listener) != ListenerAudience::Clients;
    let allowed = call.authorization().check(Operation::ClusterAction, Resource::CLUSTER).is_ok() && is_for_nodes;
    let Some(id) = SchemaId::parse(target).filter(|_| allowed) else {
        return RegistryReply::Now(Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED.into()));
    };
    let node = Arc::clone(call.node);
    RegistryReply::Later(Box::pin(async move { registered_ids::response_here(&node, id).await }))
}

/// Writes `result`. An error comes with the address of the leader, so that clients need no permission on the topic.
fn respond(node: &Node, listener: usize, responder: &Responder, result: &RegistryResult, outbox: &mut Outbox) {
    let error = match result {
        Ok((status, body)) => {
            let response = SchemaRegistryResponse { status: *status, body: body.as_slice(), ..Default::default() };
            return responder.respond(outbox, &response);
        }
        Err(error) => error,
    };
    let view = node.view();
    let cluster = ListenerClusterView::new(&view, node, listener);
    let topic = view.image().topic(&node.config.registry.topic);
    let leader = topic.and_then(|topic| topic.partition(PartitionIndex(0))?.leader);
    let other = leader.filter(|id| *id != node.config.node_id).and_then(|id| cluster.alive(id));
    let committed_end = node.registry.committed_end().filter(|_| error.code == ErrorCode::OFFSET_NOT_AVAILABLE);
    let response = SchemaRegistryResponse {
        committed_end: committed_end.map_or(0, |end| end.0),
        error_code: error.code,
        error_message: error.message.as_deref(),
        leader_host: other.map(|(_, endpoint)| &*endpoint.host),
        leader_port: other.map_or(0, |(_, endpoint)| endpoint.port),
        ..Default::default()
    };
    responder.respond(outbox, &response);
}
