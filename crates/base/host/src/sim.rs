//! A filesystem in memory, with a page cache that a power failure loses.
//!
//! Every change is recorded as a value and applied twice: at once to what programs see, and when a sync covers it to
//! what is durable. In between it is *pending*. A power failure keeps any subset of the pending changes that the
//! [`CrashModel`] allows. So a test can enumerate the states in which a crash may leave a disk:
//!
//! ```
//! # use ottla_host as host;
//! # use host::{Disk, OpenMode, SimDisk, sim::PowerLossOutcome};
//! # use std::path::Path;
//! let sim = SimDisk::new();
//! let disk = Disk::sim(sim.clone());
//! disk.open(Path::new("/f"), OpenMode::CreateNew)?.write_all_at(b"abc", 0)?;
//! for crashed in sim.crash_points() {
//!     for subset in crashed.subsets(4) {
//!         let _recovered = Disk::sim(crashed.power_failure(subset));
//!     }
//! }
//! # std::io::Result::Ok(())
//! ```
//!
//! A test that notes [`SimDisk::op_count`] beside each acknowledgement knows what was promised at each of these points.
//!
//! Not modelled are permissions, symbolic links, times, and the disk space of names and directories.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use rustix::io::Errno;

use crate::filesystem_types::{DirEntry, OpenMode, mix};

mod directory_tree;
mod fault_injection;
mod operations;
mod page_cache;
mod surviving_changes;

pub use fault_injection::{DiskFault, DiskOperationKind, InjectedDiskFailure};
pub use page_cache::CrashModel;
pub use surviving_changes::PowerLossOutcome;

use fault_injection::PlannedDiskFaults;
use operations::{DiskOperation, FilesystemChange, Inode, InodeRef, SimDirEntryName};
use page_cache::SimPageCache;

/// A simulated filesystem for [`crate::Disk::sim`]. Clones use the same one.
#[derive(Clone, Debug)]
pub struct SimDisk(Arc<Mutex<SimDiskState>>);

#[derive(Debug)]
struct SimDiskState {
    cache: SimPageCache,
    /// The state of the disk before the first recorded operation.
    base: SimPageCache,
    history: Vec<DiskOperation>,
    faults: PlannedDiskFaults,
    locked: BTreeSet<Inode>,
    /// The limit of the disk space for the contents of all files that have a name, in bytes.
    capacity_bytes: u64,
    /// For each file with reserved disk space, the length in bytes up to which the space is reserved.
    reserved: BTreeMap<Inode, u64>,
    has_filesystem_sync: bool,
}

impl Default for SimDisk {
    fn default() -> SimDisk {
        SimDisk::new()
    }
}

impl SimDisk {
    /// Returns an empty simulated disk that guarantees no more than POSIX after a power failure.
    pub fn new() -> SimDisk {
        SimDisk::with_crash_model(CrashModel::Posix)
    }

    /// Returns an empty simulated disk that gives the guarantees of `model` after a power failure.
    pub fn with_crash_model(model: CrashModel) -> SimDisk {
        SimDisk::from_cache(SimPageCache::new(model))
    }

    fn from_cache(cache: SimPageCache) -> SimDisk {
        let base = cache.clone();
        let (history, faults, locked) = (Vec::new(), PlannedDiskFaults::default(), BTreeSet::new());
        let state = SimDiskState {
            cache,
            base,
            history,
            faults,
            locked,
            capacity_bytes: CAPACITY_BYTES,
            reserved: BTreeMap::new(),
            has_filesystem_sync: true,
        };
        SimDisk(Arc::new(Mutex::new(state)))
    }

    /// Returns the number of recorded operations, which are changes and syncs, since the disk was created or
    /// [`SimDisk::forget_history`] was called. Reads don't count.
    pub fn op_count(&self) -> usize {
        self.state().history.len()
    }

    /// Returns the disk as it was after its first `ops` operations, with all pending changes: the state after a process
    /// was killed then. Open files, locks and faults are not copied.
    pub fn state_after(&self, ops: usize) -> SimDisk {
        let state = self.state();
        let mut cache = state.base.clone();
        state.history[..ops].iter().for_each(|op| cache.apply(op));
        SimDisk::from_cache(cache)
    }

