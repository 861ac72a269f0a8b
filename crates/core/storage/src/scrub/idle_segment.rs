//! Checks the active segment of a log that gets no records. Only an append would seal it.

use std::io;

use host::DirectFile;
use record::Timestamp;

use super::LogScrub;
use super::bad_sectors::BadSectorReader;
use crate::compaction::IoThrottle;
use crate::files::{self, offset_gaps};
use crate::segment::batch_scan::find_batches;

impl LogScrub {
    /// Reads the active segment from the disk if its last write was before `idle_since`. Returns whether it has damage
    /// that was unknown. The caller then seals it for [`LogScrub::check`].
    pub fn has_damaged_idle_segment(&self, idle_since: Timestamp, pace: IoThrottle<'_>) -> io::Result<bool> {
        let (end, list) = (self.reader.end(), self.reader.segment_list());
        let Some(segment) = list.all().last().filter(|last| end.position > 0 && !last.is_damaged()) else {
            return Ok(false);
        };
        if segment.log_uncounted()?.modified_ms()?.is_some_and(|written| written >= idle_since.0) {
            return Ok(false);
        }
        let (disk, log) = (self.dir.disk(), segment.files().dir());
        let file = DirectFile::open(disk, &files::path(log, end.segment, files::LOG))?;
        let bytes = BadSectorReader { read: &|buffer, position| file.read_exact_at(buffer, position), pace };
        let has_gaps = offset_gaps::are_allowed(disk, log)?;
        let valid = find_batches(&bytes, 0, end.position, end.segment..end.offset, has_gaps, |_, _| ())?;
        Ok(valid.end < end.position || !valid.damage.is_empty())
    }
}
