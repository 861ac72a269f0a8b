//! Keeps the logs of those deleted topics that the cluster metadata lists for an undelete.
//!
//! The logs of a replica that has only moved to other brokers are never kept.

use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_file};
use host::Clock;
use metadata::Image;
use metadata::records::KeptTopicRecord;
use record::{Timestamp, Uuid};
use storage::{
    KeptLog, KeptTopic, LastShutdown, LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir, LogDirContents,
};

/// The deleted topics whose logs are kept at one moment.
pub struct KeptTopics<'i> {
    image: &'i Image,
    clock: &'i Clock,
}

impl<'i> KeptTopics<'i> {
    /// Returns the topics that the cluster metadata `image` lists, and whose time is not over on `clock`.
    pub fn new(image: &'i Image, clock: &'i Clock) -> KeptTopics<'i> {
        KeptTopics { image, clock }
    }

    /// Returns whether the logs of the deleted topic `id` are kept.
    pub fn contains(&self, id: Uuid) -> bool {
        self.record(id).is_some()
    }

    /// Notes durably that `logs` of the log directory `dir` are kept; each comes with the id of its topic. The caller
    /// deletes the logs next. Returns the paths that the kept logs get by the deletion. A log that can't be kept is
    /// reported as an error, and the caller removes it.
    pub fn keep(&self, dir: &LogDir, logs: Vec<(Uuid, io::Result<KeptLog>)>) -> HashSet<PathBuf> {
        let report = |error: &io::Error| {
            tracing::error!(dir = %dir.path().display(), %error,
                "the logs of a deleted topic cannot be noted as kept, so this broker may be unable to undelete them");
        };
        let (mut topics, mut paths) = (BTreeMap::new(), HashSet::new());
        for (id, log) in logs {
            let (Some(record), Ok(log)) = (self.record(id), log.inspect_err(report)) else { continue };
            let (since, until) = (Timestamp(record.deleted_ms), Timestamp(record.expires_ms));
            paths.insert(dir.path().join(&log.dir_name));
            topics.entry(id).or_insert_with(|| KeptTopic { id, since, until, logs: Vec::new() }).logs.push(log);
        }
        let kept = dir.kept_logs().keep(topics.into_values().collect());
        kept.inspect_err(report).map_or_else(|_| HashSet::new(), |()| paths)
    }

    /// Takes over the kept and the staged logs in `contents`, which a start has found in `dir` after `stop`. Deletes
    /// the logs in `deleted`, whose topics were deleted meanwhile, and keeps them if the metadata lists their topics.
    /// Returns the leftovers that are neither kept nor staged.
    pub fn resume(
        &self,
        (dir, stop): (&LogDir, LastShutdown),
        contents: &LogDirContents,
        deleted: &[(&str, Uuid)],
    ) -> io::Result<Vec<LeftoverPartitionDir>> {
        let mut revived = contents.kept.iter().filter(|id| self.image.topic_by_id(**id).is_some());
        if let Err(error) = revived.try_for_each(|id| dir.keep_revived_starts(*id)) {
            tracing::warn!(%error, "the starts of kept logs cannot be stored; deleted records may come back");
        }
        let resumed = dir.kept_logs().resume_keeping(&contents.kept, |id| self.contains(id))?;
        let describe = |&(name, id): &(&str, Uuid)| {
            let record = self.record(id)?;
            // The replica counted as in sync only because the controller didn't know of the loss yet. The only replica
            // is the partition, as it would be if the topic still existed.
            let is_doubtful = stop.may_have_lost_writes() && has_other_replica_in_sync(record, name);
            Some((id, dir.describe_to_keep(name, id).map(|log| if is_doubtful { log.doubted() } else { log })))
        };
        let kept = self.keep(dir, deleted.iter().filter_map(describe).collect());
        let names: Vec<&str> = deleted.iter().map(|(name, _)| *name).collect();
        let renamed = dir.set_all_aside(&names, LeftoverPartitionDirKind::Deleted)?;
        for path in &kept {
            // A start removes these files from all logs.
            for file in dir.retired_files_in(path)? {
                delete_file(dir.disk(), DirKind::Log, &file, &Reason::Retired)?;
            }
        }
        let mut others = Vec::new();
        for leftover in contents.leftovers.iter().cloned().chain(renamed) {
            let is_kept = resumed.contains(&leftover.name) || kept.contains(&dir.path().join(&leftover.name));
            if !is_kept && !dir.staged_logs().resume_staged(&leftover, self.clock.monotonic())? {
                others.push(leftover);
            }
        }
        Ok(others)
    }

    fn record(&self, id: Uuid) -> Option<&'i Arc<KeptTopicRecord>> {
        self.image.deleted_topics().by_id(id).filter(|record| !record.is_expired(self.clock.expiry_ms()))
    }
}

/// Returns whether the partition with the log `name` had several replicas in sync when its topic was deleted.
fn has_other_replica_in_sync(topic: &KeptTopicRecord, name: &str) -> bool {
    let index = name.rsplit_once('-').and_then(|(_, index)| index.parse::<usize>().ok());
    index.and_then(|index| topic.partitions.get(index)).is_some_and(|partition| partition.in_sync.len() > 1)
}
