//! The index of a segment's aborted transactions, in Kafka's format. Consumers of committed records get its entries
//! with the records, and skip those of the named producers.
//!
//! ```text
//! .txnindex   version i16 = 0 | producer id i64 | first offset i64 | last offset i64 | last stable offset i64
//! ```
//!
//! A transaction is in the index of the segment with its marker. An entry is written before the marker, so no reader
//! sees an aborted record without its entry. The file exists only if the segment has such markers.
//!
//! The index can be rebuilt from the batches ([`crate::reader::transaction_replay`]). An [`TxnIndexChecksum`] beside
//! the file reports whether entries are lost. The first use of the index compares the two.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use deletion::{DirKind, Reason, delete_file};
use host::File;
use record::{Offset, ProducerId, crc32c};

use super::index_checksum::{PIECE_BYTES, TxnIndexChecksum};
use crate::files::io_errors::is_storage_full;
use crate::files::open_files::{LazyFile, LogFiles, ReadMode};
use crate::files::{self, Durable, SegmentFileKind};

/// A transaction whose records don't count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// The id of the producer that wrote the transaction.
    pub producer_id: ProducerId,
    /// The first offset of the transaction in the partition.
    pub first_offset: Offset,
    /// The offset of the marker that ended the transaction.
    pub last_offset: Offset,
    /// The last stable offset of the partition when the marker was written. No transaction that was aborted later has
    /// records below it.
    pub last_stable_offset: Offset,
}

/// The size of an encoded entry in bytes.
const ENTRY_LEN: usize = 34;
/// The number of entries that one read returns.
const PER_READ: u32 = 32;
/// The value of [`TransactionIndex::count`] until somebody has looked at the file.
const UNKNOWN: u32 = u32::MAX;

impl AbortedTransaction {
    fn encode(self) -> [u8; ENTRY_LEN] {
        let mut bytes = [0; ENTRY_LEN];
        let fields = [self.producer_id.0, self.first_offset.0, self.last_offset.0, self.last_stable_offset.0];
        bytes[2..].copy_from_slice(fields.map(i64::to_be_bytes).as_flattened());
        bytes
    }

    /// Decodes an entry. Returns `None` if it makes no sense.
    fn decode(bytes: &[u8]) -> Option<AbortedTransaction> {
        let (version, fields) = bytes.split_first_chunk::<2>()?;
        let mut fields = fields.as_chunks().0.iter().copied().map(i64::from_be_bytes);
        let entry = AbortedTransaction {
            producer_id: ProducerId(fields.next()?),
            first_offset: Offset(fields.next()?),
            last_offset: Offset(fields.next()?),
            last_stable_offset: Offset(fields.next()?),
        };
        // The marker of a transaction comes after its first record. So zeros are no entry.
        (*version == [0, 0] && entry.first_offset < entry.last_offset).then_some(entry)
    }

    /// Adds the transaction to `found` if it has records below `end`. Returns whether no transaction that was aborted
    /// later has any.
    fn add_to(self, found: &mut Vec<AbortedTransaction>, end: Offset) -> bool {
        if self.first_offset < end {
            found.push(self);
        }
        self.last_stable_offset >= end
    }
}

/// Returns the content of an index file with these entries.
pub(crate) fn encode(entries: &[AbortedTransaction]) -> Vec<u8> {
    entries.iter().flat_map(|entry| entry.encode()).collect()
}

/// Adds to `found` those of `entries`, an index in memory, that have records in `records`. Returns whether no later
/// segment can have more of them.
pub(crate) fn pick(
    entries: &[AbortedTransaction],
    records: &Range<Offset>,
    found: &mut Vec<AbortedTransaction>,
) -> bool {
    let first = entries.partition_point(|entry| entry.last_offset < records.start);
    entries[first..].iter().any(|entry| entry.add_to(found, records.end))
}

/// Returns whether `error`, from the index of aborted transactions, means that entries are lost: the file is missing,
/// too short or damaged.
pub(crate) fn is_loss(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof)
}

