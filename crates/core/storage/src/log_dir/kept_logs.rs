//! Keeps the logs of deleted topics for an undelete, until their time is over or the disk is low on space.
//!
//! A kept log has Kafka's name for a deleted log, so Kafka and earlier versions simply remove it. It is kept because
//! the file of its topic (`kept_topic_file`) lists it. That file is durable before a log is renamed, and is gone
//! durably before the first file of a log is removed. So a listed log never lacks files.
//!
//! A kept log is not open.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use deletion::{DirKind, Reason, delete_file};
use parking_lot::{Mutex, MutexGuard};
use record::{PartitionIndex, Timestamp, Uuid};

use super::LogDir;
use super::kept_topic_file::{self, KeptLog, KeptTopic};
use super::kept_topic_table::{KeptLogsState, KeptTopicEntry, UNWANTED};
use super::leftover_names::LeftoverPartitionDirKind;
use super::root::LogDirRoot;
use crate::files::{self, Durable};

/// The largest number of topics whose files are synced one by one; for more, the whole filesystem is synced.
const FEW: usize = 4;

/// The reason why the logs of a deleted topic are no longer kept.
#[derive(Clone, Copy, PartialEq, Eq)]
enum GiveUpReason {
    TimeIsOver,
    DiskIsShort,
}

/// A guard that prevents the removal of the kept logs of one deleted topic.
#[derive(Debug)]
pub(crate) struct KeptTopicPin {
    dir: Arc<LogDir>,
    topic: Uuid,
}

/// The logs of deleted topics that a log directory keeps for an undelete.
#[derive(Debug)]
pub struct KeptLogs {
    root: Arc<LogDirRoot>,
    /// The lock on the state, which is also held while the files of the topics change.
    state: Mutex<KeptLogsState>,
    bytes: AtomicU64,
    /// The lock that is held while a kept log is opened, because its recovery changes files.
    opening: Mutex<()>,
}

impl KeptLogs {
    pub(super) fn new(root: Arc<LogDirRoot>) -> KeptLogs {
        KeptLogs { root, state: Mutex::default(), bytes: AtomicU64::new(0), opening: Mutex::default() }
    }

    /// Returns the size of the kept logs of deleted topics in bytes, without their indexes. Segments that a fork shares
    /// count too. Takes no lock and does no I/O.
    pub fn kept_bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Notes durably that the logs of deleted `topics` are kept. The caller deletes the logs afterwards, and doesn't
    /// remove their directories.
    ///
    /// # Errors
    /// `StorageFull` if the disk has no space for a note. Other errors fail the log directory.
    pub fn keep(&self, topics: Vec<KeptTopic>) -> io::Result<()> {
        if topics.is_empty() {
            return Ok(());
        }
        self.root.check().map_err(io::Error::other)?;
        let syncs_each = topics.len() <= FEW || !self.root.can_sync_filesystem();
        let (mut state, mut stored) = (self.state.lock(), Vec::new());
        for mut topic in topics {
            // A crash may have come between an earlier note and the rename, when the checkpoints had lost the log.
            if let Some(mut earlier) = KeptTopic::read(self.root.disk(), self.root.path(), topic.id)? {
                let listed: HashSet<String> = earlier.logs.iter().map(|log| log.dir_name.clone()).collect();
                earlier.logs.extend(topic.logs.into_iter().filter(|log| !listed.contains(&log.dir_name)));
                topic = earlier;
            }
            // A note that is there already must not be torn.
            let durable = if syncs_each || state.topics.contains_key(&topic.id) { Durable::Yes } else { Durable::No };
            let path = kept_topic_file::path(self.root.path(), topic.id);
            self.root.watch(files::replace(self.root.disk(), &path, &topic.encode(), durable))?;
            stored.push(topic);
        }
        if !syncs_each {
            self.root.watch_sync(self.root.sync_filesystem())?;
        }
        stored.iter().for_each(|topic| self.add(&mut state, topic));
        Ok(())
    }

