//! The two sparse indexes of a segment. Their offsets are relative to the segment's base offset, and their integers are
//! big-endian.
//!
//! ```text
//! .index      | relative offset i32 | position i32 |     the last offset of a batch, and the position of its start
//! .timeindex  | timestamp i64 | relative offset i32 |    the largest timestamp up to a batch, and the last offset of
//!                                                        the first batch that has it
//! ```
//!
//! Entries ascend. Every `index.interval.bytes` of log each index gets an entry, written after the batches that it
//! describes. The time index gets one only if the largest timestamp has grown, and a last one when the segment is
//! sealed. The files of the active segment lack the latest entries (`unwritten_entries`).
//!
//! Both indexes are caches, and only a clean shutdown syncs them. After a crash they may lack entries or contain
//! garbage. Recovery rebuilds the indexes of the segments that it reads. In all others an entry counts only if the
//! batch at its position agrees with it. If no entry can be trusted, the segment is read from its start, which is
//! slower and gives the same result.

mod search;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use record::{Offset, Timestamp};
use smallvec::SmallVec;

use crate::files::SegmentFileKind;
use crate::files::open_files::{LazyFile, LogFiles, ReadMode};

pub(crate) use search::AdjacentIndexEntries;

/// An entry of a segment's offset index: the last offset of a batch, and the position at which the batch begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetIndexEntry {
    pub(crate) relative_offset: u32,
    pub(crate) position: u32,
}

/// An entry of a segment's time index: the largest timestamp up to some batch, and the last offset of the first batch
/// that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeIndexEntry {
    pub(crate) timestamp: Timestamp,
    pub(crate) relative_offset: u32,
}

/// Encoded index entries. Those of one append fit without an allocation.
type EncodedEntries = SmallVec<u8, 64>;

/// An entry of an offset index or of a time index, which are stored and searched in the same way.
pub(crate) trait IndexEntry: Copy {
    /// The size of an encoded index entry in bytes.
    const LEN: usize;
    /// The kind of index file that holds these entries.
    const KIND: SegmentFileKind;
    /// Decodes an index entry from the first `LEN` bytes.
    fn decode(bytes: &[u8]) -> Self;
    /// Appends the encoded index entry to `out`.
    fn encode(self, out: &mut EncodedEntries);
    /// Returns whether this entry may follow `before` in an index: both of its values must be larger.
    fn is_above(&self, before: &Self) -> bool;
}

impl IndexEntry for OffsetIndexEntry {
    const LEN: usize = 8;
    const KIND: SegmentFileKind = SegmentFileKind::OffsetIndex;

    fn decode(bytes: &[u8]) -> OffsetIndexEntry {
        OffsetIndexEntry { relative_offset: u32_at(bytes, 0), position: u32_at(bytes, 4) }
    }

    fn encode(self, out: &mut EncodedEntries) {
        out.extend(self.relative_offset.to_be_bytes());
        out.extend(self.position.to_be_bytes());
    }

    fn is_above(&self, before: &OffsetIndexEntry) -> bool {
        self.relative_offset > before.relative_offset && self.position > before.position
    }
}

impl IndexEntry for TimeIndexEntry {
    const LEN: usize = 12;
    const KIND: SegmentFileKind = SegmentFileKind::TimeIndex;

    fn decode(bytes: &[u8]) -> TimeIndexEntry {
        let timestamp = u64::from(u32_at(bytes, 0)) << 32 | u64::from(u32_at(bytes, 4));
        TimeIndexEntry { timestamp: Timestamp(timestamp as i64), relative_offset: u32_at(bytes, 8) }
    }

    fn encode(self, out: &mut EncodedEntries) {
        out.extend(self.timestamp.0.to_be_bytes());
        out.extend(self.relative_offset.to_be_bytes());
    }

    fn is_above(&self, before: &TimeIndexEntry) -> bool {
        self.timestamp > before.timestamp && self.relative_offset > before.relative_offset
    }
}

/// Returns the content of an index file with these entries.
pub(crate) fn encode<E: IndexEntry>(entries: &[E]) -> Vec<u8> {
    let mut bytes = EncodedEntries::with_capacity(entries.len() * E::LEN);
    entries.iter().for_each(|entry| entry.encode(&mut bytes));
    bytes.into_vec()
}

/// An index file of a segment. One thread appends while any thread searches the entries that were there before.
#[derive(Debug)]
pub(crate) struct SparseIndex<E> {
    file: LazyFile,
    /// The number of entries in the index file.
    count: AtomicU32,
    /// `true` if the index file ended with a part of an entry when it was opened.
    has_partial_entry: bool,
    entry: std::marker::PhantomData<fn() -> E>,
}

