//! Keeps a copy of a cluster, as from disk snapshots, from changing the objects of the original (ADR 44).
//!
//! Both have the same ids, so only their running processes differ. Each broker reads the object `claim.BROKER` at
//! intervals, and writes its own text there whenever it finds another one. So a new process whose text is replaced has
//! a twin, and one whose text stays has none.

use std::time::Duration;

use record::{BrokerId, Uuid};
use store::{Condition, StoreError};

use crate::error::TierError;
use crate::object_store::ObjectStore;

/// The longest time between two checks of a claim.
pub const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(2);
/// The number of intervals that the earlier holder gets to take its claim back.
const INTERVALS_TO_WAIT: u32 = 3;
const BYTES_MAX: u64 = 1024;

/// The right of this process to change the objects of its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Claim {
    #[default]
    Unasked,
    /// The process has failed to write its text.
    Failed(TierError),
    /// The process has written its text, which must stay for the time `wait` without a failed check.
    Pending {
        since: Duration,
        wait: Duration,
    },
    Granted,
    /// Another process has taken the claim back. This is final, so that a restart of the original changes nothing.
    /// The process keeps out later ones nevertheless: it may be an original that has started together with its copy.
    Refused,
}

/// One process of a broker.
#[derive(Clone, Copy)]
pub struct Claimant {
    pub cluster: Uuid,
    pub broker: BrokerId,
    /// A random id, which is new after each start.
    pub process: Uuid,
    /// The time between two checks.
    pub interval: Duration,
}

impl Claim {
    /// Returns whether objects may be written and removed. A full store takes no claim, and needs its deletions.
    pub fn allows_changes(&self) -> bool {
        matches!(self, Claim::Granted | Claim::Failed(TierError::Store { error: StoreError::Full(_), .. }))
    }

    /// Returns the claim after a check has failed at `now`. A twin may be cut off from the store as well.
    pub fn after_outage(self, now: Duration) -> Claim {
        match self {
            Claim::Pending { wait, .. } => Claim::Pending { since: now, wait },
            claim => claim,
        }
    }

    pub fn problem(&self) -> Option<String> {
        let cause = match self {
            Claim::Unasked | Claim::Pending { .. } | Claim::Granted => return None,
            Claim::Failed(error) if self.allows_changes() => return Some(error.to_string()),
            Claim::Failed(error) => error.to_string(),
            Claim::Refused => "another process with its id uses the same store, as the original of a copied cluster \
                does; if this is the original, stop the other process and restart this broker"
                .to_owned(),
        };
        Some(format!("this broker only reads from the store: {cause}"))
    }
}

impl Claimant {
    /// Returns the claim after one more check in `store`. `now` returns the time on the monotonic clock.
    pub fn check(&self, store: &dyn ObjectStore, claim: Claim, now: impl Fn() -> Duration) -> Claim {
        let asked_at = now();
        match (self.take(store), claim) {
            (_, Claim::Refused) => Claim::Refused,
            (_, Claim::Granted) | (Ok(Holder::Nobody), _) => Claim::Granted,
            (Ok(Holder::Other(_)), Claim::Pending { .. }) => Claim::Refused,
            (Ok(Holder::This), Claim::Pending { since, wait }) if asked_at >= since + wait => Claim::Granted,
            (Ok(Holder::This), pending @ Claim::Pending { .. }) => pending,
            (Err(_), pending @ Claim::Pending { .. }) => pending.after_outage(now()),
            (Ok(Holder::Other(interval)), _) => Claim::Pending { since: now(), wait: INTERVALS_TO_WAIT * interval },
            // A write that seemed to fail has replaced a holder with an unknown interval.
            (Ok(Holder::This), _) => Claim::Pending { since: now(), wait: INTERVALS_TO_WAIT * CHECK_INTERVAL_MAX },
            (Err(error), _) => Claim::Failed(error),
        }
    }

    /// Makes the object name this process, and returns whom it has named before.
    fn take(&self, store: &dyn ObjectStore) -> Result<Holder, TierError> {
        let own = format!("{} {}\n", self.process, self.interval.as_millis());
        store.at(&format!("{}/claim.{}", self.cluster, self.broker), |store, key| match store.get(key, BYTES_MAX) {
            Ok(found) if found.bytes == own.as_bytes() => Ok(Holder::This),
            // With the condition, the late write of a process that has ended replaces nothing.
            Ok(found) => store
                .put(key, own.as_bytes(), Condition::Unchanged(&found.version))
                .map(|_| Holder::Other(interval_in(&found.bytes).unwrap_or(Duration::MAX).min(CHECK_INTERVAL_MAX))),
            Err(StoreError::Missing) => store.put(key, own.as_bytes(), Condition::Absent).map(|_| Holder::Nobody),
            Err(error) => Err(error),
        })
    }
}

enum Holder {
    Nobody,
    This,
    /// Another process, with the time between its checks.
    Other(Duration),
}

fn interval_in(text: &[u8]) -> Option<Duration> {
    str::from_utf8(text).ok()?.split_whitespace().nth(1)?.parse().ok().map(Duration::from_millis)
}