    /// Returns copies of the disk as it was after 0, 1, 2 and so on recorded operations. See [`SimDisk::state_after`].
    pub fn crash_points(&self) -> impl Iterator<Item = SimDisk> + use<> {
        let (mut cache, history) = {
            let state = self.state();
            (state.base.clone(), state.history.clone())
        };
        let first = SimDisk::from_cache(cache.clone());
        std::iter::once(first).chain(history.into_iter().map(move |op| {
            cache.apply(&op);
            SimDisk::from_cache(cache.clone())
        }))
    }

    /// Removes all recorded operations, so that a long simulation doesn't keep every byte that it wrote.
    pub fn forget_history(&self) {
        let mut state = self.state();
        state.base = state.cache.clone();
        state.history.clear();
    }

    /// Returns the disk that the next process finds if the present one is killed now. The page cache still has the
    /// writes that no sync has covered.
    pub fn fork_after_process_crash(&self) -> SimDisk {
        SimDisk::from_cache(self.state().cache.clone())
    }

    /// Returns the number of changes that no sync has covered yet. [`PowerLossOutcome`] numbers them from 0, the oldest
    /// first.
    pub fn pending_count(&self) -> usize {
        self.state().cache.pending().len()
    }

    /// Returns the subsets of pending changes that are worth testing in a power failure: none, all, each change alone,
    /// all but each change, and `random` random ones with torn writes.
    pub fn subsets(&self, random: u64) -> impl Iterator<Item = PowerLossOutcome> + use<> {
        PowerLossOutcome::menu(self.pending_count(), random)
    }

    /// Returns the disk after a power failure that `subset` of the pending changes survived.
    pub fn power_failure(&self, subset: PowerLossOutcome) -> SimDisk {
        SimDisk::from_cache(self.state().cache.power_failure(subset))
    }

    /// Returns how often calls of this kind were made on this disk, failed ones included. Calls on the disk that it was
    /// copied from don't count.
    pub fn call_count(&self, kind: DiskOperationKind) -> u64 {
        self.state().faults.calls(kind)
    }

    /// Sets the disk space for the contents of all files that have a name. A disk that already holds more is full.
    /// Writes beyond the space are short and then fail with `ENOSPC`. Reservations fail, too, and so do new names on a
    /// full disk. Copies after a crash don't inherit the limit.
    pub fn set_capacity(&self, bytes: u64) {
        self.state().capacity_bytes = bytes;
    }

    /// Turns `syncfs` off, so that this disk can sync only single files, like FUSE.
    /// A copy of the disk after a simulated crash has `syncfs` again.
    #[must_use]
    pub fn without_filesystem_sync(self) -> SimDisk {
        self.state().has_filesystem_sync = false;
        self
    }

    /// Makes later calls on this disk fail, as `fault` describes.
    pub fn inject(&self, fault: DiskFault) {
        self.state().faults.plan(fault);
    }

    fn state(&self) -> MutexGuard<'_, SimDiskState> {
        self.0.lock()
    }

    fn file(&self, inode: Inode, how: OpenMode) -> SimFile {
        SimFile { disk: self.clone(), inode, writable: how != OpenMode::Read }
    }
}