impl<E: IndexEntry> SparseIndex<E> {
    /// Opens the index of a segment, and creates its file if it is missing. Ignores bytes after the last whole entry;
    /// the next append overwrites them.
    pub(crate) fn open(log: &Arc<LogFiles>, base_offset: Offset) -> io::Result<SparseIndex<E>> {
        let file = LazyFile::new(log, base_offset, E::KIND);
        let len = match file.len() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => file.create()?.len()?,
            len => len?,
        };
        let count = u32::try_from(len / E::LEN as u64).unwrap_or(u32::MAX);
        let has_partial_entry = !len.is_multiple_of(E::LEN as u64);
        Ok(SparseIndex { file, count: AtomicU32::new(count), has_partial_entry, entry: std::marker::PhantomData })
    }

    /// Returns the index of a segment that is known to have `count` entries, without looking at the file.
    pub(crate) fn known(log: &Arc<LogFiles>, base_offset: Offset, count: u32) -> SparseIndex<E> {
        let file = LazyFile::new(log, base_offset, E::KIND);
        SparseIndex { file, count: AtomicU32::new(count), has_partial_entry: false, entry: std::marker::PhantomData }
    }

    pub(crate) fn count(&self) -> u32 {
        // Pairs with the store in `append`: all counted entries are in the file.
        self.count.load(Ordering::Acquire)
    }

    pub(crate) fn bytes(&self) -> u32 {
        self.count().saturating_mul(E::LEN as u32)
    }

    /// Appends entries to the index. Only the owner of the log may call this. An error leaves the index as it was:
    /// searches ignore entries that were partly written, and the next append overwrites them.
    pub(crate) fn append(&self, entries: &[E]) -> io::Result<()> {
        if entries.is_empty() {
            return Ok(());
        }
        // Relaxed is enough, because only this thread stores the count.
        let count = self.count.load(Ordering::Relaxed);
        let mut bytes = EncodedEntries::with_capacity(entries.len() * E::LEN);
        entries.iter().for_each(|entry| entry.encode(&mut bytes));
        self.file.file()?.write_all_at(&bytes, u64::from(count) * E::LEN as u64)?;
        // After the write, so that no search reads an entry that isn't there yet.
        self.count.store(count + entries.len() as u32, Ordering::Release);
        Ok(())
    }

    /// Removes the entries that an earlier file of this name left in the index of a new segment. No search may run at
    /// the same time.
    pub(crate) fn clear(&self) -> io::Result<()> {
        if self.has_exactly(0) { Ok(()) } else { self.replace(&[]) }
    }

    /// Replaces all entries of the index by `entries`. No search may run at the same time.
    pub(crate) fn replace(&self, entries: &[E]) -> io::Result<()> {
        // The count falls first, so that an error leaves no counted entry that the file lacks.
        self.count.store(0, Ordering::Release);
        self.file.create()?.set_len(0)?;
        self.append(entries)
    }

    /// Removes the entries of the index from the first one on for which `keeps` is `false`. No search may run at the
    /// same time.
    pub(crate) fn truncate(&self, keeps: impl Fn(&E) -> bool) -> io::Result<()> {
        let (mut low, mut high) = (0, self.count());
        while low < high {
            let middle = low + (high - low) / 2;
            if keeps(&self.entry(middle, ReadMode::MayBlock)?) { low = middle + 1 } else { high = middle }
        }
        self.keep_first(low)
    }

    /// Removes all entries of the index but the first `count`. No search may run at the same time.
    pub(crate) fn keep_first(&self, count: u32) -> io::Result<()> {
        self.count.store(count, Ordering::Release);
        self.file.file()?.set_len(u64::from(count) * E::LEN as u64)
    }

    /// Returns whether the index file had exactly `count` entries and no partial one when it was opened, and was not
    /// changed since.
    pub(crate) fn has_exactly(&self, count: u32) -> bool {
        self.count() == count && !self.has_partial_entry
    }

    /// Returns the entries of the index up to the first one that doesn't ascend, which only a damaged file has.
    pub(crate) fn ascending(&self) -> io::Result<Vec<E>> {
        let count = self.count();
        if count == 0 {
            return Ok(Vec::new());
        }
        let mut bytes = vec![0; count as usize * E::LEN];
        self.file.file()?.read_exact_at(&mut bytes, 0)?;
        let mut entries: Vec<E> = Vec::with_capacity(count as usize);
        for entry in bytes.chunks_exact(E::LEN).map(E::decode) {
            if entries.last().is_some_and(|last| !entry.is_above(last)) {
                break;
            }
            entries.push(entry);
        }
        Ok(entries)
    }

    /// Makes the entries of the index durable, unless somebody removed the file.
    pub(crate) fn sync(&self) -> io::Result<()> {
        match self.file.file() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            file => file?.sync_data(),
        }
    }

    /// Replaces the index file by a copy of its own if another log shares it. See [`LazyFile::unshare`].
    pub(crate) fn unshare(&self) -> io::Result<()> {
        self.file.unshare()
    }

    /// Closes the index file. The next use opens it again. See [`LazyFile::close`].
    pub(crate) fn close(&self) {
        self.file.close();
    }

    /// Opens the index file and keeps it open. See [`LazyFile::pin`].
    pub(crate) fn pin(&self) -> io::Result<()> {
        self.file.pin()
    }

    /// Notes that the index file will be renamed with `.deleted` appended, because its segment leaves the log. From now
    /// on the file is opened under that name only.
    pub(crate) fn mark_retired(&self) {
        self.file.mark_retired();
    }

    pub(crate) fn last(&self) -> io::Result<Option<E>> {
        match self.count() {
            0 => Ok(None),
            count => unless_missing(self.entry(count - 1, ReadMode::MayBlock).map(Some)),
        }
    }

    /// Returns the last entry for which `is_before` is `true` and the one before it, or `None` if there are not two.
    /// `is_before` must be `true` for the first entries and `false` for all others. In a damaged file the result may be
    /// another entry for which it is `true`.
    pub(crate) fn last_two_where(&self, is_before: impl Fn(&E) -> bool) -> io::Result<Option<[E; 2]>> {
        let last_two = || match self.locate_last(is_before, ReadMode::MayBlock)? {
            Some((index, last)) if index > 0 => Ok(Some([self.entry(index - 1, ReadMode::MayBlock)?, last])),
            _ => Ok(None),
        };
        unless_missing(last_two())
    }

    /// Returns the last entry for which `is_before` is `true`. See [`SparseIndex::last_two_where`].
    pub(crate) fn last_where(&self, is_before: impl Fn(&E) -> bool, mode: ReadMode) -> io::Result<Option<E>> {
        unless_missing(self.locate_last(is_before, mode).map(|last| last.map(|(_, entry)| entry)))
    }

    /// Returns the first entry for which `is_before` is `false`. See [`SparseIndex::last_two_where`].
    pub(crate) fn first_where_not(&self, is_before: impl Fn(&E) -> bool) -> io::Result<Option<E>> {
        let first = || {
            let next = self.locate_last(is_before, ReadMode::MayBlock)?.map_or(0, |(index, _)| index + 1);
            if next < self.count() { self.entry(next, ReadMode::MayBlock).map(Some) } else { Ok(None) }
        };
        unless_missing(first())
    }

    /// Returns the last entry for which `is_before` is `true`, with its number in the file, from 0.
    fn locate_last(&self, is_before: impl Fn(&E) -> bool, mode: ReadMode) -> io::Result<Option<(u32, E)>> {
        let count = self.count();
        if count == 0 {
            return Ok(None);
        }
        // Most lookups are for entries that were appended lately, in the last block.
        let mut block = (count - 1) / PER_BLOCK;
        if block > 0 && !is_before(&self.entry(block * PER_BLOCK, mode)?) {
            block = self.search_blocks(block, &is_before, mode)?;
        }
        let first = block * PER_BLOCK;
        let mut bytes = [0; PER_BLOCK as usize * 12];
        let bytes = &mut bytes[..(count - first).min(PER_BLOCK) as usize * E::LEN];
        self.file.read_exact_at(bytes, u64::from(first) * E::LEN as u64, mode)?;
        let entries = (first..).zip(bytes.chunks_exact(E::LEN).map(E::decode));
        Ok(entries.take_while(|(_, entry)| is_before(entry)).last())
    }

    /// Returns the number of the last block, among the first `blocks` blocks of index entries, whose first entry
    /// satisfies `is_before`. Returns 0 if there is none.
    fn search_blocks(&self, blocks: u32, is_before: impl Fn(&E) -> bool, mode: ReadMode) -> io::Result<u32> {
        let (mut low, mut high) = (0, blocks);
        while high - low > 1 {
            let middle = low + (high - low) / 2;
            if is_before(&self.entry(middle * PER_BLOCK, mode)?) { low = middle } else { high = middle }
        }
        Ok(low)
    }

    fn entry(&self, index: u32, mode: ReadMode) -> io::Result<E> {
        let mut bytes = [0; 12];
        let bytes = &mut bytes[..E::LEN];
        self.file.read_exact_at(bytes, u64::from(index) * E::LEN as u64, mode)?;
        Ok(E::decode(bytes))
    }
}

/// Converts the error of a missing or shortened index file to "no entry". Somebody may have removed or cut the file
/// while its log was open, or its segment was retired.
fn unless_missing<T>(found: io::Result<Option<T>>) -> io::Result<Option<T>> {
    match found {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof) => Ok(None),
        found => found,
    }
}

/// The number of index entries that one read returns. They form a block.
const PER_BLOCK: u32 = 64;

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    let mut field = [0; 4];
    field.copy_from_slice(&bytes[at..at + 4]);
    u32::from_be_bytes(field)
}

#[cfg(test)]
mod tests;
