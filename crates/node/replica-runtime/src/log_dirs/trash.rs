//! Removes the files of deleted logs and segments when `file.delete.delay.ms` is over.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use deletion::{DirKind, Reason, delete_dir, delete_file};
use host::{Disk, Pool};
use parking_lot::Mutex;

/// Renamed files and directories of deleted logs, which are removed from the disk when they are due. A clone is another
/// handle to the same files.
#[derive(Clone)]
pub struct Trash {
    disk: Disk,
    pool: Arc<Pool>,
    /// The paths of deleted files and directories, in the order of the times at which they are to be removed, on the
    /// monotonic clock.
    waiting: Arc<Mutex<VecDeque<(Duration, PathBuf, Reason)>>>,
    is_removing: Arc<AtomicBool>,
}

impl Trash {
    /// Creates an empty list of files of deleted logs. A thread of `pool` removes the files when they are due.
    pub fn new(disk: Disk, pool: Arc<Pool>) -> Trash {
        Trash { disk, pool, waiting: Arc::default(), is_removing: Arc::default() }
    }

    /// Adds a file that has left its log, which is removed from the disk at `due` on the monotonic clock or soon after.
    pub fn add(&self, path: PathBuf, due: Duration) {
        self.add_log(path, Reason::Retired, due);
    }

    /// Adds the directory of a log that is deleted for `reason`, which is removed at `due` or soon after.
    pub fn add_log(&self, path: PathBuf, reason: Reason, due: Duration) {
        let mut waiting = self.waiting.lock();
        // Topics have few different delays, so the new path nearly always belongs at the end.
        let index = waiting.partition_point(|(other, ..)| *other <= due);
        waiting.insert(index, (due, path, reason));
    }

    /// Begins to remove the files of deleted logs that are due at `now`, in the background. Uses one thread of the pool
    /// at a time, because other work needs the pool too.
    pub fn remove_due(&self, now: Duration) {
        let is_due = self.waiting.lock().front().is_some_and(|(due, ..)| *due <= now);
        if !is_due || self.is_removing.swap(true, Ordering::AcqRel) {
            return;
        }
        let trash = self.clone();
        self.pool.run(Box::new(move || {
            // `next` releases the lock, so `add` never waits for the disk.
            while let Some((path, reason)) = trash.next(now) {
                if let Err(error) = remove(&trash.disk, &path, &reason) {
                    tracing::warn!(
                        path = %path.display(),
                        %error,
                        "a deleted file could not be removed from the disk; the next start tries again"
                    );
                }
            }
            // A path that was added just now stays until the next call, which the periodic tasks make every second.
            trash.is_removing.store(false, Ordering::Release);
        }));
    }

    fn next(&self, now: Duration) -> Option<(PathBuf, Reason)> {
        let mut waiting = self.waiting.lock();
        waiting.pop_front_if(|(due, ..)| *due <= now).map(|(_, path, reason)| (path, reason))
    }
}

/// Removes the directory of a deleted log, or one file of a segment. A file that is gone together with its log is no
/// error.
fn remove(disk: &Disk, path: &Path, reason: &Reason) -> io::Result<()> {
    match path.file_name().unwrap_or_default().to_string_lossy() {
        log if log.ends_with("-delete") => delete_dir(disk, DirKind::of_log(&log), path, reason),
        _ => delete_file(disk, DirKind::Log, path, reason),
    }
}
