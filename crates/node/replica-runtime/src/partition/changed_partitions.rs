//! Collects the partitions of one client that have changed since its latest read attempt, and wakes the fetch that
//! waits for a change. The client is a fetch session (KIP-227), or a connection with full fetches.

use std::task::Context;

use net::wake::Wake;
use parking_lot::MutexGuard;
use record::sync::Mutex;

/// The partitions of one client that have changed, with the waiting fetch that the next change wakes.
#[derive(Default)]
pub struct ChangedPartitions(Mutex<CollectedPartitionChanges>);

/// The kind of change that a partition reports to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionChangeKind {
    /// New records, another leader, or another log start offset. It ends the client's registration.
    Any,
    /// A higher high watermark, reported to a follower. The registration for new records continues.
    HighWatermark,
}

#[derive(Default)]
struct CollectedPartitionChanges {
    /// The changed partitions, by the numbers that the client gave to them. The length is bounded: a registration ends
    /// with the next append, and until then the high watermark can only rise to the end of the log.
    changed: Vec<(u32, PartitionChangeKind)>,
    wake: Option<Wake>,
    /// `true` while the waiting fetch has new offsets already, and so responds in a moment without a wake-up.
    responds_soon: bool,
}

impl ChangedPartitions {
    /// Adds the partition that the client knows as `number` to the changed ones, and wakes the fetch that waits for
    /// such a change.
    pub fn add(&self, number: u32, change: PartitionChangeKind) {
        let mut state = self.0.lock();
        state.changed.push((number, change));
        let wake = if state.is_update(change) { state.wake.take() } else { None };
        // The task is woken without the lock, because it takes the changes first.
        drop(state);
        wake.into_iter().for_each(Wake::wake);
    }

    /// Has the task of `cx` woken as soon as a partition has changed since the last [`ChangedPartitions::take`], which
    /// may be at once. With `responds_soon`, higher high watermarks wake nobody.
    /// If another task was waiting for these changes, that task is replaced and woken.
    pub fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool) {
        let mut state = self.0.lock();
        state.responds_soon = responds_soon;
        if state.changed.iter().any(|(_, change)| state.is_update(*change)) {
            cx.waker().wake_by_ref();
        }
        register(state, cx);
    }

    /// Returns the number of a partition whose high watermark has risen, if all collected changes are of that kind.
    pub fn only_high_watermarks(&self) -> Option<u32> {
        let changed = &self.0.lock().changed;
        let (first, _) = changed.first()?;
        changed.iter().all(|(_, change)| *change == PartitionChangeKind::HighWatermark).then_some(*first)
    }

    /// Removes the collected changes, and calls `note` with each and the number of its partition. `note` runs under a
    /// lock that partitions take while they hold their waiters, so it must not register or withdraw anything.
    pub fn take(&self, mut note: impl FnMut(u32, PartitionChangeKind)) {
        self.0.lock().changed.drain(..).for_each(|(number, change)| note(number, change));
    }
}

/// Makes the task of `cx` the one that the next change wakes. Wakes the task that it replaces.
fn register(mut state: MutexGuard<'_, CollectedPartitionChanges>, cx: &Context<'_>) {
    if state.wake.as_ref().is_some_and(|wake| wake.will_wake(cx)) {
        return;
    }
    let replaced = state.wake.replace(Wake::of(cx));
    drop(state);
    // The replaced fetch must not sleep until its deadline: it finds that a later request has advanced the session.
    replaced.into_iter().for_each(Wake::wake);
}

impl CollectedPartitionChanges {
    fn is_update(&self, change: PartitionChangeKind) -> bool {
        change == PartitionChangeKind::Any || !self.responds_soon
    }
}
