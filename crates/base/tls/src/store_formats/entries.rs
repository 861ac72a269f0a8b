//! [`KeystoreEntries`]: the private keys and certificates of a keystore or truststore, before each key is paired with
//! its certificate.

use config_types::Password;
use rustls::pki_types::PrivateKeyDer;

/// The passwords with which a keystore or truststore is read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeystorePasswords<'a> {
    pub(crate) store: Option<&'a Password>,
    /// The password of the private keys, if it is not that of the store.
    pub(crate) key: Option<&'a Password>,
}

/// The private keys and certificates that were read from a keystore or truststore.
#[derive(Debug, Default)]
pub(crate) struct KeystoreEntries {
    pub(crate) keys: Vec<AliasedPrivateKey>,
    pub(crate) certificates: Vec<CertificateEntry>,
}

/// A private key with the name that it has in its store.
#[derive(Debug)]
pub(crate) struct AliasedPrivateKey {
    pub(crate) alias: String,
    pub(crate) key: PrivateKeyDer<'static>,
}

/// A certificate that was read from a store, encoded in DER.
#[derive(Debug)]
pub(crate) struct CertificateEntry {
    pub(crate) der: Vec<u8>,
    /// `true` if the store marks the certificate as trusted. Others belong to the chain of a private key.
    pub(crate) is_trusted: bool,
}
