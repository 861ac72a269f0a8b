//! Checks configs that clients change at run time: those of topics, brokers, groups and subscriptions.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::PathBuf;

use config_types::dynamic::{ConfigRefusal, ConfigResource, ConfigRules, DynamicConfigs};

use crate::definition::key::{ConfigKeyInfo, ConfigUpdateMode};
use crate::definition::key_support_level::ConfigValueRejection;
use crate::definition::unsupported_reasons::NO_LISTENER_KEYS;
use crate::definition::validator::ConfigType;
use crate::dynamic::effective_settings;
use crate::error::HIDDEN;
use crate::keys;
use crate::keys::BrokerConfigKey;
use crate::keys::group_bounds::GroupBounds;
use crate::keys::{client_metrics, topic};
use crate::listeners::tls::CLIENT_AUTH;
use crate::listeners::unused_security_settings::{self, UnusedSecurityKeyReason};
use crate::settings::Config;
use crate::settings::topic::TopicConfig;
use crate::settings::{connection_limits, cordoned_log_dirs};

/// The rules by which the controller accepts or refuses configs that clients set at run time.
#[derive(Debug)]
pub struct DynamicConfigValidator {
    /// The values that the operator allows groups to set for themselves.
    pub bounds: GroupBounds,
    /// The log directories of this broker, the only ones that can be cordoned.
    pub log_dirs: Vec<PathBuf>,
    /// The settings of topics without own values.
    pub topic_defaults: TopicConfig,
    /// The settings of topics by the node's start, which the configs for all brokers change.
    pub defaults_at_start: TopicConfig,
    /// The settings of topics after the configs for all brokers, which those of one broker change.
    pub defaults_of_cluster: TopicConfig,
}

impl ConfigRules for DynamicConfigValidator {
    fn check(&self, resource: &ConfigResource, configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
        match resource {
            ConfigResource::Topic(_) => {
                topic::check(configs)?;
                topic::check_with_defaults(
                    &self.topic_defaults,
                    configs.iter().map(|(key, value)| (*key, Some(*value))),
                )?;
            }
            ConfigResource::Broker(_) => {
                check_broker(configs, false)?;
                check_retention(&self.defaults_of_cluster, configs)?;
            }
            ConfigResource::DefaultBroker => {
                check_broker(configs, true)?;
                check_retention(&self.defaults_at_start, configs)?;
            }
            ConfigResource::ClientMetrics(_) => client_metrics::check(configs)?,
            ConfigResource::Group(_) => self.bounds.check(configs)?,
        }
        match (resource, configs.get(cordoned_log_dirs::KEY)) {
            (ConfigResource::Broker(_), Some(value)) => cordoned_log_dirs::check_change(value, &self.log_dirs)
                .map_err(|reason| ConfigRefusal::InvalidRequest(reason.to_string())),
            _ => Ok(()),
        }
    }

    fn list_default(&self, resource: &ConfigResource, name: &str) -> Option<&'static str> {
        let info = match resource {
            ConfigResource::Topic(_) => topic::KEYS.iter().find(|key| key.info.name == name)?.info,
            ConfigResource::Broker(_) | ConfigResource::DefaultBroker => keys::find(name)?.info(),
            // Kafka treats none of these keys as a list.
            ConfigResource::ClientMetrics(_) | ConfigResource::Group(_) => return None,
        };
        (info.kind == ConfigType::List).then(|| info.default.unwrap_or_default())
    }
}

/// The largest number of configs that can be set for a broker at run time. Unknown keys are stored too, so the number
/// needs a limit.
const BROKER_KEYS_MAX: usize = 1000;

/// Rejects configs that can't be set for a broker at run time; `for_all` says that they are for all brokers.
///
/// The order decides which error a client gets, and is Kafka's: keys that are never dynamic, keys of single listeners,
/// wrong values, and keys of single brokers.
fn check_broker(configs: &BTreeMap<&str, &str>, for_all: bool) -> Result<(), ConfigRefusal> {
    if configs.len() > BROKER_KEYS_MAX {
        let text = format!("a broker would have {} configs; at most {BROKER_KEYS_MAX} are stored", configs.len());
        return Err(ConfigRefusal::PolicyViolation(text));
    }
    let names = |is_wrong: &dyn Fn(&str, &ConfigKeyInfo) -> bool| -> Vec<&str> {
        let chosen = |name: &&str| keys::find(name).is_some_and(|key| is_wrong(name, &key.info()));
        configs.keys().copied().filter(chosen).collect()
    };
    require_none(names(&|_, info| !info.is_dynamic()), "Cannot update these configs dynamically")?;
    require_none(
        names(&|name, _| keys::is_store(name)),
        "These security configs can be dynamically updated only per-listener using the listener prefix",
    )?;
    configs.iter().try_for_each(|(name, value)| match protection_key(name) {
        // Only the broker itself knows whether it would use the value: see `check_protection`.
        Some(key) => key.info().check(value).map_err(|rejection| refusal(&key, name, value, &rejection)),
        None => check_broker_key(name, value),
    })?;
    check_open(configs)?;
    let is_of_one = |name: &&str| {
        let key = keys::find_for_listener(name);
        key.is_some_and(|key| key.info().scope == ConfigUpdateMode::PerBroker || keys::split_listener(name).is_some())
    };
    require_none(
        configs.keys().copied().filter(|name| for_all && is_of_one(name)).collect(),
        "Cannot update these configs at default cluster level, broker id must be specified",
    )
}

