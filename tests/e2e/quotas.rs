//! Tests of quotas: Apache Kafka's tool and `ottla quota` set them, and clients that exceed one are throttled.

use std::time::{Duration, Instant};

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, fetch_request, produce_request, topic_name};
use harness::connection::{Connection, error_name, framed};
use harness::tools::{kafka_tool, output_of};
use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, AlterClientQuotasRequest, BrokerHeartbeatRequest, BrokerId, CreateTopicsRequest,
    FetchRequest, FetchResponse, ListOffsetsRequest, MetadataRequest, OffsetForLeaderEpochRequest,
};

use crate::cli::{json_lines, ottla};
use crate::operations::http::{observed, scrape};
use crate::security::sasl::ADMIN;
use crate::security::sasl::fixture::SaslFixture;
use crate::security::sasl::reserved_client_ids::logged_in;

/// A client may use the quota of one second at once.
const WINDOWS: [&str; 4] = ["--set", "quota.window.num=2", "--set", "controller.quota.window.num=2"];
/// The bytes of each record.
const RECORD: usize = 500_000;

fn set(broker: &Broker, words: &[&str]) {
    output_of(&mut ottla(broker, &[&["quota", "set"], words].concat()), b"");
}

/// Returns the throttle time in milliseconds that the broker reports for a small request.
fn metadata(connection: &mut Connection) -> i32 {
    connection.call(9, &MetadataRequest::default().with_topics(None)).throttle_time_ms
}

fn throttled_seconds(address: &str) -> f64 {
    scrape(address).value("ottla_throttled_seconds_total", &[]).unwrap()
}

/// Sends requests by `call`, which returns the throttle time in milliseconds, until the client must pause. Asserts that
/// the connection serves nothing in this time.
fn assert_pauses(connection: &mut Connection, mut call: impl FnMut(&mut Connection) -> i32) {
    let calls = std::iter::repeat_with(|| (Instant::now(), call(connection)));
    let (sent, pause) = calls.take(20).find(|(_, pause)| *pause > 0).expect("the client never pauses");
    let pause = Duration::from_millis(pause.try_into().unwrap());
    metadata(connection);
    // The pause begins when the broker responds. A stalled test sees the response later, so it counts from the request.
    assert!(sent.elapsed() + Duration::from_millis(20) >= pause, "{:?} of {pause:?}", sent.elapsed());
}

#[test]
fn clients_pause_after_too_many_bytes() {
    let (broker, http) = observed(&WINDOWS);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; RECORD])]);
    let produce = |connection: &mut Connection| {
        let response = connection.call(PRODUCE - 1, &produce_request("t", 0, batch.clone()));
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
        response.throttle_time_ms
    };
    assert!((0..10).all(|_| produce(&mut connection) == 0), "there is no quota");
    // One batch exceeds this quota, so the test doesn't depend on how fast the machine writes.
    set(&broker, &["--user", "*", "producer_byte_rate=400000"]);
    assert_pauses(&mut connection, produce);
    set(&broker, &["--client-id", "e2e", "consumer_byte_rate=3000000"]);
    assert_pauses(&mut connection, |connection| {
        connection.call(12, &fetch_request("t", 0, 0, i32::MAX)).throttle_time_ms
    });
    assert!(throttled_seconds(&http) > 0.0);
}

fn fetched_bytes(response: &FetchResponse) -> usize {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions.filter_map(|partition| partition.records.as_ref()).map(|records| records.len()).sum()
}

