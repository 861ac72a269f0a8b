//! Signs the certificates of invited nodes while this one belongs to no cluster yet.
//!
//! The first nodes of a cluster wait for each other, and none can answer without a certificate. So the node with the
//! key of the CA can't wait for the cluster before it signs.

use std::path::PathBuf;

use api::call::Responder;
use handlers::security::node_certificate::{check_size, response};
use host::Disk;
use net::Outbox;
use security::encryption::{CertificateSigningError, PendingCertificateRequest, SignedCertificate};

/// The directory that may have the key of the CA.
pub struct PreJoinSigner {
    pub disk: Disk,
    pub dir: PathBuf,
}

impl PreJoinSigner {
    /// Responds to the text of a NodeCertificate request. Blocks on the disk, which delays only nodes that wait anyway.
    pub fn respond(&self, request: &str, now_ms: i64, responder: Responder, outbox: &mut Outbox) {
        responder.respond(outbox, &response(&self.sign(request, now_ms)));
    }

    fn sign(&self, request: &str, now_ms: i64) -> Result<SignedCertificate, CertificateSigningError> {
        check_size(request)?;
        match PendingCertificateRequest::check(&self.disk, &self.dir, request, now_ms)? {
            // Only members renew their certificates (ADR 19), and this node knows none.
            Some(invited) if invited.renewed().is_none() => invited.sign(false, now_ms),
            _ => Err(CertificateSigningError::Unavailable("the node has no cluster yet".to_owned())),
        }
    }
}
