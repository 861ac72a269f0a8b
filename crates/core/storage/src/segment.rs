//! One segment of a log: a file of batches and its two indexes.
//!
//! - Writing: `active` stores the `pending_batches` of an append with one write. `roll` decides when the segment is
//!   full, and `indexer` which batches get entries in an `index`. `unwritten_entries` collects the latest ones.
//! - Reading: `offset_lookup` finds a position in the index, and `header_scan` reads the headers from there.
//!   `header_replay` does that across segments. `missing_batches` decides whether readers pass lost ones.
//!   `trusted_bytes` are sent without a verification, and `suspicion` passes damage on to the scrubber.
//! - Leaving the log: `rename_for_deletion` renames the files, and `removed_batches` keeps the batches that a
//!   truncation must not lose.

pub(crate) mod active;
pub(crate) mod batch_scan;
pub(crate) mod header_replay;
pub(crate) mod header_scan;
pub(crate) mod index;
pub(crate) mod indexer;
pub(crate) mod missing_batches;
mod offset_lookup;
pub(crate) mod pending_batches;
pub(crate) mod rebuilt_aborts;
pub(crate) mod removed_batches;
pub(crate) mod rename_for_deletion;
pub(crate) mod roll;
pub(crate) mod suspicion;
mod trusted_bytes;
mod unwritten_entries;
pub(crate) mod verified_parts;
mod write_back;

use std::io;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use deletion::{Reason, delete_end};
use host::File;
use parking_lot::Mutex;
use record::{Offset, Timestamp};

use crate::files::SegmentFileKind;
use crate::files::io_errors::is_unreadable;
use crate::files::open_files::{LazyFile, LogFiles, ReadMode};
use crate::log_position::LogPosition;
use crate::read_error::{BatchHeaderScanError, ReadError};
use crate::transactions::TransactionIndex;
use index::{OffsetIndexEntry, SparseIndex, TimeIndexEntry};
use suspicion::Suspicion;
use trusted_bytes::TrustedBytes;

/// A segment of a log, shared by the writer and all readers. It doesn't know its size while it is the active one:
/// readers take that from the end of the log. Its files are opened on first use.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) base_offset: Offset,
    files: Arc<LogFiles>,
    log: LazyFile,
    pub(crate) offset_index: SparseIndex<OffsetIndexEntry>,
    pub(crate) time_index: SparseIndex<TimeIndexEntry>,
    pub(crate) transactions: TransactionIndex,
    /// The damage that recovery or the scrubber found in this segment, in ascending order.
    damage: Box<[Damage]>,
    /// The batches that the sealed segment lacks; `None` in it means that their absence is no damage.
    missing: OnceLock<Option<MissingBatches>>,
    /// The first offset of the oldest transaction whose result may be lost with batches of this segment.
    pub(crate) doubtful_from: OnceLock<Option<Offset>>,
    /// The first offset of the oldest transaction that is open at damaged bytes of this segment.
    pub(crate) open_at_damage: OnceLock<Option<Offset>>,
    pub(crate) trusted: TrustedBytes,
    /// The lock that a reader holds while it verifies batches of this segment.
    pub(crate) verifying: Mutex<()>,
    pub(crate) suspicion: Mutex<Suspicion>,
    /// The size of the segment's file of batches in bytes, set when the segment is sealed.
    size: OnceLock<u32>,
    /// The largest timestamp of a sealed segment, set by the first lookup that needs it; `None` in it means that no
    /// record has a timestamp.
    pub(crate) largest: OnceLock<Option<LargestTimestamp>>,
    /// `true` if a compaction has written the segment while its log was open. Positions in the segments that it
    /// replaced may still be around.
    is_compacted: bool,
}

/// The sizes of a segment and of its indexes, with which the segment is opened without checking its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClosedSegmentSizes {
    pub(crate) base_offset: Offset,
    pub(crate) size: u32,
    pub(crate) offset_entries: u32,
    pub(crate) time_entries: u32,
    /// The number of entries that the index of aborted transactions must have at least.
    pub(crate) aborted_entries: u32,
}

