//! Rule 1: fills the holes of a segment with the same batches from elsewhere.

use std::io;
use std::path::PathBuf;

use record::Offset;

use super::salvage::SalvagePlan;
use super::{RepairError, RepairOptions};
use crate::files::offset_gaps;
use crate::scrub::{DamagedSegment, LogScrub};

impl LogScrub {
    /// Returns whether other batches can fill the holes of `damaged`, because no compaction has touched it.
    pub fn is_patchable(&self, damaged: &DamagedSegment) -> io::Result<bool> {
        Ok(damaged.lost_offsets().next().is_none() || damaged.base_offset() >= self.compacted_end()?)
    }

    /// Writes a [patchable](LogScrub::is_patchable) segment again with all its batches. Returns the path of the damaged
    /// file in the directory `quarantine`.
    ///
    /// # Errors
    /// The segment is as before after any error. After an error of a write the log directory has failed.
    pub fn patch(&self, damaged: &DamagedSegment, options: &RepairOptions<'_>) -> Result<PathBuf, RepairError> {
        if !self.is_patchable(damaged)? {
            return Err(RepairError::Lacking("a compaction has changed the segment".to_owned()));
        }
        self.rewrite(damaged, &SalvagePlan::default(), options)
    }

    /// Returns the offset below which a compaction may have removed batches.
    pub(super) fn compacted_end(&self) -> io::Result<Offset> {
        let (disk, log) = (self.dir.disk(), self.dir.path().join(self.reader.log_name()));
        let finished = self.dir.checkpoints().compacted_to(&self.reader.log_name())?.unwrap_or_default();
        // The file also knows of a compaction that has not ended. In other topics it only notes gaps.
        let begun = if self.config.is_compacted { offset_gaps::compacted_below(disk, &log)? } else { Offset(0) };
        Ok(finished.max(begun))
    }
}
