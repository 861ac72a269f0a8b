//! Raises the log start offset. Expired or deleted records are no longer served, and segments without other records
//! leave the log.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use host::OpenMode;
use record::{Offset, Timestamp, invariant};

use super::{AppendError, Log};
use crate::files;
use crate::files::Durable;
use crate::files::io_errors::is_storage_full;
use crate::leader_epochs::LeaderEpochs;
use crate::log_position::LogPosition;
use crate::retention::append_times::AppendTimes;
use crate::segment::rename_for_deletion::{
    RetiredSegmentRange, first_file_between_segments, retire, retire_known, retired_before,
};
use crate::shared_log::SegmentList;

impl Log {
    /// Stores that all records of the log were written by `now`. Returns the offset below which all records are known
    /// to have been written more than `retention.ms` ago, for [`crate::LogReader::retained_from`].
    ///
    /// `set_ahead_ms` is the time by which the clock was set ahead since the last call. The clock was slow until then,
    /// so earlier notes count as that much later. Writes nothing if the log has not grown.
    ///
    /// # Errors
    /// A full disk is no error: the next call repeats the note.
    pub fn note_written(&mut self, now: Timestamp, set_ahead_ms: i64) -> Result<Offset, AppendError> {
        self.dir.check()?;
        let (disk, path) = (self.dir.disk(), self.path());
        let cutoff = self.config.expired_before(now);
        let mut written = AppendTimes::load(disk, &path)?;
        let is_delayed = set_ahead_ms > 0 && written.delay(set_ahead_ms, now);
        if written.note(now, self.shared.log_start_offset()..self.next_offset, cutoff) || is_delayed {
            match written.store(disk, &path, Durable::No) {
                Err(error) if is_storage_full(&error) => {}
                stored => self.dir.watch(stored)?,
            }
        }
        Ok(written.before(cutoff))
    }

    /// Raises the log start offset to `to`, durably, as DeleteRecords promises. Never lowers it, and never raises it
    /// beyond the log end offset. Returns the files of segments that leave the log. They are renamed with `.deleted`
    /// appended, and the caller removes them after `file.delete.delay.ms`. If all records go, a new active segment
    /// begins.
    ///
    /// # Errors
    /// `StorageFull` if there is no room for the checkpoint. The log start offset is then unchanged.
    pub(crate) fn advance_start(&mut self, to: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        let (start, to) = (self.shared.log_start_offset(), to.min(self.next_offset));
        // Retention may already have passed `to` without a checkpoint that says so.
        if to > self.durable_start {
            // The checkpoint comes before readers see the new start, so that no crash brings back deleted records.
            let wanted = to.max(start);
            let noted = self
                .dir
                .checkpoints()
                .note_log_start_offset(self.name(), wanted)
                .and_then(|()| self.dir.checkpoints().write_checkpoints());
            if noted.is_ok() {
                self.durable_start = wanted;
            } else {
                // No later checkpoint may store an offset that was not promised.
                let _ = self.dir.checkpoints().note_log_start_offset(self.name(), start);
            }
            self.refusable(noted)?;
        }
        self.expire_to(to)
    }

    /// Raises the log start offset to `to` like [`Log::advance_start`], but not durably. The new offset becomes durable
    /// before a segment leaves, or with the next [`crate::Checkpoints::write_checkpoints`]. A full disk is no error.
    pub(crate) fn expire_to(&mut self, to: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.expire_some(to, usize::MAX)
    }

    /// Raises the log start offset like [`Log::expire_to`], but at most `segments_max` segments leave the log. If files
    /// are returned, more segments may be waiting. Renaming takes time, and appends wait for the lock on the log
    /// meanwhile.
    pub(crate) fn expire_some(&mut self, to: Offset, segments_max: usize) -> Result<Vec<PathBuf>, AppendError> {
        self.raise_start(to)?;
        let retired = self.retire_below_start(segments_max);
        self.refusable(retired)
    }

    /// Raises the log start offset like [`Log::expire_to`], but all segments stay in the log.
    pub(crate) fn raise_start(&mut self, to: Offset) -> Result<(), AppendError> {
        self.dir.check()?;
        let to = to.min(self.next_offset);
        if to > self.shared.log_start_offset() {
            // Before segments leave the list, so that a reader of their records gets "out of range".
            self.shared.set_log_start_offset(to);
            self.epochs.truncate_below(to);
            self.epoch_reader.publish(&self.epochs);
            // DeleteRecords may have noted a higher offset and be about to raise the start.
            self.dir.watch(self.dir.checkpoints().raise_log_start_offset(self.name(), to))?;
        }
        invariant!(self.shared.log_start_offset() >= to, "{} has no records below {to} any more", self.name());
        Ok(())
    }

