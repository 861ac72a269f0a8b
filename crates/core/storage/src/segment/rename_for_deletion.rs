//! Renames the files of segments that leave a log. They are removed later, when nobody reads them any more.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use deletion::DirKind;
use host::Disk;
use record::Offset;

use super::removed_batches::TruncatedBatchesDir;
use crate::files;

/// The extensions of a segment's files, in the order in which the files are renamed. The file of batches comes last: a
/// crash in between leaves a segment that lacks only what can be rebuilt.
const EXTENSIONS: [&str; 8] = [
    files::OFFSET_INDEX,
    files::TIME_INDEX,
    files::TXN_NOTE,
    files::TXN_INDEX,
    files::DAMAGE,
    files::SNAPSHOT,
    files::WINDOWS,
    files::LOG,
];

/// An offset, and the extensions of the files that may have it in their names.
type SegmentFiles = (Offset, Vec<&'static str>);

/// The segments that leave a log, at its start or at its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RetiredSegmentRange {
    /// All files of a log with an offset below this one in their names. The oldest are renamed first.
    Below(Offset),
    /// All files of segments from this offset on. The newest are renamed first. Snapshots of the producers stay,
    /// because the log may need the one at its new end; the caller removes the others.
    From(Offset),
}

/// Renames the files of the segments in `range`, with `.deleted` appended, and returns their new paths.
///
/// The new name of a segment is durable before the next segment is renamed, so that no crash takes a segment out of the
/// middle of the log. The last new name is durable after a sync of `dir`.
pub(crate) fn retire(disk: &Disk, dir: &Path, range: RetiredSegmentRange) -> io::Result<Vec<PathBuf>> {
    retire_keeping(disk, dir, range, None)
}

/// Renames the files of the segments in `range` as [`retire`] does, but moves the files of batches to `keep`.
pub(crate) fn retire_keeping(
    disk: &Disk,
    dir: &Path,
    range: RetiredSegmentRange,
    keep: Option<&TruncatedBatchesDir>,
) -> io::Result<Vec<PathBuf>> {
    let mut segments = files_on(disk, dir, range)?;
    // Segments leave from one end only, so that a crash at any point leaves a log without a hole.
    if let RetiredSegmentRange::From(_) = range {
        segments.reverse();
    }
    rename_in_order(disk, dir, &segments, keep)
}

/// Renames the files of the oldest segments, which begin at `bases`, as [`retire`] does. Doesn't list the directory, so
/// it misses files at other offsets: see [`first_file_between_segments`].
pub(crate) fn retire_known(disk: &Disk, dir: &Path, bases: impl Iterator<Item = Offset>) -> io::Result<Vec<PathBuf>> {
    rename_in_order(disk, dir, &Vec::from_iter(bases.map(|base| (base, EXTENSIONS.to_vec()))), None)
}

/// Returns the lowest offset in the name of a file below `end` at which no segment begins, or else `end`. A shutdown
/// leaves a snapshot of the producers at such an offset.
pub(crate) fn first_file_between_segments(
    disk: &Disk,
    dir: &Path,
    end: Offset,
    is_base: impl Fn(Offset) -> bool,
) -> io::Result<Offset> {
    let mut offsets = files_on(disk, dir, RetiredSegmentRange::Below(end))?.into_iter().map(|(offset, _)| offset);
    Ok(offsets.find(|offset| !is_base(*offset)).unwrap_or(end))
}

fn rename_in_order(
    disk: &Disk,
    dir: &Path,
    in_order: &[SegmentFiles],
    keep: Option<&TruncatedBatchesDir>,
) -> io::Result<Vec<PathBuf>> {
    let mut retired = Vec::new();
    for (index, (offset, extensions)) in in_order.iter().enumerate() {
        // Without this sync a power failure could keep a later rename and lose an earlier one.
        if index > 0 {
            disk.sync_dir(dir)?;
        }
        for extension in EXTENSIONS.iter().filter(|extension| extensions.contains(extension)) {
            let path = files::path(dir, *offset, extension);
            match keep {
                Some(keep) if *extension == files::LOG && keep.take(disk, &path, *offset)? => {}
                _ => retired.extend(rename(disk, &path)?),
            }
        }
    }
    Ok(retired)
}

/// Returns the paths of files in `dir` that were renamed earlier, with `.deleted` appended, by a call of [`retire`]
/// that failed halfway for example.
pub(crate) fn retired_before(disk: &Disk, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = disk.read_dir(dir)?.into_iter();
    let renamed = entries.filter(|entry| DirKind::Log.has(entry) && entry.name.ends_with(files::DELETED));
    Ok(renamed.map(|entry| dir.join(entry.name)).collect())
}

fn files_on(disk: &Disk, dir: &Path, range: RetiredSegmentRange) -> io::Result<Vec<SegmentFiles>> {
    let mut found: BTreeMap<Offset, Vec<&'static str>> = BTreeMap::new();
    for entry in disk.read_dir(dir)? {
        let parsed =
            EXTENSIONS.iter().find_map(|extension| Some((files::offset_of(&entry.name, extension)?, extension)));
        if let Some((offset, extension)) = parsed
            && !entry.is_dir
            && range.has(offset, extension)
        {
            found.entry(offset).or_default().push(extension);
        }
    }
    Ok(found.into_iter().collect())
}

impl RetiredSegmentRange {
    fn has(self, offset: Offset, extension: &str) -> bool {
        match self {
            RetiredSegmentRange::Below(end) => offset < end,
            RetiredSegmentRange::From(start) => {
                offset >= start && extension != files::SNAPSHOT && extension != files::WINDOWS
            }
        }
    }
}

/// Returns the new path; `None` if there is no such file.
fn rename(disk: &Disk, path: &Path) -> io::Result<Option<PathBuf>> {
    let mut name = path.as_os_str().to_owned();
    name.push(files::DELETED);
    let retired = PathBuf::from(name);
    match disk.rename(path, &retired) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        renamed => renamed.map(|()| Some(retired)),
    }
}
