//! Creates a log, or opens an existing one.

use std::sync::Arc;

use config_types::log::LogConfig;
use record::Uuid;

use super::Log;
use crate::log_dir::{LastShutdown, LogDir};
use crate::recovery::{self, OpenError, RecoverySyncMode};

impl Log {
    /// Creates the log `name` (`<topic>-<partition>`) durably in a directory of its own.
    ///
    /// If a crash interrupted an earlier creation, completes it and keeps the segments that exist.
    pub fn create(
        dir: &Arc<LogDir>,
        name: &str,
        topic_id: Uuid,
        config: impl Into<Arc<LogConfig>>,
    ) -> Result<Log, OpenError> {
        dir.check()?;
        // First, so that no crash leaves the new log with the offsets of an earlier one of its name.
        dir.forget_before_creation([name])?;
        dir.watch(dir.disk().create_dir_all(&dir.path().join(name)))?;
        dir.watch(dir.write_topic_id(name, topic_id))?;
        // The name of the log's directory is durable only after a sync of its parent.
        dir.watch(dir.disk().sync_dir(dir.path()))?;
        dir.resume_stray_start(name)?;
        // An interrupted creation may have left segments, of which nothing is known.
        Log::open(dir, name, config, LastShutdown::Unknown)
    }

    /// Opens the log `name`. `stop` is the way in which the last process stopped, which decides how much of the log is
    /// verified: almost nothing after [`LastShutdown::Clean`].
    pub fn open(
        dir: &Arc<LogDir>,
        name: &str,
        config: impl Into<Arc<LogConfig>>,
        stop: LastShutdown,
    ) -> Result<Log, OpenError> {
        dir.check()?;
        let config = config.into();
        let recovered = recovery::open(dir, name, &config, stop, RecoverySyncMode::PerFile)?;
        dir.checkpoints().note_first_segment(name, recovered.segments[0].base_offset)?;
        dir.checkpoints().store_late_starts();
        dir.checkpoints().store_high_watermarks();
        Ok(Log::new(dir, config, recovered))
    }
}
