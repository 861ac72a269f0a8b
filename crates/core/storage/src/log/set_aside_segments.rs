//! Keeps the old segments of a log while a follower copies their records from its leader again.
//!
//! ```text
//! <log>/previous/<first offset>.log      the old batches
//! <log>/previous/range                   the offsets of the old records, and the leader epoch of the last one
//! ```
//!
//! The old segments go when the log has reached their end with the same leader epoch, because it has the same records
//! then (KIP-101). Otherwise the leader lacks some of them, and they move to the directory `quarantine`. However often
//! the copy is interrupted and begins again, each offset is kept once.

use std::io;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_dir, delete_file};
use host::DirEntry;
use record::{LeaderEpoch, Offset};

use super::{AppendError, Log};
use crate::files;
use crate::files::offset_gaps;
use crate::files::set_aside_range::OffsetRangeBeforeRecopy;
use crate::log_dir::{LossKind, LossNote};
use crate::segment::removed_batches::{PREVIOUS, TruncatedBatchesDir, segments_in};

/// The noted leader epoch of old records that no copy replaces.
const IRREPLACEABLE: LeaderEpoch = LeaderEpoch(i32::MAX);

/// The state of the old segments of a log that is copied again.
#[derive(Debug, PartialEq, Eq)]
pub enum SegmentsBeforeRecopy {
    /// The log has no old segments any more. The caller removes these files after `file.delete.delay.ms`.
    Gone(Vec<PathBuf>),
    /// The log has not reached the end of the old segments yet.
    Needed,
    /// The leader lacks old records, so the old segments are now in this directory.
    Quarantined(PathBuf),
}

impl Log {
    /// Removes all records and restarts the log at `start`, so that a follower copies them again. The segments stay in
    /// the directory `previous` until [`Log::settle_previous`] finds that done. Returns their other files.
    pub(crate) fn start_recopy(&mut self, start: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        self.keeping_previous(start, |log, keep| log.restart_keeping(start, Some(keep)))
    }

    /// Returns the directory with the old segments of this log, if it is being copied again.
    pub fn previous_dir(&self) -> Option<PathBuf> {
        let (disk, dir) = (self.dir.disk(), self.path().join(PREVIOUS));
        // Unknown files keep the directory in place after the old segments have gone.
        let is_ours =
            |entries: Vec<DirEntry>| entries.is_empty() || entries.iter().any(|one| DirKind::SetAside.has(one));
        (disk.exists(&dir).unwrap_or(true) && disk.read_dir(&dir).map_or(true, is_ours)).then_some(dir)
    }

    /// Removes the old segments if the log has their records again, or moves them to `quarantine` if it never will.
    /// `has_all` says that the leader has no more records. While the disk is low on space, each old segment goes as
    /// soon as the log has passed it.
    pub fn settle_previous(&mut self, has_all: bool) -> Result<SegmentsBeforeRecopy, AppendError> {
        self.dir.check()?;
        let Some(dir) = self.previous_dir() else { return Ok(SegmentsBeforeRecopy::Gone(Vec::new())) };
        let settled = self.settle_in(&dir, has_all);
        self.refusable(settled)
    }

    /// Moves the old segments to `quarantine`, because the copy has ended early. Returns their new directory.
    pub(crate) fn quarantine_previous(&self) -> io::Result<Option<PathBuf>> {
        self.previous_dir().map(|dir| self.dir.watch(self.quarantine_from(&dir))).transpose()
    }

    /// Moves the old segments of a new leader to `quarantine`, and notes the loss. Returns their new directory.
    pub fn abandon_previous(&self) -> io::Result<Option<PathBuf>> {
        let old = OffsetRangeBeforeRecopy::load(self.dir.disk(), &self.path().join(PREVIOUS))?;
        let Some(old) = old.filter(|old| old.end > self.next_offset) else { return self.quarantine_previous() };
        let note = LossNote { log: self.name().to_owned(), kind: LossKind::Truncated, end: old.end };
        self.dir.losses().note_loss(note, || self.quarantine_previous())
    }

    /// Notes durably that the old segments go to `quarantine` in the end, because the leader may give up records.
    pub fn preserve_previous(&mut self) -> Result<(), AppendError> {
        let (Some(dir), disk) = (self.previous_dir(), self.dir.disk()) else { return Ok(()) };
        let note = |old| OffsetRangeBeforeRecopy { epoch: IRREPLACEABLE, ..old }.store(disk, &dir);
        let noted = OffsetRangeBeforeRecopy::load(disk, &dir).and_then(|old| old.map_or(Ok(()), note));
        self.refusable(noted)
    }

