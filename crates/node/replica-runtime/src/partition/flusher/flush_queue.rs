//! Flushes the partitions of one log directory whose logs must become durable (group commit).
//!
//! ```text
//! add --> waiting --round--> one sync of the flush journal for all with a few new batches
//!                     +----> alone --> a sync of the log's own files, several side by side
//! ```
//!
//! One round runs at a time, and takes all partitions that have come during the one before. One thread at a time
//! flushes a partition, and its next flush covers all batches that were appended meanwhile.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::thread::{self, ThreadId};

use host::{Clock, Pool};
use metrics::Metrics;
use record::sync::{AtomicU8, Mutex};
use storage::Flush;

/// The largest number of threads that flush at the same time in one log directory.
pub const FLUSHES_MAX: usize = 8;

/// A queue of partitions (`P`) to flush, which the threads of a pool take first come, first served. A clone is another
/// handle to the same queue.
pub struct FlushQueue<P>(Arc<SharedFlushQueue<P>>);

/// The functions with which a [`FlushQueue`] flushes a partition.
pub struct FlushSteps<P> {
    /// Syncs the files of the partition, and wakes the requests that wait for that.
    pub(super) flush_alone: fn(&P),
    /// Adds the new batches of the partition to the flush journal; `None` if it must be flushed alone.
    pub(super) begin_journaled: fn(&P) -> Option<Flush>,
    /// Runs the result of `begin_journaled`, and wakes the requests that wait for it.
    pub(super) run_journaled: fn(&P, Flush),
}

struct SharedFlushQueue<P> {
    /// The pool of threads that flush partitions. The reference is weak, because the last partition may be dropped on a
    /// thread of the pool, and a pool cannot wait for its own thread.
    pool: Weak<Pool>,
    metrics: Arc<Metrics>,
    steps: FlushSteps<P>,
    queue: Mutex<PendingFlushes<P>>,
}

/// The partitions that wait for a flush, and what the threads do. Each partition is queued at most once, which bounds
/// the length.
struct PendingFlushes<P> {
    waiting: Vec<Arc<P>>,
    alone: VecDeque<Arc<P>>,
    /// The threads that are about to add further partitions.
    holders: Vec<ThreadId>,
    has_round: bool,
    /// The number of threads that flush a partition alone.
    flushing_alone: usize,
}

/// The next work of a thread.
enum FlushJob<P> {
    Round(Vec<Arc<P>>),
    Alone(Arc<P>),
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

impl<P> PartialEq for FlushQueue<P> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl<P: AsRef<FlushState> + Send + Sync + 'static> FlushQueue<P> {
    /// Creates an empty queue, whose partitions the threads of `pool` flush by `steps`. Nothing else may fill `pool`,
    /// because [`FlushQueue::add`] must not block. Once the caller drops the pool, the queue flushes nothing more.
    pub fn new(pool: &Arc<Pool>, metrics: Arc<Metrics>, steps: FlushSteps<P>) -> FlushQueue<P> {
        let (waiting, alone, holders) = Default::default();
        let queue = Mutex::new(PendingFlushes { waiting, alone, holders, has_round: false, flushing_alone: 0 });
        FlushQueue(Arc::new(SharedFlushQueue { pool: Arc::downgrade(pool), metrics, steps, queue }))
    }

    /// Returns the clock of the node.
    pub(super) fn clock(&self) -> &Clock {
        &self.0.metrics.clock
    }

    /// Requests a flush of everything that the partition's log holds now.
    pub fn add(&self, partition: &Arc<P>) {
        let is_new = state_of(partition).request();
        self.change(|queue| {
            queue.waiting.extend(is_new.then(|| Arc::clone(partition)));
            !queue.holders.contains(&thread::current().id())
        });
    }

    /// Returns whether a flush of `partition` is under way, or a thread may be about to request one.
    pub(super) fn expects(&self, partition: &Arc<P>) -> bool {
        !self.0.queue.lock().holders.is_empty() || state_of(partition).0.load(Ordering::Acquire) != IDLE
    }

