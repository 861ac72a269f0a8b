//! One log directory, an entry of `log.dirs`. It consists of parts, each of which owns its files and its state. They
//! share the `root`, which knows whether the directory has failed. A step that needs several parts is a method of
//! [`LogDir`].
//!
//! - State: `last_shutdown` tells how the last process stopped, `closed_logs` describes the logs that it closed, and
//!   `replica_durability` says which replicas have lost nothing. `free_space` handles a full disk, and `stalls` notices
//!   a slow one.
//! - Flushes: `flush_journal` makes small appends to many logs durable with one sync.
//! - Losses: `missing_logs` tells a lost log from one that was never created, and `loss_notes` remembers lost records
//!   for the operator. `clock_note` keeps a restart from hiding a jump of the clock.
//! - Checkpoints: `offset_checkpoints` has the four files with one offset for each log. `moved_by_hand` finds the
//!   offsets of a log that somebody has moved here. `checkpoints` also tells missing oldest segments from deleted ones.
//! - Directories: `leftover_dirs` are those of deleted, unfinished and stray logs. `move_marker` marks the newer one of
//!   two logs, and `old_message_format` finds logs that only Kafka reads. `kept_logs` keeps the logs of deleted topics
//!   for an undelete; `kept_topic_file` describes them on disk, and `kept_topic_table` in memory. `staged_logs` are
//!   logs of forks and undeleted topics that wait for the creation of their topics.

mod applied_metadata;
mod checkpoints;
mod clock_note;
pub(crate) mod closed_logs;
mod flush_journal;
mod free_space;
mod kept_logs;
mod kept_topic_file;
mod kept_topic_table;
mod last_shutdown;
mod leftover_dirs;
mod leftover_names;
mod loss_notes;
mod missing_logs;
pub(crate) mod move_marker;
mod moved_by_hand;
mod offset_checkpoints;
mod old_message_format;
mod replica_durability;
mod root;
mod session;
mod staged_logs;
mod stalls;
mod stray_start;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use host::{Disk, Pool, coarse_monotonic_ms};
use record::Uuid;

use crate::files::io_errors::is_storage_full;
use crate::files::open_files::{OPEN_FILES_MAX, OpenFiles};
use crate::files::{self, checkpoint, partition_metadata};
use crate::producers::producer_id_limit::DirProducerIdCount;
use flush_journal::FlushJournal;
use stalls::StallDetector;

pub use checkpoints::Checkpoints;
pub use kept_logs::KeptLogs;
pub(crate) use kept_logs::KeptTopicPin;
pub use kept_topic_file::{KeptLog, KeptTopic};
pub use last_shutdown::{LastDirUse, LastShutdown, last_use};
pub use leftover_dirs::{LeftoverPartitionDir, LogDirContents};
pub use leftover_names::LeftoverPartitionDirKind;
pub(crate) use leftover_names::leftover as leftover_name;
pub use loss_notes::{LossKind, LossNote, LossNotes};
pub use missing_logs::NewLogList;
pub use move_marker::MoveMarkers;
pub use old_message_format::find_old_format;
pub use replica_durability::{FlushEveryMessageTopics, ReplicaDurabilityMarker};
pub use root::{LogDirFailed, LogDirRoot};
pub use session::Session;
pub use staged_logs::{StagedLog, StagedLogs};

/// The free space with which a truncation or a swap of segments may begin. It holds the checkpoint of 10,000 logs.
const CHANGE_BYTES: u64 = 512 << 10;
/// The [`LogDir::present_wait`] from which the disk is no longer just slow.
const HUNG_AFTER: Duration = Duration::from_secs(5);

/// A log directory, an entry of `log.dirs`. All logs in it share this value.
#[derive(Debug)]
pub struct LogDir {
    root: Arc<LogDirRoot>,
    session: Session,
    checkpoints: Checkpoints,
    flush_journal: FlushJournal,
    losses: LossNotes,
    kept_logs: KeptLogs,
    staged_logs: StagedLogs,
    move_markers: MoveMarkers,
    open_files: Arc<OpenFiles>,
    producer_ids: Arc<DirProducerIdCount>,
    /// The thread that starts the write-back of segments, and removes closed files of the flush journal.
    background: Pool,
    stalls: StallDetector,
}

