//! [`Pace`]: the sizes of a link's fetches, and the pauses that keep its rate limit.

use std::cell::Cell;
use std::time::Duration;

use tokio::time::Instant;

/// The size of a stream's first fetch in bytes.
pub const FIRST_FETCH_BYTES: usize = 256 << 10;
const FETCH_BYTES_MIN: usize = 16 << 10;
const FETCH_BYTES_MAX: usize = 16 << 20;
/// The memory for the responses of all streams of a link, in bytes.
const BUDGET_BYTES: usize = 128 << 20;
/// The time for which a fetch may take. Full fetches grow by the factor by which they were faster.
const FETCH_TIME: Duration = Duration::from_secs(2);
/// The largest such factor, because a line may let a short burst pass at more than its rate.
const GROWTH_MAX: f64 = 8.0;
/// The size that a consumer with default settings requests for a partition, in bytes.
const CONSUMER_BYTES: usize = 1 << 20;

/// The largest size that one partition requests. Kafka gives up a read from its tiered storage after half a second,
/// and then responds without records. So the size falls when records are withheld, and rises slowly when they come.
#[derive(Clone, Copy)]
pub struct PartitionPace(usize);

impl PartitionPace {
    pub const UNLIMITED: PartitionPace = PartitionPace(FETCH_BYTES_MAX);

    /// Returns the size for the partition in a fetch of `allowed` bytes.
    pub fn limit(self, allowed: usize) -> usize {
        self.0.min(allowed)
    }

    /// Returns the pace after a fetch of `allowed` bytes that had room for the partition's records, and lacked them.
    pub fn after_withholding(self, allowed: usize) -> PartitionPace {
        PartitionPace((self.limit(allowed) / 4).max(CONSUMER_BYTES))
    }

    /// Returns the pace after a response with records of the partition.
    pub fn after_records(self) -> PartitionPace {
        PartitionPace((self.0 + self.0 / 8).min(FETCH_BYTES_MAX))
    }
}

/// The limits that all streams of a link on one broker share.
pub struct Pace {
    /// The bytes per second; `None` for no limit.
    rate: Option<usize>,
    /// The time by which the rate allows all bytes so far.
    paid_at: Cell<Instant>,
    bytes_max: Cell<usize>,
}

impl Pace {
    /// Returns the pace for `rate` bytes per second; 0 is no limit.
    pub fn new(rate: i64) -> Pace {
        let rate = usize::try_from(rate).ok().filter(|rate| *rate > 0);
        Pace { rate, paid_at: Cell::new(Instant::now()), bytes_max: Cell::new(FIRST_FETCH_BYTES) }
    }

    /// Divides the memory, and the bytes of half a second, among `streams`.
    pub fn share_among(&self, streams: usize) {
        let total = host::memory_budget(BUDGET_BYTES).min(self.rate.map_or(usize::MAX, |rate| rate / 2));
        self.bytes_max.set((total / streams.max(1)).clamp(1, FETCH_BYTES_MAX));
    }

    /// Returns the time until the rate allows a fetch.
    pub fn pause(&self) -> Duration {
        self.paid_at.get().saturating_duration_since(Instant::now())
    }

    /// Returns the size of a fetch in bytes, at most `wanted`.
    pub fn limit(&self, wanted: usize) -> usize {
        wanted.min(self.bytes_max.get())
    }

    /// Counts the `bytes` of a fetch that was `sent` with the limit `allowed`. Returns the size for the next one.
    pub fn count(&self, bytes: usize, allowed: usize, sent: Instant) -> usize {
        if let Some(rate) = self.rate {
            self.paid_at.set(self.paid_at.get().max(sent) + Duration::from_secs_f64(bytes as f64 / rate as f64));
        }
        match sent.elapsed() {
            time if time > FETCH_TIME => (allowed / 2).max(FETCH_BYTES_MIN),
            time if bytes >= allowed / 2 => allowed * FETCH_TIME.div_duration_f64(time).min(GROWTH_MAX) as usize,
            _ => allowed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_that_withholds_large_reads_fills_most_fetches() {
        for readable in [CONSUMER_BYTES, 3 << 20, 11 << 20] {
            let (mut pace, mut filled) = (PartitionPace::UNLIMITED, 0);
            for _ in 0..100 {
                let is_filled = pace.limit(FETCH_BYTES_MAX) <= readable;
                pace = if is_filled { pace.after_records() } else { pace.after_withholding(FETCH_BYTES_MAX) };
                filled += usize::from(is_filled);
            }
            assert!(filled >= if readable == CONSUMER_BYTES { 45 } else { 85 }, "{filled} for {readable}");
        }
    }
}
