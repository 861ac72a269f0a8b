//! Sets aside old segment files that somebody has put back after a compaction or an unclean repair has replaced them.
//!
//! Such a file would hide the rest of the segment that has its offsets now, and the replicas would differ.

use std::io;

use record::{BatchHeader, Offset};

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::{quarantine, sealed_segments};
use crate::files::Durable;
use crate::files::inventory::{Inventory, InventoryEntry};
use crate::segment::Segment;
use crate::segment::batch_scan::find_batches;
use crate::segment::header_scan::LocatedBatch;

/// Moves each segment file to `quarantine/` whose offsets an earlier segment has taken. Returns `true` if it has moved
/// a file, which makes `listing` outdated.
pub(super) fn set_aside(opening: RecoveryContext<'_>, listing: &LogFileListing) -> io::Result<bool> {
    let (mut rest, mut has_moved) = (&listing.logs[..], false);
    while let Some((base, later)) = rest.split_first() {
        let returned = match listing.inventory.within(&(*base..*base + 1)) {
            [entry] if entry.end > entry.base && !entry.is_lost => by_inventory(opening, listing, entry)?,
            _ => by_batches(opening, listing, *base, later)?,
        };
        for base_offset in returned {
            quarantine::take(opening, *base_offset)?;
            tracing::warn!(log = %opening.path.display(), segment = base_offset.0, replaced_by = base.0,
                "a segment file was put back whose offsets another one has taken; it was moved to quarantine");
            has_moved = true;
        }
        rest = &later[returned.len()..];
    }
    Ok(has_moved)
}

/// Returns the base offsets of the other files that begin before the last batch of the segment `entry` ends.
fn by_inventory<'l>(
    opening: RecoveryContext<'_>,
    listing: &'l LogFileListing,
    entry: &InventoryEntry,
) -> io::Result<&'l [Offset]> {
    let (Ok(own), Ok(next)) = (listing.logs.binary_search(&entry.base), listing.logs.binary_search(&entry.end)) else {
        return Ok(&[]);
    };
    let within = listing.logs.get(own + 1..next).unwrap_or_default();
    // A listed file has been a part of the log, because an older version has let it in.
    let listed = listing.inventory.within(&(entry.base + 1..entry.end));
    if within.is_empty() || listed.iter().any(|other| !other.is_overwritten) {
        return Ok(&[]);
    }
    let segment = opening.segment(entry.base)?;
    let end = if segment.file_len()? == entry.size { sealed_segments::end(&segment, entry.size)? } else { None };
    Ok(&within[..within.partition_point(|base| Some(*base) < end)])
}

/// Returns the first of the `later` segments, as far as the one at `base` provably reaches over all of their offsets.
///
/// The last one may have further offsets, whose records a compaction has removed. Nothing proves that, but the file may
/// bring back deleted keys. So it is returned too, and those offsets count as lost.
fn by_batches<'l>(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    base: Offset,
    later: &'l [Offset],
) -> io::Result<&'l [Offset]> {
    // Only compactions and repairs merge segments, and never the active one.
    let Some((_, sealed @ [next, ..])) = later.split_last().filter(|_| listing.has_gaps) else { return Ok(&[]) };
    let segment = opening.segment(base)?;
    if sealed_segments::end(&segment, segment.file_len()?)? <= Some(*next) {
        return Ok(&[]);
    }
    let Some(reach) = proven_reach(&segment, *next)? else { return Ok(&[]) };
    let mut covered = 0;
    for other in sealed.iter().take_while(|other| **other < reach.next_offset()) {
        let (mut is_older, mut is_covered) = (true, true);
        visit_batches(&opening.segment(*other)?, |header, _| {
            // With a later epoch, the earlier file is the old one: from before a truncation.
            is_older &= header.base_offset >= reach.next_offset()
                || header.partition_leader_epoch <= reach.partition_leader_epoch;
            is_covered &= header.next_offset() <= reach.next_offset();
        })?;
        // A listed file has been a part of the log, because an older version has let it in.
        let may_be_merged = opening.config.is_compacted && listing.inventory.within(&(*other..*other + 1)).is_empty();
        if !is_older || !is_covered && !may_be_merged {
            break;
        }
        if !is_covered {
            note_loss(opening, base)?;
        }
        covered += 1;
    }
    Ok(&sealed[..covered])
}

/// Notes durably that the segment at `base` may lack batches up to the next one.
fn note_loss(opening: RecoveryContext<'_>, base: Offset) -> io::Result<()> {
    let mut inventory = Inventory::load(opening.disk(), opening.path)?;
    inventory.entries.retain(|entry| entry.base != base);
    let index = inventory.entries.partition_point(|entry| entry.base < base);
    inventory.entries.insert(index, InventoryEntry { is_lost: true, ..InventoryEntry::unknown(base) });
    inventory.store(opening.disk(), opening.path, Durable::Yes).map(drop)
}

/// Returns the last batch of `segment` if the segment provably reaches beyond `next`. One header is no proof, because
/// its base offset has no checksum. Neither are the batches of a later segment under a wrong name.
fn proven_reach(segment: &Segment, next: Offset) -> io::Result<Option<BatchHeader>> {
    let (mut first, mut previous, mut last) = (None, None, None);
    visit_batches(segment, |header, position| {
        first.get_or_insert(header.base_offset);
        previous = last.replace(LocatedBatch { position, header: *header, after_damage: false });
    })?;
    let Some(last) = last else { return Ok(None) };
    let indexed = sealed_segments::newest_batch(segment, last.end())?;
    let is_proved = indexed.is_some_and(|batch| batch.next_offset() > next)
        || first < Some(next) && previous.is_some_and(|batch| batch.header.next_offset() > next)
        || last.given_up(segment)?.is_some_and(|offsets| offsets.contains(&next));
    Ok(is_proved.then_some(last.header))
}

/// Calls `see` with the header and the position of each valid batch.
fn visit_batches(segment: &Segment, see: impl FnMut(&BatchHeader, u32)) -> io::Result<()> {
    let offsets = segment.base_offset..segment.offset_limit();
    find_batches(&*segment.log()?, 0, segment.file_len()?, offsets, true, see).map(drop)
}
