//! Requests about share groups (KIP-932), most of them wrong. Ottla's responses are compared with Kafka's, without the
//! texts of errors. [`sessions`] has the requests for records, and [`state`] those to the share coordinator.

mod sessions;
mod state;

use wire::Array;
use wire::messages::alter_share_group_offsets::*;
use wire::messages::consumer_group_describe::{ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse};
use wire::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use wire::messages::delete_share_group_offsets::*;
use wire::messages::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse};
use wire::messages::describe_share_group_offsets::*;
use wire::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse};
use wire::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponse};
use wire::messages::share_group_describe::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use wire::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::topics::created;
use super::{Conversation, RequestCase, conversation};
use crate::group_members::{join_share_group, share_heartbeat, share_join};
use crate::wire_calls::{await_coordinators, one, topic_id};

/// The name of the topic with one partition that all share groups in these tests read.
const TOPIC: &str = "queued";
const GROUP: &str = "queue";
/// The name of a classic group, which exists by having committed an offset.
const CLASSIC: &str = "no-queue";

pub fn cases() -> Vec<RequestCase> {
    vec![
        created(TOPIC, 1, &[]),
        conversation(wrong_heartbeats),
        conversation(with_a_member),
        conversation(without_members),
        conversation(sessions::wrong_sessions),
        conversation(sessions::wrong_acknowledgements),
        conversation(state::requests),
    ]
}

/// Returns a response without its positive epochs. They count the steps by which a group gets its partitions, and Ottla
/// takes other steps than Kafka, so that a new member has partitions at once.
fn without_epochs(response: &str) -> String {
    let is_positive = |(_, value): (&str, &str)| !value.starts_with(['0', '-']);
    response.lines().filter(|line| !line.split_once("_epoch: ").is_some_and(is_positive)).collect::<Vec<_>>().join("\n")
}

