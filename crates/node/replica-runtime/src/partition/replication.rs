//! Keeps what a partition needs only with several replicas: the progress of the followers, and the high watermark that
//! follows from it.
//!
//! A partition gets this state when it first has several replicas. The high watermark of the others is an end of their
//! log.

mod follower_state;

use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use parking_lot::MutexGuard;
use record::sync::Mutex;
use record::{BrokerId, LeaderEpoch, Offset, invariant};
use replica::{Leader, PartitionState};
use storage::{AtomicLogPosition, LogPosition, LogReader, ReadError, ReadMode};

use super::offset_waiters::Waiters;
pub use follower_state::{FollowerState, Withdrawal};

/// The state of a partition with several replicas: the followers' progress while this node leads, and the high
/// watermark.
pub struct ReplicationState {
    /// The followers' progress and the ISR; `None` while this node doesn't lead the partition. A thread that needs the
    /// lock of the log, too, takes that one first.
    leader: Mutex<Option<Leader>>,
    /// The offset below which all replicas in sync have the records, with its position. It changes only while `leader`
    /// is locked.
    high_watermark: AtomicLogPosition,
    /// The state of this replica as a follower. It changes only while the log is locked, and that lock comes first.
    copy: Mutex<FollowerState>,
    /// The leader epoch of a doubtful election whose leader has lacked records of this replica; -1 without one.
    pub refuted_epoch: AtomicI32,
    /// The fetches of followers that wait for records, or for a higher high watermark.
    pub follower_waiters: Waiters,
    /// The DeleteRecords requests that wait until the logs of followers begin at a higher offset.
    pub start_waiters: Waiters,
}

impl ReplicationState {
    /// Creates the state of a partition whose records below `high_watermark` are known to be committed.
    pub fn new(high_watermark: LogPosition, copy: FollowerState) -> ReplicationState {
        ReplicationState {
            leader: Mutex::default(),
            high_watermark: AtomicLogPosition::new(high_watermark),
            refuted_epoch: AtomicI32::new(LeaderEpoch::NONE.0),
            copy: Mutex::new(copy),
            follower_waiters: Waiters::default(),
            start_waiters: Waiters::default(),
        }
    }

    /// Returns the state of this replica as a follower. A caller that changes it holds the lock of the log.
    pub fn follower_state(&self) -> MutexGuard<'_, FollowerState> {
        self.copy.lock()
    }

    /// Returns the high watermark, as far as this node knows it. Takes no lock.
    pub fn high_watermark(&self) -> LogPosition {
        self.high_watermark.load()
    }

    /// Applies newer metadata of a partition that this node, the broker `own`, leads. In a new leader epoch, which
    /// begins at `epoch_start`, no follower has fetched yet. Returns whether the ISR should change.
    pub fn lead(&self, own: BrokerId, term: PartitionState, epoch_start: LogPosition, now: Duration) -> bool {
        let mut leader = self.lock();
        match &mut *leader {
            // Within one epoch the followers' progress stays valid. In a new one they may have truncated their logs.
            Some(leader) if leader.leader_epoch() == term.leader_epoch => {
                leader.update(term, now);
                leader.wants_alteration()
            }
            _ => {
                *leader = Some(Leader::new(own, term, epoch_start, self.high_watermark(), now));
                false
            }
        }
    }

    /// Returns this state for the partition that replaces this one. The result of a change of the ISR that is in flight
    /// comes here, so the other one requests it again.
    pub fn hand_over(&self) -> ReplicationState {
        let mut leader = self.lock().take();
        leader.iter_mut().for_each(Leader::repeat_request);
        ReplicationState {
            leader: Mutex::new(leader),
            refuted_epoch: AtomicI32::new(self.refuted_epoch.load(Ordering::Relaxed)),
            ..ReplicationState::new(self.high_watermark(), *self.follower_state())
        }
    }

    /// Drops the followers' progress, because this node no longer leads the partition.
    pub fn stop_leading(&self) {
        *self.lock() = None;
    }

    /// Calls `work` with the followers' progress and the ISR. Returns `None` if this node doesn't lead the partition.
    pub fn with_leader<T>(&self, work: impl FnOnce(&mut Leader) -> T) -> Option<T> {
        self.lock().as_mut().map(work)
    }

    /// Raises the high watermark if the replicas in sync have more records than before, and tells the followers, which
    /// don't know it yet. Does nothing while this node doesn't lead the partition. `own_end` returns the end of the own
    /// log that counts, and `min_in_sync` the number of replicas that must be in sync.
    pub fn advance(&self, own_end: impl FnOnce() -> LogPosition, min_in_sync: impl FnOnce(&Leader) -> usize) {
        let raised = {
            let mut leader = self.lock();
            let Some(leader) = &mut *leader else { return };
            // The end is loaded under the lock, because a later leader may remove the end of this log.
            let own_end = own_end();
            let next = leader.high_watermark(own_end, min_in_sync(leader));
            // A leader's high watermark never goes back: consumers may have read up to it.
            let is_higher = next.offset > self.high_watermark().offset;
            if is_higher {
                invariant!(next.offset <= own_end.offset, "the high watermark {} lies within the log", next.offset);
                self.high_watermark.store(next);
            }
            is_higher
        };
        if raised {
            // Without the lock, which the woken fetches take.
            self.follower_waiters.notify_high_watermark();
        }
    }

    /// Applies the high watermark `of_leader` on a follower, whose log `reader` reads. The own one never exceeds the
    /// end of the own log, and goes back only when that end does.
    ///
    /// # Errors
    /// The position of the high watermark could not be read. The old high watermark stays, which is still right.
    pub fn follow(&self, of_leader: Offset, reader: &LogReader) -> Result<(), ReadError> {
        // Held to the end, so that this node doesn't begin to lead between the check and the store.
        let leader = self.lock();
        if leader.is_some() {
            return Ok(());
        }
        let (known, end) = (self.high_watermark(), reader.end());
        // A new leader may know a lower high watermark than its predecessor has sent.
        let next = known.offset.max(of_leader).max(reader.log_start_offset()).min(end.offset);
        // A log that has started over has other segments, even if the offset is the same.
        if next != known.offset || next == end.offset {
            self.high_watermark.store(position_in(reader, next, end)?);
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Option<Leader>> {
        self.leader.lock()
    }
}

/// Returns `offset`, which is at most the `end` of the log, with its position. May block on the disk.
pub fn position_in(reader: &LogReader, offset: Offset, end: LogPosition) -> Result<LogPosition, ReadError> {
    if offset == end.offset { Ok(end) } else { reader.position_of(offset, ReadMode::MayBlock) }
}
