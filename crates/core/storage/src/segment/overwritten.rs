//! Sealed segments whose file somebody has overwritten with another version, such as that of a backup (ADR 47).
//!
//! Only a compaction or an unclean repair makes versions differ. The old one has valid batches, but it may bring back
//! deleted keys, lack the records of merged segments, and contradict other replicas. So all of it counts as damage.

use std::io;

use record::Offset;

use super::{ClosedSegmentSizes, Damage, MissingBatches, Segment};
use crate::read_error::BatchHeaderScanError;

/// The facts about a segment from before its file has changed.
#[derive(Clone, Copy)]
pub(crate) struct WrittenSegment {
    /// The size in bytes; 0 if the broker has written no such file.
    pub(crate) size: u32,
    /// The base offset of the next segment.
    pub(crate) end: Offset,
    pub(crate) is_replicated: bool,
}

impl Segment {
    /// Returns this segment as an overwritten one if its file, of `size` bytes, has other batches than were `written`.
    pub(crate) fn if_overwritten(&self, size: u32, written: WrittenSegment) -> io::Result<Option<Segment>> {
        if size == written.size {
            return Ok(None);
        }
        // The indexes may belong to either version.
        let sizes = ClosedSegmentSizes { base_offset: self.base_offset, size, offset_entries: 0, time_entries: 0 };
        let found = Segment::compacted(&self.files, &sizes);
        let Some(end) = found.end_of_headers(size)? else { return Ok(None) };
        // Kafka's operators cut files at damage. That loss is reported, and an only replica serves the rest.
        if size < written.size && end < written.end && !written.is_replicated {
            return Ok(None);
        }
        found.missing.get_or_init(|| Some(MissingBatches::Overwritten));
        Ok(Some(found.with_damage(vec![Damage { segment: self.base_offset, position: 0, len: size }])))
    }

    pub(crate) fn is_overwritten(&self) -> bool {
        self.missing() == Some(MissingBatches::Overwritten)
    }

    pub(crate) fn report_overwritten(&self) {
        tracing::error!(log = %self.files.dir().display(), segment = self.base_offset.0,
            "a segment file was overwritten or put back after a compaction or a repair; it isn't served until another \
             replica has replaced it, or ottla.unclean.repair.enable accepts it");
    }

    /// Returns the offset after the last batch; `None` unless whole batches fill the first `size` bytes.
    fn end_of_headers(&self, size: u32) -> io::Result<Option<Offset>> {
        let (mut scan, mut end) = (self.scan(0, size), None);
        loop {
            match scan.next() {
                Ok(Some(batch)) => end = Some(batch.header.next_offset()),
                Ok(None) => return Ok(end),
                Err(BatchHeaderScanError::NoBatch { .. }) => return Ok(None),
                Err(BatchHeaderScanError::Io(error)) => return Err(error),
            }
        }
    }
}
