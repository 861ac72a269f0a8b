//! Reads and notes the offsets that a log directory keeps for each of its logs.

mod expected_starts;

use std::collections::HashSet;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use record::Offset;

use super::LogDir;
use super::missing_logs::NewLogList;
use super::offset_checkpoints::{
    COMPACTED, COMPACTED_COPY, HIGH_WATERMARKS, LOG_START_OFFSETS, LOG_START_OFFSETS_COPY, OffsetCheckpointFile,
    RECOVERY_POINTS,
};
use super::root::LogDirRoot;
use crate::files;
use crate::files::io_errors::is_storage_full;

/// The four files of a log directory that have one offset for each log.
#[derive(Debug)]
pub struct Checkpoints {
    root: Arc<LogDirRoot>,
    recovery_points: OffsetCheckpointFile,
    log_start_offsets: OffsetCheckpointFile,
    high_watermarks: OffsetCheckpointFile,
    /// The offsets up to which the logs are compacted.
    compacted: OffsetCheckpointFile,
    /// The names of the logs that may begin with any segment when they are opened next.
    accepted_late_starts: Mutex<HashSet<String>>,
    new_logs: NewLogList,
}

impl Checkpoints {
    pub(super) fn new(root: Arc<LogDirRoot>) -> Checkpoints {
        Checkpoints {
            recovery_points: OffsetCheckpointFile::new(RECOVERY_POINTS),
            log_start_offsets: OffsetCheckpointFile::new(LOG_START_OFFSETS).with_copy(LOG_START_OFFSETS_COPY),
            high_watermarks: OffsetCheckpointFile::new(HIGH_WATERMARKS),
            compacted: OffsetCheckpointFile::new(COMPACTED).with_copy(COMPACTED_COPY),
            accepted_late_starts: Mutex::default(),
            new_logs: NewLogList::new(Arc::clone(&root)),
            root,
        }
    }

    /// Returns the list of the logs that are younger than the checkpoints.
    pub fn new_logs(&self) -> &NewLogList {
        &self.new_logs
    }

    /// Writes the checkpoints that have changed: the log start offsets, the recovery points (the offsets below which
    /// logs are durable), the high watermarks, and the offsets up to which logs are compacted.
    ///
    /// # Errors
    /// On a full disk the old checkpoints stay. That doesn't fail the directory.
    pub fn write_checkpoints(&self) -> io::Result<()> {
        let files = [&self.log_start_offsets, &self.recovery_points, &self.high_watermarks, &self.compacted];
        self.new_logs.replacing_new_logs(|| files.into_iter().try_for_each(|file| self.store(file)))
    }

    /// Has the next checkpoint write the log start offsets, even if none has changed. They prove the loss of old
    /// segments only if they are too young for the clean-up that has taken those.
    pub fn renew_log_start_offsets(&self) {
        self.log_start_offsets.renew();
    }

    /// Writes the checkpoint of the log start offsets if it has changed.
    pub(super) fn store_log_start_offsets(&self) -> io::Result<()> {
        self.store(&self.log_start_offsets)
    }

    /// Writes the checkpoint of the recovery points if the directory has none.
    pub(super) fn ensure_recovery_points(&self) -> io::Result<()> {
        self.root.watch(self.recovery_points.ensure(self.root.disk(), self.root.path()))
    }

    /// Removes the copies with checksums that Ottla keeps beside two of Kafka's checkpoints.
    pub(super) fn remove_copies(&self) -> io::Result<()> {
        for file in [&self.log_start_offsets, &self.compacted] {
            self.root.watch(file.remove_copy(self.root.disk(), self.root.path()))?;
        }
        Ok(())
    }

    fn store(&self, file: &OffsetCheckpointFile) -> io::Result<()> {
        self.root.check().map_err(io::Error::other)?;
        self.root.watch(file.store(self.root.disk(), self.root.path()))
    }

    /// Returns the offset below which the log `name` is durable. A log that is younger than the checkpoint has no line
    /// in it; the offset is then 0. Returns `None` if this process found no checkpoint.
    pub(crate) fn recovery_point(&self, name: &str) -> io::Result<Option<Offset>> {
        let noted = self.recovery_points.find(self.root.disk(), self.root.path(), name)?;
        Ok(noted.or(self.recovery_points.was_found(self.root.disk(), self.root.path())?.then_some(Offset(0))))
    }

    pub(crate) fn note_recovery_point(&self, name: &str, offset: Offset) -> io::Result<()> {
        self.recovery_points.note(self.root.disk(), self.root.path(), name, offset)
    }

    /// Returns the log start offset that this process or an earlier one has stored last for the log `name`, or 0 if
    /// there is none.
    pub fn log_start_offset(&self, name: &str) -> io::Result<Offset> {
        Ok(self.log_start_offsets.find(self.root.disk(), self.root.path(), name)?.unwrap_or_default())
    }

    /// Stores the log start offset of the log `name` as [`Checkpoints::note_log_start_offset`] does, unless a higher
    /// one is stored.
    pub fn raise_log_start_offset(&self, name: &str, offset: Offset) -> io::Result<()> {
        self.log_start_offsets.raise(self.root.disk(), self.root.path(), name, offset)
    }

    /// Notes the log start offset of the log `name` for the next [`Checkpoints::write_checkpoints`]. The log's
    /// first segment must not begin above `offset`.
    pub fn note_log_start_offset(&self, name: &str, offset: Offset) -> io::Result<()> {
        self.log_start_offsets.note(self.root.disk(), self.root.path(), name, offset)?;
        self.log_start_offsets.set_in_appendix(name, None);
        Ok(())
    }

