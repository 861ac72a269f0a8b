//! Tells from which offset on a log must have segments, so that missing files never count as a deletion (ADR 47).
//!
//! The evidence lies outside of the log's directory, in the checkpoint of log start offsets. A log without a line there
//! begins at 0. One rule makes that reliable: **the checkpoint is durable before a segment leaves the start of a log.**
//! If the disk has no room for it, the evidence is removed instead.
//!
//! Apache Kafka and 0.41.0 don't follow that rule. So the checkpoint is evidence only if its copy has an appendix,
//! which neither of them writes. The appendix lists the *late starts*: the logs that may begin above their line.
//!
//! ```text
//! orders 0 7000                  the segments below this offset were gone when the log was opened, which was no loss
//! orders 1 9223372036854775807   nothing is known; the log begins with the first segment that it has when it is opened
//! ```
//!
//! A late start deletes nothing. Segments below it are served again if somebody puts them back.

use std::io;

use record::Offset;
use record::planted::{self, Bug};

use super::Checkpoints;
use crate::files::io_errors::is_storage_full;
use crate::reader::LogReader;

/// The late start of a log that has not been opened under the rule yet.
const UNKNOWN: Offset = Offset(i64::MAX);

impl Checkpoints {
    /// Lets the log `name` begin with its first segment when it is opened next, even if earlier ones are missing. This
    /// is for an only replica, whose operator may remove the oldest files to free the disk.
    pub fn accept_late_start(&self, name: &str) {
        self.accepted_late_starts.lock().insert(name.to_owned());
    }

    /// Returns the offset from which on the log `name` must have segments; `None` if its first segment decides.
    pub(crate) fn expected_start(&self, name: &str) -> io::Result<Option<Offset>> {
        if self.accepted_late_starts.lock().contains(name) || planted::is(Bug::MissingSegmentsCountAsDeleted) {
            return Ok(None);
        }

        self.ensure_late_starts()?;
        match self.log_start_offsets.find_in_appendix(name) {
            Some(UNKNOWN) => Ok(None),
            late_start => Ok(Some(self.log_start_offset(name)?.max(late_start.unwrap_or_default()))),
        }
    }

    /// Notes in memory that the log `name` was opened with its first segment at `base_offset`.
    pub(crate) fn note_first_segment(&self, name: &str, base_offset: Offset) -> io::Result<()> {
        self.accepted_late_starts.lock().remove(name);
        self.ensure_late_starts()?;
        let late_start = (base_offset > self.log_start_offset(name)?).then_some(base_offset);
        self.log_start_offsets.set_in_appendix(name, late_start);
        Ok(())
    }

    /// Notes in memory that the log begins late if it has lost its oldest files as an only replica. Otherwise they
    /// would count as damage once the partition has more replicas.
    pub fn note_removed_start(&self, log: &LogReader) -> io::Result<()> {
        let list = log.segment_list();
        let removed = list.all().iter().take_while(|segment| segment.is_removed_by_operator()).count();
        if removed == 0 {
            return Ok(());
        }
        let first = list.all().get(removed).expect("the active segment never counts as removed");
        self.note_first_segment(&log.log_name(), first.base_offset)
    }

    /// Notes in memory that the log `name` comes from elsewhere, so that nothing is known about its first segment.
    pub(crate) fn note_unknown_start(&self, name: &str) -> io::Result<()> {
        self.ensure_late_starts()?;
        self.log_start_offsets.set_in_appendix(name, Some(UNKNOWN));
        Ok(())
    }

    /// Writes the late starts that the opening of logs has changed, before these logs take records. An error fails the
    /// directory, unless the disk is full and so takes none.
    pub(crate) fn store_late_starts(&self) {
        if self.log_start_offsets.has_unwritten_appendix() {
            let _ = self.store(&self.log_start_offsets);
        }
    }

    /// Makes the log start offsets durable, so that the segments below them may leave their logs. Does no I/O if the
    /// checkpoint is up to date.
    pub(crate) fn store_before_segments_leave(&self) -> io::Result<()> {
        match self.store(&self.log_start_offsets) {
            // Retention must be able to free the disk. The next checkpoint brings the evidence back.
            Err(error) if is_storage_full(&error) => {
                self.root.watch(self.log_start_offsets.remove_copy(self.root.disk(), self.root.path()))?;
                self.root.watch_sync(self.root.disk().sync_dir(self.root.path()))
            }
            stored => stored,
        }
    }

    /// Gives the checkpoint an appendix in memory if it has none. Nothing is known about the logs that exist by then.
    fn ensure_late_starts(&self) -> io::Result<()> {
        self.log_start_offsets.ensure_appendix(self.root.disk(), self.root.path(), || {
            Ok(self.root.logs()?.into_iter().map(|name| (name, UNKNOWN)).collect())
        })
    }
}
