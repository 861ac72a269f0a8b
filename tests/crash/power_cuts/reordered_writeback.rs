//! Writes the newest segments to the disk before the older ones, so that a power failure can lose records before others
//! that survive. A kernel may write unsynced data in any order, but it rarely chooses this one unless the disk is busy.
//!
//! Only partitions with even numbers get these syncs, which would hide one that the broker has left out.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The pause between two syncs of the newest segments, in which the logs grow.
const PAUSE: Duration = Duration::from_millis(5);

/// A thread that syncs the newest segments of logs again and again, until the value is dropped.
pub struct ReorderedWriteback {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    is_over: AtomicBool,
    /// A lock that the thread holds while it has files of the broker open, because the filesystem cannot be unmounted
    /// then.
    busy: Mutex<()>,
}

impl ReorderedWriteback {
    /// Starts a thread that syncs the newest segments of logs in the data directory `data`.
    pub fn start(data: &Path) -> ReorderedWriteback {
        let (shared, data) = (Arc::<Shared>::default(), data.to_owned());
        let of_thread = Arc::clone(&shared);
        let work = move || {
            while !of_thread.is_over.load(Ordering::SeqCst) {
                write_newest(&data, &of_thread);
                testkit::pass_time(PAUSE, "the pace of the syncs");
            }
        };
        ReorderedWriteback { shared, thread: Some(thread::spawn(work)) }
    }

    /// Waits until the thread has no open files, so that the filesystem can be unmounted. The thread opens none until
    /// the guard is dropped.
    pub fn lock(&self) -> MutexGuard<'_, ()> {
        self.shared.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ReorderedWriteback {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Ordering::SeqCst);
        let _ = self.thread.take().expect("once").join();
    }
}

/// Syncs the newest segment of each even partition. It ignores errors, because the power may have failed.
fn write_newest(data: &Path, shared: &Shared) {
    let _busy = shared.busy.lock().unwrap_or_else(PoisonError::into_inner);
    for dir in entries(data).into_iter().filter(|path| path.to_string_lossy().ends_with(['0', '2', '4', '6', '8'])) {
        let logs =
            entries(&dir).into_iter().filter(|path| path.extension().is_some_and(|extension| extension == "log"));
        if let Some(Ok(newest)) = logs.max().map(File::open) {
            let _ = newest.sync_data();
        }
    }
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
