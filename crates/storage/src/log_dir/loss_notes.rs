//! Notes about records that a partition has lost, which stay until an operator has dealt with them.
//!
//! A note is an empty file, `quarantine/<log>/<offset>.<kind>`. The records were below that offset.

use std::io;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_file};
use host::{Disk, OpenMode};
use record::Offset;

use super::{LogDir, lock};
use crate::files::{self, checkpoint};
use crate::segment::removed_batches::{QUARANTINE, TruncatedBatchesDir};

/// The way in which a partition has lost records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LossKind {
    /// The leader lacks records that were acknowledged, or may have been. The note counts while their files lie beside
    /// it.
    Truncated,
    /// The log of an only replica is missing, and its end is unknown.
    Missing,
    /// The log of an only replica was missing, and an empty one has continued at its end.
    Replaced,
}

/// A note about records that a partition has lost.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LossNote {
    /// The name of the log, `<topic>-<partition>`.
    pub log: String,
    /// The way in which the records were lost.
    pub kind: LossKind,
    /// The offset after the lost records, as far as it is known.
    pub end: Offset,
}

impl LossKind {
    const ALL: [LossKind; 3] = [LossKind::Truncated, LossKind::Missing, LossKind::Replaced];

    fn extension(self) -> &'static str {
        match self {
            LossKind::Truncated => "truncated",
            LossKind::Missing => "missing",
            LossKind::Replaced => "replaced",
        }
    }
}

impl LogDir {
    /// Returns the notes about lost records that this process has read or written. Does no I/O.
    pub fn loss_notes(&self) -> Vec<LossNote> {
        lock(&self.losses).iter().cloned().collect()
    }

    /// Returns the offset in the note that the log `name` is missing; `None` without such a note. Does no I/O.
    pub fn noted_missing(&self, name: &str) -> Option<Offset> {
        let note = |end| LossNote { log: name.to_owned(), kind: LossKind::Missing, end };
        lock(&self.losses).range(note(Offset(0))..=note(Offset(i64::MAX))).next_back().map(|note| note.end)
    }

    /// Returns the path of the file of `note`.
    pub fn loss_note_path(&self, note: &LossNote) -> PathBuf {
        files::path(&self.path.join(QUARANTINE).join(&note.log), note.end, note.kind.extension())
    }

    /// Reads the notes that earlier processes have left.
    pub fn read_loss_notes(&self) -> io::Result<()> {
        let quarantine = self.path.join(QUARANTINE);
        for log in entries(&self.disk, &quarantine)?.into_iter().filter(|entry| entry.is_dir) {
            let notes = notes_of(&self.disk, &quarantine, &log.name)?;
            lock(&self.losses).extend(notes);
        }
        Ok(())
    }

    /// Forgets the notes that an operator has dealt with. Does no I/O without notes.
    pub fn check_loss_notes(&self) {
        for note in self.loss_notes() {
            if notes_of(&self.disk, &self.path.join(QUARANTINE), &note.log).is_ok_and(|left| !left.contains(&note)) {
                lock(&self.losses).remove(&note);
            }
        }
    }

    /// Writes `note` durably, and calls `lose`, which does what the note says. In this order no crash hides a loss.
    pub fn note_loss<T, E: From<io::Error>>(
        &self,
        note: LossNote,
        lose: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let quarantine = TruncatedBatchesDir::quarantine(&self.disk, &self.path.join(&note.log))?;
        self.disk.open(&self.loss_note_path(&note), OpenMode::Create)?;
        self.disk.sync_dir(&quarantine.dir)?;
        let result = lose();
        // Only now, because `check_loss_notes` would drop the note of a truncation whose files aren't there yet.
        lock(&self.losses).insert(note);
        result
    }

    /// Removes the notes that the log `name` is missing, durably, because the log exists again.
    pub fn withdraw_missing(&self, name: &str) -> io::Result<()> {
        while let Some(end) = self.noted_missing(name) {
            let note = LossNote { log: name.to_owned(), kind: LossKind::Missing, end };
            let path = self.loss_note_path(&note);
            if self.disk.exists(&path)? {
                delete_file(&self.disk, DirKind::SetAside, &path, &Reason::Outdated)?;
                self.disk.sync_dir(&self.path.join(QUARANTINE).join(name))?;
            }
            lock(&self.losses).remove(&note);
        }
        Ok(())
    }
}

/// Returns the notes about the log `name` that still count.
fn notes_of(disk: &Disk, quarantine: &Path, name: &str) -> io::Result<Vec<LossNote>> {
    let files = entries(disk, &quarantine.join(name))?;
    let with_extension = |extension: &'static str| {
        // A second file with the batches of one offset has a number between the offset and its extension.
        let names = files.iter().filter(move |file| file.name.rsplit('.').next() == Some(extension));
        names.filter_map(|file| checkpoint::number(file.name.split('.').next()?).map(Offset))
    };
    let first_kept = with_extension(files::LOG).min();
    let note =
        |kind: LossKind| with_extension(kind.extension()).map(move |end| LossNote { log: name.to_owned(), kind, end });
    let counts = |note: &LossNote| note.kind != LossKind::Truncated || first_kept.is_some_and(|first| first < note.end);
    Ok(LossKind::ALL.into_iter().flat_map(note).filter(counts).collect())
}

fn entries(disk: &Disk, dir: &Path) -> io::Result<Vec<host::DirEntry>> {
    match disk.read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries,
    }
}
