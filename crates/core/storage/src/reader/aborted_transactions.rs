//! Finds aborted transactions in the batches of a log, for segments whose index has lost some.
//!
//! A start rebuilds such an index ([`crate::recovery`]). If the loss is noticed later, readers get the entries from
//! here, and the next start rebuilds the file.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::{Batch, BatchHeader, Offset, TransactionMarker, TransactionResult};

use super::LogReader;
use super::returned_transactions::returned_from;
use crate::files;
use crate::files::open_files::{LogFiles, ReadMode};
use crate::log_position::LogPosition;
use crate::producers::{ProducerStates, TransactionChange, snapshot};
use crate::read_error::ReadError;
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::missing_batches::ReadPurpose;
use crate::shared_log::SegmentList;
use crate::transactions::{AbortedTransaction, UnstableTransactions, is_loss, pick};

/// The transactions that are open at one position in a log. Each batch from there on moves the position forward.
pub(crate) struct TransactionReplay {
    producers: ProducerStates,
    unstable: UnstableTransactions,
}

impl TransactionReplay {
    /// Begins at the position up to which `producers` has the state of the producers.
    pub(crate) fn new(producers: ProducerStates) -> TransactionReplay {
        let unstable = UnstableTransactions::default();
        unstable.replace(producers.open_transactions().map(start));
        TransactionReplay { producers, unstable }
    }

    /// Begins in front of `segment`, which is one of a log's `segments`.
    ///
    /// # Errors
    /// Earlier batches are missing, and no snapshot stands in for them.
    pub(crate) fn before(segments: &[Arc<Segment>], segment: &Segment) -> io::Result<TransactionReplay> {
        let (producers, from) = producers_up_to(segment.files(), segment.base_offset)?;
        let earlier = &segments[..segments.partition_point(|other| other.base_offset < segment.base_offset)];
        if earlier.iter().any(|other| other.base_offset >= from && other.missing().is_some()) {
            return Err(io::Error::other("an earlier segment must be repaired first"));
        }
        TransactionReplay::new(producers).through(earlier, from)
    }

    /// Returns the first offsets of the transactions that are open in front of `segment`, in ascending order.
    pub(super) fn open_before(segments: &[Arc<Segment>], segment: &Segment) -> io::Result<BTreeSet<Offset>> {
        let (producers, from) = producers_up_to(segment.files(), segment.base_offset)?;
        let is_between = |one: &&Arc<Segment>| from < segment.base_offset && one.base_offset < segment.base_offset;
        let between: Vec<_> = segments.iter().take_while(is_between).cloned().collect();
        Ok(TransactionReplay::new(producers).through(&between, from)?.producers.open_transactions().collect())
    }

    /// Takes note of the remaining batches of the sealed `segments`, from the offset `from` on.
    fn through(mut self, segments: &[Arc<Segment>], from: Offset) -> io::Result<TransactionReplay> {
        let present: Vec<_> = segments.iter().filter(|segment| !segment.is_removed()).cloned().collect();
        replay(&present, 0, from, |segment, batch| self.see(segment, batch).map(drop))?;
        Ok(self)
    }

    /// Takes note of the next batch of the log, which lies in `segment`. Returns the transaction whose end the batch
    /// marks, if it was aborted.
    pub(crate) fn see(&mut self, segment: &Segment, batch: &LocatedBatch) -> io::Result<Option<AbortedTransaction>> {
        let Some(ended) = self.see_header(&batch.header) else { return Ok(None) };
        Ok(is_abort(batch.marker(segment)?).then_some(ended))
    }

    /// Takes note of the next batch like [`TransactionReplay::see`], if it is in memory.
    pub(crate) fn see_batch(&mut self, batch: &Batch<'_>) -> Option<AbortedTransaction> {
        self.see_header(batch.header()).filter(|_| is_abort(TransactionMarker::read(batch)))
    }

    /// Returns the transaction that the next batch ends, whatever its result.
    fn see_header(&mut self, header: &BatchHeader) -> Option<AbortedTransaction> {
        let last_offset = header.base_offset;
        let first_offset = match self.producers.replay(header, last_offset) {
            TransactionChange::None => return None,
            TransactionChange::Begun => {
                self.unstable.begin(start(last_offset));
                return None;
            }
            TransactionChange::Ended(first_offset) => first_offset,
        };
        let last_stable_offset = self.unstable.end(first_offset, last_offset);
        // Nobody needs the transactions that have ended.
        self.unstable.first(last_offset + 1);
        Some(AbortedTransaction { producer_id: header.producer_id, first_offset, last_offset, last_stable_offset })
    }
}

