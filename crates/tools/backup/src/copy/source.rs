//! Reads everything that a run copies except for the records: the state of the cluster, the cut, and the configs.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::time::Duration;

use client::links::MIRROR;
use client::{Admin, ConfigOrigin, ConfigResource, ErrorCode, RequestError, Topic};
use host::Clock;
use record::{Offset, Timestamp, TopicId};

use super::cluster_state::read_cluster_state;
use super::options::CopyOptions;
use super::warning::CopyWarning;
use crate::cut::configs::CopiedConfigs;
use crate::cut::decisions::is_repartition;
use crate::cut::{Cut, TopicCut, hidden, stable_ends};
use crate::error::BackupError;
use crate::manifest::{ClusterState, GROWN_REPLICAS, GroupOffset, Manifest, MirrorCheckpoint};
use crate::part::Part;

/// The longest time for which a run waits for open transactions.
pub const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(10);

/// The state of the cluster at the start of a run.
#[derive(Default)]
pub struct Source {
    /// The topics that the run copies.
    pub topics: Vec<SourceTopic>,
    /// The ids and names of the cluster's topics, and of those in the backup that the user may no longer describe.
    pub listed: BTreeMap<TopicId, String>,
    /// The high watermarks of the cut, also for the topics in the backup that this run leaves out.
    pub high_watermarks: HashMap<TopicId, Vec<Offset>>,
    /// The name of the schema registry's topic, if the cluster has that topic.
    pub schema_topic: Option<String>,
    /// The time by which the cut and the configs were read.
    pub read_by: Timestamp,
    pub cluster: ClusterState,
    pub hidden: Hidden,
    pub warnings: Vec<CopyWarning>,
    /// The topics that can't be read, with the reasons.
    pub failures: Vec<(String, BackupError)>,
}

/// The topics and groups that ACLs hide from the user of a run.
#[derive(Default)]
pub struct Hidden {
    pub topics: Vec<String>,
    pub groups: BTreeSet<String>,
    /// `true` if the user may not list all topics or groups.
    pub may_be_more: bool,
}

/// A topic of the cluster at the start of a run.
pub struct SourceTopic {
    pub name: String,
    pub id: TopicId,
    pub replication_factor: i16,
    /// `true` if the topic gets more replicas as brokers join; `None` if the broker doesn't report that.
    pub is_growing: Option<bool>,
    pub configs: BTreeMap<String, String>,
    pub defaults: BTreeMap<String, String>,
    /// The offsets of each partition that the run copies: from the log start offset to the end of the stable records.
    pub bounds: Vec<Range<Offset>>,
    /// The offset of each partition from which a commit marker may belong to a transaction that exceeds the cut.
    pub early_marks: Vec<Offset>,
    /// The offsets of groups; `None` if the run leaves them out.
    pub offsets: Option<Vec<GroupOffset>>,
    /// The checkpoint of the topic's link; `None` if the topic is no mirror.
    pub mirror: Option<MirrorCheckpoint>,
}

impl Source {
    /// Reads the state of the cluster. Parts that are left out get their values from `earlier`.
    pub async fn read(admin: &Admin, earlier: &Manifest, options: &CopyOptions) -> Result<Source, BackupError> {
        let all = admin.list_topics().await?;
        check_topics(admin, &all, earlier, options).await?;
        let mut source = Source::default();
        source.cluster =
            read_cluster_state(admin, &earlier.cluster, options, &mut source.warnings, &mut source.hidden.groups)
                .await?;
        // The groups of the chosen topics may write to other topics of the backup, so the cut covers those too.
        let copied: BTreeSet<TopicId> = earlier.current().map(|copy| copy.id).collect();
        let is_watched = |topic: &Topic| options.has(Part::Topics) && copied.contains(&topic.id);
        let is_wanted = |topic: &Topic| is_copyable(topic) && (options.has_topic(&topic.name) || is_watched(topic));
        let cut = Cut::read(admin, is_wanted, options.has(Part::Offsets)).await?;
        let in_cut = cut.topics.iter().map(|of| of.topic.name.clone());
        let names: BTreeSet<String> = all.into_iter().map(|topic| topic.name).chain(in_cut).collect();
        source.add_topics(admin, cut, options).await?;
        // Offsets and configs were requested by name. They are those of another topic if one was created meanwhile.
        let listed = admin.list_topics().await?.into_iter().filter(is_copyable);
        // A topic that was created after the cut is not missing from it.
        let listed = listed.filter(|topic| names.contains(&topic.name) || copied.contains(&topic.id));
        source.listed = listed.map(|topic| (topic.id, topic.name)).collect();
        source.topics.retain(|topic| source.listed.contains_key(&topic.id));
        // Repartition topics come first, because Kafka Streams deletes the records of the cut within seconds.
        source.topics.sort_by_key(|topic| !is_repartition(&topic.name));
        source.note_denied_copies(admin, earlier, options).await?;
        source.note_hidden(admin, earlier, options).await?;
        Ok(source)
    }

