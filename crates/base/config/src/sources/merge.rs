//! Collects one value for each configuration key from all sources.
//!
//! ```text
//! the file < variables < --set  -->  config providers  -->  what the images add for keys without a value
//! ```

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::error::{ConfigError, HIDDEN};
use crate::file_format::properties;
use crate::keys;
use crate::settings::authorization;
use crate::settings::config_provider_values::ConfigProviderValues;
use crate::settings::initial_credentials::{InitialScramUser, JaasFile};
use crate::settings::listener_addresses::RawListenerSettings;
use crate::sources::StartupConfigSources;
use crate::sources::config_providers::{self, ConfigProviders};
use crate::sources::environment::{self, bitnami, container_defaults, jaas_file, keystore_variables};

/// Invisible characters that are removed around a configuration key: the byte-order mark, which joined files have in
/// their middle, and blanks without width.
const INVISIBLE: [char; 4] = ['\u{feff}', '\u{200b}', '\u{200c}', '\u{200d}'];

/// The values of all sources, not checked yet. Without `Debug`, because they may have passwords.
#[derive(Default)]
pub struct MergedConfigValues {
    /// The value of each key that is set.
    pub values: BTreeMap<String, String>,
    /// The keys with values of config providers.
    pub provided: ConfigProviderValues,
    /// The keys with placeholders that can't be filled, each with its error.
    pub unreadable: BTreeMap<String, ConfigError>,
    /// The warnings for the operator.
    pub warnings: Vec<String>,
    /// `true` if the operator has chosen the listeners with their protocols. `--listen` chooses only an address.
    pub has_own_listeners: bool,
    /// The JAAS file that the variables name.
    pub login_file: Option<JaasFile>,
    /// The users of SCRAM that the variables give to a new cluster.
    pub first_users: Vec<InitialScramUser>,
    /// The keys whose values are those of the file.
    of_file: BTreeSet<String>,
}

/// Returns the values of all `sources`.
///
/// # Errors
/// A file has a wrong line, or a variable can't be obeyed.
pub fn merge(sources: &StartupConfigSources) -> Result<MergedConfigValues, ConfigError> {
    let mut merged = MergedConfigValues::default();
    let mounted = container_defaults::mounted_file(sources)?;
    if let Some((name, text)) = sources.file.as_ref().or(mounted.as_ref()) {
        merged.add_file(name, text)?;
    }
    let replacing =
        mounted.filter(|(name, _)| container_defaults::replaces_variables(name) && bitnami::is_used(sources));
    let has_variables = sources.obeys_variables() && replacing.is_none();
    merged.warnings.extend(replacing.map(|(name, _)| {
        format!("variables set no configuration keys, because {name} is mounted, as in Bitnami's image")
    }));
    if has_variables {
        environment::settings(sources)?.iter().for_each(|(key, value)| merged.add(key, value));
    }
    merged.add_overrides(sources)?;
    // Any source may declare the providers, so placeholders are filled when all are read.
    let providers = ConfigProviders::new(&merged.values, sources);
    merged.fill_placeholders(&providers);

    let is_set = |key| merged.values.get(key).is_some_and(|value| !value.is_empty());
    // Noted before a container's defaults are added, which are no choice of the operator.
    merged.has_own_listeners = is_set("listeners") || (sources.is_container && is_set("advertised.listeners"));
    if sources.is_container {
        merged.warnings.extend(container_defaults::add_defaults(sources, &mut merged.values));
    }
    if sources.obeys_variables() {
        merged.login_file = jaas_file::login_file(sources, bitnami::login_file(sources));
    }
    if has_variables {
        merged.add_protection(sources, &providers)?;
    }
    Ok(merged)
}

impl MergedConfigValues {
    fn add_file(&mut self, name: &str, text: &str) -> Result<(), ConfigError> {
        for (key, value) in properties::parse(name, text)? {
            match may_be_key(&key) {
                true => self.add(&key, &value),
                false => self.warnings.push(format!(
                    "{name}: ignored a line without a configuration key; if it continues the one before, that must end \
                     with a backslash"
                )),
            }
        }
        self.of_file = self.values.keys().cloned().collect();
        Ok(())
    }

