//! The parts that readers have asked for: queued, downloaded, or failed.
//!
//! Readers share a download, and it outlives the fetch that has begun it. Downloads take their turns in order, and wait
//! for room. A new part stays until it is read or a few seconds have passed, so more readers than the cache holds slow
//! each other down, but don't take away each other's parts.
//!
//! A consumer takes a part of a chunk from each of its partitions in turn, and they may be far more than the cache
//! holds. So once unread chunks fill half of it, only a fetch that gets no records at all starts downloads. The
//! consumer then finishes the chunks that it has begun.

use std::collections::HashMap;
use std::task::Waker;
use std::time::Duration;

use host::Clock;
use parking_lot::{Condvar, Mutex};
use tier::{Loaded, Part, TierError};

use super::lazy_pool::LazyPool;

/// The time for which a downloaded part waits for its reader although others need its room.
const GRACE: Duration = Duration::from_secs(5);
/// The time after its last use at which a consumed part goes. The kernel writes files to the disk only after 30 s.
const IDLE: Duration = Duration::from_secs(20);
/// The time for which any other part waits for its reader, who may poll once in `max.poll.interval.ms`.
const UNREAD_IDLE: Duration = Duration::from_secs(10 * 60);
/// The pause after a failed download.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const ROOM_POLL: Duration = Duration::from_millis(50);
/// The largest number of unfinished downloads. Further readers ask again with their next fetch.
const QUEUED_MAX: usize = 2048;
/// The number of unfinished downloads from which only a fetch without records starts further ones.
const QUEUED_FOR_SPARE: usize = 64;
/// The number of unfinished downloads from which nobody reads ahead.
const QUEUED_FOR_READ_AHEAD: usize = 20;

/// The reason for which a reader asks for a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Demand {
    Now,
    /// The reader needs the part, but may have other records to read.
    /// The download starts only while unread chunks fill less than half of the cache.
    Spare,
    /// The reader will probably need the part. It gets it only if that delays nobody.
    Ahead,
}

/// The result of asking for a part.
#[derive(PartialEq, Eq)]
pub enum Request {
    /// The caller must download the part.
    New,
    Noted,
}

/// The parts of one kind, within a capacity, and the threads that download them.
pub struct Cache {
    pub pool: LazyPool,
    capacity: u64,
    clock: Clock,
    state: Mutex<State>,
    freed: Condvar,
}

#[derive(Default)]
struct State {
    entries: HashMap<Part, Entry>,
    /// The sum of the weights.
    weight: u64,
    queued: usize,
    /// The last time at which a reader got no spare room.
    crowded_at: Option<Duration>,
}

#[derive(Default)]
struct Entry {
    /// The result of the latest download, and its time.
    result: Option<(Result<Loaded, TierError>, Duration)>,
    is_queued: bool,
    weight: u64,
    used_at: Duration,
    is_ahead: bool,
    is_consumed: bool,
    wakers: Vec<Waker>,
}

impl Cache {
    pub fn new(pool: LazyPool, capacity: u64, clock: Clock) -> Cache {
        Cache { pool, capacity, clock, state: Mutex::default(), freed: Condvar::new() }
    }

    /// Notes that a reader wants `part`. `waker` is woken when a download for which the reader waits has ended.
    pub fn request(&self, part: Part, demand: Demand, waker: &Waker) -> Request {
        let (now, state) = (self.clock.monotonic(), &mut *self.state.lock());
        if !state.entries.contains_key(&part) && !self.admits(state, part, demand) {
            return Request::Noted;
        }
        let entry = state.entries.entry(part).or_default();
        let is_due = entry.result.as_ref().is_none_or(|(result, at)| result.is_err() && now >= *at + RETRY_PAUSE);
        let is_new = is_due && !std::mem::replace(&mut entry.is_queued, true);
        if entry.is_queued && demand != Demand::Ahead && entry.wakers.iter().all(|one| one.data() != waker.data()) {
            entry.wakers.push(waker.clone());
        }
        entry.used_at = now;
        entry.is_ahead |= demand == Demand::Ahead;
        state.queued += usize::from(is_new);
        if is_new { Request::New } else { Request::Noted }
    }

