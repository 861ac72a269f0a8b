//! Restores the producers and leader epochs that belong to the batches of a log.

use std::cmp::Ordering;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use deletion::Reason;
use record::{LeaderEpoch, Offset};

use super::context::RecoveryContext;
use super::epoch_replay::EpochReplay;
use super::file_listing::LogFileListing;
use super::journal_replay::JournalReplay;
use super::transaction_index;
use crate::files::io_errors::is_storage_full;
use crate::files::{self, Durable};
use crate::leader_epochs::LeaderEpochs;
use crate::producers::snapshot::NewestProducerSnapshot;
use crate::producers::{ProducerStates, snapshot};
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::segment::header_replay::{replay, start_of};
use crate::segment::header_scan::LocatedBatch;
use crate::segment::rebuilt_aborts::judge_open;

/// The state of a log besides its batches: its producers and leader epochs.
pub(super) struct ProducersAndLeaderEpochs {
    pub(super) producers: ProducerStates,
    pub(super) epochs: LeaderEpochs,
    /// The leader epoch that the checkpoint had for the last batch, if the batch has another one and may be right.
    pub(super) overruled_epoch: Option<LeaderEpoch>,
    /// The number of bytes of the last segment that a snapshot of the producers covers. The writer of the log decides
    /// by it when to take the next one.
    pub(super) snapshot_position: u32,
}

/// Loads the producers and leader epochs that closing the log wrote. Returns `None` if a part is missing or contradicts
/// the batches. The last segment has `last_size` bytes, and `ends` has the log start offset and the log end offset.
pub(super) fn closed(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
    ends: Range<Offset>,
) -> io::Result<Option<ProducersAndLeaderEpochs>> {
    transaction_index::check_all(opening, listing, segments, last_size, ends.end)?;
    // Only a version that doesn't know them closes a log with journals.
    remove_journals(opening, listing)?;
    let is_empty = segments.len() == 1 && last_size == 0;
    let epochs = match load_epochs(opening, segments, last_size, ends.clone())? {
        Some(epochs) => epochs,
        None if is_empty => LeaderEpochs::default(),
        None => return Ok(None),
    };
    if listing.snapshots.last() != Some(&ends.end) {
        return closed_without(opening, listing, segments, last_size, ends.end, epochs);
    }
    let loaded = snapshot::load(opening.disk(), opening.path, ends.end)?;
    // The directories of Apache Kafka have no such files.
    let needs_windows = !listing.windows.is_empty();
    let snapshot = loaded.filter(|snapshot| snapshot.has_windows || !needs_windows);
    Ok(snapshot.map(|snapshot| ProducersAndLeaderEpochs {
        producers: snapshot.producers,
        epochs,
        overruled_epoch: None,
        snapshot_position: last_size,
    }))
}

/// Restores the producers of a log that was closed without a snapshot at its end, from the newest snapshot and the few
/// batch headers after it. Returns `None` if there are too many of these for a log that was closed
/// ([`needs_none_to_close`]).
fn closed_without(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
    end: Offset,
    epochs: LeaderEpochs,
) -> io::Result<Option<ProducersAndLeaderEpochs>> {
    if listing.snapshots.last().is_some_and(|newest| *newest > end) {
        return Ok(None);
    }
    let NewestProducerSnapshot { mut producers, from, without_windows } =
        NewestProducerSnapshot::load(opening.disk(), opening.path, listing.snapshots.iter().copied())?;
    let Some(snapshot_position) = position_in_last(segments, last_size, from)? else { return Ok(None) };
    if !needs_none_to_close(last_size, snapshot_position) {
        return Ok(None);
    }
    replay(segments, last_size, from, |segment, batch| batch.replay_into(&mut producers, segment))?;
    producers.adopt(without_windows);
    judge_open(segments, last_size, &producers, from..end)?;
    Ok(Some(ProducersAndLeaderEpochs { producers, epochs, overruled_epoch: None, snapshot_position }))
}

/// Returns whether a log without producers can be closed without another snapshot. The newest snapshot covers
/// `snapshot_position` of the `size` bytes in the last segment. Reading the few headers after these takes less time
/// than writing and reading a snapshot.
pub(crate) fn needs_none_to_close(size: u32, snapshot_position: u32) -> bool {
    size.saturating_sub(snapshot_position) <= CLOSED_REPLAY_BYTES_MAX
}

/// Returns whether a start should write a snapshot of the producers, after it has read the headers of all batches from
/// `snapshot_position` to `size` in the last segment, or of more segments if `snapshot_position` is `None`. Without a
/// new snapshot, a start after another crash reads all of these headers again.
fn is_worth_a_snapshot(size: u32, snapshot_position: Option<u32>) -> bool {
    snapshot_position.is_none_or(|position| size - position >= REPLAY_BYTES_MAX)
}

const CLOSED_REPLAY_BYTES_MAX: u32 = 64 << 10;
const REPLAY_BYTES_MAX: u32 = 1 << 20;