impl ClosedSegmentSizes {
    /// Returns the sizes of a segment with `size` bytes of batches, and no index entries.
    pub(crate) fn unindexed(base_offset: Offset, size: u32) -> ClosedSegmentSizes {
        ClosedSegmentSizes { base_offset, size, offset_entries: 0, time_entries: 0, aborted_entries: 0 }
    }
}

/// The largest timestamp of a range of offsets, and the first batch that has it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LargestTimestamp {
    pub(crate) timestamp: Timestamp,
    /// The first offset of the batch that has the largest timestamp.
    pub(crate) base_offset: Offset,
    /// The number of bytes in the segment before the batch that has the largest timestamp.
    pub(crate) position: u32,
}

/// Bytes of a segment that are no valid batch although valid batches follow, there or in the next segment. Reading an
/// offset in them fails with [`crate::ReadError::Corrupt`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The base offset of the damaged segment.
    pub segment: Offset,
    /// The number of bytes in the segment before the damage.
    pub position: u32,
    /// The number of damaged bytes. It is 0 if a power failure took the batches at the end of the segment, so that the
    /// file ends before them.
    pub len: u32,
}

/// The part of a sealed segment that is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingBatches {
    /// The batches up to the next segment: the file was shortened, or later files were removed before the start.
    AtEnd,
    /// The file, which was removed while the log was open.
    File,
}

impl Damage {
    /// Returns the position after the damaged bytes, at which the next batch begins.
    pub(crate) fn end(&self) -> u32 {
        self.position + self.len
    }
}

impl Segment {
    /// Returns the first offset that is too large for this segment: the indexes store the distance from the base offset
    /// in 31 bits.
    pub(crate) fn offset_limit(&self) -> Offset {
        self.base_offset + (i64::from(i32::MAX) + 1)
    }

    /// Creates the files of a new segment that begins at `base_offset`. Their names are durable after a sync of the
    /// directory.
    pub(crate) fn create(files: &Arc<LogFiles>, base_offset: Offset) -> io::Result<Segment> {
        let segment = Segment::open(files, base_offset)?;
        // An append that was undone, or a crash, may have left files of this name.
        segment.unshare()?;
        let log = segment.log.create()?;
        delete_end(&log, files.dir(), 0, &Reason::Unfinished)?;
        segment.offset_index.clear()?;
        segment.time_index.clear()?;
        segment.transactions.clear()?;
        Ok(segment)
    }

    /// Opens the segment that begins at `base_offset`. Missing indexes are created empty.
    pub(crate) fn open(files: &Arc<LogFiles>, base_offset: Offset) -> io::Result<Segment> {
        Ok(Segment {
            offset_index: SparseIndex::open(files, base_offset)?,
            time_index: SparseIndex::open(files, base_offset)?,
            transactions: TransactionIndex::new(files, base_offset),
            ..Segment::closed(files, &ClosedSegmentSizes::unindexed(base_offset, 0))
        })
    }

    /// Returns the segment that `closed` describes, without looking at its files. The caller must still seal it if it
    /// takes no more batches.
    pub(crate) fn closed(files: &Arc<LogFiles>, closed: &ClosedSegmentSizes) -> Segment {
        let base_offset = closed.base_offset;
        Segment {
            base_offset,
            files: Arc::clone(files),
            log: LazyFile::new(files, base_offset, SegmentFileKind::Log),
            offset_index: SparseIndex::known(files, base_offset, closed.offset_entries),
            time_index: SparseIndex::known(files, base_offset, closed.time_entries),
            transactions: TransactionIndex::expecting(files, base_offset, closed.aborted_entries),
            damage: Box::default(),
            missing: OnceLock::new(),
            doubtful_from: OnceLock::new(),
            open_at_damage: OnceLock::new(),
            trusted: TrustedBytes::default(),
            verifying: Mutex::default(),
            suspicion: Mutex::default(),
            size: OnceLock::new(),
            largest: OnceLock::new(),
            is_compacted: false,
        }
    }