fn is_abort(marker: Option<TransactionMarker>) -> bool {
    marker.is_some_and(|marker| marker.result == TransactionResult::Abort)
}

/// Returns the start of a transaction without its position in a file, which nobody needs here.
fn start(offset: Offset) -> LogPosition {
    LogPosition { offset, ..LogPosition::default() }
}

/// Returns the aborted transactions whose markers are in the last one of `segments`, which has `size` bytes. `segments`
/// are the first ones of a log.
pub(crate) fn in_last(segments: &[Arc<Segment>], size: u32) -> io::Result<Vec<AbortedTransaction>> {
    let last = segments.len() - 1;
    Ok(in_batches(segments, last, size)?.remove(&segments[last].base_offset).unwrap_or_default())
}

/// Returns the aborted transactions whose markers are in `segments`, from the number `first` on, by the base offsets of
/// their segments. The last segment has `last_size` bytes. `segments` are the first ones of a log.
pub(crate) fn in_batches(
    segments: &[Arc<Segment>],
    first: usize,
    last_size: u32,
) -> io::Result<BTreeMap<Offset, Vec<AbortedTransaction>>> {
    let begin = segments[first].base_offset;
    let (producers, from) = producers_up_to(segments[first].files(), begin)?;
    let (mut transactions, mut found) = (TransactionReplay::new(producers), BTreeMap::new());
    replay(segments, last_size, from, |segment, batch| {
        let aborted = transactions.see(segment, batch)?;
        if let Some(aborted) = aborted.filter(|_| segment.base_offset >= begin) {
            found.entry(segment.base_offset).or_insert_with(Vec::new).push(aborted);
        }
        Ok(())
    })?;
    Ok(found)
}

/// Returns the producers in the newest snapshot of a log that covers no batch from `end` on, and the offset up to which
/// the snapshot covers the log.
pub(crate) fn producers_up_to(log: &LogFiles, end: Offset) -> io::Result<(ProducerStates, Offset)> {
    let offsets = files::offsets(log.disk(), log.dir(), files::SNAPSHOT)?;
    first_snapshot(log, offsets.into_iter().rev().filter(|offset| *offset <= end))
}

/// Returns the producers in the oldest snapshot of a log that covers all batches below `end`; none without it.
pub(crate) fn producers_from(log: &LogFiles, end: Offset) -> io::Result<ProducerStates> {
    let offsets = files::offsets(log.disk(), log.dir(), files::SNAPSHOT)?;
    Ok(first_snapshot(log, offsets.into_iter().filter(|offset| *offset >= end))?.0)
}

/// Returns the first of the snapshots at `offsets` that no power failure has torn, with its offset.
fn first_snapshot(log: &LogFiles, offsets: impl Iterator<Item = Offset>) -> io::Result<(ProducerStates, Offset)> {
    for offset in offsets {
        if let Some(snapshot) = snapshot::load(log.disk(), log.dir(), offset)? {
            return Ok((snapshot.producers, offset));
        }
    }
    Ok((ProducerStates::default(), Offset(0)))
}

