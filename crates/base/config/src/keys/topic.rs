//! Lists the configuration keys of topics, and checks the configs that are set for a topic.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use config_types::dynamic::ConfigRefusal;
use record::{Compression, TimestampType};

use crate::definition::key::{ConfigKey, ConfigUpdateMode, double, flag, int, list, long, text};
use crate::definition::validator::ConfigValueValidator;
use crate::definition::value_parsers::{boolean, decimal, millis, number, put};
use crate::error::InvalidConfigValue;
use crate::settings::replication::ThrottledReplicas;
use crate::settings::schema_validation::{STRATEGIES, SubjectStrategy};
pub use crate::settings::topic::CleanupPolicy;
use crate::settings::topic::{MirrorPhase, TopicConfig};

/// All configuration keys that a topic has in Kafka 4.4.
pub const KEYS: &[ConfigKey<TopicConfig>] = &[
    list("cleanup.policy")
        .default("delete")
        .one_of(&["compact", "delete"])
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.cleanup.policy")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.cleanup, Ok(CleanupPolicy::of(v))))
        .doc(
            "The ways in which old records are removed. delete removes them by age and size; compact keeps the \
             last record of each key. Empty: no records are removed.",
        ),
    int("compression.gzip.level")
        .default("-1")
        .valid(ConfigValueValidator::BetweenOrMinusOne(1, 9))
        .scope(ConfigUpdateMode::RunTime)
        .synonym("compression.gzip.level")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.gzip_level, gzip_level(v)))
        .doc("The compression level of gzip."),
    int("compression.lz4.level")
        .default("9")
        .between(1, 17)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("compression.lz4.level")
        .no_effect(ONE_LZ4)
        .doc("The compression level of lz4."),
    text("compression.type")
        .default("producer")
        .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"])
        .scope(ConfigUpdateMode::RunTime)
        .synonym("compression.type")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.compression, compression(v)))
        .doc("The compression of stored batches; producer keeps the one that the producer chose."),
    int("compression.zstd.level")
        .default("3")
        .between(-131_072, 22)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("compression.zstd.level")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.zstd_level, number(v)))
        .doc("The compression level of zstd."),
    long("delete.retention.ms")
        .default("86400000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.cleaner.delete.retention.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.compaction.delete_retention_ms, number(v)))
        .doc("The time for which a compacted topic keeps tombstones after their first compaction."),
    flag("errors.deadletterqueue.group.enable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.takes_dead_letters, boolean(v)))
        .doc("Allows share groups to write their dead letters to the topic."),
    long("file.delete.delay.ms")
        .default("60000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.segment.delete.delay.ms")
        .obeyed(|c: &mut TopicConfig, v| {
            put(&mut c.file_delete_delay, millis(v))?;
            put(&mut c.deleted_topic_delay, millis(v))
        })
        .doc(
            "The time from the deletion of a segment to the deletion of its files. If it is set, a deleted topic is \
             kept this long instead of a day.",
        ),
    long("flush.messages")
        .default("9223372036854775807")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.flush.interval.messages")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.flush_messages, number(v)))
        .doc(
            "The number of records after which the log is flushed to disk. With 1, records are acknowledged \
             when they are on disk.",
        ),
    long("flush.ms")
        .default("9223372036854775807")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.flush.interval.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.flush_ms, number(v)))
        .doc("The longest time until a record is flushed to disk."),
    list("follower.replication.throttled.replicas")
        .default("")
        .valid(ConfigValueValidator::Replicas)
        .scope(ConfigUpdateMode::RunTime)
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.throttled_followers, ThrottledReplicas::parse(v)))
        .doc("The replicas that fetch from their leader at a limited rate."),
    int("index.interval.bytes")
        .default("4096")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.index.interval.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.index_interval_bytes, number(v)))
        .doc("The number of log bytes between two index entries."),
    list("leader.replication.throttled.replicas")
        .default("")
        .valid(ConfigValueValidator::Replicas)
        .scope(ConfigUpdateMode::RunTime)
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.throttled_leaders, ThrottledReplicas::parse(v)))
        .doc("The replicas to which the leader sends at a limited rate."),
    long("local.retention.bytes")
        .default("-2")
        .at_least(-2)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.local.retention.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.local_retention_bytes, number(v)))
        .doc("The size of a tiered log that stays on the disk; -2 for retention.bytes, -1 for no limit."),
    long("local.retention.ms")
        .default("-2")
        .at_least(-2)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.local.retention.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.local_retention_ms, number(v)))
        .doc("The time for which tiered records stay on the disk; -2 for retention.ms, -1 for no limit."),
    long("max.compaction.lag.ms")
        .default("9223372036854775807")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.cleaner.max.compaction.lag.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.compaction.max_lag_ms, number(v)))
        .doc("The age of a record that forces a compaction. That holds for an idle partition too."),
    int("max.decompressed.message.bytes")
        .default("2147483639")
        .between(1, 2_147_483_639)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("max.decompressed.message.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.max_decompressed_record_bytes, record_limit(v)))
        .doc(
            "The size of the largest record in a compressed batch that a producer sends, without its compression. With \
             a lower value than the default, the broker decompresses each batch. Stored records are not affected.",
        ),
    int("max.message.bytes")
        .default("1048588")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("message.max.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.max_message_bytes, number(v)))
        .doc("The size of the largest record batch, with its header."),
    long("message.timestamp.after.max.ms")
        .default("3600000")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.message.timestamp.after.max.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.timestamp_after_max_ms, number(v)))
        .doc("The most that a record's timestamp may be ahead of the broker's clock."),
    long("message.timestamp.before.max.ms")
        .default("9223372036854775807")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.message.timestamp.before.max.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.timestamp_before_max_ms, number(v)))
        .doc("The most that a record's timestamp may be behind the broker's clock."),
    text("message.timestamp.type")
        .default("CreateTime")
        .one_of(&["CreateTime", "LogAppendTime"])
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.message.timestamp.type")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.timestamp_type, timestamp_type(v)))
        .doc("The timestamp of stored records: the one that the producer set, or the time of the append."),
    double("min.cleanable.dirty.ratio")
        .default("0.5")
        .valid(ConfigValueValidator::UpTo(1.0))
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.cleaner.min.cleanable.ratio")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.min_dirty_ratio, decimal(v)))
        .doc("The uncompacted part of a log from which on it is compacted."),
    long("min.compaction.lag.ms")
        .default("0")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.cleaner.min.compaction.lag.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.compaction.min_lag_ms, number(v)))
        .doc("The shortest time for which a record stays uncompacted."),
    int("min.insync.replicas")
        .default("1")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("min.insync.replicas")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.min_insync_replicas, number(v)))
        .doc("The number of replicas that must be in sync for acks=all; never more than the topic has replicas."),
    flag("preallocate")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.preallocate")
        .no_effect(PREALLOCATED)
        .doc("Reserves the disk space of a segment when the segment begins."),
    long("remote.copy.lag.bytes")
        .default("-1")
        .at_least(-1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.remote.copy.lag.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.copy_lag_bytes, number(v)))
        .doc("The size of the newer records behind a segment from which on it is copied to remote storage."),
    long("remote.copy.lag.ms")
        .default("0")
        .at_least(-1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.remote.copy.lag.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.copy_lag_ms, number(v)))
        .doc("The age of a segment from which on it is copied to remote storage."),
    flag("remote.log.copy.disable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.is_copy_disabled, boolean(v)))
        .doc("Stops copying the segments of a tiered log to remote storage."),
    flag("remote.log.delete.on.disable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        // The controller reads it.
        .obeyed(|_, _| Ok(()))
        .doc("Deletes a topic's segments in remote storage when tiered storage is turned off for it."),
    flag("remote.storage.enable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.is_enabled, boolean(v)))
        .doc("Copies segments to the store in ottla.tier.url, where clients read them as before."),
    long("retention.bytes")
        .default("-1")
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.retention.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.retention_bytes, number(v)))
        .doc("The size of a partition above which its oldest segments are deleted; -1 for no limit."),
    long("retention.ms")
        .default("604800000")
        .at_least(-1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.retention.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.retention_ms, number(v)))
        .doc("The time for which records are kept; -1 for no limit."),
    int("segment.bytes")
        .default("1073741824")
        .at_least(1_048_576)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.segment.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.segment_bytes, number(v)))
        .doc("The largest size of a segment."),
    int("segment.index.bytes")
        .default("10485760")
        .at_least(4)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.index.size.max.bytes")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.segment_index_bytes, number(v)))
        .doc("The size of an index at which its segment rolls."),
    long("segment.jitter.ms")
        .default("0")
        .at_least(0)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.roll.jitter.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.segment_jitter_ms, number(v)))
        .doc("The largest random time by which a segment rolls earlier, so that not all segments roll at once."),
    long("segment.ms")
        .default("604800000")
        .at_least(1)
        .scope(ConfigUpdateMode::RunTime)
        .synonym("log.roll.ms")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.segment_ms, number(v)))
        .doc("The age at which a segment rolls, even if it isn't full."),
    flag("unclean.leader.election.enable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .synonym("unclean.leader.election.enable")
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.unclean_leader_election, boolean(v)))
        .doc("Allows a replica that isn't in sync to become the leader, which loses records."),
    int("internal.segment.bytes")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .no_effect(OF_TESTS)
        .doc("The largest size of a segment, for tests."),
    flag(config_types::keys::tiering::DOWNLOAD)
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.tiering.is_downloading, boolean(v)))
        .doc("Has all replicas of a tiered topic get their records back from the store. ottla tier download sets it."),
    flag("ottla.unclean.repair.enable")
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .no_effect("ottla topic salvage gives up damaged records, and shows them first")
        .doc("In 0.40.0, lets a leader give up damaged records that no replica has."),
    flag(config_types::keys::KEY_SCHEMA_VALIDATION)
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.schema_validation[0].is_on, boolean(v)))
        .doc("Refuses a key that isn't null and has no id of a schema that is registered for its subject."),
    text("confluent.key.subject.name.strategy")
        .default(STRATEGIES[0])
        .one_of(&STRATEGIES)
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.schema_validation[0].strategy, Ok(SubjectStrategy::of(v))))
        .doc("The subjects in which the validation of keys looks for a schema."),
    flag(config_types::keys::VALUE_SCHEMA_VALIDATION)
        .default("false")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.schema_validation[1].is_on, boolean(v)))
        .doc("Refuses a value that isn't null and has no id of a schema that is registered for its subject."),
    text("confluent.value.subject.name.strategy")
        .default(STRATEGIES[0])
        .one_of(&STRATEGIES)
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.schema_validation[1].strategy, Ok(SubjectStrategy::of(v))))
        .doc("The subjects in which the validation of values looks for a schema."),
    text("ottla.mirror")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, v| put(&mut c.mirror, Ok(Some(MirrorPhase::of(v)))))
        .doc("The link that fills the topic, which is read-only meanwhile. Only links set and remove this config."),
    text("ottla.unfinished.restore")
        .scope(ConfigUpdateMode::RunTime)
        .internal()
        .obeyed(|c: &mut TopicConfig, _| put(&mut c.is_being_restored, Ok(true)))
        .doc(
            "The backup from which ottla restore is filling the topic. Until the command removes this config, the \
             topic serves no producers or consumers, and loses no records by retention or compaction.",
        ),
];

