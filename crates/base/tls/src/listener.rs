//! [`Listener`]: the TLS configuration of an encrypted listener, which can be replaced while connections use it.

pub(crate) mod in_memory_handshake;

use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use host::Disk;
use parking_lot::Mutex;
use rustls::ClientConfig;

use crate::certificate::Certificate;
use crate::client_config::client_config;
use crate::keystore::store_files::KeystoreFiles;
use crate::listener::in_memory_handshake::handshake;
use crate::server_config::Server;
use crate::settings::Settings;
use crate::settings::config_error::ConfigError;
use crate::settings::config_warning::TlsConfigWarning;
use crate::trust::Truststore;

/// The TLS configuration of an encrypted listener, which can be replaced while connections use it.
///
/// New connections use the newest configuration; existing ones keep theirs. [`Listener::current`] takes no lock.
#[derive(Debug)]
pub struct Listener {
    disk: Disk,
    current: ArcSwap<Server>,
    client: ArcSwapOption<ClientConfig>,
    replacing: Mutex<TlsReloadState>,
    is_own_client: bool,
}

/// The settings and files of the present configuration, which only its replacement needs.
#[derive(Debug)]
struct TlsReloadState {
    settings: Settings,
    /// The hash of the keystore and truststore at the last attempt to use them, successful or not.
    hash: [u8; 32],
    /// The client with which the next replacement is tested; `None` if it need not be trusted. The client accepts every
    /// host name.
    tester: Option<Arc<ClientConfig>>,
}

/// A TLS configuration that may replace the one in use.
struct ValidatedTlsConfig {
    server: Server,
    tester: Option<Arc<ClientConfig>>,
    warnings: Vec<TlsConfigWarning>,
}

/// The reason why a new TLS configuration of a listener is refused. The old one stays in use.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TlsReloadError {
    /// The settings, or the files that they name, cannot be used.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The new keystore has more or fewer private keys than the one in use.
    #[error("the keystore has {new} private keys instead of {old}; a restart allows it")]
    KeyCount {
        /// The number of private keys in the keystore in use.
        old: usize,
        /// The number of private keys in the refused keystore.
        new: usize,
    },
    /// The new certificate has another distinguished name than the one in use.
    #[error("the new certificate is for {new} instead of {old}; ssl.allow.dn.changes=true allows it")]
    Subject {
        /// The distinguished name of the certificate in use.
        old: String,
        /// The distinguished name of the refused certificate.
        new: String,
    },
    /// The new certificate lacks names (subject alternative names) of the old one.
    #[error("the new certificate lacks the names {missing}; ssl.allow.san.changes=true allows it")]
    Names {
        /// The names that the new certificate lacks, separated by commas.
        missing: String,
    },
    /// The new settings name a truststore, but the listener had none when it started.
    #[error("a truststore cannot be added to a listener that started without one; a restart allows it")]
    TruststoreAdded,
    /// The truststore does not trust the listener's certificate, although brokers connect to each other through the
    /// listener.
    #[error(
        "brokers could not connect to each other: {0}; the truststore must trust both the old and the new certificate"
    )]
    NotTrusted(String),
}

impl Listener {
    /// Reads the keystore and truststore that `settings` name, and returns the listener's configuration with warnings
    /// to log.
    ///
    /// `is_own_client` is for the listener through which brokers connect to each other: its truststore must trust its
    /// own certificate, now and after each replacement.
    pub fn open(
        settings: Settings,
        disk: Disk,
        is_own_client: bool,
        now_ms: i64,
    ) -> Result<(Listener, Vec<TlsConfigWarning>), TlsReloadError> {
        let files = KeystoreFiles::read(&settings, &disk)?;
        let (server, warnings) = Server::from_files(&settings, &files, now_ms)?;
        let tester = if is_own_client { Some(own_client(&settings, &files, false)?) } else { None };
        if let Some(tester) = &tester {
            connect(&server, tester)?;
        }
        let client = ArcSwapOption::new(own_client(&settings, &files, true).ok());
        let replacing = Mutex::new(TlsReloadState { settings, hash: files.hash(), tester });
        Ok((Listener { disk, current: ArcSwap::from_pointee(server), client, replacing, is_own_client }, warnings))
    }

    /// Returns the newest TLS configuration with which a broker connects to the same listener of another broker: it
    /// presents the certificate of this listener, and trusts its truststore. Returns `None` if the listener has no
    /// truststore.
    pub fn client(&self) -> Option<Arc<ClientConfig>> {
        self.client.load_full()
    }

    /// Returns the TLS configuration for a new connection.
    pub fn current(&self) -> Arc<Server> {
        self.current.load_full()
    }

    /// Reads the keystore and truststore again and uses them if their content has changed. Returns `None` if it has not
    /// changed since the last call.
    ///
    /// Files that cannot be used are reported once, not at every call.
    pub fn reload(&self, now_ms: i64) -> Option<Result<Vec<TlsConfigWarning>, TlsReloadError>> {
        let mut replacing = self.replacing.lock();
        let files = match KeystoreFiles::read(&replacing.settings, &self.disk) {
            Ok(files) => files,
            // A hash of zeros records that the files could not be read, which has been reported.
            Err(_) if replacing.hash == [0; 32] => return None,
            Err(error) => {
                replacing.hash = [0; 32];
                return Some(Err(error.into()));
            }
        };
        if files.hash() == replacing.hash {
            return None;
        }
        // Before the attempt, so that files that are refused are not tried and reported again.
        replacing.hash = files.hash();
        let settings = replacing.settings.clone();
        Some(self.replace_with(&mut replacing, settings, &files, now_ms))
    }

