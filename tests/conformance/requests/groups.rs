//! Requests about groups in every version, while the groups change their states. Ottla's responses are compared with
//! Kafka's. In [`classic`] groups a member assigns the partitions, in [`consumer`] groups the broker does (KIP-848).

mod classic;
mod consumer;

use bytes::Bytes;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    DeleteGroupsRequest, DescribeGroupsRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest,
    ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, RequestKind, ResponseKind,
    SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::topics::created;
use super::{RequestCase, answered, case, sent, text, topic};

/// The name of the topic with two partitions that the members of all groups in these tests read.
const TOPIC: &str = "grouped";

pub fn cases() -> Vec<RequestCase> {
    let mut cases = vec![created(TOPIC, 2, &[])];
    cases.extend(classic::cases());
    cases.extend(consumer::cases());
    cases.extend([
        case("list all groups", 0..=5, |_, _| list("", "")),
        case("list a state in other letters", 4..=5, |_, _| list(" emptY ", "")),
        case("list a state that there is not", 4..=5, |_, _| list("bogus", "")),
        case("list a type in other letters", 5..=5, |_, _| list("", "Consumer")),
        case("list a type that there is not", 5..=5, |_, _| list("", "bogus")),
    ]);
    cases
}

/// Sorts the groups and members in a response, because the compared brokers may return them in any order.
pub fn sorted(response: ResponseKind) -> ResponseKind {
    match response {
        ResponseKind::ListGroups(mut listed) => {
            listed.groups.sort_by_key(|group| group.group_id.to_string());
            ResponseKind::ListGroups(listed)
        }
        ResponseKind::DescribeGroups(mut described) => {
            described.groups.sort_by_key(|group| group.group_id.to_string());
            described
                .groups
                .iter_mut()
                .for_each(|group| group.members.sort_by_key(|member| member.member_assignment.len()));
            ResponseKind::DescribeGroups(described)
        }
        ResponseKind::ConsumerGroupDescribe(mut described) => {
            described.groups.sort_by_key(|group| group.group_id.to_string());
            ResponseKind::ConsumerGroupDescribe(described)
        }
        ResponseKind::DeleteGroups(mut deleted) => {
            deleted.results.sort_by_key(|group| group.group_id.to_string());
            ResponseKind::DeleteGroups(deleted)
        }
        ResponseKind::OffsetCommit(mut committed) => {
            committed.topics.iter_mut().for_each(|topic| topic.partitions.sort_by_key(|it| it.partition_index));
            ResponseKind::OffsetCommit(committed)
        }
        ResponseKind::OffsetDelete(mut deleted) => {
            deleted.topics.iter_mut().for_each(|topic| topic.partitions.sort_by_key(|it| it.partition_index));
            ResponseKind::OffsetDelete(deleted)
        }
        other => other,
    }
}

fn list(state: &str, kind: &str) -> RequestKind {
    let filter = |wanted: &str| Some(text(wanted)).filter(|wanted| !wanted.is_empty()).into_iter().collect();
    RequestKind::ListGroups(
        ListGroupsRequest::default().with_states_filter(filter(state)).with_types_filter(filter(kind)),
    )
}

fn group(name: &str) -> GroupId {
    GroupId(text(name))
}

/// The identity of a group's member, as most of its requests contain it: the group, the member id, the instance id, and
/// the generation or epoch.
struct GroupMember {
    group: &'static str,
    member: StrBytes,
    instance: Option<&'static str>,
    /// The generation of a classic group, or the epoch of a member in a consumer group (KIP-848).
    epoch: i32,
}

fn who(group: &'static str, member: &StrBytes, epoch: i32) -> GroupMember {
    GroupMember { group, member: member.clone(), instance: None, epoch }
}

impl GroupMember {
    /// Returns the member's identity with the group instance id `instance`, which makes the member static (KIP-345).
    fn named(self, instance: &'static str) -> GroupMember {
        GroupMember { instance: Some(instance), ..self }
    }

    /// Returns the request with which the member joins its group (JoinGroup). `kind` is the protocol type, such as
    /// `consumer`. All `protocols` have the same metadata, a subscription to [`TOPIC`].
    fn join(self, kind: &str, protocols: &[&str]) -> RequestKind {
        let mut subscription = vec![0, 0, 0, 0, 0, 1, 0, TOPIC.len() as u8];
        subscription.extend(TOPIC.bytes());
        subscription.extend([0xff; 4]);
        let protocol = |name: &&str| {
            JoinGroupRequestProtocol::default().with_name(text(name)).with_metadata(subscription.clone().into())
        };
        let request = JoinGroupRequest::default()
            .with_group_id(group(self.group))
            .with_member_id(self.member)
            .with_group_instance_id(self.instance.map(text))
            .with_session_timeout_ms(30_000)
            .with_rebalance_timeout_ms(10_000)
            .with_protocol_type(text(kind))
            .with_protocols(protocols.iter().map(protocol).collect());
        RequestKind::JoinGroup(request)
    }

