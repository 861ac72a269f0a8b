//! Keeps the log directories of a node, all entries of `log.dirs`: finds the directory of a log, and chooses one for a
//! new log.
//!
//! Each directory has its own lock, checkpoints and state. A directory that fails or is full affects its own partitions
//! only.

mod lost_logs;
mod preferred_dirs;
mod strays;
mod trash;

use std::collections::{BTreeSet, HashMap};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use config::cordoned_log_dirs;
use host::{Clock, absolute};
use parking_lot::Mutex;
use record::{PartitionIndex, Uuid};
use storage::{LastShutdown, LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};
use tokio::sync::Notify;

pub use lost_logs::LostLogs;
use preferred_dirs::PreferredLogDirs;
pub use strays::Stray;
pub(crate) use strays::is_name_of;
pub use trash::Trash;

/// The log directories of a node; none if the node is only a controller. Other code refers to a directory by its index
/// in `log.dirs`.
#[derive(Debug)]
pub struct LogDirs {
    dirs: Vec<Arc<LogDir>>,
    /// The `directory.id` of each log directory, in the same order; `None` for one that couldn't be read at the start.
    ids: Vec<Option<Uuid>>,
    /// The index of the log directory that also holds the metadata log; `None` when that log lies in a directory of its
    /// own.
    metadata: Option<usize>,
    /// `true` when a directory that this node used before is not among `dirs`. Logs that are not found may lie there.
    is_dir_missing: bool,
    /// The indexes of the log directories that get no new logs (`cordoned.log.dirs`).
    cordoned: Mutex<BTreeSet<usize>>,
    /// The directories that clients chose for logs that do not exist yet. As in Apache Kafka, a restart forgets them.
    preferred: Mutex<PreferredLogDirs>,
    /// The logs that no directory has, although they existed.
    pub lost: LostLogs,
    /// The signal that a replica has withdrawn, which the controller must learn.
    pub withdrawals: Notify,
}

/// The reason why no log directory takes new logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoDirForNewLogs {
    /// All working log directories are cordoned (`cordoned.log.dirs`).
    Cordoned,
    /// All working log directories that are not cordoned are full.
    Full,
}

/// The result of searching the log directories for a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLocation {
    /// The log directory with this index has the log.
    Found(usize),
    /// The log directory with this index has a log of the right name, but without a topic id, because a crash
    /// interrupted its creation. Creating the log again completes it.
    FoundWithoutId(usize),
    /// No working log directory has the log.
    NotFound,
}

/// The logs that a start has listed: for each log directory their names, in ascending order, with their topic ids. The
/// list is valid until a log is created, renamed or removed.
#[derive(Debug, Default)]
pub struct LogsFoundAtStartup(pub Vec<Vec<(String, Uuid)>>);

impl LogsFoundAtStartup {
    fn id(&self, dir: usize, name: &str) -> Option<Uuid> {
        let logs = self.0.get(dir)?;
        let at = logs.binary_search_by(|(log, _)| log.as_str().cmp(name)).ok()?;
        Some(logs[at].1)
    }
}

impl LogDirs {
    /// Creates the set of log directories in `dirs`, which are in the order of `log.dirs`. `metadata` is the index of
    /// the one that holds the metadata log. `is_dir_missing` says that a directory which this node used before is
    /// missing.
    pub fn new(dirs: Vec<Arc<LogDir>>, metadata: Option<usize>, is_dir_missing: bool) -> LogDirs {
        assert!(!dirs.is_empty(), "the configuration refuses an empty list of directories");
        let ids = vec![None; dirs.len()];
        LogDirs { dirs, ids, metadata, is_dir_missing, ..LogDirs::none() }
    }

    /// Returns the log directories of a node that is only a controller. It leaves logs on its disks alone, because they
    /// belong to the broker that the node was before, and may be again.
    pub fn none() -> LogDirs {
        LogDirs {
            dirs: Vec::new(),
            ids: Vec::new(),
            withdrawals: Notify::new(),
            metadata: None,
            is_dir_missing: false,
            cordoned: Mutex::default(),
            preferred: Mutex::default(),
            lost: LostLogs::default(),
        }
    }

