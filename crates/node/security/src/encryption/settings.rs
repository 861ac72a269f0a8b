//! Reads the `ssl.*` settings of a listener, and adds those from the command line.

use std::path::{Path, PathBuf};

use config::Config;
use host::Disk;
use tls::{Password, Settings};

use super::dynamic_configs::ListenerConfigs;
use super::error::EncryptionError;

/// The source of the certificate with which a broker encrypts its listeners without `ssl.*` settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServeCertificateOptions {
    /// A private certificate authority, which the broker keeps in the first data directory (`--tls`).
    Private {
        /// `true` to accept clients without a certificate on every address (`--tls-anyone`). Otherwise they need a
        /// certificate on every address that other machines can reach.
        anyone: bool,
    },
    /// The operator's own certificate and private key, in two PEM files (`--tls-cert`, `--tls-key`).
    Files {
        /// The path of the PEM file with the certificate, which is followed there by the certificates of its issuers.
        certificate: PathBuf,
        /// The path of the PEM file with the private key of the certificate.
        key: PathBuf,
    },
}

/// The settings of an encrypted listener whose certificate and private key are two PEM files (`--tls-cert`,
/// `--tls-key`).
#[derive(Debug)]
pub struct CertificateFiles {
    /// The `ssl.*` settings of the listener, still without certificate and private key.
    pub settings: Settings,
    /// The path of the PEM file with the certificate.
    pub certificate: PathBuf,
    /// The path of the PEM file with the private key of the certificate.
    pub key: PathBuf,
}

impl CertificateFiles {
    /// Reads the certificate and the private key, and returns the listener's settings with both.
    pub fn read(&self, disk: &Disk) -> Result<Settings, EncryptionError> {
        let read = |path: &Path| match disk.read(path) {
            Ok(bytes) => Ok(Password::new(String::from_utf8_lossy(&bytes))),
            Err(source) => Err(EncryptionError::File { path: path.to_owned(), source }),
        };
        let (chain, key) = (read(&self.certificate)?, read(&self.key)?);
        // A later error would name `ssl.*` settings that the operator hasn't set.
        tls::check_key_pair(&key, &chain, self.settings.key_password.as_ref()).map_err(|source| {
            EncryptionError::KeyPair { certificate: self.certificate.clone(), key: self.key.clone(), source }
        })?;
        Ok(Settings {
            keystore_location: None,
            keystore_password: None,
            keystore_certificate_chain: Some(chain),
            keystore_key: Some(key),
            // The operator chose the new files, so other names in them are no accident.
            allow_dn_changes: true,
            allow_san_changes: true,
            ..self.settings.clone()
        })
    }
}

/// The source of the certificate that a listener presents to its clients.
#[derive(Debug)]
pub enum CertificateSource {
    /// The `ssl.*` settings at startup. Configs that clients set at run time replace the keystore and the truststore in
    /// them.
    Settings(Settings),
    /// The operator's own certificate and private key (`--tls-cert`, `--tls-key`).
    Files(CertificateFiles),
    /// The private certificate authority of `--tls`, whose files the settings name.
    Authority(Settings),
}

impl CertificateSource {
    /// Returns whether clients can replace the certificate by configs.
    pub fn takes_configs(&self) -> bool {
        matches!(self, CertificateSource::Settings(_))
    }

    /// Returns the settings that the listener `name` should have now. `stored` has the configs that clients have set.
    pub fn settings(&self, disk: &Disk, name: &str, stored: &ListenerConfigs) -> Result<Settings, EncryptionError> {
        match self {
            CertificateSource::Settings(at_startup) => Ok(stored.apply(at_startup, name)),
            CertificateSource::Files(files) => files.read(disk),
            CertificateSource::Authority(settings) => Ok(settings.clone()),
        }
    }
}

/// Returns the `ssl.*` settings that the listener `name` has in `config`.
pub fn configured(config: &Config, name: &str) -> Result<Settings, EncryptionError> {
    let read = Settings::read(|key| config.listener_value(name, key).map(str::to_owned));
    // The warnings are about keys without effect, which the configuration has already reported.
    let settings = read.map(|(settings, _)| settings);
    settings.map_err(|error| EncryptionError::Settings { listener: name.to_owned(), error: error.into() })
}

/// Returns whether the settings of a listener contain a private key with its certificate, or the path of a keystore
/// that does.
pub fn has_keystore(settings: &Settings) -> bool {
    settings.keystore_location.is_some() || settings.keystore_key.is_some()
}
