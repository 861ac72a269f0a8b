//! Lists the broker's configuration keys, in one table for each subject.
//!
//! A broker key that sets the default of a topic's key, such as `log.segment.bytes` for `segment.bytes`, has no item in
//! these tables: it is described by the item of the topic's key.

mod authorization;
mod group_coordinator;
mod listeners;
mod log;
mod metrics;
mod node;
pub mod ottla_only;
mod quorum;
mod replication;
mod sasl;
mod share_groups;
mod ssl;
mod streams_groups;
#[cfg(test)]
mod tests;
mod tiered_storage;
mod topic_creation;
mod transactions;
mod value_parsers;

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::LazyLock;

use config_types::keys::{AUTO_MIN_IN_SYNC, ROLLBACK_NOTICED_MS, balance};

use super::topic;
use crate::definition::equivalent_broker_keys;
use crate::definition::key::{ConfigKey, ConfigKeyInfo, ConfigUpdateMode};
use crate::definition::key_support_level::{ConfigKeySupport, ConfigValueRejection};
use crate::definition::unsupported_reasons::{ONE_LOGIN_SIZE, UNKNOWN_SASL, UNKNOWN_SSL};
use crate::definition::validator::ConfigType;
use crate::settings::Config;
use crate::settings::replication::{FOLLOWER_RATE, LEADER_RATE, REASSIGNMENT_RATE};
use crate::settings::topic::TopicConfig;
use crate::settings::{connection_limits, cordoned_log_dirs, log_cleaner};

const TABLES: &[&[ConfigKey<Config>]] = &[
    node::KEYS,
    listeners::KEYS,
    topic_creation::KEYS,
    log::KEYS,
    replication::KEYS,
    quorum::KEYS,
    group_coordinator::KEYS,
    share_groups::KEYS,
    streams_groups::KEYS,
    transactions::KEYS,
    tiered_storage::KEYS,
    metrics::KEYS,
    authorization::KEYS,
    sasl::KEYS,
    ssl::KEYS,
    ottla_only::KEYS,
];

/// The beginnings of the names of keys that would secure the broker, such as `ssl.`, each with the reason why Ottla
/// refuses such keys. Kafka passes unknown keys with these beginnings to plug-ins, so Ottla refuses them, too.
const REFUSED_PREFIXES: &[(&str, &str)] = &[("ssl.", UNKNOWN_SSL), ("sasl.", UNKNOWN_SASL)];

/// The SASL mechanisms that have keys of their own, as such keys write them.
const MECHANISMS: &[&str] = &["plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"];

/// The keys of the group coordinator that Ottla obeys not only at startup, but also at run time.
pub const GROUP_KEYS_OBEYED_AT_RUN_TIME: &[&str] = &[
    "group.consumer.assignment.interval.ms",
    "group.share.assignment.interval.ms",
    "group.streams.assignment.interval.ms",
];

/// The keys of dead letters, which Ottla obeys not only at startup, but also at run time.
pub const DEAD_LETTER_KEYS: &[&str] =
    &["errors.deadletterqueue.auto.create.topics.enable", "errors.deadletterqueue.topic.name.prefix"];

/// The keys that Ottla obeys not only at startup, but also at run time. Those of the group coordinator, of dead
/// letters, of the log cleaner, of connections and of the balancer, and the defaults of topics, are not in this list.
const OBEYED_AT_RUN_TIME: &[&str] = &[
    cordoned_log_dirs::KEY,
    LEADER_RATE,
    FOLLOWER_RATE,
    REASSIGNMENT_RATE,
    ottla_only::SCRUB_INTERVAL,
    AUTO_MIN_IN_SYNC,
];

/// The name of the configuration key for the time after which a log forgets an inactive idempotent producer. Topics
/// have no key for it.
const PRODUCER_EXPIRATION: &str = "producer.id.expiration.ms";

