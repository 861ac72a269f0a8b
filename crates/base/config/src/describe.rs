//! Lists the configs of topics, brokers, groups and subscriptions, each with its value in force and the sources that
//! have a value (KIP-226).
//!
//! A topic's own config takes precedence, then the dynamic config of this broker, that of all brokers, the settings at
//! startup, and the default. Values are texts that were checked when they were set.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use config_types::automatic_min_isr;
use config_types::dynamic::{Configs, DynamicConfigs};

use crate::definition::equivalent_broker_keys::{self, ConfigKeySynonym};
use crate::definition::key::{ConfigKey, ConfigKeyInfo, ConfigUpdateMode};
use crate::definition::validator::ConfigType;
use crate::keys;
use crate::keys::BrokerConfigKey;
use crate::keys::{client_metrics, group, topic};
use crate::settings::Config;

/// The source of a config's value, with its number in DescribeConfigs responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigSource {
    /// The config's value was set for the topic itself.
    DynamicTopic = 1,
    /// The config's value was set for this broker at run time.
    DynamicBroker = 2,
    /// The config's value was set for all brokers at run time.
    DynamicDefaultBroker = 3,
    /// The config's value is one of the broker's settings at startup, such as those in `server.properties`.
    StaticBroker = 4,
    /// The config has its default value, because nobody set another one.
    Default = 5,
    /// The config's value is the level that was set for a logger.
    DynamicBrokerLogger = 6,
    /// The config's value was set for the subscription to client metrics.
    DynamicClientMetrics = 7,
    /// The config's value was set for the group itself.
    DynamicGroup = 8,
}

/// One config of a topic, broker or other resource, as DescribeConfigs reports it.
#[derive(Debug, PartialEq, Eq)]
pub struct DescribedConfig<'a> {
    /// The name of the config's key.
    pub name: &'a str,
    /// The value that applies now; `None` for a secret, and for a configuration key without value.
    pub value: Option<Cow<'a, str>>,
    /// The source of the value that applies now.
    pub source: ConfigSource,
    /// `true` when the configuration key can't be changed at run time.
    pub read_only: bool,
    /// The type of the configuration key's values; `None` for an unknown key, whose value is treated as a secret.
    pub kind: Option<ConfigType>,
    /// The values that all sources have for the config, by precedence. Sources without a value are left out.
    pub synonyms: Vec<ConfigValueWithSource<'a>>,
    /// The description of the config's key, in sentences.
    pub doc: Cow<'static, str>,
}

/// The value that one source, such as the configuration file, has for a config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigValueWithSource<'a> {
    /// The name of the configuration key that has the value. It may be a synonym, such as `log.retention.hours` for the
    /// config `retention.ms`.
    pub name: &'a str,
    /// The value that this source has; `None` for a secret.
    pub value: Option<Cow<'a, str>>,
    /// The source that has this value for the config, such as the configuration file.
    pub source: ConfigSource,
}

impl DescribedConfig<'_> {
    /// Returns a fact that is reported like a config, although nobody can set it.
    pub fn read_only_flag(name: &'static str, value: bool) -> DescribedConfig<'static> {
        DescribedConfig {
            value: Some(Cow::Owned(value.to_string())),
            kind: Some(ConfigType::Boolean),
            ..unknown(name, Vec::new())
        }
    }

    /// Returns whether the config's value must not be shown, because it is or may be a secret.
    pub fn is_sensitive(&self) -> bool {
        matches!(self.kind, None | Some(ConfigType::Password))
    }
}

/// All sources of configs: the broker's settings at startup, and the cluster metadata with the configs that were set at
/// run time.
#[derive(Clone, Copy)]
pub struct ConfigLayers<'a> {
    config: &'a Config,
    dynamic: &'a dyn DynamicConfigs,
    /// The configs that were set for this broker at run time; `None` if there are none.
    broker: Option<&'a Configs>,
    /// The configs that were set for all brokers at run time.
    default_broker: &'a Configs,
    /// `true` if the default of `min.insync.replicas` for the described topic is the automatic value (ADR 16).
    has_automatic_min_isr: bool,
}

