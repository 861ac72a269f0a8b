//! Holds the settings that apply to one topic.

use std::time::Duration;

use config_types::log::{CompactionSettings, LogConfig};
use record::{Compression, CompressionSetting, TimestampType};

use super::replication::ThrottledReplicas;
use crate::settings::tiering::{AS_RETENTION, TopicTiering};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// The phase of a mirror. In neither does it take records from producers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MirrorPhase {
    /// The link appends the records of the source.
    Copying,
    /// A promotion or failover has begun.
    Ending,
}

impl MirrorPhase {
    /// Returns the phase for a value of `ottla.mirror`.
    pub(crate) fn of(mark: &str) -> MirrorPhase {
        if mark.ends_with(wire::messages::commit_link::ENDING) { MirrorPhase::Ending } else { MirrorPhase::Copying }
    }
}

/// The settings of one topic: its own configs, and the broker's defaults for the others.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicConfig {
    /// The size of the largest record batch in bytes, with its header (`max.message.bytes`).
    pub max_message_bytes: u32,
    /// The size of the largest record in a compressed batch, in bytes without compression
    /// (`max.decompressed.message.bytes`); `None` for no limit.
    pub max_decompressed_record_bytes: Option<u32>,
    /// The largest size of a log segment, in bytes (`segment.bytes`).
    pub segment_bytes: u32,
    /// The number of log bytes between two entries of the offset index (`index.interval.bytes`).
    pub index_interval_bytes: u32,
    /// The size of an index file, in bytes, at which the log begins a new segment (`segment.index.bytes`).
    pub segment_index_bytes: u32,
    /// The most milliseconds that a record's timestamp may be behind the broker's clock
    /// (`message.timestamp.before.max.ms`).
    pub timestamp_before_max_ms: i64,
    /// The most milliseconds that a record's timestamp may be ahead of the broker's clock
    /// (`message.timestamp.after.max.ms`).
    pub timestamp_after_max_ms: i64,
    /// The timestamp that stored records have: the producer's, or the time of the append (`message.timestamp.type`).
    pub timestamp_type: TimestampType,
    /// The compression of stored batches (`compression.type`). `None` keeps that of the producer.
    pub compression: Option<Compression>,
    /// The level with which the broker compresses batches with gzip (`compression.gzip.level`); `None` for gzip's
    /// default.
    pub gzip_level: Option<i32>,
    /// The level with which the broker compresses batches with zstd (`compression.zstd.level`).
    pub zstd_level: i32,
    /// The number of replicas that must be in sync for a produce request with `acks=all` (`min.insync.replicas`).
    pub min_insync_replicas: u32,
    /// `true` if a replica that isn't in sync may lead when no other can (`unclean.leader.election.enable`). Its
    /// controller decides that.
    pub unclean_leader_election: bool,
    /// The replicas to which their leader sends at a limited rate (`leader.replication.throttled.replicas`).
    pub throttled_leaders: ThrottledReplicas,
    /// The replicas that fetch from their leader at a limited rate (`follower.replication.throttled.replicas`).
    pub throttled_followers: ThrottledReplicas,
    /// The time from the deletion of a segment to the removal of its files (`file.delete.delay.ms`).
    pub file_delete_delay: Duration,
    /// The time for which the logs of a deleted topic are kept for an undelete: `file.delete.delay.ms` if that is set
    /// for the topic or the broker, otherwise a day.
    pub deleted_topic_delay: Duration,
    /// The number of records after which the log is flushed to disk (`flush.messages`). With 1, only records on disk
    /// are acknowledged.
    pub flush_messages: i64,
    /// The longest time in milliseconds until a record is flushed to disk (`flush.ms`).
    pub flush_ms: i64,
    /// The age of a segment, in milliseconds, at which the log begins a new one (`segment.ms`).
    pub segment_ms: i64,
    /// The largest random time, in milliseconds, by which a segment ends before it reaches the age `segment.ms`
    /// (`segment.jitter.ms`).
    pub segment_jitter_ms: i64,
    /// The ways in which old records are removed: by age and size, by compaction, or both (`cleanup.policy`).
    pub cleanup: CleanupPolicy,
    /// The times that decide when a compacted topic loses records (`min.compaction.lag.ms`, `max.compaction.lag.ms`,
    /// `delete.retention.ms`).
    pub compaction: CompactionSettings,
    /// The dirty part of a log above which it is compacted, between 0 and 1 (`min.cleanable.dirty.ratio`).
    pub min_dirty_ratio: f64,
    /// The time in milliseconds after which a log forgets an inactive idempotent producer (`producer.id.expiration.ms`,
    /// a key of the broker only).
    pub producer_id_expiration_ms: i64,
    /// The time in milliseconds for which records are kept (`retention.ms`). Negative for no limit.
    pub retention_ms: i64,
    /// The size of a partition, in bytes, above which its oldest segments are deleted (`retention.bytes`). Negative for
    /// no limit.
    pub retention_bytes: i64,
    /// `true` if share groups may write their dead letters to the topic (`errors.deadletterqueue.group.enable`).
    pub takes_dead_letters: bool,
    /// `true` while the topic is being restored from a backup (`ottla.unfinished.restore`).
    pub is_being_restored: bool,
    /// The validation of schema ids in keys, and in values (`confluent.*.schema.validation`).
    pub schema_validation: [super::schema_validation::SchemaValidation; 2],
    pub tiering: TopicTiering,
    /// The phase of a topic that a link fills (`ottla.mirror`); `None` for other topics.
    pub mirror: Option<MirrorPhase>,
}

