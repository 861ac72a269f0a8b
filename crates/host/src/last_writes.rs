//! Copies of the last writes of event loops, from which all loops read them without a system call (ADR 23).
//!
//! An append wakes fetches, and each of them reads the batch a moment later. The copies bridge that moment, and take at
//! most 2 MiB for each thread that keeps them. They are of bytes that never change, so nothing has to invalidate them.
//!
//! Nobody waits for the lock of a copy: a reader then reads the file, and a writer keeps no copy.

use std::cell::Cell;
use std::io::{self, IoSlice};
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};
use std::sync::{OnceLock, RwLock};

/// The bytes of a ring whose copies all have the largest size of their class.
const RING_BYTES: usize = 1 << 20;
/// The number of rings in the process, two for each thread. Further threads share them.
const RINGS: u64 = 512;
/// The number of lower bits in the number of a write, which count the writes of its ring. The others name the ring.
const COUNTER_BITS: u32 = 48;
/// The number of medium writes to a file that get no copy after one whose copy nobody has read.
const WRITES_SKIPPED: u8 = 31;

thread_local! {
    /// The number of this thread's latest write of each size class; `None` on threads that keep no copies.
    static LATEST: Cell<Option<[u64; 2]>> = const { Cell::new(None) };
}

/// The sizes of the writes that are copied. Each class has its own ring, so that a few medium writes don't displace
/// hundreds of small ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SizeClass {
    /// Writes whose copy costs almost nothing. One Produce request may have one for each of hundreds of partitions.
    Small,
    /// Writes such as a full batch of a producer with default settings, whose copy is a gain only if somebody reads it.
    /// Larger ones are sent by `sendfile`.
    Medium,
}

impl SizeClass {
    const ALL: [SizeClass; 2] = [SizeClass::Small, SizeClass::Medium];

