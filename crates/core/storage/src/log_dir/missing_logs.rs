//! Tells a log that was lost from one that was never created, and continues a lost log at its end.
//!
//! The checkpoints name every log that existed a minute ago. Younger ones are in the file `.ottla-new-logs`, a line
//! `<topic id> <log>` for each. A line is appended when its log is durable, and is not synced itself. So a power
//! failure can take the proof that a log existed, but never leaves a false one.

use std::collections::HashSet;
use std::io;
use std::sync::{Arc, OnceLock};

use deletion::{DirKind, Reason, delete_file};
use host::OpenMode;
use parking_lot::Mutex;
use record::{Offset, Uuid};

use super::LogDir;
use super::root::LogDirRoot;
use crate::files;

const NEW_LOGS: &str = ".ottla-new-logs";

/// The list of the logs that were created after the latest checkpoint of a log directory.
#[derive(Debug)]
pub struct NewLogList {
    root: Arc<LogDirRoot>,
    /// The number of times that logs were added to the list since a checkpoint has replaced it.
    appends: Mutex<u64>,
    /// The list as this process has first read it.
    earlier: OnceLock<HashSet<(Uuid, String)>>,
}

impl NewLogList {
    pub(super) fn new(root: Arc<LogDirRoot>) -> NewLogList {
        NewLogList { root, appends: Mutex::default(), earlier: OnceLock::new() }
    }

    /// Returns whether the last process has created the log `name` of the topic `id` after its last checkpoint.
    pub fn was_just_created(&self, name: &str, id: Uuid) -> io::Result<bool> {
        let logs = match self.earlier.get() {
            Some(logs) => logs,
            None => self.read_new_logs().map(|read| self.earlier.get_or_init(|| read))?,
        };
        Ok(logs.contains(&(id, name.to_owned())))
    }

    fn read_new_logs(&self) -> io::Result<HashSet<(Uuid, String)>> {
        let bytes = files::read_if_there(self.root.disk(), &self.root.path().join(NEW_LOGS))?.unwrap_or_default();
        let parse = |line: &str| line.split_once(' ').and_then(|(id, log)| Some((id.parse().ok()?, log.to_owned())));
        Ok(String::from_utf8_lossy(&bytes).lines().filter_map(parse).collect())
    }

    /// Notes that these logs, each with the id of its topic, were created durably.
    pub fn note_new_logs<'n>(&self, logs: impl Iterator<Item = (Uuid, &'n str)>) -> io::Result<()> {
        let lines: String = logs.map(|(id, log)| format!("{id} {log}\n")).collect();
        if lines.is_empty() {
            return Ok(());
        }
        let mut appends = self.appends.lock();
        *appends += 1;
        let file = self.root.disk().open(&self.root.path().join(NEW_LOGS), OpenMode::Create);
        self.root.watch(file.and_then(|file| file.write_all_at(lines.as_bytes(), file.len()?)))
    }

    /// Calls `store`, which writes the checkpoints, and then forgets the new logs that these name.
    pub(super) fn replacing_new_logs(&self, store: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let before = *self.appends.lock();
        store()?;
        let mut appends = self.appends.lock();
        // A log that was created meanwhile may be missing from the checkpoints.
        if before > 0 && before == *appends {
            *appends = 0;
            self.root.watch(delete_file(
                self.root.disk(),
                DirKind::Data,
                &self.root.path().join(NEW_LOGS),
                &Reason::Outdated,
            ))?;
        }
        Ok(())
    }
}

impl LogDir {
    /// Returns whether the log `name` exists and has a segment. Every log that was open has one.
    pub fn has_segment(&self, name: &str) -> io::Result<bool> {
        // The description of a closed log is valid only while its segments are unchanged, and saves the listing.
        if self.session().closed_log_topic_id(name).is_some() {
            return Ok(true);
        }
        Ok(self.root().entries_of(name)?.iter().any(|entry| entry.name.ends_with(".log")))
    }

    /// Gives the lost log `name` an empty segment at `end`, durably. [`crate::Log::create`] then makes a log of it that
    /// begins there. No crash in between lets the log begin at 0.
    pub fn continue_log_at(&self, name: &str, end: Offset) -> io::Result<()> {
        self.check().map_err(io::Error::other)?;
        // Otherwise the records below `end` would count as damage that a repair has yet to mend.
        self.checkpoints().note_unknown_start(name)?;
        self.checkpoints().store_late_starts();

        let log = self.path().join(name);
        self.watch(self.disk().create_dir_all(&log))?;
        self.watch(self.disk().open(&files::path(&log, end, files::LOG), OpenMode::CreateNew))?;
        self.watch_sync(self.disk().sync_dir(&log).and_then(|()| self.disk().sync_dir(self.path())))
    }
}
