//! Takes the replicas of deleted topics and of moved partitions out of service, and removes or keeps their logs.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use deletion::Reason;
use metadata::Image;
use metadata::topic_copy::check_support;
use replica::{Placement, RetireReason};
use storage::Log;

use super::{HostedLogs, KeptTopics, erased_topics};
use crate::log_dirs::log_name;
use crate::partition::{OutOfServiceLog, Partition};
use crate::view::{HostedTopic, View};

/// A partition that was taken out of service, with its topic and its log.
type RetiredPartition<'v> = (&'v HostedTopic, &'v Arc<Partition>, OutOfServiceLog);

impl HostedLogs {
    /// Takes partitions in `view` out of service that this node no longer hosts in the metadata `image`: those of
    /// deleted topics, and those that now have other replicas.
    ///
    /// # Panics
    /// `image` is older than that of `view`. The topics that it lacks would be new ones, and their logs have live data.
    pub fn retire(&mut self, view: &View, image: &Image, now: Duration) {
        assert!(!view.is_newer_than(image), "only newer metadata says that a topic was deleted");

        let deleted = image.topics().deleted_since(view.image().topics());
        let changed = image.topics().changed_since(view.image().topics());
        let mut retired = Vec::new();
        for hosted in deleted.into_iter().chain(changed).filter_map(|topic| view.topic_by_id(topic.id)) {
            retired.extend(self.retire_topic(hosted, image));
        }

        erased_topics::after_change(&self.opener.dirs, view.image(), image, self.opener.clock.expiry_ms());
        if !Arc::ptr_eq(view.image().deleted_topics(), image.deleted_topics()) {
            self.retire_kept(image, now);
        }
        self.retire_strays(view.image(), image, now);
        self.delete(retired, image, now);
    }

