//! A second copy of the batch headers that have begun or ended a transaction since the last snapshot of the producers.
//!
//! ```text
//! .txnjournal   CRC-32C u32 | position u32 | batch header | coordinator epoch i32 | 0 no marker, 1 abort, 2 commit
//! ```
//!
//! A start after a crash learns the open transactions from the log. If the disk had damaged one of these batches, its
//! transaction would stay open for ever, or get a wrong result. Only the active segment has a journal. It is written
//! after the batches and never synced, so it may lack entries, but has no false one (ADR 46).

use std::io;
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_file};
use record::{Batch, BatchHeader, HEADER_LEN, Offset, TransactionMarker, TransactionResult, crc32c};

use crate::files::open_files::{LazyFile, LogFiles};
use crate::files::{self, SegmentFileKind};

const ENTRY_LEN: usize = 8 + HEADER_LEN + 5;

/// A batch that has begun or ended a transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JournalEntry {
    /// The number of bytes in the segment before the batch.
    pub(crate) position: u32,
    pub(crate) header: BatchHeader,
    pub(crate) marker: Option<TransactionMarker>,
}

impl JournalEntry {
    /// Returns the intact entries in the content of a journal.
    pub(crate) fn all_in(bytes: &[u8]) -> impl Iterator<Item = JournalEntry> {
        bytes.as_chunks().0.iter().filter_map(JournalEntry::decode)
    }

    /// Returns the whole batch if it is a marker, and its checksum confirms the bytes.
    pub(crate) fn marker_batch(&self) -> Option<Vec<u8>> {
        let BatchHeader { base_timestamp, producer_id, producer_epoch, max_timestamp, .. } = self.header;
        let mut bytes = self.marker?.to_batch_from(base_timestamp, producer_id, producer_epoch, max_timestamp);
        bytes[..HEADER_LEN].copy_from_slice(&self.header.encode());
        Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok()).then_some(bytes)
    }

    fn encode(&self) -> [u8; ENTRY_LEN] {
        let mut bytes = [0; ENTRY_LEN];
        bytes[4..8].copy_from_slice(&self.position.to_be_bytes());
        bytes[8..][..HEADER_LEN].copy_from_slice(&self.header.encode());
        if let Some(marker) = self.marker {
            bytes[8 + HEADER_LEN..][..4].copy_from_slice(&marker.coordinator_epoch.to_be_bytes());
            bytes[ENTRY_LEN - 1] = if marker.result == TransactionResult::Abort { 1 } else { 2 };
        }
        let crc = crc32c(&bytes[4..]);
        bytes[..4].copy_from_slice(&crc.to_be_bytes());
        bytes
    }

    fn decode(bytes: &[u8; ENTRY_LEN]) -> Option<JournalEntry> {
        let (_, rest) = bytes.split_first_chunk().filter(|(crc, rest)| u32::from_be_bytes(**crc) == crc32c(rest))?;
        let (position, rest) = rest.split_first_chunk()?;
        let (header, rest) = rest.split_first_chunk()?;
        let (epoch, kind) = rest.split_first_chunk()?;
        let result = match kind {
            [1] => Some(TransactionResult::Abort),
            [2] => Some(TransactionResult::Commit),
            _ => None,
        };
        let marker = result.map(|result| TransactionMarker { result, coordinator_epoch: i32::from_be_bytes(*epoch) });
        Some(JournalEntry { position: u32::from_be_bytes(*position), header: BatchHeader::decode(header), marker })
    }
}

/// The writer of a segment's journal.
#[derive(Debug)]
pub(crate) struct TransactionJournal {
    file: LazyFile,
    len: u64,
    /// The entries of the append that is running.
    unwritten: Vec<u8>,
}

impl TransactionJournal {
    /// Returns an empty journal for the segment at `base_offset`. Its first write creates the file.
    pub(crate) fn new(log: &Arc<LogFiles>, base_offset: Offset) -> TransactionJournal {
        let file = LazyFile::new(log, base_offset, SegmentFileKind::TransactionJournal);
        TransactionJournal { file, len: 0, unwritten: Vec::new() }
    }

    /// Adds an entry to the next write.
    pub(crate) fn add(&mut self, entry: &JournalEntry) {
        self.unwritten.extend(entry.encode());
    }

    /// Writes the entries that were added. An error drops them, because the log has their batches.
    pub(crate) fn write(&mut self) {
        let entries = std::mem::take(&mut self.unwritten);
        if !entries.is_empty() && self.file.create().and_then(|file| file.write_all_at(&entries, self.len)).is_ok() {
            self.len += entries.len() as u64;
        }
    }

    /// Removes the file.
    pub(crate) fn remove(self) -> io::Result<()> {
        delete_file(self.file.disk(), DirKind::Log, &self.file.beside(files::TXN_JOURNAL), &Reason::Outdated)
    }
}