impl<'a> ConfigLayers<'a> {
    /// Returns the sources of configs for a node: `config` has its settings at startup, `dynamic` the configs that were
    /// set at run time.
    pub fn new(config: &'a Config, dynamic: &'a dyn DynamicConfigs) -> ConfigLayers<'a> {
        let broker = dynamic.of_broker(config.node_id);
        ConfigLayers { config, dynamic, broker, default_broker: dynamic.of_all_brokers(), has_automatic_min_isr: false }
    }

    /// Makes the automatic `min.insync.replicas=2` the default of the described topic, ahead of the brokers' configs.
    /// Use this for a topic that gets the automatic value when its config is reset.
    pub fn with_automatic_min_isr(self) -> ConfigLayers<'a> {
        ConfigLayers { has_automatic_min_isr: true, ..self }
    }

    /// Returns the wanted configs of a topic that has set `own`, with their values and sources.
    pub fn topic(&self, own: &'a Configs, is_wanted: impl Fn(&str) -> bool) -> Vec<DescribedConfig<'a>> {
        let keys = topic::KEYS.iter().filter(|key| is_wanted(key.info.name));
        // Kafka lists an internal key only if it is set.
        let keys = keys.filter(|key| !key.info.internal || own.value(key.info.name).is_some());
        keys.map(|key| self.topic_key(&key.info, own)).collect()
    }

    fn topic_key(&self, info: &'static ConfigKeyInfo, own: &'a Configs) -> DescribedConfig<'a> {
        let own = own.value(info.name);
        let mut values = match info.synonym {
            "" => Vec::new(),
            synonym => self.values(synonym),
        };
        let default = || info.default.map(Cow::Borrowed);
        let in_force =
            own.map(|value| info.kind.normalize(value)).or_else(|| self.topic_default(info)).or_else(default);

        if self.has_automatic_min_isr && info.name == automatic_min_isr::KEY {
            values.insert(0, sourced(info.name, automatic_min_isr::VALUE, ConfigSource::Default));
        }
        if let Some(value) = own {
            let shown = automatic_min_isr::displayed(info.name, value);
            let inherited = values.first().and_then(|first| first.value.as_deref());
            // The automatic value is the topic's own only where a reset would change it, as after a loss of replicas.
            let is_default = automatic_min_isr::is_stored(info.name, value) && inherited == Some(shown);
            if !is_default {
                values.insert(0, sourced(info.name, shown, ConfigSource::DynamicTopic));
            }
        }
        described(info, info.name, in_force, values)
    }

    /// Returns all configs of a new topic that was created with the configs `own`, for the response to its creator
    /// (KIP-525).
    ///
    /// As in Kafka, values have the form in which they were set, and each config lists only the source of its value.
    pub fn new_topic(&self, own: &'a BTreeMap<String, String>) -> Vec<DescribedConfig<'a>> {
        let keys = topic::KEYS.iter().filter(|key| !key.info.internal);
        keys.map(|key| self.new_topic_key(&key.info, own)).collect()
    }

    fn new_topic_key(&self, info: &'static ConfigKeyInfo, own: &'a BTreeMap<String, String>) -> DescribedConfig<'a> {
        let found = match own.get(info.name) {
            Some(value) if automatic_min_isr::is_stored(info.name, value) => {
                Some((Cow::Borrowed(automatic_min_isr::VALUE), ConfigSource::Default))
            }
            Some(value) => Some((Cow::Borrowed(value.as_str()), ConfigSource::DynamicTopic)),
            None => self.nearest_topic_default(info),
        };
        let (value, source) = match found {
            Some((value, source)) => (Some(value), source),
            None => (info.default.map(Cow::Borrowed), ConfigSource::Default),
        };
        let only = ConfigValueWithSource { name: info.name, value: value.clone(), source };
        DescribedConfig { read_only: false, ..described(info, info.name, value, vec![only]) }
    }

    /// Returns the value that a topic gets for the key `info` if it doesn't set the key, and the source of the value;
    /// `None` if only Kafka's default applies. A value from this broker's configs at run time comes first, then one
    /// from those of all brokers, then one from the settings at startup.
    fn nearest_topic_default(&self, info: &ConfigKeyInfo) -> Option<(Cow<'a, str>, ConfigSource)> {
        let synonyms = synonyms_or_itself(info.synonym);
        [ConfigSource::DynamicBroker, ConfigSource::DynamicDefaultBroker, ConfigSource::StaticBroker]
            .into_iter()
            .find_map(|source| {
                synonyms.iter().find_map(|synonym| {
                    let (value, _) = self.set(synonym.name).find(|(_, from)| *from == source)?;
                    Some((in_millis(Cow::Borrowed(value), synonym.unit_ms), source))
                })
            })
    }

    /// Returns the value that a topic gets for the key `info` if it doesn't set the key; `None` if nobody set a value
    /// for the broker either. If several broker keys can set the value, as `log.retention.ms` and `log.retention.hours`
    /// can, the key with the highest precedence counts, whichever source it is from.
    fn topic_default(&self, info: &ConfigKeyInfo) -> Option<Cow<'a, str>> {
        synonyms_or_itself(info.synonym).iter().find_map(|synonym| {
            let (value, _) = self.set(synonym.name).next()?;
            Some(in_millis(info.kind.normalize(value), synonym.unit_ms))
        })
    }

    /// Returns all configs of the group `name`, whether the group exists or not.
    pub fn group(&self, name: &str) -> Vec<DescribedConfig<'a>> {
        let own = self.dynamic.of_group(name);
        let one = |key: &'static ConfigKey<()>| {
            let info = &key.info;
            let own = own.and_then(|configs| configs.value(info.name));
            let mut values = match (info.synonym, info.default) {
                ("", Some(default)) => vec![sourced(info.name, default, ConfigSource::Default)],
                (synonym, _) => self.values(synonym),
            };
            let default = values.first().and_then(|first| first.value.clone());
            if let Some(value) = own {
                values.insert(0, sourced(info.name, value, ConfigSource::DynamicGroup));
            }
            described(info, info.name, own.map(|value| info.kind.normalize(value)).or(default), values)
        };
        // Kafka lists an internal key only if it is set.
        let is_set = |name| own.is_some_and(|configs| configs.value(name).is_some());
        group::KEYS.iter().filter(|key| !key.info.internal || is_set(key.info.name)).map(one).collect()
    }

    /// Returns all configs of the subscription `name` to client metrics, whether it exists or not.
    pub fn client_metrics(&self, name: &str) -> Vec<DescribedConfig<'a>> {
        let own = self.dynamic.of_client_metrics(name);
        let one = |key: &'static ConfigKey<()>| {
            let info = &key.info;
            let own = own.and_then(|configs| configs.value(info.name));
            let values =
                own.map(|value| sourced(info.name, value, ConfigSource::DynamicClientMetrics)).into_iter().collect();
            let value = own.map(|value| info.kind.normalize(value)).or(info.default.map(Cow::Borrowed));
            described(info, info.name, value, values)
        };
        client_metrics::KEYS.iter().map(one).collect()
    }

    /// Returns all configs of this broker: the keys that Kafka lists, and every other key that was set.
    pub fn broker(&self) -> Vec<DescribedConfig<'a>> {
        let mut found: BTreeMap<&'a str, DescribedConfig<'a>> = BTreeMap::new();
        for key in keys::all().filter(|key| !key.info().internal && key.info().scope != ConfigUpdateMode::RunTime) {
            found.insert(key.info().name, self.broker_key(key));
        }
        let dynamic = self.broker.into_iter().chain([self.default_broker]).flat_map(Configs::iter);
        let at_startup = self.config.originals.keys().map(String::as_str);
        for name in dynamic.map(|(name, _)| &**name).chain(at_startup) {
            found.entry(name).or_insert_with(|| match keys::find_for_listener(name) {
                Some(key) if key.info().name == name => self.broker_key(key),
                Some(key) => self.listener_key(name, key),
                None => unknown(name, self.set(name).map(|(_, source)| hidden(name, source)).collect()),
            });
        }
        found.into_values().map(|described| self.without_provided(described)).collect()
    }

    /// Removes the values that config providers have filled in. Clients see such a config as a password.
    fn without_provided(&self, mut described: DescribedConfig<'a>) -> DescribedConfig<'a> {
        // Providers fill in only settings of the startup; a dynamic value of the same key may be shown.
        let is_provided = |name, source| source == ConfigSource::StaticBroker && self.config.provided.has(name);
        for synonym in described.synonyms.iter_mut().filter(|synonym| is_provided(synonym.name, synonym.source)) {
            synonym.value = None;
        }
        match is_provided(described.name, described.source) {
            true => DescribedConfig { value: None, kind: Some(ConfigType::Password), ..described },
            false => described,
        }
    }

    fn broker_key(&self, key: BrokerConfigKey) -> DescribedConfig<'a> {
        let info = key.info();
        let set = self.set(info.name).next().map(|(value, _)| info.kind.normalize(value));
        let value = set.or_else(|| key.default_in_force());
        DescribedConfig { doc: key.doc(), ..described(&info, info.name, value, self.values(info.name)) }
    }

    /// Returns the config `name`, which sets `key` for a single listener (`listener.name.LISTENER.KEY`). As in Kafka,
    /// clients see it as a config that can't be changed at run time, even where it can.
    fn listener_key(&self, name: &'a str, key: BrokerConfigKey) -> DescribedConfig<'a> {
        let info = key.info();
        let value = self.set(name).next().map(|(value, _)| info.kind.normalize(value));
        let own = self.set(name).map(|(value, source)| sourced(name, value, source));
        let values = own.chain(self.values(info.name)).collect();
        DescribedConfig { read_only: true, doc: key.doc(), ..described(&info, name, value, values) }
    }

    /// Returns the configs that were set for all brokers at run time.
    pub fn default_broker(&self) -> Vec<DescribedConfig<'a>> {
        let one = |(name, value): (&'a Arc<str>, &'a Arc<str>)| {
            let source = ConfigSource::DynamicDefaultBroker;
            match keys::find(name) {
                Some(key) => {
                    let info = key.info();
                    let value = info.kind.normalize(value);
                    let only = ConfigValueWithSource { name: info.name, value: Some(value.clone()), source };
                    DescribedConfig { doc: key.doc(), ..described(&info, info.name, Some(value), vec![only]) }
                }
                None if name.starts_with(config_types::keys::TOPIC_RULE) => {
                    let (value, kind) = (Some(Cow::Borrowed(&**value)), Some(ConfigType::String));
                    let only = ConfigValueWithSource { name, value: value.clone(), source };
                    DescribedConfig { value, kind, read_only: false, ..unknown(name, vec![only]) }
                }
                None => unknown(name, vec![hidden(name, source)]),
            }
        };
        self.default_broker.iter().map(one).collect()
    }

    /// Returns the values that were set for the broker key `name`, each with its source. The value with the highest
    /// precedence comes first.
    fn set(&self, name: &str) -> impl Iterator<Item = (&'a str, ConfigSource)> + use<'a> {
        let of_broker =
            self.broker.and_then(|configs| configs.value(name)).map(|value| (value, ConfigSource::DynamicBroker));
        let of_all = self.default_broker.value(name).map(|value| (value, ConfigSource::DynamicDefaultBroker));
        let at_startup = self.config.originals.get(name).map(|value| (value.as_str(), ConfigSource::StaticBroker));
        of_broker.into_iter().chain(of_all).chain(at_startup)
    }

    /// Returns the values and defaults of the broker key `name` and of all other keys for the same setting (synonyms),
    /// by source and then by the precedence of the keys. As in Kafka, the list begins with the first value of `name`
    /// itself.
    fn values(&self, name: &'static str) -> Vec<ConfigValueWithSource<'a>> {
        let synonyms = synonyms_or_itself(name);
        let mut values = Vec::new();
        for source in [ConfigSource::DynamicBroker, ConfigSource::DynamicDefaultBroker, ConfigSource::StaticBroker] {
            for synonym in &synonyms {
                let value = self.set(synonym.name).find(|(_, from)| *from == source).map(|(value, _)| value);
                values.extend(value.map(|value| sourced(synonym.name, value, source)));
            }
        }
        let default = |synonym: &ConfigKeySynonym| {
            let value = keys::find(synonym.name).and_then(|key| key.default_in_force())?;
            Some(ConfigValueWithSource { name: synonym.name, value: Some(value), source: ConfigSource::Default })
        };
        values.extend(synonyms.iter().filter_map(default));
        let first = values.iter().position(|value| value.name == name).unwrap_or(values.len());
        values.split_off(first)
    }
}

fn sourced<'a>(name: &'a str, value: &'a str, source: ConfigSource) -> ConfigValueWithSource<'a> {
    ConfigValueWithSource { name, value: Some(Cow::Borrowed(value)), source }
}

fn hidden(name: &str, source: ConfigSource) -> ConfigValueWithSource<'_> {
    ConfigValueWithSource { name, value: None, source }
}

