//! [`Authority`]: a private certificate authority in a directory, for encrypted connections without any preparation.
//!
//! ```text
//! ca.pem        the certificate of the CA, which clients need to trust the server
//! ca-key.pem    its private key and certificate; whoever reads it can pass for any server and client
//! server.pem    the private key and the certificate of the server
//! ```
//!
//! Other nodes of a cluster have `ca.pem` without the key, and `node.pem` in place of `server.pem`
//! ([`IssuedNodeCertificate`](crate::IssuedNodeCertificate)).
//!
//! Only the owner can read the files with keys. Each file is replaced as a whole, so a crash leaves the old or the new
//! one.

pub(crate) mod signing_request;

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use config_types::Password;
use host::Disk;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData,
};
use rustls::pki_types::PrivateKeyDer;
use time::OffsetDateTime;

use crate::certificate::{Certificate, SubjectAltName};
use crate::settings::Settings;
use crate::store_formats::entries::KeystorePasswords;
use crate::store_formats::pem;
use crate::store_formats::store_error::StoreError;

pub(crate) const CA: &str = "ca.pem";
pub(crate) const CA_KEY: &str = "ca-key.pem";
pub(crate) const SERVER: &str = "server.pem";

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const CA_DAYS: u32 = 3650;
const SERVER_DAYS: u32 = 365;
/// The number of days before the server's certificate expires at which a new one is made.
const RENEW_DAYS: i64 = 30;

/// The subject of the server's certificate. Renewals keep it, as Kafka's rules for changes while running demand.
pub(crate) const SERVER_SUBJECT: &str = "ottla";

/// The subject of an invitation.
pub(crate) const INVITATION_SUBJECT: &str = "ottla invitation";

/// A private certificate authority, which signs the certificates of one server and its clients. Its files lie in one
/// directory.
#[derive(Debug)]
pub struct Authority {
    disk: Disk,
    dir: PathBuf,
    certificate: Certificate,
    key: KeyPair,
}

/// A client's private key and certificate.
#[derive(Clone, Debug)]
pub struct ClientCertificate {
    pub certificate: Certificate,
    /// The private key and the certificate in PEM, as `ssl.keystore.location` wants them in a file.
    pub pem: Password,
}

/// The reason why a private certificate authority cannot be used, or cannot make a certificate.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    /// A file of the CA cannot be read or written.
    #[error("{}: {error}", file.display())]
    Io {
        /// The path of the file that cannot be read or written.
        file: PathBuf,
        /// The operating system's error.
        error: io::Error,
    },
    /// The file with the CA's key is damaged.
    #[error(
        "{}: {error}; restore the file, or remove it together with ca.pem: a new CA is made at the next start, \
         and every client needs its ca.pem",
        file.display()
    )]
    Damaged {
        /// The path of the damaged file.
        file: PathBuf,
        /// The reason why the content of the file is refused.
        error: StoreError,
    },
    /// The certificate of the CA has expired.
    #[error(
        "the certificate authority in {} expired on {end}; remove ca.pem and ca-key.pem: a new one is made at the next \
         start, and every client needs its ca.pem",
        dir.display()
    )]
    Ended {
        /// The directory of the CA.
        dir: PathBuf,
        /// The last day on which the certificate was valid, such as `2027-12-31`.
        end: String,
    },
    /// The request for the certificate of a node cannot be made, or the CA refuses it. The text is the reason.
    #[error("the request for a certificate of this node is refused: {0}")]
    Request(String),
    /// No certificate can be made for a host or client with this name.
    #[error("no certificate can be made for {name}: {reason}")]
    Name {
        /// The name of the host or client for which no certificate can be made.
        name: String,
        /// The reason why the name is refused.
        reason: String,
    },
}

impl Authority {
    /// Opens the CA in the directory `dir`, or makes a new one there. `now_ms` is the present time in milliseconds
    /// since 1970.
    pub fn open(disk: &Disk, dir: &Path, now_ms: i64) -> Result<Authority, AuthorityError> {
        let file = dir.join(CA_KEY);
        let io = |file: &Path| {
            let file = file.to_owned();
            move |error| AuthorityError::Io { file, error }
        };
        if !disk.exists(&file).map_err(io(&file))? {
            disk.create_dir_all(dir).map_err(io(dir))?;
            let text = new_authority(now_ms)?;
            disk.write_private(&file, text.reveal().as_bytes()).map_err(io(&file))?;
        }
        // Key and certificate lie in one file, so a crash cannot leave one without the other.
        let bytes = disk.read(&file).map_err(io(&file))?;
        let (certificate, key) = read_identity(&bytes).map_err(|error| AuthorityError::Damaged { file, error })?;
        if certificate.not_after_ms <= now_ms {
            return Err(AuthorityError::Ended { dir: dir.to_owned(), end: certificate.end_date() });
        }
        let public = pem::write("CERTIFICATE", &certificate.der);
        let public_file = dir.join(CA);
        // The public copy follows from that file, and is written again if a crash or an operator has lost it.
        if disk.read(&public_file).ok().as_deref() != Some(public.as_bytes()) {
            disk.write_atomic(&public_file, public.as_bytes()).map_err(io(&public_file))?;
        }
        Ok(Authority { disk: disk.clone(), dir: dir.to_owned(), certificate, key })
    }

