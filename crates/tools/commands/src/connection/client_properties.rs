//! [`ClientProperties`]: a file with the properties of a Kafka client, as Kafka's tools take with `--command-config`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Read;
use std::path::{Path, PathBuf};

use ::config::{ConfigFileReader, ConfigProviders, InvalidConfigValue, StartupConfigSources};
use host::Disk;

use crate::command_error::CommandError;
use crate::input::file;

/// The protection of connections that `security.protocol` demands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SecurityProtocol {
    /// `true` if connections use TLS.
    pub is_encrypted: bool,
    /// `true` if the client logs in by SASL.
    pub has_sasl: bool,
}

/// The properties of a Kafka client. Keys that have no meaning for `ottla` are ignored, as Kafka's tools ignore unknown
/// ones. Without `Debug`, because they may have passwords.
#[derive(Default)]
pub struct ClientProperties {
    /// The name of the file with the properties, for error messages.
    file: String,
    /// The values of the properties by key, with their placeholders filled and their files located.
    values: BTreeMap<String, String>,
    /// The keys with a placeholder that can't be filled, each with the reason.
    unfilled: BTreeMap<String, InvalidConfigValue>,
    dirs: SearchDirs,
}

/// The directories in which a relative path of the properties is looked for, in order.
#[derive(Clone, Default)]
struct SearchDirs(Vec<PathBuf>);

impl ClientProperties {
    /// Reads the properties from the file `path`, which has Java's `.properties` format.
    ///
    /// Kafka's tools take a relative path in it from their working directory, for which `working_dir` stands. A file
    /// that isn't there may lie beside the properties, or in the working directory of this process.
    pub fn read(path: &Path, working_dir: &Path) -> Result<ClientProperties, CommandError> {
        let (mut file, _) = file::open(path)?;
        let name = path.display().to_string();
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(|error| CommandError::failed(format!("cannot read {name}: {error}")))?;
        let dirs = [Some(working_dir), path.parent(), Some(Path::new(""))].into_iter().flatten().map(Path::to_path_buf);
        ClientProperties::parse_in(&name, &bytes, SearchDirs(dirs.collect()))
    }

    /// Parses `bytes`, the content of the file `name` in Java's `.properties` format.
    #[cfg(test)]
    pub fn parse(name: &str, bytes: &[u8]) -> Result<ClientProperties, CommandError> {
        ClientProperties::parse_in(name, bytes, SearchDirs::default())
    }

    fn parse_in(name: &str, bytes: &[u8], dirs: SearchDirs) -> Result<ClientProperties, CommandError> {
        // The last value of a repeated key counts.
        let written = BTreeMap::from_iter(::config::properties::read(name, bytes).map_err(CommandError::usage)?);
        let sources = sources(dirs.clone());
        let providers = ConfigProviders::of_client(&written, &sources);
        let mut properties = ClientProperties { file: name.to_owned(), dirs, ..ClientProperties::default() };
        for (key, value) in written {
            let value = match providers.fill(&value) {
                Ok(filled) if key.ends_with("store.location") && !filled.value.trim().is_empty() => {
                    properties.locate(filled.value.trim()).display().to_string()
                }
                Ok(filled) => filled.value.trim().to_owned(),
                Err(reason) => {
                    properties.unfilled.insert(key.clone(), reason);
                    value
                }
            };
            properties.values.insert(key, value);
        }
        Ok(properties)
    }

    /// Returns the value of the property `key`; `None` if the file does not have it.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    /// Fails if a key for which `is_used` holds has a placeholder that can't be filled. Other programs read the file
    /// too, so their keys may have providers that only they know.
    pub fn require_filled(&self, is_used: impl Fn(&str) -> bool) -> Result<(), CommandError> {
        let unfilled = self.unfilled.iter().find(|(key, _)| is_used(key));
        unfilled.map_or(Ok(()), |(key, reason)| Err(CommandError::usage(format!("{}: {key}: {reason}", self.file))))
    }

    /// Returns the addresses in `bootstrap.servers` as `--bootstrap` takes them; `None` without any.
    pub fn bootstrap(&self) -> Result<Option<String>, CommandError> {
        self.require_filled(|key| key == "bootstrap.servers")?;
        let servers = self.get("bootstrap.servers").unwrap_or_default().split(',').map(str::trim);
        // Kafka's clients ignore a protocol before an address, and managed services print one.
        let addresses = servers.map(|one| one.split_once("://").map_or(one, |(_, address)| address));
        let list = Vec::from_iter(addresses.filter(|address| !address.is_empty())).join(",");
        Ok(Some(list).filter(|list| !list.is_empty()))
    }

    /// Returns the path of a file that the properties name.
    pub fn locate(&self, path: &str) -> PathBuf {
        self.dirs.locate(Path::new(path))
    }

    /// Returns the name of the file with the properties, for error messages.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the protection of connections that the property `security.protocol` demands.
    ///
    /// # Errors
    /// The protocol doesn't exist.
    pub fn protocol(&self) -> Result<SecurityProtocol, CommandError> {
        self.require_filled(|key| key == "security.protocol")?;
        let protocol = self.get("security.protocol").unwrap_or("PLAINTEXT");
        let (is_encrypted, has_sasl) = match protocol.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                return Err(CommandError::usage(format!(
                    "{}: security.protocol={protocol} does not exist; possible are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL",
                    self.file
                )));
            }
        };
        Ok(SecurityProtocol { is_encrypted, has_sasl })
    }
}

impl SearchDirs {
    /// Returns `path` in the first directory that has it. For a missing file, returns `path` in the first directory.
    fn locate(&self, path: &Path) -> PathBuf {
        let mut places = self.0.iter().map(|dir| dir.join(path));
        let found = places.clone().find(|place| Disk::real().exists(place).unwrap_or(true));
        found.or_else(|| places.next()).unwrap_or_else(|| path.to_owned())
    }
}

/// Returns the variables and the files that config providers read.
fn sources(dirs: SearchDirs) -> StartupConfigSources {
    let text = |(name, value): (OsString, OsString)| name.into_string().ok().zip(value.into_string().ok());
    StartupConfigSources {
        environment: std::env::vars_os().filter_map(text).collect(),
        files: ConfigFileReader::on_disk(Disk::real(), move |path| dirs.locate(path)),
        ..StartupConfigSources::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_protocol_decides_about_encryption_and_login() {
        let protocol = |text: &str| {
            let protocol = ClientProperties::parse("client.properties", text.as_bytes()).unwrap().protocol();
            protocol.map(|protocol| (protocol.is_encrypted, protocol.has_sasl))
        };
        assert_eq!(protocol("ssl.truststore.location=ca.pem\nacks=all").unwrap(), (false, false));
        assert_eq!(protocol("security.protocol=PLAINTEXT").unwrap(), (false, false));
        assert_eq!(protocol("security.protocol=PLAINTEXT\nsecurity.protocol = ssl ").unwrap(), (true, false));
        assert_eq!(protocol("security.protocol=SASL_PLAINTEXT").unwrap(), (false, true));
        assert_eq!(protocol("security.protocol=sasl_ssl").unwrap(), (true, true));
        let refused = protocol("security.protocol=TLS").unwrap_err().to_string();
        assert!(refused.starts_with("client.properties: security.protocol=TLS does not exist"), "{refused}");
    }
}
