//! Brings requests about deleted topics to the active controller, which knows of a deletion before other nodes do.

use std::sync::Arc;

use metadata::topic_copy::check_support;
use net::{DeferredResponse, Outbox};
use partitions::error_codes::refusal_error;
use wire::{KafkaError, Message, Request};

use crate::call::{Call, HandlerResult, Responder};

/// The number of bytes in front of a request that tell its size.
const SIZE_FIELD_LEN: usize = 4;

/// Forwards a request if another node is the active controller, or refuses it if the cluster keeps no deleted topics.
/// Returns `None` if this node must handle the request. `refuse` writes the response with an error.
pub fn forward_or_refuse<'q, Q: Request + Message<'q>>(
    call: &Call<'_>,
    request: &Q,
    outbox: &mut Outbox,
    refuse: fn(&Responder, &KafkaError, &mut Outbox),
) -> Option<HandlerResult> {
    let responder = call.responder();
    // Before the request is forwarded, because other controllers would close the connection.
    if let Err(refusal) = check_support(call.view.image()) {
        refuse(&responder, &refusal_error(&refusal), outbox);
        return Some(HandlerResult::Done);
    }
    if call.is_forwarded || call.node.cluster.quorum.borrow().is_active {
        return None;
    }
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, call.header.correlation_id, Some(call.client_id), call.version(), request);
    let (node, client, api) = (Arc::clone(call.node), call.connection.forwarded(), Q::API_KEY);
    Some(HandlerResult::Later(Box::pin(async move {
        let response = node.cluster.peers.forward(&frame[SIZE_FIELD_LEN..], &client).await;
        DeferredResponse::write(move |outbox| match response {
            Ok(response) => responder.pass_on(api, &response, outbox),
            Err(code) => refuse(&responder, &code.into(), outbox),
        })
    })))
}
