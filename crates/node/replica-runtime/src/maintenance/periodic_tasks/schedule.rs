//! Decides which periodic task on logs is due. The schedule reads no clock and does no work itself.

use std::time::Duration;

use config::LogTaskIntervals;

/// The interval at which the files of deleted logs are removed and the disk space is checked. It also bounds the delay
/// that a suspended machine adds, because the monotonic clock stands still meanwhile.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the broker tries again to open partitions whose logs could not be opened.
pub const OPEN_OFFLINE_INTERVAL: Duration = Duration::from_secs(30);
/// The interval at which trust ages. Bytes are sent unseen for one to two intervals after they were written or
/// verified. The kernel writes pages to the disk after 30 s, and can't evict them before.
const TRUST_INTERVAL: Duration = Duration::from_secs(15);
/// The interval at which the files of the flush journal are removed. It bounds the time for which they keep records
/// that were deleted, and costs one sync of the filesystem.
const FLUSH_JOURNAL_INTERVAL: Duration = Duration::from_secs(60);

/// A periodic task for the logs of one log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeriodicTaskKind {
    /// Removes the files of deleted logs and segments whose `file.delete.delay.ms` is over.
    Trash,
    /// Checks whether the disk of the log directory is full, or has space again.
    DiskSpace,
    /// Flushes the logs for which `flush.ms` or `flush.messages` demand it.
    Flush,
    /// Removes the files of the flush journal, also if they are not full.
    FlushJournal,
    /// Removes the records that `retention.ms` and `retention.bytes` no longer keep.
    Retention,
    /// Removes the state of idempotent producers that appended nothing for `producer.id.expiration.ms`.
    Producers,
    /// Writes the checkpoint files of the log directory: high watermarks, log start offsets and recovery points. Also
    /// begins to flush sealed segments, which a recovery can skip after the next checkpoint.
    Checkpoints,
    /// Tries again to open partitions whose logs could not be opened.
    OpenOffline,
    /// Has bytes verified again before they are sent, unless they were written or verified lately.
    Trust,
}

/// The time at which each periodic task is due next, on the monotonic clock.
#[derive(Debug)]
pub struct TaskSchedule([ScheduledTask; 9]);

#[derive(Debug)]
struct ScheduledTask {
    task: PeriodicTaskKind,
    every: Duration,
    due: Duration,
    has_run: bool,
}

/// The shortest interval of a periodic task. Apache Kafka allows intervals of 0, which would keep a CPU core busy.
const INTERVAL_MIN: Duration = Duration::from_millis(10);

impl TaskSchedule {
    /// Creates the schedule of the periodic tasks, which begins at `now` on the monotonic clock. Retention and
    /// checkpoints begin after the initial delay, as in Apache Kafka.
    pub fn new(intervals: &LogTaskIntervals, now: Duration) -> TaskSchedule {
        let entry = |task, delay, every: Duration| ScheduledTask {
            task,
            every: every.max(INTERVAL_MIN),
            due: now.saturating_add(delay),
            has_run: false,
        };
        let checkpoint = intervals.recovery_checkpoint.min(intervals.start_checkpoint);
        TaskSchedule([
            entry(PeriodicTaskKind::Trash, Duration::ZERO, CHECK_INTERVAL),
            entry(PeriodicTaskKind::DiskSpace, Duration::ZERO, CHECK_INTERVAL),
            entry(PeriodicTaskKind::Flush, Duration::ZERO, intervals.flush_check),
            entry(PeriodicTaskKind::FlushJournal, FLUSH_JOURNAL_INTERVAL, FLUSH_JOURNAL_INTERVAL),
            entry(PeriodicTaskKind::Retention, intervals.initial_delay, intervals.retention_check),
            entry(PeriodicTaskKind::Producers, intervals.producer_check, intervals.producer_check),
            entry(PeriodicTaskKind::Checkpoints, intervals.initial_delay, checkpoint),
            entry(PeriodicTaskKind::OpenOffline, OPEN_OFFLINE_INTERVAL, OPEN_OFFLINE_INTERVAL),
            entry(PeriodicTaskKind::Trust, TRUST_INTERVAL, TRUST_INTERVAL),
        ])
    }

    /// Returns the time at which the next periodic task is due, on the monotonic clock.
    pub fn next_due(&self) -> Duration {
        self.0.iter().map(|entry| entry.due).min().expect("the schedule has tasks")
    }

