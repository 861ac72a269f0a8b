//! Responses about all partitions. In a large cluster a thread of their own builds them, because the other connections
//! of an event loop would wait for milliseconds.

use std::sync::Arc;

use net::{DeferredResponse, Outbox};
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
    let work = move |node: &Node, view: &View| (build(node, view, &responder), responder);
    later(call, work, |(response, responder), _| {
        DeferredResponse::write(move |outbox| responder.send(&response, outbox))
    })
}

/// Runs `work` on the thread for listings, and returns the response that `finish` makes of its result. The time counts
/// for the client's quota, as that of an event loop does.
pub fn later<T: Send + 'static>(
    call: &Call<'_>,
    work: impl FnOnce(&Node, &View) -> T + Send + 'static,
    finish: impl FnOnce(T, &Node) -> DeferredResponse + 'static,
) -> HandlerResult {
    let (node, view, limits) = (Arc::clone(call.node), Arc::clone(call.view), call.limits());
    let result = call.node.pools.listings.run(move || {
        let (began, result) = (node.clock.monotonic(), work(&node, &view));
        limits.iter().for_each(|limits| _ = limits.was_busy(began));
        result
    });
    let node = Arc::clone(call.node);
    HandlerResult::Later(Box::pin(async move {
        result.await.map_or_else(|unfinished| unfinished.close(), |result| finish(result, &node))
    }))
}

/// Returns whether the cluster has so many partitions that an event loop must not walk them.
pub fn is_large(view: &View) -> bool {
    view.image().topics().partition_counts().all >= MANY_PARTITIONS
}
