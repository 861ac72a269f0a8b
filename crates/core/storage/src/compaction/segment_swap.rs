//! Replaces segments of a log by a compacted one, while the log is read and appended to.
//!
//! ```text
//! 00.log.cleaned  -->  00.log.swap     durable: from now on the next start would complete the rest
//! 10.log, 20.log                       removed, durably: their records are in the new segment, too
//! 00.log.swap     -->  00.log          replaces the old file
//! ```
//!
//! The files of the old segments stay open until their last reader is done. So a reader gets all of its bytes from the
//! old segments, or all from the new one.

use std::io;
use std::path::Path;
use std::sync::Arc;

use deletion::Reason;
use record::Offset;

use super::error::CompactionError;
use super::segment_writer::{CLEANED, EXTENSIONS};
use crate::log_dir::LogDir;
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::shared_log::{SealedSegmentsLock, SharedLog};
use crate::{files, inventory_updates};

/// Replaces the segments `replaced`, neighbours in the log, by the one that `compacted` describes. Its files have
/// `.cleaned` appended to their names, and their contents are durable. `set_aside` is called when the next start would
/// complete the rest, and may give the old file of batches of the first segment another name.
///
/// # Errors
/// [`CompactionError::GivenUp`] if one of the segments has left the log, or if the log was truncated since
/// `truncations` was read.
pub(crate) fn replace(
    dir: &LogDir,
    shared: &SharedLog,
    replaced: &[Arc<Segment>],
    compacted: &ClosedSegmentSizes,
    truncations: u64,
    set_aside: impl FnOnce() -> io::Result<()>,
) -> Result<(), CompactionError> {
    let (first, merged) = replaced.split_first().expect("a compacted segment replaces at least one");
    let (files, base_offset) = (first.files(), first.base_offset);
    let segment = Arc::new(Segment::compacted(files, compacted));
    // Held until the list is replaced: retention and truncation rename the same files.
    let mut sealed = shared.sealed();
    let is_current = sealed.may_finish(files, truncations) && !dir.failed();
    if !is_current || shared.segments.load().replacing(replaced, &segment).is_none() {
        return Err(CompactionError::GivenUp);
    }
    dir.check_space_for_change()?;
    prepare_inventory(dir, shared, &mut sealed, replaced, compacted.size)?;
    // Files are opened by name on first use. Readers of the old segments must not get the new files.
    replaced.iter().try_for_each(|segment| segment.pin_files())?;
    // The first sync decides. A crash before it may leave the old segments; after it, the next start finishes the swap.
    dir.change_whole(|| {
        rename(dir, files.dir(), base_offset, CLEANED, SWAP)?;
        dir.disk().sync_dir(files.dir())?;
        set_aside()?;
        remove(dir, files.dir(), merged)?;
        rename(dir, files.dir(), base_offset, SWAP, "")?;
        dir.disk().sync_dir(files.dir())
    })?;
    // The list changes last, because the new segment opens its files under their final names.
    shared.segments.rcu(|list| {
        // Only a roll may change the list meanwhile. It adds a segment at the end.
        list.replacing(replaced, &segment).expect("no segment leaves the list while its names are locked")
    });
    if first.is_damaged() {
        // The old entry goes first, so that the new one is made from the files. The next checkpoint tries again.
        let removed = shared.store_inventory_without(&mut sealed, base_offset..base_offset + 1);
        let _ = dir.watch(removed.and_then(|_| shared.store_inventory(&mut sealed)));
    }
    Ok(())
}

/// Makes sure that no start takes the replacement of segments by one of `size` bytes for a loss.
fn prepare_inventory(
    dir: &LogDir,
    shared: &SharedLog,
    sealed: &mut SealedSegmentsLock,
    replaced: &[Arc<Segment>],
    size: u32,
) -> io::Result<()> {
    let (first, last) = (&replaced[0], &replaced[replaced.len() - 1]);
    if first.missing().is_some() {
        // A loss stays noted until it is repaired.
        dir.watch(shared.store_inventory(sealed))?;
    }
    if first.is_damaged() {
        return dir.watch(inventory_updates::allow_size(first, size));
    }
    if ![first, last].iter().all(|segment| sealed.unlisted.contains(&segment.base_offset)) {
        let leaving = shared.with_next_segments(first.base_offset, last.base_offset);
        dir.watch(shared.store_inventory_without(sealed, leaving.clone()))?;
        dir.watch_sync(dir.disk().sync_dir(first.files().dir()))?;
        sealed.unlisted = leaving;
    }
    Ok(())
}

/// The suffix in the names of files that replace others of the same name without it.
const SWAP: &str = ".swap";

/// Changes the suffix in the names of those files of a segment that exist. The file of batches comes last.
fn rename(dir: &LogDir, log: &Path, base_offset: Offset, from: &str, to: &str) -> io::Result<()> {
    for extension in EXTENSIONS {
        let path = |suffix| files::path(log, base_offset, &format!("{extension}{suffix}"));
        match dir.disk().rename(&path(from), &path(to)) {
            // Only segments with aborted transactions have these files.
            Err(error)
                if error.kind() == io::ErrorKind::NotFound
                    && (extension == files::TXN_INDEX || extension == files::TXN_NOTE) => {}
            renamed => renamed?,
        }
    }
    Ok(())
}

/// Removes the files of segments that were merged into another one, durably.
fn remove(dir: &LogDir, log: &Path, merged: &[Arc<Segment>]) -> io::Result<()> {
    if merged.is_empty() {
        return Ok(());
    }
    let extensions = [&[files::SNAPSHOT, files::WINDOWS][..], &EXTENSIONS].concat();
    for segment in merged {
        files::delete(dir.disk(), log, segment.base_offset, &extensions, &Reason::Compaction)?;
    }
    // Durable before the `.swap` file loses its suffix. Otherwise a crash could leave two segments with the same
    // offsets.
    dir.disk().sync_dir(log)
}