/// A configuration key of the broker, with the table that describes it.
#[derive(Clone, Copy)]
pub enum BrokerConfigKey {
    /// A key that the tables of the broker's keys describe.
    Own(&'static ConfigKey<Config>),
    /// A broker key that sets the default of a topic's key, such as `log.segment.bytes` for `segment.bytes`. The table
    /// of the topics' keys describes it.
    TopicDefault(&'static ConfigKey<TopicConfig>),
}

/// Returns all configuration keys of the broker.
pub fn all() -> impl Iterator<Item = BrokerConfigKey> {
    let is_own = |name| TABLES.iter().copied().flatten().any(|key| key.info.name == name);
    // A synonym with its own item, such as `log.retention.ms`, must not be listed twice.
    let of_topics = topic::KEYS.iter().filter(move |key| !key.info.synonym.is_empty() && !is_own(key.info.synonym));
    TABLES.iter().copied().flatten().map(BrokerConfigKey::Own).chain(of_topics.map(BrokerConfigKey::TopicDefault))
}

/// Returns the configuration key of the broker with this `name`; `None` if Kafka has no such key.
pub fn find(name: &str) -> Option<BrokerConfigKey> {
    static BY_NAME: LazyLock<HashMap<&str, BrokerConfigKey>> =
        LazyLock::new(|| all().map(|key| (key.info().name, key)).collect());
    BY_NAME.get(name).copied()
}

/// Returns the broker key that `name` sets, for all listeners or, with the prefix `listener.name.NAME.`, for one of
/// them; `None` for an unknown key. Only the keys of encryption and of logins, and two limits on connections, can have
/// the prefix. Those of logins can have `MECHANISM.` after it.
pub fn find_for_listener(name: &str) -> Option<BrokerConfigKey> {
    let base = without_listener(name);
    let can_have_prefix = base.starts_with("ssl.") || is_for_mechanisms(base) || limits_listener(name);
    if base == name || can_have_prefix { find(base) } else { None }
}

/// Returns whether the configuration key `name` limits the connections at a single listener, as
/// `listener.name.NAME.max.connections` does.
pub fn limits_listener(name: &str) -> bool {
    split_listener(name).is_some_and(|(_, key)| matches!(key, connection_limits::MAX | connection_limits::RATE))
}

/// Returns the reason why `key` has no effect with the prefix of a listener, although Ottla obeys the key for all
/// listeners together; `None` if it has one.
pub fn common_reason(key: &BrokerConfigKey) -> Option<&'static str> {
    (key.info().name == "sasl.server.max.receive.size").then_some(ONE_LOGIN_SIZE)
}

/// Returns whether the broker key `name` is about the keystore or the truststore of encrypted listeners. Such keys can
/// be changed at run time, but only for single listeners.
pub fn is_store(name: &str) -> bool {
    ["ssl.key.", "ssl.keystore.", "ssl.truststore."].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns the configuration key, such as `ssl.keystore.location`, that `name` sets for the listener `listener` alone;
/// `None` if `name` is not `listener.name.<listener>.<key>`.
pub fn key_for_listener<'n>(name: &'n str, listener: &str) -> Option<&'n str> {
    split_listener(name).filter(|(other, _)| other.eq_ignore_ascii_case(listener)).map(|(_, key)| key)
}

/// Returns whether the broker key `name` sets a value for logs: the default of a topic's key, as `log.segment.bytes`
/// does for `segment.bytes`, or `producer.id.expiration.ms`, for which topics have no key.
pub fn sets_topic_default(name: &str) -> bool {
    name == PRODUCER_EXPIRATION || topic::KEYS.iter().any(|key| !name.is_empty() && key.info.synonym == name)
}

/// Returns the reason why Ottla refuses the configuration key `name`, even if Kafka doesn't know it: it would secure
/// the broker. Returns `None` for other keys.
pub fn refusal(name: &str) -> Option<&'static str> {
    REFUSED_PREFIXES.iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, reason)| *reason)
}

/// Returns whether the value of the configuration key `name` must not be printed, because the name has a word such as
/// `password`.
pub fn is_secret(name: &str) -> bool {
    ["password", "jaas", "key", "secret", "passphrase"].iter().any(|word| name.contains(word))
}

/// Returns whether the values of the broker key `name` are passwords or private keys. Other than [`is_secret`], it is
/// exact, but only for keys that Ottla knows.
pub fn is_password(name: &str) -> bool {
    find_for_listener(name).is_some_and(|key| key.info().kind == ConfigType::Password)
}

/// Returns `<key>` for a name `listener.name.<listener>.<key>`, which sets a key for a single listener. Returns other
/// names unchanged.
pub fn without_listener(name: &str) -> &str {
    // The longer prefix goes first, or the mechanism would count as a part of the listener's name.
    let of_mechanism = split_mechanism(name).map(|(_, _, base)| base);
    of_mechanism.or_else(|| split_listener(name).map(|(_, base)| base)).unwrap_or(name)
}