    /// Calls `truncate`, which removes the records from `from` on, with the directory that keeps them.
    pub(super) fn keeping_previous(
        &mut self,
        from: Offset,
        truncate: impl FnOnce(&mut Log, &TruncatedBatchesDir) -> Result<Vec<PathBuf>, AppendError>,
    ) -> Result<Vec<PathBuf>, AppendError> {
        let dir = self.path().join(PREVIOUS);
        let range = self.refusable(self.open_previous(&dir))?;
        let keep = TruncatedBatchesDir { dir, has_from: range.from };
        let retired = truncate(self, &keep)?;
        // Without this note the same records may be kept twice, so a full disk is no error.
        let _ = self
            .dir
            .watch(OffsetRangeBeforeRecopy { from: from.min(range.from), ..range }.store(self.dir.disk(), &keep.dir));
        Ok(retired)
    }

    /// Creates the directory for old segments durably, and returns the records that it has.
    fn open_previous(&self, dir: &Path) -> io::Result<OffsetRangeBeforeRecopy> {
        let (disk, end) = (self.dir.disk(), self.next_offset);
        let earlier = OffsetRangeBeforeRecopy::load(disk, dir)?;
        // An earlier copy was interrupted, and its old records reach further than those in the log.
        if let Some(range) = earlier.filter(|range| range.end > end) {
            return Ok(range);
        }
        let range = OffsetRangeBeforeRecopy { from: end, end, epoch: self.epochs.at(end + -1) };
        disk.create_dir_all(dir)?;
        // Segments are about to move into the directory, so its name must survive a power failure.
        disk.sync_dir(&self.path())?;
        range.store(disk, dir).map(|()| range)
    }

    fn settle_in(&self, dir: &Path, has_all: bool) -> io::Result<SegmentsBeforeRecopy> {
        let disk = self.dir.disk();
        let is_copied = match OffsetRangeBeforeRecopy::load(disk, dir)? {
            Some(old) if self.next_offset < old.end && self.epochs.latest() <= old.epoch && !has_all => {
                return self.make_room(dir, old).map(|()| SegmentsBeforeRecopy::Needed);
            }
            Some(old) => old.epoch != IRREPLACEABLE && self.has_copied(old)?,
            None => false,
        };
        if !is_copied && !segments_in(disk, dir)?.is_empty() {
            return self.quarantine_from(dir).map(SegmentsBeforeRecopy::Quarantined);
        }
        let mut retired = Vec::new();
        for (name, _) in segments_in(disk, dir)? {
            let path = self.path().join(format!("{name}.{PREVIOUS}{}", files::DELETED));
            disk.rename(&dir.join(name), &path)?;
            retired.push(path);
        }
        delete_dir(disk, DirKind::SetAside, dir, &Reason::Retired)?;
        Ok(SegmentsBeforeRecopy::Gone(retired))
    }

    /// Returns whether the log has the records that `old` describes, as far as the leader hasn't deleted or compacted
    /// them.
    fn has_copied(&self, old: OffsetRangeBeforeRecopy) -> io::Result<bool> {
        let epoch = self.epochs.at(old.end + -1);
        // A compaction may have removed all records of the last epoch.
        let is_compacted = epoch < old.epoch && offset_gaps::are_allowed(self.dir.disk(), &self.path())?;
        let is_deleted = self.shared.log_start_offset() >= old.end;
        Ok(self.next_offset >= old.end && (epoch == old.epoch || is_compacted || is_deleted))
    }

    /// Removes the old segments that the log has passed, if the disk has no space for another segment.
    fn make_room(&self, dir: &Path, old: OffsetRangeBeforeRecopy) -> io::Result<()> {
        if old.epoch == IRREPLACEABLE || self.dir.take_space(u64::from(self.config.segment_bytes)).is_ok() {
            return Ok(());
        }
        let (disk, segments) = (self.dir.disk(), segments_in(self.dir.disk(), dir)?);
        for pair in segments.windows(2).take_while(|pair| pair[1].1 <= self.next_offset) {
            // The range shrinks first, so that it never claims records that a crash has removed.
            OffsetRangeBeforeRecopy { from: pair[1].1.max(old.from), ..old }.store(disk, dir)?;
            delete_file(disk, DirKind::SetAside, &dir.join(&pair[0].0), &Reason::Retired)?;
        }
        Ok(())
    }

    fn quarantine_from(&self, dir: &Path) -> io::Result<PathBuf> {
        let disk = self.dir.disk();
        let keep = TruncatedBatchesDir::quarantine(disk, &self.path())?;
        for (name, first) in segments_in(disk, dir)? {
            keep.take(disk, &dir.join(name), first)?;
        }
        delete_dir(disk, DirKind::SetAside, dir, &Reason::Retired)?;
        Ok(keep.dir)
    }
}