/// Returns `digest` with these encoded entries added. Unlike the checksum in a note, it grows with each append.
fn extended(digest: u64, entries: &[u8]) -> u64 {
    let (entries, _) = entries.as_chunks::<ENTRY_LEN>();
    let sum = entries.iter().fold(digest as u32, |sum, entry| sum.wrapping_add(crc32c(entry)));
    ((digest >> 32) + entries.len() as u64) << 32 | u64::from(sum)
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the index of aborted transactions is damaged")
}

/// The index of one segment's aborted transactions, in the order of their markers.
///
/// Methods that return an [`io::Result`] fail with an error for which [`is_loss`] returns `true` if the file has lost
/// entries.
#[derive(Debug)]
pub(crate) struct TransactionIndex {
    file: LazyFile,
    count: AtomicU32,
    /// A number of entries in the upper half, and the sum of their checksums as this process has first seen them.
    digest: AtomicU64,
    /// `true` if the file has lately agreed with `digest`, and has not been seen to leave the page cache since.
    is_trusted: AtomicBool,
    /// The number of entries that the file must have at the first look. It still counts if the note is gone too.
    expected: u32,
    /// The number of entries in the note beside the file; 0 if there is none.
    noted: AtomicU32,
    /// `true` if entries were written since the last sync.
    is_unsynced: AtomicBool,
    /// `true` once somebody has noticed that the file has lost entries.
    has_lost: AtomicBool,
    /// `true` if the entries come from damaged batches. Only a new version of the segment ends that.
    is_doubtful: AtomicBool,
    /// The entries of a sealed segment, if the file has lost some. They count instead of the file.
    found: OnceLock<Box<[AbortedTransaction]>>,
    /// `true` if the file was written anew after `found` was set.
    is_found_outdated: AtomicBool,
}

impl TransactionIndex {
    /// Returns the index of the segment at `base_offset`, without looking at its file.
    pub(crate) fn new(log: &Arc<LogFiles>, base_offset: Offset) -> TransactionIndex {
        TransactionIndex::expecting(log, base_offset, 0)
    }

    /// Returns the index like [`TransactionIndex::new`], if it is known to have `expected` entries.
    pub(crate) fn expecting(log: &Arc<LogFiles>, base_offset: Offset, expected: u32) -> TransactionIndex {
        TransactionIndex {
            expected,
            file: LazyFile::new(log, base_offset, SegmentFileKind::TransactionIndex),
            count: AtomicU32::new(UNKNOWN),
            digest: AtomicU64::new(0),
            is_trusted: AtomicBool::new(true),
            noted: AtomicU32::new(0),
            is_unsynced: AtomicBool::new(false),
            has_lost: AtomicBool::new(false),
            is_doubtful: AtomicBool::new(false),
            found: OnceLock::new(),
            is_found_outdated: AtomicBool::new(false),
        }
    }

    /// Returns whether somebody has looked at the file and found no entries, and none was added since.
    pub(crate) fn is_known_to_be_empty(&self) -> bool {
        self.count.load(Ordering::Acquire) == 0 && !self.is_doubtful()
    }

    /// Returns whether the entries are known to come from damaged batches. The first look at the file finds that out.
    pub(crate) fn is_doubtful(&self) -> bool {
        self.is_doubtful.load(Ordering::Relaxed)
    }

    /// Notes that the next entries come from damaged batches.
    pub(crate) fn doubt(&self) {
        self.is_doubtful.store(true, Ordering::Relaxed);
    }

    /// Notes durably that the transactions of the log come from damaged batches of this segment. Only the owner of the
    /// log may call this.
    pub(crate) fn doubt_and_note(&self) -> io::Result<()> {
        self.doubt();
        let (entries, checksum) = match self.count(ReadMode::MayBlock).and_then(|all| Ok((all, self.checksum(all)?))) {
            // No file agrees with this note, so an index that is lost is still rebuilt.
            Err(error) if is_loss(&error) => (u32::MAX, 0),
            known => known?,
        };
        let note = TxnIndexChecksum { entries, checksum, is_doubtful: true };
        self.file.disk().write_atomic(&self.file.beside(files::TXN_NOTE), &note.encode())
    }

