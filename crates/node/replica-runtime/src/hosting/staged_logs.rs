//! Gives the staged logs of forks and undeleted topics their names, once the cluster metadata has the topics.

use std::path::PathBuf;

use metadata::{Image, Topic};
use record::{BrokerId, Offset, PartitionIndex};

use crate::log_dirs::{LogDirs, LogLocation, LogsFoundAtStartup, log_name};

/// Renames the logs that are staged in `dirs` for topics in `image`, if `broker` has a replica without a log. The logs
/// are then opened like any other log. Returns the directories that are left over, which the caller removes.
pub fn place_staged_logs(dirs: &LogDirs, image: &Image, broker: BrokerId) -> Vec<PathBuf> {
    let mut left_over = Vec::new();
    for (_, dir) in dirs.working() {
        let mut needed = Vec::new();
        // A log waits as long as somebody else's directory has its name.
        let is_free =
            |topic: &Topic, index| !dir.root().holds_only_unknown(&log_name(&topic.name, index)).unwrap_or(false);
        for log in dir
            .staged_logs()
            .take_staged(|log| image.topic_by_id(log.topic_id).is_some_and(|topic| is_free(topic, log.index)))
        {
            let topic = image.topic_by_id(log.topic_id).expect("only logs with a topic were taken");
            let name = log_name(&topic.name, log.index);
            let is_replica = topic.partition(log.index).is_some_and(|partition| partition.replicas.contains(&broker));
            // The search also renames a log of another topic that has the name.
            let location = || dirs.find(&name, topic.id, &LogsFoundAtStartup::default());
            match is_replica && !matches!(location(), Ok(LogLocation::Found(_) | LogLocation::FoundWithoutId(_))) {
                true => needed.push((log, name)),
                false => left_over.push(log.holder),
            }
        }
        let holders: Vec<PathBuf> = needed.iter().map(|(log, _)| log.holder.clone()).collect();
        match dir.place_staged(needed) {
            Ok(()) => left_over.extend(holders),
            Err(error) => tracing::error!(dir = %dir.path().display(), %error,
                "the logs of a fork or an undeleted topic could not be renamed; the broker tries again"),
        }
    }
    left_over
}

/// Returns the offset below which a partition of `topic` has records of another topic; 0 unless the topic is a fork or
/// was undeleted.
pub fn inherited_end(topic: &Topic, index: PartitionIndex) -> Offset {
    topic.origin.as_ref().and_then(|origin| origin.partition(index)).map_or(Offset(0), |origin| origin.end)
}

/// Returns whether the cluster relies on the log that `broker` has staged for a partition of `topic`. An empty log in
/// its place would lose the records. A replica that is not in sync begins empty, and copies them from its leader.
pub fn is_relied_on(topic: &Topic, index: PartitionIndex, broker: BrokerId) -> bool {
    let origin = topic.origin.as_ref().and_then(|origin| origin.partition(index));
    origin.is_some_and(|origin| origin.end > Offset(0) && origin.holders.contains(&broker))
        && topic.partition(index).is_some_and(|now| now.isr.contains(&broker) || now.replicas.len() == 1)
}
