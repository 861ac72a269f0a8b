//! The rules for produced batches: the settings of a topic, the time, and what is known of the producer.

use std::ops::RangeInclusive;

use super::invalid_batch::InvalidBatch;
use crate::batch::header::Attributes;
use crate::codec::{Compression, CompressionSetting};
use crate::ids::Timestamp;

/// The rules that a produced batch must meet: the settings of its topic, and the time.
#[derive(Clone, Debug)]
pub struct ProduceRules {
    /// The largest size of a batch with its header, in bytes (`max.message.bytes`).
    pub max_message_bytes: u32,
    /// The largest size of a record in a compressed batch, in bytes without compression and without the record's length
    /// field (`max.decompressed.message.bytes`); `None` for no limit.
    pub max_decompressed_record_bytes: Option<u32>,
    /// The largest size of a segment, in bytes (`segment.bytes`). A batch must fit into one.
    pub max_segment_bytes: u32,
    /// The time at which the broker appends the batch.
    pub now: Timestamp,
    /// The largest age of a record's timestamp, in milliseconds (`message.timestamp.before.max.ms`, KIP-937).
    pub timestamp_before_max_ms: i64,
    /// The largest distance of a record's timestamp into the future, in milliseconds (`message.timestamp.after.max.ms`,
    /// KIP-937).
    pub timestamp_after_max_ms: i64,
    /// The clock that sets the topic's timestamps (`message.timestamp.type`).
    pub timestamp_type: TimestampType,
    /// The codec and level with which the topic's batches are stored (`compression.type`); `None` keeps the codec of
    /// the producer.
    pub encoding: Option<CompressionSetting>,
    /// Set if the topic is compacted. A record without a key is then rejected.
    pub keys_required: bool,
    /// Set for keys, and for values, if they must name a schema or be null (`confluent.*.schema.validation`).
    pub schema_ids_required: [bool; 2],
    /// Set if the producer is known to write correct headers. The largest timestamp of compressed records is then taken
    /// from `max_timestamp`, without decompressing them.
    pub headers_are_valid: bool,
}

/// The clock that sets the timestamps of a topic (KIP-32).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The clock of the producer: each record keeps the timestamp that it was sent with.
    #[default]
    CreateTime,
    /// The clock of the broker: each record gets the time of the append. The timestamps of the producer may then have
    /// any value, because nobody reads them.
    LogAppendTime,
}

impl ProduceRules {
    /// Returns rules that accept every well-formed batch, of any size and time, and change nothing in it.
    pub const fn lenient(now: Timestamp) -> ProduceRules {
        ProduceRules {
            max_message_bytes: u32::MAX,
            max_decompressed_record_bytes: None,
            max_segment_bytes: u32::MAX,
            now,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: i64::MAX,
            timestamp_type: TimestampType::CreateTime,
            encoding: None,
            keys_required: false,
            schema_ids_required: [false; 2],
            headers_are_valid: true,
        }
    }

    /// Returns whether a batch with codec `compression` must be compressed again with the topic's codec.
    pub fn recompresses(&self, compression: Compression) -> bool {
        self.encoding.is_some_and(|encoding| encoding.compression != compression)
    }

    pub(crate) fn requires_schema_ids(&self) -> bool {
        self.schema_ids_required != [false; 2]
    }

    pub(crate) fn allows(&self, timestamp: Timestamp) -> bool {
        timestamp == Timestamp::NONE || self.allowed().contains(&timestamp.0)
    }

    pub(crate) fn allowed(&self) -> RangeInclusive<i64> {
        if self.timestamp_type == TimestampType::LogAppendTime {
            return i64::MIN..=i64::MAX;
        }
        let now = self.now.0;
        now.saturating_sub(self.timestamp_before_max_ms)..=now.saturating_add(self.timestamp_after_max_ms)
    }

    /// Returns the attributes and the `max_timestamp` that a batch gets in the log. That is the time of the append if
    /// the topic uses it, otherwise `largest`, the largest timestamp of the records. The attributes state which of the
    /// two it is, whatever the producer sent.
    pub(crate) fn stored_fields(&self, attributes: Attributes, largest: Timestamp) -> (Attributes, Timestamp) {
        match self.timestamp_type {
            TimestampType::CreateTime => (attributes.without_log_append_time(), largest),
            TimestampType::LogAppendTime => (attributes.with_log_append_time(), self.now),
        }
    }

    pub(crate) fn check_fits_segment(&self, size: usize) -> Result<(), InvalidBatch> {
        let max = self.max_segment_bytes;
        if size > max as usize { Err(InvalidBatch::RecordListTooLarge { size, max }) } else { Ok(()) }
    }

    /// Checks the size of the record `index` of a compressed batch.
    pub(crate) fn check_decompressed_size(&self, index: i32, size: usize) -> Result<(), InvalidBatch> {
        match self.max_decompressed_record_bytes {
            Some(max) if size > max as usize => Err(InvalidBatch::RecordTooLarge { index, size, max }),
            _ => Ok(()),
        }
    }

    pub(crate) fn check_message_size(&self, size: usize) -> Result<(), InvalidBatch> {
        let max = self.max_message_bytes;
        if size > max as usize { Err(InvalidBatch::MessageTooLarge { size, max }) } else { Ok(()) }
    }
}
