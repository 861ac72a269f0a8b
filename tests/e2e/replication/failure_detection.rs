//! Tests that a dead node is replaced before its session ends, that a wrong suspicion does no harm, and that load isn't
//! taken for death.

use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request, topic_name};
use harness::connection::{Connection, error_name, framed};
use harness::{Broker, BrokerPlacement, PATIENCE, signal, unique};
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::{CreateTopicsRequest, ProduceRequest};
use rustix::process::Signal;

use super::network::{Network, address};
use super::{LONGER_THAN_SESSION, Nodes, are_preferred};
use crate::cluster::until;

/// A session that no test outlasts.
pub(super) const ENDLESS_SESSION: [&str; 2] = ["--set", "broker.session.timeout.ms=3600000"];

/// Starts one node with each of these options, and without the short sessions of other tests.
fn start(options: &[&[&str]]) -> Nodes {
    let mut nodes = Nodes::of(vec![Broker::own(options[0])]);
    let first = nodes.node(1).bootstrap().to_owned();
    for options in &options[1..] {
        nodes.add(Broker::own(&[options, &["--join", &first][..]].concat()));
    }
    nodes
}

fn creation(topic: CreatableTopic) -> CreateTopicsRequest {
    CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(PATIENCE.as_millis() as i32)
}

/// Creates a topic with these replicas of its partitions, at the node `at`.
fn create(nodes: &Nodes, at: i32, partitions: &[&[i32]]) -> String {
    let assignment = |(index, replicas): (i32, &&[i32])| {
        let ids = replicas.iter().map(|id| (*id).into()).collect();
        CreatableReplicaAssignment::default().with_partition_index(index).with_broker_ids(ids)
    };
    let name = unique("placed");
    let topic =
        CreatableTopic::default().with_name(topic_name(&name)).with_num_partitions(-1).with_replication_factor(-1);
    let topic = topic.with_assignments((0..).zip(partitions).map(assignment).collect());
    assert_eq!(error_name(Connection::open(nodes.node(at)).call(7, &creation(topic)).topics[0].error_code), "None");
    name
}

/// Returns the node with the active controller, and the epoch of the quorum.
fn controller(node: &Broker) -> (i32, i64) {
    let quorum = until(node, &["cluster", "quorum"], |quorum| quorum["leader"].as_i64().is_some_and(|id| id > 0));
    (quorum["leader"].as_i64().unwrap() as i32, quorum["leader_epoch"].as_i64().unwrap())
}

fn write(node: &Broker, topic: &str, partition: i32, acks: i16) -> Result<i64, String> {
    let request = produce_request(topic, partition, batch::encode(Identity::NONE, &[Record::of("one")]));
    base_offset(&Connection::open(node).call(PRODUCE, &request.with_acks(acks).with_timeout_ms(500)))
}

/// Writes until `node` gives the `expected` result: an error's name, or `None` for an acknowledgement.
#[track_caller]
fn write_until(node: &Broker, (topic, partition): (&str, i32), acks: i16, expected: Option<&str>) {
    testkit::wait_for_ok(|| {
        let result = write(node, topic, partition, acks);
        if result.as_ref().err().map(String::as_str) == expected {
            return Ok(());
        }
        Err(format!("expected {expected:?}, got {result:?}"))
    })
}

#[test]
fn a_dead_process_is_replaced_without_waiting_for_its_session() {
    let mut nodes = start(&[&ENDLESS_SESSION[..]; 3]);
    for has_controller in [false, true] {
        let active = controller(nodes.node(1)).0;
        let dead = if has_controller { active } else { nodes.others(active)[0] };
        let [next, last] = nodes.others(dead)[..] else { unreachable!() };
        let topic = create(&nodes, next, &[&[dead, next, last], &[next, dead, last]]);
        let single = create(&nodes, next, &[&[dead]]);
        nodes.until_in_sync(&single);
        nodes.until_in_sync(&topic);
        (0..2).for_each(|index| write_until(nodes.node([dead, next][index]), (&topic, index as i32), -1, None));

        nodes.node_mut(dead).kill();
        (0..2).for_each(|partition| write_until(nodes.node(next), (&topic, partition), -1, None));
        assert_eq!(nodes.partitions(&single)[0].leader, dead, "no other replica can take over");
        nodes.node_mut(dead).start_again_there();
        nodes.until_in_sync(&topic);
    }
}

