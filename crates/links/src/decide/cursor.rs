//! [`Cursor`]: turns the batches of a source partition into those of its mirror, and notices accidents.
//!
//! A log can't change its past while one process leads it in one epoch. After any break a new cursor begins at
//! the mirror's last batch with records, and compares the source's log from there before it copies. Leader epochs alone
//! would not do: a new leader of the mirror doesn't know them, and a source that is restored from a snapshot uses them
//! again.

use std::ops::Range;

use record::{Batch, BatchHeader, Offset, detach_from_cluster, given_up_offsets, is_old_message, placeholder_marker};
use wire::messages::commit_link::{MirrorStop, stop_kind};

use super::topics::stop;
use crate::error::LinkError;

/// The size of one append in bytes. A portion stays in the CPU's cache from its first checksum until it is written.
const PORTION_BYTES: usize = 256 << 10;

/// The position of a mirror partition in the log of its source.
#[derive(Clone, Copy, Debug)]
pub struct Cursor {
    /// The offset of the next fetch.
    pub next: Offset,
    /// The end of the mirror's log, once the batches from [`Cursor::take`] are appended.
    pub log_end: Offset,
    /// The offset above which a gap in an uncompacted source is a [`CopyError::Gap`]; `None` if no gap is one.
    pub reports_gaps_above: Option<Offset>,
    /// The offset from which a marker of a salvage is a [`CopyError::GivenUp`]; `None` if none is one.
    pub reports_given_up_from: Option<Offset>,
    /// The mirror's last batch with records, until the source has shown the same one.
    expected: Option<BatchHeader>,
    /// The start of the mirror's log when the cursor was opened.
    log_start: Offset,
    /// `true` if the mirror had records before the present response.
    has_records: bool,
}

/// The end of a mirror's log.
#[derive(Clone, Debug)]
pub struct LogTail {
    /// The log start offset and the log end offset.
    pub offsets: Range<Offset>,
    /// The last batch that is no marker.
    pub last_batch: Option<BatchHeader>,
    /// `true` if the log starts where this broker has continued it after a loss.
    pub starts_after_loss: bool,
}

/// The effect that the compaction of a topic may have had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compaction {
    None,
    /// The source still has all tombstones that the mirror lacks.
    KeepsTombstones,
    MayHaveRemovedTombstones,
}

/// The reason why a partition copies nothing.
#[derive(Clone, Debug)]
pub enum CopyError {
    /// The mirror must stop.
    Accident(MirrorStop),
    /// The source may have lost the records at these offsets. The mirror passes them once its record says so.
    Gap(Range<Offset>),
    /// The source has given up these offsets. The mirror passes them once its record says so.
    GivenUp(Range<Offset>),
    /// A new cursor may succeed.
    Retry(LinkError),
}

impl CopyError {
    /// Returns whether a compaction at the source may be the cause, if the cursor has ruled one out.
    pub fn may_be_compaction(&self) -> bool {
        match self {
            CopyError::Accident(stop) => &*stop.kind == stop_kind::DIVERGED,
            CopyError::Gap(_) => true,
            CopyError::GivenUp(_) | CopyError::Retry(_) => false,
        }
    }
}

impl<E: Into<LinkError>> From<E> for CopyError {
    fn from(error: E) -> CopyError {
        CopyError::Retry(error.into())
    }
}

impl Cursor {
    /// Returns the cursor for a log with this `tail`, which needs no record below `begin`. `source` reaches from the
    /// source's log start offset to its high watermark.
    pub fn open(tail: LogTail, begin: Offset, source: Range<Offset>) -> Result<Cursor, CopyError> {
        let (log_end, needed) = (tail.offsets.end, tail.offsets.end.max(begin));
        if source.end < needed {
            let reason =
                format!("the source has lost records: it ends at offset {}, the mirror at {needed}", source.end);
            return Err(CopyError::Accident(stop(stop_kind::DIVERGED, reason)));
        }
        if source.start > needed {
            let reason = format!("the source has deleted offsets {needed} to {} before their copy", source.start.0 - 1);
            return Err(CopyError::Accident(stop(stop_kind::EXPIRED, reason)));
        }
        let first = source.start.max(begin);
        if tail.starts_after_loss && tail.offsets.start > first {
            let reason = format!("this cluster has lost the records below offset {}", tail.offsets.start);
            return Err(CopyError::Accident(stop(stop_kind::LOST, reason)));
        }
        let expected = tail.last_batch.filter(|batch| batch.next_offset() > first);
        let next = expected.map_or(needed, |batch| batch.base_offset.max(first));
        Ok(Cursor {
            next,
            log_end,
            reports_gaps_above: None,
            reports_given_up_from: None,
            expected,
            log_start: tail.offsets.start,
            has_records: !tail.offsets.is_empty(),
        })
    }

    /// Returns whether the source's log has been compared up to the mirror's end.
    pub fn is_confirmed(&self) -> bool {
        self.next >= self.log_end
    }

