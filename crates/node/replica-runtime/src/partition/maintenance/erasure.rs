//! Has the log cleaner remove the values of some keys at once, and finds out whether it has (ADR 56).

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;

use record::{Offset, Timestamp};
use storage::{DirtyLogRange, KeySearch, LastRecords};

use crate::partition::Partition;

/// The progress of an erasure in one replica.
#[derive(Debug, PartialEq, Eq)]
pub enum ErasureState {
    /// No file in the directory of the log has a value of the keys.
    Erased,
    /// The values are not known to be gone, for this reason. It may pass.
    Waiting(String),
    /// No tombstone that a compaction would read follows the value at this offset, whose key has this index.
    Undeleted(usize, Offset),
}

impl Partition {
    /// Takes the next step in the erasure of `keys`, whose tombstones are below `end`. Blocks, and may read the whole
    /// log. Adds the indexes of the keys that the log has to `found_keys`. The caller wakes the log cleaner.
    pub fn erase(
        &self,
        keys: &[Vec<u8>],
        end: Offset,
        now: Timestamp,
        found_keys: &mut BTreeSet<usize>,
    ) -> ErasureState {
        if self.reader.end().offset < end {
            return ErasureState::Waiting("the replica has not yet copied the tombstone from its leader".to_owned());
        }
        if !self.cleaning().claim_for_repair() {
            return ErasureState::Waiting("the log is being compacted or repaired".to_owned());
        }
        let state = self.erase_claimed(keys, now, found_keys);
        self.cleaning().release();
        state.unwrap_or_else(|error| ErasureState::Waiting(format!("the log can't be searched: {error}")))
    }

    /// Returns the offset up to which the log is to be compacted, however dirty it is.
    pub(super) fn ordered_to(&self) -> Offset {
        Offset(self.cleaning().ordered_to.load(Relaxed))
    }

    fn erase_claimed(
        &self,
        keys: &[Vec<u8>],
        now: Timestamp,
        found_keys: &mut BTreeSet<usize>,
    ) -> std::io::Result<ErasureState> {
        let (log, dirty_part) = (&self.reader, || self.dirty_part(now).map_err(std::io::Error::other));
        let part = dirty_part()?;
        // After a truncation the ordered offset may be in the active segment, which no compaction reads.
        if part.start < self.ordered_to() && self.ordered_to() <= log.end().segment {
            return Ok(ErasureState::Waiting(self.obstacle(part)));
        }
        let (mut search, mut wanted) = (KeySearch::new(keys), None);
        let other_files = search.read_log(&self.dir, log)?;
        for (index, last) in search.found.iter().enumerate() {
            if last.value.is_some() || last.tombstone.is_some() {
                found_keys.insert(index);
            }
        }

        for (index, LastRecords { value, tombstone }) in search.found.into_iter().enumerate() {
            let Some(value) = value else { continue };
            match tombstone.filter(|tombstone| *tombstone > value && *tombstone >= part.start) {
                Some(tombstone) => wanted = wanted.max(Some(tombstone + 1)),
                None => return Ok(ErasureState::Undeleted(index, value)),
            }
        }
        let Some(wanted) = wanted else {
            let waiting = |file: &std::path::PathBuf| format!("the file {} waits for its removal", file.display());
            return Ok(other_files.first().map(waiting).map_or(ErasureState::Erased, ErasureState::Waiting));
        };
        if wanted > log.end().segment {
            self.seal_for_scrub();
        }
        self.cleaning().ordered_to.store(wanted.0, Relaxed);
        Ok(ErasureState::Waiting(self.obstacle(dirty_part()?)))
    }

    /// Returns the reason why the ordered compaction has not ended.
    fn obstacle(&self, part: DirtyLogRange) -> String {
        let (stable, lag_ms) = (self.last_stable().offset, self.compaction_rules().min_lag_ms);
        let needed = self.reader.segment_around(self.ordered_to() + -1).1;
        let Some(needed) = needed.filter(|_| !self.dir.is_full()) else { return "the disk is full".to_owned() };
        if let Some(kind) = self.cleaning().uncleanable_because() {
            format!("the log can't be compacted ({kind}); the node's log has the reason")
        } else if needed <= part.end {
            "the log is being compacted".to_owned()
        } else if stable < needed && stable < self.high_watermark().offset {
            format!("a transaction is open since offset {stable}; `ottla txn list` shows it")
        } else if stable < needed {
            "the tombstone is not yet committed by enough replicas".to_owned()
        } else if self.mirror_compaction_limit() < needed {
            "the link has not yet taken a checkpoint behind the tombstone".to_owned()
        } else if lag_ms > 0 {
            format!("min.compaction.lag.ms keeps records that are younger than {lag_ms} ms")
        } else {
            "the log is not yet synced to the disk".to_owned()
        }
    }
}