/// The operations that [`crate::Disk`] offers, on the simulated disk.
impl SimDisk {
    pub(crate) fn open(&self, path: &Path, how: OpenMode) -> io::Result<SimFile> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Open)?;
        let place = state.cache.visible().locate(path)?;
        match state.cache.visible().entry(&place) {
            Some(_) if matches!(how, OpenMode::CreateNew | OpenMode::CreatePrivate) => Err(Errno::EXIST.into()),
            Some(entry) if entry.is_dir => Err(Errno::ISDIR.into()),
            Some(entry) => Ok(self.file(entry.inode, how)),
            None if matches!(how, OpenMode::Read | OpenMode::ReadWrite) => Err(Errno::NOENT.into()),
            None => {
                state.check_space_for(1)?;
                Ok(self.file(state.link(place, false), how))
            }
        }
    }

    pub(crate) fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::CreateDir)?;
        let mut ancestors: Vec<&Path> = path.ancestors().collect();
        while let Some(ancestor) = ancestors.pop() {
            match state.cache.visible().lookup(ancestor) {
                Ok(entry) if entry.is_dir => {}
                Ok(_) => return Err(if ancestors.is_empty() { Errno::EXIST } else { Errno::NOTDIR }.into()),
                Err(Errno::NOENT) => {
                    let place = state.cache.visible().locate(ancestor)?;
                    state.link(place, true);
                }
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(())
    }

    pub(crate) fn exists(&self, path: &Path) -> io::Result<bool> {
        match self.state().cache.visible().lookup(path) {
            Ok(_) => Ok(true),
            Err(Errno::NOENT) => Ok(false),
            Err(errno) => Err(errno.into()),
        }
    }

    pub(crate) fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Read)?;
        let dir = state.cache.visible().lookup_dir(path)?;
        let entries = state.cache.visible().entries(dir);
        Ok(entries.map(|(name, entry)| DirEntry { name: name.to_string(), is_dir: entry.is_dir }).collect())
    }

    pub(crate) fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Rename)?;
        if let Some(change) = state.cache.visible().check_rename(from, to)? {
            state.perform(DiskOperation::Change(change));
        }
        Ok(())
    }

    pub(crate) fn hard_link(&self, existing: &Path, new: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Link)?;
        let tree = state.cache.visible();
        let (file, place) = (tree.lookup(existing)?, tree.locate(new)?);
        if tree.entry(&place).is_some() {
            return Err(Errno::EXIST.into());
        }
        if file.is_dir {
            return Err(Errno::PERM.into());
        }
        state.check_space_for(1)?;
        let entry = InodeRef { link: state.cache.next_inode().0, ..file };
        state.perform(DiskOperation::Change(FilesystemChange::Link { place, entry }));
        Ok(())
    }

    pub(crate) fn link_count(&self, path: &Path) -> io::Result<u64> {
        let state = self.state();
        let tree = state.cache.visible();
        Ok(tree.link_count(tree.lookup(path)?.inode))
    }

    pub(crate) fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Remove)?;
        let place = state.cache.visible().locate(path)?;
        match state.cache.visible().entry(&place) {
            None => Err(Errno::NOENT.into()),
            Some(entry) if entry.is_dir => Err(Errno::ISDIR.into()),
            Some(entry) => {
                state.perform(DiskOperation::Change(FilesystemChange::Unlink { place, inode: entry.inode }));
                Ok(())
            }
        }
    }

    pub(crate) fn remove_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.faults.check(DiskOperationKind::Remove)?;
        let tree = state.cache.visible();
        let (inode, place) = (tree.lookup_dir(path)?, tree.locate(path)?);
        if tree.entries(inode).next().is_some() {
            return Err(Errno::NOTEMPTY.into());
        }
        state.perform(DiskOperation::Change(FilesystemChange::Unlink { place, inode }));
        Ok(())
    }

    /// Removes a directory with everything in it, one name per operation, the deepest first, as the operating system
    /// does. A fault may stop it at any of them.
    pub(crate) fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        let dir = state.cache.visible().lookup_dir(path)?;
        let mut names = state.cache.visible().below(dir);
        names.push((state.cache.visible().locate(path)?, dir));
        for (place, inode) in names {
            state.faults.check(DiskOperationKind::Remove)?;
            state.perform(DiskOperation::Change(FilesystemChange::Unlink { place, inode }));
        }
        Ok(())
    }

    pub(crate) fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        let dir = state.cache.visible().lookup_dir(path)?;
        state.sync(dir, DiskOperationKind::SyncDir)
    }

    pub(crate) fn has_filesystem_sync(&self) -> bool {
        self.state().has_filesystem_sync
    }

    pub(crate) fn sync_filesystem(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.cache.visible().lookup_dir(path)?;
        let verdict = state.faults.check(DiskOperationKind::SyncFilesystem);
        state.perform(if verdict.is_ok() { DiskOperation::SyncAll } else { DiskOperation::FailedSyncAll });
        verdict
    }

    /// Returns a text that identifies the simulated page cache. It changes with each power failure, which loses writes,
    /// but not when the process dies.
    pub(crate) fn cache_identity(&self, path: &Path) -> io::Result<String> {
        let state = self.state();
        state.cache.visible().lookup(path)?;
        Ok(format!("boot {}", state.cache.boots()))
    }

    /// Returns a number that depends on the content of the file or directory, because the simulated disk stores no
    /// times.
    pub(crate) fn fingerprint(&self, path: &Path) -> io::Result<u64> {
        let state = self.state();
        let tree = state.cache.visible();
        let entry = tree.lookup(path)?;
        let bytes = |sum: u64, bytes: &[u8]| bytes.iter().fold(sum, |sum, byte| mix(sum, u64::from(*byte)));
        Ok(match entry.is_dir {
            true => tree.entries(entry.inode).fold(1, |sum, (name, _)| bytes(sum, name.as_bytes())),
            false => bytes(2, tree.content(entry.inode)),
        })
    }

    pub(crate) fn metadata_len(&self, path: &Path) -> io::Result<u64> {
        let state = self.state();
        let entry = state.cache.visible().lookup(path)?;
        Ok(state.cache.visible().content(entry.inode).len() as u64)
    }

    pub(crate) fn available_bytes(&self, path: &Path) -> io::Result<u64> {
        let state = self.state();
        state.cache.visible().lookup(path)?;
        Ok(state.available_bytes())
    }

    pub(crate) fn total_bytes(&self, path: &Path) -> io::Result<u64> {
        let state = self.state();
        state.cache.visible().lookup(path)?;
        Ok(state.capacity_bytes)
    }

    /// Locks the file at `path` until the returned value is dropped. Creates the file if it is missing.
    pub(crate) fn lock(&self, path: &Path) -> io::Result<SimLock> {
        let inode = self.open(path, OpenMode::Create)?.inode;
        if !self.state().locked.insert(inode) {
            return Err(Errno::WOULDBLOCK.into());
        }
        Ok(SimLock { disk: self.clone(), inode })
    }
}

