//! Finds the aborted transactions among the records of a read, or refuses it if damage may hide one.
//!
//! A start rebuilds an index that has lost entries ([`crate::recovery`]). If the loss is noticed later, readers get the
//! entries from the batches, and the next start rebuilds the file.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::Offset;

use super::LogReader;
use super::transaction_replay::{TransactionReplay, in_last, producers_from};
use crate::files::open_files::ReadMode;
use crate::read_error::ReadError;
use crate::segment::Segment;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::missing_batches::ReadPurpose;
use crate::segment::rebuilt_aborts::judge_aborts;
use crate::segment::verified_parts::SegmentPart;
use crate::shared_log::SegmentList;
use crate::transactions::{AbortedTransaction, is_loss, pick};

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
        let before = TransactionReplay::open_after(&segments[..=index], segment)?;
        let spanning: BTreeSet<_> = producers_from(segment.files(), next.base_offset)?.open_transactions().collect();
        first = before.into_values().filter(|first| !spanning.contains(first)).min();
    } else if segment.may_lack_aborts(next.base_offset)? {
        first = open_at_damage(&segments[..=index], 0, mode)?;
    }
    Ok(*segment.doubtful_from.get_or_init(|| first))
}

/// Returns the first offset of the oldest transaction that is open at damaged bytes of the last one of `segments`. If
/// that is the active one, it has `active_size` bytes.
fn open_at_damage(segments: &[Arc<Segment>], active_size: u32, mode: ReadMode) -> io::Result<Option<Offset>> {
    let (segment, earlier) = segments.split_last().expect("a log has a segment");
    if let Some(known) = segment.open_at_damage.get().or(segment.is_removed().then_some(&None)) {
        return Ok(*known);
    }
    if mode == ReadMode::CachedOnly {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    let (mut open, mut first, size) = (TransactionReplay::open_after(earlier, segment)?, None, segment.sealed_size());
    segment.verify_parts(size.unwrap_or(active_size), |part| match part {
        SegmentPart::Damage(_) => first = first.or(open.values().min().copied()),
        SegmentPart::Batch(batch) if batch.header.attributes.is_control() => _ = open.remove(&batch.header.producer_id),
        SegmentPart::Batch(LocatedBatch { header, .. }) if header.attributes.is_transactional() => {
            open.entry(header.producer_id).or_insert(header.base_offset);
        }
        SegmentPart::Batch(_) => {}
    })?;
    Ok(if size.is_some() { *segment.open_at_damage.get_or_init(|| first) } else { first })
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
                Ok(_) => Err(segment.corrupt(0)),
                Err(error) => Err(segment.read_error(error)),
            };
            if segment.transactions.is_doubtful() {
                refuse_from(open_at_damage(&list.all()[..=index], segment.bytes_before(self.end()), mode))?;
            }
            if !segment.is_damaged() || segment.awaits_replica() {
                return if is_last { Ok(()) } else { segment.check_passable(ReadPurpose::Consume) };
            }
            refuse_from(doubtful_from(list.all(), index, mode))
        })
    }

    /// Returns those aborted transactions with records in `records` that the log still knows, for its repair.
    pub(crate) fn known_aborted(&self, records: &Range<Offset>) -> Result<Vec<AbortedTransaction>, ReadError> {
        self.search_aborted(&self.segment_list(), records.start, records, ReadMode::MayBlock, |_, _| Ok(()))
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
        let begin = all.len() - list.from(first).len();
        for index in begin..all.len() {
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
            // If the entries come from the batches, they may have cast doubt on earlier segments.
            if let Some(oldest) = found[before..].iter().map(|one| one.first_offset).min() {
                let mut passed = (begin..index).rev().take_while(|earlier| all[earlier + 1].base_offset > oldest);
                passed.try_for_each(|earlier| check(earlier, false))?;
            }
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
        let sealed_size = segment.sealed_size();
        let size = sealed_size.unwrap_or_else(|| segment.bytes_before(self.end()));
        let judge = |entries: Vec<_>| judge_aborts(segments, &entries, size).map(|_| entries);
        let entries = match in_last(segments, size).and_then(judge) {
            // Somebody has removed the batches as well.
            Err(error) if error.kind() == io::ErrorKind::NotFound && !segment.is_given_up() => {
                segment.look_for_file();
                Vec::new()
            }
            entries => entries?,
        };
        if segment.transactions.note_loss() {
            report(segment);
        }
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
