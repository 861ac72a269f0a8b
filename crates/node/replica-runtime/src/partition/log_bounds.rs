//! Raises the log start offset of a partition, and finds the end offsets of its leader epochs.
//!
//! Retention and DeleteRecords take two steps. The first one notes the new log start offset. Once the log directory has
//! written its checkpoints, the new start survives a crash, and the second step removes the records.

use std::path::PathBuf;
use std::sync::Arc;

use deletion::Reason;
use record::{LeaderEpoch, Offset, Timestamp};
use replica::{EpochEnd, end_of_epoch};
use storage::{AppendError, LogDir};

use super::Partition;
use super::errors::{DeleteRecordsError, PartitionAppendError, RetentionError};

impl Partition {
    /// Takes the first step of retention: finds the log start offset that `retention.ms` and `retention.bytes` demand,
    /// stores it for the next checkpoint if it is a higher one, and returns it. [`Partition::advance_start`] takes the
    /// second step. `set_ahead_ms` is the time by which somebody has set the wall clock ahead since the last call.
    ///
    /// `now` is `None` while the clock is in doubt. Then only `retention.bytes` applies.
    pub fn mark_expired(&self, now: Option<Timestamp>, set_ahead_ms: i64) -> Result<Offset, RetentionError> {
        let settings = self.settings.load();
        let noted = self.log.with(|log| now.map_or(Ok(Offset(0)), |now| log.note_written(now, set_ahead_ms)))?;
        let now = now.unwrap_or(Timestamp(i64::MIN));
        let written_before = noted.map_err(PartitionAppendError::from)?;
        // A mirror gets its start from its link. Its configs may be older than the source's, which may keep more.
        if settings.topic.mirror.is_some() {
            return Ok(self.log_start_offset());
        }
        // Never beyond the high watermark: records that are not committed don't expire.
        let start = self.reader.retained_from(&settings.log, now, written_before, self.high_watermark().offset)?;
        let start = self.retained_with_remote(start, &settings.log, now)?;
        if start > self.log_start_offset() {
            // Retention must free space when the disk is full. After a crash the records expire again.
            let _ = self.note_remote_start(start);
            self.note_start(start)?;
        }
        Ok(start)
    }

    /// Returns the reason for which records of the partition expire.
    pub fn retention(&self) -> Reason {
        let settings = self.settings.load();
        Reason::Retention { ms: settings.log.retention_ms, bytes: settings.log.retention_bytes }
    }

    /// Takes the first step of DeleteRecords: stores `before` as the new log start offset for the next checkpoint.
    /// [`Partition::advance_start`] takes the second step.
    pub fn mark_deleted(&self, before: Offset) -> Result<(), DeleteRecordsError> {
        if before.0 < 0 || before > self.high_watermark().offset {
            return Err(DeleteRecordsError::OffsetOutOfRange);
        }
        Ok(self.note_remote_start(before).and_then(|()| self.note_start(before))?)
    }

    /// Makes `start` durable as the log start offset of a tiered partition, which the checkpoints don't have.
    fn note_remote_start(&self, start: Offset) -> Result<(), PartitionAppendError> {
        Ok(self.tiered().map_or(Ok(()), |tiered| tiered.write_note(&self.reader, start)).map_err(AppendError::from)?)
    }

    /// Stores `start` as the new log start offset for the next checkpoint, unless a higher one is stored already.
    fn note_start(&self, start: Offset) -> Result<(), PartitionAppendError> {
        // Only a log in use may get a new start.
        self.log.with(|_| ())?;
        let noted = self.dir.checkpoints().raise_log_start_offset(&self.reader.log_name(), start);
        noted.map_err(|error| AppendError::from(error).into())
    }

    /// Returns the log directory that holds the partition's log.
    pub fn dir(&self) -> &Arc<LogDir> {
        &self.dir
    }

