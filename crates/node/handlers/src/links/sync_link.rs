//! SyncLink (key 20036, Ottla's own), version 0: reports this broker's part of a link, and applies a checkpoint. Only
//! brokers send it.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::messages::sync_link::{SyncLinkRequest, SyncLinkResponse};

/// Responds when the offsets of the request are stored.
pub fn handle(call: &Call<'_>, request: SyncLinkRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    call.exempt_node();
    let responder = call.responder();
    let work = super::service(call).and_then(|links| Ok(links.sync(super::owned(request.work)?)));
    super::respond_after(work, move |part, error_code, error_message, outbox| {
        responder.respond(outbox, &SyncLinkResponse { error_code, error_message, part: part.into() });
    })
}
