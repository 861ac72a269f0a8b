//! Reads everything that a run copies except for the records: topics, offsets of groups, and the ends of the logs.
//!
//! The offsets of groups are read before the ends. So no group has read a record that the backup lacks, unless it reads
//! uncommitted ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::{
    Admin, ConfigOrigin, ConfigResource, ErrorCode, Isolation, OffsetSpec, RequestError, Topic, TopicPartition,
    UNFINISHED_RESTORE,
};
use record::{BrokerId, Offset, TopicId};

use super::cluster_state::read_cluster_state;
use super::groups::{OFFSETS_TOPIC, read_offsets};
use super::options::CopyOptions;
use super::warning::CopyWarning;
use crate::error::BackupError;
use crate::manifest::{ClusterState, CopyState, GroupOffset, Manifest};
use crate::part::Part;

/// The configs that decide when records are removed. A restore keeps their values where its cluster has other defaults.
const REMOVAL_CONFIGS: [&str; 5] =
    ["cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms"];
/// The configs that name the throttled replicas during a reassignment. They don't fit another cluster.
const THROTTLED_REPLICAS: [&str; 2] =
    ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas"];

/// The state of the cluster at the start of a run.
#[derive(Default)]
pub struct Source {
    /// The topics that the run copies.
    pub topics: Vec<SourceTopic>,
    /// The ids of all topics of the cluster, and of those in the backup that the user may no longer describe.
    pub topic_ids: BTreeSet<TopicId>,
    pub cluster: ClusterState,
    pub warnings: Vec<CopyWarning>,
    /// The topics that can't be read, with the reasons.
    pub failures: Vec<(String, BackupError)>,
}

/// A topic of the cluster at the start of a run.
pub struct SourceTopic {
    pub name: String,
    pub id: TopicId,
    pub replication_factor: i16,
    pub configs: BTreeMap<String, String>,
    pub defaults: BTreeMap<String, String>,
    /// The log start offset and the last stable offset of each partition.
    pub bounds: Vec<Range<Offset>>,
    /// The offsets of groups; `None` if the run leaves them out.
    pub offsets: Option<Vec<GroupOffset>>,
}

impl Source {
    /// Reads the state of the cluster. Parts that are left out get their values from `earlier`.
    pub async fn read(admin: &Admin, earlier: &Manifest, options: &CopyOptions) -> Result<Source, BackupError> {
        let topics = select(admin.list_topics().await?, earlier, options)?;
        let mut source = Source::default();
        source.cluster = read_cluster_state(admin, &earlier.cluster, options, &mut source.warnings).await?;
        let mut offsets = None;
        if options.has(Part::Offsets) && !topics.is_empty() {
            offsets = Some(read_offsets(admin).await.map_err(BackupError::of_part(Part::Offsets))?);
        }
        let mut has_waited_for_leader = false;
        for topic in topics {
            // With a broker down, each of its topics would otherwise cost a whole request timeout.
            let offline = topic.partitions.iter().find(|one| has_waited_for_leader && one.leader == BrokerId::NONE);
            if let Some(offline) = offline {
                let name = TopicPartition { topic: topic.name.clone(), partition: offline.index };
                source.failures.push((topic.name, BackupError::NoLeader(name)));
                continue;
            }
            match SourceTopic::read(admin, &topic).await {
                Ok(None) => source.warnings.push(CopyWarning::Unfinished(topic.name)),
                Ok(Some(read)) => {
                    match offsets.as_mut().map(|all| all.remove(&topic.name).unwrap_or(Ok(Vec::new()))).transpose() {
                        Ok(offsets) => source.topics.push(SourceTopic { offsets, ..read }),
                        // A new copy without the offset would replace the earlier one, which may have it.
                        Err(refusal) => {
                            source.failures.push((topic.name, BackupError::of_part(Part::Offsets)(refusal.into())));
                        }
                    }
                }
                Err(RequestError::Refused(refusal)) => {
                    has_waited_for_leader |= refusal.code == ErrorCode::LEADER_NOT_AVAILABLE;
                    source.failures.push((topic.name, refusal.into()));
                }
                Err(error) => return Err(error.into()),
            }
        }
        // Offsets and configs were requested by name. They are those of another topic if one was created meanwhile.
        source.topic_ids = admin.list_topics().await?.iter().map(|topic| topic.id).collect();
        source.topics.retain(|topic| source.topic_ids.contains(&topic.id));
        source.note_hidden_topics(admin, earlier, options).await?;
        Ok(source)
    }

