//! Wakes one parked fetch at a time, so that a record costs the same however many members wait for it.
//!
//! A share partition with records *calls* the fetcher that has waited longest. That fetcher's attempt calls the next
//! one if records are left. A fetcher that ends without such an attempt must pass the call on.

use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use net::wake::Wake;
use parking_lot::{Mutex, MutexGuard};

/// Wakes the fetch of one share session.
#[derive(Default)]
pub struct FetchSignal(Mutex<SignalState>);

#[derive(Default)]
enum SignalState {
    /// The session has no fetch that waits for records.
    #[default]
    Idle,
    /// A fetch makes an attempt, or is parked with this waker.
    Listening(Option<Wake>),
    /// The fetch must make another attempt.
    Called,
}

/// One share session as one of its share partitions sees it. Locks order the accesses to its flags.
pub struct Fetcher {
    signal: Arc<FetchSignal>,
    /// `true` while the fetcher is among the [`WaitingFetchers`].
    is_queued: AtomicBool,
    /// `true` from a call until the fetcher has tried to acquire records, or has passed the call on.
    has_call: AtomicBool,
    /// `true` once the stored state was read after the fetcher came. Before, the group's offsets may have been reset.
    is_admitted: AtomicBool,
}

/// The fetchers that found no records in a share partition, oldest first. Some may have stopped waiting since.
#[derive(Default)]
pub struct WaitingFetchers(Mutex<FetcherQueue>);

#[derive(Default)]
struct FetcherQueue {
    fetchers: VecDeque<Weak<Fetcher>>,
    /// `true` while the log will report its next records.
    is_watching: bool,
    /// `true` while the log will report the next move of its start offset.
    is_watching_start: bool,
}

/// Calls one of the waiting fetchers when the log start offset has moved.
pub struct LogStartListener(pub Arc<WaitingFetchers>);

impl FetchSignal {
    /// Accepts calls from now on. A fetch does this before each attempt, so it misses no change.
    pub fn listen(&self) {
        *lock(&self.0) = SignalState::Listening(None);
    }

    /// Accepts no more calls, and wakes a fetch that is still parked.
    pub fn stop_listening(&self) {
        if let SignalState::Listening(Some(wake)) = std::mem::take(&mut *lock(&self.0)) {
            wake.wake();
        }
    }

    /// Returns `Ready` if the fetch must make another attempt. Otherwise the next call wakes the task of `cx`.
    pub fn poll_called(&self, cx: &Context<'_>) -> Poll<()> {
        let SignalState::Listening(wake) = &mut *lock(&self.0) else { return Poll::Ready(()) };
        if !wake.as_ref().is_some_and(|wake| wake.will_wake(cx)) {
            *wake = Some(Wake::of(cx));
        }
        Poll::Pending
    }
}

impl Fetcher {
    pub fn new(signal: &Arc<FetchSignal>) -> Arc<Fetcher> {
        let (is_queued, has_call, is_admitted) = Default::default();
        Arc::new(Fetcher { signal: Arc::clone(signal), is_queued, has_call, is_admitted })
    }

    /// Wakes the session's fetch. Returns `false` if there is none, or if another call came first.
    pub fn call(&self) -> bool {
        let mut state = lock(&self.signal.0);
        let SignalState::Listening(wake) = &mut *state else { return false };
        let wake = wake.take();
        *state = SignalState::Called;
        self.has_call.store(true, Relaxed);
        drop(state);
        wake.into_iter().for_each(Wake::wake);
        true
    }

    /// Returns whether the fetcher was called since the last time.
    pub fn take_call(&self) -> bool {
        self.has_call.swap(false, Relaxed)
    }

    pub fn is_admitted(&self) -> bool {
        self.is_admitted.load(Relaxed)
    }

    /// Lets the fetcher acquire records, and wakes its fetch.
    pub fn admit(&self) {
        self.is_admitted.store(true, Relaxed);
        self.call();
    }
}

impl WaitingFetchers {
    /// Adds a fetcher at the end, unless it has a place already.
    pub fn add(&self, fetcher: &Arc<Fetcher>) {
        let mut queue = lock(&self.0);
        if !fetcher.is_queued.swap(true, Relaxed) {
            queue.fetchers.push_back(Arc::downgrade(fetcher));
        }
    }

    pub fn remove(&self, fetcher: &Arc<Fetcher>) {
        lock(&self.0).fetchers.retain(|queued| queued.as_ptr() != Arc::as_ptr(fetcher));
    }

    /// Calls the first fetcher that listens. Returns `false` if there is none. Those before it lose their places: they
    /// come back with their next attempts.
    pub fn call_next(&self) -> bool {
        let mut queue = lock(&self.0);
        while let Some(queued) = queue.fetchers.pop_front() {
            let Some(fetcher) = queued.upgrade() else { continue };
            fetcher.is_queued.store(false, Relaxed);
            if fetcher.call() {
                return true;
            }
        }
        false
    }

    /// Returns `true` if the caller must register this value with the log, because fetchers wait and it isn't yet.
    pub fn begin_watching(&self) -> bool {
        let mut queue = lock(&self.0);
        !queue.fetchers.is_empty() && !std::mem::replace(&mut queue.is_watching, true)
    }

    /// Returns `true` if the caller must register a [`LogStartListener`], because fetchers wait and there is none.
    pub fn begin_watching_start(&self) -> bool {
        let mut queue = lock(&self.0);
        !queue.fetchers.is_empty() && !std::mem::replace(&mut queue.is_watching_start, true)
    }
}

/// The log has grown.
impl std::task::Wake for WaitingFetchers {
    fn wake(self: Arc<Self>) {
        lock(&self.0).is_watching = false;
        self.call_next();
    }
}

impl std::task::Wake for LogStartListener {
    fn wake(self: Arc<Self>) {
        lock(&self.0.0).is_watching_start = false;
        self.0.call_next();
    }
}

/// Locks a mutex whose value no panic leaves half changed.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_wakes_only_the_oldest_fetcher_that_listens() {
        let waiting = WaitingFetchers::default();
        let fetchers = [(); 4].map(|()| Fetcher::new(&Arc::default()));
        for fetcher in fetchers.iter().chain(&fetchers) {
            fetcher.signal.listen();
            waiting.add(fetcher);
        }
        fetchers[0].signal.stop_listening();
        waiting.remove(&fetchers[2]);
        let call = || (waiting.call_next(), fetchers.each_ref().map(|fetcher| fetcher.take_call()));
        assert_eq!(call(), (true, [false, true, false, false]));
        assert_eq!(call(), (true, [false, false, false, true]));
        assert_eq!(call(), (false, [false; 4]));
    }

    #[test]
    fn a_session_takes_one_call_for_each_attempt() {
        let signal = Arc::new(FetchSignal::default());
        let (first, second) = (Fetcher::new(&signal), Fetcher::new(&signal));
        signal.listen();
        assert_eq!((first.call(), second.call()), (true, false));
        assert!(signal.poll_called(&Context::from_waker(std::task::Waker::noop())).is_ready());
    }
}
