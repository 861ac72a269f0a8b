//! Tracks the calls that wait for one disk, so that a thread without files can tell whether it stalls (ADR 36).
//!
//! A call is overdue after a grace period, because a sync takes seconds on a disk that is only busy. That period is
//! short on a thread for which clients wait.
//!
//! All times are milliseconds of [`coarse_monotonic_ms`]. The atomics guard no other data, so they are relaxed.

use std::cell::Cell;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use crate::clock::coarse_monotonic_ms;

/// The grace period of a call for which no client waits.
const BACKGROUND_GRACE_MS: u64 = 10_000;
/// The grace period of a call within [`with_clients_waiting`].
const AWAITED_GRACE_MS: u64 = 500;
/// The number of waits that are tracked at a time. A disk that holds so many threads is noticed without the others.
const SLOTS: usize = 64;
/// The value of a slot without a wait.
const FREE: u64 = u64::MAX;

/// The number of threads that have begun a wait so far.
static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// The slot that this thread tries first, so that threads rarely write to the same cache line. Its next one is for
    /// a call within a wait.
    static FIRST_SLOT: usize = 2 * THREADS.fetch_add(1, Relaxed) % SLOTS;
    static GRACE_MS: Cell<u64> = const { Cell::new(BACKGROUND_GRACE_MS) };
}

/// Runs `work`, for whose end clients wait. Its calls count for [`crate::Disk::present_wait`] after half a second,
/// instead of ten.
pub fn with_clients_waiting<T>(work: impl FnOnce() -> T) -> T {
    let outer = GRACE_MS.replace(AWAITED_GRACE_MS);
    let result = work();
    GRACE_MS.set(outer);
    result
}

/// The running waits for one disk.
#[derive(Debug)]
pub(crate) struct DiskWaits([Slot; SLOTS]);

/// The time from which a running wait is overdue, or [`FREE`], in a cache line of its own.
#[derive(Debug)]
#[repr(align(64))]
struct Slot(AtomicU64);

/// A wait that has begun. Dropping it frees its slot, also after a panic.
pub(crate) struct RunningWait<'w>(Option<&'w Slot>);

impl DiskWaits {
    pub(crate) fn new() -> DiskWaits {
        DiskWaits(std::array::from_fn(|_| Slot(AtomicU64::new(FREE))))
    }

    /// Begins the wait for one call, with the grace period of this thread.
    pub(crate) fn begin_call(&self) -> RunningWait<'_> {
        self.begin(coarse_monotonic_ms() + GRACE_MS.get())
    }

    /// Begins a wait that is overdue from `due_ms` on.
    pub(crate) fn begin(&self, due_ms: u64) -> RunningWait<'_> {
        let first = FIRST_SLOT.with(|first| *first);
        let mut slots = (0..SLOTS).map(|step| &self.0[(first + step) % SLOTS]);
        RunningWait(slots.find(|slot| slot.0.compare_exchange(FREE, due_ms, Relaxed, Relaxed).is_ok()))
    }

    /// Returns the longest time by which a running wait is overdue.
    pub(crate) fn overdue_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.0.iter().map(|slot| slot.0.load(Relaxed)).fold(FREE, u64::min))
    }
}

impl Drop for RunningWait<'_> {
    fn drop(&mut self) {
        if let Some(slot) = self.0 {
            slot.0.store(FREE, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_that_hangs_is_noticed_beside_quick_ones() {
        let waits = DiskWaits::new();
        let hanging = waits.begin(100);
        (0..2 * SLOTS).for_each(|_| drop(waits.begin(110)));
        assert_eq!([90, 100, 5_100].map(|now_ms| waits.overdue_ms(now_ms)), [0, 0, 5_000]);
        drop(hanging);
        assert_eq!(waits.overdue_ms(5_100), 0);
    }

    #[test]
    fn a_call_counts_earlier_if_clients_wait_for_it() {
        let (waits, before_ms) = (DiskWaits::new(), coarse_monotonic_ms());
        let _in_background = waits.begin_call();
        assert_eq!(waits.overdue_ms(before_ms + BACKGROUND_GRACE_MS), 0);
        let _awaited = with_clients_waiting(|| waits.begin_call());
        assert!(waits.overdue_ms(coarse_monotonic_ms() + AWAITED_GRACE_MS + 1) > 0);
    }
}