    /// Sets the `directory.id` of each log directory, by which the controllers know it (KIP-858).
    pub fn with_ids(self, ids: Vec<Option<Uuid>>) -> LogDirs {
        assert_eq!(ids.len(), self.dirs.len(), "each directory has its own id");
        LogDirs { ids, ..self }
    }

    /// Returns all log directories, in the order of `log.dirs`.
    pub fn all(&self) -> &[Arc<LogDir>] {
        &self.dirs
    }

    /// Returns the index in `log.dirs` of the log directory `dir`.
    pub fn index_of(&self, dir: &Arc<LogDir>) -> usize {
        self.dirs.iter().position(|one| Arc::ptr_eq(one, dir)).expect("every log lies in one of these directories")
    }

    /// Returns the `directory.id` of the log directory `dir`; `None` if the directory couldn't be read at the start.
    pub fn id_of(&self, dir: &Arc<LogDir>) -> Option<Uuid> {
        self.ids[self.index_of(dir)]
    }

    /// Returns whether one of the log directories has the `directory.id` `id`.
    pub fn has_id(&self, id: Uuid) -> bool {
        self.ids.contains(&Some(id))
    }

    /// Returns the `directory.id` of each log directory that has failed since the start.
    pub fn failed_ids(&self) -> Vec<Uuid> {
        self.dirs.iter().filter(|dir| dir.failed()).filter_map(|dir| self.id_of(dir)).collect()
    }

    /// Returns the `directory.id` of each cordoned log directory.
    pub fn cordoned_ids(&self) -> Vec<Uuid> {
        self.cordoned.lock().iter().filter_map(|index| self.ids[*index]).collect()
    }

    /// Returns the epoch in which the last broker with these log directories was registered, if it closed all logs
    /// (KIP-966). Returns -1 if any log may lack records that the broker had.
    pub fn last_broker_epoch(&self) -> i64 {
        let epoch = self.dirs.first().map_or(-1, |dir| dir.session().last_broker_epoch());
        let is_whole = !self.is_dir_missing && self.dirs.iter().all(|dir| dir.session().last_broker_epoch() == epoch);
        if is_whole { epoch } else { -1 }
    }

    /// Returns the log directories that have not failed, with their indexes in `log.dirs`.
    pub fn working(&self) -> impl Iterator<Item = (usize, &Arc<LogDir>)> {
        self.dirs.iter().enumerate().filter(|(_, dir)| !dir.failed())
    }

    /// Returns the log directory with this absolute path, and its index in `log.dirs`; `None` if the node has no such
    /// directory.
    pub fn find_path(&self, path: &str) -> Option<(usize, &Arc<LogDir>)> {
        self.dirs.iter().enumerate().find(|(_, dir)| absolute(dir.path()) == path)
    }

    /// Returns whether failed log directories keep the node from serving: all have failed, or the one that holds the
    /// metadata log.
    pub fn have_failed(&self) -> bool {
        self.have_all_failed() || self.metadata.is_some_and(|index| self.dirs[index].failed())
    }

    /// Returns whether the node has log directories, and each of them has failed.
    pub fn have_all_failed(&self) -> bool {
        !self.dirs.is_empty() && self.working().next().is_none()
    }

    /// Returns the paths of the log directories whose disks hang. Does no I/O.
    pub fn hung_paths(&self) -> Vec<String> {
        self.dirs.iter().filter(|dir| dir.hangs()).map(|dir| dir.path().display().to_string()).collect()
    }

    /// Returns the paths of the log directories that have failed.
    pub fn failed_paths(&self) -> Vec<String> {
        self.dirs.iter().filter(|dir| dir.failed()).map(|dir| dir.path().display().to_string()).collect()
    }

    /// Returns the number of segment files that are open.
    pub fn open_files_count(&self) -> usize {
        self.dirs.iter().map(|dir| dir.open_files_count()).sum()
    }