    /// Takes those partitions of `hosted` out of service of which this node has no replica in `image`.
    fn retire_topic<'v>(&self, hosted: &'v HostedTopic, image: &Image) -> Vec<RetiredPartition<'v>> {
        let topic = image.topic_by_id(hosted.id);
        if topic.is_none()
            && let partitions @ 1.. = hosted.open_partitions().count()
        {
            let is_kept = image.deleted_topics().by_id(hosted.id).is_some();
            tracing::info!(topic = &*hosted.name, partitions, is_kept, "removing the logs of a deleted topic");
        }

        let mut retired = Vec::new();
        for partition in hosted.open_partitions() {
            let metadata = topic.and_then(|topic| topic.partition(partition.index()));
            // A topic never loses partitions. If it seems to, nobody has asked for the deletion of this log.
            if topic.is_some() && metadata.is_none() {
                continue;
            }
            let log = match Placement::decide(self.broker, true, metadata) {
                Placement::Retire(RetireReason::TopicDeleted) => partition.retire(),
                Placement::Retire(RetireReason::Moved) => partition.retire_replica(),
                Placement::Keep | Placement::Open | Placement::Elsewhere => continue,
            };
            retired.push((hosted, partition, log));
        }
        retired
    }

    /// Gives up the kept logs of the topics that `image` no longer lists. That happens at once, because after a stop
    /// older metadata would take the logs for wanted.
    fn retire_kept(&self, image: &Image, now: Duration) {
        for dir in self.opener.dirs.all() {
            dir.kept_logs().keep_only(|id| image.deleted_topics().by_id(id).is_some());
            // After an error the periodic tasks try again, and report it.
            let logs = dir.kept_logs().give_up_unwanted().unwrap_or_default();
            logs.into_iter().for_each(|path| self.trash.add_log(path, Reason::TopicDeleted, now));
        }
    }

    /// Applies the deletions of topics between `before` and `image` to their strays, which stay as long as kept logs.
    fn retire_strays(&mut self, before: &Image, image: &Image, now: Duration) {
        self.strays.retain_mut(|stray| {
            let id = stray.topic_id;
            let was_known = before.topic_by_id(id).is_some() || before.deleted_topics().by_id(id).is_some();
            let is_deleted = was_known && image.topic_by_id(id).is_none();
            stray.is_deleted |= is_deleted;
            if !is_deleted || image.is_kept_or_undeleted(id) {
                return true;
            }
            // After an error the next start tries again.
            let Ok(Some(path)) = stray.retire(&self.opener.dirs.all()[stray.dir]) else { return true };
            self.trash.add_log(path, Reason::TopicDeleted, now);
            false
        });
    }

    /// Keeps the logs of those `partitions` whose topics `image` lists for an undelete. Returns the paths that the
    /// logs get when they are deleted.
    fn keep(&self, partitions: &mut [RetiredPartition<'_>], image: &Image) -> HashSet<PathBuf> {
        let (dirs, kept) = (&self.opener.dirs, KeptTopics::new(image, &self.opener.clock));
        let mut shares: Vec<Vec<_>> = dirs.all().iter().map(|_| Vec::new()).collect();
        for (topic, partition, retired) in partitions.iter_mut().filter(|(topic, ..)| kept.contains(topic.id)) {
            let dir = partition.dir();
            let described = match retired {
                OutOfServiceLog::Log(log) => log.describe_to_keep(topic.id, partition.high_watermark().offset),
                OutOfServiceLog::Broken => dir.describe_to_keep(&log_name(&topic.name, partition.index()), topic.id),
                OutOfServiceLog::Already => continue,
            };
            shares[dirs.index_of(dir)].push((topic.id, described));
        }
        dirs.all().iter().zip(shares).flat_map(|(dir, logs)| kept.keep(dir, logs)).collect()
    }

    /// Renames the logs of these partitions, which are out of service in the metadata `image`. The files of those that
    /// are not kept are removed after `file.delete.delay.ms`, or at once if their topic was deleted with `--now`.
    fn delete(&mut self, mut partitions: Vec<RetiredPartition<'_>>, image: &Image, now: Duration) {
        let dirs = Arc::clone(&self.opener.dirs);
        let kept = self.keep(&mut partitions, image);
        // In such a cluster the controller lists a deleted topic unless nothing of it is to be kept.
        let lists_deleted = !partitions.is_empty() && check_support(image).is_ok();
        let mut shares: Vec<(Vec<Log>, Vec<_>)> = dirs.all().iter().map(|_| Default::default()).collect();
        let mut set_aside = Vec::new();
        for (topic, partition, retired) in partitions {
            match retired {
                OutOfServiceLog::Log(log) => {
                    let (logs, owners) = &mut shares[dirs.index_of(log.dir())];
                    logs.push(log);
                    owners.push((topic, partition));
                }
                OutOfServiceLog::Broken => {
                    let renamed = partition.dir().set_aside(&log_name(&topic.name, partition.index()));
                    set_aside.push(((topic, partition), renamed));
                }
                OutOfServiceLog::Already => {}
            }
        }
        for (dir, (logs, owners)) in dirs.all().iter().zip(shares) {
            set_aside.extend(owners.into_iter().zip(dir.delete_logs(logs)));
        }
        for ((topic, partition), set_aside) in set_aside {
            let is_deleted = image.topic_by_id(topic.id).is_none();
            let reason = if is_deleted { Reason::TopicDeleted } else { Reason::ReplicaMoved };
            match set_aside {
                Ok(path) if kept.contains(&path) => {
                    // The trash has these files under the old name of their directory.
                    let expired = partition.dir().retired_files_in(&path).unwrap_or_default();
                    expired.into_iter().for_each(|file| self.trash.add(file, now));
                }
                Ok(path) if lists_deleted && is_deleted => self.trash.add_log(path, reason, now),
                Ok(path) => self.trash.add_log(path, reason, now + partition.file_delete_delay()),
                Err(error) => {
                    let partition = partition.index().0;
                    tracing::error!(
                        topic = &*topic.name,
                        partition,
                        %error,
                        "the log of a deleted or moved partition cannot be renamed; the next start deals with it"
                    );
                }
            }
        }
        // With `file.delete.delay.ms=0` the disk space is free at once, without waiting for a tasks thread.
        self.trash.remove_due(now);
    }
}
