//! Decides which directories in a log directory only look like logs of this cluster. A start leaves them as they are.

use std::io;

use record::Uuid;
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};

use super::stray_logs::{KnownTopics, LogMetadataMatch};

/// Returns whether the log `name` of the topic `id` is one that somebody has put into `dir`: a log of another cluster,
/// or a copy under another name.
pub fn is_unknown_log(dir: &LogDir, known: &KnownTopics<'_>, name: &str, id: Uuid) -> io::Result<bool> {
    match known.owner(name, id) {
        LogMetadataMatch::Partition | LogMetadataMatch::OtherBrokers => Ok(false),
        // Under that name it would pass for the partition's log, whose own may lie in a renamed directory.
        LogMetadataMatch::Unknown if known.hosts(name) => Ok(false),
        LogMetadataMatch::DeletedTopic if has_name_of_its_topic(known, name, id) => Ok(false),
        LogMetadataMatch::DeletedTopic => {
            Ok(!dir.checkpoints().has_used(name)? && !dir.checkpoints().new_logs().was_just_created(name, id)?)
        }
        // A log that a broker has used here is this cluster's, whatever the metadata has lost.
        LogMetadataMatch::Unknown => Ok(known.topic_of(name) != Some(id) && !dir.checkpoints().has_used(name)?),
    }
}

/// Returns whether `name` is that of a log of the deleted topic `id`. The metadata has the topic's name only while the
/// topic is kept, or if it was undeleted.
fn has_name_of_its_topic(known: &KnownTopics<'_>, name: &str, id: Uuid) -> bool {
    let undeleted = || known.image().undeleted_topic(id).map(|topic| &*topic.name);
    let topic = known.image().kept_topic(id).map(|kept| &*kept.name).or_else(undeleted);
    name.rsplit_once('-').is_some_and(|(of_log, _)| Some(of_log) == topic)
}

/// Returns whether the directory `leftover` in `dir` holds no log, or a log whose topic this cluster doesn't know.
pub fn is_unknown_leftover(dir: &LogDir, known: &KnownTopics<'_>, leftover: &LeftoverPartitionDir) -> io::Result<bool> {
    let may_be_foreign = match leftover.kind {
        LeftoverPartitionDirKind::Stray => false,
        // Apache Kafka leaves the logs of topics whose deletion its metadata log no longer has.
        LeftoverPartitionDirKind::Deleted => !dir.session().has_foreign_logs(),
        LeftoverPartitionDirKind::Future => true,
    };
    match dir.topic_id(&leftover.name)? {
        Some(id) => Ok(may_be_foreign && !known.contains(id)),
        None => dir.root().holds_only_unknown(&leftover.name),
    }
}