    /// Checks whether any log directory takes new logs. Looks again at the disks of directories that were full. Passes
    /// when all directories have failed: the creation of the log then reports the failure.
    ///
    /// # Errors
    /// All working directories are cordoned or full.
    pub fn check_new_logs(&self) -> Result<(), NoDirForNewLogs> {
        // A copy, so that the lock is not held while the disks are asked for their free space.
        let cordoned = self.cordoned.lock().clone();
        if self.working().next().is_none() {
            return Ok(());
        }
        let mut open = self.working().filter(|(index, _)| !cordoned.contains(index)).peekable();
        if open.peek().is_none() {
            return Err(NoDirForNewLogs::Cordoned);
        }
        // A disk that does not report its free space counts as not full.
        let is_full = |(_, dir): (usize, &Arc<LogDir>)| dir.check_space().unwrap_or(false);
        if open.all(is_full) { Err(NoDirForNewLogs::Full) } else { Ok(()) }
    }

    /// Returns whether a log that is not found may lie in a log directory that is missing or has failed.
    pub fn may_hide_logs(&self) -> bool {
        self.is_dir_missing || self.dirs.iter().any(|dir| dir.failed())
    }

    /// Finds the log directory with the log `name` of the topic `id`. A log in `listed` needs no access to the disk.
    /// Logs of that name that belong to other topics are renamed as strays; the next start removes them if the metadata
    /// log recorded the deletion of their topic.
    ///
    /// # Errors
    /// The log was not found, and a directory could not be searched, or somebody else's directory has its name.
    pub fn find(&self, name: &str, id: Uuid, listed: &LogsFoundAtStartup) -> io::Result<LogLocation> {
        if let Some((index, _)) = self.working().find(|(index, _)| listed.id(*index, name) == Some(id)) {
            return Ok(LogLocation::Found(index));
        }
        let (mut location, mut failed) = (LogLocation::NotFound, None);
        for (index, dir) in self.working() {
            match has_log_of(dir, name, id) {
                Ok(true) => return Ok(LogLocation::Found(index)),
                Ok(false) => match has_log_without_id(dir, name) {
                    Ok(true) => location = LogLocation::FoundWithoutId(index),
                    Ok(false) => {}
                    Err(error) => failed = Some(error),
                },
                Err(error) => failed = Some(error),
            }
        }
        // After an error the log is not known to be missing, so the caller must not create it.
        failed.map_or(Ok(location), Err)
    }

    /// Returns the index of the log directory for the new log `name`; `None` when all have failed. `log_counts` has the
    /// number of logs in each directory.
    ///
    /// A directory that a client chose comes first, even a cordoned one. Otherwise it is the one with the fewest logs
    /// (as in Kafka's `LogManager.nextLogDirs`) among those that work. Full directories come later, and cordoned ones
    /// last: the controller has assigned the replica to this node, for example before its disk was replaced, so it
    /// needs a log.
    pub fn choose(&self, name: &str, log_counts: &[usize]) -> Option<usize> {
        let preferred = self.preferred.lock().take(name).filter(|index| !self.dirs[*index].failed());
        if preferred.is_some() {
            return preferred;
        }
        let cordoned = self.cordoned.lock();
        let rank = |index: usize, dir: &LogDir| (cordoned.contains(&index), dir.is_full(), log_counts[index], index);
        self.working().min_by_key(|&(index, dir)| rank(index, dir)).map(|(index, _)| index)
    }

    /// Applies a new value of `cordoned.log.dirs`: exactly the log directories that `entries` name get no new logs.
    pub fn cordon(&self, entries: &[String]) {
        let is_named = |dir: &LogDir| {
            entries.iter().any(|entry| entry == cordoned_log_dirs::ALL || dir.path().as_os_str() == entry.as_str())
        };
        let named = self.dirs.iter().enumerate().filter(|(_, dir)| is_named(dir)).map(|(index, _)| index);
        *self.cordoned.lock() = named.collect();
    }

