//! Writes the bytes of a flush journal to their segments again.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};

use host::{Disk, OpenMode};

use crate::files;
use crate::files::journal_commit::{self, Entry};

/// Replays the files `journal`, which are ordered oldest first, into the logs in `dir`. Syncs nothing. Running it again
/// after a crash has the same result.
pub(super) fn run(disk: &Disk, dir: &Path, journal: impl DoubleEndedIterator<Item = PathBuf>) -> io::Result<()> {
    let (mut released, mut bytes) = (HashSet::new(), 0);
    // Backwards, so that each release is known before the entries that it voids. The others never contradict each
    // other, so their order doesn't matter.
    for path in journal.rev() {
        let file = disk.read(&path)?;
        let mut valid = Vec::new();
        for entry in Vec::from_iter(journal_commit::entries(&file)).into_iter().rev() {
            if entry.bytes.is_empty() {
                released.insert(entry.log.to_owned());
            } else if !released.contains(entry.log) {
                bytes += entry.bytes.len();
                valid.push(entry);
            }
        }
        valid.sort_unstable_by_key(|entry| (entry.log, entry.segment, entry.position));
        valid.chunk_by(|a, b| (a.log, a.segment) == (b.log, b.segment)).try_for_each(|of| write(disk, dir, of))?;
    }
    tracing::info!(dir = %dir.display(), bytes, "the flush journal was replayed into the segments");
    Ok(())
}

/// Writes `entries`, which all belong to one segment.
fn write(disk: &Disk, dir: &Path, entries: &[Entry<'_>]) -> io::Result<()> {
    let path = files::path(&dir.join(entries[0].log), entries[0].segment, files::LOG);
    match disk.open(&path, OpenMode::ReadWrite) {
        // Somebody has removed the file. The recovery of its log reports that.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(file) => entries.iter().try_for_each(|entry| file.write_all_at(entry.bytes, entry.position.into())),
    }
}
