//! Compares the log directories with the cluster metadata when the node starts.
//!
//! A log is deleted only if the metadata log records the deletion of its topic, or if its partition now has other
//! replicas. A log whose topic is missing from the metadata may be all that is left of that topic, for example after
//! the metadata log was restored from an older backup. Such a log becomes a stray: it is renamed and kept, and each
//! start warns about it. Once the metadata has its topic again, the log is restored.
//!
//! A node that is behind knows too little for this comparison: a topic that it doesn't know yet may have been created
//! long ago, and its log holds live data. [`KnownTopics::new`] therefore demands metadata with the registration of this
//! very process.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::PathBuf;

use deletion::{Reason, is_log_name};
use metadata::decide::has_outlived_a_quorum;
use metadata::{Image, Topic, rollback};
use record::{BrokerId, LeaderEpoch, PartitionIndex, Uuid};
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};

use crate::log_dirs::{LogDirs, Stray};
use crate::view::View;

/// The topics that exist in the cluster metadata, and the deleted ones that the metadata log records. The metadata is
/// at least as new as the start of this process, and so as new as all logs that the process finds.
pub struct KnownTopics<'i> {
    image: &'i Image,
    /// The id of this node.
    broker: BrokerId,
    deleted: HashSet<Uuid>,
}

/// The relation of a log on disk to the cluster metadata, which decides whether the log is used, deleted or kept aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogMetadataMatch {
    /// The log belongs to a partition of which this node has a replica, so it is used.
    Partition,
    /// The log belongs to a partition that has moved to other brokers, so it is deleted.
    OtherBrokers,
    /// The log belongs to a topic whose deletion the metadata log records, so it is deleted.
    DeletedTopic,
    /// The log is a stray: the metadata has neither its topic nor a record of the topic's deletion, the topic has no
    /// such partition, or decisions on the partition may have been lost with a quorum.
    Unknown,
}

/// The action that a start takes for a directory that is no log in service: a deleted log, an unfinished copy, or a
/// stray.
#[derive(Debug, PartialEq, Eq)]
enum LeftoverLogDirAction {
    Remove(Reason),
    /// Rename the directory to this name of a log, because it holds the only log of a partition that exists.
    Restore(String),
    /// Rename the directory as a stray, because the metadata has lost both its deletion and its replica.
    MakeStray,
    Keep,
}

