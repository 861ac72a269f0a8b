//! Requests that brokers send to controllers and to each other: registrations, heartbeats, changes of ISRs, log
//! directories, and the fetches of followers. The test plays the brokers 2 and 3. Ottla's responses are compared with
//! Kafka's.

use std::net::TcpListener;
use std::sync::LazyLock;

use kafka_protocol::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use kafka_protocol::messages::assign_replicas_to_dirs_request::{self as dirs, DirectoryData};
use kafka_protocol::messages::broker_registration_request::{Feature, Listener};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{
    AllocateProducerIdsRequest, AlterPartitionRequest, AssignReplicasToDirsRequest, BrokerHeartbeatRequest, BrokerId,
    BrokerRegistrationRequest, FetchRequest, ListOffsetsRequest, RequestKind,
};
use uuid::Uuid;

use super::produce::{good, one};
use super::topics::{assigned, create, named};
use super::{RequestCase, case, text, topic};
use crate::compared_broker::ComparedBroker;

/// The topic whose only partition is led by broker 2 and followed by broker 3.
const ELSEWHERE: &str = "led-elsewhere";
/// The topic whose only partition is led by the compared broker, number 1, and followed by broker 2.
const HERE: &str = "led-here";
/// An epoch that no broker has: broker epochs are offsets in the metadata log.
const OLD_EPOCH: i64 = 1;
/// More metadata records than any broker has. A broker that claims them knows all metadata.
const ALL_METADATA: i64 = 1 << 40;

/// The listener that the brokers 2 and 3 claim to have. It never responds.
static SILENT: LazyLock<TcpListener> = LazyLock::new(|| TcpListener::bind("127.0.0.1:0").unwrap());

pub fn cases() -> Vec<RequestCase> {
    [registrations(), in_sync_sets(), directories(), follower_fetches(), follower_offsets()]
        .into_iter()
        .flatten()
        .collect()
}

fn registrations() -> Vec<RequestCase> {
    let wrong = |name: &str, change: fn(BrokerRegistrationRequest) -> BrokerRegistrationRequest| {
        case(format!("register {name}"), 4..=4, move |_, s| RequestKind::BrokerRegistration(change(registration(s, 9))))
    };
    vec![
        wrong("in another cluster", |request| request.with_cluster_id(text("AAAAAAAAAAAAAAAAAAAAAA"))),
        wrong("without directories", |request| request.with_log_dirs(Vec::new())),
        wrong("with a reserved directory", |request| request.with_log_dirs(vec![Uuid::from_u128(1)])),
        wrong("with a directory twice", |request| request.with_log_dirs(vec![Uuid::from_u128(1 << 70); 2])),
        wrong("without features", |request| request.with_features(Vec::new())),
        wrong("with an old metadata.version", |request| {
            request.with_features(vec![feature("metadata.version", 7, 29)])
        }),
        wrong("with the id of a live broker", |request| request.with_broker_id(BrokerId(1))),
        wrong("as a broker of ZooKeeper", |request| request.with_is_migrating_zk_broker(true)),
        heartbeat("of an unknown broker", 9, |beat| beat),
        case("register broker 2", 4..=4, |_, s| RequestKind::BrokerRegistration(registration(s, 2))),
        case("register broker 3", 4..=4, |_, s| RequestKind::BrokerRegistration(registration(s, 3))),
        wrong("with a directory of broker 2", |request| request.with_log_dirs(vec![directory(2)])),
        heartbeat("in an old epoch", 2, |beat| beat.with_broker_epoch(OLD_EPOCH)),
        heartbeat("that wants to stay fenced", 2, |beat| beat.with_want_fence(true)),
        heartbeat("without the metadata", 2, |beat| beat.with_current_metadata_offset(0)),
        heartbeat("of broker 2", 2, |beat| beat),
        heartbeat("of broker 3", 3, |beat| beat),
        case("register broker 2 from elsewhere", 4..=4, |_, s| {
            let log_dirs = vec![Uuid::from_u128(3 << 70)];
            RequestKind::BrokerRegistration(registration(s, 2).with_log_dirs(log_dirs))
        }),
        case("producer ids", 0..=0, |_, s| ids(2, s.broker_epoch(2))),
        case("producer ids in an old epoch", 0..=0, |_, _| ids(2, OLD_EPOCH)),
        case("producer ids for an unknown broker", 0..=0, |_, _| ids(9, OLD_EPOCH)),
    ]
}

