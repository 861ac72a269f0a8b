//! The log cleaner: threads that compact the logs of topics with `cleanup.policy=compact`, the dirtiest one first.
//!
//! [`storage`] does the work, without the lock on the log. This module decides which log is next, keeps the work within
//! its budget of I/O, and sets logs aside that can't be compacted, so that the others continue. It tries these again
//! after a growing pause, or once they have changed. Each broker compacts its replicas on its own.

mod log_selection;

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::{CleanerConfig, effective_settings};
use host::{Clock, Rng};
use metrics::{Metrics, ThreadExitFlagGuard};
use parking_lot::{Mutex, MutexGuard};
use record::{BrokerId, Timestamp};
use storage::{CompactionError, CompactionMemory, CompactionOptions, CompactionOutcome, DirtyLogRange};

use crate::metadata_freshness::MetadataFreshness;
use crate::partition::Partition;
use crate::replication_throttle::Throttle;
use crate::stop_signal::StopSignal;
use crate::view::View;
use crate::wake_signal::WakeSignal;
use log_selection::CompactionCandidate;

/// The running threads of the log cleaner.
pub struct CleanerThreads(Arc<Cleaner>);

/// The parts of a node that its log cleaner needs.
pub struct Cleaner {
    /// The settings of the cleaner at startup. Those in the cluster metadata come on top.
    pub settings: CleanerConfig,
    /// The id of this broker, whose stored configs apply.
    pub broker: BrokerId,
    /// The latest view of the cluster, with the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The age of the metadata, whose configs decide which records are deleted.
    pub freshness: Arc<MetadataFreshness>,
    /// The clock by which records are old enough.
    pub clock: Clock,
    /// The source of the secrets with which keys are hashed.
    pub rng: Rng,
    /// The metrics of the node, which count the work of the cleaner.
    pub metrics: Arc<Metrics>,
    /// The limit on the bytes that all threads together read and write.
    pub throttle: Throttle,
    /// The signal that ends the threads.
    pub stop: StopSignal,
    /// The signal that ends the pause of the first thread, because an erasure waits.
    pub wake: Arc<WakeSignal>,
    /// The running threads. The first one starts the others when `log.cleaner.threads` demands them.
    pub threads: Mutex<Vec<JoinHandle<()>>>,
}

/// The largest number of threads that compact logs. Clients may raise `log.cleaner.threads` up to it at run time.
const THREADS_MAX: usize = 8;
/// The smallest memory for reading and writing a log. More than the system call itself costs the seek on a disk.
const BUFFER_BYTES_MIN: u32 = 64 << 10;
/// The shortest time between two searches for a dirty log. Apache Kafka allows 0, which would keep a core busy.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
/// The time after which the cleaner checks again whether the node has caught up with the controller.
const METADATA_WAIT: Duration = Duration::from_secs(1);

impl CleanerThreads {
    /// Starts the threads of the log cleaner; none if `log.cleaner.enable` is `false`.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(cleaner: Cleaner) -> io::Result<CleanerThreads> {
        let cleaner = Arc::new(cleaner);
        if cleaner.settings.is_enabled {
            cleaner.start_threads(1)?;
        }
        Ok(CleanerThreads(cleaner))
    }

    /// Ends the threads of the log cleaner. A compaction that is running is given up. Must be called before the logs
    /// are closed.
    pub fn stop(self) {
        self.0.stop.set();
        self.0.wake.wake();
        loop {
            // The first thread may just have started another one.
            let thread = self.0.lock_threads().pop();
            let Some(thread) = thread else { return };
            if thread.join().is_err() {
                tracing::error!("a thread of the log cleaner panicked");
            }
        }
    }
}

impl Cleaner {
    /// Starts threads until there are `count`, but at most [`THREADS_MAX`].
    fn start_threads(self: &Arc<Self>, count: usize) -> io::Result<()> {
        let mut threads = self.lock_threads();
        while threads.len() < count.min(THREADS_MAX) {
            let (cleaner, index) = (Arc::clone(self), threads.len());
            threads.push(thread::Builder::new().name(format!("cleaner-{index}")).spawn(move || {
                let metrics = Arc::clone(&cleaner.metrics);
                let _guard = ThreadExitFlagGuard { metrics, flag: |metrics| &metrics.cleaner_ended };
                cleaner.run(index);
            })?);
        }
        Ok(())
    }

