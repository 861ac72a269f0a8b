//! Messages that the `kafka-protocol` crate lacks have the expected bytes, which were written by hand from Kafka's
//! definitions.

use record::Uuid;
use wire::messages::add_raft_voter::AddRaftVoterRequest;
use wire::messages::broker_heartbeat::BrokerHeartbeatRequest;
use wire::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
    DescribeLogDirsTopic, FollowerProgress, LogCache,
};
use wire::messages::envelope::DefaultPrincipalData;
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use wire::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use wire::messages::write_txn_markers::{WritableTxnMarker, WriteTxnMarkersRequest};
use wire::{Array, DecodeErrorKind, Message, Reader, Writer};

/// Returns the bytes of `message` in `version`.
pub fn encoded<'a>(message: &impl Message<'a>, version: i16) -> Vec<u8> {
    let (mut bytes, mut cuts) = (Vec::new(), Vec::new());
    message.encode(&mut Writer::new(&mut bytes, &mut cuts), version);
    bytes
}

#[test]
fn directories_have_the_cordoned_flag_from_version_5_on() {
    let dir = DescribeLogDirsResult {
        log_dir: "d",
        total_bytes: 9,
        usable_bytes: 8,
        is_cordoned: true,
        ..Default::default()
    };
    let response = DescribeLogDirsResponse { results: Array::Vec(vec![dir]), ..Default::default() };
    let (before, now) = (encoded(&response, 4), encoded(&response, 5));
    // The tagged fields of the directory and of the response follow, and both have none.
    assert_eq!(now, [&before[..before.len() - 2], &[1, 0, 0]].concat());
}

#[test]
fn cache_data_is_a_tagged_field_and_left_out_if_unknown() {
    let request =
        |include_cache| encoded(&DescribeLogDirsRequest { topics: None, include_cache, ..Default::default() }, 4);
    // The tag is 20000 as a varint, followed by the length and the value.
    assert_eq!((request(false), request(true)), (vec![0, 0], vec![0, 1, 0xa0, 0x9c, 0x01, 1, 1]));
    let response = |cache| {
        let partition = DescribeLogDirsPartition { partition_index: 1, cache, ..Default::default() };
        let topic = DescribeLogDirsTopic { name: "t", partitions: Array::Vec(vec![partition]) };
        let dir = DescribeLogDirsResult { log_dir: "d", topics: Array::Vec(vec![topic]), ..Default::default() };
        DescribeLogDirsResponse { results: Array::Vec(vec![dir]), ..Default::default() }
    };
    let plain = encoded(&response(LogCache::default()), 4);
    // The tail has the tagged fields of the partition, which are none, then those of the topic, two sizes, and the
    // tagged fields of directory and response.
    let (head, tail) = plain.split_at(plain.len() - 20);
    assert_eq!(tail, [&[0, 0][..], &[0xff; 16], &[0, 0]].concat());
    let told = response(LogCache { cached_bytes: 2, hot_from: 3, fetched_bytes: 4, cold_bytes: 5 });
    let numbers = [2_i64, 3, 4, 5].map(i64::to_be_bytes).concat();
    let bytes = encoded(&told, 4);
    assert_eq!(bytes, [head, &[1, 0xa0, 0x9c, 0x01, 33], &numbers, &[0], &tail[1..]].concat());
    let mut reader = Reader::new(&bytes);
    assert_eq!(DescribeLogDirsResponse::decode(&mut reader, 4), Ok(told.clone()));
    // A version without tagged fields leaves out the cache data.
    assert_eq!(encoded(&told, 1), encoded(&response(LogCache::default()), 1));
}

#[test]
fn the_progress_of_followers_is_a_tagged_field_and_left_out_if_there_are_none() {
    let response = |followers| {
        let partition = DescribeLogDirsPartition { followers: Array::Vec(followers), ..Default::default() };
        let topic = DescribeLogDirsTopic { name: "t", partitions: Array::Vec(vec![partition]) };
        let dir = DescribeLogDirsResult { log_dir: "d", topics: Array::Vec(vec![topic]), ..Default::default() };
        DescribeLogDirsResponse { results: Array::Vec(vec![dir]), ..Default::default() }
    };
    let plain = encoded(&response(Vec::new()), 4);
    // As above, the tail begins with the number of tagged fields of the partition.
    let (head, tail) = plain.split_at(plain.len() - 20);
    let told = response(vec![FollowerProgress { broker_id: 2, lag: 3, behind_ms: 4 }]);
    let bytes = encoded(&told, 4);
    // The tag is 20001 as a varint, followed by the length, the number of elements and their fields.
    let follower = [&2_i32.to_be_bytes()[..], &3_i64.to_be_bytes(), &4_i64.to_be_bytes(), &[0]].concat();
    assert_eq!(bytes, [head, &[1, 0xa1, 0x9c, 0x01, 22, 2], &follower, &tail[1..]].concat());
    assert_eq!(DescribeLogDirsResponse::decode(&mut Reader::new(&bytes), 4), Ok(told));
}

