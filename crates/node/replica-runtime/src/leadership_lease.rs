//! The lease of a broker: the time for which it can trust that no other replica has taken over the partitions that it
//! leads.
//!
//! Without a lease, a leader acknowledges `acks=1` only when its followers in sync have the records. A follower that
//! still copies them isn't the new leader. So nodes continue serving while the controllers are down, and a leader that
//! is cut off from both stops.

use std::collections::HashMap;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use host::Clock;
use parking_lot::Mutex;
use record::{Offset, PartitionIndex, Uuid};
use tokio::sync::Notify;

/// The duration of a lease from a controller that suspects silent nodes. It replaces a silent broker no earlier.
pub const QUICK_LEASE: Duration = Duration::from_secs(2);
/// The time for which a leader without a lease waits until its followers copy a record. After this time, the leader
/// counts the followers as lost and refuses new records.
const FOLLOWERS_LOST: Duration = Duration::from_secs(1);
/// The end of a lease that needs no renewal, because there is no other node.
const ENDLESS: u64 = u64::MAX;

/// The lease of this node's broker, which accepted heartbeats renew.
#[derive(Debug)]
pub struct BrokerLease {
    /// The end of the lease, in milliseconds on the monotonic clock.
    until_ms: AtomicU64,
    renewals: Notify,
    /// The oldest record of each partition that was appended without a lease and may not be committed, with the time
    /// of the append.
    unconfirmed: Mutex<UnconfirmedAppends>,
}

type UnconfirmedAppends = HashMap<(Uuid, PartitionIndex), (Offset, Duration)>;

/// The ends of a partition's log on its leader.
#[derive(Debug, Clone, Copy)]
pub struct LeaderLogEnds {
    /// The end that all replicas in sync have.
    pub copied: Offset,
    /// The offset that the next record gets.
    pub log_end: Offset,
}

impl Default for BrokerLease {
    fn default() -> BrokerLease {
        BrokerLease { until_ms: AtomicU64::new(ENDLESS), renewals: Notify::new(), unconfirmed: Mutex::default() }
    }
}

impl BrokerLease {
    /// Returns whether the broker has a lease now. A single node doesn't read the clock for that.
    pub fn is_held(&self, clock: &Clock) -> bool {
        let until_ms = self.until_ms.load(Relaxed);
        until_ms == ENDLESS || clock.monotonic().as_millis() < u128::from(until_ms)
    }

    /// Returns the present time on the monotonic clock if the broker has no lease now.
    pub fn lacking_at(&self, clock: &Clock) -> Option<Duration> {
        (!self.is_held(clock)).then(|| clock.monotonic())
    }

    /// Waits until the broker has a lease.
    pub async fn held(&self, clock: &Clock) {
        loop {
            // Before the check, so that a renewal in between isn't missed.
            let renewed = self.renewals.notified();
            if self.is_held(clock) {
                return;
            }
            renewed.await;
        }
    }

    /// Lets the lease last until this time on the monotonic clock.
    pub fn renew(&self, until: Duration) {
        self.until_ms.store(until.as_millis() as u64, Relaxed);
        *self.unconfirmed.lock() = HashMap::new();
        self.renewals.notify_waiters();
    }

    /// Ends the lease now.
    pub fn end(&self) {
        self.until_ms.store(0, Relaxed);
    }

    /// Returns whether a partition takes further records without a lease, because its followers have copied the earlier
    /// ones in time.
    pub fn is_followed(&self, partition: (Uuid, PartitionIndex), ends: LeaderLogEnds, now: Duration) -> bool {
        let mut unconfirmed = self.unconfirmed.lock();
        let (oldest, since) = unconfirmed.entry(partition).or_insert((ends.log_end, now));
        // The followers have copied the watched record, or lack none: the time starts again with the next one.
        if ends.copied > *oldest || ends.copied >= ends.log_end {
            (*oldest, *since) = (ends.log_end, now);
        }
        now < *since + FOLLOWERS_LOST
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_takes_records_as_long_as_its_followers_copy_them() {
        let lease = BrokerLease::default();
        for (ms, copied, log_end, expected) in [
            (0, 5, 5, true),
            (60_000, 6, 6, true),
            (60_900, 6, 7, true),
            (61_500, 7, 9, true),
            (62_500, 9, 10, false),
            (99_000, 9, 10, false),
            (99_001, 10, 10, true),
        ] {
            let ends = LeaderLogEnds { copied: Offset(copied), log_end: Offset(log_end) };
            let is_followed = lease.is_followed((Uuid([1; 16]), PartitionIndex(0)), ends, Duration::from_millis(ms));
            assert_eq!(is_followed, expected, "at {ms} ms");
        }
    }
}
