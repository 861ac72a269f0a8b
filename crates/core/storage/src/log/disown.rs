//! Marks segments that an unclean repair has outdated as overwritten, so that the scrubber replaces them from another
//! replica. They aren't served until then.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::Offset;

use super::{AppendError, Log};
use crate::files::io_errors::is_unreadable;
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::transactions::is_loss;

/// The batches that an unclean repair may have outdated in a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// The given-up batches.
    Original,
    /// The markers of the repair.
    Markers,
    /// Offsets without records, as a compaction leaves them.
    Gaps,
    /// The rest that a compaction has left, even if that is nothing.
    Any,
}

impl Log {
    /// Returns the part of `offsets` that the log has.
    pub(super) fn within_log(&self, offsets: &Range<Offset>) -> Range<Offset> {
        offsets.start.max(self.shared.log_start_offset())..offsets.end.min(self.next_offset)
    }

    /// Returns whether the log has intact batches with this `content` at `offsets`.
    pub(super) fn has(&self, offsets: &Range<Offset>, content: Content) -> Result<bool, AppendError> {
        let offsets = self.within_log(offsets);
        Ok(!offsets.is_empty() && !self.refusable(self.segments_with(&offsets, content))?.is_empty())
    }

    /// Durably marks each segment as overwritten that has `outdated` content at `offsets`.
    pub(super) fn disown(&mut self, offsets: &Range<Offset>, outdated: Content) -> Result<(), AppendError> {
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
        let segments = list.from(offsets.start);
        for (at, segment) in segments.iter().enumerate().take_while(|(_, one)| one.base_offset < offsets.end) {
            let (size, next) = (segment.bytes_before(end), segments.get(at + 1).map(|next| next.base_offset));
            let has_content = match content {
                // A repair fetches all records of these anyway.
                Content::Gaps | Content::Any if segment.is_removed() || segment.is_overwritten() => Ok(false),
                Content::Any => Ok(true),
                Content::Gaps => has_gaps(segment, size, next.unwrap_or(end.offset)),
                Content::Original | Content::Markers => has_batches(segment, size, offsets, content),
            };
            match has_content {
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

/// Returns whether the first `size` bytes of `segment` have fewer records than offsets up to `end`.
fn has_gaps(segment: &Segment, size: u32, end: Offset) -> Result<bool, BatchHeaderScanError> {
    let (mut scan, mut records) = (segment.scan(0, size), 0);
    while let Some(batch) = scan.next()? {
        records += i64::from(batch.header.record_count);
    }
    Ok(records < end - segment.base_offset)
}

fn has_batches(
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
