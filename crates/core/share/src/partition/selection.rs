//! Chooses the records of one response among the available ones, by the limits of the fetch and by Kafka's rule that
//! isolates records which fail again and again.

use std::ops::Range;

use record::Offset;
use smallvec::SmallVec;

/// The limits that a fetch has for the records of one partition.
#[derive(Clone, Copy, Debug)]
pub struct AcquireLimits {
    /// The number of records after which no further batch is begun. It is at least 1.
    pub max_records: i64,
    /// The number of records after which the next batch begins another acquired range.
    pub batch_size: i64,
    /// `true` if `max_records` also applies within a batch: the acquire mode `record_limit` (KIP-1206).
    pub is_strict: bool,
}

/// Records that a member has acquired and that have the same delivery count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcquiredRange {
    /// The offsets of the records.
    pub offsets: Range<Offset>,
    /// The number of deliveries, with this one.
    pub delivery_count: i16,
}

/// The records that a member has acquired from one partition.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Acquired {
    /// The acquired offsets, ascending.
    pub ranges: SmallVec<AcquiredRange, 1>,
    /// The number of acquired offsets.
    pub count: i64,
    /// The indexes of the batches that the response must have.
    pub batches: Range<usize>,
}

pub(super) struct Selection {
    limits: AcquireLimits,
    delivery_count_limit: i16,
    /// The number of records that the response may have, once it has one that has failed often.
    narrowed_to: Option<i64>,
    pub chosen: Acquired,
}

impl Selection {
    pub fn new(limits: AcquireLimits, delivery_count_limit: i16) -> Selection {
        Selection { limits, delivery_count_limit, narrowed_to: None, chosen: Acquired::default() }
    }

    /// Returns whether the fetch takes no records of a further batch.
    pub fn is_full(&self) -> bool {
        self.chosen.count >= self.limits.max_records
    }

    /// Chooses as many as possible of the records at `offsets`, which lie in the batch with the index `batch`. They
    /// were delivered `delivery_count` times, at first among `first_delivery_len` records. Returns `false` if some are
    /// left, which ends the selection.
    pub fn offer(
        &mut self,
        batch: usize,
        offsets: Range<Offset>,
        delivery_count: i16,
        first_delivery_len: i64,
    ) -> bool {
        let strict_limit = if self.limits.is_strict { self.limits.max_records } else { i64::MAX };
        let room = self.records_max(delivery_count, first_delivery_len).min(strict_limit) - self.chosen.count;
        let len = room.min(offsets.end - offsets.start);
        if len > 0 {
            self.choose(batch, offsets.start..offsets.start + len, delivery_count.saturating_add(1));
        }
        len == offsets.end - offsets.start
    }

    /// Returns the number of records that a response may have if it has one with this history.
    ///
    /// One bad record often fails all that came with it. So from half the delivery limit on, records don't come with
    /// others that have failed less, and each delivery has half as many. The last delivery is of one record.
    fn records_max(&mut self, delivery_count: i16, first_delivery_len: i64) -> i64 {
        let limit = self.delivery_count_limit;
        let halvings = i32::from(delivery_count) - (i32::from(limit) + 1).max(4) / 2 + 1;
        let is_last = limit > 2 && delivery_count >= limit - 1;
        match self.narrowed_to {
            None if halvings <= 0 => i64::MAX,
            None if self.chosen.count > 0 => 0,
            None => *self.narrowed_to.insert(if is_last { 1 } else { (first_delivery_len >> halvings.min(63)).max(1) }),
            Some(_) if is_last || halvings <= 0 => 0,
            Some(narrowed_to) => narrowed_to,
        }
    }

    fn choose(&mut self, batch: usize, offsets: Range<Offset>, delivery_count: i16) {
        let Acquired { ranges, count, batches } = &mut self.chosen;
        let may_split = !self.limits.is_strict && !batches.contains(&batch);
        *batches = if ranges.is_empty() { batch } else { batches.start }..batch + 1;
        *count += offsets.end - offsets.start;
        match ranges.last_mut() {
            Some(last)
                if (last.offsets.end, last.delivery_count) == (offsets.start, delivery_count)
                    && !(may_split && last.offsets.end - last.offsets.start >= self.limits.batch_size) =>
            {
                last.offsets.end = offsets.end;
            }
            _ => ranges.push(AcquiredRange { offsets, delivery_count }),
        }
    }
}
