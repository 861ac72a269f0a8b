//! The active segment: the one that takes new batches.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use config_types::log::LogConfig;
use host::File;
use record::{BatchHeader, Offset, Timestamp};

use super::Segment;
use super::index::TimeIndexEntry;
use super::indexer::SegmentIndexer;
use super::roll::{self, SegmentStartTime};
use super::unwritten_entries::UnwrittenIndexEntries;
use super::write_back::WriteBackProgress;
use crate::files::io_errors::{is_out_of_descriptors, is_storage_full};
use crate::log_position::LogPosition;

/// The segment that takes new batches, with the state that only its writer needs.
#[derive(Debug)]
pub(crate) struct ActiveSegment {
    segment: Arc<Segment>,
    /// The number of bytes of batches that are written to the segment's file.
    position: u32,
    /// The position in the segment's file up to which disk space is reserved.
    reserved: u32,
    indexer: SegmentIndexer,
    unwritten: UnwrittenIndexEntries,
    write_back: WriteBackProgress,
    birth: SegmentStartTime,
    /// The seed of the jitter that shortens `segment.ms` for this segment, derived from the log's name and the base
    /// offset.
    seed: u64,
    /// The segment's file of batches, kept open from [`ActiveSegment::reserve`] until the append has written all its
    /// batches. Otherwise an append could run out of file descriptors halfway.
    held: Option<Arc<File>>,
}

impl ActiveSegment {
    /// Returns `segment` as the active one, with batches up to `position`. `first_timestamp` is the largest timestamp
    /// of its first batch, if there is one.
    pub(crate) fn new(
        segment: Arc<Segment>,
        position: u32,
        indexer: SegmentIndexer,
        first_timestamp: Option<Timestamp>,
    ) -> ActiveSegment {
        segment.trusted.begin_appends(position);
        let birth = SegmentStartTime { first_timestamp, first_append: None };
        let seed = roll::seed(segment.files().dir(), segment.base_offset);
        let (unwritten, write_back) = (UnwrittenIndexEntries::default(), WriteBackProgress::new(position, seed));
        ActiveSegment { segment, position, reserved: position, indexer, unwritten, write_back, birth, seed, held: None }
    }

    /// Returns `segment`, which has no batches yet, as the active one.
    pub(crate) fn empty(segment: Arc<Segment>, config: &LogConfig) -> ActiveSegment {
        let indexer = SegmentIndexer::new(segment.base_offset, config.index_interval_bytes);
        ActiveSegment::new(segment, 0, indexer, None)
    }

    pub(crate) fn segment(&self) -> &Arc<Segment> {
        &self.segment
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.position == 0
    }

    /// Returns the largest timestamp of the segment's first batch, if there is one. `segment.ms` counts from there.
    pub(crate) fn first_timestamp(&self) -> Option<Timestamp> {
        self.birth.first_timestamp
    }

    /// Returns whether the segment's first batch is older than `age_ms` at the time `now`.
    pub(crate) fn is_older_than(&self, age_ms: i64, now: Timestamp) -> bool {
        self.birth.is_older_than(age_ms, now)
    }

    /// Returns the number of bytes since the last entry of the segment's offset index, and the segment's largest
    /// timestamp. Both are stored when the log is closed. Returns `None` if the time index lacks that timestamp.
    pub(crate) fn state_when_indexed(&self) -> Option<(u32, TimeIndexEntry)> {
        self.indexer.when_indexed()
    }

    /// Returns whether `needed` more bytes fit into the segment without exceeding `segment.bytes`.
    pub(crate) fn has_space_for(&self, needed: u64, config: &LogConfig) -> bool {
        u64::from(self.position) + needed <= u64::from(config.segment_bytes)
    }

    pub(crate) fn end(&self, offset: Offset) -> LogPosition {
        LogPosition { offset, segment: self.segment.base_offset, position: self.position }
    }

    /// Returns whether the batch with this header must go to a new segment, because it doesn't fit into this segment or
    /// this segment is older than `segment.ms`. `pending` bytes are assigned to this segment but not written yet.
    pub(crate) fn is_full_for(
        &self,
        pending: u32,
        header: &BatchHeader,
        base_offset: Offset,
        config: &LogConfig,
        now: Timestamp,
    ) -> bool {
        let used = u64::from(self.position) + u64::from(pending);
        used > 0
            && (roll::is_full(&self.segment, &self.unwritten, used, header, base_offset, config)
                || self.birth.is_past_segment_ms(config, self.seed, header.max_timestamp, now))
    }

    /// Reserves disk space in the segment's file for `needed` more bytes, and for later ones as much as the file
    /// already holds, but at least 64 KiB and at most 16 MiB. Reserves nothing beyond `segment_bytes`.
    ///
    /// The length of the file doesn't change. `take_space` is called first and fails if the disk has no space for the
    /// bytes. An error leaves everything as it was.
    pub(crate) fn reserve(
        &mut self,
        needed: u64,
        segment_bytes: u32,
        take_space: impl Fn(u64) -> io::Result<()>,
    ) -> io::Result<()> {
        let file = self.file()?;
        self.held = Some(Arc::clone(&file));
        let limit = u64::from(segment_bytes.max(self.position));
        let must = (u64::from(self.position) + needed).min(limit);
        if must <= u64::from(self.reserved) {
            return Ok(());
        }
        let ahead = u64::from(self.position.clamp(AHEAD_BYTES_MIN, AHEAD_BYTES_MAX));
        let wanted = (must + ahead).min(limit);
        let reserve = |up_to: u64| {
            let position = u64::from(self.position);
            // The check comes first: the filesystem would also hand out the reserve that deletions need.
            take_space(up_to - u64::from(self.reserved))?;
            file.allocate_ahead(position, up_to - position).map(|_| up_to)
        };
        let up_to = match reserve(wanted) {
            // The space for later batches is optional. Only this append must fit.
            Err(error) if is_storage_full(&error) => reserve(must)?,
            reserved => reserved?,
        };
        self.reserved = u32::try_from(up_to).expect("up_to is at most the size of the segment, a u32");
        Ok(())
    }

