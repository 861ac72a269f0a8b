//! Lists the configuration keys of tiered storage.

use crate::definition::key::{ConfigKey, ConfigUpdateMode, double, flag, int, long, text};
use crate::definition::validator::ConfigValueValidator;
use crate::definition::value_parsers::{boolean, millis, number, put};
use crate::settings::Config;

const BUILT_IN: &str = "Ottla's tiered storage has no plugins, and chooses its own threads, caches and retries";

/// All configuration keys of tiered storage, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    flag("follower.fetch.last.tiered.offset.enable")
        .default("false")
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.followers_skip_uploaded, boolean(v)))
        .doc("Lets a new replica begin after the records that are in remote storage."),
    int("remote.fetch.max.wait.ms")
        .default("500")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.fetch_wait, millis(v)))
        .doc("The longest time that a fetch waits for remote storage."),
    long("remote.list.offsets.request.timeout.ms")
        .default("30000")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.lookup_timeout, millis(v)))
        .doc("The longest time that a lookup of an offset waits for remote storage."),
    long("remote.log.index.file.cache.total.size.bytes")
        .default("1073741824")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(BUILT_IN)
        .doc("The disk space for copies of remote indexes."),
    long("remote.log.index.file.cache.ttl.ms")
        .default("900000")
        .at_least(-1)
        .internal()
        .no_effect(BUILT_IN)
        .doc("The time after which an unused copy of a remote index is deleted."),
    int("remote.log.manager.copier.thread.pool.size")
        .default("10")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(BUILT_IN)
        .doc("The number of threads that copy segments to remote storage."),
    long("remote.log.manager.copy.max.bytes.per.second")
        .default("9223372036854775807")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.upload_bytes_per_second, number(v)))
        .doc("The largest number of bytes per second that are copied to remote storage."),
    int("remote.log.manager.copy.quota.window.num")
        .default("11")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The number of samples for the quota on copies to remote storage."),
    int("remote.log.manager.copy.quota.window.size.seconds")
        .default("1")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The time that one sample for the quota on copies to remote storage covers."),
    int("remote.log.manager.expiration.thread.pool.size")
        .default("10")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(BUILT_IN)
        .doc("The number of threads that delete expired segments in remote storage."),
    long("remote.log.manager.fetch.max.bytes.per.second")
        .default("9223372036854775807")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.download_bytes_per_second, number(v)))
        .doc("The largest number of bytes per second that are read from remote storage."),
    int("remote.log.manager.fetch.quota.window.num")
        .default("11")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The number of samples for the quota on reads from remote storage."),
    int("remote.log.manager.fetch.quota.window.size.seconds")
        .default("1")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The time that one sample for the quota on reads from remote storage covers."),
    int("remote.log.manager.follower.thread.pool.size")
        .default("2")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(BUILT_IN)
        .doc("The number of threads for followers of partitions with tiered storage."),
    long("remote.log.manager.task.interval.ms")
        .default("30000")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.interval, millis(v)))
        .doc("The time between two searches for segments to copy or delete."),
    long("remote.log.manager.task.retry.backoff.ms")
        .default("500")
        .at_least(1)
        .internal()
        .no_effect(BUILT_IN)
        .doc("The time between the first failure of a task of tiered storage and its repetition."),
    long("remote.log.manager.task.retry.backoff.max.ms")
        .default("30000")
        .at_least(1)
        .internal()
        .no_effect(BUILT_IN)
        .doc("The longest time between a failure of a task of tiered storage and its repetition."),
    double("remote.log.manager.task.retry.jitter")
        .default("0.2")
        .valid(ConfigValueValidator::UpTo(0.5))
        .internal()
        .no_effect(BUILT_IN)
        .doc("The random part of the times between repetitions of a task of tiered storage."),
    int("remote.log.manager.thread.pool.size")
        .default("2")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The number of threads of tiered storage."),
    int("remote.log.metadata.custom.metadata.max.bytes")
        .default("128")
        .at_least(0)
        .no_effect(BUILT_IN)
        .doc("The size of the largest metadata that a storage plug-in adds to a remote segment."),
    text("remote.log.metadata.manager.class.name")
        .default("org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager")
        .valid(ConfigValueValidator::NotEmpty)
        .no_effect(BUILT_IN)
        .doc("The Java class that stores the metadata of remote segments."),
    text("remote.log.metadata.manager.class.path")
        .no_effect(BUILT_IN)
        .doc("The class path of the class in remote.log.metadata.manager.class.name."),
    text("remote.log.metadata.manager.impl.prefix")
        .default("rlmm.config.")
        .valid(ConfigValueValidator::NotEmpty)
        .no_effect(BUILT_IN)
        .doc("The prefix of the keys that are passed to the class in remote.log.metadata.manager.class.name."),
    text("remote.log.metadata.manager.listener.name")
        .valid(ConfigValueValidator::NotEmpty)
        .no_effect(BUILT_IN)
        .doc("The listener that the class in remote.log.metadata.manager.class.name connects to."),
    int("remote.log.reader.max.pending.tasks")
        .default("100")
        .at_least(1)
        .no_effect(BUILT_IN)
        .doc("The largest number of reads that wait for remote storage."),
    int("remote.log.reader.threads")
        .default("10")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(BUILT_IN)
        .doc("The number of threads that read from remote storage."),
    text("remote.log.storage.manager.class.name")
        .valid(ConfigValueValidator::NotEmpty)
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.names_plugin, Ok(!v.is_empty())).and(c.tiering.check_plugin()))
        .doc("The Java class that copies segments to remote storage."),
    text("remote.log.storage.manager.class.path")
        .no_effect(BUILT_IN)
        .doc("The class path of the class in remote.log.storage.manager.class.name."),
    text("remote.log.storage.manager.impl.prefix")
        .default("rsm.config.")
        .valid(ConfigValueValidator::NotEmpty)
        .no_effect(BUILT_IN)
        .doc("The prefix of the keys that are passed to the class in remote.log.storage.manager.class.name."),
    flag("remote.log.storage.system.enable")
        .default("false")
        .obeyed(|c: &mut Config, v| put(&mut c.tiering.enables_plugin, boolean(v)).and(c.tiering.check_plugin()))
        .doc("Turns Kafka's plugin on, and is refused together with one. Ottla needs only ottla.tier.url."),
];