#[test]
fn a_topic_has_from_version_10_of_offset_commit_an_id_in_place_of_a_name() {
    let partition = OffsetCommitRequestPartition {
        partition_index: 1,
        committed_offset: 2,
        committed_leader_epoch: 3,
        committed_metadata: Some("m".into()),
    };
    let topic =
        OffsetCommitRequestTopic { name: "t", topic_id: Uuid([7; 16]), partitions: Array::Vec(vec![partition]) };
    let request = OffsetCommitRequest {
        group_id: "g",
        generation_id_or_member_epoch: 4,
        member_id: "i",
        topics: Array::Vec(vec![topic]),
        ..Default::default()
    };
    // The head has group, epoch, member, no instance and one topic. The tail has a partition, and no tagged fields of
    // partition, topic and request.
    let head = [2, b'g', 0, 0, 0, 4, 2, b'i', 0, 2];
    let tail = [2, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 3, 2, b'm', 0, 0, 0];
    assert_eq!(encoded(&request, 9), [&head[..], &[2, b't'], &tail].concat());
    assert_eq!(encoded(&request, 10), [&head[..], &[7; 16], &tail].concat());
}

#[test]
fn a_topic_has_from_version_10_of_offset_fetch_an_id_in_place_of_a_name() {
    let topic = OffsetFetchRequestTopics { name: "t", topic_id: Uuid([7; 16]), partition_indexes: Array::Vec(vec![1]) };
    let group = OffsetFetchRequestGroup {
        group_id: "g",
        member_id: Some("i"),
        member_epoch: 4,
        topics: Some(Array::Vec(vec![topic])),
    };
    let groups = Array::Vec(vec![group]);
    let request = OffsetFetchRequest { groups, require_stable: true, ..Default::default() };
    // The head has one group with id, member, epoch and one topic. The tail has a partition, no tagged fields of topic
    // and group, `require_stable`, and no tagged fields.
    let head = [2, 2, b'g', 2, b'i', 0, 0, 0, 4, 2];
    let tail = [2, 0, 0, 0, 1, 0, 0, 1, 0];
    assert_eq!(encoded(&request, 9), [&head[..], &[2, b't'], &tail].concat());
    assert_eq!(encoded(&request, 10), [&head[..], &[7; 16], &tail].concat());
}

#[test]
fn a_heartbeat_has_from_version_2_on_the_directories_without_new_partitions() {
    let request = |dirs: Option<&[Uuid]>| BrokerHeartbeatRequest {
        broker_id: 1,
        broker_epoch: 2,
        current_metadata_offset: 3,
        want_fence: true,
        cordoned_log_dirs: dirs.map(|dirs| dirs.iter().copied().collect()),
        ..Default::default()
    };
    // The fields without a tag are ids, epoch, offset and two flags.
    let head = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 1, 0];
    assert_eq!(encoded(&request(None), 2), [&head[..], &[0]].concat());
    assert_eq!(encoded(&request(Some(&[])), 2), [&head[..], &[1, 1, 1, 1]].concat());
    let one = encoded(&request(Some(&[Uuid([7; 16])])), 2);
    assert_eq!(one, [&head[..], &[1, 1, 17, 2], &[7; 16]].concat());
    assert_eq!(BrokerHeartbeatRequest::decode(&mut Reader::new(&one), 2), Ok(request(Some(&[Uuid([7; 16])]))));
    assert_eq!(encoded(&request(Some(&[Uuid([7; 16])])), 1), [&head[..], &[0]].concat());
}

#[test]
fn a_new_voter_has_from_version_1_on_a_flag_for_an_early_response() {
    let request = AddRaftVoterRequest { voter_id: 2, ack_when_committed: false, ..Default::default() };
    let before = encoded(&request, 0);
    // The flag lies between the listeners, of which there are none, and the number of tagged fields.
    assert_eq!(before, [&[0, 0, 0, 0, 0, 0, 0, 0, 2][..], &[0; 16], &[1, 0]].concat());
    assert_eq!(encoded(&request, 1), [&before[..before.len() - 1], &[0, 0]].concat());
}

#[test]
fn a_marker_has_the_version_of_its_transaction_from_version_2_on() {
    let marker = WritableTxnMarker { producer_id: 7, transaction_version: 2, ..Default::default() };
    let request = WriteTxnMarkersRequest { markers: vec![marker].into() };
    let before = encoded(&request, 1);
    // The tagged fields of the marker and of the request follow, and both have none.
    assert_eq!(encoded(&request, 2), [&before[..before.len() - 2], &[2, 0, 0]].concat());
}

#[test]
fn a_principal_has_the_bytes_of_kafkas_default_builder() {
    let principal = DefaultPrincipalData { r#type: "User", name: "ann", token_authenticated: false };
    let bytes = principal.to_bytes();
    assert_eq!(bytes, [&[0, 0, 5][..], b"User", &[4], b"ann", &[0, 0]].concat());
    assert_eq!(DefaultPrincipalData::from_bytes(&bytes), Ok(principal));
    let reason = |bytes: &[u8]| DefaultPrincipalData::from_bytes(bytes).unwrap_err().reason;
    assert_eq!(reason(&[&[0, 1], &bytes[2..]].concat()), DecodeErrorKind::UnsupportedVersion);
    assert_eq!(reason(&[&bytes[..], &[0]].concat()), DecodeErrorKind::TrailingBytes);
    assert_eq!(reason(&bytes[..1]), DecodeErrorKind::Truncated);
}
