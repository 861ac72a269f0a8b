//! Closes or deletes a log, and describes a closed log for the next start.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::Log;
use super::flush::CloseError;
use crate::files::{self, Durable};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::closed_logs::{self, ClosedLogSummary};
use crate::producers::snapshot;
use crate::recovery;
use crate::segment::ClosedSegmentSizes;

impl Log {
    /// Closes the log: makes everything durable, with a snapshot of the producers, so that the next start needs no
    /// recovery. [`crate::LogDir::close_logs`] closes many logs with few syncs.
    pub fn close(mut self) -> Result<(), CloseError> {
        self.settle()?;
        // After the syncs, because a recovery point promises that everything below it is on disk.
        self.note_closed()?;
        Ok(())
    }

    /// Makes all files of the log durable that the next start reads.
    pub(crate) fn settle(&mut self) -> Result<(), CloseError> {
        self.dir.check()?;
        let finished = self.finish();
        self.dir.watch(finished)?;
        self.dir.flush_journal().release([self.name()])?;
        self.flush()?;
        // An unchanged log has nothing to sync. And a log of Apache Kafka lacks the file with the last batches of each
        // producer.
        if !self.is_as_it_was_closed() {
            self.dir.watch_sync(self.sync_closing_state())?;
        }
        Ok(())
    }

    /// Writes all files of the log that the next start reads to the page cache, except for those that are up to date.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        // First, so that no compaction changes files that the next log or the next start takes as they are.
        self.shared.sealed().is_closed = true;
        self.shared.update_inventory(&mut self.shared.sealed())?;
        if self.is_as_it_was_closed() {
            return Ok(());
        }
        self.active.finish()?;
        self.note_aborted()?;
        self.remove_journal()?;
        let (disk, path) = (self.dir.disk(), self.path());
        if LeaderEpochs::load(disk, &path)?.unwrap_or_default() != self.epochs {
            self.epochs.store(disk, &path, Durable::No)?;
        }
        if self.needs_no_closing_snapshot() {
            return Ok(());
        }
        match snapshot::load(disk, &path, self.next_offset)? {
            Some(stored) if stored.has_windows && stored.producers == self.producers => Ok(()),
            _ => snapshot::store(&self.producers, disk, &path, self.next_offset, Durable::No),
        }
    }

    /// Returns whether the log is unchanged since the last process closed it, so that no file must be written. That is
    /// true for most of many thousands of logs.
    fn is_as_it_was_closed(&self) -> bool {
        self.next_offset == self.closed_at && self.unflushed.truncations == 0 && !self.unflushed.names
    }

    fn needs_no_closing_snapshot(&self) -> bool {
        let size = self.active.end(self.next_offset).position;
        self.producers.is_empty() && recovery::needs_none_to_close(size, self.last_snapshot.position())
    }

    fn sync_closing_state(&self) -> io::Result<()> {
        let (disk, path) = (self.dir.disk(), self.path());
        // Flushes leave the indexes out, but a clean start doesn't verify them.
        self.active.segment().offset_index.sync()?;
        self.active.segment().time_index.sync()?;
        self.active.segment().transactions.take_unsynced()?.map_or(Ok(()), |file| file.sync_data())?;
        LeaderEpochs::sync(disk, &path)?;
        if !self.needs_no_closing_snapshot() {
            snapshot::sync(disk, &path, self.next_offset)?;
        }
        // Last, because it makes the names of the files above durable.
        disk.sync_dir(&path)
    }

    /// Notes that all of the closed log is durable: stores the log end offset as the log's recovery point, at which
    /// recovery begins. The caller stores the high watermark, which other replicas may hold back.
    pub(crate) fn note_closed(&self) -> io::Result<()> {
        self.dir.checkpoints().note_removed_start(&self.reader())?;
        self.dir.checkpoints().note_recovery_point(self.name(), self.next_offset)
    }

    /// Renames the log's directory to that of a deleted log, durably, and returns the new path. Readers can continue
    /// reading. The caller removes the directory with [`crate::LogDir::delete_dir`]. [`crate::LogDir::delete_logs`]
    /// deletes many logs with few syncs.
    pub fn mark_deleted(self) -> io::Result<PathBuf> {
        let mut deleted = Arc::clone(&self.dir).delete_logs(vec![self]);
        deleted.remove(0)
    }

    /// Returns the description of a closed log with which the next start needs no file of it. Returns `None` if the
    /// next start must look at the files: if some are damaged, or files that left the log may still be there.
    pub(crate) fn closed(&self) -> io::Result<Option<ClosedLogSummary>> {
        let list = self.shared.segments.load();
        let end = self.active.end(self.next_offset);
        let is_plain = list.all().iter().all(|segment| !segment.is_damaged() && segment.has_whole_indexes());
        let Some((unindexed_bytes, largest)) = self.active.state_when_indexed() else { return Ok(None) };
        if !is_plain || self.files().has_retired() {
            return Ok(None);
        }
        let segments: Vec<_> = list.all().iter().map(|segment| segment.sizes(segment.bytes_before(end))).collect();
        if !self.has_only_own_files(&segments)? {
            return Ok(None);
        }
        let bases = segments.iter().map(|segment| segment.base_offset);
        Ok(Some(ClosedLogSummary {
            topic_id: self.dir.topic_id(self.name())?,
            fingerprint: closed_logs::fingerprint(self.dir.disk(), self.files().dir(), bases)?,
            segments,
            next_offset: self.next_offset,
            unindexed_bytes,
            largest,
            first_timestamp: self.active.first_timestamp(),
            snapshot_position: self.last_snapshot.position(),
            epochs: self.epochs.starts().to_vec(),
            producers: snapshot::to_files(&self.producers),
        }))
    }

    /// Returns whether nobody has put back, overwritten or cut a file of sealed `segments` while the log was open. The
    /// fingerprint only shows later changes.
    fn has_only_own_files(&self, segments: &[ClosedSegmentSizes]) -> io::Result<bool> {
        let (disk, dir) = (self.dir.disk(), self.files().dir());
        let [sealed @ .., _] = segments else { return Ok(true) };
        for segment in sealed {
            if disk.metadata_len(&files::path(dir, segment.base_offset, files::LOG))? != u64::from(segment.size) {
                return Ok(false);
            }
        }
        Ok(sealed.is_empty() || files::offsets(disk, dir, files::LOG)?.len() == segments.len())
    }
}
