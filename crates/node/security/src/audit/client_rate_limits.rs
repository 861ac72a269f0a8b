//! [`AuditLineRateLimits`]: limits the part of the audit log that one client fills, so that no client pushes the lines
//! of others out of it.

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// The number of shares. Clients with the same hash have one together.
const SHARES: u64 = 4096;
/// The time in which one client can fill the whole log, in milliseconds.
const FILL_MS: u64 = 24 * 60 * 60 * 1000;
/// The time whose part of the log a client can fill at once, in milliseconds: a hundredth of the log.
const AT_ONCE_MS: u64 = FILL_MS / 100;

/// The parts of the audit log that clients have filled lately.
#[derive(Debug)]
pub struct AuditLineRateLimits {
    log_bytes: u64,
    hasher: RandomState,
    /// For each share the time up to which it is used, in milliseconds on the monotonic clock.
    used_until_ms: Vec<AtomicU64>,
}

impl AuditLineRateLimits {
    /// Creates the shares of a log of `log_bytes` bytes.
    pub fn new(log_bytes: u64) -> AuditLineRateLimits {
        let used_until_ms = (0..SHARES).map(|_| AtomicU64::new(0)).collect();
        AuditLineRateLimits { log_bytes: log_bytes.max(1), hasher: RandomState::new(), used_until_ms }
    }

    /// Uses `bytes` bytes of the share of `client` at the time `now` on the monotonic clock. Returns `false`, and uses
    /// nothing, if the client has filled its share.
    pub fn take(&self, client: impl Hash, bytes: usize, now: Duration) -> bool {
        let share = usize::try_from(self.hasher.hash_one(client) % SHARES).expect("there are few shares");
        let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        let time_ms = (bytes as u64).saturating_mul(FILL_MS) / self.log_bytes;
        let used = self.used_until_ms[share].try_update(Relaxed, Relaxed, |until_ms| {
            // An idle client saves nothing up, so no burst goes far beyond `AT_ONCE_MS`.
            let from_ms = until_ms.max(now_ms);
            (from_ms - now_ms <= AT_ONCE_MS).then_some(from_ms.saturating_add(time_ms))
        });
        used.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_fills_a_hundredth_of_the_log_at_once_and_leaves_the_rest_to_others() {
        let shares = AuditLineRateLimits::new(1_000_000);
        let lines = |client: &str, hour: u64| {
            (0..1000).filter(|_| shares.take(client, 100, Duration::from_secs(hour * 3600))).count()
        };
        assert_eq!((lines("eve", 0), lines("eve", 0)), (101, 0));
        let others = (0..100).filter(|number| shares.take(number, 100, Duration::ZERO)).count();
        assert!(others > 90, "only {others} others have room");
        assert_eq!(lines("eve", 1), 101);
    }
}
