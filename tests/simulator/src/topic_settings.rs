//! The settings of the simulated topics. The name of a topic decides whether it is durable or compacted.

use std::time::Duration;

use config::TopicConfig;
use storage::CompactionSettings;

/// The number of replicas that must be in sync before records are committed (`min.insync.replicas`).
pub(crate) const MIN_IN_SYNC: u32 = 2;
/// The time after which a follower that has not caught up is out of sync (`replica.lag.time.max.ms`).
pub(crate) const MAX_LAG: Duration = Duration::from_secs(3);
/// The time for which compactions keep tombstones and markers (`delete.retention.ms`).
const DELETE_RETENTION_MS: i64 = 1_000;

/// Returns whether records of the topic are on the disks of all replicas in sync before they are acknowledged
/// (`flush.messages=1`).
pub(crate) fn is_durable(topic: &str) -> bool {
    topic.starts_with(DURABLE)
}

/// Returns whether the topic has `cleanup.policy=compact`.
pub(crate) fn is_compacted(topic: &str) -> bool {
    topic.ends_with(".compacted")
}

/// The beginning of the names of durable topics.
pub(crate) const DURABLE: char = 'd';

/// Returns the configs with which a topic is created.
pub(crate) fn topic_configs(topic: &str) -> Vec<(String, Option<String>)> {
    let mut configs = Vec::new();
    if is_durable(topic) {
        configs.push(("flush.messages".to_owned(), Some("1".to_owned())));
    }
    if is_compacted(topic) {
        configs.push(("cleanup.policy".to_owned(), Some("compact".to_owned())));
    }
    configs
}

/// Returns the other settings of all topics. Segments are small, so that logs roll and are compacted within a
/// simulation.
pub(crate) fn topic_defaults() -> TopicConfig {
    let defaults = TopicConfig::default();
    TopicConfig {
        segment_bytes: 800,
        compaction: CompactionSettings { delete_retention_ms: DELETE_RETENTION_MS, ..defaults.compaction },
        min_dirty_ratio: 0.0,
        segment_index_bytes: 1_000,
        min_insync_replicas: MIN_IN_SYNC,
        file_delete_delay: Duration::from_secs(1),
        ..defaults
    }
}
