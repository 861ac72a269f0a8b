//! Positions in a log, such as its end, which one thread publishes for readers that take no lock.

use std::sync::atomic::{Ordering, fence};

use record::Offset;
use record::sync::{AtomicI64, AtomicU32, AtomicU64};

/// A position between two batches of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LogPosition {
    /// The offset of the next record after this position.
    pub offset: Offset,
    /// The base offset of the segment that holds this position.
    pub segment: Offset,
    /// The number of bytes in the segment before this position.
    pub position: u32,
}

/// A [`LogPosition`] that one thread stores and many threads load without a lock. As in a sequence lock, a load that
/// overlaps a store is repeated, so that offset, segment and position always belong together.
///
/// A thread that loads a position also sees everything that the writer wrote to the files before it stored the
/// position.
#[derive(Debug)]
pub struct AtomicLogPosition {
    /// The number of stores of a position, counted twice: odd while a store is in progress. With it, a load notices
    /// that it overlaps a store.
    version: AtomicU64,
    offset: AtomicI64,
    segment: AtomicI64,
    position: AtomicU32,
}

impl AtomicLogPosition {
    /// Creates a cell that holds `end`.
    pub fn new(end: LogPosition) -> AtomicLogPosition {
        AtomicLogPosition {
            version: AtomicU64::new(0),
            offset: AtomicI64::new(end.offset.0),
            segment: AtomicI64::new(end.segment.0),
            position: AtomicU32::new(end.position),
        }
    }

    /// Returns the position that was stored last.
    #[inline]
    pub fn load(&self) -> LogPosition {
        loop {
            // Pairs with the last store in `store`: the fields, and the writes to files before them, are at least this
            // new.
            let before = self.version.load(Ordering::Acquire);
            let end = LogPosition {
                offset: Offset(self.offset.load(Ordering::Relaxed)),
                segment: Offset(self.segment.load(Ordering::Relaxed)),
                position: self.position.load(Ordering::Relaxed),
            };
            // Pairs with the fence in `store`: if a field came from a later store, the version below has changed, too.
            fence(Ordering::Acquire);
            if before.is_multiple_of(2) && self.version.load(Ordering::Relaxed) == before {
                return end;
            }
            std::hint::spin_loop();
        }
    }

    /// Stores a new position for all threads that load it. Stores must not overlap: the owner of the [`crate::Log`] or
    /// a lock ensures that.
    #[inline]
    pub fn store(&self, end: LogPosition) {
        // Relaxed is enough, because stores never overlap.
        let version = self.version.load(Ordering::Relaxed);
        self.version.store(version + 1, Ordering::Relaxed);
        // No reader may see a new field without the odd version.
        fence(Ordering::Release);
        self.offset.store(end.offset.0, Ordering::Relaxed);
        self.segment.store(end.segment.0, Ordering::Relaxed);
        self.position.store(end.position, Ordering::Relaxed);
        // Publishes the fields, and everything that this thread has done before.
        self.version.store(version + 2, Ordering::Release);
    }
}

#[cfg(test)]
mod tests;
