//! One share of the memory budget, and the queue of frames that wait for memory from it.
//!
//! While enough is left, a reservation is one atomic operation. When too little is left, frames that want to grow wait
//! in order of age. One of them, the oldest, has the *overdraft*: it may exceed the share until it is complete. So
//! there is always progress, and never more than one frame beyond the share. Bytes that were received already, a small
//! number per connection, are charged without waiting.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::wake::Wake;

/// One share of the memory that the connections of all event loops may hold together.
#[derive(Debug)]
pub(crate) struct MemoryShare {
    /// The number of bytes left in the share; negative when more is charged than the share has.
    free: AtomicI64,
    next_age: AtomicU64,
    /// `true` while request frames wait for memory from the share, or one of them may exceed the share until it is
    /// complete.
    is_short: AtomicBool,
    queue: Mutex<FrameMemoryWaitQueue>,
}

/// The age of a request frame: a number that grows with each frame that needs memory, so the smaller is the older.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FrameArrivalOrder(u64);

#[derive(Debug, Default)]
struct FrameMemoryWaitQueue {
    waiting: BTreeMap<FrameArrivalOrder, FrameAwaitingMemory>,
    /// The request frame that may exceed the share of the memory budget until it is complete; `None` if there is none.
    overdraft: Option<FrameArrivalOrder>,
    /// The shortage that the last call of [`MemoryShare::shortage`] found, and the time at which it was first found.
    shortage: Option<(Shortage, Instant)>,
}

#[derive(Debug)]
struct FrameAwaitingMemory {
    bytes: usize,
    wake: Option<Wake>,
}

/// A shortage of memory: the oldest waiting request frame and the bytes that it needs, or `None` when no frame waits
/// but more is charged than the share of the memory budget has.
type Shortage = Option<(FrameArrivalOrder, usize)>;

impl MemoryShare {
    pub fn new(bytes: u64) -> MemoryShare {
        MemoryShare {
            free: AtomicI64::new(i64::try_from(bytes).unwrap_or(i64::MAX)),
            next_age: AtomicU64::new(0),
            is_short: AtomicBool::new(false),
            queue: Mutex::default(),
        }
    }

    /// Returns the age of a request frame that begins to need memory now.
    pub fn next_age(&self) -> FrameArrivalOrder {
        FrameArrivalOrder(self.next_age.fetch_add(1, Ordering::Relaxed))
    }

    /// Returns whether request frames wait for memory from this share, or one of them may exceed the share until it is
    /// complete.
    pub fn is_short(&self) -> bool {
        self.is_short.load(Ordering::Relaxed)
    }

    #[cfg(test)]
    pub fn free(&self) -> i64 {
        self.free.load(Ordering::Relaxed)
    }

    /// Returns for how long the present shortage has lasted: since the oldest waiting frame was first found waiting for
    /// this much memory, or more was first found charged than the share has. Zero without a shortage, and when a
    /// shortage is first found.
    pub fn shortage(&self, now: Instant) -> Duration {
        let mut queue = self.queue.lock();
        let oldest = queue.waiting.first_key_value().map(|(&age, waiting)| (age, waiting.bytes));
        // The frame with the overdraft may exceed the share, which harms nobody while no other frame waits.
        let is_exceeded = self.free.load(Ordering::Relaxed) < 0 && queue.overdraft.is_none();
        if oldest.is_none() && !is_exceeded {
            queue.shortage = None;
            return Duration::ZERO;
        }
        match queue.shortage {
            // Another oldest frame, or another need of it, is progress and starts the time again.
            Some((before, since)) if before == oldest => now.saturating_duration_since(since),
            _ => {
                queue.shortage = Some((oldest, now));
                Duration::ZERO
            }
        }
    }

    /// Charges `bytes` to the share at once, even if too few are left, for memory that is needed in any case.
    pub fn charge(&self, bytes: usize) {
        self.free.fetch_sub(bytes as i64, Ordering::AcqRel);
    }