    /// Opens the CA whose key is in the directory `dir`; `None` if there is no key, because another node has it.
    pub fn find(disk: &Disk, dir: &Path, now_ms: i64) -> Result<Option<Authority>, AuthorityError> {
        let file = dir.join(CA_KEY);
        match disk.exists(&file).map_err(|error| AuthorityError::Io { file, error })? {
            true => Authority::open(disk, dir, now_ms).map(Some),
            false => Ok(None),
        }
    }

    /// Returns the certificate of the CA.
    pub fn certificate(&self) -> &Certificate {
        &self.certificate
    }

    /// Returns the path of the CA's certificate, which clients need to trust the server.
    pub fn certificate_file(&self) -> PathBuf {
        self.dir.join(CA)
    }

    /// Makes a certificate for the server if there is none for exactly `names`, or if it ends within 30 days. Returns
    /// whether a new one was made, which [`Listener::reload`](crate::Listener::reload) then finds. Names are host names
    /// and IP addresses.
    ///
    /// To be called at the start of the server and once a day.
    pub fn renew_server(&self, names: &[String], now_ms: i64) -> Result<bool, AuthorityError> {
        let file = self.dir.join(SERVER);
        let old = self.disk.read(&file).ok().and_then(|bytes| read_identity(&bytes).ok());
        if old.is_some_and(|(old, _)| is_current(&old, names, &self.certificate, now_ms)) {
            return Ok(false);
        }
        let key = new_key().map_err(|error| refused(SERVER_SUBJECT, &error))?;
        let pem = to_pem(&key, &self.sign_server(names, &key, now_ms, None)?);
        let written = self.disk.write_private(&file, pem.reveal().as_bytes());
        written.map_err(|error| AuthorityError::Io { file, error })?;
        Ok(true)
    }

    /// Signs the certificate of a server with the public key `key`, for host names and IP addresses. It ends after a
    /// year, or at `end_ms`, in milliseconds since 1970.
    pub(crate) fn sign_server(
        &self,
        names: &[String],
        key: &impl PublicKeyData,
        now_ms: i64,
        end_ms: Option<i64>,
    ) -> Result<Certificate, AuthorityError> {
        let mut params = node_params(params(SERVER_SUBJECT, names)?);
        set_validity(&mut params, now_ms, SERVER_DAYS);
        params.not_after = end_ms.map_or(params.not_after, date);
        self.sign(SERVER_SUBJECT, params, key)
    }

    /// Returns the settings of a listener that presents the server's certificate and trusts the clients of this CA.
    pub fn server_settings(&self) -> Settings {
        Authority::server_settings_in(&self.dir)
    }

    /// Returns [`Authority::server_settings`] for the CA in the directory `dir`, without opening it.
    pub fn server_settings_in(dir: &Path) -> Settings {
        Settings {
            keystore_location: Some(dir.join(SERVER)),
            truststore_location: Some(dir.join(CA)),
            allow_san_changes: true,
            ..Settings::default()
        }
    }

    /// Makes a private key and a certificate for the client `name`, valid for `valid_days`. Brokers then know the
    /// client as `User:CN=name`.
    ///
    /// # Errors
    /// The name is that of nodes or of invitations. Case doesn't count, because rules for principals may change it.
    pub fn new_client(&self, name: &str, valid_days: u32, now_ms: i64) -> Result<ClientCertificate, AuthorityError> {
        if [SERVER_SUBJECT, INVITATION_SUBJECT].iter().any(|reserved| reserved.eq_ignore_ascii_case(name)) {
            let reason =
                "nodes have this name, so the client would have their permissions; choose another one".to_owned();
            return Err(AuthorityError::Name { name: name.to_owned(), reason });
        }
        let mut params = params(name, &[])?;
        // Without `ServerAuth`, a client can neither pose as a broker nor ask for the certificate of a node.
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.sign_new_key(name, params, valid_days, now_ms)
    }

    /// Makes an invitation: a private key and a certificate with which a new node gets its own one from the cluster
    /// ([`CertificateRequest`](crate::CertificateRequest)). It is valid for `valid_days`, and for no host. The
    /// certificate of the CA follows in the PEM text, so that the new node knows whom to trust.
    pub fn new_invitation(&self, valid_days: u32, now_ms: i64) -> Result<ClientCertificate, AuthorityError> {
        let params = node_params(params(INVITATION_SUBJECT, &[])?);
        let made = self.sign_new_key(INVITATION_SUBJECT, params, valid_days, now_ms)?;
        let pem = Password::new([made.pem.reveal(), &*self.certificate.to_pem()].concat());
        Ok(ClientCertificate { pem, ..made })
    }

    fn sign_new_key(
        &self,
        name: &str,
        mut params: CertificateParams,
        valid_days: u32,
        now_ms: i64,
    ) -> Result<ClientCertificate, AuthorityError> {
        let key = new_key().map_err(|error| refused(name, &error))?;
        set_validity(&mut params, now_ms, valid_days);
        let certificate = self.sign(name, params, &key)?;
        Ok(ClientCertificate { pem: to_pem(&key, &certificate), certificate })
    }

