//! Connects the requests of a client with its login: which ones are served, and how the connection ends when the login
//! fails.

use std::net::SocketAddr;

use access::Principal;
use metrics::requests;
use net::{CloseReason, ConnectionEnd, DeferredResponse, Outbox, PendingResponse};
use partitions::view::View;
use security::audit::AuditedClient;
use security::authentication::{LoginContext, LoginFailure, LoginState, RequestAuthenticationCheck, SaslAnswer};
use security::listeners::audience::ListenerAudience;
use tokio::time::sleep;
use wire::messages::sasl_authenticate::SaslAuthenticateRequest;
use wire::{Api as _, ApiKey, RequestHeader};

use crate::call::{Connection, HandlerResult};
use crate::clients::activity::tracker::ConnectionTracker;
use crate::node::Node;

/// Decides whether the request in `frame` is served now.
///
/// # Errors
/// The client has to log in first. The connection must close.
pub fn admit(connection: &Connection, frame: &[u8]) -> Result<RequestAuthenticationCheck, CloseReason> {
    let state = connection.login.borrow();
    if state.is_open() {
        return Ok(RequestAuthenticationCheck::Serve);
    }
    state.admit(|| wire::decode_request_header(frame).ok().map(|(header, _)| header.api_key), requests::arrival())
}

/// Returns whether a request of a login is handled before the logs of this node are open; `None` if the request in
/// `frame` is another one.
///
/// Other nodes log in at once, because this node may need them. Clients wait, because this node may not know all users
/// yet. The name of the user has no influence, because everybody could find out then who exists.
pub fn is_early(node: &Node, connection: &Connection, frame: &[u8]) -> Option<bool> {
    let state = connection.login.borrow();
    node.security.authentication.at(connection.listener).filter(|_| !state.is_open())?;
    if matches!(&*state, LoginState::Exchanging(exchange) if exchange.is_raw) {
        // A message without a header has no client id by which a node could be recognized.
        return Some(false);
    }
    let (header, _) = wire::decode_request_header(frame).ok()?;
    match ApiKey(header.api_key) {
        ApiKey::SASL_HANDSHAKE => Some(true),
        // Apache Kafka's controllers connect to a listener of their own.
        ApiKey::SASL_AUTHENTICATE => Some(
            is_from_node(&header)
                || node.cluster.peer_admission.audience(connection.listener) == ListenerAudience::Controllers,
        ),
        _ => None,
    }
}

/// Returns a wait for newer keys of an identity provider if the request in `frame` has a token that is signed with an
/// unknown one. The request is handled after the wait.
pub fn until_keys(node: &Node, connection: &Connection, frame: &[u8]) -> Option<PendingResponse> {
    let mut state = connection.login.borrow_mut();
    let LoginState::Exchanging(exchange) = &*state else { return None };
    let message = if exchange.is_raw { frame } else { message_in(frame)? };
    let listener = node.security.authentication.at(connection.listener)?;
    let wait = listener.until_keys(&mut state, message, node.clock.now_ms())?;
    Some(Box::pin(async move {
        wait.await;
        DeferredResponse::None
    }))
}

