//! Writes the unsynced end of a log again, because the last process may have ended with a failed sync.
//!
//! Linux marks the pages of a failed write-back as clean. They stay in the page cache, where recovery finds them valid,
//! but no later sync writes them. The recovery point would pass records that the disk lacks.

use std::io;

use host::{File, OpenMode};
use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use crate::files;
use crate::files::io_errors::is_storage_full;
use crate::segment::header_replay::start_of;

/// Writes the batches from `recovery_point` on again, and the state of their transactions. No byte changes.
pub(super) fn rewrite(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    recovery_point: Offset,
) -> io::Result<()> {
    let first = listing.logs.iter().copied().rfind(|base| *base <= recovery_point).unwrap_or_default();
    let kinds = [
        (files::LOG, &listing.logs),
        (files::TXN_INDEX, &listing.aborted),
        (files::SNAPSHOT, &listing.snapshots),
        (files::WINDOWS, &listing.windows),
    ];
    for (extension, bases) in kinds {
        for &base in bases.iter().filter(|base| **base >= first) {
            let file = opening.disk().open(&files::path(opening.path, base, extension), OpenMode::ReadWrite)?;
            let len = file.len()?;
            if len == 0
                || file.cached_bytes(0, len) == Some(0) && opening.files.open_files().reports_cached(&file, 0)?
            {
                continue;
            }
            let synced = match extension {
                files::LOG => start_of(&opening.segment(base)?, recovery_point, len as u32)?,
                _ => 0,
            };
            match write_again(&file, synced, len as u32) {
                // A filesystem that copies on write needs space, and a node must start on a full disk. Recovery then
                // verifies what the disk has.
                Err(error) if is_storage_full(&error) => file.forget_cached(0, len),
                written => written.and_then(|()| opening.sync_data(&file))?,
            }
        }
    }
    Ok(())
}

fn write_again(file: &File, start: u32, end: u32) -> io::Result<()> {
    let mut position = u64::from(start);
    files::for_each_piece(file, start, end - start, |piece| {
        file.write_all_at(piece, position)?;
        position += piece.len() as u64;
        Ok(())
    })
}
