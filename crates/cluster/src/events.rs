//! The journal of a node's events. It keeps the latest ones in memory, and a thread of its own copies them to files.
//! So neither an event nor a request for events waits for a disk.

mod files;
mod repeats;
pub mod wire_form;

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use host::Clock;
use metadata::events::Event;
use tokio::sync::watch;

pub use files::EventFilesThread;
use repeats::Repeats;

/// The size in bytes of the latest events that a node keeps at least, counted as in its files.
const KEPT_BYTES: usize = 4 << 20;

/// An event with its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedEvent {
    /// The time in milliseconds since 1970.
    pub time_ms: i64,
    /// What has happened.
    pub event: Event,
}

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
        self.push(now(event));
    }

    /// Keeps an event that has a line in the log already, and that may be routine: its repeats are summed up.
    pub fn keep_routine(&self, event: Event) {
        let first = self.lock().repeats.add(now(event));
        first.into_iter().for_each(|first| self.push(first));
    }

    /// Returns all events, once those of earlier processes are read.
    pub async fn all(&self) -> KeptEvents {
        // The sender lives as long as this handle.
        let _ = self.0.is_loaded.subscribe().wait_for(|is_loaded| *is_loaded).await;
        let state = self.lock();
        let kept = state.events.iter().map(|(event, _)| Arc::clone(event));
        let mut events: Vec<_> = kept.chain(state.repeats.sums().map(Arc::new)).collect();
        let kept_since_ms = events.first().filter(|_| state.has_dropped).map(|oldest| oldest.time_ms);
        drop(state);
        events.sort_by_key(|event| event.time_ms);
        KeptEvents { events, kept_since_ms }
    }

    fn push(&self, event: TimedEvent) {
        let bytes = files::line(&event).len();
        let mut state = self.lock();
        state.events.push_back((Arc::new(event), bytes));
        (state.bytes, state.unwritten) = (state.bytes + bytes, state.unwritten + 1);
        state.drop_oldest();
        self.0.changed.notify_one();
    }

    fn lock(&self) -> MutexGuard<'_, JournalState> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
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

fn now(event: Event) -> TimedEvent {
    TimedEvent { time_ms: Clock::real().now_ms(), event }
}