const OF_TESTS: &str = "only tests of Apache Kafka need smaller segments";
const ONE_LZ4: &str = "Ottla always compresses lz4 at its fast level";
const PREALLOCATED: &str = "Ottla does not preallocate files";

/// Checks the configs that are set for a topic: first each value, then values that may contradict each other.
///
/// # Errors
/// [`ConfigRefusal::InvalidConfig`] with Kafka's message.
pub fn check(configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
    let pairs = configs.iter().map(|(key, value)| (*key, Some(*value)));
    let invalid = |reason: InvalidConfigValue| ConfigRefusal::InvalidConfig(reason.to_string());
    // The brokers' own default for the retention is unknown here, so it limits nothing.
    let config = TopicConfig { retention_ms: -1, ..TopicConfig::default() }.with(pairs).map_err(invalid)?;
    if config.tiering.is_enabled {
        check_tiered(&config).map_err(invalid)?;
    }
    let lag = |key, default| configs.get(key).and_then(|value| value.trim().parse::<i64>().ok()).unwrap_or(default);
    let (least, most) = (lag("min.compaction.lag.ms", 0), lag("max.compaction.lag.ms", i64::MAX));
    match least <= most {
        true => Ok(()),
        false => Err(ConfigRefusal::InvalidConfig(format!(
            "conflict topic config setting min.compaction.lag.ms ({least}) > max.compaction.lag.ms ({most})"
        ))),
    }
}

