//! The known facts about one partition: its records by offset, the periods between power cuts in which clients knew of
//! them, and the offsets that the broker reported.

use std::collections::HashMap;

/// The number of a period between two power cuts that may lose unsynced records. Without such cuts, everything happens
/// in era 0.
pub type PowerCutEra = u16;

/// A bit of [`KnownRecord::how`]: the broker acknowledged the record.
pub const ACKED: u8 = 1;
/// A bit of [`KnownRecord::how`]: a consumer has read the record.
pub const SEEN: u8 = 2;
/// A bit of [`KnownRecord::how`]: the record was still there at the end of the run.
pub const FINAL: u8 = 4;
/// A bit of [`KnownRecord::how`]: at the end of the run, consumers of committed records got the record.
pub const COMMITTED: u8 = 8;

/// The first offset whose records are kept in a map instead of an array. Only a wrong offset can be so large, and the
/// array would then need too much memory.
const DENSE_MAX: i64 = 1 << 28;
/// The maximum distance by which an offset may extend the array of records. Records at offsets beyond it are kept in
/// the map too.
const DENSE_JUMP_MAX: usize = 1 << 22;

/// A record that was known at one offset, the first and the last period between power cuts in which it was known there,
/// and whether it was acknowledged or read (`how`).
#[derive(Clone, Copy, Debug)]
pub struct KnownRecord {
    pub value: u64,
    pub first: PowerCutEra,
    pub last: PowerCutEra,
    pub how: u8,
}

/// An offset or epoch that the broker reported to a client, with the times of the request and the response, and the
/// number of earlier power cuts that may lose records (`era`).
#[derive(Clone, Copy, Debug)]
pub struct ReportedOffset {
    pub invoked_ns: u64,
    pub answered_ns: u64,
    pub era: PowerCutEra,
    pub offset: i64,
}

/// A lookup of an offset by its timestamp (ListOffsets), and the response.
#[derive(Clone, Copy, Debug)]
pub struct TimestampLookup {
    pub observed: ReportedOffset,
    pub requested: i64,
    pub timestamp: i64,
}

/// The offsets that a response to a consumer left out: those from `from` on, before `to`.
#[derive(Clone, Copy, Debug)]
pub struct SkippedOffsets {
    pub from: i64,
    pub to: i64,
    pub era: PowerCutEra,
    /// True if the consumer reads only committed records.
    pub committed: bool,
}

/// The known facts about one partition: its records by offset, and the offsets and epochs that the broker reported.
#[derive(Default)]
pub struct PartitionFacts {
    dense: Vec<Option<KnownRecord>>,
    sparse: HashMap<i64, Vec<KnownRecord>>,
    /// The log end offsets that clients learned from ListOffsets, and from other fetches than idle ones.
    pub ends: Vec<ReportedOffset>,
    /// The high watermarks of fetches that found no record. They may not yet show an append that is under way, and that
    /// another consumer has seen (ADR 23).
    pub idle_ends: Vec<ReportedOffset>,
    /// Upper bounds of the log end offset, from fetches that the broker refused as out of range.
    pub end_bounds: Vec<ReportedOffset>,
    /// The log start offsets that clients learned from ListOffsets and DeleteRecords.
    pub starts: Vec<ReportedOffset>,
    /// The largest offset below which a client wanted to delete records with DeleteRecords, whether or not that
    /// succeeded; `i64::MAX` for a deletion of all records.
    pub start_asked: i64,
    /// The successful DeleteRecords requests, with the offset below which each deleted all records.
    pub deleted: Vec<ReportedOffset>,
    pub epochs: Vec<ReportedOffset>,
    pub lookups: Vec<TimestampLookup>,
    /// The log start offset and the log end offset that a client found at the end of the run; `None` if no client read
    /// the whole partition then.
    pub final_range: Option<(i64, i64)>,
    /// The last stable offset at the end of the run; `None` if no client read the committed records then.
    pub final_stable: Option<i64>,
    /// The offsets that responses left out. They may have markers of transactions, or records that are not committed.
    pub skips: Vec<SkippedOffsets>,
    pub topic_deleted: bool,
    pub is_compacted: bool,
}

impl PartitionFacts {
    /// Returns true if compaction or a later log start offset explains that the record at `offset` is missing at the
    /// end of the run. `offset` is -1 if no client knows it.
    pub fn may_have_removed(&self, offset: i64) -> bool {
        self.is_compacted || self.final_range.is_some_and(|(start, _)| offset.max(0) < start)
    }

    /// Stores that the record with the identity `value` was known at `offset` in `era`, a period between two power
    /// cuts. The bits of `how` say whether it was acknowledged, read, or there at the end of the run.
    pub fn note(&mut self, offset: i64, value: u64, era: PowerCutEra, how: u8) {
        let item = KnownRecord { value, first: era, last: era, how };
        let far = offset >= DENSE_MAX || offset as usize > self.dense.len() + DENSE_JUMP_MAX;
        if !far {
            let at = offset as usize;
            if self.dense.len() <= at {
                self.dense.resize(at + 1, None);
            }
            match &mut self.dense[at] {
                None => return self.dense[at] = Some(item),
                Some(here) if here.value == value => return merge(here, item),
                Some(_) => {}
            }
        }
        let here = self.sparse.entry(offset).or_default();
        match here.iter_mut().find(|other| other.value == value) {
            Some(other) => merge(other, item),
            None => here.push(item),
        }
    }

    /// Returns all records that clients have known at `offset` at any time of the run. Several are allowed if a power
    /// cut lost the earlier one.
    pub fn at(&self, offset: i64) -> impl Iterator<Item = &KnownRecord> {
        let dense = usize::try_from(offset).ok().and_then(|at| self.dense.get(at)).and_then(Option::as_ref);
        dense.into_iter().chain(self.sparse.get(&offset).into_iter().flatten())
    }

    /// Returns what is known about the record with the identity `value` at `offset`; `None` if no client has known it
    /// there.
    pub fn find(&self, offset: i64, value: u64) -> Option<&KnownRecord> {
        self.at(offset).find(|item| item.value == value)
    }

    /// Returns all known records with their offsets: first the records in `dense` in the order of their offsets, then
    /// those in `sparse` in any order.
    pub fn items(&self) -> impl Iterator<Item = (i64, &KnownRecord)> {
        let dense = self.dense.iter().enumerate().filter_map(|(at, item)| Some((at as i64, item.as_ref()?)));
        dense.chain(self.sparse.iter().flat_map(|(offset, items)| items.iter().map(|item| (*offset, item))))
    }

    /// Returns the offsets that `sparse` contains: those at which clients have found several records, and those that
    /// are too far away for the array `dense`.
    pub fn contested_offsets(&self) -> impl Iterator<Item = i64> {
        self.sparse.keys().copied()
    }

    /// Returns the record that was at an offset at the end of the run; `None` if there was none.
    pub fn in_final(&self, offset: i64) -> Option<&KnownRecord> {
        self.at(offset).find(|item| item.how & FINAL != 0)
    }
}

fn merge(here: &mut KnownRecord, item: KnownRecord) {
    here.first = here.first.min(item.first);
    here.last = here.last.max(item.last);
    here.how |= item.how;
}
