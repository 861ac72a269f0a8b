//! Tells how the last process has left a log directory, and notes the same for the next one.

use super::closed_logs::ClosedLogSummary;
use super::{LastDirUse, LastShutdown, ReplicaDurabilityMarker, closed_logs, last_shutdown};
use crate::log_dir::Session;
use std::io;
use std::path::Path;
use std::sync::atomic::Ordering;

impl Session<'_> {
    /// Finds out how the log directory was used last, without changing anything. From now on
    /// [`Session::last_broker_epoch`] is known.
    pub fn last_use(self) -> io::Result<LastDirUse> {
        let last = self.0.watch(last_shutdown::last_use(&self.0.disk, &self.0.path))?;
        self.0.last_broker_epoch.store(last.broker_epoch, Ordering::Release);
        self.0.may_have_lost_writes.store(last.stop.may_have_lost_writes(), Ordering::Release);
        Ok(last)
    }

    /// Begins to use the log directory, and returns how the last process stopped. Must be called once, before anything
    /// is written. Removes the mark of a clean shutdown, durably, so that the next start notices a crash. Also stores
    /// the file by which the next start distinguishes the death of this process from a power failure.
    ///
    /// After [`LastShutdown::PowerFailure`] and [`LastShutdown::Unknown`] a crash of this process counts as the same
    /// kind of stop, until [`Session::recovery_is_complete`] is called.
    ///
    /// If another program, such as Apache Kafka, has used the directory last, its checkpoints count, and older copies
    /// of them that Ottla has left are removed.
    pub fn begin_session(self) -> io::Result<LastShutdown> {
        let last = self.last_use()?;
        // Before the session file changes, which tells the next start whether to replay.
        self.0.change_whole(|| self.0.flush_journal().recover(last.stop))?;
        // Before `last_shutdown::begin`, whose sync of the directory makes the removal durable.
        self.0.watch(self.0.closed.read_and_remove(&self.0.disk, &self.0.path))?;
        // Only a clean shutdown of Ottla leaves the logs as the descriptions say.
        if last.stop != LastShutdown::Clean || last.is_foreign {
            self.0.closed.clear();
        }
        // The copies would win over the checkpoints, which the other program has changed since.
        if last.is_foreign {
            let copies = [&self.0.log_start_offsets, &self.0.compacted];
            self.0.watch(copies.into_iter().try_for_each(|file| file.remove_copy(&self.0.disk, &self.0.path)))?;
        }
        let is_trusted = self.0.watch(last_shutdown::begin(&self.0.disk, &self.0.path, last))?;
        self.0.is_trusted.store(is_trusted, Ordering::Release);
        self.0.is_foreign.store(last.is_foreign, Ordering::Release);
        Ok(last.stop)
    }

    /// Returns the epoch of the broker that closed all logs of the directory before this process started; -1 if none
    /// did, or if the broker wasn't registered.
    pub fn last_broker_epoch(self) -> i64 {
        self.0.last_broker_epoch.load(Ordering::Acquire)
    }

    /// Returns whether a power failure may have preceded the start of this process.
    pub fn may_have_lost_writes(self) -> bool {
        self.0.may_have_lost_writes.load(Ordering::Acquire)
    }

    /// Sets the epoch in which the broker is registered. The mark of a clean shutdown contains it, and proves to the
    /// controllers that the next process has all records of this one (KIP-966).
    pub fn set_broker_epoch(self, epoch: i64) {
        self.0.broker_epoch.store(epoch, Ordering::Release);
    }

    /// Returns what the last process has noted about its replicas; `None` if it has noted nothing. A note that can't be
    /// read vouches for nothing.
    pub fn replicas_note(self) -> Option<ReplicaDurabilityMarker> {
        match self.0.failed() {
            true => Some(ReplicaDurabilityMarker::VOID),
            false => {
                ReplicaDurabilityMarker::read(&self.0.disk, &self.0.path).unwrap_or(Some(ReplicaDurabilityMarker::VOID))
            }
        }
    }

    /// Replaces the note for the next process, durably. Without room for it, the old note is voided. Other errors fail
    /// the directory, after which no note counts.
    pub fn store_replicas_note(self, note: &ReplicaDurabilityMarker) {
        if !self.0.failed() && self.0.watch(note.write(&self.0.disk, &self.0.path)).is_err() {
            let _ = self.0.watch_sync(ReplicaDurabilityMarker::clear(&self.0.disk, &self.0.path));
        }
    }

    /// Returns whether recovery has removed or missed the end of the log `name`.
    pub fn has_cut(self, name: &str) -> bool {
        self.0.cut.lock().contains(&self.0.path.join(name))
    }

    /// Notes that recovery removes or misses the end of the log at `path`.
    pub(crate) fn note_cut(self, path: &Path) {
        self.0.cut.lock().insert(path.to_path_buf());
    }

    pub(crate) fn is_trusted(self) -> bool {
        self.0.is_trusted.load(Ordering::Acquire)
    }

    /// Returns whether the logs in the directory are those of another program, as long as not all of them were opened.
    pub fn has_foreign_logs(self) -> bool {
        self.0.is_foreign.load(Ordering::Acquire) && !self.is_trusted()
    }

    /// Notes that every log in the directory was opened. If this process dies later, the next start relies on the page
    /// cache and has little to verify. [`LogDir::open_logs`] calls this if it has opened all logs.
    pub fn recovery_is_complete(self) -> io::Result<()> {
        self.0.check().map_err(io::Error::other)?;
        if !self.is_trusted() {
            // A session file promises that an Ottla process wrote everything above the recovery points, so these must
            // be stored first.
            self.0.watch(self.0.recovery_points.ensure(&self.0.disk, &self.0.path))?;
            self.0.watch(last_shutdown::trust(&self.0.disk, &self.0.path))?;
            self.0.is_trusted.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Makes the segments independent of the flush journal, and removes it. No log may flush any more. Another program
    /// may use the directory next, and a later replay would overwrite its records.
    pub fn end_flushes(self) -> io::Result<()> {
        self.0.flush_journal().clear()
    }

    /// Writes the checkpoints, and then the mark of a clean shutdown: that every log was closed.
    ///
    /// # Errors
    /// Also if the directory has failed, or if a log could not be opened and so was not closed.
    pub fn mark_clean_shutdown(self) -> io::Result<()> {
        if let Some(name) = self.0.unopened.lock().first() {
            return Err(io::Error::other(format!(
                "the log {name} could not be opened, so this is not a clean shutdown"
            )));
        }
        self.end_flushes()?;
        // The mark comes last: a start that finds it trusts everything that was written before.
        self.0.checkpoints().write_checkpoints()?;
        self.write_closed_logs();
        self.0.watch(last_shutdown::mark_clean(&self.0.disk, &self.0.path, self.0.broker_epoch.load(Ordering::Acquire)))
    }

    /// Stores the descriptions of the closed logs for the next start, which takes longer without them.
    fn write_closed_logs(self) {
        let closing = std::mem::take(&mut *self.0.closing.lock());
        if closing.is_empty() {
            return;
        }
        let text = closed_logs::encode(closing.iter().map(|(name, log)| (name.as_str(), log)));
        if let Err(error) = self.0.watch(self.0.disk.write_atomic(&self.0.path.join(closed_logs::CLOSED_LOGS), &text)) {
            tracing::warn!(dir = %self.0.path.display(), %error,
                "the descriptions of closed logs could not be stored; the next start takes longer");
        }
    }

    pub(crate) fn note_closed_log(self, name: &str, log: ClosedLogSummary) {
        self.0.closing.lock().insert(name.to_owned(), log);
    }

    /// Removes and returns the description that the last process stored when it closed the log `name`, if the log's
    /// files are unchanged.
    pub(crate) fn take_closed_log(self, name: &str) -> Option<ClosedLogSummary> {
        self.0.closed.take(&self.0.disk, &self.0.path, name)
    }

    /// Removes the descriptions of closed logs that nobody has opened.
    pub(crate) fn forget_closed_logs(self) {
        self.0.closed.clear();
    }

    /// Notes whether the log `name` could be opened. A stop is not marked as clean while there are logs that could not.
    pub(crate) fn note_opened(self, name: &str, opened: bool) {
        let mut unopened = self.0.unopened.lock();
        if opened {
            unopened.remove(name);
        } else {
            unopened.insert(name.to_owned());
        }
    }
}
