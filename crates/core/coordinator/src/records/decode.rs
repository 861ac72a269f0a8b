//! Decodes records of `__consumer_offsets` in every version that Kafka has ever written.

use std::collections::BTreeSet;

use wire::{Array, Message, Reader};

use super::key_and_value::{DecodeError, EncodedOffsetsRecordValue, group, group_and};
use super::schemas::{
    ClassicMember, ConsumerGroupMetadataValue, CurrentAssignmentValue, GroupMember, GroupMetadataValue, KeptOffsetKey,
    MemberMetadataValue, MemberTargetAssignmentValue, OffsetCommitKey, OffsetCommitValue, RegularExpressionValue,
    TargetAssignmentEpochValue, TopicPartitions,
};
use super::share::ShareRecord;
use super::streams::StreamsRecord;
use super::{
    ClassicMemberMetadata, ConsumerGroupMemberMetadata, ConsumerGroupMetadata, CurrentMemberAssignment, GroupMetadata,
    MemberMetadata, OffsetCommit, PartitionEpochs, Partitions, Record, ResolvedRegularExpression,
    TargetAssignmentMetadata,
};

impl Record {
    /// Decodes a record of `__consumer_offsets` from its key and value; a missing value means a tombstone. Returns
    /// `None` for types that this crate does not use. Ignores bytes after the last field, as Kafka does.
    ///
    /// # Errors
    /// The bytes are damaged, or a later version of Kafka wrote them.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Option<Record>, DecodeError> {
        let mut reader = Reader::new(key);
        let kind = reader.field("kind", 0).map_err(DecodeError::Key)?;
        let key = &mut reader;
        Ok(Some(match kind {
            // Kafka has written the same key with both numbers.
            0 | 1 => offset_commit(key, EncodedOffsetsRecordValue { kind, bytes: value })?,
            2 => {
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(4, 4, group_metadata)?;
                Record::GroupMetadata { group: group(key)?, value }
            }
            3 => {
                let read = |value: ConsumerGroupMetadataValue| ConsumerGroupMetadata {
                    epoch: value.epoch,
                    metadata_hash: value.metadata_hash,
                };
                Record::ConsumerGroupMetadata {
                    group: group(key)?,
                    value: EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, read)?,
                }
            }
            5 => {
                let (group, member) = group_and(key)?;
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, member_metadata)?;
                Record::ConsumerGroupMemberMetadata { group, member, value }
            }
            6 => {
                let read = |value: TargetAssignmentEpochValue| TargetAssignmentMetadata {
                    assignment_epoch: value.assignment_epoch,
                    assignment_timestamp: value.assignment_timestamp,
                };
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, read)?;
                Record::ConsumerGroupTargetAssignmentMetadata { group: group(key)?, value }
            }
            7 => {
                let (group, member) = group_and(key)?;
                let read = |value: MemberTargetAssignmentValue<'_>| partitions(value.topic_partitions);
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, read)?;
                Record::ConsumerGroupTargetAssignmentMember { group, member, value }
            }
            8 => {
                let (group, member) = group_and(key)?;
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, current_assignment)?;
                Record::ConsumerGroupCurrentMemberAssignment { group, member, value }
            }
            16 => {
                let (group, regex) = group_and(key)?;
                let value = EncodedOffsetsRecordValue { kind, bytes: value }.read(0, 0, regular_expression)?;
                Record::ConsumerGroupRegularExpression { group, regex, value }
            }
            10..=15 => return Ok(ShareRecord::decode(kind, key, value)?.map(Record::Share)),
            17..=23 => return Ok(StreamsRecord::decode(kind, key, value)?.map(Record::Streams)),
            20_000 => kept_offset(key, EncodedOffsetsRecordValue { kind, bytes: value })?,
            _ => return Ok(None),
        }))
    }
}

fn offset_commit(key: &mut Reader<'_>, value: EncodedOffsetsRecordValue<'_>) -> Result<Record, DecodeError> {
    let key = OffsetCommitKey::decode(key, 0).map_err(DecodeError::Key)?;
    let value = value.read(4, 4, committed_offset)?;
    Ok(Record::OffsetCommit { group: key.group.into(), topic: key.topic.into(), partition: key.partition, value })
}

