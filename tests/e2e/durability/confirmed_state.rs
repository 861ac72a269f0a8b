//! Tests with `kill -9` while clients read back what the broker has confirmed. No response may deny an acknowledged
//! record or a committed offset, neither from a process that is about to die nor from one that has just started. A
//! consumer that believes such a response starts again from the beginning or the end.
//!
//! `OTTLA_CRASH_CYCLES` sets the number of kills.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::thread;
use std::time::Duration;

use harness::batch::{self, Identity, Record};
use harness::calls::{FETCH, PRODUCE, base_offset, commit_request, fetch_request, produce_request, topic_name};
use harness::connection::{Connection, error_name};
use harness::{Broker, unique};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{
    BrokerId, GroupId, ListOffsetsRequest, MetadataRequest, OffsetFetchRequest, OffsetForLeaderEpochRequest,
};
use kafka_protocol::protocol::StrBytes;

use crate::groups::find_coordinator;

const KILLS: usize = 20;
const PARTITIONS: usize = 4;
/// The number of clients that check after each kill whether the broker still has the confirmed offsets and records.
const CHECKERS: usize = 3;
/// The number of additional offset commits in each partition for which the test waits before it kills the broker again.
const ROUNDS: i64 = 40;
/// The errors of a broker whose group coordinator is not ready yet. A client then repeats its request, so the test
/// allows them.
const NOT_READY: [&str; 3] = ["CoordinatorLoadInProgress", "NotCoordinator", "CoordinatorNotAvailable"];

#[test(long)]
fn no_response_after_a_kill_denies_a_record_or_a_commit() {
    let mut broker = Broker::own(&[]);
    let shared = &SharedState::new(&unique("restarts"), broker.bootstrap());
    let mut connection = Connection::open(&broker);
    connection.create_topic(&shared.topic, PARTITIONS as i32);
    (0..PARTITIONS).for_each(|partition| _ = find_coordinator(&mut connection, &shared.group(partition)));
    thread::scope(|scope| {
        let stop = StopOnDrop(&shared.is_over);
        (0..PARTITIONS)
            .for_each(|partition| _ = scope.spawn(move || shared.on_connections(|it| shared.write(it, partition))));
        (0..CHECKERS)
            .for_each(|checker| _ = scope.spawn(move || shared.on_connections(|it| shared.check_all(it, checker))));
        for _ in 0..harness::campaign::cycles(KILLS) {
            shared.await_rounds();
            broker.kill();
            broker.start_again_there();
        }
        shared.await_rounds();
        drop(stop);
    });
    let requested = shared.requested.load(Ordering::Relaxed);
    eprintln!(
        "{requested} responses, {} of them from coordinators that were not ready",
        shared.not_ready.load(Ordering::Relaxed)
    );
}

/// A guard that stops all clients of the test when it is dropped, so that they also stop if the test fails.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

/// The state that all clients of the test share: the offsets that the broker has confirmed, which no later response may
/// contradict.
struct SharedState {
    topic: String,
    address: String,
    is_over: AtomicBool,
    /// For each partition, the offset after its last acknowledged record.
    ends: [AtomicI64; PARTITIONS],
    committed: [AtomicI64; PARTITIONS],
    /// For each partition, a log end offset with its leader epoch, as a consumer remembers its position.
    positions: [Mutex<(i64, i32)>; PARTITIONS],
    requested: AtomicI64,
    not_ready: AtomicI64,
}

impl SharedState {
    fn new(topic: &str, address: &str) -> SharedState {
        SharedState {
            topic: topic.to_owned(),
            address: address.to_owned(),
            is_over: AtomicBool::new(false),
            ends: Default::default(),
            committed: [const { AtomicI64::new(-1) }; PARTITIONS],
            positions: Default::default(),
            requested: AtomicI64::new(0),
            not_ready: AtomicI64::new(0),
        }
    }

    /// Returns the name of the group that commits offsets of a partition. Each partition has its own group, so that the
    /// broker stores the commits in different partitions of `__consumer_offsets`.
    fn group(&self, partition: usize) -> String {
        format!("{}-of-{partition}", self.topic)
    }

