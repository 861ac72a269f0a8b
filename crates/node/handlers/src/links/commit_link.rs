//! CommitLink (key 20035, Ottla's own), version 0: changes a link in the cluster metadata. Only brokers send it.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::link_commits::decide_here;
use net::Outbox;
use wire::messages::commit_link::{CommitLinkRequest, CommitLinkResponse};

/// Responds when the change is committed.
pub fn handle(call: &Call<'_>, request: CommitLinkRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    let work = super::owned(request.change).map(|change| async move { decide_here(&node, change).await });
    super::respond_after(work, move |outcome, error_code, error_message, outbox| {
        responder.respond(outbox, &CommitLinkResponse { error_code, error_message, outcome: outcome.into() });
    })
}
