//! [`Settings`]: the values of Kafka's keys `ssl.*`.

pub(crate) mod cipher_suites;
pub(crate) mod config_error;
pub(crate) mod config_warning;

use std::path::PathBuf;

use config_types::Password;

use crate::settings::config_error::ConfigError;
use crate::settings::config_warning::TlsConfigWarning;

/// The keys that choose parts of Java, which have no counterpart here, so that they are ignored with a warning.
const JAVA_ONLY: &[&str] = &[
    "ssl.provider",
    "ssl.keymanager.algorithm",
    "ssl.trustmanager.algorithm",
    "ssl.secure.random.implementation",
    "security.providers",
];

/// The values of Kafka's keys `ssl.*`, for a listener or a client. Each field has the name of its key without `ssl.`,
/// and [`Settings::default`] has Kafka's defaults.
///
/// `ssl.keystore.type` and `ssl.truststore.type` are missing on purpose: the content of a store decides how it is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The keystore: the file with the private key and its certificate.
    pub keystore_location: Option<PathBuf>,
    pub keystore_password: Option<Password>,
    /// The private key in PEM, instead of a file.
    pub keystore_key: Option<Password>,
    /// The certificate of `keystore_key` in PEM, followed by those of its issuers.
    pub keystore_certificate_chain: Option<Password>,
    /// The password of the private key, if it is not that of the keystore.
    pub key_password: Option<Password>,
    /// The truststore: the file with the trusted certificates.
    pub truststore_location: Option<PathBuf>,
    /// The password of the truststore. Without it nobody checks that the truststore is unchanged.
    pub truststore_password: Option<Password>,
    /// The trusted certificates in PEM, instead of a file.
    pub truststore_certificates: Option<Password>,
    /// The listener's demand for certificates of its clients: none, optional or required.
    pub client_auth: ClientAuth,
    /// The versions of TLS that may be used, such as `TLSv1.3`.
    pub enabled_protocols: Vec<String>,
    /// The newest version of TLS that a client uses. A listener ignores the value.
    pub protocol: String,
    /// The names of the cipher suites that may be used, the preferred one first; empty for all.
    pub cipher_suites: Vec<String>,
    /// `https` when a client checks that the server's certificate is for the host it connects to; empty for no check.
    pub endpoint_identification_algorithm: String,
    /// The rules by which a client's certificate becomes a principal; see [`PrincipalMapper`](crate::PrincipalMapper).
    pub principal_mapping_rules: String,
    /// `true` if a new certificate may have another distinguished name than the one that it replaces.
    pub allow_dn_changes: bool,
    /// `true` if a new certificate may lack names (subject alternative names) of the one that it replaces.
    pub allow_san_changes: bool,
}

/// The demand of a listener for certificates of its clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// The listener asks its clients for no certificates.
    #[default]
    None,
    /// Clients may present a certificate. One that is not trusted is refused.
    Requested,
    /// Clients without a trusted certificate are refused.
    Required,
}

