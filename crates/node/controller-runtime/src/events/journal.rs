//! The latest events of a node in memory, in a bounded size.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use host::Clock;
use metadata::events::Event;
use parking_lot::{Condvar, Mutex};
use tokio::sync::watch;

use super::repeats::Repeats;
use super::timed_event::TimedEvent;

/// The size in bytes of the latest events that a node keeps at least, counted as in its files.
pub(super) const KEPT_BYTES: usize = 4 << 20;

/// The events that a node has.
#[derive(Debug, Default)]
pub struct KeptEvents {
    /// The events, the oldest first.
    pub events: Vec<Arc<TimedEvent>>,
    /// The time of the oldest event, if earlier ones may have been dropped for lack of room.
    pub kept_since_ms: Option<i64>,
}

/// The journal of a node's events. Clones share it.
#[derive(Clone, Default)]
pub struct EventJournal(Arc<SharedJournal>);

#[derive(Default)]
struct SharedJournal {
    state: Mutex<JournalState>,
    changed: Condvar,
    /// `true` once the journal has the events of earlier processes.
    is_loaded: watch::Sender<bool>,
    /// The milliseconds by which the node's clock is known to be ahead; behind if negative.
    clock_error_ms: AtomicI64,
}

#[derive(Default)]
struct JournalState {
    /// The events, the oldest first, each with its size in a file.
    events: VecDeque<(Arc<TimedEvent>, usize)>,
    bytes: usize,
    /// The number of the latest events that are in no file yet.
    unwritten: usize,
    has_dropped: bool,
    repeats: Repeats,
    is_stopping: bool,
}

impl EventJournal {
    /// Logs `event` as information, and keeps it.
    pub fn info(&self, event: Event) {
        self.keep(event.clone());
        tracing::info!(cause = event.cause, user = event.user, "{event}");
    }

    /// Logs `event` as a warning, and keeps it.
    pub fn warn(&self, event: Event) {
        self.keep(event.clone());
        tracing::warn!(cause = event.cause, user = event.user, "{event}");
    }

    /// Keeps an event that has a line in the log already.
    pub fn keep(&self, event: Event) {
        self.push(TimedEvent { time_ms: self.now_ms(), event });
    }

    /// Keeps an event that has a line in the log already, and that may be routine: its repeats are summed up.
    pub fn keep_routine(&self, event: Event) {
        let first = self.0.state.lock().repeats.add(TimedEvent { time_ms: self.now_ms(), event });
        first.into_iter().for_each(|first| self.push(first));
    }

    /// Logs `event` as a warning and keeps it, unless it is a repeat. Repeats are summed up.
    pub fn warn_routine(&self, event: Event) {
        let first = self.0.state.lock().repeats.add(TimedEvent { time_ms: self.now_ms(), event });
        if let Some(first) = first {
            self.warn(first.event);
        }
    }

    /// Corrects the times of further events for a clock that is ahead by `error_ms`, or behind if that is negative.
    pub fn correct_clock(&self, error_ms: i64) {
        self.0.clock_error_ms.store(error_ms, Ordering::Relaxed);
    }

    /// Returns all events, once those of earlier processes are read.
    pub async fn all(&self) -> KeptEvents {
        // The sender lives as long as this handle.
        let _ = self.0.is_loaded.subscribe().wait_for(|is_loaded| *is_loaded).await;
        let state = self.0.state.lock();
        let kept = state.events.iter().map(|(event, _)| Arc::clone(event));
        let mut events: Vec<_> = kept.chain(state.repeats.sums().map(Arc::new)).collect();
        let kept_since_ms = events.first().filter(|_| state.has_dropped).map(|oldest| oldest.time_ms);
        drop(state);
        events.sort_by_key(|event| event.time_ms);
        KeptEvents { events, kept_since_ms }
    }

    /// Puts the events of earlier processes, each with its size in a file, before those of this one.
    pub(super) fn load(&self, earlier: Vec<(TimedEvent, usize)>, has_dropped: bool) {
        let mut state = self.0.state.lock();
        for (event, bytes) in earlier.into_iter().rev() {
            state.events.push_front((Arc::new(event), bytes));
            state.bytes += bytes;
        }
        state.has_dropped |= has_dropped;
        state.drop_oldest();
        self.0.is_loaded.send_replace(true);
    }

    /// Waits for more than `known` events that are in no file, at most for `time_limit`. Returns all such events, and
    /// whether the node stops.
    pub(super) fn unwritten(&self, known: usize, time_limit: Duration) -> (Vec<Arc<TimedEvent>>, bool) {
        let is_idle = |state: &mut JournalState| state.unwritten <= known && !state.is_stopping;
        let mut state = self.0.state.lock();
        self.0.changed.wait_while_for(&mut state, is_idle, time_limit);
        let is_stopping = state.is_stopping;
        let sums = state.repeats.end(if is_stopping { i64::MAX } else { self.now_ms() });
        drop(state);
        sums.into_iter().for_each(|sum| self.push(sum));
        let state = self.0.state.lock();
        let new = state.events.range(state.events.len() - state.unwritten..);
        (new.map(|(event, _)| Arc::clone(event)).collect(), is_stopping)
    }

    /// Notes that the oldest `count` events that were in no file are in one now.
    pub(super) fn written(&self, count: usize) {
        let mut state = self.0.state.lock();
        state.unwritten = state.unwritten.saturating_sub(count);
    }

    /// Ends all waiting in [`EventJournal::unwritten`].
    pub(super) fn stop(&self) {
        self.0.state.lock().is_stopping = true;
        self.0.changed.notify_one();
    }

    fn now_ms(&self) -> i64 {
        Clock::real().now_ms() - self.0.clock_error_ms.load(Ordering::Relaxed)
    }

    fn push(&self, event: TimedEvent) {
        let bytes = event.line().len();
        let mut state = self.0.state.lock();
        state.events.push_back((Arc::new(event), bytes));
        (state.bytes, state.unwritten) = (state.bytes + bytes, state.unwritten + 1);
        state.drop_oldest();
        self.0.changed.notify_one();
    }
}

impl JournalState {
    fn drop_oldest(&mut self) {
        while let Some((_, bytes)) = self.events.front().filter(|(_, bytes)| self.bytes - bytes >= KEPT_BYTES) {
            (self.bytes, self.has_dropped) = (self.bytes - bytes, true);
            self.events.pop_front();
        }
        self.unwritten = self.unwritten.min(self.events.len());
    }
}
