//! The options with which most commands connect to the cluster.

use std::path::{Path, PathBuf};

use admin::schemas::{Registry, Remote};
use client::{Address, Client, ClientConfig, Password, Tls};

use crate::command_error::CommandError;
use crate::connection::client_properties::ClientProperties;
use crate::connection::login::LoginArgs;
use crate::connection::profile::{Profile, ProfileLogin};
use crate::connection::profile_store::ProfileStore;
use crate::connection::registry::RegistryArgs;
use crate::connection::sourced_value::{SourcedValue, SourcedValueParser};

/// The address of the broker if no option names one.
pub const DEFAULT_BOOTSTRAP: &str = "127.0.0.1:9092";

/// The options for the connection to the cluster. Without `Debug`, because they may have a password.
#[derive(Default, clap::Args)]
#[command(next_help_heading = "Global options")]
pub struct ConnectionArgs {
    /// Brokers for the first connection: HOST:PORT[,HOST:PORT]; they name all others [default: 127.0.0.1:9092]
    #[arg(short, long, global = true, value_name = "HOST:PORT", env = "OTTLA_BOOTSTRAP")]
    #[arg(value_parser = SourcedValueParser)]
    bootstrap: Option<SourcedValue>,
    /// Take the address and the login from this profile of `ottla profile add`; other options take precedence
    #[arg(long, global = true, value_name = "NAME", env = "OTTLA_PROFILE", value_parser = SourcedValueParser)]
    profile: Option<SourcedValue>,
    /// Connect with TLS; implied by --ca and --cert
    #[arg(long, global = true)]
    tls: bool,
    /// File with the CA that signed the brokers' certificates, in PEM, PKCS#12 or JKS [default: the CAs that the system
    /// trusts]
    #[arg(long, global = true, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// File with a client certificate for mTLS and its private key, in PEM or PKCS#12
    #[arg(long, global = true, value_name = "FILE")]
    cert: Option<PathBuf>,
    /// Password of the --cert file; others can read it in the list of processes, so prefer the variable
    #[arg(long, global = true, value_name = "PASSWORD", env = "OTTLA_CERT_PASSWORD", hide_env_values = true)]
    cert_password: Option<String>,
    /// File with properties of Kafka's clients, such as security.protocol=SSL; other options take precedence
    #[arg(long, global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// The directory from which the relative paths in a profile's `command_config` count.
    #[arg(skip)]
    dir_of_profile: Option<PathBuf>,
    #[command(flatten)]
    pub login: LoginArgs,
    #[command(flatten)]
    registry: RegistryArgs,
}

impl ConnectionArgs {
    /// Connects to the cluster and returns the client.
    pub async fn client(&self) -> Result<Client, CommandError> {
        let client = self.unconnected()?;
        client.admin().describe_cluster().await?;
        Ok(client)
    }

    /// Connects to the cluster. Returns the client, and the other schema registry if the options name one.
    pub async fn client_and_remote(&self) -> Result<(Client, Option<Remote>), CommandError> {
        let (client, remote) = self.resolve(|options, properties| {
            Ok((options.client_of_options(properties)?, options.registry.remote(properties)?))
        })?;
        client.admin().describe_cluster().await?;
        Ok((client, remote))
    }

    /// Connects to the cluster. Returns the client, and the registry that has the schemas of the cluster's records.
    pub async fn client_and_registry(&self) -> Result<(Client, Registry), CommandError> {
        let (client, remote) = self.client_and_remote().await?;
        let registry = Registry::of(&client, remote.as_ref());
        Ok((client, registry))
    }

    /// Returns the schema registry. Connects to the cluster only if the options name no other registry.
    pub async fn registry(&self) -> Result<Registry, CommandError> {
        let (registry, client) = self.resolve(|options, properties| match options.registry.remote(properties)? {
            Some(remote) => Ok((Registry::at(&remote), None)),
            None => options.client_of_options(properties).map(|client| (Registry::of(&client, None), Some(client))),
        })?;
        if let Some(client) = client {
            client.admin().describe_cluster().await?;
        }
        Ok(registry)
    }

    /// Returns the name after `--profile` on the command line; the variable doesn't count.
    pub fn typed_profile(&self) -> Option<&str> {
        self.profile.as_ref().filter(|name| !name.is_variable && !name.text.is_empty()).map(|name| &*name.text)
    }

    /// Returns a client that has sent no request yet.
    pub fn unconnected(&self) -> Result<Client, CommandError> {
        self.resolve(ConnectionArgs::client_of_options)
    }