    /// Returns whether nobody has looked at the file yet.
    pub(crate) fn is_unread(&self) -> bool {
        self.count.load(Ordering::Relaxed) == UNKNOWN
    }

    /// Returns the number of entries that the index is known to have, without looking at the file.
    pub(crate) fn known_entries(&self) -> u32 {
        match (self.found(), self.count.load(Ordering::Acquire)) {
            (Some(found), _) => found.len() as u32,
            (None, UNKNOWN) => self.expected,
            (None, count) => count,
        }
    }

    /// Returns the size in bytes that the file must have at least.
    pub(crate) fn known_bytes(&self) -> u64 {
        u64::from(self.known_entries()) * ENTRY_LEN as u64
    }

    /// Returns whether the index has entries, but no note about any of them yet.
    pub(crate) fn needs_first_note(&self) -> bool {
        !self.is_unread() && !self.is_known_to_be_empty() && self.noted.load(Ordering::Relaxed) == 0
    }

    /// Appends the entry of a transaction whose marker will be written next. Only the owner of the log may call this.
    pub(crate) fn append(&self, entry: AbortedTransaction) -> io::Result<()> {
        let count = self.count(ReadMode::MayBlock)?;
        let (file, end) = (self.file.create()?, u64::from(count) * ENTRY_LEN as u64);
        // Somebody may have removed or cut the file while it was closed.
        if file.len()? < end {
            return Err(damaged());
        }
        file.write_all_at(&entry.encode(), end)?;
        self.is_unsynced.store(true, Ordering::Relaxed);
        self.digest.store(extended(self.digest.load(Ordering::Acquire), &entry.encode()), Ordering::Release);
        // After the write, so that no reader looks for an entry that isn't there yet. Pairs with the load in `count`.
        self.count.store(count + 1, Ordering::Release);
        Ok(())
    }

    /// Removes the entries that an earlier file of this name has left in the index of a new segment.
    pub(crate) fn clear(&self) -> io::Result<()> {
        if self.file_len()? > 0 {
            self.file.file()?.set_len(0)?;
        }
        self.digest.store(0, Ordering::Release);
        self.count.store(0, Ordering::Release);
        Ok(())
    }

    /// Removes the entries of transactions whose markers are at `end` or above.
    pub(crate) fn truncate(&self, end: Offset) -> io::Result<()> {
        let count = self.count(ReadMode::MayBlock)?;
        let kept = self.first_ending_at(end, count, ReadMode::MayBlock)?;
        if kept == count {
            return Ok(());
        }
        // The count falls before the file is cut, so that new searches stay within it.
        self.count.store(kept, Ordering::Release);
        self.digest.store(self.digest_of(kept)?, Ordering::Release);
        self.is_unsynced.store(true, Ordering::Relaxed);
        // The note must not describe more entries than the file has.
        if self.noted.load(Ordering::Relaxed) > kept {
            self.write_note(kept)?;
        }
        self.file.file()?.set_len(u64::from(kept) * ENTRY_LEN as u64)
    }

    /// Replaces all entries, because some are lost or wrong. Only the owner of the log may call this.
    pub(crate) fn replace(&self, entries: &[AbortedTransaction]) -> io::Result<()> {
        let bytes = encode(entries);
        // If a crash or a full disk interrupts this, the note tells that the file is not complete.
        let note = TxnIndexChecksum { is_doubtful: self.is_doubtful(), ..TxnIndexChecksum::of(entries.len(), &bytes) };
        self.file.disk().write_atomic(&self.file.beside(files::TXN_NOTE), &note.encode())?;
        self.noted.store(note.entries, Ordering::Relaxed);
        let file = self.file.create()?;
        file.write_all_at(&bytes, 0)?;
        file.set_len(bytes.len() as u64)?;
        self.is_unsynced.store(true, Ordering::Relaxed);
        self.has_lost.store(false, Ordering::Relaxed);
        self.digest.store(extended(0, &bytes), Ordering::Release);
        self.count.store(note.entries, Ordering::Release);
        self.is_found_outdated.store(self.found.get().is_some(), Ordering::Release);
        Ok(())
    }

