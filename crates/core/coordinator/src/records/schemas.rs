//! The fields of the records of `__consumer_offsets` in Kafka's order, with the versions that have them.
//!
//! Keys have a single version. The values of classic groups have several versions, those of consumer groups (KIP-848)
//! one.

use record::Uuid;
use wire::{Array, DecodeError, Field, Message, Reader, Writer};

/// The key of a committed offset (record types 0 and 1).
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct OffsetCommitKey<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub partition: i32,
}

/// The key of a committed offset of a deleted topic (record type 20000). The value is that of a committed offset.
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct KeptOffsetKey<'a> {
    pub group: &'a str,
    pub topic_id: Uuid,
    pub partition: i32,
}

/// The key of a record about a group as a whole (record types 2, 3 and 6).
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct GroupKey<'a> {
    pub group: &'a str,
}

/// The key of a record about a part of a consumer group (record types 5, 7, 8 and 16). `name` is a member id, for type
/// 16 a regular expression.
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct GroupMemberOrRegexKey<'a> {
    pub group: &'a str,
    pub name: &'a str,
}

/// The value of a committed offset (record types 0 and 1) in versions 0 to 4; flexible from version 4 on.
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct OffsetCommitValue<'a> {
    pub offset: i64,
    #[kafka(versions = 3.., default = -1)]
    pub leader_epoch: i32,
    pub metadata: &'a str,
    pub commit_timestamp: i64,
    #[kafka(versions = 1..=1, default = -1)]
    pub expire_timestamp: i64,
    #[kafka(versions = 4.., tag = 0)]
    pub topic_id: Uuid,
    #[kafka(versions = 4.., tag = 20000, default = -1)]
    pub log_epoch: i32,
}

/// The value of a classic group (record type 2) in versions 0 to 4; flexible from version 4 on.
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct GroupMetadataValue<'a> {
    pub protocol_type: &'a str,
    pub generation: i32,
    pub protocol: Option<&'a str>,
    pub leader: Option<&'a str>,
    #[kafka(versions = 2.., default = -1)]
    pub current_state_timestamp: i64,
    pub members: Array<'a, GroupMember<'a>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct GroupMember<'a> {
    pub member_id: &'a str,
    #[kafka(versions = 3..)]
    pub group_instance_id: Option<&'a str>,
    pub client_id: &'a str,
    pub client_host: &'a str,
    #[kafka(versions = 1.., default = -1)]
    pub rebalance_timeout: i32,
    pub session_timeout: i32,
    pub subscription: &'a [u8],
    pub assignment: &'a [u8],
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct ConsumerGroupMetadataValue {
    pub epoch: i32,
    #[kafka(tag = 0)]
    pub metadata_hash: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct MemberMetadataValue<'a> {
    pub instance_id: Option<&'a str>,
    pub rack_id: Option<&'a str>,
    pub client_id: &'a str,
    pub client_host: &'a str,
    pub subscribed_topic_names: Array<'a, &'a str>,
    pub subscribed_topic_regex: Option<&'a str>,
    #[kafka(default = -1)]
    pub rebalance_timeout_ms: i32,
    pub server_assignor: Option<&'a str>,
    #[kafka(tag = 0)]
    pub classic: NullableClassicMemberSchema<'a>,
}

/// The data of a consumer group's member that uses the classic protocol; `None` for the consumer protocol. The record
/// stores them in a tagged field. If the field is missing, the member uses the classic protocol, with default values.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct NullableClassicMemberSchema<'a>(pub Option<ClassicMember<'a>>);

impl Default for NullableClassicMemberSchema<'_> {
    fn default() -> Self {
        NullableClassicMemberSchema(Some(ClassicMember::default()))
    }
}

impl<'a> Field<'a> for NullableClassicMemberSchema<'a> {
    fn read(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        match r.unsigned_varint()? {
            0 => Ok(NullableClassicMemberSchema(None)),
            _ => ClassicMember::decode(r, version).map(|member| NullableClassicMemberSchema(Some(member))),
        }
    }

    fn write(&self, w: &mut Writer<'_>, version: i16) {
        w.unsigned_varint(u32::from(self.0.is_some()));
        if let Some(member) = &self.0 {
            member.encode(w, version);
        }
    }
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct ClassicMember<'a> {
    pub session_timeout_ms: i32,
    pub supported_protocols: Array<'a, ClassicProtocol<'a>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct ClassicProtocol<'a> {
    pub name: &'a str,
    pub metadata: &'a [u8],
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct TargetAssignmentEpochValue {
    pub assignment_epoch: i32,
    #[kafka(tag = 0)]
    pub assignment_timestamp: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct MemberTargetAssignmentValue<'a> {
    pub topic_partitions: Array<'a, TopicPartitions<'a>>,
}

/// Partitions of one topic that belong to a member. `epochs` has the member epoch in which the member got each
/// partition, or is empty (KIP-1251).
#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct TopicPartitions<'a> {
    pub topic_id: Uuid,
    pub partitions: Array<'a, i32>,
    #[kafka(tag = 0)]
    pub epochs: Array<'a, i32>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct CurrentAssignmentValue<'a> {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    pub state: i8,
    pub assigned: Array<'a, TopicPartitions<'a>>,
    pub pending_revocation: Array<'a, TopicPartitions<'a>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub(super) struct RegularExpressionValue<'a> {
    pub topics: Array<'a, &'a str>,
    pub version: i64,
    pub timestamp: i64,
}
