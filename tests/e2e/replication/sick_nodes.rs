//! Tests of nodes that run but can't do all their work, and of what probes, metrics and logs say about them.

use std::time::{Duration, Instant};

use harness::batch::{self, Identity, Record};
use harness::calls::{FETCH, PRODUCE, base_offset, fetch_request, produce_request, topic_name};
use harness::connection::{Connection, error_name, framed};
use harness::{Broker, BrokerPlacement, PATIENCE, signal, unique};
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{
    DeleteTopicsRequest, GroupId, MetadataRequest, OffsetFetchRequest, OffsetForLeaderEpochRequest,
};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, prlimit};

use super::disks::Disks;
use super::failure_detection::ENDLESS_SESSION;
use super::network::{Network, NetworkFault, address};
use super::{Nodes, are_preferred};
use crate::cluster::{ended, shown};
use crate::operations::http::{address_in, get, observed, scrape};
use crate::request_cost::strace::{Tracer, require_strace};

const METRICS: [&str; 2] = ["--metrics", "127.0.0.1:0"];

/// Returns the address of a node's metrics, which is another one after each start.
fn endpoint(node: &Broker) -> String {
    node.stderr().lines().rev().find_map(address_in).expect("the node logs the address")
}

fn one_record() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("one")])
}

#[track_caller]
fn assert_logged(node: &Broker, parts: &[&str]) {
    let is_logged = || node.stderr().lines().any(|line| parts.iter().all(|part| line.contains(part)));
    assert_eventually!(is_logged(), "no line has {parts:?}");
}

/// Starts three nodes whose sessions don't end, and waits until each has the connections for its reports of stalls. A
/// node opens them a moment after it is ready, and can't once it has no descriptors or the others accept none.
fn start_reporting(more: &[&str]) -> Nodes {
    let nodes = Nodes::start_with(3, &[&ENDLESS_SESSION[..], &METRICS, more].concat());
    for id in 1..=3 {
        let reports = || scrape(&endpoint(nodes.node(id))).value("ottla_requests_total", &[("api", "ReportStall")]);
        assert_eventually!(reports() >= Some(2.0), "the others have not connected to node {id}");
    }
    nodes
}

/// No session ends, so only the leader can take the follower out. By its lag that would take 30 s.
#[test]
fn a_follower_that_copies_nothing_leaves_early_and_the_log_says_so() {
    let nodes = Nodes::start_with(3, &ENDLESS_SESSION);
    let topic = unique("stuck");
    let mut connection = Connection::open(nodes.node(1));
    connection.create_topic_on(&topic, &[1, 2, 3], &[]);
    nodes.ottla(&["produce", &topic], "before\n");
    signal(nodes.node(3), Signal::STOP);
    let request = produce_request(&topic, 0, one_record()).with_timeout_ms(25_000);
    assert_eq!(base_offset(&connection.call(PRODUCE, &request)), Ok(1));
    signal(nodes.node(3), Signal::CONT);
    nodes.ottla(&["topic", "alter", &topic, "--set", "retention.ms=86400000"], "");

    let (partition, leader) = (format!("{topic}-0"), nodes.node(1));
    assert_logged(leader, &["created topics", &topic]);
    assert_logged(leader, &["node 3 has copied nothing", &partition]);
    assert_logged(leader, &["node 3 is no longer in sync in", &partition, "the leader, node 1"]);
    assert_logged(leader, &["node 3 is in sync in", &partition]);
    assert_logged(leader, &[&format!("set retention.ms=86400000 for topics: {topic}")]);
    nodes.ottla(&["topic", "delete", &topic], "");
    assert_logged(leader, &["deleted topics", &topic]);
}

