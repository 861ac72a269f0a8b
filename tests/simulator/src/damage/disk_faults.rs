//! Changes the bytes of a log, and removes its files.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use host::{Disk, OpenMode, Rng};
use record::{Batch, Offset};

use crate::client::any;
use crate::one_partition::broker::log_path;

/// The size of a simulated sector in bytes, which is small like the segments.
const SECTOR: usize = 64;
/// The number of bytes at the start of a batch that no checksum covers.
const UNCHECKED_BYTES: u64 = 17;
const DERIVED_FILES: [&str; 4] = ["index", "timeindex", "txnindex", "snapshot"];

/// A segment's file of batches, with its content.
pub(super) struct SegmentFile {
    path: PathBuf,
    pub(super) bytes: Vec<u8>,
}

/// Returns the files of batches on `disk`, in the order of their offsets.
pub(super) fn segments(disk: &Disk) -> io::Result<Vec<SegmentFile>> {
    let mut paths = Vec::from_iter(disk.read_dir(&log_path())?.into_iter().map(|entry| log_path().join(entry.name)));
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    paths.sort();
    paths.into_iter().map(|path| Ok(SegmentFile { bytes: disk.read(&path)?, path })).collect()
}

impl SegmentFile {
    /// Returns the positions and the offsets of the intact batches up to the first other one.
    pub(super) fn batches(&self) -> Vec<(Range<usize>, Range<Offset>)> {
        let (mut end, intact) = (0, record::batches(&self.bytes).map_while(|batch| batch.ok().filter(Batch::crc_ok)));
        let place = |batch: Batch<'_>| {
            end += batch.bytes().len();
            (end - batch.bytes().len()..end, batch.header().base_offset..batch.header().next_offset())
        };
        intact.map(place).collect()
    }

    /// Changes the last byte of the batch that begins at `offset`, if the segment has it.
    pub(super) fn damage_batch(&self, disk: &Disk, offset: Offset) -> io::Result<()> {
        let found = self.batches().into_iter().find(|(_, offsets)| offsets.start == offset);
        found.map_or(Ok(()), |(bytes, _)| self.overwrite(disk, bytes.end - 1, &[!self.bytes[bytes.end - 1]]))
    }

    fn flip(&self, disk: &Disk, position: usize, rng: &Rng) -> io::Result<()> {
        self.overwrite(disk, position, &[self.bytes[position] ^ (1 << rng.below(8))])
    }

    fn overwrite(&self, disk: &Disk, position: usize, bytes: &[u8]) -> io::Result<()> {
        let file = disk.open(&self.path, OpenMode::ReadWrite)?;
        file.write_all_at(bytes, position as u64).and_then(|()| file.sync_data())
    }
}

/// Damages or removes one batch or segment below the offset `committed`.
/// Returns the name of the fault and the damaged place; `None` if the log has no batch below `committed`.
pub(super) fn strike(disk: &Disk, committed: Offset, rng: &Rng) -> io::Result<Option<(&'static str, String)>> {
    let all = segments(disk)?;
    let batches = all.iter().flat_map(|segment| segment.batches().into_iter().map(move |batch| (segment, batch)));
    let Some((segment, (bytes, offsets))) = any(rng, batches.filter(|(_, (_, offsets))| offsets.end <= committed))
    else {
        return Ok(None);
    };
    let is_active = all.last().is_some_and(|last| last.path == segment.path);
    let is_old = !is_active && segment.batches().iter().all(|(_, offsets)| offsets.end <= committed);
    let position = bytes.start + rng.below(bytes.len() as u64) as usize;
    let name = match rng.below(8) {
        0 if is_old => remove(disk, &segment.path).map(|()| "segment removed"),
        1 if is_old => {
            DERIVED_FILES.iter().try_for_each(|extension| remove(disk, &segment.path.with_extension(extension)))?;
            remove(disk, &segment.path).map(|()| "segment removed with its indexes")
        }
        2 if is_old => {
            let file = disk.open(&segment.path, OpenMode::ReadWrite)?;
            file.set_len(position as u64).and_then(|()| file.sync_data()).map(|()| "segment cut short")
        }
        3 if is_old => {
            let start = position - position % SECTOR;
            segment.overwrite(disk, start, &vec![0; SECTOR.min(segment.bytes.len() - start)]).map(|()| "sector zeroed")
        }
        4..6 => segment.flip(disk, bytes.start + rng.below(UNCHECKED_BYTES) as usize, rng).map(|()| "header changed"),
        _ => segment.flip(disk, position, rng).map(|()| "bit flipped"),
    }?;
    // The model of faults has only changes that something can show.
    if has_moved_into_gap(&all, segment, &bytes, disk)? {
        segment.damage_batch(disk, offsets.start)?;
    }
    Ok(Some((name, format!("{}, batch at {bytes:?} with the offsets {offsets:?}", segment.path.display()))))
}

/// Returns whether the batch at `bytes` of `segment` now has another offset, and has passed no batch of `all`.
/// Beside a gap, nothing in Kafka's format shows that.
fn has_moved_into_gap(
    all: &[SegmentFile],
    segment: &SegmentFile,
    bytes: &Range<usize>,
    disk: &Disk,
) -> io::Result<bool> {
    let changed = if disk.exists(&segment.path)? { disk.read(&segment.path)? } else { Vec::new() };
    let base_in = |file: &[u8]| Some(i64::from_be_bytes(*file.get(bytes.start..bytes.end)?.first_chunk()?));
    let (before, Some(after)) = (base_in(&segment.bytes), base_in(&changed)) else { return Ok(false) };
    let others = all.iter().flat_map(SegmentFile::batches).filter(|(_, offsets)| Some(offsets.start.0) != before);
    let starts = Vec::from_iter(others.map(|(_, offsets)| offsets.start.0));
    let passes_none = |before: i64| !starts.iter().any(|other| (before.min(after)..=before.max(after)).contains(other));
    Ok(before.is_some_and(|before| before != after && passes_none(before)))
}

fn remove(disk: &Disk, path: &Path) -> io::Result<()> {
    if disk.exists(path)? {
        disk.remove_file(path)?;
    }
    disk.sync_dir(&log_path())
}
