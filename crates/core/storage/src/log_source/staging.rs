//! Builds the log of a new topic from the files of its source, which is only read.
//!
//! ```text
//! 00000000000000000000.log     a hard link to each sealed segment below the end, and to its indexes
//! 00000000000000000700.log     a copy of the first batches of the segment in which the end lies
//! 00000000000000000742.log     the active segment: the markers of the transactions that the end cuts
//! ```
//!
//! Recovery then builds the missing indexes and the state of the producers, as for any other log.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use host::{Disk, File, OpenMode};
use record::{Batch, LeaderEpoch, Offset, PartitionIndex, STAMP_LEN, Timestamp, TransactionMarker, Uuid};

use super::prefix::LogPrefix;
use super::source::LogSource;
use crate::files::open_files::ReadMode;
use crate::files::{self, Durable, offset_gaps, partition_metadata};
use crate::log_dir::{LogDirFailed, StagedLog};
use crate::read_error::ReadError;
use crate::recovery;
use crate::segment::Segment;
use crate::shared_log::CompactionPause;

/// The disk space in bytes that must be free for the small files of a staged log.
const SMALL_FILES_BYTES: u64 = 64 << 10;

/// The partition of a new topic for which a log is staged. All of its replicas use the same values.
#[derive(Clone, Copy, Debug)]
pub struct StagingTarget {
    /// The id of the new topic.
    pub topic_id: Uuid,
    /// The partition of the new topic.
    pub index: PartitionIndex,
    /// The leader epoch of the markers. No record has a higher epoch, and each leader of the new partition has one.
    pub marker_epoch: LeaderEpoch,
    pub marker_time: Timestamp,
}

/// The records that a staged log has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StagedContent {
    /// The log has all records of the prefix, and the markers.
    Complete,
    /// The source ends earlier than the prefix, or its last records differ. The log has the source's records below the
    /// end of the prefix, and no markers. The replica must follow a complete one before it counts as in sync.
    Partial,
}

/// The reason why the log of a new topic could not be built from its source.
#[derive(Debug, thiserror::Error)]
pub enum StageError {
    /// The source has damaged or missing segments among the records that the new log needs.
    #[error("the log is damaged or has lost segments; `ottla cluster` says how to repair a topic that exists")]
    Damaged,
    /// The source has the last record of the prefix, but other batches or transactions than the prefix says.
    #[error("the log has other batches or open transactions than the replica that chose its end")]
    Mismatch,
    /// The source was truncated, moved or deleted meanwhile. A new [`LogSource`] may succeed.
    #[error("the log was truncated, moved or deleted while it was read")]
    Changed,
    /// The log directory failed earlier and accepts no writes.
    #[error(transparent)]
    Failed(#[from] LogDirFailed),
    /// The source could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// An I/O error; `StorageFull` if there is no room for a copy.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A log that is being built from its source.
struct LogStaging<'s> {
    source: &'s LogSource,
    log: StagedLog,
    /// The offset below which the log gets the records of the source.
    cut: Offset,
    /// The segments that must be cut or could not be linked, each with the number of bytes that are still to be copied.
    copies: Vec<(Arc<Segment>, u32)>,
    /// The files that must still be synced.
    unsynced: Vec<PathBuf>,
}

impl LogSource {
    /// Builds the log for `target` with the records of `prefix`, durably, in the log directory of the source. The log
    /// then waits for its topic ([`crate::LogDir::take_staged`]) from `now` on, a time on the monotonic clock. A
    /// complete log begins at the start of `prefix` or at the log start offset of the source, whichever is higher. An
    /// error leaves nothing behind.
    pub fn stage(&self, target: StagingTarget, prefix: &LogPrefix, now: Duration) -> Result<StagedContent, StageError> {
        self.dir.check()?;
        if self.is_damaged_below(prefix.end) {
            return Err(StageError::Damaged);
        }
        // The offsets come from another node, and must leave room for those of a segment.
        if !(Offset(0)..=files::START_MAX).contains(&prefix.end) {
            return Err(StageError::Mismatch);
        }
        // A compaction would remove records of the prefix because of later ones, which the new log doesn't get.
        let _pause = CompactionPause::of(self.reader.shared());
        let (content, cut, markers) = match self.has(prefix) {
            true => (StagedContent::Complete, prefix.end, markers(prefix, &target)),
            false => (StagedContent::Partial, self.batch_start(prefix.end)?, Vec::new()),
        };
        self.dir.take_space(SMALL_FILES_BYTES)?;
        let mut log = self.dir.staged_logs().begin_staged(target.topic_id, target.index, now)?;
        (log.end, log.high_watermark) = match content {
            StagedContent::Complete => (cut + prefix.transactions.len() as i64, Offset(i64::MAX)),
            StagedContent::Partial => (cut, self.high_watermark),
        };
        log.high_watermark = log.high_watermark.min(log.end);
        // A partial log may have to be truncated below that start, and learns the start as a follower.
        log.start = if content == StagedContent::Complete { prefix.start } else { Offset(0) };
        let holder = log.holder.clone();
        let staging = LogStaging { source: self, log, cut, copies: Vec::new(), unsynced: Vec::new() };
        // If the removal fails too, the next start tries again.
        staging
            .run(&markers, content)
            .inspect_err(|_| _ = self.dir.root().delete_dir(&holder, &deletion::Reason::Unfinished))?;
        Ok(content)
    }
}

impl LogStaging<'_> {
    fn run(mut self, markers: &[u8], content: StagedContent) -> Result<(), StageError> {
        let (source, dir, path) = (self.source, &self.source.dir, self.log.path());
        self.link_files()?;
        self.copies.iter().try_for_each(|(segment, len)| self.copy(segment, *len))?;
        if source.reader.shared().sealed().truncations != source.truncations {
            return Err(StageError::Changed);
        }
        // The source may have the shared batches in the page cache only.
        for file in &self.unsynced {
            dir.watch_sync(dir.disk().open(file, OpenMode::ReadWrite)?.sync_data())?;
        }
        self.write_own_files(markers)?;
        let log = recovery::open_aside(dir, &path, &source.config, self.log.start..self.cut)?;
        // The replica that chose the prefix may have compacted an aborted transaction away that this one still has.
        let is_open = content == StagedContent::Complete && log.producers.open_transactions().next().is_some();
        if is_open || log.next_offset != self.log.end {
            return Err(StageError::Mismatch);
        }
        if source.kept.is_none() && log.segments.iter().any(|segment| segment.is_damaged()) {
            return Err(StageError::Damaged);
        }
        Ok(dir.staged_logs().finish_staged(self.log)?)
    }

