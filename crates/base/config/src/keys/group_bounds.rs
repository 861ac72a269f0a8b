//! Checks the configs of single groups, and the broker's defaults for them, against the bounds that the operator has
//! set (`group.consumer.min.*`, `group.share.max.*` and so on).

use std::collections::BTreeMap;

use config_types::dynamic::ConfigRefusal;

use super::{broker, group};
use crate::error::{ConfigError, InvalidConfigValue};
use crate::settings::Config;

/// The kinds of groups whose members have sessions, as they begin the names of keys.
const PROTOCOLS: [&str; 3] = ["consumer", "share", "streams"];
const AT_LEAST: &str = "greater than or equal to";

/// The broker's defaults for the configs of single groups, and the smallest and largest values that a group may set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupBounds {
    /// The value at startup of each broker key `group.*` that is a number, by its name.
    values: BTreeMap<&'static str, i64>,
}

/// The smallest or the largest value that a group may set for a key.
struct Bound {
    /// The name of the broker's key that sets the bound.
    name: String,
    value: i64,
    /// The relation of valid values to the bound, in Kafka's words.
    relation: &'static str,
}

impl GroupBounds {
    /// Returns the defaults and bounds of a broker that has started with `config`.
    pub fn new(config: &Config) -> GroupBounds {
        let keys = broker::all().map(|key| key.info()).filter(|info| info.name.starts_with("group."));
        let values = keys.filter_map(|info| {
            let value = config.originals.get(info.name).map(String::as_str).or(info.default)?;
            Some((info.name, value.trim().parse().ok()?))
        });
        GroupBounds { values: values.collect() }
    }

    /// Rejects configs that a group can't have, with Kafka's error messages.
    pub(crate) fn check(&self, configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
        let each = configs.iter().try_for_each(|(name, value)| self.check_one(name, value));
        let checked = each.and_then(|()| PROTOCOLS.iter().try_for_each(|kind| self.check_heartbeat(kind, configs)));
        checked.map_err(|reason| ConfigRefusal::InvalidConfig(reason.to_string()))
    }

    fn check_one(&self, name: &str, value: &str) -> Result<(), InvalidConfigValue> {
        let known = group::KEYS.iter().find(|key| key.info.name == name);
        let known = known.ok_or_else(|| InvalidConfigValue::new(format!("Unknown group config name: {name}")))?;
        known.apply(&mut (), value).map_err(|rejection| InvalidConfigValue::new(rejection.text(name, value)))?;
        match value.trim().parse().ok().and_then(|value| self.exceeded(name, value)) {
            Some(bound) => Err(InvalidConfigValue::new(format!("{name} must be {} {}", bound.relation, bound.name))),
            None => Ok(()),
        }
    }

    /// Rejects configs with which the session of a member would end before its next heartbeat.
    fn check_heartbeat(&self, protocol: &str, configs: &BTreeMap<&str, &str>) -> Result<(), InvalidConfigValue> {
        let (session, heartbeat) =
            (format!("{protocol}.session.timeout.ms"), format!("{protocol}.heartbeat.interval.ms"));
        let in_force = |name: &str| {
            let own = configs.get(name).and_then(|value| value.trim().parse::<i64>().ok());
            own.or_else(|| self.value(&format!("group.{name}")))
        };
        match in_force(&session) > in_force(&heartbeat) {
            true => Ok(()),
            false => Err(InvalidConfigValue::new(format!("{session} must be greater than {heartbeat}"))),
        }
    }

    /// Finds the settings with which Kafka doesn't start. Rejects those for consumer groups, and returns warnings about
    /// the others, because a node that 0.40.0 has started with them must start after its upgrade.
    pub(crate) fn check_defaults(&self) -> Result<Vec<String>, ConfigError> {
        self.check_defaults_of("consumer")?;
        let sessions = self.require("group.share.max.share.sessions", AT_LEAST, "group.share.max.size", |a, b| a >= b);
        let faults = [self.check_defaults_of("share"), self.check_defaults_of("streams"), sessions];
        let warning = |fault| format!("{fault}; the broker starts with it, which Apache Kafka would not");
        Ok(faults.into_iter().filter_map(Result::err).map(warning).collect())
    }

    /// Rejects, for one kind of groups, bounds that leave no value, a default outside of its bounds, and a heartbeat
    /// interval that isn't shorter than the session timeout.
    fn check_defaults_of(&self, protocol: &str) -> Result<(), ConfigError> {
        for info in group::KEYS.iter().map(|key| &key.info).filter(|info| info.name.starts_with(protocol)) {
            let most = bound_name(info.name, "max");
            for key in [most.as_str(), info.synonym] {
                let Some(value) = self.value(key) else { continue };
                if let Some(Bound { name, value: bound, relation }) = self.exceeded(info.name, value) {
                    let reason = format!("must be {relation} {name}, which is {bound}");
                    return Err(ConfigError::invalid(key, &value.to_string(), reason));
                }
            }
        }
        let key = |setting| format!("group.{protocol}.{setting}");
        self.require(&key("heartbeat.interval.ms"), "less than", &key("session.timeout.ms"), |a, b| a < b)
    }

    /// Rejects the value of the broker's key `key` unless it has `relation` to that of `other`, which `holds` tests.
    fn require(&self, key: &str, relation: &str, other: &str, holds: fn(i64, i64) -> bool) -> Result<(), ConfigError> {
        match (self.value(key), self.value(other)) {
            (Some(value), Some(bound)) if !holds(value, bound) => {
                let reason = format!("must be {relation} {other}, which is {bound}");
                Err(ConfigError::invalid(key, &value.to_string(), reason))
            }
            _ => Ok(()),
        }
    }

    /// Returns the bound that `value` exceeds as a value of the group's key `name`; `None` if the value is allowed.
    fn exceeded(&self, name: &str, value: i64) -> Option<Bound> {
        let bound = |side, relation| {
            let name = bound_name(name, side);
            Some(Bound { value: self.value(&name)?, name, relation })
        };
        let least = bound("min", AT_LEAST).filter(|least| value < least.value);
        least.or_else(|| bound("max", "less than or equal to").filter(|most| value > most.value))
    }

    fn value(&self, broker_key: &str) -> Option<i64> {
        self.values.get(broker_key).copied()
    }
}

/// Returns the name of the broker's key that bounds the group's key `name`: `group.consumer.min.session.timeout.ms` for
/// `consumer.session.timeout.ms` and the side `min`.
fn bound_name(name: &str, side: &str) -> String {
    let (protocol, setting) = name.split_once('.').unwrap_or((name, ""));
    format!("group.{protocol}.{side}.{}", setting.strip_prefix("num.").unwrap_or(setting))
}
