//! The strays of a node: logs for which the cluster metadata has no replica, until an operator adopts them.

use std::io;
use std::path::PathBuf;

use metadata::Image;
use metadata::decide::has_outlived_a_quorum;
use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};
use wire::messages::describe_cluster::CUT_NAME_LEN;

/// A log that a node keeps and doesn't serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stray {
    /// The name of the topic. A long one may be cut.
    pub topic: String,
    /// The topic id in the files of the log.
    pub topic_id: TopicId,
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The latest leader epoch in the log.
    pub leader_epoch: LeaderEpoch,
    /// The size of the log's files.
    pub bytes: u64,
    /// `true` if somebody has deleted the topic, before or after the loss of metadata.
    pub is_deleted: bool,
    /// The index of the log directory in `log.dirs`.
    pub(crate) dir: usize,
    /// The name that the log's directory had at the start.
    entry: String,
}

impl Stray {
    /// Reads the directory `entry` in the log directory `dir`, which has the index `at`. The log had the name `log`.
    pub(crate) fn read((at, dir): (usize, &LogDir), entry: &str, log: &str, topic_id: TopicId) -> Stray {
        let (topic, index) = log.rsplit_once('-').unwrap_or((log, ""));
        Stray {
            topic: topic.to_owned(),
            topic_id,
            index: PartitionIndex(index.parse().unwrap_or(-1)),
            // Once the log is open, its broker reports a later epoch to the controller.
            leader_epoch: dir.root().stored_epoch(entry).unwrap_or(LeaderEpoch::NONE),
            bytes: dir.root().bytes_in(entry).unwrap_or(0),
            is_deleted: false,
            dir: at,
            entry: entry.to_owned(),
        }
    }

    /// Reads the log `kept` of a deleted topic, as [`Stray::read`] does.
    pub(crate) fn read_kept(dir: (usize, &LogDir), kept: &LeftoverPartitionDir, topic_id: TopicId) -> Stray {
        Stray { is_deleted: true, ..Stray::read(dir, &kept.name, kept.log_name(), topic_id) }
    }

    /// Returns whether the log belongs to a topic of this name.
    pub fn is_of(&self, topic: &str) -> bool {
        is_name_of(&self.topic, topic)
    }

    /// Returns whether users may miss the records: their topic is not deleted, or was undeleted without this log.
    pub fn is_missed(&self, image: &Image) -> bool {
        !self.is_deleted || image.topic(&self.topic).is_some_and(|of| of.former_ids().any(|id| id == self.topic_id))
    }

    /// Renames the stray as a deleted log, and returns its path; `None` for a directory that no start has set aside,
    /// which may be somebody's copy.
    pub(crate) fn retire(&self, dir: &LogDir) -> io::Result<Option<PathBuf>> {
        if !self.entry.ends_with("-stray") {
            return Ok(None);
        }
        let stray = LeftoverPartitionDir { kind: LeftoverPartitionDirKind::Stray, name: self.entry.clone() };
        Ok(Some(dir.path().join(dir.change_kind(&stray, LeftoverPartitionDirKind::Deleted)?.name)))
    }

    /// Returns the name under which `broker` must open the stray; `None` unless `image` has adopted it.
    pub(crate) fn adopted_name(&self, image: &Image, broker: BrokerId) -> Option<String> {
        let topic = image.topic_by_id(self.topic_id).filter(|topic| self.is_of(&topic.name))?;
        // An adoption makes the epoch skip ahead, and elects no other leader before this log is open.
        let partition = topic.partition(self.index).filter(|partition| has_outlived_a_quorum(partition))?;
        let may_lead = partition.replicas.contains(&broker) && partition.leader.is_none_or(|id| id == broker);
        may_lead.then(|| format!("{}-{}", topic.name, self.index))
    }

    /// Returns whether the start has left the stray under the `name` of its log, because the checkpoints lack it.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.entry == name
    }

    /// Makes the stray the log `name` in `dir`. Its next opening verifies all of it.
    pub(crate) fn restore(&self, dir: &LogDir, name: &str) -> io::Result<()> {
        let kind = LeftoverPartitionDirKind::Stray;
        let leftover = match dir.topic_id(name)? {
            Some(id) if id == self.topic_id => dir.set_all_aside(&[name], kind)?.remove(0),
            // A new topic has needed that name since.
            _ if self.has_name(name) => LeftoverPartitionDir::first_of(name, self.topic_id, kind),
            _ => LeftoverPartitionDir { kind, name: self.entry.clone() },
        };
        dir.restore_leftover(&leftover, name)
    }
}

/// Returns whether `name`, which comes from the directory of a stray and may be cut, is that of `topic`.
pub(crate) fn is_name_of(name: &str, topic: &str) -> bool {
    topic == name || (name.len() >= CUT_NAME_LEN && topic.starts_with(name))
}