    /// Reserves `bytes` of the share and returns `true` if enough are left and no frame waits; reserves nothing
    /// otherwise.
    pub fn try_reserve(&self, bytes: usize) -> bool {
        // A new frame must not overtake those that wait, or they could wait forever.
        !self.is_short() && self.try_take(bytes)
    }

    /// Gives `bytes` back to the share and wakes the oldest frame that waits for memory.
    pub fn release(&self, bytes: usize) {
        // `poll_reserve` sets the flag and then reads `free`; this is the reverse. With `SeqCst`, at least one side
        // sees the other, so no wake-up is lost.
        self.free.fetch_add(bytes as i64, Ordering::SeqCst);
        if self.is_short.load(Ordering::SeqCst) {
            self.queue.lock().wake_oldest();
        }
    }

    /// Reserves `bytes` for the frame of this age, or queues the frame until enough are left or it may exceed the
    /// share. The caller must call [`MemoryShare::finish`] when the frame is complete or given up.
    pub fn poll_reserve(&self, age: FrameArrivalOrder, bytes: usize, cx: &Context<'_>) -> Poll<()> {
        if self.try_reserve(bytes) {
            return Poll::Ready(());
        }
        let mut queue = self.queue.lock();
        // The flag is set before the second attempt. So a release in between either is seen by that attempt or wakes
        // the queue.
        self.is_short.store(true, Ordering::SeqCst);
        queue.waiting.insert(age, FrameAwaitingMemory { bytes, wake: Some(Wake::of(cx)) });
        let is_oldest = queue.waiting.first_key_value().is_some_and(|(&first, _)| first == age);
        // Only one frame has the overdraft, and keeps it until it is complete.
        let may_exceed = queue.overdraft.map_or(is_oldest, |holder| holder == age);
        if (is_oldest || may_exceed) && self.try_take(bytes) {
            self.unqueue(&mut queue, age);
            return Poll::Ready(());
        }
        if !may_exceed {
            return Poll::Pending;
        }
        // All memory may be held by partial frames that wait for more. Unless one may exceed the share, none completes.
        queue.overdraft = Some(age);
        self.charge(bytes);
        self.unqueue(&mut queue, age);
        Poll::Ready(())
    }

    /// Removes the request frame of this age from the queue for memory, and ends its right to exceed the share, because
    /// the frame is complete or given up.
    pub fn finish(&self, age: FrameArrivalOrder) {
        // The flag is set while any frame is queued or has the overdraft, so this frame has nothing to give up.
        if !self.is_short() {
            return;
        }
        let mut queue = self.queue.lock();
        if queue.overdraft == Some(age) {
            queue.overdraft = None;
        }
        self.unqueue(&mut queue, age);
    }

    /// Removes a request frame from the queue for memory, and wakes the oldest frame left, which tries again to reserve
    /// memory.
    fn unqueue(&self, queue: &mut FrameMemoryWaitQueue, age: FrameArrivalOrder) {
        queue.waiting.remove(&age);
        // One release may be enough for several frames, so each frame that leaves the queue wakes the next.
        queue.wake_oldest();
        self.is_short.store(queue.overdraft.is_some() || !queue.waiting.is_empty(), Ordering::SeqCst);
    }

    fn try_take(&self, bytes: usize) -> bool {
        let bytes = bytes as i64;
        let take = |free: i64| (free >= bytes).then(|| free - bytes);
        self.free.try_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok()
    }
}

impl FrameMemoryWaitQueue {
    /// Wakes the oldest request frame that waits for memory, unless that was done already. If the frame still has to
    /// wait, it queues again with a new waker.
    fn wake_oldest(&mut self) {
        if let Some(wake) = self.waiting.first_entry().and_then(|mut oldest| oldest.get_mut().wake.take()) {
            wake.wake();
        }
    }
}

#[cfg(test)]
mod tests;
