//! Opens and creates the logs of many partitions at once, in all log directories at the same time.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use host::Clock;
use metrics::{Metrics, RecoveryProgress};
use parking_lot::Mutex;
use record::Uuid;
use storage::{LastShutdown, Log, LogConfig, LogLoadProgress, NewLog, OpenError};

use super::only_replicas::{MissingLogSearch, OnlyReplica, OnlyReplicaPlan, note_open};
use crate::log_dirs::{LogDirs, LogLocation, LogsFoundAtStartup, in_parallel};

/// A log that a partition needs, to be opened or created.
pub struct LogToOpen {
    /// The name of the log to open or create, `<topic>-<partition>`.
    pub name: String,
    /// The id of the partition's topic.
    pub topic_id: Uuid,
    /// The settings of the log, such as the size of segments, shared with the other logs of the topic.
    pub config: Arc<LogConfig>,
    /// `true` when the partition was created just now, so that no log directory can have its log yet.
    pub is_new: bool,
    /// `true` when the log began with the records of another topic, and the cluster relies on this replica for them.
    pub must_exist: bool,
    /// `true` when an adopted stray has the records, and has not got the name of the log yet.
    pub has_stray: bool,
    /// `true` if another replica may have the records of the log. One that a reassignment is adding doesn't count.
    pub is_replicated: bool,
    /// The facts of a replica that no other broker has a copy of; `None` for any other replica.
    pub only_replica: Option<OnlyReplica>,
}

/// The reason why the log of a partition could not be opened or created.
#[derive(Debug, thiserror::Error)]
pub enum LogUnavailableError {
    /// The log cannot be opened or created, for the reason in the error.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// No working log directory has the log. It is not created either: a missing or failed directory may have it, or no
    /// directory takes new logs.
    #[error(
        "no log directory in use has the log, and none may create it: a directory is missing or failed, or all are \
         cordoned"
    )]
    Missing,
    /// No log directory has the log with which a fork or an undeleted topic began, and an empty one would lose records.
    #[error(
        "the log with which the topic was forked or undeleted is gone. If another replica is in sync, restart this \
         broker. Otherwise delete the topic, or create the empty directory {0} in a log directory to continue without \
         its records"
    )]
    NotStaged(String),
    /// The adopted stray with the records of the log could not be renamed.
    #[error("the adopted stray is gone or cannot be renamed, or a log directory is missing or has failed")]
    StillStray,
    /// The log of an only replica has existed and is gone, and its end is unknown.
    #[error("the log of the only replica is missing")]
    Lost,
}

impl From<io::Error> for LogUnavailableError {
    fn from(error: io::Error) -> LogUnavailableError {
        LogUnavailableError::Open(error.into())
    }
}

/// The part of the thread `hosting` that opens and creates logs in the log directories.
pub struct LogOpener {
    /// The log directories in which logs are opened and created.
    pub dirs: Arc<LogDirs>,
    /// For each log directory, the way in which the last process stopped: cleanly, by a crash, or by a power failure.
    /// The recovery of its logs depends on it.
    pub stops: Vec<LastShutdown>,
    /// The number of threads that open logs in parallel in each log directory.
    pub threads: usize,
    /// The clock that limits the log messages about the opening of logs to one per second.
    pub clock: Clock,
    /// The metrics that report how many logs are open during the start.
    pub metrics: Arc<Metrics>,
}

/// The logs to open and to create in one log directory. Each log comes with its index in the list of all logs that are
/// to be opened or created.
#[derive(Default)]
struct LogDirOpenPlan {
    existing: Vec<(usize, (String, Arc<LogConfig>))>,
    /// The logs that were missing and are back, which are verified in full.
    returned: Vec<(usize, (String, Arc<LogConfig>))>,
    new: Vec<(usize, NewLog)>,
}

type OpenedLog = Result<Log, LogUnavailableError>;