#[test]
fn a_silent_node_is_replaced_before_it_is_fenced_and_gets_its_leaderships_back() {
    let nodes = start(&[&[][..]; 3]);
    let topic = create(&nodes, 1, &[&[3, 2, 1]]);
    write_until(nodes.node(3), (&topic, 0), -1, None);
    signal(nodes.node(3), Signal::STOP);
    write_until(nodes.node(2), (&topic, 0), -1, None);
    signal(nodes.node(3), Signal::CONT);
    let said = nodes.node(1).stderr() + &nodes.node(2).stderr();
    assert!(said.contains("the broker is silent; other replicas in sync take over"), "{said}");
    nodes.until(&topic, "the preferred replica leads again", are_preferred);
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

#[test]
fn a_replaced_leader_acknowledges_nothing_when_it_wakes() {
    let nodes = start(&[&[][..]; 3]);
    let [frozen, next] = nodes.others(controller(nodes.node(1)).0)[..] else { unreachable!() };
    assert_wakes_without_lease(&nodes, frozen, next);
}

/// The node takes itself for the active controller when it wakes, and sends its heartbeat to itself.
#[test]
fn a_replaced_leader_that_had_the_active_controller_acknowledges_nothing_when_it_wakes() {
    let nodes = start(&[&[][..]; 3]);
    let frozen = controller(nodes.node(1)).0;
    assert_wakes_without_lease(&nodes, frozen, nodes.others(frozen)[0]);
}

/// Freezes a leader until `next` has taken over, and sends it a record with `acks=1` before it wakes.
fn assert_wakes_without_lease(nodes: &Nodes, frozen: i32, next: i32) {
    let topic = create(nodes, next, &[&[frozen, next]]);
    write_until(nodes.node(frozen), (&topic, 0), -1, None);
    let mut connection = Connection::open(nodes.node(frozen));
    signal(nodes.node(frozen), Signal::STOP);
    write_until(nodes.node(next), (&topic, 0), -1, None);
    let taken = write(nodes.node(next), &topic, 0, 1).unwrap();
    // The frozen node has new logs to open, so it takes long to put the metadata in force.
    create(nodes, next, &[&[next, frozen][..]; 300]);
    let request = produce_request(&topic, 0, batch::encode(Identity::NONE, &[Record::of("lost")])).with_acks(1);
    connection.send(&framed(PRODUCE, 1, &request)).unwrap();
    signal(nodes.node(frozen), Signal::CONT);
    let (_, response) = connection.answer::<ProduceRequest>(PRODUCE).expect("the node responds");
    // A node that is slow enough may read the request only when it leads again.
    let result = base_offset(&response);
    assert!(!result.as_ref().is_ok_and(|offset| *offset <= taken), "{result:?}");
}

#[test(long)]
fn a_node_with_a_session_of_its_own_is_not_replaced_earlier() {
    let nodes = start(&[&[], &[], &[], &ENDLESS_SESSION]);
    let topic = create(&nodes, 1, &[&[4, 1]]);
    write_until(nodes.node(4), (&topic, 0), -1, None);
    signal(nodes.node(4), Signal::STOP);
    nodes.until_led_by_another(&topic, 0, 4);
    signal(nodes.node(4), Signal::CONT);
    let said: String = (1..=3).map(|id| nodes.node(id).stderr()).collect();
    let says = |text| said.lines().any(|line| line.contains(text) && line.contains("broker=4"));
    assert!(says("is fenced") && !says("the broker is silent"), "{said}");
}

#[test(long)]
fn leaders_return_to_their_preferred_nodes_after_a_restart_of_all() {
    let mut nodes = start(&[&[][..]; 3]);
    let topic = nodes.create("spread", &["--partitions", "9", "--replication-factor", "3"]);
    for id in [3, 2, 1] {
        assert!(nodes.node_mut(id).stop().success());
    }
    thread::scope(|scope| nodes.0.iter_mut().for_each(|node| drop(scope.spawn(|| node.start_again_there()))));
    nodes.until_in_sync(&topic);
    nodes.until(&topic, "the preferred replicas lead", are_preferred);
}

#[test]
fn without_a_controller_a_leader_acknowledges_as_long_as_its_followers_copy() {
    let role = |roles| ["--set", roles];
    let first = Broker::own(&role("process.roles=controller"));
    let joining = [&role("process.roles=broker")[..], &["--join", first.bootstrap()]].concat();
    let brokers = [(); 2].map(|()| Broker::own(&joining));
    let mut nodes = Nodes::of([first].into_iter().chain(brokers).collect());
    let (topic, single) = (create(&nodes, 2, &[&[2, 3]]), create(&nodes, 2, &[&[2]]));
    [&topic, &single].iter().for_each(|topic| write_until(nodes.node(2), (topic, 0), -1, None));

    nodes.node_mut(1).kill();
    testkit::pass_time(LONGER_THAN_SESSION, "the session of the killed node expires");
    write_until(nodes.node(2), (&topic, 0), 1, None);
    signal(nodes.node(3), Signal::STOP);
    assert!(write(nodes.node(2), &topic, 0, 1).is_err(), "node 3 may be the leader now");
    write_until(nodes.node(2), (&topic, 0), 1, Some("NotLeaderOrFollower"));
    write(nodes.node(2), &single, 0, 1).expect("nobody else can lead a partition with one replica");
    signal(nodes.node(3), Signal::CONT);
    write_until(nodes.node(2), (&topic, 0), 1, None);
}

/// The follower stays in sync until its session ends, because too few would be left. The leader must not wait for it.
#[test]
fn records_with_acks_1_wait_only_for_the_next_controller_if_the_follower_died_with_the_last_one() {
    let mut nodes = start(&[&[&ENDLESS_SESSION[..], &["--set", "min.insync.replicas=2"]].concat()[..]; 3]);
    let dead = controller(nodes.node(1)).0;
    let leader = nodes.others(dead)[0];
    let topic = create(&nodes, leader, &[&[leader, dead]]);
    write_until(nodes.node(leader), (&topic, 0), -1, None);
    let request = produce_request(&topic, 0, batch::encode(Identity::NONE, &[Record::of("one")])).with_acks(1);
    let mut connection = Connection::open(nodes.node(leader));
    nodes.node_mut(dead).kill();
    for _ in 0..20 {
        base_offset(&connection.call(PRODUCE, &request)).unwrap();
    }
}

/// The firewall resets the connections between one node and the others, so each side takes the other for dead.
#[test(needs_root)]
fn a_firewall_that_refuses_connections_loses_no_partition_and_leaves_one_leader() {
    Network::run(3, |network| {
        let home = tempfile::tempdir().unwrap();
        let nodes = Nodes::start_at(3, |id| {
            let place = BrokerPlacement {
                log_dirs: vec![home.path().join(id.to_string())],
                network: Some(network.process(id)),
            };
            let listener = format!("listeners=PLAINTEXT://{}:9092", address(id as usize));
            let options = [&["--cluster", "--set", &listener][..], &ENDLESS_SESSION].concat();
            (place, options.into_iter().map(str::to_owned).collect())
        });
        let (topic, single) = (create(&nodes, 1, &[&[3, 2, 1]]), create(&nodes, 1, &[&[3]]));
        [&topic, &single].iter().for_each(|topic| write_until(nodes.node(3), (topic, 0), -1, None));
        let nft = |rule: &str| {
            let namespace = format!("--net=/proc/{}/ns/net", network.process(3));
            Command::new("nsenter").args([&namespace, "nft", rule]).status().unwrap().success()
        };
        let others = format!("{{ {}, {} }}", address(1), address(2));
        let chain = |hook, side| {
            let rule = format!("ip {side} {others} tcp flags & rst == 0 reject with tcp reset");
            format!("chain {hook} {{ type filter hook {hook} priority 0; {rule}; }};")
        };
        if !nft(&format!("add table ip wall {{ {} {} }}", chain("input", "saddr"), chain("output", "daddr"))) {
            testkit::cannot_run("this kernel's nftables can't reject connections");
        }
        write_until(nodes.node(2), (&topic, 0), -1, None);
        write_until(nodes.node(3), (&topic, 0), 1, Some("NotLeaderOrFollower"));
        write(nodes.node(3), &single, 0, -1).expect("the partition without another replica stays");
        assert_eq!(nodes.partitions(&single)[0].leader, 3);
        assert!(nft("delete table ip wall"));
        nodes.until_in_sync(&topic);
        nodes.until(&topic, "the preferred replica leads again", are_preferred);
    });
}

#[test(needs_tools)]
fn a_leader_without_a_vote_that_no_node_can_call_is_replaced_although_it_sends_heartbeats() {
    Network::run(2, |network| {
        let start = |id: i32, options: &[&str]| {
            let mut node =
                Broker::unstarted(BrokerPlacement { network: Some(network.process(id)), ..BrokerPlacement::default() });
            let listener = format!("listeners=PLAINTEXT://{}:9092", address(id as usize));
            node.set_options([options, &["--set", &listener]].concat().into_iter().map(str::to_owned).collect());
            node.start_again();
            node
        };
        let nodes = Nodes::of(vec![start(1, &["--cluster"]), start(2, &["--join", &format!("{}:9092", address(1))])]);
        let (topic, single) = (create(&nodes, 1, &[&[2, 1]]), create(&nodes, 1, &[&[2]]));
        [&topic, &single].iter().for_each(|topic| write_until(nodes.node(2), (topic, 0), -1, None));
        nodes.until_in_sync(&topic);
        network.cut_calls(1, 2);
        write_until(nodes.node(1), (&topic, 0), -1, None);
        assert!(write(nodes.node(2), &topic, 0, 1).is_err(), "the replaced leader acknowledges a record");
        write(nodes.node(2), &single, 0, -1).expect("the partition without another replica stays");
        network.heal();
        nodes.until(&topic, "the preferred replica leads again", are_preferred);
    });
}

#[test(long)]
fn clients_that_keep_the_controller_busy_do_not_depose_it() {
    let nodes = start(&[&[][..]; 3]);
    let (before, end) = (controller(nodes.node(1)), Instant::now() + Duration::from_secs(7));
    let topic = CreatableTopic::default().with_name(topic_name("large")).with_num_partitions(10_000);
    let request = creation(topic.with_replication_factor(3)).with_validate_only(true);
    let validate = || {
        let mut connection = Connection::open(nodes.node(before.0));
        while Instant::now() < end {
            assert_eq!(error_name(connection.call(7, &request).topics[0].error_code), "None");
        }
    };
    thread::scope(|scope| (0..8).for_each(|_| drop(scope.spawn(validate))));
    assert_eq!(controller(nodes.node(1)), before);
}

#[test]
fn no_broker_is_fenced_while_the_node_of_the_controller_opens_many_logs() {
    let session = ["--set", "broker.session.timeout.ms=2000", "--set", "broker.heartbeat.interval.ms=200"];
    let nodes = start(&[&session[..]; 2]);
    let topic = create(&nodes, 1, &[&[1][..]; 6000]);
    write_until(nodes.node(1), (&topic, 5999), -1, None);
    let said = nodes.node(1).stderr();
    assert!(!said.contains("is fenced"), "{said}");
}