fn kept_offset(key: &mut Reader<'_>, value: EncodedOffsetsRecordValue<'_>) -> Result<Record, DecodeError> {
    let KeptOffsetKey { group, topic_id, partition } = KeptOffsetKey::decode(key, 0).map_err(DecodeError::Key)?;
    Ok(Record::KeptOffset { group: group.into(), topic_id, partition, value: value.read(4, 4, committed_offset)? })
}

fn committed_offset(value: OffsetCommitValue<'_>) -> OffsetCommit {
    OffsetCommit {
        offset: value.offset,
        leader_epoch: value.leader_epoch,
        metadata: value.metadata.into(),
        commit_timestamp: value.commit_timestamp,
        expire_timestamp: Some(value.expire_timestamp).filter(|at| *at != -1),
        topic_id: value.topic_id,
        log_epoch: value.log_epoch,
    }
}

fn group_metadata(value: GroupMetadataValue<'_>) -> GroupMetadata {
    GroupMetadata {
        protocol_type: value.protocol_type.into(),
        generation: value.generation,
        protocol: value.protocol.map(Into::into),
        leader: value.leader.map(Into::into),
        current_state_timestamp: value.current_state_timestamp,
        members: value.members.iter().map(group_member).collect(),
    }
}

/// Converts a member in a classic group's record. Version 0 has no rebalance timeout; the session timeout serves as
/// both.
fn group_member(member: GroupMember<'_>) -> MemberMetadata {
    let rebalance_timeout = match member.rebalance_timeout {
        -1 => member.session_timeout,
        timeout => timeout,
    };
    MemberMetadata {
        member_id: member.member_id.into(),
        instance_id: member.group_instance_id.map(Into::into),
        client_id: member.client_id.into(),
        client_host: member.client_host.into(),
        rebalance_timeout,
        session_timeout: member.session_timeout,
        subscription: member.subscription.into(),
        assignment: member.assignment.into(),
    }
}

fn member_metadata(value: MemberMetadataValue<'_>) -> ConsumerGroupMemberMetadata {
    ConsumerGroupMemberMetadata {
        instance_id: value.instance_id.map(Into::into),
        rack_id: value.rack_id.map(Into::into),
        client_id: value.client_id.into(),
        client_host: value.client_host.into(),
        subscribed_topic_names: value.subscribed_topic_names.iter().map(Into::into).collect(),
        subscribed_topic_regex: value.subscribed_topic_regex.map(Into::into),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        server_assignor: value.server_assignor.map(Into::into),
        classic: value.classic.0.map(classic_member),
    }
}

fn classic_member(classic: ClassicMember<'_>) -> ClassicMemberMetadata {
    let protocols = classic.supported_protocols.iter();
    ClassicMemberMetadata {
        session_timeout_ms: classic.session_timeout_ms,
        supported_protocols: protocols.map(|protocol| (protocol.name.into(), protocol.metadata.into())).collect(),
    }
}

fn current_assignment(value: CurrentAssignmentValue<'_>) -> CurrentMemberAssignment {
    let mut epochs = PartitionEpochs::new();
    for topic in value.assigned.iter().chain(value.pending_revocation.iter()).filter(|topic| !topic.epochs.is_empty()) {
        epochs.entry(topic.topic_id).or_default().extend(topic.partitions.iter().zip(topic.epochs.iter()));
    }
    CurrentMemberAssignment {
        epochs,
        member_epoch: value.member_epoch,
        previous_member_epoch: value.previous_member_epoch,
        state: value.state,
        assigned: partitions(value.assigned),
        pending_revocation: partitions(value.pending_revocation),
    }
}

fn regular_expression(value: RegularExpressionValue<'_>) -> ResolvedRegularExpression {
    ResolvedRegularExpression {
        topics: value.topics.iter().map(Into::into).collect(),
        version: value.version,
        timestamp: value.timestamp,
    }
}

fn partitions(topics: Array<'_, TopicPartitions<'_>>) -> Partitions {
    let mut all = Partitions::new();
    for topic in &topics {
        let partitions: &mut BTreeSet<i32> = all.entry(topic.topic_id).or_default();
        partitions.extend(&topic.partitions);
    }
    all
}
