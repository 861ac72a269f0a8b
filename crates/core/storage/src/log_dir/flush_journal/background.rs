//! The steps of the flush journal that the log directory continues in the background.

use std::io;
use std::sync::Arc;

use crate::log_dir::LogDir;

impl LogDir {
    /// Removes the files of the flush journal, which may have records that a compaction has removed since. Blocks.
    ///
    /// # Errors
    /// The log directory has failed.
    pub fn clear_flush_journal(&self) -> io::Result<()> {
        self.flush_journal().clear()
    }

    /// Removes the files of the flush journal in the background, so that deleted records don't stay in a file that
    /// never gets full. Costs nothing without such files. An error fails the log directory.
    pub fn expire_flush_journal(self: &Arc<Self>) {
        self.in_background(|dir| _ = dir.clear_flush_journal());
    }

    /// Makes all entries durable that were added to the flush journal so far. An error has failed the log directory.
    pub(crate) fn commit_flush_journal(self: &Arc<Self>) -> io::Result<()> {
        let mut writer = self.flush_journal.writer.lock();
        self.flush_journal().commit(&mut writer)?;
        if writer.file.as_ref().is_some_and(|file| file.end >= self.flush_journal.file_bytes) {
            self.flush_journal().close_file(&mut writer);
            drop(writer);
            self.in_background(|dir| _ = dir.flush_journal().remove_closed_files());
        }
        Ok(())
    }
}
