//! Access to files: [`Disk`] and [`File`] pass each call to the operating system or to a [`SimDisk`].
//!
//! Whatever must hold for both is implemented once, here. Short writes are continued and interrupted calls repeated.
//! [`Disk::write_atomic`] makes several calls, so that the simulator can crash between any two of them.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::clock::coarse_monotonic_ms;
use crate::descriptor_wait;
use crate::disk_waits::{DiskWaits, RunningWait};
use crate::filesystem_types::{DirEntry, FileTimes, OpenMode};
use crate::os_filesystem::FilePermissions;
use crate::sim::{SimDisk, SimFile, SimLock};
use crate::{os_filesystem, page_cache};

/// The filesystem of the operating system or a simulated one. Clones use the same one.
#[derive(Clone, Debug)]
pub struct Disk(DiskBackend, FilePermissions, Watch);

/// The waits to which the calls of a disk and of its files add, if the disk is [watched](Disk::watched).
#[derive(Clone, Debug, Default)]
struct Watch(Option<Arc<DiskWaits>>);

impl Watch {
    fn begin(&self) -> Option<RunningWait<'_>> {
        self.0.as_deref().map(DiskWaits::begin_call)
    }
}

#[derive(Clone, Debug)]
enum DiskBackend {
    Real,
    Sim(SimDisk),
}

/// A lock on a directory against other processes, released when this value is dropped or the process dies.
#[derive(Debug)]
pub struct DirLock {
    _held: DirLockBackend,
}

#[derive(Debug)]
#[expect(dead_code, reason = "the locks are only held")]
enum DirLockBackend {
    Real(os_filesystem::LockedFile),
    Sim(SimLock),
}

impl Disk {
    /// Returns the filesystem of the operating system.
    pub fn real() -> Disk {
        Disk(DiskBackend::Real, FilePermissions::ByUmask, Watch::default())
    }

    /// Returns the simulated filesystem `disk`.
    pub fn sim(disk: SimDisk) -> Disk {
        Disk(DiskBackend::Sim(disk), FilePermissions::ByUmask, Watch::default())
    }

    /// Returns the same filesystem, on which only the owner can open the files and directories that it creates.
    pub fn private(&self) -> Disk {
        Disk(self.0.clone(), FilePermissions::Owner, self.2.clone())
    }

    /// Returns the same filesystem with a new count of waits for [`Disk::present_wait`]. Its clones and files share it.
    pub fn watched(&self) -> Disk {
        Disk(self.0.clone(), self.1, Watch(Some(Arc::new(DiskWaits::new()))))
    }

    /// Runs `operation`, all of which counts as a wait for this disk from `began_ms` on the coarse clock.
    #[inline]
    pub fn waiting<R>(&self, began_ms: u64, operation: impl FnOnce() -> R) -> R {
        let _running = self.2.0.as_ref().map(|waits| waits.begin(began_ms));
        operation()
    }

    /// Returns the longest time by which a running call that reads, writes or syncs is overdue; see
    /// [`crate::with_clients_waiting`]. Does no I/O, and returns zero unless the disk is [watched](Disk::watched).
    pub fn present_wait(&self) -> Duration {
        Duration::from_millis(self.2.0.as_ref().map_or(0, |waits| waits.overdue_ms(coarse_monotonic_ms())))
    }

