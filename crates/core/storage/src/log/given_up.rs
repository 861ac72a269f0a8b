//! Keeps the replicas equal when one of them has missed an unclean repair (ADR 47).
//!
//! Replicas compare only the ends of their logs, but a repair changes old segments. A replica that returns from a
//! snapshot, or after it was removed, may still have the given-up records. So the leader announces their offsets in a
//! marker at the end of the log, which such a replica copies before it is in sync. Its segment then counts as
//! overwritten, and is repaired from the others.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::{Batch, LeaderEpoch, Offset, ProducedBatch, ReplicatedBatches, Timestamp};

use super::{AppendError, AppendOutcomes, Log};
use crate::files::io_errors::is_unreadable;
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::transactions::is_loss;

/// The batches that a replica may have at offsets that an unclean repair has given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    /// The batches from before the damage.
    Original,
    /// The markers of the repair.
    Markers,
}

impl Log {
    /// Appends a marker which tells the followers that the records at the earlier `offsets` are given up.
    pub fn announce_given_up(
        &mut self,
        offsets: &Range<Offset>,
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<(), AppendError> {
        let bytes = record::given_up_announcement(offsets);
        let marker = ProducedBatch::of_broker(&Batch::parse(&bytes).expect("the marker was just built"));
        self.append(&[marker], epoch, now, &mut AppendOutcomes::new())
    }

    /// Disowns the segments that still have records which the leader's `batches` announce as given up. Must be called
    /// before those are appended, so that no crash loses an announcement.
    pub(super) fn follow_announcements(&mut self, batches: &ReplicatedBatches<'_>) -> Result<(), AppendError> {
        // What this process has copied is as the leader has it, even if the records have come back there.
        let opened_at = self.opened_at;
        let mut announced = batches.iter().filter_map(|batch| record::announced_offsets(&batch));
        announced.try_for_each(|offsets| self.disown(offsets.start..offsets.end.min(opened_at), Content::Original))
    }

    /// Returns the given-up offsets that the markers from `offset` on announce, as far as they can be read.
    pub(super) fn announced_from(&self, offset: Offset) -> Vec<Range<Offset>> {
        let mut announced = Vec::new();
        if offset > self.shared.log_start_offset() {
            let size = self.active.end(self.next_offset).position;
            // Damage must not prevent the truncation that removes it.
            let _ = replay(self.shared.segments.load().all(), size, offset, |segment, batch| {
                batch.announced(segment).map(|offsets| announced.extend(offsets))
            });
        }
        announced
    }

    /// Disowns the segments with the markers of repairs whose announcements, `announced`, a truncation has removed. The
    /// leader knows nothing of these repairs, and may have the records.
    pub(super) fn revoke_announcements(&mut self, announced: Vec<Range<Offset>>) {
        for offsets in announced {
            if let Err(error) = self.disown(offsets.clone(), Content::Markers) {
                tracing::error!(log = self.name(), from = offsets.start.0, to = offsets.end.0, %error,
                    "this replica may differ from its leader at these offsets; have it copied anew");
            }
        }
    }

    /// Durably marks each segment as overwritten that has `outdated` content at `offsets`.
    fn disown(&mut self, offsets: Range<Offset>, outdated: Content) -> Result<(), AppendError> {
        let offsets = offsets.start.max(self.shared.log_start_offset())..offsets.end.min(self.next_offset);
        if offsets.is_empty() || self.refusable(self.segments_with(&offsets, outdated))?.is_empty() {
            return Ok(());
        }
        // A start looks for overwritten files only among the sealed, durable segments of a log with gaps.
        if offsets.end > self.active.segment().base_offset {
            self.seal()?;
        }
        self.flush()?;
        let marked = self.allow_gaps().and_then(|()| self.mark_overwritten(&offsets, outdated));
        self.refusable(marked)
    }

    fn mark_overwritten(&self, offsets: &Range<Offset>, outdated: Content) -> io::Result<()> {
        // Taken before the search, so that no compaction replaces what it finds.
        let mut sealed = self.shared.sealed();
        for segment in self.segments_with(offsets, outdated)? {
            let (base, size) = (segment.base_offset, segment.sealed_size().expect("the segment was sealed"));
            let (marked, replaced) = (Arc::new(segment.as_overwritten(size)), [segment]);
            self.shared.segments.rcu(|list| list.replacing(&replaced, &marked).expect("the names are locked"));
            // The old entry goes first, because a file of its size would count as the right one.
            self.shared.store_inventory_without(&mut sealed, base..base + 1)?;
            self.shared.store_inventory(&mut sealed)?;
            tracing::error!(
                log = self.name(),
                segment = base.0,
                from = offsets.start.0,
                to = offsets.end.0,
                "this replica differs from its leader at offsets that an unclean repair has given up; the segment isn't \
                 served until another replica has replaced it"
            );
        }
        Ok(())
    }

    /// Returns the segments that have an intact batch of this `content` at `offsets`.
    fn segments_with(&self, offsets: &Range<Offset>, content: Content) -> io::Result<Vec<Arc<Segment>>> {
        let (list, end, mut found) = (self.shared.segments.load(), self.active.end(self.next_offset), Vec::new());
        for segment in list.from(offsets.start).iter().take_while(|segment| segment.base_offset < offsets.end) {
            match has_content(segment, segment.bytes_before(end), offsets, content) {
                Ok(true) => found.push(Arc::clone(segment)),
                Err(BatchHeaderScanError::Io(error)) if !is_loss(&error) && !is_unreadable(&error) => {
                    return Err(error);
                }
                // The scrubber finds damage by itself.
                _ => {}
            }
        }
        Ok(found)
    }
}

fn has_content(
    segment: &Segment,
    size: u32,
    offsets: &Range<Offset>,
    content: Content,
) -> Result<bool, BatchHeaderScanError> {
    let mut scan = segment.scan(segment.start_for(offsets.start.max(segment.base_offset), size)?, size);
    while let Some(batch) = scan.next()?.filter(|batch| batch.header.base_offset < offsets.end) {
        if batch.header.next_offset() > offsets.start && batch.is_intact(segment)? {
            let found = if batch.given_up(segment)?.is_some() { Content::Markers } else { Content::Original };
            if found == content {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