    /// Calls `work` with a connection again and again until the test ends. `work` returns `None` when the broker has
    /// closed the connection, and the next call gets a new one.
    fn on_connections(&self, mut work: impl FnMut(&mut Connection) -> Option<()>) {
        let _stop = StopOnDrop(&self.is_over);
        let is_over = || self.is_over.load(Ordering::SeqCst);
        while !is_over() {
            match Connection::try_to(&self.address) {
                Ok(mut connection) => while !is_over() && work(&mut connection).is_some() {},
                Err(_) => testkit::pass_time(Duration::from_micros(200), "a client backs off while the broker is down"),
            }
        }
    }

    /// Waits until the clients have made [`ROUNDS`] more offset commits in every partition, which shows that the broker
    /// works again after a kill.
    fn await_rounds(&self) {
        let goals: Vec<_> = self.committed.iter().map(|at| at.load(Ordering::SeqCst) + ROUNDS).collect();
        let is_there = |(at, goal): (&AtomicI64, &i64)| at.load(Ordering::SeqCst) >= *goal;
        testkit::wait_until("the broker completes the commits", || {
            assert!(!self.is_over.load(Ordering::SeqCst), "a client has panicked; its own message names the reason");
            self.committed.iter().zip(&goals).all(is_there)
        });
    }

    /// Produces a record to a partition and commits the offset after it. Returns `None` if the broker has closed the
    /// connection.
    fn write(&self, connection: &mut Connection, partition: usize) -> Option<()> {
        let bytes = batch::encode(Identity::NONE, &[Record::of("a record")]);
        let produced = connection.try_call(PRODUCE, &produce_request(&self.topic, partition as i32, bytes))?;
        let end = base_offset(&produced).unwrap() + 1;
        let before = self.ends[partition].fetch_max(end, Ordering::SeqCst);
        assert!(end > before, "expected a log end offset above {before}, got {end}");
        let request = commit_request(&self.group(partition), &self.topic, partition as i32, end);
        let response = connection.try_call(7, &request)?;
        match error_name(response.topics[0].partitions[0].error_code).as_str() {
            "None" => _ = self.committed[partition].fetch_max(end, Ordering::SeqCst),
            error => assert!(NOT_READY.contains(&error), "OffsetCommit: {error}"),
        }
        Some(())
    }

    fn check_all(&self, connection: &mut Connection, checker: usize) -> Option<()> {
        for partition in (0..PARTITIONS).cycle().skip(checker).take(PARTITIONS) {
            self.check_committed_offset(connection, partition, checker.is_multiple_of(2))?;
            self.check_leader_epoch(connection, partition)?;
            self.check_log_end_offset(connection, partition)?;
            self.check_records(connection, partition)?;
            self.check_metadata(connection)?;
            self.requested.fetch_add(6, Ordering::Relaxed);
        }
        Some(())
    }

    fn check_committed_offset(&self, connection: &mut Connection, partition: usize, is_old: bool) -> Option<()> {
        let floor = self.committed[partition].load(Ordering::SeqCst);
        let group = GroupId(StrBytes::from_string(self.group(partition)));
        let (name, indexes) = (topic_name(&self.topic), vec![partition as i32]);
        let (error, position) = if is_old {
            let topic = OffsetFetchRequestTopic::default().with_name(name).with_partition_indexes(indexes);
            let request = OffsetFetchRequest::default().with_group_id(group).with_topics(Some(vec![topic]));
            let response = connection.try_call(7, &request)?;
            let position = response.topics.first().map(|topic| topic.partitions[0].committed_offset);
            (error_name(response.error_code), position)
        } else {
            let topic = OffsetFetchRequestTopics::default().with_name(name).with_partition_indexes(indexes);
            let requested = OffsetFetchRequestGroup::default().with_group_id(group).with_topics(Some(vec![topic]));
            let response = connection.try_call(9, &OffsetFetchRequest::default().with_groups(vec![requested]))?;
            let group = &response.groups[0];
            let position = group.topics.first().map(|topic| topic.partitions[0].committed_offset);
            (error_name(group.error_code), position)
        };
        if NOT_READY.contains(&&*error) {
            self.not_ready.fetch_add(1, Ordering::Relaxed);
            return Some(());
        }
        assert_eq!(error, "None", "OffsetFetch");
        let position = position.expect("a response without an error must have an offset");
        assert!(position >= floor, "OffsetFetch returned {position}, but {floor} was committed before");
        Some(())
    }