    /// Returns the last noted high watermark of the log `name`; `None` if no process has noted any.
    pub fn high_watermark(&self, name: &str) -> io::Result<Option<Offset>> {
        self.high_watermarks.find(self.root.disk(), self.root.path(), name)
    }

    /// Notes the high watermark of the log `name` for the next [`Checkpoints::write_checkpoints`].
    pub fn note_high_watermark(&self, name: &str, offset: Offset) -> io::Result<()> {
        self.high_watermarks.note(self.root.disk(), self.root.path(), name, offset)
    }

    /// Lowers in memory the high watermark of the log `name`, which now ends at `end`. Returns whether it was higher.
    /// With the old one, a start would take new records for committed, or miss records that are known to be gone.
    pub(crate) fn lower_high_watermark(&self, name: &str, end: Offset) -> io::Result<bool> {
        self.high_watermarks.lower(self.root.disk(), self.root.path(), name, end)
    }

    /// Writes the high watermarks that recovery has lowered, before their logs take records. An error fails the
    /// directory, unless the disk is full and so takes none.
    pub(crate) fn store_high_watermarks(&self) {
        let _ = self.store(&self.high_watermarks);
    }

    /// Returns the offset up to which the log `name` was compacted, if it ever was.
    pub fn compacted_to(&self, name: &str) -> io::Result<Option<Offset>> {
        self.compacted.find(self.root.disk(), self.root.path(), name)
    }

    /// Stores in memory the offset up to which the log `name` is compacted. The next [`Checkpoints::write_checkpoints`]
    /// writes it to disk.
    pub(crate) fn note_compacted_to(&self, name: &str, offset: Offset) -> io::Result<()> {
        self.compacted.note(self.root.disk(), self.root.path(), name, offset)
    }

    /// Lowers in memory the offset up to which the log `name` is compacted, because the log is truncated to `end`.
    /// Returns whether it was higher.
    pub(crate) fn lower_compacted_to(&self, name: &str, end: Offset) -> io::Result<bool> {
        self.compacted.lower(self.root.disk(), self.root.path(), name, end)
    }

    /// Returns the highest offset that the checkpoints have for the log `name`; `None` if they don't know the log.
    /// After a clean shutdown that is the end of the log.
    pub fn checkpointed_end(&self, name: &str) -> io::Result<Option<Offset>> {
        let files = [&self.recovery_points, &self.high_watermarks, &self.log_start_offsets];
        let end = files
            .iter()
            .try_fold(None, |end, file| file.find(self.root.disk(), self.root.path(), name).map(|of| of.max(end)))?;
        // These checkpoints have no checksum.
        Ok(end.filter(|end| *end <= files::START_MAX))
    }

    /// Returns whether the checkpoints show that a broker has used the log `name` in this directory.
    pub fn has_used(&self, name: &str) -> io::Result<bool> {
        Ok(self.recovery_points.find(self.root.disk(), self.root.path(), name)?.is_some())
    }

    pub(super) fn has_checkpoint_of(&self, name: &str) -> io::Result<bool> {
        Ok(self.has_used(name)? || self.log_start_offsets.find(self.root.disk(), self.root.path(), name)?.is_some())
    }

    /// Returns whether an earlier process has left checkpoints in the directory.
    pub fn has_checkpoints(&self) -> io::Result<bool> {
        self.recovery_points.was_found(self.root.disk(), self.root.path())
    }
}

impl LogDir {
    /// Removes the logs `names` from all checkpoints, in memory and on disk, and releases them from the flush journal.
    /// Must precede the creation or deletion of a log, because a later log of the same name has other records.
    pub(crate) fn forget_logs<'a>(&self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        self.forget_all_but_starts(names.clone())?;
        self.watch(self.checkpoints.log_start_offsets.forget(self.disk(), self.path(), names))
    }

    /// Removes the logs `names` from the checkpoints before their creation, as [`LogDir::forget_logs`] does. A log that
    /// has segments keeps its start: it has only lost the files with its topic id, perhaps with its oldest segments.
    pub(crate) fn forget_before_creation<'a>(
        &self,
        names: impl IntoIterator<Item = &'a str> + Clone,
    ) -> io::Result<()> {
        let mut without_segments = Vec::new();
        for name in names.clone() {
            let is_known = self.checkpoints.log_start_offsets.find(self.disk(), self.path(), name)?.is_some()
                || self.checkpoints.log_start_offsets.find_in_appendix(name).is_some();
            if !is_known || !self.has_segment(name)? {
                without_segments.push(name);
            }
        }

        self.forget_all_but_starts(names)?;
        self.watch(self.checkpoints.log_start_offsets.forget(self.disk(), self.path(), without_segments))
    }

    fn forget_all_but_starts<'a>(&self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        self.flush_journal().release(names.clone())?;
        for file in [&self.checkpoints.recovery_points, &self.checkpoints.high_watermarks, &self.checkpoints.compacted]
        {
            self.watch(file.forget(self.disk(), self.path(), names.clone()))?;
        }
        names.into_iter().try_for_each(|name| self.losses().withdraw_lost_end(name))
    }

    /// Removes deleted logs from all checkpoints. A full disk is no error, because deleting logs is what frees it. The
    /// logs then stay in the checkpoints, and creating a log of such a name removes them.
    pub(crate) fn forget_deleted<'a>(&self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        match self.forget_logs(names) {
            Err(error) if is_storage_full(&error) => {
                tracing::warn!(dir = %self.path().display(), %error,
                    "the disk is full; deleted logs stay in the checkpoints for now");
                Ok(())
            }
            forgotten => forgotten,
        }
    }
}
