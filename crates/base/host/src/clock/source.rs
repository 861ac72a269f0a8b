//! The sources of the time: the system, or a simulation.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

/// The source from which a clock reads the time.
#[derive(Clone, Debug)]
pub(super) enum TimeSource {
    Real { start: Instant },
    Sim(SimClock),
}

impl TimeSource {
    #[expect(clippy::disallowed_methods, reason = "only this module reads the clock")]
    pub(super) fn real() -> TimeSource {
        TimeSource::Real { start: Instant::now() }
    }

    pub(super) fn wall_ms(&self) -> i64 {
        match self {
            TimeSource::Real { .. } => wall_ms(),
            TimeSource::Sim(clock) => clock.0.wall_ms.load(Relaxed),
        }
    }

    pub(super) fn monotonic(&self) -> Duration {
        match self {
            TimeSource::Real { start } => start.elapsed(),
            TimeSource::Sim(clock) => clock.monotonic(),
        }
    }

    /// Returns the milliseconds since the machine started. Unlike the monotonic time they include a suspension.
    pub(super) fn since_boot_ms(&self) -> i64 {
        match self {
            TimeSource::Real { .. } => kernel_ms(libc::CLOCK_BOOTTIME).cast_signed(),
            TimeSource::Sim(clock) => (clock.0.monotonic_ns.load(Relaxed) / NS_PER_MS).cast_signed(),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "only this module reads the clock")]
fn wall_ms() -> i64 {
    let ms = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    match SystemTime::now().duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => ms(since),
        Err(before) => -ms(before.duration()),
    }
}

/// Returns the milliseconds since the machine started, as of the kernel's latest tick, which is up to 10 ms old. Costs
/// a few nanoseconds, so it can time each append. No simulation moves it: it measures how long threads really wait.
#[inline]
pub fn coarse_monotonic_ms() -> u64 {
    kernel_ms(libc::CLOCK_MONOTONIC_COARSE)
}

#[inline]
#[allow(unsafe_code)]
fn kernel_ms(clock: libc::clockid_t) -> u64 {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // Not by rustix, whose own search for the kernel's vDSO crashes under valgrind.
    // SAFETY: the pointer is to a live `timespec`. The call can't fail, because every Linux has both clocks.
    unsafe { libc::clock_gettime(clock, &raw mut now) };
    now.tv_sec as u64 * 1000 + now.tv_nsec as u64 / NS_PER_MS
}

/// A clock that stands still until a simulation moves it. Clones move the same clock.
#[derive(Clone, Debug)]
pub struct SimClock(Arc<SimTime>);

#[derive(Debug)]
struct SimTime {
    wall_ms: AtomicI64,
    monotonic_ns: AtomicU64,
    /// The tasks that wait for a monotonic time.
    sleepers: Mutex<BTreeMap<Duration, Vec<Waker>>>,
}

impl SimClock {
    /// Returns a simulated clock that stands at `wall_ms`, in milliseconds since the Unix epoch.
    pub fn at(wall_ms: i64) -> SimClock {
        SimClock(Arc::new(SimTime {
            wall_ms: AtomicI64::new(wall_ms),
            monotonic_ns: AtomicU64::new(0),
            sleepers: Mutex::default(),
        }))
    }

    /// Returns the time by which the clock has been moved forward.
    pub fn monotonic(&self) -> Duration {
        Duration::from_nanos(self.0.monotonic_ns.load(Relaxed))
    }

    /// Moves the clock forward by `by`, and wakes the tasks that are due. The wall clock moves in whole milliseconds.
    pub fn advance(&self, by: Duration) {
        let by_ns = u64::try_from(by.as_nanos()).expect("simulations end within 584 years");
        let before_ns = self.0.monotonic_ns.fetch_add(by_ns, Relaxed);
        // Computed from the totals, so that steps below a millisecond add up.
        let passed_ms = (before_ns + by_ns) / NS_PER_MS - before_ns / NS_PER_MS;
        self.0.wall_ms.fetch_add(passed_ms.cast_signed(), Relaxed);
        let (mut sleepers, now) = (self.0.sleepers.lock(), self.monotonic());
        while let Some(due) = sleepers.first_entry().filter(|first| *first.key() <= now) {
            due.remove().into_iter().for_each(Waker::wake);
        }
    }

    /// Returns whether the monotonic time has reached `due`. If not, the task of `cx` is woken when it does.
    pub fn poll_until(&self, due: Duration, cx: &Context<'_>) -> Poll<()> {
        if self.monotonic() >= due {
            return Poll::Ready(());
        }
        self.0.sleepers.lock().entry(due).or_default().push(cx.waker().clone());
        Poll::Pending
    }

    /// Sets the wall clock to `wall_ms`, in milliseconds since the Unix epoch, as an administrator or NTP does. The
    /// monotonic time stays.
    pub fn set_wall_ms(&self, wall_ms: i64) {
        self.0.wall_ms.store(wall_ms, Relaxed);
    }
}

const NS_PER_MS: u64 = 1_000_000;
