//! Lets requests wait until an end of a partition's log rises: the high watermark, or the durable end.
//!
//! A request first registers a waiter, then reads the end again. An append first publishes the new end, then looks for
//! waiters. Each side stores before it loads, with a full fence between, so at least one of them sees the other and no
//! wake-up is lost. An append that wakes nobody reads `wake_at` and skips the lock.

use std::collections::HashMap;
use std::sync::atomic::{AtomicI64, Ordering, fence};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use net::wake::Wake;
use record::Offset;

use super::fetch_session_changes::FetchSessionChanges;

/// The requests that wait until one end of a partition's log rises: the high watermark, or the durable end.
#[derive(Default)]
pub struct Waiters {
    wake_at: LowestWakeOffset,
    registered: Mutex<RegisteredWaiters>,
}

/// The lowest offset that the end of the log must pass to wake a waiter; `i64::MAX` without waiters.
struct LowestWakeOffset(AtomicI64);

#[derive(Default)]
struct RegisteredWaiters {
    next_id: u64,
    waiters: HashMap<WaiterId, Waiter>,
}

/// A waiting request or fetch session that is woken once, when the end of the log passes `beyond`.
struct Waiter {
    beyond: Offset,
    target: WakeTarget,
}

/// The request or fetch session that a waiter wakes.
enum WakeTarget {
    /// A parked request, which `Wake` wakes.
    Request(Wake),
    /// A fetch session, and the number of the partition within it, which is added to the session's changed partitions.
    Session(Arc<FetchSessionChanges>, u32),
}

impl WakeTarget {
    fn wake(self) {
        match self {
            WakeTarget::Request(wake) => wake.wake(),
            WakeTarget::Session(changes, number) => changes.add(number),
        }
    }
}

/// The id of one waiter among those of its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct WaiterId(u64);

impl Default for LowestWakeOffset {
    fn default() -> Self {
        LowestWakeOffset(AtomicI64::new(i64::MAX))
    }
}

impl Waiters {
    /// Registers a request that `wake` wakes once, when the end of the log that these waiters watch, its high watermark
    /// or its durable end, passes `beyond`. The caller must read that end again after this, because it may have risen
    /// before.
    pub fn register(&self, beyond: Offset, wake: Wake) -> WaiterId {
        self.add(beyond, WakeTarget::Request(wake))
    }

    /// Registers a fetch session: the partition's `number` is added to `changes` once, when the end of the log that
    /// these waiters watch passes `beyond`. The caller must read that end again after this, because it may have risen
    /// before.
    pub fn register_session(&self, beyond: Offset, changes: &Arc<FetchSessionChanges>, number: u32) -> WaiterId {
        self.add(beyond, WakeTarget::Session(Arc::clone(changes), number))
    }

    fn add(&self, beyond: Offset, target: WakeTarget) -> WaiterId {
        let mut registered = self.lock();
        let id = WaiterId(registered.next_id);
        registered.next_id += 1;
        registered.waiters.insert(id, Waiter { beyond, target });
        // Under the lock, so that `update_wake_at` can't overwrite it with a value that lacks this waiter.
        self.wake_at.0.fetch_min(beyond.0, Ordering::Relaxed);
        // Pairs with the fence in `notify`: either the caller then reads the new end, or `notify` reads this offset.
        fence(Ordering::SeqCst);
        id
    }

    /// Removes a waiter, so that its request or fetch session is not woken any more. Does nothing if it was woken
    /// already.
    pub fn withdraw(&self, id: WaiterId) {
        // `wake_at` may stay lower than necessary. The next append then takes the lock in vain, and corrects it.
        self.lock().waiters.remove(&id);
    }

    /// Wakes the waiters whose offset lies below `end`, the new end of the log. The caller must have published `end`
    /// before.
    pub fn notify(&self, end: Offset) {
        // Keeps the load of `wake_at` behind the caller's store of the new end; see `add`.
        fence(Ordering::SeqCst);
        if end.0 <= self.wake_at.0.load(Ordering::Relaxed) {
            return;
        }
        let mut registered = self.lock();
        registered.waiters.extract_if(|_, waiter| waiter.beyond < end).for_each(|(_, waiter)| waiter.target.wake());
        self.update_wake_at(&registered);
    }

    /// Wakes all requests and fetch sessions that wait, because something else than the end has changed, such as the
    /// leader or the log start offset.
    pub fn notify_all(&self) {
        let mut registered = self.lock();
        registered.waiters.drain().for_each(|(_, waiter)| waiter.target.wake());
        self.update_wake_at(&registered);
    }

    fn update_wake_at(&self, registered: &RegisteredWaiters) {
        let lowest = registered.waiters.values().map(|waiter| waiter.beyond.0).min();
        self.wake_at.0.store(lowest.unwrap_or(i64::MAX), Ordering::Relaxed);
    }

    fn lock(&self) -> MutexGuard<'_, RegisteredWaiters> {
        // A panic under this lock leaves the map in order.
        self.registered.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests;