    /// Returns the sealed segment that `closed` describes, which a compaction has written.
    pub(crate) fn compacted(files: &Arc<LogFiles>, closed: &ClosedSegmentSizes) -> Segment {
        let segment = Segment { is_compacted: true, ..Segment::closed(files, closed) };
        segment.seal(closed.size);
        segment
    }

    /// Returns whether a compaction has written the segment while its log was open. A position that was noted before
    /// means nothing in it.
    pub(crate) fn is_compacted(&self) -> bool {
        self.is_compacted
    }

    /// Opens the files of the segment and keeps them open as long as somebody uses the segment. Must be called before
    /// other files get their names.
    pub(crate) fn pin_files(&self) -> io::Result<()> {
        if self.missing() == Some(MissingBatches::File) {
            self.log.create()?;
        }
        self.log.pin()?;
        self.offset_index.pin()?;
        self.time_index.pin()?;
        self.transactions.pin()
    }

    /// Replaces the files that the segment shares with another log by copies of its own. Must be called before the
    /// segment is cut or takes batches.
    pub(crate) fn unshare(&self) -> io::Result<()> {
        self.log.unshare()?;
        self.offset_index.unshare()?;
        self.time_index.unshare()
    }

    /// Returns the size of the segment's file of batches in bytes if another log shares the file, otherwise 0.
    pub(crate) fn shared_bytes(&self) -> io::Result<u64> {
        self.log.shared_bytes()
    }

    /// Returns whether both index files end with a whole entry.
    pub(crate) fn has_whole_indexes(&self) -> bool {
        self.offset_index.has_exactly(self.offset_index.count()) && self.time_index.has_exactly(self.time_index.count())
    }

    pub(crate) fn with_damage(self, damage: Vec<Damage>) -> Segment {
        Segment { damage: damage.into(), ..self }
    }

    /// Returns this sealed segment with `damage` in place of the damage that it had.
    pub(crate) fn with_other_damage(&self, damage: Vec<Damage>) -> Segment {
        let size = self.sealed_size().expect("the segment is sealed");
        let other = Segment {
            is_compacted: self.is_compacted,
            missing: self.missing.clone(),
            ..Segment::closed(&self.files, &self.sizes(size))
        };
        other.seal(size);
        other.with_damage(damage)
    }

    /// Returns the sizes of the segment, which has `size` bytes of batches.
    pub(crate) fn sizes(&self, size: u32) -> ClosedSegmentSizes {
        ClosedSegmentSizes {
            base_offset: self.base_offset,
            size,
            offset_entries: self.offset_index.count(),
            time_entries: self.time_index.count(),
            aborted_entries: self.transactions.known_entries(),
        }
    }

    /// Returns the shared state of the files of the segment's log.
    pub(crate) fn files(&self) -> &Arc<LogFiles> {
        &self.files
    }

    /// Returns the segment's file of batches, and opens it if necessary.
    pub(crate) fn log(&self) -> io::Result<Arc<File>> {
        self.log.file()
    }

    /// Returns the segment's file of batches for a caller that asks the system about it and reads nothing. See
    /// [`LazyFile::open_uncounted`].
    pub(crate) fn log_uncounted(&self) -> io::Result<Arc<File>> {
        self.log.open_uncounted()
    }

    /// Returns whether this segment has left its log or the log was deleted, so that its files may be gone.
    pub(crate) fn is_given_up(&self) -> bool {
        self.log.is_given_up()
    }

    /// Closes the files of the segment. The next use opens them again.
    pub(crate) fn close_files(&self) {
        self.log.close();
        self.offset_index.close();
        self.time_index.close();
        self.transactions.close();
    }

    /// Notes that the segment leaves the log. Must be called before its files are renamed with `.deleted` appended:
    /// from then on they are opened under those names only. Files that are open stay usable.
    pub(crate) fn mark_retired(&self) {
        self.log.mark_retired();
        self.offset_index.mark_retired();
        self.time_index.mark_retired();
        self.transactions.mark_retired();
    }