    /// Adds the mirror's batches for one portion of the response `fetched` to `out`, and leaves the rest of the
    /// response in `fetched`. After an error the cursor is of no further use.
    pub fn take(
        &mut self,
        fetched: &mut &[u8],
        is_aborted: &mut dyn FnMut(&Batch<'_>) -> bool,
        compaction: Compaction,
        out: &mut Vec<u8>,
    ) -> Result<(), CopyError> {
        let (from, mut rest) = (self.next, std::mem::take(fetched));
        for batch in record::batches(rest) {
            if out.len() >= PORTION_BYTES {
                *fetched = rest;
                break;
            }
            // The copy gets a new checksum, which would hide the damage.
            let batch = batch.ok().filter(Batch::crc_ok).ok_or_else(|| self.unreadable(rest))?;
            rest = &rest[batch.bytes().len()..];
            let header = batch.header();
            let has_records = !is_aborted(&batch) && !header.attributes.is_control() && header.record_count > 0;
            if header.next_offset() <= self.next {
                continue;
            }
            if header.base_offset < self.log_end {
                self.compare(&batch, has_records, compaction)?;
            } else {
                self.copy(&batch, has_records, compaction, out)?;
            }
            self.next = header.next_offset();
        }
        // An old message may be shorter than the header of a batch, and then looks like a batch that is cut off.
        if self.next == from && is_old_message(rest) {
            return Err(self.unreadable(rest));
        }
        if let Some(lost) = self.expected.take_if(|batch| batch.base_offset < self.next && from < self.next)
            && compaction == Compaction::None
        {
            let reason = format!("the source has lost the records at offset {}", lost.base_offset);
            return Err(CopyError::Accident(stop(stop_kind::DIVERGED, reason)));
        }
        if self.next > from {
            self.fill(out);
        }
        // Only now: one response shows the source's log at one moment, so its own gaps hide nothing from it.
        self.has_records |= fetched.is_empty() && self.log_end > self.log_start;
        Ok(())
    }

    /// Adds a marker to `out` if the log would end before the offset of the next fetch. That offset must lie between
    /// batches of the source.
    pub fn fill(&mut self, out: &mut Vec<u8>) {
        if self.log_end < self.next {
            out.extend(placeholder_marker(Offset(self.next.0 - 1)));
            self.log_end = self.next;
        }
    }

    /// Returns the error for the `bytes` at the next offset, which begin with no valid batch.
    fn unreadable(&self, bytes: &[u8]) -> CopyError {
        if is_old_message(bytes) {
            let reason = format!("the source has messages from before Kafka 0.11 at offset {}", self.next);
            return CopyError::Accident(stop(stop_kind::OLD_FORMAT, reason));
        }
        LinkError::at_source(format_args!("the batch at offset {} is damaged", self.next)).into()
    }

    /// Checks a batch of the source whose offsets the mirror has already.
    fn compare(&mut self, batch: &Batch<'_>, has_records: bool, compaction: Compaction) -> Result<(), CopyError> {
        let (header, is_compacted) = (batch.header(), compaction != Compaction::None);
        let fits = if !has_records {
            header.next_offset() <= self.log_end
        } else if let Some(own) = self.expected.take_if(|own| header.base_offset < own.next_offset()) {
            is_same_batch(&own, batch, is_compacted)
        } else {
            // The mirror's cleaner may have removed the batch, but never the last one of the log.
            is_compacted && header.next_offset() < self.log_end
        };
        if fits { Ok(()) } else { Err(diverged(header.base_offset)) }
    }

    fn copy(
        &mut self,
        batch: &Batch<'_>,
        has_records: bool,
        compaction: Compaction,
        out: &mut Vec<u8>,
    ) -> Result<(), CopyError> {
        let (header, from) = (batch.header(), self.next.max(self.log_end));
        let is_new_gap = self.reports_gaps_above.is_some_and(|noted| header.base_offset > from.max(noted));
        if is_new_gap && compaction == Compaction::None {
            return Err(CopyError::Gap(from..header.base_offset));
        }
        if self.reports_given_up_from.is_some_and(|noted| header.base_offset >= noted)
            && let Some(offsets) = given_up_offsets(batch)
        {
            return Err(CopyError::GivenUp(offsets.start.max(from)..offsets.end));
        }
        let has_gap = header.base_offset > from || lacks_records(header);
        if has_gap && self.has_records && compaction == Compaction::MayHaveRemovedTombstones {
            let reason = format!(
                "the source has compacted offset {from} and later ones, and the mirror was behind for longer than \
                 delete.retention.ms, so it may keep deleted keys"
            );
            return Err(CopyError::Accident(stop(stop_kind::COMPACTED, reason)));
        }
        if has_records {
            let at = out.len();
            out.extend_from_slice(batch.bytes());
            detach_from_cluster(&mut out[at..]);
        } else if header.attributes.is_control() {
            // A gap in its place would make followers that are behind copy a compacted log again.
            out.extend(placeholder_marker(header.last_offset()));
        } else {
            return Ok(());
        }
        self.log_end = header.next_offset();
        Ok(())
    }
}

fn lacks_records(header: &BatchHeader) -> bool {
    header.record_count <= header.last_offset_delta
}

/// Returns whether the mirror's batch `own` is a copy of `theirs`. Both sides compact by themselves.
fn is_same_batch(own: &BatchHeader, theirs: &Batch<'_>, is_compacted: bool) -> bool {
    let mut detached = theirs.bytes().to_vec();
    detach_from_cluster(&mut detached);
    let is_equal = Batch::parse(&detached).is_ok_and(|copy| copy.header().crc == own.crc);
    let is_rewritten = |header: &BatchHeader| lacks_records(header) || header.attributes.has_delete_horizon();
    let theirs = theirs.header();
    (own.base_offset, own.last_offset_delta) == (theirs.base_offset, theirs.last_offset_delta)
        && (is_equal || is_compacted && (is_rewritten(own) || is_rewritten(theirs)))
}

fn diverged(offset: Offset) -> CopyError {
    CopyError::Accident(stop(stop_kind::DIVERGED, format!("the source has other records at offset {offset}")))
}

#[cfg(test)]
mod tests;