impl LogDir {
    /// Returns the log directory at `path`, which must exist.
    pub fn new(disk: Disk, path: PathBuf) -> LogDir {
        let root = Arc::new(LogDirRoot::new(disk, path));
        LogDir {
            session: Session::new(Arc::clone(&root)),
            checkpoints: Checkpoints::new(Arc::clone(&root)),
            flush_journal: FlushJournal::new(Arc::clone(&root), flush_journal::FILE_BYTES),
            losses: LossNotes::new(Arc::clone(&root)),
            kept_logs: KeptLogs::new(Arc::clone(&root)),
            staged_logs: StagedLogs::new(Arc::clone(&root)),
            move_markers: MoveMarkers::new(Arc::clone(&root)),
            open_files: Arc::new(OpenFiles::new(root.disk().clone(), OPEN_FILES_MAX)),
            producer_ids: Arc::default(),
            background: Pool::inline(),
            stalls: StallDetector::new(u64::MAX),
            root,
        }
    }

    /// Returns a log directory that can't be used, because of `error`. It counts as failed, and nothing in it is
    /// touched.
    pub fn unusable(disk: Disk, path: PathBuf, error: &io::Error) -> LogDir {
        tracing::error!(dir = %path.display(), %error,
            "the log directory cannot be used; its partitions are offline until the next start");
        let dir = LogDir::new(disk, path);
        dir.root.mark_unusable();
        dir
    }

    /// Sets the largest number of segment files that are kept open, at least 1; 4,096 by default. Files that a
    /// [`host::FileSlice`] holds may come on top.
    #[must_use]
    pub fn with_open_files_max(self, max: usize) -> LogDir {
        LogDir { open_files: Arc::new(OpenFiles::new(self.disk().clone(), max)), ..self }
    }

    /// Sets the pool for writes that no client waits for. By default the calling thread makes them.
    #[must_use]
    pub fn with_background(self, background: Pool) -> LogDir {
        LogDir { background, ..self }
    }

    /// Sets the size at which a file of the flush journal is full.
    #[cfg(test)]
    pub(crate) fn with_journal_file_bytes(self, bytes: u64) -> LogDir {
        LogDir { flush_journal: FlushJournal::new(Arc::clone(&self.root), bytes), ..self }
    }

    /// Sets how many producer ids the logs of the directory may remember together, besides 1,000 for each.
    #[cfg(test)]
    pub(crate) fn with_producer_ids_max(self, max: usize) -> LogDir {
        LogDir { producer_ids: Arc::new(DirProducerIdCount::with_max(max)), ..self }
    }

    /// Sets how many bytes of the filesystem appends leave free, so that deleting records still works on a full disk;
    /// 16 MiB by default.
    #[must_use]
    pub fn with_reserve_bytes(self, bytes: u64) -> LogDir {
        self.root.space().set_reserve_bytes(bytes);
        self
    }

    /// Sets the duration from which on an operation makes the directory count as slow ([`LogDir::is_slow`]). With 0 it
    /// always does; by default never.
    #[must_use]
    pub fn with_stall_limit(self, limit: Duration) -> LogDir {
        LogDir { stalls: StallDetector::new(u64::try_from(limit.as_millis()).unwrap_or(u64::MAX)), ..self }
    }

    /// Returns the top directory, which lists the logs and the directories beside them.
    pub fn root(&self) -> &LogDirRoot {
        &self.root
    }

    /// Returns the state in which the last process has left the directory.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// Returns the offsets that the directory stores for each of its logs.
    pub fn checkpoints(&self) -> &Checkpoints {
        &self.checkpoints
    }

    pub(crate) fn flush_journal(&self) -> &FlushJournal {
        &self.flush_journal
    }

