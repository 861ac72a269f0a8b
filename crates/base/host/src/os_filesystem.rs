//! Access to the files of the operating system. No other module uses `std::fs` to store data.
#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "only this module stores files")]

use std::fs;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;
use std::sync::OnceLock;

use rustix::fs::{AtFlags, FallocateFlags, FlockOperation, MemfdFlags, Mode, OFlags, StatxFlags};
use rustix::io::Errno;

use crate::filesystem_types::{DirEntry, FileTimes, OpenMode, mix};

/// The users who can open new files and directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FilePermissions {
    ByUmask,
    Owner,
}

/// An open file of the operating system.
#[derive(Debug)]
pub(crate) struct File(fs::File);

impl File {
    /// Writes `slices` at `position` with one `pwritev`, which may write only a part of them.
    pub(crate) fn write_vectored_at(&self, slices: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        Ok(rustix::io::pwritev(&self.0, slices, position)?)
    }

    /// Reads from `position` with one `pread`, which may return less than the buffer holds. Returns the number of
    /// bytes.
    pub(crate) fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.0.read_at(buffer, position)
    }

    pub(crate) fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    pub(crate) fn modified_ms(&self) -> io::Result<i64> {
        let metadata = self.0.metadata()?;
        Ok(metadata.mtime().saturating_mul(1000).saturating_add(metadata.mtime_nsec() / 1_000_000))
    }

    pub(crate) fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    pub(crate) fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    pub(crate) fn sync_all(&self) -> io::Result<()> {
        self.0.sync_all()
    }

    /// Reserves disk space for `len` bytes of the file from the position `offset`, without changing the file's length
    /// (`fallocate`). Returns `false` if the filesystem doesn't support that.
    pub(crate) fn allocate_ahead(&self, offset: u64, len: u64) -> io::Result<bool> {
        // `KEEP_SIZE`, because recovery takes the length of a segment for the end of its batches.
        let allocate = || rustix::fs::fallocate(&self.0, FallocateFlags::KEEP_SIZE, offset, len);
        match rustix::io::retry_on_intr(allocate) {
            Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(false),
            result => Ok(result.map(|()| true)?),
        }
    }
}

impl AsFd for File {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// A file locked with `flock`, and with `fcntl`, whose locks Java takes. The locks end when the descriptor is closed.
#[derive(Debug)]
#[expect(dead_code, reason = "the descriptor is only held")]
pub(crate) struct LockedFile(fs::File);

pub(crate) fn lock(path: &Path) -> io::Result<LockedFile> {
    let File(file) = open(path, OpenMode::Create, FilePermissions::ByUmask)?;
    // Other errors are no obstacle: some filesystems have no such locks.
    // Kafka locks with `fcntl`. Such a lock doesn't exclude this process itself, which `flock` does.
    let javas = rustix::fs::fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive);
    if matches!(javas, Err(Errno::ACCESS | Errno::AGAIN)) {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    let lock = || rustix::io::retry_on_intr(|| rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive));
    if lock().is_err() {
        // On a network filesystem both kinds are the same, and this process may stand in its own way.
        let _ = rustix::fs::fcntl_lock(&file, FlockOperation::Unlock);
        lock()?;
    }
    Ok(LockedFile(file))
}

pub(crate) fn open(path: &Path, how: OpenMode, readers: FilePermissions) -> io::Result<File> {
    let mut options = fs::OpenOptions::new();
    options.read(true).write(how != OpenMode::Read);
    options.create_new(matches!(how, OpenMode::CreateNew | OpenMode::CreatePrivate)).create(how == OpenMode::Create);
    if how == OpenMode::CreatePrivate || readers == FilePermissions::Owner {
        options.mode(0o600);
    }
    // The first read after each write would store the time of access, and wait for the filesystem's journal to do so.
    // Only the owner may turn that off. The refusal comes after a file is created, which can't be done twice.
    if matches!(how, OpenMode::ReadWrite | OpenMode::Create) {
        match options.clone().custom_flags(libc::O_NOATIME).open(path) {
            Err(error) if error.raw_os_error() == Some(libc::EPERM) => {}
            opened => return opened.map(File),
        }
    }
    options.open(path).map(File)
}