    /// Takes all permissions for `path` from everybody but its owner; for a directory, also those for the files in it.
    pub fn make_private(&self, path: &Path) -> io::Result<()> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::make_private(path),
            DiskBackend::Sim(_) => Ok(()),
        }
    }

    /// Opens the file `path`. `how` decides whether the file may be written, and whether it must exist or is created.
    ///
    /// # Errors
    /// `NotFound`, `AlreadyExists` (for [`OpenMode::CreateNew`] and [`OpenMode::CreatePrivate`]), and any other error
    /// of the system.
    pub fn open(&self, path: &Path, how: OpenMode) -> io::Result<File> {
        let opened = self.with_descriptor(|| match &self.0 {
            DiskBackend::Real => os_filesystem::open(path, how, self.1).map(FileBackend::Real),
            DiskBackend::Sim(disk) => disk.open(path, how).map(FileBackend::Sim),
        });
        opened.map(|kind| self.file(kind))
    }

    /// Creates a file without a name on the filesystem of `dir`, or in memory if `dir` is `None`. The file is gone when
    /// it is closed, so no crash leaves it behind. Some filesystems, such as NFS, refuse this.
    pub fn unnamed_file(&self, dir: Option<&Path>) -> io::Result<File> {
        let dir = dir.filter(|_| matches!(self.0, DiskBackend::Real));
        self.with_descriptor(|| os_filesystem::unnamed_file(dir)).map(|file| self.file(FileBackend::Real(file)))
    }

    fn file(&self, kind: FileBackend) -> File {
        File { kind, misses: None, watch: self.2.clone() }
    }

    fn with_descriptor<T>(&self, call: impl Fn() -> io::Result<T>) -> io::Result<T> {
        // A simulated shortage lasts for a number of calls, not for a time.
        let pause = if matches!(self.0, DiskBackend::Real) { descriptor_wait::PAUSE } else { Duration::ZERO };
        let _running = self.2.begin();
        descriptor_wait::with_descriptor(pause, call)
    }

    /// Opens an existing file for reads past the page cache (`O_DIRECT`). [`crate::DirectFile`] makes them.
    ///
    /// # Errors
    /// `InvalidInput` if the filesystem has no such reads.
    pub(crate) fn open_direct(&self, path: &Path) -> io::Result<File> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::open_direct(path).map(|file| self.file(FileBackend::Real(file))),
            DiskBackend::Sim(disk) => disk.open(path, OpenMode::Read).map(|file| self.file(FileBackend::Sim(file))),
        }
    }

    /// Creates a directory and its missing parents. Each new entry is durable only after [`Disk::sync_dir`] of its
    /// parent.
    pub fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let _running = self.2.begin();
        match &self.0 {
            DiskBackend::Real => os_filesystem::create_dir_all(path, self.1),
            DiskBackend::Sim(disk) => disk.create_dir_all(path),
        }
    }

    /// Returns whether a file or directory named `path` exists.
    pub fn exists(&self, path: &Path) -> io::Result<bool> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::exists(path),
            DiskBackend::Sim(disk) => disk.exists(path),
        }
    }

    /// Returns the entries of a directory, sorted by name.
    pub fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = self.with_descriptor(|| match &self.0 {
            DiskBackend::Real => os_filesystem::read_dir(path),
            DiskBackend::Sim(disk) => disk.read_dir(path),
        })?;
        // The order of a real directory depends on the filesystem. Recovery relies on ascending names.
        entries.sort_unstable();
        Ok(entries)
    }

    /// Renames the file or directory `from` to `to`. A file that has the new name is replaced atomically.
    pub fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let _running = self.2.begin();
        match &self.0 {
            DiskBackend::Real => os_filesystem::rename(from, to),
            DiskBackend::Sim(disk) => disk.rename(from, to),
        }
    }

    /// Gives the file `existing` the further name `new`, a hard link. The new name is durable after [`Disk::sync_dir`]
    /// of its directory. A write under one name changes the file under all of them.
    ///
    /// # Errors
    /// `AlreadyExists`, `CrossesDevices` for names in two filesystems, and others if a filesystem has no hard links.
    pub fn hard_link(&self, existing: &Path, new: &Path) -> io::Result<()> {
        let _running = self.2.begin();
        match &self.0 {
            DiskBackend::Real => os_filesystem::hard_link(existing, new),
            DiskBackend::Sim(disk) => disk.hard_link(existing, new),
        }
    }

    /// Returns the number of names that the file `path` has: 1 unless it has hard links.
    pub fn link_count(&self, path: &Path) -> io::Result<u64> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::link_count(path),
            DiskBackend::Sim(disk) => disk.link_count(path),
        }
    }

    /// Returns whether `path` itself is a symbolic link. A simulated disk has none.
    pub fn is_link(&self, path: &Path) -> io::Result<bool> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::is_link(path),
            DiskBackend::Sim(_) => Ok(false),
        }
    }

    /// Removes the name of a file. Open handles can still read the file. Only for the crate `deletion`, and for tests.
    pub fn remove_file(&self, path: &Path) -> io::Result<()> {
        let _running = self.2.begin();
        match &self.0 {
            DiskBackend::Real => os_filesystem::remove_file(path),
            DiskBackend::Sim(disk) => disk.remove_file(path),
        }
    }

    /// Removes an empty directory. Only for the crate `deletion`, and for tests.
    pub fn remove_dir(&self, path: &Path) -> io::Result<()> {
        let _running = self.2.begin();
        match &self.0 {
            DiskBackend::Real => os_filesystem::remove_dir(path),
            DiskBackend::Sim(disk) => disk.remove_dir(path),
        }
    }

    /// Removes a directory with everything in it. A crash may leave any part of it. Only for tests.
    pub fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::remove_dir_all(path),
            DiskBackend::Sim(disk) => disk.remove_dir_all(path),
        }
    }

    /// Makes changes of the names in a directory durable: of those that were created, renamed or removed.
    pub fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.with_descriptor(|| match &self.0 {
            DiskBackend::Real => os_filesystem::sync_dir(path),
            DiskBackend::Sim(disk) => disk.sync_dir(path),
        })
    }

    /// Opens the filesystem that holds the directory `path`, so that [`Filesystem::sync`] can make all later writes to
    /// it durable.
    ///
    /// # Errors
    /// `Unsupported` if `syncfs` could report success for writes that are not on the disk.
    /// The caller must then sync each file by itself.
    pub fn open_filesystem(&self, path: &Path) -> io::Result<Filesystem> {
        if !self.sync_filesystem_reports_errors() {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "syncfs hides errors before Linux 5.17"));
        }
        if !self.sync_filesystem_is_complete(path)? {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "syncfs is not known to work on this filesystem"));
        }

        let opened = match &self.0 {
            DiskBackend::Real => FilesystemBackend::Real(os_filesystem::open_dir(path)?),
            DiskBackend::Sim(disk) => FilesystemBackend::Sim(disk.clone(), path.to_owned()),
        };
        Ok(Filesystem(opened, self.2.clone()))
    }

    /// Returns whether [`Filesystem::sync`] reports every error, as Linux does since 5.17.
    pub fn sync_filesystem_reports_errors(&self) -> bool {
        match &self.0 {
            DiskBackend::Real => os_filesystem::sync_filesystem_reports_errors(),
            DiskBackend::Sim(_) => true,
        }
    }

    /// Returns whether the filesystem that holds `path` is known to make everything durable in a [`Filesystem::sync`].
    pub fn sync_filesystem_is_complete(&self, path: &Path) -> io::Result<bool> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::sync_filesystem_is_complete(path),
            DiskBackend::Sim(disk) => Ok(disk.has_filesystem_sync()),
        }
    }

    /// Returns a text that identifies the page cache for writes to `path`. As long as the text stays the same, no power
    /// failure and no unmount has lost writes. Returns `None` if the system can't tell (Linux before 6.8).
    pub fn cache_identity(&self, path: &Path) -> io::Result<Option<String>> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::cache_identity(path),
            DiskBackend::Sim(disk) => disk.cache_identity(path).map(Some),
        }
    }

    /// Returns the times of the file `path`; `None` if its filesystem doesn't store when files are created.
    pub fn file_times(&self, path: &Path) -> io::Result<Option<FileTimes>> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::file_times(path),
            DiskBackend::Sim(_) => Ok(None),
        }
    }

    /// Returns a number that changes if the path names another file or directory, if a file is written or its length
    /// changes, or if a name in a directory changes. It depends on the filesystem's clock, which may stand still for
    /// some milliseconds.
    pub fn fingerprint(&self, path: &Path) -> io::Result<u64> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::fingerprint(path),
            DiskBackend::Sim(disk) => disk.fingerprint(path),
        }
    }

    /// Returns the length of a file in bytes.
    pub fn metadata_len(&self, path: &Path) -> io::Result<u64> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::metadata_len(path),
            DiskBackend::Sim(disk) => disk.metadata_len(path),
        }
    }

    /// Returns the number of bytes that may still be written to the filesystem of `path`.
    pub fn available_bytes(&self, path: &Path) -> io::Result<u64> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::available_bytes(path),
            DiskBackend::Sim(disk) => disk.available_bytes(path),
        }
    }

    /// Returns the size of the filesystem of `path` in bytes.
    pub fn total_bytes(&self, path: &Path) -> io::Result<u64> {
        match &self.0 {
            DiskBackend::Real => os_filesystem::total_bytes(path),
            DiskBackend::Sim(disk) => disk.total_bytes(path),
        }
    }

    /// Locks a directory against other processes, Apache Kafka included, with locks on its file `.lock`. Creates the
    /// file if it is missing.
    ///
    /// # Errors
    /// `WouldBlock` if somebody else holds the lock.
    pub fn lock_dir(&self, path: &Path) -> io::Result<DirLock> {
        let file = path.join(".lock");
        let held = match &self.0 {
            DiskBackend::Real => DirLockBackend::Real(os_filesystem::lock(&file)?),
            DiskBackend::Sim(disk) => DirLockBackend::Sim(disk.lock(&file)?),
        };
        Ok(DirLock { _held: held })
    }

    /// Returns the whole content of a file.
    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(path, OpenMode::Read)?;
        let len = usize::try_from(file.len()?).map_err(|_| io::ErrorKind::FileTooLarge)?;
        let mut bytes = vec![0; len];
        file.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    /// Replaces the content of a file durably and atomically: after a crash it has the old or the new content. Writes a
    /// temporary file with `.tmp` appended to the name, syncs and renames it, and syncs the directory.
    ///
    /// After an error the temporary file may remain, and the next call overwrites it. If there was no room for it, it
    /// is removed.
    pub fn write_atomic(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let temporary = temporary_name(path)?;
        self.replace(path, &temporary, bytes).inspect_err(|error| {
            // A part of a file must not keep a disk full.
            if error.kind() == io::ErrorKind::StorageFull {
                let _ = self.remove_file(&temporary);
            }
        })
    }

    /// Replaces the content of a file like [`Disk::write_atomic`], but only the file's owner can open it. Made for
    /// private keys.
    pub fn write_private(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let temporary = temporary_name(path)?;
        // A temporary file from an earlier call may be open to others.
        if self.exists(&temporary)? {
            self.remove_file(&temporary)?;
        }
        let file = self.open(&temporary, OpenMode::CreatePrivate)?;
        self.fill_and_rename(&file, path, &temporary, bytes)
    }

    fn replace(&self, path: &Path, temporary: &Path, bytes: &[u8]) -> io::Result<()> {
        let file = self.open(temporary, OpenMode::Create)?;
        // An earlier attempt may have left a longer file.
        file.set_len(0)?;
        self.fill_and_rename(&file, path, temporary, bytes)
    }

    fn fill_and_rename(&self, file: &File, path: &Path, temporary: &Path, bytes: &[u8]) -> io::Result<()> {
        file.write_all_at(bytes, 0)?;
        // Before the rename. Otherwise a power failure could leave the new name with empty or torn content.
        file.sync_all()?;
        self.rename(temporary, path)?;
        // The rename is a change of the directory, and only its sync makes that durable.
        self.sync_dir(parent(path))
    }
}

