//! Brings a backup into a cluster: plans first, and changes nothing until the whole plan is possible.
//!
//! The steps are: create the topics as unfinished, append their records, store the offsets of groups, store settings,
//! quotas, users and ACLs, and finish all topics at once. So no topic serves a client before its ACLs exist.

mod cluster_items;
mod group_offsets;
mod options;
mod partition;
mod topics;

use std::path::Path;
use std::sync::Arc;

use client::{Admin, ConfigResource, IdentifiedPartition, TopicPartition};
use host::{Clock, Disk};
use record::{PartitionIndex, Timestamp, TopicId};

use crate::directory::BackupDir;
use crate::error::BackupError;
use crate::part::Part;
use crate::progress::Progress;
use crate::transfers::run_all;
pub use cluster_items::{ClusterItem, ItemAction, PlannedItem};
pub use options::RestoreOptions;
use partition::PartitionRestore;
pub use topics::PlannedTopic;

/// A restore that is planned and has changed nothing yet. It holds the lock on the backup.
pub struct Restore {
    admin: Admin,
    dir: Arc<BackupDir>,
    plan: RestorePlan,
}

/// The changes that a restore makes to a cluster.
#[derive(Debug, Default)]
pub struct RestorePlan {
    /// The start time of the backup's latest run.
    pub time: Timestamp,
    /// The topics that are restored, with the offsets of their groups.
    pub topics: Vec<PlannedTopic>,
    /// The names of the topics that are left out because the cluster has them.
    pub existing: Vec<String>,
    /// The labels of the copies that are left out because their topics had been deleted.
    pub deleted: Vec<String>,
    /// The settings, quotas, users and ACLs of the backup, each with the effect of the restore.
    pub items: Vec<PlannedItem>,
}

impl Restore {
    /// Plans to restore the backup in `path`, and checks that the cluster would take it. Changes nothing.
    ///
    /// # Errors
    /// The backup is damaged or in use, a topic exists, or the cluster refuses a part of the plan.
    pub async fn prepare(
        admin: &Admin,
        disk: &Disk,
        path: &Path,
        options: &RestoreOptions,
    ) -> Result<Restore, BackupError> {
        let (dir, manifest) = BackupDir::open(disk, path, true)?;
        if manifest.run == 0 {
            return Err(BackupError::NoFinishedRun(path.to_owned()));
        }
        let (copies, deleted) = topics::select(&manifest, options)?;
        copies.iter().try_for_each(|copy| dir.check_sizes(copy))?;
        if !copies.is_empty() || options.has(Part::Users) && !manifest.cluster.users.is_empty() {
            admin.check_restore_support().await?;
        }
        let (topics, existing) = topics::plan(admin, &copies, options, Timestamp(Clock::real().now_ms())).await?;
        group_offsets::check(admin, &topics).await?;
        let items = cluster_items::plan(admin, manifest.cluster, options).await?;
        let plan = RestorePlan { time: manifest.time, topics, existing, deleted, items };
        Ok(Restore { admin: admin.clone(), dir: Arc::new(dir), plan })
    }

    /// Returns the changes that [`Restore::execute`] makes.
    pub fn plan(&self) -> &RestorePlan {
        &self.plan
    }

    /// Makes the changes of the plan.
    ///
    /// # Errors
    /// A data file is damaged, or a request failed. The topics then serve no clients, and a restore with the same
    /// options continues them.
    pub async fn execute(&self, progress: &Progress) -> Result<(), BackupError> {
        let mut jobs = Vec::new();
        for topic in &self.plan.topics {
            let topic_id = self.create(topic).await?;
            progress.expect(topic.copy.bytes());
            jobs.extend((0..).map(PartitionIndex).zip(&topic.copy.partitions).map(|(partition, copy)| {
                PartitionRestore {
                    admin: self.admin.clone(),
                    dir: Arc::clone(&self.dir),
                    progress: progress.clone(),
                    copied_topic: topic.copy.id,
                    copy: copy.clone(),
                    target: IdentifiedPartition {
                        name: TopicPartition { topic: topic.target.name.clone(), partition },
                        topic_id,
                    },
                }
            }));
        }
        run_all(&self.admin, jobs, PartitionRestore::run).await?;
        group_offsets::store(&self.admin, &self.plan.topics).await?;
        cluster_items::store(&self.admin, &self.plan.items).await?;
        let names: Vec<&str> = self.plan.topics.iter().map(|topic| topic.target.name.as_str()).collect();
        Ok(self.admin.finish_restore(&names).await?)
    }

    /// Creates `topic` unless an earlier attempt has, and returns its id.
    async fn create(&self, topic: &PlannedTopic) -> Result<TopicId, BackupError> {
        let Some(id) = topic.unfinished else { return Ok(self.admin.create_topic_for_id(&topic.target).await?) };
        // This attempt may have other configs, such as a longer retention.
        let configs = topic.target.configs.iter().map(|(key, value)| (key.clone(), Some(value.clone())));
        let (resource, configs) = (ConfigResource::Topic(topic.target.name.clone()), configs.collect::<Vec<_>>());
        self.admin.alter_configs(&resource, &configs).await?;
        Ok(id)
    }
}