    /// Checks that the broker reports no log end offset below the acknowledged records of a partition. Returns `None`
    /// if the broker has closed the connection.
    fn check_log_end_offset(&self, connection: &mut Connection, partition: usize) -> Option<()> {
        let floor = self.ends[partition].load(Ordering::SeqCst);
        let requested = ListOffsetsPartition::default().with_partition_index(partition as i32).with_timestamp(-1);
        let requested = ListOffsetsTopic::default().with_name(topic_name(&self.topic)).with_partitions(vec![requested]);
        let request = ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![requested]);
        let response = connection.try_call(7, &request)?;
        let listed = &response.topics[0].partitions[0];
        assert_eq!(error_name(listed.error_code), "None", "ListOffsets");
        assert!(
            listed.offset >= floor,
            "ListOffsets returned the end {}, but {floor} was acknowledged before",
            listed.offset
        );
        *self.positions[partition].lock().unwrap() = (listed.offset, listed.leader_epoch);
        Some(())
    }

    /// Checks that the broker still knows the log end offset and the leader epoch that a consumer remembers as its
    /// position. Consumers check this after a change of the leader epoch (KIP-320). Returns `None` if the broker has
    /// closed the connection.
    fn check_leader_epoch(&self, connection: &mut Connection, partition: usize) -> Option<()> {
        let (offset, epoch) = *self.positions[partition].lock().unwrap();
        let requested = OffsetForLeaderPartition::default()
            .with_partition(partition as i32)
            .with_current_leader_epoch(-1)
            .with_leader_epoch(epoch);
        let requested =
            OffsetForLeaderTopic::default().with_topic(topic_name(&self.topic)).with_partitions(vec![requested]);
        let request = OffsetForLeaderEpochRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![requested]);
        let response = connection.try_call(4, &request)?;
        let found = &response.topics[0].partitions[0];
        assert_eq!(error_name(found.error_code), "None", "OffsetForLeaderEpoch");
        let is_there = found.leader_epoch >= 0 && found.end_offset >= offset;
        assert!(
            is_there,
            "the log had offset {offset} in epoch {epoch}, but epoch {} ends at {}",
            found.leader_epoch, found.end_offset
        );
        Some(())
    }

    /// Checks that the last acknowledged record of a partition can be fetched, and that a fetch from the offset after
    /// it succeeds. Returns `None` if the broker has closed the connection.
    fn check_records(&self, connection: &mut Connection, partition: usize) -> Option<()> {
        let end = self.ends[partition].load(Ordering::SeqCst);
        for from in [(end - 1).max(0), end] {
            let response = connection.try_call(FETCH, &fetch_request(&self.topic, partition as i32, from, 1 << 16))?;
            let data = &response.responses[0].partitions[0];
            assert_eq!(error_name(data.error_code), "None", "Fetch from {from}, when the log ended at {end} before");
            assert!(
                data.high_watermark >= end,
                "the high watermark is {}, but the log ended at {end} before",
                data.high_watermark
            );
            let is_there = data.records.as_ref().is_some_and(|records| !records.is_empty());
            assert!(
                is_there || from == end,
                "expected a record at offset {from}, because the log ended at {end} before"
            );
        }
        Some(())
    }

    fn check_metadata(&self, connection: &mut Connection) -> Option<()> {
        let response = connection.try_call(12, &MetadataRequest::default().with_topics(None))?;
        let topic = response.topics.iter().find(|topic| topic.name == Some(topic_name(&self.topic)));
        let topic = topic.expect("the topic must be in the metadata");
        assert_eq!((error_name(topic.error_code).as_str(), topic.partitions.len()), ("None", PARTITIONS));
        assert!(topic.partitions.iter().all(|partition| partition.error_code == 0 && partition.leader_id.0 >= 0));
        Some(())
    }
}