impl LogOpener {
    /// Opens each needed log. Creates a log that does not exist: its topic is new, or a crash came after the topic was
    /// committed and before the log was created. Returns the results in the order of `needed`. `log_counts` has the
    /// number of open logs in each log directory, by which the directories of new logs are chosen. `listed` has the
    /// logs that the start has found already, so that they need no search.
    pub fn open_all(
        &self,
        needed: Vec<LogToOpen>,
        log_counts: Vec<usize>,
        listed: &LogsFoundAtStartup,
    ) -> Vec<OpenedLog> {
        let mut results: Vec<Option<OpenedLog>> = needed.iter().map(|_| None).collect();
        let only_replica = |(at, log): (usize, &LogToOpen)| Some((at, log.topic_id, log.only_replica?));
        let only_replicas: Vec<_> = needed.iter().enumerate().filter_map(only_replica).collect();
        let work = self.assign_dirs(needed, log_counts, listed, &mut results);
        let progress = LogLoadingProgress::new(&self.clock, work.iter().map(|work| work.existing.len()).sum());
        // A directory without work is called too: it then knows that all of its logs are open.
        let (idle, busy): (Vec<_>, Vec<_>) = work
            .into_iter()
            .enumerate()
            .filter(|(dir, _)| !self.dirs.all()[*dir].failed())
            .partition(|(_, work)| work.existing.is_empty() && work.returned.is_empty() && work.new.is_empty());
        idle.into_iter().for_each(|(dir, work)| drop(self.open_in_dir(dir, work, &progress)));
        let opened =
            in_parallel(busy, |(dir, work)| host::with_clients_waiting(|| self.open_in_dir(dir, work, &progress)));
        for (index, result) in opened.into_iter().flatten() {
            results[index] = Some(result);
        }
        for (at, topic_id, replica) in only_replicas {
            if let Some(Ok(log)) = &results[at] {
                note_open(&self.dirs, (topic_id, replica.index), log);
            }
        }
        results.into_iter().map(|result| result.unwrap_or(Err(LogUnavailableError::Missing))).collect()
    }

    /// Assigns each needed log to the log directory that opens or creates it. Stores an error in `results` for each log
    /// that no directory can open or create.
    fn assign_dirs(
        &self,
        needed: Vec<LogToOpen>,
        mut log_counts: Vec<usize>,
        listed: &LogsFoundAtStartup,
        results: &mut [Option<OpenedLog>],
    ) -> Vec<LogDirOpenPlan> {
        let mut work: Vec<LogDirOpenPlan> = log_counts.iter().map(|_| LogDirOpenPlan::default()).collect();
        let (mut not_found, search) = (Vec::new(), MissingLogSearch { dirs: &self.dirs, stops: &self.stops });
        for (index, needed) in needed.into_iter().enumerate() {
            let LogToOpen { name, topic_id, config, is_new, must_exist, has_stray, is_replicated, only_replica } =
                needed;
            let plan = self.dirs.find(&name, topic_id, listed).and_then(|location| match only_replica {
                Some(replica) if !is_new => search.plan(&name, topic_id, replica, location),
                _ => Ok(OnlyReplicaPlan::Open(location)),
            });
            if let Some(dir) = plan.as_ref().ok().and_then(OnlyReplicaPlan::dir)
                && !(is_replicated || config.is_tiered || config.is_mirror)
            {
                // Removing the oldest files of the only copy is a way to free its disk.
                self.dirs.all()[dir].checkpoints().accept_late_start(&name);
            }
            let location = match plan {
                Ok(OnlyReplicaPlan::Open(location)) => Ok(location),
                Ok(OnlyReplicaPlan::Verify(dir)) => {
                    work[dir].returned.push((index, (name, config)));
                    continue;
                }
                Ok(OnlyReplicaPlan::Wait) => Err(LogUnavailableError::Lost),
                Err(error) => Err(error.into()),
            };
            match location {
                Ok(LogLocation::Found(dir)) => {
                    log_counts[dir] += 1;
                    work[dir].existing.push((index, (name, config)));
                }
                Ok(LogLocation::FoundWithoutId(dir)) => {
                    log_counts[dir] += 1;
                    work[dir].new.push((index, NewLog { name, topic_id, config }));
                }
                // The log may lie in a directory that is missing or has failed. An empty log in its place would lose
                // its records.
                Ok(LogLocation::NotFound) if !is_new && self.dirs.may_hide_logs() => {
                    results[index] = Some(Err(LogUnavailableError::Missing));
                }
                Ok(LogLocation::NotFound) if has_stray => results[index] = Some(Err(LogUnavailableError::StillStray)),
                Ok(LogLocation::NotFound) if must_exist => {
                    results[index] = Some(Err(LogUnavailableError::NotStaged(name)));
                }
                Ok(LogLocation::NotFound) => not_found.push((index, NewLog { name, topic_id, config })),
                Err(error) => results[index] = Some(Err(error)),
            }
        }
        // New logs come last, because their directories depend on the number of logs that were found in each.
        for (index, new) in not_found {
            match self.dirs.choose(&new.name, &log_counts) {
                Some(dir) => {
                    log_counts[dir] += 1;
                    work[dir].new.push((index, new));
                }
                None => results[index] = Some(Err(LogUnavailableError::Missing)),
            }
        }
        work
    }