    /// Calls `read` with these options, completed by their profile, and with the content of `--command-config`.
    fn resolve<T>(
        &self,
        read: fn(&ConnectionArgs, &ClientProperties) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        match self.profile.as_ref().filter(|name| !name.text.is_empty()) {
            // The file describes a whole connection, and may name another address than the profile.
            Some(name) if self.command_config.is_some() && !name.is_variable => {
                Err(CommandError::usage("--profile and --command-config each describe a connection: choose one"))
            }
            Some(name) if self.command_config.is_none() => {
                let options = self.with_profile(name, ProfileStore::of_user()?.read(&name.text)?);
                read(&options, &options.properties()?)
            }
            _ => read(self, &self.properties()?),
        }
    }

    /// Returns these options, completed by `profile`, which has the name `name`. Other addresses than those of the
    /// profile get no part of its login, and not its schema registry.
    fn with_profile(&self, name: &SourcedValue, mut profile: Profile) -> ConnectionArgs {
        let own_bootstrap = self.bootstrap.clone().filter(|bootstrap| bootstrap.overrides(name));
        let other = own_bootstrap.as_ref().filter(|bootstrap| !profile.has_addresses(&bootstrap.text));
        let registry = self.registry.with_profile(name, profile.registry.take().filter(|_| other.is_none()));
        if let Some(other) = other
            && std::mem::take(&mut profile.login).description().is_some()
        {
            tracing::warn!("{} is not an address of the profile `{}`, so its login is not used", other.text, name.text);
        }
        let stored = profile.login;
        let stored_cert_password = stored.cert_password.as_ref().filter(|_| self.cert.is_none());
        ConnectionArgs {
            bootstrap: own_bootstrap.or_else(|| Some(SourcedValue::explicit(&profile.bootstrap))),
            profile: None,
            tls: self.tls || profile.tls,
            ca: self.ca.clone().or(profile.ca),
            login: self.login.with_profile(name, &stored),
            cert_password: self.cert_password.clone().or_else(|| Some(stored_cert_password?.reveal().to_owned())),
            cert: self.cert.clone().or(stored.cert),
            dir_of_profile: stored.working_dir.or_else(|| Some(stored.command_config.as_ref()?.parent()?.to_owned())),
            command_config: stored.command_config,
            registry,
        }
    }

    /// Returns the profile that has these options and the passwords that they name. Ignores `--profile`.
    pub fn to_profile(&self) -> Result<Profile, CommandError> {
        let properties = self.properties()?;
        let missing = || CommandError::usage("a profile needs the address of its cluster: add --bootstrap HOST:PORT");
        let bootstrap = self.named_bootstrap(&properties)?.ok_or_else(missing)?;
        Address::parse_list(&bootstrap).map_err(CommandError::usage)?;
        let absolute = |file: &Option<PathBuf>| file.as_deref().map(|file| PathBuf::from(host::absolute(file)));
        let command_config = absolute(&self.command_config);
        let is_elsewhere = |dir: &PathBuf| command_config.as_ref().is_some_and(|file| file.parent() != Some(dir));
        Ok(Profile {
            bootstrap,
            tls: self.is_encrypted(&properties)?,
            ca: absolute(&self.ca),
            login: ProfileLogin {
                cert: absolute(&self.cert),
                cert_password: self.cert_password.as_ref().filter(|_| self.cert.is_some()).map(Password::new),
                working_dir: std::env::current_dir().ok().filter(is_elsewhere),
                command_config,
                ..self.login.to_profile()?
            },
            registry: self.registry.to_profile()?,
        })
    }

    fn client_of_options(&self, properties: &ClientProperties) -> Result<Client, CommandError> {
        properties.require_filled(|key| key == "client.id")?;
        let client_id = properties.get("client.id").filter(|id| !id.is_empty()).unwrap_or("ottla-cli").to_owned();
        self.client_with(properties, ClientConfig { client_id, ..ClientConfig::default() })
    }

    /// Returns an unconnected client with nothing but the options in `profile`.
    pub(super) fn client_of_profile(
        name: &str,
        profile: Profile,
        config: ClientConfig,
    ) -> Result<Client, CommandError> {
        let options = ConnectionArgs::default().with_profile(&SourcedValue::explicit(name), profile);
        options.client_with(&options.properties()?, config)
    }

    fn client_with(&self, properties: &ClientProperties, config: ClientConfig) -> Result<Client, CommandError> {
        let bootstrap = self.named_bootstrap(properties)?.unwrap_or_else(|| DEFAULT_BOOTSTRAP.to_owned());
        let login = self.login.sasl(properties, properties.protocol()?.has_sasl)?;
        let tls = if self.is_encrypted(properties)? { Some(self.encryption(properties)?) } else { None };
        Client::unconnected(&bootstrap, config, login, tls).map_err(CommandError::usage)
    }

