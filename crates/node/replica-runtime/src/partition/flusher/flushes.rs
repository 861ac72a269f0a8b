//! Makes the records of a partition durable, and wakes the requests that wait for that.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use record::{Offset, Timestamp};
use storage::{CloseError, Flush, Log};

use super::flush_queue::{FlushQueue, FlushState, FlushSteps};
use crate::partition::Partition;

impl AsRef<FlushState> for Partition {
    fn as_ref(&self) -> &FlushState {
        &self.flusher.state
    }
}

/// A delay of the flushes that the appends of one thread request, until that thread drops it. So one sync covers all
/// partitions of a request.
#[derive(Default)]
pub struct FlushHold(Vec<FlushQueue<Partition>>);

impl FlushHold {
    /// Extends the delay to the log directory of `partition`, if each append to the partition requests a flush.
    pub fn include(&mut self, partition: &Partition) {
        if partition.settings.load().log.flush_messages == 1 && !self.0.contains(&partition.flusher.queue) {
            partition.flusher.queue.hold();
            self.0.push(partition.flusher.queue.clone());
        }
    }
}

impl Drop for FlushHold {
    fn drop(&mut self) {
        for queue in &self.0 {
            queue.end_hold();
        }
    }
}

impl Partition {
    /// The functions with which a [`FlushQueue`] flushes a partition.
    pub const FLUSH_STEPS: FlushSteps<Partition> = FlushSteps {
        flush_alone: |partition| {
            if partition.settings.load().log.flush_messages == 1 {
                host::with_clients_waiting(|| partition.flush());
            } else {
                partition.flush();
            }
        },
        begin_journaled: |partition| partition.log.with(|log| log.begin_journaled_flush()).ok()?,
        run_journaled: |partition, flush| {
            let end = partition.reader.end().offset;
            partition
                .report_flush(end, host::with_clients_waiting(|| flush.run()).map(|()| partition.end_flush(flush)));
        },
    };

    /// Has a thread of the [`FlushQueue`] flush the log, without waiting for it.
    pub(in crate::partition) fn request_flush(self: &Arc<Self>) {
        self.flusher.queue.add(self);
    }

    /// Syncs all records of the log to the disk, and wakes the requests that wait for that. Blocks. The threads of the
    /// [`FlushQueue`] call it, and the log cleaner.
    pub fn flush(&self) {
        // Loaded before the sync, so that a failure doesn't condemn records that were appended during it.
        let end = self.reader.end().offset;
        self.report_flush(end, self.sync());
    }

    /// Wakes the requests that wait for a flush which began when the log ended at `end`.
    fn report_flush(&self, end: Offset, flushed: Result<(), CloseError>) {
        match flushed {
            Ok(()) => self.flusher.waiters.notify(self.reader.durable_end().offset),
            Err(error) => {
                tracing::error!(
                    partition = self.index.0,
                    %error,
                    "the disk failed to sync records; they are not acknowledged"
                );
                // Stored before the waiters are woken, which then read it.
                self.flusher.failed_below.fetch_max(end.0, Ordering::AcqRel);
                self.flusher.waiters.notify_all();
            }
        }
        // With `flush.messages=1` this replica counts only up to its durable end, which may have risen.
        self.advance_high_watermark();
    }

    /// Syncs all records of the log to the disk, without waking any request. Blocks.
    pub fn sync(&self) -> Result<(), CloseError> {
        let _syncing = self.flusher.syncing.lock();
        self.sync_locked()
    }

    /// Calls `work` under the lock of the log, after a sync of all its records. No append comes in between. Does
    /// nothing if the log was taken away.
    pub(in crate::partition) fn with_durable_log(&self, work: impl FnOnce(&mut Log)) {
        let _syncing = self.flusher.syncing.lock();
        let most_records = self.sync_locked();
        let _ = self.log.with(|log| {
            // Few records came since the sync above. Appends wait for this one.
            if let Err(error) = most_records.and_then(|()| flush_now(log)) {
                tracing::error!(partition = self.index.0, %error,
                    "the disk failed to sync the log before its topic's new settings took effect");
            }
            work(log);
        });
    }

    /// Syncs the log to the disk. The caller holds the lock `syncing`.
    fn sync_locked(&self) -> Result<(), CloseError> {
        let begun = self.log.with(|log| log.is_unflushed().then(|| log.begin_flush()).transpose());
        // Without a log there is nothing to sync.
        let Some(flush) = begun.unwrap_or(Ok(None))? else { return Ok(()) };
        // Without the lock of the log, so that appends continue while the disk works.
        flush.run()?;
        self.end_flush(flush);
        Ok(())
    }

    /// Records that the files of `flush` were synced, so that the records count as durable.
    pub fn end_flush(&self, flush: Flush) {
        // A log that was taken away meanwhile needs no durable end here.
        let _ = self.log.with(|log| log.end_flush(flush));
    }

    /// Requests a flush if the log has begun a new segment since the last one, so that recovery after a crash can skip
    /// the older segments: it skips only segments that are on disk.
    pub fn flush_rolled(self: &Arc<Self>) {
        if let Ok(true) = self.log.with(|log| log.has_unflushed_roll()) {
            self.request_flush();
        }
    }

    /// Requests a flush of the log if `flush.messages` or `flush.ms` demand one at `now`.
    pub fn flush_if_due(self: &Arc<Self>, now: Timestamp) {
        // Each append requests its own flush there. Another request would end its hold early, and cost many syncs.
        let is_left_to_appends = || self.settings.load().log.flush_messages == 1 && self.flusher.queue.expects(self);
        if matches!(self.log.with(|log| log.flush_due(now)), Ok(true)) && !is_left_to_appends() {
            self.request_flush();
        }
    }
}

/// Syncs the log to the disk while the caller holds its lock, so appends wait.
fn flush_now(log: &mut Log) -> Result<(), CloseError> {
    let flush = log.begin_flush()?;
    flush.run()?;
    log.end_flush(flush);
    Ok(())
}
