//! The results that a replica knows for the transactions of its batches, and their text in `previous/results`.
//!
//! The file is a checkpoint with a checksum. Each line has a producer id, a first offset, an exclusive end, and
//! `aborted` or `unknown`. The producer -1 stands for all.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;

use host::Disk;
use record::{BatchHeader, Offset, ProducerId, TransactionResult};

use crate::files;
use crate::files::checkpoint::{self, number};
use crate::files::set_aside_range::OffsetRangeBeforeRecopy;

const FILE: &str = "results";

/// The transactions that a log doesn't know as committed.
///
/// That says nothing about batches that the log lacked, because a compaction removes an abort with its records.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TransactionResults {
    aborted: OffsetsByProducer,
    unknown: OffsetsByProducer,
}

/// Ranges of offsets: their ends, by their producers and starts. No two of one producer overlap.
#[derive(Debug, Default, PartialEq, Eq)]
struct OffsetsByProducer(BTreeMap<(ProducerId, Offset), Offset>);

impl TransactionResults {
    /// Returns the results of a log about which nothing is known.
    pub(crate) fn all_unknown() -> TransactionResults {
        let mut results = TransactionResults::default();
        results.add_unknown(ProducerId::NONE, Offset(0)..Offset(i64::MAX));
        results
    }

    pub(crate) fn add_aborted(&mut self, producer: ProducerId, offsets: Range<Offset>) {
        self.aborted.add(producer, offsets);
    }

    /// Notes that the results of `producer` at `offsets` are unknown; those of all for [`ProducerId::NONE`].
    pub(crate) fn add_unknown(&mut self, producer: ProducerId, offsets: Range<Offset>) {
        self.unknown.add(producer, offsets);
    }

    /// Returns these results for the batches below `end`, and the `earlier` ones of the same log for the others. Below
    /// `end` a result is unknown only if both lack it.
    pub(crate) fn below(self, end: Offset, earlier: &TransactionResults) -> TransactionResults {
        let mut both = TransactionResults { aborted: self.aborted, ..TransactionResults::default() };
        earlier.aborted.iter().for_each(|(producer, offsets)| both.add_aborted(producer, offsets));
        for (id, old) in earlier.unknown.iter() {
            both.add_unknown(id, old.start.max(end)..old.end);
            for (own_id, own) in self.unknown.iter() {
                if id == own_id || [id, own_id].contains(&ProducerId::NONE) {
                    both.add_unknown(id.max(own_id), old.start.max(own.start)..old.end.min(own.end).min(end));
                }
            }
        }
        both
    }

    /// Returns the result of a batch with records of a transaction; `None` if it is unknown.
    pub(crate) fn of(&self, &BatchHeader { producer_id, base_offset, .. }: &BatchHeader) -> Option<TransactionResult> {
        if self.aborted.has(producer_id, base_offset) {
            return Some(TransactionResult::Abort);
        }
        let is_unknown = [producer_id, ProducerId::NONE].iter().any(|id| self.unknown.has(*id, base_offset));
        (!is_unknown).then_some(TransactionResult::Commit)
    }

    /// Replaces the file in `dir`, durably.
    pub(crate) fn store(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let line =
            |kind| move |(id, at): (ProducerId, Range<Offset>)| format!("{} {} {} {kind}", id.0, at.start, at.end);
        let lines = self.aborted.iter().map(line("aborted")).chain(self.unknown.iter().map(line("unknown")));
        disk.write_atomic(
            &dir.join(FILE),
            &checkpoint::with_checksum(&checkpoint::encode(Vec::from_iter(lines).iter())),
        )
    }

    /// Reads the file in `dir`. All results are unknown if it is missing, damaged or outdated.
    pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<TransactionResults> {
        let is_current = OffsetRangeBeforeRecopy::load(disk, dir)?.is_some_and(|range| range.has_results);
        let bytes = files::read_if_there(disk, &dir.join(FILE))?.filter(|_| is_current);
        Ok(bytes.as_deref().and_then(TransactionResults::decode).unwrap_or_else(TransactionResults::all_unknown))
    }

    fn decode(bytes: &[u8]) -> Option<TransactionResults> {
        let parse = |line: &str| {
            let [id, start, end, kind] = Vec::from_iter(line.split(' '))[..] else { return None };
            Some((ProducerId(number(id)?), Offset(number(start)?)..Offset(number(end)?), kind == "aborted"))
        };
        let mut results = TransactionResults::default();
        for (producer, offsets, is_aborted) in checkpoint::decode(checkpoint::without_checksum(bytes)?, parse)? {
            if is_aborted { &mut results.aborted } else { &mut results.unknown }.add(producer, offsets);
        }
        Some(results)
    }
}

impl OffsetsByProducer {
    fn add(&mut self, producer: ProducerId, mut offsets: Range<Offset>) {
        if offsets.is_empty() {
            return;
        }
        while let Some(other) = self.last_below(producer, offsets.end).filter(|other| other.end > offsets.start) {
            self.0.remove(&(producer, other.start));
            offsets = offsets.start.min(other.start)..offsets.end.max(other.end);
        }
        self.0.insert((producer, offsets.start), offsets.end);
    }

    fn has(&self, producer: ProducerId, offset: Offset) -> bool {
        self.last_below(producer, offset + 1).is_some_and(|offsets| offsets.contains(&offset))
    }

    /// Returns the last range of `producer` that begins below `end`.
    fn last_below(&self, producer: ProducerId, end: Offset) -> Option<Range<Offset>> {
        let last = self.0.range(..(producer, end)).next_back().filter(|((id, _), _)| *id == producer);
        last.map(|((_, start), end)| *start..*end)
    }

    fn iter(&self) -> impl Iterator<Item = (ProducerId, Range<Offset>)> {
        self.0.iter().map(|((producer, start), end)| (*producer, *start..*end))
    }
}
