//! [`Profile`]: the address and the login of a cluster, and the JSON in which a file keeps them.

use std::path::PathBuf;

use admin::invalid_input::InvalidInput;
use admin::schemas::RemoteLogin;
use client::{Address, Mechanism, Password};
use serde_json::{Map, Value, json};

/// The options for the connection to one cluster. Its paths are absolute.
#[derive(Clone, Debug, Default)]
pub struct Profile {
    /// The addresses of the brokers for the first connection (`--bootstrap`).
    pub bootstrap: String,
    /// `true` if connections are encrypted.
    pub tls: bool,
    /// The file with the CA that signed the brokers' certificates (`--ca`).
    pub ca: Option<PathBuf>,
    /// The login, which only the brokers of `bootstrap` get.
    pub login: ProfileLogin,
    /// The other schema registry; `None` for that of the cluster.
    pub registry: Option<ProfileRegistry>,
}

/// The schema registry of a profile, if it isn't that of the cluster.
#[derive(Clone, Debug)]
pub struct ProfileRegistry {
    /// The URLs of the registry, without user and password (`--schema-registry`).
    pub url: String,
    /// The file with the CA that signed the registry's certificate (`--schema-registry-ca`).
    pub ca: Option<PathBuf>,
    /// The login, which only the servers of `url` get.
    pub login: Option<RemoteLogin>,
}

/// The parts of a profile that prove who the user is.
#[derive(Clone, Debug, Default)]
pub struct ProfileLogin {
    /// The name of the user (`--as`).
    pub user: Option<String>,
    /// The password of `user`; `None` if each command gets it from its own options.
    pub password: Option<Password>,
    /// The SASL mechanism (`--mechanism`).
    pub mechanism: Option<Mechanism>,
    /// The file with a token (`--token-file`).
    pub token_file: Option<PathBuf>,
    /// The file with a client certificate (`--cert`).
    pub cert: Option<PathBuf>,
    pub cert_password: Option<Password>,
    /// The file with properties of Kafka's clients (`--command-config`), which may have a login.
    pub command_config: Option<PathBuf>,
    /// The directory from which the relative paths in `command_config` count; `None` for the one of that file.
    pub working_dir: Option<PathBuf>,
}

impl Profile {
    /// Returns whether all addresses in the list `bootstrap` are addresses of this profile.
    pub fn has_addresses(&self, bootstrap: &str) -> bool {
        let own = Address::parse_list(&self.bootstrap).unwrap_or_default();
        Address::parse_list(bootstrap).is_ok_and(|named| named.iter().all(|address| own.contains(address)))
    }

    /// Returns the fields that commands may print: all fields except the passwords.
    pub fn public_json(&self) -> Value {
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let (login, registry) = (&self.login, self.registry.as_ref());
        json!({
            "bootstrap": self.bootstrap, "tls": self.tls, "ca": path(&self.ca),
            "user": login.user, "mechanism": login.mechanism.map(Mechanism::name),
            "token_file": path(&login.token_file), "cert": path(&login.cert),
            "command_config": path(&login.command_config), "working_dir": path(&login.working_dir),
            "schema_registry": registry.map(|registry| &registry.url),
            "schema_registry_ca": registry.and_then(|registry| path(&registry.ca)),
        })
    }

    /// Returns the content of the profile's file, with the passwords.
    pub fn encode(&self) -> String {
        let mut fields = self.public_json();
        fields["password"] = self.login.password.as_ref().map(Password::reveal).into();
        fields["cert_password"] = self.login.cert_password.as_ref().map(Password::reveal).into();
        match self.registry.as_ref().and_then(|registry| registry.login.as_ref()) {
            Some(RemoteLogin::Basic(user_info)) => fields["schema_registry_user_info"] = user_info.reveal().into(),
            Some(RemoteLogin::Bearer(token)) => fields["schema_registry_token"] = token.reveal().into(),
            None => {}
        }
        format!("{fields:#}\n")
    }

