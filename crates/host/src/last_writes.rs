//! Copies of the last small writes of event loops, from which all loops read them without a system call (ADR 23).
//!
//! An append wakes fetches, and each of them reads the batch a moment later. The copies bridge that moment, and take at
//! most 1 MiB for each thread that keeps them. They are of bytes that never change, so nothing has to invalidate them.
//!
//! Nobody waits for the lock of a copy: a reader then reads the file, and a writer keeps no copy.

use std::cell::Cell;
use std::io::{self, IoSlice};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{OnceLock, RwLock};

/// The size of the largest write that is copied. Beside a larger one, the system call of a read hardly counts.
const BYTES_MAX: usize = 4096;
/// The number of writes that a thread keeps. One Produce request may have a batch for each of hundreds of partitions.
const WRITES: u64 = 256;
/// The number of threads that have a ring of copies for themselves. Further ones share the rings.
const RINGS: u64 = 256;
/// The number of lower bits in the number of a write, which count the writes of its thread. The others name the thread.
const COUNTER_BITS: u32 = 48;

thread_local! {
    /// The number of this thread's latest write; `None` on threads that keep no copies.
    static LATEST: Cell<Option<u64>> = const { Cell::new(None) };
}

#[derive(Default)]
struct CachedRecentWrite {
    /// The number of the write, which no other one in the process has; 0 while the bytes may not be in the file.
    number: u64,
    position: u64,
    bytes: Vec<u8>,
}

/// Has the calling thread keep copies of its last small writes by [`crate::File::write_final_at`], and read
/// the copies of all threads that do so.
pub fn keep_last_writes() {
    static THREADS: AtomicU64 = AtomicU64::new(1);
    LATEST.set(Some(THREADS.fetch_add(1, Relaxed) << COUNTER_BITS));
}

/// Returns whether a write of `slices` is small enough to be copied.
pub(crate) fn is_small(slices: &[IoSlice<'_>]) -> bool {
    total_len(slices) <= BYTES_MAX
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
        let Some(latest) = LATEST.get().filter(|_| is_small(slices)) else { return write(slices) };
        let number = latest + 1;
        LATEST.set(Some(number));
        let Ok(mut copy) = slot(number).try_write() else { return write(slices) };
        (copy.number, copy.position) = (0, position);
        // Before the write, which uses up the slices.
        copy.bytes.clear();
        copy.bytes.reserve_exact(total_len(slices).next_power_of_two());
        slices.iter().for_each(|slice| copy.bytes.extend_from_slice(slice));
        write(slices)?;
        copy.number = number;
        self.0.store(number, Relaxed);
        Ok(())
    }

    /// Fills `buffer` with the file's bytes from `position` on, if there is a copy of all of them.
    pub(crate) fn read(&self, buffer: &mut [u8], position: u64) -> bool {
        self.with_copy(position, buffer.len(), |bytes| buffer.copy_from_slice(bytes)).is_some()
    }

    /// Calls `work` with the `len` bytes of the file from `position` on. Returns `None` without a copy of all of them.
    pub(crate) fn with_copy<T>(&self, position: u64, len: usize, work: impl FnOnce(&[u8]) -> T) -> Option<T> {
        // Other threads take their bytes from the file, so a copy must not make them trust those bytes.
        LATEST.get()?;
        let number = Some(self.0.load(Relaxed)).filter(|number| *number != 0)?;
        let copy = slot(number).try_read().ok().filter(|copy| copy.number == number)?;
        let start = usize::try_from(position.checked_sub(copy.position)?).ok()?;
        copy.bytes.get(start..)?.get(..len).map(work)
    }
}

/// Returns the place for the copy of the write with this `number`. A later write may have taken it.
fn slot(number: u64) -> &'static RwLock<CachedRecentWrite> {
    type Ring = Box<[RwLock<CachedRecentWrite>]>;
    static BY_THREAD: [OnceLock<Ring>; RINGS as usize] = [const { OnceLock::new() }; _];
    let ring = &BY_THREAD[((number >> COUNTER_BITS) % RINGS) as usize];
    &ring.get_or_init(|| (0..WRITES).map(|_| RwLock::default()).collect())[(number % WRITES) as usize]
}

fn total_len(slices: &[IoSlice<'_>]) -> usize {
    slices.iter().map(|slice| slice.len()).sum()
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
    fn only_bytes_within_the_last_write_of_the_same_file_are_found() {
        keep_last_writes();
        let (one, other) = (LastCachedWriteNumber::default(), LastCachedWriteNumber::default());
        assert_eq!(read(&one, 0, 0), None);
        write(&one, b"first", 10);
        write(&other, b"other", 10);
        assert_eq!(read(&one, 5, 10).unwrap(), b"first");
        assert_eq!(read(&other, 3, 12).unwrap(), b"her");
        assert_eq!([read(&one, 5, 9), read(&one, 5, 11), read(&one, 1, u64::MAX)], [None, None, None]);
    }

    #[test]
    fn threads_that_keep_copies_find_those_of_each_other() {
        let (one, other) = (LastCachedWriteNumber::default(), LastCachedWriteNumber::default());
        std::thread::scope(|scope| {
            for (file, bytes) in [(&one, b"first"), (&other, b"other")] {
                scope.spawn(|| {
                    keep_last_writes();
                    write(file, bytes, 10);
                });
            }
        });
        assert_eq!(read(&one, 5, 10), None);
        keep_last_writes();
        assert_eq!([read(&one, 5, 10).unwrap(), read(&other, 5, 10).unwrap()], [b"first", b"other"]);
    }

    #[test]
    fn nobody_waits_for_a_copy_that_is_in_use() {
        keep_last_writes();
        let (one, other) = (LastCachedWriteNumber::default(), LastCachedWriteNumber::default());
        write(&one, b"mine", 0);
        one.with_copy(0, 4, |_| (0..WRITES).for_each(|at| write(&other, b"else", 4 * at))).unwrap();
        assert_eq!(read(&other, 4, 4 * (WRITES - 1)), None, "the reader had the place of the last write");
        (1..WRITES).for_each(|_| write(&other, b"else", 0));
        assert_eq!(read(&one, 4, 0).unwrap(), b"mine");
        let stalled = |_: &mut [IoSlice<'_>]| {
            assert_eq!(read(&one, 4, 0), None);
            Ok(())
        };
        other.keep(&mut [IoSlice::new(b"slow")], 0, stalled).unwrap();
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
