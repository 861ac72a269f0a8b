//! The options that name another schema registry than that of the cluster, and its credentials.
//!
//! A registry gets only credentials that are meant for a registry, and never the login for the brokers.

use std::path::{Path, PathBuf};

use admin::schemas::{Remote, RemoteAddress, RemoteLogin};
use client::{Password, Tls};

use crate::command_error::CommandError;
use crate::connection::client_properties::ClientProperties;
use crate::connection::password;
use crate::connection::profile::ProfileRegistry;
use crate::connection::sourced_value::{SourcedValue, SourcedValueParser};

/// The variable with the URL of the registry.
pub const URL_VARIABLE: &str = "OTTLA_SCHEMA_REGISTRY";
/// The variables with the user, the password and the bearer token for the registry.
pub const LOGIN_VARIABLES: [&str; 3] =
    ["OTTLA_SCHEMA_REGISTRY_USER", "OTTLA_SCHEMA_REGISTRY_PASSWORD", "OTTLA_SCHEMA_REGISTRY_TOKEN"];
/// The beginning of the client properties for a registry. Confluent's clients take most keys with and without it.
const PREFIX: &str = "schema.registry.";
/// The client properties that Confluent Cloud expects as headers beside a token.
const TOKEN_HEADERS: [(&str, &str); 2] = [
    ("bearer.auth.logical.cluster", "target-sr-cluster"),
    ("bearer.auth.identity.pool.id", "confluent-identity-pool-id"),
];

/// The options for another schema registry. Without `Debug`, because the URL may have a password.
#[derive(Clone, Default, clap::Args)]
#[command(next_help_heading = "Global options")]
pub struct RegistryArgs {
    /// Take schemas from this registry, not from that of the cluster: URL[,URL]. Its login is in the variables
    /// OTTLA_SCHEMA_REGISTRY_USER and _PASSWORD, or _TOKEN
    #[arg(long, global = true, value_name = "URL", env = URL_VARIABLE, hide_env_values = true)]
    #[arg(value_parser = SourcedValueParser)]
    schema_registry: Option<SourcedValue>,
    /// File with the CA that signed the certificate of --schema-registry [default: the CAs that the system trusts]
    #[arg(long, global = true, value_name = "FILE")]
    schema_registry_ca: Option<PathBuf>,
    /// The login that a profile has for the registry.
    #[arg(skip)]
    stored_login: Option<RemoteLogin>,
    /// `true` if the variables with a login belong to another registry than the one of these options.
    #[arg(skip)]
    ignores_variables: bool,
}

impl RegistryArgs {
    /// Returns these options, completed by the registry `stored` of the profile `name`. Another URL than that of the
    /// profile doesn't get the stored login.
    pub fn with_profile(&self, name: &SourcedValue, stored: Option<ProfileRegistry>) -> RegistryArgs {
        let own = self.url().filter(|url| url.overrides(name)).cloned();
        let ignores_variables = own.is_none() && self.url().is_some();
        let stored = stored.filter(|stored| own.as_ref().is_none_or(|own| is_within(&own.text, &stored.url)));
        let (url, ca, stored_login) = stored.map_or((None, None, None), |one| (Some(one.url), one.ca, one.login));
        RegistryArgs {
            schema_registry: own.or(url.as_deref().map(SourcedValue::explicit)),
            schema_registry_ca: self.schema_registry_ca.clone().or(ca),
            stored_login,
            ignores_variables,
        }
    }

    /// Returns the registry that a profile keeps for these options; `None` if they name no registry.
    pub fn to_profile(&self) -> Result<Option<ProfileRegistry>, CommandError> {
        let Some(address) = self.address()? else { return Ok(None) };
        let ca = self.schema_registry_ca.as_deref().map(|file| PathBuf::from(host::absolute(file)));
        Ok(Some(ProfileRegistry { url: address.text().to_owned(), ca, login: self.own_login(&address)? }))
    }

    /// Returns the registry that the options name, or else the client `properties`; `None` for that of the cluster.
    pub fn remote(&self, properties: &ClientProperties) -> Result<Option<Remote>, CommandError> {
        let in_file = properties.get("schema.registry.url").filter(|url| !url.is_empty());
        if let Some(address) = self.address()? {
            let is_of_file = in_file.is_none_or(|url| is_within(address.text(), url));
            let nothing = ClientProperties::default();
            return self.open(&address, if is_of_file { properties } else { &nothing }).map(Some);
        }
        // Other clients use the file too, so a mistake in it fails only the work that needs a schema.
        if let Err(error) = properties.require_filled(|key| key == "schema.registry.url") {
            return Ok(Some(Remote::unusable("schema.registry.url", error.to_string())));
        }
        Ok(in_file.map(|url| match url.parse::<RemoteAddress>() {
            Ok(address) => self
                .open(&address, properties)
                .unwrap_or_else(|error| Remote::unusable(address.text(), error.to_string())),
            Err(error) => Remote::unusable("schema.registry.url", format!("{}: {error}", properties.file())),
        }))
    }

    /// Returns the file with the CA that signed the registry's certificate; `None` without the option.
    pub fn authority(&self) -> Option<&Path> {
        self.schema_registry_ca.as_deref()
    }

    fn url(&self) -> Option<&SourcedValue> {
        self.schema_registry.as_ref().filter(|url| !url.text.is_empty())
    }

    fn address(&self) -> Result<Option<RemoteAddress>, CommandError> {
        let parse = |url: &SourcedValue| {
            let source = if url.is_variable { URL_VARIABLE } else { "--schema-registry" };
            url.text.parse().map_err(|error| CommandError::usage(format!("{source}: {error}")))
        };
        self.url().map(parse).transpose()
    }