/// Returns the first offset of the oldest transaction whose marker the segment with the number `index` may have
/// lost. Without it, consumers would get aborted records, or skip the producer's committed ones, and a copy would
/// keep the transaction open.
fn doubtful_from(segments: &[Arc<Segment>], index: usize, mode: ReadMode) -> io::Result<Option<Offset>> {
    let (segment, Some(next)) = (&segments[index], segments.get(index + 1)) else { return Ok(None) };
    if let Some(known) = segment.doubtful_from.get() {
        return Ok(*known);
    }
    if mode == ReadMode::CachedOnly {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    let mut first = None;
    if segment.missing().is_some() {
        let (producers, from) = producers_up_to(segment.files(), segment.base_offset)?;
        let before = TransactionReplay::new(producers).through(&segments[..=index], from)?.producers;
        let spanning: BTreeSet<_> = producers_from(segment.files(), next.base_offset)?.open_transactions().collect();
        first = before.open_transactions().filter(|start| !spanning.contains(start)).min();
    } else if segment.may_lack_aborts(next.base_offset)? {
        first = Some(Offset(0));
    }
    Ok(*segment.doubtful_from.get_or_init(|| first))
}

impl LogReader {
    /// Returns the aborted transactions that have records in `records`. Looks at the segments in `list` from the one at
    /// `first` on. If an index has lost entries, they are found in the batches.
    ///
    /// # Errors
    /// - [`ReadError::NotCached`] if the search would block on the disk and `mode` forbids that.
    /// - [`ReadError::Corrupt`] if a damaged segment may have lost the marker of a transaction in `records`.
    pub(crate) fn aborted_in(
        &self,
        list: &SegmentList,
        first: Offset,
        records: &Range<Offset>,
        mode: ReadMode,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        self.search_aborted(list, first, records, mode, |index, is_last| {
            let segment = &list.all()[index];
            let refuse_from = |first: io::Result<Option<Offset>>| match first {
                Ok(first) if first.is_none_or(|first| first >= records.end) => Ok(()),
                Ok(_) => Err(ReadError::Corrupt { segment: segment.base_offset, position: 0 }),
                Err(error) => Err(segment.read_error(error)),
            };
            if segment.is_damaged() && segment.base_offset > records.start {
                refuse_from(returned_from(list, index, mode))?;
            }
            if !segment.is_damaged() || segment.awaits_replica() {
                let is_complete = is_last && !segment.is_overwritten();
                return if is_complete { Ok(()) } else { segment.check_passable(ReadPurpose::Consume) };
            }
            refuse_from(doubtful_from(list.all(), index, mode))
        })
    }

    /// Returns those aborted transactions with records in `records` that the log still knows, for its repair.
    pub(crate) fn known_aborted(&self, records: &Range<Offset>) -> Result<Vec<AbortedTransaction>, ReadError> {
        self.search_aborted(&self.segment_list(), records.start, records, ReadMode::MayBlock, |_, _| Ok(()))
    }

    /// Returns the offsets of the damaged segments whose aborted transactions the log may not know.
    pub(crate) fn lacking_aborts(&self) -> io::Result<Vec<Range<Offset>>> {
        let (list, mut lacking) = (self.segment_list(), Vec::new());
        for pair in list.from(self.log_start_offset()).windows(2) {
            if pair[0].is_damaged() && pair[0].may_lack_aborts(pair[1].base_offset)? {
                lacking.push(pair[0].base_offset..pair[1].base_offset);
            }
        }
        Ok(lacking)
    }

    /// Calls `check` with the number of each searched segment, and whether the search ends there.
    fn search_aborted(
        &self,
        list: &SegmentList,
        first: Offset,
        records: &Range<Offset>,
        mode: ReadMode,
        check: impl Fn(usize, bool) -> Result<(), ReadError>,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        let (all, mut found) = (list.all(), Vec::new());
        for index in all.len() - list.from(first).len()..all.len() {
            let (segment, before) = (&all[index], found.len());
            // An index that was removed with its segment looks like an empty one.
            if mode == ReadMode::MayBlock && segment.transactions.is_unread() {
                segment.look_for_file();
            }
            let collected = match segment.transactions.collect(records, mode, &mut found) {
                Err(error) if is_loss(&error) && !segment.is_given_up() => {
                    // The index may have given some entries before the error, and the batches give them again.
                    found.truncate(before);
                    self.collect_lost(&all[..=index], records, mode, &mut found)
                }
                collected => collected,
            };
            let is_last = collected.map_err(|error| segment.read_error(error))?;
            check(index, is_last)?;
            if is_last {
                break;
            }
        }
        Ok(found)
    }

    /// Adds to `found` the aborted transactions whose markers are in the last one of `segments`, from its batches.
    fn collect_lost(
        &self,
        segments: &[Arc<Segment>],
        records: &Range<Offset>,
        mode: ReadMode,
        found: &mut Vec<AbortedTransaction>,
    ) -> io::Result<bool> {
        if mode == ReadMode::CachedOnly {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let segment = segments.last().expect("the index belongs to a segment");
        if segment.transactions.note_loss() {
            report(segment);
        }
        let sealed_size = segment.sealed_size();
        let entries = match in_last(segments, sealed_size.unwrap_or_else(|| segment.bytes_before(self.end()))) {
            // Somebody has removed the batches as well.
            Err(error) if error.kind() == io::ErrorKind::NotFound && !segment.is_given_up() => {
                segment.look_for_file();
                Vec::new()
            }
            entries => entries?,
        };
        let is_last = pick(&entries, records, found);
        // The active segment may get more markers, so only the entries of a sealed one are final.
        if sealed_size.is_some() {
            segment.transactions.remember(entries);
        }
        Ok(is_last)
    }
}

/// Reports that the index of a segment's aborted transactions has lost entries, and makes the next start look at the
/// log's files.
pub(crate) fn report(segment: &Segment) {
    segment.files().note_leftovers();
    tracing::warn!(
        log = segment.files().name(),
        segment = segment.base_offset.0,
        "the index of aborted transactions is missing or damaged; the broker finds them in the batches, and the next \
         start rebuilds the index"
    );
}
