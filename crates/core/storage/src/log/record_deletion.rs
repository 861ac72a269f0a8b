//! The only way for other crates to take records out of an open log: with a reason, which is logged with their offsets.

use std::ops::Range;
use std::path::PathBuf;

use deletion::{Deleted, Reason};
use record::Offset;

use super::{AppendError, Log};
use crate::producers::replay::ProducerReplay;

/// One deletion of records from a log, for one reason.
///
/// Each method returns the files of whole segments that have left the log. They have `.deleted` appended to their
/// names, and the caller removes them after `file.delete.delay.ms`.
#[derive(Debug)]
pub struct LogDeletion<'a> {
    log: &'a mut Log,
    reason: &'a Reason,
}

impl Log {
    /// Returns the operations that delete records of this log for `reason`.
    pub fn delete_for<'a>(&'a mut self, reason: &'a Reason) -> LogDeletion<'a> {
        LogDeletion { log: self, reason }
    }

    fn offsets(&self) -> Range<Offset> {
        self.shared.log_start_offset()..self.next_offset
    }
}

impl LogDeletion<'_> {
    /// Raises the log start offset to `to`, but never beyond the log end offset. The new offset becomes durable with
    /// the next [`crate::Checkpoints::write_checkpoints`]. No segment leaves the log.
    pub fn raise_start(self, to: Offset) -> Result<(), AppendError> {
        self.run(|log| log.raise_start(to))
    }

    /// Raises the log start offset as [`LogDeletion::raise_start`] does, and has at most `segments_max` segments leave
    /// the log; if files are returned, more may be waiting. Writes the checkpoint of all log start offsets first if it
    /// is outdated, so a caller with many logs raises all starts before.
    pub fn expire_some(self, to: Offset, segments_max: usize) -> Result<Vec<PathBuf>, AppendError> {
        self.run(|log| log.expire_some(to, segments_max))
    }

    /// Removes all records at and above `offset`, durably. A batch that holds `offset` goes as a whole.
    ///
    /// # Errors
    /// `StorageFull` if nothing was removed for lack of room. Any later error fails the log directory.
    pub fn truncate_to(self, offset: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.run(|log| log.truncate_to(offset))
    }

    /// Truncates the log as [`LogDeletion::truncate_to`] does, but moves the batches to `quarantine/<log>`, durably.
    /// Returns that directory too.
    pub fn truncate_to_quarantine(self, offset: Offset) -> Result<(PathBuf, Vec<PathBuf>), AppendError> {
        self.run(|log| log.truncate_to_quarantine(offset))
    }

    /// Truncates the log at its first damage, if it has any. The records behind stay in the directory `previous` until
    /// [`Log::settle_previous`] finds them in the log again.
    pub fn truncate_damage(self) -> Result<Vec<PathBuf>, AppendError> {
        self.run(Log::truncate_damage)
    }

    /// Removes all records and restarts the log at `offset`, durably. An error fails the log directory.
    pub fn truncate_fully_and_start_at(self, offset: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.run(|log| log.truncate_fully_and_start_at(offset))
    }

    /// Removes all records and restarts the log at `offset`, durably, with the state of the `producers` there.
    pub fn restart_with(self, offset: Offset, producers: ProducerReplay) -> Result<Vec<PathBuf>, AppendError> {
        self.run(|log| log.restart_with(offset, producers.0))
    }

    /// Restarts the log at `start`. Its segments stay in the directory `previous` until [`Log::settle_previous`] finds
    /// their records in the log again.
    pub fn start_recopy(self, start: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.run(|log| log.start_recopy(start))
    }

    /// Runs `delete`, and reports the offsets that it has taken, also if it has failed halfway.
    fn run<T>(self, delete: impl FnOnce(&mut Log) -> T) -> T {
        let before = self.log.offsets();
        let result = delete(self.log);
        let gone = match self.log.offsets() {
            after if after.is_empty() => before,
            after if after.end < before.end => after.end..before.end,
            after => before.start..after.start,
        };
        if !gone.is_empty() {
            deletion::report(&self.log.path(), Deleted::Offsets(gone), self.reason);
        }
        result
    }
}
