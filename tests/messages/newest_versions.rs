//! The fields that the newest versions of some messages have added, which the `kafka-protocol` crate lacks, are where
//! Kafka's definitions have them. Each test compares the bytes with those of the version before.

use record::Uuid;
use wire::messages::api_versions::ApiVersionsRequest;
use wire::messages::delete_groups::{DeletableGroupResult, DeleteGroupsResponse};
use wire::messages::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use wire::messages::streams_group_heartbeat::StreamsGroupHeartbeatResponse;
use wire::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse, TxnOffsetCommitResponseTopic,
};
use wire::{Array, Message};

use crate::expected_bytes::encoded;

/// Asserts that `version` of a message has the bytes `added` in place of `removed`, and `behind` more bytes after them.
#[track_caller]
fn assert_change<'a>(message: &impl Message<'a>, version: i16, (removed, added): (&[u8], &[u8]), behind: usize) {
    let before = encoded(message, version - 1);
    let (head, tail) = before.split_at(before.len() - behind);
    assert_eq!(encoded(message, version), [head.strip_suffix(removed).unwrap(), added, tail].concat());
}

#[test]
fn api_versions_5_names_the_cluster_and_the_node() {
    let request = ApiVersionsRequest { cluster_id: Some("c"), node_id: 3, ..Default::default() };
    assert_change(&request, 5, (&[], &[2, b'c', 0, 0, 0, 3]), 1);
}

#[test]
fn delete_groups_3_has_error_messages() {
    let result = DeletableGroupResult { error_message: Some("m"), ..Default::default() };
    let response = DeleteGroupsResponse { results: vec![result].into(), ..Default::default() };
    assert_change(&response, 3, (&[], &[2, b'm']), 2);
}

#[test]
fn txn_offset_commit_6_has_topic_ids_in_place_of_names() {
    let (name, topic_id) = ("t", Uuid([7; 16]));
    let topics = vec![TxnOffsetCommitRequestTopic { name, topic_id, partitions: Array::EMPTY }].into();
    assert_change(&TxnOffsetCommitRequest { topics, ..Default::default() }, 6, (&[2, b't'], &[7; 16]), 3);
    let topics = vec![TxnOffsetCommitResponseTopic { name, topic_id, partitions: Array::EMPTY }].into();
    assert_change(&TxnOffsetCommitResponse { topics, ..Default::default() }, 6, (&[2, b't'], &[7; 16]), 3);
}

#[test]
fn streams_group_heartbeat_1_has_a_longer_lag_and_may_ask_for_a_description() {
    let response = StreamsGroupHeartbeatResponse {
        acceptable_recovery_lag_legacy: 5,
        task_offset_interval_ms: 6,
        acceptable_recovery_lag: 7,
        topology_description_required: true,
        ..Default::default()
    };
    // An empty list of statuses and three null lists of tasks lie between the lag and the flag.
    let removed = [0, 0, 0, 5, 0, 0, 0, 6, 1, 0, 0, 0];
    let added = [0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 7, 1, 0, 0, 0, 1];
    assert_change(&response, 1, (&removed, &added), 6);
}

#[test]
fn streams_group_describe_1_has_the_description_and_the_assignor() {
    let request = StreamsGroupDescribeRequest { include_topology_description: true, ..Default::default() };
    assert_change(&request, 1, (&[], &[1]), 1);
    let group = DescribedGroup { topology_description_status: 1, assignor_name: Some("s"), ..Default::default() };
    let response = StreamsGroupDescribeResponse { groups: vec![group].into(), ..Default::default() };
    assert_change(&response, 1, (&[], &[0xff, 1, 2, b's']), 2);
}
