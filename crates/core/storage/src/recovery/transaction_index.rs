//! Checks and restores the indexes of aborted transactions. Somebody may have removed or damaged them, and a crash may
//! have taken their last entries.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::segment_verification::damage_in;
use crate::files::last_abort;
use crate::files::open_files::ReadMode;
use crate::producers::snapshot::NewestProducerSnapshot;
use crate::reader::transaction_replay::{self, TransactionReplay};
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::segment::rebuilt_aborts::{judge_aborts, replace_aborts};
use crate::transactions::{AbortedTransaction, TransactionIndex, is_loss};

/// Checks the indexes of all segments that have an index or a note about one, and rebuilds those that have lost
/// entries. The last segment has `last_size` bytes, and `end` is the log end offset.
///
/// The indexes of Apache Kafka and of earlier versions get a note, so that a later loss is noticed.
pub(super) fn check_all(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
    end: Offset,
) -> io::Result<()> {
    rebuild_unvouched(opening, listing, segments, last_size)?;
    for (index, segment) in
        segments.iter().enumerate().filter(|(_, one)| listing.has_transaction_index(one.base_offset))
    {
        let (size, end) = match segments.get(index + 1) {
            // Nobody reads below the log start offset.
            Some(next) if next.base_offset <= opening.start => continue,
            Some(next) => (segment.sealed_size().unwrap_or_default(), next.base_offset),
            None => (last_size, end),
        };
        check_last(&segments[..=index], size, end)?;
        segment.transactions.write_note_if_changed()?;
    }
    note_last_abort(opening, segments, listing.last_abort)
}

/// Stores which of `segments` is the newest one with aborted transactions, unless that is `noted`.
fn note_last_abort(opening: RecoveryContext<'_>, segments: &[Arc<Segment>], noted: Option<Offset>) -> io::Result<()> {
    match segments.iter().rfind(|segment| segment.transactions.known_entries() > 0) {
        // A staged log has no inventory, so its next start would read all segments.
        Some(newest) if Some(newest.base_offset) != noted && !opening.is_aside => {
            last_abort::store(opening.disk(), opening.path, newest.base_offset)
        }
        None if noted.is_some() => last_abort::remove(opening.disk(), opening.path),
        _ => Ok(()),
    }
}

/// Rebuilds the indexes that their notes don't vouch for, because somebody has removed files.
fn rebuild_unvouched(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
) -> io::Result<()> {
    let mut unvouched = Vec::new();
    for (index, segment) in segments.iter().enumerate() {
        let is_read = segments.get(index + 1).map_or(last_size > 0, |next| next.base_offset > opening.start);
        // Any index knows more than damaged batches.
        let has_index = || listing.has_transaction_index(segment.base_offset);
        let is_usable = !segment.is_damaged() || segment.missing().is_none() && !has_index();
        if is_read && is_usable && may_be_wrong(listing, segment)? {
            unvouched.push(index);
        }
    }
    // Neighbours share one pass, because their snapshots may be gone too.
    for run in unvouched.chunk_by(|one, next| one + 1 == *next) {
        let (first, end) = (run[0], run[0] + run.len());
        let mut found = transaction_replay::in_batches(&segments[..end], first, last_size)?;
        for (index, segment) in segments.iter().enumerate().take(end).skip(first) {
            let entries = found.remove(&segment.base_offset).unwrap_or_default();
            let size = segment.sealed_size().unwrap_or(last_size);
            if entries.is_empty() && !listing.has_transaction_index(segment.base_offset) {
                judge_aborts(&segments[..=index], &[], size)?;
                if !segment.transactions.is_doubtful() {
                    continue;
                }
            }
            replace(&segments[..=index], &entries, size)?;
        }
    }
    Ok(())
}

/// Returns whether the index of `segment` may belong to another version of it, or be gone together with its note.
fn may_be_wrong(listing: &LogFileListing, segment: &Segment) -> io::Result<bool> {
    let base = segment.base_offset;
    // As in Kafka, a missing offset index stands for all indexes.
    if listing.indexes.binary_search(&base).is_err() && !listing.has_transaction_index(base) {
        return Ok(true);
    }
    let may_have_lost_note = Some(base) <= listing.last_abort && listing.noted.binary_search(&base).is_err();
    let Some(size) = segment.sealed_size() else { return Ok(may_have_lost_note) };
    match listing.inventory.written_at(base, listing.compacted_below) {
        Some(entry) if entry.size == size => {
            Ok(entry.aborted_bytes > 0 && segment.transactions.file_len()? < entry.aborted_bytes)
        }
        _ => Ok(may_have_lost_note || listing.has_other_size(base, size)),
    }
}

/// Gives the last one of `segments`, which has `size` bytes, the `entries` that were found in the batches.
fn replace(segments: &[Arc<Segment>], entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
    let segment = segments.last().expect("a log has a segment");
    tracing::warn!(
        log = segment.files().name(),
        segment = segment.base_offset.0,
        entries = entries.len(),
        "the index of aborted transactions was missing or damaged, and has been rebuilt from the batches"
    );
    replace_aborts(segments, entries, size)
}

/// Checks the index of the last one of `segments`, which has `size` bytes and ends at the offset `end`. Rebuilds the
/// index if it has lost entries. `segments` are the first ones of a log.
pub(super) fn check_last(segments: &[Arc<Segment>], size: u32, end: Offset) -> io::Result<()> {
    let segment = segments.last().expect("a log has a segment");
    match segment.transactions.check(end) {
        Err(error) if is_loss(&error) => replace(segments, &transaction_replay::in_last(segments, size)?, size)?,
        checked => checked?,
    }
    segment.transactions.close();
    Ok(())
}