    /// Adds the topics in `cut` that the run copies, after a wait for their open transactions.
    async fn add_topics(&mut self, admin: &Admin, cut: Cut, options: &CopyOptions) -> Result<(), RequestError> {
        let Cut { topics, failures, unfinished, schema_topic, denied_groups } = cut;
        self.hidden.groups.extend(denied_groups.into_iter().map(|(group, _)| group));
        self.schema_topic = schema_topic;
        self.high_watermarks = topics.iter().map(|of| (of.topic.id, of.high_watermarks.clone())).collect();
        let unfinished = unfinished.into_iter().filter(|name| options.has_topic(name));
        self.warnings.extend(unfinished.map(CopyWarning::Unfinished));
        let failures = failures.into_iter().filter(|(name, _)| options.has_topic(name));
        self.failures.extend(failures.map(|(name, refusal)| (name, refusal.into())));
        let unstarted = topics.iter().filter(|of| options.has_topic(&of.topic.name)).flat_map(|of| &of.unstarted);
        self.warnings.extend(BTreeSet::from_iter(unstarted).into_iter().cloned().map(CopyWarning::Unstarted));
        let mut chosen = Vec::new();
        // Before the wait, so that the configs are as old as the cut.
        for of in topics.iter().filter(|of| options.has_topic(&of.topic.name)) {
            match SourceTopic::read(admin, of, options).await {
                Ok(topic) => chosen.push((of, topic)),
                Err(BackupError::Request(error)) if !matches!(error, RequestError::Refused(_)) => return Err(error),
                Err(error) => self.failures.push((of.topic.name.clone(), error)),
            }
        }
        self.read_by = Timestamp(Clock::real().now_ms());
        let cuts: Vec<&TopicCut> = chosen.iter().map(|(of, _)| *of).collect();
        let mut ends = stable_ends(admin, &cuts, TRANSACTION_TIMEOUT).await?;
        for (of, mut topic) in chosen {
            match ends.remove(&topic.id) {
                Some(Ok(ends)) => {
                    topic.bounds = of.starts.iter().zip(ends).map(|(start, end)| *start..end.max(*start)).collect();
                    self.topics.push(topic);
                }
                Some(Err(refusal)) => self.failures.push((topic.name, refusal.into())),
                None => self.failures.push((topic.name.clone(), BackupError::NoTopicId(topic.name))),
            }
        }
        Ok(())
    }

    /// Reports the copied topics that the user may no longer describe as failures. The list of all topics lacks them,
    /// so they would otherwise count as deleted.
    async fn note_denied_copies(
        &mut self,
        admin: &Admin,
        earlier: &Manifest,
        options: &CopyOptions,
    ) -> Result<(), RequestError> {
        let unlisted = earlier.current().filter(|copy| !self.listed.contains_key(&copy.id));
        let unlisted: BTreeMap<&str, TopicId> = unlisted.map(|copy| (copy.name.as_str(), copy.id)).collect();
        if unlisted.is_empty() {
            return Ok(());
        }

        for (name, described) in admin.describe_topics(&Vec::from_iter(unlisted.keys().copied())).await? {
            if let Err(refusal) = described
                && refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED
                && let Some(id) = unlisted.get(name.as_str())
            {
                self.listed.insert(*id, name.clone());
                if options.has_topic(&name) {
                    self.failures.push((name, refusal.into()));
                }
            }
        }
        Ok(())
    }

