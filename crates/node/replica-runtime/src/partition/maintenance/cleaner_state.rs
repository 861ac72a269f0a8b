//! Keeps what the log cleaner knows about a partition's log.

use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::time::Duration;

use parking_lot::Mutex;
use record::Timestamp;
use storage::{CompactionError, LogReader, UncleanableSegment};

/// The state of a partition's log for the log cleaner and for metrics: how dirty it is, and the result of the last
/// compaction.
#[derive(Debug)]
pub struct CleanerState {
    /// `true` while a thread compacts or repairs the log.
    is_claimed: AtomicBool,
    /// The reason why the last compaction has failed, if the content of the log is to blame.
    failure: Mutex<Option<FailedCompaction>>,
    /// `true` from the request for a check of the whole log until the scrubber begins it.
    is_suspect: AtomicBool,
    /// `true` while the scrubber checks the whole log because it was suspect.
    is_being_checked: AtomicBool,
    dirty_bytes: AtomicU64,
    /// The end of the last complete compaction in milliseconds since the Unix epoch, or -1.
    compacted_at_ms: AtomicI64,
    /// The offset below which the link of a mirror allows compaction.
    pub(in crate::partition) mirror_limit: AtomicI64,
    /// The offset up to which an erasure wants the log compacted at once.
    pub(in crate::partition) ordered_to: AtomicI64,
}

/// A failed compaction, and the time of the next attempt.
#[derive(Debug)]
struct FailedCompaction {
    kind: &'static str,
    reason: String,
    /// The segment to blame. Once the log has it no more, the next attempt follows at once.
    obstacle: Option<UncleanableSegment>,
    pause: Duration,
    /// The time of the next attempt on the monotonic clock.
    next_attempt: Duration,
}

/// The pause after the first failed compaction of a log. Each further failure doubles it.
const PAUSE_MIN: Duration = Duration::from_secs(60);
/// The longest pause between two attempts to compact a log. Each of them may read all of it.
const PAUSE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

impl Default for CleanerState {
    fn default() -> CleanerState {
        CleanerState {
            is_claimed: AtomicBool::new(false),
            failure: Mutex::default(),
            is_suspect: AtomicBool::new(false),
            is_being_checked: AtomicBool::new(false),
            dirty_bytes: AtomicU64::new(0),
            compacted_at_ms: AtomicI64::new(-1),
            mirror_limit: AtomicI64::new(0),
            ordered_to: AtomicI64::new(0),
        }
    }
}

impl CleanerState {
    /// Takes the log for the calling thread. Returns `false` if another one compacts it, or has just failed.
    pub fn claim(&self, log: &LogReader, now: Duration) -> bool {
        if self.is_claimed.swap(true, Relaxed) {
            return false;
        }
        // Checked with the claim, because another thread may have failed on this log since the search.
        let is_due = self.is_due(log, now);
        if !is_due {
            self.release();
        }
        is_due
    }

    /// Takes the log for the calling thread, which repairs it. Returns `false` if another one works on it.
    pub fn claim_for_repair(&self) -> bool {
        !self.is_claimed.swap(true, Relaxed)
    }

    /// Gives the log back after [`CleanerState::claim`] or [`CleanerState::claim_for_repair`].
    pub fn release(&self) {
        self.is_claimed.store(false, Relaxed);
    }

    /// Returns whether a thread may compact `log` at the time `now` of the monotonic clock.
    pub fn is_free(&self, log: &LogReader, now: Duration) -> bool {
        !self.is_claimed.load(Relaxed) && self.is_due(log, now)
    }

    /// Returns whether no failed compaction forbids another attempt. Forgets a failure whose reason is gone.
    fn is_due(&self, log: &LogReader, now: Duration) -> bool {
        let mut failure = self.failure.lock();
        if failure.as_ref().and_then(|failure| failure.obstacle.as_ref()).is_some_and(|obstacle| !obstacle.is_in(log)) {
            *failure = None;
        }
        failure.as_ref().is_none_or(|failure| now >= failure.next_attempt)
    }

    /// Sets `log` aside after a compaction has failed at the time `now` of the monotonic clock. The next attempt
    /// follows after a pause that grows with each failure, or as soon as the log has changed. Returns whether the
    /// reason is a new one.
    pub fn set_aside(&self, error: &CompactionError, log: &LogReader, now: Duration) -> bool {
        let (mut failure, reason) = (self.failure.lock(), error.to_string());
        let before = failure.take();
        let pause = before.as_ref().map_or(PAUSE_MIN, |before| (before.pause * 2).min(PAUSE_MAX));
        let is_new = before.is_none_or(|before| before.reason != reason);
        let (kind, obstacle) = (error.kind(), UncleanableSegment::of(error, log));
        *failure = Some(FailedCompaction { kind, reason, obstacle, pause, next_attempt: now + pause });
        // Only a new reason asks the scrubber, or each retry would have it read the whole log again.
        if is_new {
            self.suspect();
        }
        is_new
    }

    /// Asks the scrubber to check all of the log for damage.
    pub fn suspect(&self) {
        self.is_suspect.store(true, SeqCst);
    }

    /// Returns whether the scrubber must check the whole log for damage, and clears that request. A compaction that
    /// fails for a new reason makes the request, and so does [`CleanerState::suspect`].
    pub fn take_suspicion(&self) -> bool {
        let is_suspect = self.is_suspect.load(SeqCst);
        self.is_being_checked.fetch_or(is_suspect, SeqCst);
        is_suspect && self.is_suspect.swap(false, SeqCst)
    }

    /// Notes that the scrubber has checked the whole log.
    pub fn note_checked(&self) {
        self.is_being_checked.store(false, SeqCst);
    }

    /// Returns whether a check of the whole log is requested or running.
    pub fn awaits_check(&self) -> bool {
        self.is_suspect.load(SeqCst) || self.is_being_checked.load(SeqCst)
    }

    /// Lets the log be compacted again, because a part of it was repaired.
    pub fn note_repaired(&self) {
        *self.failure.lock() = None;
    }

    /// Returns whether the log was set aside after a failed compaction.
    pub fn is_uncleanable(&self) -> bool {
        self.uncleanable_because().is_some()
    }

    /// Returns the kind of the error that keeps the log from being compacted, if there is one.
    pub fn uncleanable_because(&self) -> Option<&'static str> {
        self.failure.lock().as_ref().map(|failure| failure.kind)
    }

    /// Stores how many bytes a compaction would read for their keys now.
    pub fn note_dirty(&self, bytes: u64) {
        self.dirty_bytes.store(bytes, Relaxed);
    }

    /// Returns how many bytes a compaction would have to read for their keys, as the cleaner has found it last.
    pub fn dirty_bytes(&self) -> u64 {
        self.dirty_bytes.load(Relaxed)
    }

    /// Stores the end of a complete compaction.
    pub fn note_compacted(&self, at: Timestamp) {
        *self.failure.lock() = None;
        self.compacted_at_ms.store(at.0, Relaxed);
    }

    /// Returns the end of the last complete compaction since the log was opened; `None` if there was none.
    pub fn compacted_at(&self) -> Option<Timestamp> {
        Some(Timestamp(self.compacted_at_ms.load(Relaxed))).filter(|at| *at > Timestamp::NONE)
    }
}

#[cfg(test)]
mod tests;
