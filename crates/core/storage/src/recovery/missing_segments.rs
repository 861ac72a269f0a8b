//! Tells segments that were removed or shortened from the work of retention and compaction.

use std::io;
use std::ops::Range;

use host::OpenMode;
use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::transaction_index;
use crate::files::inventory::{Inventory, InventoryEntry};
use crate::files::{self, Durable};
use crate::segment::Segment;

/// The largest gap between two segments that counts as a loss without an inventory. A follower begins a segment behind
/// a gap of its leader only if that has about 2^31 offsets.
const MISSING_OFFSETS_MAX: i64 = 1 << 30;

/// Puts empty segments in the place of lost oldest ones, for a repair to fill. Otherwise the log would begin behind
/// them, and its followers would delete their copies.
pub(super) fn restore_start(opening: RecoveryContext<'_>, listing: &mut LogFileListing) -> io::Result<()> {
    let (disk, first) = (opening.disk(), listing.logs.first().copied().unwrap_or_default());
    let is_lost = |entry: &InventoryEntry| entry.base < first && entry.end.max(entry.base + 1) > opening.start;
    if opening.is_aside
        || first <= opening.start
        || !listing.inventory.is_replicated
        || !listing.inventory.entries.iter().any(|entry| is_lost(entry) && entry.base < opening.durable_below)
    {
        return Ok(());
    }
    let mut bases = Vec::new();
    for entry in listing.inventory.entries.iter_mut().filter(|entry| is_lost(entry)) {
        entry.is_lost = true;
        bases.push(entry.base);
    }
    // First, so that no start takes the empty files for writes that a power failure has lost.
    listing.inventory.store(disk, opening.path, Durable::Yes)?;
    for base in bases.iter().rev() {
        disk.open(&files::path(opening.path, *base, files::LOG), OpenMode::Create)?;
    }
    listing.logs.splice(..0, bases);
    Ok(())
}

/// Returns the end of the last durable segment that is known to be lost. A crash has taken nothing below.
pub(super) fn known_below(listing: &LogFileListing) -> Offset {
    let lost = listing.inventory.entries.iter().filter(|entry| entry.is_lost);
    let mut ends = lost.filter(|entry| entry.end > entry.base).map(|entry| entry.end);
    ends.rfind(|end| Some(end) <= listing.logs.last()).unwrap_or_default()
}

/// Takes the segments from the `active` one on out of the inventory, because they get other sizes. It lists them after
/// a crash during a truncation.
pub(super) fn unlist_from(opening: RecoveryContext<'_>, listing: &LogFileListing, active: Offset) -> io::Result<()> {
    let sealed = listing.inventory.within(&(Offset(0)..active));
    if sealed.len() == listing.inventory.entries.len() {
        return Ok(());
    }
    let inventory = Inventory { entries: sealed.to_vec(), ..listing.inventory };
    inventory.store(opening.disk(), opening.path, Durable::Yes).map(drop)
}

/// Marks `segment`, which has `size` bytes, as damaged if nothing explains the `gap` behind its last batch.
pub(super) fn judge_gap(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    (segment, size): (&Segment, u32),
    gap: Range<Offset>,
) -> io::Result<()> {
    let is_lost = match by_inventory(listing, &(segment.base_offset..gap.end), size) {
        Some(known) => known,
        None => size == 0 && !listing.has_gaps || by_offsets(opening, listing, &gap)?,
    };
    if !is_lost {
        return Ok(());
    }
    tracing::error!(log = %opening.path.display(), from = gap.start.0, to = gap.end.0,
        "the log has no records between these offsets, because a segment was removed or shortened");
    segment.note_missing_end();
    transaction_index::adopt_orphans(listing, segment, &gap)
}

/// Returns whether the segment at `offsets` has lost batches; `None` if the inventory doesn't tell.
fn by_inventory(listing: &LogFileListing, offsets: &Range<Offset>, size: u32) -> Option<bool> {
    let inventory = &listing.inventory;
    let bytes: u64 = inventory.within(offsets).iter().map(|entry| u64::from(entry.size)).sum();
    if inventory.has_loss(offsets) || listing.has_other_size(offsets.start, size) {
        Some(true)
    } else if bytes > size.into() {
        (inventory.compacted_below == listing.compacted_below).then_some(true)
    } else {
        inventory.covering(offsets).map(|_| false)
    }
}

/// Returns whether no compaction or leader can have left the `gap`.
fn by_offsets(opening: RecoveryContext<'_>, listing: &LogFileListing, gap: &Range<Offset>) -> io::Result<bool> {
    // All gaps of Kafka are allowed, but an uncompacted topic should have none.
    let is_inherited =
        opening.dir.session().has_foreign_logs() && !opening.config.is_compacted && gap.end <= listing.compacted_below;
    if gap.end <= listing.compacted_below && !is_inherited || gap.end - gap.start > MISSING_OFFSETS_MAX {
        return Ok(false);
    }
    // `offset-gaps` doesn't describe the compactions of Kafka.
    let may_be_compacted = is_inherited
        || listing.has_gaps_anywhere
        || listing.compacted_below == Offset(0) && opening.config.is_compacted
        || opening.dir.checkpoints().compacted_to(opening.files.name())? >= Some(gap.end);
    if !may_be_compacted {
        return Ok(true);
    }
    tracing::warn!(log = %opening.path.display(), from = gap.start.0, to = gap.end.0,
        "the log has no records between these offsets, perhaps because a segment was removed; readers pass the gap");
    Ok(false)
}
