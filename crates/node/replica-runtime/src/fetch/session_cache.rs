//! Keeps all fetch sessions of a node, and evicts some for new ones when there are too many or they take too much
//! memory.
//!
//! Followers have a table of their own, so consumers can neither evict their sessions nor use up the room for them.
//! Without a session, each fetch of a follower names all its partitions, and every acknowledgement waits for that.

use std::collections::BTreeSet;
use std::sync::Arc;

use foldhash::HashMap;
use host::Rng;
use parking_lot::Mutex;

use super::session::FetchSession;
use super::session_partitions::{FetchSessionSize, NewSessionPartition, SessionPartitions};

/// The time in milliseconds that protects fetch sessions from eviction. One whose last use is longer ago may be evicted
/// for any other session, and one that was opened longer ago for a session with more partitions. The value is Apache
/// Kafka's.
const EVICTION_MS: i64 = 120_000;
/// The largest memory of all fetch sessions together, in bytes: enough for about 200,000 partitions. Apache Kafka has
/// no such limit.
const BYTES_MAX: usize = 64 << 20;
/// The number of sessions of the largest size that fit into that memory, so that no client can evict all others.
const LARGEST_SESSIONS: usize = 8;
/// The largest memory of all sessions of followers, and of each one, in bytes: enough for more than a million
/// partitions. The partitions themselves take several times as much.
const FOLLOWER_BYTES_MAX: usize = 512 << 20;
/// The largest number of sessions of followers. Each other broker has one for each of its `num.replica.fetchers`.
const FOLLOWER_SLOTS: usize = 10_000;

/// All fetch sessions of a node. The lock is held only to look a session up or to change a table.
pub struct FetchSessions(Mutex<FetchSessionTables<Arc<FetchSession>>>);

/// The kind of client that a fetch session belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchSessionOwner {
    /// A consumer, or any other client that is no broker of the cluster.
    Consumer,
    /// A registered broker that copies partitions from this node.
    Follower,
}

/// The sessions of consumers and those of followers. No id is in both tables.
struct FetchSessionTables<S> {
    consumers: FetchSessionTable<S>,
    followers: FetchSessionTable<S>,
}

/// The fetch sessions by id, with the values that decide which are evicted. `S` is the type of a session; tests use a
/// simpler one.
struct FetchSessionTable<S> {
    slots: usize,
    bytes_max: usize,
    session_bytes_max: usize,
    bytes: usize,
    entries: HashMap<i32, CachedFetchSession<S>>,
    /// The time of the latest use, in milliseconds since 1970, and the id of every fetch session. The session that is
    /// unused for longest comes first.
    by_use: BTreeSet<(i64, i32)>,
    /// The number of partitions and the id of every fetch session that was opened more than `EVICTION_MS` ago, and may
    /// be evicted for one with more partitions. The smallest comes first.
    by_size: BTreeSet<(usize, i32)>,
}

struct CachedFetchSession<S> {
    session: S,
    created_ms: i64,
    used_ms: i64,
    size: FetchSessionSize,
}

/// The room that a new or growing fetch session needs in the table of sessions.
#[derive(Clone, Copy)]
struct RequiredSessionCapacity {
    /// The number of additional sessions: 1 for a new session, 0 for one that grows.
    slots: usize,
    /// The number of the session's partitions, and the memory that it needs in addition.
    size: FetchSessionSize,
    /// The id of the session that grows, which must not be evicted for itself; `None` for a new session.
    growing: Option<i32>,
}

impl RequiredSessionCapacity {
    fn by_new(size: FetchSessionSize) -> RequiredSessionCapacity {
        RequiredSessionCapacity { slots: 1, size, growing: None }
    }
}

impl FetchSessions {
    /// Creates an empty table for at most `slots` fetch sessions of consumers
    /// (`max.incremental.fetch.session.cache.slots`), and for those of followers.
    pub fn new(slots: usize) -> FetchSessions {
        FetchSessions(Mutex::new(FetchSessionTables::new(slots)))
    }

