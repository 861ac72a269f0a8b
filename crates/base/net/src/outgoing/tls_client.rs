//! [`Tls`] encrypts connections, and explains why a server or this client refuses one.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use host::Disk;
use sasl::jaas::LoginModule;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{AlertDescription, CertificateError, ClientConfig, Error};
use tls::{ConfigError, Settings, StoreError};
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The size of the buffer for encrypted bytes from the socket. Without it, `rustls` reads 4 KiB with each system call.
const READ_BUFFER_BYTES: usize = 64 << 10;

const NEEDS_CERTIFICATE: &str =
    "the server requires a client certificate: pass one with ssl.keystore.location (`--cert FILE`)";

const NEEDS_TRUSTSTORE: &str = "the listener through which nodes connect to each other has no truststore, so this node trusts no \
     other one: set ssl.truststore.location";

/// The TLS settings of a client's connections: the CAs that it trusts, and its own certificate. Clones are cheap.
#[derive(Clone)]
pub struct Tls {
    source: TlsConfigSource,
}

/// The origin of the TLS configuration for a new connection.
#[derive(Clone)]
enum TlsConfigSource {
    /// The configuration that was read from files once.
    Fixed(Arc<ClientConfig>),
    /// The listener through which nodes connect to each other, whose certificates may change at any time.
    Listener(Arc<tls::Listener>),
}

/// The error for TLS settings that cannot be used. Its text names the key or the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub struct TlsError(#[from] ConfigError);

impl TlsError {
    /// Returns whether a file is encrypted and the settings have no password for it.
    pub fn is_missing_password(&self) -> bool {
        matches!(self.0, ConfigError::Store { error: StoreError::NoPassword, .. })
    }
}

impl Tls {
    /// Reads Kafka's settings for encrypted connections, and the files that they name. `value_of` returns the value of
    /// a key such as `ssl.truststore.location`, or `None` for its default.
    ///
    /// Without a truststore, the client trusts the public CAs that the system trusts. Files may be in PEM, PKCS#12 or
    /// JKS, whatever `ssl.truststore.type` says. Settings without an effect are logged as warnings.
    ///
    /// # Errors
    /// A value is invalid, or a file cannot be read.
    pub fn read(value_of: impl Fn(&str) -> Option<String>) -> Result<Tls, TlsError> {
        let (settings, about_settings) = Settings::read(value_of)?;
        let (config, about_files) = tls::client(&settings, &Disk::real())?;
        about_settings.iter().chain(&about_files).for_each(|warning| tracing::warn!("{warning}"));
        Ok(Tls { source: TlsConfigSource::Fixed(config) })
    }

    /// Reads the settings for encrypted connections to an identity provider. As in Kafka, they are options of the login
    /// `module`, such as `ssl.truststore.location`. `locate` returns the path of a file that an option names.
    ///
    /// # Errors
    /// A value is invalid, or a file cannot be read.
    pub fn of_login_module(module: Option<&LoginModule>, locate: impl Fn(&str) -> PathBuf) -> Result<Tls, TlsError> {
        Tls::read(|key| match (key, module?.option(key)?.trim()) {
            // As in Kafka, nothing switches off the check of the provider's host name.
            ("ssl.endpoint.identification.algorithm", _) => None,
            (_, path) if key.ends_with(".location") => Some(locate(path).display().to_string()),
            (_, value) => Some(value.to_owned()),
        })
    }

    /// Returns settings with which a node connects to other nodes through listeners like its own `listener`: with the
    /// certificate and the truststore that `listener` has when the connection is opened.
    pub fn of_listener(listener: Arc<tls::Listener>) -> Tls {
        Tls { source: TlsConfigSource::Listener(listener) }
    }

    /// Returns the TLS configuration for a new connection; `None` if the listener from which it comes has no
    /// truststore.
    pub(super) fn config(&self) -> Option<Arc<ClientConfig>> {
        match &self.source {
            TlsConfigSource::Fixed(config) => Some(Arc::clone(config)),
            TlsConfigSource::Listener(listener) => listener.client(),
        }
    }

