//! Writes the bytes of a flush journal to their segments again, and syncs these segments.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};

use host::{Disk, OpenMode};

use crate::files;
use crate::files::journal_commit::{self, Entry};

/// The steps that a start takes for each segment of which the journal has bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Replay {
    /// `true` if the bytes are written to the segment, because the page cache may have lost them.
    pub(super) writes: bool,
    /// `true` if the segment is synced, because the caller can't sync the whole filesystem.
    pub(super) syncs: bool,
}

impl Replay {
    /// Replays the files `journal`, which are ordered oldest first, into the logs in `dir`. Running it again after a
    /// crash has the same result.
    pub(super) fn run(
        self,
        disk: &Disk,
        dir: &Path,
        journal: impl DoubleEndedIterator<Item = PathBuf>,
    ) -> io::Result<()> {
        if !self.writes && !self.syncs {
            return Ok(());
        }

        let mut released = HashSet::new();
        let mut bytes = 0;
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
            for entries in valid.chunk_by(|a, b| (a.log, a.segment) == (b.log, b.segment)) {
                self.apply_to_segment(disk, dir, entries)?;
            }
        }

        if self.writes {
            tracing::info!(dir = %dir.display(), bytes, "the flush journal was replayed into the segments");
        }
        Ok(())
    }

    /// Takes the steps for `entries`, which all belong to one segment.
    fn apply_to_segment(self, disk: &Disk, dir: &Path, entries: &[Entry<'_>]) -> io::Result<()> {
        let path = files::path(&dir.join(entries[0].log), entries[0].segment, files::LOG);
        let file = match disk.open(&path, OpenMode::ReadWrite) {
            // Somebody has removed the file. The recovery of its log reports that.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            opened => opened?,
        };

        if self.writes {
            for entry in entries {
                file.write_all_at(entry.bytes, entry.position.into())?;
            }
        }
        // Through the descriptor that has written, because a later one may not get the error of a write.
        if self.syncs {
            file.sync_data()?;
        }
        Ok(())
    }
}
