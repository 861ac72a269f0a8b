//! Keeps the replicas equal when one of them has missed an unclean repair (ADR 47).
//!
//! Replicas compare only the ends of their logs, but a repair changes old segments. A replica that returns from a
//! snapshot, or after it was removed, may still have the given-up records. So the leader announces their offsets in a
//! marker at the end of the log, which such a replica copies before it is in sync. Its segment then counts as
//! overwritten, and is repaired from the others. So are all earlier ones if it has compacted with these records.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::{Batch, GivenUpAnnouncement, LeaderEpoch, Offset, ProducedBatch, ReplicatedBatches, Timestamp};

use super::{AppendError, AppendOutcomes, Log};
use crate::files::io_errors::is_unreadable;
use crate::files::offset_gaps;
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::segment::header_replay::replay;
use crate::transactions::is_loss;

/// The batches that an unclean repair may have outdated in a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    /// The given-up batches.
    Original,
    /// The markers of the repair.
    Markers,
    /// The rest that a compaction has left, even if that is nothing.
    Any,
}

impl Log {
    /// Appends a marker which tells the followers that the records at the earlier `offsets` are given up.
    pub fn announce_given_up(
        &mut self,
        offsets: &Range<Offset>,
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<(), AppendError> {
        let compacted_to = self.refusable(self.dir.compacted_to(self.name()))?.unwrap_or_default();
        let bytes = GivenUpAnnouncement { offsets: offsets.clone(), compacted_to }.to_batch();
        let marker = ProducedBatch::of_broker(&Batch::parse(&bytes).expect("the marker was just built"));
        self.append(&[marker], epoch, now, &mut AppendOutcomes::new())
    }

    /// Disowns the segments that still have records which the leader's `batches` announce as given up, or that lost
    /// others to them. Must be called before the batches are appended, so that no crash loses an announcement.
    ///
    /// `is_from_scratch` says that all of the log is a new copy, whose compactions have seen the markers instead.
    pub fn follow_announcements(
        &mut self,
        batches: &ReplicatedBatches<'_>,
        is_from_scratch: bool,
    ) -> Result<(), AppendError> {
        for announcement in batches.iter().filter_map(|batch| GivenUpAnnouncement::read(&batch)) {
            self.disown(&announcement.offsets, Content::Original)?;
            // Afterwards, because no compaction begins to use a disowned segment.
            if !is_from_scratch && self.config.is_compacted && self.refusable(self.has_compacted_with(&announcement))? {
                self.disown(&(Offset(0)..announcement.offsets.start), Content::Any)?;
            }
        }
        Ok(())
    }

    /// Returns whether a compaction may have used given-up records that none of the leader has.
    fn has_compacted_with(&self, announcement: &GivenUpAnnouncement) -> io::Result<bool> {
        let offsets = self.within_log(&announcement.offsets);
        // Unlike the checkpoint of the cleaner, this includes a compaction that has not ended.
        let compacted_below = offset_gaps::compacted_below(self.dir.disk(), self.files().dir())?;
        Ok(compacted_below.min(offsets.end) > announcement.compacted_to.max(offsets.start))
    }

    fn within_log(&self, offsets: &Range<Offset>) -> Range<Offset> {
        offsets.start.max(self.shared.log_start_offset())..offsets.end.min(self.next_offset)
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
            // Records that come back must be compacted, or a tombstone among them would leave the old values.
            let lowered =
                self.dir.lower_compacted_to(self.name(), offsets.start).and_then(|_| self.dir.write_checkpoints());
            if let Err(error) = self.refusable(lowered).and_then(|()| self.disown(&offsets, Content::Markers)) {
                tracing::error!(log = self.name(), from = offsets.start.0, to = offsets.end.0, %error,
                    "this replica may differ from its leader at these offsets; have it copied anew");
            }
        }
    }

    /// Durably marks each segment as overwritten that has `outdated` content at `offsets`.
    fn disown(&mut self, offsets: &Range<Offset>, outdated: Content) -> Result<(), AppendError> {
        let offsets = self.within_log(offsets);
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
        let segments = self.segments_with(offsets, outdated)?;
        let Some((first, last)) = segments.first().zip(segments.last()) else { return Ok(()) };
        for segment in &segments {
            match segment.sealed_size().expect("the segment was sealed") {
                // No size tells an empty file from the right one.
                0 => segment.note_missing_end(),
                size => {
                    let (replaced, marked) = (std::slice::from_ref(segment), Arc::new(segment.as_overwritten(size)));
                    self.shared.segments.rcu(|list| list.replacing(replaced, &marked).expect("the names are locked"));
                }
            }
        }
        // The old entries go first, because files of their sizes would count as the right ones.
        self.shared.store_inventory_without(&mut sealed, first.base_offset..last.base_offset + 1)?;
        self.shared.store_inventory(&mut sealed)?;
        tracing::error!(
            log = self.name(),
            from = offsets.start.0,
            to = offsets.end.0,
            segments = segments.len(),
            "this replica may differ from its leader at these offsets because of an unclean repair; their segments \
             aren't served until another replica has replaced them"
        );
        Ok(())
    }

    /// Returns the segments that have this `content` at `offsets`. Damaged batches don't count.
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
    if content == Content::Any {
        // A repair fetches all records of these anyway.
        return Ok(!segment.is_removed() && !segment.is_overwritten());
    }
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
