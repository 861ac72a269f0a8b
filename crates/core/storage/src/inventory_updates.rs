//! Keeps the [`Inventory`] of a log up to date.
//!
//! New segments enter it at leisure. Segments that the broker removes or rewrites must leave it first, durably, or a
//! start would report them as lost.

use std::io;
use std::ops::Range;

use record::Offset;

use crate::files::inventory::{Inventory, InventoryEntry};
use crate::files::{self, Durable, offset_gaps};
use crate::log_position::LogPosition;
use crate::segment::Segment;
use crate::shared_log::{InventoryVersion, SealedSegmentsLock, SharedLog};

/// Segments leave the inventory in about this many steps. With one for each, the cost would be quadratic.
const WRITES_PER_COMPACTION: usize = 16;

impl SharedLog {
    /// Writes the inventory if the log has changed since the last call.
    pub(crate) fn update_inventory(&self, sealed: &mut SealedSegmentsLock) -> io::Result<()> {
        let list = self.segments.load_full();
        let version = InventoryVersion {
            segments: list.all().len(),
            durable_segment: self.listed_end(sealed).segment,
            is_replicated: list.all()[0].files().has_other_copy(),
        };
        if sealed.inventory.map_or(version.segments > 1, |written| written != version)
            && self.store_inventory(sealed)?
        {
            sealed.inventory = Some(version);
        }
        Ok(())
    }

    /// Writes the inventory. Returns `false` if a full disk has kept segments out of it.
    pub(crate) fn store_inventory(&self, sealed: &mut SealedSegmentsLock) -> io::Result<bool> {
        self.store_inventory_without(sealed, Offset(0)..Offset(0))
    }

    /// Writes the inventory without the segments that begin at `leaving`. The caller syncs the log's directory.
    pub(crate) fn store_inventory_without(
        &self,
        sealed: &mut SealedSegmentsLock,
        leaving: Range<Offset>,
    ) -> io::Result<bool> {
        (sealed.inventory, sealed.unlisted) = (None, Range::default());
        let (list, durable_end) = (self.segments.load_full(), self.listed_end(sealed).offset);
        let log = list.all()[0].files();
        let (old, mut entries) = (Inventory::load(log.disk(), log.dir())?, Vec::new());
        for pair in list.all().windows(2).filter(|pair| !leaving.contains(&pair[0].base_offset)) {
            let (segment, end) = (&pair[0], pair[1].base_offset);
            let listed = old.within(&(segment.base_offset..end));
            let first_own = entries.len();
            if segment.is_damaged() {
                entries.extend(damaged_entries(segment, listed));
            } else if !segment.is_removed() && (end <= durable_end || !listed.is_empty()) {
                entries.push(entry(segment, end, listed.first())?);
            }
            // The doubt must outlast the note beside the index.
            if let Some(own) = entries.get_mut(first_own).filter(|_| segment.transactions.is_doubtful()) {
                own.aborted_bytes = u64::MAX;
            }
        }
        if entries.is_empty() && old.entries.is_empty() {
            return Ok(true);
        }
        let compacted_below = offset_gaps::compacted_below(log.disk(), log.dir())?;
        let new = Inventory { compacted_below, is_replicated: log.has_other_copy(), entries };
        // The entries of damaged segments can't be made again from their files.
        let durable = if list.all().iter().any(|segment| segment.is_damaged()) { Durable::Yes } else { Durable::No };
        if new == old { Ok(true) } else { new.store(log.disk(), log.dir(), durable) }
    }

    /// Notes durably that the log may have gaps below `end`. That outdates the sizes in the inventory, so known losses
    /// enter it first.
    pub(crate) fn allow_gaps_below(&self, sealed: &mut SealedSegmentsLock, end: Offset) -> io::Result<()> {
        let list = self.segments.load_full();
        if list.all().iter().any(|segment| segment.missing().is_some()) {
            self.store_inventory(sealed)?;
        }
        let log = list.all()[0].files();
        offset_gaps::allow_below(log.disk(), log.dir(), end)?;
        self.store_inventory(sealed).map(drop)
    }

    /// Returns the base offsets of the segments from `first` to `last`, and of some that a compaction rewrites next.
    pub(crate) fn with_next_segments(&self, first: Offset, last: Offset) -> Range<Offset> {
        let list = self.segments.load();
        let next = list.from(last)[1..].iter().take(list.all().len().div_ceil(WRITES_PER_COMPACTION));
        first..next.take_while(|segment| !segment.is_damaged()).last().map_or(last, |segment| segment.base_offset) + 1
    }

    /// Returns the position below which segments are listed. A closed log is about to be synced.
    fn listed_end(&self, sealed: &SealedSegmentsLock) -> LogPosition {
        if sealed.is_closed { self.end.load() } else { self.durable_end.load() }
    }
}

/// Durably lets the damaged `segment` get `size` bytes. Its entry stays, because it tells what the segment had.
pub(crate) fn allow_size(segment: &Segment, size: u32) -> io::Result<()> {
    let (disk, dir) = (segment.files().disk(), segment.files().dir());
    let mut inventory = Inventory::load(disk, dir)?;
    let differs = |entry: &&mut InventoryEntry| entry.base == segment.base_offset && entry.size != size;
    let Some(entry) = inventory.entries.iter_mut().find(differs) else { return Ok(()) };
    entry.size = size;
    inventory.store(disk, dir, Durable::Yes).map(drop)
}

/// Returns the entries of a damaged segment. Only those that are `listed` tell what it had.
fn damaged_entries(segment: &Segment, listed: &[InventoryEntry]) -> Vec<InventoryEntry> {
    let known = if listed.is_empty() { &[InventoryEntry::unknown(segment.base_offset)] } else { listed };
    known.iter().map(|entry| InventoryEntry { is_lost: segment.missing().is_some(), ..*entry }).collect()
}

fn entry(segment: &Segment, end: Offset, listed: Option<&InventoryEntry>) -> io::Result<InventoryEntry> {
    let (base, size, disk) = (segment.base_offset, segment.sealed_size().unwrap_or_default(), segment.files().disk());
    let path = |extension| files::path(segment.files().dir(), base, extension);
    let listed = listed.filter(|old| !old.is_lost);
    // Somebody may have removed the files unnoticed.
    let known_bytes = segment.transactions.known_bytes();
    let aborted_bytes = match listed.filter(|old| (old.base, old.end, old.size) == (base, end, size)) {
        Some(old) => old.aborted_bytes,
        None if known_bytes > 0 => known_bytes,
        None if disk.exists(&path(files::TXN_INDEX))? => disk.metadata_len(&path(files::TXN_INDEX))?,
        None if disk.exists(&path(files::LOG))? => 0,
        None => u64::MAX,
    };
    Ok(InventoryEntry { base, end, size, aborted_bytes, is_lost: false })
}