/// Restores the producers and leader epochs from the newest valid snapshot, the checkpoint of epochs, and the headers
/// of the batches after them. Removes snapshots of batches that no longer exist, before other batches get their
/// offsets. The last segment has `last_size` bytes, and `ends` has the log start offset and the log end offset.
pub(super) fn rebuild(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    last_size: u32,
    ends: Range<Offset>,
    mut journal: JournalReplay,
) -> io::Result<ProducersAndLeaderEpochs> {
    remove_unused_snapshots(opening, listing, segments, ends.end)?;
    // Before the snapshots are loaded and the batches are replayed, which add to these indexes.
    transaction_index::check_all(opening, listing, segments, last_size, ends.end)?;
    // A snapshot above the end describes batches that the crash has taken.
    let snapshots = listing.snapshots.iter().copied().filter(|offset| *offset <= ends.end);
    let NewestProducerSnapshot { mut producers, from: producers_from, without_windows } =
        NewestProducerSnapshot::load(opening.disk(), opening.path, snapshots)?;
    let loaded = load_epochs(opening, segments, last_size, ends.clone())?;
    // The checkpoint is not synced when an epoch begins, so a power failure may have left an older one.
    let loaded = match loaded {
        Some(loaded) if !is_as_new_as(&loaded, segments, last_size, producers_from)? => None,
        loaded => loaded,
    };
    // Without a checkpoint, only the headers of all batches tell the epochs.
    let epochs_from = if loaded.is_some() { producers_from } else { Offset(0) };
    let mut epochs = loaded.clone().unwrap_or_default();
    // An epoch is noted before its first batch, which may never have reached the disk.
    epochs.truncate_from(ends.end);
    journal.limit_to(&(producers_from..ends.end));
    let only_in_batches = producers_from..journal.first_offset().unwrap_or(ends.end);
    let (mut has_markers, mut replayed) = (false, EpochReplay::new(opening, epochs));
    replay(segments, last_size, producers_from.min(epochs_from), |segment, batch| {
        let header = &batch.header;
        if header.base_offset >= producers_from {
            has_markers |= header.attributes.is_control();
            if journal.advance(&mut producers, segment, batch)? {
                batch.replay_into(&mut producers, segment)?;
            }
        }
        replayed.see(header)
    })?;
    journal.finish(&mut producers);
    let (epochs, overruled_epoch) = replayed.finish()?;
    // If only the process died, everything that it wrote is in the page cache, except perhaps the last entry of an
    // index.
    if has_markers || opening.durable_below < ends.end {
        transaction_index::restore(opening, listing, segments, last_size, ends.clone(), opening.durable_below)?;
    }
    producers.adopt(without_windows);
    judge_open(segments, last_size, &producers, only_in_batches)?;
    let mut snapshot_position = position_in_last(segments, last_size, producers_from)?;
    if producers_from < ends.end && (is_worth_a_snapshot(last_size, snapshot_position) || !listing.journals.is_empty())
    {
        match snapshot::store(&producers, opening.disk(), opening.path, ends.end, Durable::No) {
            Ok(()) => snapshot_position = Some(last_size),
            // Without the snapshot the next start reads these headers again.
            Err(error) if is_storage_full(&error) => {}
            Err(error) => return Err(error),
        }
    }
    remove_journals(opening, listing)?;
    if loaded.unwrap_or_default() != epochs {
        epochs.store(opening.disk(), opening.path, Durable::Yes)?;
    }
    Ok(ProducersAndLeaderEpochs {
        producers,
        epochs,
        overruled_epoch,
        snapshot_position: snapshot_position.unwrap_or_default(),
    })
}

fn remove_journals(opening: RecoveryContext<'_>, listing: &LogFileListing) -> io::Result<()> {
    for segment in &listing.journals {
        files::delete(opening.disk(), opening.path, *segment, &[files::TXN_JOURNAL], &Reason::Outdated)?;
    }
    Ok(())
}

/// Returns the position in the last segment at which the batches from `offset` on begin. Returns `None` if they begin
/// in an earlier segment.
fn position_in_last(segments: &[Arc<Segment>], last_size: u32, offset: Offset) -> io::Result<Option<u32>> {
    let last = segments.last().expect("a log has a segment");
    if offset < last.base_offset { Ok(None) } else { start_of(last, offset, last_size).map(Some) }
}