impl Settings {
    /// Reads the settings from all keys `ssl.*` that `value_of` has a value for; missing ones keep Kafka's defaults.
    /// Keys that concern only Java give warnings.
    ///
    /// # Errors
    /// A value is one that Kafka refuses too, or `ssl.engine.factory.class` is set, which names a class of Java.
    pub fn read(value_of: impl Fn(&str) -> Option<String>) -> Result<(Settings, Vec<TlsConfigWarning>), ConfigError> {
        let text = |key: &str| value_of(key).filter(|value| !value.is_empty());
        let list = |key: &str, default: Vec<String>| match text(key) {
            Some(entries) => {
                entries.split(',').map(|entry| entry.trim().to_owned()).filter(|entry| !entry.is_empty()).collect()
            }
            None => default,
        };
        let flag = |key: &'static str| match value_of(key).as_deref().map(str::trim) {
            None => Ok(false),
            Some(value) if value.eq_ignore_ascii_case("true") => Ok(true),
            Some(value) if value.eq_ignore_ascii_case("false") => Ok(false),
            Some(value) => Err(ConfigError::Value { key, value: value.to_owned(), possible: "true and false" }),
        };
        if text("ssl.engine.factory.class").is_some() {
            return Err(ConfigError::EngineFactory);
        }
        let defaults = Settings::default().with_stores(&value_of);
        let settings = Settings {
            client_auth: client_auth(text("ssl.client.auth"))?,
            enabled_protocols: list("ssl.enabled.protocols", defaults.enabled_protocols),
            protocol: text("ssl.protocol").unwrap_or(defaults.protocol),
            cipher_suites: list("ssl.cipher.suites", defaults.cipher_suites),
            // An empty value switches the check off.
            endpoint_identification_algorithm: value_of("ssl.endpoint.identification.algorithm")
                .unwrap_or(defaults.endpoint_identification_algorithm),
            principal_mapping_rules: text("ssl.principal.mapping.rules").unwrap_or(defaults.principal_mapping_rules),
            allow_dn_changes: flag("ssl.allow.dn.changes")?,
            allow_san_changes: flag("ssl.allow.san.changes")?,
            ..defaults
        };
        let java_only =
            JAVA_ONLY.iter().copied().filter(|key| text(key).is_some()).map(TlsConfigWarning::JavaOnly).collect();
        Ok((settings, java_only))
    }

    /// Returns these settings with another keystore and truststore: each key that names or holds one, or its password,
    /// gets the value that `value_of` returns. `None` keeps the present value, and an empty text removes it.
    #[must_use]
    pub fn with_stores(self, value_of: impl Fn(&str) -> Option<String>) -> Settings {
        let secret = |key: &str, present: Option<Password>| match value_of(key) {
            Some(value) => (!value.is_empty()).then(|| Password::new(value)),
            None => present,
        };
        let path = |key: &str, present: Option<PathBuf>| match value_of(key) {
            Some(value) => (!value.is_empty()).then(|| PathBuf::from(value)),
            None => present,
        };
        Settings {
            keystore_location: path("ssl.keystore.location", self.keystore_location),
            keystore_password: secret("ssl.keystore.password", self.keystore_password),
            keystore_key: secret("ssl.keystore.key", self.keystore_key),
            keystore_certificate_chain: secret("ssl.keystore.certificate.chain", self.keystore_certificate_chain),
            key_password: secret("ssl.key.password", self.key_password),
            truststore_location: path("ssl.truststore.location", self.truststore_location),
            truststore_password: secret("ssl.truststore.password", self.truststore_password),
            truststore_certificates: secret("ssl.truststore.certificates", self.truststore_certificates),
            ..self
        }
    }
}

fn client_auth(value: Option<String>) -> Result<ClientAuth, ConfigError> {
    match value.as_deref() {
        None | Some("none") => Ok(ClientAuth::None),
        Some("requested") => Ok(ClientAuth::Requested),
        Some("required") => Ok(ClientAuth::Required),
        Some(value) => Err(ConfigError::Value {
            key: "ssl.client.auth",
            value: value.to_owned(),
            possible: "none, requested and required",
        }),
    }
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            keystore_location: None,
            keystore_password: None,
            keystore_key: None,
            keystore_certificate_chain: None,
            key_password: None,
            truststore_location: None,
            truststore_password: None,
            truststore_certificates: None,
            client_auth: ClientAuth::None,
            enabled_protocols: vec!["TLSv1.2".to_owned(), "TLSv1.3".to_owned()],
            protocol: "TLSv1.3".to_owned(),
            cipher_suites: Vec::new(),
            endpoint_identification_algorithm: "https".to_owned(),
            principal_mapping_rules: "DEFAULT".to_owned(),
            allow_dn_changes: false,
            allow_san_changes: false,
        }
    }
}
