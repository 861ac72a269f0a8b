//! The state in memory of a log directory's flush journal.

use std::collections::HashMap;
use std::sync::atomic::AtomicU64;

use host::File;
use parking_lot::Mutex;
use record::Offset;

use crate::files::journal_commit::Commit;

/// The size at which a file is full. It bounds the work of a replay.
const FILE_BYTES: u64 = 32 << 20;

/// The state of a log directory's flush journal. The order of locks is `writer`, then one of the others.
#[derive(Debug)]
pub(super) struct FlushJournalState {
    pub(super) file_bytes: u64,
    pub(super) pending: Mutex<PendingEntries>,
    /// Held from the time at which a commit takes the pending entries until they are durable.
    pub(super) writer: Mutex<JournalWriter>,
    /// The files below this number take no more commits. Changed only with `writer` held, and read without it, so that
    /// no removal waits for a commit.
    pub(super) closed_below: AtomicU64,
    /// The number of the oldest file that may exist. Held while files are removed.
    pub(super) oldest: Mutex<u64>,
}

/// The entries that wait for the next commit.
#[derive(Debug, Default)]
pub(super) struct PendingEntries {
    pub(super) commit: Commit,
    /// The logs that got an entry since their last release, with the base offsets of their active segments.
    pub(super) logs: HashMap<Box<str>, Offset>,
}

/// The file that takes commits, if there is one.
#[derive(Debug, Default)]
pub(super) struct JournalWriter {
    pub(super) file: Option<JournalFile>,
    /// The number of the next new file.
    pub(super) next: u64,
}

/// An open file of the journal.
#[derive(Debug)]
pub(super) struct JournalFile {
    pub(super) file: File,
    /// The position of the next commit. Zeros follow, up to `len`.
    pub(super) end: u64,
    pub(super) len: u64,
}

impl Default for FlushJournalState {
    fn default() -> FlushJournalState {
        FlushJournalState::with_file_bytes(FILE_BYTES)
    }
}

impl FlushJournalState {
    pub(super) fn with_file_bytes(file_bytes: u64) -> FlushJournalState {
        FlushJournalState {
            file_bytes,
            pending: Mutex::default(),
            writer: Mutex::default(),
            closed_below: AtomicU64::new(0),
            oldest: Mutex::default(),
        }
    }
}
