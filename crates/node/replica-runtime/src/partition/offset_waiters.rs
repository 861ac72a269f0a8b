//! Lets requests wait until an end of a partition's log rises: the high watermark, or the durable end.
//!
//! A request first registers a waiter, then reads the end again. An append first publishes the new end, then looks for
//! waiters. Each side stores before it loads, with a full fence between, so at least one of them sees the other and no
//! wake-up is lost. An append that wakes nobody reads `wake_at` and skips the lock.

use std::sync::Arc;
use std::sync::atomic::{Ordering, fence};
use std::task::Waker;

use net::wake::Wake;
use parking_lot::MutexGuard;
use record::Offset;
use record::sync::{AtomicI64, Mutex};

use super::changed_partitions::{ChangedPartitions, PartitionChangeKind};

/// The number of waiters for which a partition may keep room without having any.
const ROOM_KEPT: usize = 32;

/// The requests that wait until one end of a partition's log rises: the high watermark, or the durable end.
#[derive(Default)]
pub struct Waiters {
    wake_at: LowestWakeOffset,
    registered: Mutex<RegisteredOffsetWaiters>,
}

/// The lowest offset that the end of the log must pass to wake a waiter; `i64::MAX` without waiters.
struct LowestWakeOffset(AtomicI64);

#[derive(Default)]
struct RegisteredOffsetWaiters {
    next_id: u64,
    /// The waiters in the order of their ids, withdrawn ones among them.
    waiters: Vec<OffsetWaiter>,
    /// The number of withdrawn waiters, which are at most half of all.
    withdrawn: usize,
}

/// A waiting request or fetching client that is woken once, when the end of the log passes `beyond`.
struct OffsetWaiter {
    id: OffsetWaiterId,
    beyond: Offset,
    /// `None` once the waiter is withdrawn.
    target: Option<OffsetWaiterTarget>,
}

/// The request or fetching client that a waiter wakes.
enum OffsetWaiterTarget {
    /// A parked request, which `Wake` wakes.
    Request(Wake),
    /// The changed partitions of a fetching client, and the number by which the client knows this partition.
    Client(Arc<ChangedPartitions>, u32),
    /// A listener that chooses the request to wake, on the thread that has raised the end.
    Listener(Waker),
}

impl RegisteredOffsetWaiters {
    /// Keeps the waiters for which `stays` returns `true`. It must return `false` for the withdrawn ones.
    fn retain(&mut self, stays: impl FnMut(&mut OffsetWaiter) -> bool) {
        self.waiters.retain_mut(stays);
        self.withdrawn = 0;
        // A crowd that has left must not keep its memory in the partition.
        if self.waiters.capacity() > ROOM_KEPT.max(4 * self.waiters.len()) {
            self.waiters.shrink_to(ROOM_KEPT.max(2 * self.waiters.len()));
        }
    }
}

impl OffsetWaiterTarget {
    fn wake(self) {
        match self {
            OffsetWaiterTarget::Request(wake) => wake.wake(),
            OffsetWaiterTarget::Client(changes, number) => changes.add(number, PartitionChangeKind::Any),
            OffsetWaiterTarget::Listener(listener) => listener.wake(),
        }
    }
}

/// The id of one waiter among those of its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct OffsetWaiterId(u64);

impl Default for LowestWakeOffset {
    fn default() -> Self {
        LowestWakeOffset(AtomicI64::new(i64::MAX))
    }
}

impl Waiters {
    /// Registers a request that `wake` wakes once, when the end of the log that these waiters watch, its high watermark
    /// or its durable end, passes `beyond`. The caller must read that end again after this, because it may have risen
    /// before.
    pub fn register(&self, beyond: Offset, wake: Wake) -> OffsetWaiterId {
        self.add(beyond, OffsetWaiterTarget::Request(wake))
    }