    /// Links the sealed segments of the source, copies its small files, and sets the log start offset of the new log.
    fn link_files(&mut self) -> Result<(), StageError> {
        let (source, cut) = (self.source, self.cut);
        // Retention, truncation and the deletion of the log rename files under this lock.
        let sealed = source.reader.shared().sealed();
        let list = source.reader.segment_list();
        let from = list.all()[0].files();
        if sealed.truncations != source.truncations || from.is_deleted() {
            return Err(StageError::Changed);
        }
        self.log.start = self.log.start.max(source.reader.log_start_offset()).min(cut);
        self.copy_small(&from.dir().join(files::REMOTE_LOG))?;
        if self.log.start == cut {
            return Ok(());
        }
        let end = source.reader.position_of(cut, ReadMode::MayBlock)?;
        if end.offset != cut {
            return Err(StageError::Mismatch);
        }
        for segment in list.from(self.log.start).iter().take_while(|segment| segment.base_offset < cut) {
            let len = if segment.base_offset == end.segment { Some(end.position) } else { segment.sealed_size() };
            self.take_segment(segment, len.ok_or(StageError::Changed)?)?;
        }
        let disk = source.dir.disk();
        for offset in files::offsets(disk, from.dir(), files::SNAPSHOT)?.into_iter().filter(|offset| *offset <= cut) {
            link_if_possible(disk, from.dir(), &self.log.path(), offset, [files::WINDOWS, files::SNAPSHOT]);
        }
        for name in [files::OFFSET_GAPS, files::APPEND_TIMES] {
            self.copy_small(&from.dir().join(name))?;
        }
        // Nothing else may show which segments a kept log has lost.
        if list.all().iter().any(|segment| segment.missing().is_some()) && source.kept.is_some() {
            self.copy_small(&from.dir().join(files::INVENTORY))?;
        }
        let compacted_to = match &source.kept {
            Some((kept, _)) => kept.compacted_to,
            None => source.dir.checkpoints().compacted_to(from.name())?,
        };
        self.log.compacted_to = compacted_to.unwrap_or_default().min(cut);
        Ok(())
    }

    /// Gives the log the first `len` bytes of `segment`. Links a whole sealed segment, and adds any other to `copies`.
    fn take_segment(&mut self, segment: &Arc<Segment>, len: u32) -> Result<(), StageError> {
        let (disk, base) = (self.source.dir.disk(), segment.base_offset);
        let (from, to) = (segment.files().dir(), self.log.path());
        let (own, log) = (files::path(from, base, files::LOG), files::path(&to, base, files::LOG));
        // Without any indexes, the new log finds its aborted transactions in the batches.
        let has_all_aborts = segment.transactions.known_bytes() <= segment.transactions.file_len()?;
        let is_whole =
            segment.sealed_size() == Some(len) && disk.metadata_len(&own).is_ok_and(|own| own == u64::from(len));
        if is_whole && disk.hard_link(&own, &log).is_ok() {
            if has_all_aborts {
                link_if_possible(disk, from, &to, base, [files::OFFSET_INDEX, files::TIME_INDEX]);
            }
            self.unsynced.push(log);
        } else {
            self.copies.push((Arc::clone(segment), len));
        }
        self.copy_small(&files::path(from, base, files::DAMAGE))?;
        if has_all_aborts {
            // The index of aborted transactions is small, and is changed in place, so it is never shared. Its note is
            // read first, because the index may have more entries than the note says, but never fewer.
            self.copy_small(&files::path(from, base, files::TXN_NOTE))?;
            self.copy_small(&files::path(from, base, files::TXN_INDEX))?;
        }
        Ok(())
    }

