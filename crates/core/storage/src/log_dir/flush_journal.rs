//! Makes small appends to many logs durable with one sync: their bytes go to one file a second time.
//!
//! ```text
//! append --> segment (page cache) --add--> pending entries --commit--> .ottla-flushes-7 (synced)
//!                ^                                                           |
//!                +-------------------- replay after a power failure ---------+
//! ```
//!
//! **The journal has only bytes of active segments that have done nothing but grow.** Before a log rolls, is truncated,
//! opened, deleted or renamed, it is *released*: its segment is synced, and an entry voids its earlier ones. So a
//! replay never undoes such a step, and nothing that works on sealed segments knows of the journal.
//!
//! The replay runs before any log is opened. Recovery then finds the segments as if each had been synced.
//!
//! A file is *closed* when it is full, and by `LogDir::expire_flush_journal`, because it may have records that were
//! deleted since. One sync of the filesystem makes the bytes of all files that were closed before it durable in their
//! segments. These files are then removed, oldest first, because a later one may void entries of an earlier one.
//!
//! A log directory writes a flush journal only if `syncfs` is known to work on its filesystem.
//! An existing journal is replayed on any filesystem.

mod background;
mod replay;

use std::collections::HashMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use deletion::{DirKind, Reason, delete_file};
use host::{File, OpenMode};
use parking_lot::Mutex;
use record::Offset;

use super::LastShutdown;
use super::root::LogDirRoot;
use crate::files;
use crate::files::io_errors::{is_out_of_descriptors, is_storage_full};
use crate::files::journal_commit::Commit;
use replay::Replay;

/// The start of the names of the journal's files. A rising number follows.
const PREFIX: &str = ".ottla-flushes-";
/// The size at which a file is full. It bounds the work of a replay.
pub(super) const FILE_BYTES: u64 = 32 << 20;
/// The largest number of bytes of one log and flush. Writing more of them twice costs more than a sync of their own.
const ENTRY_BYTES_MAX: usize = 64 << 10;
/// The size from which on a commit takes no further entry. It bounds the memory.
const COMMIT_BYTES_MAX: usize = 32 << 20;
/// The step by which small commits extend the file with zeros. A sync within the old length needs no commit of the
/// filesystem's own journal.
const GROWTH_BYTES: usize = 1 << 20;
/// The size up to which a commit is small. Larger ones would reach the end of the zeros too soon to gain by them.
const SMALL_COMMIT_BYTES: usize = GROWTH_BYTES / 8;
/// The largest number of segments that a release syncs one by one. For more it syncs the filesystem.
const FEW: usize = 4;

/// The flush journal of a log directory. The order of locks is `writer`, then one of the others.
#[derive(Debug)]
pub(crate) struct FlushJournal {
    root: Arc<LogDirRoot>,
    /// The size at which a file is full.
    file_bytes: u64,
    pending: Mutex<PendingEntries>,
    /// Held from the time at which a commit takes the pending entries until they are durable.
    writer: Mutex<JournalWriter>,
    /// The files below this number take no more commits. Changed only with `writer` held, and read without it, so that
    /// no removal waits for a commit.
    closed_below: AtomicU64,
    /// The number of the oldest file that may exist. Held while files are removed.
    oldest: Mutex<u64>,
}

/// The entries that wait for the next commit.
#[derive(Debug, Default)]
struct PendingEntries {
    commit: Commit,
    /// The logs that got an entry since their last release, with the base offsets of their active segments.
    logs: HashMap<Box<str>, Offset>,
}

/// The file that takes commits, if there is one.
#[derive(Debug, Default)]
struct JournalWriter {
    file: Option<JournalFile>,
    /// The number of the next new file.
    next: u64,
}

/// An open file of the journal.
#[derive(Debug)]
struct JournalFile {
    file: File,
    /// The position of the next commit. Zeros follow, up to `len`.
    end: u64,
    len: u64,
}

