//! Writes the files of a compacted segment, with `.cleaned` appended to their names.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_file};
use host::{File, OpenMode};
use record::{Batch, Offset};

use super::error::CompactionError;
use super::segment_reader::IoThrottle;
use crate::files;
use crate::log_dir::LogDir;
use crate::segment::index::{self, OffsetIndexEntry, TimeIndexEntry};
use crate::segment::indexer::SegmentIndexer;
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::shared_log::SharedLog;
use crate::transactions::{AbortedTransaction, TxnIndexChecksum, encode_aborted};

/// The suffix in the names of files that a compaction has not finished.
pub(crate) const CLEANED: &str = ".cleaned";

/// The compacted segment that a compaction is writing. Its files are created when it first differs from the segment
/// that it replaces.
pub(crate) struct CleanedSegmentWriter<'a> {
    dir: &'a LogDir,
    shared: &'a SharedLog,
    first: &'a Arc<Segment>,
    pace: IoThrottle<'a>,
    buffer_bytes: u32,
    /// The file of batches, if it was created.
    file: Option<File>,
    /// The number of bytes at the start of the first segment that stay as they are and are not copied yet.
    unchanged: u32,
    /// The batches that are not written to the file yet.
    buffer: Vec<u8>,
    /// The number of bytes of all batches so far.
    len: u32,
    indexer: SegmentIndexer,
    offsets: Vec<OffsetIndexEntry>,
    times: Vec<TimeIndexEntry>,
}