/// The disk space of a simulated disk in bytes, unless [`SimDisk::set_capacity`] changes it.
const CAPACITY_BYTES: u64 = 1 << 40;

/// The largest length of a file in bytes. It is limited because simulated files are in memory.
const FILE_BYTES_MAX: u64 = 1 << 32;

impl SimDiskState {
    fn perform(&mut self, op: DiskOperation) {
        self.cache.apply(&op);
        self.history.push(op);
    }

    fn link(&mut self, place: SimDirEntryName, is_dir: bool) -> Inode {
        let inode = self.cache.next_inode();
        let entry = InodeRef { inode, is_dir, link: 0 };
        self.perform(DiskOperation::Change(FilesystemChange::Link { place, entry }));
        inode
    }

    fn available_bytes(&self) -> u64 {
        match self.capacity_bytes {
            CAPACITY_BYTES => CAPACITY_BYTES,
            capacity => capacity.saturating_sub(self.cache.visible().bytes(|inode| self.space_of(inode))),
        }
    }

    /// Returns the disk space in bytes that a file takes: its length, or its reserved space if that is larger.
    fn space_of(&self, inode: Inode) -> u64 {
        let len = self.cache.visible().content(inode).len() as u64;
        len.max(self.reserved.get(&inode).copied().unwrap_or(0))
    }

    fn check_space_for(&self, bytes: u64) -> io::Result<()> {
        if bytes > self.available_bytes() { Err(Errno::NOSPC.into()) } else { Ok(()) }
    }

