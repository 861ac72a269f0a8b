//! Keeps what a partition needs only with several replicas: the [`Leader`], and the high watermark.
//!
//! A partition gets this state when it first has several replicas. The high watermark of the others is an end of their
//! log. The leader has a lock of its own, so that the fetch of a follower never waits for a disk.

use std::time::Duration;

use record::sync::Mutex;
use record::{BrokerId, Offset, invariant};
use replica::{Leader, LogOffsets, MinIsr, PartitionState};
use storage::{AtomicLogPosition, LogPosition, LogReader, ReadError, ReadMode};

use super::offset_waiters::Waiters;

/// The state of a partition with several replicas: the followers' progress while this node leads, and the high
/// watermark.
pub struct ReplicationState {
    /// The followers' progress and the ISR; `None` while this node doesn't lead the partition. A thread that needs the
    /// lock of the log, too, takes that one first.
    leader: Mutex<Option<Leader>>,
    /// The offset below which all replicas in sync have the records, with its position. It changes only while `leader`
    /// is locked.
    high_watermark: AtomicLogPosition,
    /// The fetches of followers that wait for records, or for a higher high watermark.
    pub follower_waiters: Waiters,
    /// The DeleteRecords requests that wait until the logs of followers begin at a higher offset.
    pub start_waiters: Waiters,
}

impl ReplicationState {
    /// Creates the state of a partition whose records below `high_watermark` are known to be committed.
    pub fn new(high_watermark: LogPosition) -> ReplicationState {
        ReplicationState {
            leader: Mutex::default(),
            high_watermark: AtomicLogPosition::new(high_watermark),
            follower_waiters: Waiters::default(),
            start_waiters: Waiters::default(),
        }
    }

    /// Returns the high watermark, as far as this node knows it. Takes no lock.
    pub fn high_watermark(&self) -> LogPosition {
        self.high_watermark.load()
    }

    /// Begins a leader epoch of this node, the broker `own`, at `epoch_start`. No follower has fetched in it yet.
    pub fn begin_leading(&self, own: BrokerId, state: PartitionState, epoch_start: LogPosition, now: Duration) {
        let mut leader = self.leader.lock();
        *leader = Some(Leader::new(own, state, epoch_start, self.high_watermark(), now));
    }

    /// Drops the followers' progress, because this node no longer leads the partition.
    pub fn stop_leading(&self) {
        *self.leader.lock() = None;
    }

    /// Returns this state for the partition that replaces this one. The result of a change of the ISR that is in flight
    /// comes here, so the other one requests it again.
    pub fn hand_over(&self) -> ReplicationState {
        let mut leader = self.leader.lock().take();
        if let Some(leader) = &mut leader {
            leader.repeat_request();
        }
        ReplicationState { leader: Mutex::new(leader), ..ReplicationState::new(self.high_watermark()) }
    }

    /// Calls `work` with the followers' progress and the ISR. Returns `None` if this node doesn't lead the partition.
    pub fn with_leader<T>(&self, work: impl FnOnce(&mut Leader) -> T) -> Option<T> {
        self.leader.lock().as_mut().map(work)
    }

    /// Raises the high watermark if the replicas in sync have more records than before, and tells the followers, which
    /// don't know it yet. Does nothing while this node doesn't lead the partition. `own_end` returns the end of the own
    /// log that counts.
    pub fn advance(&self, own_end: impl FnOnce() -> LogPosition, min_isr: impl FnOnce() -> MinIsr) {
        let has_risen = self.with_leader(|leader| {
            // The end is loaded under the lock, because a later leader may remove the end of this log.
            let own_end = own_end();
            let next = leader.high_watermark(own_end, leader.required_in_sync(min_isr()));
            // A leader's high watermark never goes back: consumers may have read up to it.
            if next.offset <= self.high_watermark().offset {
                return false;
            }
            invariant!(next.offset <= own_end.offset, "the high watermark {} lies within the log", next.offset);
            self.high_watermark.store(next);
            true
        });

        // Without the lock, which the woken fetches take.
        if has_risen == Some(true) {
            self.follower_waiters.notify_high_watermark();
        }
    }

    /// Applies `leaders_high_watermark` on a follower, whose log `reader` reads.
    ///
    /// # Errors
    /// The position of the high watermark could not be read. The old high watermark stays, which is still right.
    pub fn follow(&self, leaders_high_watermark: Offset, reader: &LogReader) -> Result<(), ReadError> {
        // Held to the end, so that this node doesn't begin to lead between the check and the store.
        let leader = self.leader.lock();
        if leader.is_some() {
            return Ok(());
        }

        let end = reader.end();
        let start = reader.log_start_offset();
        let log =
            LogOffsets { start, local_start: start, high_watermark: self.high_watermark().offset, end: end.offset };
        let next = log.high_watermark_after(leaders_high_watermark);
        // A log that has started over has other segments, even if the offset is the same.
        if next != log.high_watermark || next == end.offset {
            self.high_watermark.store(position_in(reader, next, end)?);
        }
        Ok(())
    }
}

/// Returns `offset`, which is at most the `end` of the log, with its position. May block on the disk.
pub fn position_in(reader: &LogReader, offset: Offset, end: LogPosition) -> Result<LogPosition, ReadError> {
    if offset == end.offset { Ok(end) } else { reader.position_of(offset, ReadMode::MayBlock) }
}
