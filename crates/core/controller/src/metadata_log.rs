//! The readable metadata log: every committed batch in Kafka's format, for other nodes and for Apache Kafka's tools.
//!
//! ```text
//! __cluster_metadata-0/00000000000000000000.log                     batches, the first at the offset in the name
//! __cluster_metadata-0/00000000000000004711-0000000003.checkpoint   the metadata at offset 4711, whose last epoch is 3
//! ```
//!
//! The quorum's journal is the durable truth, and this log can be made again from it. So no decision waits until the
//! log is on disk, and a start drops the end of the log if a power failure has damaged it. Only committed batches
//! enter, so nothing is ever truncated while nodes read.
//!
//! A checkpoint begins a new segment. The segments since the previous checkpoint stay, so that a node which is a little
//! behind can continue without a checkpoint.

mod file_names;
mod load;
mod segments;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_end, delete_file};
use host::{Disk, FileSlice, OpenMode};
use metadata::rollback::AppliedPosition;
use metadata::{LogEnd, Voter};
use parking_lot::{Mutex, MutexGuard};
use record::{Batch, LeaderEpoch, Offset};

pub use file_names::DIR;
pub use segments::{CheckpointFile, FetchPositionCheck};
use segments::{MetadataLogSegment, RetainedSegments};

/// The writer of the readable metadata log.
#[derive(Debug)]
pub struct MetadataLog {
    disk: Disk,
    dir: PathBuf,
    retained: Arc<Mutex<RetainedSegments>>,
    /// `true` while names of new files may not be durable.
    has_new_names: bool,
}

/// A reader of the readable metadata log, for any thread. Clones read the same log. The default reads an empty log,
/// that of a node without a controller.
#[derive(Debug, Clone, Default)]
pub struct MetadataLogReader {
    retained: Arc<Mutex<RetainedSegments>>,
}

impl MetadataLog {
    /// Opens the log in `parent`, or creates it. Drops a damaged end. `last` is the end of all batches that the
    /// quorum has stored here. A log that ends after `last` belongs to another state of the quorum; its
    /// directory is then renamed and kept, and a new log begins.
    pub fn open(disk: &Disk, parent: &Path, last: Option<LogEnd>) -> io::Result<MetadataLog> {
        let dir = parent.join(DIR);
        disk.create_dir_all(&dir)?;
        let mut retained = load::read(disk, &dir)?;
        if last.is_some_and(|last| retained.end().offset > last.offset) {
            let aside = load::set_aside(disk, parent, &dir)?;
            tracing::warn!(
                from = %dir.display(),
                to = %aside.display(),
                "the readable metadata log is newer than the cluster metadata, which may come from a backup; the log is \
                 kept under another name"
            );
            disk.create_dir_all(&dir)?;
            retained = RetainedSegments::default();
        }
        Ok(MetadataLog { disk: disk.clone(), dir, retained: Arc::new(Mutex::new(retained)), has_new_names: true })
    }

    /// Renames the log in `parent`, if there is one, because the node gets another state of the cluster metadata.
    pub fn set_aside(disk: &Disk, parent: &Path) -> io::Result<()> {
        let dir = parent.join(DIR);
        if disk.exists(&dir)? { load::set_aside(disk, parent, &dir).map(drop) } else { Ok(()) }
    }

    /// Returns a reader of the log.
    pub fn reader(&self) -> MetadataLogReader {
        MetadataLogReader { retained: Arc::clone(&self.retained) }
    }

    /// Returns the end of the log.
    pub fn end(&self) -> LogEnd {
        self.lock().end()
    }

    /// Returns whether the log has a checkpoint, with which new nodes begin.
    pub fn has_checkpoint(&self) -> bool {
        self.lock().checkpoint.is_some()
    }

    /// Returns whether the log has another batch than the one that a broker has `applied` last. Returns `false` if the
    /// log no longer knows that epoch.
    pub fn contradicts(&self, applied: AppliedPosition) -> bool {
        let (log, LogEnd { offset, epoch }) = (self.reader(), applied.end);
        let stored_ms = || {
            let mut bytes = Vec::new();
            log.read(Offset(offset.0 - 1), 0)?.read_into(&mut bytes).ok()?;
            Some(metadata::Batch::decode(&bytes).ok()?.timestamp_ms)
        };
        let Some(agreed) = self.lock().end_of(epoch) else { return false };
        let has_times = offset > log.start() && applied.timestamp_ms >= 0;
        agreed.epoch != epoch
            || agreed.offset < offset
            || (has_times && stored_ms().is_some_and(|stored| stored != applied.timestamp_ms))
    }

