//! Verifies a segment: the batches that are not known to be valid, the indexes, and the damage that was found earlier.

use std::io;

use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::stored_damage;
use super::verification_start::{SegmentVerificationStart, TrustedSegmentPrefix};
use crate::segment::batch_scan::{DamagedBytes, ValidBatchExtent, find_batches};
use crate::segment::index::{IndexEntry, OffsetIndexEntry, SparseIndex, TimeIndexEntry};
use crate::segment::indexer::SegmentIndexer;
use crate::segment::{Damage, Segment};

/// A segment whose valid batches and damage are known, and the entries that its indexes lack.
pub(super) struct VerifiedSegment {
    pub(super) segment: Segment,
    pub(super) len: u32,
    pub(super) extent: ValidBatchExtent,
    pub(super) found: Vec<Damage>,
    pub(super) indexer: SegmentIndexer,
    offsets_kept: u32,
    times_kept: u32,
    offsets: Vec<OffsetIndexEntry>,
    times: Vec<TimeIndexEntry>,
}

/// Finds the valid batches in the part of the segment that `trusted` doesn't exempt from verification. Their offsets
/// are below `limit`, if there is one. Changes nothing.
pub(super) fn read(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base_offset: Offset,
    limit: Option<Offset>,
    trusted: TrustedSegmentPrefix,
) -> io::Result<VerifiedSegment> {
    let segment = opening.segment(base_offset)?;
    let len = segment.file_len()?;
    let (known, trusted) = match stored_damage::known(opening, listing, &segment, len)? {
        Some(known) => (known, trusted),
        // A list of damage that contradicts the segment shows that its bytes have changed.
        None => (Vec::new(), TrustedSegmentPrefix::Nothing),
    };
    let segment = segment.with_damage(known);
    let start = SegmentVerificationStart::find(opening, &segment, len, trusted)?;
    let limit = limit.unwrap_or(segment.offset_limit()).min(segment.offset_limit());
    let SegmentVerificationStart { position, offset, mut indexer, offsets_kept, times_kept, mut offsets, mut times } =
        start;
    let extent = find_batches(&*segment.log()?, position, len, offset..limit, listing.has_gaps, |header, position| {
        let (entry, time) = indexer.pass(header, position);
        offsets.extend(entry);
        times.extend(time);
    })?;
    let before =
        segment.damage().iter().copied().filter(|damage| damage.end() <= position && damage.position < position);
    let damaged = |DamagedBytes { bytes, .. }: &DamagedBytes| Damage {
        segment: base_offset,
        position: bytes.start,
        len: bytes.end - bytes.start,
    };
    let found = before.chain(extent.damage.iter().map(damaged)).collect();
    Ok(VerifiedSegment { segment, len, extent, found, indexer, offsets_kept, times_kept, offsets, times })
}

/// Returns all bytes of the segment that belong to no valid batch, also those at its end.
pub(super) fn damage_in(segment: &Segment, len: u32, has_gaps: bool) -> io::Result<Vec<DamagedBytes>> {
    let offsets = segment.base_offset..segment.offset_limit();
    let mut extent = find_batches(&*segment.log()?, 0, len, offsets, has_gaps, |_, _| ())?;
    extent
        .damage
        .extend((extent.end < len).then_some(DamagedBytes { bytes: extent.end..len, offset: extent.next_offset }));
    Ok(extent.damage)
}

impl VerifiedSegment {
    /// Notes that the next segment begins at the offset `next`. Bytes after the last valid batch then count as damage,
    /// and so do missing batches. The time index gets the largest timestamp, like that of every sealed segment.
    pub(super) fn seal_at(&mut self, next: Offset) {
        let position = self.extent.end;
        if position < self.len || self.extent.next_offset < next {
            self.found.push(Damage { segment: self.segment.base_offset, position, len: self.len - position });
        }
        self.times.extend(self.indexer.time_entry());
    }

    /// Stores the damage of the segment, and writes the index entries that are missing or wrong.
    pub(super) fn settle(
        self,
        opening: RecoveryContext<'_>,
        listing: &LogFileListing,
    ) -> io::Result<(Segment, SegmentIndexer)> {
        // The damage is stored first. The new index entries lie behind it, and the next start trusts what they cover.
        stored_damage::remember(opening, listing, &self.segment, &self.found)?;
        complete(&self.segment.offset_index, self.offsets_kept, &self.offsets)?;
        complete(&self.segment.time_index, self.times_kept, &self.times)?;
        Ok((self.segment.with_damage(self.found), self.indexer))
    }
}

fn complete<E: IndexEntry>(index: &SparseIndex<E>, kept: u32, added: &[E]) -> io::Result<()> {
    if !index.has_exactly(kept) || !added.is_empty() {
        index.unshare()?;
    }
    if !index.has_exactly(kept) {
        index.keep_first(kept)?;
    }
    index.append(added)
}
