//! Opens the encrypted listeners of a node at its start, and updates their certificates while it runs.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use config::Config;
use host::Disk;
use parking_lot::Mutex;
use tls::{ClientAuth, Settings, TlsConfigWarning, TlsReloadError};

use super::dynamic_configs::ListenerConfigs;
use super::error::EncryptionError;
use super::node_certificate::PrivateCertificateAuthority;
use super::settings::{self, CertificateFiles, CertificateSource, ServeCertificateOptions};
use crate::authentication::InterNodeCredentials;

/// The encrypted listeners of a node, with the private certificate authority if they need it.
#[derive(Debug, Default)]
pub struct Encryption {
    /// The encryption of each listener, in the order of the config `listeners`; `None` for an unencrypted one.
    pub listeners: Vec<Option<Arc<EncryptedListener>>>,
    /// The private certificate authority of `--tls`, which signs the certificate of the listeners; `None` if no
    /// listener needs it.
    pub authority: Option<PrivateCertificateAuthority>,
    /// The stores with which this node connects to controllers, if it has no listener for them itself. They are
    /// replaced like those of a listener. `None` unless the settings name both a keystore and a truststore.
    pub to_controllers: Option<Arc<EncryptedListener>>,
}

/// The encryption of one listener: its certificates, and the source from which they are replaced.
#[derive(Debug)]
pub struct EncryptedListener {
    /// The name of the encrypted listener, in capitals.
    pub name: String,
    /// The certificates and keys that the listener uses for new connections.
    pub tls: Arc<tls::Listener>,
    /// The number of times that changed certificates of the listener could not be used. The old ones stay in use then.
    pub failed_replacements: AtomicU64,
    /// `true` if clients without a trusted certificate are refused.
    pub needs_client_certificate: bool,
    /// `true` if the listener asks clients for a certificate, whether or not they need one.
    pub asks_for_client_certificate: bool,
    source: CertificateSource,
    latest: Mutex<TlsReloadAttempt>,
}

/// The latest attempt to give a listener other settings.
#[derive(Debug)]
struct TlsReloadAttempt {
    /// The settings that the listener should have had then.
    settings: Settings,
    /// The reason why the settings could not be used; `None` if they are in use.
    failure: Option<String>,
}

/// The parts of the node from which the encryption of its listeners is set up.
#[derive(Clone, Copy)]
pub struct ListenerTlsSources<'a> {
    /// The disk from which certificates and keys are read.
    pub disk: &'a Disk,
    /// The settings of the node.
    pub config: &'a Config,
    /// The certificate that the options of `ottla serve` name (`--tls`, `--tls-cert`); `None` without these options.
    pub serve: Option<&'a ServeCertificateOptions>,
    /// The configs that clients have set at run time for single listeners of this broker.
    pub stored: &'a ListenerConfigs,
    /// The addresses on which the node listens, in the order of the config `listeners`.
    pub addresses: &'a [SocketAddr],
    /// The present time in milliseconds since 1970, for the checks whether certificates are valid.
    pub now_ms: i64,
    /// The login of this node at others, from the command line; `None` without the options.
    pub login: Option<&'a InterNodeCredentials>,
}

impl Encryption {
    /// Reads or makes the certificates of all encrypted listeners, and logs the settings that clients need.
    pub fn open(of: &ListenerTlsSources<'_>) -> Result<Encryption, EncryptionError> {
        let mut encryption = Encryption::default();
        for (listener, address) in of.config.listeners.iter().zip(of.addresses) {
            let encrypted = match listener.is_encrypted {
                true => Some(Arc::new(encryption.open_one(of, &listener.name, *address)?)),
                false => None,
            };
            encryption.listeners.push(encrypted);
        }
        let remote = of.config.remote_controller_listener();
        if let Some(name) = remote.filter(|_| of.config.cluster.named_protocol.is_encrypted()) {
            let settings = of.stored.apply(&settings::configured(of.config, name)?, name);
            let has_truststore = settings.truststore_location.is_some() || settings.truststore_certificates.is_some();
            if settings::has_keystore(&settings) && has_truststore {
                let (of, nowhere) = (&ListenerTlsSources { serve: None, ..*of }, SocketAddr::from(([127, 0, 0, 1], 0)));
                encryption.to_controllers = Some(Arc::new(encryption.open_one(of, name, nowhere)?));
            }
        }
        Ok(encryption)
    }

