//! The file `offset-gaps` in the directory of a log: it says that the offsets of the log may have gaps.
//!
//! Without the file, a gap is a write that a power failure took. A log gets gaps in three ways: it copies those of its
//! leader (see `log/append_as_follower.rs`), its records are compacted, or another program, such as Apache Kafka, wrote
//! it. The file also has an offset. Below it, even segments may end before the next one begins, and
//! all records were on disk when the offset was written.
//!
//! ```text
//! 1f0c33a9     CRC-32C of everything below, in hex
//! 0            the version of the format
//! 1            the number of lines that follow
//! 1500         the offset below which the log may be compacted
//! ```
//!
//! 0.5.0 and 0.16.0 wrote an empty file until the first compaction. It allows gaps between any two segments.

use std::io;
use std::path::Path;

use host::Disk;
use record::Offset;

use super::Durable;
use super::checkpoint;
use crate::files;

/// Returns whether the offsets of the log in `dir` may have gaps.
pub(crate) fn are_allowed(disk: &Disk, dir: &Path) -> io::Result<bool> {
    disk.exists(&dir.join(files::OFFSET_GAPS))
}

/// Returns the offset below which the log in `dir` may be compacted; 0 if it never was, or if the file is damaged.
pub(crate) fn compacted_below(disk: &Disk, dir: &Path) -> io::Result<Offset> {
    Ok(noted_offset(disk, dir)?.unwrap_or_default())
}

/// Returns the offset in the file of the log in `dir`; `None` if the file is missing, empty or damaged.
pub(crate) fn noted_offset(disk: &Disk, dir: &Path) -> io::Result<Option<Offset>> {
    Ok(files::read_if_there(disk, &dir.join(files::OFFSET_GAPS))?.as_deref().and_then(checkpoint::decode_offset))
}

/// Notes durably that the log in `dir` may have gaps within its segments.
pub(crate) fn allow(disk: &Disk, dir: &Path) -> io::Result<()> {
    if are_allowed(disk, dir)? { Ok(()) } else { store(disk, dir, Offset(0)) }
}

/// Notes durably that the log in `dir` may be compacted below `end`, unless a higher offset is noted. All records below
/// must be on disk.
pub(crate) fn allow_below(disk: &Disk, dir: &Path, end: Offset) -> io::Result<()> {
    if compacted_below(disk, dir)? >= end { Ok(()) } else { store(disk, dir, end) }
}

/// Lowers the noted offset to `end`, durably, because the log is truncated there: later records with these offsets may
/// not be on disk.
pub(crate) fn truncate(disk: &Disk, dir: &Path, end: Offset) -> io::Result<()> {
    if compacted_below(disk, dir)? <= end { Ok(()) } else { store(disk, dir, end) }
}

/// Notes that the log in `dir` may have gaps anywhere, because another program wrote it. That program has closed the
/// log, so everything below `end` is on disk. The note needs no sync: a power failure takes nothing from such a log.
pub(crate) fn expect_foreign(disk: &Disk, dir: &Path, end: Offset) -> io::Result<()> {
    files::replace(disk, &dir.join(files::OFFSET_GAPS), &checkpoint::encode_offset(end), Durable::No)
}

fn store(disk: &Disk, dir: &Path, end: Offset) -> io::Result<()> {
    disk.write_atomic(&dir.join(files::OFFSET_GAPS), &checkpoint::encode_offset(end))
}
