//! Lists the configuration keys of single groups (KIP-848, KIP-932, KIP-1071). Consumer groups obey theirs. Those of
//! share and streams groups are stored and returned without effect.

use std::collections::BTreeMap;

use metadata::Refusal;

use super::broker;
use crate::definition::key::{ConfigKey, ConfigUpdateMode, flag, int, text};
use crate::definition::validator::ConfigValueValidator;
use crate::error::InvalidConfigValue;
use crate::settings::consumer_group_bounds::{ConsumerGroupBounds, GroupSettingRange};

const NOT_YET: &str = "the value is stored until groups of this kind are served";
/// The function for keys that consumer groups obey. It stores nothing, because the coordinator reads the values from
/// the cluster metadata.
const READ_FROM_METADATA: fn(&mut (), &str) -> Result<(), InvalidConfigValue> = |(), _| Ok(());

/// All configuration keys that a single group has in Kafka 4.3.
pub const KEYS: &[ConfigKey<()>] = &[
    int("consumer.assignment.interval.ms")
        .default("1000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.consumer.assignment.interval.ms")
        .obeyed(READ_FROM_METADATA)
        .doc("The shortest time between two assignments of the group's partitions."),
    int("consumer.heartbeat.interval.ms")
        .default("5000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.consumer.heartbeat.interval.ms")
        .obeyed(READ_FROM_METADATA)
        .doc("The time between two heartbeats of a member."),
    int("consumer.session.timeout.ms")
        .default("45000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.consumer.session.timeout.ms")
        .obeyed(READ_FROM_METADATA)
        .doc("The time without a heartbeat after which a member is removed from the group."),
    int("share.assignment.interval.ms")
        .default("1000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.assignment.interval.ms")
        .no_effect(NOT_YET)
        .doc("The shortest time between two assignments of the group's partitions."),
    text("share.auto.offset.reset")
        .default("latest")
        .valid(ConfigValueValidator::OffsetReset)
        .scope(ConfigUpdateMode::RunTime)
        .no_effect(NOT_YET)
        .doc("The offset at which a new share group begins."),
    int("share.delivery.count.limit")
        .default("5")
        .at_least(2)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.delivery.count.limit")
        .no_effect(NOT_YET)
        .doc("The number of times that a record is delivered before the group gives it up."),
    int("share.heartbeat.interval.ms")
        .default("5000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.heartbeat.interval.ms")
        .no_effect(NOT_YET)
        .doc("The time between two heartbeats of a member."),
    text("share.isolation.level")
        .default("read_uncommitted")
        .one_of(&["read_committed", "read_uncommitted"])
        .scope(ConfigUpdateMode::RunTime)
        .no_effect(NOT_YET)
        .doc("The records that are delivered: all of them, or only those of committed transactions."),
    int("share.partition.max.record.locks")
        .default("2000")
        .at_least(100)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.partition.max.record.locks")
        .no_effect(NOT_YET)
        .doc("The largest number of records of a partition that members hold at one time."),
    int("share.record.lock.duration.ms")
        .default("30000")
        .at_least(1000)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.record.lock.duration.ms")
        .no_effect(NOT_YET)
        .doc("The time for which a member holds a record before it is delivered again."),
    flag("share.renew.acknowledge.enable")
        .default("true")
        .scope(ConfigUpdateMode::RunTime)
        .no_effect(NOT_YET)
        .doc("Allows members to hold a record for longer."),
    int("share.session.timeout.ms")
        .default("45000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.share.session.timeout.ms")
        .no_effect(NOT_YET)
        .doc("The time without a heartbeat after which a member is removed from the group."),
    int("streams.assignment.interval.ms")
        .default("1000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.streams.assignment.interval.ms")
        .no_effect(NOT_YET)
        .doc("The shortest time between two assignments of the group's tasks."),
    int("streams.heartbeat.interval.ms")
        .default("5000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.streams.heartbeat.interval.ms")
        .no_effect(NOT_YET)
        .doc("The time between two heartbeats of a member."),
    int("streams.initial.rebalance.delay.ms")
        .default("3000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.streams.initial.rebalance.delay.ms")
        .no_effect(NOT_YET)
        .doc("The time for which a new group waits for more members."),
    int("streams.num.standby.replicas")
        .default("0")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.streams.num.standby.replicas")
        .no_effect(NOT_YET)
        .doc("The number of standby copies of each task."),
    int("streams.session.timeout.ms")
        .default("45000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("group.streams.session.timeout.ms")
        .no_effect(NOT_YET)
        .doc("The time without a heartbeat after which a member is removed from the group."),
];

/// Rejects configs that a group can't have, with Kafka's error messages. `bounds` limits the values of consumer groups.
pub fn check(configs: &BTreeMap<&str, &str>, bounds: &ConsumerGroupBounds) -> Result<(), Refusal> {
    let checked = configs.iter().try_for_each(|(name, value)| check_one(name, value, bounds));
    checked.map_err(|reason| Refusal::InvalidConfig(reason.to_string()))
}

fn check_one(name: &str, value: &str, bounds: &ConsumerGroupBounds) -> Result<(), InvalidConfigValue> {
    let known = KEYS.iter().find(|key| key.info.name == name);
    let known = known.ok_or_else(|| InvalidConfigValue::new(format!("Unknown group config name: {name}")))?;
    known.info.check(value).map_err(|rejection| InvalidConfigValue::new(rejection.text(name, value)))?;
    let Ok(value) = value.trim().parse::<i64>() else { return Ok(()) };
    let GroupSettingRange { least, most } = bounds_of(name, bounds);
    if value < least {
        return Err(InvalidConfigValue::new(format!(
            "{name} must be greater than or equal to {}",
            bound_name(name, "min")
        )));
    }
    if value > most {
        return Err(InvalidConfigValue::new(format!(
            "{name} must be less than or equal to {}",
            bound_name(name, "max")
        )));
    }
    Ok(())
}

/// Returns the smallest and the largest value that a group may set for the key `name`. For share and streams groups
/// these are Kafka's defaults.
fn bounds_of(name: &str, consumer: &ConsumerGroupBounds) -> GroupSettingRange {
    if let Some(bounds) = name.strip_prefix("consumer.").and_then(|setting| consumer.of(setting)) {
        return bounds;
    }
    let default = |side| broker::find(&bound_name(name, side))?.info().default?.parse().ok();
    GroupSettingRange { least: default("min").unwrap_or(i64::MIN), most: default("max").unwrap_or(i64::MAX) }
}

/// Returns the name of the broker's key that bounds the group's key `name`: `group.consumer.min.session.timeout.ms` for
/// `consumer.session.timeout.ms` and the side `min`.
fn bound_name(name: &str, side: &str) -> String {
    let (protocol, setting) = name.split_once('.').unwrap_or((name, ""));
    format!("group.{protocol}.{side}.{}", setting.strip_prefix("num.").unwrap_or(setting))
}