/// An open filesystem, which can be synced as a whole.
#[derive(Debug)]
pub struct Filesystem(FilesystemBackend, Watch);

#[derive(Debug)]
enum FilesystemBackend {
    Real(os_filesystem::OpenDir),
    Sim(SimDisk, PathBuf),
}

impl Filesystem {
    /// Makes everything durable that was written to the filesystem, names included (`syncfs`).
    ///
    /// # Errors
    /// Reports each write-back error since [`Disk::open_filesystem`] once, even if another process has already got that
    /// error. So the filesystem must be opened before the first write. After an error the affected content is in doubt
    /// forever, as for [`File::sync_data`].
    pub fn sync(&self) -> io::Result<()> {
        let _running = self.1.begin();
        match &self.0 {
            FilesystemBackend::Real(dir) => os_filesystem::sync_filesystem(dir),
            FilesystemBackend::Sim(disk, path) => disk.sync_filesystem(path),
        }
    }
}

/// An open file. Every read and write names its position, so threads can share the file freely.
#[derive(Debug)]
pub struct File {
    kind: FileBackend,
    misses: Option<PageCacheMissCounter>,
    watch: Watch,
}

/// A counter of the bytes that were not in the page cache when they were to be sent. Several files may add to it.
/// Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct PageCacheMissCounter(Arc<AtomicU64>);

