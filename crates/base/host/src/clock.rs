//! A clock that shows the time of the system or of a simulation, and keeps a wrong wall clock from deleting data.
//!
//! Whatever expires by its age asks [`Clock::expiry_ms`] for the time, and the age begins at [`Clock::stamp_ms`]. So a
//! clock in doubt makes data stay longer, never shorter. Sessions and time-outs use the monotonic time, and continue.

mod source;
mod trust;

use std::mem::discriminant;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;

use crate::os_filesystem::boot_id;
use source::TimeSource;
pub use source::{SimClock, coarse_monotonic_ms};
pub use trust::{ClockDoubt, ClockNote, ClusterTime};
use trust::{ClockTrust, Reading};

/// The clock of the system or of a simulation. Clones read the same clock.
#[derive(Clone, Debug)]
pub struct Clock {
    source: TimeSource,
    check: Option<Arc<ClockCheck>>,
}

/// The state of the checks, which all clones of a checked clock share.
#[derive(Debug)]
struct ClockCheck {
    /// The knowledge about the clock, with the doubt at the latest reading.
    state: Mutex<(ClockTrust, Option<ClockDoubt>)>,
    /// `true` if the latest reading was behind, so that a time stamp needs the lock.
    is_behind: AtomicBool,
}

impl Clock {
    /// Returns the clock of the system.
    pub fn real() -> Clock {
        Clock { source: TimeSource::real(), check: None }
    }

    /// Returns a clock that shows the time of `clock`, which a simulation moves.
    pub fn sim(clock: SimClock) -> Clock {
        Clock { source: TimeSource::Sim(clock), check: None }
    }

    /// Returns the simulated clock whose time this one shows; `None` for the clock of the system.
    #[inline]
    pub fn simulated(&self) -> Option<&SimClock> {
        if let TimeSource::Sim(clock) = &self.source { Some(clock) } else { None }
    }

    /// Returns the wall-clock time in milliseconds since the Unix epoch. It may jump in both directions.
    pub fn now_ms(&self) -> i64 {
        self.source.wall_ms()
    }

    /// Returns the time since an arbitrary start, to measure durations. It never goes back.
    pub fn monotonic(&self) -> Duration {
        self.source.monotonic()
    }

    /// Returns this clock with checks of its wall-clock time. Nothing expires by it before [`Clock::compare`]. A clock
    /// without checks is always trusted.
    #[must_use]
    pub fn checked(self) -> Clock {
        let state = Mutex::new((ClockTrust::new(self.reading()), Some(ClockDoubt::Unconfirmed)));
        Clock { check: Some(Arc::new(ClockCheck { state, is_behind: AtomicBool::new(false) })), ..self }
    }

    /// Returns the reason why nothing may expire by the wall clock; `None` if it is trusted.
    pub fn doubt(&self) -> Option<ClockDoubt> {
        self.evaluate(|_, _| ())?.1
    }

    /// Returns the wall-clock time in milliseconds since the Unix epoch; `None` while the clock is in doubt.
    pub fn trusted_ms(&self) -> Option<i64> {
        match self.evaluate(|_, now| now.wall) {
            Some((wall, doubt)) => doubt.is_none().then_some(wall),
            None => Some(self.now_ms()),
        }
    }

    /// Returns the time by which data expires: [`Clock::trusted_ms`], or the earliest possible time while the clock is
    /// in doubt.
    pub fn expiry_ms(&self) -> i64 {
        self.trusted_ms().unwrap_or(i64::MIN)
    }

    /// Returns the time stamp for new data: [`Clock::now_ms`], or the latest time that may be right if the clock is
    /// behind. With an earlier stamp the data would expire too soon. Takes a lock only while the clock is behind.
    #[inline]
    pub fn stamp_ms(&self) -> i64 {
        let is_behind = self.check.as_ref().is_some_and(|check| check.is_behind.load(Relaxed));
        let latest = is_behind.then(|| self.evaluate(|trust, now| trust.latest_ms(now))).flatten();
        latest.map_or_else(|| self.now_ms(), |(latest, _)| latest)
    }

    /// Returns the time that this node reports to others: that of the wall clock without a jump that is in doubt.
    pub fn accepted_ms(&self) -> i64 {
        self.evaluate(|trust, now| trust.accepted(now).wall).map_or_else(|| self.now_ms(), |(accepted, _)| accepted)
    }

