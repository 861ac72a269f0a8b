//! Asks the kernel which parts of a file are in the page cache, and reads and writes back without waiting for the disk.

use std::io::{self, IoSliceMut};
use std::num::NonZeroU64;
use std::os::fd::{AsRawFd as _, BorrowedFd};

use rustix::fs::Advice;
use rustix::io::{Errno, ReadWriteFlags};

/// Returns how many of the `len` bytes from `position` are in the page cache, with one `cachestat` call (Linux 6.5 and
/// later). Returns `None` if the kernel has no such call. A missing page counts as a whole, so the range is completely
/// cached if and only if the result is `len`.
#[allow(unsafe_code)]
pub(crate) fn cached_bytes(file: BorrowedFd<'_>, position: u64, len: u64) -> Option<u64> {
    // A length of 0 would mean everything up to the end of the file.
    let range = CachestatRange { position, len: len.max(1) };
    let mut pages = CachestatPages::default();
    // SAFETY: both structures have the kernel's layout and live until the call returns.
    let result = unsafe { libc::syscall(SYS_CACHESTAT, file.as_raw_fd(), &raw const range, &raw mut pages, 0) };
    let page = rustix::param::page_size() as u64;
    let (first, last) = (position / page, (position + range.len - 1) / page);
    let missing = (last - first + 1).saturating_sub(pages.cached);
    (result == 0).then(|| len.saturating_sub(missing.saturating_mul(page)))
}

/// Advises the kernel that nobody will read `len` bytes from `position` soon.
pub(crate) fn forget(file: BorrowedFd<'_>, position: u64, len: u64) {
    // A length of 0 would mean everything up to the end of the file.
    if let Some(len) = NonZeroU64::new(len) {
        let _ = rustix::fs::fadvise(file, position, Some(len), Advice::DontNeed);
    }
}

/// Has the kernel begin to write the dirty pages among `len` bytes from `position` to the disk (`sync_file_range`).
#[allow(unsafe_code)]
pub(crate) fn start_write_back(file: BorrowedFd<'_>, position: u32, len: u32) -> io::Result<()> {
    // Without the flags that wait, which would also take a write error away from the next sync.
    // SAFETY: the call takes only numbers.
    match unsafe { libc::sync_file_range(file.as_raw_fd(), position.into(), len.into(), libc::SYNC_FILE_RANGE_WRITE) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Advises the kernel to read nothing of the file ahead of the bytes that are asked for.
pub(crate) fn read_nothing_ahead(file: BorrowedFd<'_>) {
    let _ = rustix::fs::fadvise(file, 0, None, Advice::Random);
}

/// The number of the `cachestat` system call, the same on every architecture that has it.
const SYS_CACHESTAT: libc::c_long = 451;

/// The range of a file that `cachestat` looks at: the kernel's `struct cachestat_range`.
#[repr(C)]
struct CachestatRange {
    position: u64,
    len: u64,
}

/// The numbers of pages that `cachestat` counts in a range of a file: the kernel's `struct cachestat`.
#[repr(C)]
#[derive(Default)]
struct CachestatPages {
    cached: u64,
    dirty: u64,
    writeback: u64,
    evicted: u64,
    recently_evicted: u64,
}

/// Fills `buffer` from the page cache with `preadv2`, and repeats the call if it reads less. Returns `false` if a part
/// would have to come from the disk.
///
/// Returns `None` if the system can't tell, and also at the end of the file: Linux 5.9 and 5.10 may return 0 bytes
/// before the end (see BUGS in the manual of `preadv2`), so only an ordinary read finds the end of a file.
pub(crate) fn read_cached(file: BorrowedFd<'_>, mut buffer: &mut [u8], mut position: u64) -> Option<bool> {
    while !buffer.is_empty() {
        match rustix::io::preadv2(file, &mut [IoSliceMut::new(buffer)], position, ReadWriteFlags::NOWAIT) {
            Ok(0) => return None,
            Ok(read) => {
                buffer = &mut buffer[read..];
                position += read as u64;
            }
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => return Some(false),
            // Either the call isn't supported or forbidden, or the ordinary read reports the same error.
            Err(_) => return None,
        }
    }
    Some(true)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::{Disk, File, OpenMode};

    const LEN: usize = 1 << 20;

    /// Creates a file in `dir` and removes its content from the page cache. Returns `None` if that is impossible,
    /// because the filesystem keeps files in memory only, like tmpfs.
    fn cold(dir: &Path) -> Option<File> {
        let path = dir.join("file");
        Disk::real().write_atomic(&path, &vec![7; LEN]).unwrap();
        let file = Disk::real().open(&path, OpenMode::Read).unwrap();
        file.fd()?;
        file.forget_cached(0, LEN as u64);
        (!file.is_cached(0, LEN as u64)).then_some(file)
    }

    #[test]
    fn reads_from_the_page_cache_never_wait_for_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        if cold(dir.path()).is_none() {
            testkit::cannot_run("the filesystem keeps files in memory only, or doesn't report its page cache");
        }
        let mut buffer = vec![0; 1000];
        // Such a read makes the kernel ask the disk, and a fast disk sometimes has the bytes before the kernel would
        // have to wait.
        let mut fails = || !cold(dir.path()).unwrap().read_cached_at(&mut buffer, 0).unwrap();
        assert!((0..100).any(|_| fails()));
        let file = cold(dir.path()).unwrap();
        file.read_exact_at(&mut vec![0; LEN], 0).unwrap();
        assert_eq!(file.cached_bytes(4096, 4097), Some(4097));
        // Bytes beyond the end of the file never count as cached.
        assert_eq!(file.cached_bytes(LEN as u64 - 4096, 2 * 4096), Some(4096));
        assert_eq!(file.cached_bytes(LEN as u64 - 1, 2), Some(0), "a page that is missing counts whole");
        assert_eq!(file.cached_bytes(0, 0), Some(0));
        assert!(file.is_cached(0, LEN as u64) && file.is_cached(4097, 1) && file.is_cached(LEN as u64 - 1, 1));
        assert!(file.read_cached_at(&mut buffer, 4000).unwrap());
        assert_eq!(buffer, [7; 1000]);
        let beyond = file.read_cached_at(&mut buffer, LEN as u64 - 999).unwrap_err();
        assert_eq!(beyond.kind(), std::io::ErrorKind::UnexpectedEof);
    }
}