    /// Registers a fetching client: the partition's `number` is added to `changes` once, when the end of the log that
    /// these waiters watch passes `beyond`. The caller must read that end again after this, because it may have risen
    /// before.
    pub fn register_client(&self, beyond: Offset, changes: &Arc<ChangedPartitions>, number: u32) -> OffsetWaiterId {
        self.add(beyond, OffsetWaiterTarget::Client(Arc::clone(changes), number))
    }

    /// Registers a `listener` that is woken once, when the end of the log that these waiters watch passes `beyond`. It
    /// runs under the lock of the waiters, so it must not register or withdraw anything. The caller must read that end
    /// again after this, because it may have risen before.
    pub fn register_listener(&self, beyond: Offset, listener: Waker) -> OffsetWaiterId {
        self.add(beyond, OffsetWaiterTarget::Listener(listener))
    }

    fn add(&self, beyond: Offset, target: OffsetWaiterTarget) -> OffsetWaiterId {
        let mut registered = self.lock();
        let id = OffsetWaiterId(registered.next_id);
        registered.next_id += 1;
        registered.waiters.push(OffsetWaiter { id, beyond, target: Some(target) });
        // Under the lock, so that `wake_where` can't overwrite it with a value that lacks this waiter.
        self.wake_at.0.fetch_min(beyond.0, Ordering::Relaxed);
        // Pairs with the fence in `notify`: either the caller then reads the new end, or `notify` reads this offset.
        fence(Ordering::SeqCst);
        id
    }

    /// Removes a waiter, so that its request or client is not woken any more. Does nothing if it was woken
    /// already.
    pub fn withdraw(&self, id: OffsetWaiterId) {
        let mut registered = self.lock();
        let Ok(at) = registered.waiters.binary_search_by_key(&id, |waiter| waiter.id) else { return };
        // `wake_at` may stay lower than necessary. The next append then takes the lock in vain, and corrects it.
        registered.withdrawn += usize::from(registered.waiters[at].target.take().is_some());
        // Removed in bulk, so that each of many waiters doesn't move all others.
        if 2 * registered.withdrawn > registered.waiters.len() {
            registered.retain(|waiter| waiter.target.is_some());
        }
    }

    /// Wakes the waiters whose offset lies below `end`, the new end of the log. The caller must have published `end`
    /// before.
    pub fn notify(&self, end: Offset) {
        // Keeps the load of `wake_at` behind the caller's store of the new end; see `add`.
        fence(Ordering::SeqCst);
        if end.0 <= self.wake_at.0.load(Ordering::Relaxed) {
            return;
        }
        self.wake_where(|beyond| beyond < end);
    }

    /// Wakes all requests and clients that wait, because something else than the end has changed, such as the leader or
    /// the log start offset.
    pub fn notify_all(&self) {
        self.wake_where(|_| true);
    }

    /// Tells the fetching clients, which are followers, of a higher high watermark. They continue waiting for records.
    pub fn notify_high_watermark(&self) {
        for waiter in &self.lock().waiters {
            if let Some(OffsetWaiterTarget::Client(changes, number)) = &waiter.target {
                changes.add(*number, PartitionChangeKind::HighWatermark);
            }
        }
    }

    /// Wakes and removes the waiters for whose offset `is_due` returns `true`.
    fn wake_where(&self, is_due: impl Fn(Offset) -> bool) {
        let mut registered = self.lock();
        let mut lowest = i64::MAX;
        registered.retain(|waiter| {
            waiter.target.take_if(|_| is_due(waiter.beyond)).into_iter().for_each(OffsetWaiterTarget::wake);
            lowest = if waiter.target.is_some() { lowest.min(waiter.beyond.0) } else { lowest };
            waiter.target.is_some()
        });
        self.wake_at.0.store(lowest, Ordering::Relaxed);
    }

    fn lock(&self) -> MutexGuard<'_, RegisteredOffsetWaiters> {
        // A panic under this lock leaves the waiters in order.
        self.registered.lock()
    }
}

#[cfg(test)]
mod tests;
