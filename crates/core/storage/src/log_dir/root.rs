//! The place of a log directory on its disk, and its health. All parts of a log directory write through it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use host::{Disk, Filesystem};
use record::Uuid;

use super::free_space::FreeSpaceReserve;
use super::last_shutdown;
use crate::files::io_errors::{is_out_of_descriptors, is_storage_full};
use crate::files::{self, partition_metadata};

/// The top directory of a log directory: its path, its entries, and whether it has failed or is full.
#[derive(Debug)]
pub struct LogDirRoot {
    disk: Disk,
    path: PathBuf,
    /// The filesystem of the directory. Opened before the first write, because it reports only later write-back errors.
    /// `None` if it can't be synced as a whole.
    filesystem: Option<Filesystem>,
    failed: AtomicBool,
    space: FreeSpaceReserve,
}

/// The error of writing to a log directory that had an I/O error earlier. The directory is read-only until the next
/// start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the log directory failed earlier and accepts no writes")]
pub struct LogDirFailed;

impl LogDirRoot {
    pub(super) fn new(disk: Disk, path: PathBuf) -> LogDirRoot {
        let disk = disk.watched();
        let filesystem = disk.open_filesystem(&path);
        if let Err(reason) = &filesystem
            && reason.kind() == io::ErrorKind::Unsupported
        {
            tracing::info!(dir = %path.display(), %reason,
                "the log directory syncs each file on its own, and has no flush journal");
        }

        let space = FreeSpaceReserve::default();
        LogDirRoot { disk, path, filesystem: filesystem.ok(), failed: AtomicBool::new(false), space }
    }

    pub(super) fn space(&self) -> &FreeSpaceReserve {
        &self.space
    }

    /// Lets the log directory count as failed, without touching any file.
    pub(super) fn mark_unusable(&self) {
        self.failed.store(true, Ordering::Release);
    }

    /// Returns the filesystem of the log directory.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Returns the path of the log directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether one sync can make all files of the log directory durable. If not, each file needs its own sync.
    /// The result never changes.
    pub fn can_sync_filesystem(&self) -> bool {
        self.filesystem.is_some()
    }

    /// Makes everything durable that was written to the filesystem of the log directory.
    ///
    /// # Panics
    /// Unless [`LogDirRoot::can_sync_filesystem`].
    pub(crate) fn sync_filesystem(&self) -> io::Result<()> {
        self.filesystem.as_ref().expect("the caller has checked that the filesystem can be synced").sync()
    }

    /// Returns whether the log directory has failed, by an I/O error of a write or sync. Nothing is written to it after
    /// that, until the next start.
    pub fn failed(&self) -> bool {
        self.failed.load(Ordering::Acquire)
    }

    pub(crate) fn check(&self) -> Result<(), LogDirFailed> {
        if self.failed() { Err(LogDirFailed) } else { Ok(()) }
    }

    /// Returns `result`, the result of a write, unchanged. An error fails the log directory, unless the disk is full or
    /// the process has no descriptor left.
    pub(crate) fn watch<T>(&self, result: io::Result<T>) -> io::Result<T> {
        match result {
            Err(error) if is_storage_full(&error) => Err(error),
            result => self.watch_sync(result),
        }
    }

    /// Returns `result` unchanged: the result of a sync. Every error fails the log directory, even a full disk: a sync
    /// that finds no space has lost what was written. The only exception is a lack of descriptors.
    pub(crate) fn watch_sync<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.inspect_err(|error| {
            if !is_out_of_descriptors(error) {
                self.fail(error);
            }
        })
    }

    /// Runs `change`, which leaves memory and files different if it stops halfway. So it waits for descriptors, and
    /// every error fails the log directory.
    pub(crate) fn change_whole<T>(&self, change: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        host::awaiting_descriptors(change).inspect_err(|error| self.fail(error))
    }

    /// Fails the log directory because of `error`: nothing is written to it from now on.
    fn fail(&self, error: &io::Error) {
        // Only the first of several threads reports the failure.
        if !self.failed.swap(true, Ordering::AcqRel) {
            // The page cache may hold writes that never reach the disk, so the next start must not rely on it. An error
            // here is ignored: the first error is the one to report.
            let _ = last_shutdown::forget(&self.disk, &self.path);
            tracing::error!(dir = %self.path.display(), %error,
                "the log directory failed after an I/O error; nothing is written to it until the next start");
        }
    }

    /// Returns the topic id in the file `partition.metadata` of the log `name`. Returns `None` if the log or the file
    /// doesn't exist, or the file is malformed.
    pub fn topic_id(&self, name: &str) -> io::Result<Option<Uuid>> {
        let bytes = files::read_if_there(&self.disk, &self.path.join(name).join(files::PARTITION_METADATA))?;
        Ok(bytes.and_then(|bytes| partition_metadata::decode(&bytes)))
    }

    /// Returns whether the directory of the log `name` exists, whatever is in it.
    pub fn has(&self, name: &str) -> io::Result<bool> {
        self.disk.exists(&self.path.join(name))
    }
}