    /// Adds the values of `--set`. Refuses listeners that lose protection by them: a command that was written for an
    /// open broker must not undo the variables.
    fn add_overrides(&mut self, sources: &StartupConfigSources) -> Result<(), ConfigError> {
        let (had_tls, had_sasl) = self.has_tls_and_sasl(sources);
        sources.overrides.iter().for_each(|(key, value)| self.add(key, value));
        let (has_tls, has_sasl) = self.has_tls_and_sasl(sources);
        let is_lost = (had_tls && !has_tls) || (had_sasl && !has_sasl);
        // A placeholder isn't filled yet, so the protocols of its listeners are unknown.
        match self.values.get("listeners").filter(|value| is_lost && !value.contains("${")) {
            Some(value) => {
                let reason = "--set would replace listeners with TLS or SASL by some without: leave it out, or change \
                              the file or the variable";
                Err(ConfigError::invalid("listeners", value, reason))
            }
            None => Ok(()),
        }
    }

    /// Returns whether any listener has TLS, and whether any has SASL, by the values so far and the options.
    fn has_tls_and_sasl(&self, sources: &StartupConfigSources) -> (bool, bool) {
        let protocols = RawListenerSettings::of(&self.values).protocols();
        let has_tls = sources.encrypt || protocols.values().any(|protocol| protocol.is_encrypted());
        (has_tls, sources.authenticate || protocols.values().any(|protocol| protocol.has_sasl()))
    }

    fn add(&mut self, key: &str, value: &str) {
        self.of_file.remove(trimmed(key));
        self.values.insert(trimmed(key).to_owned(), without_blanks(&crate::units::in_base_unit(trimmed(key), value)));
    }

    /// Fills the placeholders in the values of known keys. Other keys belong to plug-ins, whose secrets aren't read.
    fn fill_placeholders(&mut self, providers: &ConfigProviders<'_>) {
        let is_known = |key: &str| keys::find_for_listener(key).is_some() || authorization::is_key(key);
        for (key, value) in self.values.iter_mut().filter(|(key, _)| is_known(key) && !config_providers::is_key(key)) {
            match providers.fill(value) {
                Ok(filled) => {
                    if keys::is_password(key) && filled.provided.is_empty() && value.contains("${") {
                        self.warnings
                            .push(format!("{key} has ${{...}} without a provider, which is used as it is written"));
                    }
                    *value = without_blanks(&filled.value);
                    self.provided.add(key, filled.provided);
                }
                Err(reason) => {
                    let shown = if keys::is_password(key) { HIDDEN } else { value.as_str() };
                    // The error is kept for later: a key of TLS or SASL that no listener uses must not stop the start.
                    self.unreadable.insert(key.clone(), ConfigError::invalid(key, shown, reason));
                }
            }
        }
    }

    /// Adds the keystores and logins that the scripts of the images derive from their own variables.
    fn add_protection(
        &mut self,
        sources: &StartupConfigSources,
        providers: &ConfigProviders<'_>,
    ) -> Result<(), ConfigError> {
        let (has_tls, has_sasl) = self.has_tls_and_sasl(sources);
        if has_tls {
            keystore_variables::add_stores(sources, &mut self.values)?;
        }
        for (name, reason) in environment::unused(sources, has_tls, has_sasl) {
            // With default listeners, such a variable shows that the operator expects protection which is missing.
            match self.has_own_listeners {
                true => self.warnings.push(format!("the variable {name} has no effect: {reason}")),
                false => {
                    return Err(ConfigError::variable(name, format!("{reason}: set KAFKA_LISTENERS, or unset it")));
                }
            }
        }
        if bitnami::is_used(sources) {
            let added = bitnami::derive(sources, providers, &self.values, self.login_file.is_some())?;
            for (key, value) in added.values {
                if !self.values.contains_key(&key) || (self.of_file.contains(&key) && added.explicit.contains(&key)) {
                    self.unreadable.remove(&key);
                    self.values.insert(key, value);
                }
            }
            self.warnings.extend(added.warnings);
            self.first_users = added.first_users;
        }
        Ok(())
    }
}

/// Returns whether `key`, the beginning of a line in the configuration file, may be the name of a configuration key.
/// Otherwise no text shows it: it may be a part of a password or of a private key, if a value has several lines.
fn may_be_key(key: &str) -> bool {
    let key = trimmed(key);
    let is_name = key.contains('.') && key.chars().all(|c| c.is_ascii_alphanumeric() || ".-_".contains(c));
    is_name || keys::find(key).is_some() || keys::refusal(keys::without_listener(key)).is_some()
}

/// Removes invisible characters around a configuration key. With one, the key would be unknown, and the setting lost.
fn trimmed(key: &str) -> &str {
    key.trim_matches(|c: char| c.is_whitespace() || INVISIBLE.contains(&c))
}

fn without_blanks(value: &str) -> String {
    value.trim_matches(|c| c <= ' ').to_owned()
}