/// Returns the description of a config with a known key. Removes its values if they are secrets.
fn described<'a>(
    info: &ConfigKeyInfo,
    name: &'a str,
    value: Option<Cow<'a, str>>,
    mut synonyms: Vec<ConfigValueWithSource<'a>>,
) -> DescribedConfig<'a> {
    let is_secret = info.kind == ConfigType::Password;
    if is_secret {
        synonyms.iter_mut().for_each(|sourced| sourced.value = None);
    }
    let source = synonyms.first().map_or(ConfigSource::Default, |first| first.source);
    let (read_only, kind, doc) = (!info.is_dynamic(), Some(info.kind), info.doc.into());
    DescribedConfig { name, value: value.filter(|_| !is_secret), source, read_only, kind, synonyms, doc }
}

/// Returns the description of a config with an unknown key, without its value, which may be a secret.
fn unknown<'a>(name: &'a str, synonyms: Vec<ConfigValueWithSource<'a>>) -> DescribedConfig<'a> {
    let source = synonyms.first().map_or(ConfigSource::Default, |first| first.source);
    DescribedConfig { name, value: None, source, read_only: true, kind: None, synonyms, doc: "".into() }
}

/// Returns all broker keys that set the same value as the key `name`, that key included; nothing for an empty name.
fn synonyms_or_itself(name: &'static str) -> Vec<ConfigKeySynonym> {
    match equivalent_broker_keys::of(name) {
        Some(synonyms) => synonyms.to_vec(),
        None if name.is_empty() => Vec::new(),
        None => vec![ConfigKeySynonym { name, unit_ms: 1, default: None }],
    }
}

/// Converts a value in units of `unit_ms` milliseconds to milliseconds. Negative values stay, because they mean no
/// limit in every unit.
fn in_millis(value: Cow<'_, str>, unit_ms: i64) -> Cow<'_, str> {
    match value.parse::<i64>() {
        Ok(count) if unit_ms > 1 && count >= 0 => Cow::Owned(count.saturating_mul(unit_ms).to_string()),
        _ => value,
    }
}