impl PageCacheMissCounter {
    /// Returns the number of bytes so far that were not in the page cache when they were to be sent.
    pub fn bytes(&self) -> u64 {
        self.0.load(Relaxed)
    }
}

#[derive(Debug)]
enum FileBackend {
    Real(os_filesystem::File),
    Sim(SimFile),
}

impl File {
    /// Returns the file with `misses` as the counter to which [`File::count_cache_miss`] adds.
    #[must_use]
    pub fn counting_misses(self, misses: &PageCacheMissCounter) -> File {
        File { misses: Some(misses.clone()), ..self }
    }

    /// Adds bytes that were to be sent and were not in the page cache to the file's counter, if it has one. Costs one
    /// relaxed addition.
    pub fn count_cache_miss(&self, bytes: u64) {
        if let Some(misses) = &self.misses {
            misses.0.fetch_add(bytes, Relaxed);
        }
    }

    /// Writes all of `bytes` at `position`, with as many system calls as necessary. After an error a part may have been
    /// written.
    pub fn write_all_at(&self, bytes: &[u8], position: u64) -> io::Result<()> {
        self.write_all_vectored_at(&mut [IoSlice::new(bytes)], position)
    }

    /// Writes all slices one after the other at `position`. Makes one system call, or more if the system writes less or
    /// there are more than 1,024 slices. Uses up the slices. After an error a part may have been written.
    pub fn write_all_vectored_at(&self, mut slices: &mut [IoSlice<'_>], mut position: u64) -> io::Result<()> {
        // Skips empty slices, for which a write would return 0 and look like a failure.
        IoSlice::advance_slices(&mut slices, 0);
        while !slices.is_empty() {
            let call = &slices[..slices.len().min(SLICES_PER_CALL)];
            let written = match self.write_vectored_at(call, position) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => written,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            IoSlice::advance_slices(&mut slices, written);
            position += written as u64;
        }
        Ok(())
    }

    fn write_vectored_at(&self, slices: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        let _running = self.watch.begin();
        match &self.kind {
            FileBackend::Real(file) => file.write_vectored_at(slices, position),
            FileBackend::Sim(file) => file.write_vectored_at(slices, position),
        }
    }

    /// Reads at most `buffer.len()` bytes at `position`, and returns their number. Returns 0 at or after the end of the
    /// file.
    pub fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let _running = self.watch.begin();
        loop {
            let read = match &self.kind {
                FileBackend::Real(file) => file.read_at(buffer, position),
                FileBackend::Sim(file) => file.read_at(buffer, position),
            };
            match read {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => return read,
            }
        }
    }

