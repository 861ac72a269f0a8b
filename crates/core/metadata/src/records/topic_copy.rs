//! Ottla's records about deleted topics that can be undeleted, and about topics that began as a copy (ADR 27).

use std::sync::Arc;

use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};
use wire::Message;

/// A deleted topic whose logs the brokers keep, with everything that an undelete needs.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct KeptTopicRecord {
    /// The id that the topic had.
    pub topic_id: TopicId,
    /// The name that the topic had. Other topics may have the name too.
    pub name: Arc<str>,
    /// The time of the deletion, in milliseconds since 1970.
    pub deleted_ms: i64,
    /// The time from which nothing of the topic is kept, in milliseconds since 1970. No record announces the expiry.
    pub expires_ms: i64,
    /// The configs that were set for the topic.
    pub configs: Vec<KeptConfig>,
    /// The partitions of the topic, sorted by partition number.
    pub partitions: Vec<KeptPartition>,
    /// `true` if the progress of share groups is kept too; `false` for a topic that 0.16.0 has deleted.
    #[kafka(tag = 0)]
    pub keeps_share_groups: bool,
    /// The ids of the deleted topics that this one continues, the latest first. Coordinators that were unavailable may
    /// still have the progress of groups under them.
    #[kafka(tag = 1)]
    pub former_ids: Vec<TopicId>,
}

impl KeptTopicRecord {
    /// Returns whether the topic is no longer kept at `now_ms`, in milliseconds since 1970.
    pub fn is_expired(&self, now_ms: i64) -> bool {
        now_ms >= self.expires_ms
    }
}

/// One config of a deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct KeptConfig {
    /// The key of the config, such as `retention.ms`.
    pub name: Arc<str>,
    /// The value of the config, as the operator set it.
    pub value: Arc<str>,
}

/// One partition of a deleted topic at the time of the deletion.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct KeptPartition {
    /// The ids of the brokers that had a replica, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The ids of the brokers whose replica had every committed record: those in the ISR and those in the ELR.
    pub in_sync: Vec<BrokerId>,
    /// The ids among `in_sync` that were not in the ISR. These replicas may have missed a DeleteRecords request.
    pub eligible: Vec<BrokerId>,
    /// The id of the last leader, whose log start offset consumers saw; -1 if the partition had no leader.
    pub leader: BrokerId,
    /// The last leader epoch of the partition.
    pub leader_epoch: LeaderEpoch,
}

/// The record that makes the deletion of a kept topic final.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct DiscardKeptTopicRecord {
    /// The id that the topic had.
    pub topic_id: TopicId,
}

/// The origin of a topic that an undelete or a fork has created. The record follows the topic's creation.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct TopicOriginRecord {
    /// The id of the new topic.
    pub topic_id: TopicId,
    /// The id of the topic whose records the new topic began with.
    pub source_id: TopicId,
    /// `true` if the source was deleted. The new topic then gets the committed offsets of the source's groups.
    pub is_undelete: bool,
    /// The partitions that were copied, sorted by partition number.
    pub partitions: Vec<PartitionOrigin>,
    /// The [former ids](KeptTopicRecord::former_ids) of an undeleted source.
    #[kafka(tag = 0)]
    pub former_ids: Vec<TopicId>,
}

impl TopicOriginRecord {
    /// Returns the origin of a partition; `None` for a partition that was added later.
    pub fn partition(&self, index: PartitionIndex) -> Option<&PartitionOrigin> {
        self.partitions.get(usize::try_from(index.0).ok()?)
    }
}

/// The records that a partition began with, and the brokers that had them.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct PartitionOrigin {
    /// The log end offset with which the partition began.
    pub end: Offset,
    /// The ids of the brokers that had staged the whole log. Their replicas were the first ISR.
    pub holders: Vec<BrokerId>,
}
