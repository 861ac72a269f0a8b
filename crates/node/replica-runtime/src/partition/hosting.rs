//! Applies the changes of a partition's topic, and takes the partition out of service.

use crate::partition::Hosting;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use storage::{CloseError, Log};

use super::log_lock::LogState;
use super::{OutOfServiceLog, TopicSettings};

impl Hosting<'_> {
    /// Applies changed settings of the topic, from the next batch on.
    pub fn set_config(self, settings: Arc<TopicSettings>) {
        // With `flush.messages=1` the high watermark is the durable end. It must never go back, so the log is made
        // durable first.
        let becomes_durable = settings.log.flush_messages == 1 && self.0.settings.load().log.flush_messages != 1;
        // Other changes need not wait for a flush that is running.
        let syncing = becomes_durable.then(|| self.0.syncing.lock());
        let mut flushed = if syncing.is_some() { self.0.sync_locked() } else { Ok(()) };
        // Fails only for a log that was taken away, which needs no settings.
        let _ = self.0.log.with(|log| {
            if syncing.is_some() && flushed.is_ok() {
                // Few records came since the flush above. Appends wait for this one.
                flushed = flush_now(log);
            }
            if let Err(error) = &flushed {
                tracing::error!(
                    partition = self.0.index.0,
                    %error,
                    "the disk failed to sync the log before its topic's new settings took effect"
                );
            }
            log.set_config(Arc::clone(&settings.log));
            self.0.is_being_restored.store(settings.topic.is_being_restored, Ordering::Release);
            self.0.has_given_offsets.store(settings.has_given_offsets(), Ordering::Release);
            // Stored under the lock: no append may come between the flush and the new rule for acknowledgements.
            self.0.settings.store(settings);
        });
        self.0.advance_high_watermark();
    }

    /// Takes the partition out of service, because its topic is deleted or the node is stopping. Wakes every request
    /// that waits for the partition, which then fails.
    pub fn retire(self) -> OutOfServiceLog {
        // The state changes before the wake-up, so that a woken request fails instead of waiting again.
        let retired = self.0.log.retire(LogState::Retired);
        self.0.wake_all();
        retired
    }

    /// Takes the partition out of service, because now only other brokers have replicas of it. Wakes every request that
    /// waits for the partition; clients then refresh their metadata and find the partition there.
    pub fn retire_replica(self) -> OutOfServiceLog {
        let retired = self.0.log.retire(LogState::Moved);
        self.0.wake_all();
        retired
    }

    /// Takes the partition out of service and returns its log, to be replaced by the copy in another log directory.
    /// Wakes every request that waits for the partition; clients then refresh their metadata and find the partition
    /// again. Returns `None`, and changes nothing, when the log is broken or already taken away.
    pub fn retire_to_move(self) -> Option<Log> {
        // First, because only a log in use notes its high watermark.
        self.0.note_high_watermark();
        let log = self.0.log.take_to_move()?;
        self.0.wake_all();
        Some(log)
    }
}

/// Syncs the log to the disk while the caller holds its lock, so appends wait.
fn flush_now(log: &mut Log) -> Result<(), CloseError> {
    let flush = log.begin_flush()?;
    flush.run()?;
    log.end_flush(flush);
    Ok(())
}
