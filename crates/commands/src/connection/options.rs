//! The options with which most commands connect to the cluster.

use std::path::{Path, PathBuf};

use client::{Client, ClientConfig, Tls};

use crate::command_error::CommandError;
use crate::connection::client_properties::ClientProperties;
use crate::connection::login::LoginArgs;

const DEFAULT_BOOTSTRAP: &str = "127.0.0.1:9092";

/// The options for the connection to the cluster. Without `Debug`, because they may have a password.
#[derive(Default, clap::Args)]
#[command(next_help_heading = "Global options")]
pub struct ConnectionArgs {
    /// Brokers for the first connection: HOST:PORT[,HOST:PORT]; they name all others [default: 127.0.0.1:9092]
    #[arg(short, long, global = true, value_name = "HOST:PORT", env = "OTTLA_BOOTSTRAP")]
    bootstrap: Option<String>,
    /// Connect with TLS; implied by --ca and --cert
    #[arg(long, global = true)]
    tls: bool,
    /// File with the authority that signed the brokers' certificates, in PEM, PKCS#12 or JKS [default: the authorities
    /// that the system trusts]
    #[arg(long, global = true, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// File with a client certificate and its private key, in PEM or PKCS#12
    #[arg(long, global = true, value_name = "FILE")]
    cert: Option<PathBuf>,
    /// Password of the --cert file; others can read it in the list of processes, so prefer the variable
    #[arg(long, global = true, value_name = "PASSWORD", env = "OTTLA_CERT_PASSWORD", hide_env_values = true)]
    cert_password: Option<String>,
    /// File with properties of Kafka's clients, such as security.protocol=SSL; other options take precedence
    #[arg(long, global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
    #[command(flatten)]
    pub login: LoginArgs,
}

impl ConnectionArgs {
    /// Connects to the cluster and returns the client.
    pub async fn client(&self) -> Result<Client, CommandError> {
        let client = self.unconnected()?;
        client.admin().describe_cluster().await?;
        Ok(client)
    }

    /// Returns a client that has sent no request yet.
    pub fn unconnected(&self) -> Result<Client, CommandError> {
        let config = ClientConfig { client_id: "ottla-cli".to_owned(), ..ClientConfig::default() };
        let properties = match &self.command_config {
            Some(file) => ClientProperties::read(file)?,
            None => ClientProperties::default(),
        };
        let from_file = properties.get("bootstrap.servers");
        let bootstrap = self.bootstrap.as_deref().or(from_file).unwrap_or(DEFAULT_BOOTSTRAP);
        let protocol = properties.protocol()?;
        let login = self.login.sasl(&properties, protocol.has_sasl)?;
        let is_encrypted = self.tls || self.ca.is_some() || self.cert.is_some() || protocol.is_encrypted;
        let tls = if is_encrypted { Some(self.encryption(&properties)?) } else { None };
        Client::unconnected(bootstrap, config, login, tls).map_err(CommandError::usage)
    }

    /// Reads the TLS settings of the options and of the file of `--command-config`.
    fn encryption(&self, properties: &ClientProperties) -> Result<Tls, CommandError> {
        Tls::read(|key| self.tls_setting(key, properties)).map_err(|error| {
            let hint = "the variable OTTLA_CERT_PASSWORD sets the password of the --cert file";
            let has_hint = error.is_missing_password() && self.cert.is_some();
            CommandError::failed(error).with_hint(has_hint.then_some(hint))
        })
    }

    /// Returns the addresses of the brokers for the first connection, from the option or its default. Ignores the file
    /// of `--command-config`.
    pub fn bootstrap(&self) -> &str {
        self.bootstrap.as_deref().unwrap_or(DEFAULT_BOOTSTRAP)
    }

    /// Returns the file with the authority that signed the brokers' certificates (`--ca`); `None` without the option.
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
mod tests {
    use super::*;

    #[test]
    fn options_replace_the_stores_of_the_file() {
        let text = b"ssl.truststore.location=old.jks\nssl.truststore.password=x\nssl.keystore.location=old.p12\n\
                     ssl.keystore.password=y\nssl.enabled.protocols=TLSv1.3";
        let properties = ClientProperties::parse("f", text).unwrap();
        let setting = |connect: &ConnectionArgs, key| connect.tls_setting(key, &properties);
        let file_only = ConnectionArgs::default();
        assert_eq!(setting(&file_only, "ssl.truststore.location").as_deref(), Some("old.jks"));
        assert_eq!(setting(&file_only, "ssl.keystore.password").as_deref(), Some("y"));
        let ca = ConnectionArgs { ca: Some("ca.pem".into()), ..ConnectionArgs::default() };
        assert_eq!(setting(&ca, "ssl.truststore.location").as_deref(), Some("ca.pem"));
        assert_eq!(setting(&ca, "ssl.truststore.password"), None);
        assert_eq!(setting(&ca, "ssl.keystore.password").as_deref(), Some("y"));
        let cert = ConnectionArgs {
            cert: Some("new.p12".into()),
            cert_password: Some("z".into()),
            ..ConnectionArgs::default()
        };
        assert_eq!(setting(&cert, "ssl.keystore.location").as_deref(), Some("new.p12"));
        assert_eq!(setting(&cert, "ssl.keystore.password").as_deref(), Some("z"));
        assert_eq!(setting(&cert, "ssl.enabled.protocols").as_deref(), Some("TLSv1.3"));
    }
}
