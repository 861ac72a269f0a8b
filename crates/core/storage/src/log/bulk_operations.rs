//! Opens, creates, closes and deletes many logs on several threads and with few syncs.
//!
//! Syncing the filesystem costs about as much as syncing a few files, and covers all logs. No log is handed out before
//! that. Where the filesystem can't be synced as a whole, each log syncs its own files.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use config_types::log::LogConfig;
use host::OpenMode;
use parking_lot::Mutex;
use record::Uuid;

use super::{CloseError, Log};
use crate::files::partition_metadata;
use crate::log_dir::{LastShutdown, LogDir, LogDirFailed};
use crate::recovery::{self, LogDurability, OpenError, RecoveredLog, RecoverySyncMode};

/// The name, topic and settings of a log that is to be created.
#[derive(Clone, Debug)]
pub struct NewLog {
    /// The name of the log, `<topic>-<partition>`.
    pub name: String,
    /// The id of the topic to which the log belongs.
    pub topic_id: Uuid,
    /// The settings of the log, shared with the other logs of the topic.
    pub config: Arc<LogConfig>,
}

/// The progress of a start that opens many logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogLoadProgress {
    /// The number of logs that are open so far.
    pub logs_done: usize,
    /// The number of all logs to open.
    pub logs: usize,
}

/// The largest number of logs that are synced file by file; for more, the whole filesystem is synced. That could take
/// longer for a few, because other programs may have written much to it.
const FEW: usize = 4;

type OpenResult = Result<RecoveredLog, OpenError>;

impl LogDir {
    /// Opens the logs with the names and settings in `wanted` as [`Log::open`] does, on `threads` threads. Returns the
    /// results in the order of `wanted`, and calls `progress` after each log from any of the threads.
    ///
    /// Everything that recovery accepted is durable when this returns. The exception are logs without `flush.messages`
    /// and `flush.ms` if only the process died: [`LogDir::sync_all`] makes those durable later.
    ///
    /// A log that can't be opened doesn't affect the others, but a failed sync fails the log directory. If all logs of
    /// the directory are open, recovery is complete ([`LogDir::recovery_is_complete`]).
    pub fn open_logs(
        self: &Arc<Self>,
        wanted: &[(String, Arc<LogConfig>)],
        stop: LastShutdown,
        threads: usize,
        progress: &(dyn Fn(LogLoadProgress) + Sync),
    ) -> Vec<Result<Log, OpenError>> {
        let syncs = if self.syncs_each(wanted.len()) { RecoverySyncMode::PerFile } else { RecoverySyncMode::ByCaller };
        let (done, count) = (AtomicUsize::new(0), wanted.len());
        let open = |(name, config): &(String, Arc<LogConfig>)| {
            self.check()?;
            let opened = recovery::open(self, name, config, stop, syncs);
            progress(LogLoadProgress { logs_done: done.fetch_add(1, Ordering::Relaxed) + 1, logs: count });
            opened
        };
        let opened = side_by_side(wanted.iter().collect(), threads, open);
        let logs = self.finish(opened, wanted.iter().map(|(name, config)| (name.as_str(), config)));
        self.checkpoints().store_high_watermarks();
        // A log that is opened later may have changed since it was described.
        self.session().forget_closed_logs();
        if !self.session().is_trusted() && logs.iter().all(Result::is_ok) && self.are_all(wanted).unwrap_or(false) {
            // Without the session file only the next start takes longer.
            if let Err(error) = self.recovery_is_complete() {
                tracing::warn!(dir = %self.path().display(), %error,
                    "the session file could not be stored; a start after a crash of this process takes longer");
            }
        }
        logs
    }

    /// Calls [`LogDir::settled_topic_id`] for many logs, on `threads` threads. Returns the results in the order of
    /// `names`.
    pub fn settled_topic_ids(
        &self,
        names: &[String],
        is_known: impl Fn(Uuid) -> bool + Sync,
        threads: usize,
    ) -> Vec<io::Result<Option<Uuid>>> {
        side_by_side(names.iter().collect(), threads, |name| self.settled_topic_id(name, &is_known))
    }

