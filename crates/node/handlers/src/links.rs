//! The handlers for links to other clusters, one module for each API.

pub mod alter_link;
pub mod commit_link;
pub mod describe_links;
pub mod sync_link;

use api::call::{Call, HandlerResult};
use api::links::LinkService;
use net::Outbox;
use wire::messages::commit_link::REQUEST_BYTES_MAX;
use wire::{Deferred, ErrorCode, Field, KafkaError};

/// Copies the content of a request for another thread, unless the copy could take too much memory.
fn owned<'r, T: Field<'r>>(content: Deferred<'r, T>) -> Result<T, KafkaError> {
    if content.received_bytes() > REQUEST_BYTES_MAX {
        let reason = format!("a request about a link has at most {REQUEST_BYTES_MAX} bytes");
        return Err(KafkaError::new(ErrorCode::INVALID_REQUEST, reason));
    }
    Ok(content.into_value())
}

fn service<'c>(call: &'c Call<'_>) -> Result<&'c dyn LinkService, KafkaError> {
    let starting = || KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, "the node is starting");
    call.node.links.get().map(|links| &**links).ok_or_else(starting)
}

/// Waits for `work`, and calls `respond` with its value and NONE, or with a default value and its error.
fn respond_after<T: Default + 'static>(
    work: Result<impl Future<Output = Result<T, KafkaError>> + 'static, KafkaError>,
    respond: impl FnOnce(T, ErrorCode, Option<&str>, &mut Outbox) + 'static,
) -> HandlerResult {
    HandlerResult::later(async move {
        let result = async { work?.await }.await;
        move |outbox: &mut Outbox| match result {
            Ok(value) => respond(value, ErrorCode::NONE, None, outbox),
            Err(error) => respond(T::default(), error.code, error.message.as_deref(), outbox),
        }
    })
}
