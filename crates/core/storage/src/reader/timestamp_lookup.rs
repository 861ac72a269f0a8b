//! Lookups by timestamp, exact to the record. They are the only reads that decode stored records.
//!
//! The time index tells from which batch on a larger timestamp may come, and the batch headers tell which batches to
//! decode.
//!
//! - If a batch can't be decoded (its checksum, its compression or a record is invalid), its header decides: it counts
//!   as one record at its first offset with the batch's largest timestamp. The lookup doesn't fail.
//! - Damage that recovery found is skipped.
//! - No entry of the time index is trusted alone. An entry claims that everything before it is older. That its batch
//!   has the timestamp proves little if many batches have it. So a search begins at the last but one entry that is
//!   early enough, and only if the batches of both entries are there. Otherwise it begins at the start of the segment.
//!   A damaged entry then costs time but never changes the result.
//! - A sealed segment stores its largest timestamp after the first lookup. So a lookup reads one segment only, whatever
//!   the size of the log. It reads a logarithmic number of index entries and the headers of about two index intervals.

use std::io;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use record::{Batch, DecompressionLimits, Offset, Record, RecordError, Timestamp};

use crate::log_position::LogPosition;
use crate::read_error::{BatchHeaderScanError, ReadError};
use crate::retention::RetentionCutoff;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::index::TimeIndexEntry;
use crate::segment::missing_batches::ReadPurpose;
use crate::segment::{LargestTimestamp, Segment};

type OffsetAndTimestamp = Option<(Offset, Timestamp)>;

/// Returns the first record with an offset in `range` whose timestamp is at least `timestamp`.
///
/// # Errors
/// [`ReadError::Corrupt`] if missing batches lie directly before the result, because they may have had the record.
pub(crate) fn earliest_at_or_after(
    segments: &[Arc<Segment>],
    timestamp: Timestamp,
    range: &Range<Offset>,
    end: LogPosition,
) -> Result<OffsetAndTimestamp, ReadError> {
    // The segment that lacks batches, as long as no older record has followed them.
    let mut hole: Option<&Segment> = None;
    for segment in overlapping(segments, range) {
        let end = segment.bytes_before(end);
        let found = match earliest_in_segment(segment, timestamp, range, end) {
            Err(error) if error.is_missing_file() => {
                segment.look_for_file();
                None
            }
            found => found?,
        };

        if let Some((offset, _)) = found {
            if let Some(hole) = hole
                && earliest_in_segment(segment, Timestamp(i64::MIN), range, end)?.is_some_and(|first| first.0 == offset)
            {
                hole.check_passable(ReadPurpose::Consume)?;
            }
            return Ok(found);
        }

        if segment.lacks_batches() {
            hole = Some(segment);
        } else if end > 0 {
            hole = None;
        }
    }

    if let Some(hole) = hole {
        hole.check_passable(ReadPurpose::Consume)?;
    }
    Ok(None)
}

fn earliest_in_segment(
    segment: &Segment,
    timestamp: Timestamp,
    range: &Range<Offset>,
    end: u32,
) -> Result<OffsetAndTimestamp, ReadError> {
    if !may_have(segment, timestamp, end)? {
        return Ok(None);
    }
    earliest_in(segment, timestamp, range, end).map_err(in_segment(segment))
}

/// Returns the record with an offset in `range` that has the largest timestamp, the first one if there are several
/// (KIP-734).
pub(crate) fn largest(
    segments: &[Arc<Segment>],
    range: &Range<Offset>,
    end: LogPosition,
) -> Result<OffsetAndTimestamp, ReadError> {
    let mut best: Option<(&Segment, LargestTimestamp)> = None;
    for (index, segment) in overlapping(segments, range).iter().enumerate() {
        let has_next = overlapping(segments, range).get(index + 1).is_some();
        let upper = if has_next { Offset(i64::MAX) } else { range.end };
        let largest = unless_missing(largest_in(segment, &(range.start..upper), segment.bytes_before(end)))?;
        let beats =
            |(_, best): (_, LargestTimestamp)| largest.is_some_and(|largest| largest.timestamp > best.timestamp);
        if let Some(largest) = largest
            // Only a larger timestamp wins, so that the first of equal ones is returned (KIP-734).
            && best.is_none_or(beats)
        {
            best = Some((segment, largest));
        }
    }
    match best {
        Some((segment, largest)) if largest.timestamp > Timestamp::NONE => {
            let end = segment.bytes_before(end);
            first_largest_record(segment, largest.position, range, end).map_err(in_segment(segment))
        }
        _ => Ok(None),
    }
}

