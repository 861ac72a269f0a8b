//! Runs the threads for periodic work on the logs: retention, flushes, checkpoints, checks of the disk space, removal
//! of files.
//!
//! Each log directory has its own thread, so none waits for the disk of another. `schedule` decides which task is due.
//! No task changes the cluster metadata.

mod clock_jumps;
mod node_wide_task;
mod schedule;
mod signal;

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::LogTaskIntervals;
use deletion::Reason;
use host::{Clock, ClockDoubt};
use metrics::{Metrics, ThreadExitFlagGuard};
use record::Timestamp;
use storage::{LogDir, StagedLog};

use crate::applied_metadata::AppliedMetadataNote;
use crate::hosting::LogsLoadedFlag;
use crate::log_dirs::{Trash, store_clock_note};
use crate::metadata_freshness::MetadataFreshness;
use crate::partition::{Partition, RetentionError};
use crate::view::{HostedTopic, View, ViewMark};
use clock_jumps::ClockJumpDetector;
pub use node_wide_task::SharedTaskDeadline;
use schedule::{OPEN_OFFLINE_INTERVAL, PeriodicTaskKind, TaskSchedule};
pub use signal::{PeriodicTasksSignal, signal_changed_settings, signal_channel};

/// The time for which a staged log waits for its topic. The broker that asked for the log may have died.
const STAGED_LOG_LIFETIME: Duration = Duration::from_secs(10 * 60);

/// The time after its start in which a node waits for the comparison of its clock, even if its disk is short.
const COMPARISON_TIME_MAX: Duration = Duration::from_secs(10);

/// The running thread for the periodic work on one log directory.
pub struct PeriodicTasksThread {
    signals: SyncSender<PeriodicTasksSignal>,
    thread: JoinHandle<()>,
}

/// The periodic work on one log directory, such as retention, with the parts of the node that it needs.
pub struct PeriodicTasks {
    /// The log directory whose logs this thread works on.
    pub dir: Arc<LogDir>,
    /// The time at which offline partitions are tried again. The threads of all log directories share it, so that only
    /// one of them does this work.
    pub open_offline: Arc<SharedTaskDeadline>,
    /// The latest view of the cluster, with the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The age of the metadata, whose configs decide which records are deleted.
    pub freshness: Arc<MetadataFreshness>,
    /// The files of deleted logs and segments, which this thread removes when they are due.
    pub trash: Trash,
    /// The flag that is set once the logs of the node are open.
    pub logs_open: Arc<LogsLoadedFlag>,
    /// Asks the thread `hosting` to open the partitions that are offline.
    pub reopen_offline: Box<dyn Fn() + Send>,
    /// The clock that decides when periodic work is due and when records expire.
    pub clock: Clock,
    /// The metrics of the node, which count the files that retention has deleted.
    pub metrics: Arc<Metrics>,
}

impl PeriodicTasksThread {
    /// Starts the thread for the periodic work of one log directory. `signals` and `received` are the two ends of its
    /// [`signal_channel`].
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        tasks: PeriodicTasks,
        intervals: &LogTaskIntervals,
        signals: SyncSender<PeriodicTasksSignal>,
        received: Receiver<PeriodicTasksSignal>,
    ) -> io::Result<PeriodicTasksThread> {
        let schedule = TaskSchedule::new(intervals, tasks.clock.monotonic());
        let thread = thread::Builder::new().name("tasks".to_owned()).spawn(move || {
            let _guard =
                ThreadExitFlagGuard { metrics: Arc::clone(&tasks.metrics), flag: |metrics| &metrics.tasks_ended };
            tasks.run(schedule, &received);
        })?;
        Ok(PeriodicTasksThread { signals, thread })
    }

    /// Ends the thread for periodic work once its present task is done.
    pub fn stop(self) {
        // Fails when the thread has ended already, after a panic. Joining it reports that.
        let _ = self.signals.send(PeriodicTasksSignal::Stop);
        if self.thread.join().is_err() {
            tracing::error!("the thread that applies retention and writes checkpoints panicked");
        }
    }
}

