//! The counters of the node, and their text for Prometheus.
//!
//! Requests only add to counters that one event loop owns ([`requests`]) or that belong to a partition
//! ([`partition_traffic`]). Everything else is read when Prometheus scrapes the node, which crate `broker` serves in
//! the format of [`prometheus_text`].
//!
//! [`groups`] and [`replica_fetchers`] count the work of coordinators and followers, and [`page_cache`] measures how
//! much of each log is in memory. [`history`] keeps the last hour of a few figures for the console.

mod acl_denials;
pub mod groups;
pub mod histogram;
pub mod history;
pub mod page_cache;
pub mod partition_traffic;
pub mod prometheus_text;
pub mod replica_fetchers;
pub mod requests;

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use host::Clock;
use parking_lot::{Mutex, MutexGuard};

use groups::GroupCounters;
use histogram::Histogram;
use history::History;
use page_cache::PageCacheQueryCursor;
use replica_fetchers::ReplicaFetcherCounters;
use requests::EventLoopCounters;

/// The counters and flags of a node that belong to no partition, for Prometheus and the health checks.
#[derive(Debug)]
pub struct Metrics {
    /// The clock that measures the durations of requests and flushes.
    pub clock: Clock,
    loops: Mutex<Vec<Arc<EventLoopCounters>>>,
    history: Mutex<History>,
    /// The durations of flushes.
    pub flushes: Mutex<Histogram>,
    /// The log at which the next scrape continues to query the page cache.
    pub page_cache_cursor: PageCacheQueryCursor,
    /// `true` once the metadata log has failed. Topics cannot be changed until the node is started again.
    pub metadata_failed: AtomicBool,
    /// The number of lines that are missing in the audit log.
    pub audit_lost: Arc<AtomicU64>,
    /// `true` once the thread `controller` or the thread `hosting` has ended.
    pub control_ended: AtomicBool,
    /// `true` once a thread for periodic tasks has ended. These threads apply retention and write checkpoints.
    pub tasks_ended: AtomicBool,
    /// `true` once a thread that compacts logs has ended.
    pub cleaner_ended: AtomicBool,
    /// `true` once the thread that checks old segments for damage has ended.
    pub scrubber_ended: AtomicBool,
    /// `true` once a thread that runs the timers of groups or transactions has ended.
    pub coordinators_ended: AtomicBool,
    /// `true` once a task of a replica fetcher has panicked.
    pub replica_fetchers_ended: AtomicBool,
    /// The counters of the replica fetchers.
    pub followers: Arc<ReplicaFetcherCounters>,
    /// The counters of commits and rebalances of consumer groups.
    pub groups: Arc<GroupCounters>,
    /// The number of partitions for which this node's controller has elected a leader that may lack acknowledged
    /// records.
    pub unclean_elections: AtomicU64,
    /// The number of log files that retention has deleted since the start of the process.
    pub retention_deleted_files: AtomicU64,
    /// The number of compactions of logs since the start of the process.
    pub compactions: AtomicU64,
    /// The number of bytes by which compactions have shortened logs.
    pub compacted_away_bytes: AtomicU64,
    /// The number of bytes that the log cleaner has read and written.
    pub cleaner_io_bytes: AtomicU64,
    /// The number of bytes that the scrubber has read and written.
    pub scrubbed_bytes: AtomicU64,
    /// The number of damaged segments that the scrubber has repaired.
    pub repaired_segments: AtomicU64,
    /// The number of stray logs that the node found at its start: the cluster metadata does not have their topics.
    pub stray_logs: AtomicU64,
    /// The number of logs that the node has to open at its start.
    recovery_logs: AtomicU64,
    /// The number of logs that the node has opened so far at its start.
    recovery_logs_done: AtomicU64,
    /// The time that the node took at its start to open all logs, in nanoseconds; 0 until all are open.
    recovery_ns: AtomicU64,
}

/// A guard that sets a flag of [`Metrics`] when it is dropped, so that health checks notice a thread that has ended,
/// also by a panic.
pub struct ThreadExitFlagGuard {
    /// The metrics whose flag the guard sets when the thread ends.
    pub metrics: Arc<Metrics>,
    /// The function that selects the flag of the thread that owns this guard.
    pub flag: fn(&Metrics) -> &AtomicBool,
}