#[test]
fn a_pause_covers_the_whole_excess_and_no_client_id_ends_it() {
    let broker = Broker::own(&[]);
    let (mut idle, mut connection) = (Connection::open(&broker), Connection::open(&broker));
    connection.create_topic("t", 1);
    let at_end = fetch_request("t", 0, 0, i32::MAX);
    let session_id = idle.call(12, &at_end.with_session_epoch(0)).session_id;
    set(&broker, &["--user", "*", "producer_byte_rate=100", "consumer_byte_rate=100"]);
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; RECORD])]);
    // 5,000 s, less the burst.
    let whole = 4_900_000..5_000_000;
    let pause = connection.call(PRODUCE - 1, &produce_request("t", 0, batch)).throttle_time_ms;
    assert!(whole.contains(&pause), "{pause}");

    let fetch = fetch_request("t", 0, 0, i32::MAX);
    let first = Connection::open(&broker).call(12, &fetch);
    assert!(fetched_bytes(&first) > RECORD, "a client without debt gets a batch, however large");
    let mut responses: Vec<_> = ["e2e", "ottla-node-1", "ottla-follower-1", "ottla-scrubber-1"]
        .map(|client_id| Connection::open(&broker).named(client_id).call(12, &fetch))
        .into();
    responses.push(idle.call(12, &FetchRequest::default().with_session_id(session_id).with_session_epoch(1)));
    for response in &responses {
        assert!(response.error_code == 0 && response.responses.is_empty(), "{:?}", fetched_bytes(response));
        assert!((whole.start..=first.throttle_time_ms).contains(&response.throttle_time_ms), "{response:?}");
    }
    // The session continues once the debt is gone.
    output_of(&mut ottla(&broker, &["quota", "remove", "--user", "*", "consumer_byte_rate"]), b"");
    let next = FetchRequest::default().with_session_id(session_id).with_session_epoch(2);
    assert!(fetched_bytes(&Connection::open(&broker).call(12, &next)) > RECORD);
}

#[test]
fn waiting_fetches_get_no_records_once_another_one_has_made_debt() {
    // On one event loop no two fetches check the quota at the same moment.
    let (broker, http) = observed(&["--set", "num.network.threads=1"]);
    let mut producer = Connection::open(&broker);
    producer.create_topic("t", 1);
    set(&broker, &["--user", "*", "consumer_byte_rate=10000"]);
    let fetch = fetch_request("t", 0, 0, i32::MAX);
    let waiting = [false, false, true, true].map(|has_session| {
        let mut connection = Connection::open(&broker);
        let request = if has_session {
            let session_id = connection.call(12, &fetch.clone().with_session_epoch(0)).session_id;
            FetchRequest::default().with_session_id(session_id).with_session_epoch(1)
        } else {
            fetch.clone()
        };
        connection.send(&framed(12, 0, &request.with_min_bytes(1).with_max_wait_ms(600_000))).unwrap();
        connection
    });
    assert_eventually!(scrape(&http).sum("ottla_requests_waiting") >= 4.0, "the fetches don't wait");
    producer.produce("t", 0, batch::encode(Identity::NONE, &[Record::of(vec![b'x'; RECORD])])).unwrap();
    let bytes = waiting.map(|mut connection| fetched_bytes(&connection.answer::<FetchRequest>(12).unwrap().1));
    assert_eq!(bytes.iter().filter(|bytes| **bytes > 0).count(), 1, "{bytes:?}");
}

/// Gives `user` no time for requests at all; all users if `user` is `None`.
fn allow_nothing(scene: &SaslFixture, user: Option<&'static str>) {
    let entity = EntityData::default().with_entity_type("user".into()).with_entity_name(user.map(Into::into));
    let nothing = OpData::default().with_key("request_percentage".into()).with_value(0.0);
    let entry = EntryData::default().with_entity(vec![entity]).with_ops(vec![nothing]);
    let response = logged_in(scene.address(0), ADMIN, "e2e")
        .call(1, &AlterClientQuotasRequest::default().with_entries(vec![entry]));
    assert_eq!(response.entries[0].error_code, 0);
}

/// Returns for each of some requests that only nodes send whether `user` has to pause after it.
fn pauses_as_node(scene: &SaslFixture, user: &str) -> [bool; 3] {
    let (node, connection) = (BrokerId(2), || logged_in(scene.address(0), user, "ottla-node-2"));
    let pauses = [
        connection().call(1, &BrokerHeartbeatRequest::default().with_broker_id(node)).throttle_time_ms,
        connection().call(12, &fetch_request("bob", 0, 0, 1).with_replica_id(node)).throttle_time_ms,
        connection().call(6, &ListOffsetsRequest::default().with_replica_id(node)).throttle_time_ms,
    ];
    pauses.map(|pause| pause > 0)
}