impl PeriodicTasks {
    fn run(&self, mut schedule: TaskSchedule, signals: &Receiver<PeriodicTasksSignal>) {
        let (mut jumps, mut was_in_doubt) = (ClockJumpDetector::from(&self.clock), false);
        let (mut applied, mut retained) = (AppliedMetadataNote::default(), ViewMark::default());
        loop {
            let is_in_doubt = self.is_clock_in_doubt();
            if std::mem::replace(&mut was_in_doubt, is_in_doubt) && !is_in_doubt {
                schedule.catch_up(PeriodicTaskKind::Retention, self.clock.monotonic());
            }
            while let Some(task) = schedule.take_due(self.clock.monotonic()) {
                if task == PeriodicTaskKind::Retention && self.awaits_metadata() {
                    schedule.postpone(task, self.clock.monotonic());
                } else {
                    self.perform(task, &mut jumps);
                }
            }
            let wait = schedule.next_due().saturating_sub(self.clock.monotonic());
            let signal = signals.recv_timeout(wait);
            // On this thread, because new metadata must take effect even while the disk hangs.
            if self.logs_open.is_open() {
                applied.update(&self.dir, self.published.load_full().image(), self.clock.monotonic());
            }
            match signal {
                Ok(PeriodicTasksSignal::SettingsChanged(noted)) => {
                    let _ = noted.try_send(());
                    match self.awaits_metadata() {
                        true => schedule.postpone(PeriodicTaskKind::Retention, self.clock.monotonic()),
                        false => {
                            let since = std::mem::replace(&mut retained, self.published.load().mark());
                            self.apply_retention(&mut jumps, &since);
                        }
                    }
                }
                Ok(PeriodicTasksSignal::Stop) | Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
    }

    fn perform(&self, task: PeriodicTaskKind, jumps: &mut ClockJumpDetector) {
        let (now, expiry) = (Timestamp(self.clock.stamp_ms()), Timestamp(self.clock.expiry_ms()));
        match task {
            // Every thread does this task, because any of them may hang with its disk. The trash runs one removal at a
            // time.
            PeriodicTaskKind::Trash => self.trash.remove_due(self.clock.monotonic()),
            PeriodicTaskKind::DiskSpace => {
                self.give_up_unused_logs(expiry);
                self.check_space();
                self.dir.losses().check_loss_notes();
            }
            PeriodicTaskKind::Flush => self.each(|partition| partition.flush_if_due(now)),
            PeriodicTaskKind::FlushJournal => self.dir.expire_flush_journal(),
            PeriodicTaskKind::Retention => self.apply_retention(jumps, &ViewMark::default()),
            PeriodicTaskKind::Producers => self.each(|partition| partition.expire_producers(expiry)),
            PeriodicTaskKind::Trust => self.each(|partition| partition.reader().age_trust()),
            PeriodicTaskKind::Checkpoints => self.write_checkpoints(),
            PeriodicTaskKind::OpenOffline => {
                // Half of the interval, because the threads of the directories reach this task at different times.
                if self.open_offline.claim(self.clock.monotonic(), OPEN_OFFLINE_INTERVAL / 2)
                    && self.published.load().topics().any(|topic| topic.has_offline())
                {
                    (self.reopen_offline)();
                }
            }
        }
    }

    /// Returns whether retention must wait, because it may have been raised. A disk that is low on space doesn't wait
    /// for metadata that is only late.
    fn awaits_metadata(&self) -> bool {
        let is_late = || !self.freshness.allows_deletion(self.clock.monotonic());
        self.published.load().is_rolled_back() || (is_late() && !self.dir.is_low_on_space().unwrap_or(false))
    }

    /// Returns whether nothing may expire by the clock. A disk that is low on space can't wait for the proof that the
    /// clock is right, so only the majority of the cluster outweighs it.
    fn is_clock_in_doubt(&self) -> bool {
        let may_believe = match self.clock.doubt() {
            None => return false,
            Some(ClockDoubt::Unconfirmed) => self.clock.monotonic() >= COMPARISON_TIME_MAX,
            Some(ClockDoubt::Jumped(_)) => true,
            Some(ClockDoubt::Differs(_)) => false,
        };
        if may_believe && self.dir.is_low_on_space().unwrap_or(false) {
            self.clock.accept_wall_clock();
        }
        self.clock.doubt().is_some()
    }

    /// Calls `work` for each open partition whose log lies in this log directory.
    fn each(&self, mut work: impl FnMut(&Arc<Partition>)) {
        self.partitions(&self.published.load_full(), &ViewMark::default()).for_each(|(_, partition)| work(partition));
    }

    /// Returns the open partitions in this log directory whose topics have changed `since`, with these topics.
    fn partitions<'v>(
        &'v self,
        view: &'v View,
        since: &ViewMark,
    ) -> impl Iterator<Item = (&'v HostedTopic, &'v Arc<Partition>)> + use<'v> {
        let all =
            view.topics_since(since).into_iter().flat_map(|topic| topic.open_partitions().map(move |of| (topic, of)));
        all.filter(|(_, partition)| Arc::ptr_eq(partition.dir(), &self.dir))
    }

