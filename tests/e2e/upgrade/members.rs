//! Groups with a member that is still there when the nodes end, and goes on after the upgrade without joining again.

use bytes::Bytes;
use harness::calls::topic_name;
use harness::connection::Connection;
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, HeartbeatRequest, JoinGroupRequest, OffsetCommitRequest, SyncGroupRequest,
};
use wire::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, Topology,
};
use wire::{Api as _, Array, ErrorCode};

use super::release::WITH_BACKUPS;
use super::site::Site;
use crate::client_library::{block_on, connect};
use crate::groups::find_coordinator;
use crate::groups::member::{group_id, text};

/// The id of the members that choose their own, and the instance id of the classic one.
const MEMBER: &str = "keeper";
/// The subscription to `orders`, in version 0 of the consumer protocol.
const SUBSCRIPTION: &[u8] = b"\0\0\0\0\0\x01\0\x06orders\xff\xff\xff\xff";
/// The assignment of the three partitions of `orders`, in version 0 of the consumer protocol.
const ASSIGNMENT: &[u8] = b"\0\0\0\0\0\x01\0\x06orders\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\x02\xff\xff\xff\xff";

/// Creates groups with offsets for `orders`: `billing` without members, `shipping` with the classic protocol, `stock`
/// with that of KIP-848, and the streams group `counts`.
pub fn join(site: &Site<'_>) {
    find_coordinator(&mut site.nodes.connection(), "billing");
    site.until_in_sync();
    commit(site, "billing", ("", -1), 1);
    let (member, generation) = join_classic(site);
    commit(site, "shipping", (&member, generation), 2);
    site.run("config alter --group stock --set consumer.session.timeout.ms=1800000", "");
    commit(site, "stock", (MEMBER, join_consumer(site)), 3);
    if site.release.is_at_least(WITH_BACKUPS) {
        site.run("config alter --group counts --set streams.session.timeout.ms=1800000", "");
        commit(site, "counts", (MEMBER, join_streams(site)), 4);
    }
}

/// Asserts that the coordinators accept heartbeats and commits of the members, with their stored ids and epochs.
pub fn assert_go_on(site: &Site<'_>) {
    let stored = |group: &str| {
        let admin = async { connect(&site.nodes.addresses()).await.admin().describe_any_groups(&[group]).await };
        block_on(admin).unwrap().remove(0).1.unwrap().description().members[0].clone()
    };
    let member = stored("shipping").member_id;
    let beat = HeartbeatRequest::default().with_group_id(group_id("shipping")).with_member_id(text(&member));
    site.ask(4, &beat.with_generation_id(1), |response| response.error_code);
    commit(site, "shipping", (&member, 1), 5);

    let epoch = stored("stock").epoch.unwrap();
    assert_eq!(site.ask(1, &consumer_beat(epoch), |response| response.error_code).member_epoch, epoch);
    commit(site, "stock", (MEMBER, epoch), 5);

    if site.release.is_at_least(WITH_BACKUPS) {
        let (epoch, _) = send_streams(site, &streams_beat(stored("counts").epoch.unwrap()));
        commit(site, "counts", (MEMBER, epoch), 5);
    }
}

/// Commits `offset` with metadata for all partitions of `orders`, as the member with this id and epoch.
fn commit(site: &Site<'_>, group: &str, (member, epoch): (&str, i32), offset: i64) {
    let partition = |index| {
        let partition = OffsetCommitRequestPartition::default().with_partition_index(index);
        partition
            .with_committed_offset(offset)
            .with_committed_leader_epoch(0)
            .with_committed_metadata(Some(text(group)))
    };
    let topic = OffsetCommitRequestTopic::default().with_name(topic_name("orders"));
    let request = OffsetCommitRequest::default()
        .with_group_id(group_id(group))
        .with_member_id(text(member))
        .with_generation_id_or_member_epoch(epoch)
        .with_topics(vec![topic.with_partitions((0..3).map(partition).collect())]);
    site.ask(9, &request, |response| response.topics[0].partitions[0].error_code);
}

