//! Limits the rate at which throttled replicas are copied, so that a reassignment leaves clients enough of disks and
//! network (KIP-73).
//!
//! `kafka-reassign-partitions.sh --throttle` sets the rates in the configs of brokers, and lists the replicas in those
//! of topics. Replicas in sync are never throttled: they would fall out of sync.
//!
//! Replicas that a reassignment adds without such a throttle have the limit `ottla.reassignment.bytes.per.second`.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use config::ThrottledRates;

/// The limits on the copying of throttled replicas on this node, in both directions.
#[derive(Debug, Default)]
pub struct ReplicationThrottles {
    /// The limit on the bytes that leaders on this node send (`leader.replication.throttled.rate`).
    pub leader: Throttle,
    /// The limit on the bytes that followers on this node fetch (`follower.replication.throttled.rate`).
    pub follower: Throttle,
    /// The limit on the bytes that this node fetches for other replicas that are being added to it
    /// (`ottla.reassignment.bytes.per.second`).
    pub reassignment: Throttle,
}

/// A limit on bytes per second. Bytes are counted after they were sent, so a large response is followed by a long
/// pause.
#[derive(Debug)]
pub struct Throttle {
    /// The largest number of bytes per second.
    rate: AtomicU64,
    /// The time on the monotonic clock, in nanoseconds, at which the bytes so far fit into the rate.
    busy_until: AtomicU64,
}

/// The longest pause before the limit is checked again, because a new rate may apply by then.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// The longest time for which the bytes of replicas in sync hold back the others: Kafka's window for the rate.
const IN_SYNC_DEBT_MAX: Duration = Duration::from_secs(11);

impl Default for Throttle {
    /// Returns a throttle without a limit.
    fn default() -> Throttle {
        Throttle { rate: AtomicU64::new(u64::MAX), busy_until: AtomicU64::new(0) }
    }
}

impl ReplicationThrottles {
    /// Applies the rates that the configs of this broker demand now.
    pub fn set_rates(&self, rates: ThrottledRates) {
        self.leader.set_rate(rates.leader);
        self.follower.set_rate(rates.follower);
        self.reassignment.set_rate(if rates.reassignment == 0 { u64::MAX } else { rates.reassignment });
    }
}

impl Throttle {
    /// Sets the largest number of bytes per second. `u64::MAX` means no limit.
    pub fn set_rate(&self, rate: u64) {
        if self.rate.swap(rate, Relaxed) != rate {
            // A pause that the old rate demanded may be far too long.
            self.busy_until.store(0, Relaxed);
        }
    }

    /// Returns the largest number of bytes per second.
    pub fn rate(&self) -> u64 {
        self.rate.load(Relaxed)
    }

    /// Returns whether a rate is set. Kafka's settings stand for no limit with `i64::MAX`.
    pub fn is_limited(&self) -> bool {
        self.rate() < i64::MAX.unsigned_abs()
    }

    /// Returns the time on the monotonic clock at which the bytes so far fit into the rate.
    pub fn busy_until(&self) -> Duration {
        Duration::from_nanos(self.busy_until.load(Relaxed))
    }

    /// Counts `bytes` that were copied for throttled replicas by `now`, a time on the monotonic clock.
    pub fn spend(&self, bytes: u64, now: Duration) {
        self.spend_within(bytes, now, Duration::MAX);
    }

    /// Counts the `bytes` of one replica. One in sync never waits, so a burst of its records must be forgotten in time.
    pub fn spend_for_replica(&self, bytes: u64, is_in_sync: bool, now: Duration) {
        self.spend_within(bytes, now, if is_in_sync { IN_SYNC_DEBT_MAX } else { Duration::MAX });
    }

    fn spend_within(&self, bytes: u64, now: Duration, debt_max: Duration) {
        let latest = nanoseconds(now.saturating_add(debt_max).as_nanos());
        let rate = u128::from(self.rate.load(Relaxed).max(1));
        let needed = nanoseconds(u128::from(bytes) * 1_000_000_000 / rate);
        let now = nanoseconds(now.as_nanos());
        // From `now` at the earliest: idle time earns no credit for a later burst.
        let add = |until: u64| Some(until.max(now).saturating_add(needed).min(latest).max(until));
        let _ = self.busy_until.try_update(Relaxed, Relaxed, add);
    }

    /// Returns the time from `now` until throttled replicas may be copied again; `None` if they may be copied now.
    pub fn pause(&self, now: Duration) -> Option<Duration> {
        if self.rate.load(Relaxed) == 0 {
            return Some(LONGEST_PAUSE);
        }
        let pause = self.busy_until().saturating_sub(now);
        (!pause.is_zero()).then(|| pause.min(LONGEST_PAUSE))
    }
}

fn nanoseconds(nanoseconds: u128) -> u64 {
    u64::try_from(nanoseconds).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Duration = Duration::from_secs(50);

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn bytes_are_followed_by_the_pause_that_they_need() {
        let throttle = Throttle::default();
        throttle.spend(1 << 30, START);
        assert_eq!(throttle.pause(START), None, "there is no limit");
        throttle.set_rate(1000);
        assert_eq!(throttle.pause(START), None);
        throttle.spend(500, START);
        assert_eq!(throttle.pause(START), Some(ms(500)));
        throttle.spend(100, START + ms(100));
        assert_eq!(throttle.pause(START + ms(100)), Some(ms(500)));
        assert_eq!(throttle.pause(START + ms(600)), None);
        throttle.spend(1_000_000, START + ms(700));
        assert_eq!(throttle.pause(START + ms(700)), Some(LONGEST_PAUSE), "another rate may apply by then");
    }

    #[test]
    fn a_burst_of_a_replica_in_sync_is_forgotten() {
        let throttle = Throttle::default();
        throttle.set_rate(1000);
        throttle.spend_for_replica(1_000_000, true, START);
        assert_eq!(throttle.busy_until(), START + IN_SYNC_DEBT_MAX);
        throttle.spend_for_replica(9_000, false, START);
        throttle.spend_for_replica(1_000, true, START);
        assert_eq!(throttle.busy_until(), START + IN_SYNC_DEBT_MAX + ms(9_000));
    }

    #[test]
    fn a_new_rate_ends_the_pause_of_the_old_one() {
        let throttle = Throttle::default();
        throttle.set_rate(0);
        assert!(throttle.pause(START).is_some(), "nothing may be copied");
        throttle.set_rate(1);
        throttle.spend(1000, START);
        throttle.set_rate(1000);
        assert_eq!(throttle.pause(START), None);
    }
}
