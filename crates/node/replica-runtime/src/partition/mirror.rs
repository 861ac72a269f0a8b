//! A partition of a mirror, which takes records only from its link (ADR 45).

mod offset_floor;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use config::MirrorPhase;
use record::{Offset, Timestamp};

use super::restore::RestoreError;
use super::{AckCondition, Partition, PartitionAppendError};

impl Partition {
    /// Has a flush thread sync the whole log of the mirror, unless it is on disk already.
    pub fn request_mirror_sync(self: &Arc<Self>) {
        if self.reader.durable_end().offset < self.reader.end().offset {
            self.request_flush();
        }
    }

    /// Lets the cleaner compact the mirror's records below `end`.
    pub fn allow_mirror_compaction(&self, end: Offset) {
        self.cleaning().mirror_limit.store(end.0, Ordering::Release);
    }

    /// Appends `batches` like [`Partition::append_restored`], if the mirror copies and ends at `log_end`. Blocks.
    ///
    /// # Errors
    /// The log is unchanged, except after an error of the disk.
    pub fn append_mirrored(
        self: &Arc<Self>,
        log_end: Offset,
        batches: &mut [u8],
        now: Timestamp,
    ) -> Result<(Offset, AckCondition), RestoreError> {
        let check =
            || (self.mirror_phase() == Some(MirrorPhase::Copying)).then_some(()).ok_or(RestoreError::NotMirroring);
        self.append_at_own_offsets(log_end, batches, now, &check)
    }

    /// Returns the phase of the mirror; `None` if the topic is no mirror.
    pub fn mirror_phase(&self) -> Option<MirrorPhase> {
        self.settings.load().topic.mirror
    }

    /// Returns the offset from which a mirror must not be compacted yet; the largest offset for other topics.
    pub(super) fn mirror_compaction_limit(&self) -> Offset {
        Offset(self.mirror_phase().map_or(i64::MAX, |_| self.cleaning().mirror_limit.load(Ordering::Acquire)))
    }

    /// Checks that the next offset of the log is free for producers. The caller holds the lock of the log.
    #[inline]
    pub(super) fn check_writable(&self) -> Result<(), PartitionAppendError> {
        if !self.settings.has_given_offsets() {
            return Ok(());
        }
        Err(match self.mirror_phase() {
            Some(MirrorPhase::Copying) => PartitionAppendError::Mirror,
            Some(MirrorPhase::Ending) => PartitionAppendError::MirrorEnding,
            None => PartitionAppendError::BeingRestored,
        })
    }
}
