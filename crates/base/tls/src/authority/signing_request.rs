//! [`CertificateRequest`]: a node's request for its certificate, which the private CA of the cluster signs on another
//! node.
//!
//! ```text
//! CERTIFICATE    the certificate that the node wants, signed by its own new key: only the names and the key count
//! CERTIFICATE    an invitation (`ottla cert node`), or the certificate that the node has had so far
//! SIGNATURE      made with the key of the second certificate, over the first one
//! ```
//!
//! So only somebody who was invited, or who is a node already, gets the certificate of a node. No private key leaves
//! its machine. A node that has left the cluster still has its certificate, but gets none that ends later.

use std::path::{Path, PathBuf};

use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use host::Disk;
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PublicKeyData, SignatureAlgorithm, SigningKey as _};
use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::UnixTime;
use rustls::server::ParsedCertificate;

use crate::authority::{
    Authority, AuthorityError, CA, CA_KEY, INVITATION_SUBJECT, SERVER_SUBJECT, is_current, new_key, params,
    read_identity, to_name, to_pem,
};
use crate::certificate::signature::key_parts;
use crate::certificate::{Certificate, SubjectAltName};
use crate::der::Malformed;
use crate::settings::Settings;
use crate::store_formats::entries::KeystorePasswords;
use crate::store_formats::pem;

/// The text before the signed bytes, so that the signature is worth nothing elsewhere.
const CONTEXT: &[u8] = b"request for the certificate of an ottla node\n";
/// The file with the private key and the certificate of a node that has no key of the CA.
const NODE: &str = "node.pem";
/// The label of the signature in PEM.
const SIGNATURE: &str = "SIGNATURE";
/// The largest number of names in the certificate of a node.
const NAMES_MAX: usize = 100;
/// The length of a public key for the curve P-256, in bytes.
const POINT_LEN: usize = 65;

/// A request for the certificate of a node, with the new private key that belongs to it.
#[derive(Debug)]
pub struct CertificateRequest {
    key: KeyPair,
    /// The public key in the request, with its algorithm, as certificates have it.
    public_key: Vec<u8>,
    text: String,
}

impl CertificateRequest {
    /// Makes a private key and a request for a certificate for `names`, which are host names and IP addresses.
    /// `identity` has the invitation, or the certificate that the node has had so far, each with its private key in
    /// PEM.
    pub fn new(identity: &[u8], names: &[String]) -> Result<CertificateRequest, AuthorityError> {
        let refused = |error: rcgen::Error| AuthorityError::Request(error.to_string());
        let (proof, proof_key) = read_identity(identity)
            .map_err(|error| AuthorityError::Request(format!("the invitation cannot be used: {error}")))?;
        let key = new_key().map_err(refused)?;
        let wanted = params(SERVER_SUBJECT, names)?.self_signed(&key).map_err(refused)?;
        let signature = proof_key.sign(&[CONTEXT, wanted.der()].concat()).map_err(refused)?;
        let wanted = Certificate::parse(wanted.der()).expect("rcgen writes valid certificates");
        let text = pem::write("CERTIFICATE", &wanted.der)
            + &pem::write("CERTIFICATE", &proof.der)
            + &pem::write(SIGNATURE, &signature);
        Ok(CertificateRequest { key, public_key: wanted.public_key, text })
    }

    /// Returns the request as the CA reads it. It has no secrets.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Stores the signed `certificate` with its private key, and the certificate of the `authority`, in the directory
    /// `dir`. Both are given in PEM.
    ///
    /// # Errors
    /// The certificate is for another key, or that CA hasn't signed it.
    pub fn accept(
        &self,
        disk: &Disk,
        dir: &Path,
        certificate: &[u8],
        authority: &[u8],
        now_ms: i64,
    ) -> Result<(), AuthorityError> {
        let read = |bytes| first_certificate(bytes).ok_or_else(|| refused("the answer has no certificate"));
        let (certificate, authority) = (read(certificate)?, read(authority)?);
        if certificate.public_key != self.public_key || !is_signed_by(&certificate, &authority, now_ms) {
            return Err(refused("the answer has the certificate of somebody else"));
        }
        let io = |file: PathBuf| |error| AuthorityError::Io { file, error };
        disk.create_dir_all(dir).map_err(io(dir.to_owned()))?;
        let (own, trusted) = (dir.join(NODE), dir.join(CA));
        let private = to_pem(&self.key, &certificate);
        disk.write_atomic(&trusted, authority.to_pem().as_bytes()).map_err(io(trusted.clone()))?;
        // Last, because the node has a certificate from then on.
        disk.write_private(&own, private.reveal().as_bytes()).map_err(io(own.clone()))
    }
}

