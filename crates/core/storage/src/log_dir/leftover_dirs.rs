//! Directories beside the logs: deleted logs, unfinished copies, and strays.
//!
//! ```text
//! orders-3.<32 hex digits>-delete     deleted, or moved elsewhere; removed soon, unless it is kept for an undelete
//! orders-3.<32 hex digits>-future     the copy of a log that is being moved here
//! orders-3.<32 hex digits>-stray      a log whose topic is missing from the cluster metadata; nobody deletes it
//! ```
//!
//! The names are Kafka's.

use std::io;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_dir, delete_file};
use host::DirEntry;
use record::{LeaderEpoch, Uuid};

use super::LogDir;
use super::kept_topic_file;
use super::leftover_names::{self, LeftoverPartitionDirKind};
use super::root::LogDirRoot;
use crate::files;
use crate::leader_epochs::LeaderEpochs;

/// The directory that a new filesystem has.
const LOST_AND_FOUND: &str = "lost+found";

/// A directory in a log directory that is no log any more, or not yet: a deleted log, a stray, or an unfinished copy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LeftoverPartitionDir {
    /// The reason why the directory is no log any more, or not yet.
    pub kind: LeftoverPartitionDirKind,
    /// The name of the leftover's directory.
    pub name: String,
}

/// The names of the logs in a log directory, and the directories beside them that hold deleted logs, unfinished copies
/// or strays. Each list is sorted by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogDirContents {
    /// The names of the logs, `<topic>-<partition>`.
    pub logs: Vec<String>,
    /// The directories of deleted logs, unfinished copies and strays in the log directory.
    pub leftovers: Vec<LeftoverPartitionDir>,
    /// The ids of the deleted topics whose logs are kept. Their directories are among `leftovers`.
    pub kept: Vec<Uuid>,
    /// The entries whose names no broker gives to a file or a directory there.
    pub unknown: Vec<String>,
}

impl LeftoverPartitionDir {
    /// Returns the directory to which the log `name` of the topic `id` is renamed, unless an earlier one has that name.
    pub fn first_of(name: &str, id: Uuid, kind: LeftoverPartitionDirKind) -> LeftoverPartitionDir {
        LeftoverPartitionDir { kind, name: leftover_names::leftover(name, id, 0, kind) }
    }

    /// Returns the name of the log that this directory once was or should become, `<topic>-<partition>`. A long topic
    /// name is cut.
    pub fn log_name(&self) -> &str {
        self.name.rsplit_once('.').map_or(&self.name, |(log, _)| log)
    }

    /// Returns whether this directory was or should become a log of `topic`, as far as a name that is cut tells.
    pub fn is_of(&self, topic: &str) -> bool {
        self.topic() == topic || (self.name.len() == leftover_names::NAME_BYTES_MAX && topic.starts_with(self.topic()))
    }

    /// Returns the topic of the log that this directory once was or should become. A long name is cut.
    pub fn topic(&self) -> &str {
        self.log_name().rsplit_once('-').map_or(self.log_name(), |(topic, _)| topic)
    }
}

impl LogDirRoot {
    /// Returns the names of all logs in the log directory, and the directories beside them that are no logs any more or
    /// not yet.
    pub fn contents(&self) -> io::Result<LogDirContents> {
        let mut contents = LogDirContents::default();
        for entry in self.disk().read_dir(self.path())? {
            if !DirKind::Data.has(&entry) {
                contents.unknown.extend(Some(entry.name).filter(|name| name != LOST_AND_FOUND));
            } else if !entry.is_dir {
                contents.kept.extend(kept_topic_file::topic_of(&entry.name));
            } else if leftover_names::is_log(&entry.name) {
                contents.logs.push(entry.name);
            } else if let Some(kind) = leftover_names::leftover_kind(&entry.name) {
                contents.leftovers.push(LeftoverPartitionDir { kind, name: entry.name });
            }
        }
        contents.leftovers.sort_unstable();
        Ok(contents)
    }

    /// Returns the names of all logs in the log directory: the directories called `<topic>-<partition>`.
    pub fn logs(&self) -> io::Result<Vec<String>> {
        Ok(self.contents()?.logs)
    }

