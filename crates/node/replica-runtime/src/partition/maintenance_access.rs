//! Gives the log cleaner and the scrubber what they need of a partition.

mod comparisons;
mod given_up;

use record::Timestamp;
use storage::{Compaction, CompactionSettings, DirtyLogRange, LogScrub, ReadError};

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

    /// Seals and syncs the active segment, so that it can be checked and repaired. Blocks.
    pub fn seal_for_scrub(&self) {
        // On a full disk no repair would succeed either.
        let _ = self.log.with(storage::Log::seal);
        self.flush();
    }

    /// Returns the log for checks and repairs of its old segments; `None` if the partition is out of service.
    pub fn scrub(&self) -> Option<LogScrub> {
        self.log.with(|log| log.scrub()).ok()
    }
}