    fn file(&self) -> io::Result<Arc<File>> {
        if let Some(file) = &self.held {
            return Ok(Arc::clone(file));
        }
        match self.segment.log() {
            // Somebody has removed the file. The disk is not to blame, so the log directory must not fail.
            Err(error) if error.kind() == io::ErrorKind::NotFound && !self.segment.is_given_up() => {
                self.segment.replace_removed_file(self.position)
            }
            file => file,
        }
    }

    /// Writes the batches in `slices` to the segment with one system call, and indexes them. `headers` are the headers
    /// of these batches, in order.
    pub(crate) fn write(
        &mut self,
        headers: impl Iterator<Item = BatchHeader> + Clone,
        slices: &mut [IoSlice<'_>],
        config: &LogConfig,
        now: Timestamp,
    ) -> io::Result<()> {
        // Released before any return, so that an idle log keeps no descriptor.
        let file = self.file();
        self.held = None;
        let Some(first) = headers.clone().next() else { return Ok(()) };
        assert!(first.base_offset >= self.segment.base_offset, "a segment has no offset below its name");
        if self.position == 0 {
            self.birth.first_timestamp = Some(first.max_timestamp).filter(|timestamp| timestamp.0 >= 0);
        }
        self.birth.first_append.get_or_insert(now);
        // The batches come first: after the death of the process, recovery trusts every batch that has an index entry.
        self.write_batches(&file?, slices)?;
        self.position = self.index(headers, config)?;
        Ok(())
    }

    fn write_batches(&self, file: &Arc<File>, slices: &mut [IoSlice<'_>]) -> io::Result<()> {
        let position = u64::from(self.position);
        #[cfg(test)]
        if crate::planted_bugs::is(crate::planted_bugs::PlantedBug::AckBeforeWrite) {
            return crate::planted_bugs::write_later(file, slices, position);
        }
        file.write_all_vectored_at(slices, position)
    }

    /// Collects the index entries of the batches that were just written, and writes the entries if they are due.
    /// Returns the position at which these batches end.
    fn index(&mut self, headers: impl Iterator<Item = BatchHeader>, config: &LogConfig) -> io::Result<u32> {
        let mut position = self.position;
        for header in headers {
            let (offset, time) = self.indexer.pass(&header, position);
            self.unwritten.offsets.extend(offset);
            self.unwritten.times.extend(time);
            position += header.total_len() as u32;
        }
        if self.unwritten.are_due(position, config.segment_bytes) {
            self.write_indexes()?;
        }
        Ok(position)
    }

    /// Writes the collected entries to the segment's indexes. If that fails because the disk is full, for example, no
    /// error is returned, and the entries are dropped. The next entry of the time index then replaces the missing ones.
    pub(crate) fn write_indexes(&mut self) -> io::Result<()> {
        let offsets_written = self.segment.offset_index.append(&self.unwritten.offsets);
        let times_written = self.segment.time_index.append(&self.unwritten.times);
        self.unwritten.clear();
        if times_written.is_err() {
            self.indexer.time_entry_was_lost();
        }
        unless_dispensable(offsets_written).and(unless_dispensable(times_written))
    }

    /// Completes the segment's indexes, with a last entry for the largest timestamp, and releases the disk space that
    /// was reserved for the segment and not used.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.write_indexes()?;
        // Only now, because it has to replace entries that the write before has lost.
        self.unwritten.times.extend(self.indexer.time_entry());
        self.write_indexes()?;
        // The length stays the same. Truncating frees the space that is reserved behind it.
        self.file()?.set_len(u64::from(self.position))?;
        self.reserved = self.position;
        Ok(())
    }

    /// Returns the positions whose write-back is due, each once.
    pub(crate) fn take_write_back(&mut self) -> Option<Range<u32>> {
        match self.segment.sealed_size() {
            Some(size) => self.write_back.take_rest(size),
            None => self.write_back.take_pieces(self.position),
        }
    }

    /// Seals the segment, so that it takes no more batches. [`ActiveSegment::finish`] must have been called before.
    pub(crate) fn seal(&self) {
        self.segment.seal(self.position);
    }
}

/// Ignores the error of writing an index entry if the cause is a full disk, a lack of descriptors or a missing file.
/// Indexes are caches, so that entries may be missing.
pub(crate) fn unless_dispensable(written: io::Result<()>) -> io::Result<()> {
    use io::ErrorKind::{NotFound, QuotaExceeded, StorageFull};
    match written {
        Err(error) if is_out_of_descriptors(&error) => Ok(()),
        Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded | NotFound) => Ok(()),
        written => written,
    }
}

const AHEAD_BYTES_MIN: u32 = 64 << 10;
const AHEAD_BYTES_MAX: u32 = 16 << 20;

#[cfg(test)]
mod tests;
