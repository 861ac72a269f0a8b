//! Remembers that threads have waited for the disk of a log directory, so that event loops can keep away from it.
//!
//! Linux doesn't tell whether a buffered write will block. So each operation on a log is timed. One that reaches the
//! limit is a stall, even while it still runs, and the directory counts as slow for some seconds after it.
//!
//! All times are milliseconds of [`host::coarse_monotonic_ms`]. The atomics guard no other data, so they are relaxed.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The time for which a directory counts as slow after a stall. An overloaded disk stalls again before it is over.
const SLOW_MS: u64 = 5_000;

/// The time until which a directory counts as slow.
#[derive(Debug)]
pub(crate) struct StallDetector {
    /// The duration from which on an operation is a stall. With 0 the directory is always slow.
    limit_ms: u64,
    slow_until_ms: AtomicU64,
    /// The time at which the running operations were last looked at.
    checked_at_ms: AtomicU64,
}

impl StallDetector {
    pub(crate) fn new(limit_ms: u64) -> StallDetector {
        let slow_until_ms = AtomicU64::new(if limit_ms == 0 { u64::MAX } else { 0 });
        StallDetector { limit_ms, slow_until_ms, checked_at_ms: AtomicU64::new(0) }
    }

    /// Notes that an operation has taken `waited_ms` up to now.
    pub(crate) fn note(&self, waited_ms: u64, now_ms: u64) {
        if waited_ms >= self.limit_ms {
            self.slow_until_ms.fetch_max(now_ms + SLOW_MS, Relaxed);
        }
    }

    /// Returns whether an operation has stalled lately, or stalls now. `present_wait_ms` returns the longest running
    /// wait.
    pub(crate) fn is_slow(&self, now_ms: u64, present_wait_ms: impl FnOnce() -> u64) -> bool {
        // Once for each tick of the clock, because other cores begin and end their waits all the time.
        if self.checked_at_ms.load(Relaxed) != now_ms {
            self.note(present_wait_ms(), now_ms);
            self.checked_at_ms.store(now_ms, Relaxed);
        }
        now_ms < self.slow_until_ms.load(Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_slow_for_a_while_after_a_stall() {
        let stalls = StallDetector::new(20);
        stalls.note(19, 119);
        assert!(!stalls.is_slow(200, || 0));
        stalls.note(20, 220);
        assert_eq!([220, 219 + SLOW_MS, 220 + SLOW_MS].map(|now| stalls.is_slow(now, || 0)), [true, true, false]);
    }

    #[test]
    fn an_operation_counts_while_it_still_runs() {
        let stalls = StallDetector::new(20);
        assert_eq!([119, 120, 10 * SLOW_MS].map(|now| stalls.is_slow(now, || now - 100)), [false, true, true]);
    }

    #[test]
    fn a_limit_of_zero_means_always_slow() {
        assert!(StallDetector::new(0).is_slow(1, || 0));
    }
}
