//! Notes about records that a partition has lost, which stay until an operator has dealt with them.
//!
//! A note is an empty file, `quarantine/<log>/<offset>.<kind>`.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_dir, delete_file, is_log_name};
use host::{Disk, OpenMode};
use parking_lot::Mutex;
use record::Offset;

use super::root::LogDirRoot;
use crate::files::{self, checkpoint};
use crate::segment::removed_batches::{QUARANTINE, TruncatedBatchesDir};

/// The way in which a partition has lost records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LossKind {
    /// The leader lacks records that were acknowledged, or may have been. The note counts as long as the quarantine
    /// has the segment files of these records.
    Truncated,
    /// The log of an only replica is missing, and its end is unknown.
    Missing,
    /// The log of an only replica was missing, and an empty one has continued at its end.
    Replaced,
    /// The log of an only replica was missing, and an operator has let an empty one continue. Backups still need to
    /// know that the records have not expired.
    Accepted,
    /// The log of an only replica was put back to an older state, or that of a leader has lost its end. The records
    /// were at the note's offset and above.
    RolledBack,
    /// The log has lost its end, from the note's offset on. Another replica may still have those records.
    Shortened,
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
    const ALL: [LossKind; 6] = [
        LossKind::Truncated,
        LossKind::Missing,
        LossKind::Replaced,
        LossKind::Accepted,
        LossKind::RolledBack,
        LossKind::Shortened,
    ];

    /// Returns whether an operator has to remove a note of this kind.
    pub fn awaits_operator(self) -> bool {
        !matches!(self, LossKind::Missing | LossKind::Accepted | LossKind::Shortened)
    }

    fn extension(self) -> &'static str {
        match self {
            LossKind::Truncated => "truncated",
            LossKind::Missing => "missing",
            LossKind::Replaced => "replaced",
            LossKind::Accepted => "accepted",
            LossKind::RolledBack => "outdated",
            LossKind::Shortened => "short",
        }
    }
}

/// The notes of a log directory about lost records that nobody has dealt with.
#[derive(Debug)]
pub struct LossNotes {
    root: Arc<LogDirRoot>,
    notes: Mutex<BTreeSet<LossNote>>,
}

impl LossNotes {
    pub(super) fn new(root: Arc<LogDirRoot>) -> LossNotes {
        LossNotes { root, notes: Mutex::default() }
    }

    /// Returns the notes about lost records that this process has read or written. Does no I/O.
    pub fn loss_notes(&self) -> Vec<LossNote> {
        self.notes.lock().iter().cloned().collect()
    }

    /// Returns whether any note is about the log `name`. Does no I/O.
    pub fn has_loss_note(&self, name: &str) -> bool {
        let first = LossNote { log: name.to_owned(), kind: LossKind::Truncated, end: Offset(0) };
        self.notes.lock().range(first..).next().is_some_and(|note| note.log == name)
    }

    /// Returns whether the log `name` was lost, and an empty one has continued at `start`. Does no I/O.
    pub fn has_replaced_log(&self, name: &str, start: Offset) -> bool {
        let note = |kind| LossNote { log: name.to_owned(), kind, end: start };
        [LossKind::Replaced, LossKind::Accepted].into_iter().any(|kind| self.notes.lock().contains(&note(kind)))
    }

    /// Returns the offset in the note that the log `name` is missing; `None` without such a note. Does no I/O.
    pub fn noted_missing(&self, name: &str) -> Option<Offset> {
        let note = |end| LossNote { log: name.to_owned(), kind: LossKind::Missing, end };
        self.notes.lock().range(note(Offset(0))..=note(Offset(i64::MAX))).next_back().map(|note| note.end)
    }

    /// Returns the path of the file of `note`.
    pub fn loss_note_path(&self, note: &LossNote) -> PathBuf {
        files::path(&self.root.path().join(QUARANTINE).join(&note.log), note.end, note.kind.extension())
    }

    /// Reads the notes that earlier processes have left.
    pub fn read_loss_notes(&self) -> io::Result<()> {
        let quarantine = self.root.path().join(QUARANTINE);
        for log in entries(self.root.disk(), &quarantine)?.into_iter().filter(|entry| entry.is_dir) {
            let notes = notes_of(self.root.disk(), &quarantine, &log.name)?;
            self.notes.lock().extend(notes);
        }
        Ok(())
    }

