//! Decides what becomes of a partition whose only replica has no log, although it had one.
//!
//! An empty log from offset 0 would give old offsets to new records, and consumers would skip those in silence.
//!
//! | the last process | the partition |
//! |---|---|
//! | shut down gracefully, so the end of the log is known | continues at that end, with a note for the operator |
//! | crashed, or the disks or the metadata are older than they were, or new | waits until the log is back, or until an operator accepts the loss |

use std::io;

use metadata::reserved_directory_ids;
use record::{Offset, PartitionIndex, TopicId, Uuid};
use storage::{LastShutdown, Log, LossKind, LossNote};

use crate::log_dirs::{LogDirs, LogLocation};

/// A replica that no other broker has a copy of.
#[derive(Clone, Copy, Debug)]
pub struct OnlyReplica {
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The id of the log directory that the cluster metadata have for the replica.
    pub directory: Option<Uuid>,
    /// `true` if the metadata may have lost a decision that moved the replica to another broker.
    pub may_have_moved: bool,
}

/// The way in which the log of an only replica is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnlyReplicaPlan {
    /// The log lies at this location, or has never existed.
    Open(LogLocation),
    /// The log is back in the log directory with this index. Nobody knows how it was closed.
    Verify(usize),
    /// The partition stays offline.
    Wait,
}

impl OnlyReplicaPlan {
    /// Returns the index of the log directory that has files of the log.
    pub fn dir(&self) -> Option<usize> {
        match *self {
            OnlyReplicaPlan::Open(LogLocation::Found(dir) | LogLocation::FoundWithoutId(dir))
            | OnlyReplicaPlan::Verify(dir) => Some(dir),
            OnlyReplicaPlan::Open(LogLocation::NotFound) | OnlyReplicaPlan::Wait => None,
        }
    }
}

/// The search for traces of missing logs in the log directories.
pub struct MissingLogSearch<'d> {
    /// The log directories of the node.
    pub dirs: &'d LogDirs,
    /// The way in which the last process left each of them.
    pub stops: &'d [LastShutdown],
}

/// The proof that a log has existed.
#[derive(Clone, Copy, Debug)]
struct LogTrace {
    /// The index of the log directory that had the log, or that has replaced it.
    dir: usize,
    known_end: Offset,
    /// `true` if the log had no records from `known_end` on.
    is_end_certain: bool,
}

