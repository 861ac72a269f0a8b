//! The last large writes to a file, whose bytes are taken to be in the page cache for a moment (ADR 23).
//!
//! The kernel evicts a page only after it has written the page to the disk and evicted older ones. So the fetches that
//! an append wakes need not ask whether its bytes are cached, and no disk can have damaged them.

use std::sync::atomic::{AtomicU64, Ordering};

/// The longest time for which a write is fresh, in milliseconds. Half of it covers a round of replication.
const FRESH_MS: u64 = 20;

/// The position from which on the bytes of a file were just written, and the time at which they cease to be fresh.
#[derive(Debug, Default)]
pub(crate) struct FreshWrite {
    position: AtomicU64,
    /// The time of [`crate::coarse_monotonic_ms`] from which on the write is not fresh; 0 before the first write.
    until_ms: AtomicU64,
}

impl FreshWrite {
    /// Notes a write at `position` that began at `now_ms`. Calls must not overlap.
    pub(crate) fn note(&self, position: u64, now_ms: u64) {
        // A follower needs all writes of a round, so a write that was just noted stands for the next ones, too.
        if self.covers(position, now_ms + FRESH_MS / 2) {
            return;
        }
        self.position.store(position, Ordering::Relaxed);
        // Stored last, so that no reader takes an older position for fresh.
        self.until_ms.store(now_ms + FRESH_MS, Ordering::Release);
    }

    /// Returns whether all bytes of the file from `position` on are fresh at `now_ms`.
    pub(crate) fn covers(&self, position: u64, now_ms: u64) -> bool {
        now_ms < self.until_ms.load(Ordering::Acquire) && position >= self.position.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_writes_are_fresh_and_only_for_a_moment() {
        let fresh = FreshWrite::default();
        assert!(!fresh.covers(0, 0));
        fresh.note(0, 100 - FRESH_MS / 2);
        fresh.note(5_000, 100);
        fresh.note(6_000, 99 + FRESH_MS / 2);
        assert_eq!([0, 4_999, 5_000, 6_000].map(|position| fresh.covers(position, 100)), [false, false, true, true]);
        assert_eq!([99 + FRESH_MS, 100 + FRESH_MS].map(|now| fresh.covers(5_000, now)), [true, false]);
    }
}
