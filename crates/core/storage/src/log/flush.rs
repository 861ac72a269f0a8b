//! Makes appended records durable without holding the lock on the log.

use std::io;
use std::sync::Arc;

use host::File;
use record::{Timestamp, invariant};

use super::Log;
use crate::files::open_files::LogFiles;
use crate::log_dir::{LogDir, LogDirFailed};
use crate::log_position::LogPosition;

/// The error of closing or flushing a log, after which not everything is durable. The next start recovers the log.
#[derive(Debug, thiserror::Error)]
pub enum CloseError {
    /// The log directory failed earlier and accepts no writes.
    #[error(transparent)]
    Failed(#[from] LogDirFailed),
    /// An I/O error. The log directory has failed and accepts no more writes.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The files of a log that a flush syncs, and the position below which everything is durable afterwards.
#[derive(Debug)]
pub struct Flush {
    dir: Arc<LogDir>,
    files: Vec<Arc<File>>,
    /// The directory of the log, which must be synced if the name of a new file is not durable yet.
    names: Option<Arc<LogFiles>>,
    /// `true` if the new batches are in the flush journal, which is synced instead of files of the log.
    is_journaled: bool,
    end: LogPosition,
    truncations: u64,
    last_append: Timestamp,
}

impl Flush {
    /// Syncs the files of the flush. After an error the log directory has failed, and no flush is tried again.
    pub fn run(&self) -> Result<(), CloseError> {
        self.dir.check()?;
        if self.is_journaled {
            return Ok(self.dir.commit_flush_journal()?);
        }
        // A failed sync may have dropped the pages, and a second one would report success. So it fails the directory.
        self.files.iter().try_for_each(|file| self.dir.watch_sync(file.sync_data()))?;
        #[cfg(test)]
        if crate::planted_bugs::is(crate::planted_bugs::PlantedBug::SkipDirectoryFsync) {
            return Ok(());
        }
        let Some(files) = &self.names else { return Ok(()) };
        match self.dir.disk().sync_dir(files.dir()) {
            // The log was deleted in the meantime, and its directory renamed.
            Err(error) if error.kind() == io::ErrorKind::NotFound && files.is_deleted() => Ok(()),
            synced => Ok(self.dir.watch_sync(synced)?),
        }
    }
}

impl Log {
    /// Returns whether a flush of the log must begin: if at least `flush.messages` messages are in the page cache only,
    /// or one of them is there for `flush.ms`.
    pub fn flush_due(&self, now: Timestamp) -> bool {
        let (durable, end) = (self.shared.durable_end.load(), self.active.end(self.next_offset));
        let is_late = self.unflushed.since.is_some_and(|since| {
            let age_ms = now.0.saturating_sub(since.0);
            // A clock that was set back must not delay the flush.
            self.config.flush_ms < i64::MAX && (age_ms >= self.config.flush_ms || age_ms < 0)
        });
        let messages = end.offset - durable.offset;
        messages > 0 && (messages >= self.config.flush_messages || is_late)
    }

    /// Returns whether records of the log, or names of its files, are in the page cache only.
    pub fn is_unflushed(&self) -> bool {
        self.unflushed.names || self.shared.durable_end.load().offset < self.next_offset
    }

    /// Returns whether a sealed segment of the log is not durable. Such segments need a flush now and then, or the
    /// start after a power failure reads the whole log. By the time of the next checkpoint the kernel has written most
    /// of them back anyway.
    pub fn has_unflushed_roll(&self) -> bool {
        self.unflushed.names || self.shared.durable_end.load().offset < self.active.segment().base_offset
    }

    /// Begins a flush and returns the files to sync, so that everything appended so far becomes durable. The caller
    /// runs the flush without the lock on the log, then calls [`Log::end_flush`].
    pub fn begin_flush(&self) -> io::Result<Flush> {
        let (durable, end) = (self.shared.durable_end.load(), self.active.end(self.next_offset));
        let list = self.shared.segments.load();
        let segments = if durable.offset < end.offset { list.from(durable.offset) } else { &[] };
        let mut files = Vec::with_capacity(segments.len());
        for segment in segments {
            match segment.log() {
                // Somebody has removed the file. Its repair waits for this flush.
                Err(error) if error.kind() == io::ErrorKind::NotFound && !segment.is_given_up() => segment.suspect(),
                file => files.push(file?),
            }
        }
        // The entry of an aborted transaction must be as durable as its marker.
        for segment in segments {
            // The last process may have written the entry, or another flush may still be syncing it.
            if durable.offset < self.unflushed.aborts_below {
                segment.transactions.mark_unsynced();
            }
            files.extend(segment.transactions.take_unsynced()?);
        }
        let has_new_name = self.unflushed.names || durable.offset < self.unflushed.index_name_below;
        Ok(Flush { files, names: has_new_name.then(|| Arc::clone(self.files())), ..self.begin_common_flush() })
    }

    /// Begins a flush through the flush journal of the log directory, like [`Log::begin_flush`]. The first of several
    /// such flushes that runs makes all of them durable, with one sync.
    ///
    /// Returns `None` unless a few new batches in the active segment are all that the log has to make durable. Also
    /// returns `None` without `flush.messages=1`, because the next roll would have to sync while appends wait.
    pub fn begin_journaled_flush(&self) -> Option<Flush> {
        let (durable, end) = (self.shared.durable_end.load(), self.active.end(self.next_offset));
        let has_only_batches = durable.segment == end.segment
            && durable.position < end.position
            && !self.unflushed.names
            && durable.offset >= self.unflushed.aborts_below.max(self.unflushed.index_name_below);
        let file = (has_only_batches && self.config.syncs_before_roll()).then(|| self.active.segment().log())?.ok()?;
        let is_journaled =
            self.dir.flush_journal().add(self.name(), end.segment, &file, durable.position..end.position);
        is_journaled.then(|| Flush { is_journaled, ..self.begin_common_flush() })
    }

    /// Begins a flush that has no files to sync, because the caller syncs the whole filesystem with
    /// [`LogDir::sync_all`]. The caller then calls [`Log::end_flush`].
    pub fn begin_common_flush(&self) -> Flush {
        Flush {
            dir: Arc::clone(&self.dir),
            files: Vec::new(),
            names: None,
            is_journaled: false,
            end: self.active.end(self.next_offset),
            truncations: self.unflushed.truncations,
            last_append: self.unflushed.last_append,
        }
    }

    /// Notes that a successful flush has made records durable: raises the durable end, which readers see, and the
    /// recovery point, from which on a start after a crash verifies the log.
    ///
    /// Ignores a flush that began before a truncation. Ignores all flushes after the log directory has failed: the
    /// kernel reports an error only once, perhaps to another thread.
    pub fn end_flush(&mut self, flush: Flush) {
        // The kernel reports a failed write-back once, perhaps to another thread. So this flush proves nothing.
        if self.dir.failed() {
            return;
        }
        // Other batches may have the offsets that the flush has synced.
        if flush.truncations != self.unflushed.truncations {
            return;
        }
        let end = self.active.end(self.next_offset);
        // After a roll during the flush, the name of the new segment is still not durable.
        if flush.end.segment == end.segment {
            self.unflushed.names = false;
        }
        // Flushes may end in another order than they began, and the durable end must not fall.
        if flush.end.offset >= self.shared.durable_end.load().offset {
            self.publish_durable(flush.end);
            let is_all = flush.end.offset == end.offset;
            // Records that were appended during the flush are no older than the last append before it.
            self.unflushed.since = if is_all { None } else { Some(flush.last_append) };
        }
        self.check_rules();
    }

    pub(super) fn publish_durable(&mut self, end: LogPosition) {
        invariant!(end.offset <= self.shared.end.load().offset, "the durable end lies within {}", self.name());
        self.shared.durable_end.store(end);
        // The checkpoint was read when the log was opened, so this only changes memory and can't fail.
        let _ = self.dir.checkpoints().note_recovery_point(self.name(), end.offset);
    }

    /// Makes all records of the log durable, and raises its recovery point, from which on a start after a crash
    /// verifies the log.
    pub fn flush(&mut self) -> Result<(), CloseError> {
        self.dir.check()?;
        let flush = self.dir.watch(self.begin_flush())?;
        flush.run()?;
        self.end_flush(flush);
        Ok(())
    }
}
