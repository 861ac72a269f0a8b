//! A clock that shows the time of the system, or one that a simulation sets.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime};

/// The clock of the system or of a simulation. Clones read the same clock.
#[derive(Clone, Debug)]
pub struct Clock(ClockBackend);

#[derive(Clone, Debug)]
enum ClockBackend {
    Real { start: Instant },
    Sim(SimClock),
}

impl Clock {
    /// Returns the clock of the system.
    #[expect(clippy::disallowed_methods, reason = "only this module reads the clock")]
    pub fn real() -> Clock {
        Clock(ClockBackend::Real { start: Instant::now() })
    }

    /// Returns a clock that shows the time of `clock`, which a simulation moves.
    pub fn sim(clock: SimClock) -> Clock {
        Clock(ClockBackend::Sim(clock))
    }

    /// Returns the wall-clock time in milliseconds since the Unix epoch. It may jump in both directions.
    pub fn now_ms(&self) -> i64 {
        match &self.0 {
            ClockBackend::Real { .. } => wall_ms(),
            ClockBackend::Sim(clock) => clock.0.wall_ms.load(Relaxed),
        }
    }

    /// Returns the time since an arbitrary start, to measure durations. It never goes back.
    pub fn monotonic(&self) -> Duration {
        match &self.0 {
            ClockBackend::Real { start } => start.elapsed(),
            ClockBackend::Sim(clock) => Duration::from_nanos(clock.0.monotonic_ns.load(Relaxed)),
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
#[allow(unsafe_code)]
pub fn coarse_monotonic_ms() -> u64 {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // Not by rustix, whose own search for the kernel's vDSO crashes under valgrind.
    // SAFETY: the pointer is to a live `timespec`. The call can't fail, because every Linux has this clock.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_COARSE, &raw mut now) };
    now.tv_sec as u64 * 1000 + now.tv_nsec as u64 / NS_PER_MS
}

/// A clock that stands still until a simulation moves it. Clones move the same clock.
#[derive(Clone, Debug)]
pub struct SimClock(Arc<SimTime>);

#[derive(Debug)]
struct SimTime {
    wall_ms: AtomicI64,
    monotonic_ns: AtomicU64,
}

impl SimClock {
    /// Returns a simulated clock that stands at `wall_ms`, in milliseconds since the Unix epoch.
    pub fn at(wall_ms: i64) -> SimClock {
        SimClock(Arc::new(SimTime { wall_ms: AtomicI64::new(wall_ms), monotonic_ns: AtomicU64::new(0) }))
    }

    /// Moves the clock forward by `by`. The wall clock moves in whole milliseconds.
    pub fn advance(&self, by: Duration) {
        let by_ns = u64::try_from(by.as_nanos()).expect("simulations end within 584 years");
        let before_ns = self.0.monotonic_ns.fetch_add(by_ns, Relaxed);
        // Computed from the totals, so that steps below a millisecond add up.
        let passed_ms = (before_ns + by_ns) / NS_PER_MS - before_ns / NS_PER_MS;
        self.0.wall_ms.fetch_add(passed_ms.cast_signed(), Relaxed);
    }

    /// Sets the wall clock to `wall_ms`, in milliseconds since the Unix epoch, as an administrator or NTP does. The
    /// monotonic time stays.
    pub fn set_wall_ms(&self, wall_ms: i64) {
        self.0.wall_ms.store(wall_ms, Relaxed);
    }
}

const NS_PER_MS: u64 = 1_000_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn simulated_time_moves_only_when_it_is_advanced() {
        let time = SimClock::at(1_000);
        let clock = Clock::sim(time.clone());
        time.advance(Duration::from_micros(600));
        assert_eq!((clock.now_ms(), clock.monotonic()), (1_000, Duration::from_micros(600)));
        time.advance(Duration::from_micros(600));
        assert_eq!((clock.now_ms(), clock.monotonic()), (1_001, Duration::from_micros(1_200)));
        time.set_wall_ms(-5);
        assert_eq!((clock.now_ms(), clock.monotonic()), (-5, Duration::from_micros(1_200)));
    }

    #[test]
    fn the_monotonic_time_never_goes_back() {
        let clock = Clock::real();
        let earlier = clock.monotonic();
        assert!(clock.now_ms() > 1_750_000_000_000);
        assert!(clock.monotonic() >= earlier);
    }
}
