//! Decides which records `retention.ms` and `retention.bytes` remove.
//!
//! `retention.ms` removes a record as soon as one of these is true, but never before the records in front of it:
//!
//! - Its timestamp and the time at which it was written are both older than `retention.ms`.
//! - Apache Kafka would delete its whole segment, because the largest timestamp there is older than `retention.ms`.
//!
//! So old records that are copied into a new topic stay as long as in Apache Kafka. And a record that is old in both
//! senses doesn't stay longer because its segment has younger ones. A record without a timestamp is as old as the time
//! at which it was written, and a segment without any timestamp as old as its file.

pub(crate) mod append_times;

use std::ops::Range;
use std::sync::Arc;

use record::{BatchHeader, Offset, Timestamp};

use crate::segment::Segment;

/// The limits that decide which records are old enough to expire by `retention.ms`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RetentionCutoff {
    /// The present time less `retention.ms`. Older records may expire.
    pub(crate) time: Timestamp,
    /// The offset below which all records are known to have been written before `time`, whatever their timestamps are.
    pub(crate) written_before: Offset,
}

/// The end offset and the age of a segment, which decide whether it expires by `retention.ms`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentAge {
    /// The offset after the segment's last record.
    pub(crate) end: Offset,
    /// The largest timestamp of the segment. If it has none, the time of the last write to its file, or `None` if that
    /// is unknown, too.
    pub(crate) youngest: Option<Timestamp>,
}

impl RetentionCutoff {
    /// Returns the offset below which whole segments expire: the oldest ones up to the first that Apache Kafka would
    /// keep (`UnifiedLog.deleteRetentionMsBreachedSegments`). Segments that reach beyond `log.end` stay.
    pub(crate) fn whole_segments<E>(
        self,
        log: &Range<Offset>,
        segments: impl IntoIterator<Item = Result<SegmentAge, E>>,
    ) -> Result<Offset, E> {
        let mut start = log.start;
        for segment in segments {
            let SegmentAge { end, youngest } = segment?;
            // Only the start of a log expires, so the first segment that stays keeps all later ones.
            if end > log.end || youngest.is_none_or(|youngest| youngest >= self.time) {
                break;
            }
            start = start.max(end);
        }
        Ok(start)
    }

    /// Returns whether only the timestamps of the batch's records decide if they expire: the records are known to have
    /// been written more than `retention.ms` ago, or their timestamps are the times of the append.
    pub(crate) fn is_written_before(self, batch: &BatchHeader) -> bool {
        // With `LogAppendTime` the timestamp is the time at which the record was written.
        batch.last_offset() < self.written_before || batch.attributes.is_log_append_time()
    }
}

/// Returns the log start offset that `retention.bytes` asks for. As in Kafka, the oldest segments expire as long as the
/// others together have at least that many bytes. Segments that reach beyond `upper` stay. A negative value means no
/// limit.
pub(crate) fn by_size(
    segments: &[Arc<Segment>],
    bytes: impl Fn(&Segment) -> u32,
    retention_bytes: i64,
    upper: Offset,
    end: Offset,
) -> Offset {
    let sizes = || segments.iter().map(|segment| u64::from(bytes(segment)));
    let Ok(retained) = u64::try_from(retention_bytes) else { return segments[0].base_offset };
    let mut surplus = sizes().sum::<u64>().saturating_sub(retained);
    let mut start = segments[0].base_offset;
    let ends = segments[1..].iter().map(|next| next.base_offset).chain([end]);
    for (size, end) in sizes().zip(ends) {
        // As in Kafka, a segment goes only if the rest is still at least `retention.bytes`.
        if surplus == 0 || size > surplus || end > upper {
            break;
        }
        surplus -= size;
        start = end;
    }
    start
}

/// Lowers the new log `start` so that missing batches expire only with a later record. Their age is unknown, and other
/// replicas would delete them too.
pub(crate) fn before_missing(segments: &[Arc<Segment>], start: Offset) -> Offset {
    let below = &segments[..segments.partition_point(|segment| segment.base_offset < start)];
    below.iter().rev().take_while(|segment| segment.lacks_batches()).last().map_or(start, |first| first.base_offset)
}
