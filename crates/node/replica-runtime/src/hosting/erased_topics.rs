//! Empties the quarantine of *erased* topics: those that somebody has deleted with nothing to be kept, as
//! `ottla topic delete --now` does.
//!
//! The quarantine has one directory for each name of a log, which belongs to the latest topic of that name. It is
//! emptied before the topic's logs are removed, so after a crash these logs make the next start finish the work.

use metadata::Image;
use record::TopicId;
use storage::LeftoverPartitionDir;

use super::stray_logs::KnownTopics;
use crate::log_dirs::LogDirs;

/// A topic that neither exists nor is kept under its id.
struct GoneTopic<'a> {
    id: TopicId,
    name: &'a str,
    /// The time of the deletion in milliseconds since 1970, which orders the topics of one name.
    deleted_ms: i64,
}

/// Empties the quarantine of the topics that were erased between the metadata `before` and `after`. A kept topic that
/// has only expired at `now_ms` is not among them.
pub(super) fn after_change(dirs: &LogDirs, before: &Image, after: &Image, now_ms: i64) {
    let live = after.topics().deleted_since(before.topics()).into_iter();
    let live = live.map(|topic| GoneTopic { id: topic.id, name: &topic.name, deleted_ms: i64::MAX });
    let kept = before.deleted_topics().missing_from(after.deleted_topics()).filter(|kept| !kept.is_expired(now_ms));
    let kept = kept.map(|kept| GoneTopic { id: kept.topic_id, name: &kept.name, deleted_ms: kept.deleted_ms });
    let is_gone = |id| after.topic_by_id(id).is_none() && after.deleted_topics().by_id(id).is_none();
    let gone = Vec::from_iter(live.chain(kept).filter(|topic| is_gone(topic.id)));
    // A successor that only `after` has can't have used the quarantine yet.
    empty_quarantine(dirs, &gone, |topic| !after.is_kept_or_undeleted(topic.id) && !topic.has_successor(before));
}

/// Empties the quarantine of the topics that are deleted for good, and whose logs a start has found in `leftovers`,
/// each with the index of its log directory. The metadata no longer says whether they were erased or have expired.
pub(super) fn at_start(dirs: &LogDirs, known: &KnownTopics<'_>, leftovers: &[(usize, LeftoverPartitionDir)]) {
    let gone = Vec::from_iter(leftovers.iter().filter_map(|(index, leftover)| {
        let id = dirs.all()[*index].root().leftover_topic_id(leftover).ok()?.filter(|id| known.is_deleted(*id))?;
        Some(GoneTopic { id, name: leftover.log_name().rsplit_once('-')?.0, deleted_ms: i64::MIN })
    }));
    let image = known.image();
    empty_quarantine(dirs, &gone, |topic| !image.is_kept_or_undeleted(topic.id) && !topic.has_successor(image));
}

/// Calls `is_erased` only for topics with quarantined files, because it searches all topics.
fn empty_quarantine(dirs: &LogDirs, gone: &[GoneTopic<'_>], is_erased: impl Fn(&GoneTopic<'_>) -> bool) {
    for (_, dir) in dirs.working().filter(|_| !gone.is_empty()) {
        if let Err(error) =
            dir.losses().empty_quarantine(|name| gone.iter().any(|one| one.name == name && is_erased(one)))
        {
            tracing::error!(dir = %dir.path().display(), %error,
                "the quarantined records of a deleted topic cannot be removed; remove them by hand");
        }
    }
}

impl GoneTopic<'_> {
    /// Returns whether `image` has or keeps a later topic with this name.
    fn has_successor(&self, image: &Image) -> bool {
        let mut kept = image.deleted_topics().iter();
        image.topic(self.name).is_some_and(|topic| topic.id != self.id)
            || kept.any(|kept| *kept.name == *self.name && kept.deleted_ms > self.deleted_ms)
    }
}
