//! Flushes partitions whose logs must become durable: a queue, and the threads that take partitions from it (group
//! commit).
//!
//! One thread at a time flushes a partition. The next flush covers all batches that are appended while one is running,
//! so one `fdatasync` serves many of them.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use host::{Clock, Pool};
use metrics::Metrics;
use parking_lot::MutexGuard;
use record::sync::{AtomicU8, Mutex};

/// The largest number of partitions that are flushed at the same time in one log directory.
pub const FLUSHES_MAX: usize = 8;

/// A queue of partitions (`P`) to flush, which the threads of a pool take first come, first served. A clone is another
/// handle to the same queue.
pub struct FlushQueue<P>(Arc<SharedFlushQueue<P>>);

struct SharedFlushQueue<P> {
    /// The pool of threads that flush partitions. The reference is weak, because the last partition may be dropped on a
    /// thread of the pool, and a pool cannot wait for its own thread.
    pool: Weak<Pool>,
    metrics: Arc<Metrics>,
    flush: fn(&P),
    queue: Mutex<PendingFlushes<P>>,
}

/// The partitions that wait for a flush, with the number of threads that flush. Each partition is queued at most once,
/// which bounds the length.
struct PendingFlushes<P> {
    partitions: VecDeque<Arc<P>>,
    workers: usize,
}

/// The state of one partition's flush: none requested, queued, or running.
#[derive(Default)]
pub struct FlushState(AtomicU8);

/// No flush of the partition is requested.
const IDLE: u8 = 0;
/// The partition waits in the queue for its flush.
const QUEUED: u8 = 1;
/// A thread is flushing the partition.
const RUNNING: u8 = 2;
/// A thread is flushing the partition, and another flush was requested meanwhile.
const RUNNING_AGAIN: u8 = 3;

impl<P> Clone for FlushQueue<P> {
    fn clone(&self) -> Self {
        FlushQueue(Arc::clone(&self.0))
    }
}

impl<P: AsRef<FlushState> + Send + Sync + 'static> FlushQueue<P> {
    /// Creates an empty queue. The threads of `pool` take partitions from it and call `flush` with each. Nothing else
    /// may use `pool`, because [`FlushQueue::add`] must not block. Once the caller drops the pool, the queue flushes
    /// nothing more.
    pub fn new(pool: &Arc<Pool>, metrics: Arc<Metrics>, flush: fn(&P)) -> FlushQueue<P> {
        let queue = Mutex::new(PendingFlushes { partitions: VecDeque::new(), workers: 0 });
        FlushQueue(Arc::new(SharedFlushQueue { pool: Arc::downgrade(pool), metrics, flush, queue }))
    }

    /// Returns the clock of the node.
    pub(super) fn clock(&self) -> &Clock {
        &self.0.metrics.clock
    }

    /// Requests a flush of everything that the partition's log holds now.
    pub fn add(&self, partition: &Arc<P>) {
        let state: &FlushState = (**partition).as_ref();
        if state.request() {
            self.enqueue(Arc::clone(partition));
        }
    }

    fn enqueue(&self, partition: Arc<P>) {
        let Some(pool) = self.0.pool.upgrade() else { return };
        let mut queue = self.0.lock();
        queue.partitions.push_back(partition);
        // Workers end under this lock and only with an empty queue, so one of them will take the partition.
        if queue.workers >= FLUSHES_MAX {
            return;
        }
        queue.workers += 1;
        drop(queue);
        let worker = self.clone();
        pool.run(Box::new(move || worker.work()));
    }

    /// Flushes partitions on the calling thread until the queue is empty.
    fn work(&self) {
        let worker = FlushWorkerGuard(&self.0);
        while let Some(partition) = worker.0.next() {
            let state: &FlushState = (*partition).as_ref();
            // Before the flush reads the log end: a request from now on may concern later records, and causes another
            // flush.
            state.begin();
            worker.0.metrics.time_flush(|| (worker.0.flush)(&partition));
            // A busy partition goes to the end of the queue, so that the others get their turn.
            if state.end() {
                self.0.lock().partitions.push_back(partition);
            }
        }
    }
}

/// A thread that flushes partitions. When it panics, another may take its place; the log that it flushed is out of
/// service then.
struct FlushWorkerGuard<'s, P>(&'s SharedFlushQueue<P>);

impl<P> Drop for FlushWorkerGuard<'_, P> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.lock().workers -= 1;
        }
    }
}

impl<P> SharedFlushQueue<P> {
    /// Returns the next partition to flush. Returns `None` when the queue is empty: the calling thread no longer counts
    /// as a worker and must end.
    fn next(&self) -> Option<Arc<P>> {
        let mut queue = self.lock();
        let next = queue.partitions.pop_front();
        // Under the same lock as the empty queue, so that `enqueue` never counts on a worker that is ending.
        queue.workers -= usize::from(next.is_none());
        next
    }

    fn lock(&self) -> MutexGuard<'_, PendingFlushes<P>> {
        // No flush runs under this lock, so a panic leaves the queue in order.
        self.queue.lock()
    }
}

impl FlushState {
    /// Records the request for a flush of the partition. Returns whether the caller must put the partition in the
    /// queue.
    fn request(&self) -> bool {
        let before = self.0.try_update(Ordering::AcqRel, Ordering::Acquire, |state| match state {
            IDLE => Some(QUEUED),
            // The running flush may have read the log end before the caller's records.
            RUNNING => Some(RUNNING_AGAIN),
            // A flush that has not begun yet covers the caller's records.
            _ => None,
        });
        before == Ok(IDLE)
    }

    fn begin(&self) {
        self.0.store(RUNNING, Ordering::Release);
    }

    /// Records the end of the partition's flush. Returns whether the caller must put the partition in the queue again.
    fn end(&self) -> bool {
        let before = self.0.try_update(Ordering::AcqRel, Ordering::Acquire, |state| {
            Some(if state == RUNNING_AGAIN { QUEUED } else { IDLE })
        });
        before == Ok(RUNNING_AGAIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_queued_once_and_again_for_what_came_during_its_flush() {
        let state = FlushState::default();
        assert_eq!((state.request(), state.request()), (true, false));
        state.begin();
        assert_eq!((state.request(), state.request()), (false, false));
        assert!(state.end(), "a flush was requested during the flush");
        assert!(!state.request(), "the partition is in the queue already");
        state.begin();
        assert!(!state.end());
        assert!(state.request());
    }
}