    /// Opens and creates the logs of one log directory. Returns each result with the log's index in the list of all
    /// needed logs.
    fn open_in_dir(
        &self,
        dir: usize,
        work: LogDirOpenPlan,
        opening: &LogLoadingProgress<'_>,
    ) -> Vec<(usize, OpenedLog)> {
        let stop = self.stops[dir];
        let dir = &self.dirs.all()[dir];
        let (indexes, existing): (Vec<usize>, Vec<_>) = work.existing.into_iter().unzip();
        let progress = |_: LogLoadProgress| {
            let (progress, is_message_due) = opening.add_one();
            self.metrics.note_recovery(progress);
            if is_message_due {
                tracing::info!("opening logs: {} of {} are open", progress.logs_done, progress.logs);
            }
        };
        let opened = dir.open_logs(&existing, stop, self.threads, &progress);
        let (new_indexes, new): (Vec<usize>, Vec<_>) = work.new.into_iter().unzip();
        let topic_ids: Vec<Uuid> = new.iter().map(|log| log.topic_id).collect();
        let created = dir.create_logs(new, self.threads);
        let names = topic_ids.into_iter().zip(&created).filter_map(|(id, log)| Some((id, log.as_ref().ok()?.name())));
        if let Err(error) = dir.checkpoints().new_logs().note_new_logs(names) {
            tracing::warn!(dir = %dir.path().display(), %error, "the creation of logs could not be noted");
        }
        let verify = |(index, (name, config)): (usize, (String, Arc<LogConfig>))| {
            (index, Log::open(dir, &name, config, LastShutdown::Unknown))
        };
        let opened = indexes.into_iter().zip(opened).chain(new_indexes.into_iter().zip(created));
        let opened = opened.chain(work.returned.into_iter().map(verify));
        opened.map(|(index, result)| (index, result.map_err(LogUnavailableError::from))).collect()
    }
}

/// The progress of opening logs in all log directories together, with the time of the next log message about it.
struct LogLoadingProgress<'c> {
    clock: &'c Clock,
    logs: usize,
    done: AtomicUsize,
    interval: Mutex<ProgressLogInterval>,
}

impl LogLoadingProgress<'_> {
    fn new(clock: &Clock, logs: usize) -> LogLoadingProgress<'_> {
        let interval = Mutex::new(ProgressLogInterval::begin(clock.monotonic()));
        LogLoadingProgress { clock, logs, done: AtomicUsize::new(0), interval }
    }

    /// Counts one more open log. Returns the progress, and whether a log message about it is due.
    fn add_one(&self) -> (RecoveryProgress, bool) {
        let logs_done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
        let mut interval = self.interval.lock();
        (RecoveryProgress { logs_done, logs: self.logs }, interval.is_over(self.clock.monotonic()))
    }
}

/// A limit on the log messages about opened logs: one per second, and none in the first second.
struct ProgressLogInterval {
    next: Duration,
}

impl ProgressLogInterval {
    fn begin(now: Duration) -> ProgressLogInterval {
        ProgressLogInterval { next: now + Duration::from_secs(1) }
    }

    /// Returns whether a log message about opened logs is due at `now`: a second has passed since the latest one, or
    /// since the first log was to be opened. If so, the next second begins.
    fn is_over(&mut self, now: Duration) -> bool {
        let is_over = now >= self.next;
        if is_over {
            *self = ProgressLogInterval::begin(now);
        }
        is_over
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_logged_once_a_second_and_not_in_the_first_second() {
        let mut interval = ProgressLogInterval::begin(Duration::ZERO);
        let logged: Vec<u64> =
            (0..=30).filter(|tenths| interval.is_over(Duration::from_millis(tenths * 100))).collect();
        assert_eq!(logged, [10, 20, 30]);
    }
}