    /// Raises the partition's log start offset to `start`, unless it is higher already. Returns the files that are no
    /// longer needed, which the caller removes. Appends continue in between: the lock is held for a few segments at a
    /// time.
    pub fn advance_start(&self, start: Offset, reason: &Reason) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let before = self.log_start_offset();
        self.raise_remote_start(start.min(self.reader.end().offset));
        let removed = self.expire_below(start, reason);
        // Also after an error, which may come when the start has risen already.
        if self.log_start_offset() > before {
            // A fetch that waits below the new start must fail with OFFSET_OUT_OF_RANGE.
            self.wake_fetches();
        }
        removed
    }

    /// Raises the log start offset as [`Partition::advance_start`] does, but all segments stay in the log until
    /// [`Partition::retire_deleted_segments`]. One checkpoint in between serves many partitions.
    pub(super) fn raise_start(&self, start: Offset, reason: &Reason) -> Result<(), PartitionAppendError> {
        self.raise_remote_start(start.min(self.reader.end().offset));
        let raised = self.log.with(|log| log.delete_for(reason).raise_start(start));
        // A fetch that waits below the new start must fail with OFFSET_OUT_OF_RANGE.
        self.wake_fetches();
        Ok(raised??)
    }

    /// Takes the segments below the log start offset out of the log. Returns their files, which the caller removes.
    pub(crate) fn retire_deleted_segments(&self, reason: &Reason) -> Result<Vec<PathBuf>, PartitionAppendError> {
        self.expire_below(Offset(0), reason)
    }

    pub(super) fn expire_below(&self, start: Offset, reason: &Reason) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let mut removed = Vec::new();
        loop {
            // The lock is released after a few segments, because their removal syncs and appends wait for it.
            let some = self.log.with(|log| log.delete_for(reason).expire_some(start, SEGMENTS_AT_A_TIME))??;
            if some.is_empty() {
                return Ok(removed);
            }
            removed.extend(some);
        }
    }

    /// Stores the partition's high watermark for the next checkpoint of the log directory.
    pub fn note_high_watermark(&self) {
        self.log.with_replica(|log, follower| {
            let Some(log) = log else { return };
            // A truncation lowers the high watermark only after it has released the log.
            let high_watermark = self.high_watermark().offset.min(self.reader.end().offset);
            if let Some(follower) = follower
                && let Some(end) = follower.poll_committed_end(high_watermark)
                && log.note_may_be_committed(end).is_ok()
            {
                follower.handle_committed_end_stored();
            }
            // The note is made in memory. Only the first one reads the checkpoint file, and if that fails, writing the
            // checkpoint fails too and is reported.
            let _ = self.dir.checkpoints().note_high_watermark(log.name(), high_watermark);
        });
    }

    /// Returns the leader epoch of the record at `offset`. For the log end offset it is the epoch that the next record
    /// will get.
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        let written = self.log.epochs().ok().filter(|_| offset < self.reader.end().offset);
        let local = written.map_or_else(|| self.leader_epoch(), |epochs| epochs.at(offset));
        // Afterwards, because the local start rises before the log forgets epochs.
        self.manifest_with(offset).map_or(local, |manifest| manifest.epoch_at(offset))
    }

    /// Returns the manifest if only tiered storage has `offset`.
    pub(super) fn manifest_with(&self, offset: Offset) -> Option<Arc<tier::Manifest>> {
        let is_remote = (self.log_start_offset()..self.local_start()).contains(&offset);
        is_remote.then(|| self.tiered()).flatten().map(|tiered| tiered.records().manifest)
    }

    /// Returns the partition's largest leader epoch that is not above `epoch`, with its end offset (KIP-101, KIP-279);
    /// `None` when `epoch` is -1 or above this leader's. An epoch below the first one of the log ends at the log start
    /// offset.
    pub fn end_of_epoch(&self, epoch: LeaderEpoch) -> Result<Option<EpochEnd>, PartitionAppendError> {
        // The end is read before the epochs, so that these cover all records below it.
        let present = EpochEnd { epoch: self.leader_epoch(), end: self.reader.end().offset };
        let epochs = self.log.epochs()?;
        Ok(end_of_epoch(epoch, present, || {
            let (local_epoch, end) = epochs.end_of(epoch, present.end).unwrap_or((epoch, self.local_start()));
            match self.manifest_with(end + -1) {
                Some(manifest) if manifest.end >= end => manifest.end_of_epoch(epoch, end).into(),
                _ => EpochEnd { epoch: local_epoch, end },
            }
        }))
    }
}

/// The number of segments that are removed from the log while its lock is held once. Appends wait for the lock.
const SEGMENTS_AT_A_TIME: usize = 8;

#[cfg(test)]
mod tests;
