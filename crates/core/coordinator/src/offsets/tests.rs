//! Tests that committed offsets are stored, returned, deleted and expired at the right times, on a simulated clock.
//! Groups are restored from records, as after a restart.

mod commit;
mod delete;
mod expiry;
mod fetch;
mod list;
mod transactional;
mod undelete;

use std::sync::Arc;
use std::time::Duration;

use metadata::records::{PartitionRecord, TopicRecord};
use metadata::{Image, LogEnd};
use record::{PartitionIndex, Timestamp, TopicId, Uuid};
use wire::ErrorCode;
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic};

use crate::records::{
    ClassicMemberMetadata, ConsumerGroupMemberMetadata, ConsumerGroupMetadata, CurrentMemberAssignment, GroupMetadata,
    MemberMetadata, OffsetCommit, PartitionEpochs, Partitions,
};
use crate::{CoordinatorStep, Now, Record, Settings, Shard};

/// The wall-clock time at the beginning of each test, in milliseconds since 1970.
pub(crate) const START: i64 = 1_700_000_000_000;
pub(crate) const HOUR: u64 = 3600;
/// The number of partitions that each topic in these tests has.
const PARTITIONS: i32 = 300;
pub(crate) const DAY: u64 = 24 * HOUR;

pub(crate) const fn topic_id(number: u8) -> TopicId {
    Uuid([number; 16])
}

/// A shard for tests of committed offsets, with its clocks and all records that it wrote.
pub(crate) struct Fixture {
    pub(crate) shard: Shard,
    image: Image,
    run: Duration,
    wall: i64,
    pub(crate) log: Vec<Record>,
}

/// Returns a shard restored from `records`, with the topics `t1` to `t9`.
pub(crate) fn given(records: impl IntoIterator<Item = Record>) -> Fixture {
    let log: Vec<Record> = records.into_iter().collect();
    let shard = Shard::rebuild(Arc::new(Settings::default()), &log);
    let image = Image::restore(Uuid::ZERO, LogEnd::START, &(1..=9).flat_map(topic).collect::<Vec<_>>()).unwrap();
    let mut fixture = Fixture { shard, image, run: Duration::from_secs(1_000), wall: START, log };
    fixture.call(|shard, step| shard.loaded(step));
    fixture
}

/// Returns the records of topic `t<number>` and its [`PARTITIONS`].
fn topic(number: u8) -> impl Iterator<Item = metadata::Record> {
    let topic = TopicRecord { name: format!("t{number}").into(), topic_id: topic_id(number) };
    let partition = move |index| PartitionRecord {
        topic_id: topic_id(number),
        partition_id: PartitionIndex(index),
        ..Default::default()
    };
    std::iter::once(topic.into()).chain((0..PARTITIONS).map(move |index| partition(index).into()))
}

impl Fixture {
    /// Advances the wall clock and the monotonic clock by `seconds`.
    pub(crate) fn after(&mut self, seconds: u64) -> &mut Fixture {
        self.run += Duration::from_secs(seconds);
        self.wall += seconds as i64 * 1000;
        self
    }

    /// Changes the wall clock by `seconds`, forward or backward, and leaves the monotonic clock.
    pub(crate) fn wall_jumps(&mut self, seconds: i64) -> &mut Fixture {
        self.wall += seconds * 1000;
        self
    }

    /// Runs the timers that have expired. Returns the records that they wrote.
    pub(crate) fn tick(&mut self) -> Vec<Record> {
        self.call(|shard, step| shard.tick(step)).1
    }

    /// Calls a method of the shard at the current time of the test. Returns its result, and the records that it wrote.
    pub(crate) fn call<T>(&mut self, call: impl FnOnce(&mut Shard, &mut CoordinatorStep<'_>) -> T) -> (T, Vec<Record>) {
        let now = Now { wall: Timestamp(self.wall), monotonic: self.run };
        let mut step = CoordinatorStep::new(now, &self.image, Uuid([9; 16]));
        let result = call(&mut self.shard, &mut step);
        let (records, responses) = step.into_effects();
        assert!(responses.is_empty());
        self.log.extend(records.iter().cloned());
        (result, records)
    }

    pub(crate) fn commits(&mut self, version: i16, request: &OffsetCommitRequest<'_>) -> (Vec<ErrorCode>, Vec<Record>) {
        self.call(|shard, step| shard.offset_commit(step, version, request))
    }

    /// Commits an offset as a client that is no member of the group. Returns the error code.
    pub(crate) fn commit(&mut self, group: &str, topic: &str, partition: i32, offset: i64) -> ErrorCode {
        let request = request(group, "", -1, vec![named(topic, vec![at(partition, offset)])]);
        self.commits(9, &request).0[0]
    }

    /// Returns the committed offsets of a group in the form `topic-partition@offset`.
    pub(crate) fn offsets(&mut self, group: &str) -> Vec<String> {
        let (fetched, records) = self.call(|shard, step| shard.offset_fetch(step, group, None, None, true));
        assert_eq!(records, []);
        let text =
            |found: crate::PartitionCommittedOffset| format!("{}-{}@{}", found.topic, found.partition, found.offset);
        fetched.unwrap().into_iter().map(text).collect()
    }

    pub(crate) fn groups(&self) -> Vec<String> {
        self.shard.list_groups(&[], &[]).into_iter().map(|group| group.group.to_string()).collect()
    }
}

pub(crate) fn request<'a>(
    group_id: &'a str,
    member_id: &'a str,
    generation_id_or_member_epoch: i32,
    topics: Vec<OffsetCommitRequestTopic<'a>>,
) -> OffsetCommitRequest<'a> {
    OffsetCommitRequest {
        group_id,
        member_id,
        generation_id_or_member_epoch,
        topics: topics.into(),
        ..Default::default()
    }
}