    /// Returns whether the log directory `dir` is cordoned, so that it gets no new logs (`cordoned.log.dirs`).
    pub fn is_cordoned(&self, dir: &Arc<LogDir>) -> bool {
        self.cordoned.lock().contains(&self.index_of(dir))
    }

    /// Stores a client's choice: the log `name`, which does not exist yet, is to be created in the directory with this
    /// index. Only the latest choices are kept, because some logs are never created.
    pub fn prefer(&self, name: String, index: usize) {
        self.preferred.lock().add(name, index);
    }

    /// Finds logs that lie in two log directories. If a crash interrupted the move of such a log, renames the older
    /// one, and returns it with the index of its directory. Must run before logs are opened. While a log directory is
    /// missing or has failed, the others mark their logs as possibly newer, so that neither log is removed when that
    /// directory comes back with one of the same name.
    ///
    /// # Errors
    /// A log lies in two directories, and neither is known to be the older one.
    pub fn resolve_duplicates(&self) -> Result<Vec<(usize, LeftoverPartitionDir)>, DuplicateLogError> {
        let set_aside = if self.dirs.len() > 1 { self.set_older_aside()? } else { Vec::new() };
        if self.may_hide_logs() {
            self.working().for_each(|(_, dir)| dir.move_markers().claim_logs());
        }
        Ok(set_aside)
    }

    /// Gives those of the `listed` logs that were moved by hand the offsets that their old log directories have.
    /// `stops` has the way in which the last process stopped for each directory. Must run before logs are opened.
    pub fn adopt_moved(&self, listed: &LogsFoundAtStartup, stops: &[LastShutdown]) {
        let all: Vec<&LogDir> = self.working().map(|(_, dir)| &**dir).collect();
        for (index, dir) in self.working().filter(|_| all.len() > 1) {
            let logs = listed.0[index].iter().map(|(name, _)| name.as_str());
            if let Err(error) = dir.adopt_moved(stops[index], logs, &all) {
                tracing::error!(dir = %dir.path().display(), %error,
                    "the offsets of partitions that were moved by hand cannot be stored; deleted records may be back");
            }
        }
    }

    /// Returns whether any working log directory has the log `name`.
    pub fn have(&self, name: &str) -> io::Result<bool> {
        self.working().try_fold(false, |found, (_, dir)| Ok(found || dir.root().holds_log(name)?))
    }

    /// Returns whether the logs of this node may be older than others of the same names in a log directory that could
    /// not be searched at the start. Such a log must not be moved, because the move would remove the mark that says so.
    pub fn may_be_older(&self) -> bool {
        self.dirs.iter().any(|dir| dir.move_markers().claims_logs())
    }

    fn set_older_aside(&self) -> Result<Vec<(usize, LeftoverPartitionDir)>, DuplicateLogError> {
        let (mut set_aside, mut seen) = (Vec::new(), HashMap::new());
        for (index, dir) in self.working() {
            let logs = match dir.root().all_logs() {
                // A failed directory opens no logs, so its duplicates do no harm.
                Err(_) if dir.failed() => continue,
                logs => logs?,
            };
            for log in logs {
                // A directory that only has the name of a log is no duplicate.
                if seen.contains_key(&log) && !dir.root().holds_log(&log)? {
                    continue;
                }
                if let Some(other) = seen.insert(log.clone(), index)
                    && self.dirs[other].root().holds_log(&log)?
                {
                    let (newer, older) = self.newer(&log, other, index)?;
                    // Only a copy is known to have all records of the older log.
                    let kind = match self.dirs[newer].move_markers().was_copied_here(&log)? {
                        true => LeftoverPartitionDirKind::Deleted,
                        false => LeftoverPartitionDirKind::Stray,
                    };
                    let dir = self.dirs[older].path().display();
                    tracing::info!(
                        log,
                        %dir,
                        "a partition was moved to another log directory; its outdated log is renamed"
                    );
                    let aside = self.dirs[older].set_all_aside(&[&log], kind)?;
                    set_aside.extend(aside.into_iter().map(|leftover| (older, leftover)));
                    // The mark goes last: after a crash before the rename, it must still say which log is the newer
                    // one.
                    self.dirs[newer].move_markers().forget_move(&log)?;
                    seen.insert(log, newer);
                }
            }
        }
        Ok(set_aside)
    }

