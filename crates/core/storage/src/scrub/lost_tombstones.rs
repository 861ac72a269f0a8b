//! Finds the keys whose tombstones were among the lost records, and are gone from the other replica, too.
//!
//! ```text
//! this log        a=1   b=1   [lost: a=null, b=2]   c=1
//! other replica                              b=2    c=1      it has removed the tombstone after delete.retention.ms
//! ```
//!
//! The records of the other replica alone would give `a` its old value again. The other replica removes a value only if
//! a later record has the same key. So a key was deleted if the other replica lacks its value, and no later record of
//! it can be found.
//!
//! The other replica doesn't serve aborted records either. So if it lacks a record whose transaction has an unknown
//! result, the repair removes only that record, and keeps the older values of its key.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use record::{Batch, Offset, RecordError, emptied, retain_records};
use siphasher::sip128::SipHasher24;

use super::error::SegmentRepairError;
use super::intact_records::IntactRecords;
use super::repair_options::SegmentRepairOptions;
use super::replica_reader::{KeyedRecord, ReplicaBatchReader};
use crate::compaction::segment_reader::RECORD_BYTES_MAX;

/// The number of bytes of memory that one key takes at most in a [`LastOffsetsByKey`].
const KEY_BYTES: usize = 64;

/// The offset of the last value of some keys. Keys are known by their hashes, as in a compaction.
pub(super) struct LastOffsetsByKey {
    offsets: BTreeMap<u128, Offset>,
    /// The offsets of further records that the other replica lacks, and that may be aborted.
    maybe_aborted: BTreeSet<Offset>,
    hasher: SipHasher24,
}

/// The committed records with keys that the other replica has in place of the lost ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct RepairRecordCounts {
    /// The number of lost offsets for which the other replica has no such record.
    pub(super) missing: u64,
    /// The number of tombstones among the records.
    pub(super) tombstones: u64,
}

/// The search for the deleted keys of one damaged segment.
pub(super) struct DeletedKeySearch<'a> {
    pub(super) run: &'a SegmentRepairOptions<'a>,
    pub(super) intact: IntactRecords<'a>,
    /// The offsets of the segment's lost records, in ascending order.
    pub(super) lost: &'a [Range<Offset>],
}

/// The offsets of the other replica's committed records, for questions in ascending order.
struct RepairSourceOffsets<'a> {
    source: ReplicaBatchReader<'a>,
    read: VecDeque<Offset>,
}