impl KnownTopics<'_> {
    /// Combines the topics of the cluster metadata `image` with the ids of `deleted` topics, for the node `broker`.
    /// Returns `None` unless the image contains the registration of this process, which has chosen the id `incarnation`
    /// at its start: older metadata may lack topics whose logs are in use.
    pub fn new(
        image: &Image,
        broker: BrokerId,
        incarnation: Uuid,
        deleted: impl IntoIterator<Item = Uuid>,
    ) -> Option<KnownTopics<'_>> {
        let is_current = image.broker(broker).is_some_and(|registered| registered.incarnation == incarnation);
        let kept = image.deleted_topics().iter().map(|topic| topic.topic_id);
        is_current.then(|| KnownTopics { image, broker, deleted: deleted.into_iter().chain(kept).collect() })
    }

    /// Returns the topics for a node that is only a controller, and so has no logs to compare with them. Returns `None`
    /// until the node has got metadata from its cluster.
    pub fn without_logs(image: &Image) -> Option<KnownTopics<'_>> {
        let has_metadata = image.cluster_id() != Uuid::ZERO;
        has_metadata.then(|| KnownTopics { image, broker: BrokerId::NONE, deleted: HashSet::new() })
    }

    /// Returns the cluster metadata.
    pub fn image(&self) -> &Image {
        self.image
    }

    /// Returns whether the cluster metadata has the topic with this id, or a record of its deletion.
    pub fn contains(&self, topic: Uuid) -> bool {
        self.image.topic_by_id(topic).is_some() || self.deleted.contains(&topic)
    }

    /// Returns whether the topic with this id is missing from the cluster metadata because of a recorded deletion.
    pub fn is_deleted(&self, topic: Uuid) -> bool {
        self.image.topic_by_id(topic).is_none() && self.deleted.contains(&topic)
    }

    /// Returns the owner of the log `name`: a partition of this node or of others, a deleted topic, or none. `topic` is
    /// the topic id in the log's files.
    pub fn owner(&self, name: &str, topic: Uuid) -> LogMetadataMatch {
        let Some((topic_name, index)) = name.rsplit_once('-') else { return LogMetadataMatch::Unknown };
        match self.image.topic_by_id(topic) {
            Some(known) if *known.name == *topic_name => self.owner_of_partition(known, index),
            // Under another name, the log is somebody's copy.
            None if self.image.deleted_topics().by_id(topic).is_some_and(|kept| *kept.name != *topic_name) => {
                LogMetadataMatch::Unknown
            }
            None if self.deleted.contains(&topic) => LogMetadataMatch::DeletedTopic,
            _ => LogMetadataMatch::Unknown,
        }
    }

    /// Returns the id of the topic whose logs have names like `name`; `None` if the metadata has no such topic.
    pub fn topic_of(&self, name: &str) -> Option<Uuid> {
        Some(self.image.topic(name.rsplit_once('-')?.0)?.id)
    }

    /// Returns whether this node has a replica of the partition whose log is called `name`.
    pub fn hosts(&self, name: &str) -> bool {
        let Some((topic, index)) = name.rsplit_once('-').filter(|_| is_log_name(name)) else { return false };
        self.image
            .topic(topic)
            .is_some_and(|topic| self.owner_of_partition(topic, index) == LogMetadataMatch::Partition)
    }

    /// Returns whether the metadata can have taken the log `name`, whose latest leader epoch is `epoch`, from this
    /// node. If the log has a later epoch, the metadata has instead lost the decision that moved the partition here.
    pub fn is_as_new_as(&self, name: &str, epoch: LeaderEpoch) -> bool {
        let partition =
            |(topic, index): (&str, &str)| self.image.topic(topic)?.partition(PartitionIndex(index.parse().ok()?));
        name.rsplit_once('-').and_then(partition).is_some_and(|partition| epoch <= partition.last_led_epoch())
    }

    /// Returns the owner of the renamed log `leftover`, and the name that the log had before. The metadata gives the
    /// topic's name, because the name of the directory may be truncated.
    fn owner_of_leftover(&self, leftover: &LeftoverPartitionDir, topic: Uuid) -> (LogMetadataMatch, String) {
        let name = leftover.log_name();
        match (self.image.topic_by_id(topic), name.rsplit_once('-')) {
            (Some(known), Some((_, index))) => {
                (self.owner_of_partition(known, index), format!("{}-{index}", known.name))
            }
            _ if self.deleted.contains(&topic) => (LogMetadataMatch::DeletedTopic, name.to_owned()),
            _ => (LogMetadataMatch::Unknown, name.to_owned()),
        }
    }

    fn owner_of_partition(&self, topic: &Topic, index: &str) -> LogMetadataMatch {
        match index.parse().ok().and_then(|index| topic.partition(PartitionIndex(index))) {
            Some(partition) if partition.replicas.contains(&self.broker) => LogMetadataMatch::Partition,
            // The decision that moved the partition to this node may be lost.
            Some(partition) if has_outlived_a_quorum(partition) => LogMetadataMatch::Unknown,
            Some(partition) if !partition.replicas.is_empty() => LogMetadataMatch::OtherBrokers,
            _ => LogMetadataMatch::Unknown,
        }
    }
}

/// Keeps the log start offset of the log `name` of the topic `id`, which becomes a stray.
pub fn keep_start(dir: &LogDir, known: &KnownTopics<'_>, name: &str, id: Uuid) {
    // Without a rollback, somebody has put the log in the place of another topic's, whose offset would delete records.
    if (rollback::is_pending(known.image) || known.topic_of(name).is_none_or(|named| named == id))
        && let Err(error) = dir.keep_stray_start(name)
    {
        tracing::warn!(log = name, %error, "the start of a stray cannot be stored; deleted records may come back");
    }
}

/// Restores, removes or keeps the renamed logs in `leftovers`, each with the index of its log directory, and warns
/// about strays. Returns the paths that the caller must remove with their reasons, and the strays. `kept`
/// has the topics whose logs were kept for an undelete.
pub fn handle_leftovers(
    dirs: &LogDirs,
    known: &KnownTopics<'_>,
    kept: &HashSet<Uuid>,
    mut leftovers: Vec<(usize, LeftoverPartitionDir)>,
) -> (Vec<(PathBuf, Reason)>, Vec<Stray>) {
    // Complete logs come before unfinished copies, so a partition gets the complete one back.
    leftovers.sort_unstable_by_key(|(_, leftover)| leftover.kind);
    let (mut removed, mut strays) = (Vec::new(), Vec::new());
    for (index, leftover) in leftovers {
        let dir = &dirs.all()[index];
        match handle_one(dirs, dir, known, kept, leftover) {
            Ok(LeftoverLogDirResult::Remove(path, reason)) => removed.push((path, reason)),
            Ok(LeftoverLogDirResult::Stray(stray)) => {
                let id = dir.root().leftover_topic_id(&stray).ok().flatten().unwrap_or_default();
                strays.push(Stray::read((index, dir), &stray.name, stray.log_name(), id));
            }
            Ok(LeftoverLogDirResult::Done) => {}
            Err(error) => {
                let dir = dir.path().display();
                tracing::error!(
                    %dir,
                    %error,
                    "the directory of a deleted, unfinished or stray log cannot be read or renamed; the next start \
                     tries again"
                );
            }
        }
    }
    warn_of_strays(dirs, &strays);
    (removed, strays)
}