    fn open_one(
        &mut self,
        of: &ListenerTlsSources<'_>,
        name: &str,
        address: SocketAddr,
    ) -> Result<EncryptedListener, EncryptionError> {
        let source = self.source(of, name, address)?;
        let settings = source.settings(of.disk, name, of.stored)?;
        if of.config.ignores_client_auth(name) {
            tracing::warn!(
                listener = name,
                "clients need no certificate, because they log in: to ask for both, set listener.name.{}.ssl.client.auth",
                name.to_ascii_lowercase()
            );
        }
        let is_stored = of.stored.has(name);
        if is_stored && !source.takes_configs() {
            tracing::warn!(
                listener = name,
                "the certificate from the command line replaces the one that was set at run time"
            );
        }
        let (tls, warnings) = open_tls(of, name, &settings).map_err(|error| {
            let listener = name.to_owned();
            match is_stored && source.takes_configs() {
                true => EncryptionError::Stored { listener, error },
                false => EncryptionError::Settings { listener, error },
            }
        })?;
        warn(name, &warnings);
        Ok(EncryptedListener {
            name: name.to_owned(),
            tls: Arc::new(tls),
            failed_replacements: AtomicU64::new(0),
            needs_client_certificate: settings.client_auth == ClientAuth::Required,
            asks_for_client_certificate: settings.client_auth != ClientAuth::None,
            source,
            latest: Mutex::new(TlsReloadAttempt { settings, failure: None }),
        })
    }

    /// Returns the source of the certificate for the listener `name`. Opens the private certificate authority if the
    /// listener needs it.
    fn source(
        &mut self,
        of: &ListenerTlsSources<'_>,
        name: &str,
        address: SocketAddr,
    ) -> Result<CertificateSource, EncryptionError> {
        let settings = settings::configured(of.config, name)?;
        let anyone = match of.serve {
            Some(ServeCertificateOptions::Files { certificate, key }) => {
                let files = CertificateFiles { settings, certificate: certificate.clone(), key: key.clone() };
                return Ok(CertificateSource::Files(files));
            }
            Some(ServeCertificateOptions::Private { anyone })
                if !settings::has_keystore(&of.stored.apply(&settings, name)) =>
            {
                *anyone
            }
            _ => return Ok(CertificateSource::Settings(settings)),
        };
        let is_set = of.config.listener_value(name, "ssl.client.auth").is_some();
        let has_sasl = of.config.listeners.iter().any(|listener| listener.name == name && listener.has_sasl);
        // A listener that other machines reach without a login would serve everybody, so it demands certificates by
        // default.
        let needs_clients = !is_set && !anyone && !has_sasl && !address.ip().is_loopback();
        let authority = match self.authority.take() {
            Some(authority) => authority,
            None => PrivateCertificateAuthority::open(of.disk, of.config, of.addresses, of.now_ms)?,
        };
        let settings = authority.complete(settings, needs_clients);
        let certificate = match settings.client_auth {
            ClientAuth::Required => ", and a certificate, which `ottla cert client NAME` makes",
            ClientAuth::None | ClientAuth::Requested => "",
        };
        tracing::info!(listener = name, "clients need {}{certificate}", authority.client_settings(has_sasl));
        self.authority = Some(authority);
        Ok(CertificateSource::Authority(settings))
    }

    /// Returns the encrypted listeners of the node, without the unencrypted ones, and the stores for controllers.
    pub fn encrypted(&self) -> impl Iterator<Item = &Arc<EncryptedListener>> {
        self.listeners.iter().flatten().chain(&self.to_controllers)
    }
}

/// Opens the TLS configuration of the listener `name`, and returns it with warnings to log.
///
/// As in Kafka, the truststore of the listener between brokers must trust each new certificate. At the start a
/// certificate that is not trusted only gives a warning, because a single node works with it.
fn open_tls(
    of: &ListenerTlsSources<'_>,
    name: &str,
    settings: &Settings,
) -> Result<(tls::Listener, Vec<TlsConfigWarning>), TlsReloadError> {
    let open = |is_own_client| tls::Listener::open(settings.clone(), of.disk.clone(), is_own_client, of.now_ms);
    if !of.config.is_between_brokers(name) {
        return open(false);
    }
    open(true).or_else(|error| {
        let opened = open(false)?;
        if let TlsReloadError::NotTrusted(_) = error {
            tracing::warn!(listener = name, "{error}");
        }
        Ok(opened)
    })
}

