//! Decides when a segment is full: by its size, its age, its indexes, or the range of its offsets.
//!
//! The age is Kafka's (`LogSegment.shouldRoll`): the difference between the largest timestamp of the new batch and that
//! of the segment's first batch. The clock counts only if the first batch has no timestamp. So old records that are
//! copied to a new topic get segments of `segment.ms` each, and an idle log keeps its segment. Batches that one append
//! brings to an empty segment are not compared with each other.

use std::path::Path;

use config_types::log::LogConfig;
use record::{BatchHeader, Offset, Timestamp};

use super::Segment;
use super::unwritten_entries::UnwrittenIndexEntries;

/// The times from which the age of a segment is measured.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SegmentStartTime {
    /// The largest timestamp in the segment's first batch, from which the age of the segment counts; `None` if that
    /// batch has no timestamp or is not written yet.
    pub(crate) first_timestamp: Option<Timestamp>,
    /// The time of the first append to the segment since it was opened. The age of the segment counts from there if the
    /// first batch has no timestamp.
    pub(crate) first_append: Option<Timestamp>,
}

impl SegmentStartTime {
    /// Returns the age of the segment in milliseconds when a batch with the largest timestamp `batch` is appended at
    /// the time `now`. The age is negative if the batch is older than the segment.
    fn age_ms(self, batch: Timestamp, now: Timestamp) -> i64 {
        match self {
            SegmentStartTime { first_timestamp: Some(first), .. } => batch.0.saturating_sub(first.0),
            SegmentStartTime { first_append: Some(first), .. } => now.0.saturating_sub(first.0),
            SegmentStartTime { .. } => 0,
        }
    }

    /// Returns whether the segment's first batch is older than `age_ms` at the time `now`.
    pub(crate) fn is_older_than(self, age_ms: i64, now: Timestamp) -> bool {
        self.age_ms(now, now) > age_ms
    }

    /// Returns whether the segment is older than `segment.ms`, shortened by the jitter that follows from `seed`. If so,
    /// the batch goes to a new segment.
    pub(crate) fn is_past_segment_ms(self, config: &LogConfig, seed: u64, batch: Timestamp, now: Timestamp) -> bool {
        self.age_ms(batch, now) > config.segment_ms.saturating_sub(jitter_ms(config, seed))
    }
}

/// Returns whether a batch at `base_offset` doesn't fit into `segment`, by its size, its indexes or its range of
/// offsets. The segment is not empty, and `used` bytes of it are written or assigned.
pub(super) fn is_full(
    segment: &Segment,
    unwritten: &UnwrittenIndexEntries,
    used: u64,
    header: &BatchHeader,
    base_offset: Offset,
    config: &LogConfig,
) -> bool {
    let last_offset = base_offset + i64::from(header.last_offset_delta);
    let offset_entries_max = config.segment_index_bytes / OFFSET_ENTRY_BYTES;
    // Sealing the segment writes one more entry.
    let time_entries_max = (config.segment_index_bytes / TIME_ENTRY_BYTES).saturating_sub(1);
    used + header.total_len() as u64 > u64::from(config.segment_bytes)
        || last_offset >= segment.offset_limit()
        || segment.offset_index.count() + unwritten.offsets.len() as u32 >= offset_entries_max
        || segment.time_index.count() + unwritten.times.len() as u32 >= time_entries_max
}

const OFFSET_ENTRY_BYTES: u32 = 8;
const TIME_ENTRY_BYTES: u32 = 12;

/// Returns the milliseconds by which `segment.ms` is shortened: less than `segment.jitter.ms` and less than
/// `segment.ms`, different for each segment of each log, and always the same for one segment.
fn jitter_ms(config: &LogConfig, seed: u64) -> i64 {
    let bound = config.segment_jitter_ms.min(config.segment_ms);
    match u64::try_from(bound) {
        Ok(bound @ 1..) => (seed % bound) as i64,
        _ => 0,
    }
}

/// Returns a pseudo-random number that depends on the name of the log (FNV-1a) and the segment's base offset
/// (splitmix64).
pub(crate) fn seed(log: &Path, base_offset: Offset) -> u64 {
    let name = log.file_name().unwrap_or_default().as_encoded_bytes();
    let hash = name
        .iter()
        .fold(0xCBF2_9CE4_8422_2325, |hash: u64, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01B3));
    let mixed = (hash ^ base_offset.0 as u64).wrapping_add(0x9E37_79B9_7F4A_7C15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests;