    /// Takes the present time of the cluster; `None` if no other node tells its time.
    pub fn compare(&self, time: Option<ClusterTime>) {
        self.evaluate(|trust, now| trust.compare(time, now));
    }

    /// Accepts the wall clock without waiting, unless the majority has another time.
    pub fn accept_wall_clock(&self) {
        self.evaluate(|trust, now| trust.accept_wall_clock(now));
    }

    /// Returns the note for the next process; `None` while this one knows no more than the last one did.
    pub fn note(&self) -> Option<ClockNote> {
        let (accepted, _) = self.evaluate(|trust, now| trust.is_confirmed().then(|| trust.accepted(now)))?;
        Some(ClockNote { accepted: accepted?, boot_id: boot_id().ok()? })
    }

    /// Takes over the note of the last process. Must be called before [`Clock::compare`].
    pub fn resume(&self, note: &ClockNote) {
        let is_same_boot = boot_id().is_ok_and(|id| id == note.boot_id);
        if let Some((Some(stop_ms), _)) = self.evaluate(|trust, now| trust.resume(note.accepted, is_same_boot, now)) {
            tracing::info!(
                hours = stop_ms / 3_600_000,
                "the clock says that this node was stopped for long; nothing expires by its age in the next hour, \
                 unless other nodes confirm the time or the disk is low on space"
            );
        }
    }

    /// Calls `work` with the knowledge about the clock and a new reading. Returns its result with the doubt that
    /// follows; `None` if the clock has no checks.
    fn evaluate<T>(&self, work: impl FnOnce(&mut ClockTrust, Reading) -> T) -> Option<(T, Option<ClockDoubt>)> {
        let check = self.check.as_ref()?;
        let mut state = check.state.lock();
        // Read under the lock, so that readings are judged in their order.
        let (now, (trust, known)) = (self.reading(), &mut *state);
        trust.evaluate(now);
        let result = work(trust, now);
        let doubt = trust.evaluate(now);
        let before = std::mem::replace(known, doubt);
        check.is_behind.store(trust.is_behind(now), Relaxed);
        // Before the log line, which may block.
        drop(state);
        if before.as_ref().map(discriminant) != doubt.as_ref().map(discriminant) {
            report(before, doubt);
        }
        Some((result, doubt))
    }

    fn reading(&self) -> Reading {
        Reading { wall: self.source.wall_ms(), since_boot: self.source.since_boot_ms() }
    }
}

fn report(before: Option<ClockDoubt>, doubt: Option<ClockDoubt>) {
    match (before, doubt) {
        (_, Some(ClockDoubt::Jumped(ms))) => tracing::warn!(
            seconds = ms / 1000,
            "the clock of this node has jumped; nothing expires here by its age until the clock is trusted again"
        ),
        (_, Some(ClockDoubt::Differs(ms))) => tracing::warn!(
            seconds_ahead = ms / 1000,
            "the clock of this node differs from those of the others; nothing expires here by its age until they agree"
        ),
        (Some(ClockDoubt::Jumped(_) | ClockDoubt::Differs(_)), None) => {
            tracing::info!("the clock of this node is trusted again");
        }
        _ => {}
    }
}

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
    fn a_jump_makes_data_neither_expire_nor_look_older() {
        const DAY_MS: i64 = 86_400_000;
        let time = SimClock::at(100 * DAY_MS);
        let clock = Clock::sim(time.clone()).checked();
        assert_eq!(clock.trusted_ms(), None);
        clock.compare(None);
        assert_eq!(clock.trusted_ms(), Some(100 * DAY_MS));
        for (wall, stamp) in [(130, 130), (70, 100)] {
            time.set_wall_ms(wall * DAY_MS);
            assert_eq!((clock.expiry_ms(), clock.stamp_ms()), (i64::MIN, stamp * DAY_MS));
        }
        clock.accept_wall_clock();
        assert_eq!((clock.expiry_ms(), clock.stamp_ms()), (70 * DAY_MS, 70 * DAY_MS));
    }

    #[test]
    fn the_monotonic_time_never_goes_back() {
        let clock = Clock::real();
        let earlier = clock.monotonic();
        assert!(clock.now_ms() > 1_750_000_000_000);
        assert!(clock.monotonic() >= earlier);
    }
}