    fn retire_below_start(&mut self, segments_max: usize) -> io::Result<Vec<PathBuf>> {
        let start = self.shared.log_start_offset();
        // The active segment can't leave, and the name of the next one is all that keeps the log end offset.
        if start == self.next_offset && !self.active.is_empty() {
            match self.roll(Durable::Yes) {
                // The segment leaves the log once there is room.
                Err(error) if is_storage_full(&error) && !self.dir.failed() => {}
                rolled => rolled?,
            }
        }
        if self.shared.segments.load().count_below(start) == 0 && !self.is_retiring {
            return Ok(Vec::new());
        }
        // Otherwise a start after a crash would take the segments for lost.
        self.dir.checkpoints().store_before_segments_leave()?;
        let shared = Arc::clone(&self.shared);
        // A compaction must not replace or rename these segments meanwhile.
        let mut sealed = shared.sealed();
        let list = shared.segments.load_full();
        let gone = list.count_below(start).min(segments_max);
        let first = list.all()[gone].base_offset;
        assert!(gone == 0 || first <= start, "only segments below the log start offset are deleted");
        // On a full disk no checkpoint says that these segments have expired.
        let is_unlisted = sealed.unlisted.start == Offset(0) && first <= sealed.unlisted.end;
        // All expired segments leave the inventory at once, because each write of it costs as much as the log is long.
        let leaving = Offset(0)..list.from(start)[0].base_offset;
        let must_unlist = self.files().has_other_copy() && !is_unlisted;
        if must_unlist {
            shared.store_inventory_without(&mut sealed, leaving.clone())?;
            self.unflushed.names = true;
        }
        self.keep_state_at(first)?;
        if must_unlist {
            sealed.unlisted = leaving;
        }
        // The flag stays set after an error, so that the next call also returns the files renamed so far.
        let again = std::mem::replace(&mut self.is_retiring, true);
        // The list first, then the marks, then the names: a reader with the old list then looks for the new names.
        self.shared.segments.store(Arc::new(SegmentList::new(list.all()[gone..].to_vec())));
        list.all()[..gone].iter().for_each(|segment| segment.mark_retired());
        let retired = match self.only_segments_below {
            (end, truncations) if first <= end && truncations == sealed.truncations && !again => {
                retire_known(self.dir.disk(), &self.path(), list.all()[..gone].iter().map(|one| one.base_offset))?
            }
            _ => self.retire_listed(first, again, sealed.truncations)?,
        };
        self.is_retiring = false;
        if self.shared.durable_end.load().offset < first {
            // Some retired records never became durable. Their removal now is, so recovery does not look for them.
            self.dir.watch_sync(self.dir.disk().sync_dir(&self.path()))?;
            self.publish_durable(LogPosition { offset: first, segment: first, position: 0 });
        }
        Ok(retired)
    }

    /// Renames all files below `first` that the directory has, and notes how far later calls can do without a listing.
    /// With `again`, also returns the files that an earlier call has renamed.
    fn retire_listed(&mut self, first: Offset, again: bool, truncations: u64) -> io::Result<Vec<PathBuf>> {
        let (disk, path, list) = (self.dir.disk(), self.path(), self.shared.segments.load());
        let mut retired = retire(disk, &path, RetiredSegmentRange::Below(first))?;
        if again {
            retired.extend(retired_before(disk, &path)?);
        }
        let is_base = |offset| list.from(offset)[0].base_offset == offset;
        let end = first_file_between_segments(disk, &path, self.active.segment().base_offset, is_base)?;
        self.only_segments_below = (end, truncations);
        Ok(retired)
    }

    /// Makes the state of the log at `first` durable before the segments below go, which would otherwise be the only
    /// proof of it: the end of the log (by the name of the first remaining segment), the producers (by its snapshot)
    /// and the leader epochs (by their checkpoint).
    fn keep_state_at(&mut self, first: Offset) -> io::Result<()> {
        if self.unflushed.epochs {
            self.dir.watch_sync(LeaderEpochs::sync(self.dir.disk(), &self.path()))?;
            (self.unflushed.epochs, self.unflushed.names) = (false, true);
        }
        if !self.producers.is_empty() {
            for extension in [files::WINDOWS, files::SNAPSHOT] {
                let path = files::path(&self.path(), first, extension);
                match self.dir.disk().open(&path, OpenMode::ReadWrite) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    file => self.dir.watch_sync(file?.sync_data())?,
                }
            }
            self.unflushed.names = true;
        }
        self.sync_names()
    }
}
