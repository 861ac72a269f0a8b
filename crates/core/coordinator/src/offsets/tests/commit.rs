//! OffsetCommit stores offsets of members and of clients without a group, and refuses others.

use super::*;

fn one(version: i16, fixture: &mut Fixture, request: &OffsetCommitRequest<'_>) -> ErrorCode {
    let (errors, records) = fixture.commits(version, request);
    assert_eq!(errors.len(), 1);
    assert_eq!(records.is_empty(), !errors[0].is_none(), "{records:?}");
    errors[0]
}

fn to_t1<'a>(group: &'a str, member: &'a str, epoch: i32) -> OffsetCommitRequest<'a> {
    request(group, member, epoch, vec![named("t1", vec![at(0, 7)])])
}

/// A client that is no member of a group commits offsets under a name that no group has. The commit succeeds and
/// creates a group without members.
#[test]
fn a_client_without_a_group_may_commit_under_a_free_name() {
    let mut fixture = given([]);
    let (errors, records) = fixture.commits(9, &to_t1("g", "", -1));
    let value = OffsetCommit {
        offset: 7,
        leader_epoch: -1,
        metadata: "".into(),
        commit_timestamp: START,
        expire_timestamp: None,
        topic_id: topic_id(1),
        log_epoch: -1,
    };
    let record = Record::OffsetCommit { group: "g".into(), topic: "t1".into(), partition: 0, value: Some(value) };
    assert_eq!((errors, records), (vec![ErrorCode::NONE], vec![record]));
    assert_eq!(fixture.offsets("g"), ["t1-0@7"]);
    let listed = &fixture.shard.list_groups(&[], &[])[0];
    assert_eq!(
        (&*listed.group, &*listed.protocol_type, listed.state, listed.group_type),
        ("g", "", "Empty", "classic")
    );
}

