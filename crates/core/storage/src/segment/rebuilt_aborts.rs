//! Decides whether transactions that were found in the batches of a log can be trusted.
//!
//! A damaged abort marker leaves no entry, and a damaged commit marker adds its transaction to the producer's next one.
//! The index of a segment with such damage is *doubtful* until a repair writes the segment again. Consumers of
//! committed records then stop at the transactions that are open at the damage.
//!
//! The functions take the first `segments` of a log, of which the last one has `size` bytes.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::Offset;

use super::Segment;
use super::verified_parts::SegmentPart;
use crate::files::inventory::Inventory;
use crate::producers::{ProducerStates, snapshot};
use crate::transactions::{AbortedTransaction, encode_aborted};

/// Replaces the index of the last segment by the `entries` that were found in the batches, and notes all doubts.
pub(crate) fn replace_aborts(segments: &[Arc<Segment>], entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
    judge_aborts(segments, entries, size)?.into_iter().try_for_each(|earlier| earlier.transactions.doubt_and_note())?;
    last(segments).transactions.replace(entries)
}

/// Doubts the segments whose damage may have changed these `entries` of the last one. Returns the earlier ones.
pub(crate) fn judge_aborts<'a>(
    segments: &'a [Arc<Segment>],
    entries: &[AbortedTransaction],
    size: u32,
) -> io::Result<Vec<&'a Segment>> {
    let segment = last(segments);
    let damaged = if segment.transactions.is_doubtful() { Vec::new() } else { segment.damaged_offsets(size)? };
    let touches = |one: &AbortedTransaction| {
        damaged.iter().any(|offsets| one.first_offset < offsets.end && offsets.start <= one.last_offset)
    };
    // Such an entry would also make up for a missing one.
    if !damaged.is_empty() && (entries.iter().any(touches) || !segment.had_as_many(entries, size)?) {
        segment.transactions.doubt();
    }
    let first = entries.iter().map(|one| one.first_offset).min();
    let earlier = passed_damage(segments, first.unwrap_or(segment.base_offset))?;
    earlier.iter().for_each(|one| one.transactions.doubt());
    Ok(earlier)
}

/// Doubts the segments whose damage may hide the end of a transaction that seems open in `producers`. Neither a
/// snapshot nor a journal has the transactions at the offsets `replayed`.
pub(crate) fn judge_open(
    segments: &[Arc<Segment>],
    size: u32,
    producers: &ProducerStates,
    replayed: Range<Offset>,
) -> io::Result<()> {
    let Some(first) = producers.open_transactions().min().filter(|first| *first < replayed.end) else { return Ok(()) };
    let (mut damaged, active) = (passed_damage(segments, first.max(replayed.start))?, last(segments));
    // Only a start without any snapshot takes the time to verify the whole active segment.
    if replayed.start == Offset(0) && !active.is_damaged() && active.has_damage_from(first, size)? {
        damaged.push(active);
    }
    damaged.into_iter().try_for_each(|segment| segment.transactions.doubt_and_note())
}

/// Returns the segments before the last one that have damage from the offset `first` on, and no snapshot behind it.
fn passed_damage(segments: &[Arc<Segment>], first: Offset) -> io::Result<Vec<&Segment>> {
    let mut damaged = Vec::new();
    for pair in segments.windows(2).rev() {
        let (segment, end) = (&*pair[0], pair[1].base_offset);
        if end <= first || snapshot::load(segment.files.disk(), segment.files.dir(), end)?.is_some() {
            break;
        }
        if !segment.is_removed() && segment.has_damage_from(first, segment.sealed_size().unwrap_or_default())? {
            damaged.push(segment);
        }
    }
    Ok(damaged)
}

fn last(segments: &[Arc<Segment>]) -> &Segment {
    segments.last().expect("a log has a segment")
}

impl Segment {
    /// Returns whether invalid ones among the first `size` bytes may have had offsets from `first` on.
    pub(crate) fn has_damage_from(&self, first: Offset, size: u32) -> io::Result<bool> {
        Ok(self.damaged_offsets(size)?.last().is_some_and(|offsets| offsets.end > first))
    }

    /// Returns the offsets that the invalid ones among the first `size` bytes may have had.
    fn damaged_offsets(&self, size: u32) -> io::Result<Vec<Range<Offset>>> {
        let mut damaged = Vec::new();
        self.verify_parts(size, |part| {
            if let SegmentPart::Damage(offsets) = part {
                damaged.push(offsets);
            }
        })?;
        Ok(damaged)
    }

    /// Returns whether the inventory shows that the segment of `size` bytes had as many aborts as `entries`.
    fn had_as_many(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<bool> {
        let inventory = Inventory::load(self.files.disk(), self.files.dir())?;
        let listed = inventory.within(&(self.base_offset..self.base_offset + 1)).first();
        Ok(listed.is_some_and(|had| had.size == size && had.aborted_bytes == encode_aborted(entries).len() as u64))
    }
}