    /// Checks every entry, and removes those of markers at `end` or above: a crash came before these markers were
    /// written.
    pub(crate) fn check(&self, end: Offset) -> io::Result<()> {
        let (count, mut next, mut last) = (self.count(ReadMode::MayBlock)?, 0, Offset(-1));
        while next < count {
            let entries = (count - next).min(PER_READ);
            for entry in self.entries(next, entries, ReadMode::MayBlock)? {
                let ended = entry?.last_offset;
                if ended <= last {
                    return Err(damaged());
                }
                last = ended;
            }
            next += entries;
        }
        self.truncate(end)
    }

    /// Adds to `found` the aborted transactions that have records in `records`. Returns whether no later segment can
    /// have more of them.
    pub(crate) fn collect(
        &self,
        records: &Range<Offset>,
        mode: ReadMode,
        found: &mut Vec<AbortedTransaction>,
    ) -> io::Result<bool> {
        if let Some(entries) = self.found() {
            return Ok(pick(entries, records, found));
        }
        let count = self.count(mode)?;
        if count > 0 && !self.is_trusted.load(Ordering::Relaxed) {
            self.verify(mode)?;
        }
        let mut next = self.first_ending_at(records.start, count, mode)?;
        while next < count {
            let entries = (count - next).min(PER_READ);
            for entry in self.entries(next, entries, mode)? {
                // The last stable offset in this entry proves that no later transaction reaches back into `records`.
                if entry?.add_to(found, records.end) {
                    return Ok(true);
                }
            }
            next += entries;
        }
        Ok(false)
    }

    /// Has the next search verify the file.
    pub(crate) fn distrust(&self) {
        self.is_trusted.store(false, Ordering::Relaxed);
    }