    /// Converts an I/O error of this segment's files to the error that the reader of a log gets. Bytes that the disk
    /// can't read make the segment suspect.
    pub(crate) fn read_error(&self, error: io::Error) -> ReadError {
        if is_unreadable(&error) {
            self.suspect();
        }
        match error.kind() {
            io::ErrorKind::NotFound if self.log.is_given_up() => ReadError::Deleted,
            io::ErrorKind::WouldBlock => ReadError::NotCached,
            _ => ReadError::Io(error),
        }
    }

    /// Converts the error of a scan of this segment to the error that the reader of a log gets.
    pub(crate) fn scan_error(&self, error: BatchHeaderScanError) -> ReadError {
        match error {
            BatchHeaderScanError::Io(error) => self.read_error(error),
            BatchHeaderScanError::NoBatch { position } => self.corrupt(position),
        }
    }

    /// Returns the length of the segment's file of batches, in bytes.
    pub(crate) fn file_len(&self) -> io::Result<u32> {
        u32::try_from(self.log()?.len()?).map_err(|_| io::ErrorKind::FileTooLarge.into())
    }

    /// Returns the length of a sealed segment's file, which somebody may have cut; `None` if it is active or empty.
    #[inline]
    pub(crate) fn sealed_file_len(&self, mode: ReadMode) -> io::Result<Option<u32>> {
        let len = |_| Ok(self.log.file_with(mode)?.len()?.min(i32::MAX as u64) as u32);
        self.sealed_size().filter(|size| *size > 0).map(len).transpose()
    }

    /// Seals the segment: notes its final size. Must be called before readers can see a later segment.
    pub(crate) fn seal(&self, size: u32) {
        self.size.set(size).expect("a segment is sealed once");
    }

    /// Returns the size of the segment in bytes if it is sealed, and `None` for the active segment, which still grows.
    pub(crate) fn sealed_size(&self) -> Option<u32> {
        self.size.get().copied()
    }

    /// Returns the sizes of the segment's offset index and time index, in bytes.
    pub(crate) fn index_bytes(&self) -> [u32; 2] {
        [self.offset_index.bytes(), self.time_index.bytes()]
    }

    /// Returns the number of bytes in this segment that lie before `upper`.
    pub(crate) fn bytes_before(&self, upper: LogPosition) -> u32 {
        match self.base_offset.cmp(&upper.segment) {
            // A truncation after `upper` was loaded may have made this segment the active one again.
            std::cmp::Ordering::Less => self.sealed_size().unwrap_or(0),
            // The position may be one in the replaced file. Reads find their exact end by its offset.
            std::cmp::Ordering::Equal if self.is_compacted => self.sealed_size().unwrap_or(0),
            std::cmp::Ordering::Equal => upper.position,
            std::cmp::Ordering::Greater => 0,
        }
    }

    /// Fills `buffer` from `position` of the segment's file of batches.
    pub(crate) fn read_log(&self, buffer: &mut [u8], position: u64, mode: ReadMode) -> io::Result<()> {
        self.log.read_exact_at(buffer, position, mode)
    }

    /// Returns whether a part of `bytes` has left the page cache; `false` where the system can't tell.
    ///
    /// # Errors
    /// With [`ReadMode::CachedOnly`], `WouldBlock` in the place of `true`.
    #[inline]
    pub(crate) fn is_evicted(&self, bytes: Range<u32>, mode: ReadMode) -> io::Result<bool> {
        let (file, open_files) = (self.log.file_with(mode)?, self.files.open_files());
        if open_files.hides_cached() || file.is_cached(bytes.start.into(), bytes.len() as u64) {
            return Ok(false);
        }
        match mode {
            ReadMode::CachedOnly => Err(io::ErrorKind::WouldBlock.into()),
            ReadMode::MayBlock => {
                let is_evicted = open_files.reports_cached(&file, bytes.start.into())?;
                // Counted here, because the verification brings them into the page cache before they are sent.
                file.count_cache_miss(if is_evicted { bytes.len() as u64 } else { 0 });
                Ok(is_evicted)
            }
        }
    }

    pub(crate) fn damage(&self) -> &[Damage] {
        &self.damage
    }
}
