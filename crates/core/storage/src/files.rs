//! The names of the files in a partition's directory, and how they are replaced.
//!
//! The modules below have the formats of small files (`checkpoint`, `partition_metadata`, `offset_gaps`), the segment
//! files that are opened on first use, with a limit for each log directory (`open_files`), the files that several
//! logs have as hard links (`shared_files`), and the kinds of I/O errors (`io_errors`).

pub(crate) mod bad_sectors;
pub(crate) mod checkpoint;
pub(crate) mod inventory;
pub(crate) mod io_errors;
pub(crate) mod journal_commit;
pub(crate) mod last_abort;
pub(crate) mod offset_gaps;
pub(crate) mod open_files;
pub(crate) mod partition_metadata;
pub(crate) mod segment_byte_source;
pub(crate) mod set_aside_range;
pub(crate) mod shared_files;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_file};
use host::{Disk, File, OpenMode};
use record::Offset;

pub(crate) const LOG: &str = "log";
pub(crate) const OFFSET_INDEX: &str = "index";
pub(crate) const TIME_INDEX: &str = "timeindex";
pub(crate) const SNAPSHOT: &str = "snapshot";
/// The extension of files with the last batches of each producer, an addition to Kafka's snapshot, which has only the
/// last one.
pub(crate) const WINDOWS: &str = "windows";
/// The extension of Kafka's index of a segment's aborted transactions.
pub(crate) const TXN_INDEX: &str = "txnindex";
/// The extension of files that tell how many aborted transactions a segment's index has; written by Ottla only.
pub(crate) const TXN_NOTE: &str = "aborted";
/// The extension of the file with the latest starts and ends of transactions; written by Ottla only.
pub(crate) const TXN_JOURNAL: &str = "txnjournal";
/// The extension of files with the damage that recovery found in a segment; written by Ottla only.
pub(crate) const DAMAGE: &str = "damage";
/// The suffix in the names of files that have left a log and will be removed soon.
pub(crate) const DELETED: &str = ".deleted";
pub(crate) const PARTITION_METADATA: &str = "partition.metadata";
/// The name of a copy of `partition.metadata` with a checksum; written by Ottla only.
pub(crate) const PARTITION_METADATA_COPY: &str = "partition.metadata.copy";
pub(crate) const EPOCHS: &str = "leader-epoch-checkpoint";
/// The name of the file with the times at which the records of a log were written; written by Ottla only.
pub(crate) const APPEND_TIMES: &str = "append-times";

/// The name of the file in the directory of a log whose offsets may have gaps, because a leader's log has them;
/// written by Ottla only.
pub(crate) const OFFSET_GAPS: &str = "offset-gaps";
/// The name of the file that lists the sealed segments of a log; written by Ottla only.
pub(crate) const INVENTORY: &str = "sealed-segments";
/// The name of the file that names the newest segment with aborted transactions; written by Ottla only.
pub(crate) const LAST_ABORT: &str = "last-abort";
/// The file with what a replica knows of its records in tiered storage. The crate `tier` has its format.
pub(crate) const REMOTE_LOG: &str = "remote-log";

/// The kinds of files that a segment keeps open. The type takes one byte, because there is one value per file of each
/// segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SegmentFileKind {
    Log,
    OffsetIndex,
    TimeIndex,
    /// The index of aborted transactions, which only segments with such transactions have.
    TransactionIndex,
    TransactionJournal,
}

impl SegmentFileKind {
    pub(crate) fn extension(self) -> &'static str {
        match self {
            SegmentFileKind::Log => LOG,
            SegmentFileKind::OffsetIndex => OFFSET_INDEX,
            SegmentFileKind::TimeIndex => TIME_INDEX,
            SegmentFileKind::TransactionIndex => TXN_INDEX,
            SegmentFileKind::TransactionJournal => TXN_JOURNAL,
        }
    }
}

/// Returns the path of a segment's file or snapshot in `dir`: `<offset as 20 digits>.<extension>`.
pub(crate) fn path(dir: &Path, offset: Offset, extension: &str) -> PathBuf {
    dir.join(format!("{:020}.{extension}", offset.0))
}

/// Returns the offsets in the names of all files in `dir` with this extension, in ascending order.
pub(crate) fn offsets(disk: &Disk, dir: &Path, extension: &str) -> io::Result<Vec<Offset>> {
    let entries = disk.read_dir(dir)?;
    let files = entries.iter().filter(|entry| !entry.is_dir);
    let mut offsets: Vec<Offset> = files.filter_map(|entry| offset_of(&entry.name, extension)).collect();
    offsets.sort_unstable();
    Ok(offsets)
}

