//! Removes files, directories and objects, and cuts files. Nothing here is durable before the caller syncs.

use std::io;
use std::path::Path;

use host::{DirEntry, Disk, File};

use crate::dir_kind::{DirKind, is_segment};
use crate::reason::Reason;
use crate::report::{Deleted, report, report_unknown};

/// Removes the file `path` from a directory of this `kind`. A missing file is no error. If `path` is a symbolic
/// link, removes the link and leaves its target.
///
/// # Errors
/// `InvalidInput` if neither Ottla nor Apache Kafka writes such a file there. The file then stays.
pub fn delete_file(disk: &Disk, kind: DirKind, path: &Path, reason: &Reason) -> io::Result<()> {
    check_name(kind, path)?;
    unless_missing(remove(disk, path).map(|bytes| report(path, Deleted::Bytes(bytes), reason)))
}

/// Calls `remove` for the object with the URL `url` in a bucket, whose prefix is like a directory of this `kind`.
///
/// # Errors
/// `InvalidInput` if Ottla writes no such object there. The object then stays.
pub fn delete_object<E: From<io::Error>>(
    kind: DirKind,
    url: &Path,
    reason: &Reason,
    remove: impl FnOnce() -> Result<(), E>,
) -> Result<(), E> {
    check_name(kind, url)?;
    remove().map(|()| report(url, Deleted::Bytes(0), reason))
}

fn check_name(kind: DirKind, path: &Path) -> io::Result<()> {
    if !path.file_name().and_then(|name| name.to_str()).is_some_and(|name| kind.has_file(name)) {
        let refusal = format!("{} is not removed, because no broker writes such a file", path.display());
        return Err(io::Error::new(io::ErrorKind::InvalidInput, refusal));
    }
    Ok(())
}

/// Removes all that Ottla or Apache Kafka writes into a directory of this `kind` from `path`, and the directory itself
/// if that empties it. All other entries and symbolic links stay, and are named in the node's log. A missing directory
/// is no error. A crash or an error may leave any part.
pub fn delete_dir(disk: &Disk, kind: DirKind, path: &Path, reason: &Reason) -> io::Result<()> {
    if unless_missing(disk.is_link(path))? {
        report_unknown(path.parent().unwrap_or(path), path.file_name().map(|name| name.to_string_lossy()).as_slice());
        return Ok(());
    }
    let mut bytes = 0;
    let removed = unless_missing(remove_below(disk, kind, path, &mut bytes));
    report(path, Deleted::Bytes(bytes), reason);
    removed.map(drop)
}

/// Removes the directory `path` if it has no entries.
pub fn delete_empty_dir(disk: &Disk, path: &Path) -> io::Result<()> {
    if disk.read_dir(path)?.is_empty() { disk.remove_dir(path) } else { Ok(()) }
}

/// Cuts `file`, a segment of the log in the directory `path`, to `len` bytes if it is longer.
pub fn delete_end(file: &File, path: &Path, len: u64, reason: &Reason) -> io::Result<()> {
    let bytes = file.len()?.saturating_sub(len);
    if bytes > 0 {
        file.set_len(len)?;
        report(path, Deleted::Bytes(bytes), reason);
    }
    Ok(())
}

/// Removes the known entries of `dir` and then `dir`, and adds the sizes of segments to `bytes`. Returns whether
/// anything stays.
fn remove_below(disk: &Disk, kind: DirKind, dir: &Path, bytes: &mut u64) -> io::Result<bool> {
    let (mut unknown, mut stays_below) = (Vec::new(), false);
    // The names are sorted, so the segments of a log go before the file that names their topic.
    for DirEntry { name, is_dir } in disk.read_dir(dir)? {
        let path = dir.join(&name);
        if let Some(kind) = kind.subdirectory(&name).filter(|_| is_dir) {
            stays_below |= unless_missing(remove_below(disk, kind, &path, bytes))?;
        } else if !is_dir && kind.has_file(&name) && !unless_missing(disk.is_link(&path))? {
            *bytes += unless_missing(remove(disk, &path))?;
        } else {
            unknown.push(name);
        }
    }
    report_unknown(dir, &unknown);
    if stays_below || !unknown.is_empty() { Ok(true) } else { disk.remove_dir(dir).map(|()| false) }
}

/// Removes the file `path`. Returns its size if it is a segment, and otherwise 0.
fn remove(disk: &Disk, path: &Path) -> io::Result<u64> {
    let has_records = path.file_name().and_then(|name| name.to_str()).is_some_and(is_segment);
    let bytes = if has_records { unless_missing(disk.metadata_len(path))? } else { 0 };
    disk.remove_file(path).map(|()| bytes)
}

/// Returns the default value in place of the error `NotFound`: another thread may be removing the same files.
fn unless_missing<T: Default>(result: io::Result<T>) -> io::Result<T> {
    result.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(T::default()) } else { Err(error) })
}

#[cfg(test)]
mod tests;
