//! Derives the settings of TLS and SASL from the variables and files of Bitnami's image, as its `libkafka.sh` does.
//!
//! One difference is on purpose: a user without a password doesn't exist. Bitnami's image gives it a published one.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::ConfigError;
use crate::file_format::text_encoding::decode_lossy;
use crate::settings::initial_credentials::InitialScramUser;
use crate::settings::listener_addresses::{RawListenerSettings, entries};
use crate::sources::StartupConfigSources;
use crate::sources::config_providers::ConfigProviders;

/// The beginning of the variables that set configuration keys.
pub const PREFIX: &str = "KAFKA_CFG_";

/// The beginnings of the image's own variables.
const VARIABLES: [&str; 12] = [
    "KAFKA_BROKER_PASSWORD",
    "KAFKA_BROKER_USER",
    "KAFKA_CERTIFICATE_PASSWORD",
    "KAFKA_CLIENT_LISTENER",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
    "KAFKA_MOUNTED_CONF_DIR",
    "KAFKA_TLS_",
];

const MECHANISMS: &str = "sasl.enabled.mechanisms";
const OF_BROKERS: &str = "sasl.mechanism.inter.broker.protocol";
const OF_CONTROLLERS: &str = "sasl.mechanism.controller.protocol";
const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// The settings that the image adds. Without `Debug`, because they have passwords.
#[derive(Default)]
pub struct BitnamiSettings {
    /// The values of keys, which apply unless the operator has set others.
    pub values: BTreeMap<String, String>,
    /// The keys whose values say who gets in and are from variables, not from defaults. They override a file.
    pub explicit: BTreeSet<String>,
    /// The users of SCRAM for a new cluster.
    pub first_users: Vec<InitialScramUser>,
    /// The warnings for the operator.
    pub warnings: Vec<String>,
}

/// The name and the password of a user.
type Credentials = (String, String);

/// Returns whether the variables are written for Bitnami's image.
pub fn is_used(sources: &StartupConfigSources) -> bool {
    let asks_for_certificates = |name: &str| name.starts_with("KAFKA_TLS_") && name.ends_with("_CLIENT_AUTH");
    sources.environment.iter().any(|(name, _)| name.starts_with(PREFIX) || asks_for_certificates(name))
}

/// Returns whether the variable `name` belongs to the image's scripts, and sets no key by its name.
pub fn is_variable(name: &str) -> bool {
    VARIABLES.iter().any(|beginning| name.starts_with(beginning))
}

/// Returns the path of a mounted JAAS file; `None` without one.
pub fn login_file(sources: &StartupConfigSources) -> Option<String> {
    (sources.is_container || is_used(sources)).then(|| mounted(sources, "kafka_jaas.conf")).flatten()
}

/// Returns the settings that the image adds to `values`. `has_login_file` says that a JAAS file may have the users.
///
/// # Errors
/// A file or a placeholder can't be read, or users and passwords don't pair up.
pub fn derive(
    sources: &StartupConfigSources,
    providers: &ConfigProviders<'_>,
    values: &BTreeMap<String, String>,
    has_login_file: bool,
) -> Result<BitnamiSettings, ConfigError> {
    let mut script = BitnamiScript { sources, providers, values, has_login_file, derived: BitnamiSettings::default() };
    let protocols = RawListenerSettings::of(values).protocols();
    let encrypted = protocols.iter().filter(|(_, protocol)| protocol.is_encrypted());
    let encrypted: Vec<&str> = encrypted.map(|(name, _)| name.as_str()).collect();
    if !encrypted.is_empty() {
        script.add_stores()?;
        script.add_client_auth(&encrypted)?;
    }
    let with_logins = protocols.iter().filter(|(_, protocol)| protocol.has_sasl());
    let with_logins: Vec<&str> = with_logins.map(|(name, _)| name.as_str()).collect();
    // A controller bootstraps the cluster with the users for the listeners of its brokers.
    if !with_logins.is_empty() || script.value("listener.security.protocol.map").is_some_and(|map| map.contains("SASL"))
    {
        script.add_logins(&with_logins)?;
    }
    Ok(script.derived)
}

/// Returns the path of the file `name` in the image's directories for settings; `None` if neither has it.
fn mounted(sources: &StartupConfigSources, name: &str) -> Option<String> {
    let dirs =
        [sources.variable("KAFKA_MOUNTED_CONF_DIR").unwrap_or("/bitnami/kafka/config"), "/opt/bitnami/kafka/config"];
    dirs.into_iter().map(|dir| format!("{dir}/{name}")).find(|path| sources.files.exists(path))
}

