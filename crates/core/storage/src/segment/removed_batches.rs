//! Keeps batches that leave a log, in a directory beside it.
//!
//! ```text
//! <log dir>/quarantine/<log>/<first offset>.log      until an operator removes the file
//! <log dir>/<log>/previous/<first offset>.log        until the log has copied the records again
//! ```
//!
//! Each file has whole batches, like a segment. If other bytes already have the name, a number follows the offset:
//! `.2`.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use deletion::DirKind;
use host::{Disk, File, OpenMode};
use record::{Offset, crc32c};

use crate::files;

pub(crate) const QUARANTINE: &str = "quarantine";

/// The directory in that of a log which has its old segments while a follower copies them again.
pub(crate) const PREVIOUS: &str = "previous";

/// A directory that takes the batches which a truncation removes.
#[derive(Clone, Debug)]
pub(crate) struct TruncatedBatchesDir {
    /// The directory, which exists durably.
    pub(crate) dir: PathBuf,
    /// The offset from which the directory has all records already. Segments that begin there or later are not kept.
    pub(crate) has_from: Offset,
}

impl TruncatedBatchesDir {
    /// Returns the directory `quarantine/<log>` for the log in the directory `log`, and creates it durably.
    pub(crate) fn quarantine(disk: &Disk, log: &Path) -> io::Result<TruncatedBatchesDir> {
        let (Some(log_dir), Some(name)) = (log.parent(), log.file_name()) else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        let quarantine = log_dir.join(QUARANTINE);
        let dir = quarantine.join(name);
        disk.create_dir_all(&dir)?;
        // Also if the directory was there: a process may have died between its creation and these syncs.
        disk.sync_dir(&quarantine)?;
        disk.sync_dir(log_dir)?;
        Ok(TruncatedBatchesDir { dir, has_from: Offset(i64::MAX) })
    }

    /// Moves `path`, a file with the batches from `first` on, here. Its new name is durable then, and the caller syncs
    /// the old directory. Returns `false`, and changes nothing, if the file has nothing to keep.
    pub(crate) fn take(&self, disk: &Disk, path: &Path, first: Offset) -> io::Result<bool> {
        if first >= self.has_from || disk.metadata_len(path)? == 0 {
            return Ok(false);
        }
        // The batches may be in the page cache only, and the caller promises that they are durable here.
        disk.open(path, OpenMode::ReadWrite)?.sync_data()?;
        disk.rename(path, &self.free_name(disk, first)?)?;
        // Before the caller syncs the old directory, so that a power failure leaves the file with at least one name.
        disk.sync_dir(&self.dir)?;
        Ok(true)
    }

    /// Copies the batches of `log` at the positions `range`, which begin with the offset `first`, durably.
    pub(crate) fn copy(&self, disk: &Disk, log: &File, first: Offset, range: Range<u32>) -> io::Result<()> {
        if first >= self.has_from {
            return Ok(());
        }
        self.copy_as(disk, log, range, |attempt| segment_name(first, attempt))
    }

    /// Copies the bytes of `log` at the positions `range` durably, unless the same bytes were copied before. `name`
    /// returns the name of the file for each attempt to find a free one, from 1 on.
    pub(crate) fn copy_as(
        &self,
        disk: &Disk,
        log: &File,
        range: Range<u32>,
        name: impl Fn(u32) -> String,
    ) -> io::Result<()> {
        if range.is_empty() {
            return Ok(());
        }
        let len = range.end - range.start;
        for attempt in 1.. {
            let path = self.dir.join(name(attempt));
            if !disk.exists(&path)? {
                return self.write(disk, log, &range, &path);
            }
            let there = disk.open(&path, OpenMode::Read)?;
            // A crash may have interrupted the same copy after its rename, and before the sync of the directory.
            if there.len()? == u64::from(len) && crc_of(&there, 0, len)? == crc_of(log, range.start, len)? {
                return disk.sync_dir(&self.dir);
            }
        }
        unreachable!("a directory holds fewer than 2^32 names")
    }

    /// Returns a path in the directory that no file has, for the batches from `first` on.
    pub(crate) fn free_name(&self, disk: &Disk, first: Offset) -> io::Result<PathBuf> {
        for attempt in 1.. {
            let path = self.dir.join(segment_name(first, attempt));
            if !disk.exists(&path)? {
                return Ok(path);
            }
        }
        unreachable!("a directory holds fewer than 2^32 names")
    }

    /// Writes the bytes of `log` at the positions `range` to the file `path`, which gets its name only when it is
    /// complete.
    fn write(&self, disk: &Disk, log: &File, range: &Range<u32>, path: &Path) -> io::Result<()> {
        files::copy_range(disk, log, range, (DirKind::SetAside, &self.dir.join("copy.tmp")), path)?;
        disk.sync_dir(&self.dir)
    }
}

fn segment_name(first: Offset, attempt: u32) -> String {
    format!("{}.{}", numbered(&format!("{:020}", first.0), attempt), files::LOG)
}

/// Returns `stem` with the number of the attempt to find a free name, unless that is the first one.
pub(crate) fn numbered(stem: &str, attempt: u32) -> String {
    if attempt == 1 { stem.to_owned() } else { format!("{stem}.{attempt}") }
}

/// Returns a checksum of `len` bytes of a segment: that of the checksums of its pieces, so that no more than one piece
/// is in memory.
pub(crate) fn crc_of(log: &File, position: u32, len: u32) -> io::Result<u32> {
    let mut sums = Vec::new();
    files::for_each_piece(log, position, len, |piece| {
        sums.extend_from_slice(&crc32c(piece).to_be_bytes());
        Ok(())
    })?;
    Ok(crc32c(&sums))
}

/// Returns the names of the files of batches in `dir` with their first offsets, in the order of these.
pub(crate) fn segments_in(disk: &Disk, dir: &Path) -> io::Result<Vec<(String, Offset)>> {
    let names = disk.read_dir(dir)?.into_iter().filter(|entry| DirKind::SetAside.has(entry)).map(|entry| entry.name);
    let first = |name: &str| name.strip_suffix(".log")?.get(..20)?.parse().ok().map(Offset);
    let mut segments: Vec<_> = names.filter_map(|name| first(&name).map(|first| (name, first))).collect();
    segments.sort_unstable();
    Ok(segments)
}
