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

/// The number of offsets by which a placeholder begins below the log start offset. Records can be deleted up to the
/// middle of a batch, and the repair must be able to store that batch. With a larger one the log is copied instead.
const BATCH_OFFSETS_MAX: i64 = 1 << 20;

/// Puts empty segments, the *placeholders*, in the place of lost oldest ones, for a repair to fill. Otherwise the log
/// would begin behind them, and its followers would delete their records.
pub(super) fn restore_start(opening: RecoveryContext<'_>, listing: &mut LogFileListing) -> io::Result<()> {
    let Some(&first) = listing.logs.first() else { return Ok(()) };
    let lost = lost_oldest(opening, &listing.inventory, first);
    if lost.is_empty() {
        return Ok(());
    }
    assert!(lost.iter().map(|entry| entry.base).chain([first]).is_sorted_by(|a, b| a < b), "placeholders come first");

    let inventory = &mut listing.inventory;
    if inventory.entries.is_empty() {
        inventory.compacted_below = listing.compacted_below;
    }
    inventory.is_replicated = true;
    let below_first = inventory.entries.partition_point(|entry| entry.base < first);
    inventory.entries.splice(..below_first, lost.iter().copied());
    // First, so that no start takes the empty files for writes that a power failure has lost.
    inventory.store(opening.disk(), opening.path, Durable::Yes)?;

    for entry in lost.iter().rev() {
        opening.disk().open(&files::path(opening.path, entry.base, files::LOG), OpenMode::Create)?;
    }
    listing.logs.splice(..0, lost.iter().map(|entry| entry.base));
    Ok(())
}

/// Returns the entries of the lost segments in front of `first`, the oldest one that exists. Either the log directory
/// or the inventory proves the loss.
fn lost_oldest(opening: RecoveryContext<'_>, inventory: &Inventory, first: Offset) -> Vec<InventoryEntry> {
    if opening.is_aside || first <= opening.start {
        return Vec::new();
    }

    let listed = listed_at(inventory, opening.start..first);
    let inventory_proves_loss =
        inventory.is_replicated && listed.iter().any(|entry| entry.base < opening.durable_below);
    let Some(expected) = opening.expected_start.filter(|expected| *expected < first) else {
        return if inventory_proves_loss { listed } else { Vec::new() };
    };

    // The inventory may be gone, or not have the oldest segments yet.
    let mut lost = if inventory_proves_loss { listed } else { listed_at(inventory, expected..first) };
    let listed_from = lost.first().map_or(first, |entry| entry.base);
    if expected < listed_from {
        // A late start is the base offset of a segment, and so is the local start of a tiered log as a rule.
        let is_base = expected > opening.start || opening.config.is_tiered;
        let base = if is_base { expected } else { Offset((expected.0 - BATCH_OFFSETS_MAX).max(0)) };
        lost.insert(0, InventoryEntry { base, end: listed_from, size: 0, aborted_bytes: u64::MAX, is_lost: true });
    }
    lost
}

/// Returns the entries of the segments with records at `offsets`, marked as lost.
fn listed_at(inventory: &Inventory, offsets: Range<Offset>) -> Vec<InventoryEntry> {
    let below_end = inventory.within(&(Offset(0)..offsets.end)).iter();
    let overlapping = below_end.filter(|entry| entry.end.max(entry.base + 1) > offsets.start);
    overlapping.map(|entry| InventoryEntry { is_lost: true, ..*entry }).collect()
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
        // A compaction that the inventory has missed would have left `offset-gaps` with another offset.
        let is_outdated = listing.has_gaps && inventory.compacted_below != listing.compacted_below;
        (!is_outdated).then_some(true)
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
