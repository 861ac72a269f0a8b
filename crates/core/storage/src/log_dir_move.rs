//! Moves a log to another log directory: copies it while it is written, then replaces it by the copy.
//!
//! ```text
//! /b/orders-3.<32 hex digits>-future/     the copy, with Kafka's name for it; the next start removes it
//! /b/orders-3/partition.moved             the mark of a complete copy: it counts even if /a/orders-3 still exists
//! /a/orders-3.<32 hex digits>-delete/     the log that was moved
//! ```
//!
//! The copy gets its final name, durably, after everything in it is durable and before the original loses its name. So
//! a crash leaves the old log, the new one, or both and the mark that tells which one counts. If both have the mark,
//! nobody can tell.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use config_types::log::LogConfig;
use deletion::{DirKind, Reason, delete_file};
use host::{File, OpenMode};
use record::{Offset, Uuid};

use crate::files;
use crate::log::Log;
use crate::log_dir::move_marker::{COPIED, MOVED};
use crate::log_dir::{LastShutdown, LeftoverPartitionDirKind, LogDir, leftover_name};
use crate::reader::LogReader;
use crate::recovery::OpenError;
use crate::segment::Segment;
use crate::segment::rename_for_deletion::{RetiredSegmentRange, retire};
use crate::shared_log::CompactionPause;

/// The number of bytes that are copied with one read and one write while a log is moved.
const CHUNK_BYTES: u64 = 1 << 20;

/// The copy of a log in another log directory, which will replace the log. Remove it with [`FutureLog::abandon`] if it
/// shall not.
#[derive(Debug)]
pub struct FutureLog {
    from: Arc<LogDir>,
    to: Arc<LogDir>,
    name: String,
    path: PathBuf,
    reader: LogReader,
    _pause: CompactionPause,
    /// The number of bytes that are copied so far of each segment, by the segment's base offset.
    copied: BTreeMap<Offset, u64>,
    /// The base offsets of sealed segments that are copied completely.
    sealed: BTreeSet<Offset>,
    /// The names of the log's files without batches, such as indexes, that are copied and will not change any more.
    beside: BTreeSet<String>,
    /// The offset below which all records of the log are copied.
    end: Offset,
}

/// The result of replacing a log by its copy.
#[derive(Debug)]
pub struct LogDirMoveResult {
    /// The log in its new directory, or in the old one if the move failed.
    pub log: Result<Log, OpenError>,
    /// The reason why the log is still in the old directory; `None` if it was moved.
    pub error: Option<io::Error>,
    /// The directory that is no longer used: that of the old log, or that of the copy if the move failed. The caller
    /// removes it with [`LogDirRoot::delete_dir`].
    pub set_aside: Option<PathBuf>,
}

