//! The file `sealed-segments` in the directory of a log: the inventory of its sealed, durable segments (ADR 47).
//!
//! ```text
//! 1f0c33a9            CRC-32C of everything below, in hex
//! 0                   the version of the format
//! 2                   the number of lines that follow
//! 1500 true           the offset in `offset-gaps`; whether the partition is replicated, tiered or a mirror
//! 0 700 4096 0 false  base offset, next base offset, sizes of `.log` and `.txnindex`, whether batches are lost
//! ```
//!
//! A line of 0.40.0 may have a further word, which is ignored.

use std::io;
use std::ops::Range;
use std::path::Path;

use deletion::{DirKind, Reason, delete_file};
use host::{Disk, OpenMode};
use record::Offset;

use super::checkpoint::{self, number};
use super::io_errors::is_storage_full;
use crate::files::{self, Durable};

/// The segments that a log must have. It may have more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    /// The offset in `offset-gaps`. The sizes of the entries are outdated if that file has another one.
    pub(crate) compacted_below: Offset,
    pub(crate) is_replicated: bool,
    /// The segments in ascending order.
    pub(crate) entries: Vec<InventoryEntry>,
}

/// A segment as it was before any loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct InventoryEntry {
    pub(crate) base: Offset,
    /// The base offset of the next segment; `base` if nothing is known about the segment but that it exists.
    pub(crate) end: Offset,
    pub(crate) size: u32,
    /// The size of its index of aborted transactions in bytes; `u64::MAX` if that is unknown.
    pub(crate) aborted_bytes: u64,
    /// `true` if batches are known to be missing.
    pub(crate) is_lost: bool,
}

impl Inventory {
    /// Reads the inventory of the log in `dir`. It is empty if the file is missing or damaged.
    pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<Inventory> {
        let bytes = files::read_if_there(disk, &dir.join(files::INVENTORY))?;
        Ok(bytes.as_deref().and_then(Inventory::decode).unwrap_or_default())
    }

    /// Replaces the file. After a sync of `dir`, no crash brings the old one back. Returns `false` if the disk is full:
    /// the file then has nothing that is outdated, but may lack entries.
    pub(crate) fn store(&self, disk: &Disk, dir: &Path, durable: Durable) -> io::Result<bool> {
        if self.entries.is_empty() {
            return Inventory::remove(disk, dir).map(|()| true);
        }
        match files::replace(disk, &dir.join(files::INVENTORY), &self.encode(), durable) {
            Err(error) if is_storage_full(&error) => self.overwrite(disk, dir).map(|()| false),
            // Somebody has removed the whole log, for which the disk is not to blame.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
            stored => stored.map(|()| true),
        }
    }

    /// Updates the entries that the file has, in place. Removes the file if even that needs room, because retention
    /// must be able to free the disk.
    fn overwrite(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let (old, mut new) = (Inventory::load(disk, dir)?, self.clone());
        new.entries.retain(|entry| !old.within(&(entry.base..entry.base + 1)).is_empty());
        if old.entries.is_empty() || new == old {
            return Ok(());
        }
        let (file, bytes) = (disk.open(&dir.join(files::INVENTORY), OpenMode::ReadWrite)?, new.encode());
        let written = file.write_all_at(&bytes, 0).and_then(|()| file.set_len(bytes.len() as u64));
        match written.and_then(|()| file.sync_data()) {
            Err(error) if is_storage_full(&error) => {
                tracing::warn!(log = %dir.display(), "the disk has no room for the inventory of segments; a start \
                    before it is written again may not notice lost ones");
                Inventory::remove(disk, dir)
            }
            written => written,
        }
    }

    pub(crate) fn remove(disk: &Disk, dir: &Path) -> io::Result<()> {
        delete_file(disk, DirKind::Log, &dir.join(files::INVENTORY), &Reason::Outdated)
    }

    /// Returns the entries of the segments that begin at `offsets`.
    pub(crate) fn within(&self, offsets: &Range<Offset>) -> &[InventoryEntry] {
        let index = |offset| self.entries.partition_point(|entry| entry.base < offset);
        &self.entries[index(offsets.start)..index(offsets.end)]
    }

    /// Returns the entries at `offsets` if they describe all of these.
    pub(crate) fn covering(&self, offsets: &Range<Offset>) -> Option<&[InventoryEntry]> {
        let entries = self.within(offsets);
        let end = entries.iter().try_fold(offsets.start, |next, entry| (entry.base == next).then_some(entry.end));
        (end == Some(offsets.end)).then_some(entries)
    }

    /// Returns the entry that the file at `base` must fit, if that is known. Its size is 0 if no file is right there.
    /// `compacted_below` is the current offset in `offset-gaps`.
    pub(crate) fn written_at(&self, base: Offset, compacted_below: Offset) -> Option<InventoryEntry> {
        let entry = *self.within(&(Offset(0)..base + 1)).last().filter(|entry| base < entry.end)?;
        let size = if entry.base == base { entry.size } else { 0 };
        (self.compacted_below == compacted_below).then_some(InventoryEntry { size, ..entry })
    }

    /// Returns whether a loss is noted at `offsets`.
    pub(crate) fn has_loss(&self, offsets: &Range<Offset>) -> bool {
        self.within(offsets).iter().any(|entry| entry.is_lost)
    }

    fn encode(&self) -> Vec<u8> {
        let line = |&InventoryEntry { base, end, size, aborted_bytes, is_lost }| {
            format!("{base} {end} {size} {aborted_bytes} {is_lost}")
        };
        let mut lines = vec![format!("{} {}", self.compacted_below, self.is_replicated)];
        lines.extend(self.entries.iter().map(line));
        checkpoint::with_checksum(&checkpoint::encode(lines.iter()))
    }

    fn decode(bytes: &[u8]) -> Option<Inventory> {
        let lines = checkpoint::decode(checkpoint::without_checksum(bytes)?, |line| Some(line.to_owned()))?;
        let (compacted_below, is_replicated) = lines.first()?.split_once(' ')?;
        Some(Inventory {
            compacted_below: Offset(number(compacted_below)?),
            is_replicated: is_replicated.parse().ok()?,
            entries: lines[1..].iter().map(|line| InventoryEntry::decode(line)).collect::<Option<_>>()?,
        })
    }
}

impl InventoryEntry {
    /// Returns an entry that only says that a segment begins at `base`.
    pub(crate) fn unknown(base: Offset) -> InventoryEntry {
        InventoryEntry { base, end: base, size: 0, aborted_bytes: 0, is_lost: false }
    }

    fn decode(line: &str) -> Option<InventoryEntry> {
        let mut words = line.split(' ');
        Some(InventoryEntry {
            base: Offset(number(words.next()?)?),
            end: Offset(number(words.next()?)?),
            size: number(words.next()?)?,
            aborted_bytes: number(words.next()?)?,
            is_lost: words.next()?.parse().ok()?,
        })
    }
}
