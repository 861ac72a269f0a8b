//! Kafka's checkpoint files with one offset per log.
//!
//! ```text
//! 0
//! 2
//! orders 0 1500      topic, partition, offset
//! orders 1 7
//! ```
//!
//! The copy of a checkpoint has a checksum, the same text, and perhaps an *appendix*: an empty line, and a second table
//! in the same format. 0.41.0 takes a copy with an appendix for damaged, reads Kafka's file, and writes both anew.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use deletion::{DirKind, Reason, delete_file};
use host::Disk;
use parking_lot::Mutex;
use record::Offset;

use crate::files::checkpoint::{with_checksum, without_checksum};
use crate::files::{self, checkpoint};

pub(super) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(super) const LOG_START_OFFSETS: &str = "log-start-offset-checkpoint";
pub(super) const LOG_START_OFFSETS_COPY: &str = ".ottla-log-start-offsets";
pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(super) const COMPACTED: &str = "cleaner-offset-checkpoint";
pub(super) const COMPACTED_COPY: &str = ".ottla-cleaner-offsets";

/// Offsets by the names of their logs.
type OffsetTable = BTreeMap<String, Offset>;

/// A checkpoint file with an offset for each log, and its copy in memory, which is read on first use.
#[derive(Debug)]
pub(super) struct OffsetCheckpointFile {
    name: &'static str,
    /// The name of a second checkpoint file with a checksum, for offsets that nothing else in the directory proves: a
    /// digit that changed on the disk would go unnoticed. If the second file is valid, it counts.
    copy_name: Option<&'static str>,
    offsets: Mutex<CachedCheckpointOffsets>,
    /// The lock that is held while the checkpoint file is replaced, so that an older state never replaces a newer one.
    /// Locked before `offsets`.
    storing: Mutex<()>,
}

#[derive(Debug, Default)]
struct CachedCheckpointOffsets {
    /// The offsets in the checkpoint, by the names of the logs; `None` until the file was read.
    offsets: Option<OffsetTable>,
    /// The second table, which only the copy stores.
    appendix: Option<OffsetTable>,
    unwritten: Unwritten,
    /// `true` if there was a valid checkpoint file when this process read it first.
    was_found: bool,
}

/// The changes in memory that a checkpoint file lacks, from the least to the most urgent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Unwritten {
    #[default]
    Nothing,
    Offsets,
    Appendix,
    /// The file may still have a log that was removed in memory.
    Removals,
}

impl Unwritten {
    fn add(&mut self, change: Unwritten) {
        *self = change.max(*self);
    }
}

impl OffsetCheckpointFile {
    pub(super) fn new(name: &'static str) -> OffsetCheckpointFile {
        OffsetCheckpointFile { name, copy_name: None, offsets: Mutex::default(), storing: Mutex::default() }
    }

    pub(super) fn with_copy(self, copy_name: &'static str) -> OffsetCheckpointFile {
        OffsetCheckpointFile { copy_name: Some(copy_name), ..self }
    }

    /// Removes the second checkpoint file, if there is one.
    pub(super) fn remove_copy(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let Some(copy) = self.copy_name else { return Ok(()) };
        delete_file(disk, DirKind::Data, &dir.join(copy), &Reason::Outdated)
    }

    pub(super) fn find(&self, disk: &Disk, dir: &Path, log: &str) -> io::Result<Option<Offset>> {
        let mut state = self.offsets.lock();
        Ok(self.loaded(disk, dir, &mut state)?.get(log).copied())
    }

    /// Returns whether there was a valid checkpoint file when this process read it first.
    pub(super) fn was_found(&self, disk: &Disk, dir: &Path) -> io::Result<bool> {
        let mut state = self.offsets.lock();
        self.loaded(disk, dir, &mut state)?;
        Ok(state.was_found)
    }

    pub(super) fn note(&self, disk: &Disk, dir: &Path, log: &str, offset: Offset) -> io::Result<()> {
        let mut state = self.offsets.lock();
        let offsets = self.loaded(disk, dir, &mut state)?;
        // Most calls repeat the offset. Then the name isn't allocated again.
        match offsets.get_mut(log) {
            Some(noted) if *noted == offset => return Ok(()),
            Some(noted) => *noted = offset,
            None => _ = offsets.insert(log.to_owned(), offset),
        }
        state.unwritten.add(Unwritten::Offsets);
        Ok(())
    }

