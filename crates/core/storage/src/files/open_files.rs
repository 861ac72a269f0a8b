//! Files that are opened on first use and closed when too many are open.
//!
//! ```text
//! Segment --- 3 x LazyFile ---> FileSlot { file: None | Arc<File>, used } <--- Weak --- queues of OpenFiles
//!                                  \--> LogFiles: the log's directory      one OpenFiles per log directory
//! ```
//!
//! Using an open file takes no lock: it costs one load of a pointer and one of a flag. Only opening a file takes the
//! lock of [`OpenFiles`]. If the limit is reached then, the files in a queue are closed by the clock algorithm: a file
//! that was used since the last pass gets a second chance, and the first one that wasn't is closed. Indexes have a
//! queue of their own. It comes first while it is long, because an append needs the file of batches each time but the
//! indexes only once per `index.interval.bytes`. If nearly all open files are files of batches, the unused ones of
//! those are closed first.
//!
//! Closing a file loses nothing:
//!
//! - Nothing is buffered in the process.
//! - Whoever holds an `Arc<File>`, such as a [`host::FileSlice`], can continue using it.
//! - An fsync covers writes through earlier, closed descriptors, because they belong to the same file. If the kernel
//!   failed to write pages back in between and reported it to nobody, Linux reports it to the first descriptor that is
//!   opened afterwards (`errseq_t`). So a flush sees the error even if the descriptor of the write is closed.

use std::collections::VecDeque;
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::Waker;

use arc_swap::ArcSwapOption;
use config_types::log::LogConfig;
use host::{Disk, File, OpenMode, PageCacheMissCounter};
use parking_lot::{Mutex, MutexGuard};
use record::Offset;

use super::SegmentFileKind;
use super::io_errors::is_out_of_descriptors;
use super::shared_files;
use crate::files;

/// The open segment files of all partitions in one log directory, which is an entry of `log.dirs`. When `max` files are
/// open, opening another one closes a file that was not used lately.
#[derive(Debug)]
pub(crate) struct OpenFiles {
    disk: Disk,
    max: usize,
    /// The number of segment files that the log directory keeps open. A file that it has released doesn't count, even
    /// while a reader still uses it.
    open: AtomicUsize,
    /// `true` if the system reports which bytes of the segment files are in the page cache. Unset until that was
    /// tested.
    reports_cached: OnceLock<bool>,
    queues: Mutex<OpenFileEvictionQueues>,
}

/// All open files of a log directory, and some that were closed since, in the order in which they are considered for
/// closing.
#[derive(Debug, Default)]
struct OpenFileEvictionQueues {
    indexes: EvictionQueue,
    logs: EvictionQueue,
}

type EvictionQueue = VecDeque<Weak<FileSlot>>;

/// The default limit of open files in one log directory.
pub(crate) const OPEN_FILES_MAX: usize = 4096;

/// The directory of one log, and the state that its files share.
#[derive(Debug)]
pub(crate) struct LogFiles {
    open_files: Arc<OpenFiles>,
    dir: Box<Path>,
    /// `true` once the log is deleted. No file may be opened in `dir` then, because the next log of that name may be
    /// there.
    is_deleted: AtomicBool,
    /// The new directory of a deleted log, from which its files are opened.
    moved: OnceLock<PathBuf>,
    /// `true` once files of segments have left the log since it was opened. The next start must then look for them in
    /// the log's directory.
    has_retired: AtomicBool,
    /// `true` if the partition has another replica that may have the records of this log.
    is_replicated: AtomicBool,
    /// `true` if the log is a mirror or tiered. Its source or its store is like another replica.
    has_outside_copy: AtomicBool,
    misses: PageCacheMissCounter,
    /// The waker for the thread that checks and repairs suspect segments.
    scrubber: OnceLock<Waker>,
}

/// The choice between reads that may block on the disk and reads from the page cache only.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadMode {
    /// The read may block on the disk.
    MayBlock,
    /// The read fails with `WouldBlock` if a file has to be opened or a part of the bytes is not in the page cache. It
    /// blocks only where the system cannot report that.
    CachedOnly,
}

/// A file of a segment that is opened on first use.
#[derive(Debug)]
pub(crate) struct LazyFile(Arc<FileSlot>);