    fn admits(&self, state: &mut State, part: Part, demand: Demand) -> bool {
        let now = self.clock.monotonic();
        let was_crowded = |lately| state.crowded_at.is_some_and(|at| now < at + lately);
        match demand {
            Demand::Now => state.queued < QUEUED_MAX,
            // A fetch asks for thousands of partitions within a moment, and each look for room visits all entries.
            Demand::Spare if was_crowded(ROOM_POLL) || state.queued >= QUEUED_FOR_SPARE => false,
            Demand::Spare => {
                let has_room = self.has_room(state, part, now);
                state.crowded_at = if has_room { state.crowded_at } else { Some(now) };
                has_room
            }
            Demand::Ahead => {
                !was_crowded(GRACE) && state.queued < QUEUED_FOR_READ_AHEAD && self.has_room(state, part, now)
            }
        }
    }

    /// Returns whether the chunks that readers still want leave half of the cache free. An index always has room.
    fn has_room(&self, state: &State, part: Part, now: Duration) -> bool {
        let unread = state.entries.values().filter(|entry| !entry.is_consumed && now < entry.used_at + IDLE);
        !matches!(part, Part::Chunk(..))
            || unread.map(|entry| entry.weight).sum::<u64>() + state.queued as u64 * part.bytes() < self.capacity / 2
    }

    /// Returns whether a reader has just got no spare room.
    pub fn is_crowded(&self) -> bool {
        self.state.lock().crowded_at.is_some_and(|at| self.clock.monotonic() < at + ROOM_POLL)
    }

    pub fn has(&self, part: Part) -> bool {
        self.state.lock().entries.contains_key(&part)
    }

    pub fn result(&self, part: Part) -> Result<Loaded, TierError> {
        let state = self.state.lock();
        let result = state.entries.get(&part).and_then(|entry| entry.result.as_ref());
        result.map_or(Err(TierError::Pending), |(result, _)| result.clone())
    }

    /// Blocks until `part` has room for its `weight`.
    pub fn await_room(&self, part: Part, weight: u64) {
        // Declared first, so that their files are closed after the lock is released.
        let mut evicted = Vec::new();
        let mut state = self.state.lock();
        while state.weight > 0 && state.weight.saturating_add(weight) > self.capacity {
            let now = self.clock.monotonic();
            let may_go = |entry: &Entry| match &entry.result {
                // Simulated time doesn't pass while a thread waits.
                Some((Ok(_), at)) => entry.is_consumed || now >= *at + GRACE || self.clock.simulated().is_some(),
                _ => false,
            };
            let spare = state.entries.iter().filter(|(_, entry)| may_go(entry));
            match spare.min_by_key(|(_, entry)| (!entry.is_consumed, entry.used_at)) {
                Some((&victim, _)) => evicted.push(state.remove(victim)),
                None => _ = self.freed.wait_for(&mut state, ROOM_POLL),
            }
        }
        state.queued_entry(part).weight = weight;
        state.weight += weight;
    }

    pub fn finish(&self, part: Part, result: Result<Loaded, TierError>) {
        let (now, mut state) = (self.clock.monotonic(), self.state.lock());
        let entry = state.queued_entry(part);
        let freed = if result.is_ok() { 0 } else { std::mem::take(&mut entry.weight) };
        (entry.result, entry.is_queued, entry.used_at) = (Some((result, now)), false, now);
        let wakers = std::mem::take(&mut entry.wakers);
        state.weight -= freed;
        state.queued -= 1;
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    pub fn note_consumed(&self, part: Part) {
        self.state.lock().entries.entry(part).and_modify(|entry| entry.is_consumed = true);
        self.freed.notify_one();
    }

    pub fn was_read_ahead(&self, part: Part) -> bool {
        self.state.lock().entries.get(&part).is_some_and(|entry| entry.is_ahead)
    }

    /// Frees the idle parts.
    pub fn trim(&self) {
        let (now, mut state) = (self.clock.monotonic(), self.state.lock());
        let patience = |one: &Entry| if one.is_consumed || one.weight == 0 { IDLE } else { UNREAD_IDLE };
        let idle: Vec<_> =
            state.entries.extract_if(|_, one| !one.is_queued && now >= one.used_at + patience(one)).collect();
        state.weight -= idle.iter().map(|(_, entry)| entry.weight).sum::<u64>();
        // Before the files are closed.
        drop(state);
    }

    pub fn bytes(&self) -> u64 {
        self.state.lock().entries.iter().filter(|(_, entry)| entry.weight > 0).map(|(part, _)| part.bytes()).sum()
    }
}

impl State {
    fn queued_entry(&mut self, part: Part) -> &mut Entry {
        self.entries.get_mut(&part).expect("a queued part is never removed")
    }

    fn remove(&mut self, part: Part) -> Entry {
        let entry = self.entries.remove(&part).expect("the part was just found");
        self.weight -= entry.weight;
        entry
    }
}