#[test]
fn a_restarted_node_is_ready_only_when_its_replicas_are_in_sync() {
    let mut nodes = Nodes::start_with(3, &METRICS);
    let (topic, alone) = (unique("behind"), unique("alone"));
    let mut connection = Connection::open(nodes.node(1));
    connection.create_topic_on(&topic, &[1, 2, 3], &[("leader.replication.throttled.replicas", "*")]);
    Connection::open(nodes.node(3)).create_topic_on(&alone, &[3], &[]);
    let throttle = |nodes: &Nodes, change: [&str; 2]| {
        nodes.ottla(&[&["config", "alter", "--broker-defaults"], &change[..]].concat(), "");
    };
    throttle(&nodes, ["--set", "leader.replication.throttled.rate=1"]);
    nodes.node_mut(3).kill();
    // No running node has a replica of that partition.
    let leaderless = || scrape(&endpoint(nodes.node(1))).value("ottla_leaderless_partitions", &[]);
    assert_eventually!(leaderless() == Some(1.0), "nobody counts the partition");
    nodes.ottla(&["produce", &topic], &format!("{}\n", "x".repeat(99_999)).repeat(30));

    nodes.node_mut(3).start_again_there();
    assert_logged(nodes.node(1), &["node 3 has registered", "node 3 has started after a crash"]);
    let address = endpoint(nodes.node(3));
    let (status, reason) = get(&address, "/ready");
    assert!(status == 503 && reason.contains("catching up: 1 of"), "{status} {reason}");
    assert_eventually!(scrape(&address).value("ottla_ready", &[]) == Some(1.0), "the metric waits, too");
    throttle(&nodes, ["--unset", "leader.replication.throttled.rate"]);
    assert_eventually!(get(&address, "/ready").0 == 200, "the node is not ready");
}

