//! The file `stray-start` in the directory of a stray: its log start offset, in the format of `offset-gaps`.
//!
//! The checkpoints forget a stray, because a new log may get its name. Without the file, records that were deleted
//! from the middle of its first segment would come back with it.

use std::io;

use deletion::{DirKind, Reason, delete_file};
use record::{Offset, Uuid};

use super::LogDir;
use crate::files::{self, checkpoint};

const STRAY_START: &str = "stray-start";

impl LogDir {
    /// Copies the log start offset of the log `name` into its directory, durably, before it becomes a stray.
    pub fn keep_stray_start(&self, name: &str) -> io::Result<()> {
        self.write_stray_start(name, self.checkpoints().log_start_offset(name)?)
    }

    /// Copies the log start offsets of the kept logs of the topic `id` into their directories, because the metadata
    /// has lost the deletion of that topic.
    pub fn keep_revived_starts(&self, id: Uuid) -> io::Result<()> {
        let mut logs = self.kept_logs().stored_kept_topic(id)?.into_iter().flat_map(|topic| topic.logs);
        logs.try_for_each(|log| self.write_stray_start(&log.dir_name, log.start))
    }

    fn write_stray_start(&self, name: &str, start: Offset) -> io::Result<()> {
        if start == Offset(0) {
            return Ok(());
        }
        let text = checkpoint::encode_offset(start);
        self.watch(self.disk().write_atomic(&self.path().join(name).join(STRAY_START), &text))
    }

    /// Moves the log start offset of a former stray back to the checkpoints.
    pub(crate) fn resume_stray_start(&self, name: &str) -> io::Result<()> {
        let path = self.path().join(name).join(STRAY_START);
        if !self.disk().exists(&path)? {
            return Ok(());
        }
        if let Some(start) = files::read_if_there(self.disk(), &path)?.as_deref().and_then(checkpoint::decode_offset) {
            self.checkpoints().raise_log_start_offset(name, start)?;
        }
        self.checkpoints().store_log_start_offsets()?;
        self.watch(delete_file(self.disk(), DirKind::Log, &path, &Reason::Outdated))
    }
}
