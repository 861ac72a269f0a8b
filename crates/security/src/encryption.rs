//! Opens encrypted listeners with their certificates, and replaces certificates while the node runs.
//!
//! ```text
//! ssl.* settings, --tls --> settings --> listener (EncryptedListener) <-- certificates <-- renewal: a thread that looks for new
//!                           authority (a private CA in `tls/`) ------------^    ^          files and configs
//!                             signing: the key of the CA, here or on another node
//!                           stored: configs that clients set (kafka-configs.sh) +- handlers: checks before a change
//! ```

mod certificates;
mod dynamic_configs;
mod error;
mod listener;
mod member_check;
mod private_authority;
mod renewal;
mod settings;
mod signing_requests;

pub use certificates::Certificates;
pub use dynamic_configs::ListenerConfigs;
pub use error::EncryptionError;
pub use listener::{EncryptedListener, Encryption, EncryptionSources};
pub use member_check::{candidates, is_presented};
pub use private_authority::{DIR, certificate_names};
pub use renewal::RenewalThread;
pub use settings::{CertificateFiles, ServeTls, configured, has_keystore};
pub use signing_requests::{SignedCertificate, SigningError, ask_for_certificate, connect_options};

#[cfg(test)]
mod tests;
