//! Ledgers: append-only files in which clients record their requests and responses as events, with a writer and a
//! reader.

use std::fs::File;
use std::io::{self, BufReader, Cursor, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use crate::event::{ENTRY_LEN, EVENT_LEN, Entry, Event};

/// The maximum plausible number of entries after an event. A larger number comes from an event that was only partly
/// written.
const ENTRIES_MAX: usize = 1 << 24;

/// Writes a ledger. Events are buffered, and reach the file at [`LedgerWriter::sync`] or when the writer is dropped.
pub struct LedgerWriter {
    file: File,
    buffer: Vec<u8>,
}

impl LedgerWriter {
    /// Creates the file `path` for the requests and responses of one client, and replaces an old file of that name.
    pub fn create(path: &Path) -> io::Result<LedgerWriter> {
        Ok(LedgerWriter { file: File::create(path)?, buffer: Vec::new() })
    }

    /// Appends an event to the client's file, with an entry for each record. `event.count` must be the number of
    /// entries.
    pub fn write(&mut self, event: &Event, entries: &[Entry]) -> io::Result<()> {
        encode(&mut self.buffer, event, entries);
        if self.buffer.len() >= 1 << 16 { self.flush() } else { Ok(()) }
    }

    /// Writes all events to the disk, so that they survive a crash of the process and of the machine.
    pub fn sync(&mut self) -> io::Result<()> {
        self.flush()?;
        self.file.sync_data()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.write_all(&self.buffer)?;
        self.buffer.clear();
        Ok(())
    }
}

impl Drop for LedgerWriter {
    fn drop(&mut self) {
        // Errors are ignored, because the owner may be panicking. A ledger that ends too early can hide a violation but
        // never cause a false one.
        let _ = self.flush();
    }
}

fn encode(bytes: &mut Vec<u8>, event: &Event, entries: &[Entry]) {
    assert_eq!(event.entries(), entries.len(), "the event's count must be the number of its entries: {event:?}");
    bytes.extend_from_slice(&event.encode());
    entries.iter().for_each(|entry| bytes.extend_from_slice(&entry.encode()));
}

/// The requests and responses of one client, as a list of events.
#[derive(Clone)]
pub enum Ledger {
    /// The path of a file with the requests and responses of one client.
    File(PathBuf),
    /// The requests and responses of one client in memory, encoded as in a file, for histories in tests.
    Bytes(Vec<u8>),
}

impl Ledger {
    /// Returns a ledger in memory with these events and their entries.
    pub fn of(events: &[(Event, Vec<Entry>)]) -> Ledger {
        let mut bytes = Vec::new();
        events.iter().for_each(|(event, entries)| encode(&mut bytes, event, entries));
        Ledger::Bytes(bytes)
    }

    /// Returns a reader for the client's requests and responses, from the first one on.
    pub fn open(&self) -> io::Result<LedgerReader<'_>> {
        let input: Box<dyn Read> = match self {
            Ledger::File(path) => Box::new(BufReader::with_capacity(1 << 18, File::open(path)?)),
            Ledger::Bytes(bytes) => Box::new(Cursor::new(bytes.as_slice())),
        };
        Ok(LedgerReader { input, entries: Vec::new() })
    }
}

/// Reads a ledger from its start. An event that is only partly written counts as the end.
pub struct LedgerReader<'a> {
    input: Box<dyn Read + 'a>,
    entries: Vec<Entry>,
}

impl LedgerReader<'_> {
    /// Returns the client's next event with an entry for each of its records, or `None` at the end.
    pub fn next_event(&mut self) -> io::Result<Option<(Event, &[Entry])>> {
        let mut bytes = [0; EVENT_LEN];
        if !fill(&mut self.input, &mut bytes)? {
            return Ok(None);
        }
        let Some(event) = Event::decode(&bytes).filter(|event| event.entries() <= ENTRIES_MAX) else { return Ok(None) };
        self.entries.clear();
        for _ in 0..event.entries() {
            let mut bytes = [0; ENTRY_LEN];
            if !fill(&mut self.input, &mut bytes)? {
                return Ok(None);
            }
            self.entries.push(Entry::decode(&bytes));
        }
        Ok(Some((event, &self.entries)))
    }
}

/// Fills `bytes` from `input`. Returns false if the input ends before.
fn fill(input: &mut impl Read, bytes: &mut [u8]) -> io::Result<bool> {
    match input.read_exact(bytes) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error),
    }
}
