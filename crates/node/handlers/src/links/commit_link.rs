//! CommitLink (key 20035, Ottla's own), version 0: changes a link in the cluster metadata. Only brokers send it.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::link_commits::decide_here;
use net::Outbox;
use wire::messages::commit_link::CommitLinkRequest;

/// Responds when the change is committed.
pub fn handle(call: &Call<'_>, request: CommitLinkRequest, _outbox: &mut Outbox) -> HandlerResult {
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    HandlerResult::later(async move {
        let response = decide_here(&node, request).await;
        move |outbox: &mut Outbox| responder.respond(outbox, &response)
    })
}
