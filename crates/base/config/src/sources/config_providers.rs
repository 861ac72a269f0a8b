//! Fills placeholders such as `${env:PASSWORD}` in the settings of a node or a client, as Kafka's config providers do
//! (KIP-421).
//!
//! ```text
//! config.providers=env,file,dir
//! ${env:NAME}              an environment variable (KIP-887)
//! ${file:PATH:KEY}         a key in a `.properties` file (KIP-297)
//! ${dir:PATH:NAME}         the content of a file in a directory (KIP-632)
//! ```
//!
//! Kafka keeps a placeholder that it can't fill, which makes the placeholder itself a password. Here it is an error.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use regex::Regex;

use crate::error::InvalidConfigValue;
use crate::file_format::properties;
use crate::file_format::text_encoding::decode_properties;
use crate::settings::listener_addresses::entries;
use crate::sources::StartupConfigSources;

const KEY: &str = "config.providers";
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
/// The names of the providers that need no class.
const USUAL_NAMES: [&str; 3] = ["env", "file", "dir"];

/// The config providers that the settings declare.
pub struct ConfigProviders<'s> {
    /// The values of `config.providers` and of the keys below it.
    declared: BTreeMap<String, String>,
    sources: &'s StartupConfigSources,
    /// `true` if `${NAME:...}` is plain text unless NAME is declared or among [`USUAL_NAMES`].
    keeps_other_names: bool,
}

/// A value whose placeholders are filled.
pub struct ResolvedConfigValue {
    /// The whole value.
    pub value: String,
    /// The parts of the value that come from providers.
    pub provided: Vec<String>,
}