    /// Notes the topics that ACLs hide, and lets the hidden groups keep the offsets that `earlier` has for them.
    async fn note_hidden(
        &mut self,
        admin: &Admin,
        earlier: &Manifest,
        options: &CopyOptions,
    ) -> Result<(), RequestError> {
        let topics = hidden::topics(admin).await?;
        let misses_groups = options.has(Part::Offsets) && !hidden::lists_all_groups(admin).await?;
        self.hidden.may_be_more = topics.is_none() || misses_groups;
        self.hidden.topics = topics.unwrap_or_default();
        // A topic with an earlier copy is a failure.
        self.hidden.topics.retain(|name| earlier.current().all(|copy| copy.name != *name));

        if self.hidden.groups.is_empty() {
            return Ok(());
        }
        for topic in &mut self.topics {
            let copy = earlier.copies_named(&topic.name).filter(|copy| copy.id == topic.id).last();
            let (Some(offsets), Some(copy)) = (&mut topic.offsets, copy) else { continue };
            let of_hidden = copy.offsets.iter().filter(|offset| self.hidden.groups.contains(&offset.group));
            offsets.extend(of_hidden.filter(|offset| (offset.partition.0 as usize) < topic.bounds.len()).cloned());
        }
        Ok(())
    }
}

impl Hidden {
    /// Returns whether ACLs are known to hide nothing.
    pub fn is_nothing(&self) -> bool {
        self.topics.is_empty() && self.groups.is_empty() && !self.may_be_more
    }
}

impl SourceTopic {
    /// Returns the value of a config that decides when records are removed.
    pub fn config(&self, key: &str) -> Option<&str> {
        self.configs.get(key).or_else(|| self.defaults.get(key)).map(String::as_str)
    }

    /// Reads the configs of the topic of `cut`. The result has no bounds yet.
    async fn read(admin: &Admin, cut: &TopicCut, options: &CopyOptions) -> Result<SourceTopic, BackupError> {
        // A new copy without an offset would replace the earlier one, which may have it.
        let offsets = cut.offsets.clone().map_err(|refusal| BackupError::of_part(Part::Offsets)(refusal.into()))?;
        let topic = &cut.topic;
        let described = admin.describe_configs(&ConfigResource::Topic(topic.name.clone())).await?;
        let is_mirror = described.iter().any(|config| config.key == MIRROR && config.origin == ConfigOrigin::Topic);
        let CopiedConfigs { configs, defaults } = CopiedConfigs::of(described);
        // A partition has more replicas while it moves.
        let replicas = topic.partitions.iter().map(|partition| partition.replicas.len()).min();
        let replication_factor = replicas.and_then(|count| i16::try_from(count).ok()).unwrap_or(1).max(1);
        let is_growing =
            if replication_factor < GROWN_REPLICAS { admin.is_topic_growing(&topic.name).await? } else { Some(false) };

        Ok(SourceTopic {
            name: topic.name.clone(),
            id: topic.id,
            replication_factor,
            is_growing,
            configs,
            defaults,
            bounds: Vec::new(),
            early_marks: cut.early_marks.clone(),
            offsets: options.has(Part::Offsets).then_some(offsets),
            mirror: options.checkpoints.get(&topic.id).copied().or(is_mirror.then(MirrorCheckpoint::default)),
        })
    }
}

fn is_copyable(topic: &Topic) -> bool {
    !topic.is_internal && !topic.partitions.is_empty()
}

/// Checks that `all` has the topics that `options` name, and that the chosen topics have ids.
async fn check_topics(
    admin: &Admin,
    all: &[Topic],
    earlier: &Manifest,
    options: &CopyOptions,
) -> Result<(), BackupError> {
    let copyable = || all.iter().filter(|topic| is_copyable(topic));
    // A topic that was deleted after an earlier run must not stop the backups of the others.
    let is_known = |name: &str| copyable().any(|topic| topic.name == name) || earlier.find(name).is_some();
    if let Some(unknown) = options.topics.iter().find(|name| !is_known(name)) {
        return Err(match admin.describe_topics(&[unknown]).await?.pop() {
            Some((_, Err(refusal))) if refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED => refusal.into(),
            _ => BackupError::NotInCluster(unknown.clone()),
        });
    }
    match copyable().find(|topic| options.has_topic(&topic.name) && topic.id == TopicId::ZERO) {
        Some(topic) => Err(BackupError::NoTopicId(topic.name.clone())),
        None => Ok(()),
    }
}
