//! The handlers for links to other clusters, one module for each API.

pub mod alter_link;
pub mod commit_link;
pub mod describe_links;
pub mod sync_link;

use api::call::{Call, HandlerResult};
use api::links::{LinkReply, LinkService};
use net::Outbox;
use wire::messages::commit_link::REQUEST_BYTES_MAX;
use wire::{DecodeError, DecodeErrorKind, ErrorCode, KafkaError, Message, Reader, Request, Response};

/// Decodes a request about links, unless it is so large that its fields could exhaust the memory.
pub(crate) fn decode<'b, Q: Request + Message<'b>>(body: Reader<'b>, version: i16) -> Result<Q, DecodeError> {
    if body.remaining() > REQUEST_BYTES_MAX {
        return Err(body.error(DecodeErrorKind::TooLarge));
    }
    wire::decode_request(body, version)
}

/// Has the node's links do `work`, and responds with the `response` for its result.
fn respond_after<T: 'static, R: Response + Message<'static> + 'static>(
    call: &Call<'_>,
    work: impl FnOnce(&dyn LinkService) -> LinkReply<T>,
    response: fn(Result<T, KafkaError>) -> R,
) -> HandlerResult {
    let (responder, reply) = (call.responder(), call.node.links.get().map(|links| work(&**links)));
    HandlerResult::later(async move {
        let result = match reply {
            Some(reply) => reply.await,
            None => Err(KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, "the node is starting")),
        };
        move |outbox: &mut Outbox| responder.respond(outbox, &response(result))
    })
}
