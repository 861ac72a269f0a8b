//! Opens the segments of a log that take no more batches, and verifies those that a crash may have changed.

use std::io;

use record::{BatchHeader, Offset};

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::last_segment::find_end;
use super::lost_writes::{self, CrashRecoveryAssumptions, LostWriteGap};
use super::missing_segments::judge_gap;
use super::segment_verification::VerifiedSegment;
use super::verification_start::TrustedSegmentPrefix;
use super::{segment_verification, stored_damage};
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;

/// Opens a segment whose bytes no crash can have changed, without verifying them. Only if its size, its last batch,
/// its time index or its list of damage is wrong, the whole segment is verified.
///
/// The segment may end before `next`, the base offset of the next segment: somebody removed the file of a segment in
/// between, or the log was compacted.
pub(super) fn trust(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
    next: Offset,
) -> io::Result<Segment> {
    let segment = opening.segment(base_offset)?;
    let size = segment.file_len()?;
    let known = stored_damage::known(opening, listing, &segment, size)?;
    // The inventory has the new size of a damaged file before the repair has replaced it.
    if listing.has_other_size(base_offset, size) && known.as_ref().is_none_or(Vec::is_empty) {
        let segment = verify(opening, listing, base_offset, next, TrustedSegmentPrefix::Nothing)?;
        if !segment.is_damaged() {
            tracing::error!(log = %opening.path.display(), segment = base_offset.0,
                "a segment's file has another size than the broker has written, and counts as damaged");
            segment.note_missing_end();
        }
        return Ok(segment);
    }
    let Some(known) = known else {
        return verify(opening, listing, base_offset, next, TrustedSegmentPrefix::Nothing);
    };
    let segment = segment.with_damage(known);
    let end = end(&segment, size)?;
    if end.is_none_or(|end| end > next) || newest_batch(&segment, size)?.is_none() {
        return verify(opening, listing, base_offset, next, TrustedSegmentPrefix::Nothing);
    }
    let ends_in_damage = segment.damage().last().is_some_and(|damage| damage.end() == size);
    if let Some(end) = end.filter(|end| *end < next && !ends_in_damage) {
        judge_gap(opening, listing, (&segment, size), end..next)?;
    }
    segment.seal(size);
    Ok(segment)
}

/// Opens a segment below the log start offset without verifying it, because nobody reads it any more.
pub(super) fn keep(opening: RecoveryContext<'_>, base_offset: Offset) -> io::Result<Segment> {
    let segment = opening.segment(base_offset)?;
    segment.seal(segment.file_len()?);
    Ok(segment)
}

/// Verifies a sealed segment, except for the part that `trusted` exempts. `next` is the base offset of the next one.
fn verify(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
    next: Offset,
    trusted: TrustedSegmentPrefix,
) -> io::Result<Segment> {
    let verified = segment_verification::read(opening, listing, base_offset, Some(next), trusted)?;
    let end = verified.extent.next_offset;
    // An earlier start may have found that a power failure took all batches.
    let may_end_early = verified.len > 0 || listing.has_gaps || !listing.has_damage_file(base_offset);
    let is_gap = may_end_early && verified.extent.end == verified.len && end < next;
    if is_gap {
        judge_gap(opening, listing, (&verified.segment, verified.len), end..next)?;
    }
    settle(opening, listing, verified, if is_gap { end } else { next })
}

/// Verifies a sealed segment after a crash, from the offset on below which all records were synced. If the crash took a
/// batch and left later ones, returns the gap, at which the log must end, instead of the segment.
pub(super) fn recover(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
    next: Offset,
    crash: &CrashRecoveryAssumptions,
) -> io::Result<Result<Segment, LostWriteGap>> {
    let trusted = TrustedSegmentPrefix::Below(crash.recovery_point);
    let verified = segment_verification::read(opening, listing, base_offset, Some(next), trusted)?;
    match lost_writes::find(opening, listing, crash, &verified, Some(next))? {
        Some(gap) => Ok(Err(gap)),
        None => settle(opening, listing, verified, next).map(Ok),
    }
}

/// Stores the damage and the missing index entries of a segment that was verified, and seals the segment. The next one
/// begins at the offset `next`.
fn settle(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    mut verified: VerifiedSegment,
    next: Offset,
) -> io::Result<Segment> {
    let len = verified.len;
    verified.seal_at(next);
    let (segment, _) = verified.settle(opening, listing)?;
    segment.seal(len);
    Ok(segment)
}

/// Returns the offset after the segment's last batch, or `None` if the segment is empty or doesn't end with a batch.
fn end(segment: &Segment, size: u32) -> io::Result<Option<Offset>> {
    match find_end(segment, size) {
        Ok(end) => Ok(end.map(|(end, _)| end)),
        Err(BatchHeaderScanError::NoBatch { .. }) => Ok(None),
        Err(BatchHeaderScanError::Io(error)) => Err(error),
    }
}

/// Returns the batch of the last entry in the segment's time index, if the first `size` bytes have one with that offset
/// and timestamp. A segment without time entries is small or has no timestamps.
fn newest_batch(segment: &Segment, size: u32) -> io::Result<Option<BatchHeader>> {
    let Some(entry) = segment.time_index.last()? else { return Ok(None) };
    let offset = segment.base_offset + i64::from(entry.relative_offset);
    let header = segment.find(offset, size).ok().flatten().map(|batch| batch.header);
    Ok(header.filter(|header| header.base_offset <= offset && header.max_timestamp == entry.timestamp))
}