    /// Removes all files that the directory `quarantine` has of the topics for which `is_erased` holds, durably. Their
    /// notes about lost records go with them.
    pub fn empty_quarantine(&self, is_erased: impl Fn(&str) -> bool) -> io::Result<()> {
        let quarantine = self.root.path().join(QUARANTINE);
        let is_of_erased =
            |log: &str| is_log_name(log) && log.rsplit_once('-').is_some_and(|(topic, _)| is_erased(topic));
        let mut logs = entries(self.root.disk(), &quarantine)?;
        logs.retain(|log| log.is_dir && is_of_erased(&log.name));
        for log in &logs {
            delete_dir(self.root.disk(), DirKind::SetAside, &quarantine.join(&log.name), &Reason::TopicDeleted)?;
        }
        self.notes.lock().retain(|note| !is_of_erased(&note.log));
        if logs.is_empty() { Ok(()) } else { self.root.disk().sync_dir(&quarantine) }
    }

    /// Forgets the notes that an operator has dealt with. Does no I/O without notes.
    pub fn check_loss_notes(&self) {
        for note in self.loss_notes().into_iter().filter(|note| note.kind.awaits_operator()) {
            if notes_of(self.root.disk(), &self.root.path().join(QUARANTINE), &note.log)
                .is_ok_and(|left| !left.contains(&note))
            {
                self.notes.lock().remove(&note);
            }
        }
    }

    /// Writes `note` durably, and calls `lose`, which does what the note says. In this order no crash hides a loss.
    pub fn note_loss<T, E: From<io::Error>>(
        &self,
        note: LossNote,
        lose: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let quarantine = TruncatedBatchesDir::quarantine(self.root.disk(), &self.root.path().join(&note.log))?;
        self.root.disk().open(&self.loss_note_path(&note), OpenMode::Create)?;
        self.root.disk().sync_dir(&quarantine.dir)?;
        let result = lose();
        // Only now, because `check_loss_notes` would drop the note of a truncation whose files aren't there yet.
        self.notes.lock().insert(note);
        result
    }

    /// Removes the notes that the log `name` is or was missing, durably, as far as the log disproves them. It exists,
    /// and has the records in `offsets`.
    pub fn withdraw_missing(&self, name: &str, offsets: Range<Offset>) -> io::Result<()> {
        let is_disproved = |note: &LossNote| match note.kind {
            LossKind::Missing => true,
            LossKind::Replaced | LossKind::Accepted => offsets.start < note.end && note.end <= offsets.end,
            LossKind::Truncated | LossKind::RolledBack | LossKind::Shortened => false,
        };
        let note = |kind, end| LossNote { log: name.to_owned(), kind, end };
        let all = note(LossKind::Missing, Offset(0))..=note(LossKind::Accepted, Offset(i64::MAX));
        let disproved: Vec<LossNote> = self.notes.lock().range(all).filter(|one| is_disproved(one)).cloned().collect();
        disproved.iter().try_for_each(|note| self.withdraw_loss(note))
    }

    /// Removes `note` durably, because the records are back.
    pub fn withdraw_loss(&self, note: &LossNote) -> io::Result<()> {
        let path = self.loss_note_path(note);
        if self.root.disk().exists(&path)? {
            delete_file(self.root.disk(), DirKind::SetAside, &path, &Reason::Outdated)?;
            self.root.disk().sync_dir(&self.root.path().join(QUARANTINE).join(&note.log))?;
        }
        self.notes.lock().remove(note);
        Ok(())
    }

    /// Notes durably that the log `name` may have lost records from `end` on, whose offsets new records get.
    pub fn note_rollback(&self, name: &str, end: Offset) -> io::Result<()> {
        self.note_loss(LossNote { log: name.to_owned(), kind: LossKind::RolledBack, end }, || Ok(()))
    }

    /// Notes that the log `name` may have lost records from `end` on, which another replica may have. The note is only
    /// in memory if it can't be written.
    pub(crate) fn note_lost_end(&self, name: &str, end: Offset) {
        let note = LossNote { log: name.to_owned(), kind: LossKind::Shortened, end };
        if let Err(error) = self.note_loss(note.clone(), || io::Result::Ok(())) {
            tracing::warn!(log = name, %error, "a note about lost records could not be written");
            self.notes.lock().insert(note);
        }
    }

    /// Returns whether a recovery has missed records at the end of the log `name` that no crash can have taken. Does no
    /// I/O.
    pub fn has_lost_end(&self, name: &str) -> bool {
        !self.lost_ends(name).is_empty()
    }

    /// Removes the notes that the log `name` has lost its end, durably. Does no I/O without such a note.
    pub fn withdraw_lost_end(&self, name: &str) -> io::Result<()> {
        self.lost_ends(name).iter().try_for_each(|note| self.withdraw_loss(note))
    }

    fn lost_ends(&self, name: &str) -> Vec<LossNote> {
        let note = |end| LossNote { log: name.to_owned(), kind: LossKind::Shortened, end };
        self.notes.lock().range(note(Offset(0))..=note(Offset(i64::MAX))).cloned().collect()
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
