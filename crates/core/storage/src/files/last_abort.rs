//! The file `last-abort` in the directory of a log: the base offset of the newest segment with aborted transactions, in
//! the format of `offset-gaps`.
//!
//! A segment whose index of aborted transactions is gone with its note looks like one that never had an index. The
//! inventory knows better, but only of older segments. For the others, this file tells a start when to read the
//! batches. It is not synced, and an offset that is too high only costs time.

use std::io;
use std::path::Path;

use deletion::{DirKind, Reason, delete_file};
use host::Disk;
use record::Offset;

use super::io_errors::is_storage_full;
use super::{Durable, checkpoint};
use crate::files;

/// Returns the offset in the file of the log in `dir`; `None` if the file is missing or damaged.
pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<Option<Offset>> {
    Ok(files::read_if_there(disk, &dir.join(files::LAST_ABORT))?.as_deref().and_then(checkpoint::decode_offset))
}

/// Notes that the segment at `base` is the newest one with aborted transactions, unless the disk is full.
pub(crate) fn store(disk: &Disk, dir: &Path, base: Offset) -> io::Result<()> {
    match files::replace(disk, &dir.join(files::LAST_ABORT), &checkpoint::encode_offset(base), Durable::No) {
        Err(error) if is_storage_full(&error) => Ok(()),
        stored => stored,
    }
}

pub(crate) fn remove(disk: &Disk, dir: &Path) -> io::Result<()> {
    delete_file(disk, DirKind::Log, &dir.join(files::LAST_ABORT), &Reason::Outdated)
}
