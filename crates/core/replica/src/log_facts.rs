//! The facts about a replica's log on which decisions are based. The runtime collects them under the lock of the log.

use record::{LeaderEpoch, Offset};
use storage::LeaderEpochs;

/// The offsets of a replica's log that are known without I/O.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogOffsets {
    /// The log start offset, on this disk or in tiered storage.
    pub start: Offset,
    /// The first offset on this disk.
    pub local_start: Offset,
    /// The high watermark, as far as the replica knows it.
    pub high_watermark: Offset,
    /// The log end offset.
    pub end: Offset,
}

/// The facts that a follower needs before it removes records from its log.
#[derive(Clone, Copy, Debug)]
pub struct LogFacts<'a> {
    pub offsets: LogOffsets,
    /// The leader epochs of the records on this disk.
    pub epochs: &'a LeaderEpochs,
    /// The end of the records that may be committed, as an earlier process has stored it; 0 if none did.
    pub stored_committed_end: Offset,
    /// The offset up to which the log was compacted, if it ever was.
    pub compacted_to: Option<Offset>,
}

impl LogOffsets {
    /// Returns the high watermark of a follower whose leader has sent `leaders_high_watermark`. The result never
    /// exceeds the end of the log, and goes back only when that end does.
    #[inline]
    pub fn high_watermark_after(self, leaders_high_watermark: Offset) -> Offset {
        // A new leader may know a lower high watermark than its predecessor has sent.
        let highest = self.high_watermark.max(leaders_high_watermark);
        highest.max(self.local_start).min(self.end)
    }

    /// Returns the new log start offset of a follower whose leader's log begins at `leaders_start`; `None` if it stays.
    #[inline]
    pub fn start_after(self, leaders_start: Offset) -> Option<Offset> {
        // Records that are not committed here yet can't be deleted there.
        let start = leaders_start.min(self.high_watermark);
        (start > self.start).then_some(start)
    }
}

impl LogFacts<'_> {
    /// Returns the leader epoch of the last record on this disk; -1 if there is none.
    pub(crate) fn last_epoch(&self) -> LeaderEpoch {
        let LogOffsets { local_start, end, .. } = self.offsets;
        if end > local_start { self.epochs.at(end + -1) } else { LeaderEpoch::NONE }
    }
}

/// Returns the high watermark with which a process begins, for a log from `start` to `end`. `checkpoint` is the high
/// watermark that an earlier process has stored.
pub fn recovered_high_watermark(checkpoint: Option<Offset>, start: Offset, end: Offset) -> Offset {
    // An older high watermark is right too. A crash may have left the log shorter than its checkpoint.
    checkpoint.unwrap_or(start).min(end).max(start)
}
