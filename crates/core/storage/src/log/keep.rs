//! Prepares the log of a deleted topic to be kept, and opens a kept log.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use config_types::log::LogConfig;
use host::OpenMode;
use record::{Offset, Uuid};

use super::{AppendError, Log};
use crate::files;
use crate::log_dir::{KeptLog, LogDir};
use crate::recovery::{self, OpenError};
use crate::segment::rename_for_deletion::retired_before;

/// The name of an empty file in a kept log. If the file exists, all segments but the last are verified and durable.
const VERIFIED: &str = "verified";

impl Log {
    /// Describes this log of the deleted topic `id` for [`KeptLogs::keep`], and frees the disk space that is
    /// reserved for appends. The log must take no more batches, and is no longer compacted.
    pub fn describe_to_keep(&mut self, id: Uuid, high_watermark: Offset) -> io::Result<KeptLog> {
        self.dir.check().map_err(io::Error::other)?;
        // A log that is smaller than its description counts as damaged.
        self.shared.sealed().is_closed = true;
        if !self.active.is_empty() {
            let finished = self.active.finish();
            self.dir.watch(finished)?;
        }
        let noted = self.dir.describe_with_bytes(self.name(), id, self.reader().size_bytes())?;
        // DeleteRecords notes a higher start before the log has it.
        let start = noted.start.max(self.shared.log_start_offset());
        Ok(KeptLog { start, high_watermark, end: Some(self.next_offset), ..noted })
    }

    /// Opens and verifies the log `kept`, and seals its last segment. The checkpoints of `dir` don't have the log, so
    /// the caller may only read it.
    pub(crate) fn open_kept(dir: &Arc<LogDir>, kept: &KeptLog) -> Result<Log, OpenError> {
        let _opening = dir.kept_logs().lock_kept_opening();
        dir.check()?;
        let (disk, path) = (dir.disk(), dir.path().join(&kept.dir_name));
        let last = files::offsets(disk, &path, files::LOG)?.pop();
        let is_verified = disk.exists(&path.join(VERIFIED))?;
        let recovery_point = last.filter(|_| is_verified).unwrap_or(kept.recovery_point);
        // No producer may expire in the snapshot of the roll.
        let config = LogConfig { producer_id_expiration_ms: i64::MAX, ..LogConfig::default() };
        let recovered = recovery::open_aside(dir, &path, &config, kept.start..recovery_point)?;
        let mut log = Log::new(dir, Arc::new(config), recovered);
        match log.seal() {
            // Without the file, the next opening only verifies more.
            Ok(()) => _ = disk.open(&path.join(VERIFIED), OpenMode::Create),
            // The segment is then copied instead of shared.
            Err(AppendError::StorageFull) => {}
            Err(error) => return Err(io::Error::other(error).into()),
        }
        Ok(log)
    }
}

impl LogDir {
    /// Returns the files in the directory `log` of a kept log that had left the log before its topic was deleted. The
    /// caller removes them: expired records are not kept.
    pub fn retired_files_in(&self, log: &Path) -> io::Result<Vec<PathBuf>> {
        retired_before(self.disk(), log)
    }
}
