//! The log that is being opened: its files and settings, and what is known about it beforehand.

use std::io;
use std::path::Path;
use std::sync::Arc;

use config_types::log::LogConfig;
use deletion::{DirKind, Reason, delete_file};
use host::{Disk, File};
use record::Offset;

use crate::files::open_files::LogFiles;
use crate::log_dir::LogDir;
use crate::segment::Segment;

/// The choice of who syncs the files that recovery accepts, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecoverySyncMode {
    /// Recovery syncs each file of the log itself.
    PerFile,
    /// The caller syncs the filesystem once for many logs, before any of them is used or its recovery point is noted.
    ByCaller,
    /// Nobody syncs yet. Only the process died, so the page cache still has everything, and the recovery point stays
    /// where it is.
    Deferred,
}

/// The files and settings of a log that is being opened, and what is known about the log beforehand.
#[derive(Clone, Copy)]
pub(super) struct RecoveryContext<'a> {
    pub(super) dir: &'a LogDir,
    /// The path of the log's own directory.
    pub(super) path: &'a Path,
    pub(super) files: &'a Arc<LogFiles>,
    pub(super) config: &'a LogConfig,
    pub(super) syncs: RecoverySyncMode,
    /// The log start offset in the checkpoint of the log directory.
    pub(super) start: Offset,
    /// The offset from which on the log must have segments; `None` if the log directory doesn't know it.
    pub(super) expected_start: Option<Offset>,
    /// `true` if the log directory has a checkpoint of recovery points. A log without a line in it was synced up to
    /// offset 0.
    pub(super) has_recovery_point: bool,
    /// The offset below which the files beside the batches are as they were written. Only a power failure may have
    /// changed others.
    pub(super) durable_below: Offset,
    /// The lowest end offset that an undamaged log can have after the last stop, according to the checkpoints.
    pub(super) written_below: Offset,
    /// `true` for a kept or a staged log, which belongs to no partition.
    pub(super) is_aside: bool,
}

impl<'a> RecoveryContext<'a> {
    /// Returns the context of a log that no crash has changed, and that has no offsets in the checkpoints.
    pub(super) fn new(dir: &'a LogDir, files: &'a Arc<LogFiles>, config: &'a LogConfig) -> RecoveryContext<'a> {
        RecoveryContext {
            dir,
            path: files.dir(),
            files,
            config,
            syncs: RecoverySyncMode::PerFile,
            start: Offset(0),
            expected_start: None,
            has_recovery_point: true,
            durable_below: Offset(i64::MAX),
            written_below: Offset(0),
            is_aside: false,
        }
    }

    pub(super) fn disk(self) -> &'a Disk {
        self.dir.disk()
    }

    pub(super) fn segment(self, base_offset: Offset) -> io::Result<Segment> {
        Segment::open(self.files, base_offset)
    }

    /// Removes the file `name` of the log.
    pub(super) fn delete(self, name: &str, reason: &Reason) -> io::Result<()> {
        delete_file(self.disk(), DirKind::Log, &self.path.join(name), reason)
    }

    /// Notes that the log may have lost records from `end` on, for another reason than a crash.
    pub(super) fn note_lost_end(self, end: Offset) {
        self.dir.session().note_cut(self.path);
        if !self.is_aside && !self.config.is_mirror {
            self.dir.losses().note_lost_end(self.files.name(), end);
        }
    }

    pub(super) fn sync_data(self, file: &File) -> io::Result<()> {
        match self.syncs {
            RecoverySyncMode::PerFile => self.dir.watch_sync(file.sync_data()),
            RecoverySyncMode::ByCaller | RecoverySyncMode::Deferred => Ok(()),
        }
    }
}