    /// Returns the notes about lost records.
    pub fn losses(&self) -> &LossNotes {
        &self.losses
    }

    /// Returns the logs of deleted topics that stay for an undelete.
    pub fn kept_logs(&self) -> &KeptLogs {
        &self.kept_logs
    }

    /// Returns the logs that wait for the creation of their topics.
    pub fn staged_logs(&self) -> &StagedLogs {
        &self.staged_logs
    }

    /// Returns the markers that decide between logs of one name in two log directories.
    pub fn move_markers(&self) -> &MoveMarkers {
        &self.move_markers
    }

    /// Runs `operation`, which may wait for the disk or for the lock of a log. If it takes long, the directory counts
    /// as slow.
    #[inline]
    pub fn timed<R>(&self, operation: impl FnOnce() -> R) -> R {
        let began_ms = coarse_monotonic_ms();
        let (result, now_ms) = (self.disk().waiting(began_ms, operation), coarse_monotonic_ms());
        self.stalls.note(now_ms.saturating_sub(began_ms), now_ms);
        result
    }

    /// Returns whether a call of [`LogDir::timed`] has taken long in the last 5 seconds, or takes long now. The next
    /// operation on a log will probably wait, too. Does no I/O.
    pub fn is_slow(&self) -> bool {
        self.stalls.is_slow(coarse_monotonic_ms(), || self.present_wait().as_millis() as u64)
    }

    /// Has the background pool run `write`, without waiting. Drops `write` if thousands wait already, so later work
    /// must be able to take its place.
    pub(crate) fn in_background(self: &Arc<Self>, write: impl FnOnce(&LogDir) + Send + 'static) {
        let dir = Arc::downgrade(self);
        let _ = self.background.try_run(Box::new(move || {
            if let Some(dir) = dir.upgrade().filter(|dir| !dir.failed()) {
                write(&dir);
            }
        }));
    }

    /// Returns whether the [`LogDir::present_wait`] has lasted for 5 seconds. Does no I/O.
    pub fn hangs(&self) -> bool {
        self.present_wait() >= HUNG_AFTER
    }

    /// Returns the time for which the oldest running call of [`LogDir::timed`] has run, or by which any call to the
    /// disk is [overdue](Disk::present_wait). Does no I/O.
    pub fn present_wait(&self) -> Duration {
        self.disk().present_wait()
    }

    /// Returns whether the disk counts as full: an append was refused for want of room, and there has been no space
    /// since. Does no I/O.
    pub fn is_full(&self) -> bool {
        self.root.space().is_full()
    }

    /// Returns whether appends are still refused because the disk is full. Asks the filesystem for its free space only
    /// if they were.
    pub fn check_space(&self) -> io::Result<bool> {
        if self.is_full() {
            self.root.space().note_available(self.path(), self.disk().available_bytes(self.path())?);
        }
        Ok(self.is_full())
    }

    /// Returns whether the disk is so low on space that kept logs of deleted topics are given up.
    pub fn is_low_on_space(&self) -> io::Result<bool> {
        Ok(self.root.space().shortage(self.disk(), self.path())? > 0)
    }

    /// Checks that the disk has space for `bytes` more, besides the bytes that appends must leave free
    /// ([`LogDir::with_reserve_bytes`]). Removes kept logs of deleted topics if that is needed.
    ///
    /// # Errors
    /// `StorageFull` if it has no such room.
    pub(crate) fn take_space(&self, bytes: u64) -> io::Result<()> {
        loop {
            match self.root.space().check(self.disk(), self.path(), bytes) {
                Err(error) if is_storage_full(&error) && self.kept_logs().remove_some_kept() => {}
                checked => return checked,
            }
        }
    }

    /// Notes that an append was refused for want of space, so that the disk counts as full.
    pub(crate) fn enter_full(&self) {
        self.root.space().note_full(self.path());
    }

    /// Returns the number of segment files that are open in this log directory.
    pub fn open_files_count(&self) -> usize {
        self.open_files.count()
    }