impl Default for TopicConfig {
    fn default() -> Self {
        TopicConfig {
            max_message_bytes: 1_048_588,
            max_decompressed_record_bytes: None,
            segment_bytes: 1 << 30,
            index_interval_bytes: 4096,
            segment_index_bytes: 10 * 1024 * 1024,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            timestamp_type: TimestampType::CreateTime,
            compression: None,
            gzip_level: None,
            zstd_level: 3,
            min_insync_replicas: 1,
            unclean_leader_election: false,
            throttled_leaders: ThrottledReplicas::None,
            throttled_followers: ThrottledReplicas::None,
            file_delete_delay: Duration::from_secs(60),
            deleted_topic_delay: Duration::from_millis(DAY_MS as u64),
            flush_messages: i64::MAX,
            flush_ms: i64::MAX,
            segment_ms: 7 * DAY_MS,
            segment_jitter_ms: 0,
            cleanup: CleanupPolicy::default(),
            compaction: CompactionSettings { min_lag_ms: 0, max_lag_ms: i64::MAX, delete_retention_ms: DAY_MS },
            min_dirty_ratio: 0.5,
            producer_id_expiration_ms: DAY_MS,
            retention_ms: 7 * DAY_MS,
            retention_bytes: -1,
            takes_dead_letters: false,
            is_being_restored: false,
            schema_validation: Default::default(),
            tiering: TopicTiering::default(),
            mirror: None,
        }
    }
}

impl TopicConfig {
    /// Returns the settings for tiered storage with the values that Kafka's special ones stand for. A limit that is
    /// still negative is no limit.
    pub fn effective_tiering(&self) -> TopicTiering {
        let (own, log) = (self.tiering, self.log_config());
        let or = |value, special, other| if value == special { other } else { value };
        let local_retention_ms = or(own.local_retention_ms, AS_RETENTION, log.retention_ms);
        let local_retention_bytes = or(own.local_retention_bytes, AS_RETENTION, log.retention_bytes);
        let copy_lag_ms = or(own.copy_lag_ms, -1, local_retention_ms);
        let copy_lag_bytes = or(own.copy_lag_bytes, -1, local_retention_bytes);
        TopicTiering { local_retention_ms, local_retention_bytes, copy_lag_ms, copy_lag_bytes, ..own }
    }

    /// Returns the compression and level with which the broker stores batches; `None` if they keep the producer's
    /// compression.
    pub fn encoding(&self) -> Option<CompressionSetting> {
        let compression = self.compression?;
        let level = match compression {
            Compression::Gzip => self.gzip_level,
            Compression::Zstd => Some(self.zstd_level),
            Compression::None | Compression::Snappy | Compression::Lz4 => None,
        };
        Some(CompressionSetting { compression, level })
    }

    /// Returns the part of the topic's settings that its logs need. Without the policy `delete`, the logs have no
    /// retention limits.
    pub fn log_config(&self) -> LogConfig {
        let limit = |limit| if self.cleanup.deletes { limit } else { -1 };
        LogConfig {
            segment_bytes: self.segment_bytes,
            index_interval_bytes: self.index_interval_bytes,
            segment_index_bytes: self.segment_index_bytes,
            segment_ms: self.roll_ms(),
            segment_jitter_ms: self.segment_jitter_ms,
            retention_ms: limit(self.retention_ms),
            retention_bytes: limit(self.retention_bytes),
            flush_messages: self.flush_messages,
            flush_ms: self.flush_ms,
            producer_id_expiration_ms: self.producer_id_expiration_ms,
            is_mirror: self.mirror == Some(MirrorPhase::Copying),
            is_tiered: self.tiering.is_enabled,
            is_compacted: self.cleanup.compacts,
        }
    }

    /// Returns the age of a segment, in milliseconds, at which the log begins a new one. The active segment is never
    /// compacted, so it must end in time for `max.compaction.lag.ms`.
    fn roll_ms(&self) -> i64 {
        if self.cleanup.compacts { self.segment_ms.min(self.compaction.max_lag_ms.max(1)) } else { self.segment_ms }
    }

    /// Returns a sentence for the operator on the failures that acknowledged records survive.
    pub fn durability(&self) -> String {
        match self.flush_messages {
            1 => "disk (group commit): acknowledged records survive a power cut".to_owned(),
            i64::MAX => "page cache (acknowledged records survive a crash of the process, not a power cut)".to_owned(),
            messages => format!("flush every {messages} messages"),
        }
    }
}

/// The policies in a topic's `cleanup.policy`, by which old records are removed. With neither policy, the log keeps
/// every record (KIP-1161).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CleanupPolicy {
    /// `true` with the policy `delete`: the log removes the oldest records by `retention.ms` and `retention.bytes`.
    pub deletes: bool,
    /// `true` with the policy `compact`: every record must have a key, and the log keeps only the last record of each
    /// key.
    pub compacts: bool,
}

impl Default for CleanupPolicy {
    fn default() -> Self {
        CleanupPolicy { deletes: true, compacts: false }
    }
}

impl CleanupPolicy {
    /// Parses a valid value of `cleanup.policy`, a list of policies that may be empty.
    pub(crate) fn of(policies: &str) -> CleanupPolicy {
        let has = |policy| policies.split(',').any(|entry| entry.trim() == policy);
        CleanupPolicy { deletes: has("delete"), compacts: has("compact") }
    }
}