    /// Reports the copied topics that the user may no longer describe as failures. The list of all topics lacks them,
    /// so they would otherwise count as deleted.
    async fn note_hidden_topics(
        &mut self,
        admin: &Admin,
        earlier: &Manifest,
        options: &CopyOptions,
    ) -> Result<(), RequestError> {
        let current = earlier.topics.iter().filter(|copy| copy.state == CopyState::Current);
        let unlisted = current.filter(|copy| !self.topic_ids.contains(&copy.id));
        let unlisted: BTreeMap<&str, TopicId> = unlisted.map(|copy| (copy.name.as_str(), copy.id)).collect();
        // Each user who may describe all topics may describe the topic of the offsets, whether it exists or not.
        let names: Vec<&str> = unlisted.keys().copied().chain([OFFSETS_TOPIC]).collect();
        for (name, described) in admin.describe_topics(&names).await? {
            let refusal = described.err().filter(|refusal| refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED);
            match (refusal, unlisted.get(name.as_str())) {
                (None, _) => {}
                (Some(_), None) => self.warnings.push(CopyWarning::LimitedRights),
                (Some(refusal), Some(id)) => {
                    self.topic_ids.insert(*id);
                    self.failures.extend(options.has_topic(&name).then(|| (name, refusal.into())));
                }
            }
        }
        Ok(())
    }
}

impl SourceTopic {
    /// Returns the value of one of the [`REMOVAL_CONFIGS`].
    pub fn config(&self, key: &str) -> Option<&str> {
        self.configs.get(key).or_else(|| self.defaults.get(key)).map(String::as_str)
    }

    /// Reads the configs of `topic` and the offset ranges of its partitions; `None` if its restore is unfinished.
    async fn read(admin: &Admin, topic: &Topic) -> Result<Option<SourceTopic>, RequestError> {
        let (mut configs, mut defaults) = (BTreeMap::new(), BTreeMap::new());
        for config in admin.describe_configs(&ConfigResource::Topic(topic.name.clone())).await? {
            let (key, Some(value)) = (config.key, config.value) else { continue };
            match config.origin {
                _ if key == UNFINISHED_RESTORE => return Ok(None),
                ConfigOrigin::Topic if !THROTTLED_REPLICAS.contains(&key.as_str()) => configs.insert(key, value),
                _ if REMOVAL_CONFIGS.contains(&key.as_str()) => defaults.insert(key, value),
                _ => None,
            };
        }
        let starts = list_offsets(admin, topic, OffsetSpec::Earliest).await?;
        let ends = list_offsets(admin, topic, OffsetSpec::Latest).await?;
        // A partition has more replicas while it moves.
        let replicas = topic.partitions.iter().map(|partition| partition.replicas.len()).min();
        Ok(Some(SourceTopic {
            name: topic.name.clone(),
            id: topic.id,
            replication_factor: replicas.and_then(|count| i16::try_from(count).ok()).unwrap_or(1).max(1),
            configs,
            defaults,
            bounds: starts.into_iter().zip(ends).map(|(start, end)| start..end.max(start)).collect(),
            offsets: None,
        }))
    }
}

/// Returns the topics in `all` that the run copies.
fn select(mut all: Vec<Topic>, earlier: &Manifest, options: &CopyOptions) -> Result<Vec<Topic>, BackupError> {
    all.retain(|topic| !topic.is_internal && !topic.partitions.is_empty());
    // A topic that was deleted after an earlier run must not stop the backups of the others.
    let is_known = |name: &str| all.iter().any(|topic| topic.name == name) || earlier.find(name).is_some();
    if let Some(unknown) = options.topics.iter().find(|name| !is_known(name)) {
        return Err(BackupError::NotInCluster(unknown.clone()));
    }
    all.retain(|topic| options.has_topic(&topic.name));
    match all.iter().find(|topic| topic.id == TopicId::ZERO) {
        Some(topic) => Err(BackupError::NoTopicId(topic.name.clone())),
        None => Ok(all),
    }
}

/// Returns one offset of each partition of `topic`, as a `read_committed` consumer sees it.
async fn list_offsets(admin: &Admin, topic: &Topic, spec: OffsetSpec) -> Result<Vec<Offset>, RequestError> {
    let names = topic.partitions.iter().map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index });
    let wanted: Vec<_> = names.map(|name| (name, spec)).collect();
    let found = admin.list_offsets_as(&wanted, Isolation::ReadCommitted).await?;
    found.into_iter().map(|(_, found)| Ok(found?.offset.unwrap_or_default())).collect()
}
