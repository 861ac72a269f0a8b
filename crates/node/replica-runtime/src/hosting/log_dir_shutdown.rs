//! Closes the logs of one log directory when the node stops.

use storage::{Log, LogDir};

/// The closing of one log directory: its logs, and whether the directory gets the mark of a clean shutdown.
pub(super) struct LogDirShutdown<'d> {
    pub(super) dir: &'d LogDir,
    pub(super) logs: Vec<Log>,
    /// `false` when a log of the directory cannot be closed, so the next start must recover the directory's logs.
    pub(super) is_clean: bool,
}

impl LogDirShutdown<'_> {
    pub(super) fn new(dir: &LogDir) -> LogDirShutdown<'_> {
        LogDirShutdown { dir, logs: Vec::new(), is_clean: !dir.failed() }
    }

    pub(super) fn run(self, threads: usize) {
        let mut is_clean = self.is_clean;
        for error in self.dir.close_logs(self.logs, threads).into_iter().filter_map(Result::err) {
            tracing::error!(%error, "a log could not be closed; the next start recovers it");
            is_clean = false;
        }
        if let Err(error) = self.dir.clear_flush_journal() {
            tracing::error!(%error, "the flush journal could not be removed; only this version may start next");
        }
        // The mark comes last, and only if all logs are on disk: with it, the next start skips their recovery.
        if is_clean && let Err(error) = self.dir.mark_clean_shutdown() {
            tracing::error!(
                %error,
                "the mark of a clean shutdown could not be written; the next start recovers the logs"
            );
        }
    }
}