/// Returns the message of a mechanism in a SaslAuthenticate request; `None` if `frame` is another one.
fn message_in(frame: &[u8]) -> Option<&[u8]> {
    let (header, body) = wire::decode_request_header(frame).ok()?;
    let is_it = ApiKey(header.api_key) == ApiKey::SASL_AUTHENTICATE
        && SaslAuthenticateRequest::VERSIONS.contains(header.api_version);
    let request = is_it.then(|| wire::decode_request::<SaslAuthenticateRequest<'_>>(body, header.api_version));
    Some(request?.ok()?.auth_bytes)
}

/// Returns whether the sender of a request calls itself a node of Ottla, which every client can do.
pub fn is_from_node(header: &RequestHeader<'_>) -> bool {
    header.client_id.is_some_and(|id| id.to_str().starts_with("ottla-node"))
}

/// Handles a message of a client that logs in.
///
/// # Errors
/// The login failed, and the connection must end.
pub fn accept(node: &Node, connection: &Connection, view: &View, message: &[u8]) -> Result<SaslAnswer, LoginFailure> {
    let listener = node
        .security
        .authentication
        .at(connection.listener)
        .expect("only listeners with logins have a client that logs in");
    let facts = LoginContext {
        image: node.security.authentication.users(view.image()),
        delegation: view.delegation(),
        now_ms: node.clock.now_ms(),
        now: requests::arrival(),
    };
    let accepted = listener.accept(&mut connection.login.borrow_mut(), message, facts);
    // Before the audit log, whose line must name the new principal.
    accepted.iter().for_each(|answer| connection.logged_in(answer));
    if let (Ok(SaslAnswer { refused: Some(_), .. }) | Err(_), LoginState::Exchanging(exchange)) =
        (&accepted, &*connection.login.borrow())
        && let Some(user) = exchange.server.claimed_user()
    {
        connection.tracker.set_refused_user(user);
    }
    if let Some(audit) = &node.security.audit {
        let principal = connection.principal.borrow();
        let who = AuditedClient { principal: principal.as_str(), address: connection.peer.ip() };
        match (&accepted, &*connection.login.borrow()) {
            (Ok(_), LoginState::LoggedIn(session)) => {
                audit.logged_in(who, &listener.name, Ok(session.mechanism.name()));
            }
            (
                Ok(SaslAnswer { refused: Some(reason), .. }) | Err(LoginFailure { reason, is_repeated: false, .. }),
                state,
            ) => match state {
                LoginState::Exchanging(exchange) if let Some(user) = exchange.server.claimed_user() => {
                    audit.refused_user(who, &listener.name, user, reason);
                }
                _ => audit.logged_in(who, &listener.name, Err(reason)),
            },
            _ => {}
        }
    }
    accepted
}

/// Writes to the audit log which user the certificate of a client names, or why the certificate was refused. For a
/// listener with SASL, the audit log has the SASL login instead.
pub fn note_certificate(node: &Node, connection: &Connection) {
    let Some(audit) = &node.security.audit else { return };
    let (principal, login) = (connection.principal.borrow(), connection.login.borrow());
    let result = match &*login {
        LoginState::Refused(reason) => Err(reason.as_str()),
        LoginState::Unneeded if *principal != Principal::anonymous() => Ok("TLS certificate"),
        _ => return,
    };
    let who = AuditedClient { principal: principal.as_str(), address: connection.peer.ip() };
    audit.logged_in(who, &node.config.listeners[connection.listener].name, result);
}

/// Writes to the audit log and to the closed connections that a client at `peer` could not complete the TLS handshake.
pub fn note_handshake(node: &Node, peer: SocketAddr, listener: usize, reason: &str) {
    let (anonymous, reason) = (Principal::anonymous(), format!("the TLS handshake failed: {reason}"));
    if let Some(audit) = &node.security.audit {
        let who = AuditedClient { principal: anonymous.as_str(), address: peer.ip() };
        audit.logged_in(who, &node.config.listeners[listener].name, Err(&reason));
    }
    let tracker = ConnectionTracker::open(&node.clients.connections, peer, listener, anonymous);
    tracker.ended(&ConnectionEnd { reason: &reason, is_refusal: true });
}

/// Handles a message without a header, as old clients send them (KIP-43).
pub fn take_message(
    node: &Node,
    connection: &Connection,
    view: &View,
    message: &[u8],
    outbox: &mut Outbox,
) -> HandlerResult {
    match accept(node, connection, view, message) {
        Ok(answer) => {
            outbox.push_frame(&answer.message);
            HandlerResult::Done
        }
        // Such clients understand no error.
        Err(refusal) => refuse(node, connection, refusal.reason, |_| {}),
    }
}

/// Ends a connection after a failed login. `write` writes the response, which leaves after a delay, so that guessing
/// passwords takes time.
pub fn refuse(
    node: &Node,
    connection: &Connection,
    reason: String,
    write: impl FnOnce(&mut Outbox) + 'static,
) -> HandlerResult {
    let delay =
        node.security.authentication.at(connection.listener).map(|listener| listener.failure_delay).unwrap_or_default();
    HandlerResult::Later(Box::pin(async move {
        sleep(delay).await;
        DeferredResponse::WriteAndClose(Box::new(write), reason.into())
    }))
}
