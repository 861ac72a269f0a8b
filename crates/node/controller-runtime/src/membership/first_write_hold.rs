//! Holds the first writes of clients on a node that has bootstrapped a cluster, until the nodes of an earlier cluster
//! had time to call it.
//!
//! Such a node may be a member that has lost its disk. Its peers then call it four times a second, and their first call
//! [makes it refuse clients](super::accidental_bootstrap_detection). All that it has acknowledged by then is lost. The
//! hold only narrows that hole: peers that are down, paused or cut off call later.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use host::Clock;

/// The time for which writes are held after the logs have opened. It covers two calls of a peer.
const HOLD: Duration = Duration::from_millis(500);

const NOT_HELD: u64 = 0;
const UNTIL_LOGS_OPEN: u64 = u64::MAX;

/// The time at which a node takes its first write from a client. By default it takes writes at once.
#[derive(Debug, Default)]
pub struct FirstWriteHold {
    /// The end of the hold in microseconds on the monotonic clock, or [`NOT_HELD`] or [`UNTIL_LOGS_OPEN`].
    end_us: AtomicU64,
}

impl FirstWriteHold {
    /// Holds writes from now on. Must be called before the node serves requests.
    pub fn begin(&self) {
        self.end_us.store(UNTIL_LOGS_OPEN, Ordering::Relaxed);
    }

    /// Starts the countdown of a hold that has begun. A node ignores the calls of other clusters until its logs are
    /// open, so the time before doesn't count.
    pub fn logs_opened(&self, now: Duration) {
        if self.end_us.load(Ordering::Relaxed) == UNTIL_LOGS_OPEN {
            let end_us = u64::try_from((now + HOLD).as_micros()).expect("the monotonic clock is below 500,000 years");
            self.end_us.store(end_us, Ordering::Relaxed);
        }
    }

    /// Returns the time after which a write must ask again; `None` if it may be served. Reads `clock` only until the
    /// hold has ended, because each request passes here.
    #[inline]
    pub fn remaining(&self, clock: &Clock) -> Option<Duration> {
        if self.end_us.load(Ordering::Relaxed) == NOT_HELD { None } else { self.remaining_at(clock.monotonic()) }
    }

    #[cold]
    fn remaining_at(&self, now: Duration) -> Option<Duration> {
        let end = Duration::from_micros(self.end_us.load(Ordering::Relaxed));
        if now < end {
            return Some((end - now).min(HOLD));
        }
        self.end_us.store(NOT_HELD, Ordering::Relaxed);
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_hold_that_has_begun_lasts_until_half_a_second_after_the_logs_open() {
        let ms = Duration::from_millis;
        let hold = FirstWriteHold::default();
        hold.logs_opened(ms(0));
        assert_eq!(hold.remaining_at(ms(0)), None);

        hold.begin();
        assert_eq!(hold.remaining_at(ms(9_000)), Some(HOLD));
        hold.logs_opened(ms(10_000));
        assert_eq!(hold.remaining_at(ms(10_400)), Some(ms(100)));
        assert_eq!(hold.remaining_at(ms(10_500)), None);
    }
}
