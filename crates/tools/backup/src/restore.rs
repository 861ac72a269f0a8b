//! Brings a backup into a cluster: plans first, and changes nothing until the whole plan is possible.
//!
//! The steps are: create the topics as unfinished, store the offsets of groups, append the records, store settings,
//! quotas, users and ACLs, and finish all topics at once. So a consumer that starts early waits at its restored offset,
//! and no topic serves a client before its ACLs exist.

mod cluster_items;
mod group_offsets;
mod options;
mod partition;
mod rewind;
mod risks;
mod schema_ids;
mod selection;
mod topics;
mod transactions;

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;

use client::{Admin, ConfigResource, IdentifiedPartition, Topic, TopicPartition};
use host::{Clock, Disk};
use record::{PartitionIndex, Timestamp, TopicId};

use crate::error::BackupError;
use crate::lacks::Lack;
use crate::manifest::{CopyState, Manifest, TopicCopy};
use crate::part::Part;
use crate::progress::Progress;
use crate::repository::Repository;
use crate::transfers::run_all;
pub use cluster_items::{ClusterItem, ItemAction, PlannedItem};
pub use options::RestoreOptions;
use partition::PartitionRestore;
pub use rewind::Rewind;
pub use risks::RestoreRisk;
pub use topics::PlannedTopic;

/// A restore that is planned and has changed nothing yet. It holds the lock on the backup.
pub struct Restore {
    admin: Admin,
    repository: Arc<Repository>,
    plan: RestorePlan,
}

/// The changes that a restore makes to a cluster.
#[derive(Debug, Default)]
pub struct RestorePlan {
    /// The start time of the backup's latest run, or of the run in `rewind`.
    pub time: Timestamp,
    /// The run that a restore up to a time goes back to.
    pub rewind: Option<Rewind>,
    /// The topics that are restored, with the offsets of their groups.
    pub topics: Vec<PlannedTopic>,
    /// The names of the topics that are left out because the cluster has them.
    pub existing: Vec<String>,
    /// The labels of the copies that are left out because their topics had been deleted.
    pub deleted: Vec<String>,
    /// The lacks of the backup beyond those of the restored copies, each with the name of its topic.
    pub lacks: Vec<(String, Lack)>,
    /// The name of the schema registry's topic, if the backup has it and the cluster will not.
    pub schemas_left_out: Option<String>,
    /// The name of the schema registry's topic, if it is left out because another cluster's topic has the name.
    pub schemas_in_the_way: Option<String>,
    /// The names of other topics in the cluster whose restore is unfinished, and stays so.
    pub other_unfinished: Vec<String>,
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
        let (repository, manifest) = Repository::open(disk, path, true)?;
        if manifest.run == 0 {
            return Err(BackupError::NoFinishedRun(path.to_owned()));
        }
        let rewind = options.until.map(|until| Rewind::read(&repository, &manifest, until)).transpose()?;
        rewind.iter().try_for_each(|rewind| rewind.check_copies(&manifest, options))?;
        let manifest = rewind.as_ref().map(|rewind| rewind.apply(&manifest, options)).unwrap_or(manifest);
        let chosen = selection::choose(&repository, &manifest, rewind.as_ref(), options)?;
        chosen.iter().try_for_each(|chosen| repository.check_sizes(&chosen.copy))?;
        repository.read_headers_ahead(chosen.iter().map(|chosen| &chosen.copy))?;
        if !chosen.is_empty() || options.has(Part::Users) && !manifest.cluster.users.is_empty() {
            admin.check_restore_support().await?;
        }
        let present: HashMap<String, Topic> =
            admin.list_topics().await?.into_iter().map(|topic| (topic.name.clone(), topic)).collect();
        let now = Timestamp(Clock::real().now_ms());
        let (topics, existing) = topics::plan(admin, &repository, chosen, &present, options, now).await?;
        repository.check_headers()?;
        group_offsets::check(admin, &topics).await?;
        let planned: HashSet<&str> = topics.iter().map(|topic| topic.target.name.as_str()).collect();
        let others: Vec<&str> = present.keys().map(String::as_str).filter(|name| !planned.contains(name)).collect();
        let other_unfinished = admin.list_unfinished_restores(&others).await?;
        let time = manifest.time;
        let mut plan = RestorePlan { time, rewind, topics, existing, other_unfinished, ..RestorePlan::default() };
        plan.note_left_out(&manifest, &present, options);
        if let Some(name) = manifest.schema_topic.as_ref().filter(|name| plan.existing.contains(name)) {
            // Within one cluster an id has one meaning.
            let is_other_cluster = admin.describe_cluster().await?.id != manifest.cluster_id;
            plan.schemas_in_the_way = is_other_cluster.then(|| name.clone());
        }
        plan.items = cluster_items::plan(admin, manifest.cluster, options).await?;
        Ok(Restore { admin: admin.clone(), repository: Arc::new(repository), plan })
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
            progress.expect(topic.bytes);
            jobs.extend((0..).map(PartitionIndex).zip(&topic.copy.partitions).map(|(partition, copy)| {
                PartitionRestore {
                    admin: self.admin.clone(),
                    repository: Arc::clone(&self.repository),
                    progress: progress.clone(),
                    copied_topic: topic.copy.id,
                    copy: copy.clone(),
                    skips_schema_ids: topic.skips_schema_ids && partition == PartitionIndex(0),
                    open: topic.open.get(&partition).cloned().unwrap_or_default(),
                    target: IdentifiedPartition {
                        name: TopicPartition { topic: topic.target.name.clone(), partition },
                        topic_id,
                    },
                }
            }));
        }
        // Before the records, which may take hours: a share group takes no offsets once a worker has joined it.
        group_offsets::store(&self.admin, &self.plan.topics).await?;
        run_all(&self.admin, jobs, PartitionRestore::run).await?;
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

impl RestorePlan {
    /// Notes what a cluster with the topics `present` will lack of the one that `manifest` describes.
    fn note_left_out(&mut self, manifest: &Manifest, present: &HashMap<String, Topic>, options: &RestoreOptions) {
        if options.has(Part::Topics) && options.topics.is_empty() {
            let deleted = manifest.topics.iter().filter(|copy| copy.state == CopyState::Deleted);
            self.deleted = deleted.map(TopicCopy::label).collect();
            self.lacks = manifest.missing_topics();
        }
        // A cluster that has the registry's topic keeps its own schemas.
        let is_needed = |name: &&String| !self.topics.is_empty() && !present.contains_key(*name);
        if let Some(name) = manifest.schema_topic.as_ref().filter(is_needed) {
            let is_restored = self.topics.iter().any(|topic| topic.target.name == *name);
            self.lacks.extend(manifest.lacking_schemas());
            self.schemas_left_out = (!is_restored && manifest.find(name).is_some()).then(|| name.clone());
        }
    }
}