/// Opens a file for reads past the page cache. Their positions, lengths and addresses must be multiples of a block.
pub(crate) fn open_direct(path: &Path) -> io::Result<File> {
    fs::OpenOptions::new().read(true).custom_flags(libc::O_DIRECT).open(path).map(File)
}

pub(crate) fn create_dir_all(path: &Path, readers: FilePermissions) -> io::Result<()> {
    let mode = if readers == FilePermissions::Owner { 0o700 } else { 0o777 };
    fs::DirBuilder::new().recursive(true).mode(mode).create(path)
}

pub(crate) fn make_private(path: &Path) -> io::Result<()> {
    const OF_OTHERS: u32 = 0o077;
    let restrict = |path: &Path, metadata: &fs::Metadata| match metadata.mode() & OF_OTHERS {
        0 => Ok(()),
        _ => fs::set_permissions(path, fs::Permissions::from_mode(metadata.mode() & !OF_OTHERS)),
    };
    let metadata = fs::metadata(path)?;
    restrict(path, &metadata)?;
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            // Not through links, which may lead to files of others.
            if entry.file_type()?.is_file() {
                restrict(&entry.path(), &entry.metadata()?)?;
            }
        }
    }
    Ok(())
}

pub(crate) fn exists(path: &Path) -> io::Result<bool> {
    path.try_exists()
}

pub(crate) fn read_dir(path: &Path) -> io::Result<Vec<DirEntry>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        match entry.file_type() {
            Ok(kind) => entries.push(DirEntry { name, is_dir: kind.is_dir() }),
            // `/proc` and some filesystems list names without their types. Such an entry may be gone before its `stat`.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(entries)
}

pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)
}

pub(crate) fn hard_link(existing: &Path, new: &Path) -> io::Result<()> {
    fs::hard_link(existing, new)
}

pub(crate) fn link_count(path: &Path) -> io::Result<u64> {
    Ok(fs::metadata(path)?.nlink())
}

pub(crate) fn is_link(path: &Path) -> io::Result<bool> {
    Ok(fs::symlink_metadata(path)?.is_symlink())
}

pub(crate) fn remove_file(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
}

pub(crate) fn remove_dir(path: &Path) -> io::Result<()> {
    fs::remove_dir(path)
}

pub(crate) fn remove_dir_all(path: &Path) -> io::Result<()> {
    fs::remove_dir_all(path)
}

pub(crate) fn sync_dir(path: &Path) -> io::Result<()> {
    open_dir(path)?.0.sync_all()
}

/// An open directory, through which the filesystem is synced.
#[derive(Debug)]
pub(crate) struct OpenDir(fs::File);

pub(crate) fn open_dir(path: &Path) -> io::Result<OpenDir> {
    fs::OpenOptions::new().read(true).custom_flags(libc::O_DIRECTORY).open(path).map(OpenDir)
}

/// Makes everything durable that was written to the filesystem of `dir`. `dir` must be opened before the writes: for
/// each open file the kernel remembers which write-back errors it has reported.
pub(crate) fn sync_filesystem(OpenDir(dir): &OpenDir) -> io::Result<()> {
    Ok(rustix::io::retry_on_intr(|| rustix::fs::syncfs(dir))?)
}

/// Returns whether a sync of the filesystem reports every error. Asks the system only once.
///
/// Linux reports failed writes of data from 5.8 on, but a failed commit of the filesystem's journal only from 5.17.
pub(crate) fn sync_filesystem_reports_errors() -> bool {
    static TELLS: OnceLock<bool> = OnceLock::new();
    *TELLS.get_or_init(|| {
        fs::read_to_string("/proc/sys/kernel/osrelease").is_ok_and(|release| is_at_least_5_17(&release))
    })
}

fn is_at_least_5_17(release: &str) -> bool {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse::<u32>().unwrap_or(0));
    (numbers.next(), numbers.next()) >= (Some(5), Some(17))
}