    pub(crate) fn open_files(&self) -> &Arc<OpenFiles> {
        &self.open_files
    }

    /// Returns the number of producer ids that the logs of the directory remember, each counted once for each log.
    pub fn producer_ids_count(&self) -> usize {
        self.producer_ids.count()
    }

    pub(crate) fn producer_ids(&self) -> &Arc<DirProducerIdCount> {
        &self.producer_ids
    }

    /// Returns the filesystem of the log directory.
    pub fn disk(&self) -> &Disk {
        self.root.disk()
    }

    /// Returns whether one sync can make all files of the log directory durable. If not, each file needs its own sync.
    /// The result never changes.
    pub fn can_sync_filesystem(&self) -> bool {
        self.root.can_sync_filesystem()
    }

    pub(crate) fn sync_filesystem(&self) -> io::Result<()> {
        self.root.sync_filesystem()
    }

    /// Returns the path of the log directory.
    pub fn path(&self) -> &Path {
        self.root.path()
    }

    /// Returns whether the log directory has failed, by an I/O error of a write or sync. Nothing is written to it after
    /// that, until the next start.
    pub fn failed(&self) -> bool {
        self.root.failed()
    }

    pub(crate) fn check(&self) -> Result<(), LogDirFailed> {
        self.root.check()
    }

    pub(crate) fn watch<T>(&self, result: io::Result<T>) -> io::Result<T> {
        self.root.watch(result)
    }

    pub(crate) fn watch_sync<T>(&self, result: io::Result<T>) -> io::Result<T> {
        self.root.watch_sync(result)
    }

    /// Checks that the small files and the new names of a [`LogDir::change_whole`] fit on the disk. They may use the
    /// reserve, but another program may have taken that.
    ///
    /// # Errors
    /// `StorageFull` if they may not fit.
    pub(crate) fn check_space_for_change(&self) -> io::Result<()> {
        let has_space = self.disk().available_bytes(self.path())? >= CHANGE_BYTES;
        if has_space { Ok(()) } else { Err(io::ErrorKind::StorageFull.into()) }
    }

    pub(crate) fn change_whole<T>(&self, change: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        self.root.change_whole(change)
    }

    /// Returns the topic id in the file `partition.metadata` of the log `name`. Returns `None` if the log or the file
    /// doesn't exist, or the file is malformed.
    pub fn topic_id(&self, name: &str) -> io::Result<Option<Uuid>> {
        self.root.topic_id(name)
    }

    /// Returns the topic id of the log `name`. If `is_known` is `false` for the id in `partition.metadata`, the disk
    /// may have changed the file. Then the copy with a checksum decides, and the file is written again.
    pub fn settled_topic_id(&self, name: &str, is_known: impl Fn(Uuid) -> bool) -> io::Result<Option<Uuid>> {
        let closed = self.session.closed_log_topic_id(name);
        let found = if closed.is_some() { closed } else { self.topic_id(name)? };
        if found.is_some_and(&is_known) {
            return Ok(found);
        }
        let copy = files::read_if_there(self.disk(), &self.path().join(name).join(files::PARTITION_METADATA_COPY))?;
        let copied = copy.as_deref().and_then(checkpoint::without_checksum).and_then(partition_metadata::decode);
        let Some(id) = copied.filter(|id| is_known(*id)) else { return Ok(found) };
        tracing::warn!(log = name, topic_id = %id,
            "partition.metadata was damaged and has been restored from its copy");
        self.watch(self.write_topic_id(name, id))?;
        Ok(Some(id))
    }

    pub(crate) fn write_topic_id(&self, name: &str, id: Uuid) -> io::Result<()> {
        let path = self.path().join(name);
        partition_metadata::encode(id)
            .iter()
            .try_for_each(|(file, text)| self.disk().write_atomic(&path.join(file), text))
    }

    /// Returns whether the directory of the log `name` exists, whatever is in it.
    pub fn has(&self, name: &str) -> io::Result<bool> {
        self.root.has(name)
    }
}

#[cfg(test)]
mod tests;
