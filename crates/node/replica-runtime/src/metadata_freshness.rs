//! Tracks how recent the metadata of this node are, for decisions that can't be undone.
//!
//! A client gets the confirmation of a changed config before all nodes have it, and a node that was paused or cut off
//! lacks all changes of that time. By an old config, a queue would skip its waiting jobs, and retention would delete
//! records that are to be kept. The response to a heartbeat has the end of the controller's metadata: once the node has
//! applied that much, it has every change that was confirmed before the heartbeat.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// The longest time for which a queue waits for the controller.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);
/// The age up to which metadata are recent enough for a deletion. Heartbeats usually come more often.
const RECENT: Duration = Duration::from_secs(3);
/// The longest time for which deletions wait for the controller.
const DELETION_HOLD_MAX: Duration = Duration::from_secs(5 * 60);

/// The age of this node's metadata. All times are on the monotonic clock. The default is that of a node without others,
/// whose metadata are always current.
#[derive(Debug, Default)]
pub struct MetadataFreshness {
    /// The time up to which the node has all confirmed changes; `None` on a node without others.
    current_at: watch::Sender<Option<Duration>>,
    wanted: Notify,
    /// The time at which a deletion began to wait. It is not the time of the last heartbeat, because a node that
    /// resumes after a long pause must wait too.
    held_since: Mutex<Option<Duration>>,
}

impl MetadataFreshness {
    /// Waits until the node has all changes that were confirmed before `now`, but at most 5 s.
    pub async fn catch_up(&self, now: Duration) {
        let mut current_at = self.current_at.subscribe();
        let caught_up = async {
            while current_at.borrow_and_update().is_some_and(|at| at < now) {
                self.wanted.notify_one();
                current_at.changed().await.expect("the sender lives as long as this borrow");
            }
        };
        let _ = timeout(CATCH_UP_MAX, caught_up).await;
    }

    /// Returns whether retention and compaction may delete records by the present configs. If not, the caller asks
    /// again soon, and gets `true` after five minutes at the latest.
    pub fn allows_deletion(&self, now: Duration) -> bool {
        let mut held_since = self.held_since.lock();
        if self.is_recent(now) {
            return true;
        }
        self.wanted.notify_one();
        now >= *held_since.get_or_insert(now) + DELETION_HOLD_MAX
    }

    /// Waits until a decision needs a heartbeat at once.
    pub async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// Notes at `now` that the node has applied all changes that were confirmed before `current_at`.
    pub fn confirm(&self, current_at: Duration, now: Duration) {
        self.current_at.send_replace(Some(current_at));
        self.held_since.lock().take_if(|_| self.is_recent(now));
    }

    /// Returns whether the node has had all confirmed changes a few seconds ago.
    pub fn is_recent(&self, now: Duration) -> bool {
        self.current_at.borrow().is_none_or(|at| now <= at + RECENT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deletions_wait_after_each_gap_but_not_for_ever() {
        let (freshness, at) = (MetadataFreshness::default(), Duration::from_secs);
        assert!(freshness.allows_deletion(at(1000)), "a node without others waits");
        for confirmed in [1000, 9000] {
            freshness.confirm(at(confirmed), at(confirmed));
            let allowed = [2, 3600, 3899, 3900].map(|later| freshness.allows_deletion(at(confirmed + later)));
            assert_eq!(allowed, [true, false, false, true]);
        }
    }
}