/// Starts a broker with one record in the topic `t`, and injects `fault` into the writes to that topic's segment file.
/// Returns the broker, the address of its metrics, and the tracer that injects the fault.
fn with_faulty_segment(fault: &str) -> (Broker, String, Tracer) {
    require_strace();
    // Side loops make all writes, so that the common ones continue.
    let (broker, address) = observed(&["--set", "ottla.slow.disk.ms=0"]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    connection.produce("t", 0, one_record()).unwrap();
    let segment = broker.partition_dir("t", 0).join("00000000000000000000.log");
    let inject = format!("inject=pwritev:{fault}");
    let tracer = Tracer::attach_with(&broker, &["-P", segment.to_str().unwrap(), "-e", &inject]);
    (broker, address, tracer)
}

#[test(needs_tools)]
fn a_node_whose_disks_have_all_failed_asks_for_a_restart() {
    let (broker, address, _tracer) = with_faulty_segment("error=EIO");
    assert_eq!(get(&address, "/health").0, 200);
    Connection::open(&broker).produce("t", 0, one_record()).unwrap_err();
    let (status, reason) = get(&address, "/health");
    assert!(status == 503 && reason.contains("all log directories have failed"), "{status} {reason}");
}

#[test(needs_tools)]
fn a_disk_that_hangs_is_named_by_the_probe_and_by_the_check() {
    let (broker, address, tracer) = with_faulty_segment("delay_enter=600s");
    let mut producer = Connection::open(&broker);
    producer.send(&framed(PRODUCE, 1, &produce_request("t", 0, one_record()))).unwrap();
    let named = format!("with {} hangs", broker.data_dir().display());
    assert_eventually!(get(&address, "/ready").1.contains(&named), "the probe doesn't name the disk");
    let (code, said) = ended(&broker, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains(&format!("the disk of node 1 {named}")), "{said}");
    drop(tracer.finish());
    assert_eventually!(get(&address, "/ready").0 == 200, "the finding outlasts its cause");
}

/// Holds the writes of `node` to the first segment of `topic`, until the tracer finishes.
fn hang(node: &Broker, topic: &str) -> Tracer {
    let segment = node.partition_dir(topic, 0).join("00000000000000000000.log");
    Tracer::attach_with(node, &["-P", segment.to_str().unwrap(), "-e", "inject=pwritev:delay_enter=600s"])
}

/// The node answers all probes and sends its heartbeats, so only its own report can get it replaced.
#[test(needs_tools)]
fn a_leader_whose_disk_hangs_steps_aside_and_frees_its_producers() {
    require_strace();
    let nodes = start_reporting(&["--set", "ottla.slow.disk.ms=0"]);
    let (topic, alone) = (unique("hung"), unique("alone"));
    let mut producer = Connection::open(nodes.node(2));
    producer.create_topic_on(&topic, &[2, 3, 1], &[]);
    producer.create_topic_on(&alone, &[2], &[]);
    assert_eq!(producer.produce(&topic, 0, one_record()), Ok(0));
    let tracer = hang(nodes.node(2), &topic);
    producer.send(&framed(PRODUCE, 1, &produce_request(&topic, 0, one_record()))).unwrap();

    assert_eq!(nodes.until_led_by_another(&topic, 0, 2), 3);
    assert_eventually!(Connection::open(nodes.node(3)).produce(&topic, 0, one_record()).is_ok(), "no write");
    assert!(producer.closes_within(PATIENCE), "the producer waits for the disk");
    // More clients than the node has side loops, so that one gets the blocked one.
    for mut late in (0..16).map(|_| Connection::open(nodes.node(2))).collect::<Vec<_>>() {
        late.send(&framed(PRODUCE, 1, &produce_request(&topic, 0, one_record()))).unwrap();
        // A response or the end of the connection; waiting in vain fails the test.
        late.frame();
    }
    let (code, said) = ended(nodes.node(1), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("the disk of node 2 with"), "{said}");
    assert_eq!(nodes.partitions(&alone)[0].leader, 2, "the last replica in sync has stepped aside");
    let events = ended(nodes.node(1), &["events"]).1;
    let named = format!("the log directory {} of node 2 stalls", nodes.node(2).data_dir().display());
    let is_explained = |line: &str| line.contains("node 3 now leads") && line.contains("a disk of node 2 stalls");
    assert!(events.contains(&named) && events.lines().any(is_explained), "{events}");

    drop(tracer.finish());
    nodes.until(&topic, "node 2 leads again", are_preferred);
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

/// The writes block the only common event loop of each node, so no new connection reaches the active controller.
#[test(needs_tools)]
fn nobody_steps_aside_while_all_disks_hang() {
    require_strace();
    let nodes = start_reporting(&["--set", "num.network.threads=1"]);
    let topics = [[1, 2, 3], [2, 3, 1], [3, 1, 2]].map(|replicas| {
        let topic = unique("all");
        Connection::open(nodes.node(replicas[0])).create_topic_on(&topic, &replicas, &[]);
        nodes.ottla(&["produce", &topic], "before\n");
        (replicas[0], topic)
    });
    let held = topics.each_ref().map(|(id, topic)| (Connection::open(nodes.node(*id)), hang(nodes.node(*id), topic)));
    let send = |((mut producer, tracer), (_, topic)): ((Connection, Tracer), &(i32, String))| {
        producer.send(&framed(PRODUCE, 1, &produce_request(topic, 0, one_record()))).unwrap();
        (producer, tracer)
    };
    let held: Vec<_> = held.into_iter().zip(&topics).map(send).collect();
    (1..=3).for_each(|id| assert_logged(nodes.node(id), &[&format!("of node {id} hangs")]));
    held.into_iter().for_each(|(_, tracer)| drop(tracer.finish()));

    topics.iter().for_each(|(_, topic)| drop(nodes.ottla(&["produce", topic], "after\n")));
    let events = nodes.ottla(&["events"], "");
    assert!(!events.contains("a disk of node") && !events.contains("now leads"), "{events}");
}

/// Lets `node` open no further file or connection. Returns the function that ends this.
pub fn take_descriptors(node: &Broker) -> impl FnOnce() + use<> {
    let pid = Pid::from_raw(node.pid().try_into().unwrap());
    let before = prlimit(pid, Resource::Nofile, Rlimit { current: Some(0), ..getrlimit(Resource::Nofile) }).unwrap();
    move || assert!(prlimit(pid, Resource::Nofile, before).is_ok())
}

#[test]
fn a_topic_that_is_deleted_while_a_replica_has_no_descriptors_can_be_undeleted() {
    let nodes = Nodes::start_with(2, &ENDLESS_SESSION);
    let (topic, mut connection) = (unique("kept"), Connection::open(nodes.node(2)));
    connection.create_topic_on(&topic, &[2], &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    let give_back = take_descriptors(nodes.node(2));
    let node = nodes.node(1);
    std::thread::scope(|scope| {
        scope.spawn(|| ended(node, &["topic", "delete", &topic]));
        assert_logged(nodes.node(2), &["no file descriptor is left"]);
        give_back();
    });
    assert_eventually!(ended(node, &["topic", "undelete", &topic]).0 == Some(0), "the log was not kept");
    assert_eq!(nodes.ottla(&["consume", &topic], ""), "kept\n");
}

/// The node can't put the deletion in force, but has decided it.
#[test]
fn a_controller_without_descriptors_responds_to_a_deletion() {
    let node = Broker::own(&[]);
    let mut connection = Connection::open(&node);
    connection.create_topic_on("gone", &[1], &[]);
    assert_eq!(connection.produce("gone", 0, one_record()), Ok(0));
    let give_back = take_descriptors(&node);
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name("gone")]).with_timeout_ms(2_000);
    assert_eq!(connection.call(5, &request).responses[0].error_code, 0);
    assert_logged(&node, &["no file descriptor is left"]);
    give_back();
    assert_eventually!(ended(&node, &["topic", "undelete", "gone"]).0 == Some(0), "the log was not kept");
}

#[test]
fn an_active_controller_without_descriptors_hands_over() {
    let nodes = Nodes::start(3);
    let active = |at: i32| shown(nodes.node(at), &["cluster", "quorum"])["leader"].as_i64().unwrap() as i32;
    assert_eventually!(ended(nodes.node(1), &["cluster", "wait"]).0 == Some(0), "the quorum has not grown");
    let (sick, topic) = (active(1), unique("elsewhere"));
    let other = sick % 3 + 1;
    let give_back = take_descriptors(nodes.node(sick));
    assert_logged(nodes.node(sick), &["gives up the role of the active controller"]);
    assert_eventually!(active(other) != sick, "node {sick} is still the active controller");
    Connection::open(nodes.node(other)).create_topic_on(&topic, &[other], &[]);
    give_back();
    assert_eventually!(ended(nodes.node(other), &["cluster", "--check"]).0 == Some(0), "the node has not recovered");
}

#[test]
fn a_node_that_waits_for_descriptors_stops_on_a_signal() {
    let mut node = Broker::own(&[]);
    let mut producer = Connection::open(&node);
    producer.create_topic_on("short", &[1], &[("segment.bytes", "1048576")]);
    let large = || batch::encode(Identity::NONE, &[Record::of("x".repeat(600_000))]);
    assert_eq!(producer.produce("short", 0, large()), Ok(0));
    let _never = take_descriptors(&node);
    producer.send(&framed(PRODUCE, 1, &produce_request("short", 0, large()))).unwrap();
    assert_logged(&node, &["no file descriptor is left"]);
    node.stop();
    node.start_again();
    assert_eq!(Connection::open(&node).produce("short", 0, large()), Ok(1));
}

#[test(long)]
fn a_leader_without_descriptors_steps_aside_and_returns_when_it_has_some() {
    let nodes = start_reporting(&[]);
    let topic = unique("short");
    let mut producer = Connection::open(nodes.node(2));
    producer.create_topic_on(&topic, &[2, 3, 1], &[("segment.bytes", "1048576")]);
    let large = || batch::encode(Identity::NONE, &[Record::of("x".repeat(600_000))]);
    assert_eq!(producer.produce(&topic, 0, large()), Ok(0));
    let give_back = take_descriptors(nodes.node(2));
    // The batch needs a new segment.
    producer.send(&framed(PRODUCE, 1, &produce_request(&topic, 0, large()))).unwrap();
    assert_logged(nodes.node(2), &["of node 2 stalls", "no file descriptor left"]);
    assert_logged(nodes.node(1), &["node 3 now leads", &topic]);
    assert!(producer.frame().is_none(), "the producer is sent away");

    give_back();
    nodes.ottla(&["produce", &topic], &"x".repeat(600_000));
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

/// Starts three nodes in `network`, and returns them with a topic that has one record and is led by node 3.
fn start_in(network: &Network) -> (Nodes, String) {
    let place = |id: i32| {
        let place = BrokerPlacement { network: Some(network.process(id)), ..BrokerPlacement::default() };
        let listeners = format!("listeners=PLAINTEXT://{}:9092", address(id as usize));
        (
            place,
            ["--cluster", "--set", &listeners, "--set", &format!("broker.rack=rack-{id}")].map(str::to_owned).into(),
        )
    };
    let (nodes, topic) = (Nodes::start_at(3, place), unique("cut"));
    Connection::open(nodes.node(3)).create_topic_on(&topic, &[3, 1, 2], &[]);
    nodes.ottla(&["produce", &topic], "before\n");
    (nodes, topic)
}

fn fetch_error(node: &Broker, topic: &str) -> String {
    let response = Connection::open(node).call(FETCH, &fetch_request(topic, 0, 0, 1 << 20));
    error_name(response.responses[0].partitions[0].error_code)
}

#[test(needs_tools)]
fn a_leader_that_is_cut_off_sends_its_clients_away_and_keeps_its_only_replicas() {
    Network::run(3, |network| {
        let ((nodes, topic), alone) = (start_in(network), unique("alone"));
        let node = nodes.node(3);
        Connection::open(node).create_topic_on(&alone, &[3], &[]);
        let followed = unique("followed");
        Connection::open(nodes.node(1)).create_topic_on(&followed, &[1, 2, 3], &[]);
        assert_eventually!(fetch_error(node, &followed) == "None", "the follower serves nobody");
        network.cut(3, NetworkFault::Alone);
        assert_eventually!(fetch_error(node, &topic) == "NotLeaderOrFollower", "the consumer stays");
        assert_eventually!(fetch_error(node, &followed) == "NotLeaderOrFollower", "the follower's consumer stays");
        assert_eq!([&topic, &alone].map(|name| Nodes::partitions_at(node, name)[0].leader), [-1, 3]);
        let mut asker = Connection::open(node);
        asker.call(12, &MetadataRequest::default());
        assert!(asker.closes_within(PATIENCE), "the client can continue asking this node");
        assert_eq!(Connection::open(node).produce(&alone, 0, one_record()), Ok(0));
        assert_logged(node, &["node 3 sends away the clients of", &topic]);

        network.heal();
        nodes.until_in_sync(&topic);
        assert_eventually!(fetch_error(node, &topic) == "None", "the node serves nobody again");
    });
}

/// The node sends all clients away only after some seconds of silence. Its successor leads earlier.
#[test(needs_tools)]
fn a_replaced_leader_makes_no_consumer_go_back() {
    Network::run(3, |network| {
        let (nodes, topic) = start_in(network);
        let mut consumer = Connection::open(nodes.node(3));
        consumer.create_topic_on("__consumer_offsets", &[3, 1, 2], &[]);
        let offsets = OffsetFetchRequest::default().with_group_id(GroupId("readers".into())).with_topics(None);
        assert_eventually!(consumer.call(7, &offsets).error_code == 0, "node 3 is no coordinator");
        network.cut(3, NetworkFault::Alone);
        assert_eventually!(Connection::open(nodes.node(1)).produce(&topic, 0, one_record()).is_ok(), "no successor");
        let fetched = consumer.call(FETCH, &fetch_request(&topic, 0, 2, 1 << 20));
        let codes = [fetched.responses[0].partitions[0].error_code, consumer.call(7, &offsets).error_code];
        let [of_records, of_offsets] = codes.map(error_name);
        let later = vec![OffsetForLeaderPartition::default().with_leader_epoch(1_000)];
        let later = vec![OffsetForLeaderTopic::default().with_topic(topic_name(&topic)).with_partitions(later)];
        let end = consumer.call(4, &OffsetForLeaderEpochRequest::default().with_topics(later));
        assert_eq!(error_name(end.topics[0].partitions[0].error_code), "NotLeaderOrFollower");
        assert_eq!(consumer.listed(&topic, 0, i64::MAX), Err("NotLeaderOrFollower".to_owned()));
        assert_eq!(consumer.latest_offset(&topic, 0), Err("NotLeaderOrFollower".to_owned()));
        assert!(of_records == "NotLeaderOrFollower" && of_offsets.contains("Coordinator"), "{of_records} {of_offsets}");
    });
}

#[test]
fn a_coordinator_that_loses_its_controller_waits_for_its_followers_before_it_refuses() {
    let mut controller = Broker::own(&["--set", "process.roles=controller"]);
    let brokers = [(); 2].map(|()| Broker::own(&["--set", "process.roles=broker", "--join", controller.bootstrap()]));
    let mut consumer = Connection::open(&brokers[0]);
    consumer.create_topic_on("__consumer_offsets", &[2, 3], &[]);
    let offsets = OffsetFetchRequest::default().with_group_id(GroupId("readers".into())).with_topics(None);
    assert_eventually!(consumer.call(7, &offsets).error_code == 0, "node 2 is no coordinator");
    controller.kill();
    for _ in 0..100 {
        let (asked, code) = (Instant::now(), consumer.call(7, &offsets).error_code);
        assert!(code == 0 || asked.elapsed() >= Duration::from_secs(1), "{} at once", error_name(code));
    }
}

#[test(needs_root, needs_tools)]
fn the_check_names_a_disk_without_any_log_that_hangs_or_fails() {
    let mut disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let log_dirs = [0, 1].map(|disk| disks.path(disk).join("data"));
    let nodes = Nodes::start_at(2, |id| {
        let log_dirs = if id == 2 { log_dirs.to_vec() } else { Vec::new() };
        (BrokerPlacement { log_dirs, ..BrokerPlacement::default() }, vec!["--cluster".to_owned()])
    });
    let (check, idle) = (|| ended(nodes.node(1), &["cluster", "--check"]).1, log_dirs[1].display());
    let frozen = disks.freeze(1);
    assert_eventually!(check().contains(&format!("the disk of node 2 with {idle}")), "{}", check());
    drop(frozen);
    disks.fail(1);
    assert_eventually!(check().contains(&format!("{idle} of node 2 has failed")), "{}", check());
}

#[test(needs_tools)]
fn a_link_that_is_down_between_two_nodes_makes_no_stop_safe() {
    Network::run(3, |network| {
        let nodes = start_in(network).0;
        let wait = || ended(nodes.node(1), &["cluster", "wait", "1", "--timeout", "0s"]);
        assert_eventually!(wait().0 == Some(0), "the stop is not safe");
        network.cut_link(2, 3);
        let (code, said) = wait();
        assert!(code == Some(1) && said.contains("from node 2 to node 3"), "{said}");
        let (code, said) = ended(nodes.node(1), &["cluster", "--check"]);
        assert!(code == Some(1) && said.contains("node 3 can't reach node 2 (no answer from 10.99.0.2:9092"), "{said}");
    });
}