    fn properties(&self) -> Result<ClientProperties, CommandError> {
        let Some(file) = &self.command_config else { return Ok(ClientProperties::default()) };
        ClientProperties::read(file, self.dir_of_profile.as_deref().unwrap_or(Path::new("")))
    }

    /// Returns the addresses of `--bootstrap`, or else those in the file of `--command-config`.
    fn named_bootstrap(&self, properties: &ClientProperties) -> Result<Option<String>, CommandError> {
        self.bootstrap.as_ref().map_or_else(|| properties.bootstrap(), |bootstrap| Ok(Some(bootstrap.text.clone())))
    }

    fn is_encrypted(&self, properties: &ClientProperties) -> Result<bool, CommandError> {
        Ok(properties.protocol()?.is_encrypted || self.tls || self.ca.is_some() || self.cert.is_some())
    }

    /// Reads the TLS settings of the options and of the file of `--command-config`.
    fn encryption(&self, properties: &ClientProperties) -> Result<Tls, CommandError> {
        let is_of_file = |key: &str| self.tls_setting(key, properties).as_deref() == properties.get(key);
        properties.require_filled(|key| key.starts_with("ssl.") && is_of_file(key))?;
        Tls::read(|key| self.tls_setting(key, properties)).map_err(|error| {
            let hint = "the variable OTTLA_CERT_PASSWORD sets the password of the --cert file";
            let has_hint = error.is_missing_password() && self.cert.is_some();
            CommandError::failed(error).with_hint(has_hint.then_some(hint))
        })
    }

    /// Returns the addresses of the brokers for the first connection, from the option or its default. Ignores the
    /// profile and the file of `--command-config`.
    pub fn bootstrap(&self) -> &str {
        self.bootstrap.as_ref().map_or(DEFAULT_BOOTSTRAP, |bootstrap| &bootstrap.text)
    }

    /// Returns the words of a command line with these options. They have no password, and not the URL of a schema
    /// registry, which only some commands need.
    pub fn words(&self) -> Vec<String> {
        let path = |file: &Option<PathBuf>| file.as_deref().map(host::absolute);
        // A variable that the profile overrides must not become an option, which would override the profile.
        let profile = self.profile.as_ref().filter(|name| !name.text.is_empty() && self.command_config.is_none());
        let in_force = |value: Option<&SourcedValue>| {
            value.filter(|value| profile.is_none_or(|name| value.overrides(name))).map(|value| value.text.clone())
        };
        let (user, login_options) = self.login.options();
        let options = [
            ("--bootstrap", in_force(self.bootstrap.as_ref())),
            ("--profile", profile.map(|name| name.text.clone())),
            ("--ca", path(&self.ca)),
            ("--cert", path(&self.cert)),
            ("--command-config", path(&self.command_config)),
            ("--schema-registry-ca", self.registry.authority().map(host::absolute)),
            ("--as", in_force(user)),
        ];
        let given =
            options.into_iter().chain(login_options).filter_map(|(name, value)| Some([name.to_owned(), value?]));
        given.flatten().chain(self.tls.then(|| "--tls".to_owned())).collect()
    }

    /// Returns the file with the CA that signed the brokers' certificates (`--ca`); `None` without the option.
    pub fn authority(&self) -> Option<&Path> {
        self.ca.as_deref()
    }

    /// Returns the file with the certificate and its private key (`--cert`); `None` without the option.
    pub fn certificate(&self) -> Option<&Path> {
        self.cert.as_deref()
    }

    /// Returns the value of a TLS setting `ssl.*` from the options, or else from the file of `--command-config`. `--ca`
    /// replaces all settings of the truststore in that file, and `--cert` all of the keystore.
    fn tls_setting(&self, key: &str, properties: &ClientProperties) -> Option<String> {
        let path = |file: &Path| file.to_str().map(str::to_owned);
        match (key, &self.ca, &self.cert) {
            ("ssl.truststore.location", Some(ca), _) => path(ca),
            ("ssl.keystore.location", _, Some(cert)) => path(cert),
            ("ssl.keystore.password", _, Some(_)) => self.cert_password.clone(),
            (key, Some(_), _) if key.starts_with("ssl.truststore.") => None,
            (key, _, Some(_)) if key.starts_with("ssl.keystore.") || key == "ssl.key.password" => None,
            _ => properties.get(key).map(str::to_owned),
        }
    }
}

#[cfg(test)]
mod tests;
