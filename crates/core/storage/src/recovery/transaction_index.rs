//! Checks and restores the indexes of aborted transactions. Somebody may have removed or damaged them, and a crash may
//! have taken their last entries.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use crate::files::open_files::ReadMode;
use crate::producers::snapshot::NewestProducerSnapshot;
use crate::reader::aborted_transactions::{self, TransactionReplay};
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::transactions::{AbortedTransaction, is_loss};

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
    let is_listed = |base: Offset| [&listing.aborted, &listing.noted].iter().any(|of| of.binary_search(&base).is_ok());
    if listing.aborted.is_empty() && listing.noted.is_empty() {
        return Ok(());
    }
    for (index, segment) in segments.iter().enumerate().filter(|(_, segment)| is_listed(segment.base_offset)) {
        let (size, end) = match segments.get(index + 1) {
            // Nobody reads below the log start offset.
            Some(next) if next.base_offset <= opening.start => continue,
            Some(next) => (segment.sealed_size().unwrap_or_default(), next.base_offset),
            None => (last_size, end),
        };
        check_last(&segments[..=index], size, end)?;
        segment.transactions.write_note_if_changed()?;
    }
    Ok(())
}

/// Checks the index of the last one of `segments`, which has `size` bytes and ends at the offset `end`. Rebuilds the
/// index if it has lost entries. `segments` are the first ones of a log.
pub(super) fn check_last(segments: &[Arc<Segment>], size: u32, end: Offset) -> io::Result<()> {
    let segment = segments.last().expect("a log has a segment");
    match segment.transactions.check(end) {
        Err(error) if is_loss(&error) => {
            let entries = aborted_transactions::in_last(segments, size)?;
            tracing::warn!(
                log = segment.files().name(),
                segment = segment.base_offset.0,
                entries = entries.len(),
                "the index of aborted transactions was missing or damaged, and has been rebuilt from the batches"
            );
            segment.transactions.replace(&entries)?;
        }
        checked => checked?,
    }
    segment.transactions.close();
    Ok(())
}

/// Writes the index entries of all transactions again that were aborted behind the newest snapshot of the producers up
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
    let mut known = entries_despite_damage(&segments[first..], from..ends.end);
    // Entries behind the snapshot may be missing or torn, so all of them are written again from the batches.
    for segment in &segments[first..] {
        match segment.transactions.truncate(from) {
            // Only an index below the log start offset was not checked, and nobody reads there.
            Err(error) if is_loss(&error) => segment.transactions.replace(&[])?,
            truncated => truncated?,
        }
    }
    let mut transactions = TransactionReplay::new(producers);
    replay(segments, last_size, from, |segment, batch| {
        let (replayed, offset) = (transactions.see(segment, batch)?, batch.header.base_offset);
        let mut is_known = false;
        while let Some((of, entry)) = known.pop_front_if(|(_, entry)| entry.last_offset <= offset) {
            of.transactions.append(entry)?;
            is_known = entry.last_offset == offset;
        }
        replayed.filter(|_| !is_known).map_or(Ok(()), |aborted| segment.transactions.append(aborted))
    })?;
    known.into_iter().try_for_each(|(of, entry)| of.transactions.append(entry))?;
    for segment in &segments[first..] {
        segment.transactions.write_note_if_changed()?;
        if let Some(file) = segment.transactions.take_unsynced()? {
            opening.sync_data(&file)?;
        }
    }
    Ok(())
}

/// Returns the index entries with markers at `offsets`, from the first damaged one of `segments` on. They count more
/// than the batches: a transaction whose marker is damaged would get the result of its producer's next one.
fn entries_despite_damage(
    segments: &[Arc<Segment>],
    offsets: Range<Offset>,
) -> VecDeque<(&Segment, AbortedTransaction)> {
    let mut all = VecDeque::new();
    for segment in segments.iter().skip_while(|segment| segment.damage().is_empty()) {
        let mut entries = Vec::new();
        // The batches stand in for the part of an index that can't be read.
        let _ = segment.transactions.collect(&offsets, ReadMode::MayBlock, &mut entries);
        all.extend(entries.into_iter().filter(|one| one.last_offset < offsets.end).map(|entry| (&**segment, entry)));
    }
    all
}