    /// Opens a fetch session with `partitions` and returns its id. Evicts other sessions if necessary; returns 0 when
    /// there is no room.
    pub fn open(
        &self,
        owner: FetchSessionOwner,
        now_ms: i64,
        rng: &Rng,
        uses_topic_ids: bool,
        partitions: impl Iterator<Item = NewSessionPartition> + Clone,
    ) -> i32 {
        // Checked first, because building the partitions costs more than the check.
        let largest = SessionPartitions::size_of_new(partitions.clone());
        if self.0.lock().of(owner).victims(now_ms, RequiredSessionCapacity::by_new(largest)).is_none() {
            return 0;
        }
        // Built without the lock, so the room is checked again below.
        let partitions = SessionPartitions::new(partitions);
        let size = partitions.size();
        let mut tables = self.0.lock();
        // A follower that restarts leaves its session behind, and that table is too large to wait until it is full.
        let _abandoned = tables.followers.remove_unused(now_ms);
        let evicted = tables.of(owner).make_room(now_ms, RequiredSessionCapacity::by_new(size));
        let mut id = 0;
        if let Some(evicted) = &evicted {
            tracing::debug!(evicted = evicted.len(), "opened a fetch session");
            id = tables.new_id(rng);
            tables.of(owner).insert(id, Arc::new(FetchSession::new(id, uses_topic_ids, partitions)), now_ms, size);
        }
        // Evicted sessions are dropped without the lock, because they withdraw from their partitions.
        drop(tables);
        id
    }

    /// Returns the fetch session with this id; `None` when it was closed or evicted.
    pub fn find(&self, id: i32) -> Option<Arc<FetchSession>> {
        self.0.lock().with(id).entries.get(&id).map(|entry| Arc::clone(&entry.session))
    }

    /// Removes the fetch session with this id, if there is one.
    pub fn close(&self, id: i32) {
        if id != 0 {
            // Bound to a name, so that the session is dropped after the lock: it withdraws from its partitions.
            let closed = self.0.lock().with(id).remove(id);
            drop(closed);
        }
    }

    /// Records that a fetch session was used and has `size` now. Returns `false` when the session is gone, also if it
    /// was removed because its new size has no room.
    pub fn touch(&self, id: i32, now_ms: i64, size: FetchSessionSize) -> bool {
        let mut tables = self.0.lock();
        let table = tables.with(id);
        let evicted = table.touch(id, now_ms, size);
        let exists = table.entries.contains_key(&id);
        // Evicted sessions are dropped without the lock, because they withdraw from their partitions.
        drop(tables);
        drop(evicted);
        exists
    }
}

impl<S> FetchSessionTables<S> {
    fn new(consumer_slots: usize) -> FetchSessionTables<S> {
        let bytes = host::memory_budget(BYTES_MAX);
        FetchSessionTables {
            consumers: FetchSessionTable::new(consumer_slots, bytes, bytes / LARGEST_SESSIONS),
            followers: FetchSessionTable::new(FOLLOWER_SLOTS, FOLLOWER_BYTES_MAX, FOLLOWER_BYTES_MAX),
        }
    }

    fn of(&mut self, owner: FetchSessionOwner) -> &mut FetchSessionTable<S> {
        match owner {
            FetchSessionOwner::Consumer => &mut self.consumers,
            FetchSessionOwner::Follower => &mut self.followers,
        }
    }

    /// Returns the table that has the session `id`, if either has it.
    fn with(&mut self, id: i32) -> &mut FetchSessionTable<S> {
        if self.followers.entries.contains_key(&id) { &mut self.followers } else { &mut self.consumers }
    }

    fn new_id(&mut self, rng: &Rng) -> i32 {
        loop {
            let id = i32::try_from(rng.below(i32::MAX as u64)).unwrap_or(0);
            // 0 stands for no session in Fetch.
            if id != 0 && !self.with(id).entries.contains_key(&id) {
                return id;
            }
        }
    }
}

impl<S> FetchSessionTable<S> {
    fn new(slots: usize, bytes_max: usize, session_bytes_max: usize) -> FetchSessionTable<S> {
        let (by_use, by_size) = Default::default();
        FetchSessionTable {
            slots,
            bytes_max,
            session_bytes_max,
            bytes: 0,
            entries: HashMap::default(),
            by_use,
            by_size,
        }
    }

    /// Evicts fetch sessions until `needed` fits, and returns them. Returns `None` and evicts none when that is
    /// impossible.
    fn make_room(&mut self, now_ms: i64, needed: RequiredSessionCapacity) -> Option<Vec<S>> {
        let victims = self.victims(now_ms, needed)?;
        Some(victims.into_iter().filter_map(|id| self.remove(id)).collect())
    }

