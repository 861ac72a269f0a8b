//! Keeps records that may have been committed when a follower must remove them, in the directory `quarantine`.
//!
//! After an unclean shutdown the checkpoint of the high watermark is old, so any record may be committed. If the next
//! stop is clean and comes before the high watermark has passed these records, the file `may-be-committed` in the
//! directory of the log has their end, in the format of `offset-gaps`.

use std::io;
use std::path::PathBuf;

use record::Offset;

use super::{AppendError, Log};
use crate::files::Durable;
use crate::files::{self, checkpoint};
use crate::segment::removed_batches::TruncatedBatchesDir;

const MAY_BE_COMMITTED: &str = "may-be-committed";

impl Log {
    /// Truncates the log as [`Log::truncate_to`] does, but moves the batches to the directory `quarantine/<log>`. They
    /// are durable there before they leave the log. Returns that directory, and the other files of whole segments.
    ///
    /// # Errors
    /// `StorageFull` if there is no room to copy the end of the segment that is cut. The log is unchanged then.
    pub(crate) fn truncate_to_quarantine(&mut self, offset: Offset) -> Result<(PathBuf, Vec<PathBuf>), AppendError> {
        self.dir.check()?;
        let keep = self.refusable(TruncatedBatchesDir::quarantine(self.dir.disk(), &self.path()))?;
        let retired = self.truncate_keeping(offset, Some(&keep))?;
        Ok((keep.dir, retired))
    }

    /// Returns whether the last process closed the log, so that it has stored the high watermark that it knew.
    pub fn was_closed(&self) -> bool {
        self.closed_at >= Offset(0)
    }

    /// Returns the offset that [`Log::note_may_be_committed`] has stored; 0 without one, and the end of the log if the
    /// file is damaged.
    pub fn may_be_committed(&self) -> Result<Offset, AppendError> {
        let bytes = files::read_if_there(self.dir.disk(), &self.path().join(MAY_BE_COMMITTED))?;
        let Some(bytes) = bytes else { return Ok(Offset(0)) };
        // Too high an offset only keeps more records in the quarantine, too low a one would lose some.
        Ok(checkpoint::decode_offset(&bytes).unwrap_or(self.next_offset))
    }

    /// Stores that the records below `end` may be committed, whatever the checkpoint of the high watermark says. The
    /// name of the file is durable once the log is closed.
    pub fn note_may_be_committed(&mut self, end: Offset) -> io::Result<()> {
        self.dir.check().map_err(io::Error::other)?;
        let text = checkpoint::encode_offset(end);
        // The file is renamed into place, so closing the log must sync the directory even without new records.
        self.unflushed.names = true;
        self.dir.watch(files::replace(self.dir.disk(), &self.path().join(MAY_BE_COMMITTED), &text, Durable::No))
    }
}