/// A change of an ISR that the test requests. The default is one that broker 2 may make.
#[derive(Clone)]
struct IsrChange {
    leader: i32,
    leader_epoch: i32,
    /// The difference from the present partition epoch.
    partition_epoch: i32,
    /// The ids of the replicas, each with its broker epoch; `None` stands for the present one.
    isr: &'static [(i32, Option<i64>)],
    is_recovering: bool,
}

const BOTH: &[(i32, Option<i64>)] = &[(2, None), (3, None)];
const ALONE: &[(i32, Option<i64>)] = &[(2, None)];

fn in_sync_sets() -> Vec<RequestCase> {
    let of = |isr: &'static [(i32, Option<i64>)]| IsrChange {
        leader: 2,
        leader_epoch: 0,
        partition_epoch: 0,
        isr,
        is_recovering: false,
    };
    let change = |name: &str, change: IsrChange| {
        case(format!("in-sync set: {name}"), 3..=3, move |v, s| alter(v, s, s.id(ELSEWHERE), 0, &change))
    };
    vec![
        case("(create a topic that broker 2 leads)", 7..=7, |_, _| {
            create(vec![named(ELSEWHERE, -1, -1).with_assignments(assigned(&[(0, &[2, 3])]))])
        }),
        change("without 3", of(ALONE)),
        change("in an old partition epoch", IsrChange { partition_epoch: -1, ..of(BOTH) }),
        change("in a later partition epoch", IsrChange { partition_epoch: 5, ..of(BOTH) }),
        change("in an old leader epoch", IsrChange { leader_epoch: -1, ..of(BOTH) }),
        change("in a later leader epoch", IsrChange { leader_epoch: 5, ..of(BOTH) }),
        change("from a follower", IsrChange { leader: 3, ..of(BOTH) }),
        change("from an unknown broker", IsrChange { leader: 9, ..of(BOTH) }),
        change("empty", of(&[])),
        change("with a stranger", of(&[(2, None), (1, None)])),
        change("with an old epoch of 3", of(&[(2, None), (3, Some(OLD_EPOCH))])),
        change("with a later epoch of 3", of(&[(2, None), (3, Some(ALL_METADATA))])),
        change("with an unknown epoch of 3", of(&[(2, None), (3, Some(-1))])),
        change("without 3 again", of(ALONE)),
        change("with the leader twice", of(&[(2, None), (2, None)])),
        change("two while recovering", IsrChange { is_recovering: true, ..of(BOTH) }),
        change("one while recovering", IsrChange { is_recovering: true, ..of(ALONE) }),
        case("in-sync set: of no topic", 3..=3, move |v, s| alter(v, s, Uuid::from_u128(9 << 70), 0, &of(ALONE))),
        case("in-sync set: of no partition", 3..=3, move |v, s| alter(v, s, s.id(ELSEWHERE), 7, &of(ALONE))),
        case("in-sync set: without broker epochs", 2..=2, move |v, s| alter(v, s, s.id(ELSEWHERE), 0, &of(BOTH))),
        change("without 3 once more", of(ALONE)),
        heartbeat("that fences 3", 3, |beat| beat.with_want_fence(true)),
        change("with a fenced broker", of(BOTH)),
        heartbeat("that unfences 3", 3, |beat| beat),
        change("with both again", of(BOTH)),
        // Late, because the partition epochs of the two brokers differ afterwards.
        change("unchanged", of(BOTH)),
        // The last one, because the partition has another leader afterwards.
        change("without the leader", of(&[(3, None)])),
    ]
}

fn directories() -> Vec<RequestCase> {
    let report = |name: &str, change: fn(&ComparedBroker) -> RequestKind| {
        case(format!("report {name}"), 0..=0, move |_, s| change(s))
    };
    vec![
        report("its directory", |s| assign(s, directory(2), s.id(ELSEWHERE), 0)),
        report("an unknown directory", |s| assign(s, Uuid::from_u128(5 << 70), s.id(ELSEWHERE), 0)),
        report("no directory", |s| assign(s, Uuid::nil(), s.id(ELSEWHERE), 0)),
        report("its directory again", |s| assign(s, directory(2), s.id(ELSEWHERE), 0)),
        report("a missing topic", |s| assign(s, directory(2), Uuid::from_u128(7 << 70), 0)),
        report("a missing partition", |s| assign(s, directory(2), s.id(ELSEWHERE), 5)),
        report("in an old epoch", |s| match assign(s, directory(2), s.id(ELSEWHERE), 0) {
            RequestKind::AssignReplicasToDirs(request) => {
                RequestKind::AssignReplicasToDirs(request.with_broker_epoch(OLD_EPOCH))
            }
            other => other,
        }),
    ]
}