    /// Stores `offset` for the log `log` in memory, unless a higher offset is stored. [`OffsetCheckpointFile::store`]
    /// writes it to the checkpoint file.
    pub(super) fn raise(&self, disk: &Disk, dir: &Path, log: &str, offset: Offset) -> io::Result<()> {
        let mut state = self.offsets.lock();
        let offsets = self.loaded(disk, dir, &mut state)?;
        if offsets.get(log).is_some_and(|noted| *noted >= offset) {
            return Ok(());
        }
        offsets.insert(log.to_owned(), offset);
        state.unwritten.add(Unwritten::Offsets);
        Ok(())
    }

    /// Lowers the offset of the log `log` to `offset` in memory. Returns whether it was higher.
    pub(super) fn lower(&self, disk: &Disk, dir: &Path, log: &str, offset: Offset) -> io::Result<bool> {
        let mut state = self.offsets.lock();
        let higher = self.loaded(disk, dir, &mut state)?.get_mut(log).filter(|noted| **noted > offset);
        let Some(noted) = higher else { return Ok(false) };
        *noted = offset;
        state.unwritten.add(Unwritten::Offsets);
        Ok(true)
    }

    /// Makes the result of `initial` the appendix in memory, unless the checkpoint has one.
    pub(super) fn ensure_appendix(
        &self,
        disk: &Disk,
        dir: &Path,
        initial: impl FnOnce() -> io::Result<OffsetTable>,
    ) -> io::Result<()> {
        assert!(self.copy_name.is_some(), "only a copy stores an appendix");
        let mut state = self.offsets.lock();
        self.loaded(disk, dir, &mut state)?;
        if state.appendix.is_none() {
            state.appendix = Some(initial()?);
            state.unwritten.add(Unwritten::Appendix);
        }
        Ok(())
    }

    /// Returns the offset of the log `log` in the appendix. The checkpoint must have been read.
    pub(super) fn find_in_appendix(&self, log: &str) -> Option<Offset> {
        self.offsets.lock().appendix.as_ref()?.get(log).copied()
    }

    /// Sets or removes the offset of the log `log` in the appendix, in memory.
    /// Does nothing unless the checkpoint file has been read and has an appendix.
    pub(super) fn set_in_appendix(&self, log: &str, offset: Option<Offset>) {
        let mut state = self.offsets.lock();
        let Some(appendix) = &mut state.appendix else { return };
        let before = match offset {
            Some(offset) => appendix.insert(log.to_owned(), offset),
            None => appendix.remove(log),
        };
        if before != offset {
            state.unwritten.add(Unwritten::Appendix);
        }
    }

    pub(super) fn has_unwritten_appendix(&self) -> bool {
        self.offsets.lock().unwritten >= Unwritten::Appendix
    }

    /// Has the next [`OffsetCheckpointFile::store`] write the checkpoint file although nothing has changed.
    pub(super) fn renew(&self) {
        self.offsets.lock().unwritten.add(Unwritten::Offsets);
    }

