//! Responses about all partitions. In a large cluster a thread of their own builds them, because the other connections
//! of an event loop would wait for milliseconds.

use std::sync::Arc;

use net::Outbox;
use replica_runtime::view::View;

use crate::call::{Call, EncodedResponse, HandlerResult, Responder};
use crate::node::Node;

/// The number of partitions from which a walk over all takes longer than the way to another thread and back.
const MANY_PARTITIONS: usize = 1_000;

/// Sends the response that `build` makes of all partitions.
pub fn respond(
    call: &Call<'_>,
    outbox: &mut Outbox,
    build: impl FnOnce(&Node, &View, &Responder) -> EncodedResponse + Send + 'static,
) -> HandlerResult {
    let responder = call.responder();
    if !is_large(call.view) {
        responder.send(&build(call.node, call.view, &responder), outbox);
        return HandlerResult::Done;
    }
    let (node, view) = (Arc::clone(call.node), Arc::clone(call.view));
    let work = move || (build(&node, &view, &responder), responder);
    let send = |(response, responder): (_, Responder), outbox: &mut Outbox| responder.send(&response, outbox);
    HandlerResult::Later(call.node.pools.listings.respond(work, send))
}

/// Returns whether the cluster has so many partitions that an event loop must not walk them.
pub fn is_large(view: &View) -> bool {
    view.image().topics().partition_counts().all >= MANY_PARTITIONS
}