    fn lock_threads(&self) -> MutexGuard<'_, Vec<JoinHandle<()>>> {
        self.threads.lock()
    }

    /// Runs the thread `cleaner-<index>`, which compacts one log after the other until the node stops. The thread
    /// pauses while `log.cleaner.threads` is `index` or less.
    fn run(self: &Arc<Self>, index: usize) {
        let mut pause = Duration::ZERO;
        // The logs that could not be compacted just now, because they are copied for example. The others come first.
        let mut postponed = Vec::new();
        let mut next_sealing = Duration::ZERO;
        while self.rest(index, pause) {
            let settings = effective_settings::cleaner_settings(
                &self.settings,
                self.published.load().image().as_ref(),
                self.broker,
            );
            self.throttle.set_rate(settings.bytes_per_second as u64);
            if index == 0
                && let Err(error) = self.start_threads(settings.threads)
            {
                tracing::warn!(%error, "the log cleaner has fewer threads than log.cleaner.threads demands");
            }
            // Not after each compaction: a log that is filled with old records would be compacted without a pause.
            if index == 0 && self.clock.monotonic() >= next_sealing {
                next_sealing = self.clock.monotonic().saturating_add(settings.backoff);
                self.seal_overdue();
            }
            pause = Duration::ZERO;
            if self.is_rolled_back() || !self.freshness.allows_deletion(self.clock.monotonic()) {
                pause = METADATA_WAIT;
            } else if index >= settings.threads || !self.clean_dirtiest(&settings, &mut postponed) {
                postponed.clear();
                pause = settings.backoff.max(BACKOFF_MIN);
            }
        }
    }

    /// Lets the thread `index` pause. Returns `false` if it has to end.
    fn rest(&self, index: usize, pause: Duration) -> bool {
        if index == 0 {
            self.wake.wait(pause);
        }
        !self.stop.wait(if index == 0 { Duration::ZERO } else { pause })
    }

    /// Seals the active segments that `max.compaction.lag.ms` demands to be compacted.
    fn seal_overdue(&self) {
        let (view, now) = (self.published.load_full(), Timestamp(self.clock.expiry_ms()));
        let partitions = view.topics().flat_map(|topic| topic.open_partitions());
        partitions.filter(|one| one.cleanup().compacts).for_each(|one| one.seal_overdue(now));
    }

    /// Returns whether the metadata may have lost a change of `cleanup.policy`.
    fn is_rolled_back(&self) -> bool {
        self.published.load().is_rolled_back()
    }

    /// Compacts the dirtiest log that is not in `postponed`. Adds the log to `postponed` if it can't be compacted now.
    /// Returns `false` if no log needs a compaction.
    pub fn clean_dirtiest(&self, settings: &CleanerConfig, postponed: &mut Vec<Arc<Partition>>) -> bool {
        // While the clock is in doubt, no record is older than `min.compaction.lag.ms`.
        let now = Timestamp(self.clock.expiry_ms());
        let Some(partition) = self.dirtiest(now, postponed).filter(|_| !self.is_rolled_back()) else { return false };
        // Another thread may have taken the log since the search. `true` makes this one search again at once.
        if !partition.cleaning().claim(partition.reader(), self.clock.monotonic()) {
            return true;
        }
        // The search may have waited for the flushes of other logs, while this one was truncated.
        let part = partition.dirty_part(now).ok().filter(|part| part.dirty_bytes > 0);
        let is_clean = part.is_some_and(|part| self.clean(&partition, part, settings));
        partition.cleaning().release();
        if !is_clean {
            postponed.push(partition);
        }
        true
    }

    /// Returns the log that most needs a compaction.
    fn dirtiest(&self, now: Timestamp, postponed: &[Arc<Partition>]) -> Option<Arc<Partition>> {
        let (view, monotonic) = (self.published.load_full(), self.clock.monotonic());
        let mut dirtiest: Option<(CompactionCandidate, &Arc<Partition>)> = None;
        let is_free = |one: &&Arc<Partition>| {
            let is_postponed = postponed.iter().any(|other| Arc::ptr_eq(one, other));
            !is_postponed && one.cleaning().is_free(one.reader(), monotonic)
        };
        let compacted = view.topics().flat_map(|topic| topic.open_partitions()).filter(is_free);
        let compacted: Vec<_> = compacted.filter(|one| one.cleanup().compacts && !one.dir().failed()).collect();
        // Only records on disk may replace others. The flush threads sync several logs at a time.
        compacted.iter().for_each(|partition| partition.flush_rolled());
        for partition in compacted {
            partition.await_rolled();
            let part = match partition.dirty_part(now) {
                Ok(part) => part,
                Err(error) => {
                    self.set_aside(partition, &error.into());
                    continue;
                }
            };
            partition.cleaning().note_dirty(part.dirty_bytes);
            let candidate = CompactionCandidate { ratio: part.ratio(), overdue_ms: part.overdue_ms };
            let is_dirtier = dirtiest.as_ref().is_none_or(|(other, _)| candidate.is_dirtier_than(other));
            if part.dirty_bytes > 0 && candidate.is_due(partition.min_dirty_ratio()) && is_dirtier {
                dirtiest = Some((candidate, partition));
            }
        }
        dirtiest.map(|(_, partition)| Arc::clone(partition))
    }

    /// Compacts a part of the log of `partition`. Returns `false` if that was impossible.
    fn clean(&self, partition: &Partition, part: DirtyLogRange, settings: &CleanerConfig) -> bool {
        // Markers decide which records stay, and may lie behind `part`. No power failure may take them back.
        if !make_durable(partition) {
            return false;
        }

        let trusted = self.clock.trusted_ms();
        let now = Timestamp(trusted.unwrap_or_else(|| self.clock.stamp_ms()));
        let Some(compaction) = partition.compaction() else { return false };
        let compaction = if trusted.is_some() { compaction } else { compaction.keeping_deletions(true) };
        let (threads, mut secret) = (settings.threads.clamp(1, THREADS_MAX), [0; 16]);
        // A fresh secret for each run, so that no producer can choose keys whose hashes collide.
        self.rng.fill(&mut secret);
        let memory = CompactionMemory {
            // As in Kafka, `log.cleaner.dedupe.buffer.size` is for all threads together.
            map_bytes: usize::try_from(settings.dedupe_bytes).unwrap_or(usize::MAX) / threads,
            load_factor: settings.load_factor,
            // One half for reading, one for writing.
            buffer_bytes: (settings.buffer_bytes / threads as u32 / 2).max(BUFFER_BYTES_MIN),
        };
        let (rules, pace) = (partition.compaction_rules(), |bytes| self.pace(bytes));
        let began = self.clock.monotonic();
        let log = partition.reader().log_name();
        match compaction.run(&CompactionOptions { part, rules, memory, now, secret, pace: &pace }) {
            Ok(outcome) => {
                let CompactionOutcome { compacted_to, bytes_before, bytes_after } = outcome;
                let took_ms = self.clock.monotonic().saturating_sub(began).as_millis();
                tracing::info!(
                    log,
                    compacted_to = compacted_to.0,
                    bytes_before,
                    bytes_after,
                    took_ms,
                    "the log was compacted"
                );
                self.metrics.compactions.fetch_add(1, Relaxed);
                self.metrics.compacted_away_bytes.fetch_add(bytes_before.saturating_sub(bytes_after), Relaxed);
                if partition.cleaning().is_uncleanable() {
                    tracing::info!(log, "the log can be compacted again");
                }
                partition.cleaning().note_compacted(Timestamp(self.clock.now_ms()));
                // Stores how far the log is compacted now, instead of at the next periodic checkpoint.
                if let Err(error) = partition.dir().checkpoints().write_checkpoints() {
                    tracing::warn!(
                        %error,
                        "the checkpoint of compacted logs could not be written; the broker tries again"
                    );
                }
                true
            }
            Err(CompactionError::GivenUp) => false,
            Err(CompactionError::StorageFull) => {
                tracing::warn!(log, "the disk has no space to compact the log; the broker tries again");
                false
            }
            Err(error) => {
                self.set_aside(partition, &error);
                false
            }
        }
    }

    /// Notes that the log of `partition` can't be compacted for now, and reports the reason if it is a new one. All
    /// records stay readable.
    fn set_aside(&self, partition: &Partition, error: &CompactionError) {
        let is_passing = matches!(error, CompactionError::GivenUp | CompactionError::StorageFull);
        // The log of a partition out of service may be anywhere, and a failed directory is reported elsewhere.
        if is_passing || partition.is_retired() || partition.dir().failed() {
            return;
        }
        let reader = partition.reader();
        if partition.cleaning().set_aside(error, reader, self.clock.monotonic()) {
            tracing::error!(log = reader.log_name(), %error,
                "the log can't be compacted; it keeps all records, and the broker tries again after a growing \
                 pause, or once the log has changed");
        }
    }

    /// Counts `bytes` of I/O, and waits until they fit into `log.cleaner.io.max.bytes.per.second`.
    fn pace(&self, bytes: u64) -> io::Result<()> {
        self.metrics.cleaner_io_bytes.fetch_add(bytes, Relaxed);
        self.throttle.spend(bytes, self.clock.monotonic());
        // Also without a limit, so that a long compaction notices that the node stops.
        let mut is_stopping = self.stop.wait(Duration::ZERO);
        while !is_stopping && let Some(pause) = self.throttle.pause(self.clock.monotonic()) {
            is_stopping = self.stop.wait(pause);
        }
        if is_stopping { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
    }
}

/// Syncs the log of `partition`. Returns whether all records that it had before are on disk.
fn make_durable(partition: &Partition) -> bool {
    let end = partition.reader().end().offset;
    partition.flush();
    partition.reader().durable_end().offset >= end
}

#[cfg(test)]
mod tests;