    fn sign(
        &self,
        name: &str,
        mut params: CertificateParams,
        key: &impl PublicKeyData,
    ) -> Result<Certificate, AuthorityError> {
        // No certificate outlives its CA.
        params.not_after = params.not_after.min(date(self.certificate.not_after_ms));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        let authority = authority_params(&self.certificate.subject);
        let signed = params.signed_by(key, &Issuer::from_params(&authority, &self.key));
        let signed = signed.map_err(|error| refused(name, &error))?;
        Ok(Certificate::parse(signed.der()).expect("rcgen writes valid certificates"))
    }
}

impl ClientCertificate {
    /// Writes the client's private key and certificate to `file`, which only its owner can read.
    pub fn write(&self, disk: &Disk, file: &Path) -> Result<(), AuthorityError> {
        let written = disk.write_private(file, self.pem.reveal().as_bytes());
        written.map_err(|error| AuthorityError::Io { file: file.to_owned(), error })
    }
}

/// Returns whether the certificate of a server is for exactly `names`, signed by `authority`, and doesn't end within 30
/// days.
pub(crate) fn is_current(own: &Certificate, names: &[String], authority: &Certificate, now_ms: i64) -> bool {
    let wanted: BTreeSet<SubjectAltName> = names.iter().map(|name| to_name(name)).collect();
    own.names == wanted && own.issuer_der == authority.subject_der && own.days_left(now_ms) >= RENEW_DAYS
}

fn refused(name: &str, error: &rcgen::Error) -> AuthorityError {
    AuthorityError::Name { name: name.to_owned(), reason: error.to_string() }
}

/// Makes a private key with the curve P-256, which every client knows and which signs fastest.
pub(crate) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

/// Makes the private key and the certificate of a new CA, which may sign other certificates, and returns both in PEM.
fn new_authority(now_ms: i64) -> Result<Password, AuthorityError> {
    let refused = |error: rcgen::Error| refused("the CA", &error);
    let key = new_key().map_err(refused)?;
    // Clients tell CAs apart by their names.
    let id: String = key.public_key_raw().iter().rev().take(4).map(|byte| format!("{byte:02x}")).collect();
    let mut params = authority_params(&format!("CN=Ottla private CA {id}"));
    set_validity(&mut params, now_ms, CA_DAYS);
    let signed = params.self_signed(&key).map_err(refused)?;
    let certificate = Certificate::parse(signed.der()).expect("rcgen writes valid certificates");
    Ok(to_pem(&key, &certificate))
}

/// Returns the parameters of a CA's certificate. `subject` is its distinguished name: `CN=` and a text without special
/// characters.
fn authority_params(subject: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = common_name(subject.strip_prefix("CN=").unwrap_or(subject));
    // A path length of 0: no certificate below this one may be a CA.
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

pub(crate) fn params(subject: &str, names: &[String]) -> Result<CertificateParams, AuthorityError> {
    let params = CertificateParams::new(names);
    let mut params =
        params.map_err(|error| AuthorityError::Name { name: names.join(", "), reason: error.to_string() })?;
    params.distinguished_name = common_name(subject);
    Ok(params)
}

/// Adds the purposes of a node's certificate. Nodes present it to each other as clients, too.
fn node_params(mut params: CertificateParams) -> CertificateParams {
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished_name = DistinguishedName::new();
    distinguished_name.push(DnType::CommonName, name);
    distinguished_name
}

/// Makes a certificate valid for `days` from now on, and already since a day ago, for clients whose clock is slow.
fn set_validity(params: &mut CertificateParams, now_ms: i64, days: u32) {
    params.not_before = date(now_ms - DAY_MS);
    params.not_after = date(now_ms + DAY_MS * i64::from(days));
}

fn date(time_ms: i64) -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(time_ms / 1000).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

pub(crate) fn to_name(name: &str) -> SubjectAltName {
    name.parse::<IpAddr>().map_or_else(|_| SubjectAltName::Dns(name.to_owned()), SubjectAltName::Ip)
}

pub(crate) fn to_pem(key: &KeyPair, certificate: &Certificate) -> Password {
    Password::new(pem::write("PRIVATE KEY", key.serialized_der()) + &pem::write("CERTIFICATE", &certificate.der))
}

/// Reads the certificate and the private key from a file that [`to_pem`] wrote.
pub(crate) fn read_identity(bytes: &[u8]) -> Result<(Certificate, KeyPair), StoreError> {
    let contents = pem::read(bytes, KeystorePasswords::default())?;
    let certificate = contents.certificates.first().ok_or(StoreError::NoCertificateForKey)?;
    let key = match contents.keys.first().map(|entry| &entry.key) {
        Some(PrivateKeyDer::Pkcs8(key)) => KeyPair::try_from(key).map_err(|_| StoreError::UnsupportedKey)?,
        _ => return Err(StoreError::NoKey),
    };
    Ok((Certificate::parse(&certificate.der)?, key))
}

#[cfg(test)]
mod tests;
