//! The settings of the simulated topics. The name of a topic decides whether it is durable or compacted.

use std::time::Duration;

use config::TopicConfig;
use metadata::Topic;
use storage::CompactionSettings;

use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;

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

/// Returns the settings of a topic. Segments are small, so that logs roll and are compacted within a simulation.
pub(crate) fn topic_config(topic: &Topic) -> TopicConfig {
    let min_insync_replicas =
        if protocol_rules::is_broken(ProtocolRule::TooFewReplicasCommitNothing) { 1 } else { MIN_IN_SYNC };
    let (compacts, defaults) = (is_compacted(&topic.name), TopicConfig::default());
    let mut cleanup = defaults.cleanup;
    (cleanup.deletes, cleanup.compacts) = (!compacts, compacts);
    TopicConfig {
        segment_bytes: if compacts { 600 } else { 2_000 },
        cleanup,
        compaction: CompactionSettings { delete_retention_ms: DELETE_RETENTION_MS, ..defaults.compaction },
        min_dirty_ratio: 0.0,
        segment_index_bytes: 1_000,
        min_insync_replicas,
        flush_messages: if is_durable(&topic.name) { 1 } else { i64::MAX },
        ..defaults
    }
}