/// Returns the certificate of the CA that made the `invitation`, which is given in PEM.
pub fn inviting_authority(invitation: &[u8]) -> Result<Certificate, AuthorityError> {
    let contents = pem::read(invitation, KeystorePasswords::default());
    let last = contents.ok().and_then(|contents| Certificate::parse(&contents.certificates.last()?.der).ok());
    let authority = last.filter(|last| last.is_authority);
    authority.ok_or_else(|| refused("the file is no invitation: `ottla cert node` makes one"))
}

/// A request for the certificate of a node whose proof the CA has checked.
#[derive(Debug)]
pub struct CheckedCertificateRequest {
    /// The invitation, or the certificate that the node has had so far.
    proof: Certificate,
    wanted: Certificate,
}

impl CheckedCertificateRequest {
    /// Returns the certificate that the node has had so far; `None` if the request has an invitation.
    pub fn renewed(&self) -> Option<&Certificate> {
        Some(&self.proof).filter(|proof| proof.subject.strip_prefix("CN=") != Some(INVITATION_SUBJECT))
    }
}

impl Authority {
    /// Checks the request of another node for its certificate.
    ///
    /// # Errors
    /// The request is damaged, or comes from somebody who was neither invited nor is a node.
    pub fn check_request(&self, request: &[u8], now_ms: i64) -> Result<CheckedCertificateRequest, AuthorityError> {
        let contents = pem::read(request, KeystorePasswords::default()).map_err(|_| refused("it is damaged"))?;
        let [wanted, proof] = &*contents.certificates else { return Err(refused("it is damaged")) };
        let signature = pem::find(request, SIGNATURE).ok_or_else(|| refused("it has no signature"))?;
        let proof = Certificate::parse(&proof.der).map_err(|Malformed| refused("it is damaged"))?;
        if !is_signed_by(&proof, self.certificate(), now_ms) {
            return Err(refused(
                "it comes from nobody who was invited: make an invitation with `ottla cert node`, and pass it with --cert",
            ));
        }
        let signer = point_of(&proof.public_key).ok_or_else(|| refused("its key has another algorithm"))?;
        let signer = UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, signer);
        let signed = [CONTEXT, &wanted.der].concat();
        // A certificate is public. Only this signature shows that the sender has its private key.
        signer.verify(&signed, &signature).map_err(|_| refused("its signature is wrong"))?;
        let wanted = Certificate::parse(&wanted.der).map_err(|Malformed| refused("it is damaged"))?;
        Ok(CheckedCertificateRequest { proof, wanted })
    }

    /// Signs the certificate of another node. `is_member` says that a node of the cluster has the certificate which the
    /// request renews. Otherwise the new one ends with the old one: a node that has moved needs other names before the
    /// cluster finds it.
    ///
    /// # Errors
    /// The request is damaged, or only asks for more time without `is_member`.
    pub fn sign_request(
        &self,
        request: &CheckedCertificateRequest,
        is_member: bool,
        now_ms: i64,
    ) -> Result<Certificate, AuthorityError> {
        let (wanted, of_outsider) = (&request.wanted, request.renewed().filter(|_| !is_member));
        // With the same names, the request could only be for more time, which a removed node must not get.
        if of_outsider.is_some_and(|old| old.names == wanted.names) {
            return Err(refused(
                "no node of the cluster presents the old certificate at its address; a node that was removed needs a \
                 new invitation (`ottla cert node`) when its certificate has expired",
            ));
        }
        let key = NodePublicKey(point_of(&wanted.public_key).ok_or_else(|| refused("its key has another algorithm"))?);
        let name = |name: &SubjectAltName| match name {
            SubjectAltName::Dns(_) | SubjectAltName::Ip(_) => Ok(name.to_string()),
            SubjectAltName::Other(..) => Err(refused("it has names of an unknown kind")),
        };
        if wanted.names.len() > NAMES_MAX {
            return Err(refused("it has too many names"));
        }
        let names: Vec<String> = wanted.names.iter().map(name).collect::<Result<_, _>>()?;
        // Only the names and the key come from the request; the CA sets all else.
        self.sign_server(&names, &key, now_ms, of_outsider.map(|old| old.not_after_ms))
    }
}

/// The certificate of a node whose cluster has the key of its private CA on another node.
#[derive(Clone, Debug)]
pub struct IssuedNodeCertificate {
    disk: Disk,
    dir: PathBuf,
}

