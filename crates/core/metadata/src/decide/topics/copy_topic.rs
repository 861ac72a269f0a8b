//! Decides on the last step of an undelete or a fork: creates the topic whose logs the replicas have staged (ADR 27).

use std::collections::BTreeMap;
use std::sync::Arc;

use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId, Uuid};
use wire::messages::commit_link::MIRROR;
use wire::messages::restore_batches::UNFINISHED_RESTORE;

use super::create_topics::{ConfigCheck, check_name};
use super::replica_placement::ReplicaPlacer;
use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::partition_change::directory_of_new_replica;
use crate::decide::tiering;
use crate::records::{
    ConfigRecord, ConfigResource, DiscardKeptTopicRecord, PartitionOrigin, PartitionRecord, RemoteLogRecord,
    TopicOriginRecord, TopicRecord,
};
use crate::topic_copy::{CopySource, LogCut, check_support};
use crate::{Image, Record, Refusal};

/// A request to create a topic from the staged logs of another one.
#[derive(Debug, Clone)]
pub struct CopyTopic {
    /// The id of the topic that is copied.
    pub source_id: TopicId,
    /// `true` if the source must be a deleted topic, `false` if it must exist.
    pub is_undelete: bool,
    /// The name of the new topic.
    pub name: String,
    /// The id of the new topic, under which the logs are staged.
    pub id: TopicId,
    /// The configs in which the new topic differs from the source, as keys and values.
    pub config_overrides: Vec<(String, String)>,
    /// The function that checks the configs of the new topic.
    pub check_configs: ConfigCheck,
    /// The partitions of the new topic, sorted by partition number.
    pub partitions: Vec<StagedPartition>,
}

/// A partition whose log some replicas have staged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StagedPartition {
    /// The offsets at which the replicas have cut their logs.
    pub cut: LogCut,
    /// The ids of the brokers that get a replica, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The ids of the brokers that have staged the whole log, each with its broker epoch at that time.
    pub holders: Vec<(BrokerId, i64)>,
}

impl CopyTopic {
    /// Checks everything but the partitions, so that a copy is refused before logs are staged. Returns the source with
    /// the configs and the replicas of the new topic. `now_ms` is the time, in milliseconds since 1970, at which a
    /// deleted source must still be kept.
    ///
    /// # Errors
    /// A node lacks the feature, the source is missing, the source of a fork is being restored from a backup, or the
    /// name or the configs are invalid.
    pub fn check(&self, image: &Image, now_ms: i64) -> Result<CopySource, Refusal> {
        check_support(image)?;
        let source = CopySource::find(image, self.source_id, now_ms);
        let source = source.filter(|source| source.is_deleted == self.is_undelete);
        let mut source = source.ok_or(Refusal::UnknownTopicId(self.source_id))?;
        if !self.is_undelete && source.configs.contains_key(UNFINISHED_RESTORE) {
            return Err(Refusal::InvalidRequest("The restore of the source from a backup is unfinished.".into()));
        }
        check_name(image, &self.name)?;
        // Without a change the source's configs are taken as they are, also those that this release doesn't know.
        if !self.config_overrides.is_empty() {
            let overrides = self.config_overrides.iter();
            source.configs.extend(overrides.map(|(key, value)| (key.as_str().into(), value.as_str().into())));
            let configs: BTreeMap<&str, &str> = source.configs.iter().map(|(key, value)| (&**key, &**value)).collect();
            (self.check_configs)(&configs)?;
        }
        // No link fills the copy of a mirror.
        source.configs.remove(MIRROR);
        replace_missing_replicas(image, &mut source);
        self.remote_log(image, &source)?;
        Ok(source)
    }

    /// Returns the record that gives the new topic a remote log. An undeleted topic takes over that of its source.
    fn remote_log(&self, image: &Image, source: &CopySource) -> Result<Option<Record>, Refusal> {
        match image.remote_logs().of_topic(self.source_id).filter(|_| self.is_undelete) {
            None => tiering::of_new_topic(image, (self.id, &self.name), |key| source.config(key)),
            Some(id) if tiering::asks_for_tiering(|key| source.config(key)) => {
                Ok(Some(RemoteLogRecord { id, topic_id: self.id, topic_name: self.name.as_str().into() }.into()))
            }
            Some(_) => Err(Refusal::InvalidConfig("A tiered topic can only be undeleted as a tiered topic.".into())),
        }
    }
}