/// Checks the configs that are set for a tiered topic together with the broker's `defaults` for all others, as Kafka
/// does. Otherwise the default retention could delete records that `local.retention.ms` promises to keep.
///
/// # Errors
/// [`ConfigRefusal::InvalidConfig`] with Kafka's message. A value that is invalid by itself is left to [`check`].
pub fn check_with_defaults<'p>(
    defaults: &TopicConfig,
    configs: impl IntoIterator<Item = (&'p str, Option<&'p str>)>,
) -> Result<(), ConfigRefusal> {
    let tiered = defaults.with(configs).ok().filter(|config| config.tiering.is_enabled);
    tiered
        .map_or(Ok(()), |config| check_tiered(&config))
        .map_err(|reason| ConfigRefusal::InvalidConfig(reason.to_string()))
}

/// Checks the settings of a tiered topic against each other, with the texts of Kafka's `LogConfig`.
fn check_tiered(config: &TopicConfig) -> Result<(), InvalidConfigValue> {
    if config.cleanup.compacts {
        return Err(InvalidConfigValue::new(
            "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.",
        ));
    }
    check_local_retention(config)
}

/// Checks that the retention deletes no records which the local retention promises to keep.
pub(crate) fn check_local_retention(config: &TopicConfig) -> Result<(), InvalidConfigValue> {
    let by_size = ("bytes", config.tiering.local_retention_bytes, config.retention_bytes);
    for (unit, local, total) in [by_size, ("ms", config.tiering.local_retention_ms, config.retention_ms)] {
        let rule = match local {
            -2 => continue,
            -1 if total >= 0 => format!("Value must not be -1 as retention.{unit} value is set as {total}."),
            _ if (0..local).contains(&total) => {
                format!("Value must not be more than retention.{unit} property value: {total}")
            }
            _ if config.tiering.is_copy_disabled && local != total => {
                format!("With remote.log.copy.disable=true it must be -2, or the value of retention.{unit}.")
            }
            _ => continue,
        };
        let text = format!("Invalid value {local} for configuration local.retention.{unit}: {rule}");
        return Err(InvalidConfigValue::new(text));
    }
    Ok(())
}