pub(crate) fn named<'a>(
    name: &'a str,
    partitions: Vec<OffsetCommitRequestPartition<'a>>,
) -> OffsetCommitRequestTopic<'a> {
    OffsetCommitRequestTopic { name, partitions: partitions.into(), ..Default::default() }
}

pub(crate) fn at(partition_index: i32, committed_offset: i64) -> OffsetCommitRequestPartition<'static> {
    OffsetCommitRequestPartition { partition_index, committed_offset, ..Default::default() }
}

/// Returns the record of an offset that was committed `ago` seconds before the test began.
pub(crate) fn offset(group: &str, topic: &str, partition: i32, offset: i64, ago: u64) -> Record {
    let value = OffsetCommit {
        offset,
        leader_epoch: -1,
        metadata: "".into(),
        commit_timestamp: START - ago as i64 * 1000,
        expire_timestamp: None,
        topic_id: TopicId::ZERO,
        log_epoch: -1,
    };
    Record::OffsetCommit { group: group.into(), topic: topic.into(), partition, value: Some(value) }
}

pub(crate) fn deleted(group: &str, topic: &str, partition: i32) -> Record {
    Record::OffsetCommit { group: group.into(), topic: topic.into(), partition, value: None }
}

pub(crate) fn group_deleted(group: &str) -> Record {
    Record::GroupMetadata { group: group.into(), value: None }
}

/// Returns a consumer's subscription to `topics`, encoded in version 0.
fn subscription(topics: &[&str]) -> Vec<u8> {
    let mut bytes = vec![0, 0];
    bytes.extend((topics.len() as i32).to_be_bytes());
    for topic in topics {
        bytes.extend((topic.len() as i16).to_be_bytes());
        bytes.extend(topic.as_bytes());
    }
    bytes.extend((-1_i32).to_be_bytes());
    bytes
}

/// Returns the record of a classic group in generation 3, whose member `m` subscribes to `topics`.
pub(crate) fn classic(group: &str, protocol_type: &str, topics: &[&str]) -> Record {
    let member = MemberMetadata {
        member_id: "m".into(),
        instance_id: None,
        client_id: "c".into(),
        client_host: "/h".into(),
        rebalance_timeout: 60_000_000,
        // The session outlasts every test.
        session_timeout: i32::MAX,
        subscription: subscription(topics).into(),
        assignment: Arc::default(),
    };
    let value = GroupMetadata {
        protocol_type: protocol_type.into(),
        generation: 3,
        protocol: Some("range".into()),
        leader: Some("m".into()),
        current_state_timestamp: START - 1_000,
        members: vec![member],
    };
    Record::GroupMetadata { group: group.into(), value: Some(value) }
}

/// Returns the record of a classic group that became empty `ago` seconds before the test began.
pub(crate) fn empty(group: &str, protocol_type: &str, ago: u64) -> Record {
    let value = GroupMetadata {
        protocol_type: protocol_type.into(),
        generation: 4,
        protocol: None,
        leader: None,
        current_state_timestamp: START - ago as i64 * 1000,
        members: Vec::new(),
    };
    Record::GroupMetadata { group: group.into(), value: Some(value) }
}

/// Returns the records of a consumer group in epoch 5, whose member `m` subscribes to `topics` and owns partition 0 of
/// `t9`.
pub(crate) fn consumer(group: &str, topics: &[&str]) -> Vec<Record> {
    let (group, member): (Arc<str>, Arc<str>) = (group.into(), "m".into());
    let wants = ConsumerGroupMemberMetadata {
        instance_id: None,
        rack_id: None,
        client_id: "c".into(),
        client_host: "/h".into(),
        subscribed_topic_names: topics.iter().map(|topic| (*topic).into()).collect(),
        subscribed_topic_regex: None,
        rebalance_timeout_ms: 60_000,
        server_assignor: None,
        classic: None,
    };
    let has = CurrentMemberAssignment {
        member_epoch: 5,
        previous_member_epoch: 4,
        state: 0,
        assigned: [(topic_id(9), [0].into())].into(),
        pending_revocation: Partitions::new(),
        epochs: PartitionEpochs::new(),
    };
    vec![
        epoch(&group),
        Record::ConsumerGroupMemberMetadata {
            group: Arc::clone(&group),
            member: Arc::clone(&member),
            value: Some(wants),
        },
        Record::ConsumerGroupCurrentMemberAssignment { group, member, value: Some(has) },
    ]
}

/// Returns the record that creates a consumer group without members.
pub(crate) fn epoch(group: &str) -> Record {
    let value = ConsumerGroupMetadata { epoch: 5, metadata_hash: 0 };
    Record::ConsumerGroupMetadata { group: group.into(), value: Some(value) }
}