impl FutureLog {
    /// Begins a copy in `to` of the log `name` in `from`, which `reader` reads. Removes what an earlier, interrupted
    /// copy left.
    pub fn begin(from: &Arc<LogDir>, to: &Arc<LogDir>, name: &str, reader: LogReader) -> io::Result<FutureLog> {
        from.check().and(to.check()).map_err(io::Error::other)?;
        if to.has(name)? {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        // `from` may have a mark from an earlier move. The place that the log came from has nothing left, and two marks
        // would prove nothing.
        from.move_markers().forget_move(name)?;
        let path = to.future_path(name, from.topic_id(name)?.unwrap_or_default());
        if to.disk().exists(&path)? {
            to.root().delete_dir(&path, &Reason::LogMoved)?;
        }
        to.watch(to.disk().create_dir_all(&path))?;
        let (copied, sealed, beside) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        // The copy takes sealed segments once, so no compaction may replace them until it is done.
        let pause = CompactionPause::of(reader.shared());
        Ok(FutureLog {
            from: Arc::clone(from),
            to: Arc::clone(to),
            name: name.to_owned(),
            path,
            reader,
            _pause: pause,
            copied,
            sealed,
            beside,
            end: Offset(0),
        })
    }

    /// Copies to the new log directory what was appended to the log since the last call, while appends continue.
    /// Returns the number of copied bytes. Returns `None` if a segment was removed before it was copied; then call this
    /// again.
    ///
    /// # Errors
    /// `StorageFull` if the copy would use disk space that appends must leave free, `Interrupted` once `is_wanted`
    /// returns `false`.
    pub fn catch_up(&mut self, is_wanted: &dyn Fn() -> bool) -> io::Result<Option<u64>> {
        // The end is loaded first: the writer publishes a segment before an end in it, so the list has that segment.
        let (end, list) = (self.reader.end(), self.reader.segment_list());
        self.retire_below(list.all()[0].base_offset)?;
        let (mut bytes, mut sealed) = (0, BTreeSet::new());
        let is_missing =
            |segment: &&Arc<Segment>| segment.base_offset <= end.segment && !self.sealed.contains(&segment.base_offset);
        let missing: Vec<_> = list.all().iter().filter(is_missing).collect();
        for segment in missing {
            let is_sealed = segment.base_offset < end.segment;
            let log = match segment.log() {
                // Retention removed the segment first.
                Err(error) if error.kind() == io::ErrorKind::NotFound && segment.is_given_up() => return Ok(None),
                log => log?,
            };
            // The file of the active segment may have bytes behind the end that an append will still undo.
            let len = if is_sealed { log.len()? } else { u64::from(end.position) };
            bytes += self.copy_batches(segment.base_offset, &log, len, is_wanted)?;
            if is_sealed {
                sealed.insert(segment.base_offset);
            }
        }
        let is_sealed = |name: &str| {
            name.get(..20).and_then(|digits| digits.parse().ok()).is_some_and(|base| sealed.contains(&Offset(base)))
        };
        // Indexes and snapshots are final only when their segment is sealed.
        if !sealed.is_empty() {
            self.copy_beside(&is_sealed)?;
        }
        self.sealed.append(&mut sealed);
        self.end = end.offset;
        Ok(Some(bytes))
    }

    /// Returns the offset below which all records of the log are copied.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Returns the number of bytes that are copied of the log's segments, without indexes and other files.
    pub fn size_bytes(&self) -> u64 {
        self.copied.values().sum()
    }

    /// Replaces `log` by its copy in the new log directory. No appends are possible meanwhile, so call this when
    /// [`FutureLog::catch_up`] has little left to copy. All of the copy is durable before it is used.
    pub fn replace_log(mut self, mut log: Log, config: &Arc<LogConfig>) -> LogDirMoveResult {
        let settled = log.settle().map_err(io::Error::other);
        // If the log could not be made durable and stays where it is, it must not count as durable.
        let stop = if settled.is_ok() { LastShutdown::Clean } else { LastShutdown::ProcessCrash };
        // The copy gets the name of the log only when all of it is durable, and the original keeps its name until then.
        let placed = settled.and_then(|()| self.complete()).and_then(|()| self.take_name());
        match placed.and_then(|()| self.open(&self.to, config, LastShutdown::Clean).map_err(io::Error::other)) {
            Ok(moved) => LogDirMoveResult { log: Ok(moved), error: None, set_aside: self.set_aside(log) },
            Err(error) => {
                drop(log);
                // The copy must lose the name before the original takes appends again, or a start could choose the
                // copy.
                let given_back = self.give_back();
                let set_aside = given_back.as_ref().ok().cloned().flatten();
                let log = given_back.and_then(|_| self.open(&self.from, config, stop));
                self.abandon();
                LogDirMoveResult { log, error: Some(error), set_aside }
            }
        }
    }

    /// Removes the copy of a log that shall stay where it is. If that fails, the next start tries again.
    pub fn abandon(self) {
        if let Err(error) = self.to.root().delete_dir(&self.path, &Reason::LogMoved) {
            tracing::warn!(path = %self.path.display(), %error,
                "the unused copy of a log could not be removed; the next start tries again");
        }
    }

    fn open(&self, dir: &Arc<LogDir>, config: &Arc<LogConfig>, stop: LastShutdown) -> Result<Log, OpenError> {
        if !self.reader.segment_list().all()[0].files().has_other_copy() {
            dir.checkpoints().accept_late_start(&self.name);
        }
        Log::open(dir, &self.name, Arc::clone(config), stop)
    }

    /// Copies the rest of the log to the new log directory, and makes all of the copy durable.
    fn complete(&mut self) -> io::Result<()> {
        self.from.check().and(self.to.check()).map_err(io::Error::other)?;
        self.catch_up(&|| true)?.ok_or_else(|| io::Error::other("a segment was removed while it was copied"))?;
        self.copy_beside(&|_| true)?;
        // The mark is inside the copy before that is renamed, so a crash never leaves two logs without a mark.
        self.write(MOVED, COPIED)?;
        self.to.watch_sync(self.to.disk().sync_dir(&self.path))?;
        let (start, end) = (self.reader.log_start_offset(), self.reader.end().offset);
        self.to.checkpoints().note_log_start_offset(&self.name, start)?;
        if let Some(high_watermark) = self.from.checkpoints().high_watermark(&self.name)? {
            self.to.checkpoints().note_high_watermark(&self.name, high_watermark)?;
        }
        if let Some(compacted_to) = self.from.checkpoints().compacted_to(&self.name)? {
            self.to.checkpoints().note_compacted_to(&self.name, compacted_to)?;
        }
        self.to.checkpoints().note_recovery_point(&self.name, end)?;
        // Before the rename: a start that finds the log here needs its log start offset.
        self.to.checkpoints().write_checkpoints()
    }

    fn take_name(&self) -> io::Result<()> {
        self.to.watch(self.to.disk().rename(&self.path, &self.to.path().join(&self.name)))?;
        self.to.watch_sync(self.to.disk().sync_dir(self.to.path()))
    }

    /// Gives up a copy that has, or may have, the name of the log: renames it and returns its new directory. If that
    /// fails, the original also gets the file `partition.moved`, which marks the valid log: a start that finds two
    /// marks refuses to choose, and never takes the older log for the newer one.
    fn give_back(&self) -> Result<Option<PathBuf>, OpenError> {
        if !self.to.has(&self.name).unwrap_or(true) {
            return Ok(None);
        }
        if let Ok(path) = self.to.set_aside(&self.name) {
            return Ok(Some(path));
        }
        self.from.move_markers().claim(&self.name)?;
        Ok(None)
    }

    /// Renames the old directory of a log that was moved, and returns the new path. If the old log directory fails in
    /// the meantime, the file `partition.moved` in the new one tells that the new one counts.
    fn set_aside(&self, log: Log) -> Option<PathBuf> {
        let deleted = log.quarantine_previous().and_then(|kept| {
            if let Some(kept) = kept {
                tracing::warn!(log = self.name, kept = %kept.display(),
                    "a replica has moved while it was copied again; its old segments are kept");
            }
            log.mark_deleted()
        });
        // The mark goes last, because it decides between the two logs as long as both have the name.
        match deleted.and_then(|path| self.to.move_markers().forget_move(&self.name).map(|()| path)) {
            Ok(path) => Some(path),
            Err(error) => {
                let dir = self.from.path().display();
                tracing::error!(log = self.name, %dir, %error,
                    "a log was moved, but its old directory keeps its name until the next start");
                None
            }
        }
    }

    /// Removes the segments below the offset `first` from the copy of the log, because they have left the log since
    /// they were copied.
    fn retire_below(&mut self, first: Offset) -> io::Result<()> {
        if self.copied.first_key_value().is_none_or(|(base, _)| *base >= first) {
            return Ok(());
        }
        for path in self.to.watch(retire(self.to.disk(), &self.path, RetiredSegmentRange::Below(first)))? {
            self.to.watch(delete_file(self.to.disk(), DirKind::Log, &path, &Reason::Retired))?;
        }
        self.copied.retain(|base, _| *base >= first);
        self.sealed.retain(|base| *base >= first);
        Ok(())
    }

    fn copy_batches(&mut self, base: Offset, log: &File, len: u64, is_wanted: &dyn Fn() -> bool) -> io::Result<u64> {
        let from = self.copied.get(&base).copied();
        if from == Some(len) {
            return Ok(0);
        }
        let copy = self.to.watch(self.to.disk().open(&files::path(&self.path, base, files::LOG), OpenMode::Create))?;
        let from = from.unwrap_or(0);
        let mut at = from;
        let mut chunk = vec![0; usize::try_from((len - from.min(len)).min(CHUNK_BYTES)).unwrap_or(0)];
        while at < len {
            if !is_wanted() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            let bytes = (len - at).min(CHUNK_BYTES);
            let chunk = &mut chunk[..usize::try_from(bytes).expect("a chunk is at most 1 MiB")];
            log.read_exact_at(chunk, at)?;
            self.to.take_space(bytes)?;
            self.to.watch(copy.write_all_at(chunk, at))?;
            at += bytes;
        }
        self.to.watch_sync(copy.sync_data())?;
        self.copied.insert(base, len);
        Ok(at - from)
    }

    /// Copies, durably, those files of the log that hold no batches and for whose name `wanted` returns `true`, unless
    /// they are copied already.
    fn copy_beside(&mut self, wanted: &dyn Fn(&str) -> bool) -> io::Result<()> {
        let source = self.from.path().join(&self.name);
        for entry in self.from.disk().read_dir(&source)? {
            let name = entry.name;
            if entry.is_dir || !is_beside(&name) || self.beside.contains(&name) || !wanted(&name) {
                continue;
            }
            match self.from.disk().read(&source.join(&name)) {
                Ok(bytes) => self.write(&name, &bytes)?,
                // The file was replaced by a later one, or retired.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(error),
            }
            self.beside.insert(name);
        }
        Ok(())
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.to.take_space(bytes.len() as u64)?;
        let written = self.to.disk().open(&self.path.join(name), OpenMode::Create).and_then(|file| {
            file.set_len(0)?;
            file.write_all_at(bytes, 0)?;
            Ok(file)
        });
        self.to.watch_sync(self.to.watch(written)?.sync_data())
    }
}

impl LogDir {
    /// Returns the path in this log directory for an unfinished copy of the log `name`. The name is Kafka's.
    fn future_path(&self, name: &str, id: Uuid) -> PathBuf {
        self.path().join(leftover_name(name, id, 0, LeftoverPartitionDirKind::Future))
    }
}

/// Returns whether a file of this name in a log's directory is copied as a whole. That is true for all files of a
/// log except those of batches, unfinished and deleted ones, and the mark of a move. Unknown files stay where they are.
fn is_beside(name: &str) -> bool {
    let passing = [files::DELETED, ".tmp", ".swap", ".cleaned", ".log", MOVED];
    DirKind::Log.has_file(name) && !passing.iter().any(|end| name.ends_with(end))
}