#[derive(Debug)]
struct FileSlot {
    log: Arc<LogFiles>,
    base_offset: Offset,
    kind: SegmentFileKind,
    file: ArcSwapOption<File>,
    /// `true` if the file was used since the last search for files to close came across it. The next search then leaves
    /// the file open.
    is_used: AtomicBool,
    /// `true` if the file is in a queue of files that may be closed. Changed only under the lock of the queues.
    is_queued: AtomicBool,
    is_retired: AtomicBool,
    /// `true` if the file stays open as long as its segment is used, because another file has its name now. Changed
    /// only under the lock of the queues.
    is_pinned: AtomicBool,
    /// `true` once an error about this missing file was logged, so that it is logged only once.
    is_reported_missing: AtomicBool,
}

impl OpenFiles {
    /// Returns an empty set that keeps at most `max` files open, but at least one.
    pub(crate) fn new(disk: Disk, max: usize) -> OpenFiles {
        OpenFiles {
            disk,
            max: max.max(1),
            open: AtomicUsize::new(0),
            reports_cached: OnceLock::new(),
            queues: Mutex::default(),
        }
    }

    /// Returns whether the system reports which bytes of these files are in the page cache. The first call tests it: it
    /// reads the byte of `file` at `position`, which must then count as cached.
    pub(crate) fn reports_cached(&self, file: &File, position: u64) -> io::Result<bool> {
        if let Some(tells) = self.reports_cached.get() {
            return Ok(*tells);
        }
        file.read_exact_at(&mut [0], position)?;
        Ok(*self.reports_cached.get_or_init(|| file.cached_bytes(position, 1) == Some(1)))
    }

    /// Returns whether [`OpenFiles::reports_cached`] is known to be `false`. Reads nothing.
    pub(crate) fn hides_cached(&self) -> bool {
        self.reports_cached.get() == Some(&false)
    }

    pub(crate) fn count(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }

    /// Opens the file `path`. If the process has no descriptor left, closes some files of this log directory and tries
    /// once more.
    fn open(&self, path: &Path, how: OpenMode) -> io::Result<File> {
        match host::without_awaiting_descriptors(|| self.disk.open(path, how)) {
            Err(error) if is_out_of_descriptors(&error) => {
                let some = (self.count() / 8).max(8);
                let closed = self.close_down_to(&mut self.lock(), self.count().saturating_sub(some));
                drop(closed);
                self.disk.open(path, how)
            }
            opened => opened,
        }
    }

    /// Stores a newly opened file in `slot`, unless another thread has stored one in the meantime. Returns the file in
    /// the slot.
    fn install(&self, slot: &Arc<FileSlot>, opened: File) -> Arc<File> {
        let opened = Arc::new(opened);
        let closed;
        let mut queues = self.lock();
        // The file was opened without the lock, so another thread may have been faster.
        if let Some(file) = slot.file.load_full() {
            return file;
        }
        closed = self.close_down_to(&mut queues, self.max - 1);
        slot.is_used.store(true, Ordering::Relaxed);
        self.open.fetch_add(1, Ordering::Relaxed);
        slot.file.store(Some(Arc::clone(&opened)));
        if !slot.is_queued.swap(true, Ordering::Relaxed) {
            queues.of(slot.kind).push_back(Arc::downgrade(slot));
        }
        self.sweep(&mut queues);
        // Closing a file is a system call that may block, so it happens after the lock is released.
        drop(queues);
        drop(closed);
        opened
    }

    /// Closes files of the log directory until `count` are open. Returns them, so that the caller closes the last
    /// handles after it has released the lock.
    fn close_down_to(&self, queues: &mut OpenFileEvictionQueues, count: usize) -> Vec<Arc<File>> {
        let mut closed = Vec::new();
        let has_many_indexes = queues.indexes.len() * INDEX_SHARE > self.max;
        let OpenFileEvictionQueues { indexes, logs } = queues;
        for queue in if has_many_indexes { [indexes, logs] } else { [logs, indexes] } {
            // Other threads that use the files could otherwise keep this loop running.
            let mut steps = 2 * queue.len();
            while self.count() > count && steps > 0 {
                steps -= 1;
                let Some(entry) = queue.pop_front() else { break };
                let Some(slot) = entry.upgrade() else { continue };
                if slot.is_pinned.load(Ordering::Relaxed) {
                    slot.is_queued.store(false, Ordering::Relaxed);
                } else if slot.is_used.swap(false, Ordering::Relaxed) {
                    queue.push_back(entry);
                } else {
                    slot.is_queued.store(false, Ordering::Relaxed);
                    closed.extend(slot.take());
                }
            }
        }
        closed
    }