impl Drop for ThreadExitFlagGuard {
    fn drop(&mut self) {
        (self.flag)(&self.metrics).store(true, Relaxed);
    }
}

/// The number of logs that a node must open at startup, and of those that are open.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryProgress {
    pub logs: usize,
    pub logs_done: usize,
}

impl Metrics {
    /// Creates the metrics of a node, with all counters at 0.
    pub fn new(clock: Clock) -> Arc<Metrics> {
        Arc::new(Metrics {
            clock,
            loops: Mutex::default(),
            history: Mutex::default(),
            flushes: Mutex::default(),
            page_cache_cursor: PageCacheQueryCursor::default(),
            metadata_failed: AtomicBool::new(false),
            audit_lost: Arc::default(),
            control_ended: AtomicBool::new(false),
            tasks_ended: AtomicBool::new(false),
            cleaner_ended: AtomicBool::new(false),
            scrubber_ended: AtomicBool::new(false),
            coordinators_ended: AtomicBool::new(false),
            replica_fetchers_ended: AtomicBool::new(false),
            followers: Arc::default(),
            groups: Arc::default(),
            unclean_elections: AtomicU64::new(0),
            retention_deleted_files: AtomicU64::new(0),
            compactions: AtomicU64::new(0),
            compacted_away_bytes: AtomicU64::new(0),
            cleaner_io_bytes: AtomicU64::new(0),
            scrubbed_bytes: AtomicU64::new(0),
            repaired_segments: AtomicU64::new(0),
            stray_logs: AtomicU64::new(0),
            recovery_logs: AtomicU64::new(0),
            recovery_logs_done: AtomicU64::new(0),
            recovery_ns: AtomicU64::new(0),
        })
    }

    /// Counts, from now on, the requests that the calling thread handles, which is an event loop of this node.
    pub fn install(&self) {
        if let Some(counters) = requests::install(&self.clock) {
            self.lock_loops().push(counters);
        }
    }

    /// Runs `flush`, which syncs a log to the disk, and adds its duration to the histogram of flushes.
    pub fn time_flush(&self, flush: impl FnOnce()) {
        let began = self.clock.monotonic();
        flush();
        let took = self.clock.monotonic().saturating_sub(began);
        // All flush threads share the histogram, which takes one writer at a time.
        self.flushes.lock().observe(took);
    }

    /// Records how many logs are open while the node starts. Does nothing once the start has opened all logs.
    pub fn note_recovery(&self, progress: RecoveryProgress) {
        if self.recovery_ns.load(Relaxed) > 0 {
            return;
        }
        self.recovery_logs.store(progress.logs as u64, Relaxed);
        // Several threads open logs, so their reports may arrive out of order.
        self.recovery_logs_done.fetch_max(progress.logs_done as u64, Relaxed);
    }

    /// Records that the node has opened all logs at its start, and the time `took` that it needed.
    pub fn note_recovered(&self, took: Duration) {
        // At least 1, because 0 says that the logs are still being opened.
        self.recovery_ns.store(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX).max(1), Relaxed);
    }

    /// Returns the number of logs that the node has to open at its start, and the number that are open already.
    pub fn recovery(&self) -> RecoveryProgress {
        RecoveryProgress {
            logs_done: self.recovery_logs_done.load(Relaxed) as usize,
            logs: self.recovery_logs.load(Relaxed) as usize,
        }
    }

    /// Returns the seconds that the opening of the logs has taken.
    pub fn recovery_seconds(&self) -> f64 {
        Duration::from_nanos(self.recovery_ns.load(Relaxed)).as_secs_f64()
    }

    /// Returns the last hour of the node. Only its sampler and DescribeHistory take the lock.
    pub fn lock_history(&self) -> MutexGuard<'_, History> {
        self.history.lock()
    }

    /// Returns the counters of all event loops.
    pub fn lock_loops(&self) -> MutexGuard<'_, Vec<Arc<EventLoopCounters>>> {
        self.loops.lock()
    }
}
