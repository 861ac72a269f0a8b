//! Finds the open and the aborted transactions in the batches of a log, from a snapshot of its producers on.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use record::{Batch, BatchHeader, Offset, ProducerId, TransactionMarker, TransactionResult};

use crate::files;
use crate::files::open_files::LogFiles;
use crate::log_position::LogPosition;
use crate::producers::{ProducerStates, TransactionChange, snapshot};
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::segment::header_scan::LocatedBatch;
use crate::transactions::{AbortedTransaction, UnstableTransactions};

/// The transactions that are open at one position in a log. Each batch from there on moves the position forward.
#[derive(Default)]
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

    /// Returns the producers with their open transactions.
    pub(crate) fn producers(&self) -> &ProducerStates {
        &self.producers
    }

    /// Returns the first offset of each transaction that is open behind the sealed `segments`, the first ones of a
    /// log. Begins with the last snapshot up to `segment`.
    pub(super) fn open_after(segments: &[Arc<Segment>], segment: &Segment) -> io::Result<BTreeMap<ProducerId, Offset>> {
        let (producers, from) = producers_up_to(segment.files(), segment.base_offset)?;
        let is_covered = from == segment.base_offset && segments.last().is_none_or(|last| last.base_offset < from);
        let unread = if is_covered { &[] } else { segments };
        Ok(TransactionReplay::new(producers).through(unread, from)?.producers.transaction_starts().collect())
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
    let (log, begin) = (segments[first].files(), segments[first].base_offset);
    let (producers, from) = producers_up_to(log, begin)?;
    let (mut transactions, mut found) = (TransactionReplay::new(producers), BTreeMap::new());
    if from < begin {
        replay(&segments[..first], 0, from, |segment, batch| transactions.see(segment, batch).map(drop))?;
    }
    for segment in &segments[first..] {
        // A snapshot also knows the markers that damage has taken since.
        if let Some(snapshot) = snapshot::load(log.disk(), log.dir(), segment.base_offset)? {
            transactions = TransactionReplay::new(snapshot.producers);
        }
        let entries: &mut Vec<_> = found.entry(segment.base_offset).or_default();
        replay(std::slice::from_ref(segment), last_size, segment.base_offset, |segment, batch| {
            transactions.see(segment, batch).map(|aborted| entries.extend(aborted))
        })?;
    }
    Ok(found)
}

/// Returns the producers in the newest snapshot of a log that covers no batch from `end` on, and the offset up to which
/// the snapshot covers the log.
pub(crate) fn producers_up_to(log: &LogFiles, end: Offset) -> io::Result<(ProducerStates, Offset)> {
    // Each upload asks for the start of its segment, and a listing costs as much as the log is long.
    if let Some(snapshot) = snapshot::load(log.disk(), log.dir(), end)? {
        return Ok((snapshot.producers, end));
    }
    let offsets = files::offsets(log.disk(), log.dir(), files::SNAPSHOT)?;
    first_snapshot(log, offsets.into_iter().rev().filter(|offset| *offset <= end))
}

/// Returns the producers in the oldest snapshot of a log that covers all batches below `end`; none without it.
pub(super) fn producers_from(log: &LogFiles, end: Offset) -> io::Result<ProducerStates> {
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
