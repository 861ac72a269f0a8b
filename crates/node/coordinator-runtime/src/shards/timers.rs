//! The thread that runs the timers of all shards, such as those for the sessions of group members.
//!
//! A shard sets a timer only when it must run earlier than the one that it set before. A heartbeat, which moves the end
//! of a session, therefore sets none: the old timer expires, and the shard finds nothing to do.

use std::collections::{BTreeSet, HashMap};
use std::io;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use host::Clock;
use metrics::{Metrics, ThreadExitFlagGuard};
use parking_lot::{Condvar, Mutex};

/// The timers of many owners of type `T`, such as the shards of `__consumer_offsets`. Each owner is registered under an
/// id.
pub struct ShardTimers<T> {
    state: Mutex<TimerQueue<T>>,
    changed: Condvar,
}

struct TimerQueue<T> {
    /// The timers that are set: the times at which they expire, on the monotonic clock, with the ids of their owners.
    due: BTreeSet<(Duration, u64)>,
    owners: HashMap<u64, Weak<T>>,
    next_id: u64,
    is_stopped: bool,
}

impl<T> Default for ShardTimers<T> {
    fn default() -> ShardTimers<T> {
        let state = TimerQueue { due: BTreeSet::new(), owners: HashMap::new(), next_id: 0, is_stopped: false };
        ShardTimers { state: Mutex::new(state), changed: Condvar::new() }
    }
}

impl<T> ShardTimers<T> {
    /// Registers an owner of timers and returns its id, with which the owner sets timers.
    pub fn register(&self, owner: &Weak<T>) -> u64 {
        let mut state = self.state.lock();
        let id = state.next_id;
        state.next_id += 1;
        state.owners.insert(id, Weak::clone(owner));
        id
    }

    /// Removes an owner of timers and all timers that it has set.
    pub fn remove(&self, id: u64) {
        let mut state = self.state.lock();
        state.owners.remove(&id);
        state.due.retain(|(_, owner)| *owner != id);
    }

    /// Sets a timer for the owner `id`. It expires at `at` on the monotonic clock.
    pub fn set(&self, id: u64, at: Duration) {
        let mut state = self.state.lock();
        let is_first = state.due.first().is_none_or(|first| at < first.0);
        state.due.insert((at, id));
        drop(state);
        // The thread sleeps until the first timer, so a later one need not wake it.
        if is_first {
            self.changed.notify_one();
        }
    }

    fn stop(&self) {
        self.state.lock().is_stopped = true;
        self.changed.notify_one();
    }

    /// Waits until a timer expires, and returns its owner; `None` once the timers are stopped.
    fn next(&self, clock: &Clock) -> Option<Weak<T>> {
        let mut state = self.state.lock();
        loop {
            if state.is_stopped {
                return None;
            }
            let now = clock.monotonic();
            let wait = state.due.first().map(|(at, _)| at.saturating_sub(now));
            match wait {
                None => self.changed.wait(&mut state),
                Some(Duration::ZERO) => {
                    let due = state.due.pop_first();
                    let owner = due.and_then(|(_, id)| state.owners.get(&id).map(Weak::clone));
                    if owner.is_some() {
                        return owner;
                    }
                }
                Some(wait) => {
                    self.changed.wait_for(&mut state, wait);
                }
            }
        }
    }
}

/// The running thread that waits for timers and calls a function with the owner of each that expires.
pub struct TimersThread<T> {
    timers: Arc<ShardTimers<T>>,
    thread: JoinHandle<()>,
}

impl<T: Send + Sync + 'static> TimersThread<T> {
    /// Starts the thread that waits for timers. It calls `expired` with the owner of each timer that expires.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        timers: &Arc<ShardTimers<T>>,
        metrics: &Arc<Metrics>,
        expired: fn(&Arc<T>),
    ) -> io::Result<TimersThread<T>> {
        let guard = ThreadExitFlagGuard { metrics: Arc::clone(metrics), flag: |metrics| &metrics.coordinators_ended };
        let (waited_for, clock) = (Arc::clone(timers), metrics.clock.clone());
        let thread = thread::Builder::new().name("coordinators".to_owned()).spawn(move || {
            let _guard = guard;
            // `next` has released the lock of the timers: an owner sets timers while it holds its own lock.
            while let Some(owner) = waited_for.next(&clock) {
                owner.upgrade().inspect(expired);
            }
        })?;
        Ok(TimersThread { timers: Arc::clone(timers), thread })
    }

    /// Ends the thread that waits for timers. If the thread is making a call for an expired timer, this call ends
    /// first.
    pub fn stop(self) {
        self.timers.stop();
        if self.thread.join().is_err() {
            tracing::error!("the thread that runs the timers of consumer groups panicked");
        }
    }
}
