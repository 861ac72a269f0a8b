//! The choices for one run of a backup.

use std::collections::HashMap;

use record::TopicId;

use crate::manifest::MirrorCheckpoint;
use crate::part::Part;

/// The choices for one run of a backup.
#[derive(Clone, Debug, Default)]
pub struct CopyOptions {
    /// The topics to copy; all if empty. The copies of other topics stay as they are.
    pub topics: Vec<String>,
    /// The parts to leave as they are in the backup.
    pub without: Vec<Part>,
    /// `true` to copy the topics from their start. The earlier copies stay in the backup, in the state `replaced`.
    pub anew: bool,
    /// The checkpoints that the cluster's mirrors had before the run, so that the run copies all that they cover. The
    /// age of any other mirror is unknown.
    pub checkpoints: HashMap<TopicId, MirrorCheckpoint>,
}

impl CopyOptions {
    pub(crate) fn has(&self, part: Part) -> bool {
        !self.without.contains(&part)
    }

    pub(crate) fn has_topic(&self, name: &str) -> bool {
        self.has(Part::Topics) && (self.topics.is_empty() || self.topics.iter().any(|named| named == name))
    }
}