    /// Returns the periodic task that has been due for the longest time, and schedules its next run one interval after
    /// `now`. Returns `None` if no task is due. A task that missed several runs is returned once.
    pub fn take_due(&mut self, now: Duration) -> Option<PeriodicTaskKind> {
        let entry = self.0.iter_mut().filter(|entry| entry.due <= now).min_by_key(|entry| entry.due)?;
        (entry.due, entry.has_run) = (now.saturating_add(entry.every), true);
        Some(entry.task)
    }

    /// Makes the periodic task `task` due at `now`, because its last run could not do all of its work. Does nothing
    /// before its first run.
    pub fn catch_up(&mut self, task: PeriodicTaskKind, now: Duration) {
        self.0.iter_mut().filter(|entry| entry.task == task && entry.has_run).for_each(|entry| entry.due = now);
    }

    /// Makes the periodic task `task`, which could not run at `now`, due again in a second.
    pub fn postpone(&mut self, task: PeriodicTaskKind, now: Duration) {
        self.run_now(task, now + CHECK_INTERVAL);
    }

    /// Makes the periodic task `task` due at `now`, before its interval is over.
    pub fn run_now(&mut self, task: PeriodicTaskKind, now: Duration) {
        self.0.iter_mut().filter(|entry| entry.task == task).for_each(|entry| entry.due = now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take_all(schedule: &mut TaskSchedule, now: Duration) -> Vec<PeriodicTaskKind> {
        std::iter::from_fn(|| schedule.take_due(now)).collect()
    }

    /// Returns the seconds at which `task` runs until `until`, on a simulated clock that jumps from one due time to the
    /// next.
    fn times_of(task: PeriodicTaskKind, intervals: &LogTaskIntervals, until: Duration) -> Vec<u64> {
        let mut schedule = TaskSchedule::new(intervals, Duration::ZERO);
        let mut times = Vec::new();
        while schedule.next_due() <= until {
            let now = schedule.next_due();
            let done = take_all(&mut schedule, now);
            times.extend(done.contains(&task).then_some(now.as_secs()));
        }
        times
    }

    #[test]
    fn the_default_intervals_are_kafkas() {
        let intervals = LogTaskIntervals::default();
        let until = Duration::from_secs(700);
        assert_eq!(times_of(PeriodicTaskKind::Retention, &intervals, until), [30, 330, 630]);
        assert_eq!(times_of(PeriodicTaskKind::Checkpoints, &intervals, Duration::from_secs(200)), [30, 90, 150]);
        assert_eq!(times_of(PeriodicTaskKind::DiskSpace, &intervals, Duration::from_secs(3)), [0, 1, 2, 3]);
    }

    #[test]
    fn run_now_restarts_the_interval_of_a_task() {
        let mut schedule = TaskSchedule::new(&LogTaskIntervals::default(), Duration::ZERO);
        let now = Duration::from_secs(5);
        schedule.run_now(PeriodicTaskKind::Retention, now);
        assert!(take_all(&mut schedule, now).contains(&PeriodicTaskKind::Retention));
        assert!(!take_all(&mut schedule, Duration::from_secs(304)).contains(&PeriodicTaskKind::Retention));
        assert!(take_all(&mut schedule, Duration::from_secs(305)).contains(&PeriodicTaskKind::Retention));
    }

    #[test]
    fn a_task_that_missed_many_runs_runs_once() {
        let mut schedule = TaskSchedule::new(&LogTaskIntervals::default(), Duration::ZERO);
        let done = take_all(&mut schedule, Duration::from_secs(3600));
        assert_eq!(done.iter().filter(|task| **task == PeriodicTaskKind::DiskSpace).count(), 1);
    }

    #[test]
    fn a_task_with_an_interval_of_zero_is_not_due_again_at_once() {
        let none = Duration::ZERO;
        let intervals =
            LogTaskIntervals { recovery_checkpoint: none, start_checkpoint: none, ..LogTaskIntervals::default() };
        let mut schedule = TaskSchedule::new(&intervals, Duration::ZERO);
        let now = Duration::from_secs(30);
        assert_eq!(
            take_all(&mut schedule, now).iter().filter(|task| **task == PeriodicTaskKind::Checkpoints).count(),
            1
        );
    }
}