fn follower_fetches() -> Vec<RequestCase> {
    let fetch = |name: &str, by: i32, change: fn(FetchPartition) -> FetchPartition| {
        case(format!("follower: {name}"), 17..=18, move |_, s| {
            fetch(s.id(HERE), (by, s.broker_epoch(by)), change(from_start()))
        })
    };
    vec![
        case("(create a topic that broker 2 follows)", 7..=7, |_, _| {
            create(vec![named(HERE, -1, -1).with_assignments(assigned(&[(0, &[1, 2])]))])
        }),
        fetch("an empty log", 2, |of| of),
        fetch("in a later epoch", 2, |of| of.with_current_leader_epoch(3)),
        fetch("without an epoch", 2, |of| of.with_current_leader_epoch(-1)),
        fetch("in an impossible epoch", 2, |of| of.with_current_leader_epoch(-5)),
        fetch("without a replica", 3, |of| of),
        fetch("without a replica and an epoch", 3, |of| of.with_current_leader_epoch(-1)),
        fetch("beyond the end", 2, |of| of.with_fetch_offset(50)),
        fetch("offset -1", 2, |of| of.with_fetch_offset(-1)),
        fetch("after an unknown epoch", 2, |of| of.with_last_fetched_epoch(7)),
        fetch("partition 9", 2, |of| of.with_partition(9)),
        case("follower: in an old broker epoch", 17..=18, |_, s| fetch_from(s, HERE, (2, OLD_EPOCH))),
        case("follower: from another follower", 17..=18, |_, s| fetch_from(s, ELSEWHERE, (3, s.broker_epoch(3)))),
        case("(fill)", 13..=13, |v, s| match one(v, s.id(HERE), HERE, 0, Some(good())) {
            RequestKind::Produce(request) => RequestKind::Produce(request.with_acks(1)),
            other => other,
        }),
        fetch("records", 2, |of| of),
        fetch("one byte", 2, |of| of.with_partition_max_bytes(1)),
        fetch("the middle of a batch", 2, |of| of.with_fetch_offset(1).with_last_fetched_epoch(0)),
        fetch("a log that differs", 2, |of| of.with_fetch_offset(2).with_last_fetched_epoch(4)),
    ]
}

fn follower_offsets() -> Vec<RequestCase> {
    let mut cases = Vec::new();
    // Client, tool, follower, and a broker without a replica.
    for replica in [-1, -2, 2, 3] {
        for timestamp in [-1, -2, -3, -4, -5, -6, 0] {
            cases.push(case(format!("offset {timestamp} for {replica}"), 11..=11, move |_, _| {
                let partition = ListOffsetsPartition::default().with_current_leader_epoch(-1).with_timestamp(timestamp);
                let of = ListOffsetsTopic::default().with_name(topic(HERE)).with_partitions(vec![partition]);
                let request = ListOffsetsRequest::default().with_replica_id(BrokerId(replica)).with_topics(vec![of]);
                RequestKind::ListOffsets(request.with_timeout_ms(1000))
            }));
        }
    }
    cases
}

fn registration(subject: &ComparedBroker, broker: i32) -> BrokerRegistrationRequest {
    let listener = Listener::default()
        .with_name(text("PLAINTEXT"))
        .with_host(text("127.0.0.1"))
        .with_port(SILENT.local_addr().unwrap().port());
    let features = [
        ("metadata.version", 7, 30),
        ("kraft.version", 0, 1),
        ("transaction.version", 0, 2),
        ("group.version", 0, 1),
        ("eligible.leader.replicas.version", 0, 1),
        ("share.version", 0, 1),
        ("streams.version", 0, 1),
    ];
    BrokerRegistrationRequest::default()
        .with_broker_id(BrokerId(broker))
        .with_cluster_id(text(&subject.cluster()))
        .with_incarnation_id(Uuid::from_u128(u128::try_from(broker).unwrap() << 80))
        .with_listeners(vec![listener])
        .with_features(features.map(|(name, min, max)| feature(name, min, max)).into())
        .with_rack(None)
        .with_log_dirs(vec![directory(broker)])
        .with_previous_broker_epoch(-1)
}