/// The inputs of the image's start script, with its results so far.
struct BitnamiScript<'s> {
    sources: &'s StartupConfigSources,
    providers: &'s ConfigProviders<'s>,
    values: &'s BTreeMap<String, String>,
    has_login_file: bool,
    derived: BitnamiSettings,
}

impl<'s> BitnamiScript<'s> {
    fn add_stores(&mut self) -> Result<(), ConfigError> {
        let sources = self.sources;
        let is_pem = self.variable("KAFKA_TLS_TYPE")?.is_some_and(|kind| kind.eq_ignore_ascii_case("PEM"));
        let file = |name: &str| mounted(sources, &format!("certs/kafka.{name}"));
        let password = self.variable("KAFKA_CERTIFICATE_PASSWORD")?;
        self.set("ssl.key.password", password.clone());
        if self.value("ssl.keystore.location").or(self.value("ssl.keystore.key")).is_none() {
            let text = |name| {
                file(name).map(|path| sources.files.text(&path, decode_lossy)).transpose().map_err(ConfigError::File)
            };
            match is_pem {
                true => {
                    self.set("ssl.keystore.key", text("keystore.key")?);
                    self.set("ssl.keystore.certificate.chain", text("keystore.pem")?);
                }
                false => self.set("ssl.keystore.location", file("keystore.jks")),
            }
        }
        if self.value("ssl.truststore.certificates").is_none() {
            let named = self.variable("KAFKA_TLS_TRUSTSTORE_FILE")?;
            self.set(
                "ssl.truststore.location",
                named.or_else(|| file(if is_pem { "truststore.pem" } else { "truststore.jks" })),
            );
        }
        if !is_pem {
            self.set("ssl.keystore.password", password.clone());
            self.set("ssl.truststore.password", password);
        }
        Ok(())
    }

    fn add_client_auth(&mut self, listeners: &[&str]) -> Result<(), ConfigError> {
        let for_all = self.variable("KAFKA_TLS_CLIENT_AUTH")?;
        self.derived.explicit.extend(for_all.is_some().then(|| "ssl.client.auth".to_owned()));
        self.set("ssl.client.auth", for_all.or_else(|| Some("required".to_owned())));
        for listener in listeners {
            let own = self.variable(&format!("KAFKA_TLS_{listener}_CLIENT_AUTH"))?;
            let key = format!("listener.name.{}.ssl.client.auth", listener.to_ascii_lowercase());
            self.set(&key, own);
            self.derived.explicit.insert(key);
        }
        Ok(())
    }