    /// Fills `buffer` from `position`.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file ends before. `buffer` is then partly overwritten.
    pub fn read_exact_at(&self, mut buffer: &mut [u8], mut position: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            match self.read_at(buffer, position)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                read => {
                    buffer = &mut buffer[read..];
                    position += read as u64;
                }
            }
        }
        Ok(())
    }

    /// Returns whether `len` bytes from `position` are in the page cache, so that `sendfile` doesn't wait for the disk.
    /// Returns `true` if the kernel can't tell (Linux before 6.5).
    pub fn is_cached(&self, position: u64, len: u64) -> bool {
        self.cached_bytes(position, len).is_none_or(|cached| cached == len)
    }

    /// Returns how many of the `len` bytes from `position` are in the page cache. A missing page counts as a whole.
    /// Returns `None` if the kernel can't tell (Linux before 6.5), and 0 for a filesystem that keeps its pages
    /// elsewhere (overlayfs).
    pub fn cached_bytes(&self, position: u64, len: u64) -> Option<u64> {
        match &self.kind {
            FileBackend::Real(file) => page_cache::cached_bytes(file.as_fd(), position, len),
            FileBackend::Sim(_) => None,
        }
    }

    /// Asks the kernel to remove `len` bytes from `position` from the page cache, except for those that are not on disk
    /// yet. Only advice: without effect on a simulated disk, and an error changes nothing.
    pub fn forget_cached(&self, position: u64, len: u64) {
        if let FileBackend::Real(file) = &self.kind {
            page_cache::forget(file.as_fd(), position, len);
        }
    }

    /// Begins to write the bytes at `positions` to the disk, and leaves them in the page cache. Makes nothing durable.
    /// Blocks only while the queue of the disk is full. Has no effect on a simulated disk.
    ///
    /// # Errors
    /// The disk has refused a write. The next sync reports that too.
    pub fn start_write_back(&self, positions: Range<u32>) -> io::Result<()> {
        let _running = self.watch.begin();
        let FileBackend::Real(file) = &self.kind else { return Ok(()) };
        assert!(!positions.is_empty(), "a length of 0 would mean everything up to the end of the file");
        match page_cache::start_write_back(file.as_fd(), positions.start, positions.end - positions.start) {
            // A sandbox may lack or forbid the call. The kernel then writes the pages when it chooses.
            Err(error) if matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EPERM | libc::EINVAL)) => Ok(()),
            started => started,
        }
    }

    /// Fills `buffer` from `position` without waiting for the disk. Returns `false` if a part is not in the page cache;
    /// `buffer` is then partly overwritten. Waits for the disk if the filesystem can't tell.
    ///
    /// # Errors
    /// Those of [`File::read_exact_at`].
    pub fn read_cached_at(&self, buffer: &mut [u8], position: u64) -> io::Result<bool> {
        if let FileBackend::Real(file) = &self.kind
            && let Some(is_whole) = page_cache::read_cached(file.as_fd(), buffer, position)
        {
            return Ok(is_whole);
        }
        self.read_exact_at(buffer, position).map(|()| true)
    }

    /// Returns the length of the file in bytes.
    pub fn len(&self) -> io::Result<u64> {
        match &self.kind {
            FileBackend::Real(file) => file.len(),
            FileBackend::Sim(file) => file.len(),
        }
    }

    /// Returns the time of the last write to the file in milliseconds since the Unix epoch. Returns `None` on a
    /// simulated disk, which stores no times.
    pub fn modified_ms(&self) -> io::Result<Option<i64>> {
        match &self.kind {
            FileBackend::Real(file) => file.modified_ms().map(Some),
            FileBackend::Sim(_) => Ok(None),
        }
    }

    /// Returns whether the length of the file is 0.
    pub fn is_empty(&self) -> io::Result<bool> {
        self.len().map(|len| len == 0)
    }

    /// Truncates the file to `len` bytes, or extends it with zeros.
    pub fn set_len(&self, len: u64) -> io::Result<()> {
        let _running = self.watch.begin();
        match &self.kind {
            FileBackend::Real(file) => file.set_len(len),
            FileBackend::Sim(file) => file.set_len(len),
        }
    }

    /// Makes content and length of the file durable (`fdatasync`). The file's name needs [`Disk::sync_dir`].
    ///
    /// After an error the content is in doubt forever: the kernel may have dropped it and still report success for the
    /// next sync.
    pub fn sync_data(&self) -> io::Result<()> {
        let _running = self.watch.begin();
        match &self.kind {
            FileBackend::Real(file) => file.sync_data(),
            FileBackend::Sim(file) => file.sync(),
        }
    }

    /// Makes content and all metadata of the file durable (`fsync`). See [`File::sync_data`] for the state after an
    /// error.
    pub fn sync_all(&self) -> io::Result<()> {
        let _running = self.watch.begin();
        match &self.kind {
            FileBackend::Real(file) => file.sync_all(),
            FileBackend::Sim(file) => file.sync(),
        }
    }

    /// Reserves disk space for `len` bytes from `offset` without changing the file's length (`fallocate` with
    /// `KEEP_SIZE`). Returns `false` if the filesystem doesn't support that.
    ///
    /// # Errors
    /// `StorageFull` if the disk has no such space.
    pub fn allocate_ahead(&self, offset: u64, len: u64) -> io::Result<bool> {
        let _running = self.watch.begin();
        match &self.kind {
            FileBackend::Real(file) => file.allocate_ahead(offset, len),
            FileBackend::Sim(file) => file.allocate_ahead(offset, len),
        }
    }

    /// Returns the file's descriptor for `sendfile`. Returns `None` for a simulated file, whose bytes must be read
    /// instead.
    pub fn fd(&self) -> Option<BorrowedFd<'_>> {
        match &self.kind {
            FileBackend::Real(file) => Some(file.as_fd()),
            FileBackend::Sim(_) => None,
        }
    }
}

/// The largest number of slices that `pwritev` accepts: Linux's `IOV_MAX`.
const SLICES_PER_CALL: usize = 1024;

fn temporary_name(path: &Path) -> io::Result<PathBuf> {
    let mut name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?.to_owned();
    name.push(".tmp");
    Ok(path.with_file_name(name))
}

fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

#[cfg(test)]
mod tests;