    /// Returns the member's SyncGroup request. It assigns the byte 1 to the member with the id `to`, or nothing for
    /// `None`. `protocol` has the type and the name of the group's protocol.
    fn sync(self, protocol: Option<(&str, &str)>, to: Option<StrBytes>) -> RequestKind {
        let given =
            |to| SyncGroupRequestAssignment::default().with_member_id(to).with_assignment(Bytes::from_static(&[1]));
        let request = SyncGroupRequest::default()
            .with_group_id(group(self.group))
            .with_member_id(self.member)
            .with_group_instance_id(self.instance.map(text))
            .with_generation_id(self.epoch)
            .with_protocol_type(protocol.map(|(kind, _)| text(kind)))
            .with_protocol_name(protocol.map(|(_, name)| text(name)))
            .with_assignments(to.into_iter().map(given).collect());
        RequestKind::SyncGroup(request)
    }

    fn heartbeat(self) -> RequestKind {
        let request = HeartbeatRequest::default()
            .with_group_id(group(self.group))
            .with_member_id(self.member)
            .with_group_instance_id(self.instance.map(text))
            .with_generation_id(self.epoch);
        RequestKind::Heartbeat(request)
    }

    /// Returns the member's request to commit offsets for the topic `name` (OffsetCommit). `offsets` has pairs of a
    /// partition and an offset.
    fn commit(self, name: &str, offsets: &[(i32, i64)]) -> RequestKind {
        self.commit_with(name, offsets, "")
    }

    fn commit_with(self, name: &str, offsets: &[(i32, i64)], metadata: &str) -> RequestKind {
        let partition = |&(index, offset): &(i32, i64)| {
            OffsetCommitRequestPartition::default()
                .with_partition_index(index)
                .with_committed_offset(offset)
                .with_committed_metadata(Some(text(metadata)))
        };
        let partitions = offsets.iter().map(partition).collect();
        let request = OffsetCommitRequest::default()
            .with_group_id(group(self.group))
            .with_member_id(self.member)
            .with_group_instance_id(self.instance.map(text))
            .with_generation_id_or_member_epoch(self.epoch)
            .with_topics(vec![OffsetCommitRequestTopic::default().with_name(topic(name)).with_partitions(partitions)]);
        RequestKind::OffsetCommit(request)
    }

    /// Returns the request for the offsets that the member's group has committed for the topic `name`, or for all
    /// topics with `None`. The request (OffsetFetch) is valid from version 8 on.
    fn fetch(self, name: Option<&str>) -> RequestKind {
        let of = |name| OffsetFetchRequestTopics::default().with_name(topic(name)).with_partition_indexes(vec![0, 1]);
        let asked = OffsetFetchRequestGroup::default()
            .with_group_id(group(self.group))
            .with_member_id(Some(self.member).filter(|member| !member.is_empty()))
            .with_member_epoch(self.epoch)
            .with_topics(name.map(|name| vec![of(name)]));
        RequestKind::OffsetFetch(OffsetFetchRequest::default().with_groups(vec![asked]))
    }

    /// Returns the request with which the member leaves its group (LeaveGroup). The request is valid from version 3 on.
    fn leave(self) -> RequestKind {
        leave(self.group, &[(self.member, self.instance)])
    }
}

/// Returns a request for the offsets that the group `of` has committed for the topic `name`, or for all topics with
/// `None`. The request (OffsetFetch) is valid up to version 7.
fn fetch_one(of: &str, name: Option<&str>) -> RequestKind {
    let topics = |name| OffsetFetchRequestTopic::default().with_name(topic(name)).with_partition_indexes(vec![0, 1]);
    let request =
        OffsetFetchRequest::default().with_group_id(group(of)).with_topics(name.map(|name| vec![topics(name)]));
    RequestKind::OffsetFetch(request)
}

fn leave(of: &str, members: &[(StrBytes, Option<&'static str>)]) -> RequestKind {
    let identity = |(member, instance): &(StrBytes, Option<&str>)| {
        MemberIdentity::default().with_member_id(member.clone()).with_group_instance_id(instance.map(text))
    };
    let members = members.iter().map(identity).collect();
    RequestKind::LeaveGroup(LeaveGroupRequest::default().with_group_id(group(of)).with_members(members))
}

fn describe(version: i16, groups: &[&str]) -> RequestKind {
    let request = DescribeGroupsRequest::default()
        .with_groups(groups.iter().map(|name| group(name)).collect())
        .with_include_authorized_operations(version >= 3);
    RequestKind::DescribeGroups(request)
}

fn delete(groups: &[&str]) -> RequestKind {
    let names = groups.iter().map(|name| group(name)).collect();
    RequestKind::DeleteGroups(DeleteGroupsRequest::default().with_groups_names(names))
}

/// Returns a request to delete the offsets that the group `of` has committed for partitions 0 and 7 of [`TOPIC`]
/// (OffsetDelete). Partition 7 doesn't exist.
fn forget(of: &str) -> RequestKind {
    let partition = |index| OffsetDeleteRequestPartition::default().with_partition_index(index);
    let partitions = [0, 7].map(partition).to_vec();
    let topics = vec![OffsetDeleteRequestTopic::default().with_name(topic(TOPIC)).with_partitions(partitions)];
    RequestKind::OffsetDelete(OffsetDeleteRequest::default().with_group_id(group(of)).with_topics(topics))
}
