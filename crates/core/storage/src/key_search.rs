//! Searches the files of a log for the values of some keys, to prove that an erasure has removed them (ADR 56).
//!
//! It reads the files in the directory, and not the records that consumers get: those below the log start offset and
//! those of aborted transactions are on the disk too.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};

use host::{Disk, OpenMode};
use record::{Batch, BatchHeader, HEADER_LEN, Offset};

use crate::compaction::segment_reader::RECORD_BYTES_MAX;
use crate::files;
use crate::log_dir::{LeftoverPartitionDirKind, LogDir};
use crate::reader::LogReader;
use crate::segment::removed_batches::QUARANTINE;

/// The number of bytes that one read should have.
const READ_BYTES: usize = 1 << 20;

/// The search for some keys, with the last records that it has found of each.
pub struct KeySearch<'k> {
    /// The position of each key in the list of the caller.
    keys: HashMap<&'k [u8], usize>,
    /// The highest offsets for each key, in the order of that list.
    pub found: Vec<LastRecords>,
}

/// The last records of one key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastRecords {
    /// The offset of the last record with a value.
    pub value: Option<Offset>,
    /// The offset of the last tombstone outside of transactions, which may be aborted.
    pub tombstone: Option<Offset>,
}

impl<'k> KeySearch<'k> {
    /// Begins a search for `keys`.
    pub fn new(keys: &'k [Vec<u8>]) -> KeySearch<'k> {
        let found = vec![LastRecords::default(); keys.len()];
        KeySearch { keys: keys.iter().map(Vec::as_slice).zip(0..).collect(), found }
    }

    /// Searches the segments of `log`, which nothing may compact meanwhile. Returns the other files in its directory
    /// that may have a value, such as deleted segments.
    ///
    /// # Errors
    /// A segment is damaged, can't be read, or was deleted meanwhile.
    pub fn read_log(&mut self, dir: &LogDir, log: &LogReader) -> io::Result<Vec<PathBuf>> {
        let (end, list, path) = (log.end(), log.segment_list(), dir.path().join(log.log_name()));
        let mut segments = Vec::new();
        for segment in list.from(log.log_start_offset()).iter().filter(|one| one.base_offset <= end.segment) {
            let file = files::path(&path, segment.base_offset, files::LOG);
            let read = self.read_file(dir.disk(), &file, Some(segment.bytes_before(end).into()));
            // The scrubber repairs damage, and leaves a segment alone that was only deleted meanwhile.
            read.inspect_err(|_| segment.suspect())?;
            segments.push(file);
        }
        // The names of segments sort like their offsets. One that has begun since has only later records.
        let is_segment = |file: &PathBuf| {
            let is_named_so = file.parent() == Some(&path) && file.extension().is_some_and(|end| end == files::LOG);
            is_named_so && (segments.binary_search(file).is_ok() || segments.last().is_some_and(|last| file > last))
        };
        let others = files_below(dir.disk(), &path)?.into_iter().filter(|file| has_batches(file) && !is_segment(file));
        Ok(others.filter(|file| self.may_have_value(dir.disk(), file)).collect())
    }

    /// Returns the files in `dir` that were set aside from the logs of `topic`, and may have a value: those in the
    /// quarantine, and in the directories of deleted logs and strays.
    ///
    /// # Errors
    /// A directory can't be listed.
    pub fn set_aside_files(&self, dir: &LogDir, topic: &str) -> io::Result<Vec<PathBuf>> {
        let (disk, quarantine) = (dir.disk(), dir.path().join(QUARANTINE));
        let (contents, mut files) = (dir.root().contents()?, Vec::new());
        for leftover in contents.leftovers.iter().filter(|one| one.is_of(topic)) {
            // A deleted topic that is kept is named as a whole, and an undelete needs its files.
            let is_kept = dir.root().leftover_topic_id(leftover)?.is_some_and(|id| contents.kept.contains(&id));
            if !is_kept && leftover.kind != LeftoverPartitionDirKind::Future {
                files.extend(
                    files_below(disk, &dir.path().join(&leftover.name))?.into_iter().filter(|file| has_batches(file)),
                );
            }
        }
        let logs = if disk.exists(&quarantine)? { disk.read_dir(&quarantine)? } else { Vec::new() };
        for log in logs.iter().filter(|log| log.is_dir && log.name.rsplit_once('-').is_some_and(|(of, _)| of == topic))
        {
            files.extend(files_below(disk, &quarantine.join(&log.name))?);
        }
        files.retain(|file| self.may_have_value(disk, file));
        Ok(files)
    }

    /// Returns `false` only if `file` was read to its end without a value, or is gone.
    fn may_have_value(&self, disk: &Disk, file: &Path) -> bool {
        let mut search = KeySearch { keys: self.keys.clone(), found: vec![LastRecords::default(); self.found.len()] };
        match search.read_file(disk, file, None) {
            Ok(()) => search.found.iter().any(|last| last.value.is_some()),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        }
    }

    /// Searches the first `len` bytes of the file at `path`, or all.
    fn read_file(&mut self, disk: &Disk, path: &Path, len: Option<u64>) -> io::Result<()> {
        let file = disk.open(path, OpenMode::Read)?;
        let (len, mut position, mut wanted) = (len.map_or_else(|| file.len(), Ok)?, 0, READ_BYTES);
        let (damaged, mut buffer) = (|| io::Error::other(format!("{} is damaged", path.display())), Vec::new());
        while position < len {
            buffer.resize(wanted.min((len - position) as usize), 0);
            file.read_exact_at(&mut buffer, position)?;
            let mut rest = buffer.as_slice();
            wanted = READ_BYTES;
            while let Some(size) = rest.first_chunk().map(|header| BatchHeader::decode(header).total_len()) {
                // Before it is read, so that a damaged length allocates no memory.
                if size < HEADER_LEN || size as u64 > len - position {
                    return Err(damaged());
                }
                let Some((batch, behind)) = rest.split_at_checked(size) else {
                    wanted = wanted.max(size);
                    break;
                };
                self.read_batch(batch).ok_or_else(damaged)?;
                (rest, position) = (behind, position + size as u64);
            }
            if (1..HEADER_LEN as u64).contains(&(len - position)) {
                return Err(damaged());
            }
        }
        Ok(())
    }

    /// Searches one batch; `None` if it is damaged.
    fn read_batch(&mut self, bytes: &[u8]) -> Option<()> {
        let batch = Batch::parse(bytes).ok().filter(Batch::crc_ok)?;
        let attributes = batch.header().attributes;
        if attributes.is_control() {
            return Some(());
        }
        let mut pieces = batch.record_pieces(RECORD_BYTES_MAX).ok()?;
        while let Some(piece) = pieces.next_piece().ok()? {
            for record in piece {
                let record = record.ok()?;
                let Some(&index) = record.key.and_then(|key| self.keys.get(key)) else { continue };
                match record.value {
                    Some(_) => self.found[index].value = Some(record.offset),
                    None if attributes.is_transactional() => {}
                    None => self.found[index].tombstone = Some(record.offset),
                }
            }
        }
        Some(())
    }
}

/// Returns whether a file in the directory of a log has batches, whatever follows the extension of a segment.
fn has_batches(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.to_string_lossy().split('.').skip(1).any(|part| part == files::LOG))
}

/// Returns the files in `dir` and in its directories.
fn files_below(disk: &Disk, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in disk.read_dir(dir)? {
        match entry.is_dir {
            true => files.extend(files_below(disk, &dir.join(entry.name))?),
            false => files.push(dir.join(entry.name)),
        }
    }
    Ok(files)
}
