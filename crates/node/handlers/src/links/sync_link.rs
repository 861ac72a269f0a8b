//! SyncLink (key 20036, Ottla's own), version 0: reports this broker's part of a link, and applies a checkpoint. Only
//! brokers send it.

use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::KafkaError;
use wire::messages::sync_link::{SyncLinkRequest, SyncLinkResponse};

/// Responds when the offsets of the request are stored.
pub fn handle(call: &Call<'_>, request: SyncLinkRequest, _outbox: &mut Outbox) -> HandlerResult {
    call.exempt_node();
    super::respond_after(call, |links| links.sync(request), response)
}

fn response(result: Result<SyncLinkResponse, KafkaError>) -> SyncLinkResponse {
    result.unwrap_or_else(|KafkaError { code, message }| SyncLinkResponse {
        error_code: code,
        error_message: message.as_deref().map(Into::into),
        ..Default::default()
    })
}
