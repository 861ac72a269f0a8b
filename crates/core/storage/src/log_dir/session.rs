//! Tells how the last process has left a log directory, and notes the same for the next one.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use parking_lot::Mutex;
use record::Uuid;

use super::closed_logs::{ClosedLogSummaries, ClosedLogSummary};
use super::last_shutdown::NO_EPOCH;
use super::root::LogDirRoot;
use super::{LastDirUse, LastShutdown, LogDir, ReplicaDurabilityMarker, closed_logs, last_shutdown};

/// The state in which the last process has left a log directory, and in which this one will leave it.
#[derive(Debug)]
pub struct Session {
    root: Arc<LogDirRoot>,
    /// `true` if the next start can rely on the page cache if this process dies, and so has little to verify. The
    /// session file in the directory tells it.
    is_trusted: AtomicBool,
    /// `true` if the last user of the directory was another program, such as Apache Kafka.
    is_foreign: AtomicBool,
    /// The epoch in which the last broker shut down gracefully, -1 if it didn't.
    last_broker_epoch: AtomicI64,
    /// `true` if the page cache of the last process may be gone with writes that were not synced.
    may_have_lost_writes: AtomicBool,
    /// The epoch in which this process's broker is registered, -1 without a registration.
    broker_epoch: AtomicI64,
    /// The names of logs that could not be opened, and so were not closed. If there are any, a stop is not marked as
    /// clean.
    unopened: Mutex<BTreeSet<String>>,
    /// The paths of the logs whose end recovery has removed or missed.
    cut: Mutex<BTreeSet<PathBuf>>,
    /// The descriptions of the logs that the last process closed. Each stays here until its log is opened.
    closed: ClosedLogSummaries,
    /// The descriptions of the logs that this process closed, which are stored for the next start.
    closing: Mutex<BTreeMap<String, ClosedLogSummary>>,
}

impl Session {
    pub(super) fn new(root: Arc<LogDirRoot>) -> Session {
        Session {
            root,
            is_trusted: AtomicBool::new(false),
            is_foreign: AtomicBool::new(false),
            last_broker_epoch: AtomicI64::new(NO_EPOCH),
            may_have_lost_writes: AtomicBool::new(false),
            broker_epoch: AtomicI64::new(NO_EPOCH),
            unopened: Mutex::default(),
            cut: Mutex::default(),
            closed: ClosedLogSummaries::default(),
            closing: Mutex::default(),
        }
    }

    /// Finds out how the log directory was used last, without changing anything. From now on
    /// [`Session::last_broker_epoch`] is known.
    pub fn last_use(&self) -> io::Result<LastDirUse> {
        let last = self.root.watch(last_shutdown::last_use(self.root.disk(), self.root.path()))?;
        self.last_broker_epoch.store(last.broker_epoch, Ordering::Release);
        self.may_have_lost_writes.store(last.stop.may_have_lost_writes(), Ordering::Release);
        Ok(last)
    }

    /// Returns the epoch of the broker that closed all logs of the directory before this process started; -1 if none
    /// did, or if the broker wasn't registered.
    pub fn last_broker_epoch(&self) -> i64 {
        self.last_broker_epoch.load(Ordering::Acquire)
    }

    /// Returns whether a power failure may have preceded the start of this process.
    pub fn may_have_lost_writes(&self) -> bool {
        self.may_have_lost_writes.load(Ordering::Acquire)
    }

    /// Sets the epoch in which the broker is registered. The mark of a clean shutdown contains it, and proves to the
    /// controllers that the next process has all records of this one (KIP-966).
    pub fn set_broker_epoch(&self, epoch: i64) {
        self.broker_epoch.store(epoch, Ordering::Release);
    }

    /// Returns what the last process has noted about its replicas; `None` if it has noted nothing. A note that can't be
    /// read vouches for nothing.
    pub fn replicas_note(&self) -> Option<ReplicaDurabilityMarker> {
        if self.root.failed() {
            return Some(ReplicaDurabilityMarker::VOID);
        }
        ReplicaDurabilityMarker::read(self.root.disk(), self.root.path()).unwrap_or(Some(ReplicaDurabilityMarker::VOID))
    }

    /// Replaces the note for the next process, durably. Without room for it, the old note is voided. Other errors fail
    /// the directory, after which no note counts.
    pub fn store_replicas_note(&self, note: &ReplicaDurabilityMarker) {
        if !self.root.failed() && self.root.watch(note.write(self.root.disk(), self.root.path())).is_err() {
            let _ = self.root.watch_sync(ReplicaDurabilityMarker::clear(self.root.disk(), self.root.path()));
        }
    }

    /// Returns whether recovery has removed or missed the end of the log `name`.
    pub fn has_cut(&self, name: &str) -> bool {
        self.cut.lock().contains(&self.root.path().join(name))
    }

    /// Notes that recovery removes or misses the end of the log at `path`.
    pub(crate) fn note_cut(&self, path: &Path) {
        self.cut.lock().insert(path.to_path_buf());
    }

    pub(crate) fn is_trusted(&self) -> bool {
        self.is_trusted.load(Ordering::Acquire)
    }