/// Returns whether `key` declares a provider or one of its parameters.
pub fn is_key(key: &str) -> bool {
    key.strip_prefix(KEY).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl<'s> ConfigProviders<'s> {
    /// Returns the providers that `values` declare. They read the variables and files of `sources`.
    pub fn new(values: &BTreeMap<String, String>, sources: &'s StartupConfigSources) -> ConfigProviders<'s> {
        let declared = values.iter().filter(|(key, _)| is_key(key));
        let declared = declared.map(|(key, value)| (key.clone(), value.clone())).collect();
        ConfigProviders { declared, sources, keeps_other_names: false }
    }

    /// Returns the providers that the properties `values` of a client declare. A client's password was chosen
    /// elsewhere, so it may have text that only resembles a placeholder.
    pub fn of_client(values: &BTreeMap<String, String>, sources: &'s StartupConfigSources) -> ConfigProviders<'s> {
        ConfigProviders { keeps_other_names: true, ..ConfigProviders::new(values, sources) }
    }

    /// Fills all placeholders in `value`. What a provider returns is not searched for further ones.
    ///
    /// # Errors
    /// A placeholder can't be filled. The text names the cause, and no provided value.
    pub fn fill(&self, value: &str) -> Result<ResolvedConfigValue, InvalidConfigValue> {
        let (mut filled, mut rest) = (ResolvedConfigValue { value: String::new(), provided: Vec::new() }, value);
        while let Some((before, after)) = rest.split_once("${") {
            let Some((inside, after)) = after.split_once('}') else { break };
            filled.value.push_str(before);
            match inside.split_once(':').filter(|(name, _)| self.is_placeholder(name)) {
                Some((provider, wanted)) => {
                    let (path, name) = wanted.split_once(':').unwrap_or(("", wanted));
                    let provided = self.look_up(provider, path, name)?;
                    filled.value.push_str(&provided);
                    filled.provided.push(provided);
                }
                None => filled.value.extend(["${", inside, "}"]),
            }
            rest = after;
        }
        filled.value.push_str(rest);
        Ok(filled)
    }

    fn is_placeholder(&self, provider: &str) -> bool {
        !self.keeps_other_names || USUAL_NAMES.contains(&provider) || self.declares(provider)
    }

    fn declares(&self, provider: &str) -> bool {
        self.declared.get(KEY).is_some_and(|names| entries(names).any(|other| other == provider))
    }

    fn look_up(&self, provider: &str, path: &str, name: &str) -> Result<String, InvalidConfigValue> {
        if !self.declares(provider) {
            return Err(InvalidConfigValue::new(format!(
                "the value has a placeholder ${{{provider}:...}}, but {KEY} lacks `{provider}`: add it there"
            )));
        }
        let class = self.setting(provider, "class").map(|class| class.strip_prefix(PACKAGE).unwrap_or(class));
        let found = match (class, provider) {
            (Some("EnvVarConfigProvider"), _) | (None, "env") => self.variable(provider, path, name),
            (Some("FileConfigProvider"), _) | (None, "file") => self.in_file(provider, path, name),
            (Some("DirectoryConfigProvider"), _) | (None, "dir") => self.in_directory(provider, path, name),
            _ => Err(InvalidConfigValue::new(format!(
                "Ottla loads no Java classes: set {KEY}.{provider}.class to {PACKAGE}EnvVarConfigProvider, \
                 FileConfigProvider or DirectoryConfigProvider"
            ))),
        };
        found.map_err(|reason| InvalidConfigValue::new(format!("the config provider `{provider}`: {reason}")))
    }

    fn variable(&self, provider: &str, path: &str, name: &str) -> Result<String, InvalidConfigValue> {
        if !path.is_empty() {
            return Err(InvalidConfigValue::new(format!(
                "variables have no path and no default: write ${{{provider}:NAME}}"
            )));
        }
        if let Some(pattern) = self.setting(provider, "param.allowlist.pattern") {
            // Java's `matches` compares the whole name.
            let allowed = Regex::new(&format!("^(?:{pattern})$"));
            if !allowed
                .map_err(|_| InvalidConfigValue::new("allowlist.pattern is no regular expression"))?
                .is_match(name)
            {
                return Err(InvalidConfigValue::new(format!("allowlist.pattern doesn't allow the variable {name}")));
            }
        }
        let found = self.sources.environment.iter().find(|(other, _)| other == name);
        found
            .map(|(_, value)| value.clone())
            .ok_or_else(|| InvalidConfigValue::new(format!("the variable {name} is not set, or not UTF-8")))
    }

    fn in_file(&self, provider: &str, path: &str, key: &str) -> Result<String, InvalidConfigValue> {
        self.check_path(provider, path)?;
        let text = self.sources.files.text(path, decode_properties).map_err(InvalidConfigValue::new)?;
        let pairs = properties::parse(path, &text).map_err(InvalidConfigValue::new)?;
        // The last value of a repeated key counts.
        let found = pairs.into_iter().rev().find(|(other, _)| other == key);
        found.map(|(_, value)| value).ok_or_else(|| InvalidConfigValue::new(format!("{path} has no key {key}")))
    }

    fn in_directory(&self, provider: &str, path: &str, name: &str) -> Result<String, InvalidConfigValue> {
        self.check_path(provider, path)?;
        // Only the directory was checked against `allowed.paths`, so the name must not leave it.
        match name.contains('/') {
            true => Err(InvalidConfigValue::new(format!("{name} is not the name of a file in {path}"))),
            false => self.sources.files.value(&format!("{path}/{name}")).map_err(InvalidConfigValue::new),
        }
    }

    /// Refuses a path outside of the provider's `allowed.paths` (KIP-993).
    fn check_path(&self, provider: &str, path: &str) -> Result<(), InvalidConfigValue> {
        if path.is_empty() {
            return Err(InvalidConfigValue::new(format!("the path is missing: write ${{{provider}:PATH:NAME}}")));
        }
        match self.setting(provider, "param.allowed.paths").filter(|allowed| !allowed.is_empty()) {
            // Without normalizing, `..` would lead out of an allowed directory.
            Some(allowed) if !entries(allowed).any(|allowed| normalized(path).starts_with(normalized(allowed))) => {
                Err(InvalidConfigValue::new(format!("allowed.paths doesn't allow {path}")))
            }
            _ => Ok(()),
        }
    }

    fn setting(&self, provider: &str, name: &str) -> Option<&str> {
        self.declared.get(&format!("{KEY}.{provider}.{name}")).map(String::as_str)
    }
}

/// Returns `path` without `..`.
fn normalized(path: &str) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in Path::new(path).components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    normal
}