/// Returns the offset of the first record of `range` that has not expired by the rule for single records, or
/// `range.end`. See [`crate::retention`] for the rule.
///
/// Reads the headers from `range.start` to the result. Decodes only the batch that holds the result, unless a header
/// has a larger timestamp than all of its records.
pub(crate) fn first_unexpired(
    segments: &[Arc<Segment>],
    cutoff: RetentionCutoff,
    range: &Range<Offset>,
    end: LogPosition,
) -> Result<Offset, ReadError> {
    for segment in overlapping(segments, range) {
        let end = segment.bytes_before(end);
        match unexpired_in(segment, cutoff, range, end) {
            Ok(Some(found)) => return Ok(found),
            Ok(None) => {}
            // Records whose age is unknown stay until their whole segment expires.
            Err(error) if is_lost(&error) => return Ok(range.start.max(segment.base_offset)),
            Err(error) => return Err(in_segment(segment)(error)),
        }
    }
    Ok(range.end.max(range.start))
}

/// Returns the largest timestamp of the segment, or the time of the last write to its file if it has none. May return
/// another timestamp instead if that is not older than `cutoff`. A sealed segment without records is older than any
/// other, and one with known damage is not older than its file.
pub(crate) fn youngest(segment: &Segment, cutoff: Timestamp, end: u32) -> Result<Option<Timestamp>, ReadError> {
    if segment.is_removed() && segment.lacks_batches() {
        return Ok(Some(Timestamp::NONE));
    }
    let largest = match largest_or_young(segment, cutoff, end) {
        Ok(largest) => largest,
        // Apache Kafka trusts the index here.
        Err(error) if is_lost(&error) && segment.sealed_size().is_some() => {
            return Ok(segment.time_index.last()?.map(|entry| entry.timestamp));
        }
        Err(error) if is_lost(&error) => return Ok(None),
        Err(error) => return Err(in_segment(segment)(error)),
    };
    match largest {
        // The damage may hide the youngest records, and other replicas delete their intact ones with the leader's.
        _ if !segment.damage().is_empty() => {
            let written = segment.log().and_then(|file| file.modified_ms()).map_err(|error| segment.read_error(error));
            Ok(largest.max(unless_missing(written)?.map(Timestamp)))
        }
        Some(largest) if largest > Timestamp::NONE => Ok(Some(largest)),
        // Each compaction writes the file again, so its age is none of the records that were there.
        None if segment.sealed_size().is_some() => Ok(Some(Timestamp::NONE)),
        _ => Ok(segment.log()?.modified_ms()?.map(Timestamp)),
    }
}