    /// Takes over the kept `topics` of an earlier process for which `is_wanted` is `true`, and returns the names of
    /// their directories. The logs of the other topics are no longer kept, and the caller removes them.
    pub fn resume_keeping(&self, topics: &[Uuid], is_wanted: impl Fn(Uuid) -> bool) -> io::Result<HashSet<String>> {
        let (mut state, mut names, mut unwanted) = (self.state.lock(), HashSet::new(), Vec::new());
        for id in topics {
            match KeptTopic::read(self.root.disk(), self.root.path(), *id)?.filter(|_| is_wanted(*id)) {
                Some(topic) => {
                    self.add(&mut state, &topic);
                    names.extend(topic.logs.into_iter().map(|log| log.dir_name));
                }
                None => unwanted.push(*id),
            }
        }
        self.remove_topic_files(&unwanted)?;
        Ok(names)
    }

    /// Returns the kept topic `id` of an earlier process, with those of its logs that still have their names.
    pub fn stored_kept_topic(&self, id: Uuid) -> io::Result<Option<KeptTopic>> {
        let Some(mut topic) = KeptTopic::read(self.root.disk(), self.root.path(), id)? else { return Ok(None) };
        for log in std::mem::take(&mut topic.logs) {
            topic.logs.extend(self.root.has(&log.dir_name)?.then_some(log));
        }
        Ok(Some(topic))
    }

    /// Removes the file of the kept topic `id` once all its logs are in service again. The next deletion of the topic
    /// would otherwise keep the outdated offsets in that file.
    pub fn forget_revived(&self, id: Uuid) -> io::Result<()> {
        let is_done = self.stored_kept_topic(id)?.is_some_and(|topic| topic.logs.is_empty());
        if is_done { self.remove_topic_files(&[id]) } else { Ok(()) }
    }

    /// Marks the kept topics for which `is_wanted` is `false` as expired. The next [`KeptLogs::give_up_kept`]
    /// returns their logs. Does no I/O.
    pub fn keep_only(&self, is_wanted: impl Fn(Uuid) -> bool) {
        let mut state = self.state.lock();
        state.topics.iter_mut().filter(|(id, _)| !is_wanted(**id)).for_each(|(_, topic)| topic.until = UNWANTED);
    }

    /// Stops keeping the topics that [`KeptLogs::keep_only`] has marked, durably. Returns the directories of their
    /// logs, which the caller removes. Does no I/O without such topics.
    pub fn give_up_unwanted(&self) -> io::Result<Vec<PathBuf>> {
        let mut state = self.state.lock();
        let unwanted = state.removable().filter(|(_, topic)| topic.until == UNWANTED && !self.root.failed());
        let unwanted: Vec<Uuid> = unwanted.map(|(id, _)| id).collect();
        self.give_up(&mut state, &unwanted, GiveUpReason::TimeIsOver)
    }

    /// Stops keeping the topics that have expired at `now`, and the oldest topics while the disk is low on space.
    /// Returns the directories of their logs, which the caller removes with [`LogDirRoot::delete_dir`].
    pub fn give_up_kept(&self, now: Timestamp) -> io::Result<Vec<PathBuf>> {
        let mut state = self.state.lock();
        state.given_up.retain(|log| self.next_file_in(log).is_some());
        if state.topics.is_empty() || self.root.failed() {
            return Ok(Vec::new());
        }
        let over: Vec<Uuid> = state.removable().filter(|(_, topic)| topic.until <= now).map(|(id, _)| id).collect();
        // The room that earlier removals free is known only when they are done.
        if !over.is_empty() || !state.given_up.is_empty() {
            return self.give_up(&mut state, &over, GiveUpReason::TimeIsOver);
        }
        let oldest = state.oldest(self.root.space().shortage(self.root.disk(), self.root.path())?);
        self.give_up(&mut state, &oldest, GiveUpReason::DiskIsShort)
    }

