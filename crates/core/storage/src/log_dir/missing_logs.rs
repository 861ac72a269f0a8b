//! Tells a log that was lost from one that was never created, and continues a lost log at its end.
//!
//! The checkpoints name every log that existed a minute ago. Younger ones are in the file `.ottla-new-logs`, a line
//! `<topic id> <log>` for each. A line is appended when its log is durable, and is not synced itself. So a power
//! failure can take the proof that a log existed, but never leaves a false one.

use crate::log_dir::Losses;
use std::collections::HashSet;
use std::io;

use deletion::{DirKind, Reason, delete_file};
use host::OpenMode;
use record::{Offset, Uuid};

use crate::files;

const NEW_LOGS: &str = ".ottla-new-logs";

impl Losses<'_> {
    /// Returns whether the log `name` exists and has a segment. Every log that was open has one.
    pub fn has_segment(self, name: &str) -> io::Result<bool> {
        // The description of a closed log is valid only while its segments are unchanged, and saves the listing.
        if self.0.closed.topic_id(&self.0.disk, &self.0.path, name).is_some() {
            return Ok(true);
        }
        Ok(self.0.listing().entries_of(name)?.iter().any(|entry| entry.name.ends_with(".log")))
    }

    /// Returns the highest offset that the checkpoints have for the log `name`; `None` if they don't know the log.
    /// After a clean shutdown that is the end of the log.
    pub fn checkpointed_end(self, name: &str) -> io::Result<Option<Offset>> {
        let files = [&self.0.recovery_points, &self.0.high_watermarks, &self.0.log_start_offsets];
        let end = files
            .iter()
            .try_fold(None, |end, file| file.find(&self.0.disk, &self.0.path, name).map(|of| of.max(end)))?;
        // These checkpoints have no checksum.
        Ok(end.filter(|end| *end <= files::START_MAX))
    }

    /// Returns whether the last process has created the log `name` of the topic `id` after its last checkpoint.
    pub fn was_just_created(self, name: &str, id: Uuid) -> io::Result<bool> {
        let logs = match self.0.earlier_new_logs.get() {
            Some(logs) => logs,
            None => self.read_new_logs().map(|read| self.0.earlier_new_logs.get_or_init(|| read))?,
        };
        Ok(logs.contains(&(id, name.to_owned())))
    }

    fn read_new_logs(self) -> io::Result<HashSet<(Uuid, String)>> {
        let bytes = files::read_if_there(&self.0.disk, &self.0.path.join(NEW_LOGS))?.unwrap_or_default();
        let parse = |line: &str| line.split_once(' ').and_then(|(id, log)| Some((id.parse().ok()?, log.to_owned())));
        Ok(String::from_utf8_lossy(&bytes).lines().filter_map(parse).collect())
    }

    /// Notes that these logs, each with the id of its topic, were created durably.
    pub fn note_new_logs<'n>(self, logs: impl Iterator<Item = (Uuid, &'n str)>) -> io::Result<()> {
        let lines: String = logs.map(|(id, log)| format!("{id} {log}\n")).collect();
        if lines.is_empty() {
            return Ok(());
        }
        let mut appends = self.0.new_log_appends.lock();
        *appends += 1;
        let file = self.0.disk.open(&self.0.path.join(NEW_LOGS), OpenMode::Create);
        self.0.watch(file.and_then(|file| file.write_all_at(lines.as_bytes(), file.len()?)))
    }

    /// Calls `store`, which writes the checkpoints, and then forgets the new logs that these name.
    pub(super) fn replacing_new_logs(self, store: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let before = *self.0.new_log_appends.lock();
        store()?;
        let mut appends = self.0.new_log_appends.lock();
        // A log that was created meanwhile may be missing from the checkpoints.
        if before > 0 && before == *appends {
            *appends = 0;
            self.0.watch(delete_file(&self.0.disk, DirKind::Data, &self.0.path.join(NEW_LOGS), &Reason::Outdated))?;
        }
        Ok(())
    }

    /// Gives the lost log `name` an empty segment at `end`, durably. [`crate::Log::create`] then makes a log of it that
    /// begins there. No crash in between lets the log begin at 0.
    pub fn continue_log_at(self, name: &str, end: Offset) -> io::Result<()> {
        self.0.check().map_err(io::Error::other)?;
        // Otherwise the records below `end` would count as damage that a repair has yet to mend.
        self.0.checkpoints().note_unknown_start(name)?;
        self.0.checkpoints().store_late_starts();

        let log = self.0.path.join(name);
        self.0.watch(self.0.disk.create_dir_all(&log))?;
        self.0.watch(self.0.disk.open(&files::path(&log, end, files::LOG), OpenMode::CreateNew))?;
        self.0.watch_sync(self.0.disk.sync_dir(&log).and_then(|()| self.0.disk.sync_dir(&self.0.path)))
    }
}
