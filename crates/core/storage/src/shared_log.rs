//! The state of a log that its writer publishes and its readers load without a lock: the segments, the end and the log
//! start offset.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use arc_swap::ArcSwap;
use parking_lot::{Mutex, MutexGuard};
use record::Offset;

use crate::files::open_files::LogFiles;
use crate::log_position::{AtomicLogPosition, LogPosition};
use crate::segment::Segment;
use crate::transactions::UnstableTransactions;

/// The state that the writer and the readers of a log share. The writer publishes a new segment before an end that lies
/// in it.
#[derive(Debug)]
pub(crate) struct SharedLog {
    pub(crate) segments: ArcSwap<SegmentList>,
    pub(crate) end: AtomicLogPosition,
    /// The position below which all records of the log are on disk.
    pub(crate) durable_end: AtomicLogPosition,
    log_start_offset: AtomicI64,
    /// The transactions that hold back the last stable offset.
    pub(crate) unstable: UnstableTransactions,
    sealed: Mutex<SealedSegmentsLock>,
}

/// The lock on the names of a log's sealed segments, and what a compaction must know before it replaces any of them.
///
/// A compaction holds the lock while it renames files, and the writer of the log while segments leave the log or are
/// cut. Appends and readers never take it. Whoever also needs the lock on the log takes that first.
#[derive(Debug, Default)]
pub(crate) struct SealedSegmentsLock {
    /// The number of times that records were removed from the end of the log. A compaction that began before must end:
    /// it may have dropped records because of later ones that are gone.
    pub(crate) truncations: u64,
    /// The number of copies and truncations of the log that are under way. Segments must not change meanwhile.
    pub(crate) pauses: u32,
    /// `true` once the log was closed or is to be kept. Another log may use the files from then on.
    pub(crate) is_closed: bool,
    /// The state of the log that its inventory is known to describe.
    pub(crate) inventory: Option<InventoryVersion>,
    /// The base offsets of the segments that have durably left the inventory, to be rewritten or removed.
    pub(crate) unlisted: Range<Offset>,
}

/// The properties of a log whose change outdates its inventory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct InventoryVersion {
    pub(crate) segments: usize,
    pub(crate) durable_segment: Offset,
    pub(crate) is_replicated: bool,
}

/// Keeps compactions away from a log as long as it exists, because the log is copied or truncated.
#[derive(Debug)]
pub(crate) struct CompactionPause(Arc<SharedLog>);

impl CompactionPause {
    pub(crate) fn of(log: &Arc<SharedLog>) -> CompactionPause {
        log.sealed().pauses += 1;
        CompactionPause(Arc::clone(log))
    }
}

impl Drop for CompactionPause {
    fn drop(&mut self) {
        self.0.sealed().pauses -= 1;
    }
}

impl SealedSegmentsLock {
    /// Returns whether a compaction may create, rename or remove files of the log.
    pub(crate) fn may_compact(&self, files: &LogFiles) -> bool {
        !self.is_closed && self.pauses == 0 && !files.is_deleted()
    }

    /// Returns whether a compaction or repair that began after this number of `truncations` may still change files.
    pub(crate) fn may_finish(&self, files: &LogFiles, truncations: u64) -> bool {
        self.may_compact(files) && self.truncations == truncations
    }
}

impl SharedLog {
    pub(crate) fn new(segments: SegmentList, log_start_offset: Offset, end: LogPosition) -> SharedLog {
        let log_start_offset = AtomicI64::new(log_start_offset.0);
        SharedLog {
            segments: ArcSwap::from_pointee(segments),
            end: AtomicLogPosition::new(end),
            durable_end: AtomicLogPosition::new(end),
            log_start_offset,
            unstable: UnstableTransactions::default(),
            sealed: Mutex::default(),
        }
    }

    /// Locks the names of the log's sealed segments. See [`SealedSegmentsLock`].
    pub(crate) fn sealed(&self) -> MutexGuard<'_, SealedSegmentsLock> {
        self.sealed.lock()
    }

    /// Sets the position below which the log is durable to the start of the segment that holds `recovery_point`, or of
    /// the first segment.
    pub(crate) fn begin_durable_at(&self, recovery_point: Offset) {
        let list = self.segments.load();
        // A recovery point has no position. The start of its segment is on disk as well, and needs no read.
        let after = list.all().partition_point(|segment| segment.base_offset <= recovery_point);
        let base = list.all()[after.saturating_sub(1)].base_offset;
        self.durable_end.store(LogPosition { offset: base, segment: base, position: 0 });
    }

    /// Sets only the log start offset that readers see and removes no segment, for tests.
    #[cfg(test)]
    pub(crate) fn plant_log_start_offset(&self, offset: Offset) {
        self.log_start_offset.store(offset.0, Ordering::Release);
    }

    #[inline]
    pub(crate) fn log_start_offset(&self) -> Offset {
        Offset(self.log_start_offset.load(Ordering::Acquire))
    }

    /// Sets the log start offset that readers see. Must be called before the segments below it leave the list.
    pub(crate) fn set_log_start_offset(&self, offset: Offset) {
        self.log_start_offset.store(offset.0, Ordering::Release);
    }
}

/// The segments of a log at one moment, in ascending order. There is at least one.
#[derive(Debug)]
pub(crate) struct SegmentList {
    segments: Vec<Arc<Segment>>,
}

impl SegmentList {
    pub(crate) fn new(segments: Vec<Arc<Segment>>) -> SegmentList {
        assert!(segments.is_sorted_by(|a, b| a.base_offset < b.base_offset), "segments ascend");
        SegmentList { segments }
    }

    /// Returns whether the list has this very value of a segment, and no later one with its base offset.
    pub(crate) fn has(&self, segment: &Arc<Segment>) -> bool {
        Arc::ptr_eq(&self.from(segment.base_offset)[0], segment)
    }

    /// Returns a copy of the list with `segment` added at the end.
    pub(crate) fn with(&self, segment: Arc<Segment>) -> SegmentList {
        SegmentList::new(self.segments.iter().cloned().chain([segment]).collect())
    }

    /// Returns a copy of the list with `segment` in place of those in `replaced`, or `None` if one of these is not in
    /// the list any more.
    pub(crate) fn replacing(&self, replaced: &[Arc<Segment>], segment: &Arc<Segment>) -> Option<SegmentList> {
        // Compared by identity, because a truncation or a compaction puts another segment at the same base offset.
        let at = self.segments.iter().position(|one| Arc::ptr_eq(one, &replaced[0]))?;
        let end = at + replaced.len();
        let are_there = self.segments.get(at..end)?.iter().zip(replaced).all(|(one, other)| Arc::ptr_eq(one, other));
        let (before, after) = (&self.segments[..at], &self.segments[end..]);
        are_there.then(|| SegmentList::new([before, &[Arc::clone(segment)], after].concat()))
    }

    /// Returns the number of segments that lie wholly below `offset`. The last segment never counts.
    pub(crate) fn count_below(&self, offset: Offset) -> usize {
        self.segments[1..].partition_point(|next| next.base_offset <= offset)
    }

    pub(crate) fn all(&self) -> &[Arc<Segment>] {
        &self.segments
    }

    /// Returns the segment to which `offset` belongs, and all segments after it.
    pub(crate) fn from(&self, offset: Offset) -> &[Arc<Segment>] {
        let after = self.segments.partition_point(|segment| segment.base_offset <= offset);
        &self.segments[after.saturating_sub(1)..]
    }
}
