//! The records of `__consumer_offsets` in Kafka's format, which Kafka's tools can read.
//!
//! A key begins with the record's type as an `i16`, a value with its version as an `i16`. A record without a value is a
//! tombstone: it removes the state that earlier records with the same key described.

mod assignment;
mod decode;
mod encode;
pub(crate) mod key_and_value;
mod schemas;
mod serde_trait;
pub mod share;
pub mod streams;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use record::TopicId;

pub use assignment::{Partitions, TargetAssignmentMetadata};
pub(crate) use encode::BATCH_OVERHEAD;
pub use key_and_value::{DecodeError, EncodedRecord};
pub use serde_trait::StoredRecord;

/// The member epoch in which its owner got each partition, by topic id and partition number.
pub type PartitionEpochs = BTreeMap<TopicId, BTreeMap<i32, i32>>;

/// A record of `__consumer_offsets` with its key and value. The value `None` stands for a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// The committed offset of one partition (record types 0 and 1).
    OffsetCommit {
        group: Arc<str>,
        /// The name of the topic whose offset is committed.
        topic: Arc<str>,
        /// The number of the partition whose offset is committed.
        partition: i32,
        /// The committed offset; `None` removes it.
        value: Option<OffsetCommit>,
    },
    /// The committed offset of one partition of a deleted topic, kept for an undelete (record type 20000). Only Ottla
    /// has this type; Kafka and earlier releases skip it.
    KeptOffset {
        group: Arc<str>,
        /// The id that the deleted topic had.
        topic_id: TopicId,
        /// The number of the partition whose offset is kept.
        partition: i32,
        /// The committed offset; `None` removes it.
        value: Option<OffsetCommit>,
    },
    /// A classic group that is stable or empty (record type 2).
    GroupMetadata {
        group: Arc<str>,
        /// The state of the group with all members; `None` removes the group.
        value: Option<GroupMetadata>,
    },
    /// The group epoch of a consumer group (record type 3, KIP-848). The tombstone removes the group.
    ConsumerGroupMetadata {
        group: Arc<str>,
        /// The group epoch; `None` removes the group.
        value: Option<ConsumerGroupMetadata>,
    },
    /// The subscription and settings of a consumer group's member (record type 5).
    ConsumerGroupMemberMetadata {
        group: Arc<str>,
        member: Arc<str>,
        /// The member's subscription and settings; `None` removes the member.
        value: Option<ConsumerGroupMemberMetadata>,
    },
    /// The epoch of a consumer group's target assignment (record type 6).
    ConsumerGroupTargetAssignmentMetadata {
        group: Arc<str>,
        /// The epoch and time of the target assignment; `None` removes them.
        value: Option<TargetAssignmentMetadata>,
    },
    /// The partitions that a member of a consumer group is to own (record type 7).
    ConsumerGroupTargetAssignmentMember {
        group: Arc<str>,
        member: Arc<str>,
        /// The partitions that the member is to own; `None` removes them.
        value: Option<Partitions>,
    },
    /// The partitions that a member of a consumer group owns (record type 8).
    ConsumerGroupCurrentMemberAssignment {
        group: Arc<str>,
        member: Arc<str>,
        /// The member's partitions, epoch and state; `None` removes them.
        value: Option<CurrentMemberAssignment>,
    },
    /// The topics that match a regular expression in a subscription (record type 16).
    ConsumerGroupRegularExpression {
        group: Arc<str>,
        /// The regular expression by which members subscribe to topics.
        regex: Arc<str>,
        /// The names of the matching topics; `None` removes them.
        value: Option<ResolvedRegularExpression>,
    },
    /// A part of a share group (record types 10 to 15, KIP-932).
    Share(share::ShareRecord),
    /// A part of a streams group (record types 17 to 23, KIP-1071).
    Streams(streams::StreamsRecord),
}

/// The committed offset of a group in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetCommit {
    /// The offset of the next record to read.
    pub offset: i64,
    /// The leader epoch of the last record that the group has read; -1 if unknown.
    pub leader_epoch: i32,
    /// The text that the client committed with the offset.
    pub metadata: Arc<str>,
    /// The time at which the offset was committed, in milliseconds since 1970.
    pub commit_timestamp: i64,
    /// The time at which the offset expires, in milliseconds since 1970. Clients could choose it until version 4 of
    /// OffsetCommit; `None` if the broker's retention time decides.
    pub expire_timestamp: Option<i64>,
    /// The id of the topic that the offset belongs to; zero if unknown.
    pub topic_id: TopicId,
    /// The leader epoch of the partition at the time of the commit, an extension of Ottla. It is -1 if unknown, and for
    /// an offset that was ahead of the records.
    pub log_epoch: i32,
}

/// The state of a classic group, as its record in `__consumer_offsets` contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetadata {
    /// The protocol type of the group, such as `consumer`; empty for a group that never had members.
    pub protocol_type: Arc<str>,
    /// The number of the group's current generation, one higher after each rebalance.
    pub generation: i32,
    /// The protocol that the members agreed on, such as the assignor `range`; `None` if the group has none.
    pub protocol: Option<Arc<str>>,
    /// The id of the member that computes the assignments; `None` if the group has none.
    pub leader: Option<Arc<str>>,
    /// The time at which the group entered its current state, in milliseconds since 1970; -1 if unknown.
    pub current_state_timestamp: i64,
    /// The members of the group with their subscriptions and assignments.
    pub members: Vec<MemberMetadata>,
}