    /// Appends one finished batch, whose base offset must be the end of the log. After an error the log is unchanged.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let batch = Batch::parse(bytes).map_err(io::Error::other)?;
        let end = self.end();
        assert_eq!(batch.header().base_offset, end.offset, "committed batches follow each other");
        let needs_segment = self.lock().segments.is_empty();
        if needs_segment {
            self.begin_segment(end.offset)?;
        }
        // The write happens without the lock, so that readers don't wait for the disk.
        let (file, position) = {
            let retained = self.lock();
            let last = retained.segments.last().expect("a segment was begun");
            (Arc::clone(&last.file), last.len)
        };
        file.write_all_at(bytes, position)?;
        // Readers find the batch only after all its bytes are written.
        self.lock().push(&batch);
        Ok(())
    }

    /// Returns whether the log, or its checkpoint, names `voters` as the members of the quorum.
    pub fn names(&self, voters: &[Voter]) -> bool {
        self.lock().voters() == Some(voters)
    }

    /// Returns whether the log names other members of the quorum than its checkpoint, so that it should get a new one.
    pub fn has_new_voters(&self) -> bool {
        self.lock().has_new_voters()
    }

    /// Stores a checkpoint of the metadata at `end`, in the format of [`metadata::checkpoint`], and begins a new
    /// segment there. Removes what lies before the previous checkpoint. If the log doesn't end at `end`, it continues
    /// there, and only nodes that read the checkpoint can follow.
    pub fn begin_at(&mut self, end: LogEnd, checkpoint: &[u8]) -> io::Result<()> {
        let path = file_names::checkpoint_path(&self.dir, end);
        // The checkpoint is durable before any file that it replaces is removed.
        self.disk.write_atomic(&path, checkpoint)?;
        let file = Arc::new(self.disk.open(&path, OpenMode::Read)?);
        let continues = self.end() == end;
        if !self.has_segment_at(end.offset) {
            self.begin_segment(end.offset)?;
        }
        let voters = Batch::parse(checkpoint).ok().and_then(|first| segments::voters_in(&first));
        let mut retained = self.lock();
        retained.note_voters(end.offset, voters.unwrap_or_default());
        let removed = retained.begin_at(CheckpointFile { end, file, len: checkpoint.len() as u64 }, continues);
        // Files are removed without the lock. Readers that have one open continue reading it.
        drop(retained);
        for path in removed.iter().map(|name| self.dir.join(name)) {
            // The next start finds the file again and removes it with the next checkpoint.
            if let Err(error) = delete_file(&self.disk, DirKind::MetadataLog, &path, &Reason::Snapshot) {
                tracing::warn!(path = %path.display(), %error, "an old file of the metadata log could not be removed");
            }
        }
        Ok(())
    }

    /// Makes the whole log durable. Must succeed before the quorum drops the entries that the log has.
    pub fn flush(&mut self) -> io::Result<()> {
        let files: Vec<_> = self.lock().segments.iter().map(|segment| Arc::clone(&segment.file)).collect();
        files.iter().try_for_each(|file| file.sync_data())?;
        // The sync of a file doesn't make its name durable.
        if self.has_new_names {
            self.disk.sync_dir(&self.dir)?;
            if let Some(parent) = self.dir.parent() {
                self.disk.sync_dir(parent)?;
            }
            self.has_new_names = false;
        }
        Ok(())
    }

    fn has_segment_at(&self, offset: Offset) -> bool {
        self.lock().segments.last().is_some_and(|last| last.base == offset)
    }

    fn begin_segment(&mut self, base: Offset) -> io::Result<()> {
        let file = self.disk.open(&file_names::segment_path(&self.dir, base), OpenMode::Create)?;
        // A file of this name may be left from before a crash, after the end that the start has accepted.
        delete_end(&file, &self.dir, 0, &Reason::Unfinished)?;
        self.has_new_names = true;
        self.lock().segments.push(MetadataLogSegment::empty(base, Arc::new(file)));
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, RetainedSegments> {
        self.retained.lock()
    }
}

impl MetadataLogReader {
    /// Reads the log in `parent` that a stopped node has left, maybe one of Apache Kafka. Changes nothing.
    pub fn open(disk: &Disk, parent: &Path) -> io::Result<MetadataLogReader> {
        let retained = load::read(disk, &parent.join(DIR))?;
        Ok(MetadataLogReader { retained: Arc::new(Mutex::new(retained)) })
    }

    /// Returns the members of the quorum that the log names last; none if it names none.
    pub fn voters(&self) -> Vec<Voter> {
        self.retained.lock().voters().unwrap_or_default().to_vec()
    }

    /// Returns the newest checkpoint; `None` if the log has none.
    pub fn newest_checkpoint(&self) -> Option<CheckpointFile> {
        self.retained.lock().checkpoint.clone()
    }

    /// Returns the end of the log, which is also its high watermark.
    pub fn end(&self) -> LogEnd {
        self.retained.lock().end()
    }

    /// Returns the offset of the first record in the log.
    pub fn start(&self) -> Offset {
        self.retained.lock().start()
    }

    /// Decides how a node continues whose log ends at `offset`, with a last record of `epoch`.
    pub fn locate(&self, offset: Offset, epoch: LeaderEpoch) -> FetchPositionCheck {
        self.retained.lock().locate(offset, epoch)
    }

    /// Returns whole batches from the one that holds `from` on, about `max_bytes` of them and at least one; `None` at
    /// the end of the log.
    pub fn read(&self, from: Offset, max_bytes: u32) -> Option<FileSlice> {
        self.retained.lock().read(from, max_bytes)
    }

    /// Returns the checkpoint of the metadata at `end`; `None` if it was replaced by a newer one.
    pub fn checkpoint(&self, end: LogEnd) -> Option<CheckpointFile> {
        self.retained.lock().checkpoint.clone().filter(|checkpoint| checkpoint.end == end)
    }
}

#[cfg(test)]
mod tests;