    /// Makes everything durable that was written to the filesystem of the log directory. That completes each flush that
    /// [`Log::begin_common_flush`] began before.
    ///
    /// # Errors
    /// Any error fails the log directory.
    ///
    /// # Panics
    /// Unless [`LogDir::can_sync_filesystem`].
    pub fn sync_all(&self) -> Result<(), CloseError> {
        self.check()?;
        Ok(self.watch_sync(self.sync_filesystem())?)
    }

    /// Returns whether `logs` logs are synced file by file instead of with their filesystem.
    fn syncs_each(&self, logs: usize) -> bool {
        logs <= FEW || !self.can_sync_filesystem()
    }

    /// Makes the logs in `opened` durable, with one sync of the filesystem if a log needs it, and stores up to which
    /// offset each is durable. Returns the logs in the same order, which is that of their names in `wanted`.
    fn finish<'w>(
        self: &Arc<Self>,
        opened: Vec<OpenResult>,
        wanted: impl Iterator<Item = (&'w str, &'w Arc<LogConfig>)>,
    ) -> Vec<Result<Log, OpenError>> {
        let needs_sync = |recovered: &RecoveredLog| recovered.durability == LogDurability::AfterSync;
        let synced = match opened.iter().flatten().any(needs_sync) {
            true => self.watch_sync(self.sync_filesystem()),
            false => Ok(()),
        };
        let finish = |(opened, (name, config)): (OpenResult, (&str, &Arc<LogConfig>))| {
            let recovered = opened?;
            if synced.is_err() && needs_sync(&recovered) {
                self.session().note_opened(name, false);
                return Err(OpenError::Failed(LogDirFailed));
            }
            // Only after the sync, because a recovery point promises that everything below it is on disk.
            self.checkpoints().note_recovery_point(name, recovered.recovery_point())?;
            self.checkpoints().note_first_segment(name, recovered.segments[0].base_offset)?;
            Ok(Log::new(self, Arc::clone(config), recovered))
        };
        let logs = opened.into_iter().zip(wanted).map(finish).collect();
        self.checkpoints().store_late_starts();
        logs
    }

    /// Returns whether `wanted` has all logs of the log directory.
    fn are_all(&self, wanted: &[(String, Arc<LogConfig>)]) -> io::Result<bool> {
        let mut names: Vec<&str> = wanted.iter().map(|(name, _)| name.as_str()).collect();
        names.sort_unstable();
        let is_missed =
            |log: &String| names.binary_search(&log.as_str()).is_err() && self.root().holds_log(log).unwrap_or(true);
        Ok(!self.root().logs()?.iter().any(is_missed))
    }

    /// Creates logs as [`Log::create`] does, on `threads` threads and with few syncs. Returns the results in the order
    /// of `wanted`.
    ///
    /// If a crash interrupts this, [`Log::create`] completes the logs. A log that can't be created doesn't affect the
    /// others, but a failed sync fails the log directory.
    pub fn create_logs(self: &Arc<Self>, wanted: Vec<NewLog>, threads: usize) -> Vec<Result<Log, OpenError>> {
        if self.syncs_each(wanted.len()) {
            let threads = if wanted.len() <= FEW { 1 } else { threads };
            return side_by_side(wanted, threads, |new| Log::create(self, &new.name, new.topic_id, new.config));
        }
        // First, so that no crash leaves a new log with the offsets of an earlier one of its name.
        if let Err(error) = self.forget_before_creation(wanted.iter().map(|new| new.name.as_str())) {
            return wanted.iter().map(|_| Err(OpenError::Io(same(&error)))).collect();
        }
        let created = side_by_side(wanted.iter().collect(), threads, |new| self.create_files(new));
        self.finish(created, wanted.iter().map(|new| (new.name.as_str(), &new.config)))
    }

    /// Closes logs as [`Log::close`] does, on `threads` threads and with few syncs. Returns the results in the order of
    /// `logs`.
    pub fn close_logs(&self, logs: Vec<Log>, threads: usize) -> Vec<Result<(), CloseError>> {
        if self.syncs_each(logs.len()) {
            let threads = if logs.len() <= FEW { 1 } else { threads };
            return side_by_side(logs, threads, Log::close);
        }
        let finish = |mut log: Log| {
            self.check()?;
            let finished = log.finish();
            self.watch(finished)?;
            Ok::<_, CloseError>(log)
        };
        let finished = side_by_side(logs, threads, finish);
        // One sync for all logs. No recovery point may rise before it.
        let synced = self.watch_sync(self.sync_filesystem());
        if synced.is_err() {
            return finished.iter().map(|_| Err(CloseError::Failed(LogDirFailed))).collect();
        }
        let close = |finished: Result<Log, CloseError>| {
            let log = finished?;
            log.note_closed()?;
            // Without a description the next start looks at the log's files.
            if let Ok(Some(closed)) = log.closed() {
                self.session().note_closed_log(log.name(), closed);
            }
            Ok::<_, CloseError>(())
        };
        side_by_side(finished, threads, close)
    }

    /// Deletes logs as [`Log::mark_deleted`] does, with few syncs. Returns the results in the order of `logs`.
    pub fn delete_logs(&self, logs: Vec<Log>) -> Vec<io::Result<PathBuf>> {
        let checked = self.check().map_err(io::Error::other);
        // The checkpoints come first, so that a later log of such a name never gets these offsets.
        if let Err(error) = checked.and_then(|()| self.forget_deleted(logs.iter().map(Log::name))) {
            return logs.iter().map(|_| Err(same(&error))).collect();
        }
        let rename = |log: Log| {
            let reader = log.reader();
            // A compaction must not use names in the directory while it is renamed.
            let _sealed = reader.shared().sealed();
            // Must come before the renaming: this log may not open files of the next log with its name.
            log.files().mark_deleted();
            self.rename_deleted(log.name()).inspect(|dir| log.files().moved_to(dir))
        };
        let renamed: Vec<_> = logs.into_iter().map(rename).collect();
        // One sync makes all new names durable. No deletion is reported before it.
        match self.watch_sync(self.disk().sync_dir(self.path())) {
            Ok(()) => renamed,
            Err(error) => renamed.iter().map(|_| Err(same(&error))).collect(),
        }
    }

    /// Creates the files of one log in the page cache. They are durable only after a sync.
    fn create_files(&self, new: &NewLog) -> OpenResult {
        self.check()?;
        let path = self.path().join(&new.name);
        let is_new = !self.watch(self.disk().exists(&path))?;
        if is_new {
            self.watch(self.disk().create_dir_all(&path))?;
        }
        for (file, text) in partition_metadata::encode(new.topic_id) {
            let path = path.join(file);
            let written = match is_new {
                // New files are created, not truncated: the kernel writes a truncated file back when it is closed,
                // which takes longer than all the rest.
                true => self.disk().open(&path, OpenMode::CreateNew).and_then(|file| file.write_all_at(&text, 0)),
                false => self.disk().open(&path, OpenMode::Create).and_then(|file| {
                    file.set_len(0)?;
                    file.write_all_at(&text, 0)
                }),
            };
            self.watch(written)?;
        }
        if is_new {
            return Ok(self.watch(recovery::create(self, &new.name, &new.config))?);
        }
        self.resume_stray_start(&new.name)?;
        recovery::open(self, &new.name, &new.config, LastShutdown::Unknown, RecoverySyncMode::ByCaller)
    }
}

/// Returns a copy of `error`, because each log that the error affects gets one.
fn same(error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), error.to_string())
}

/// Calls `work` for each item on `threads` threads, the calling one included. Returns the results in the order of
/// `items`.
fn side_by_side<T: Send, R: Send>(items: Vec<T>, threads: usize, work: impl Fn(T) -> R + Sync) -> Vec<R> {
    let helpers = threads.min(items.len()).saturating_sub(1);
    let left = Mutex::new(items.into_iter().enumerate());
    // The lock is released before the work begins.
    let next = || left.lock().next();
    let run = || {
        let mut done = Vec::new();
        while let Some((index, item)) = next() {
            done.push((index, work(item)));
        }
        done
    };
    let mut done = std::thread::scope(|scope| {
        let helpers: Vec<_> = (0..helpers).map(|_| scope.spawn(run)).collect();
        let mut done = run();
        for helper in helpers {
            done.extend(helper.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        done
    });
    done.sort_unstable_by_key(|(index, _)| *index);
    done.into_iter().map(|(_, result)| result).collect()
}
