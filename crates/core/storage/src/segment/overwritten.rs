//! Sealed segments whose file somebody has overwritten with another version, such as that of a backup (ADR 47).
//!
//! Only a compaction or an unclean repair makes versions differ. The old one has valid batches, but it may bring back
//! deleted keys, lack the records of merged segments, and contradict other replicas. So all of it counts as damage.

use std::io;

use record::Offset;

use super::index::{OffsetIndexEntry, SparseIndex};
use super::{ClosedSegmentSizes, Damage, MissingBatches, Segment};
use crate::files::inventory::{Inventory, InventoryEntry};
use crate::files::offset_gaps;
use crate::files::open_files::ReadMode;
use crate::read_error::BatchHeaderScanError;

impl Segment {
    /// Returns the length of a sealed segment's file before a read; `None` if the segment is active or empty.
    ///
    /// # Errors
    /// `NoBatch` if the file is another version, and `WouldBlock` if `mode` forbids to find that out.
    pub(crate) fn checked_len(&self, mode: ReadMode) -> Result<Option<u32>, BatchHeaderScanError> {
        let Some(size) = self.sealed_size().filter(|size| *size > 0) else { return Ok(None) };
        let len = self.log.file_with(mode)?.len()?.min(i32::MAX as u64) as u32;
        let is_other_version = match self.examined.is_other_version(len) {
            _ if len == size => false,
            Some(known) => known,
            None if mode == ReadMode::CachedOnly => return Err(io::Error::from(io::ErrorKind::WouldBlock).into()),
            None => self.if_overwritten_since(len, Offset(i64::MAX))?.is_some(),
        };
        if is_other_version {
            self.examined.note_refused(len);
            return Err(BatchHeaderScanError::NoBatch { position: 0 });
        }
        self.examined.note_accepted(len);
        Ok(Some(len))
    }

    /// Returns whether the last reader has found another version of the file.
    pub(crate) fn is_refused(&self) -> bool {
        self.examined.is_refused()
    }

    /// Returns this sealed segment as an overwritten one, if its file has got `len` bytes of other batches while the
    /// log was open. The next segment begins at `next`.
    pub(crate) fn if_overwritten_since(&self, len: u32, next: Offset) -> io::Result<Option<Segment>> {
        let size = self.sealed_size().unwrap_or_default();
        if len == size || !offset_gaps::are_allowed(self.files.disk(), self.files.dir())? {
            return Ok(None);
        }
        // As at a start, a short file of an uncompacted only replica has just lost its end.
        let is_lost = !(self.files.stops_at_missing_batches() || self.files.is_compacted());
        self.if_overwritten(len, &InventoryEntry { size, is_lost, ..InventoryEntry::unknown(self.base_offset) }, next)
    }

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
        let Some(end) = self.bare_file(size).end_of_headers(size)? else { return Ok(None) };
        // The rest of a shortened file is right. The start that notes its loss also rebuilds its index.
        if size < written.size && end < next && (written.is_lost || self.is_cut_at(size)?) {
            return Ok(None);
        }
        Ok(Some(self.as_overwritten(size)))
    }

    /// Returns this segment with a file of `size` bytes, all of which count as damaged.
    pub(crate) fn as_overwritten(&self, size: u32) -> Segment {
        let found = self.bare_file(size);
        found.missing.get_or_init(|| Some(MissingBatches::Overwritten));
        found.with_damage(vec![Damage { segment: self.base_offset, position: 0, len: size }])
    }

    /// Returns the first `size` bytes of the file as a sealed segment without damage. It has no indexes, because those
    /// may belong to another version.
    pub(crate) fn bare_file(&self, size: u32) -> Segment {
        Segment::compacted(&self.files, &ClosedSegmentSizes::unindexed(self.base_offset, size))
    }

    /// Returns whether the inventory has the segment, which ends at `end`, with its present size.
    pub(crate) fn has_listed_size(&self, end: Offset) -> io::Result<bool> {
        let inventory = Inventory::load(self.files.disk(), self.files.dir())?;
        let size = self.sealed_size().filter(|size| *size > 0);
        Ok(matches!(inventory.covering(&(self.base_offset..end)), Some([entry]) if Some(entry.size) == size))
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
