//! Connects the requests of a client with its login: which ones are served, and how the connection ends when the login
//! fails.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use access::Principal;
use metadata::Image;
use metrics::requests;
use net::{CloseReason, ConnectionEnd, DeferredResponse, Outbox, PendingResponse, Revocation};
use replica_runtime::view::View;
use security::audit::AuditedClient;
use security::authentication::{LoginContext, LoginFailure, LoginState, RequestAuthenticationCheck, SaslAnswer};
use security::listeners::audience::ListenerAudience;
use tokio::sync::watch;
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
pub fn wait_for_jwks(node: &Node, connection: &Connection, frame: &[u8]) -> Option<PendingResponse> {
    let mut state = connection.login.borrow_mut();
    let LoginState::Exchanging(exchange) = &*state else { return None };
    let message = if exchange.is_raw { frame } else { message_in(frame)? };
    let listener = node.security.authentication.at(connection.listener)?;
    let wait = listener.wait_for_jwks(&mut state, message, node.clock.now_ms())?;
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
    let facts = context(node, view, requests::arrival());
    let accepted = listener.accept(&mut connection.login.borrow_mut(), message, facts);
    // Before the audit log, whose line must name the new principal.
    accepted.iter().for_each(|answer| connection.logged_in(answer));
    let (principal, state) = (connection.principal.borrow(), connection.login.borrow());
    let who = AuditedClient { principal: principal.as_str(), address: connection.peer.ip() };
    let claimed_user = match &*state {
        LoginState::Exchanging(exchange) => exchange.server.claimed_user(),
        _ => None,
    };
    if let (Ok(SaslAnswer { refused: Some(_), .. }) | Err(_), Some(user)) = (&accepted, claimed_user) {
        connection.tracker.set_refused_user(user);
    }
    match (&accepted, &*state) {
        // On the connection of a console's user, it is the node that has logged in again.
        (Ok(_), LoginState::LoggedIn(session)) if !connection.is_impersonated => {
            if let Some(audit) = &node.security.audit {
                audit.logged_in(who, &listener.name, Ok(session.mechanism.name()));
            }
        }
        (Ok(SaslAnswer { refused: Some(reason), .. }) | Err(LoginFailure { reason, is_repeated: false, .. }), _) => {
            note_refusal(node, who, &listener.name, claimed_user, reason);
        }
        _ => {}
    }
    accepted
}

/// Returns the flag that ends `connection` when its user is removed; `None` if its login doesn't rest on a stored
/// password. That of the nodes' own user is in their settings.
pub fn revocation(node: &Node, connection: &Connection) -> Option<Revocation> {
    let authentication = &node.security.authentication;
    let state = connection.login.borrow();
    let user = state.scram_user()?;
    let is_node = authentication.at(connection.listener)?.user_of_node() == Some(user);
    if is_node || connection.is_delegated.get() {
        return None;
    }

    let revocation = authentication.revocations.of(user);
    authentication.revocations.check(user, authentication.users(node.view().image()));
    Some(revocation)
}

/// Begins to end the connections of each user who is removed. `images` changes after each new view of the cluster.
pub fn end_connections_of_removed_users(node: &Arc<Node>, mut images: watch::Receiver<Arc<Image>>) {
    let weak = Arc::downgrade(node);
    node.coordinators.background.runtime().spawn(async move {
        while images.changed().await.is_ok() {
            let Some(node) = weak.upgrade() else { return };
            node.security.authentication.revocations.check_all(node.view().image());
        }
    });
}

/// Returns the facts with which a login is checked. `now` is on the monotonic clock.
pub fn context<'v>(node: &'v Node, view: &'v View, now: Duration) -> LoginContext<'v> {
    let image = node.security.authentication.users(view.image());
    LoginContext { image, delegation: view.delegation(), now_ms: node.clock.now_ms(), now }
}

/// Writes a refused login to the audit log and to the node's recent refusals. The client has not proved `claimed_user`.
pub fn note_refusal(node: &Node, who: AuditedClient<'_>, listener: &str, claimed_user: Option<&str>, reason: &str) {
    node.clients.refusals.refused_login(who.address, listener, claimed_user, reason);
    match (&node.security.audit, claimed_user) {
        (Some(audit), Some(user)) => audit.refused_user(who, listener, user, reason),
        (Some(audit), None) => audit.logged_in(who, listener, Err(reason)),
        (None, _) => {}
    }
}

/// Writes to the audit log which user the certificate of a client names, or why the certificate was refused. For a
/// listener with SASL, the audit log has the SASL login instead.
pub fn note_certificate(node: &Node, connection: &Connection) {
    let Some(audit) = &node.security.audit else { return };
    let (principal, login) = (connection.principal.borrow(), connection.login.borrow());
    let result = match &*login {
        LoginState::Refused(reason) => Err(reason.as_str()),
        // The console has written the login of its user.
        LoginState::Unneeded if *principal != Principal::anonymous() && !connection.is_impersonated => {
            Ok("TLS certificate")
        }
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