    /// Returns the partitions of the deleted `topics` whose logs are kept, each with the id of its topic. Leaves out
    /// topics that the next [`KeptLogs::give_up_kept`] gives up because the disk is low on space.
    pub fn kept_partitions(&self, topics: &[Uuid]) -> io::Result<Vec<(Uuid, PartitionIndex)>> {
        let state = self.state.lock();
        // The room that earlier removals free is known only when they are done.
        let is_removing = state.given_up.iter().any(|log| self.next_file_in(log).is_some());
        let shortage = if is_removing { 0 } else { self.root.space().shortage(self.root.disk(), self.root.path())? };
        let leaving: HashSet<Uuid> = state.oldest(shortage).into_iter().collect();
        let staying: Vec<_> = topics.iter().filter(|id| state.is_wanted(**id) && !leaving.contains(*id)).collect();
        drop(state);
        let mut partitions = Vec::new();
        for id in staying {
            let logs =
                KeptTopic::read(self.root.disk(), self.root.path(), *id)?.into_iter().flat_map(|topic| topic.logs);
            partitions.extend(logs.filter_map(|log| Some((*id, log.partition()?.1))));
        }
        Ok(partitions)
    }

    /// Takes one step to free room at once: removes a file of a log that is no longer kept, or stops keeping the oldest
    /// topic. Returns `false` if nothing is left, or after an error.
    pub(super) fn remove_some_kept(&self) -> bool {
        let mut state = self.state.lock();
        let Some(log) = state.given_up.last().cloned() else {
            let oldest = state.oldest(1);
            return !oldest.is_empty()
                && !self.root.failed()
                && self.give_up(&mut state, &oldest, GiveUpReason::DiskIsShort).is_ok();
        };
        drop(state);
        // One file at a time, because an append waits. Another thread may be removing the same files.
        let delete = |file: PathBuf| delete_file(self.root.disk(), DirKind::Log, &file, &Reason::TopicDeleted).is_ok();
        if !self.next_file_in(&log).is_some_and(delete) {
            // After an error the next start tries again.
            let _ = self.root.delete_dir(&log, &Reason::TopicDeleted);
            self.state.lock().given_up.retain(|path| *path != log);
        }
        true
    }

    /// Returns a file that the removal of the kept log at `log` has yet to take. Unknown files and links stay for ever.
    fn next_file_in(&self, log: &Path) -> Option<PathBuf> {
        let is_plain = |path: &Path| self.root.disk().is_link(path).is_ok_and(|is_link| !is_link);
        let entries = self.root.disk().read_dir(log).ok().filter(|_| is_plain(log))?;
        let files = entries.iter().filter(|entry| !entry.is_dir && DirKind::Log.has(entry));
        files.map(|file| log.join(&file.name)).find(|file| is_plain(file))
    }

    fn give_up(&self, state: &mut KeptLogsState, topics: &[Uuid], reason: GiveUpReason) -> io::Result<Vec<PathBuf>> {
        let read = topics.iter().filter_map(|id| KeptTopic::read(self.root.disk(), self.root.path(), *id).transpose());
        let described = read.collect::<io::Result<Vec<KeptTopic>>>()?;
        self.remove_topic_files(topics)?;
        let removed = topics.iter().filter_map(|id| state.topics.remove(id));
        self.bytes.fetch_sub(removed.map(|topic| topic.bytes).sum(), Ordering::Relaxed);
        described.iter().for_each(|topic| report(self.root.path(), topic, reason));
        let logs = described.iter().flat_map(|topic| &topic.logs);
        let paths: Vec<PathBuf> = logs.map(|log| self.root.path().join(&log.dir_name)).collect();
        state.given_up.extend(paths.iter().cloned());
        Ok(paths)
    }

    fn add(&self, state: &mut KeptLogsState, topic: &KeptTopic) {
        let entry = KeptTopicEntry { since: topic.since, until: topic.until, bytes: topic.bytes() };
        let replaced = state.topics.insert(topic.id, entry);
        self.bytes.fetch_add(entry.bytes, Ordering::Relaxed);
        self.bytes.fetch_sub(replaced.map_or(0, |replaced| replaced.bytes), Ordering::Relaxed);
    }