/// A member of a classic group, as the group's record in `__consumer_offsets` contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberMetadata {
    /// The id that the coordinator gave to the member.
    pub member_id: Arc<str>,
    /// The `group.instance.id` in the configuration of a static member; `None` for a dynamic member.
    pub instance_id: Option<Arc<str>>,
    /// The `client.id` in the configuration of the member.
    pub client_id: Arc<str>,
    /// The IP address of the member, with a slash in front, as in `/10.0.0.7`.
    pub client_host: Arc<str>,
    /// The time that a rebalance waits for the member to rejoin, in milliseconds.
    pub rebalance_timeout: i32,
    /// The time without a heartbeat after which the member is removed, in milliseconds.
    pub session_timeout: i32,
    /// The member's subscription, encoded in the format of the group's protocol.
    pub subscription: Arc<[u8]>,
    /// The member's assignment, encoded in the format of the group's protocol.
    pub assignment: Arc<[u8]>,
}

/// The epoch of a consumer group, as its record in `__consumer_offsets` contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerGroupMetadata {
    /// The group epoch, which rises with each change of the members or their subscriptions.
    pub epoch: i32,
    /// The hash of the subscribed topics, by which the group notices their changes; 0 without topics.
    pub metadata_hash: i64,
}

/// The subscription and settings of a consumer group's member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerGroupMemberMetadata {
    /// The `group.instance.id` in the configuration of a static member; `None` for a dynamic member.
    pub instance_id: Option<Arc<str>>,
    /// The `client.rack` in the configuration of the member; `None` if it has none.
    pub rack_id: Option<Arc<str>>,
    /// The `client.id` in the configuration of the member.
    pub client_id: Arc<str>,
    /// The IP address of the member, with a slash in front, as in `/10.0.0.7`.
    pub client_host: Arc<str>,
    /// The names of the topics that the member subscribes to, without those that match its regular expression.
    pub subscribed_topic_names: Vec<Arc<str>>,
    /// The regular expression by which the member subscribes to topics; `None` if the member never sent one.
    pub subscribed_topic_regex: Option<Arc<str>>,
    /// The time in which the member must give up partitions, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The name of the assignor that the member requests, `uniform` or `range`; `None` if it requests none.
    pub server_assignor: Option<Arc<str>>,
    /// The protocols and the session timeout of a member with the classic protocol; `None` for the consumer protocol.
    pub classic: Option<ClassicMemberMetadata>,
}

/// The protocols and the session timeout that a member with the classic protocol sent to a consumer group in JoinGroup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicMemberMetadata {
    /// The time without a heartbeat after which the member is removed, in milliseconds.
    pub session_timeout_ms: i32,
    /// The names of the protocols that the member supports, such as assignors, each with the member's subscription in
    /// its format.
    pub supported_protocols: Vec<(Arc<str>, Arc<[u8]>)>,
}

/// The partitions that a member of a consumer group owns, with its epoch and state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CurrentMemberAssignment {
    /// The member epoch, which reaches the group epoch when the member has its target assignment.
    pub member_epoch: i32,
    /// The member epoch before the current one. Requests may still contain it, because the response with the new one
    /// may be lost.
    pub previous_member_epoch: i32,
    /// The progress of the member towards its target assignment, as Kafka's number for the state.
    pub state: i8,
    /// The partitions that the member may read.
    pub assigned: Partitions,
    /// The partitions that the member must give up. It has not yet confirmed that it stopped reading them.
    pub pending_revocation: Partitions,
    /// The member epochs in which the member got its partitions (KIP-1251). If the epoch of any partition of a topic is
    /// unknown, the record has no epochs for the topic.
    pub epochs: PartitionEpochs,
}

impl CurrentMemberAssignment {
    /// Sets the epochs in which the member got its partitions. `epoch` returns the epoch for a topic and partition.
    pub(crate) fn set_partition_epochs(&mut self, epoch: impl Fn(&TopicId, i32) -> i32) {
        self.epochs = PartitionEpochs::new();
        for (topic, partitions) in self.assigned.iter().chain(&self.pending_revocation).filter(|(_, of)| !of.is_empty())
        {
            let dated = partitions.iter().map(|partition| (*partition, epoch(topic, *partition)));
            self.epochs.entry(*topic).or_default().extend(dated);
        }
    }
}

/// The topics that match a regular expression by which members subscribe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedRegularExpression {
    /// The names of the topics that match the regular expression.
    pub topics: BTreeSet<Arc<str>>,
    /// The index in the metadata log of the last change that the coordinator knew when it computed `topics`.
    pub version: i64,
    /// The time at which the coordinator computed `topics`, the topics that match the regular expression, in
    /// milliseconds since
    /// 1970. A later computation with the same result does not change it.
    pub timestamp: i64,
}