    fn open(&self, address: &RemoteAddress, properties: &ClientProperties) -> Result<Remote, CommandError> {
        properties
            .require_filled(|key| [PREFIX, "basic.auth.", "bearer.auth."].iter().any(|one| key.starts_with(one)))?;
        let login = match self.own_login(address)? {
            Some(login) => Some(login),
            None => login_in(properties)?,
        };
        let header = |&(key, name): &(&str, &'static str)| Some((name, property(properties, key)?.to_owned()));
        let tls = address.is_encrypted().then(|| Tls::read(|key| self.tls_setting(key, properties)));
        let tls = tls.transpose().map_err(|error| CommandError::failed(format!("for the schema registry: {error}")))?;
        let headers = TOKEN_HEADERS.iter().filter_map(header).collect();
        Remote::new(address, login.as_ref(), headers, tls.as_ref()).map_err(CommandError::failed)
    }

    /// Returns the login in the URL, or else that of the profile, or else that of the variables.
    fn own_login(&self, address: &RemoteAddress) -> Result<Option<RemoteLogin>, CommandError> {
        let named = address.user_info().cloned().map(RemoteLogin::Basic).or_else(|| self.stored_login.clone());
        if named.is_some() || self.ignores_variables {
            return Ok(named);
        }
        let [user, password, token] = LOGIN_VARIABLES.map(password::from_variable);
        match (user?, password?, token?) {
            (None, None, token) => Ok(token.map(RemoteLogin::Bearer)),
            (Some(user), Some(password), None) => {
                Ok(Some(RemoteLogin::Basic(Password::new(format!("{}:{}", user.reveal(), password.reveal())))))
            }
            _ => {
                let [user, password, token] = LOGIN_VARIABLES;
                Err(CommandError::usage(format!("set either both {user} and {password}, or only {token}")))
            }
        }
    }

    /// Returns the value of a TLS setting `ssl.*`. The settings for the brokers don't count, so that the registry
    /// doesn't get their client certificate, and may have another CA.
    fn tls_setting(&self, key: &str, properties: &ClientProperties) -> Option<String> {
        match (key, &self.schema_registry_ca) {
            ("ssl.truststore.location", Some(ca)) => ca.to_str().map(str::to_owned),
            (key, Some(_)) if key.starts_with("ssl.truststore.") => None,
            _ => properties.get(&format!("{PREFIX}{key}")).map(str::to_owned),
        }
    }
}

/// Returns whether all URLs in the list `named` are in the list `known`.
fn is_within(named: &str, known: &str) -> bool {
    let [named, known] = [named, known].map(|list| list.parse::<RemoteAddress>().ok());
    named.zip(known).is_some_and(|(named, known)| named.is_within(&known))
}

fn property<'p>(properties: &'p ClientProperties, key: &str) -> Option<&'p str> {
    properties.get(&format!("{PREFIX}{key}")).or(properties.get(key)).filter(|value| !value.is_empty())
}

/// Returns the login for the registry in client properties; `None` if they have none.
fn login_in(properties: &ClientProperties) -> Result<Option<RemoteLogin>, CommandError> {
    let sources = [
        ("basic.auth.credentials.source", &["URL", "USER_INFO"][..], "basic.auth.user.info"),
        ("bearer.auth.credentials.source", &["STATIC_TOKEN"][..], "bearer.auth.token"),
    ];
    for (key, supported, instead) in sources {
        if let Some(source) = property(properties, key)
            && !supported.iter().any(|name| name.eq_ignore_ascii_case(source))
        {
            let file = properties.file();
            return Err(CommandError::usage(format!("{file}: {key}={source} is not supported; set {instead} instead")));
        }
    }
    let secret = |key| property(properties, key).map(Password::new);
    let in_url = || property(properties, "schema.registry.url")?.parse::<RemoteAddress>().ok()?.user_info().cloned();
    let basic = secret("basic.auth.user.info").or_else(in_url).map(RemoteLogin::Basic);
    Ok(basic.or_else(|| secret("bearer.auth.token").map(RemoteLogin::Bearer)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_url(url: &str, is_variable: bool) -> RegistryArgs {
        RegistryArgs {
            schema_registry: Some(SourcedValue { text: url.to_owned(), is_variable }),
            ..RegistryArgs::default()
        }
    }

    #[test]
    fn only_the_registry_of_a_profile_gets_the_stored_login() {
        let login = Some(RemoteLogin::Bearer(Password::new("secret")));
        let stored = ProfileRegistry { url: "http://a:1,http://b:1".to_owned(), ca: None, login };
        for (options, url, has_login) in [
            (RegistryArgs::default(), "http://a:1,http://b:1", true),
            (with_url("http://b:1/", false), "http://b:1/", true),
            (with_url("http://c:1", false), "http://c:1", false),
            (with_url("http://c:1", true), "http://a:1,http://b:1", true),
        ] {
            let options = options.with_profile(&SourcedValue::explicit("p"), Some(stored.clone()));
            assert_eq!((&*options.schema_registry.unwrap().text, options.stored_login.is_some()), (url, has_login));
        }
    }

    #[test]
    fn the_login_for_the_brokers_is_never_inherited() {
        let properties = ClientProperties::parse("f", b"basic.auth.credentials.source=SASL_INHERIT").unwrap();
        assert!(login_in(&properties).unwrap_err().to_string().contains("SASL_INHERIT is not supported"));
    }
}
