//! Appends the batches of a leader to the log of a follower: byte for byte, at their own offsets and leader epochs.
//!
//! The log of a leader may have gaps, because compaction removes records. A follower copies them. Recovery must not
//! take such a gap for a write that a power failure took, so a copied log follows three rules:
//!
//! - A new segment begins at the end of the one before, even if its first batch begins later. So a sealed segment that
//!   ends before the next one begins has lost a write.
//! - The file `offset-gaps` exists, durably, before the first batch behind a gap is written. Without it recovery doubts
//!   the base offset of a last batch that doesn't follow the one before, because no checksum covers that field.
//! - A segment spans fewer than 2^31 offsets. If a gap is larger, the next segment begins behind it, and the recovery
//!   point is there, durably, before the segment has batches. No power failure explains a gap below the recovery point.

use std::io::{self, IoSlice};

use deletion::{DirKind, Reason, delete_file};
use record::{Batch, BatchHeader, LeaderEpoch, Offset, ReplicatedBatches, Timestamp, TransactionMarker, invariant};

use super::{AppendError, Log};
use crate::files::{Durable, offset_gaps};
use crate::log_position::LogPosition;

/// The error of appending the batches of a leader.
#[derive(Debug, thiserror::Error)]
pub enum AppendAsFollowerError {
    /// The first batch begins below the end of the log.
    #[error("the leader's batch begins at offset {base_offset}, but the log already ends at {log_end_offset}")]
    BelowEnd {
        /// The first offset of the first batch.
        base_offset: Offset,
        /// The offset at which the log ends.
        log_end_offset: Offset,
    },
    /// The first batch has an older leader epoch than the last batch in the log.
    #[error(
        "the leader's batch at offset {base_offset} has leader epoch {epoch}, but the log already has epoch {latest}"
    )]
    OldEpoch {
        /// The first offset of the first batch.
        base_offset: Offset,
        /// The leader epoch of the first batch.
        epoch: LeaderEpoch,
        /// The latest leader epoch in the log.
        latest: LeaderEpoch,
    },
    /// The batches could not be written.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl Log {
    /// Appends the batches of a leader as they are, with one write per segment. When this returns, the bytes are in the
    /// page cache and readers see them. Nothing is synced.
    ///
    /// The first batch must not begin below the end of the log. It may begin above, and the offsets in between then
    /// have no records. There is one exception: the first batch of an empty log may hold the log start offset, because
    /// records can be deleted up to the middle of a batch.
    ///
    /// The producers get the state that follows from the batches, whose sequence numbers the leader has checked.
    ///
    /// # Errors
    /// After `StorageFull` the log ends where it did, or behind some of the batches.
    pub fn append_as_follower(
        &mut self,
        batches: &ReplicatedBatches<'_>,
        now: Timestamp,
    ) -> Result<(), AppendAsFollowerError> {
        self.dir.check().map_err(AppendError::from)?;
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return Ok(()) };
        self.check_order(&first)?;
        let start = self.shared.log_start_offset();
        let holds_start = first.base_offset < self.next_offset;
        // A batch is stored whole, so the log begins at the batch for now, and its start is raised again below.
        if holds_start {
            self.restart_below(first.base_offset)?;
        }
        let mut rest = batches.bytes();
        while !rest.is_empty() {
            let is_near = last.last_offset() - self.next_offset <= SPAN_MAX;
            let near_len = if is_near { rest.len() } else { near_len(rest, self.next_offset) };
            let (near, far) = rest.split_at(near_len);
            self.append_near(near, now)?;
            if let Some(next) = headers(far).next() {
                self.skip_to(next.base_offset)?;
            }
            rest = far;
        }
        if holds_start {
            self.advance_start(start)?;
        }
        invariant!(self.next_offset == last.next_offset(), "{} ends with the leader's last batch", self.name());
        Ok(())
    }

    /// Checks that a batch with the header `first` may follow the last one of the log.
    fn check_order(&self, first: &BatchHeader) -> Result<(), AppendAsFollowerError> {
        let BatchHeader { base_offset, partition_leader_epoch: epoch, .. } = *first;
        let (log_end_offset, latest) = (self.next_offset, self.epochs.latest());
        let is_empty = self.shared.log_start_offset() == log_end_offset;
        if base_offset < log_end_offset && !(is_empty && first.last_offset() >= log_end_offset) {
            return Err(AppendAsFollowerError::BelowEnd { base_offset, log_end_offset });
        }
        if epoch < latest {
            return Err(AppendAsFollowerError::OldEpoch { base_offset, epoch, latest });
        }
        Ok(())
    }

    /// Restarts the log, which has no records, at `base_offset`, an offset below its start.
    fn restart_below(&mut self, base_offset: Offset) -> Result<(), AppendError> {
        for retired in self.truncate_fully_and_start_at(base_offset)? {
            // The next start removes the file if this fails.
            let _ = delete_file(self.dir.disk(), DirKind::Log, &retired, &Reason::Retired);
        }
        Ok(())
    }

    /// Appends whole batches that lie one after the other in `batches`. An error leaves the log as it was.
    fn append_near(&mut self, batches: &[u8], now: Timestamp) -> Result<(), AppendError> {
        let Some(first) = headers(batches).next() else { return Ok(()) };
        let reserved = self.reserve(batches.len() as u64, &first, first.base_offset, now);
        self.refusable(reserved)?;
        let end = self.next_offset;
        if let Err(error) = self.write_replicated(batches, now) {
            let undone = self.undo_to(end, error);
            return self.refusable(undone);
        }
        self.publish_appended(end, now);
        Ok(())
    }

    fn write_replicated(&mut self, mut batches: &[u8], now: Timestamp) -> io::Result<()> {
        // The number of bytes at the start of `batches` that the next write stores in the active segment.
        let mut len = 0;
        for batch in whole_batches(batches) {
            let header = *batch.header();
            assert!(header.base_offset >= self.next_offset, "the offsets of a log are in order");
            // Durable before the batch is written. Otherwise recovery would doubt the offset of that batch.
            if header.base_offset > self.next_offset {
                self.allow_gaps()?;
            }
            if self.active.is_full_for(len as u32, &header, header.base_offset, &self.config, now) {
                // The batches so far belong to the old segment, and the snapshot of the roll covers them.
                batches = self.write_first(batches, len, now)?;
                len = 0;
                self.roll(Durable::No)?;
            }
            self.assign_epoch(header.partition_leader_epoch, header.base_offset)?;
            let end = self.active.end(header.base_offset);
            let at = LogPosition { position: end.position + len as u32, ..end };
            self.track(&header, TransactionMarker::read(&batch), at)?;
            self.next_offset = header.next_offset();
            len += header.total_len();
        }
        self.write_first(batches, len, now).map(drop)
    }

    /// Writes the first `len` bytes of `batches` to the active segment, and returns the rest.
    fn write_first<'b>(&mut self, batches: &'b [u8], len: usize, now: Timestamp) -> io::Result<&'b [u8]> {
        let (first, rest) = batches.split_at(len);
        self.active.write(headers(first), &mut [IoSlice::new(first)], &self.config, now)?;
        Ok(rest)
    }

    /// Creates the file `offset-gaps`, durably, unless it exists.
    fn allow_gaps(&mut self) -> io::Result<()> {
        if self.may_have_gaps {
            return Ok(());
        }
        offset_gaps::allow(self.dir.disk(), &self.path())?;
        self.may_have_gaps = true;
        Ok(())
    }

    /// Begins a new segment at `offset`, so far above the end of the log that no segment could hold both. Everything
    /// before it is durable then, and so is the recovery point at `offset`. An error leaves the log as it was.
    fn skip_to(&mut self, offset: Offset) -> Result<(), AppendError> {
        assert!(offset > self.next_offset, "a gap lies behind the end of a log");
        // The recovery point is about to pass the gap, so everything before the gap must be on disk.
        self.flush()?;
        let end = self.next_offset;
        if let Err(error) = self.begin_behind_gap(offset) {
            let undone = self.undo_to(end, error);
            return self.refusable(undone);
        }
        Ok(())
    }

    fn begin_behind_gap(&mut self, offset: Offset) -> io::Result<()> {
        self.allow_gaps()?;
        self.next_offset = offset;
        self.roll(Durable::No)?;
        // The name of the segment must be durable before a recovery point lies in it.
        self.sync_names()?;
        let end = self.active.end(offset);
        // The end rises first, because the durable end is never above it.
        self.shared.end.store(end);
        self.publish_durable(end);
        // Before the segment gets batches: a start ends the log at a gap between segments above the recovery point.
        self.dir.checkpoints().write_checkpoints()
    }
}

/// The largest difference between the base offset of a segment and an offset in it.
const SPAN_MAX: i64 = i32::MAX as i64;

/// Returns the size of the first batches in `batches` that follow the offset `end` so closely that a segment could
/// begin at the end of the previous batch and hold the next one.
fn near_len(batches: &[u8], mut end: Offset) -> usize {
    let is_near = |header: &BatchHeader| {
        let is_near = header.last_offset() - end <= SPAN_MAX;
        end = header.next_offset();
        is_near
    };
    headers(batches).take_while(is_near).map(|header| header.total_len()).sum()
}

/// Returns the headers of whole batches that lie one after the other in `batches`.
fn headers(batches: &[u8]) -> impl Iterator<Item = BatchHeader> + Clone {
    whole_batches(batches).map(|batch| *batch.header())
}

/// Returns the whole batches that lie one after the other in `batches`.
fn whole_batches(batches: &[u8]) -> impl Iterator<Item = Batch<'_>> + Clone {
    record::batches(batches).map(|batch| batch.expect("ReplicatedBatches has checked the batches"))
}