/// Splits `listener.name.<listener>.<mechanism>.<key>`, which sets a key for one SASL mechanism of one listener; `None`
/// for other names.
pub fn split_mechanism(name: &str) -> Option<(&str, &str, &str)> {
    let rest = name.strip_prefix("listener.name.")?;
    MECHANISMS.iter().find_map(|mechanism| {
        let (listener, key) = rest.split_once(&format!(".{mechanism}."))?;
        is_for_mechanisms(key).then_some((listener, *mechanism, key))
    })
}

/// Returns whether the configuration key can have another value for each SASL mechanism.
fn is_for_mechanisms(key: &str) -> bool {
    key.starts_with("sasl.") || key == "connections.max.reauth.ms"
}

/// Splits `listener.name.<listener>.<key>` into the name of the listener and the configuration key; `None` for other
/// names.
pub fn split_listener(name: &str) -> Option<(&str, &str)> {
    let rest = name.strip_prefix("listener.name.")?;
    // The name of a listener may have dots too.
    let at = [".ssl.", ".sasl.", ".connections.", ".max.connection", "."].iter().find_map(|begin| rest.find(begin))?;
    Some((&rest[..at], &rest[at + 1..]))
}

impl BrokerConfigKey {
    /// Returns the properties of the broker's key, such as its name and type.
    pub fn info(&self) -> ConfigKeyInfo {
        match self {
            BrokerConfigKey::Own(key) => key.info,
            BrokerConfigKey::TopicDefault(key) => {
                ConfigKeyInfo { name: key.info.synonym, synonym: "", scope: ConfigUpdateMode::ClusterWide, ..key.info }
            }
        }
    }

    /// Returns the description of the broker's key, in sentences.
    pub fn doc(&self) -> Cow<'static, str> {
        match self {
            BrokerConfigKey::Own(key) => key.info.doc.into(),
            BrokerConfigKey::TopicDefault(key) => {
                format!("The default of {} for topics. {}", key.info.name, key.info.doc).into()
            }
        }
    }

    /// Returns the text of `docs/reference/configs.md` on what Ottla does with this configuration key: it obeys the
    /// key, accepts only one value, or ignores it.
    pub fn support_text(&self) -> String {
        match self {
            BrokerConfigKey::Own(key) => key.support.text(),
            BrokerConfigKey::TopicDefault(key) => key.support.text(),
        }
    }

    /// Checks `value` and stores it in `config`. Returns `None`, or the reason why the configuration key has no effect
    /// in Ottla.
    pub fn apply(&self, config: &mut Config, value: &str) -> Result<Option<&'static str>, ConfigValueRejection> {
        match self {
            BrokerConfigKey::Own(key) => key.apply(config, value),
            BrokerConfigKey::TopicDefault(key) => key.apply(&mut config.topic_defaults, value),
        }
    }

    /// Returns whether Ottla obeys the configuration key at startup only, even where Kafka allows changes at run time.
    pub fn is_read_at_start(&self) -> bool {
        let BrokerConfigKey::Own(ConfigKey { info: ConfigKeyInfo { name, .. }, support: ConfigKeySupport::Obeyed(_) }) =
            self
        else {
            return false;
        };
        let mut at_run_time = [
            OBEYED_AT_RUN_TIME,
            GROUP_KEYS_OBEYED_AT_RUN_TIME,
            DEAD_LETTER_KEYS,
            &[ROLLBACK_NOTICED_MS],
            log_cleaner::RUN_TIME_KEYS,
            connection_limits::RUN_TIME_KEYS,
            crate::settings::tiering::RUN_TIME_KEYS,
        ]
        .into_iter()
        .flatten();
        let is_of_balancer = name.starts_with(balance::MODE);
        !sets_topic_default(name) && !is_store(name) && !is_of_balancer && !at_run_time.any(|other| other == name)
    }

    /// Returns the value that applies while the configuration key isn't set. Returns `None` if the key has no default,
    /// or if another key for the same setting has it, as `log.retention.hours` has for `log.retention.ms`.
    pub fn default_in_force(&self) -> Option<Cow<'static, str>> {
        let info = self.info();
        match equivalent_broker_keys::of(info.name) {
            Some(synonyms) => synonyms.iter().find(|synonym| synonym.name == info.name)?.default.map(Into::into),
            None => info.default_in_force(),
        }
    }
}