    /// Copies the file `from` into the log, if it exists.
    fn copy_small(&mut self, from: &Path) -> io::Result<()> {
        let Some(bytes) = files::read_if_there(self.source.dir.disk(), from)? else { return Ok(()) };
        let path = self.log.path().join(from.file_name().expect("the path ends with a name"));
        self.create(&path, &bytes)?;
        self.unsynced.push(path);
        Ok(())
    }

    /// Copies the first `len` bytes of `segment` into the log, durably.
    fn copy(&self, segment: &Segment, len: u32) -> io::Result<()> {
        let (dir, mut written) = (&self.source.dir, 0);
        let copy = self.create(&files::path(&self.log.path(), segment.base_offset, files::LOG), &[])?;
        files::for_each_piece(&*segment.log()?, 0, len, |piece| {
            dir.take_space(piece.len() as u64)?;
            dir.watch(copy.write_all_at(piece, written))?;
            written += piece.len() as u64;
            Ok(())
        })?;
        dir.watch_sync(copy.sync_data())
    }

    /// Writes the topic id, the active segment with `markers`, and the leader epochs.
    fn write_own_files(&self, markers: &[u8]) -> Result<(), StageError> {
        let (dir, path) = (&self.source.dir, self.log.path());
        for (name, text) in partition_metadata::encode(self.log.topic_id) {
            dir.watch_sync(self.create(&path.join(name), &text)?.sync_data())?;
        }
        // A segment of its own keeps the end of the log, also if a compaction has removed the last batches below it.
        self.create(&files::path(&path, self.cut, files::LOG), markers)?;
        dir.watch(offset_gaps::truncate(dir.disk(), &path, self.cut))?;
        if offset_gaps::are_allowed(dir.disk(), &path)? && self.ends_in_gap()? {
            dir.watch(offset_gaps::allow_below(dir.disk(), &path, self.cut))?;
        }
        let mut epochs = self.source.epochs.clone();
        epochs.truncate_below(self.log.start);
        epochs.truncate_from(self.cut);
        Ok(dir.watch(epochs.store(dir.disk(), &path, Durable::Yes))?)
    }

    /// Returns whether the source has no batch at the last offset below the cut.
    fn ends_in_gap(&self) -> Result<bool, ReadError> {
        let place =
            |offset| self.source.reader.position_of(offset, ReadMode::MayBlock).map(|at| (at.segment, at.position));
        if self.log.start == self.cut {
            return Ok(false);
        }
        match place(self.cut + -1) {
            // A kept log may end with damage.
            Err(ReadError::Corrupt { .. }) => Ok(false),
            last => Ok(last? == place(self.cut)?),
        }
    }

    fn create(&self, path: &Path, bytes: &[u8]) -> io::Result<File> {
        let dir = &self.source.dir;
        let file = dir.watch(dir.disk().open(path, OpenMode::CreateNew))?;
        dir.watch(file.write_all_at(bytes, 0))?;
        Ok(file)
    }
}

/// Links two files at `offset` from the directory `from` to `to`. Leaves out those that are missing or can't be linked,
/// because recovery rebuilds them.
fn link_if_possible(disk: &Disk, from: &Path, to: &Path, offset: Offset, extensions: [&str; 2]) {
    for extension in extensions {
        let _ = disk.hard_link(&files::path(from, offset, extension), &files::path(to, offset, extension));
    }
}

/// Returns the batches with the markers of the transactions that the end of `prefix` cuts.
fn markers(prefix: &LogPrefix, target: &StagingTarget) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (index, cut) in (0..).zip(&prefix.transactions) {
        // The lowest epoch, so that no real coordinator counts as outdated.
        let marker = TransactionMarker { result: cut.result, coordinator_epoch: 0 };
        let batch = marker.to_batch(cut.producer_id, cut.producer_epoch, target.marker_time);
        let header = *Batch::parse(&batch).expect("the batch was just built").header();
        bytes.extend_from_slice(&record::stamp(&header, prefix.end + index, target.marker_epoch));
        bytes.extend_from_slice(&batch[STAMP_LEN..]);
    }
    bytes
}
