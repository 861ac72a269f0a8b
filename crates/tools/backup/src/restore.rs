//! Brings a backup into a cluster: plans first, and changes nothing until the whole plan is possible.
//!
//! The steps are: create the topics as unfinished, store the offsets of groups, append the records, store settings,
//! quotas, users and ACLs, and finish all topics at once. So a consumer that starts early waits at its restored offset,
//! and no topic serves a client before its ACLs exist.

mod cluster_items;
mod group_offsets;
mod options;
mod partition;
mod partition_end;
mod rewind;
mod risks;
mod schema_ids;
mod selection;
mod topics;
mod transactions;

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use client::{Admin, ConfigResource, IdentifiedPartition, Topic, TopicPartition};
use host::{Clock, Disk};
use record::{Batch, PartitionIndex, Timestamp, TopicId};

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
    /// The registry that has given the schema ids in the records, unless the cluster has it or gets it.
    pub other_registry: Option<OtherRegistry>,
    /// The names of other topics in the cluster whose restore is unfinished, and stays so.
    pub other_unfinished: Vec<String>,
    /// The settings, quotas, users and ACLs of the backup, each with the effect of the restore.
    pub items: Vec<PlannedItem>,
}

/// The schema registry of the copied cluster, whose ids may mean other schemas in the cluster of a restore.
#[derive(Debug)]
pub struct OtherRegistry {
    /// The name of the registry's topic.
    pub topic: String,
    /// The copy of that topic; `None` if the backup has none.
    pub copy: Option<TopicCopy>,
    /// `true` if that copy is as new as the restored topics, so that it has the schemas of all their records.
    pub has_all_schemas: bool,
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
        let rewind = options.until.map(|until| Rewind::read(&repository, &manifest, until, options.cut)).transpose()?;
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
        plan.other_registry = plan.find_other_registry(admin, &manifest, &present).await?;
        plan.items = cluster_items::plan(admin, manifest.cluster, options).await?;
        Ok(Restore { admin: admin.clone(), repository: Arc::new(repository), plan })
    }

    /// Returns the changes that [`Restore::execute`] makes.
    pub fn plan(&self) -> &RestorePlan {
        &self.plan
    }

    /// Calls `visit` with each batch of records in the files of `copy`, until it returns a value. Blocks.
    ///
    /// # Errors
    /// A data file is damaged, or can't be read.
    pub fn find_in_batches<T>(
        &self,
        copy: &TopicCopy,
        mut visit: impl FnMut(&Batch<'_>) -> ControlFlow<T>,
    ) -> Result<Option<T>, BackupError> {
        for (partition, file) in copy.files() {
            let bytes = self.repository.read_file(copy.id, partition, file)?;
            let batches = record::batches(&bytes).map_while(Result::ok);
            for batch in batches.filter(|batch| !batch.header().attributes.is_control()) {
                if let ControlFlow::Break(found) = visit(&batch) {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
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
        let lacks_registry = manifest.schema_topic.as_ref().is_some_and(|name| !present.contains_key(name));
        if lacks_registry && !self.topics.is_empty() {
            self.lacks.extend(manifest.lacking_schemas());
        }
    }

    /// Returns the registry of the cluster that `manifest` describes, unless the cluster with the topics `present` has
    /// that registry or gets it.
    async fn find_other_registry(
        &self,
        admin: &Admin,
        manifest: &Manifest,
        present: &HashMap<String, Topic>,
    ) -> Result<Option<OtherRegistry>, BackupError> {
        let name = &match &manifest.schema_topic {
            Some(name) => name.clone(),
            None if manifest.has_limited_rights => crate::cut::schema_topic_name(admin).await?,
            None => return Ok(None),
        };
        let may_be_hidden = manifest.may_lack_unknown() || manifest.hidden_topics.contains(name);
        let may_have_registry = manifest.schema_topic.is_some() || may_be_hidden;
        let is_restored = self.topics.iter().any(|topic| topic.target.name == *name);
        if !may_have_registry || is_restored || self.topics.is_empty() {
            return Ok(None);
        }

        // A registry never gives an id a second meaning.
        let copy = manifest.find(name);
        let is_same_registry = match (present.get(name), copy) {
            (Some(topic), Some(copy)) => topic.id == copy.id,
            _ => admin.describe_cluster().await?.id == manifest.cluster_id && copy.is_none(),
        };
        let has_all_schemas = copy.is_some_and(|copy| self.topics.iter().all(|topic| topic.copy.time <= copy.time));
        Ok((!is_same_registry).then(|| OtherRegistry { topic: name.clone(), copy: copy.cloned(), has_all_schemas }))
    }
}