#[test]
fn a_user_who_poses_as_a_node_keeps_the_quota() {
    let with_rules = SaslFixture::start(&[], &[]);
    allow_nothing(&with_rules, None);
    assert_eq!((pauses_as_node(&with_rules, "alice"), pauses_as_node(&with_rules, ADMIN)), ([true; 3], [false; 3]));

    let open = SaslFixture::start(&[], &["allow.everyone.if.no.acl.found=true".to_owned()]);
    allow_nothing(&open, Some("alice"));
    allow_nothing(&open, Some(ADMIN));
    assert_eq!((pauses_as_node(&open, "alice"), pauses_as_node(&open, ADMIN)), ([true; 3], [false; 3]));
}

#[test]
fn a_busy_client_pauses_until_its_quota_is_removed() {
    let (broker, http) = observed(&WINDOWS);
    let mut connection = Connection::open(&broker);
    assert_eq!(metadata(&mut connection), 0);
    // 10 us of each second.
    set(&broker, &["--user", "*", "request_percentage=0.001"]);
    assert_pauses(&mut connection, metadata);
    assert!(throttled_seconds(&http) > 0.0);
    output_of(&mut ottla(&broker, &["quota", "remove", "--user", "*", "request_percentage"]), b"");
    assert_eq!([(); 20].map(|()| metadata(&mut connection)), [0; 20]);
}

#[test(long)]
fn a_client_pays_for_the_list_of_a_large_cluster_although_no_event_loop_builds_it() {
    let broker = Broker::own(&WINDOWS);
    let mut connection = Connection::open(&broker);
    connection.create_topic("wide", 1_000);
    set(&broker, &["--user", "*", "request_percentage=20"]);
    let all = MetadataRequest::default().with_topics(None);
    // Without a decoding of the responses, which would take longer than the broker needs.
    let mut has_paused = || {
        connection.send(&framed(3, 1, &all)).unwrap();
        connection.frame().unwrap()[4..8] != [0; 4]
    };
    testkit::wait_until("the client pauses", || (0..500).any(|_| has_paused()));
}

/// Without logins, nodes and clients are the same user. The quotas here allow nothing at all.
#[test]
fn quotas_never_let_nodes_pause() {
    let options = [&WINDOWS[..], &["--set", "broker.heartbeat.interval.ms=100"]].concat();
    let (first, http) = observed(&options);
    let _second = Broker::own(&[&options[..], &["--join", first.bootstrap()]].concat());
    output_of(&mut ottla(&first, &["topic", "create", "t", "--partitions", "4", "--replication-factor", "2"]), b"");
    set(&first, &["--user", "*", "request_percentage=0", "consumer_byte_rate=0", "controller_mutation_rate=0"]);
    let requests = |api| scrape(&http).value("ottla_requests_total", &[("api", api)]).unwrap_or_default();
    let throttled = throttled_seconds(&http);
    for api in ["BrokerHeartbeat", "QuorumMessages", "Fetch"] {
        let before = requests(api);
        assert_eventually!(requests(api) >= before + 5.0, "no node sends {api}");
    }
    assert_eq!(throttled_seconds(&http), throttled);
    assert!(metadata(&mut Connection::open(&first)) > 0, "clients pause");
}

/// The nodes of Apache Kafka have client ids of all kinds.
#[test]
fn requests_decide_whether_a_node_has_sent_them() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    set(&broker, &["--user", "*", "request_percentage=0", "consumer_byte_rate=0"]);
    let node = BrokerId(2);
    connection.api_versions();
    let heartbeat = BrokerHeartbeatRequest::default().with_broker_id(node);
    let fetch = |from| fetch_request("t", 0, 0, i32::MAX).with_max_wait_ms(0).with_replica_id(from);
    let pauses = [
        connection.call(1, &heartbeat).throttle_time_ms,
        connection.call(12, &fetch(node)).throttle_time_ms,
        connection.call(6, &ListOffsetsRequest::default().with_replica_id(node)).throttle_time_ms,
        connection.call(4, &OffsetForLeaderEpochRequest::default().with_replica_id(node)).throttle_time_ms,
        connection.call(5, &AddPartitionsToTxnRequest::default()).throttle_time_ms,
        connection.call(12, &fetch(BrokerId(-1))).throttle_time_ms,
    ];
    assert_eq!(pauses, [0, 0, 0, 0, 0, 10_000], "only the last one is from a client");
}

