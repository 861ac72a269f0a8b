//! Logs that somebody has moved or copied into a log directory while the node was stopped.
//!
//! Such a log has no lines in the checkpoints of its new directory. Neither has a log that was created shortly before a
//! crash, so the lines prove something only after a clean shutdown, or in a new directory.

use crate::log_dir::Arrivals;
use std::io;

use super::{LastShutdown, LogDir};

impl Arrivals<'_> {
    /// Returns whether the checkpoints show that a broker has used the log `name` in this directory.
    pub fn has_used(self, name: &str) -> io::Result<bool> {
        Ok(self.0.recovery_points.find(&self.0.disk, &self.0.path, name)?.is_some())
    }

    /// Returns whether the log `name` came after the clean shutdown `stop`, which therefore says nothing about its
    /// files.
    pub fn came_after(self, stop: LastShutdown, name: &str) -> io::Result<bool> {
        Ok(stop == LastShutdown::Clean && self.has_checkpoints()? && !self.has_used(name)?)
    }

    /// Takes the offsets of those `logs` that were moved here by hand from one of the log directories `all`, durably.
    /// Without its log start offset, a log would serve deleted records again. `stop` ended the last use of this
    /// directory. Must run before the logs are opened.
    pub fn adopt_moved<'a>(
        self,
        stop: LastShutdown,
        logs: impl IntoIterator<Item = &'a str>,
        all: &[&LogDir],
    ) -> io::Result<()> {
        // A line in another directory may be left from an earlier topic, and must not delete records of a young log.
        if stop != LastShutdown::Clean && self.has_checkpoints()? {
            return Ok(());
        }
        let mut moved = Vec::new();
        for name in logs {
            if let Some(old) = self.origin_of(name, all)? {
                self.note_offsets_of(old, name)?;
                tracing::info!(log = name, from = %old.path.display(), to = %self.0.path.display(),
                    "a partition was moved by hand; it is verified, and keeps its log start offset");
                moved.push((old, name));
            }
        }
        if moved.is_empty() {
            return Ok(());
        }
        // The offsets are durable here before the old directory forgets them.
        self.0.checkpoints().write_checkpoints()?;
        all.iter().try_for_each(|dir| {
            let left = moved.iter().filter(|(old, _)| old.path == dir.path);
            dir.checkpoints().forget_deleted(left.map(|(_, name)| *name))
        })
    }

    /// Returns the only one of `all` that has used the log `name` and no longer has it, unless this one has used it.
    fn origin_of<'d>(self, name: &str, all: &[&'d LogDir]) -> io::Result<Option<&'d LogDir>> {
        if self.has_used(name)? {
            return Ok(None);
        }
        let mut origins = Vec::new();
        for dir in all.iter().filter(|dir| dir.path != self.0.path) {
            if dir.arrivals().has_checkpoint_of(name)? && !dir.listing().holds_log(name)? {
                origins.push(*dir);
            }
        }
        Ok(origins.pop().filter(|_| origins.is_empty()))
    }

    /// Copies the offsets of the log `name` from the checkpoints of `old`. The recovery point is not among them, so
    /// that all of the log is verified: the copy may be incomplete, or not on disk yet.
    fn note_offsets_of(self, old: &LogDir, name: &str) -> io::Result<()> {
        self.0.checkpoints().raise_log_start_offset(name, old.checkpoints().log_start_offset(name)?)?;
        self.0.checkpoints().note_unknown_start(name)?;
        old.checkpoints()
            .high_watermark(name)?
            .map_or(Ok(()), |offset| self.0.checkpoints().note_high_watermark(name, offset))?;
        old.checkpoints()
            .compacted_to(name)?
            .map_or(Ok(()), |offset| self.0.checkpoints().note_compacted_to(name, offset))
    }

    fn has_checkpoint_of(self, name: &str) -> io::Result<bool> {
        Ok(self.has_used(name)? || self.0.log_start_offsets.find(&self.0.disk, &self.0.path, name)?.is_some())
    }

    /// Returns whether an earlier process has left checkpoints in the directory.
    pub fn has_checkpoints(self) -> io::Result<bool> {
        self.0.recovery_points.was_found(&self.0.disk, &self.0.path)
    }
}
