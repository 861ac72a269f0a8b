//! Checks the active segment of a log, which may stay active for long, or have been sealed until a truncation.

use std::io;

use host::DirectFile;
use record::Timestamp;

use super::LogScrub;
use crate::compaction::IoThrottle;
use crate::files::bad_sectors::BadSectorReader;
use crate::files::{self, offset_gaps};
use crate::segment::batch_scan::find_batches;

impl LogScrub {
    /// Reads the active segment from the disk if a part of it is synced, or its last write was before `idle_since`.
    /// Returns whether it has damage that was unknown, or no file. The caller then seals it for [`LogScrub::check`].
    pub fn finds_damage_in_active_segment(&self, idle_since: Timestamp, pace: IoThrottle<'_>) -> io::Result<bool> {
        let (end, list) = (self.reader.end(), self.reader.segment_list());
        let active = list.all().last().filter(|last| last.base_offset == end.segment && !last.is_damaged());
        let Some(segment) = active.filter(|_| end.position > 0) else { return Ok(false) };
        let (disk, log) = (self.dir.disk(), segment.files().dir());
        let path = files::path(log, end.segment, files::LOG);
        // Appends would continue in the open file, and be lost with it.
        if !disk.exists(&path)? {
            return Ok(self.reader.segment_list().has(segment) && !segment.is_given_up());
        }

        let recovery_point = self.dir.checkpoints().recovery_point(&self.reader.log_name())?.unwrap_or_default();
        let is_new = recovery_point.max(self.reader.durable_end().offset) <= end.segment;
        if is_new && segment.log_uncounted()?.modified_ms()?.is_some_and(|written| written >= idle_since.0) {
            return Ok(false);
        }
        let file = DirectFile::open(disk, &path)?;
        let bytes = BadSectorReader { read: &|buffer, position| file.read_exact_at(buffer, position), pace };
        let has_gaps = offset_gaps::are_allowed(disk, log)?;
        let valid = find_batches(&bytes, 0, end.position, end.segment..end.offset, has_gaps, |_, _| ());
        // A truncation changes the bytes, and gives the list a new value for the segment.
        if !self.reader.segment_list().has(segment) {
            return Ok(false);
        }
        valid.map(|valid| valid.end < end.position || !valid.damage.is_empty())
    }
}
