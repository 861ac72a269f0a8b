//! Decoding of one partition of a ShareFetch response: whole batches, of which only some offsets are acquired.

use std::sync::Arc;

use record::{Offset, PartitionIndex, batches};

use super::held_records::AcknowledgedRange;
use super::record::Acknowledgement;
use crate::consumer::decode::{WantedOffsetRange, decode_batch};
use crate::{ConsumerRecord, Damage};

/// Neighbouring offsets that a fetch has acquired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AcquiredRange {
    pub(super) first: Offset,
    pub(super) last: Offset,
    pub(super) delivery_count: i16,
}

/// The offsets that one fetch has acquired in one partition. Each is either in `records` or in `without_records`.
#[derive(Debug, Default)]
pub(super) struct Acquired {
    pub(super) ranges: Vec<AcquiredRange>,
    /// The records in ascending order, each with its delivery count.
    pub(super) records: Vec<(ConsumerRecord, i16)>,
    /// The acknowledgements for offsets that the caller never sees.
    pub(super) without_records: Vec<AcknowledgedRange>,
    /// The first damaged batch, with its first offset.
    pub(super) damage: Option<(Offset, Damage)>,
}

/// Decodes the acquired records in `bytes`. Transaction markers and offsets that compaction has removed are gaps.
/// Offsets in batches that are damaged or cut off are released, because a gap would lose their records.
pub(super) fn decode_acquired(
    bytes: &[u8],
    ranges: impl Iterator<Item = AcquiredRange>,
    partition: (&Arc<str>, PartitionIndex),
) -> Acquired {
    let mut acquired = Acquired { ranges: ascending(ranges), ..Acquired::default() };
    let (Some(first), Some(last)) = (acquired.ranges.first(), acquired.ranges.last()) else { return acquired };
    let wanted = WantedOffsetRange {
        from: first.first,
        end: Some(last.last + 1),
        times: crate::TimeRange::default(),
        check_crc: true,
    };
    let (mut next, mut unread, mut scratch) = (wanted.from, bytes.len(), Vec::new());
    let mut decoded: Vec<ConsumerRecord> = Vec::new();
    for batch in batches(bytes) {
        let batch = match batch {
            Ok(batch) => batch,
            Err(error) => {
                acquired.damage.get_or_insert((next, error.into()));
                break;
            }
        };
        unread -= batch.bytes().len();
        let (base, end) = (batch.header().base_offset, batch.header().next_offset());
        if !acquired.overlaps(next, end) {
            continue;
        }
        if let Err(damage) = decode_batch(&batch, wanted, partition, &mut scratch, &mut decoded) {
            acquired.damage.get_or_insert((base, damage));
            acquired.skip(next, end, Some(Acknowledgement::Release));
            next = next.max(end);
        }
        for record in decoded.drain(..) {
            let Some(range) = acquired.range_of(record.offset).filter(|_| record.offset >= next) else { continue };
            acquired.skip(next, record.offset, None);
            next = record.offset + 1;
            acquired.records.push((record, range.delivery_count));
        }
        acquired.skip(next, end, None);
        next = next.max(end);
    }
    acquired.skip(next, Offset(i64::MAX), (unread > 0).then_some(Acknowledgement::Release));
    acquired
}

/// Sorts the ranges of a response, and removes overlaps and offsets that no log has.
fn ascending(ranges: impl Iterator<Item = AcquiredRange>) -> Vec<AcquiredRange> {
    let mut ranges: Vec<AcquiredRange> = ranges.filter(|range| range.last.0 < i64::MAX).collect();
    ranges.sort_by_key(|range| range.first);
    let mut next = Offset(0);
    ranges.retain_mut(|range| {
        range.first = range.first.max(next);
        let is_kept = range.first <= range.last;
        if is_kept {
            next = range.last + 1;
        }
        is_kept
    });
    ranges
}

impl Acquired {
    /// Returns the index of the first range that ends at `offset` or later.
    fn index_from(&self, offset: Offset) -> usize {
        self.ranges.partition_point(|range| range.last < offset)
    }

    fn range_of(&self, offset: Offset) -> Option<AcquiredRange> {
        self.ranges.get(self.index_from(offset)).filter(|range| range.first <= offset).copied()
    }

    /// Returns whether an offset in `from..end` is acquired.
    fn overlaps(&self, from: Offset, end: Offset) -> bool {
        from < end && self.ranges.get(self.index_from(from)).is_some_and(|range| range.first < end)
    }

    /// Acknowledges the acquired offsets in `from..end` with `kind`, in place of the caller.
    fn skip(&mut self, from: Offset, end: Offset, kind: Option<Acknowledgement>) {
        if from >= end {
            return;
        }
        for range in self.ranges[self.index_from(from)..].iter().take_while(|range| range.first < end) {
            let (first, last) = (range.first.max(from), range.last.min(Offset(end.0 - 1)));
            self.without_records.push(AcknowledgedRange { first, last, kind });
        }
    }
}

#[cfg(test)]
mod tests;