    /// Returns the indexes of two log directories that both have `log`: first the one with the newer log.
    fn newer(&self, log: &str, one: usize, other: usize) -> Result<(usize, usize), DuplicateLogError> {
        let dir = |index: usize| &self.dirs[index];
        match (dir(one).move_markers().was_moved_here(log)?, dir(other).move_markers().was_moved_here(log)?) {
            (true, false) => Ok((one, other)),
            (false, true) => Ok((other, one)),
            _ => {
                let path = |index: usize| dir(index).path().to_path_buf();
                Err(DuplicateLogError::Twice { log: log.to_owned(), one: path(one), other: path(other) })
            }
        }
    }
}

/// The reason why the node cannot start when a log may lie in two log directories.
#[derive(Debug, thiserror::Error)]
pub enum DuplicateLogError {
    /// The log lies in two log directories, and neither log is known to be the older one.
    #[error(
        "the partition {log} lies in both {one} and {other}, and one of them is outdated: a log directory was missing \
         while the partition was created again, or the partition was copied by hand. Move the outdated one out of its \
         log directory, then start again"
    )]
    Twice {
        /// The name of the log, `<topic>-<partition>`.
        log: String,
        /// One log directory that has the log.
        one: PathBuf,
        /// The other log directory that has the log.
        other: PathBuf,
    },
    /// The log directories cannot be listed, or the older log cannot be renamed.
    #[error("cannot search the log directories for partitions that lie in two of them: {0}")]
    Io(#[from] io::Error),
}

/// Returns the name of a partition's log and of its directory, `<topic>-<partition>`.
pub fn log_name(topic: &str, index: PartitionIndex) -> String {
    format!("{topic}-{}", index.0)
}

/// Stores the time that `clock` believes in `dir`, for the next start.
pub fn store_clock_note(dir: &LogDir, clock: &Clock) {
    if let Some(Err(error)) = clock.note().map(|note| dir.store_clock_note(&note)) {
        tracing::warn!(dir = %dir.path().display(), %error, "the time of the clock could not be stored");
    }
}

/// Returns whether the log directory `dir` has the log `name` of the topic `id`. A log of another topic is renamed as a
/// stray.
fn has_log_of(dir: &LogDir, name: &str, id: Uuid) -> io::Result<bool> {
    match dir.settled_topic_id(name, |known| known == id)? {
        Some(found) if found == id => Ok(true),
        Some(_) => {
            let aside = dir.set_all_aside(&[name], LeftoverPartitionDirKind::Stray)?;
            tracing::warn!(
                log = name,
                renamed_to = aside[0].name,
                "found a log of another topic under the name of this one; it was renamed and is kept"
            );
            Ok(false)
        }
        None => Ok(false),
    }
}

/// Returns whether the log directory `dir` has a directory `name` in which a log may be completed.
fn has_log_without_id(dir: &LogDir, name: &str) -> io::Result<bool> {
    let has = dir.has(name)?;
    // With a log in it, the directory would be renamed when the topic is deleted.
    if has && dir.root().holds_only_unknown(name)? {
        let text = format!("{} holds files that no broker has written: move it away", dir.path().join(name).display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, text));
    }
    Ok(has)
}

/// Calls `work` for each item on a thread of its own, so that no disk waits for another. Returns the results in the
/// order of `items`.
pub fn in_parallel<T: Send, R: Send>(items: Vec<T>, work: impl Fn(T) -> R + Sync) -> Vec<R> {
    if items.len() <= 1 {
        return items.into_iter().map(work).collect();
    }
    let work = &work;
    std::thread::scope(|scope| {
        let threads: Vec<_> = items.into_iter().map(|item| scope.spawn(move || work(item))).collect();
        let join = |thread: std::thread::ScopedJoinHandle<'_, R>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().map(join).collect()
    })
}

#[cfg(test)]
mod tests;