/// A commit from a member of a missing group gets ILLEGAL_GENERATION before version 9 of OffsetCommit, and
/// GROUP_ID_NOT_FOUND from version 9 on (KIP-848).
#[test]
fn a_commit_from_a_member_of_a_missing_group_is_refused() {
    let mut fixture = given([]);
    assert_eq!(one(9, &mut fixture, &to_t1("g", "m", 3)), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(one(8, &mut fixture, &to_t1("g", "m", 3)), ErrorCode::ILLEGAL_GENERATION);
    assert_eq!(one(2, &mut fixture, &to_t1("g", "", 0)), ErrorCode::ILLEGAL_GENERATION);
    assert_eq!(fixture.groups(), Vec::<String>::new());
}

#[test]
fn a_classic_group_accepts_commits_from_its_members_only() {
    let mut fixture = given([classic("g", "consumer", &["t1"])]);
    for (member, generation, error) in [
        ("m", 3, ErrorCode::NONE),
        ("m", 2, ErrorCode::ILLEGAL_GENERATION),
        ("m", 4, ErrorCode::ILLEGAL_GENERATION),
        ("x", 3, ErrorCode::UNKNOWN_MEMBER_ID),
        ("", -1, ErrorCode::UNKNOWN_MEMBER_ID),
    ] {
        assert_eq!(one(9, &mut fixture, &to_t1("g", member, generation)), error, "{member} in {generation}");
    }
}

/// The group accepts commits with the current epoch of a member. It refuses commits with another epoch and those of
/// other clients (KIP-848).
#[test]
fn a_consumer_group_accepts_commits_from_its_members_only() {
    let mut fixture = given(consumer("g", &["t1"]));
    for (version, member, epoch, error) in [
        (9, "m", 5, ErrorCode::NONE),
        (10, "m", 5, ErrorCode::NONE),
        (8, "m", 5, ErrorCode::UNSUPPORTED_VERSION),
        (9, "m", 4, ErrorCode::STALE_MEMBER_EPOCH),
        (9, "m", 6, ErrorCode::STALE_MEMBER_EPOCH),
        (9, "x", 5, ErrorCode::UNKNOWN_MEMBER_ID),
        (9, "", -1, ErrorCode::UNKNOWN_MEMBER_ID),
    ] {
        assert_eq!(one(version, &mut fixture, &to_t1("g", member, epoch)), error, "{member} at {epoch}");
    }
}

#[test]
fn anyone_may_commit_to_an_empty_group() {
    let mut fixture = given([empty("old", "consumer", 10), epoch("new")]);
    assert_eq!(one(9, &mut fixture, &to_t1("old", "", -1)), ErrorCode::NONE);
    assert_eq!(one(9, &mut fixture, &to_t1("new", "", -1)), ErrorCode::NONE);
    assert_eq!(fixture.offsets("old"), ["t1-0@7"]);
    assert_eq!(fixture.offsets("new"), ["t1-0@7"]);
}

/// A partition gets an error if the text that a client commits with its offset is longer than 4,096 UTF-16 code units.
/// The offsets of the other partitions are stored.
#[test]
fn too_long_metadata_affects_its_partition_only() {
    let (fits, long) = ("é".repeat(4096), "é".repeat(4097));
    let pairs = "😀".repeat(2049);
    let metadata = [Some(&*fits), Some(&*long), None, Some(&*pairs)];
    let partitions = (0..).zip(metadata).map(|(partition, metadata)| OffsetCommitRequestPartition {
        committed_metadata: metadata.map(Into::into),
        ..at(partition, 1)
    });
    let mut fixture = given([]);
    let (errors, records) = fixture.commits(8, &request("g", "", -1, vec![named("t1", partitions.collect())]));
    let (none, long) = (ErrorCode::NONE, ErrorCode::OFFSET_METADATA_TOO_LARGE);
    assert_eq!(errors, [none, long, none, long]);
    assert_eq!(records.len(), 2);
    assert_eq!(fixture.offsets("g"), ["t1-0@1", "t1-2@1"]);
    let (fetched, _) = fixture.call(|shard, step| shard.offset_fetch(step, "g", None, None, false));
    assert_eq!(fetched.unwrap().iter().map(|found| &*found.metadata).collect::<Vec<_>>(), [&*fits, ""]);
}

/// The broker stores a committed offset of -1 in place of the previous offset, because kafkajs removes an offset in
/// this way. If the broker refused the commit, kafkajs would wait forever.
#[test]
fn a_negative_offset_replaces_the_previous_one() {
    let mut fixture = given([]);
    fixture.commit("g", "t1", 0, 7);
    let topics = vec![named("t1", vec![at(0, -1), at(1, 0)])];
    let (errors, _) = fixture.commits(9, &request("g", "", -1, topics));
    assert_eq!(errors, [ErrorCode::NONE, ErrorCode::NONE]);
    assert_eq!(fixture.offsets("g"), ["t1-0@-1", "t1-1@0"]);
}

/// Until version 4 of OffsetCommit the retention time in the request decides when the offset expires; version 5 has
/// none (KIP-211).
#[test]
fn a_request_has_a_retention_time_until_version_4() {
    for (version, retention, expires) in
        [(2, 60_000, Some(START + 60_000)), (4, i64::MAX, Some(i64::MAX)), (4, -1, None), (5, 60_000, None)]
    {
        let mut fixture = given([]);
        let asked = OffsetCommitRequest { retention_time_ms: retention, ..to_t1("g", "", -1) };
        fixture.commits(version, &asked);
        let Some(Record::OffsetCommit { value: Some(value), .. }) = fixture.log.last() else {
            panic!("{:?}", fixture.log)
        };
        assert_eq!(value.expire_timestamp, expires, "version {version}, {retention}");
    }
}

/// The leader epoch (KIP-320) and the topic id (KIP-848) of a commit are stored with the offset.
#[test]
fn the_leader_epoch_and_the_topic_id_are_stored() {
    let partition = |epoch| OffsetCommitRequestPartition { committed_leader_epoch: epoch, ..at(0, 7) };
    let topic = OffsetCommitRequestTopic { name: "t2", topic_id: topic_id(77), partitions: vec![partition(12)].into() };
    let mut fixture = given([]);
    fixture.commits(10, &request("g", "", -1, vec![named("t1", vec![partition(-3)]), topic]));
    let kept = |topic| {
        let found = fixture.shard.offsets.offset("g", topic, 0).unwrap();
        (found.leader_epoch, found.topic_id)
    };
    assert_eq!(kept("t1"), (-1, topic_id(1)));
    assert_eq!(kept("t2"), (12, topic_id(77)));
}

#[test]
fn the_last_of_two_commits_of_a_partition_counts() {
    let mut fixture = given([]);
    fixture.commits(9, &request("g", "", -1, vec![named("t1", vec![at(0, 9), at(0, 5)])]));
    assert_eq!(fixture.offsets("g"), ["t1-0@5"]);
}

/// Commits to the empty group id succeed, because Kafka accepts them from very old consumers.
#[test]
fn the_empty_group_id_has_offsets_of_its_own() {
    let mut fixture = given([]);
    assert_eq!(fixture.commit("", "t1", 0, 3), ErrorCode::NONE);
    assert_eq!(fixture.offsets(""), ["t1-0@3"]);
    assert_eq!(fixture.offsets("g"), Vec::<String>::new());
}

/// A member commits with epoch 5 although it is in epoch 6 already and does not know this yet. The commit succeeds for
/// partitions that the member has owned since epoch 5 (KIP-1251).
#[test]
fn an_earlier_epoch_may_commit_partitions_owned_since_then() {
    let mut records = consumer("g", &["t9"]);
    let mut later = records[2].clone();
    if let Record::ConsumerGroupCurrentMemberAssignment { value: Some(value), .. } = &mut later {
        (value.member_epoch, value.previous_member_epoch) = (6, 5);
    }
    records.push(later);
    let mut fixture = given(records);
    let both = || vec![named("t9", vec![at(0, 7)]), named("t1", vec![at(0, 7)])];
    let stale = ErrorCode::STALE_MEMBER_EPOCH;
    assert_eq!(fixture.commits(9, &request("g", "m", 5, both()[..1].to_vec())).0, [ErrorCode::NONE]);
    assert_eq!(fixture.commits(9, &request("g", "m", 5, both()[1..].to_vec())).0, [stale]);
    assert_eq!(fixture.commits(9, &request("g", "m", 5, both())).0, [stale, stale]);
    assert_eq!(fixture.commits(9, &request("g", "m", 7, both()[..1].to_vec())).0, [stale]);
    assert_eq!(fixture.offsets("g"), ["t9-0@7"]);
}

/// A member with the classic protocol commits in an earlier generation, which was its member epoch then. The commit
/// succeeds for partitions that the member has owned since (KIP-1251).
#[test]
fn an_earlier_generation_may_commit_partitions_owned_since_then() {
    let mut records = consumer("g", &["t9"]);
    for record in &mut records {
        if let Record::ConsumerGroupMemberMetadata { value: Some(value), .. } = record {
            value.classic = Some(ClassicMemberMetadata { session_timeout_ms: 1, supported_protocols: Vec::new() });
        }
    }
    let mut later = records[2].clone();
    if let Record::ConsumerGroupCurrentMemberAssignment { value: Some(value), .. } = &mut later {
        (value.member_epoch, value.previous_member_epoch) = (6, 5);
    }
    records.push(later);
    let mut fixture = given(records);
    assert_eq!(one(8, &mut fixture, &request("g", "m", 5, vec![named("t9", vec![at(0, 7)])])), ErrorCode::NONE);
    for (topic, generation) in [("t1", 5), ("t9", 7)] {
        let commit = request("g", "m", generation, vec![named(topic, vec![at(0, 7)])]);
        assert_eq!(one(8, &mut fixture, &commit), ErrorCode::ILLEGAL_GENERATION, "{topic} in {generation}");
    }
}

/// A committed offset survives encoding and decoding. A record with an expiry time has neither a leader epoch nor a
/// topic id.
#[test]
fn the_stored_offset_equals_its_record() {
    for (version, retention_time_ms) in [(4, 1_000), (4, -1), (9, -1), (9, 1_000)] {
        let mut fixture = given([]);
        let partition = OffsetCommitRequestPartition { committed_leader_epoch: 4, ..at(0, 7) };
        let request =
            OffsetCommitRequest { retention_time_ms, ..request("g", "", -1, vec![named("t1", vec![partition])]) };
        let (_, records) = fixture.commits(version, &request);
        let bytes = records[0].encode();
        let again = Record::decode(&bytes.key, bytes.value.as_deref());
        assert_eq!(again, Ok(Some(records[0].clone())), "version {version}, retention {retention_time_ms}");
    }
}
