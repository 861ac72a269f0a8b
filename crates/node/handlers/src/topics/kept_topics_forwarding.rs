//! Brings requests about deleted topics to the active controller, which knows of a deletion before other nodes do.

use std::sync::Arc;

use api::call::{Call, HandlerResult, Responder};
use net::{DeferredResponse, Outbox};
use wire::{KafkaError, Message, Request};

/// The number of bytes of the size field in front of a request.
const SIZE_FIELD_LEN: usize = 4;

/// Forwards a request if another node is the active controller. Returns `None` if this node must handle the request.
/// `refuse` writes the response with an error. The caller checks first that the active controller knows the request,
/// because Apache Kafka would close the connection.
pub fn forward_to_active<'q, Q: Request + Message<'q>>(
    call: &Call<'_>,
    request: &Q,
    refuse: fn(&Responder, &KafkaError, &mut Outbox),
) -> Option<HandlerResult> {
    if call.is_forwarded || call.node.cluster.quorum.state().is_active {
        return None;
    }
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, call.header.correlation_id, Some(call.client_id), call.version(), request);
    let (node, client, api) = (Arc::clone(call.node), call.connection.forwarded(), Q::API_KEY);
    let responder = call.responder();
    Some(HandlerResult::Later(Box::pin(async move {
        let response = node.cluster.peers.forward(&frame[SIZE_FIELD_LEN..], &client).await;
        DeferredResponse::write(move |outbox| match response {
            Ok(response) => responder.pass_on(api, &response, outbox),
            Err(code) => refuse(&responder, &code.into(), outbox),
        })
    })))
}
