//! Logs of forks and undeleted topics that are built, and wait for the creation of their topics.
//!
//! ```text
//! ottla-staged-3.<32 hex digits>-delete/
//!     log/          the log of partition 3; one rename gives it its name
//!     staged        CRC-32C in hex, version, count, and one line: the topic id, the partition, the log start offset,
//!                   the high watermark, the log end offset, the offset up to which the log is compacted, its bytes
//! ```
//!
//! The outer directory has Kafka's name for a deleted log and no topic id, so a start removes it unless the cluster
//! metadata has the topic. The file `staged` is written last, when the log is durable. The checkpoints get the offsets
//! of a log before it gets its name. So a crash leaves the whole log or none.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use host::Disk;
use parking_lot::Mutex;
use record::{Offset, PartitionIndex, Uuid};

use super::LogDir;
use super::leftover_dirs::LeftoverPartitionDir;
use super::leftover_names::LeftoverPartitionDirKind;
use super::root::LogDirRoot;
use crate::files::{self, checkpoint};

const HOLDER_TOPIC: &str = "ottla-staged";
const LOG: &str = "log";
const NOTE: &str = "staged";

/// A complete and durable log that waits for the creation of its topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StagedLog {
    /// The id of the new topic.
    pub topic_id: Uuid,
    /// The partition of the new topic.
    pub index: PartitionIndex,
    /// The time on the monotonic clock at which the log was staged, or was found by a startup.
    pub since: Duration,
    /// The directory that holds the log. The caller removes it with [`LogDirRoot::delete_dir`] when the log is
    /// no longer needed or has been renamed.
    pub holder: PathBuf,
    pub(crate) start: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) end: Offset,
    pub(crate) compacted_to: Offset,
}

impl StagedLog {
    /// Returns the path of the log's own directory.
    pub(crate) fn path(&self) -> PathBuf {
        self.holder.join(LOG)
    }

    /// Reads the log in the directory `holder`. Returns `None` unless it is complete.
    fn read(disk: &Disk, holder: PathBuf, since: Duration) -> io::Result<Option<StagedLog>> {
        let bytes = files::read_if_there(disk, &holder.join(NOTE))?;
        let parse = |line: &str| {
            let (id, numbers) = line.split_once(' ')?;
            let numbers: Vec<i64> = numbers.split(' ').map(checkpoint::number).collect::<Option<_>>()?;
            let [index, start, high_watermark, end, compacted_to, bytes] = numbers[..] else { return None };
            let [start, high_watermark, end, compacted_to] = [start, high_watermark, end, compacted_to].map(Offset);
            let (topic_id, index, holder) = (id.parse().ok()?, PartitionIndex(index.try_into().ok()?), holder.clone());
            Some((StagedLog { topic_id, index, since, holder, start, high_watermark, end, compacted_to }, bytes))
        };
        let text = bytes.as_deref().and_then(checkpoint::without_checksum);
        let Some((log, bytes)) = text.and_then(|text| checkpoint::decode(text, parse)?.pop()) else { return Ok(None) };
        // A crash may have interrupted the removal of the log, or the log has its name already.
        let is_whole = disk.exists(&log.path())? && files::segment_bytes(disk, &log.path())? == bytes as u64;
        Ok(is_whole.then_some(log))
    }
}

/// The logs in a log directory that wait for the creation of their topics.
#[derive(Debug)]
pub struct StagedLogs {
    root: Arc<LogDirRoot>,
    waiting: Mutex<Vec<StagedLog>>,
}

impl StagedLogs {
    pub(super) fn new(root: Arc<LogDirRoot>) -> StagedLogs {
        StagedLogs { root, waiting: Mutex::default() }
    }

