//! Sets aside old segment files that somebody has put back after a compaction or an unclean repair has replaced them.
//!
//! Such a file would hide the rest of the segment that has its offsets now, and the replicas would differ.

use std::io;

use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::{quarantine, sealed_segments};
use crate::files::inventory::InventoryEntry;

/// Moves each segment file to `quarantine/` whose base offset lies inside a segment that the inventory lists.
/// Returns `true` if it has moved a file, which makes `listing` outdated.
pub(super) fn set_aside(opening: RecoveryContext<'_>, listing: &LogFileListing) -> io::Result<bool> {
    let mut has_moved = false;
    for entry in listing.inventory.entries.iter().filter(|entry| !entry.is_lost) {
        for base_offset in overlapping(opening, listing, entry)? {
            quarantine::take(opening, *base_offset)?;
            tracing::warn!(log = %opening.path.display(), segment = base_offset.0, replaced_by = entry.base.0,
                "a segment file was put back whose offsets another one has taken; it was moved to quarantine");
            has_moved = true;
        }
    }
    Ok(has_moved)
}

/// Returns the base offsets of the other files that begin before the last batch of the segment `entry` ends.
fn overlapping<'l>(
    opening: RecoveryContext<'_>,
    listing: &'l LogFileListing,
    entry: &InventoryEntry,
) -> io::Result<&'l [Offset]> {
    let (Ok(own), Ok(next)) = (listing.logs.binary_search(&entry.base), listing.logs.binary_search(&entry.end)) else {
        return Ok(&[]);
    };
    let within = listing.logs.get(own + 1..next).unwrap_or_default();
    // A listed file has been a part of the log, because an older version has let it in.
    if within.is_empty() || listing.inventory.within(&(entry.base..entry.end)).len() > 1 {
        return Ok(&[]);
    }
    let segment = opening.segment(entry.base)?;
    let end = if segment.file_len()? == entry.size { sealed_segments::end(&segment, entry.size)? } else { None };
    Ok(&within[..within.partition_point(|base| Some(*base) < end)])
}