impl FlushJournal {
    pub(super) fn new(root: Arc<LogDirRoot>, file_bytes: u64) -> FlushJournal {
        FlushJournal {
            root,
            file_bytes,
            pending: Mutex::default(),
            writer: Mutex::default(),
            closed_below: AtomicU64::new(0),
            oldest: Mutex::default(),
        }
    }

    /// Copies the bytes at `positions` of `file`, the active segment `segment` of `log`, to the next commit. The caller
    /// holds the lock of the log, so that the entry can't follow a release that should void it.
    ///
    /// Returns `false` if the journal doesn't take the bytes, so that the caller must sync the file.
    pub(crate) fn add(&self, log: &str, segment: Offset, file: &File, positions: Range<u32>) -> bool {
        // Removing a file of the journal relies on a sync of the filesystem.
        if positions.len() > ENTRY_BYTES_MAX || !self.root.can_sync_filesystem() {
            return false;
        }
        let mut pending = self.pending.lock();
        let position = u64::from(positions.start);
        if pending.commit.len() >= COMMIT_BYTES_MAX
            || pending.commit.push_bytes(log, segment, positions, |bytes| file.read_exact_at(bytes, position)).is_err()
        {
            return false;
        }
        match pending.logs.get(log) {
            Some(known) => assert_eq!(*known, segment, "{log} is released before it gets another active segment"),
            None => _ = pending.logs.insert(log.into(), segment),
        }
        true
    }