    /// Removes closed files from the queues of files to close next, if most files there are closed.
    fn sweep(&self, queues: &mut OpenFileEvictionQueues) {
        if queues.len() <= 2 * self.count() + QUEUE_SLACK {
            return;
        }
        for queue in [&mut queues.indexes, &mut queues.logs] {
            queue.retain(|entry| {
                let Some(slot) = entry.upgrade() else { return false };
                let is_open = slot.file.load().is_some();
                slot.is_queued.store(is_open, Ordering::Relaxed);
                is_open
            });
        }
    }

    fn lock(&self) -> MutexGuard<'_, OpenFileEvictionQueues> {
        self.queues.lock()
    }
}

const QUEUE_SLACK: usize = 64;
/// The divisor that gives the share of index files in the limit of open files. If more index files are open, they are
/// closed before files of batches.
const INDEX_SHARE: usize = 8;

impl OpenFileEvictionQueues {
    fn of(&mut self, kind: SegmentFileKind) -> &mut EvictionQueue {
        match kind {
            SegmentFileKind::Log => &mut self.logs,
            SegmentFileKind::OffsetIndex
            | SegmentFileKind::TimeIndex
            | SegmentFileKind::TransactionIndex
            | SegmentFileKind::TransactionJournal => &mut self.indexes,
        }
    }

    fn len(&self) -> usize {
        self.indexes.len() + self.logs.len()
    }
}

impl LogFiles {
    /// Returns the shared state for the files of the log in the directory `dir`. Opens none.
    pub(crate) fn new(open_files: &Arc<OpenFiles>, dir: &Path) -> Arc<LogFiles> {
        let (open_files, dir) = (Arc::clone(open_files), Box::from(dir));
        let (is_deleted, moved, misses) = (AtomicBool::new(false), OnceLock::new(), PageCacheMissCounter::default());
        let (has_retired, is_replicated, has_outside_copy) = Default::default();
        Arc::new(LogFiles {
            open_files,
            dir,
            is_deleted,
            moved,
            has_retired,
            is_replicated,
            has_outside_copy,
            misses,
            scrubber: OnceLock::new(),
        })
    }

    pub(crate) fn disk(&self) -> &Disk {
        &self.open_files.disk
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the name of the log, `<topic>-<partition>`, even if it was deleted. The name is not stored separately,
    /// because there may be many logs.
    pub(crate) fn name(&self) -> &str {
        self.dir.file_name().and_then(OsStr::to_str).expect("the last part of the path is the name, which is UTF-8")
    }

    /// Returns whether another replica, the source of a mirror or tiered storage may have the records of this log.
    pub(crate) fn has_other_copy(&self) -> bool {
        self.is_replicated.load(Ordering::Relaxed) || self.has_outside_copy.load(Ordering::Relaxed)
    }

    /// Notes those settings of the log that its readers need.
    pub(crate) fn configure(&self, config: &LogConfig) {
        self.has_outside_copy.store(config.is_mirror || config.is_tiered, Ordering::Relaxed);
    }

    pub(crate) fn set_replicated(&self, is_replicated: bool) {
        self.is_replicated.store(is_replicated, Ordering::Relaxed);
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Ordering::SeqCst)
    }

    /// Notes that the log's directory may have files that the next start must remove or repair.
    pub(crate) fn note_leftovers(&self) {
        self.has_retired.store(true, Ordering::SeqCst);
    }

    /// Returns whether the next start must look at the files in the log's directory, because some may be damaged or no
    /// longer belong to the log.
    pub(crate) fn has_retired(&self) -> bool {
        self.has_retired.load(Ordering::SeqCst)
    }

    /// Notes that the log is deleted. Must be called before its directory is renamed: from then on no file is opened
    /// under the old path.
    pub(crate) fn mark_deleted(&self) {
        self.is_deleted.store(true, Ordering::SeqCst);
    }

    /// Notes the new directory of a deleted log, from which its files are opened from now on.
    pub(crate) fn moved_to(&self, dir: &Path) {
        let _ = self.moved.set(dir.to_owned());
    }

    /// Returns the counter of bytes of this log that were not in the page cache when they were to be sent.
    pub(crate) fn misses(&self) -> &PageCacheMissCounter {
        &self.misses
    }