    /// Returns how many bytes of a write of `len` bytes at `position` fit on the disk, or `usize::MAX` if all do. Bytes
    /// within the space that the file already takes always fit.
    fn space_for_write(&self, inode: Inode, position: u64, len: u64) -> io::Result<usize> {
        let present = self.space_of(inode);
        let growth = position.saturating_add(len).saturating_sub(present);
        let available = self.available_bytes();
        if growth <= available {
            return Ok(usize::MAX);
        }
        let fits = (present + available).saturating_sub(position);
        if fits == 0 { Err(Errno::NOSPC.into()) } else { Ok(fits as usize) }
    }

    /// Syncs the file or directory `inode`, unless a fault was planned for calls of this `kind`. Then the changes since
    /// the last sync are lost at the next power failure, because the kernel marks the pages as clean all the same.
    fn sync(&mut self, inode: Inode, kind: DiskOperationKind) -> io::Result<()> {
        let verdict = self.faults.check(kind);
        // A failed sync is recorded, too, because it changes what a power failure leaves.
        self.perform(if verdict.is_ok() { DiskOperation::Sync(inode) } else { DiskOperation::FailedSync(inode) });
        verdict
    }
}

/// An open simulated file.
#[derive(Debug)]
pub(crate) struct SimFile {
    disk: SimDisk,
    inode: Inode,
    writable: bool,
}

impl SimFile {
    pub(crate) fn write_vectored_at(&self, slices: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        let state = &mut *self.writable()?;
        let limit = state.faults.check_transfer(DiskOperationKind::Write)?;
        let mut bytes: Vec<u8> = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
        bytes.truncate(limit.min(state.space_for_write(self.inode, position, bytes.len() as u64)?));
        if position.saturating_add(bytes.len() as u64) > FILE_BYTES_MAX {
            return Err(Errno::FBIG.into());
        }
        let written = bytes.len();
        if written > 0 {
            state.perform(DiskOperation::Change(FilesystemChange::Write {
                inode: self.inode,
                position,
                bytes: bytes.into(),
            }));
        }
        Ok(written)
    }

    pub(crate) fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let mut state = self.disk.state();
        let limit = state.faults.check_transfer(DiskOperationKind::Read)?;
        let content = state.cache.visible().content(self.inode);
        let start = usize::try_from(position).unwrap_or(usize::MAX).min(content.len());
        let count = buffer.len().min(content.len() - start).min(limit);
        buffer[..count].copy_from_slice(&content[start..start + count]);
        Ok(count)
    }

    pub(crate) fn len(&self) -> io::Result<u64> {
        Ok(self.disk.state().cache.visible().content(self.inode).len() as u64)
    }

    pub(crate) fn set_len(&self, len: u64) -> io::Result<()> {
        // The kernel's error for a descriptor that isn't open for writing differs from that of a write.
        let mut state = self.writable().map_err(|_| Errno::INVAL)?;
        state.faults.check(DiskOperationKind::SetLen)?;
        if len > FILE_BYTES_MAX {
            return Err(Errno::FBIG.into());
        }
        // As on Linux, truncating a file frees the space that is reserved behind its end.
        state.reserved.remove(&self.inode);
        state.perform(DiskOperation::Change(FilesystemChange::SetLen { inode: self.inode, len }));
        Ok(())
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        self.disk.state().sync(self.inode, DiskOperationKind::Sync)
    }

    pub(crate) fn allocate_ahead(&self, offset: u64, len: u64) -> io::Result<bool> {
        let mut state = self.writable()?;
        state.faults.check(DiskOperationKind::Allocate)?;
        let (present, wanted) = (state.space_of(self.inode), offset.saturating_add(len));
        state.check_space_for(wanted.saturating_sub(present))?;
        state.reserved.insert(self.inode, wanted.max(present));
        Ok(true)
    }

    fn writable(&self) -> Result<MutexGuard<'_, SimDiskState>, Errno> {
        if self.writable { Ok(self.disk.state()) } else { Err(Errno::BADF) }
    }
}

/// A lock on a simulated file, released when it is dropped.
#[derive(Debug)]
pub(crate) struct SimLock {
    disk: SimDisk,
    inode: Inode,
}

impl Drop for SimLock {
    fn drop(&mut self) {
        self.disk.state().locked.remove(&self.inode);
    }
}

#[cfg(test)]
mod tests;
