//! Opens the last segment of a log, the one that takes new batches, and finds its end.

use std::io;
use std::ops::Range;

use config_types::log::LogConfig;
use deletion::{Reason, delete_end};
use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::log_tail::{self, LogTail};
use super::lost_writes::{self, CrashRecoveryAssumptions, LostWriteGap};
use super::verification_start::TrustedSegmentPrefix;
use super::{quarantine, segment_verification, stored_damage};
use crate::files;
use crate::files::io_errors::is_storage_full;
use crate::read_error::BatchHeaderScanError;
use crate::reader::timestamp_lookup;
use crate::segment::Segment;
use crate::segment::index::TimeIndexEntry;
use crate::segment::indexer::SegmentIndexer;

/// The last segment of a log, with its end and the state of its indexes.
pub(super) struct LastSegment {
    pub(super) segment: Segment,
    pub(super) size: u32,
    pub(super) next_offset: Offset,
    pub(super) indexer: SegmentIndexer,
    /// `true` if the last batches are damaged, so that only the name of a new segment can tell where they end.
    pub(super) ends_in_damage: bool,
}

impl LastSegment {
    pub(super) fn empty(segment: Segment, config: &LogConfig) -> LastSegment {
        let (next_offset, indexer) =
            (segment.base_offset, SegmentIndexer::new(segment.base_offset, config.index_interval_bytes));
        LastSegment { segment, size: 0, next_offset, indexer, ends_in_damage: false }
    }
}

/// Verifies the last segment, except for the part that `trusted` exempts. Removes an interrupted write from the
/// segment and completes its indexes. If the crash took a batch and left later ones, returns the gap, at which the log
/// must end, instead of the segment.
pub(super) fn verify(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
    trusted: TrustedSegmentPrefix,
    crash: &CrashRecoveryAssumptions,
) -> io::Result<Result<LastSegment, LostWriteGap>> {
    let mut verified = segment_verification::read(opening, listing, base_offset, None, trusted)?;
    // Before anything is changed, because the log may end earlier than this segment's last batch.
    if let Some(gap) = lost_writes::find(opening, listing, crash, &verified, None)? {
        return Ok(Err(gap));
    }
    let tail = log_tail::examine(opening, listing, &verified)?;
    let (invalid, mut next_offset) = (verified.extent.end..verified.len, verified.extent.next_offset);
    let ends_in_damage = matches!(tail, LogTail::Damaged { .. });
    let size = if ends_in_damage { invalid.end } else { invalid.start };
    if let LogTail::Damaged { end, .. } = tail {
        verified.seal_at(end);
        next_offset = end;
    }
    // Before the log changes, which removes the evidence.
    let may_hide_offsets = matches!(tail, LogTail::Unexplained | LogTail::Damaged { is_exact: false, .. });
    if may_hide_offsets && !crash.was_closed || next_offset.max(opening.start) < opening.written_below {
        opening.note_lost_end(next_offset);
    }
    // The segment may have been sealed, and shared with a fork, before the crash took the segments behind it.
    verified.segment.unshare()?;
    let log = verified.segment.log()?;
    let (segment, indexer) = verified.settle(opening, listing)?;
    // Removed now. Once later batches follow, these bytes would count as damage.
    if !ends_in_damage && !invalid.is_empty() {
        opening.dir.session().note_cut(opening.path);
        remove_tail(opening, &segment, invalid, tail)?;
    }
    // Also without a change: the last process may have left the batches in the page cache only.
    opening.sync_data(&log)?;
    Ok(Ok(LastSegment { segment, size, next_offset, indexer, ends_in_damage }))
}

/// Removes the last bytes of `segment`, at `positions`. Keeps a copy if they may have been records.
fn remove_tail(
    opening: RecoveryContext<'_>,
    segment: &Segment,
    positions: Range<u32>,
    tail: LogTail,
) -> io::Result<()> {
    let (file, base_offset, bytes) = (segment.log()?, segment.base_offset, positions.len());
    let log = opening.path.display();
    match (tail != LogTail::Unfinished).then(|| quarantine::copy(opening, &file, base_offset, positions.clone())) {
        None => tracing::warn!(%log, segment = base_offset.0, bytes,
            "a crash interrupted the last write to the log; its bytes were removed"),
        Some(Ok(())) => tracing::warn!(%log, segment = base_offset.0, bytes,
            "the log ended with bytes that are no batch; they were moved to quarantine/"),
        // Only bytes that may have been acknowledged keep a partition offline until the disk has space.
        Some(Err(error)) if is_storage_full(&error) && tail == LogTail::Torn => {
            tracing::warn!(%log, segment = base_offset.0, bytes,
                "the log ended with a torn write; it was removed, and the disk has no space for a copy");
        }
        Some(Err(error)) => return Err(error),
    }
    delete_end(&file, opening.path, positions.start.into(), &Reason::Unfinished)
}