/// Parses the value of `compression.type`. Returns `None` for `producer`, which keeps the producer's compression.
fn compression(value: &str) -> Result<Option<Compression>, InvalidConfigValue> {
    match value.trim() {
        "producer" => Ok(None),
        "uncompressed" => Ok(Some(Compression::None)),
        name => {
            let codec = Compression::ALL.into_iter().find(|codec| codec.name() == name);
            codec.map(Some).ok_or_else(|| InvalidConfigValue::new("there is no such codec"))
        }
    }
}

/// Parses the value of `compression.gzip.level`. Returns `None` for -1, gzip's default.
fn gzip_level(value: &str) -> Result<Option<i32>, InvalidConfigValue> {
    number(value).map(|level: i32| Some(level).filter(|level| *level != -1))
}

/// Parses the value of `max.decompressed.message.bytes`. Returns `None` for the default, which stands for no limit.
fn record_limit(value: &str) -> Result<Option<u32>, InvalidConfigValue> {
    number(value).map(|bytes: u32| Some(bytes).filter(|bytes| *bytes < 2_147_483_639))
}

fn timestamp_type(value: &str) -> Result<TimestampType, InvalidConfigValue> {
    match value.trim() {
        "CreateTime" => Ok(TimestampType::CreateTime),
        "LogAppendTime" => Ok(TimestampType::LogAppendTime),
        _ => Err(InvalidConfigValue::new("there is no such timestamp type")),
    }
}

impl TopicConfig {
    /// Returns these settings changed by the stored configs `pairs` of a topic, and the reason for each value that was
    /// ignored. A newer version may have stored values that this one refuses. If such a value decides when records are
    /// deleted, none are.
    pub fn with_stored<'p>(
        &self,
        pairs: impl IntoIterator<Item = (&'p str, &'p str)>,
    ) -> (TopicConfig, Vec<InvalidConfigValue>) {
        let (mut config, mut ignored) = (self.clone(), Vec::new());
        for (name, value) in pairs {
            match config.with([(name, Some(value))]) {
                Ok(next) => config = next,
                Err(reason) => {
                    if name == "cleanup.policy" || name.starts_with("retention.") {
                        config.cleanup.deletes = false;
                    }
                    ignored.push(reason);
                }
            }
        }
        (config, ignored)
    }

    /// Returns these settings changed by the configs `pairs` of a topic, each a key with its value. A key without a
    /// value is an error.
    ///
    /// # Errors
    /// The message for the error INVALID_CONFIG.
    pub fn with<'p>(
        &self,
        pairs: impl IntoIterator<Item = (&'p str, Option<&'p str>)>,
    ) -> Result<TopicConfig, InvalidConfigValue> {
        let mut config = self.clone();
        for (name, value) in pairs {
            let value = value.ok_or_else(|| {
                InvalidConfigValue::new(format!("Null value not supported for topic configs: {name}"))
            })?;
            let known = KEYS.iter().find(|key| key.info.name == name);
            let known = known.ok_or_else(|| InvalidConfigValue::new(format!("Unknown topic config name: {name}")))?;
            known
                .apply(&mut config, value)
                .map_err(|rejection| InvalidConfigValue::new(rejection.text(name, value)))?;
        }
        Ok(config)
    }
}