impl LastOffsetsByKey {
    /// Returns an empty set of keys. `secret` must be random.
    pub(super) fn new(secret: &[u8; 16]) -> LastOffsetsByKey {
        LastOffsetsByKey {
            offsets: BTreeMap::new(),
            maybe_aborted: BTreeSet::new(),
            hasher: SipHasher24::new_with_key(secret),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.offsets.len()
    }

    /// Returns the number of records that go without their keys. Each may be a tombstone that has deleted one.
    pub(super) fn single_records(&self) -> usize {
        self.maybe_aborted.len()
    }

    /// Returns the offset after the last one of the values; `None` without keys.
    pub(super) fn end(&self) -> Option<Offset> {
        self.offsets.values().chain(self.maybe_aborted.last()).max().map(|last| *last + 1)
    }

    /// Returns a batch without these values and the earlier records of their keys; `None` if it has none of them. A
    /// batch without records stays, because the state of its producer may depend on it. The next compaction decides on
    /// that.
    pub(super) fn remove_from(&self, batch: &Batch<'_>) -> Result<Option<Vec<u8>>, RecordError> {
        if self.offsets.is_empty() && self.maybe_aborted.is_empty() || batch.header().attributes.is_control() {
            return Ok(None);
        }
        let last = |key: Option<&[u8]>| self.offsets.get(&self.hash(key?));
        let (mut pieces, mut keeps) = (batch.record_pieces(RECORD_BYTES_MAX)?, Vec::new());
        while let Some(piece) = pieces.next_piece()? {
            for record in piece {
                let record = record?;
                let is_deleted = last(record.key).is_some_and(|last| record.offset <= *last);
                keeps.push(!is_deleted && !self.maybe_aborted.contains(&record.offset));
            }
        }
        match (keeps.contains(&true), keeps.contains(&false)) {
            (_, false) => Ok(None),
            (false, true) => Ok(Some(emptied(batch.header()))),
            (true, true) => retain_records(batch, &keeps, None).map(Some),
        }
    }

    fn insert(&mut self, value: KeyedRecord<'_>) {
        self.offsets.insert(self.hash(value.key), value.offset);
    }

    /// Forgets the key of `record` if the record is later than the value.
    fn supersede(&mut self, record: KeyedRecord<'_>) {
        let key = self.hash(record.key);
        if self.offsets.get(&key).is_some_and(|value| *value < record.offset) {
            self.offsets.remove(&key);
        }
    }

    fn hash(&self, key: &[u8]) -> u128 {
        self.hasher.hash(key).as_u128()
    }
}

impl RepairRecordCounts {
    /// Counts the records that the other replica has at the offsets `lost`.
    pub(super) fn count(
        run: &SegmentRepairOptions<'_>,
        lost: &[Range<Offset>],
    ) -> Result<RepairRecordCounts, SegmentRepairError> {
        let mut counted = RepairRecordCounts::default();
        for offsets in lost {
            counted.missing += u64::try_from(offsets.end - offsets.start).unwrap_or_default();
            ReplicaBatchReader::new(run.replica, offsets.clone()).visit_keys(|record| {
                counted.missing = counted.missing.saturating_sub(u64::from(offsets.contains(&record.offset)));
                counted.tombstones += u64::from(record.is_tombstone);
                Ok(())
            })?;
        }
        Ok(counted)
    }
}

impl DeletedKeySearch<'_> {
    /// Returns the last values of the deleted keys. Reads the log several times if the memory doesn't hold all keys
    /// that are in doubt.
    pub(super) fn run(&self) -> Result<LastOffsetsByKey, SegmentRepairError> {
        let mut deleted = LastOffsetsByKey::new(&self.run.secret);
        // A tombstone deletes only values in front of it.
        let (mut from, end) = (self.intact.start(), self.lost.last().map_or(Offset(0), |last| last.start));
        while from < end {
            let space = (self.run.memory.map_bytes / KEY_BYTES).saturating_sub(deleted.len());
            if space == 0 {
                return Err(SegmentRepairError::TooManyKeys);
            }
            let (mut doubtful, next) = self.missing_values(from..end, space)?;
            self.forget_superseded(&mut doubtful, next)?;
            deleted.offsets.append(&mut doubtful.offsets);
            deleted.maybe_aborted.append(&mut doubtful.maybe_aborted);
            from = next;
        }
        Ok(deleted)
    }

    /// Returns the values at `offsets` that are the last ones of their keys there, and that the other replica lacks.
    /// Ends when there are `space` of them, and also returns the offset at which it has ended.
    fn missing_values(
        &self,
        offsets: Range<Offset>,
        space: usize,
    ) -> Result<(LastOffsetsByKey, Offset), SegmentRepairError> {
        let source = ReplicaBatchReader::new(self.run.replica, offsets.clone());
        let mut others = RepairSourceOffsets { source, read: VecDeque::new() };
        let mut missing = LastOffsetsByKey::new(&self.run.secret);
        let end = self.intact.visit_keys(offsets, |record, may_be_aborted| {
            let is_lacking = (may_be_aborted || !record.is_tombstone) && !others.has(record.offset)?;
            if is_lacking && may_be_aborted {
                missing.maybe_aborted.insert(record.offset);
            } else {
                missing.supersede(record);
                if is_lacking {
                    missing.insert(record);
                }
            }
            Ok(missing.len() < space)
        })?;
        Ok((missing, end))
    }

    /// Forgets the values whose keys have a later record: among the replacements of the lost ones, or in this log from
    /// the offset `from` on.
    fn forget_superseded(&self, values: &mut LastOffsetsByKey, from: Offset) -> Result<(), SegmentRepairError> {
        if values.len() == 0 {
            return Ok(());
        }
        for offsets in self.lost {
            ReplicaBatchReader::new(self.run.replica, offsets.clone()).visit_keys(|record| {
                values.supersede(record);
                Ok(())
            })?;
        }
        self.intact.visit_keys(from..self.run.stable, |record, _| {
            values.supersede(record);
            Ok(values.len() > 0)
        })?;
        Ok(())
    }
}

impl RepairSourceOffsets<'_> {
    /// Returns whether the other replica has a committed record with a key at `offset`.
    fn has(&mut self, offset: Offset) -> Result<bool, SegmentRepairError> {
        loop {
            while self.read.pop_front_if(|first| *first < offset).is_some() {}
            if let Some(first) = self.read.front() {
                return Ok(*first == offset);
            }
            let Some(batches) = self.source.next()? else { return Ok(false) };
            batches.visit_keys(|record| {
                self.read.push_back(record.offset);
                Ok(())
            })?;
        }
    }
}