    pub(crate) fn set_scrubber(&self, scrubber: Waker) {
        self.scrubber.get_or_init(|| scrubber);
    }

    pub(crate) fn wake_scrubber(&self) {
        self.scrubber.get().inspect(|scrubber| scrubber.wake_by_ref());
    }

    pub(crate) fn open_files(&self) -> &OpenFiles {
        &self.open_files
    }

    fn present_dir(&self) -> Option<&Path> {
        match self.is_deleted.load(Ordering::SeqCst) {
            false => Some(&self.dir),
            true => self.moved.get().map(PathBuf::as_path),
        }
    }
}

impl LazyFile {
    pub(crate) fn new(log: &Arc<LogFiles>, base_offset: Offset, kind: SegmentFileKind) -> LazyFile {
        LazyFile(Arc::new(FileSlot {
            log: Arc::clone(log),
            base_offset,
            kind,
            file: ArcSwapOption::empty(),
            is_used: AtomicBool::new(false),
            is_queued: AtomicBool::new(false),
            is_retired: AtomicBool::new(false),
            is_pinned: AtomicBool::new(false),
            is_reported_missing: AtomicBool::new(false),
        }))
    }

    /// Returns this file, and opens it first if it is closed.
    ///
    /// # Errors
    /// `NotFound` also if the file was given up ([`LazyFile::is_given_up`]) and is not there under its new name.
    pub(crate) fn file(&self) -> io::Result<Arc<File>> {
        self.opened(OpenMode::ReadWrite)
    }

    /// Fills `buffer` from `position` of the file, which is opened if necessary.
    ///
    /// # Errors
    /// Those of [`LazyFile::file`] and [`File::read_exact_at`], and `WouldBlock` with [`ReadMode::CachedOnly`].
    pub(crate) fn read_exact_at(&self, buffer: &mut [u8], position: u64, mode: ReadMode) -> io::Result<()> {
        let is_read = match mode {
            ReadMode::MayBlock => self.file()?.read_exact_at(buffer, position).map(|()| true)?,
            // Opening the file could block: its name and inode may have to be read from the disk.
            ReadMode::CachedOnly => self.if_open().map_or(Ok(false), |file| file.read_cached_at(buffer, position))?,
        };
        if is_read { Ok(()) } else { Err(io::ErrorKind::WouldBlock.into()) }
    }

    /// Returns this file like [`LazyFile::file`]. Fails with `WouldBlock` if `mode` forbids opening it.
    pub(crate) fn file_with(&self, mode: ReadMode) -> io::Result<Arc<File>> {
        match mode {
            ReadMode::MayBlock => self.file(),
            ReadMode::CachedOnly => self.if_open().ok_or_else(|| io::ErrorKind::WouldBlock.into()),
        }
    }

    /// Returns the file for a caller that looks at many files and reads none. A closed file is opened for this caller
    /// alone: it enters no queue, no other file is closed for it, and it doesn't count as used.
    ///
    /// # Errors
    /// Those of [`LazyFile::file`], also when the process has no descriptor left.
    pub(crate) fn open_uncounted(&self) -> io::Result<Arc<File>> {
        match self.0.file.load_full() {
            Some(file) => Ok(file),
            None => self.0.open(|path| self.0.log.disk().open(path, OpenMode::Read)).map(Arc::new),
        }
    }

    /// Returns this file, and opens it first if it is closed. Creates it if it is missing.
    pub(crate) fn create(&self) -> io::Result<Arc<File>> {
        self.opened(OpenMode::Create)
    }

    fn opened(&self, how: OpenMode) -> io::Result<Arc<File>> {
        if let Some(file) = self.if_open() {
            return Ok(file);
        }
        let opened = self.0.open(|path| self.0.log.open_files.open(path, how))?;
        Ok(self.0.log.open_files.install(&self.0, opened.counting_misses(&self.0.log.misses)))
    }

    /// Returns this file if it is open, which counts as a use.
    fn if_open(&self) -> Option<Arc<File>> {
        let file = self.0.file.load_full()?;
        // A store on each use would move the cache line between the cores that read this file.
        if !self.0.is_used.load(Ordering::Relaxed) {
            self.0.is_used.store(true, Ordering::Relaxed);
        }
        Some(file)
    }

