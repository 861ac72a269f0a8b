//! Impersonate (key 20020, Ottla's own), version 0: another broker hands its connection to a user of its console.

use std::net::IpAddr;

use access::{Operation, Principal, Resource};
use net::Outbox;
use security::audit::AuditedClient;
use security::listeners::audience::ListenerAudience;
use wire::messages::impersonate::{ImpersonateRequest, ImpersonateResponse};
use wire::{ErrorCode, KafkaError};

use crate::call::{Call, HandlerResult, ImpersonatedUser};

/// Makes the connection that of the user in the request, from the next request on. The sender has ClusterAction, which
/// `cluster_authorization` has checked.
pub fn handle(call: &Call<'_>, request: ImpersonateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let user = match check_sender(call).and_then(|()| user_in(&request)) {
        Ok(user) => user,
        Err(KafkaError { code: error_code, message }) => {
            let error_message = message.as_deref();
            call.authorization().note(Operation::ClusterAction, Resource::CLUSTER, false, error_message.unwrap_or(""));
            call.respond(outbox, &ImpersonateResponse { error_code, error_message, ..Default::default() });
            return HandlerResult::Done;
        }
    };
    let connection = call.connection;
    if let Some(audit) = &call.node.security.audit {
        let (node, address) = (connection.principal.borrow(), connection.peer.ip().to_canonical());
        let who = AuditedClient { principal: user.principal.as_str(), address: user.address };
        let listener = &call.node.config.listeners[connection.listener].name;
        audit.logged_in(who, listener, Ok(&format!("the console of {node} at {address}")));
    }
    connection.tracker.note_node_request();
    connection.next_user.set(Some(Box::new(user)));
    call.exempt_node();
    let responder = call.responder();
    // A deferred response ends the turn, so that no further request is served with the rights of the node.
    HandlerResult::later(async move {
        move |outbox: &mut Outbox| responder.respond(outbox, &ImpersonateResponse::default())
    })
}

/// Refuses a sender that would gain something by the request which it can't get otherwise.
fn check_sender(call: &Call<'_>) -> Result<(), KafkaError> {
    let Call { node, connection, view, .. } = *call;
    let has_logins = node.security.authentication.at(connection.listener).is_some();
    let is_other_user = connection.is_other_user(node);
    // With ClusterAction, a client can send Envelope as a super user and grant itself any right. At a listener that
    // leads to no controller, the sender must have that power in another way.
    let leads_to_controller = node.config.cluster.roles.controller
        && node.cluster.peer_admission.audience(connection.listener) == ListenerAudience::Everyone;
    let has_all_rights = || {
        leads_to_controller
            || (has_logins && !is_other_user)
            || call.authorization().may(Operation::Alter, Resource::CLUSTER)
    };
    let reason = if connection.is_impersonated || connection.is_delegated.get() {
        "the connection acts on behalf of a user already"
    } else if node.config.listeners[connection.listener].name != node.config.cluster.listener_between_brokers {
        "this is not the listener between brokers (inter.broker.listener.name)"
    } else if view.image().brokers().all(|broker| broker.id == node.config.node_id) {
        "the cluster has no other broker"
    } else if view.authorizer().is_none() && is_other_user {
        // Without ACLs everybody has ClusterAction, and could escape from a quota or forge the audit log.
        "without ACLs, all nodes must log in as the same user"
    } else if !has_all_rights() {
        "the node needs Alter on the cluster, beside ClusterAction"
    } else {
        return Ok(());
    };
    Err(KafkaError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, reason))
}

fn user_in(request: &ImpersonateRequest<'_>) -> Result<ImpersonatedUser, KafkaError> {
    match request.host.parse::<IpAddr>() {
        Ok(address) if !request.user.is_empty() => {
            Ok(ImpersonatedUser { principal: Principal::user(request.user), address })
        }
        _ => Err(KafkaError::new(ErrorCode::INVALID_REQUEST, "the name of a user and an IP address are needed")),
    }
}