fn heartbeat(talk: &mut Conversation, name: &str, request: &ShareGroupHeartbeatRequest<'_>) {
    talk.ask(name, 1..=1, request, |frame| without_epochs(&frame.text::<ShareGroupHeartbeatResponse<'_>>()));
}

fn commit(talk: &mut Conversation, name: &str, group_id: &str) {
    let topics =
        one(OffsetCommitRequestTopic { name: TOPIC, partitions: one(Default::default()), ..Default::default() });
    let request = OffsetCommitRequest { group_id, topics, ..Default::default() };
    talk.ask(name, 8..=9, &request, |frame| frame.text::<OffsetCommitResponse<'_>>());
}

fn wrong_heartbeats(talk: &mut Conversation) {
    let topic = topic_id(&mut talk.connection, TOPIC);
    await_coordinators(&mut talk.connection, topic);
    commit(talk, "(commit in a classic group)", CLASSIC);
    let join = || share_join(GROUP, "m", TOPIC);
    for (name, request) in [
        ("join without a group", share_join("", "m", TOPIC)),
        ("join a blank group", share_join(" ", "m", TOPIC)),
        ("join without an id", share_join(GROUP, "", TOPIC)),
        ("join with a long id", share_join(GROUP, "0123456789012345678901234567890123456", TOPIC)),
        ("join without a subscription", share_heartbeat(GROUP, "m", 0)),
        ("join without topics", ShareGroupHeartbeatRequest { subscribed_topic_names: Some(Array::EMPTY), ..join() }),
        ("join with an empty rack", ShareGroupHeartbeatRequest { rack_id: Some(""), ..join() }),
        ("join a classic group", share_join(CLASSIC, "m", TOPIC)),
        ("epoch -2", share_heartbeat(GROUP, "m", -2)),
        ("go on in a group that is missing", share_heartbeat("missing", "m", 3)),
        ("leave a group that is missing", share_heartbeat("missing", "m", -1)),
        ("join for a topic that is missing", share_join("idle", "m", "missing")),
    ] {
        heartbeat(talk, name, &request);
    }
}

fn with_a_member(talk: &mut Conversation) {
    let epoch = join_share_group(&mut talk.connection, GROUP, "m", TOPIC);
    heartbeat(talk, "go on", &share_heartbeat(GROUP, "m", epoch));
    heartbeat(talk, "go on in an epoch to come", &share_heartbeat(GROUP, "m", 99));
    heartbeat(talk, "go on as a stranger", &share_heartbeat(GROUP, "other", epoch));
    heartbeat(talk, "leave as a stranger", &share_heartbeat(GROUP, "other", -1));
    for group in [GROUP, "idle", CLASSIC, "missing", ""] {
        describe(talk, &format!("describe {group:?}"), group);
    }
    let list = ListGroupsRequest { types_filter: one("share"), states_filter: one("stable") };
    talk.ask("ListGroups", 5..=5, &list, |frame| {
        let mut groups = frame.read::<ListGroupsResponse<'_>>().groups.to_vec();
        groups.sort_by_key(|group| group.group_id);
        format!("{groups:#?}")
    });
    let classic = DescribeGroupsRequest { groups: one(GROUP), ..Default::default() };
    talk.ask("DescribeGroups", 5..=6, &classic, |frame| frame.text::<DescribeGroupsResponse<'_>>());
    let consumer = ConsumerGroupDescribeRequest { group_ids: one(GROUP), ..Default::default() };
    talk.ask("ConsumerGroupDescribe", 1..=1, &consumer, |frame| frame.text::<ConsumerGroupDescribeResponse<'_>>());
    commit(talk, "OffsetCommit", GROUP);
    let groups = one(OffsetFetchRequestGroup { group_id: GROUP, topics: None, ..Default::default() });
    let fetch = OffsetFetchRequest { groups, ..Default::default() };
    talk.ask("OffsetFetch", 9..=9, &fetch, |frame| frame.text::<OffsetFetchResponse<'_>>());
    alter(talk, "alter offsets with a member", GROUP, (TOPIC, 0), 0);
    delete_offsets(talk, "delete offsets with a member", GROUP, one(TOPIC));
    delete(talk, "delete with a member", GROUP);
    heartbeat(talk, "leave", &share_heartbeat(GROUP, "m", -1));
}

fn without_members(talk: &mut Conversation) {
    describe(talk, "describe without members", GROUP);
    alter(talk, "alter offsets", GROUP, (TOPIC, 0), 0);
    describe_offsets(talk, "describe all offsets", GROUP, None);
    describe_offsets(talk, "describe offsets", GROUP, Some((TOPIC, 0)));
    // Kafka takes half a minute to describe an unknown partition, so no request asks for one.
    describe_offsets(talk, "describe offsets of an unknown topic", GROUP, Some(("missing", 0)));
    alter(talk, "alter offsets of an unknown topic", GROUP, ("missing", 0), 0);
    alter(talk, "alter offsets of an unknown partition", GROUP, (TOPIC, 9), 0);
    alter(talk, "alter offsets beyond the end", GROUP, (TOPIC, 0), 1000);
    describe_offsets(talk, "describe offsets beyond the end", GROUP, None);
    for group in [CLASSIC, "missing"] {
        describe_offsets(talk, &format!("describe offsets of {group:?}"), group, Some((TOPIC, 0)));
    }
    for group in [CLASSIC, "missing", ""] {
        describe_offsets(talk, &format!("describe all offsets of {group:?}"), group, None);
        delete_offsets(talk, &format!("delete offsets of {group:?}"), group, one(TOPIC));
        alter(talk, &format!("alter offsets of {group:?}"), group, (TOPIC, 0), 0);
    }
    describe(talk, "describe a group that began with its offsets", "missing");
    delete_offsets(talk, "delete offsets of no topic", GROUP, Array::EMPTY);
    delete_offsets(talk, "delete offsets of an unknown topic", GROUP, one("missing"));
    delete_offsets(talk, "delete offsets", GROUP, one(TOPIC));
    delete_offsets(talk, "delete offsets again", GROUP, one(TOPIC));
    describe_offsets(talk, "describe deleted offsets", GROUP, None);
    delete(talk, "delete", GROUP);
    delete(talk, "delete with offsets", "missing");
    describe_offsets(talk, "describe offsets of a deleted group", "missing", Some((TOPIC, 0)));
}

fn describe(talk: &mut Conversation, name: &str, group: &str) {
    let request = ShareGroupDescribeRequest { group_ids: one(group), include_authorized_operations: true };
    talk.ask(name, 1..=1, &request, |frame| without_epochs(&frame.text::<ShareGroupDescribeResponse<'_>>()));
}

fn describe_offsets(talk: &mut Conversation, name: &str, group_id: &str, partition: Option<(&str, i32)>) {
    let topics = partition
        .map(|(topic_name, index)| one(DescribeShareGroupOffsetsRequestTopic { topic_name, partitions: one(index) }));
    let request =
        DescribeShareGroupOffsetsRequest { groups: one(DescribeShareGroupOffsetsRequestGroup { group_id, topics }) };
    talk.ask(name, 0..=1, &request, |frame| frame.text::<DescribeShareGroupOffsetsResponse<'_>>());
}

fn alter(talk: &mut Conversation, name: &str, group_id: &str, partition: (&str, i32), start_offset: i64) {
    let (topic_name, partition_index) = partition;
    let partitions = one(AlterShareGroupOffsetsRequestPartition { partition_index, start_offset });
    let topics = one(AlterShareGroupOffsetsRequestTopic { topic_name, partitions });
    let request = AlterShareGroupOffsetsRequest { group_id, topics };
    talk.ask(name, 0..=0, &request, |frame| frame.text::<AlterShareGroupOffsetsResponse<'_>>());
}

fn delete_offsets<'a>(talk: &mut Conversation, name: &str, group_id: &'a str, topics: Array<'a, &'a str>) {
    let topics = topics.into_iter().map(|topic_name| DeleteShareGroupOffsetsRequestTopic { topic_name }).collect();
    let request = DeleteShareGroupOffsetsRequest { group_id, topics };
    talk.ask(name, 0..=0, &request, |frame| frame.text::<DeleteShareGroupOffsetsResponse<'_>>());
}

fn delete(talk: &mut Conversation, name: &str, group: &str) {
    let request = DeleteGroupsRequest { groups_names: one(group) };
    talk.ask(name, 2..=2, &request, |frame| frame.text::<DeleteGroupsResponse<'_>>());
}