    /// Removes expired records from the logs whose topics have changed `since`. The new log start offsets are on disk
    /// before the first record disappears, so no crash brings one back.
    fn apply_retention(&self, jumps: &mut ClockJumpDetector, since: &ViewMark) {
        if self.dir.failed() {
            return;
        }
        let trusted = self.clock.trusted_ms().map(Timestamp);
        // A jump that is undone before the node trusts it changes no age.
        let set_ahead_ms = trusted.map_or(0, |_| jumps.set_ahead_ms(&self.clock));
        let view = self.published.load_full();
        // The view may be newer than the one for which this task was allowed to run.
        if view.is_rolled_back() {
            return;
        }
        // Each jump is reported once, and concerns all logs.
        let since = if set_ahead_ms > 0 { &ViewMark::default() } else { since };
        let expired = self.partitions(&view, since).filter_map(|(topic, partition)| {
            let noted = partition.mark_expired(trusted, set_ahead_ms);
            Some((topic, partition, unless_retired(topic, partition, noted)?))
        });
        let expired: Vec<_> = expired.collect();
        // One checkpoint for all logs, before any record goes, so that no crash brings expired records back.
        if expired.iter().any(|(_, partition, start)| *start > partition.log_start_offset())
            && let Err(error) = self.dir.checkpoints().write_checkpoints()
        {
            // Retention continues, because it must free space when the disk is full.
            tracing::warn!(
                %error,
                "the checkpoints could not be written; after a crash, records that expire now may be readable again \
                 for a while"
            );
        }
        for (topic, partition, start) in expired {
            let removed = partition.advance_start(start, &partition.retention()).map_err(RetentionError::from);
            let Some(removed) = unless_retired(topic, partition, removed) else { continue };
            self.metrics.retention_deleted_files.fetch_add(removed.len() as u64, Ordering::Relaxed);
            // Delayed, because responses on their way may still read the segments.
            let due = self.clock.monotonic().saturating_add(partition.file_delete_delay());
            removed.into_iter().for_each(|path| self.trash.add(path, due));
        }
        deletion::report_sums(self.clock.monotonic());
    }

    /// Begins to remove the kept logs of deleted topics whose time is over or whose room is needed, and the staged logs
    /// whose topics were never created.
    fn give_up_unused_logs(&self, now: Timestamp) {
        let kept = self.dir.kept_logs().give_up_kept(now).unwrap_or_else(|error| {
            tracing::warn!(%error, "the kept logs of deleted topics could not be checked; the broker tries again");
            Vec::new()
        });
        let (view, monotonic) = (self.published.load(), self.clock.monotonic());
        let is_unused = |log: &StagedLog| {
            monotonic.saturating_sub(log.since) >= STAGED_LOG_LIFETIME && view.topic_by_id(log.topic_id).is_none()
        };
        kept.into_iter().for_each(|path| self.trash.add_log(path, Reason::TopicDeleted, monotonic));
        let staged = self.dir.staged_logs().take_staged(is_unused).into_iter();
        staged.for_each(|log| self.trash.add_log(log.holder, Reason::StagedLogUnused, monotonic));
        self.trash.remove_due(monotonic);
    }

    fn check_space(&self) {
        if let Err(error) = self.dir.check_space() {
            tracing::debug!(%error, "the free space of the disk could not be determined");
        }
    }

    fn write_checkpoints(&self) {
        if self.dir.failed() {
            return;
        }
        // Before the logs are open, a start changes nothing in the directory.
        if self.logs_open.is_open() {
            store_clock_note(&self.dir, &self.clock);
            self.dir.checkpoints().renew_log_start_offsets();
        }
        self.each(|partition| {
            partition.note_high_watermark();
            partition.write_indexes();
            partition.update_inventory();
            // The flush runs in the background. Its recovery point gets into the next checkpoint.
            partition.flush_rolled();
        });
        if let Err(error) = self.dir.checkpoints().write_checkpoints() {
            tracing::error!(
                %error,
                "the checkpoints of the log directory could not be written; the broker tries again"
            );
        }
    }
}

/// Returns the value of `result`; `None` after an error of removing expired records, which is logged unless the
/// partition went out of service meanwhile.
fn unless_retired<T>(topic: &HostedTopic, partition: &Partition, result: Result<T, RetentionError>) -> Option<T> {
    let logged = |error: &RetentionError| {
        if !partition.is_retired() {
            let partition = partition.index().0;
            tracing::error!(
                topic = &*topic.name,
                partition,
                %error,
                "expired records could not be removed; the broker tries again at the next retention check"
            );
        }
    };
    result.inspect_err(logged).ok()
}