/// Adds the indexes that removed segments at the offsets `gap` have left to that of `segment`, which comes before them.
/// Their aborted transactions may have records that still exist.
pub(super) fn adopt_orphans(listing: &LogFileListing, segment: &Segment, gap: &Range<Offset>) -> io::Result<()> {
    let adopt = |base: Offset| {
        let (orphan, mut entries) = (TransactionIndex::new(segment.files(), base), Vec::new());
        orphan.collect(&(base..Offset(i64::MAX)), ReadMode::MayBlock, &mut entries)?;
        // An earlier start may have added them.
        segment.transactions.truncate(base)?;
        entries.into_iter().try_for_each(|entry| segment.transactions.append(entry))
    };
    let mut orphans = listing.aborted.iter().filter(|base| gap.contains(base) && **base > segment.base_offset);
    orphans.try_for_each(|base| adopt(*base).or_else(|error| if is_loss(&error) { Ok(()) } else { Err(error) }))
}

/// Restores the index entries of all transactions that were aborted behind the newest snapshot of the producers up
/// to `durable`. Below that offset the indexes are as they were written. The last segment has `last_size` bytes, and
/// `ends` has the log start offset and the log end offset.
pub(super) fn restore(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
    ends: Range<Offset>,
    durable: Offset,
) -> io::Result<()> {
    let snapshots = listing.snapshots.iter().copied().filter(|offset| *offset <= durable.min(ends.end));
    let NewestProducerSnapshot { producers, from, .. } =
        NewestProducerSnapshot::load(opening.disk(), opening.path, snapshots)?;
    let first = segments.partition_point(|segment| segment.base_offset <= from).saturating_sub(1);
    let (mut transactions, mut entries) = (TransactionReplay::new(producers), Entries::new());
    replay(segments, last_size, from, |segment, batch| {
        transactions.see(segment, batch).map(|aborted| entries.extend(aborted.map(|one| (one.last_offset, one))))
    })?;
    entries.append(&mut entries_despite_damage(&segments[first..], last_size, from..ends.end, &entries)?);
    entries.retain(|offset, _| *offset < ends.end);
    for segment in segments[first..].iter().rev() {
        let own: Vec<_> = entries.split_off(&segment.base_offset).into_values().collect();
        correct(opening, segment, from, &own)?;
    }
    note_last_abort(opening, segments, listing.last_abort)
}

/// Makes `entries` the only ones in the index of `segment` whose markers are at the offset `from` or above. Leaves
/// those in place that are right, because they may be durable.
fn correct(
    opening: RecoveryContext<'_>,
    segment: &Segment,
    from: Offset,
    entries: &[AbortedTransaction],
) -> io::Result<()> {
    let (index, mut stored) = (&segment.transactions, Vec::new());
    match index.collect(&(from..Offset(i64::MAX)), ReadMode::MayBlock, &mut stored) {
        // Only an index below the log start offset was not checked, and nobody reads there.
        Err(error) if is_loss(&error) => index.replace(&stored)?,
        collected => _ = collected?,
    }
    let right = stored.iter().zip(entries).take_while(|(stored, wanted)| stored == wanted).count();
    let wrong_from = stored.get(right).into_iter().chain(entries.get(right)).map(|one| one.last_offset).min();
    index.truncate(entries[..right].last().map_or(from, |last| last.last_offset + 1))?;
    entries[right..].iter().try_for_each(|entry| index.append(*entry))?;
    index.write_note_if_changed()?;
    index.mark_unsynced();
    let Some(file) = index.take_unsynced()? else { return Ok(()) };
    // No start looks at these entries again once a snapshot covers them, and that may reach the disk first.
    if wrong_from.is_some_and(|offset| offset < opening.durable_below) {
        return opening.dir.watch_sync(file.sync_data().and_then(|()| opening.disk().sync_dir(opening.path)));
    }
    opening.sync_data(&file)
}

/// Aborted transactions by the offsets of their markers.
type Entries = BTreeMap<Offset, AbortedTransaction>;

/// Returns the index entries with markers at `offsets`, from the first damaged one of `segments` on. They count more
/// than the `replayed` ones: a transaction whose marker is damaged would get the result of its producer's next one.
fn entries_despite_damage(
    segments: &[Arc<Segment>],
    last_size: u32,
    offsets: Range<Offset>,
    replayed: &Entries,
) -> io::Result<Entries> {
    let mut stored = Vec::new();
    for segment in segments {
        // The batches stand in for the part of an index that can't be read.
        let _ = segment.transactions.collect(&offsets, ReadMode::MayBlock, &mut stored);
    }
    let identity = |one: &AbortedTransaction| (one.producer_id, one.first_offset);
    stored.retain(|one| offsets.contains(&one.last_offset));
    let differs = stored.iter().any(|one| replayed.get(&one.last_offset).map(identity) != Some(identity(one)));
    for segment in segments {
        let size = segment.sealed_size().unwrap_or(last_size);
        // A difference shows that either the index or the log is damaged. Only the log has checksums that tell.
        if segment.is_damaged() || differs && !damage_in(segment, size, true)?.is_empty() {
            let behind = stored.iter().filter(|one| one.last_offset >= segment.base_offset);
            return Ok(behind.map(|one| (one.last_offset, *one)).collect());
        }
    }
    Ok(Entries::new())
}
