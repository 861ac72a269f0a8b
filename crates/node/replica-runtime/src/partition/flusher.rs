//! The state of a partition's flushes. `flushes` has their steps, and `flush_queue` the threads that take them.

mod flush_queue;
mod flushes;

use std::sync::atomic::Ordering;

use record::sync::{AtomicI64, Mutex};
use record::{Offset, Timestamp};

use super::offset_waiters::Waiters;
use flush_queue::FlushState;
pub use flush_queue::{FLUSHES_MAX, FlushQueue};
pub use flushes::FlushHold;

/// The state of the flushes of a partition `P`.
pub struct Flusher<P> {
    queue: FlushQueue<P>,
    state: FlushState,
    /// The produce requests and the requests to coordinators that wait until their records are on disk.
    waiters: Waiters,
    /// The lock that is held while the log's files are synced. The kernel reports a write error to one sync only, so a
    /// second sync at the same time could miss it and call the records durable.
    syncing: Mutex<()>,
    /// The log end offset of the partition at its latest failed flush. Records below this offset that were not on disk
    /// then can never count as durable.
    failed_below: AtomicI64,
}

impl<P: AsRef<FlushState> + Send + Sync + 'static> Flusher<P> {
    /// Creates the state of a partition whose flushes run on the threads of `queue`.
    pub fn new(queue: FlushQueue<P>) -> Flusher<P> {
        Flusher {
            queue,
            state: FlushState::default(),
            waiters: Waiters::default(),
            syncing: Mutex::new(()),
            failed_below: AtomicI64::new(i64::MIN),
        }
    }

    /// Returns the requests that wait until the durable end rises.
    pub fn waiters(&self) -> &Waiters {
        &self.waiters
    }

    /// Returns whether a flush of the records below `end` has failed.
    pub fn has_failed(&self, end: Offset) -> bool {
        end.0 <= self.failed_below.load(Ordering::Acquire)
    }

    /// Returns the time on the clock of the flush threads.
    pub fn now(&self) -> Timestamp {
        Timestamp(self.queue.clock().stamp_ms())
    }
}