/// Returns the size of all files of batches in `dir`, in bytes.
pub(crate) fn segment_bytes(disk: &Disk, dir: &Path) -> io::Result<u64> {
    offsets(disk, dir, LOG)?.into_iter().map(|base| disk.metadata_len(&path(dir, base, LOG))).sum()
}

/// The choice between writes that survive a power failure and faster ones that may not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Durable {
    Yes,
    No,
}

/// Replaces the content of the file `path` by `bytes`. If the process dies, the file has the old or the new content.
/// The same holds for a power failure if `durable` is [`Durable::Yes`]; otherwise the file may contain anything.
pub(crate) fn replace(disk: &Disk, path: &Path, bytes: &[u8], durable: Durable) -> io::Result<()> {
    if durable == Durable::Yes {
        return disk.write_atomic(path, bytes);
    }
    let mut temporary = path.to_owned();
    temporary.as_mut_os_string().push(".tmp");
    // A new file is cheaper: the kernel writes a truncated file back when it is closed.
    let file = match disk.open(&temporary, OpenMode::CreateNew) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            let file = disk.open(&temporary, OpenMode::ReadWrite)?;
            file.set_len(0)?;
            file
        }
        file => file?,
    };
    file.write_all_at(bytes, 0)?;
    // Atomic for the next process, but without a sync the name may reach the disk before the bytes.
    disk.rename(&temporary, path)
}

/// The largest log start offset that is accepted: above it there is no room for the offsets of a segment.
pub(crate) const START_MAX: Offset = Offset(i64::MAX - (1 << 33));

/// Removes those files at `offset` with one of these `extensions` that exist in `dir`, the directory of a log.
pub(crate) fn delete(disk: &Disk, dir: &Path, offset: Offset, extensions: &[&str], reason: &Reason) -> io::Result<()> {
    extensions.iter().try_for_each(|extension| delete_file(disk, DirKind::Log, &path(dir, offset, extension), reason))
}

/// Returns the content of a file, or `None` if there is no such file.
pub(crate) fn read_if_there(disk: &Disk, path: &Path) -> io::Result<Option<Vec<u8>>> {
    match disk.read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Calls `see` for `len` bytes of `file` from `position` on, in pieces of at most 1 MiB.
pub(crate) fn for_each_piece(
    file: &File,
    position: u32,
    len: u32,
    mut see: impl FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<()> {
    const PIECE_LEN: u32 = 1 << 20;
    let mut piece = vec![0; len.min(PIECE_LEN) as usize];
    let mut at = 0;
    while at < len {
        let piece = &mut piece[..(len - at).min(PIECE_LEN) as usize];
        file.read_exact_at(piece, u64::from(position) + u64::from(at))?;
        see(piece)?;
        at += piece.len() as u32;
    }
    Ok(())
}

/// Copies the bytes of `from` at the positions `range` to the file `path`, which gets its name only when it is complete
/// and durable. Until then its name is `temporary`, in a directory of this `kind`. The caller syncs the directory.
pub(crate) fn copy_range(
    disk: &Disk,
    from: &File,
    range: &Range<u32>,
    (kind, temporary): (DirKind, &Path),
    path: &Path,
) -> io::Result<()> {
    let file = disk.open(temporary, OpenMode::Create)?;
    file.set_len(0)?;
    let mut written = 0;
    let copied = for_each_piece(from, range.start, range.end - range.start, |piece| {
        file.write_all_at(piece, written)?;
        written += piece.len() as u64;
        Ok(())
    });
    // A part of a copy must not keep a disk full.
    copied.inspect_err(|_| _ = delete_file(disk, kind, temporary, &Reason::Unfinished))?;
    // Synced before the rename, so that a file with the final name is always complete.
    file.sync_all()?;
    disk.rename(temporary, path)
}

/// Returns the offset in `name`, the name of a segment's file with this extension. Returns `None` for other names, and
/// for an offset so large that the offsets of its segment would overflow: Ottla never writes such a file.
pub(crate) fn offset_of(name: &str, extension: &str) -> Option<Offset> {
    let digits = name.strip_suffix(extension)?.strip_suffix('.')?;
    let is_number = digits.len() == 20 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let offset: i64 = is_number.then(|| digits.parse().ok())??;
    (offset <= i64::MAX - (1 << 33)).then_some(Offset(offset))
}
