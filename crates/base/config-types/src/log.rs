//! The topic settings that decide how a log stores, flushes, compacts and expires its records.

use record::{Offset, Timestamp};

/// The settings of one log. Each field is the Kafka topic setting of that name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `segment.bytes`: the largest size of a segment. A batch that would exceed it goes to a new segment.
    pub segment_bytes: u32,
    /// `index.interval.bytes`: the number of log bytes between two entries of a segment's indexes.
    pub index_interval_bytes: u32,
    /// `segment.index.bytes`: the largest size of an index in bytes. When one of a segment's indexes is full, the next
    /// batch begins a new segment.
    pub segment_index_bytes: u32,
    /// `segment.ms`, in milliseconds: a batch begins a new segment if its largest timestamp is more than this after
    /// that of the first batch in the present segment. If the first batch has no timestamp, the clock decides.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: each segment's `segment_ms` is shortened by a different amount below this, in milliseconds,
    /// so that not all logs begin a segment at once.
    pub segment_jitter_ms: i64,
    /// `retention.ms`: the age in milliseconds at which records expire (see [`crate::LogReader::retained_from`]). A
    /// negative value keeps them forever.
    pub retention_ms: i64,
    /// `retention.bytes`: the oldest segments expire as long as the others together have at least this many bytes. A
    /// negative value means no limit.
    pub retention_bytes: i64,
    /// `flush.messages`: fewer acknowledged messages than this may be in the page cache only. With 1, a message is
    /// acknowledged, and visible to consumers, only once it is on disk.
    pub flush_messages: i64,
    /// `flush.ms`: the longest time in milliseconds for which a message may be in the page cache only.
    pub flush_ms: i64,
    /// `producer.id.expiration.ms`: the state of a producer that appended nothing for this time, in milliseconds, is
    /// removed.
    pub producer_id_expiration_ms: i64,
    /// `true` while a link fills the log. It copies a missing end again, but can't continue behind a damaged one.
    pub is_mirror: bool,
    /// `true` if the log's segments go to tiered storage, so that its oldest file may lie in the middle of its records.
    pub is_tiered: bool,
    /// `true` if `cleanup.policy` has `compact`. Another program may then have left gaps between the segments.
    pub is_compacted: bool,
}

impl Default for LogConfig {
    /// Returns the default settings of Apache Kafka.
    fn default() -> LogConfig {
        LogConfig {
            segment_bytes: 1 << 30,
            index_interval_bytes: 4096,
            segment_index_bytes: 10 << 20,
            segment_ms: 7 * DAY_MS,
            segment_jitter_ms: 0,
            retention_ms: 7 * DAY_MS,
            retention_bytes: -1,
            flush_messages: i64::MAX,
            flush_ms: i64::MAX,
            producer_id_expiration_ms: DAY_MS,
            is_mirror: false,
            is_tiered: false,
            is_compacted: false,
        }
    }
}

impl LogConfig {
    /// Returns the offset that [`crate::LogReader::durable_end`] must reach before a batch that ends at `end` is
    /// acknowledged. Then fewer than `flush.messages` acknowledged messages are in the page cache only.
    pub fn durable_before_ack(&self, end: Offset) -> Offset {
        Offset(end.0.saturating_sub(self.flush_messages).saturating_add(1))
    }

    /// Returns the time before which records expire by `retention.ms`, or the earliest possible time if they never
    /// expire.
    pub fn expired_before(&self, now: Timestamp) -> Timestamp {
        if self.retention_ms < 0 { Timestamp(i64::MIN) } else { Timestamp(now.0.saturating_sub(self.retention_ms)) }
    }

    /// Returns whether neither `flush.messages` nor `flush.ms` is set, so that the kernel alone decides when
    /// acknowledged records reach the disk.
    pub fn leaves_syncs_to_kernel(&self) -> bool {
        self.flush_messages == i64::MAX && self.flush_ms == i64::MAX
    }

    /// Returns whether a segment is synced before the next one begins. That is so with `flush.messages` = 1:
    /// acknowledged records are on disk then, and no power failure may take records in front of them.
    pub fn syncs_before_roll(&self) -> bool {
        self.flush_messages == 1
    }
}

/// The settings of a topic that decide when its logs are compacted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionSettings {
    /// `min.compaction.lag.ms`: the time in milliseconds for which a record is not compacted.
    pub min_lag_ms: i64,
    /// `max.compaction.lag.ms`: the time in milliseconds after which a log is compacted, however little there is to do.
    pub max_lag_ms: i64,
    /// `delete.retention.ms`: the time in milliseconds for which tombstones stay, after a compaction has removed all
    /// earlier records of their keys.
    pub delete_retention_ms: i64,
}

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ack_waits_until_fewer_than_flush_messages_are_not_durable() {
        let waits_for = |flush_messages, end| {
            LogConfig { flush_messages, ..LogConfig::default() }.durable_before_ack(Offset(end)).0
        };
        assert_eq!(waits_for(1, 10), 10, "every message is on disk");
        assert_eq!(waits_for(3, 10), 8, "two need not be");
        assert!(waits_for(i64::MAX, 10) <= 0, "none needs to be");
        assert!(waits_for(i64::MAX, i64::MAX) <= 1);
    }
}
