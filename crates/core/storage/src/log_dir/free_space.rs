//! A full disk is a state of a log directory, not a failure.
//!
//! Appends keep some bytes of the filesystem free, the reserve: an append that would touch them is refused before
//! anything has changed. So no write is torn for want of room, and the small files that deleting records needs still
//! fit. Fetches, retention, DeleteRecords and the deletion of topics continue, and appends are accepted again as soon
//! as there is room.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use host::Disk;

/// The default size in bytes of the reserve, the part of a filesystem that appends leave free.
const RESERVE_BYTES: u64 = 16 << 20;
/// The number of free bytes beyond the reserve at which a full disk accepts appends again.
const HYSTERESIS_BYTES: u64 = 16 << 20;

/// The reserve of a log directory's filesystem, and whether the disk counts as full.
#[derive(Debug)]
pub(crate) struct FreeSpaceReserve {
    reserve_bytes: AtomicU64,
    is_full: AtomicBool,
}

impl Default for FreeSpaceReserve {
    fn default() -> FreeSpaceReserve {
        FreeSpaceReserve { reserve_bytes: AtomicU64::new(RESERVE_BYTES), is_full: AtomicBool::new(false) }
    }
}

impl FreeSpaceReserve {
    pub(crate) fn set_reserve_bytes(&self, bytes: u64) {
        self.reserve_bytes.store(bytes, Ordering::Relaxed);
    }

    fn reserve_bytes(&self) -> u64 {
        self.reserve_bytes.load(Ordering::Relaxed)
    }

    /// Returns whether the disk counts as full: an append was refused for want of room, and there has been no space
    /// since.
    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    /// Checks that the filesystem of `dir` has room for `bytes` more, besides the reserve that appends must leave free.
    ///
    /// # Errors
    /// `StorageFull` if it has no such room.
    pub(crate) fn check(&self, disk: &Disk, dir: &Path, bytes: u64) -> io::Result<()> {
        let available = disk.available_bytes(dir)?;
        if available < bytes.saturating_add(self.reserve_bytes()) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.note_available(dir, available);
        Ok(())
    }

    /// Returns the number of bytes that must be freed before the filesystem of `dir` no longer counts as low on space.
    /// It is short with less than a twentieth of its size free beyond the reserve, but never with 8 GiB, and always
    /// with less than 32 MiB.
    pub(crate) fn shortage(&self, disk: &Disk, dir: &Path) -> io::Result<u64> {
        let margin = (disk.total_bytes(dir)? / 20).clamp(2 * HYSTERESIS_BYTES, 8 << 30);
        let missing = self.reserve_bytes().saturating_add(margin).saturating_sub(disk.available_bytes(dir)?);
        // A quota may refuse appends although the filesystem has room.
        Ok(missing.max(self.is_full().into()))
    }

    /// Notes that an append was refused for want of space, so that the disk counts as full.
    pub(crate) fn note_full(&self, dir: &Path) {
        // Relaxed is enough: the flag guards no other data, and each append checks the free space itself.
        if !self.is_full.swap(true, Ordering::Relaxed) {
            tracing::warn!(dir = %dir.display(), "the disk is full: appends are refused until there is space");
        }
    }

    /// Notes that the filesystem has `available` free bytes. If these are at least the reserve and 16 MiB more, the
    /// disk no longer counts as full, and appends are accepted.
    pub(crate) fn note_available(&self, dir: &Path, available: u64) {
        // Without the margin the state would change with each segment that is written or removed.
        let is_enough = available >= self.reserve_bytes().saturating_add(HYSTERESIS_BYTES);
        if is_enough && self.is_full() && self.is_full.swap(false, Ordering::Relaxed) {
            tracing::info!(dir = %dir.display(), available, "the disk has space again: appends are accepted");
        }
    }
}
