//! Computes the settings that apply while the node runs: those of the startup, changed by the broker configs that
//! clients have stored.

#[cfg(test)]
mod tests;

use std::time::Duration;

use config_types::dynamic::DynamicConfigs;
use config_types::groups::Settings;
use record::BrokerId;

use crate::keys;
use crate::keys::broker::ottla_only::SCRUB_INTERVAL;
use crate::settings::Config;
use crate::settings::connection_limits::{self, ConnectionLimits};
use crate::settings::group_coordinator::GroupCoordinatorConfig;
use crate::settings::log_cleaner::{self, CleanerConfig};
use crate::settings::replication::{FOLLOWER_RATE, LEADER_RATE, REASSIGNMENT_RATE, ThrottledRates};
use crate::settings::tiering::{self, TieringConfig};
use crate::settings::topic::TopicConfig;

/// Returns the settings for topics without own values: `defaults` changed by the stored broker configs `pairs`, such as
/// `log.retention.ms`.
///
/// Other keys are ignored, and so are values that this version refuses, with a warning. If such a value decides when
/// records are deleted, no records are deleted.
pub fn topic_defaults<'p>(defaults: &TopicConfig, pairs: impl IntoIterator<Item = (&'p str, &'p str)>) -> TopicConfig {
    // Values are applied like those of the startup, so that every accepted value has the same meaning at both times.
    let mut config = Config { topic_defaults: defaults.clone(), ..Config::default() };
    let mut may_delete = true;
    for (name, value) in pairs {
        if keys::sets_topic_default(name) && !apply(&mut config, name, value) {
            // Retention by another value than the stored one could delete records that were meant to stay.
            may_delete &= !(name == "log.cleanup.policy" || name.starts_with("log.retention."));
        }
    }
    config.unresolved.times.apply(&mut config.topic_defaults);
    config.topic_defaults.cleanup.deletes &= may_delete;
    config.topic_defaults
}

/// Returns the settings of the group coordinator that apply now: `at_startup`, changed by the stored configs of all
/// brokers, and then by those of `broker`.
pub fn group_settings(at_startup: &Settings, dynamic: &dyn DynamicConfigs, broker: BrokerId) -> Settings {
    let groups = GroupCoordinatorConfig { settings: at_startup.clone(), ..GroupCoordinatorConfig::default() };
    let config = Config { groups, ..Config::default() };
    with_stored(config, dynamic, broker, keys::GROUP_KEYS_OBEYED_AT_RUN_TIME).groups.settings
}

/// Returns the settings of share partitions that apply now: `at_startup`, changed by the stored configs of all brokers,
/// and then by those of `broker`. Only those of dead letters can change.
pub fn queue_settings(
    at_startup: &config_types::share_partitions::Settings,
    dynamic: &dyn DynamicConfigs,
    broker: BrokerId,
) -> config_types::share_partitions::Settings {
    let config = Config { queues: at_startup.clone(), ..Config::default() };
    with_stored(config, dynamic, broker, keys::broker::DEAD_LETTER_KEYS).queues
}

/// Returns the limits on the copying of throttled replicas that apply now: `at_startup`, changed by the stored configs
/// of all brokers, and then by those of `broker`.
pub fn throttled_rates(at_startup: ThrottledRates, dynamic: &dyn DynamicConfigs, broker: BrokerId) -> ThrottledRates {
    let own = dynamic.of_broker(broker);
    let stored = |name| own.and_then(|own| own.value(name)).or_else(|| dynamic.of_all_brokers().value(name));
    // Only valid values are stored.
    let rate = |name, at_startup| stored(name).and_then(|value| value.trim().parse().ok()).unwrap_or(at_startup);
    ThrottledRates {
        leader: rate(LEADER_RATE, at_startup.leader),
        follower: rate(FOLLOWER_RATE, at_startup.follower),
        reassignment: rate(REASSIGNMENT_RATE, at_startup.reassignment),
    }
}

/// Returns the settings of the log cleaner that apply now: `at_startup`, changed by the stored configs of all brokers,
/// and then by those of `broker`.
pub fn cleaner_settings(at_startup: &CleanerConfig, dynamic: &dyn DynamicConfigs, broker: BrokerId) -> CleanerConfig {
    let config = Config { cleaner: at_startup.clone(), ..Config::default() };
    with_stored(config, dynamic, broker, log_cleaner::RUN_TIME_KEYS).cleaner
}

/// Returns the limits on the connections at all listeners together that apply now: `at_startup`, changed by the stored
/// configs of all brokers, and then by those of `broker`.
pub fn connection_limits(
    at_startup: &ConnectionLimits,
    dynamic: &dyn DynamicConfigs,
    broker: BrokerId,
) -> ConnectionLimits {
    let config = Config { connections: at_startup.clone(), ..Config::default() };
    with_stored(config, dynamic, broker, connection_limits::RUN_TIME_KEYS).connections
}

/// Returns the time in which each old segment is checked once for damage, 0 for never, that applies now: `at_startup`,
/// unless it is among the stored configs of all brokers or those of `broker`.
pub fn scrub_interval(at_startup: Duration, dynamic: &dyn DynamicConfigs, broker: BrokerId) -> Duration {
    let config = Config { scrub_interval: at_startup, ..Config::default() };
    with_stored(config, dynamic, broker, &[SCRUB_INTERVAL]).scrub_interval
}

/// Returns the settings of tiered storage: `at_startup`, changed by the stored configs of all brokers and of `broker`.
pub fn tiering(at_startup: &TieringConfig, dynamic: &dyn DynamicConfigs, broker: BrokerId) -> TieringConfig {
    let config = Config { tiering: at_startup.clone(), ..Config::default() };
    with_stored(config, dynamic, broker, tiering::RUN_TIME_KEYS).tiering
}

/// Returns the value of the boolean key `name` that applies now to the node with the settings `config`; `None` if
/// nobody has set the key.
pub fn flag(config: &Config, dynamic: &dyn DynamicConfigs, name: &str) -> Option<bool> {
    let own = dynamic.of_broker(config.node_id).and_then(|configs| configs.value(name));
    let stored = own.or_else(|| dynamic.of_all_brokers().value(name));
    let value = stored.or_else(|| config.originals.get(name).map(String::as_str))?;
    Some(value.trim().eq_ignore_ascii_case("true"))
}

/// Returns `config` changed by the stored configs `names` of all brokers, and then by those of `broker`.
fn with_stored(mut config: Config, dynamic: &dyn DynamicConfigs, broker: BrokerId, names: &[&str]) -> Config {
    let own = dynamic.of_broker(broker);
    // A later value replaces an earlier one, so the broker's own configs come last (KIP-226).
    for configs in [Some(dynamic.of_all_brokers()), own].into_iter().flatten() {
        for name in names {
            configs.value(name).inspect(|value| _ = apply(&mut config, name, value));
        }
    }
    config
}

/// Applies a stored broker config to `config`. Logs a warning and returns `false` if this version refuses the value.
fn apply(config: &mut Config, name: &str, value: &str) -> bool {
    let Some(key) = keys::find(name) else { return true };
    let applied = key.apply(config, value);
    if let Err(rejection) = &applied {
        tracing::warn!(key = name, value, ?rejection, "ignored a stored broker config that is no longer valid");
    }
    applied.is_ok()
}
