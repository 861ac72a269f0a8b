//! Requests about streams groups (KIP-1071), most of them wrong. Ottla's responses are compared with Kafka's, without
//! the texts of errors.

use wire::Array;
use wire::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse};
use wire::messages::streams_group_describe::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};
use wire::messages::streams_group_heartbeat::{
    CopartitionGroup, StreamsGroupHeartbeatRequest as Heartbeat, StreamsGroupHeartbeatResponse, Subtopology, TaskIds,
    TopicInfo,
};

use super::topics::created;
use super::{Conversation, RequestCase, conversation};
use crate::group_members::{STREAMS_MEMBER, counting, join_streams_group, streams_heartbeat, streams_join};
use crate::wire_calls::{await_coordinators, one, topic_id};

const TOPIC: &str = "streamed";
/// The name of a topic with another number of partitions than [`TOPIC`].
const OTHER_TOPIC: &str = "streamed-too";
const GROUP: &str = "counter";
const CHANGELOG: &str = "counter-counts-changelog";

pub fn cases() -> Vec<RequestCase> {
    vec![
        created(TOPIC, 2, &[]),
        created(OTHER_TOPIC, 1, &[]),
        conversation(wrong_heartbeats),
        conversation(wrong_topologies),
        conversation(member),
    ]
}

fn heartbeat(talk: &mut Conversation, name: &str, request: &Heartbeat<'_>) {
    talk.ask(name, 0..=0, request, |frame| frame.text::<StreamsGroupHeartbeatResponse<'_>>());
}

fn describe(talk: &mut Conversation, name: &str, group: &str) {
    let request = StreamsGroupDescribeRequest {
        group_ids: one(group),
        include_authorized_operations: true,
        ..Default::default()
    };
    talk.ask(name, 0..=0, &request, |frame| frame.text::<StreamsGroupDescribeResponse<'_>>());
}

fn task(subtopology_id: &str, partition: i32) -> Option<Array<'_, TaskIds<'_>>> {
    Some(one(TaskIds { subtopology_id, partitions: one(partition) }))
}

fn wrong_heartbeats(talk: &mut Conversation) {
    let topic = topic_id(&mut talk.connection, TOPIC);
    await_coordinators(&mut talk.connection, topic);
    let join = || streams_join(GROUP, vec![counting(TOPIC, CHANGELOG)]);
    for (name, request) in [
        ("join without a group", Heartbeat { group_id: "", ..join() }),
        ("join without an id", Heartbeat { member_id: "", ..join() }),
        ("join without a timeout", Heartbeat { rebalance_timeout_ms: -1, ..join() }),
        ("join without a topology", Heartbeat { topology: None, ..join() }),
        ("join without lists of tasks", Heartbeat { standby_tasks: None, ..join() }),
        ("join with a task", Heartbeat { active_tasks: task("0", 0), ..join() }),
        ("join with an empty rack", Heartbeat { rack_id: Some(""), ..join() }),
        ("join with an empty instance id", Heartbeat { instance_id: Some(""), ..join() }),
        ("go on with a topology", Heartbeat { member_epoch: 1, ..join() }),
        ("epoch -3", streams_heartbeat(GROUP, -3)),
        ("leave for a while without a name", streams_heartbeat(GROUP, -2)),
        ("go on in a group that is missing", streams_heartbeat(GROUP, 3)),
        ("leave a group that is missing", streams_heartbeat(GROUP, -1)),
    ] {
        heartbeat(talk, name, &request);
    }
    describe(talk, "describe a group that is missing", GROUP);
    describe(talk, "describe a group without a name", "");
}

fn wrong_topologies(talk: &mut Conversation) {
    let plain = || Subtopology { subtopology_id: "0", source_topics: one(TOPIC), ..Default::default() };
    let info = |name, partitions| one(TopicInfo { name, partitions, ..Default::default() });
    let both = || Subtopology { source_topics: vec![TOPIC, OTHER_TOPIC].into(), ..plain() };
    let together = |indexes: Vec<i16>| one(CopartitionGroup { source_topics: indexes.into(), ..Default::default() });
    for (what, subtopology) in [
        ("a missing source topic", counting("missing", "unused-changelog")),
        ("an illegal topic", counting("a/b", "unused-changelog")),
        ("an internal topic", counting("__consumer_offsets", "unused-changelog")),
        ("a changelog with partitions", Subtopology { state_changelog_topics: info("c", 2), ..plain() }),
        ("a changelog with other partitions", counting(TOPIC, OTHER_TOPIC)),
        ("a pattern", Subtopology { source_topic_regex: one("a.*"), ..plain() }),
        ("a repartition topic without a writer", Subtopology { repartition_source_topics: info("r", 0), ..plain() }),
        ("topics that are not copartitioned", Subtopology { copartition_groups: together(vec![0, 1]), ..both() }),
        ("a copartitioned topic that is none", Subtopology { copartition_groups: together(vec![5]), ..both() }),
        ("no source", Subtopology { source_topics: Array::EMPTY, ..plain() }),
    ] {
        heartbeat(talk, &format!("join with {what}"), &streams_join(what, vec![subtopology]));
        describe(talk, &format!("describe {what}"), what);
    }
}

fn member(talk: &mut Conversation) {
    let epoch = join_streams_group(&mut talk.connection, GROUP, TOPIC);
    let next = || streams_heartbeat(GROUP, epoch);
    let owning = |active_tasks| Heartbeat {
        active_tasks,
        standby_tasks: Some(Array::EMPTY),
        warmup_tasks: Some(Array::EMPTY),
        ..next()
    };
    for (name, request) in [
        ("go on", next()),
        ("go on with a task", owning(task("0", 1))),
        ("go on with an unknown subtopology", owning(task("9", 0))),
        ("go on with an unknown task", owning(task("0", 9))),
        ("go on with one list of tasks", Heartbeat { active_tasks: task("0", 0), ..next() }),
        ("go on in an epoch to come", streams_heartbeat(GROUP, 99)),
        ("go on as a stranger", Heartbeat { member_id: "other", ..next() }),
        (
            "join with another topology",
            Heartbeat { member_id: "other", ..streams_join(GROUP, vec![counting(TOPIC, "x")]) },
        ),
        ("ask for a shutdown", Heartbeat { shutdown_application: true, ..next() }),
    ] {
        heartbeat(talk, name, &request);
    }
    describe(talk, "describe", GROUP);
    for (name, member_id, epoch) in [
        ("commit", STREAMS_MEMBER, epoch),
        ("commit in an epoch to come", STREAMS_MEMBER, 99),
        ("commit as a stranger", "other", epoch),
        ("commit of nobody", "", -1),
    ] {
        let topic = OffsetCommitRequestTopic { name: TOPIC, partitions: one(Default::default()), ..Default::default() };
        let request = OffsetCommitRequest {
            group_id: GROUP,
            member_id,
            generation_id_or_member_epoch: epoch,
            topics: one(topic),
            ..Default::default()
        };
        talk.ask(name, 8..=9, &request, |frame| frame.text::<OffsetCommitResponse<'_>>());
    }
    let delete = DeleteGroupsRequest { groups_names: one(GROUP) };
    talk.ask("delete with a member", 2..=2, &delete, |frame| frame.text::<DeleteGroupsResponse<'_>>());
    heartbeat(talk, "leave", &streams_heartbeat(GROUP, -1));
    describe(talk, "describe without members", GROUP);
    talk.ask("delete", 2..=2, &delete, |frame| frame.text::<DeleteGroupsResponse<'_>>());
}