    /// Removes the files that describe the kept `topics`, durably.
    fn remove_topic_files(&self, topics: &[Uuid]) -> io::Result<()> {
        for id in topics {
            let file = kept_topic_file::path(self.root.path(), *id);
            self.root.watch(delete_file(self.root.disk(), DirKind::Data, &file, &Reason::Outdated))?;
        }
        if topics.is_empty() { Ok(()) } else { self.root.watch_sync(self.root.disk().sync_dir(self.root.path())) }
    }

    /// Takes the lock that lets only one thread at a time open a kept log.
    pub(crate) fn lock_kept_opening(&self) -> MutexGuard<'_, ()> {
        self.opening.lock()
    }
}

impl LogDir {
    /// Describes the log `name` of the deleted topic `id` for [`KeptLogs::keep`], from its files and the
    /// checkpoints. The log must not be open.
    pub fn describe_to_keep(&self, name: &str, id: Uuid) -> io::Result<KeptLog> {
        self.describe_with_bytes(name, id, files::segment_bytes(self.disk(), &self.path().join(name))?)
    }

    /// Describes the log `name` of the deleted topic `id`, whose segments have `bytes`, by the checkpoints.
    pub(crate) fn describe_with_bytes(&self, name: &str, id: Uuid, bytes: u64) -> io::Result<KeptLog> {
        // The log gets this name when it is deleted.
        let deleted = self.root().free_name(name, id, LeftoverPartitionDirKind::Deleted)?;
        Ok(KeptLog {
            dir_name: deleted.file_name().expect("the path ends with a name").to_string_lossy().into_owned(),
            bytes,
            start: self.checkpoints().log_start_offset(name)?,
            high_watermark: self.checkpoints().high_watermark(name)?.unwrap_or_default(),
            recovery_point: self.checkpoints().recovery_point(name)?.unwrap_or_default(),
            compacted_to: self.checkpoints().compacted_to(name)?,
            end: None,
        })
    }

    /// Finds the kept log of a partition of the deleted `topic`. The log stays as long as the returned pin exists.
    pub(crate) fn pin_kept(
        self: &Arc<Self>,
        topic: Uuid,
        index: PartitionIndex,
    ) -> io::Result<Option<(KeptLog, KeptTopicPin)>> {
        let pin = {
            let mut state = self.kept_logs.state.lock();
            if !state.is_wanted(topic) {
                return Ok(None);
            }
            state.pinned.push(topic);
            KeptTopicPin { dir: Arc::clone(self), topic }
        };
        let mut logs = KeptTopic::read(self.disk(), self.path(), topic)?.into_iter().flat_map(|topic| topic.logs);
        Ok(logs.find(|log| log.partition().is_some_and(|(_, of)| of == index)).map(|log| (log, pin)))
    }
}

impl Drop for KeptTopicPin {
    fn drop(&mut self) {
        let mut state = self.dir.kept_logs.state.lock();
        if let Some(at) = state.pinned.iter().position(|topic| *topic == self.topic) {
            state.pinned.swap_remove(at);
        }
    }
}

fn report(dir: &Path, kept: &KeptTopic, reason: GiveUpReason) {
    let topic = kept.logs.first().and_then(KeptLog::partition).map_or("", |(topic, _)| topic);
    let (dir, topic_id, bytes) = (dir.display(), kept.id, kept.bytes());
    match reason {
        GiveUpReason::TimeIsOver => {
            tracing::info!(topic, %topic_id, bytes, %dir, "removing the kept logs of a deleted topic");
        }
        GiveUpReason::DiskIsShort => tracing::warn!(topic, %topic_id, bytes, %dir,
            "the disk is low on space, so the kept logs of a deleted topic are removed before their time"),
    }
}
