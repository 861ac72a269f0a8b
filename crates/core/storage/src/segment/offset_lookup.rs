//! Finds the batch that holds an offset: the segment's offset index gives a position near the batch, and the batch
//! headers from there on lead to it.

use std::io;
use std::ops::Range;

use record::{Offset, Timestamp};

use super::Segment;
use super::header_scan::{BatchHeaderScan, LocatedBatch};
use super::index::{AdjacentIndexEntries, OffsetIndexEntry};
use crate::files::open_files::ReadMode;
use crate::read_error::BatchHeaderScanError;

impl Segment {
    /// Returns an iterator over the segment's batches from `position`, which must be the start of a batch, to the
    /// position `end`.
    pub(crate) fn scan(&self, position: u32, end: u32) -> BatchHeaderScan<'_> {
        self.scan_with(position, end, ReadMode::MayBlock)
    }

    /// Returns an iterator over the segment's batches from `position` to `end`, like [`Segment::scan`]. With
    /// [`ReadMode::CachedOnly`] it fails with `WouldBlock` instead of reading the disk.
    pub(crate) fn scan_with(&self, position: u32, end: u32, mode: ReadMode) -> BatchHeaderScan<'_> {
        BatchHeaderScan::new(self, position, end, mode)
    }

    /// Returns the segment's batch that holds `offset`, or the next one if none does. Considers only batches before the
    /// position `end`.
    pub(crate) fn find(&self, offset: Offset, end: u32) -> Result<Option<LocatedBatch>, BatchHeaderScanError> {
        self.scan_for(offset, end, ReadMode::MayBlock)?.find(offset)
    }

    /// Returns the position in the segment at which a search for `offset` may begin: that of an index entry if the
    /// batch there agrees with the entry, otherwise 0.
    pub(crate) fn start_for(&self, offset: Offset, end: u32) -> io::Result<u32> {
        self.scan_for(offset, end, ReadMode::MayBlock).map(|scan| scan.position())
    }

    /// Returns an iterator over the segment's batches that begins near the batch of `offset`, at or before it, and ends
    /// at the position `end`. With [`ReadMode::CachedOnly`] the search fails with `WouldBlock` instead of reading the
    /// disk.
    pub(crate) fn scan_for(&self, offset: Offset, end: u32, mode: ReadMode) -> io::Result<BatchHeaderScan<'_>> {
        self.scan_for_after(offset, end, mode, |_| Ok(()))
    }

    /// Returns a scan of batch headers for `offset`, like [`Segment::scan_for`].
    /// Calls `prepare` with the position of the first header before any header is read.
    pub(crate) fn scan_for_after(
        &self,
        offset: Offset,
        end: u32,
        mode: ReadMode,
        prepare: impl FnOnce(u32) -> io::Result<()>,
    ) -> io::Result<BatchHeaderScan<'_>> {
        let relative = offset - self.base_offset;
        let AdjacentIndexEntries { below, above } = self.offset_index.neighbours(relative, mode)?;
        // Each batch of at least `index.interval.bytes` has an entry. So if one entry ends right before `offset`, the
        // next one belongs to the batch that begins at `offset`.
        let above = above.filter(|_| below.is_some_and(|below| i64::from(below.relative_offset) + 1 == relative));
        prepare(above.or(below).map_or(0, |entry| entry.position))?;
        for entry in [above, below].into_iter().flatten() {
            // The index is only a cache, so an entry counts only if the batch at its position agrees with it.
            let mut scan = self.scan_with(entry.position, end, mode);
            if self.batch_of(entry, &mut scan)?.is_some_and(|batch| batch.header.base_offset <= offset) {
                return Ok(scan.again_from(entry.position));
            }
        }
        Ok(self.scan_with(0, end, mode))
    }

    /// Returns the base offset of the batch behind those that lie whole within `bytes`, which begin with a batch.
    /// Returns `None` if there is none before the position `end`, or if a header is damaged.
    pub(crate) fn offset_behind(&self, bytes: Range<u32>, end: u32, mode: ReadMode) -> io::Result<Option<Offset>> {
        let mut scan = self.scan_with(bytes.start, end, mode);
        let entry = self.offset_index.last_where(|entry| entry.position <= bytes.end, mode)?;
        if let Some(entry) = entry.filter(|entry| entry.position > bytes.start) {
            // The index is only a cache, and an offset that is too low would pass aborted records for committed ones.
            scan = scan.again_from(entry.position);
            let from = if self.batch_of(entry, &mut scan)?.is_some() { entry.position } else { bytes.start };
            scan = scan.again_from(from);
        }
        loop {
            match scan.next() {
                Ok(Some(batch)) if batch.end() <= bytes.end => {}
                Ok(batch) => return Ok(batch.map(|batch| batch.header.base_offset)),
                Err(BatchHeaderScanError::NoBatch { .. }) => return Ok(None),
                Err(BatchHeaderScanError::Io(error)) => return Err(error),
            }
        }
    }

    /// Returns the offset behind the last batch in front of `position`, at which a batch or known damage begins.
    pub(crate) fn offset_before(&self, position: u32) -> io::Result<Offset> {
        let from = match self.offset_index.last_where(|entry| entry.position < position, ReadMode::MayBlock)? {
            Some(entry) if self.agrees(entry, position)? => entry.position,
            _ => 0,
        };
        let (mut scan, mut end) = (self.scan(from, position), self.base_offset);
        loop {
            match scan.next() {
                Ok(Some(batch)) => end = batch.header.next_offset(),
                Ok(None) | Err(BatchHeaderScanError::NoBatch { .. }) => return Ok(end),
                Err(BatchHeaderScanError::Io(error)) => return Err(error),
            }
        }
    }

    /// Returns the largest timestamp of the segment's first batch, if there is a batch before the position `end` and it
    /// has a timestamp. `segment.ms` counts from there.
    pub(crate) fn first_timestamp(&self, end: u32) -> Option<Timestamp> {
        let first = self.scan(0, end).next().ok()??;
        Some(first.header.max_timestamp).filter(|timestamp| *timestamp > Timestamp::NONE)
    }

    /// Returns whether the segment has the batch that `entry` of its offset index describes, before the position `end`.
    pub(crate) fn agrees(&self, entry: OffsetIndexEntry, end: u32) -> io::Result<bool> {
        let mut scan = self.scan(entry.position, end);
        self.batch_of(entry, &mut scan).map(|batch| batch.is_some())
    }

    /// Returns the batch that `entry` of the offset index describes, if the segment has it. `scan` must begin at the
    /// entry's position.
    fn batch_of(&self, entry: OffsetIndexEntry, scan: &mut BatchHeaderScan) -> io::Result<Option<LocatedBatch>> {
        let last_offset = self.base_offset + i64::from(entry.relative_offset);
        match scan.next() {
            Ok(batch) => Ok(batch.filter(|batch| !batch.after_damage && batch.header.last_offset() == last_offset)),
            Err(BatchHeaderScanError::NoBatch { .. }) => Ok(None),
            Err(BatchHeaderScanError::Io(error)) => Err(error),
        }
    }
}
