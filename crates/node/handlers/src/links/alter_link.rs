//! AlterLink (key 20033, Ottla's own), version 0: creates, changes, ends or deletes a link. The client needs Alter on
//! the cluster.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::messages::alter_link::{AlterLinkRequest, AlterLinkResponse};

/// Responds when this broker's metadata has the change.
pub fn handle(call: &Call<'_>, request: AlterLinkRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let responder = call.responder();
    let work = super::service(call).and_then(|links| Ok(links.alter(super::owned(request.alteration)?, call.user())));
    super::respond_after(work, move |(), error_code, error_message, outbox| {
        responder.respond(outbox, &AlterLinkResponse { error_code, error_message, ..Default::default() });
    })
}
