//! Decides on what brokers report of their work in the store of tiered storage (ADR 44).

use record::{LeaderEpoch, Offset, TopicId, Uuid};

use super::create_topics::{self, CreateTopics};
use super::kept_topics;
use crate::controller_rejection::Refusal;
use crate::decide::decision::ControllerDecision;
use crate::image::Image;
use crate::records::{PartitionOrigin, Record, RemoteStoreRecord, RemoveRemoteLogRecord, TopicOriginRecord};

/// A change of the cluster's remote logs. Each can be repeated.
#[derive(Debug, Clone)]
pub enum AlterRemoteLogs {
    /// Names the store by the id in its marker, unless the cluster has a store.
    UseStore(Uuid),
    /// Makes the deletion of this remote log's topic final, so that no undelete races with the removal of its objects.
    Expire(Uuid),
    /// Removes this remote log, which has no topic and no objects.
    Forget(Uuid),
    /// Creates one tiered topic whose partitions begin with these log end offsets and leader epochs.
    Attach(CreateTopics, Vec<(Offset, LeaderEpoch)>),
}

pub(crate) fn decide(image: &Image, intent: &AlterRemoteLogs) -> Result<ControllerDecision<()>, Refusal> {
    let logs = image.remote_logs();
    let topic_of = |id: &Uuid| logs.by_id(*id).map(|log| log.topic_id);
    let records = match intent {
        AlterRemoteLogs::UseStore(id) if logs.store.is_none() && !logs.is_empty() => {
            vec![RemoteStoreRecord { id: *id }.into()]
        }
        AlterRemoteLogs::Expire(id) => kept_topics::discard(image, topic_of(id).as_slice()).records,
        AlterRemoteLogs::Forget(id) if logs.by_id(*id).is_some() && !image.uses_remote_log(*id) => {
            vec![RemoveRemoteLogRecord { id: *id }.into()]
        }
        AlterRemoteLogs::Attach(creation, partitions) => attach(image, creation, partitions)?,
        AlterRemoteLogs::UseStore(_) | AlterRemoteLogs::Forget(_) => Vec::new(),
    };
    Ok(ControllerDecision { records, reply: () })
}

fn attach(image: &Image, creation: &CreateTopics, starts: &[(Offset, LeaderEpoch)]) -> Result<Vec<Record>, Refusal> {
    let topic_id = creation.topics.first().map(|topic| topic.id).filter(|id| *id != TopicId::ZERO);
    let topic_id = topic_id.ok_or_else(|| Refusal::InvalidRequest("A new topic needs an id of its own.".into()))?;
    // The broker repeats a request whose response was lost.
    if image.topic_by_id(topic_id).is_some() || image.remote_logs().by_id(topic_id).is_some() {
        return Ok(Vec::new());
    }
    let ControllerDecision { mut records, reply } = create_topics::decide(image, creation)?;
    reply.into_iter().try_for_each(|created| created.result.map(drop))?;
    let partitions = records.iter_mut().filter_map(|record| match record {
        Record::Partition(partition) => Some(partition),
        _ => None,
    });
    partitions.zip(starts).for_each(|(partition, (_, epoch))| partition.leader_epoch = *epoch);
    // With an origin, the producer ids of the other cluster don't count for producers of this one.
    let partitions = starts.iter().map(|(end, _)| PartitionOrigin { end: *end, holders: Vec::new() }).collect();
    records.push(TopicOriginRecord { topic_id, partitions, ..Default::default() }.into());
    Ok(records)
}
