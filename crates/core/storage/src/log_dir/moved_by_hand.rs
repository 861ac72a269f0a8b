//! Logs that somebody has moved or copied into a log directory while the node was stopped.
//!
//! Such a log has no lines in the checkpoints of its new directory. Neither has a log that was created shortly before a
//! crash, so the lines prove something only after a clean shutdown, or in a new directory.

use std::io;

use super::{LastShutdown, LogDir};

impl LogDir {
    /// Returns whether the log `name` came after the clean shutdown `stop`, which therefore says nothing about its
    /// files.
    pub fn came_after(&self, stop: LastShutdown, name: &str) -> io::Result<bool> {
        Ok(stop == LastShutdown::Clean
            && self.checkpoints().has_checkpoints()?
            && !self.checkpoints().has_used(name)?)
    }

    /// Takes the offsets of those `logs` that were moved here by hand from one of the log directories `all`, durably.
    /// Without its log start offset, a log would serve deleted records again. `stop` ended the last use of this
    /// directory. Must run before the logs are opened.
    pub fn adopt_moved<'a>(
        &self,
        stop: LastShutdown,
        logs: impl IntoIterator<Item = &'a str>,
        all: &[&LogDir],
    ) -> io::Result<()> {
        // A line in another directory may be left from an earlier topic, and must not delete records of a young log.
        if stop != LastShutdown::Clean && self.checkpoints().has_checkpoints()? {
            return Ok(());
        }
        let mut moved = Vec::new();
        for name in logs {
            if let Some(old) = self.origin_of(name, all)? {
                self.note_offsets_of(old, name)?;
                tracing::info!(log = name, from = %old.path().display(), to = %self.path().display(),
                    "a partition was moved by hand; it is verified, and keeps its log start offset");
                moved.push((old, name));
            }
        }
        if moved.is_empty() {
            return Ok(());
        }
        // The offsets are durable here before the old directory forgets them.
        self.checkpoints().write_checkpoints()?;
        all.iter().try_for_each(|dir| {
            let left = moved.iter().filter(|(old, _)| old.path() == dir.path());
            dir.forget_deleted(left.map(|(_, name)| *name))
        })
    }

    /// Returns the only one of `all` that has used the log `name` and no longer has it, unless this one has used it.
    fn origin_of<'d>(&self, name: &str, all: &[&'d LogDir]) -> io::Result<Option<&'d LogDir>> {
        if self.checkpoints().has_used(name)? {
            return Ok(None);
        }
        let mut origins = Vec::new();
        for dir in all.iter().filter(|dir| dir.path() != self.path()) {
            if dir.checkpoints().has_checkpoint_of(name)? && !dir.root().holds_log(name)? {
                origins.push(*dir);
            }
        }
        Ok(origins.pop().filter(|_| origins.is_empty()))
    }

    /// Copies the offsets of the log `name` from the checkpoints of `old`. The recovery point is not among them, so
    /// that all of the log is verified: the copy may be incomplete, or not on disk yet.
    fn note_offsets_of(&self, old: &LogDir, name: &str) -> io::Result<()> {
        self.checkpoints().raise_log_start_offset(name, old.checkpoints().log_start_offset(name)?)?;
        self.checkpoints().note_unknown_start(name)?;
        if let Some(offset) = old.checkpoints().high_watermark(name)? {
            self.checkpoints().note_high_watermark(name, offset)?;
        }
        if let Some(offset) = old.checkpoints().compacted_to(name)? {
            self.checkpoints().note_compacted_to(name, offset)?;
        }
        Ok(())
    }
}
