//! [`QuotaAllowance`]: an amount per second that clients may use.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// The time after which an allowance that nobody uses is forgotten, although its clients have used more than fits yet.
const KEPT_MAX: Duration = Duration::from_secs(600);

/// An amount per second that one or more clients may use, such as bytes. After a pause, they may use what they have
/// left in the time `burst`.
#[derive(Debug)]
pub struct QuotaAllowance {
    /// The bits of the amount per second, an `f64`.
    per_second: AtomicU64,
    burst: Duration,
    /// The time on the monotonic clock, in nanoseconds, at which everything that was used fits into the limit.
    fits_at: AtomicU64,
    /// The time on the monotonic clock, in nanoseconds, at which something was last used.
    used_at: AtomicU64,
}

impl QuotaAllowance {
    /// Creates an allowance without a limit.
    pub fn new(burst: Duration) -> QuotaAllowance {
        let per_second = AtomicU64::new(f64::INFINITY.to_bits());
        QuotaAllowance { per_second, burst, fits_at: AtomicU64::new(0), used_at: AtomicU64::new(0) }
    }

    /// Sets the amount per second.
    pub fn set_limit(&self, per_second: f64) {
        if self.per_second.swap(per_second.to_bits(), Relaxed) != per_second.to_bits() {
            // A pause that the old limit demanded may be far too long.
            self.fits_at.store(0, Relaxed);
        }
    }

    /// Returns the largest amount that is used at once without a pause, if nothing was used before.
    pub fn largest_burst(&self) -> f64 {
        self.limit() * self.burst.as_secs_f64()
    }

    /// Counts an amount that was used by the time `now` on the monotonic clock.
    pub fn spend(&self, amount: f64, now: Duration) {
        let limit = self.limit();
        if limit == 0.0 {
            return;
        }
        // Saturates.
        let (needed, now) = ((amount / limit * 1e9) as u64, nanoseconds(now));
        let _ = self.fits_at.try_update(Relaxed, Relaxed, |fits_at| Some(fits_at.max(now).saturating_add(needed)));
        self.used_at.store(now, Relaxed);
    }

    /// Returns the time from `now` for which clients must pause, until what they have used fits; zero if they need not.
    /// With a limit of 0, clients always pause for the time of a burst.
    pub fn pause(&self, now: Duration) -> Duration {
        if self.limit() == 0.0 { self.burst } else { self.excess(now) }
    }

    /// Returns [`QuotaAllowance::pause`], but at most the time of a burst. What clients have used too much counts until
    /// it fits.
    pub fn short_pause(&self, now: Duration) -> Duration {
        self.pause(now).min(self.burst)
    }

    /// Returns whether the allowance must be kept while no client uses it: a new one would let clients use more than
    /// the limit.
    pub fn is_needed(&self, now: Duration) -> bool {
        let unused = now.saturating_sub(Duration::from_nanos(self.used_at.load(Relaxed)));
        !self.excess(now).is_zero() && unused < KEPT_MAX
    }

    /// Returns the time from `now` until what clients have used fits into the limit and its burst.
    fn excess(&self, now: Duration) -> Duration {
        Duration::from_nanos(self.fits_at.load(Relaxed)).saturating_sub(now).saturating_sub(self.burst)
    }

    fn limit(&self) -> f64 {
        f64::from_bits(self.per_second.load(Relaxed))
    }
}

fn nanoseconds(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Duration = Duration::from_secs(50);

    fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Apache Kafka computes the same: (rate in the window - limit) / limit * window.
    #[test]
    fn the_rate_over_the_window_decides() {
        let allowance = QuotaAllowance::new(seconds(10));
        allowance.spend(1e18, START);
        assert_eq!(allowance.pause(START), Duration::ZERO, "there is no limit");
        allowance.set_limit(100.0);
        assert_eq!(allowance.largest_burst(), 1000.0);
        allowance.spend(1000.0, START);
        assert_eq!(allowance.pause(START), Duration::ZERO);
        allowance.spend(300.0, START);
        assert_eq!(allowance.pause(START), seconds(3));
        assert_eq!(allowance.pause(START + seconds(3)), Duration::ZERO);
        allowance.spend(2500.0, START + seconds(3));
        assert_eq!(allowance.pause(START + seconds(3)), seconds(25));
        assert_eq!(allowance.short_pause(START + seconds(3)), seconds(10), "the rest of the time follows later");
        assert_eq!(allowance.short_pause(START + seconds(13)), seconds(10));
        assert_eq!(allowance.pause(START + seconds(28)), Duration::ZERO);
    }

    #[test]
    fn a_limit_of_zero_allows_nothing_until_it_is_raised() {
        let allowance = QuotaAllowance::new(seconds(10));
        allowance.set_limit(0.0);
        assert_eq!(allowance.pause(START), seconds(10));
        allowance.spend(1.0, START);
        assert_eq!(allowance.pause(START + seconds(1 << 30)), seconds(10));
        assert!(!allowance.is_needed(START), "a new one allows nothing either");
        allowance.set_limit(1.0);
        assert_eq!(allowance.pause(START), Duration::ZERO);
    }

    #[test]
    fn an_allowance_is_needed_for_a_while_after_too_much_was_used() {
        let allowance = QuotaAllowance::new(seconds(10));
        allowance.set_limit(1.0);
        allowance.spend(10.0, START);
        assert!(!allowance.is_needed(START));
        allowance.spend(5.0, START);
        assert!(allowance.is_needed(START) && !allowance.is_needed(START + seconds(5)));
        allowance.spend(1e12, START);
        assert!(allowance.is_needed(START + seconds(599)) && !allowance.is_needed(START + seconds(600)));
    }
}