    /// Checks whether the listener could use `settings` now, as [`Listener::replace`] does, and changes nothing.
    pub fn check(&self, settings: &Settings, now_ms: i64) -> Result<(), TlsReloadError> {
        let replacing = self.replacing.lock();
        let files = KeystoreFiles::read(settings, &self.disk)?;
        self.prepare(&replacing, settings, &files, now_ms).map(drop)
    }

    /// Uses `settings` for new connections from now on, if Kafka's rules for changes while running allow it. Returns
    /// warnings to log.
    pub fn replace(&self, settings: Settings, now_ms: i64) -> Result<Vec<TlsConfigWarning>, TlsReloadError> {
        let mut replacing = self.replacing.lock();
        let files = KeystoreFiles::read(&settings, &self.disk)?;
        let warnings = self.replace_with(&mut replacing, settings, &files, now_ms)?;
        replacing.hash = files.hash();
        Ok(warnings)
    }

    fn replace_with(
        &self,
        replacing: &mut TlsReloadState,
        settings: Settings,
        files: &KeystoreFiles,
        now_ms: i64,
    ) -> Result<Vec<TlsConfigWarning>, TlsReloadError> {
        // All checks come before the first store, so a refusal leaves the old configuration whole.
        let ValidatedTlsConfig { server, tester, warnings } = self.prepare(replacing, &settings, files, now_ms)?;
        self.client.store(own_client(&settings, files, true).ok());
        *replacing = TlsReloadState { settings, hash: replacing.hash, tester };
        self.current.store(Arc::new(server));
        Ok(warnings)
    }

    /// Makes the TLS configuration for `settings`, if Kafka's rules allow it in the place of the present one.
    fn prepare(
        &self,
        replacing: &TlsReloadState,
        settings: &Settings,
        files: &KeystoreFiles,
        now_ms: i64,
    ) -> Result<ValidatedTlsConfig, TlsReloadError> {
        let old = self.current.load();
        let (new, warnings) = Server::from_files(settings, files, now_ms)?;
        check_names(&old.certificates, &new.certificates, settings)?;
        if new.has_truststore && !old.has_truststore {
            return Err(TlsReloadError::TruststoreAdded);
        }
        // Brokers that have the new stores talk to brokers that still have the old ones.
        let tester = if self.is_own_client { Some(own_client(settings, files, false)?) } else { None };
        if let (Some(old_tester), Some(new_tester)) = (&replacing.tester, &tester) {
            connect(&old, new_tester)?;
            connect(&new, old_tester)?;
        }
        Ok(ValidatedTlsConfig { server: new, tester, warnings })
    }
}

/// Checks that clients which know the `old` certificates by name accept the `new` ones.
fn check_names(old: &[Certificate], new: &[Certificate], settings: &Settings) -> Result<(), TlsReloadError> {
    if settings.allow_dn_changes && settings.allow_san_changes {
        return Ok(());
    }
    if old.len() != new.len() {
        return Err(TlsReloadError::KeyCount { old: old.len(), new: new.len() });
    }
    for (old, new) in old.iter().zip(new) {
        if !settings.allow_dn_changes && canonical(&old.subject) != canonical(&new.subject) {
            return Err(TlsReloadError::Subject { old: old.subject.clone(), new: new.subject.clone() });
        }
        // Added names harm no client; only lost ones do.
        let missing: Vec<String> = old.names.difference(&new.names).map(ToString::to_string).collect();
        if !settings.allow_san_changes && !missing.is_empty() {
            return Err(TlsReloadError::Names { missing: missing.join(", ") });
        }
    }
    Ok(())
}

/// Returns a distinguished name without what Java ignores in comparisons: case and repeated spaces.
fn canonical(distinguished_name: &str) -> String {
    distinguished_name.to_lowercase().split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the TLS configuration with which a broker connects to another one that has the same keystore and truststore.
/// With `is_host_checked`, the settings decide whether the certificate of the other broker must have its host name.
fn own_client(
    settings: &Settings,
    files: &KeystoreFiles,
    is_host_checked: bool,
) -> Result<Arc<ClientConfig>, ConfigError> {
    let is_host_checked = is_host_checked && !settings.endpoint_identification_algorithm.is_empty();
    let trusted = files.trusted(settings)?.ok_or(ConfigError::NoTruststore)?;
    // Unsupported entries were already reported for the server.
    let mut warnings = Vec::new();
    let trust = Truststore::new(trusted, &mut warnings);
    client_config(settings, files, &trust, is_host_checked, &mut warnings)
}

fn connect(server: &Server, client: &Arc<ClientConfig>) -> Result<(), TlsReloadError> {
    match handshake(server.config.clone(), client.clone(), None) {
        Ok(_) => Ok(()),
        Err(error) => Err(TlsReloadError::NotTrusted(error.to_string())),
    }
}

#[cfg(test)]
mod tests;