impl EncryptedListener {
    /// Returns whether clients can set the certificate of the listener at run time. They cannot if it comes from the
    /// command line.
    pub fn takes_configs(&self) -> bool {
        self.source.takes_configs()
    }

    /// Checks whether the listener could use the certificates that `stored` would give it, and changes nothing.
    pub fn check(&self, stored: &ListenerConfigs, now_ms: i64) -> Result<(), TlsReloadError> {
        match &self.source {
            CertificateSource::Settings(at_startup) => self.tls.check(&stored.apply(at_startup, &self.name), now_ms),
            CertificateSource::Files(_) | CertificateSource::Authority(_) => Ok(()),
        }
    }

    /// Uses the newest certificates for new connections: those in changed files, and those that clients have set, which
    /// `stored` returns. Logs and counts certificates that cannot be used, once for each change; the old ones then
    /// stay.
    pub fn update(&self, disk: &Disk, stored: &dyn Fn() -> ListenerConfigs, now_ms: i64) {
        let mut latest = self.latest.lock();
        // Under the lock, so that a thread with older configs does not undo the work of another one.
        let wanted = self.source.settings(disk, &self.name, &stored());
        let wanted = match wanted {
            Ok(settings) if latest.failure.is_none() && latest.settings == settings => {
                if let Some(replaced) = self.tls.reload(now_ms) {
                    self.report(replaced);
                }
                return;
            }
            wanted => wanted.map_err(|error| error.to_string()),
        };
        // Settings that could not be used are tried again, because a missing file may have come since.
        let replaced = wanted.and_then(|settings| {
            latest.settings = settings.clone();
            self.tls.replace(settings, now_ms).map_err(|error| error.to_string())
        });
        let failure = replaced.as_ref().err().cloned();
        // Failed settings are tried again and again, but each reason is logged and counted once.
        let is_known = failure.is_some() && failure == latest.failure;
        latest.failure = failure;
        if !is_known {
            self.report(replaced);
        }
    }

    fn report(&self, replaced: Result<Vec<TlsConfigWarning>, impl fmt::Display>) {
        match replaced {
            Ok(warnings) => {
                tracing::info!(listener = self.name, "new connections use the changed certificates: {self}");
                warn(&self.name, &warnings);
            }
            Err(error) => {
                self.failed_replacements.fetch_add(1, Relaxed);
                tracing::error!(
                    listener = self.name,
                    %error,
                    "the changed certificates cannot be used; new connections use the old ones"
                );
            }
        }
    }

    /// Returns the paths of all files that [`EncryptedListener::update`] reads.
    pub fn watched(&self) -> Vec<PathBuf> {
        if let CertificateSource::Files(files) = &self.source {
            let truststore = files.settings.truststore_location.iter();
            return truststore.chain([&files.certificate, &files.key]).cloned().collect();
        }
        let latest = self.latest.lock();
        let stores = [&latest.settings.keystore_location, &latest.settings.truststore_location];
        stores.into_iter().flatten().cloned().collect()
    }

    /// Returns the number of whole days until the first of the listener's certificates ends; negative after its end.
    pub fn days_left(&self, now_ms: i64) -> i64 {
        let current = self.tls.current();
        current.certificates.iter().map(|certificate| certificate.days_left(now_ms)).min().unwrap_or(0)
    }
}

/// Writes the encryption of the listener for operators, such as `TLS, certificate until 2027-12-31`.
impl fmt::Display for EncryptedListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.needs_client_certificate { "TLS with client certificates" } else { "TLS" })?;
        let current = self.tls.current();
        let first = current.certificates.iter().min_by_key(|certificate| certificate.not_after_ms);
        first.map_or(Ok(()), |certificate| write!(f, ", certificate until {}", certificate.end_date()))
    }
}

fn warn(name: &str, warnings: &[TlsConfigWarning]) {
    warnings.iter().for_each(|warning| tracing::warn!(listener = name, "{warning}"));
}