    /// Keeps the calling thread's [`FlushQueue::add`] from starting a flush, so that the partitions of a request get
    /// into one round. Other threads still start flushes: this one may hang in an append to another disk.
    pub(super) fn hold(&self) {
        self.0.queue.lock().holders.push(thread::current().id());
    }

    /// Ends the calling thread's [`FlushQueue::hold`], and starts the flushes.
    pub(super) fn end_hold(&self) {
        self.change(|queue| {
            queue.holders.retain(|holder| *holder != thread::current().id());
            true
        });
    }

    /// Applies `change` to the queue. If it returns `true`, starts a thread for each job that may begin.
    fn change(&self, change: impl FnOnce(&mut PendingFlushes<P>) -> bool) {
        let mut queue = self.0.queue.lock();
        if !change(&mut queue) {
            return;
        }
        let jobs: Vec<_> = std::iter::from_fn(|| queue.next_job()).collect();
        drop(queue);
        let Some(pool) = self.0.pool.upgrade() else { return };
        for job in jobs {
            let worker = self.clone();
            pool.run(Box::new(move || worker.work(job)));
        }
    }

    /// Does `first` on the calling thread, and then further jobs until none may begin.
    fn work(&self, first: FlushJob<P>) {
        let mut next = Some(first);
        while let Some(job) = next.take() {
            let is_round = matches!(job, FlushJob::Round(_));
            let mut flushed = match job {
                FlushJob::Round(partitions) => self.round(partitions),
                FlushJob::Alone(partition) => {
                    state_of(&partition).begin();
                    self.0.metrics.time_flush(|| _ = contained(|| (self.0.steps.flush_alone)(&partition)));
                    vec![partition]
                }
            };
            flushed.retain(|partition| state_of(partition).end());
            self.change(|queue| {
                queue.waiting.extend(flushed);
                if is_round {
                    queue.has_round = false
                } else {
                    queue.flushing_alone -= 1
                }
                next = queue.next_job();
                true
            });
        }
    }

    /// Flushes those of `partitions` together that the flush journal takes, and returns them.
    fn round(&self, partitions: Vec<Arc<P>>) -> Vec<Arc<P>> {
        let (mut journaled, mut alone) = (Vec::new(), Vec::new());
        for partition in partitions {
            // Before the flush reads the log end: a request from now on may concern later records, and causes another
            // flush.
            state_of(&partition).begin();
            match contained(|| (self.0.steps.begin_journaled)(&partition)).flatten() {
                Some(flush) => journaled.push((partition, flush)),
                None => alone.push(partition),
            }
        }
        self.change(|queue| {
            queue.alone.extend(alone);
            true
        });
        let (journaled, flushes): (Vec<_>, Vec<_>) = journaled.into_iter().unzip();
        if !journaled.is_empty() {
            let run =
                |(partition, flush): (&Arc<P>, _)| _ = contained(|| (self.0.steps.run_journaled)(partition, flush));
            self.0.metrics.time_flush(|| journaled.iter().zip(flushes).for_each(run));
        }
        journaled
    }
}

impl<P> PendingFlushes<P> {
    /// Takes a job that may begin now. One thread is reserved for rounds, so that small flushes never wait for large
    /// ones.
    fn next_job(&mut self) -> Option<FlushJob<P>> {
        if !self.has_round && !self.waiting.is_empty() {
            // The only busy partition needs one sync anyway, and so its batches are not written twice.
            if self.waiting.len() > 1 || self.flushing_alone > 0 {
                self.has_round = true;
                return Some(FlushJob::Round(std::mem::take(&mut self.waiting)));
            }
            self.alone.extend(self.waiting.pop());
        }
        let partition = self.alone.pop_front_if(|_| self.flushing_alone < FLUSHES_MAX - 1)?;
        self.flushing_alone += 1;
        Some(FlushJob::Alone(partition))
    }
}

fn state_of<P: AsRef<FlushState>>(partition: &Arc<P>) -> &FlushState {
    (**partition).as_ref()
}

/// Runs one step for one partition. A panic takes only the log of that partition out of service.
fn contained<R>(step: impl FnOnce() -> R) -> Option<R> {
    catch_unwind(AssertUnwindSafe(step)).ok()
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