/// Gives other brokers the replicas of brokers that have left the cluster, as far as active ones can take them. The new
/// replicas begin empty and outside of the ISR.
fn replace_missing_replicas(image: &Image, source: &mut CopySource) {
    let mut placer = None;
    for partition in &mut source.partitions {
        while partition.missing_replicas > 0
            && let Some(broker) = placer.get_or_insert_with(|| ReplicaPlacer::new(image)).another(&partition.replicas)
        {
            partition.replicas.push(broker);
            partition.missing_replicas -= 1;
        }
    }
}

pub(crate) fn decide(image: &Image, intent: &CopyTopic) -> Result<ControllerDecision<()>, Refusal> {
    let (topic_id, source_id) = (intent.id, intent.source_id);
    let existing = image.topic_by_id(topic_id);
    // The broker repeats a request whose response was lost.
    if existing.and_then(|topic| topic.origin.as_ref()).is_some_and(|origin| origin.source_id == source_id) {
        return Ok(ControllerDecision { records: Vec::new(), reply: () });
    }
    if topic_id == Uuid::ZERO || existing.is_some() || image.deleted_topics().by_id(topic_id).is_some() {
        return Err(Refusal::InvalidRequest("A new topic needs an id of its own.".into()));
    }
    // The staged logs don't expire with their source.
    let source = intent.check(image, i64::MIN)?;
    // An existing source may have got more partitions since the logs were staged.
    let least = if source.is_deleted { source.partitions.len().max(1) } else { 1 };
    if !(least..=source.partitions.len()).contains(&intent.partitions.len()) {
        return Err(Refusal::InvalidPartitions("The copy has other partitions than its source.".into()));
    }
    let name: Arc<str> = intent.name.as_str().into();
    let mut records: Vec<Record> = vec![TopicRecord { name: Arc::clone(&name), topic_id }.into()];
    records.extend(intent.remote_log(image, &source)?);
    let resource = ConfigResource::Topic(name);
    records
        .extend(source.configs.into_iter().map(|(key, value)| ConfigRecord::new(&resource, key, Some(value)).into()));
    let mut partitions = Vec::new();
    for (index, staged) in (0..).map(PartitionIndex).zip(&intent.partitions) {
        let record = partition_record(image, topic_id, index, staged)?;
        partitions.push(PartitionOrigin { end: staged.cut.end_after_markers(), holders: record.isr.clone() });
        records.push(record.into());
    }
    let former_ids = image.deleted_topics().by_id(source_id).map(|kept| kept.former_ids.clone()).unwrap_or_default();
    records.push(
        TopicOriginRecord { topic_id, source_id, is_undelete: intent.is_undelete, partitions, former_ids }.into(),
    );
    if intent.is_undelete {
        records.push(DiscardKeptTopicRecord { topic_id: source_id }.into());
    }
    Ok(ControllerDecision { records, reply: () })
}

fn partition_record(
    image: &Image,
    topic_id: TopicId,
    partition_id: PartitionIndex,
    staged: &StagedPartition,
) -> Result<PartitionRecord, Refusal> {
    let mut replicas = Vec::new();
    for id in staged.replicas.iter().filter(|id| image.broker(**id).is_some()) {
        if !replicas.contains(id) {
            replicas.push(*id);
        }
    }
    // A broker that has started again has removed the logs that it had staged for unknown topics.
    let holds = |id: &BrokerId| {
        image.broker(*id).is_some_and(|broker| broker.is_active() && staged.holders.contains(&(*id, broker.epoch)))
    };
    let isr: Vec<_> = replicas.iter().copied().filter(holds).collect();
    let leader = isr.first().copied().ok_or_else(|| {
        let text = format!("All brokers with the records of partition {partition_id} have stopped meanwhile.");
        Refusal::InvalidReplicaAssignment(text)
    })?;
    Ok(PartitionRecord {
        partition_id,
        topic_id,
        directories: replicas.iter().map(|id| directory_of_new_replica(image, *id)).collect(),
        replicas,
        isr,
        leader,
        leader_epoch: LeaderEpoch(staged.cut.marker_epoch.0.saturating_add(1)),
        partition_epoch: 0,
        ..Default::default()
    })
}

#[cfg(test)]
mod tests;