    /// Returns whether the directory `name` exists and has any file of a log. Its name alone proves nothing.
    pub fn holds_log(&self, name: &str) -> io::Result<bool> {
        let kind = DirKind::of_log(name);
        Ok(self.entries_of(name)?.iter().any(|entry| kind.has(entry) && (!entry.is_dir || kind == DirKind::Staged)))
    }

    /// Returns whether the directory `name` has entries, and no file of a log among them: it is somebody else's.
    pub fn holds_only_unknown(&self, name: &str) -> io::Result<bool> {
        Ok(!self.entries_of(name)?.is_empty() && !self.holds_log(name)?)
    }

    /// Returns whether the directory `name` holds just what a crash leaves of the creation of a log: files for its
    /// topic id, and no segment. An empty directory may be anybody's, so it counts only if `may_be_empty`.
    pub fn is_unfinished_log(&self, name: &str, may_be_empty: bool) -> io::Result<bool> {
        let entries = self.disk().read_dir(&self.path().join(name))?;
        if entries.is_empty() {
            return Ok(may_be_empty);
        }
        let has_no_records = |entry: &DirEntry| !entry.is_dir && !entry.name.contains(".log");
        Ok(entries.iter().all(|entry| DirKind::Log.has(entry) && has_no_records(entry))
            && entries.iter().any(|entry| entry.name.starts_with(files::PARTITION_METADATA)))
    }

    /// Returns the entries of the directory `name`; none if it is missing.
    pub(super) fn entries_of(&self, name: &str) -> io::Result<Vec<DirEntry>> {
        match self.disk().read_dir(&self.path().join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            entries => Ok(entries?.into_iter().filter(|entry| entry.name != LOST_AND_FOUND).collect()),
        }
    }

    /// Removes the directory `path` of a deleted log, an unfinished copy or a staged log with [`delete_dir`].
    pub fn delete_dir(&self, path: &Path, reason: &Reason) -> io::Result<()> {
        let kind = DirKind::of_log(&path.file_name().unwrap_or_default().to_string_lossy());
        delete_dir(self.disk(), kind, path, reason)
    }

    /// Returns the names of all logs in the log directory, and fails the directory after an I/O error. For callers that
    /// must not miss a log.
    pub fn all_logs(&self) -> io::Result<Vec<String>> {
        self.watch_sync(self.logs())
    }

    /// Returns the paths of deleted logs that still exist. The caller removes them with [`LogDirRoot::delete_dir`].
    pub fn deleted_logs(&self) -> io::Result<Vec<PathBuf>> {
        let leftovers = self.contents()?.leftovers.into_iter();
        let deleted = leftovers.filter(|leftover| leftover.kind == LeftoverPartitionDirKind::Deleted);
        Ok(deleted.map(|leftover| self.path().join(leftover.name)).collect())
    }

    /// Returns the topic id of the log that the directory `leftover` once was or should become, from its
    /// `partition.metadata` or else from its name.
    pub fn leftover_topic_id(&self, leftover: &LeftoverPartitionDir) -> io::Result<Option<Uuid>> {
        Ok(self.topic_id(&leftover.name)?.or_else(|| leftover_names::id_in(&leftover.name)))
    }

    /// Returns the latest leader epoch in the checkpoint of the log `name`, which is not open; -1 if there is none.
    pub fn stored_epoch(&self, name: &str) -> io::Result<LeaderEpoch> {
        Ok(LeaderEpochs::load(self.disk(), &self.path().join(name))?
            .map_or(LeaderEpoch::NONE, |epochs| epochs.latest()))
    }

    /// Returns the size of all files in the directory `name` of a log or a leftover, in bytes.
    pub fn bytes_in(&self, name: &str) -> io::Result<u64> {
        let path = self.path().join(name);
        let files = self.disk().read_dir(&path)?.into_iter().filter(|entry| !entry.is_dir);
        files.map(|file| self.disk().metadata_len(&path.join(file.name))).sum()
    }