    /// Returns whether the logs in the directory are those of another program, as long as not all of them were opened.
    pub fn has_foreign_logs(&self) -> bool {
        self.is_foreign.load(Ordering::Acquire) && !self.is_trusted()
    }

    /// Stores the descriptions of the closed logs for the next start, which takes longer without them.
    fn write_closed_logs(&self) {
        let closing = std::mem::take(&mut *self.closing.lock());
        if closing.is_empty() {
            return;
        }
        let text = closed_logs::encode(closing.iter().map(|(name, log)| (name.as_str(), log)));
        if let Err(error) =
            self.root.watch(self.root.disk().write_atomic(&self.root.path().join(closed_logs::CLOSED_LOGS), &text))
        {
            tracing::warn!(dir = %self.root.path().display(), %error,
                "the descriptions of closed logs could not be stored; the next start takes longer");
        }
    }

    pub(crate) fn note_closed_log(&self, name: &str, log: ClosedLogSummary) {
        self.closing.lock().insert(name.to_owned(), log);
    }

    /// Removes and returns the description that the last process stored when it closed the log `name`, if the log's
    /// files are unchanged.
    pub(crate) fn take_closed_log(&self, name: &str) -> Option<ClosedLogSummary> {
        self.closed.take(self.root.disk(), self.root.path(), name)
    }

    /// Returns the topic id in the description of the closed log `name`, if the log's files are unchanged.
    pub(super) fn closed_log_topic_id(&self, name: &str) -> Option<Uuid> {
        self.closed.topic_id(self.root.disk(), self.root.path(), name)
    }

    /// Removes the description of the closed log `name`, whose directory was renamed.
    pub(super) fn forget_closed_log(&self, name: &str) {
        self.closed.forget(name);
    }

    /// Removes the descriptions of closed logs that nobody has opened.
    pub(crate) fn forget_closed_logs(&self) {
        self.closed.clear();
    }

    /// Notes whether the log `name` could be opened. A stop is not marked as clean while there are logs that could not.
    pub(crate) fn note_opened(&self, name: &str, opened: bool) {
        let mut unopened = self.unopened.lock();
        if opened {
            unopened.remove(name);
        } else {
            unopened.insert(name.to_owned());
        }
    }
}

impl LogDir {
    /// Begins to use the log directory, and returns how the last process stopped. Must be called once, before anything
    /// is written. Removes the mark of a clean shutdown, durably, so that the next start notices a crash. Also stores
    /// the file by which the next start distinguishes the death of this process from a power failure.
    ///
    /// After [`LastShutdown::PowerFailure`] and [`LastShutdown::Unknown`] a crash of this process counts as the same
    /// kind of stop, until [`LogDir::recovery_is_complete`] is called.
    ///
    /// If another program, such as Apache Kafka, has used the directory last, its checkpoints count, and older copies
    /// of them that Ottla has left are removed.
    pub fn begin_session(&self) -> io::Result<LastShutdown> {
        let last = self.session.last_use()?;
        // Before the session file changes, which tells the next start whether to replay.
        self.change_whole(|| self.flush_journal().recover(last.stop))?;
        // Before `last_shutdown::begin`, whose sync of the directory makes the removal durable.
        self.watch(self.session.closed.read_and_remove(self.disk(), self.path()))?;
        // Only a clean shutdown of Ottla leaves the logs as the descriptions say.
        if last.stop != LastShutdown::Clean || last.is_foreign {
            self.session.closed.clear();
        }
        // The copies would win over the checkpoints, which the other program has changed since.
        if last.is_foreign {
            self.checkpoints.remove_copies()?;
        }
        let is_trusted = self.watch(last_shutdown::begin(self.disk(), self.path(), last))?;
        self.session.is_trusted.store(is_trusted, Ordering::Release);
        self.session.is_foreign.store(last.is_foreign, Ordering::Release);
        Ok(last.stop)
    }

    /// Notes that every log in the directory was opened. If this process dies later, the next start relies on the page
    /// cache and has little to verify. [`LogDir::open_logs`] calls this if it has opened all logs.
    pub fn recovery_is_complete(&self) -> io::Result<()> {
        self.check().map_err(io::Error::other)?;
        if !self.session.is_trusted() {
            // A session file promises that an Ottla process wrote everything above the recovery points, so these must
            // be stored first.
            self.checkpoints.ensure_recovery_points()?;
            self.watch(last_shutdown::trust(self.disk(), self.path()))?;
            self.session.is_trusted.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Writes the checkpoints, and then the mark of a clean shutdown: that every log was closed.
    ///
    /// # Errors
    /// Also if the directory has failed, or if a log could not be opened and so was not closed.
    pub fn mark_clean_shutdown(&self) -> io::Result<()> {
        if let Some(name) = self.session.unopened.lock().first() {
            return Err(io::Error::other(format!(
                "the log {name} could not be opened, so this is not a clean shutdown"
            )));
        }
        // Another program may use the directory next, and a later replay would overwrite its records.
        self.clear_flush_journal()?;
        // The mark comes last: a start that finds it trusts everything that was written before.
        self.checkpoints().write_checkpoints()?;
        self.session.write_closed_logs();
        self.watch(last_shutdown::mark_clean(
            self.disk(),
            self.path(),
            self.session.broker_epoch.load(Ordering::Acquire),
        ))
    }
}
