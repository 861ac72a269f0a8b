//! AlterLink (key 20033, Ottla's own), version 0: creates, changes, ends or deletes a link. The client needs Alter on
//! the cluster.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::messages::alter_link::{AlterLinkRequest, AlterLinkResponse};
use wire::{ErrorCode, KafkaError};

/// Responds when this broker's metadata has the change.
pub fn handle(call: &Call<'_>, request: AlterLinkRequest, _outbox: &mut Outbox) -> HandlerResult {
    super::respond_after(call, |links| links.alter(request, call.user()), response)
}

fn response(result: Result<(), KafkaError>) -> AlterLinkResponse {
    let KafkaError { code, message } = result.err().unwrap_or(ErrorCode::NONE.into());
    AlterLinkResponse { error_code: code, error_message: message.as_deref().map(Into::into), ..Default::default() }
}