    /// Makes the segments of `logs` independent of the journal, durably. Returns whether the journal had bytes of any,
    /// whose segment is now synced. The caller keeps these logs from flushing meanwhile.
    pub(crate) fn release<'l>(&self, logs: impl IntoIterator<Item = &'l str>) -> io::Result<bool> {
        let known = |log| Some((log, *self.pending.lock().logs.get(log)?));
        let held: Vec<_> = logs.into_iter().filter_map(known).collect();
        if held.is_empty() {
            return Ok(false);
        }
        self.root.check().map_err(io::Error::other)?;
        self.root.watch_sync(self.sync_segments(&held))?;
        let mut pending = self.pending.lock();
        for (log, _) in held {
            pending.logs.remove(log);
            pending.commit.push_release(log);
        }
        drop(pending);
        self.commit(&mut self.writer.lock()).map(|()| true)
    }

    /// Makes all segments independent of the journal, and removes its files. Later commits don't wait for that, and
    /// begin a new file.
    pub(crate) fn clear(&self) -> io::Result<()> {
        self.close_file(&mut self.writer.lock());
        self.remove_closed_files()
    }

    /// Puts the bytes of the last process's journal back into their segments if `stop` may have taken them, and removes
    /// the journal. Must precede all other use of the log directory.
    pub(crate) fn recover(&self, stop: LastShutdown) -> io::Result<()> {
        let entries = self.root.disk().read_dir(self.root.path())?;
        let mut numbers: Vec<u64> =
            entries.iter().filter_map(|entry| entry.name.strip_prefix(PREFIX)?.parse().ok()).collect();
        numbers.sort_unstable();
        if numbers.is_empty() {
            return Ok(());
        }

        // Even if the page cache still has the bytes, the journal is their only copy on the disk.
        let replay = Replay { writes: stop.may_have_lost_writes(), syncs: !self.root.can_sync_filesystem() };
        replay.run(self.root.disk(), self.root.path(), numbers.iter().map(|number| self.path(*number)))?;
        if !replay.syncs {
            self.root.sync_filesystem()?;
        }

        for number in numbers {
            self.remove(number)?;
        }
        Ok(())
    }

    fn sync_segments(&self, segments: &[(&str, Offset)]) -> io::Result<()> {
        let open = |(log, segment): &(&str, Offset)| {
            self.root
                .disk()
                .open(&files::path(&self.root.path().join(log), *segment, files::LOG), OpenMode::ReadWrite)
                .ok()
        };
        match (segments.len() <= FEW).then(|| segments.iter().map(open).collect::<Option<Vec<_>>>()).flatten() {
            Some(files) => files.iter().try_for_each(File::sync_data),
            // This needs no descriptor, and also covers a file that somebody has removed.
            None => self.root.sync_filesystem(),
        }
    }

    fn commit(&self, writer: &mut JournalWriter) -> io::Result<()> {
        // Another thread may have taken the caller's entries, and failed to write them.
        self.root.check().map_err(io::Error::other)?;
        let commit = std::mem::take(&mut self.pending.lock().commit);
        let Some(bytes) = commit.finish() else { return Ok(()) };
        match self.write(writer, bytes) {
            Ok(file) => self.root.watch_sync(file.sync_data()),
            // A sync of the filesystem needs neither space nor a descriptor, and makes the same bytes durable.
            Err(error) if !self.root.failed() && (is_storage_full(&error) || is_out_of_descriptors(&error)) => {
                self.close_file(writer);
                self.sync_and_remove(&mut self.oldest.lock())
            }
            Err(error) => self.root.watch_sync(Err(error)),
        }
    }

    /// Writes a commit to the page cache, and returns the file that has it.
    fn write<'w>(&self, writer: &'w mut JournalWriter, mut bytes: Vec<u8>) -> io::Result<&'w File> {
        let (position, len) = writer.file.as_ref().map_or((0, 0), |file| (file.end, file.len));
        let end = position + bytes.len() as u64;
        if end > len {
            if bytes.len() <= SMALL_COMMIT_BYTES {
                bytes.resize(GROWTH_BYTES.min(self.file_bytes as usize).max(bytes.len()), 0);
            }
            self.root.space().check(self.root.disk(), self.root.path(), bytes.len() as u64)?;
        }
        let file = match writer.file.take() {
            Some(JournalFile { file, .. }) => file,
            None => self.create(writer)?,
        };
        file.write_all_at(&bytes, position)?;
        Ok(&writer.file.insert(JournalFile { file, end, len: len.max(position + bytes.len() as u64) }).file)
    }

    fn create(&self, writer: &mut JournalWriter) -> io::Result<File> {
        let file = self.root.disk().open(&self.path(writer.next), OpenMode::CreateNew)?;
        writer.next += 1;
        self.root.watch_sync(self.root.disk().sync_dir(self.root.path()))?;
        Ok(file)
    }

    /// Lets the next commit begin a new file.
    fn close_file(&self, writer: &mut JournalWriter) {
        writer.file = None;
        self.closed_below.store(writer.next, Ordering::Release);
    }

    /// Removes all closed files with one sync of the filesystem. Makes no sync if an earlier call has removed them.
    fn remove_closed_files(&self) -> io::Result<()> {
        let mut oldest = self.oldest.lock();
        if *oldest == self.closed_below.load(Ordering::Acquire) {
            return Ok(());
        }
        self.sync_and_remove(&mut oldest)
    }

    /// Syncs the filesystem, and removes the files from the number `oldest` on that were closed before that.
    fn sync_and_remove(&self, oldest: &mut u64) -> io::Result<()> {
        // Before the sync, which may miss bytes of a file that is closed while it runs.
        let end = self.closed_below.load(Ordering::Acquire);
        assert!(*oldest <= end, "only closed files are removed");

        // An earlier sync may have got the only report of a write error.
        self.root.check().map_err(io::Error::other)?;
        self.root.change_whole(|| {
            self.root.sync_filesystem()?;
            while *oldest < end {
                self.remove(*oldest)?;
                *oldest += 1;
            }
            Ok(())
        })
    }

    fn remove(&self, number: u64) -> io::Result<()> {
        // A failed directory may have lost pages of segments, which only the journal can bring back.
        self.root.check().map_err(io::Error::other)?;
        delete_file(self.root.disk(), DirKind::Data, &self.path(number), &Reason::Outdated)?;
        self.root.disk().sync_dir(self.root.path())
    }

    fn path(&self, number: u64) -> PathBuf {
        self.root.path().join(format!("{PREFIX}{number}"))
    }
}