    /// Removes the offsets of `logs` from memory and from the checkpoint file. Other changes alone cause no write,
    /// because the file grows with the number of logs.
    pub(super) fn forget<'a>(
        &self,
        disk: &Disk,
        dir: &Path,
        logs: impl IntoIterator<Item = &'a str>,
    ) -> io::Result<()> {
        let mut state = self.offsets.lock();
        self.loaded(disk, dir, &mut state)?;
        let CachedCheckpointOffsets { offsets, appendix, unwritten, .. } = &mut *state;
        for log in logs {
            for table in offsets.iter_mut().chain(appendix.iter_mut()) {
                if table.remove(log).is_some() {
                    unwritten.add(Unwritten::Removals);
                }
            }
        }
        // An earlier call may have removed logs and found no room to write the file.
        if state.unwritten != Unwritten::Removals {
            return Ok(());
        }
        // `store` locks `storing` before `offsets`.
        drop(state);
        self.store(disk, dir)
    }

    /// Replaces the checkpoint file, durably, if the offsets have changed.
    pub(super) fn store(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let _storing = self.storing.lock();
        let mut state = self.offsets.lock();
        let Some(offsets) = state.offsets.as_ref().filter(|_| state.unwritten != Unwritten::Nothing) else {
            return Ok(());
        };
        let text = encode(offsets);
        let appendix = state.appendix.as_ref().map(encode);
        // Cleared before the write, so that a change during the write sets it again.
        let unwritten = std::mem::take(&mut state.unwritten);
        // Other threads note offsets under this lock, and must not wait for the syncs.
        drop(state);
        self.replace(disk, dir, &text, appendix.as_deref())
            .inspect_err(|_| self.offsets.lock().unwritten.add(unwritten))
    }

    /// Replaces the checkpoint file if the offsets have changed, or if there was no valid file.
    pub(super) fn ensure(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let mut state = self.offsets.lock();
        self.loaded(disk, dir, &mut state)?;
        if !state.was_found {
            state.unwritten.add(Unwritten::Offsets);
        }
        drop(state);
        self.store(disk, dir)
    }

    fn replace(&self, disk: &Disk, dir: &Path, text: &[u8], appendix: Option<&[u8]>) -> io::Result<()> {
        disk.write_atomic(&dir.join(self.name), text)?;
        let Some(copy) = self.copy_name else { return Ok(()) };
        let copied = match appendix {
            Some(appendix) => with_checksum(&[text, b"\n", appendix].concat()),
            None => with_checksum(text),
        };
        disk.write_atomic(&dir.join(copy), &copied)
    }

    fn loaded<'a>(
        &self,
        disk: &Disk,
        dir: &Path,
        state: &'a mut CachedCheckpointOffsets,
    ) -> io::Result<&'a mut OffsetTable> {
        if state.offsets.is_none() {
            let copy = match self.copy_name {
                Some(copy) => files::read_if_there(disk, &dir.join(copy))?,
                None => None,
            };
            // The copy wins, because only it has a checksum.
            let copied = copy.as_deref().and_then(without_checksum).and_then(decode_copy);
            let offsets = match copied {
                Some((offsets, appendix)) => {
                    state.appendix = appendix;
                    Some(offsets)
                }
                None => files::read_if_there(disk, &dir.join(self.name))?.and_then(|bytes| decode(&bytes)),
            };
            state.was_found = offsets.is_some();
            state.offsets = Some(offsets.unwrap_or_default());
        }
        Ok(state.offsets.get_or_insert_default())
    }
}

fn encode(offsets: &OffsetTable) -> Vec<u8> {
    let lines = offsets.iter().filter_map(|(name, offset)| {
        let (topic, partition) = name.rsplit_once('-')?;
        Some(format!("{topic} {partition} {offset}"))
    });
    let lines: Vec<String> = lines.collect();
    checkpoint::encode(lines.iter())
}

/// Returns the offsets and the appendix in the text of a copy.
fn decode_copy(bytes: &[u8]) -> Option<(OffsetTable, Option<OffsetTable>)> {
    match std::str::from_utf8(bytes).ok()?.split_once("\n\n") {
        Some((offsets, appendix)) => Some((decode(offsets.as_bytes())?, Some(decode(appendix.as_bytes())?))),
        None => Some((decode(bytes)?, None)),
    }
}

fn decode(bytes: &[u8]) -> Option<OffsetTable> {
    checkpoint::decode(bytes, parse).map(|offsets| offsets.into_iter().collect())
}

fn parse(line: &str) -> Option<(String, Offset)> {
    let mut words = line.split(' ');
    let (topic, partition) = (words.next()?, checkpoint::number::<u32>(words.next()?)?);
    let offset: i64 = checkpoint::number(words.next()?)?;
    let is_whole = words.next().is_none() && offset >= 0;
    is_whole.then(|| (format!("{topic}-{partition}"), Offset(offset)))
}
