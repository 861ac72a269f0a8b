//! Lists the configuration keys of logs: periodic tasks, times with several units, and compaction. Other defaults of
//! topics are described in `topic.rs`.

use super::value_parsers::{HOUR_MS, MINUTE_MS, hours, optional, retention};
use crate::definition::key::{ConfigKey, ConfigUpdateMode, double, flag, int, long};
use crate::definition::value_parsers::{boolean, decimal, millis, number, put};
use crate::settings::Config;
use crate::settings::log_cleaner::CleanerConfig;

/// All configuration keys of logs, with Kafka's defaults, except those that `topic.rs` describes.
pub const KEYS: &[ConfigKey<Config>] = &[
    long("log.flush.interval.ms")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.flush_ms, optional(v, 0)))
        .doc("The longest time until a record is flushed to disk. The default of flush.ms for topics."),
    long("log.flush.scheduler.interval.ms")
        .default("9223372036854775807")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.flush_scheduler_ms, optional(v, 0)))
        .doc("The time between two searches for logs that are due for a flush."),
    int("log.flush.offset.checkpoint.interval.ms")
        .default("60000")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.tasks.recovery_checkpoint, millis(v)))
        .doc("The time between two writes of the recovery points."),
    int("log.flush.start.offset.checkpoint.interval.ms")
        .default("60000")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.tasks.start_checkpoint, millis(v)))
        .doc("The time between two writes of the log start offsets."),
    long("log.initial.task.delay.ms")
        .default("30000")
        .at_least(0)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.tasks.initial_delay, millis(v)))
        .doc("The time from startup to the first run of periodic tasks on logs."),
    long("log.retention.check.interval.ms")
        .default("300000")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.tasks.retention_check, millis(v)))
        .doc("The time between two deletions of old records."),
    int("log.retention.hours")
        .default("168")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.retention_hours, retention(v, HOUR_MS)))
        .doc("The time for which records are kept, if neither log.retention.ms nor log.retention.minutes is set."),
    int("log.retention.minutes")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.retention_minutes, retention(v, MINUTE_MS)))
        .doc("The time for which records are kept, if log.retention.ms isn't set."),
    long("log.retention.ms")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.retention_ms, retention(v, 1)))
        .doc("The time for which records are kept; -1 for no limit. The default of retention.ms for topics."),
    int("log.roll.hours")
        .default("168")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.roll_hours, hours(v)))
        .doc("The age at which a segment rolls, if log.roll.ms isn't set."),
    long("log.roll.ms")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.roll_ms, optional(v, 1)))
        .doc("The age at which a segment rolls, even if it isn't full. The default of segment.ms for topics."),
    int("log.roll.jitter.hours")
        .default("0")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.jitter_hours, hours(v)))
        .doc("The largest random time by which a segment rolls earlier, if log.roll.jitter.ms isn't set."),
    long("log.roll.jitter.ms")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.times.jitter_ms, optional(v, 0)))
        .doc(
            "The largest random time by which a segment rolls earlier. The default of segment.jitter.ms for \
             topics.",
        ),
    int("producer.id.expiration.ms")
        .default("86400000")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.topic_defaults.producer_id_expiration_ms, number(v)))
        .doc("The time after which a log forgets an inactive idempotent producer."),
    int("producer.id.expiration.check.interval.ms")
        .default("600000")
        .at_least(1)
        .internal()
        .obeyed(|c: &mut Config, v| put(&mut c.tasks.producer_check, millis(v)))
        .doc(
            "The time between two removals of idempotent producers that were inactive for \
             producer.id.expiration.ms.",
        ),
    flag("log.cleaner.enable")
        .default("true")
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.is_enabled, boolean(v)))
        .doc("Runs the log cleaner, which compacts logs."),
    long("log.cleaner.backoff.ms")
        .default("15000")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.backoff, millis(v)))
        .doc("The time for which the log cleaner sleeps when no log needs it."),
    long("log.cleaner.dedupe.buffer.size")
        .default("134217728")
        .own_default(|| CleanerConfig::default().dedupe_bytes.to_string())
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.dedupe_bytes, number(v)))
        .doc("The memory of the log cleaner for keys. With more keys, a log takes several compactions."),
    double("log.cleaner.io.buffer.load.factor")
        .default("0.9")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.load_factor, decimal(v)))
        .doc("The part of the memory for keys that the log cleaner fills."),
    int("log.cleaner.io.buffer.size")
        .default("524288")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.buffer_bytes, number(v)))
        .doc("The memory of the log cleaner for records."),
    double("log.cleaner.io.max.bytes.per.second")
        .default("1.7976931348623157E308")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.bytes_per_second, decimal(v)))
        .doc("The largest number of bytes per second that the log cleaner reads and writes."),
    int("log.cleaner.threads")
        .default("1")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.cleaner.threads, number(v)))
        .doc("The number of threads of the log cleaner."),
];
