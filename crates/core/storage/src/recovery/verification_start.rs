//! Decides at which position the verification of a segment begins. The batches before it are known to be valid.

use std::io;

use record::{Offset, Timestamp};

use super::context::RecoveryContext;
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::segment::index::{OffsetIndexEntry, TimeIndexEntry};
use crate::segment::indexer::SegmentIndexer;

/// The position from which a segment is verified, and the state of its indexes up to there.
#[derive(Debug)]
pub(super) struct SegmentVerificationStart {
    pub(super) position: u32,
    /// The offset of the first batch that is verified.
    pub(super) offset: Offset,
    pub(super) indexer: SegmentIndexer,
    /// The number of entries at the start of the offset index that are correct and stay.
    pub(super) offsets_kept: u32,
    pub(super) times_kept: u32,
    /// The entries to add to the offset index after those that stay.
    pub(super) offsets: Vec<OffsetIndexEntry>,
    pub(super) times: Vec<TimeIndexEntry>,
}

/// The part of a segment that needs no verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TrustedSegmentPrefix {
    /// No batch of the segment is known to be valid, so all of it is verified.
    Nothing,
    /// All batches below this offset are known to be valid, and another batch begins at the offset.
    Below(Offset),
    /// All batches that the offset index describes are known to be valid, because entries are written after their
    /// batches.
    Indexed,
}

impl SegmentVerificationStart {
    /// Returns the start of the segment, so that all of it is verified and its indexes are rebuilt.
    fn whole(opening: RecoveryContext<'_>, segment: &Segment) -> SegmentVerificationStart {
        let indexer = SegmentIndexer::new(segment.base_offset, opening.config.index_interval_bytes);
        let (offsets, times) = (Vec::new(), Vec::new());
        SegmentVerificationStart {
            position: 0,
            offset: segment.base_offset,
            indexer,
            offsets_kept: 0,
            times_kept: 0,
            offsets,
            times,
        }
    }

    /// Returns the position from which the segment must be verified, as `trusted` exempts the part before it. Returns
    /// the start of the segment if the files contradict each other.
    pub(super) fn find(
        opening: RecoveryContext<'_>,
        segment: &Segment,
        len: u32,
        trusted: TrustedSegmentPrefix,
    ) -> io::Result<SegmentVerificationStart> {
        let found = match trusted {
            TrustedSegmentPrefix::Nothing => Ok(None),
            TrustedSegmentPrefix::Below(offset) if offset <= segment.base_offset => Ok(None),
            TrustedSegmentPrefix::Below(offset) => from_indexes(opening, segment, len, offset)
                .and_then(|start| start.map_or(Ok(None), |start| start.advance(segment, len, offset))),
            TrustedSegmentPrefix::Indexed => from_indexes(opening, segment, len, Offset(i64::MAX)),
        };
        match found {
            Ok(found) => Ok(found.unwrap_or_else(|| SegmentVerificationStart::whole(opening, segment))),
            Err(BatchHeaderScanError::NoBatch { .. }) => Ok(SegmentVerificationStart::whole(opening, segment)),
            Err(BatchHeaderScanError::Io(error)) => Err(error),
        }
    }

    /// Moves the position from which the segment is verified forward to the batch at `offset`. Returns `None` if no
    /// batch begins there.
    fn advance(
        mut self,
        segment: &Segment,
        len: u32,
        offset: Offset,
    ) -> Result<Option<SegmentVerificationStart>, BatchHeaderScanError> {
        let mut scan = segment.scan(self.position, len);
        while self.offset < offset {
            let Some(batch) = scan.next()? else { return Ok(None) };
            if batch.header.last_offset() >= segment.offset_limit() {
                return Ok(None);
            }
            // With a damaged length, the rest of the log's last batch would pass for an interrupted write.
            let is_last = batch.header.next_offset() == offset && !matches!(scan.next(), Ok(Some(_)));
            if is_last && !batch.is_intact(segment)? {
                return Ok(None);
            }
            let (entry, time) = self.indexer.pass(&batch.header, batch.position);
            self.offsets.extend(entry);
            self.times.extend(time);
            (self.position, self.offset) = (batch.end(), batch.header.next_offset());
        }
        Ok((self.offset == offset).then_some(self))
    }
}