    /// Returns the ids of the fetch sessions to evict so that `needed` fits: first unused ones, the longest unused
    /// first, then old sessions with fewer partitions, the smallest first. Returns `None` when that is impossible.
    fn victims(&self, now_ms: i64, needed: RequiredSessionCapacity) -> Option<Vec<i32>> {
        let RequiredSessionCapacity { slots, size, growing } = needed;
        if size.bytes > self.session_bytes_max {
            return None;
        }
        let is_unused = |used_ms: i64| now_ms.saturating_sub(used_ms) > EVICTION_MS;
        let unused = self.by_use.iter().take_while(|(used_ms, _)| is_unused(*used_ms)).map(|&(_, id)| id);
        let smaller = self.by_size.iter().take_while(|(partitions, _)| *partitions < size.partitions);
        let smaller = smaller.map(|&(_, id)| id).filter(|id| !is_unused(self.entries[id].used_ms));
        let mut candidates = unused.chain(smaller).filter(|&id| Some(id) != growing);
        let (mut count, mut bytes) = (self.entries.len() + slots, self.bytes + size.bytes);
        let mut victims = Vec::new();
        while count > self.slots || bytes > self.bytes_max {
            // Nothing is evicted yet, so a session that can't get room costs no other one its place.
            let victim = candidates.next()?;
            victims.push(victim);
            count -= 1;
            bytes -= self.entries[&victim].size.bytes;
        }
        Some(victims)
    }

    /// Removes and returns the sessions that were not used for `EVICTION_MS`.
    fn remove_unused(&mut self, now_ms: i64) -> Vec<S> {
        let unused = self.by_use.iter().take_while(|(used_ms, _)| now_ms.saturating_sub(*used_ms) > EVICTION_MS);
        let unused: Vec<i32> = unused.map(|&(_, id)| id).collect();
        unused.into_iter().filter_map(|id| self.remove(id)).collect()
    }

    fn insert(&mut self, id: i32, session: S, now_ms: i64, size: FetchSessionSize) {
        self.bytes += size.bytes;
        self.by_use.insert((now_ms, id));
        self.entries.insert(id, CachedFetchSession { session, created_ms: now_ms, used_ms: now_ms, size });
    }

    /// Records a use of a fetch session and its new size. Returns the sessions that were evicted for it, or the session
    /// itself when it has no room any more.
    fn touch(&mut self, id: i32, now_ms: i64, size: FetchSessionSize) -> Vec<S> {
        let Some(entry) = self.entries.get_mut(&id) else { return Vec::new() };
        let (used_ms, before) = (entry.used_ms, entry.size);
        // A follower fetches several times in a millisecond.
        if (used_ms, before) == (now_ms, size) {
            return Vec::new();
        }
        (entry.used_ms, entry.size) = (now_ms, size);
        let is_old = now_ms.saturating_sub(entry.created_ms) > EVICTION_MS;
        self.by_use.remove(&(used_ms, id));
        self.by_use.insert((now_ms, id));
        self.by_size.remove(&(before.partitions, id));
        // As in Kafka, a young session is not evicted for a larger one, or new sessions would keep evicting each other.
        if is_old {
            self.by_size.insert((size.partitions, id));
        }
        self.bytes = self.bytes + size.bytes - before.bytes;
        if size.bytes <= before.bytes {
            return Vec::new();
        }
        if size.bytes > self.session_bytes_max {
            return self.remove(id).into_iter().collect();
        }
        // `self.bytes` contains the new size already.
        let needed =
            RequiredSessionCapacity { slots: 0, size: FetchSessionSize { bytes: 0, ..size }, growing: Some(id) };
        self.make_room(now_ms, needed).unwrap_or_else(|| self.remove(id).into_iter().collect())
    }

    fn remove(&mut self, id: i32) -> Option<S> {
        let entry = self.entries.remove(&id)?;
        self.bytes -= entry.size.bytes;
        self.by_use.remove(&(entry.used_ms, id));
        self.by_size.remove(&(entry.size.partitions, id));
        Some(entry.session)
    }
}

#[cfg(test)]
mod tests;
