//! Gives the log cleaner and the scrubber what they need of a partition.

mod comparisons;
mod given_up;

use record::{Batch, Offset, ReplicatedBatches, Timestamp};
use storage::{
    Compaction, CompactionSettings, DirtyLogRange, LogScrub, ReadError, SegmentRepairError, TransactionAudit,
};

use super::Partition;
use super::cleaner_state::CleanerState;

impl Partition {
    /// Lists the log's durable segments in a file, so that a start notices their loss.
    pub fn update_inventory(&self) {
        if let Err(error) = self.reader.update_inventory() {
            tracing::warn!(log = self.reader.log_name(), %error,
                "the list of segments could not be written; the broker tries again");
        }
    }

    /// Returns the state of the partition's log for the log cleaner.
    pub fn cleaning(&self) -> &CleanerState {
        &self.cleaning
    }

    /// Blocks until the sealed segments of the log are durable, or the disk has failed to sync them.
    pub fn await_rolled(&self) {
        if self.log.with(|log| log.has_unflushed_roll()).is_ok_and(|is_unflushed| is_unflushed) {
            // Waits for a flush that is running, and finds nothing left to sync if that one has covered the log.
            self.flush();
        }
    }

    /// Returns the part of the log that may be compacted at the time `now`. Nothing is compacted that is not committed
    /// and stable.
    pub fn dirty_part(&self, now: Timestamp) -> Result<DirtyLogRange, ReadError> {
        let compacted_to = self.dir.compacted_to(&self.reader.log_name())?;
        // Up to the last stable offset: a record that may still be aborted or truncated must not replace an older one.
        let end = self.last_stable().offset.min(self.mirror_compaction_limit());
        self.reader.dirty_part(compacted_to, end, &self.compaction_rules(), now)
    }

    /// Seals the active segment if it has a record that is older than `max.compaction.lag.ms` at the time `now`. No
    /// compaction reads that segment, and in an idle log no append ends it.
    pub fn seal_overdue(&self, now: Timestamp) {
        let lag_ms = self.compaction_rules().max_lag_ms;
        if lag_ms < i64::MAX {
            // On a full disk the next round tries again, and a failed directory is reported elsewhere.
            let _ = self.log.with(|log| log.seal_if_older_than(lag_ms, now));
        }
    }

    /// Returns the topic's settings for compactions.
    pub fn compaction_rules(&self) -> CompactionSettings {
        self.settings.load().topic.compaction
    }

    /// Returns the dirty part of the log above which it is compacted (`min.cleanable.dirty.ratio`).
    pub fn min_dirty_ratio(&self) -> f64 {
        self.settings.load().topic.min_dirty_ratio
    }

    /// Returns the log for a compaction; `None` if the partition is out of service. The compaction keeps all
    /// tombstones and markers while a follower copies the log.
    pub fn compaction(&self) -> Option<Compaction> {
        // A follower that is behind would never see a removed tombstone, and would keep the deleted key.
        let is_copied = self.replication.get().and_then(|of| of.with_leader(|leader| leader.has_copying_follower()));
        self.log.with(|log| log.compaction().keeping_deletions(is_copied == Some(true))).ok()
    }

    /// Returns whether damaged records may be given up. A mirror gives up none, because it would seem complete.
    pub fn allows_unclean_repair(&self) -> bool {
        self.settings.load().topic.unclean_repair && self.mirror_phase().is_none()
    }

    /// Suspects the segment with `offset` unless up to `max_bytes` of its batches from there are intact, and have the
    /// right leader epochs. No checksum covers those, and other replicas refuse a wrong one. Blocks.
    pub fn verify_from(&self, offset: Offset, max_bytes: u32) {
        // The reader suspects a segment that it can't read.
        let Ok(bytes) = self.reader.read_bytes(offset, max_bytes) else { return };
        if !ReplicatedBatches::check(&bytes).is_ok_and(|all| all.iter().all(|batch| self.has_epoch_of(&batch))) {
            self.reader.suspect(offset);
        }
    }

    /// Returns whether the scrubber has yet to check the log, or a segment in which a reader has met damage.
    pub fn awaits_check(&self) -> bool {
        self.cleaning.awaits_check() || self.reader.suspects().iter().any(|one| !self.reader.has_known_damage(*one))
    }

    /// Returns whether `batch` is intact and of this log's history. A replica may not know its damage yet, and one that
    /// is out of sync may have other records at the same offsets.
    pub fn is_of_same_history(&self, batch: &Batch<'_>) -> bool {
        ReplicatedBatches::check(batch.bytes()).is_ok() && self.has_epoch_of(batch)
    }

    fn has_epoch_of(&self, batch: &Batch<'_>) -> bool {
        batch.header().partition_leader_epoch == self.epoch_at(batch.header().last_offset())
    }

    /// Seals and syncs the active segment, so that it can be checked and repaired. Blocks.
    pub fn seal_for_scrub(&self) {
        // On a full disk no repair would succeed either.
        let _ = self.log.with(storage::Log::seal);
        self.flush();
    }

    /// Corrects the transactions of the log for a repair. Blocks.
    ///
    /// # Errors
    /// The partition is out of service, or its log was truncated since the audit began, or can't be read or written.
    pub fn correct_transactions(&self, audit: TransactionAudit) -> Result<(), SegmentRepairError> {
        self.log.with(|log| log.correct_transactions(audit)).map_err(|_| SegmentRepairError::GivenUp)??;
        // The last stable offset may have risen.
        self.wake_fetches();
        Ok(())
    }

    /// Returns the log for checks and repairs of its old segments; `None` if the partition is out of service.
    pub fn scrub(&self) -> Option<LogScrub> {
        self.log.with(|log| log.scrub()).ok()
    }
}
