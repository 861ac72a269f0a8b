//! Keeps bytes of segments that readers no longer get, in the directory `quarantine`. Only operators read or remove
//! them, or erase them with their topic.
//!
//! ```text
//! <log dir>/quarantine/<log>/<base offset>-<position>-<len>     a part of a segment
//! <log dir>/quarantine/<log>/<base offset>.log                  a whole segment
//! ```
//!
//! If other bytes already have the name, a number follows the offset or the length: `.2`.

use std::io;
use std::ops::Range;
use std::path::PathBuf;

use deletion::{DirKind, Reason, delete_file};
use host::File;
use record::Offset;

use super::context::RecoveryContext;
use crate::files;
use crate::segment::removed_batches::{TruncatedBatchesDir, numbered};

/// Copies the bytes of a segment at the positions `range` durably to the directory `quarantine`, which keeps bytes that
/// readers no longer get. Does nothing if the same bytes were copied before.
pub(super) fn copy(opening: RecoveryContext<'_>, log: &File, segment: Offset, range: Range<u32>) -> io::Result<()> {
    if range.is_empty() {
        return Ok(());
    }
    let stem = format!("{:020}-{}-{}", segment.0, range.start, range.end - range.start);
    let keep = TruncatedBatchesDir::quarantine(opening.disk(), opening.path)?;
    keep.copy_as(opening.disk(), log, range, |attempt| numbered(&stem, attempt))
}

/// Moves the file of batches of a segment, durably, to the directory `quarantine`, which keeps bytes that readers no
/// longer get. Removes the other files of the segment first, because they can be rebuilt. Returns the size of the file
/// of batches; an empty one is removed.
pub(super) fn take(opening: RecoveryContext<'_>, segment: Offset) -> io::Result<u64> {
    let beside = [files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_NOTE, files::TXN_INDEX, files::DAMAGE];
    files::delete(opening.disk(), opening.path, segment, &beside, &Reason::Outdated)?;
    // The removals are durable before the file of batches goes, so that no other file of the segment is ever alone.
    opening.disk().sync_dir(opening.path)?;
    let log = files::path(opening.path, segment, files::LOG);
    let bytes = opening.disk().metadata_len(&log)?;
    if bytes == 0 {
        delete_file(opening.disk(), DirKind::Log, &log, &Reason::Unfinished)?;
    } else {
        let keep = TruncatedBatchesDir::quarantine(opening.disk(), opening.path)?;
        opening.disk().rename(&log, &keep.free_name(opening.disk(), segment)?)?;
        // The new name is durable first, so that a power failure leaves the file with at least one name.
        opening.disk().sync_dir(&keep.dir)?;
    }
    opening.disk().sync_dir(opening.path)?;
    Ok(bytes)
}

/// Returns a free path for a whole segment in the directory `quarantine/<log>`, and creates that directory durably.
pub(super) fn free_name(opening: RecoveryContext<'_>, segment: Offset) -> io::Result<PathBuf> {
    TruncatedBatchesDir::quarantine(opening.disk(), opening.path)?.free_name(opening.disk(), segment)
}