fn feature(name: &str, min: i16, max: i16) -> Feature {
    Feature::default().with_name(text(name)).with_min_supported_version(min).with_max_supported_version(max)
}

/// Returns the id of the only log directory of a broker.
fn directory(broker: i32) -> Uuid {
    Uuid::from_u128(u128::try_from(broker).unwrap() << 90)
}

/// Returns a heartbeat of a broker that knows all metadata, as `change` changes it.
fn heartbeat(name: &str, broker: i32, change: fn(BrokerHeartbeatRequest) -> BrokerHeartbeatRequest) -> RequestCase {
    case(format!("heartbeat {name}"), 0..=1, move |_, s| {
        let request = BrokerHeartbeatRequest::default()
            .with_broker_id(BrokerId(broker))
            .with_broker_epoch(s.broker_epoch(broker))
            .with_current_metadata_offset(ALL_METADATA);
        RequestKind::BrokerHeartbeat(change(request))
    })
}

fn ids(broker: i32, epoch: i64) -> RequestKind {
    let request = AllocateProducerIdsRequest::default().with_broker_id(BrokerId(broker));
    RequestKind::AllocateProducerIds(request.with_broker_epoch(epoch))
}

fn alter(version: i16, subject: &ComparedBroker, topic: Uuid, index: i32, change: &IsrChange) -> RequestKind {
    let state = |&(id, epoch): &(i32, Option<i64>)| {
        let epoch = epoch.unwrap_or_else(|| subject.broker_epoch(id));
        BrokerState::default().with_broker_id(BrokerId(id)).with_broker_epoch(epoch)
    };
    let partition = PartitionData::default()
        .with_partition_index(index)
        .with_leader_epoch(change.leader_epoch)
        .with_partition_epoch(subject.partition_epoch.get() + change.partition_epoch)
        .with_leader_recovery_state(i8::from(change.is_recovering));
    let partition = match version {
        ..3 => partition.with_new_isr(change.isr.iter().map(|(id, _)| BrokerId(*id)).collect()),
        _ => partition.with_new_isr_with_epochs(change.isr.iter().map(state).collect()),
    };
    let topic = TopicData::default().with_topic_id(topic).with_partitions(vec![partition]);
    let request = AlterPartitionRequest::default().with_broker_id(BrokerId(change.leader));
    RequestKind::AlterPartition(request.with_broker_epoch(subject.broker_epoch(change.leader)).with_topics(vec![topic]))
}

/// Returns the report of broker 2 that its replica of a partition lies in `directory`.
fn assign(subject: &ComparedBroker, directory: Uuid, topic: Uuid, index: i32) -> RequestKind {
    let partition = dirs::PartitionData::default().with_partition_index(index);
    let topic = dirs::TopicData::default().with_topic_id(topic).with_partitions(vec![partition]);
    let directory = DirectoryData::default().with_id(directory).with_topics(vec![topic]);
    let request = AssignReplicasToDirsRequest::default().with_broker_id(BrokerId(2));
    let request = request.with_broker_epoch(subject.broker_epoch(2));
    RequestKind::AssignReplicasToDirs(request.with_directories(vec![directory]))
}

/// Returns the part of a fetch that a follower with an empty log sends.
fn from_start() -> FetchPartition {
    FetchPartition::default()
        .with_current_leader_epoch(0)
        .with_last_fetched_epoch(-1)
        .with_log_start_offset(0)
        .with_partition_max_bytes(1 << 20)
}

fn fetch_from(subject: &ComparedBroker, topic: &str, follower: (i32, i64)) -> RequestKind {
    fetch(subject.id(topic), follower, from_start())
}

fn fetch(topic: Uuid, (id, epoch): (i32, i64), partition: FetchPartition) -> RequestKind {
    let topic = FetchTopic::default().with_topic_id(topic).with_partitions(vec![partition]);
    let state = ReplicaState::default().with_replica_id(BrokerId(id)).with_replica_epoch(epoch);
    let request = FetchRequest::default().with_replica_state(state).with_max_bytes(1 << 20).with_topics(vec![topic]);
    RequestKind::Fetch(request.with_session_epoch(-1))
}
