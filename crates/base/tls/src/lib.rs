//! Certificates, keys and trust for encrypted connections.
//!
//! ```text
//! Settings (Kafka's ssl.* keys) --> Listener --> Server: rustls::ServerConfig, certificates, principals
//!                               \-> client() --> rustls::ClientConfig
//! Authority (a private CA)      --> a server's and clients' certificates as PEM files, which Settings name
//! CertificateRequest            --> the certificate of another server, which the Authority signs
//! ```
//!
//! `rustls` does the encryption and verifies the usual certificates, and `x509-parser` reads them. This crate reads the
//! stores that Kafka's users have (PEM, PKCS#12, JKS), understands Java's names, and follows Kafka's rules for
//! principals and for certificates that change while a broker runs.
//!
//! | folder | holds |
//! |---|---|
//! | `settings` | the keys `ssl.*`, with their errors and warnings |
//! | `store_formats` | the decoders of PEM, PKCS#12 and JKS |
//! | `keystore` | the keys and certificates of a store, and the choice of the one to present |
//! | `certificate` | the names, dates and signature of a certificate |
//! | `trust` | the decision whether the certificate of a peer is trusted |
//! | `listener` | the configuration of a listener, and its replacement at run time |
//! | `authority` | the private CA, and the certificates that it signs for nodes |
//!
//! Nothing here opens a socket, logs, or reads a clock: warnings are returned as values and times are arguments.
//! Passwords and keys are in no error and no `Debug` text.

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod authority;
mod certificate;
mod client_config;
mod der;
mod keystore;
mod listener;
mod principal_mapper;
mod server_config;
mod settings;
mod store_formats;
#[cfg(test)]
mod test_keystores;
mod trust;

pub use authority::signing_request::{
    CertificateRequest, CheckedCertificateRequest, IssuedNodeCertificate, inviting_authority,
};
pub use authority::{Authority, AuthorityError, ClientCertificate};
pub use certificate::{Certificate, Fingerprint, SubjectAltName};
pub use client_config::client;
pub use config_types::Password;
pub use keystore::store_files::check_key_pair;
pub use listener::in_memory_handshake::handshake;
pub use listener::{Listener, TlsReloadError};
pub use principal_mapper::{MappingRuleError, PrincipalError, PrincipalMapper};
pub use rustls;
pub use server_config::Server;
pub use settings::config_error::ConfigError;
pub use settings::config_warning::TlsConfigWarning;
pub use settings::{ClientAuth, Settings};
pub use store_formats::store_error::StoreError;
pub use trust::PeerCertificateError;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
