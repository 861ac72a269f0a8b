//! Gives the log cleaner and the scrubber what they need of a partition.

use std::time::Duration;

use metrics::page_cache::PageCacheBytesGauge;
use record::{Offset, Timestamp};
use storage::{
    Compaction, CompactionSettings, DirtyLogRange, Flush, Log, LogScrub, ReadError, RepairError, TransactionRebuild,
};

use super::cleaner_state::CleanerState;
use crate::partition::Partition;

impl Partition {
    /// Lists the log's durable segments in a file, so that a start notices their loss.
    pub fn update_inventory(&self) {
        let noted = self.dir.checkpoints().note_removed_start(&self.reader);
        if let Err(error) = noted.and_then(|()| self.reader.update_inventory()) {
            tracing::warn!(log = self.reader.log_name(), %error,
                "the list of segments could not be written; the broker tries again");
        }
    }

    /// Returns the state of the partition's log for the log cleaner.
    pub fn cleaning(&self) -> &CleanerState {
        &self.maintenance.cleaner
    }

    /// Blocks until the sealed segments of the log are durable, or the disk has failed to sync them.
    pub fn await_rolled(&self) {
        if self.log.with(|log| log.has_unflushed_roll()).is_ok_and(|is_unflushed| is_unflushed) {
            // Waits for a flush that is running, and finds nothing left to sync if that one has covered the log.
            self.flush();
        }
    }

    /// Returns the part of the log that may be compacted at the time `now`: only records below the last stable offset.
    pub fn dirty_part(&self, now: Timestamp) -> Result<DirtyLogRange, ReadError> {
        let compacted_to = self.dir.checkpoints().compacted_to(&self.reader.log_name())?;
        // Up to the last stable offset: a record that may still be aborted or truncated must not replace an older one.
        let end = self.last_stable().offset.min(self.mirror_compaction_limit());
        let part = self.reader.dirty_part(compacted_to, end, &self.compaction_rules(), now)?;
        let is_ordered = part.start < self.ordered_to() && self.ordered_to() <= part.end;
        Ok(if is_ordered { DirtyLogRange { overdue_ms: i64::MAX, ..part } } else { part })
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
        let is_copied = self.with_leader(|leader| leader.has_copying_follower());
        self.log.with(|log| log.compaction().keeping_deletions(is_copied == Some(true))).ok()
    }

    /// Returns whether the scrubber has yet to check the log, or a segment in which a reader has met damage.
    pub fn awaits_check(&self) -> bool {
        self.cleaning().awaits_check() || self.reader.suspects().iter().any(|one| !self.reader.has_known_damage(*one))
    }

    /// Seals the active segment if it is damaged, and returns the base offsets of all damaged segments. Blocks.
    pub fn seal_damaged(&self) -> Vec<Offset> {
        self.reader.look_for_files();
        if self.reader.has_known_damage(self.reader.end().segment) {
            self.seal_for_scrub();
        } else {
            self.await_rolled();
        }
        self.reader.sealed_segments().iter().filter(|one| one.is_damaged).map(|one| one.base_offset).collect()
    }

    /// Seals and syncs the active segment, so that it can be checked and repaired. Blocks.
    pub fn seal_for_scrub(&self) {
        // On a full disk no repair would succeed either.
        let _ = self.log.with(storage::Log::seal);
        self.flush();
    }

    /// Stores what a repair has made again of the log's transactions. Blocks.
    ///
    /// # Errors
    /// The partition is out of service, or its log was truncated since the repair began, or can't be read or written.
    pub fn rebuild_transactions(&self, rebuild: TransactionRebuild) -> Result<(), RepairError> {
        self.log.with(|log| log.rebuild_transactions(rebuild)).map_err(|_| RepairError::Interrupted)??;
        // The last stable offset may have risen.
        self.wake_fetches();
        Ok(())
    }

    /// Restores the leader epochs that the log has lost with its oldest segments, once these are repaired. Blocks.
    pub fn restore_first_epochs(&self) -> std::io::Result<()> {
        let Some(scrub) = self.scrub() else { return Ok(()) };
        let Some(first) = scrub.read_first_epochs()? else { return Ok(()) };
        // A log that was taken away needs no epochs.
        self.log.with(|log| log.restore_first_epochs(first)).unwrap_or(Ok(()))
    }

    /// Returns the log for checks and repairs of its old segments; `None` if the partition is out of service.
    pub fn scrub(&self) -> Option<LogScrub> {
        self.log.with(|log| log.scrub()).ok()
    }

    /// Returns the topic's `file.delete.delay.ms`: the time between a deletion and the removal of the files.
    pub fn file_delete_delay(&self) -> Duration {
        self.settings.load().topic.file_delete_delay
    }

    /// Begins a flush of the log that a sync of the whole filesystem completes; `None` when the log has nothing to
    /// sync. Pass the result to [`Partition::end_flush`] after that sync.
    pub fn begin_common_flush(&self) -> Option<Flush> {
        self.log.with(|log| log.is_unflushed().then(|| log.begin_common_flush())).ok().flatten()
    }

    /// Writes the index entries that the log has collected, so that the indexes of an idle log become complete.
    pub fn write_indexes(&self) {
        // An error has failed the log directory, which reports it. A log that was taken away needs no entries.
        let _ = self.log.with(Log::write_indexes);
    }

    /// Removes the state of idempotent producers that appended nothing for `producer.id.expiration.ms`.
    pub fn expire_producers(&self, now: Timestamp) {
        // A log that was taken away has no producers here.
        let _ = self.log.with(|log| log.expire_producers(now));
    }

    /// Returns the number of the log's bytes in the page cache, as the latest scrape has found it.
    pub fn cached_bytes(&self) -> &PageCacheBytesGauge {
        &self.maintenance.cached_bytes
    }
}