    /// Opens this file and keeps it open until its segment is no longer used. A missing index is created. From then on
    /// another file may get the name: whoever uses the segment continues with this one.
    pub(crate) fn pin(&self) -> io::Result<()> {
        loop {
            let _file = if self.0.kind == SegmentFileKind::Log { self.file()? } else { self.create()? };
            let _queues = self.0.log.open_files.lock();
            // Another thread may have closed the file in between. It holds the lock while it does that.
            if self.0.file.load().is_some() {
                self.0.is_pinned.store(true, Ordering::Relaxed);
                return Ok(());
            }
        }
    }

    /// Returns whether another file may have got the name of this one.
    pub(crate) fn is_pinned(&self) -> bool {
        self.0.is_pinned.load(Ordering::Relaxed)
    }

    /// Returns the path of the file of the same segment that has this extension.
    pub(crate) fn beside(&self, extension: &str) -> PathBuf {
        files::path(&self.0.log.dir, self.0.base_offset, extension)
    }

    pub(crate) fn disk(&self) -> &Disk {
        self.0.log.disk()
    }

    /// Returns the length of the file in bytes without opening it.
    pub(crate) fn len(&self) -> io::Result<u64> {
        self.disk().metadata_len(&self.beside(self.0.kind.extension()))
    }

    /// Replaces the file by a copy of its own if another log shares it. Must be called before the file is changed.
    pub(crate) fn unshare(&self) -> io::Result<()> {
        if shared_files::unshare(self.disk(), &self.beside(self.0.kind.extension()))? {
            // An open descriptor still leads to the shared file.
            self.close();
        }
        Ok(())
    }

    /// Returns the length of the file in bytes if another log shares it, otherwise 0.
    pub(crate) fn shared_bytes(&self) -> io::Result<u64> {
        if shared_files::is_shared(self.disk(), &self.beside(self.0.kind.extension()))? { self.len() } else { Ok(0) }
    }

    /// Closes the file. The next use opens it again.
    pub(crate) fn close(&self) {
        drop(self.0.take());
    }

    /// Notes that the file will be renamed with `.deleted` appended. From now on it is opened under that name only.
    pub(crate) fn mark_retired(&self) {
        self.0.log.has_retired.store(true, Ordering::SeqCst);
        self.0.is_retired.store(true, Ordering::SeqCst);
    }

    /// Returns whether the file may be gone, because its segment has left the log or the log was deleted.
    pub(crate) fn is_given_up(&self) -> bool {
        self.0.is_retired.load(Ordering::SeqCst) || self.0.log.is_deleted.load(Ordering::SeqCst)
    }
}

impl FileSlot {
    /// Calls `open` with the present path of the file. Repeats that if the file was renamed in between, because another
    /// file may have got the name.
    fn open(&self, open: impl Fn(&Path) -> io::Result<File>) -> io::Result<File> {
        loop {
            // The flags are set before a rename and read again after the open, all with `SeqCst`. If they are
            // unchanged, the name still belonged to this file.
            let (dir, is_retired) = (self.log.present_dir(), self.is_retired.load(Ordering::SeqCst));
            let mut path = files::path(dir.ok_or(io::ErrorKind::NotFound)?, self.base_offset, self.kind.extension());
            if is_retired {
                path.as_mut_os_string().push(files::DELETED);
            }
            let opened = open(&path);
            if self.log.present_dir() == dir && self.is_retired.load(Ordering::SeqCst) == is_retired {
                return opened.inspect_err(|error| self.note_missing(&path, error));
            }
        }
    }

    /// Reports an error, once, if somebody removed this file of batches. Missing indexes are not reported, because they
    /// are rebuilt.
    fn note_missing(&self, path: &Path, error: &io::Error) {
        let is_missing = error.kind() == io::ErrorKind::NotFound
            && self.kind == SegmentFileKind::Log
            && !self.log.is_deleted()
            && !self.is_retired.load(Ordering::SeqCst);
        if is_missing && !self.is_reported_missing.swap(true, Ordering::Relaxed) {
            tracing::error!(path = %path.display(),
                "the file of a segment was removed by somebody else; this replica has lost its records, \
                 all others are still served");
        }
    }

    fn take(&self) -> Option<Arc<File>> {
        let file = self.file.swap(None)?;
        self.log.open_files.open.fetch_sub(1, Ordering::Relaxed);
        Some(file)
    }
}

impl Drop for FileSlot {
    fn drop(&mut self) {
        drop(self.take());
    }
}

#[cfg(test)]
mod tests;