    /// Reads the content of a profile's file. No error has a value of the file.
    ///
    /// # Errors
    /// The text is no profile. An unknown field is refused too, because it may be meant to protect the connection.
    pub fn decode(text: &str) -> Result<Profile, InvalidInput> {
        let Value::Object(mut fields) = serde_json::from_str(text).map_err(InvalidInput::new)? else {
            return Err(InvalidInput::new("a JSON object is expected"));
        };
        let tls = fields.remove("tls").map_or(Some(false), |tls| tls.as_bool());
        let mut text = |name: &str| take_string(&mut fields, name);
        let mechanism = |name: String| Mechanism::parse(&name).ok_or_else(|| InvalidInput::new("unknown `mechanism`"));
        let basic = text("schema_registry_user_info")?.map(Password::new).map(RemoteLogin::Basic);
        let login = basic.or(text("schema_registry_token")?.map(Password::new).map(RemoteLogin::Bearer));
        let ca = text("schema_registry_ca")?.map(PathBuf::from);
        let profile = Profile {
            registry: text("schema_registry")?.map(|url| ProfileRegistry { url, ca, login }),
            bootstrap: text("bootstrap")?.ok_or_else(|| InvalidInput::new("`bootstrap` is missing"))?,
            tls: tls.ok_or_else(|| InvalidInput::new("`tls` must be true or false"))?,
            ca: text("ca")?.map(PathBuf::from),
            login: ProfileLogin {
                user: text("user")?,
                password: text("password")?.map(Password::new),
                mechanism: text("mechanism")?.map(mechanism).transpose()?,
                token_file: text("token_file")?.map(PathBuf::from),
                cert: text("cert")?.map(PathBuf::from),
                cert_password: text("cert_password")?.map(Password::new),
                command_config: text("command_config")?.map(PathBuf::from),
                working_dir: text("working_dir")?.map(PathBuf::from),
            },
        };
        match fields.keys().next() {
            Some(name) => Err(InvalidInput::new(format!("the field `{name}` is unknown"))),
            None => Ok(profile),
        }
    }
}

impl ProfileLogin {
    /// Returns the words that describe the login, without its passwords; `None` if there is no login.
    pub fn description(&self) -> Option<String> {
        let file = |kind: &str, path: &Option<PathBuf>| path.as_ref().map(|path| format!("{kind} {}", path.display()));
        let password = if self.password.is_some() { "password stored" } else { "password not stored" };
        let parts = [
            self.user.as_ref().map(|user| format!("user {user} ({password})")),
            file("token in", &self.token_file),
            file("certificate", &self.cert),
            file("properties in", &self.command_config),
        ];
        parts.into_iter().flatten().reduce(|all, part| format!("{all}, {part}"))
    }
}

fn take_string(fields: &mut Map<String, Value>, name: &str) -> Result<Option<String>, InvalidInput> {
    match fields.remove(name) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(_) => Err(InvalidInput::new(format!("`{name}` must be a string"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_fields_are_kept_and_only_the_file_has_passwords() {
        let fields = json!({
            "bootstrap": "a:1", "tls": true, "ca": "/ca", "user": "u", "password": " hunter2\"", "mechanism": "PLAIN",
            "token_file": "/t", "cert": "/c", "cert_password": "hunter2", "command_config": "/p",
            "working_dir": "/w",
            "schema_registry": "https://r", "schema_registry_ca": "/r", "schema_registry_user_info": "u:hunter2",
        });
        let profile = Profile::decode(&fields.to_string()).unwrap();
        assert_eq!(serde_json::from_str::<Value>(&profile.encode()).unwrap(), fields);
        assert!(
            !format!("{} {profile:?} {:?}", profile.public_json(), profile.login.description()).contains("hunter2")
        );
    }

    #[test]
    fn a_damaged_file_is_refused_without_its_values() {
        let fields = [r#""password":hunter2"#, r#""password":["hunter2"]"#, r#""tls":"hunter2""#, r#""tsl":"hunter2""#];
        for field in fields {
            let error = Profile::decode(&format!(r#"{{"bootstrap":"a:1",{field}}}"#)).unwrap_err();
            assert!(!error.to_string().contains("hunter2"), "{error}");
        }
    }
}
