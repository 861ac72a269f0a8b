//! Copies of a thread's last small writes, from which it reads these bytes without a system call (ADR 23).
//!
//! An append wakes fetches on the same event loop, and each of them reads the batch a moment later. The copies bridge
//! that moment, and take at most 256 KiB for each thread that keeps them. They are of bytes that never change, so
//! nothing has to invalidate them.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The size of the largest write that is copied. Beside a larger one, the system call of a read hardly counts.
const BYTES_MAX: usize = 4096;
/// The number of writes that a thread keeps.
const WRITES: u64 = 64;

thread_local! {
    /// `None` on threads that keep no copies.
    static KEPT: RefCell<Option<RecentWriteCache>> = const { RefCell::new(None) };
}

struct RecentWriteCache {
    /// The write with the number `n` lies at the index `n % WRITES`.
    writes: Box<[CachedRecentWrite]>,
    /// The number of the latest write. Its upper bits differ from those of other threads.
    latest: u64,
}

#[derive(Default)]
struct CachedRecentWrite {
    /// The number of the write, which no other one in the process has; 0 while the bytes may not be in the file.
    number: u64,
    position: u64,
    bytes: Vec<u8>,
}

/// Has the calling thread keep copies of its last small writes by [`crate::File::write_final_at`].
pub fn keep_last_writes() {
    static THREADS: AtomicU64 = AtomicU64::new(1);
    let writes = (0..WRITES).map(|_| CachedRecentWrite::default()).collect();
    KEPT.set(Some(RecentWriteCache { writes, latest: THREADS.fetch_add(1, Relaxed) << 48 }));
}

/// Returns whether a write of `slices` is small enough to be copied.
pub(crate) fn is_small(slices: &[IoSlice<'_>]) -> bool {
    slices.iter().map(|slice| slice.len()).sum::<usize>() <= BYTES_MAX
}

/// The number of the last write to one open file that a thread has kept; 0 if there is none.
#[derive(Debug, Default)]
pub(crate) struct LastCachedWriteNumber(AtomicU64);

impl LastCachedWriteNumber {
    /// Calls `write`, which writes `slices` at `position`, and keeps a copy if it succeeds.
    pub(crate) fn keep(
        &self,
        slices: &mut [IoSlice<'_>],
        position: u64,
        write: impl FnOnce(&mut [IoSlice<'_>]) -> io::Result<()>,
    ) -> io::Result<()> {
        KEPT.with_borrow_mut(|kept| {
            let Some(kept) = kept.as_mut().filter(|_| is_small(slices)) else { return write(slices) };
            kept.latest += 1;
            let copy = &mut kept.writes[(kept.latest % WRITES) as usize];
            (copy.number, copy.position) = (0, position);
            // Before the write, which uses up the slices.
            copy.bytes.clear();
            slices.iter().for_each(|slice| copy.bytes.extend_from_slice(slice));
            write(slices)?;
            copy.number = kept.latest;
            self.0.store(kept.latest, Relaxed);
            Ok(())
        })
    }

    /// Fills `buffer` with the file's bytes from `position` on, if this thread has a copy of all of them.
    pub(crate) fn read(&self, buffer: &mut [u8], position: u64) -> bool {
        self.with_copy(position, buffer.len(), |bytes| buffer.copy_from_slice(bytes))
    }

    /// Calls `work` with the `len` bytes of the file from `position` on, if this thread has a copy of all of them.
    /// Returns whether it has.
    pub(crate) fn with_copy(&self, position: u64, len: usize, work: impl FnOnce(&[u8])) -> bool {
        let number = self.0.load(Relaxed);
        KEPT.with_borrow(|kept| {
            let copy = &kept.as_ref().filter(|_| number != 0)?.writes[(number % WRITES) as usize];
            let start = position.checked_sub(copy.position).filter(|_| copy.number == number)?;
            copy.bytes.get(usize::try_from(start).ok()?..)?.get(..len).map(work)
        })
        .is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(file: &LastCachedWriteNumber, bytes: &[u8], position: u64) {
        let (head, tail) = bytes.split_at(1);
        file.keep(&mut [IoSlice::new(head), IoSlice::new(tail)], position, |_| Ok(())).unwrap();
    }

    fn read(file: &LastCachedWriteNumber, len: usize, position: u64) -> Option<Vec<u8>> {
        let mut buffer = vec![0; len];
        file.read(&mut buffer, position).then_some(buffer)
    }

    #[test]
    fn only_bytes_within_the_last_write_of_the_same_file_and_thread_are_found() {
        keep_last_writes();
        let (one, other) = (LastCachedWriteNumber::default(), LastCachedWriteNumber::default());
        assert_eq!(read(&one, 0, 0), None);
        write(&one, b"first", 10);
        write(&other, b"other", 10);
        assert_eq!(read(&one, 5, 10).unwrap(), b"first");
        assert_eq!(read(&other, 3, 12).unwrap(), b"her");
        assert_eq!([read(&one, 5, 9), read(&one, 5, 11), read(&one, 1, u64::MAX)], [None, None, None]);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                keep_last_writes();
                write(&other, b"wrong", 10);
                assert_eq!(read(&one, 5, 10), None, "the first write of this thread has the same index");
            });
        });
    }

    #[test]
    fn failed_large_and_old_writes_are_not_found() {
        keep_last_writes();
        let (one, other) = (LastCachedWriteNumber::default(), LastCachedWriteNumber::default());
        one.keep(&mut [IoSlice::new(b"lost")], 0, |_| Err(io::ErrorKind::StorageFull.into())).unwrap_err();
        assert_eq!(read(&one, 4, 0), None);
        write(&one, &[1; BYTES_MAX + 1], 0);
        assert_eq!(read(&one, 4, 0), None);
        write(&one, b"mine", 0);
        (0..WRITES).for_each(|_| write(&other, b"else", 0));
        assert_eq!(read(&one, 4, 0), None);
    }
}
