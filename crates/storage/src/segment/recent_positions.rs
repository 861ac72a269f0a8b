//! The positions of a segment's latest writes. A reader that keeps up continues at one of them, and so needs no
//! index.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const WRITES: usize = 8;

/// The first offset and the position of each of the latest writes to a segment, the newest first.
///
/// An entry stays true as long as the segment exists, because a truncation, a compaction and the discovery of damage
/// replace the segment. Each entry is one word, so readers need no lock, and may at worst miss one.
#[derive(Debug, Default)]
pub(crate) struct RecentWritePositions([AtomicU64; WRITES]);

impl RecentWritePositions {
    /// Notes that a batch begins at `position`, `relative` offsets after the segment's base offset. Calls must not
    /// overlap.
    pub(crate) fn note(&self, relative: i64, position: u32) {
        let Some(key) = key(relative) else { return };
        // From the back, while readers search from the front: an entry that moves meanwhile moves ahead of them.
        for at in (1..WRITES).rev() {
            self.0[at].store(self.0[at - 1].load(Relaxed), Relaxed);
        }
        self.0[0].store(u64::from(key) << 32 | u64::from(position), Relaxed);
    }

    /// Returns the position of the batch that begins `relative` offsets after the segment's base offset, if one of the
    /// latest writes began with it.
    pub(crate) fn find(&self, relative: i64) -> Option<u32> {
        let key = u64::from(key(relative)?);
        self.0.iter().map(|entry| entry.load(Relaxed)).find(|entry| entry >> 32 == key).map(|entry| entry as u32)
    }
}

/// Returns the upper half of an entry. It is never 0, which marks an unused entry.
fn key(relative: i64) -> Option<u32> {
    u32::try_from(relative).ok()?.checked_add(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_offsets_of_the_latest_writes_are_found() {
        let recent = RecentWritePositions::default();
        assert_eq!([-1, 0, 1 << 32].map(|relative| recent.find(relative)), [None; 3]);
        (0..=WRITES as u32).for_each(|write| recent.note(i64::from(write) * 10, write * 100));
        assert_eq!([0, 10, 11, 80].map(|relative| recent.find(relative)), [None, Some(100), None, Some(800)]);
    }
}
