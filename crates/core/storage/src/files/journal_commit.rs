//! The format of the flush journal. A file is a row of commits, and zeros may follow. Numbers are big-endian.
//!
//! ```text
//! commit    length of the entries: u32 | their CRC-32C: u32 | entries
//! entry     length of the name: u8 | name of the log | number of bytes: u32 | segment: i64 | position: u32 | bytes
//! ```
//!
//! An entry without bytes is a release. Each commit is synced before the next one is written, so only the last one can
//! be torn. Its checksum shows that, and nobody was told that its bytes are durable.

use std::io;
use std::ops::Range;

use record::{Offset, crc32c};

const COMMIT_HEADER_LEN: usize = 8;

/// The entries that the next sync of the journal makes durable.
#[derive(Debug, Default)]
pub(crate) struct Commit(Vec<u8>);

/// A part of a segment's file; without bytes, the release of a log.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Entry<'a> {
    pub(crate) log: &'a str,
    pub(crate) segment: Offset,
    pub(crate) position: u32,
    pub(crate) bytes: &'a [u8],
}

impl Commit {
    /// Adds the bytes at `positions` of a segment, which `read` fills in. After an error the commit has no new entry.
    pub(crate) fn push_bytes(
        &mut self,
        log: &str,
        segment: Offset,
        positions: Range<u32>,
        read: impl FnOnce(&mut [u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        assert!(!positions.is_empty(), "an entry without bytes would be a release");
        let before = self.0.len();
        self.push_header(log, segment, &positions);
        let start = self.0.len();
        self.0.resize(start + positions.len(), 0);
        read(&mut self.0[start..]).inspect_err(|_| self.0.truncate(before))
    }

    /// Adds an entry that voids all earlier ones of `log`.
    pub(crate) fn push_release(&mut self, log: &str) {
        self.push_header(log, Offset(0), &(0..0));
    }

    fn push_header(&mut self, log: &str, segment: Offset, positions: &Range<u32>) {
        self.0.resize(self.0.len().max(COMMIT_HEADER_LEN), 0);
        self.0.push(u8::try_from(log.len()).expect("the name of a directory has at most 255 bytes"));
        self.0.extend(log.as_bytes());
        self.0.extend((positions.end - positions.start).to_be_bytes());
        self.0.extend(segment.0.to_be_bytes());
        self.0.extend(positions.start.to_be_bytes());
    }

    /// Returns the size of the commit in bytes.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the bytes of the commit; `None` if it has no entry.
    pub(crate) fn finish(mut self) -> Option<Vec<u8>> {
        let (header, entries) = self.0.split_at_mut_checked(COMMIT_HEADER_LEN)?;
        header[..4].copy_from_slice(&u32::try_from(entries.len()).expect("commits are limited").to_be_bytes());
        header[4..].copy_from_slice(&crc32c(entries).to_be_bytes());
        Some(self.0)
    }
}

/// Returns the entries of all whole commits in `file`, oldest first.
pub(crate) fn entries(mut file: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    std::iter::from_fn(move || take_commit(&mut file))
        .flat_map(|mut commit| std::iter::from_fn(move || take_entry(&mut commit)))
}

fn take_commit<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, crc) = (u32::from_be_bytes(take(bytes)?), u32::from_be_bytes(take(bytes)?));
    bytes.split_off(..len as usize).filter(|entries| len > 0 && crc32c(entries) == crc)
}

fn take_entry<'a>(bytes: &mut &'a [u8]) -> Option<Entry<'a>> {
    let [name_len] = take(bytes)?;
    let log = std::str::from_utf8(bytes.split_off(..usize::from(name_len))?).ok()?;
    let len = u32::from_be_bytes(take(bytes)?);
    let (segment, position) = (Offset(i64::from_be_bytes(take(bytes)?)), u32::from_be_bytes(take(bytes)?));
    Some(Entry { log, segment, position, bytes: bytes.split_off(..len as usize)? })
}

fn take<const LEN: usize>(bytes: &mut &[u8]) -> Option<[u8; LEN]> {
    bytes.split_off(..LEN)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_counts_only_if_it_is_whole() {
        let mut commit = Commit::default();
        let read = |bytes: &mut [u8]| io::Read::read_exact(&mut &b"abc"[..], bytes);
        commit.push_bytes("t-0", Offset(5), 7..10, read).unwrap();
        commit.push_bytes("t-1", Offset(5), 7..11, read).unwrap_err();
        commit.push_release("t-2");
        let bytes = commit.finish().unwrap();
        let file = [&bytes[..], &bytes, &[0; 30]].concat();
        let first = Entry { log: "t-0", segment: Offset(5), position: 7, bytes: b"abc" };
        let release = Entry { log: "t-2", segment: Offset(0), position: 0, bytes: b"" };
        assert_eq!(Vec::from_iter(entries(&file).skip(2)), [first, release]);
        for at in bytes.len()..2 * bytes.len() {
            let mut changed = file.clone();
            changed[at] ^= 1;
            assert_eq!([entries(&changed).count(), entries(&file[..at]).count()], [2, 2], "byte {at}");
        }
        assert!(Commit::default().finish().is_none());
    }
}