    /// Makes the TLS handshake over `stream` and returns the encrypted stream. Checks that the server's certificate is
    /// valid for `host`.
    pub(super) async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: S,
    ) -> io::Result<TlsStream<BufReader<S>>> {
        let name = ServerName::try_from(host.to_owned())
            .map_err(|_| refusal(format!("`{host}` is not a host name that a certificate can have")))?;
        let config = self.config().ok_or_else(|| refusal(NEEDS_TRUSTSTORE))?;
        let stream = BufReader::with_capacity(READ_BUFFER_BYTES, stream);
        let shaken = TlsConnector::from(config).connect(name, stream).await;
        shaken.map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => refusal(
                "the server closed the connection during the TLS handshake: if its port is not encrypted, connect without TLS",
            ),
            _ => self.explain(&error).unwrap_or(error),
        })
    }

    /// Returns the error for a server that closed the connection after the TLS handshake and sent no reason.
    pub(super) fn closed_after_handshake(&self) -> io::Error {
        match self.has_certificate() {
            true => refusal("the server closed the connection after the TLS handshake; its log may have the reason"),
            false => refusal(
                "the server closed the connection after the TLS handshake: it may require a client certificate \
                 (ssl.keystore.location, `--cert FILE`)",
            ),
        }
    }

    /// Returns an error that names the cause in words if `error` comes from TLS, and `None` for others.
    pub(super) fn explain(&self, error: &io::Error) -> Option<io::Error> {
        let error = error.get_ref()?.downcast_ref::<Error>()?;
        Some(refusal(match error {
            Error::InvalidCertificate(error) => explain_certificate(error),
            Error::AlertReceived(alert) => self.explain_alert(*alert),
            Error::InvalidMessage(_) => {
                "the server does not respond with TLS: its port is not encrypted, so connect without TLS".to_owned()
            }
            error => format!("the TLS handshake failed: {error}"),
        }))
    }

    /// Returns the reason why the server ended the connection with this TLS alert. Servers that miss a client's
    /// certificate send various alerts.
    fn explain_alert(&self, alert: AlertDescription) -> String {
        use AlertDescription as Alert;
        match alert {
            Alert::CertificateRequired => NEEDS_CERTIFICATE.to_owned(),
            Alert::BadCertificate if !self.has_certificate() => NEEDS_CERTIFICATE.to_owned(),
            Alert::HandshakeFailure if !self.has_certificate() => {
                format!("{NEEDS_CERTIFICATE}, or it supports none of the cipher suites of this client")
            }
            Alert::UnknownCA => {
                "the server does not trust the CA that signed the certificate of this client".to_owned()
            }
            Alert::CertificateExpired => "the certificate of this client has expired".to_owned(),
            Alert::BadCertificate
            | Alert::CertificateRevoked
            | Alert::CertificateUnknown
            | Alert::UnsupportedCertificate => {
                format!("the server refuses the certificate of this client (TLS alert {alert:?})")
            }
            Alert::ProtocolVersion => {
                "the server supports none of the TLS versions of this client (ssl.enabled.protocols)".to_owned()
            }
            alert => format!("the server ended the TLS connection with the alert {alert:?}"),
        }
    }

    fn has_certificate(&self) -> bool {
        self.config().is_some_and(|config| config.client_auth_cert_resolver.has_certs())
    }
}

/// Returns the reason why this client refuses the certificate of a server.
fn explain_certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { time, not_after } => {
            let days = time.as_secs().saturating_sub(not_after.as_secs()) / (24 * 60 * 60);
            format!("the certificate of the server has expired, {days} days ago")
        }
        CertificateError::Expired => "the certificate of the server has expired".to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "the certificate of the server is not valid yet: compare the clocks of both machines".to_owned()
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<&str> = presented.iter().map(|name| plain_name(name)).collect();
            format!("the certificate of the server is for {}, not for {}", names.join(", "), expected.to_str())
        }
        CertificateError::UnknownIssuer => "the CA that signed the certificate of the server is not trusted: \
             pass its certificate with ssl.truststore.location (`--ca FILE`)"
            .to_owned(),
        CertificateError::Other(reason) => reason.to_string(),
        error => format!("the certificate of the server is refused: {error}"),
    }
}

/// Returns the host or address in a certificate name that `rustls` describes as `DnsName("a")` or `IpAddress(::1)`.
fn plain_name(described: &str) -> &str {
    let inner = described.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')'));
    inner.unwrap_or(described).trim_matches('"')
}

/// Returns an error for a refused TLS handshake. Its kind differs from those of network failures.
fn refusal(reason: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.into())
}