/// Removes empty segments at the end of the log if the segment before them has lost its end, and returns the remaining
/// ones.
///
/// A power failure may keep the name of a new segment and take the last batches of the one before. Those batches are
/// then missing at the end of the log, like after any torn write. If the empty segment stayed, they would count as
/// damage, readers could never pass it, and nothing would be saved by that. Below the recovery point nothing can be
/// missing that way.
pub(super) fn drop_empty<'l>(
    opening: RecoveryContext<'_>,
    listing: &'l LogFileListing,
    trusted: TrustedSegmentPrefix,
    recovery_point: Offset,
) -> io::Result<&'l [Offset]> {
    let mut logs = &listing.logs[..];
    while let [.., before, last] = logs
        && *last > opening.start.max(recovery_point)
        && opening.segment(*last)?.file_len()? == 0
    {
        let verified = segment_verification::read(opening, listing, *before, Some(*last), trusted)?;
        if verified.extent.next_offset == *last || !verified.found.is_empty() || !verified.segment.damage().is_empty() {
            break;
        }
        tracing::warn!(log = %opening.path.display(), segment = last.0,
            "an empty segment behind a segment without its end was removed");
        let extensions = [files::OFFSET_INDEX, files::TIME_INDEX, files::LOG];
        files::delete(opening.disk(), opening.path, *last, &extensions, &Reason::Unfinished)?;
        // Durable before the earlier segment takes batches, whose offsets could pass the name of the removed one.
        opening.disk().sync_dir(opening.path)?;
        logs = &logs[..logs.len() - 1];
    }
    Ok(logs)
}

/// Finds the end of the last segment of a closed log. Returns `None` if the files show that the log was not closed.
pub(super) fn resume(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
) -> io::Result<Option<LastSegment>> {
    let segment = opening.segment(base_offset)?;
    segment.unshare()?;
    let size = segment.file_len()?;
    let Some(known) = stored_damage::known(opening, listing, &segment, size)? else { return Ok(None) };
    let segment = segment.with_damage(known);
    match find_end(&segment, size).and_then(|end| Ok((end, largest(&segment, size)?))) {
        Ok((Some((next_offset, unindexed_bytes)), Some(largest))) => {
            // The checkpoints of a clean shutdown have the end of the log, so a header or the file has changed.
            let has_other_end = opening.written_below > Offset(0) && next_offset != opening.written_below;
            if has_other_end || listing.snapshots.last() > Some(&next_offset) {
                return Ok(None);
            }
            // A link continues behind the last batch. Recovery removes a damaged one, which is then copied again.
            if opening.config.is_mirror && !has_intact_batch(&segment, next_offset + -1, size)? {
                return Ok(None);
            }
            let indexer = SegmentIndexer::new(base_offset, opening.config.index_interval_bytes);
            let indexer = indexer.resume(unindexed_bytes, largest, largest.timestamp);
            Ok(Some(LastSegment { segment, size, next_offset, indexer, ends_in_damage: false }))
        }
        Ok(_) | Err(BatchHeaderScanError::NoBatch { .. }) => Ok(None),
        Err(BatchHeaderScanError::Io(error)) => Err(error),
    }
}

/// Returns whether the checksum of the batch at `offset` is right; `true` without such a batch.
fn has_intact_batch(segment: &Segment, offset: Offset, size: u32) -> io::Result<bool> {
    let batch = segment.find(offset.max(segment.base_offset), size).ok().flatten();
    batch.map_or(Ok(true), |batch| batch.is_intact(segment))
}

/// Returns the offset after the segment's last batch, and the number of bytes from the batch of the last index entry
/// on. Returns `None` if the index contradicts the segment.
pub(super) fn find_end(segment: &Segment, size: u32) -> Result<Option<(Offset, u32)>, BatchHeaderScanError> {
    let entry = segment.offset_index.last()?;
    if let Some(entry) = entry
        && !segment.agrees(entry, size)?
    {
        return Ok(None);
    }
    let from = entry.map_or(0, |entry| entry.position);
    let mut scan = segment.scan(from, size);
    let mut next_offset = segment.base_offset;
    while let Some(batch) = scan.next()? {
        next_offset = batch.header.next_offset();
    }
    Ok((next_offset <= segment.offset_limit()).then_some((next_offset, size - from)))
}

/// Returns the entry of the time index for the segment's largest timestamp, which closing a log writes. Returns `None`
/// if the index lacks it.
fn largest(segment: &Segment, size: u32) -> Result<Option<TimeIndexEntry>, BatchHeaderScanError> {
    let indexed = segment.time_index.last()?;
    let start = TimeIndexEntry { timestamp: record::Timestamp::NONE, relative_offset: 0 };
    let Some(largest) = timestamp_lookup::find_largest(segment, Offset(i64::MAX), size)? else {
        return Ok(Some(start));
    };
    Ok(match indexed {
        Some(indexed) if indexed.timestamp == largest.timestamp => Some(indexed),
        None if largest.timestamp <= start.timestamp => Some(start),
        _ => None,
    })
}
