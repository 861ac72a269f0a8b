//! Cleans up after operations that a crash interrupted, Ottla's and Apache Kafka's alike, since the directory may come
//! from Kafka.
//!
//! - `.tmp` is a file that was not renamed yet. It is removed.
//! - `.deleted` is a file of a segment that left the log. It is removed.
//! - `.cleaned` is a segment that a compaction had not finished. It is removed. If the segment that was being split
//!   still exists, so are the `.swap` files at or above the lowest `.cleaned` file, because they are parts of it.
//! - `.swap` is a finished segment that replaces those whose offsets it covers. If it consists of valid batches only,
//!   they are removed, and it gets its final name. Otherwise it stays, and so do the `.deleted` files, which may hold
//!   the only copy.
//!
//! A `.swap` file may end before the last segment that it replaces, if a compaction has left no record there. Such a
//! segment stays, and the next compaction removes it: it begins where the interrupted one did.

use std::io;

use deletion::Reason;
use host::OpenMode;
use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use crate::files;
use crate::segment::batch_scan::find_batches;

/// Finishes or removes the files of operations that a crash interrupted. Returns whether there were any.
pub(super) fn settle(opening: RecoveryContext<'_>, listing: &LogFileListing) -> io::Result<bool> {
    let of_kind = |end: &'static str| listing.unfinished.iter().filter(move |name| name.ends_with(end));
    let lowest_cleaned = of_kind(".cleaned").filter_map(|name| number(name)).min();
    let mut keep_deleted = false;
    for name in of_kind(".log.swap") {
        let Some(base_offset) = number(name) else { continue };
        let original = listing.logs.iter().any(|log| *log <= base_offset);
        // Kafka splits a segment into several. While one part is unfinished, the original has the only complete copy.
        let is_part = lowest_cleaned.is_some_and(|lowest| base_offset >= lowest) && original;
        if is_part {
            remove_siblings(opening, listing, base_offset)?;
        } else if !complete(opening, listing, name, base_offset)? {
            tracing::warn!(log = %opening.path.display(), name,
                "a .swap file is incomplete; it replaces no segments and is kept");
            keep_deleted = true;
        }
    }
    // Without its batches, an index belongs to a replacement that had not begun.
    let has_batches = |name: &&String| of_kind(".log.swap").any(|log| number(log) == number(name));
    for name in of_kind(".swap").filter(|name| !has_batches(name)) {
        opening.delete(name, &Reason::Unfinished)?;
    }
    for (end, reason) in [(".tmp", Reason::Unfinished), (".cleaned", Reason::Unfinished), (".deleted", Reason::Retired)]
    {
        for name in of_kind(end).filter(|_| end != ".deleted" || !keep_deleted) {
            opening.delete(name, &reason)?;
        }
    }
    Ok(!listing.unfinished.is_empty())
}

/// Removes the segments whose offsets the `.swap` file `name` covers, and gives it and the index files beside it their
/// final names. Returns `false` and changes nothing if the file doesn't consist of valid batches only.
fn complete(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    name: &str,
    base_offset: Offset,
) -> io::Result<bool> {
    let file = opening.disk().open(&opening.path.join(name), OpenMode::Read)?;
    let Ok(len) = u32::try_from(file.len()?) else { return Ok(false) };
    let limit = base_offset + (i64::from(i32::MAX) + 1);
    // The log cleaner has removed batches.
    let has_gaps = true;
    let extent = find_batches(&file, 0, len, base_offset..limit, has_gaps, |_, _| {})?;
    if extent.end < len || !extent.damage.is_empty() {
        return Ok(false);
    }
    // As long as the file has the name of a replacement, another crash leads here again.
    opening.dir.watch_sync(opening.disk().sync_dir(opening.path))?;
    let replaced = |offset: &&Offset| **offset > base_offset && **offset < extent.next_offset;
    for offset in listing.logs.iter().filter(replaced) {
        let extensions = [files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_NOTE, files::TXN_INDEX, files::LOG];
        files::delete(opening.disk(), opening.path, *offset, &extensions, &Reason::Compaction)?;
    }
    // The replaced segments are gone durably before the file loses its suffix, or two segments would overlap.
    opening.dir.watch_sync(opening.disk().sync_dir(opening.path))?;
    for sibling in siblings(listing, base_offset) {
        let plain = sibling.strip_suffix(".swap").expect("siblings end with .swap");
        opening.disk().rename(&opening.path.join(sibling), &opening.path.join(plain))?;
    }
    opening.dir.watch_sync(opening.disk().sync_dir(opening.path))?;
    Ok(true)
}

/// Returns the `.swap` files of one segment, its file of batches last: without it, the others mean nothing.
fn siblings(listing: &LogFileListing, base_offset: Offset) -> impl Iterator<Item = &String> {
    let mine = move |name: &&String| name.ends_with(".swap") && number(name) == Some(base_offset);
    let (logs, others): (Vec<_>, Vec<_>) =
        listing.unfinished.iter().filter(mine).partition(|name| name.ends_with(".log.swap"));
    others.into_iter().chain(logs)
}

fn remove_siblings(opening: RecoveryContext<'_>, listing: &LogFileListing, base_offset: Offset) -> io::Result<()> {
    siblings(listing, base_offset).try_for_each(|name| opening.delete(name, &Reason::Unfinished))
}

fn number(name: &str) -> Option<Offset> {
    let digits = name.get(..20)?;
    files::offset_of(&format!("{digits}.{}", files::LOG), files::LOG)
}