/// Rejects `configs` of brokers that leave the default local retention above the default retention, as Kafka's
/// `DynamicLogConfig` does. `below` has the settings that they change.
fn check_retention(below: &TopicConfig, configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
    if !configs.keys().any(|key| key.starts_with("log.retention.") || key.starts_with("log.local.retention.")) {
        return Ok(());
    }
    let defaults = effective_settings::topic_defaults(below, configs.iter().map(|(key, value)| (*key, *value)));
    topic::check_local_retention(&defaults).map_err(|reason| ConfigRefusal::InvalidRequest(reason.to_string()))
}

/// Rejects limits on connections with which nobody could connect any more, not even to change them back.
fn check_open(configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
    let is_zero = |name: &&str| configs.get(name).is_some_and(|value| value.trim().parse() == Ok(0));
    // Addresses with a limit of their own can still connect.
    let may_be_zero = configs.contains_key(connection_limits::OF_ADDRESSES);
    let of_each = (!may_be_zero).then_some(connection_limits::OF_EACH_ADDRESS);
    match [connection_limits::MAX, connection_limits::RATE].into_iter().chain(of_each).find(is_zero) {
        None => Ok(()),
        Some(name) => Err(ConfigRefusal::InvalidConfig(format!(
            "{name}=0 would let nobody connect, not even to change it back. To close a single listener, set listener.name.NAME.max.connections; to \
             admit only some addresses, set {} as well",
            connection_limits::OF_ADDRESSES
        ))),
    }
}

/// Returns an error with `reason` and the refused keys, `names`; `Ok` if there are none.
fn require_none(names: Vec<&str>, reason: &str) -> Result<(), ConfigRefusal> {
    match names.is_empty() {
        true => Ok(()),
        false => Err(ConfigRefusal::InvalidRequest(format!("{reason}: [{}]", names.join(", ")))),
    }
}

/// Rejects a config of a broker that is invalid or can't be changed at run time. Unknown keys are accepted, as in
/// Kafka, except those that would secure a listener.
fn check_broker_key(name: &str, value: &str) -> Result<(), ConfigRefusal> {
    let Some(key) = keys::find_for_listener(name) else {
        let base = keys::without_listener(name);
        let reason = keys::refusal(base).or((base != name).then_some(NO_LISTENER_KEYS));
        return reason.map_or(Ok(()), |reason| {
            Err(ConfigRefusal::InvalidConfig(format!("{name} is not supported yet: {reason}")))
        });
    };
    // Applied to settings that are thrown away, so that the parser of the startup decides what is valid.
    key.apply(&mut Config::default(), value).map_err(|rejection| refusal(&key, name, value, &rejection))?;
    // With the prefix of a listener, keys get here that can't be changed at run time without it.
    match key.is_read_at_start() || !key.info().is_dynamic() {
        true => Err(ConfigRefusal::InvalidConfig(format!(
            "{name} can only be changed at startup: set it in server.properties and restart the broker"
        ))),
        false => Ok(()),
    }
}

fn refusal(key: &BrokerConfigKey, name: &str, value: &str, rejection: &ConfigValueRejection) -> ConfigRefusal {
    let text = rejection.text(name, if key.info().kind == ConfigType::Password { HIDDEN } else { value });
    match rejection {
        // Kafka answers INVALID_REQUEST for brokers (KAFKA-13609).
        ConfigValueRejection::Invalid { .. } => ConfigRefusal::InvalidRequest(text),
        ConfigValueRejection::Unsupported(_) => ConfigRefusal::InvalidConfig(text),
    }
}

/// Returns the key of TLS or SASL that `name` sets, if Kafka can change it at run time.
fn protection_key(name: &str) -> Option<BrokerConfigKey> {
    keys::find_for_listener(name).filter(|key| unused_security_settings::is_protection(name) && key.info().is_dynamic())
}

/// Rejects a config of TLS or SASL that a listener of this broker uses and can't change at run time. Configs that no
/// listener uses are stored, as in Kafka.
pub fn check_protection(config: &Config, name: &str, value: &str) -> Result<(), ConfigRefusal> {
    match protection_key(name).map(|_| config.why_unused(name)) {
        Some(None) => check_broker_key(name, value),
        // Under a misspelled name, a new certificate or a demand for those of clients would seem to be in force.
        Some(Some(UnusedSecurityKeyReason::UnknownListener))
            if keys::is_store(keys::without_listener(name)) || name.ends_with(CLIENT_AUTH) =>
        {
            Err(ConfigRefusal::InvalidRequest(format!("{name}: no listener has this name")))
        }
        _ => Ok(()),
    }
}

/// Returns a warning for each stored config of TLS or SASL that this broker doesn't obey, although a listener would use
/// it. Such a config was stored by Kafka, or before the listener got its protocol.
pub fn ignored_protection(config: &Config, dynamic: &dyn DynamicConfigs) -> Vec<String> {
    let stored = dynamic.of_broker(config.node_id).into_iter().flat_map(|configs| configs.iter());
    let ignored = stored.filter(|(name, value)| {
        let is_read_at_start = protection_key(name).is_some_and(|key| key.is_read_at_start());
        let differs = config.originals.get(&***name).is_none_or(|at_start| at_start != value.trim());
        is_read_at_start && differs && config.why_unused(name).is_none()
    });
    let warning = |name| format!("the stored config {name} has no effect: set it in server.properties and restart");
    ignored.map(|(name, _)| warning(name)).collect()
}
