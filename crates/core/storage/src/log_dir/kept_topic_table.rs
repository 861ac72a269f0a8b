//! The table in memory of the deleted topics whose logs a log directory keeps. It has three numbers for each topic.

use std::collections::BTreeMap;
use std::path::PathBuf;

use record::{Timestamp, Uuid};

/// The expiry time that marks a topic which the cluster metadata no longer lists for an undelete.
pub(super) const UNWANTED: Timestamp = Timestamp(i64::MIN);

/// The deleted topics whose logs a log directory keeps.
#[derive(Debug, Default)]
pub(super) struct KeptLogsState {
    pub topics: BTreeMap<Uuid, KeptTopicEntry>,
    /// The topics whose logs are being read, once for each reader. These logs are not removed.
    pub pinned: Vec<Uuid>,
    /// The directories of logs that are no longer kept, and that may still exist.
    pub given_up: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct KeptTopicEntry {
    pub since: Timestamp,
    pub until: Timestamp,
    pub bytes: u64,
}

impl KeptLogsState {
    /// Returns whether the logs of the topic `id` are kept, and the cluster metadata lists the topic.
    pub fn is_wanted(&self, id: Uuid) -> bool {
        self.topics.get(&id).is_some_and(|topic| topic.until != UNWANTED)
    }

    pub fn removable(&self) -> impl Iterator<Item = (Uuid, KeptTopicEntry)> {
        self.topics.iter().filter(|(id, _)| !self.pinned.contains(id)).map(|(id, topic)| (*id, *topic))
    }

    /// Returns the topics to remove in order to free `bytes`: first the [`UNWANTED`] ones, then the earliest deleted.
    pub fn oldest(&self, bytes: u64) -> Vec<Uuid> {
        let mut topics: Vec<_> = self.removable().filter(|_| bytes > 0).collect();
        topics.sort_by_key(|(_, topic)| (topic.until != UNWANTED, topic.since));
        let mut freed = 0;
        let needed = topics.into_iter().take_while(|(_, topic)| {
            let is_needed = freed < bytes;
            freed += topic.bytes;
            is_needed
        });
        needed.map(|(id, _)| id).collect()
    }
}