impl IssuedNodeCertificate {
    /// Returns the certificate of a node in the directory `dir`; `None` if there is none, or if the directory has a
    /// CA's key.
    pub fn find(disk: &Disk, dir: &Path) -> Result<Option<IssuedNodeCertificate>, AuthorityError> {
        let has = |file: &str| {
            let file = dir.join(file);
            disk.exists(&file).map_err(|error| AuthorityError::Io { file, error })
        };
        let is_member = !has(CA_KEY)? && has(CA)? && has(NODE)?;
        Ok(is_member.then(|| IssuedNodeCertificate { disk: disk.clone(), dir: dir.to_owned() }))
    }

    /// Returns the settings of a listener that presents the certificate of the node and trusts the clients of its CA.
    pub fn server_settings(&self) -> Settings {
        Settings { keystore_location: Some(self.dir.join(NODE)), ..Authority::server_settings_in(&self.dir) }
    }

    /// Returns the certificate of the CA; `None` if its file is damaged.
    pub fn authority(&self) -> Result<Option<Certificate>, AuthorityError> {
        Ok(first_certificate(&self.read(CA)?))
    }

    /// Returns whether other nodes still accept the certificate, so that the node can renew it by itself.
    pub fn is_valid(&self, now_ms: i64) -> Result<bool, AuthorityError> {
        Ok(read_identity(&self.read(NODE)?).is_ok_and(|(own, _)| now_ms < own.not_after_ms))
    }

    /// Returns whether the certificate has exactly `names`, and doesn't end within 30 days.
    pub fn is_current(&self, names: &[String], now_ms: i64) -> Result<bool, AuthorityError> {
        let authority = self.authority()?;
        let own = read_identity(&self.read(NODE)?).ok().map(|(own, _)| own);
        Ok(own.zip(authority).is_some_and(|(own, authority)| is_current(&own, names, &authority, now_ms)))
    }

    /// Returns whether the certificate is for the host name or IP address `name`.
    pub fn has_name(&self, name: &str) -> Result<bool, AuthorityError> {
        Ok(read_identity(&self.read(NODE)?).is_ok_and(|(own, _)| own.names.contains(&to_name(name))))
    }

    /// Makes a request for the next certificate of the node.
    pub fn renewal(&self, names: &[String]) -> Result<CertificateRequest, AuthorityError> {
        CertificateRequest::new(&self.read(NODE)?, names)
    }

    /// Stores the next certificate of the node, and that of the CA.
    pub fn replace(
        &self,
        request: &CertificateRequest,
        certificate: &[u8],
        authority: &[u8],
        now_ms: i64,
    ) -> Result<(), AuthorityError> {
        request.accept(&self.disk, &self.dir, certificate, authority, now_ms)
    }

    fn read(&self, file: &str) -> Result<Vec<u8>, AuthorityError> {
        let file = self.dir.join(file);
        self.disk.read(&file).map_err(|error| AuthorityError::Io { file, error })
    }
}

/// The public key of another node: a point on the curve P-256.
struct NodePublicKey(Vec<u8>);

impl PublicKeyData for NodePublicKey {
    fn der_bytes(&self) -> &[u8] {
        &self.0
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ECDSA_P256_SHA256
    }
}

fn refused(reason: &str) -> AuthorityError {
    AuthorityError::Request(reason.to_owned())
}

fn first_certificate(bytes: &[u8]) -> Option<Certificate> {
    let contents = pem::read(bytes, KeystorePasswords::default()).ok()?;
    Certificate::parse(&contents.certificates.first()?.der).ok()
}

/// Returns whether `authority` has signed `certificate` for a node, and both are valid now. Certificates of clients
/// don't count.
fn is_signed_by(certificate: &Certificate, authority: &Certificate, now_ms: i64) -> bool {
    let mut roots = RootCertStore::empty();
    let Ok(parsed) = ParsedCertificate::try_from(&certificate.der) else { return false };
    let seconds = u64::try_from(now_ms / 1000).unwrap_or(0);
    let now = UnixTime::since_unix_epoch(std::time::Duration::from_secs(seconds));
    let algorithms = default_provider().signature_verification_algorithms.all;
    roots.add(authority.der.clone()).is_ok()
        && certificate.is_for_servers()
        && (authority.not_before_ms..=authority.not_after_ms).contains(&now_ms)
        && verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &[], now, algorithms).is_ok()
}

/// Returns the point in an encoded public key; `None` if the key isn't one for the curve P-256.
fn point_of(public_key: &[u8]) -> Option<Vec<u8>> {
    let (_, point) = key_parts(public_key)?;
    (point.len() == POINT_LEN).then(|| point.to_vec())
}

#[cfg(test)]
mod tests;