    fn of(slices: &[IoSlice<'_>]) -> Option<SizeClass> {
        let len = total_len(slices);
        SizeClass::ALL.into_iter().find(|class| len <= class.bytes_max())
    }

    fn bytes_max(self) -> usize {
        match self {
            SizeClass::Small => 4 << 10,
            SizeClass::Medium => 32 << 10,
        }
    }
}

#[derive(Default)]
struct CachedRecentWrite {
    /// The number of the write, which no other one in the process has; 0 while the bytes may not be in the file.
    number: u64,
    position: u64,
    bytes: Vec<u8>,
}

/// Has the calling thread keep copies of its last writes by [`crate::File::write_final_at`], and read the copies of
/// all threads that do so.
pub fn keep_last_writes() {
    static THREADS: AtomicU64 = AtomicU64::new(1);
    let thread = THREADS.fetch_add(1, Relaxed);
    LATEST.set(Some(SizeClass::ALL.map(|class| (2 * thread + class as u64) << COUNTER_BITS)));
}

/// Returns whether a write of `slices` is so small that it is always copied.
pub(crate) fn is_small(slices: &[IoSlice<'_>]) -> bool {
    SizeClass::of(slices) == Some(SizeClass::Small)
}

/// The last write to one open file of which a thread has kept a copy.
#[derive(Debug, Default)]
pub(crate) struct LastCachedWrite {
    /// The number of that write; 0 if there is none.
    number: AtomicU64,
    /// The number of the next medium writes that get no copy, unless somebody reads the last copy before.
    writes_to_skip: AtomicU8,
}

impl LastCachedWrite {
    /// Calls `write`, which writes `slices` at `position`. Keeps a copy if it succeeds and a copy is worth its cost.
    pub(crate) fn keep(
        &self,
        slices: &mut [IoSlice<'_>],
        position: u64,
        write: impl FnOnce(&mut [IoSlice<'_>]) -> io::Result<()>,
    ) -> io::Result<()> {
        let class = SizeClass::of(slices).filter(|class| *class == SizeClass::Small || self.copies_medium_write());
        let Some(number) = class.and_then(next_number) else { return write(slices) };
        let Ok(mut copy) = slot(number).try_write() else { return write(slices) };
        (copy.number, copy.position) = (0, position);
        // Before the write, which uses up the slices.
        copy.bytes.clear();
        copy.bytes.reserve_exact(total_len(slices).next_power_of_two());
        slices.iter().for_each(|slice| copy.bytes.extend_from_slice(slice));
        write(slices)?;
        copy.number = number;
        self.number.store(number, Relaxed);
        Ok(())
    }

    /// Counts a medium write, and returns whether it gets a copy. So a file whose readers come late, or never, pays
    /// for few copies.
    fn copies_medium_write(&self) -> bool {
        let fewer = self.writes_to_skip.load(Relaxed).checked_sub(1);
        self.writes_to_skip.store(fewer.unwrap_or(WRITES_SKIPPED), Relaxed);
        fewer.is_none()
    }

    /// Fills `buffer` with the file's bytes from `position` on, if there is a copy of all of them.
    pub(crate) fn read(&self, buffer: &mut [u8], position: u64) -> bool {
        let is_found = self.with_copy(position, buffer.len(), |bytes| buffer.copy_from_slice(bytes)).is_some();
        if is_found {
            self.writes_to_skip.store(0, Relaxed);
        }
        is_found
    }

    /// Calls `work` with the `len` bytes of the file from `position` on. Returns `None` without a copy of all of them.
    pub(crate) fn with_copy<T>(&self, position: u64, len: usize, work: impl FnOnce(&[u8]) -> T) -> Option<T> {
        // Other threads take their bytes from the file, so a copy must not make them trust those bytes.
        LATEST.get()?;
        let number = Some(self.number.load(Relaxed)).filter(|number| *number != 0)?;
        let copy = slot(number).try_read().ok().filter(|copy| copy.number == number)?;
        let start = usize::try_from(position.checked_sub(copy.position)?).ok()?;
        copy.bytes.get(start..)?.get(..len).map(work)
    }
}

/// Returns the number for this thread's next write of a size class; `None` on threads that keep no copies.
fn next_number(class: SizeClass) -> Option<u64> {
    let mut latest = LATEST.get()?;
    latest[class as usize] += 1;
    LATEST.set(Some(latest));
    Some(latest[class as usize])
}

/// Returns the place for the copy of the write with this `number`. A later write may have taken it.
fn slot(number: u64) -> &'static RwLock<CachedRecentWrite> {
    type Ring = Box<[RwLock<CachedRecentWrite>]>;
    static ALL: [OnceLock<Ring>; RINGS as usize] = [const { OnceLock::new() }; _];
    let ring = ((number >> COUNTER_BITS) % RINGS) as usize;
    let writes = RING_BYTES / SizeClass::ALL[ring % 2].bytes_max();
    &ALL[ring].get_or_init(|| (0..writes).map(|_| RwLock::default()).collect())[number as usize % writes]
}

fn total_len(slices: &[IoSlice<'_>]) -> usize {
    slices.iter().map(|slice| slice.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of small writes in a ring.
    const WRITES: u64 = 256;
    const MEDIUM: &[u8] = &[7; 16 << 10];

    fn write(file: &LastCachedWrite, bytes: &[u8], position: u64) {
        let (head, tail) = bytes.split_at(1);
        file.keep(&mut [IoSlice::new(head), IoSlice::new(tail)], position, |_| Ok(())).unwrap();
    }

    fn read(file: &LastCachedWrite, len: usize, position: u64) -> Option<Vec<u8>> {
        let mut buffer = vec![0; len];
        file.read(&mut buffer, position).then_some(buffer)
    }

    #[test]
    fn only_bytes_within_the_last_write_of_the_same_file_are_found() {
        keep_last_writes();
        let (one, other) = (LastCachedWrite::default(), LastCachedWrite::default());
        assert_eq!(read(&one, 0, 0), None);
        write(&one, b"first", 10);
        write(&other, b"other", 10);
        assert_eq!(read(&one, 5, 10).unwrap(), b"first");
        assert_eq!(read(&other, 3, 12).unwrap(), b"her");
        assert_eq!([read(&one, 5, 9), read(&one, 5, 11), read(&one, 1, u64::MAX)], [None, None, None]);
    }

    #[test]
    fn threads_that_keep_copies_find_those_of_each_other() {
        let (one, other) = (LastCachedWrite::default(), LastCachedWrite::default());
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
        let (one, other) = (LastCachedWrite::default(), LastCachedWrite::default());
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
    fn medium_writes_are_copied_as_long_as_their_copies_are_read() {
        keep_last_writes();
        let file = LastCachedWrite::default();
        let is_copied = |at: &u64| {
            write(&file, MEDIUM, at << 20);
            file.with_copy(at << 20, MEDIUM.len(), |_| ()).is_some()
        };
        assert_eq!((0..=64).filter(is_copied).collect::<Vec<_>>(), [0, 32, 64]);
        for at in 64..128 {
            assert_eq!(read(&file, MEDIUM.len(), at << 20).unwrap(), MEDIUM);
            assert!(is_copied(&(at + 1)));
        }
    }

    #[test]
    fn medium_writes_displace_no_small_one() {
        keep_last_writes();
        let [small, medium] = [(); 2].map(|()| LastCachedWrite::default());
        write(&small, b"mine", 0);
        write(&medium, MEDIUM, 0);
        (0..WRITES).for_each(|_| write(&LastCachedWrite::default(), MEDIUM, 0));
        assert_eq!([read(&small, 4, 0), read(&medium, 4, 0)], [Some(b"mine".to_vec()), None]);
    }

    #[test]
    fn failed_large_and_old_writes_are_not_found() {
        keep_last_writes();
        let (one, other) = (LastCachedWrite::default(), LastCachedWrite::default());
        one.keep(&mut [IoSlice::new(b"lost")], 0, |_| Err(io::ErrorKind::StorageFull.into())).unwrap_err();
        assert_eq!(read(&one, 4, 0), None);
        write(&one, &vec![1; SizeClass::Medium.bytes_max() + 1], 0);
        assert_eq!(read(&one, 4, 0), None);
        write(&one, b"mine", 0);
        (0..WRITES).for_each(|_| write(&other, b"else", 0));
        assert_eq!(read(&one, 4, 0), None);
    }
}