    /// Creates the directories for a staged log, and returns the log without records.
    pub(crate) fn begin_staged(&self, topic_id: Uuid, index: PartitionIndex, now: Duration) -> io::Result<StagedLog> {
        // With the topic id in its name, a start would restore the directory as the only log of its partition.
        let other_id = Uuid(topic_id.0.map(|byte| !byte));
        let holder =
            self.root.free_name(&format!("{HOLDER_TOPIC}-{index}"), other_id, LeftoverPartitionDirKind::Deleted)?;
        let [start, high_watermark, end, compacted_to] = [Offset(0); 4];
        let log = StagedLog { topic_id, index, since: now, holder, start, high_watermark, end, compacted_to };
        self.root.watch(self.root.disk().create_dir_all(&log.path()))?;
        Ok(log)
    }

    /// Marks a staged log, whose files are durable, as complete. It then waits for its topic, also after a crash.
    pub(crate) fn finish_staged(&self, log: StagedLog) -> io::Result<()> {
        let StagedLog { topic_id, index, start, high_watermark, end, compacted_to, .. } = &log;
        let bytes = files::segment_bytes(self.root.disk(), &log.path())?;
        let line = format!("{topic_id} {index} {start} {high_watermark} {end} {compacted_to} {bytes}");
        let text = checkpoint::with_checksum(&checkpoint::encode([line].iter()));
        self.root.watch(self.root.disk().write_atomic(&log.holder.join(NOTE), &text))?;
        self.root.watch_sync(self.root.disk().sync_dir(self.root.path()))?;
        self.waiting.lock().push(log);
        Ok(())
    }

    /// Takes over `leftover` if it holds a complete log that an earlier process has staged. Returns whether it does.
    pub fn resume_staged(&self, leftover: &LeftoverPartitionDir, now: Duration) -> io::Result<bool> {
        if leftover.kind != LeftoverPartitionDirKind::Deleted || leftover.topic() != HOLDER_TOPIC {
            return Ok(false);
        }
        let Some(log) = StagedLog::read(self.root.disk(), self.root.path().join(&leftover.name), now)? else {
            return Ok(false);
        };
        self.waiting.lock().push(log);
        Ok(true)
    }

    /// Removes the staged logs for which `is_taken` is `true` from the list of waiting logs, and returns them. The
    /// caller renames them with [`LogDir::place_staged`], or deletes them. Does no I/O.
    pub fn take_staged(&self, is_taken: impl Fn(&StagedLog) -> bool) -> Vec<StagedLog> {
        self.waiting.lock().extract_if(.., |log| is_taken(log)).collect()
    }
}

impl LogDir {
    /// Renames staged logs to `<topic>-<partition>`, durably. The logs can then be opened like any other log. No
    /// directory may have one of the new names.
    ///
    /// # Errors
    /// After an I/O error, the logs that were not renamed return to the list of waiting logs.
    pub fn place_staged(&self, logs: Vec<(StagedLog, String)>) -> io::Result<()> {
        self.rename_staged(&logs).inspect_err(|_| {
            let is_waiting = |log: &StagedLog| self.disk().exists(&log.path()).unwrap_or(true);
            self.staged_logs.waiting.lock().extend(logs.into_iter().map(|(log, _)| log).filter(is_waiting));
        })
    }

    fn rename_staged(&self, logs: &[(StagedLog, String)]) -> io::Result<()> {
        if logs.is_empty() {
            return Ok(());
        }
        self.check().map_err(io::Error::other)?;
        for (log, name) in logs {
            self.checkpoints().note_log_start_offset(name, log.start)?;
            self.checkpoints().note_high_watermark(name, log.high_watermark)?;
            self.checkpoints().note_recovery_point(name, log.end)?;
            self.checkpoints().note_compacted_to(name, log.compacted_to)?;
        }
        // Before the rename: a start that finds the log needs its log start offset.
        self.checkpoints().write_checkpoints()?;
        let rename = |from: &Path, name| self.watch(self.disk().rename(from, &self.path().join(name)));
        let renamed = logs.iter().try_for_each(|(log, name)| rename(&log.path(), name));
        // Also after an error, because the logs that have their names will take appends.
        self.watch_sync(self.disk().sync_dir(self.path())).and(renamed)
    }
}