    /// Adds the mechanisms and the JAAS lines of `listeners`, and the first users.
    fn add_logins(&mut self, listeners: &[&str]) -> Result<(), ConfigError> {
        let enabled = self.value(MECHANISMS).unwrap_or("PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
        let clients = self.clients()?;
        let broker = self.login("KAFKA_INTER_BROKER", "user")?;
        let controller = self.login("KAFKA_CONTROLLER", "controller_user")?;
        let keys = RawListenerSettings::of(self.values);
        let between = self.value("inter.broker.listener.name").or(self.value("security.inter.broker.protocol"));
        for listener in listeners {
            self.set(MECHANISMS, Some(enabled.to_owned()));
            if keys.is_controller(listener) {
                let mechanism = self.value(OF_CONTROLLERS);
                let key = format!("listener.name.{}.{MECHANISMS}", listener.to_ascii_lowercase());
                self.set(&key, mechanism.map(str::to_owned));
                self.add_lines(listener, mechanism.unwrap_or(enabled), controller.as_ref(), &[]);
                self.expect(controller.is_some(), "KAFKA_CONTROLLER_PASSWORD");
            } else if between.unwrap_or("INTERNAL").eq_ignore_ascii_case(listener) {
                self.add_lines(listener, enabled, broker.as_ref(), &clients);
                self.expect(broker.is_some(), "KAFKA_INTER_BROKER_PASSWORD");
            } else {
                self.add_lines(listener, enabled, None, &clients);
                self.expect(!clients.is_empty(), "KAFKA_CLIENT_PASSWORDS");
            }
        }
        let of_clients = entries(enabled).flat_map(|mechanism| clients.iter().map(move |login| (mechanism, login)));
        let of_nodes =
            [self.value(OF_BROKERS).zip(broker.as_ref()), self.value(OF_CONTROLLERS).zip(controller.as_ref())];
        for (mechanism, (name, password)) in of_clients.chain(of_nodes.into_iter().flatten()) {
            let users = &mut self.derived.first_users;
            if mechanism.starts_with("SCRAM-")
                && !users.iter().any(|user| user.mechanism == mechanism && user.name == *name)
            {
                users.push(InitialScramUser {
                    mechanism: mechanism.to_owned(),
                    name: name.clone(),
                    password: password.clone(),
                });
            }
        }
        Ok(())
    }

    /// Adds a JAAS line for each of the `mechanisms` of `listener`. `node` is the login of nodes there.
    fn add_lines(&mut self, listener: &str, mechanisms: &str, node: Option<&Credentials>, clients: &[Credentials]) {
        let has_no_users = node.is_none() && clients.is_empty();
        if login_file(self.sources).is_some() || (self.has_login_file && has_no_users) {
            return;
        }
        let own = node.map(|(name, password)| option("username", name) + &option("password", password));
        let users = clients.iter().chain(node).map(|(name, password)| option(&format!("user_{name}"), password));
        let (own, users) = (own.unwrap_or_default(), users.collect::<String>());
        for mechanism in entries(mechanisms) {
            let line = match mechanism {
                "PLAIN" => format!("{PLAIN_MODULE} required{own}{users};"),
                _ if mechanism.starts_with("SCRAM-") => format!("{SCRAM_MODULE} required{own};"),
                _ => continue,
            };
            let key = format!("listener.name.{listener}.{mechanism}.sasl.jaas.config").to_ascii_lowercase();
            self.set(&key, Some(line));
            self.derived.explicit.extend((!has_no_users).then_some(key));
        }
    }

    /// Warns once of a missing password in `variable`.
    fn expect(&mut self, is_set: bool, variable: &str) {
        let warning = format!("{variable} is not set, so its user doesn't exist: Ottla has no default password");
        if !is_set && !self.has_login_file && !self.derived.warnings.contains(&warning) {
            self.derived.warnings.push(warning);
        }
    }

    fn clients(&self) -> Result<Vec<Credentials>, ConfigError> {
        const PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";
        let Some(passwords) = self.variable("KAFKA_BROKER_PASSWORD")?.or(self.variable(PASSWORDS)?) else {
            return Ok(Vec::new());
        };
        let names = self.variable("KAFKA_BROKER_USER")?.or(self.variable("KAFKA_CLIENT_USERS")?);
        let words =
            |text: &str| text.replace([',', ';'], " ").split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let (names, passwords) = (words(names.as_deref().unwrap_or("user")), words(&passwords));
        match names.len() == passwords.len() {
            true => Ok(names.into_iter().zip(passwords).collect()),
            false => Err(ConfigError::variable(PASSWORDS, "it needs one password for each of KAFKA_CLIENT_USERS")),
        }
    }

    /// Returns the login in the variables `PREFIX_USER` and `PREFIX_PASSWORD`; `None` without a password.
    fn login(&self, prefix: &str, default_name: &str) -> Result<Option<Credentials>, ConfigError> {
        let name = self.variable(&format!("{prefix}_USER"))?.unwrap_or_else(|| default_name.to_owned());
        Ok(self.variable(&format!("{prefix}_PASSWORD"))?.map(|password| (name, password)))
    }

    /// Returns the content of the file that `NAME_FILE` names, or else the value of the variable `name`; `None`
    /// if that is empty.
    fn variable(&self, name: &str) -> Result<Option<String>, ConfigError> {
        let of_file = format!("{name}_FILE");
        if let Some(path) = self.sources.variable(&of_file) {
            let value = self.sources.files.value(path).map_err(|reason| ConfigError::variable(&of_file, reason))?;
            return Ok(Some(value).filter(|value| !value.is_empty()));
        }
        let filled = self.sources.variable(name).map(|value| self.providers.fill(value).map(|filled| filled.value));
        let value = filled.transpose().map_err(|reason| ConfigError::variable(name, reason))?;
        Ok(value.filter(|value| !value.is_empty()))
    }

    fn value(&self, key: &str) -> Option<&'s str> {
        self.values.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn set(&mut self, key: &str, value: Option<String>) {
        self.derived.values.extend(value.map(|value| (key.to_owned(), value)));
    }
}

/// Returns an option of a JAAS line, with a blank before it.
fn option(name: &str, value: &str) -> String {
    let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r");
    format!(" \"{}\"=\"{}\"", quoted(name), quoted(value))
}