/// Returns the id and the generation of the new member.
fn join_classic(site: &Site<'_>) -> (String, i32) {
    let protocol = JoinGroupRequestProtocol::default().with_name(text("range"));
    let join = JoinGroupRequest::default()
        .with_group_id(group_id("shipping"))
        .with_group_instance_id(Some(text(MEMBER)))
        .with_session_timeout_ms(1_800_000)
        .with_rebalance_timeout_ms(60_000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol.with_metadata(Bytes::from_static(SUBSCRIPTION))]);
    let joined = site.ask(5, &join, |response| response.error_code);
    let assignment = SyncGroupRequestAssignment::default().with_member_id(joined.member_id.clone());
    let sync = SyncGroupRequest::default()
        .with_group_id(group_id("shipping"))
        .with_generation_id(joined.generation_id)
        .with_member_id(joined.member_id.clone())
        .with_assignments(vec![assignment.with_assignment(Bytes::from_static(ASSIGNMENT))]);
    site.ask(3, &sync, |response| response.error_code);
    (joined.member_id.to_string(), joined.generation_id)
}

/// Returns the epoch at which the new member has all partitions.
fn join_consumer(site: &Site<'_>) -> i32 {
    let mut beat = consumer_beat(0)
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![topic_name("orders")]))
        .with_topic_partitions(Some(Vec::new()));
    let assigned = testkit::wait_for("the member has partitions", || {
        let response = site.ask(1, &beat, |response| response.error_code);
        beat.member_epoch = response.member_epoch;
        response.assignment?.topic_partitions.pop()
    });
    let owned = TopicPartitions::default().with_topic_id(assigned.topic_id).with_partitions(assigned.partitions);
    site.ask(1, &beat.with_topic_partitions(Some(vec![owned])), |response| response.error_code).member_epoch
}

fn consumer_beat(epoch: i32) -> ConsumerGroupHeartbeatRequest {
    let beat = ConsumerGroupHeartbeatRequest::default().with_group_id(group_id("stock"));
    beat.with_member_id(text(MEMBER)).with_member_epoch(epoch)
}

/// Returns the epoch at which the new member has all tasks.
fn join_streams(site: &Site<'_>) -> i32 {
    let subtopology = Subtopology { subtopology_id: "0", source_topics: vec!["orders"].into(), ..Default::default() };
    let join = StreamsGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology].into() }),
        process_id: Some("process"),
        active_tasks: Some(Array::EMPTY),
        standby_tasks: Some(Array::EMPTY),
        warmup_tasks: Some(Array::EMPTY),
        ..streams_beat(0)
    };
    let (epoch, _) =
        testkit::wait_for("the member has tasks", || Some(send_streams(site, &join)).filter(|(_, tasks)| *tasks > 0));
    let tasks = vec![TaskIds { subtopology_id: "0", partitions: vec![0, 1, 2].into() }].into();
    let owns = StreamsGroupHeartbeatRequest { member_epoch: epoch, topology: None, active_tasks: Some(tasks), ..join };
    send_streams(site, &owns).0
}

fn streams_beat(member_epoch: i32) -> StreamsGroupHeartbeatRequest<'static> {
    StreamsGroupHeartbeatRequest { group_id: "counts", member_id: MEMBER, member_epoch, ..Default::default() }
}

/// Sends a heartbeat as a message of `wire`, because `kafka_protocol` lacks it. Returns the member's epoch, and the
/// number of subtopologies in which the response gives it tasks.
fn send_streams(site: &Site<'_>, beat: &StreamsGroupHeartbeatRequest<'_>) -> (i32, usize) {
    let mut request = Vec::new();
    wire::encode_request(&mut request, 1, Some("e2e"), 0, beat);
    testkit::wait_for_ok(|| {
        let coordinator = find_coordinator(&mut site.nodes.connection(), beat.group_id);
        let mut connection = Connection::open(site.nodes.node(coordinator));
        connection.send(&request).unwrap();
        let frame = connection.frame().unwrap();
        let (_, body) = wire::decode_response_header(&frame, StreamsGroupHeartbeatResponse::API_KEY, 0).unwrap();
        let response: StreamsGroupHeartbeatResponse<'_> = wire::decode_body(body, 0).unwrap();
        match response.error_code {
            ErrorCode::NONE => Ok((response.member_epoch, response.active_tasks.map_or(0, |tasks| tasks.len()))),
            error => Err(error),
        }
    })
}