/// Loads the checkpoint of leader epochs. Returns `None` if a start offset in it contradicts the batch there. The last
/// segment has `last_size` bytes, and `ends` has the log start offset and the log end offset.
fn load_epochs(
    opening: RecoveryContext<'_>,
    segments: &[Arc<Segment>],
    last_size: u32,
    ends: Range<Offset>,
) -> io::Result<Option<LeaderEpochs>> {
    let Some(epochs) = LeaderEpochs::load(opening.disk(), opening.path)? else { return Ok(None) };
    for (index, start) in epochs.starts().iter().enumerate() {
        let is_first = index == 0;
        // The last epoch may have been noted for a batch that never came, and the first batches may be gone.
        if start.start_offset >= ends.end || start.start_offset < segments[0].base_offset {
            continue;
        }
        let at = segments.partition_point(|segment| segment.base_offset <= start.start_offset) - 1;
        let size = segments[at].sealed_size().unwrap_or(last_size);
        let batch = match segments[at].find(start.start_offset, size) {
            Ok(batch) => batch,
            Err(BatchHeaderScanError::NoBatch { .. }) => continue,
            Err(BatchHeaderScanError::Io(error)) => return Err(error),
        };
        let agrees = batch.is_none_or(|batch| match batch.header.base_offset.cmp(&start.start_offset) {
            Ordering::Equal => batch.header.partition_leader_epoch == start.epoch,
            // The log start offset was raised to the middle of the batch.
            Ordering::Less => {
                is_first && start.start_offset == ends.start && batch.header.partition_leader_epoch == start.epoch
            }
            // Compaction or damage took the first batches of the epoch.
            Ordering::Greater => batch.header.partition_leader_epoch >= start.epoch,
        });
        if !agrees {
            return Ok(None);
        }
    }
    Ok(Some(epochs))
}

/// Returns whether `epochs`, read from the checkpoint, has the leader epochs of all batches below `offset`, whose
/// headers are not read again. After a power failure it may be older than they are. If the last of these batches is
/// gone, the next one counts instead.
fn is_as_new_as(epochs: &LeaderEpochs, segments: &[Arc<Segment>], last_size: u32, offset: Offset) -> io::Result<bool> {
    let at = segments.partition_point(|segment| segment.base_offset < offset);
    let Some(index) = at.checked_sub(1) else { return Ok(true) };
    let size = segments[index].sealed_size().unwrap_or(last_size);
    let last = offset + -1;
    let found = match segments[index].find(last, size) {
        Ok(None) => last_of(segments, index, size),
        found => found,
    };
    match found {
        Ok(batch) => Ok(batch.is_some_and(|batch| batch.header.partition_leader_epoch <= epochs.at(last))),
        Err(BatchHeaderScanError::NoBatch { .. }) => Ok(false),
        Err(BatchHeaderScanError::Io(error)) => Err(error),
    }
}

/// Returns the last batch in `segments` up to the one with the number `index`, which has `size` bytes. A compaction may
/// have removed the last batches of each, or all of them.
fn last_of(segments: &[Arc<Segment>], index: usize, size: u32) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
    let sealed = segments[..index].iter().rev().map(|segment| (segment, segment.sealed_size().unwrap_or_default()));
    for (segment, size) in std::iter::once((&segments[index], size)).chain(sealed) {
        let from = segment.offset_index.last()?.filter(|entry| segment.agrees(*entry, size).unwrap_or(false));
        let (mut scan, mut last) = (segment.scan(from.map_or(0, |entry| entry.position), size), None);
        while let Some(batch) = scan.next()? {
            last = Some(batch);
        }
        if last.is_some() {
            return Ok(last);
        }
    }
    Ok(None)
}

/// Removes all producer snapshots above the end of the log, `next_offset`, and all others that are neither at the start
/// of a segment nor the newest.
fn remove_unused_snapshots(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    segments: &[Arc<Segment>],
    next_offset: Offset,
) -> io::Result<()> {
    let newest = listing.snapshots.iter().rfind(|offset| **offset <= next_offset);
    for (extension, offsets) in [(files::SNAPSHOT, &listing.snapshots), (files::WINDOWS, &listing.windows)] {
        for offset in offsets {
            let is_at_segment = segments.binary_search_by_key(offset, |segment| segment.base_offset).is_ok();
            if *offset > next_offset || !(is_at_segment || Some(offset) == newest) {
                files::delete(opening.disk(), opening.path, *offset, &[extension], &Reason::Outdated)?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_writes_a_snapshot_only_after_a_long_replay() {
        assert!(is_worth_a_snapshot(0, None), "an earlier segment had to be read");
        assert!(!is_worth_a_snapshot(10_000, Some(0)));
        assert!(!is_worth_a_snapshot(REPLAY_BYTES_MAX, Some(1)) && is_worth_a_snapshot(REPLAY_BYTES_MAX, Some(0)));
        assert!(!is_worth_a_snapshot(u32::MAX, Some(u32::MAX)));
    }

    #[test]
    fn a_log_without_producers_needs_no_closing_snapshot() {
        assert!(needs_none_to_close(0, 0) && needs_none_to_close(CLOSED_REPLAY_BYTES_MAX, 0));
        assert!(!needs_none_to_close(CLOSED_REPLAY_BYTES_MAX + 1, 0));
        assert!(needs_none_to_close(1 << 30, 1 << 30));
        assert!(needs_none_to_close(0, 5), "bytes were cut off since");
    }
}