/// Gives those of `strays` that `image` has adopted for `broker` the names of their logs, and returns the others.
/// `view` has the logs that are open, which no stray replaces.
pub fn restore_adopted(dirs: &LogDirs, strays: &[Stray], view: &View, image: &Image, broker: BrokerId) -> Vec<Stray> {
    let mut left = strays.to_vec();
    // Of two strays of a partition, the later one gets the name.
    left.sort_by_key(|stray| Reverse((stray.leader_epoch, stray.bytes)));
    let is_open = |of: &Stray| view.topic_by_id(of.topic_id).is_some_and(|all| all.open_partition(of.index).is_some());
    // The indexes of the log directories with adopted logs of a deleted topic, each with the id of that topic.
    let mut revived = HashSet::new();
    left.retain(|stray| {
        let Some(log) = stray.adopted_name(image, broker).filter(|_| !is_open(stray)) else { return true };
        let restored = host::awaiting_descriptors(|| {
            if stray.is_deleted && !revived.contains(&(stray.dir, stray.topic_id)) {
                dirs.all()[stray.dir].keep_revived_starts(stray.topic_id)?;
                revived.insert((stray.dir, stray.topic_id));
            }
            let is_free = stray.has_name(&log) || !dirs.have(&log)?;
            if is_free { stray.restore(&dirs.all()[stray.dir], &log).map(|()| true) } else { Ok(false) }
        });
        match &restored {
            Ok(true) => tracing::info!(log, bytes = stray.bytes, "a stray is the log of its partition again"),
            Ok(false) => {}
            Err(error) => tracing::error!(log, %error, "an adopted stray cannot be renamed; the broker tries again"),
        }
        !restored.unwrap_or(false)
    });
    for (dir, id) in revived {
        if let Err(error) = host::awaiting_descriptors(|| dirs.all()[dir].kept_logs().forget_revived(id)) {
            tracing::warn!(%error, "the list of the kept logs of an adopted topic stays until the next start");
        }
    }
    left
}

/// The result of handling a renamed log at the start: to be removed, a stray that is kept, or nothing more to do.
enum LeftoverLogDirResult {
    /// The caller must remove this path from the disk.
    Remove(PathBuf, Reason),
    Stray(LeftoverPartitionDir),
    Done,
}

fn handle_one(
    dirs: &LogDirs,
    dir: &LogDir,
    known: &KnownTopics<'_>,
    kept: &HashSet<Uuid>,
    leftover: LeftoverPartitionDir,
) -> io::Result<LeftoverLogDirResult> {
    match action_for(dirs, dir, known, kept, &leftover)? {
        LeftoverLogDirAction::Remove(reason) => {
            // Renamed first, because the trash removes a directory only if its name ends in -delete.
            let deleted = match leftover.kind {
                LeftoverPartitionDirKind::Deleted => leftover,
                LeftoverPartitionDirKind::Stray | LeftoverPartitionDirKind::Future => {
                    dir.change_kind(&leftover, LeftoverPartitionDirKind::Deleted)?
                }
            };
            Ok(LeftoverLogDirResult::Remove(dir.path().join(deleted.name), reason))
        }
        LeftoverLogDirAction::Restore(log) => {
            tracing::warn!(
                log,
                from = leftover.name,
                "restoring the only log of a partition, which was found under another name"
            );
            dir.restore_leftover(&leftover, &log)?;
            Ok(LeftoverLogDirResult::Done)
        }
        LeftoverLogDirAction::MakeStray => {
            Ok(LeftoverLogDirResult::Stray(dir.change_kind(&leftover, LeftoverPartitionDirKind::Stray)?))
        }
        LeftoverLogDirAction::Keep => Ok(match leftover.kind {
            LeftoverPartitionDirKind::Stray => LeftoverLogDirResult::Stray(leftover),
            LeftoverPartitionDirKind::Deleted | LeftoverPartitionDirKind::Future => LeftoverLogDirResult::Done,
        }),
    }
}

