//! Sealed segments whose file somebody has overwritten with another version, such as that of a backup (ADR 47).
//!
//! Only a compaction or an unclean repair makes versions differ. The old one has valid batches, but it may bring back
//! deleted keys, lack the records of merged segments, and contradict other replicas. So all of it counts as damage.

use std::io;

use record::Offset;

use super::index::{OffsetIndexEntry, SparseIndex};
use super::{ClosedSegmentSizes, Damage, MissingBatches, Segment};
use crate::files::inventory::InventoryEntry;
use crate::files::open_files::ReadMode;
use crate::read_error::BatchHeaderScanError;

impl Segment {
    /// Returns this segment as an overwritten one, if its file has `size` bytes of other batches than were `written`.
    /// The next segment begins at `next`.
    pub(crate) fn if_overwritten(
        &self,
        size: u32,
        written: &InventoryEntry,
        next: Offset,
    ) -> io::Result<Option<Segment>> {
        if size == written.size {
            return Ok(None);
        }
        let found = self.bare_file(size);
        let Some(end) = found.end_of_headers(size)? else { return Ok(None) };
        // The rest of a shortened file is right. The start that notes its loss also rebuilds its index.
        if size < written.size && end < next && (written.is_lost || self.is_cut_at(size)?) {
            return Ok(None);
        }
        found.missing.get_or_init(|| Some(MissingBatches::Overwritten));
        Ok(Some(found.with_damage(vec![Damage { segment: self.base_offset, position: 0, len: size }])))
    }

    /// Returns the first `size` bytes of the file as a sealed segment without damage. It has no indexes, because those
    /// may belong to another version.
    pub(crate) fn bare_file(&self, size: u32) -> Segment {
        let sizes = ClosedSegmentSizes { base_offset: self.base_offset, size, offset_entries: 0, time_entries: 0 };
        Segment::compacted(&self.files, &sizes)
    }

    pub(crate) fn is_overwritten(&self) -> bool {
        self.missing() == Some(MissingBatches::Overwritten)
    }

    pub(crate) fn report_overwritten(&self) {
        tracing::error!(log = %self.files.dir().display(), segment = self.base_offset.0,
            "a segment file was overwritten or put back after a compaction or a repair; it isn't served until another \
             replica has replaced it, or ottla.unclean.repair.enable accepts it");
    }

    /// Returns whether the offset index fits the first `size` bytes of the file, and continues behind them.
    fn is_cut_at(&self, size: u32) -> io::Result<bool> {
        // The index file may have changed too.
        let index = SparseIndex::<OffsetIndexEntry>::open(&self.files, self.base_offset)?;
        match index.last_where(|entry| entry.position < size, ReadMode::MayBlock)? {
            Some(entry) if index.last()?.is_some_and(|last| last.position >= size) => self.agrees(entry, size),
            _ => Ok(false),
        }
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
