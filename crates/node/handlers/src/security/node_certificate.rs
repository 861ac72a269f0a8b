//! NodeCertificate (key 20005), version 0: has the private CA of the cluster sign the certificate of a node. Only Ottla
//! has this API.
//!
//! All listeners serve it, because the request itself proves that its sender was invited or is a node. Only members of
//! the cluster get more time for their certificates.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use net::Outbox;
use security::encryption::{
    CertificateSigningError, PendingCertificateRequest, SignedCertificate, candidates, is_presented,
};
use wire::ErrorCode;
use wire::messages::node_certificate::{NodeCertificateRequest, NodeCertificateResponse};

/// The size of the largest request for a certificate, in bytes. One with a hundred long names is smaller.
const REQUEST_BYTES_MAX: usize = 100_000;

/// Responds with the certificate, once this node or another one that has the key of the CA has signed it.
pub fn handle(call: &Call<'_>, request: NodeCertificateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let (node, responder) = (Arc::clone(call.node), call.responder());
    if let Err(error) = check_size(request.request) {
        responder.respond(outbox, &response(&Err(error)));
        return HandlerResult::Done;
    }
    let (text, is_passed_on) = (request.request.to_owned(), request.is_passed_on);
    HandlerResult::later(async move {
        let signed = sign(&node, text, is_passed_on).await;
        move |outbox: &mut Outbox| responder.respond(outbox, &response(&signed))
    })
}

/// Refuses the text of a request if it is too large to be copied and parsed.
pub fn check_size(request: &str) -> Result<(), CertificateSigningError> {
    let too_large = || CertificateSigningError::Refused("the request for a certificate is too large".to_owned());
    (request.len() <= REQUEST_BYTES_MAX).then_some(()).ok_or_else(too_large)
}

/// Returns the response with a certificate, or with the reason why there is none.
pub fn response(signed: &Result<SignedCertificate, CertificateSigningError>) -> NodeCertificateResponse<'_> {
    let failed =
        |error_code, text| NodeCertificateResponse { error_code, error_message: Some(text), ..Default::default() };
    match signed {
        Ok(SignedCertificate { certificate, authority }) => {
            NodeCertificateResponse { certificate, authority, ..Default::default() }
        }
        Err(CertificateSigningError::Refused(text)) => failed(ErrorCode::INVALID_REQUEST, text.as_str()),
        Err(CertificateSigningError::Unavailable(text)) => failed(ErrorCode::BROKER_NOT_AVAILABLE, text.as_str()),
    }
}

async fn sign(node: &Node, request: String, is_passed_on: bool) -> Result<SignedCertificate, CertificateSigningError> {
    let (certificates, now_ms, text) = (Arc::clone(&node.security.certificates), node.clock.now_ms(), request.clone());
    let check =
        move || PendingCertificateRequest::check(&certificates.signing.disk, &certificates.signing.dir, &text, now_ms);
    let checked = node.pools.blocking_work.run(check).await;
    match checked.map_err(|error| CertificateSigningError::Unavailable(error.to_string()))?? {
        Some(pending) => {
            let Some((old, to_holder)) = pending.renewed() else { return pending.sign(false, now_ms) };
            let addresses = candidates(old, node.view().image(), &node.cluster.quorum.state().status);
            pending.sign(is_presented(addresses, to_holder).await, now_ms)
        }
        None if is_passed_on => {
            Err(CertificateSigningError::Unavailable("the node doesn't have the key of the cluster's CA".to_owned()))
        }
        None => {
            let image = Arc::clone(node.view().image());
            node.security.certificates.signing.ask_others(&request, &image).await
        }
    }
}