/// Returns whether `error` means that a batch header is damaged or that somebody removed the file. Retention must not
/// stop there forever.
fn is_lost(error: &BatchHeaderScanError) -> bool {
    match error {
        BatchHeaderScanError::NoBatch { .. } => true,
        BatchHeaderScanError::Io(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

fn largest_or_young(segment: &Segment, cutoff: Timestamp, end: u32) -> Result<Option<Timestamp>, BatchHeaderScanError> {
    if segment.sealed_size() == Some(end) {
        return Ok(largest_of_sealed(segment, end)?.map(|largest| largest.timestamp));
    }
    // Finding the largest timestamp means reading all headers after the last index entry. That isn't necessary if the
    // entry is young enough already.
    if let Some(entry) = segment.time_index.last()?
        && entry.timestamp >= cutoff
        && indexed_batch(segment, entry, end)?.is_some()
    {
        return Ok(Some(entry.timestamp));
    }
    Ok(find_largest(segment, Offset(i64::MAX), end)?.map(|largest| largest.timestamp))
}

/// Returns the segments that may have records with offsets in `range`.
fn overlapping<'a>(segments: &'a [Arc<Segment>], range: &Range<Offset>) -> &'a [Arc<Segment>] {
    let after_first = segments.partition_point(|segment| segment.base_offset <= range.start);
    let end = segments.partition_point(|segment| segment.base_offset < range.end);
    &segments[after_first.saturating_sub(1).min(end)..end]
}

/// Converts the error of a missing file to "no records", because somebody removed the file or retention did.
fn unless_missing<T>(found: Result<Option<T>, ReadError>) -> Result<Option<T>, ReadError> {
    match found {
        Err(error) if error.is_missing_file() => Ok(None),
        found => found,
    }
}

fn in_segment(segment: &Segment) -> impl Fn(BatchHeaderScanError) -> ReadError {
    |error| segment.scan_error(error)
}

/// Returns whether the segment may have a record whose timestamp is at least `timestamp`. Reads batches only if the
/// largest timestamp of a sealed segment isn't known yet.
fn may_have(segment: &Segment, timestamp: Timestamp, end: u32) -> Result<bool, ReadError> {
    if segment.sealed_size() != Some(end) {
        return Ok(true);
    }
    let largest = largest_of_sealed(segment, end).map_err(in_segment(segment))?;
    Ok(largest.is_some_and(|largest| largest.timestamp >= timestamp))
}

fn earliest_in(
    segment: &Segment,
    timestamp: Timestamp,
    range: &Range<Offset>,
    end: u32,
) -> Result<OffsetAndTimestamp, BatchHeaderScanError> {
    let start = start_where(segment, range.start, end, |entry_timestamp, _| entry_timestamp < timestamp)?;
    let mut scan = segment.scan(start, end);
    while let Some(batch) = next_in(&mut scan, range)? {
        // The header may claim a larger timestamp than any record in `range` has, so the search may continue.
        if batch.header.max_timestamp >= timestamp
            && let Some(found) = first_record(segment, &batch, timestamp, range)?
        {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

fn unexpired_in(
    segment: &Segment,
    cutoff: RetentionCutoff,
    range: &Range<Offset>,
    end: u32,
) -> Result<Option<Offset>, BatchHeaderScanError> {
    let mut scan = segment.scan(start_at(segment, range.start, end)?, end);
    // A gap stays with the batch after it. A group whose offset lies in the gap would otherwise be outside the log.
    let (mut expired_end, mut position) = (range.start.max(segment.base_offset), 0);
    while let Some(batch) = next_in(&mut scan, range)? {
        if !cutoff.is_written_before(&batch.header) {
            return Ok(Some(expired_end));
        }
        if batch.header.max_timestamp >= cutoff.time
            && let Some((offset, _)) = first_record(segment, &batch, cutoff.time, range)?
        {
            return Ok(Some(if offset == batch.header.base_offset { expired_end } else { offset }));
        }
        (expired_end, position) = (batch.header.next_offset(), batch.position);
    }
    // No later record shows the age of these damaged ones, so they stay until their whole segment expires.
    let has_damage_left = segment.damage().iter().any(|damage| damage.position >= position);
    Ok(has_damage_left.then(|| expired_end.min(range.end).max(range.start)))
}

/// Returns the largest timestamp of the segment's records in `range`, and the batch that has it. For a whole sealed
/// segment it is computed once.
fn largest_in(segment: &Segment, range: &Range<Offset>, end: u32) -> Result<Option<LargestTimestamp>, ReadError> {
    if segment.sealed_size() == Some(end) && range.end.0 == i64::MAX {
        let largest = largest_of_sealed(segment, end).map_err(in_segment(segment))?;
        if largest.is_none_or(|largest| largest.base_offset >= range.start) {
            return Ok(largest);
        }
    }
    largest_between(segment, range, end).map_err(in_segment(segment))
}

fn largest_of_sealed(segment: &Segment, end: u32) -> Result<Option<LargestTimestamp>, BatchHeaderScanError> {
    if let Some(largest) = segment.largest.get() {
        return Ok(*largest);
    }
    let largest = find_largest(segment, Offset(i64::MAX), end)?;
    // Another thread may have stored the same result.
    let _ = segment.largest.set(largest);
    Ok(largest)
}

/// Returns the largest timestamp of the segment's records below the offset `upper` and before the position `end`, and
/// the batch that has it. Returns `None` if there are no such records.
pub(crate) fn find_largest(
    segment: &Segment,
    upper: Offset,
    end: u32,
) -> Result<Option<LargestTimestamp>, BatchHeaderScanError> {
    largest_between(segment, &(segment.base_offset..upper), end)
}

fn largest_between(
    segment: &Segment,
    range: &Range<Offset>,
    end: u32,
) -> Result<Option<LargestTimestamp>, BatchHeaderScanError> {
    let mut largest: Option<LargestTimestamp> = None;
    let start = start_where(segment, range.start, end, |_, offset| offset < range.end)?;
    let mut scan = segment.scan(start, end);
    while let Some(batch) = next_in(&mut scan, range)? {
        let beats = |timestamp| largest.is_none_or(|largest| timestamp > largest.timestamp);
        // A compaction may have left a batch without records.
        if !beats(batch.header.max_timestamp) || batch.header.record_count == 0 {
            continue;
        }
        let timestamp = match is_whole_in(&batch, range) {
            true => Some(batch.header.max_timestamp),
            false => largest_record(segment, &batch, range)?.map(|(_, timestamp)| timestamp),
        };
        if let Some(timestamp) = timestamp.filter(|timestamp| beats(*timestamp)) {
            largest =
                Some(LargestTimestamp { timestamp, base_offset: batch.header.base_offset, position: batch.position });
        }
    }
    Ok(largest)
}

/// Returns the next batch of the scan that has offsets in `range`, or `None` if no such batch follows.
fn next_in(
    scan: &mut crate::segment::header_scan::BatchHeaderScan<'_>,
    range: &Range<Offset>,
) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
    while let Some(batch) = scan.next()? {
        if batch.header.base_offset >= range.end {
            return Ok(None);
        }
        if batch.header.last_offset() >= range.start {
            return Ok(Some(batch));
        }
    }
    Ok(None)
}

fn is_whole_in(batch: &LocatedBatch, range: &Range<Offset>) -> bool {
    batch.header.base_offset >= range.start && batch.header.last_offset() < range.end
}

/// Returns the position in the segment at which a search for a timestamp may begin. No record between the offset `from`
/// and that position can be the result, as time entries for which `is_before` is `true` show.
fn start_where(
    segment: &Segment,
    from: Offset,
    end: u32,
    is_before: impl Fn(Timestamp, Offset) -> bool,
) -> Result<u32, BatchHeaderScanError> {
    let offset_of = |relative_offset: u32| segment.base_offset + i64::from(relative_offset);
    let by_offset = start_at(segment, from, end)?;
    let entries =
        segment.time_index.last_two_where(|entry| is_before(entry.timestamp, offset_of(entry.relative_offset)))?;
    let Some(entries) = entries else { return Ok(by_offset) };
    let mut by_time = u32::MAX;
    // The earlier one of two entries counts, so that one damaged entry can't skip the result.
    for entry in entries {
        by_time = by_time.min(indexed_batch(segment, entry, end)?.unwrap_or(0));
    }
    Ok(by_time.max(by_offset))
}

/// Returns the position of the batch that `entry` of the time index describes, if the segment has that batch.
fn indexed_batch(segment: &Segment, entry: TimeIndexEntry, end: u32) -> Result<Option<u32>, BatchHeaderScanError> {
    let offset = segment.base_offset + i64::from(entry.relative_offset);
    let is_it =
        |batch: &LocatedBatch| batch.header.last_offset() == offset && batch.header.max_timestamp == entry.timestamp;
    Ok(segment.find(offset, end)?.filter(is_it).map(|batch| batch.position))
}

/// Returns the position in the segment at which a search for offsets at or above `from` may begin.
fn start_at(segment: &Segment, from: Offset, end: u32) -> io::Result<u32> {
    if from <= segment.base_offset { Ok(0) } else { segment.start_for(from, end) }
}

/// Returns the first record of `batch` in `range` whose timestamp is at least `timestamp`.
fn first_record(
    segment: &Segment,
    batch: &LocatedBatch,
    timestamp: Timestamp,
    range: &Range<Offset>,
) -> io::Result<OffsetAndTimestamp> {
    let mut found = None;
    let is_readable = each_record(segment, batch, |record| {
        if !range.contains(&record.offset) || record.timestamp < timestamp {
            return ControlFlow::Continue(());
        }
        found = Some((record.offset, record.timestamp));
        ControlFlow::Break(())
    })?;
    Ok(if is_readable { found } else { by_header(batch, range) })
}

fn first_largest_record(
    segment: &Segment,
    position: u32,
    range: &Range<Offset>,
    end: u32,
) -> Result<OffsetAndTimestamp, BatchHeaderScanError> {
    match segment.scan(position, end).next()? {
        Some(batch) => Ok(largest_record(segment, &batch, range)?),
        None => Ok(None),
    }
}

/// Returns the record of `batch` in `range` with the largest timestamp, the first one if there are several.
fn largest_record(segment: &Segment, batch: &LocatedBatch, range: &Range<Offset>) -> io::Result<OffsetAndTimestamp> {
    let mut best: OffsetAndTimestamp = None;
    let is_readable = each_record(segment, batch, |record| {
        if range.contains(&record.offset) && best.is_none_or(|(_, timestamp)| record.timestamp > timestamp) {
            best = Some((record.offset, record.timestamp));
        }
        ControlFlow::Continue(())
    })?;
    Ok(if is_readable { best } else { by_header(batch, range) })
}

/// Returns the single record that a batch counts as if it can't be decoded: its first offset in `range` with the
/// batch's largest timestamp.
fn by_header(batch: &LocatedBatch, range: &Range<Offset>) -> OffsetAndTimestamp {
    Some((batch.header.base_offset.max(range.start), batch.header.max_timestamp))
}

/// Reads a batch and calls `step` for its records until `step` breaks. Returns `false` if the batch or one of these
/// records can't be decoded.
fn each_record(
    segment: &Segment,
    batch: &LocatedBatch,
    mut step: impl FnMut(&Record<'_>) -> ControlFlow<()>,
) -> io::Result<bool> {
    let mut bytes = vec![0; batch.header.total_len()];
    segment.log()?.read_exact_at(&mut bytes, u64::from(batch.position))?;
    let Some(view) = Batch::parse(&bytes).ok().filter(Batch::crc_ok) else { return Ok(false) };
    let mut visit = || -> Result<(), RecordError> {
        let mut pieces = view.record_pieces(DecompressionLimits::default().max_decompressed_bytes)?;
        while let Some(piece) = pieces.next_piece()? {
            for record in piece {
                if step(&record?).is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    };
    Ok(visit().is_ok())
}

#[cfg(test)]
mod tests;