fn action_for(
    dirs: &LogDirs,
    dir: &LogDir,
    known: &KnownTopics<'_>,
    kept: &HashSet<Uuid>,
    leftover: &LeftoverPartitionDir,
) -> io::Result<LeftoverLogDirAction> {
    let Some(topic) = dir.root().leftover_topic_id(leftover)? else { return Ok(LeftoverLogDirAction::Keep) };
    let (owner, log) = known.owner_of_leftover(leftover, topic);
    let is_stray = leftover.kind == LeftoverPartitionDirKind::Stray;
    let is_deleted = leftover.kind == LeftoverPartitionDirKind::Deleted;
    let has_moved_away = is_deleted && !kept.contains(&topic);
    let is_revived = is_deleted && kept.contains(&topic) && known.image.topic_by_id(topic).is_some();
    Ok(match owner {
        LogMetadataMatch::OtherBrokers | LogMetadataMatch::Unknown if is_revived => LeftoverLogDirAction::MakeStray,
        // The stray may be the only log of its partition, and an undelete doesn't take it along.
        LogMetadataMatch::DeletedTopic if is_stray && known.image.is_kept_or_undeleted(topic) => {
            LeftoverLogDirAction::Keep
        }
        LogMetadataMatch::DeletedTopic => LeftoverLogDirAction::Remove(Reason::TopicDeleted),
        // The leftover comes from a move: the old log, or an unfinished copy.
        LogMetadataMatch::Partition if !is_stray && has_log_of(dirs, &log, topic)? => {
            LeftoverLogDirAction::Remove(Reason::LogMoved)
        }
        // A restored log could hide a newer one in a directory that is missing or has failed.
        LogMetadataMatch::Partition if dirs.have(&log)? || dir.has(&log)? || dirs.may_hide_logs() => {
            LeftoverLogDirAction::Keep
        }
        // A lost decision has moved the replica to another broker, whose log may have grown since.
        LogMetadataMatch::Partition if has_moved_away && rollback::is_pending(known.image) => {
            LeftoverLogDirAction::Keep
        }
        LogMetadataMatch::Partition => LeftoverLogDirAction::Restore(log),
        LogMetadataMatch::OtherBrokers if !is_stray => LeftoverLogDirAction::Remove(Reason::ReplicaMoved),
        // A name that ends in -delete says that an earlier state of the metadata recorded the deletion.
        LogMetadataMatch::Unknown if is_deleted => {
            let has_topic = dir.topic_id(&leftover.name)?.is_some();
            LeftoverLogDirAction::Remove(if has_topic { Reason::TopicDeleted } else { Reason::Unfinished })
        }
        LogMetadataMatch::OtherBrokers | LogMetadataMatch::Unknown => LeftoverLogDirAction::Keep,
    })
}

/// Returns whether a working log directory has the log `name` of `topic`, or one of that name without a topic id.
fn has_log_of(dirs: &LogDirs, name: &str, topic: Uuid) -> io::Result<bool> {
    let has = |dir: &LogDir| Ok(dir.root().holds_log(name)? && dir.topic_id(name)?.is_none_or(|id| id == topic));
    dirs.working().try_fold(false, |found, (_, dir)| if found { Ok(true) } else { has(dir) })
}

/// Logs a warning about stray logs, one line for each topic in each log directory.
fn warn_of_strays(dirs: &LogDirs, strays: &[Stray]) {
    let mut topics: BTreeMap<(usize, &str), (usize, u64)> = BTreeMap::new();
    for stray in strays {
        let (logs, bytes) = topics.entry((stray.dir, &stray.topic)).or_default();
        *logs += 1;
        *bytes += stray.bytes;
    }
    for ((index, topic), (logs, bytes)) in topics.iter().take(WARNINGS_MAX) {
        let dir = dirs.all()[*index].path().display();
        tracing::warn!(
            topic,
            logs,
            bytes,
            %dir,
            "these logs belong to no partition in the cluster metadata; they are kept under names that end in -stray. \
             `ottla topic adopt` brings them back"
        );
    }
    if topics.len() > WARNINGS_MAX {
        tracing::warn!(
            topics = topics.len() - WARNINGS_MAX,
            "more topics have logs that belong to no partition in the cluster metadata"
        );
    }
}

/// The largest number of log lines about stray logs at a start. Further topics are only counted.
const WARNINGS_MAX: usize = 100;

#[cfg(test)]
mod tests;
