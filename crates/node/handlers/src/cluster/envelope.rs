//! Envelope (key 58), version 0: a client's request for the active controller, which another broker forwards (KIP-590).

use std::cell::{Cell, OnceCell, RefCell};
use std::net::{IpAddr, SocketAddr};

use access::Principal;
use api::call::{Api, ApiHandler, Call, Connection, HandlerResult, LazyClientAuthorization, Responder};
use api::clients::activity::tracker::ConnectionTracker;
use api::cluster_authorization;
use controller_runtime::control::is_late;
use net::{DeferredResponse, Outbox, PendingResponse};
use security::authentication::LoginState;
use wire::messages::create_topics::CreateTopicsRequest;
use wire::messages::envelope::{DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse};
use wire::{Api as _, ErrorCode};

/// Handles the request in the envelope as if its client had sent it here, and responds with the whole response in an
/// envelope. If the client must pause, the response says so, and the other node sees to it. The connection between the
/// nodes never pauses.
pub fn handle(call: &Call<'_>, request: EnvelopeRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let responder = call.responder();
    // An envelope is never forwarded again: its sender looks for the active controller.
    if !call.node.cluster.quorum.state().is_active || is_too_early(call, request.request_data) {
        return refuse(responder, ErrorCode::NOT_CONTROLLER, outbox);
    }
    let Ok((header, body)) = wire::decode_request_header(request.request_data) else {
        return refuse(responder, ErrorCode::INVALID_REQUEST, outbox);
    };
    // As in Apache Kafka, an envelope carries only the APIs that need the active controller (KIP-590).
    let is_meant =
        |api: &&Api| api.key.0 == header.api_key && api.versions.contains(header.api_version) && api.is_decision;
    let Some(ApiHandler::PerRequest(handle)) = call.apis.iter().find(is_meant).map(|api| api.handler) else {
        return refuse(responder, ErrorCode::UNSUPPORTED_VERSION, outbox);
    };
    let Some((principal, is_delegated)) = request.request_principal.and_then(principal) else {
        return refuse(responder, ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE, outbox);
    };
    let client_id = header.client_id.unwrap_or_default().to_str();
    let peer = address(request.client_host_address).map_or(call.connection.peer, |ip| SocketAddr::new(ip, 0));
    let connection = Connection {
        principal: RefCell::new(principal),
        login: RefCell::new(LoginState::Unneeded),
        is_delegated: Cell::new(is_delegated),
        next_user: Cell::new(None),
        stall_reported_at: Cell::new(None),
        software: RefCell::default(),
        limits: RefCell::default(),
        fetched: OnceCell::new(),
        host: call.connection.host.clone(),
        peer,
        share_sessions: Default::default(),
        tracker: ConnectionTracker::unlisted(peer),
        ..*call.connection
    };
    let forwarded = Call {
        header: &header,
        client_id: &client_id,
        connection: &connection,
        is_forwarded: true,
        is_exempt: Cell::new(false),
        // The authorization of `call` is that of the forwarding node. The ACLs must decide for its client.
        authorization: LazyClientAuthorization::default(),
        ..*call
    };
    let mut inner = Outbox::default();
    // The request doesn't pass through `turn`, which makes this check for others.
    if cluster_authorization::refuses(&forwarded, &mut inner) {
        respond(responder, inner, outbox);
        return HandlerResult::Done;
    }
    match handle(&forwarded, body, &mut inner).map(|result| result.on_behalf_of(&forwarded)) {
        Ok(HandlerResult::Done) => {
            respond(responder, inner, outbox);
            HandlerResult::Done
        }
        Ok(HandlerResult::Later(response)) => HandlerResult::Later(Box::pin(respond_later(responder, response))),
        Err(_) => refuse(responder, ErrorCode::INVALID_REQUEST, outbox),
    }
}

/// Waits for the `response` to the request in an envelope, and puts it into an envelope too.
async fn respond_later(responder: Responder, response: PendingResponse) -> DeferredResponse {
    match response.await {
        // The sender asks again, so that its client doesn't notice.
        _ if is_late() => DeferredResponse::write(move |outbox| {
            refuse(responder, ErrorCode::NOT_CONTROLLER, outbox);
        }),
        DeferredResponse::Write(write) => DeferredResponse::write(move |outbox| {
            let mut inner = Outbox::default();
            write(&mut inner);
            respond(responder, inner, outbox);
        }),
        other => other,
    }
}

/// Returns whether the request in `frame` creates topics while a new cluster waits for its first nodes. The sender then
/// asks again. The request must not wait here, because those of the joining nodes would queue behind it.
fn is_too_early(call: &Call<'_>, frame: &[u8]) -> bool {
    call.node.cluster.peers.first_nodes().are_awaited()
        && wire::decode_request_header(frame).is_ok_and(|(header, _)| header.api_key == CreateTopicsRequest::API_KEY.0)
}

/// Decodes the principal of the client, and whether the client has logged in with a delegation token; `None` if it is
/// malformed.
fn principal(bytes: &[u8]) -> Option<(Principal, bool)> {
    let data = DefaultPrincipalData::from_bytes(bytes).ok()?;
    Some((Principal::parse(&format!("{}:{}", data.r#type, data.name))?, data.token_authenticated))
}

/// Returns the IP address of the client, which has 4 or 16 bytes.
fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// Writes the response that `inner` holds into an envelope. Its size field belongs to the connection of the client.
fn respond(responder: Responder, inner: Outbox, outbox: &mut Outbox) {
    const SIZE_FIELD_LEN: usize = 4;
    let bytes = inner.into_bytes();
    let response_data = bytes.get(SIZE_FIELD_LEN..);
    responder.respond(outbox, &EnvelopeResponse { response_data, error_code: ErrorCode::NONE });
}

fn refuse(responder: Responder, error_code: ErrorCode, outbox: &mut Outbox) -> HandlerResult {
    responder.respond(outbox, &EnvelopeResponse { response_data: None, error_code });
    HandlerResult::Done
}