/// Returns the position from which to verify the segment: that of the last batch below `limit` with a correct entry in
/// the offset index. Returns the start of the segment if none of the last 64 entries is correct.
fn from_indexes(
    opening: RecoveryContext<'_>,
    segment: &Segment,
    len: u32,
    limit: Offset,
) -> Result<Option<SegmentVerificationStart>, BatchHeaderScanError> {
    let offsets = segment.offset_index.ascending()?;
    let absolute = |relative: u32| segment.base_offset + i64::from(relative);
    let below = offsets.partition_point(|entry| absolute(entry.relative_offset) < limit);
    let Some((kept, entry)) = last_agreeing(segment, &offsets[..below], len)? else {
        return Ok(Some(SegmentVerificationStart::whole(opening, segment)));
    };
    let Some(batch) = segment.scan(entry.position, len).next()? else { return Ok(None) };
    let mut times = segment.time_index.ascending()?;
    // The two indexes may have lost different ends, and the time index must not reach further than the other one.
    times.truncate(times.partition_point(|time| time.relative_offset <= entry.relative_offset));
    let (times_kept, largest) = largest_before(segment, &times, entry.position, len)?;
    let indexed = times[..times_kept].last().map_or(Timestamp::NONE, |time| time.timestamp);
    // The batch of this entry is read again, and gets no second entry.
    let indexer =
        SegmentIndexer::new(segment.base_offset, opening.config.index_interval_bytes).resume(0, largest, indexed);
    Ok(Some(SegmentVerificationStart {
        position: entry.position,
        offset: batch.header.base_offset,
        indexer,
        offsets_kept: kept as u32,
        times_kept: times_kept as u32,
        offsets: Vec::new(),
        times: Vec::new(),
    }))
}

/// Returns the last one of `entries` that describes an existing batch, and the number of entries up to it. `entries`
/// are those of the segment's offset index. Returns `None` if none of the last 64 does.
fn last_agreeing(
    segment: &Segment,
    entries: &[OffsetIndexEntry],
    len: u32,
) -> io::Result<Option<(usize, OffsetIndexEntry)>> {
    for (index, entry) in entries.iter().enumerate().rev().take(ENTRIES_TRIED) {
        if segment.agrees(*entry, len)? {
            return Ok(Some((index + 1, *entry)));
        }
    }
    Ok(None)
}

/// Returns how many of `times`, the entries of the time index, to keep: those up to the last one that matches a batch.
/// Also returns the largest timestamp before `position`. The last entry to keep has the largest timestamp up to its
/// batch, so the search for a larger one begins at that batch.
fn largest_before(
    segment: &Segment,
    times: &[TimeIndexEntry],
    position: u32,
    len: u32,
) -> Result<(usize, TimeIndexEntry), BatchHeaderScanError> {
    let mut kept = 0;
    let mut largest = TimeIndexEntry { timestamp: Timestamp::NONE, relative_offset: 0 };
    let mut from = 0;
    for (index, entry) in times.iter().enumerate().rev().take(ENTRIES_TRIED) {
        let offset = segment.base_offset + i64::from(entry.relative_offset);
        if let Ok(Some(batch)) = segment.find(offset, len)
            && batch.header.last_offset() == offset
            && batch.header.max_timestamp == entry.timestamp
        {
            (kept, largest, from) = (index + 1, *entry, batch.position);
            break;
        }
    }
    let mut scan = segment.scan(from, position.max(from));
    while let Some(batch) = scan.next()? {
        if batch.header.max_timestamp > largest.timestamp {
            let relative_offset = u32::try_from(batch.header.last_offset() - segment.base_offset)
                .map_err(|_| BatchHeaderScanError::NoBatch { position: batch.position })?;
            largest = TimeIndexEntry { timestamp: batch.header.max_timestamp, relative_offset };
        }
    }
    Ok((kept, largest))
}

/// The number of index entries, from the last one backwards, that are compared with the batches of the segment to find
/// a correct one. If all of these are wrong, no entry of the index is kept.
const ENTRIES_TRIED: usize = 64;
