//! Opens encrypted listeners with their certificates, and replaces certificates while the node runs.
//!
//! - `settings`: the source of a listener's certificate, from the `ssl.*` settings or `--tls`.
//! - `dynamic_configs`: the configs that clients set at run time, for example with `kafka-configs.sh`.
//! - `listener`: one [`EncryptedListener`] for each listener with TLS.
//! - `certificate_updates`: all listeners together. Handlers check a change here before the controller stores it.
//! - `certificate_renewal_thread`: the thread that looks for new files and configs.
//! - `node_certificate`: this node's certificate from the private CA, in `tls/`; `signing_requests` reaches the key of
//!   the CA, here or on another node.

mod certificate_owner_check;
mod certificate_renewal_thread;
mod certificate_updates;
mod dynamic_configs;
mod error;
mod listener;
mod node_certificate;
mod settings;
mod signing_requests;

pub use certificate_owner_check::{candidates, is_presented};
pub use certificate_renewal_thread::CertificateRenewalThread;
pub use certificate_updates::Certificates;
pub use dynamic_configs::ListenerConfigs;
pub use error::EncryptionError;
pub use listener::{EncryptedListener, Encryption, ListenerTlsSources};
pub use node_certificate::{DIR, certificate_names};
pub use settings::{CertificateFiles, ServeCertificateOptions, configured, has_keystore};
pub use signing_requests::{
    CertificateSigningError, PendingCertificateRequest, SignedCertificate, ask_for_certificate, connect_options,
};

#[cfg(test)]
mod tests;