impl MissingLogSearch<'_> {
    /// Returns the way to open the log `name` of a replica, for which a search has returned `location`. Gives a lost
    /// log an empty segment if its partition may continue.
    pub fn plan(
        &self,
        name: &str,
        topic_id: TopicId,
        replica: OnlyReplica,
        location: LogLocation,
    ) -> io::Result<OnlyReplicaPlan> {
        let (key, all) = ((topic_id, replica.index), self.dirs.all());
        let place = match location {
            LogLocation::Found(dir) | LogLocation::FoundWithoutId(dir) => Some(dir),
            LogLocation::NotFound => None,
        };
        if let Some(dir) = place
            && all[dir].has_segment(name)?
        {
            let was_missing = self.dirs.working().any(|(_, dir)| dir.losses().noted_missing(name).is_some());
            let needs_verifying = was_missing && location == LogLocation::Found(dir);
            return Ok(if needs_verifying { OnlyReplicaPlan::Verify(dir) } else { OnlyReplicaPlan::Open(location) });
        }
        let Some(trace) = self.trace(name, topic_id, replica)? else { return Ok(OnlyReplicaPlan::Open(location)) };
        let (index, end) = (place.unwrap_or(trace.dir), trace.known_end);
        let (dir, note) = (&all[index], |kind| LossNote { log: name.to_owned(), kind, end });
        let path = dir.path().join(name);
        if self.dirs.lost.is_accepted(key) {
            dir.losses().note_loss(note(LossKind::Accepted), || dir.continue_log_at(name, end))?;
            tracing::warn!(log = name, %end, "an operator has accepted the loss of a log; its partition continues");
        } else if !trace.is_end_certain || self.dirs.lost.is_rolled_back() || self.dirs.may_hide_logs() {
            if self.dirs.lost.add(key, end) {
                tracing::error!(log = name, path = %path.display(), known_end = %end,
                    "the log of an only replica is missing, and its end is unknown; the partition is offline until \
                     the log is back, or until `ottla cluster elect` lets it continue without its records");
            }
            // The note outlives a clean shutdown, after which the checkpoints alone would pass for the end of the log.
            if dir.losses().noted_missing(name).is_none() {
                dir.losses().note_loss(note(LossKind::Missing), || Ok::<_, io::Error>(()))?;
            }
            return Ok(OnlyReplicaPlan::Wait);
        } else if end > Offset(0) {
            dir.losses().note_loss(note(LossKind::Replaced), || dir.continue_log_at(name, end))?;
            tracing::error!(log = name, path = %path.display(), %end,
                "the log of an only replica is missing, and its records are lost; the partition continues at its end");
        }
        Ok(OnlyReplicaPlan::Open(LogLocation::FoundWithoutId(index)))
    }

    /// Returns the proof that the log `name` has existed; `None` without one.
    fn trace(&self, name: &str, topic_id: TopicId, replica: OnlyReplica) -> io::Result<Option<LogTrace>> {
        let uncertain = |dir, known_end| Ok(Some(LogTrace { dir, known_end, is_end_certain: false }));
        if let Some((index, end)) =
            self.dirs.working().find_map(|(at, dir)| Some((at, dir.losses().noted_missing(name)?)))
        {
            return uncertain(index, end);
        }
        let (mut traces, mut has_old_dir) = (Vec::new(), self.dirs.may_hide_logs());
        for (index, dir) in self.dirs.working() {
            let is_end_certain = self.stops[index] == LastShutdown::Clean;
            match dir.checkpoints().checkpointed_end(name)? {
                Some(known_end) => traces.push(LogTrace { dir: index, known_end, is_end_certain }),
                None if dir.checkpoints().new_logs().was_just_created(name, topic_id)? => {
                    traces.push(LogTrace { dir: index, known_end: Offset(0), is_end_certain: false });
                }
                None => {}
            }
            has_old_dir |= dir.checkpoints().has_checkpoints()?;
        }
        let is_older = self.dirs.lost.is_rolled_back();
        // An operator who takes one of several disks out of service has said that its logs are gone.
        let is_elsewhere = |id: Uuid| !reserved_directory_ids::is_reserved(id) && !self.dirs.has_id(id);
        let has_existed = if replica.directory.is_some_and(is_elsewhere) { !has_old_dir } else { is_older };
        match (traces.into_iter().max_by_key(|trace| trace.known_end), self.dirs.working().next()) {
            (None, Some((first, _))) if has_existed || replica.may_have_moved => uncertain(first, Offset(0)),
            (trace, _) => Ok(trace),
        }
    }
}

/// Records that `log`, the only replica of `partition`, is open: the partition no longer waits for a missing log.
/// Writes a loss note if the disks of the node were put back to an older state.
pub fn note_open(dirs: &LogDirs, partition: (TopicId, PartitionIndex), log: &Log) {
    let (name, end) = (log.name(), log.reader().end().offset);
    let offsets = log.reader().log_start_offset()..end;
    let mut noted = dirs.working().try_for_each(|(_, dir)| dir.losses().withdraw_missing(name, offsets.clone()));
    if dirs.lost.is_rolled_back() {
        tracing::error!(log = name, %end,
            "the disk of this node is in an older state than before, so the log of an only replica may lack records");
        noted = noted.and(log.dir().losses().note_rollback(name, end));
    }
    if let Err(error) = noted {
        tracing::warn!(log = name, %error, "a note about lost records could not be changed");
    }
    dirs.lost.remove(partition);
}