    /// Checks that the disk has changed no entry since this process wrote it, or first read it.
    pub(crate) fn verify(&self, mode: ReadMode) -> io::Result<()> {
        if mode == ReadMode::CachedOnly {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let digest = self.digest.load(Ordering::Acquire);
        let is_intact = self.digest_of((digest >> 32) as u32)? == digest;
        self.is_trusted.store(is_intact, Ordering::Relaxed);
        if is_intact { Ok(()) } else { Err(damaged()) }
    }

    /// Makes `entries`, which were found in the batches of a sealed segment, count instead of the file.
    pub(crate) fn remember(&self, entries: Vec<AbortedTransaction>) {
        let _ = self.found.set(entries.into());
    }

    /// Makes `entries` count instead of the file, like [`TransactionIndex::remember`], and notes them beside the file,
    /// so that the next start rebuilds it.
    pub(crate) fn remember_and_note(&self, entries: Vec<AbortedTransaction>) -> io::Result<()> {
        let note = TxnIndexChecksum {
            is_doubtful: self.is_doubtful(),
            ..TxnIndexChecksum::of(entries.len(), &encode(&entries))
        };
        self.remember(entries);
        files::replace(self.file.disk(), &self.file.beside(files::TXN_NOTE), &note.encode(), Durable::No)
    }

    pub(crate) fn has_exactly(&self, count: usize) -> bool {
        match self.found() {
            Some(entries) => entries.len() == count,
            None => self.count(ReadMode::MayBlock).is_ok_and(|known| known as usize == count),
        }
    }

    /// Notes that the file has lost entries. Returns `true` on the first call.
    pub(crate) fn note_loss(&self) -> bool {
        !self.has_lost.swap(true, Ordering::Relaxed)
    }

    /// Returns whether somebody has noticed that the file has lost entries.
    pub(crate) fn has_lost(&self) -> bool {
        self.has_lost.load(Ordering::Relaxed)
    }

    /// Writes how many entries the file has, unless that is noted already. Only the owner of the log may call this.
    pub(crate) fn write_note_if_changed(&self) -> io::Result<()> {
        match self.count.load(Ordering::Acquire) {
            // Nobody has used the index since the log was opened.
            UNKNOWN => Ok(()),
            count if count == self.noted.load(Ordering::Relaxed) => Ok(()),
            count => self.write_note(count),
        }
    }

    /// Writes a note about the first `entries` entries of the file.
    fn write_note(&self, entries: u32) -> io::Result<()> {
        let note = TxnIndexChecksum { entries, checksum: self.checksum(entries)?, is_doubtful: self.is_doubtful() };
        let (disk, path) = (self.file.disk(), self.file.beside(files::TXN_NOTE));
        match files::replace(disk, &path, &note.encode(), Durable::No) {
            // No note is better than a wrong one.
            Err(error) if is_storage_full(&error) => {
                self.noted.store(0, Ordering::Relaxed);
                delete_file(disk, DirKind::Log, &path, &Reason::Outdated)
            }
            written => {
                self.noted.store(entries, Ordering::Relaxed);
                written
            }
        }
    }

    /// Returns the checksum of the first `entries` entries for their [`TxnIndexChecksum`].
    fn checksum(&self, entries: u32) -> io::Result<u32> {
        let (len, mut sums, mut at) = (entries as usize * ENTRY_LEN, Vec::new(), 0);
        let mut piece = vec![0; len.min(PIECE_BYTES)];
        while at < len {
            let piece = &mut piece[..(len - at).min(PIECE_BYTES)];
            self.file.read_exact_at(piece, at as u64, ReadMode::MayBlock)?;
            sums.extend_from_slice(&crc32c(piece).to_be_bytes());
            at += piece.len();
        }
        Ok(crc32c(&sums))
    }

    /// Returns the digest of the first `entries` entries in the file.
    fn digest_of(&self, entries: u32) -> io::Result<u64> {
        const PIECE_ENTRIES: usize = 2048;
        let mut buffer = vec![0; PIECE_ENTRIES.min(entries as usize) * ENTRY_LEN];
        (0..entries as usize).step_by(PIECE_ENTRIES).try_fold(0, |digest, first| {
            let piece = &mut buffer[..PIECE_ENTRIES.min(entries as usize - first) * ENTRY_LEN];
            self.file.read_exact_at(piece, (first * ENTRY_LEN) as u64, ReadMode::MayBlock)?;
            Ok(extended(digest, piece))
        })
    }

    /// Makes the next [`TransactionIndex::take_unsynced`] return the file, if there is one.
    pub(crate) fn mark_unsynced(&self) {
        self.is_unsynced.fetch_or(!self.is_known_to_be_empty(), Ordering::Relaxed);
    }

    /// Returns the index file if it must be synced, because entries were written since the last call.
    pub(crate) fn take_unsynced(&self) -> io::Result<Option<Arc<File>>> {
        if !self.is_unsynced.swap(false, Ordering::Relaxed) {
            return Ok(None);
        }
        match self.file.file() {
            // Somebody has removed the file. The next start rebuilds it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            file => file.map(Some),
        }
    }

    pub(crate) fn has_any(&self) -> io::Result<bool> {
        Ok(self.found().is_some() || self.count(ReadMode::MayBlock)? > 0)
    }

    /// Returns whether the index has entries, or has lost some.
    pub(crate) fn has_had_any(&self) -> io::Result<bool> {
        let has_any = self.has_any().or_else(|error| if is_loss(&error) { Ok(true) } else { Err(error) })?;
        Ok(has_any || self.is_doubtful())
    }

    /// Returns the size of the file in bytes; 0 if there is none.
    pub(crate) fn file_len(&self) -> io::Result<u64> {
        match self.file.len() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            len => len,
        }
    }

    /// Opens the file, if there is one, and keeps it open. See [`LazyFile::pin`].
    pub(crate) fn pin(&self) -> io::Result<()> {
        if self.found().is_none() && self.has_had_any()? { self.file.pin() } else { Ok(()) }
    }

