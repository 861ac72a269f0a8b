//! The strays of a node: logs for which the cluster metadata has no replica, until an operator adopts them.

use std::io;

use metadata::Image;
use metadata::decide::has_outlived_a_quorum;
use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};

/// The length from which on the name of a topic may be cut in the name of a stray's directory.
const CUT_NAME_LEN: usize = 200;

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
            leader_epoch: dir.stored_epoch(entry).unwrap_or(LeaderEpoch::NONE),
            bytes: dir.bytes_in(entry).unwrap_or(0),
            dir: at,
            entry: entry.to_owned(),
        }
    }

    /// Returns whether the log belongs to a topic of this name.
    pub fn is_of(&self, topic: &str) -> bool {
        topic == self.topic || (self.topic.len() >= CUT_NAME_LEN && topic.starts_with(&self.topic))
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
        dir.restore(&leftover, name)
    }
}
