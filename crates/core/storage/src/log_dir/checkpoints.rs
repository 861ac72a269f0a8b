//! Reads and notes the offsets that a log directory keeps for each of its logs.

mod expected_starts;

use super::offset_checkpoints::OffsetCheckpointFile;
use crate::files::io_errors::is_storage_full;
use crate::log_dir::Checkpoints;
use record::Offset;
use std::io;

impl Checkpoints<'_> {
    /// Writes the checkpoints that have changed: the log start offsets, the recovery points (the offsets below which
    /// logs are durable), the high watermarks, and the offsets up to which logs are compacted.
    ///
    /// # Errors
    /// On a full disk the old checkpoints stay. That doesn't fail the directory.
    pub fn write_checkpoints(self) -> io::Result<()> {
        let files = [&self.0.log_start_offsets, &self.0.recovery_points, &self.0.high_watermarks, &self.0.compacted];
        self.0.losses().replacing_new_logs(|| files.into_iter().try_for_each(|file| self.store(file)))
    }

    /// Has the next checkpoint write the log start offsets, even if none has changed. They prove the loss of old
    /// segments only if they are too young for the clean-up that has taken those.
    pub fn renew_log_start_offsets(self) {
        self.0.log_start_offsets.renew();
    }

    pub(super) fn store(self, file: &OffsetCheckpointFile) -> io::Result<()> {
        self.0.check().map_err(io::Error::other)?;
        self.0.watch(file.store(&self.0.disk, &self.0.path))
    }

    /// Returns the offset below which the log `name` is durable. A log that is younger than the checkpoint has no line
    /// in it; the offset is then 0. Returns `None` if this process found no checkpoint.
    pub(crate) fn recovery_point(self, name: &str) -> io::Result<Option<Offset>> {
        let noted = self.0.recovery_points.find(&self.0.disk, &self.0.path, name)?;
        Ok(noted.or(self.0.recovery_points.was_found(&self.0.disk, &self.0.path)?.then_some(Offset(0))))
    }

    pub(crate) fn note_recovery_point(self, name: &str, offset: Offset) -> io::Result<()> {
        self.0.recovery_points.note(&self.0.disk, &self.0.path, name, offset)
    }

    /// Returns the log start offset that this process or an earlier one has stored last for the log `name`, or 0 if
    /// there is none.
    pub fn log_start_offset(self, name: &str) -> io::Result<Offset> {
        Ok(self.0.log_start_offsets.find(&self.0.disk, &self.0.path, name)?.unwrap_or_default())
    }

    /// Stores the log start offset of the log `name` as [`Checkpoints::note_log_start_offset`] does, unless a higher
    /// one is stored.
    pub fn raise_log_start_offset(self, name: &str, offset: Offset) -> io::Result<()> {
        self.0.log_start_offsets.raise(&self.0.disk, &self.0.path, name, offset)
    }

    /// Notes the log start offset of the log `name` for the next [`Checkpoints::write_checkpoints`]. The log's
    /// first segment must not begin above `offset`.
    pub fn note_log_start_offset(self, name: &str, offset: Offset) -> io::Result<()> {
        self.0.log_start_offsets.note(&self.0.disk, &self.0.path, name, offset)?;
        self.0.log_start_offsets.set_in_appendix(name, None);
        Ok(())
    }

    /// Returns the last noted high watermark of the log `name`; `None` if no process has noted any.
    pub fn high_watermark(self, name: &str) -> io::Result<Option<Offset>> {
        self.0.high_watermarks.find(&self.0.disk, &self.0.path, name)
    }

    /// Notes the high watermark of the log `name` for the next [`Checkpoints::write_checkpoints`].
    pub fn note_high_watermark(self, name: &str, offset: Offset) -> io::Result<()> {
        self.0.high_watermarks.note(&self.0.disk, &self.0.path, name, offset)
    }

    /// Lowers in memory the high watermark of the log `name`, which now ends at `end`. Returns whether it was higher.
    /// With the old one, a start would take new records for committed, or miss records that are known to be gone.
    pub(crate) fn lower_high_watermark(self, name: &str, end: Offset) -> io::Result<bool> {
        self.0.high_watermarks.lower(&self.0.disk, &self.0.path, name, end)
    }

    /// Writes the high watermarks that recovery has lowered, before their logs take records. An error fails the
    /// directory, unless the disk is full and so takes none.
    pub(crate) fn store_high_watermarks(self) {
        let _ = self.store(&self.0.high_watermarks);
    }

    /// Returns the offset up to which the log `name` was compacted, if it ever was.
    pub fn compacted_to(self, name: &str) -> io::Result<Option<Offset>> {
        self.0.compacted.find(&self.0.disk, &self.0.path, name)
    }

    /// Stores in memory the offset up to which the log `name` is compacted. The next [`Checkpoints::write_checkpoints`]
    /// writes it to disk.
    pub(crate) fn note_compacted_to(self, name: &str, offset: Offset) -> io::Result<()> {
        self.0.compacted.note(&self.0.disk, &self.0.path, name, offset)
    }

    /// Lowers in memory the offset up to which the log `name` is compacted, because the log is truncated to `end`.
    /// Returns whether it was higher.
    pub(crate) fn lower_compacted_to(self, name: &str, end: Offset) -> io::Result<bool> {
        self.0.compacted.lower(&self.0.disk, &self.0.path, name, end)
    }

    /// Removes the logs `names` from all checkpoints, in memory and on disk, and releases them from the flush journal.
    /// Must precede the creation or deletion of a log, because a later log of the same name has other records.
    pub(crate) fn forget<'a>(self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        self.forget_all_but_starts(names.clone())?;
        self.0.watch(self.0.log_start_offsets.forget(&self.0.disk, &self.0.path, names))
    }

    /// Removes the logs `names` from the checkpoints before their creation, as [`Checkpoints::forget`] does. A log that
    /// has segments keeps its start: it has only lost the files with its topic id, perhaps with its oldest segments.
    pub(crate) fn forget_before_creation<'a>(self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        let mut without_segments = Vec::new();
        for name in names.clone() {
            let is_known = self.0.log_start_offsets.find(&self.0.disk, &self.0.path, name)?.is_some()
                || self.0.log_start_offsets.find_in_appendix(name).is_some();
            if !is_known || !self.0.losses().has_segment(name)? {
                without_segments.push(name);
            }
        }

        self.forget_all_but_starts(names)?;
        self.0.watch(self.0.log_start_offsets.forget(&self.0.disk, &self.0.path, without_segments))
    }

    fn forget_all_but_starts<'a>(self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        self.0.flush_journal().release(names.clone())?;
        for file in [&self.0.recovery_points, &self.0.high_watermarks, &self.0.compacted] {
            self.0.watch(file.forget(&self.0.disk, &self.0.path, names.clone()))?;
        }
        names.into_iter().try_for_each(|name| self.0.losses().withdraw_lost_end(name))
    }

    /// Removes deleted logs from all checkpoints. A full disk is no error, because deleting logs is what frees it. The
    /// logs then stay in the checkpoints, and creating a log of such a name removes them.
    pub(crate) fn forget_deleted<'a>(self, names: impl IntoIterator<Item = &'a str> + Clone) -> io::Result<()> {
        match self.forget(names) {
            Err(error) if is_storage_full(&error) => {
                tracing::warn!(dir = %self.0.path.display(), %error,
                    "the disk is full; deleted logs stay in the checkpoints for now");
                Ok(())
            }
            forgotten => forgotten,
        }
    }
}