    /// Returns a path that no directory has, for the log `log` of the topic `id` as a leftover of this `kind`.
    pub(crate) fn free_name(&self, log: &str, id: Uuid, kind: LeftoverPartitionDirKind) -> io::Result<PathBuf> {
        for attempt in 0.. {
            let path = self.path().join(leftover_names::leftover(log, id, attempt, kind));
            if !self.disk().exists(&path)? {
                return Ok(path);
            }
        }
        unreachable!("a directory holds fewer than 2^64 names")
    }
}

impl LogDir {
    /// Renames the directory of the log `name`, durably, so that it counts as a deleted log, and returns its new path.
    /// The log must not be open.
    pub fn set_aside(&self, name: &str) -> io::Result<PathBuf> {
        let mut deleted = self.set_all_aside(&[name], LeftoverPartitionDirKind::Deleted)?;
        Ok(self.path().join(deleted.remove(0).name))
    }

    /// Renames the directories of `logs`, durably, so that they are no longer logs but what `kind` says, such as
    /// deleted logs or strays. The logs must not be open.
    pub fn set_all_aside(
        &self,
        logs: &[&str],
        kind: LeftoverPartitionDirKind,
    ) -> io::Result<Vec<LeftoverPartitionDir>> {
        if logs.is_empty() {
            return Ok(Vec::new());
        }
        self.check().map_err(io::Error::other)?;
        // The checkpoints come first, so that a later log of this name never gets the offsets of this one.
        self.forget_deleted(logs.iter().copied())?;
        let renamed = logs.iter().map(|log| self.rename_leftover(log, log, kind)).collect::<io::Result<_>>()?;
        self.watch_sync(self.disk().sync_dir(self.path()))?;
        Ok(renamed)
    }

    /// Renames the directory of the log `log`, so that it counts as a deleted log, and returns the new path. The new
    /// name is durable after a sync of the log directory.
    pub(crate) fn rename_deleted(&self, log: &str) -> io::Result<PathBuf> {
        Ok(self.path().join(self.rename_leftover(log, log, LeftoverPartitionDirKind::Deleted)?.name))
    }

    /// Renames a directory that is no log, so that it is of another kind, such as a deleted log instead of a stray. The
    /// new name is durable after the next sync of the log directory.
    pub fn change_kind(
        &self,
        leftover: &LeftoverPartitionDir,
        kind: LeftoverPartitionDirKind,
    ) -> io::Result<LeftoverPartitionDir> {
        self.rename_leftover(&leftover.name, leftover.log_name(), kind)
    }

    fn rename_leftover(
        &self,
        from: &str,
        log: &str,
        kind: LeftoverPartitionDirKind,
    ) -> io::Result<LeftoverPartitionDir> {
        let id = self.topic_id(from)?.or_else(|| leftover_names::id_in(from)).unwrap_or_default();
        let path = self.root().free_name(log, id, kind)?;
        self.watch(self.disk().rename(&self.path().join(from), &path))?;
        self.session().forget_closed_log(from);
        // The log is gone, so it no longer stands in the way of a clean shutdown.
        self.session().note_opened(log, true);
        let name = path.file_name().expect("the path ends with a name").to_string_lossy().into_owned();
        Ok(LeftoverPartitionDir { kind, name })
    }

    /// Makes a directory that is no log any more, such as a stray, the log `name` again, by renaming it durably.
    /// Removes its topic id, so that the next start or [`LogDir::create_logs`] verifies all of the log, whatever its
    /// last process knew.
    pub fn restore_leftover(&self, leftover: &LeftoverPartitionDir, name: &str) -> io::Result<()> {
        self.check().map_err(io::Error::other)?;
        // Before the rename, so that no start judges the log by the offsets of another one of its name.
        self.forget_logs([name])?;
        self.checkpoints().note_unknown_start(name)?;
        self.checkpoints().store_log_start_offsets()?;

        let log = self.path().join(name);
        self.watch(self.disk().rename(&self.path().join(&leftover.name), &log))?;
        for file in [files::PARTITION_METADATA, files::PARTITION_METADATA_COPY] {
            self.watch(delete_file(self.disk(), DirKind::Log, &log.join(file), &Reason::Outdated))?;
        }
        self.watch_sync(self.disk().sync_dir(&log))?;
        self.watch_sync(self.disk().sync_dir(self.path()))
    }
}