impl<'a> CleanedSegmentWriter<'a> {
    /// Begins a segment that replaces `first` and perhaps the ones behind it.
    pub(crate) fn new(
        dir: &'a LogDir,
        shared: &'a SharedLog,
        first: &'a Arc<Segment>,
        buffer_bytes: u32,
        index_interval_bytes: u32,
        pace: IoThrottle<'a>,
    ) -> CleanedSegmentWriter<'a> {
        let indexer = SegmentIndexer::new(first.base_offset, index_interval_bytes);
        let (offsets, times, buffer) = (Vec::new(), Vec::new(), Vec::new());
        let (file, unchanged, len) = (None, 0, 0);
        CleanedSegmentWriter {
            dir,
            shared,
            first,
            pace,
            buffer_bytes,
            file,
            unchanged,
            buffer,
            len,
            indexer,
            offsets,
            times,
        }
    }

    /// Returns the number of bytes of all batches so far.
    pub(crate) fn size(&self) -> u32 {
        self.len
    }

    /// Adds a batch that stays as it is.
    pub(crate) fn keep(&mut self, batch: &Batch<'_>) -> Result<(), CompactionError> {
        self.index(batch);
        match self.file {
            Some(_) => self.push(batch.bytes()),
            None => {
                self.unchanged += batch.bytes().len() as u32;
                Ok(())
            }
        }
    }

    /// Adds a batch that was rewritten.
    pub(crate) fn replace(&mut self, bytes: &[u8]) -> Result<(), CompactionError> {
        self.differ()?;
        self.index(&Batch::parse(bytes).expect("the batch was just built"));
        self.push(bytes)
    }

    /// Notes that the segment differs from the first one that it replaces: a batch is missing, or one of another
    /// segment follows. Creates the file of batches, with those so far.
    pub(crate) fn differ(&mut self) -> Result<(), CompactionError> {
        if self.file.is_some() {
            return Ok(());
        }
        let file = self.create(files::LOG)?;
        let mut copied = 0;
        let mut bytes = vec![0; self.unchanged.min(COPY_BYTES) as usize];
        while copied < self.unchanged {
            let bytes = &mut bytes[..(self.unchanged - copied).min(COPY_BYTES) as usize];
            // The bytes are read and written.
            (self.pace)(2 * bytes.len() as u64)?;
            self.first.log()?.read_exact_at(bytes, copied.into())?;
            self.dir.take_space(bytes.len() as u64)?;
            self.dir.watch(file.write_all_at(bytes, copied.into()))?;
            copied += bytes.len() as u32;
        }
        self.file = Some(file);
        Ok(())
    }

    /// Creates an empty file for the segment, unless the log has lost its directory.
    fn create(&self, extension: &str) -> Result<File, CompactionError> {
        let files = self.first.files();
        // Held until the file exists, so that no deletion or move renames the directory in between.
        let sealed = self.shared.sealed();
        if self.dir.failed() || !sealed.may_compact(files) {
            return Err(CompactionError::GivenUp);
        }
        let path = cleaned_path(files.dir(), self.first.base_offset, extension);
        // A failed attempt may have left a longer file of this name.
        let created = self.dir.disk().open(&path, OpenMode::Create).and_then(|file| file.set_len(0).map(|()| file));
        Ok(self.dir.watch(created)?)
    }

    fn index(&mut self, batch: &Batch<'_>) {
        let header = batch.header();
        let (offset, time) = self.indexer.pass(header, self.len);
        self.offsets.extend(offset);
        self.times.extend(time);
        self.len += header.total_len() as u32;
    }

    fn push(&mut self, bytes: &[u8]) -> Result<(), CompactionError> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= self.buffer_bytes as usize { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), CompactionError> {
        let Some(file) = self.file.as_ref().filter(|_| !self.buffer.is_empty()) else { return Ok(()) };
        let len = self.buffer.len() as u64;
        (self.pace)(len)?;
        self.dir.take_space(len)?;
        self.dir.watch(file.write_all_at(&self.buffer, u64::from(self.len) - len))?;
        self.buffer.clear();
        Ok(())
    }

    /// Makes the files of the segment durable, and returns its description. `aborted` are the transactions with markers
    /// in the segment that readers must skip. Returns `None` if the segment has all batches of the first one and no
    /// others, so that nothing is to be replaced.
    pub(crate) fn finish(
        mut self,
        aborted: &[AbortedTransaction],
    ) -> Result<Option<ClosedSegmentSizes>, CompactionError> {
        self.write()?;
        let Some(file) = self.file.take() else { return Ok(None) };
        self.times.extend(self.indexer.time_entry());
        // Durable before it is renamed: a start replaces the old segments by any complete `.swap` file.
        self.dir.watch_sync(file.sync_data())?;
        // Nobody has read the new file yet. Clients bring the parts that they need into the page cache.
        file.forget_cached(0, u64::from(self.len));
        let mut indexes =
            vec![(files::OFFSET_INDEX, index::encode(&self.offsets)), (files::TIME_INDEX, index::encode(&self.times))];
        // An empty index replaces one whose transactions have left the log.
        if !aborted.is_empty() || self.first.transactions.has_had_any()? {
            let entries = encode_aborted(aborted);
            indexes.push((files::TXN_NOTE, TxnIndexChecksum::of(aborted.len(), &entries).encode()));
            indexes.push((files::TXN_INDEX, entries));
        }
        for (extension, bytes) in indexes {
            let file = self.create(extension)?;
            self.dir.watch(file.write_all_at(&bytes, 0))?;
            self.dir.watch_sync(file.sync_data())?;
        }
        Ok(Some(ClosedSegmentSizes {
            base_offset: self.first.base_offset,
            size: self.len,
            offset_entries: self.offsets.len() as u32,
            time_entries: self.times.len() as u32,
            aborted_entries: aborted.len() as u32,
        }))
    }
}

/// The number of bytes that are copied at a time from the start of a segment that stays as it is.
const COPY_BYTES: u32 = 1 << 20;

/// Returns the path of an unfinished file of the compacted segment at `base_offset`.
pub(crate) fn cleaned_path(dir: &Path, base_offset: Offset, extension: &str) -> PathBuf {
    let mut path = files::path(dir, base_offset, extension);
    path.as_mut_os_string().push(CLEANED);
    path
}

/// Removes the unfinished files of the segment that was to replace `first`. If that fails, the next start removes them.
pub(crate) fn discard(dir: &LogDir, shared: &SharedLog, first: &Segment) {
    let files = first.files();
    let sealed = shared.sealed();
    // The directory may belong to another log by now.
    if sealed.may_compact(files) && remove_unfinished(dir, files.dir(), first.base_offset).is_err() {
        files.note_leftovers();
    }
}

fn remove_unfinished(dir: &LogDir, log: &Path, base_offset: Offset) -> io::Result<()> {
    for extension in EXTENSIONS {
        delete_file(dir.disk(), DirKind::Log, &cleaned_path(log, base_offset, extension), &Reason::Unfinished)?;
    }
    Ok(())
}

/// The extensions of a segment's files that a compaction replaces. The file of batches comes last: the others can be
/// rebuilt.
pub(crate) const EXTENSIONS: [&str; 5] =
    [files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_NOTE, files::TXN_INDEX, files::LOG];