/// Clients of CreateTopics before version 6 don't know the error for a used-up quota, so that only the pause limits
/// them (KIP-599).
#[test]
fn a_client_pauses_at_its_node_when_the_controller_demands_it() {
    let first = Broker::own(&WINDOWS);
    let (second, http) = observed(&[&WINDOWS[..], &["--join", first.bootstrap()]].concat());
    set(&first, &["--user", "*", "controller_mutation_rate=10"]);
    let mut names = ["a", "b"].into_iter();
    assert_pauses(&mut Connection::open(&second), |connection| {
        let topic = creatable(names.next().expect("the first topic uses up the quota"));
        connection.call(5, &CreateTopicsRequest::default().with_topics(vec![topic])).throttle_time_ms
    });
    assert!(throttled_seconds(&http) > 0.0);
}

/// Returns a topic to be created, with 25 partitions.
fn creatable(name: &str) -> CreatableTopic {
    CreatableTopic::default().with_name(topic_name(name)).with_num_partitions(25).with_replication_factor(1)
}

#[test]
fn a_client_that_creates_too_many_partitions_is_refused_for_a_while() {
    let broker = Broker::own(&WINDOWS);
    set(&broker, &["--user", "*", "controller_mutation_rate=0.1"]);
    // Another connection, because the one that has used up the quota pauses.
    let create = |name: &str| {
        let request = CreateTopicsRequest::default().with_topics(vec![creatable(name)]);
        let response = Connection::open(&broker).call(7, &request);
        (error_name(response.topics[0].error_code), response.throttle_time_ms > 0)
    };
    assert_eq!(create("first"), ("None".to_owned(), true));
    assert_eq!(create("second"), ("ThrottlingQuotaExceeded".to_owned(), true));
    let request = CreateTopicsRequest::default().with_topics(vec![creatable("third")]);
    let as_node = Connection::open(&broker).named("ottla-node-1").call(7, &request);
    assert_eq!(error_name(as_node.topics[0].error_code), "ThrottlingQuotaExceeded");
}

#[test]
fn an_address_that_connects_too_often_is_refused() {
    let broker = Broker::own(&WINDOWS);
    let mut kept = Connection::open(&broker);
    set(&broker, &["--ip", "127.0.0.1", "connection_creation_rate=3"]);
    let is_served = || Connection::open(&broker).try_call(9, &MetadataRequest::default().with_topics(None)).is_some();
    let served = (0..8).filter(|_| is_served()).count();
    assert!((3..8).contains(&served), "{served} of 8 connections were served");
    kept.call(9, &MetadataRequest::default().with_topics(None));
}

#[test(needs_tools)]
fn kafkas_tool_and_ours_show_the_same_quotas() {
    let broker = Broker::own(&[]);
    let configure = |words: &[&str]| {
        let mut command = kafka_tool("kafka.admin.ConfigCommand");
        command.args(["--bootstrap-server", broker.bootstrap()]).args(words);
        String::from_utf8(output_of(&mut command, b"")).unwrap()
    };
    let alice = ["--entity-type", "users", "--entity-name", "alice"];
    let add = ["--alter", "--add-config", "producer_byte_rate=1000,request_percentage=12.5"];
    configure(&[&alice[..], &add].concat());
    let listed = json_lines(&output_of(&mut ottla(&broker, &["quota", "list", "--json"]), b""));
    let limits: Vec<_> = listed.iter().map(|quota| (quota["quota"].as_str(), quota["limit"].as_f64())).collect();
    assert_eq!(limits, [(Some("producer_byte_rate"), Some(1000.0)), (Some("request_percentage"), Some(12.5))]);
    assert_eq!(listed[0]["clients"], serde_json::json!({"user": "alice"}));
    output_of(&mut ottla(&broker, &["quota", "remove", "--user", "alice", "producer_byte_rate"]), b"");
    let described = configure(&[&alice[..], &["--describe"]].concat());
    assert!(described.contains("request_percentage=12.5") && !described.contains("producer_byte"), "{described}");
}