/// Returns whether `syncfs` is known to do for each file of the filesystem of `path` what `fsync` does.
///
/// Linux returns success for any filesystem, also without asking it, as it does for FUSE. Overlayfs hides the write
/// errors of the filesystem below it. So only the filesystems in this list count.
pub(crate) fn sync_filesystem_is_complete(path: &Path) -> io::Result<bool> {
    // The numbers are those of statfs(2).
    const EXT4: u32 = 0xEF53;
    const XFS: u32 = 0x5846_5342;
    const BTRFS: u32 = 0x9123_683E;
    // Neither call has anything to do in memory.
    const TMPFS: u32 = 0x0102_1994;

    let stat = rustix::io::retry_on_intr(|| rustix::fs::statfs(path))?;
    Ok(matches!(stat.f_type as u32, EXT4 | XFS | BTRFS | TMPFS))
}

/// Returns a text with the ids of the boot and of the mount that holds `path`. It changes when the page cache may have
/// lost writes to `path`, because no two mounts of a boot have the same id. Returns `None` if the system has no such
/// ids.
pub(crate) fn cache_identity(path: &Path) -> io::Result<Option<String>> {
    let unique_mount = StatxFlags::from_bits_retain(STATX_MNT_ID_UNIQUE);
    let stat = match rustix::fs::statx(rustix::fs::CWD, path, AtFlags::empty(), unique_mount) {
        Ok(stat) if stat.stx_mask & STATX_MNT_ID_UNIQUE != 0 => stat,
        Ok(_) | Err(Errno::NOSYS | Errno::INVAL) => return Ok(None),
        Err(errno) => return Err(errno.into()),
    };
    Ok(Some(format!("boot {} mount {}", boot_id()?, stat.stx_mnt_id)))
}

/// Returns the random id that the kernel has got when the machine started.
pub(crate) fn boot_id() -> io::Result<String> {
    Ok(fs::read_to_string("/proc/sys/kernel/random/boot_id")?.trim().to_owned())
}

/// The flag with which `statx` returns the unique id of a mount, in Linux since 6.8.
const STATX_MNT_ID_UNIQUE: u32 = 0x4000;

pub(crate) fn metadata_len(path: &Path) -> io::Result<u64> {
    Ok(fs::metadata(path)?.len())
}

pub(crate) fn fingerprint(path: &Path) -> io::Result<u64> {
    let metadata = fs::metadata(path)?;
    let facts = [metadata.ino(), metadata.len(), metadata.mtime() as u64, metadata.mtime_nsec() as u64];
    Ok(facts.into_iter().fold(0, mix))
}

pub(crate) fn file_times(path: &Path) -> io::Result<Option<FileTimes>> {
    let metadata = fs::metadata(path)?;
    let modified = metadata.modified()?;
    Ok(metadata.created().ok().map(|created| FileTimes { created, modified }))
}

pub(crate) fn available_bytes(path: &Path) -> io::Result<u64> {
    let stat = rustix::io::retry_on_intr(|| rustix::fs::statvfs(path))?;
    // Not `f_bfree`, which includes the blocks that only root may use.
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

pub(crate) fn total_bytes(path: &Path) -> io::Result<u64> {
    let stat = rustix::io::retry_on_intr(|| rustix::fs::statvfs(path))?;
    Ok(stat.f_blocks.saturating_mul(stat.f_frsize))
}

pub(crate) fn unnamed_file(dir: Option<&Path>) -> io::Result<File> {
    let descriptor = match dir {
        Some(dir) => rustix::fs::open(dir, OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC, Mode::RUSR | Mode::WUSR)?,
        None => rustix::fs::memfd_create("ottla", MemfdFlags::CLOEXEC)?,
    };
    Ok(File(descriptor.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_compared_by_number() {
        let table = ["4.18.0-553.el8", "5.4.0-216-generic", "5.8.0", "5.17.0-1-amd64", "6.1.0", "", "odd"];
        assert_eq!(table.map(is_at_least_5_17), [false, false, false, true, true, false, false]);
    }
}
