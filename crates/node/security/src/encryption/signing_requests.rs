//! [`CertificateSigner`]: has the private CA of the cluster sign the certificates of nodes. One node has its key, or
//! several do.

use std::path::{Path, PathBuf};
use std::time::Duration;

use host::Disk;
use metadata::Image;
use net::outgoing::{Address, CallError, ClientSecurity, ConnectOptions, Connection, Tls};
use record::BrokerId;
use tls::{Authority, AuthorityError, Certificate, CheckedCertificateRequest};
use wire::ErrorCode;
use wire::messages::node_certificate::{NodeCertificateRequest, NodeCertificateResponse};

use crate::security_protocol::protocol_of;

/// The longest time for opening a connection to another node, and for its response.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The size of the largest response with a certificate, in bytes.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// The certificate of a node, and that of the CA that has signed it. Both are in PEM.
#[derive(Debug)]
pub struct SignedCertificate {
    pub certificate: String,
    /// The certificate of the CA.
    pub authority: String,
}

/// The reason why a node gets no certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateSigningError {
    /// The CA refuses the request, or a file cannot be used. The text says what to do.
    #[error("{0}")]
    Refused(String),
    /// No node that has the key of the CA has answered. The text names the last reason.
    #[error("{0}")]
    Unavailable(String),
}

/// The way to the key of the cluster's private CA: in this node's directory, or on another node.
pub struct CertificateSigner {
    /// The disk with the directory of the CA.
    pub disk: Disk,
    /// The directory that may have the key of the CA.
    pub dir: PathBuf,
    pub node: BrokerId,
    /// The name of the listener at which brokers serve each other.
    pub listener: String,
    /// The settings of connections to other brokers.
    pub connect: ConnectOptions,
}

/// A checked request for the certificate of a node, with the CA that can sign it.
pub struct PendingCertificateRequest {
    authority: Authority,
    request: CheckedCertificateRequest,
    /// The options of connections that trust only the certificate which the request renews; `None` for an invitation.
    to_holder: Option<ConnectOptions>,
}

impl PendingCertificateRequest {
    /// Reads the CA's files in `dir`, and checks a node's request for a certificate.
    /// Returns `None` if this node lacks the CA's key.
    pub fn check(
        disk: &Disk,
        dir: &Path,
        request: &str,
        now_ms: i64,
    ) -> Result<Option<PendingCertificateRequest>, CertificateSigningError> {
        let Some(authority) = Authority::find(disk, dir, now_ms)? else { return Ok(None) };
        let request = authority.check_request(request.as_bytes(), now_ms)?;
        let to_holder = request.renewed().map(|old| to_holder(&authority, old)).transpose()?;
        Ok(Some(PendingCertificateRequest { authority, request, to_holder }))
    }

    /// Returns the certificate that the request renews, and connection options that trust only that certificate.
    /// Returns `None` for a request with an invitation.
    pub fn renewed(&self) -> Option<(&Certificate, &ConnectOptions)> {
        self.request.renewed().zip(self.to_holder.as_ref())
    }

    /// Signs the certificate. `is_member` says that a node of the cluster has the renewed one.
    pub fn sign(&self, is_member: bool, now_ms: i64) -> Result<SignedCertificate, CertificateSigningError> {
        let signed = self.authority.sign_request(&self.request, is_member, now_ms)?;
        tracing::info!(certificate = %signed, "signed the certificate of a node");
        Ok(SignedCertificate { certificate: signed.to_pem(), authority: self.authority.certificate().to_pem() })
    }
}

impl CertificateSigner {
    /// Asks the other brokers in `image`, one after the other, until one of them signs the certificate.
    pub async fn ask_others(&self, request: &str, image: &Image) -> Result<SignedCertificate, CertificateSigningError> {
        // Marked, so that nodes without the key don't pass the request around in a circle.
        let request = NodeCertificateRequest { request, is_passed_on: true };
        let mut failure = CertificateSigningError::Unavailable("this node knows of no other running node".to_owned());
        for broker in image.brokers().filter(|broker| broker.id != self.node && !broker.fenced) {
            let endpoint = broker.endpoint_for_brokers(&self.listener, protocol_of(&self.connect));
            let Some(endpoint) = endpoint else { continue };
            let address = Address { host: endpoint.host.to_string(), port: endpoint.port };
            match ask_for_certificate(&address, &self.connect, &request).await {
                Ok(signed) => return Ok(signed),
                // The refusal of a CA says more than the silence of other nodes.
                Err(CertificateSigningError::Unavailable(_))
                    if matches!(failure, CertificateSigningError::Refused(_)) => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

/// Returns the options of connections that present the certificate of this node, and trust only `certificate`.
fn to_holder(authority: &Authority, certificate: &Certificate) -> Result<ConnectOptions, CertificateSigningError> {
    let own = authority.server_settings().keystore_location;
    let tls = Tls::read(|key| match key {
        "ssl.keystore.location" => Some(own.as_ref()?.to_string_lossy().into_owned()),
        "ssl.truststore.certificates" => Some(certificate.to_pem()),
        _ => None,
    });
    let tls = tls.map_err(|error| CertificateSigningError::Unavailable(error.to_string()))?;
    // The node that has asked must get the result in its own time.
    let options = connect_options(ClientSecurity { tls: Some(tls), sasl: None });
    Ok(ConnectOptions { connect_timeout: TIMEOUT * 3 / 4, ..options })
}

/// Returns the options of connections over which a node asks for a certificate.
pub fn connect_options(protection: ClientSecurity) -> ConnectOptions {
    ConnectOptions {
        client_id: "ottla-node".to_owned(),
        software: "ottla",
        connect_timeout: TIMEOUT,
        request_timeout: TIMEOUT,
        max_response_bytes: RESPONSE_BYTES_MAX,
        protection,
    }
}

/// Asks the node at `address` to have a certificate signed.
pub async fn ask_for_certificate(
    address: &Address,
    options: &ConnectOptions,
    request: &NodeCertificateRequest<'_>,
) -> Result<SignedCertificate, CertificateSigningError> {
    let unavailable = |error: CallError| CertificateSigningError::Unavailable(error.to_string());
    let connection = Connection::open(address, options).await.map_err(|error| unavailable(error.into()))?;
    let response = connection.call_unlisted(request).await.map_err(unavailable)?;
    let response = response.read::<NodeCertificateResponse<'_>>().map_err(unavailable)?;
    let text = || response.error_message.map_or_else(|| response.error_code.to_string(), str::to_owned);
    match response.error_code {
        ErrorCode::NONE => Ok(SignedCertificate {
            certificate: response.certificate.to_owned(),
            authority: response.authority.to_owned(),
        }),
        ErrorCode::BROKER_NOT_AVAILABLE => Err(CertificateSigningError::Unavailable(text())),
        _ => Err(CertificateSigningError::Refused(text())),
    }
}

impl From<AuthorityError> for CertificateSigningError {
    fn from(error: AuthorityError) -> CertificateSigningError {
        CertificateSigningError::Refused(error.to_string())
    }
}