    /// Closes the file. The next use opens it again.
    pub(crate) fn close(&self) {
        self.file.close();
    }

    /// Notes that the file will be renamed with `.deleted` appended, because its segment leaves the log.
    pub(crate) fn mark_retired(&self) {
        self.file.mark_retired();
    }

    fn found(&self) -> Option<&[AbortedTransaction]> {
        self.found.get().map(AsRef::as_ref).filter(|_| !self.is_found_outdated.load(Ordering::Acquire))
    }

    /// Returns the number of entries. The first call looks at the file, and at the note beside it.
    fn count(&self, mode: ReadMode) -> io::Result<u32> {
        let known = self.count.load(Ordering::Acquire);
        if known != UNKNOWN {
            return Ok(known);
        }
        if mode == ReadMode::CachedOnly {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let count = u32::try_from(self.file_len()? / ENTRY_LEN as u64).unwrap_or(UNKNOWN - 1);
        if count < self.expected {
            return Err(damaged());
        }
        let note = files::read_if_there(self.file.disk(), &self.file.beside(files::TXN_NOTE))?;
        if let Some(note) = note.as_deref().and_then(TxnIndexChecksum::decode) {
            self.is_doubtful.fetch_or(note.is_doubtful, Ordering::Relaxed);
            // Entries are appended between two notes, so the file may have more than the note says, but never fewer.
            if count < note.entries || self.checksum(note.entries)? != note.checksum {
                return Err(damaged());
            }
            self.noted.store(note.entries, Ordering::Relaxed);
        }
        // The owner of the log may have appended in the meantime.
        let _ = self.digest.compare_exchange(0, self.digest_of(count)?, Ordering::AcqRel, Ordering::Acquire);
        match self.count.compare_exchange(UNKNOWN, count, Ordering::AcqRel, Ordering::Acquire) {
            Ok(_) => Ok(count),
            Err(newer) => Ok(newer),
        }
    }

    /// Returns the number of the first entry, among the first `count`, whose marker is at `offset` or above.
    fn first_ending_at(&self, offset: Offset, count: u32, mode: ReadMode) -> io::Result<u32> {
        let (mut low, mut high) = (0, count);
        while low < high {
            let middle = low + (high - low) / 2;
            let entry = self.entries(middle, 1, mode)?.next().expect("one entry was read")?;
            if entry.last_offset < offset { low = middle + 1 } else { high = middle }
        }
        Ok(low)
    }

    /// Returns `entries` entries from the number `first` on, at most [`PER_READ`].
    fn entries(
        &self,
        first: u32,
        entries: u32,
        mode: ReadMode,
    ) -> io::Result<impl Iterator<Item = io::Result<AbortedTransaction>> + use<>> {
        let mut bytes = [0; ENTRY_LEN * PER_READ as usize];
        let len = entries as usize * ENTRY_LEN;
        // If the bytes are not cached, the next attempt gets them from the disk.
        let read = self.file.read_exact_at(&mut bytes[..len], u64::from(first) * ENTRY_LEN as u64, mode);
        read.inspect_err(|_| self.distrust())?;
        Ok((0..entries as usize)
            .map(move |index| AbortedTransaction::decode(&bytes[index * ENTRY_LEN..][..ENTRY_LEN]).ok_or_else(damaged)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_has_kafkas_layout() {
        let entry = AbortedTransaction {
            producer_id: ProducerId(1),
            first_offset: Offset(2),
            last_offset: Offset(3),
            last_stable_offset: Offset(258),
        };
        let mut bytes = vec![0; ENTRY_LEN];
        (bytes[9], bytes[17], bytes[25], bytes[32], bytes[33]) = (1, 2, 3, 1, 2);
        assert_eq!(entry.encode().to_vec(), bytes);
        assert_eq!(AbortedTransaction::decode(&bytes), Some(entry));
        bytes[1] = 1;
        assert_eq!(AbortedTransaction::decode(&bytes), None);
    }
}
