//! Bugs that tests plant in one thread, to prove that the checks find them.

use std::cell::{Cell, RefCell};
use std::io::{self, IoSlice};
use std::sync::Arc;

use host::File;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PlantedBug {
    /// A bug that tests plant on purpose: a batch is acknowledged at once, but written only when the next one comes.
    AckBeforeWrite,
    /// A bug that tests plant on purpose: the names of a new segment's files are not made durable.
    SkipDirectoryFsync,
    /// A bug that tests plant on purpose: only the last four batches of a producer, not five, are recognised when they
    /// are sent again.
    DedupWindowOffByOne,
    /// A bug that tests plant on purpose: a truncation leaves the removed batches in the flush journal.
    TruncationStaysInJournal,
}

type DelayedWrite = (Arc<File>, Vec<u8>, u64);

thread_local! {
    static PLANTED: Cell<Option<PlantedBug>> = const { Cell::new(None) };
    static LATER: RefCell<Option<DelayedWrite>> = const { RefCell::new(None) };
}

pub(crate) fn is(bug: PlantedBug) -> bool {
    PLANTED.get() == Some(bug)
}

/// Runs `check` with the bug planted in this thread.
pub(crate) fn with<T>(bug: PlantedBug, check: impl FnOnce() -> T) -> T {
    PLANTED.set(Some(bug));
    let outcome = check();
    PLANTED.set(None);
    LATER.take();
    outcome
}

pub(crate) fn write_later(file: &Arc<File>, slices: &[IoSlice<'_>], position: u64) -> io::Result<()> {
    let bytes = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
    match LATER.replace(Some((Arc::clone(file), bytes, position))) {
        Some((file, bytes, position)) => file.write_all_at(&bytes, position),
        None => Ok(()),
    }
}
