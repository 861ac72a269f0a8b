//! Reads the headers of all batches from an offset on.

use std::io;
use std::sync::Arc;

use record::Offset;

use super::Segment;
use super::header_scan::LocatedBatch;
use crate::read_error::BatchHeaderScanError;
use crate::segment::batch_scan::find_batches;

/// Calls `see` for the headers of all batches in `segments` from the offset `from` on, in order. The last segment has
/// `last_size` bytes. Behind an invalid header it continues with the batches whose checksums are right.
pub(crate) fn replay(
    segments: &[Arc<Segment>],
    last_size: u32,
    from: Offset,
    mut see: impl FnMut(&Segment, &LocatedBatch) -> io::Result<()>,
) -> io::Result<()> {
    let first = segments.partition_point(|segment| segment.base_offset <= from).saturating_sub(1);
    for segment in &segments[first..] {
        let size = segment.sealed_size().unwrap_or(last_size);
        let mut scan = segment.scan(start_of(segment, from, size)?, size);
        let mut seen = None;
        loop {
            match scan.next() {
                Ok(Some(batch)) if batch.header.base_offset < from => {}
                Ok(Some(batch)) => {
                    see(segment, &batch)?;
                    seen = Some(batch.position);
                }
                Ok(None) => break,
                Err(BatchHeaderScanError::NoBatch { .. }) => {
                    replay_intact(segment, seen, size, from, &mut see)?;
                    break;
                }
                Err(BatchHeaderScanError::Io(error)) => return Err(error),
            }
        }
    }
    Ok(())
}

/// Calls `see` for the valid batches from the offset `from` on that begin behind the position `seen`. The search begins
/// at the start of the segment, because the last header that was seen may have a wrong length or offset.
fn replay_intact(
    segment: &Segment,
    seen: Option<u32>,
    size: u32,
    from: Offset,
    see: &mut impl FnMut(&Segment, &LocatedBatch) -> io::Result<()>,
) -> io::Result<()> {
    let mut result = Ok(());
    find_batches(&*segment.log()?, 0, size, segment.base_offset..segment.offset_limit(), true, |header, position| {
        if result.is_ok() && Some(position) > seen && header.base_offset >= from {
            result = see(segment, &LocatedBatch { position, header: *header, after_damage: false });
        }
    })?;
    result
}

/// Returns the position in the segment at which the batches from the offset `from` on begin. Uses the index if the
/// batches agree with it.
pub(crate) fn start_of(segment: &Segment, from: Offset, size: u32) -> io::Result<u32> {
    if from <= segment.base_offset {
        return Ok(0);
    }
    match segment.find(from, size) {
        Ok(found) => Ok(found.map_or(size, |batch| batch.position)),
        Err(BatchHeaderScanError::NoBatch { .. }) => Ok(0),
        Err(BatchHeaderScanError::Io(error)) => Err(error),
    }
}
