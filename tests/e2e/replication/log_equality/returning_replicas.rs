//! Tests of replicas that return after the log of their partition has changed behind their back.

use std::fs;
use std::time::Duration;

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, produce_request};
use harness::connection::{Connection, framed};
use harness::tools::run;
use harness::{Broker, BrokerPlacement, serve, signal, unique};
use rustix::process::Signal;

use crate::cluster::ended;
use crate::operations::http::{address_in, get};
use crate::replication::{Nodes, SETTINGS, log_bytes};
use crate::storage::snapshots::Snapshot;
use crate::transactions::partition_view::PartitionView;
use crate::transactions::writer::{Writer, coordinator_of};

fn start() -> Nodes {
    let options = ["--metrics", "127.0.0.1:0", "--set", "log.cleaner.backoff.ms=20"];
    Nodes::start_at(3, |_| (BrokerPlacement::default(), options.map(str::to_owned).into()))
}

/// Returns the value of a metric without labels. A node has another port for its metrics after each start.
fn metric(node: &Broker, name: &str) -> String {
    let address = node.stderr().lines().rev().find_map(address_in).expect("the node logs the address");
    let text = get(&address, "/metrics").1;
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')).expect("the metric exists").to_owned()
}

fn keyed(key: &str, value: Option<&str>) -> Record {
    Record { key: Some(key.into()), value: value.map(Into::into), ..Record::of("") }
}

/// The checkpoint of the killed leader doesn't say that the records are committed.
#[test(long)]
fn records_that_a_new_leader_lacks_are_moved_to_quarantine() {
    let mut nodes = start();
    let configs = ["--config", "min.insync.replicas=1", "--config", "unclean.leader.election.enable=true"];
    let topic = nodes.create("cut", &[&["--partitions", "1", "--replication-factor", "2"], &configs[..]].concat());
    let partition = nodes.partitions(&topic).remove(0);
    let (old, new) = (partition.leader, *partition.replicas.iter().find(|id| **id != partition.leader).unwrap());
    nodes.ottla(&["produce", &topic], "both\n");
    let common = log_bytes(&nodes.node(old).partition_dir(&topic, 0)).len();
    assert!(nodes.node_mut(new).stop().success());
    nodes.ottla(&["produce", &topic], "acknowledged\n");
    nodes.node_mut(old).kill();
    let before = log_bytes(&nodes.node(old).partition_dir(&topic, 0));

    nodes.node_mut(new).start_again_there();
    nodes.until_led_by_another(&topic, 0, old);
    nodes.ottla(&["produce", &topic], "later\n");
    nodes.node_mut(old).start_again_there();
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
    let node = nodes.node(old);
    assert_eq!(log_bytes(&node.data_dir().join(format!("quarantine/{topic}-0"))), before[common..]);
    assert!(node.stderr().contains("this replica has moved them to quarantine"));
    assert!(node.stderr().contains(&format!(r#"from=1 before=2 reason="the leader, broker {new}, lacks them""#)));
    assert_eq!(metric(node, "ottla_follower_quarantines_total"), "1");
    let (code, said) = ended(node, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains(&format!("of topic `{topic}` lacks records")), "{said}");
}

/// Returns a controller, and three nodes that are only brokers.
fn start_with_separate_controller() -> (Broker, Nodes) {
    let start = |settings: [&str; 2], more: &[&str]| {
        let settings = SETTINGS.into_iter().chain(settings).flat_map(|setting| ["--set", setting]);
        Broker::own(&settings.chain(more.iter().copied()).collect::<Vec<_>>())
    };
    let controller = start(["process.roles=controller", "node.id=4"], &["--metrics", "127.0.0.1:0"]);
    let broker = |id| start(["process.roles=broker", &format!("node.id={id}")], &["--join", controller.bootstrap()]);
    let brokers = Nodes::of((1..=3).map(broker).collect());
    (controller, brokers)
}

/// Returns a controller, three brokers and a topic with one record, of which each broker has a replica.
fn start_with_record(name: &str) -> (Broker, Nodes, String) {
    let ((controller, nodes), topic) = (start_with_separate_controller(), unique(name));
    Connection::open(nodes.node(1)).create_topic_on(&topic, &[1, 2, 3], &[]);
    nodes.ottla(&["produce", &topic], "all\n");
    (controller, nodes, topic)
}

/// The originals of a snapshot's files may have got more records, so a copy can't claim to have all.
#[test]
fn a_copy_of_a_running_node_wins_no_election_without_the_absent_replica() {
    let (controller, mut nodes, topic) = start_with_record("copied");
    assert!(nodes.node_mut(3).stop().success());
    let snapshot = Snapshot::as_copy(nodes.node(1));
    nodes.ottla(&["produce", &topic], "acknowledged\n");
    [2, 1].into_iter().for_each(|id| nodes.node_mut(id).kill());
    snapshot.put_back();
    [1, 3].into_iter().for_each(|id| nodes.node_mut(id).start_again_there());
    assert!(nodes.node(1).stderr().contains("is a copy that was made without a clean shutdown"));

    nodes.node_mut(2).start_again_there();
    nodes.until_in_sync(&topic);
    assert_eq!(Connection::open(nodes.node(nodes.partitions(&topic)[0].leader)).latest_offset(&topic, 0), Ok(2));
    assert_eq!(metric(&controller, "ottla_unclean_leader_elections_total"), "0");
}

/// Nothing in the metadata casts doubt on the election. Only the high watermark of node 1 shows the loss.
#[test]
fn an_election_among_snapshots_of_one_moment_turns_out_to_be_unclean() {
    let (mut controller, mut nodes, topic) = start_with_record("rewound");
    let snapshots = [&controller, nodes.node(2), nodes.node(3)].map(Snapshot::in_place);
    nodes.ottla(&["produce", &topic], "acknowledged\n");
    controller.kill();
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).kill());
    nodes.node_mut(1).kill();
    let checkpoint = format!("0\n1\n{topic} 0 2\n");
    fs::write(nodes.node(1).data_dir().join("replication-offset-checkpoint"), checkpoint).unwrap();
    snapshots.into_iter().for_each(Snapshot::put_back);
    controller.start_again_there();
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).start_again_there());
    until_led_without_node_1(&nodes, &topic);

    nodes.node_mut(1).start_again_there();
    assert_eventually!(metric(&controller, "ottla_unclean_leader_elections_total") == "1", "it counts as clean");
    let (code, said) = ended(nodes.node(1), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains(&format!("of topic `{topic}` lacks records")), "{said}");
}

/// Two nodes elect leaders for terms that the third has had, so Raft alone would take its log for theirs.
#[test]
fn a_node_whose_metadata_a_restored_majority_has_replaced_stops_and_keeps_its_logs() {
    let (mut nodes, topic) = (Nodes::start(3), unique("forked"));
    Connection::open(nodes.node(3)).create_topic_on(&topic, &[3, 1, 2], &[]);
    let snapshots = [1, 2].map(|id| Snapshot::in_place(nodes.node(id)));
    nodes.ottla(&["produce", &topic], "acknowledged\n");
    ["newer", "newest"].into_iter().for_each(|name| _ = nodes.create(name, &[]));
    assert!(nodes.node_mut(3).stop().success());
    [1, 2].into_iter().for_each(|id| nodes.node_mut(id).kill());
    let log = log_bytes(&nodes.node(3).partition_dir(&topic, 0));
    snapshots.into_iter().for_each(Snapshot::put_back);
    nodes.start_together(Some(3));

    let refused = run(&mut serve(&nodes.node(3).data_dir(), &["--listen", nodes.node(3).bootstrap()]), b"");
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(refused.status.code() == Some(78) && said.contains("have continued from an older state"), "{said}");
    assert!(!log.is_empty() && log_bytes(&nodes.node(3).partition_dir(&topic, 0)) == log);
    assert_eq!(ended(nodes.node(1), &["cluster", "--check"]).0, Some(1));
}

fn until_led_without_node_1(nodes: &Nodes, topic: &str) {
    let leads = |id: i32| Connection::open(nodes.node(id)).latest_offset(topic, 0) == Ok(1);
    assert_eventually!(leads(2) || leads(3), "no leader");
}

/// Node 3 is as far behind as the snapshot of node 1, so it confirms the snapshot. No stored high watermark tells
/// node 2 that its records were acknowledged.
#[test(long)]
fn an_election_that_a_snapshot_has_won_turns_out_to_be_unclean() {
    let (controller, mut nodes, topic) = start_with_record("restored");
    assert!(nodes.node_mut(3).stop().success());
    let snapshot = Snapshot::in_place(nodes.node(1));
    nodes.ottla(&["produce", &topic], "acknowledged\n");
    [2, 1].into_iter().for_each(|id| nodes.node_mut(id).kill());
    snapshot.put_back();
    [1, 3].into_iter().for_each(|id| nodes.node_mut(id).start_again_there());
    nodes.until(&topic, "two replicas are in sync", |partitions| partitions[0].isr.contains(&3));
    assert_eq!(metric(&controller, "ottla_unclean_leader_elections_total"), "0");

    nodes.node_mut(2).start_again_there();
    assert_eventually!(
        metric(&controller, "ottla_unclean_leader_elections_total") == "1",
        "the election counts as clean"
    );
    assert!(nodes.node_mut(2).stop().success());
    nodes.node_mut(2).start_again_there();
    nodes.until_in_sync(&topic);
    let quarantine = nodes.node(2).data_dir().join(format!("quarantine/{topic}-0"));
    let (code, said) = ended(nodes.node(1), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains(&format!("node 2 has them in {}", quarantine.display())), "{said}");
    fs::remove_dir_all(quarantine).unwrap();
    assert_eventually!(ended(nodes.node(1), &["cluster", "--check"]).0 == Some(0), "the finding stays");
    assert_eq!(metric(&controller, "ottla_unclean_leader_elections_total"), "1");
}

/// All brokers crash while only the leader has the last records, and the two followers elect a leader without it.
/// Both were in sync, so those records were never committed, and the election must not count as unclean.
fn crash_with_unacknowledged_end(does_controller_crash: bool) {
    let (mut controller, mut nodes, topic) = start_with_record("crashed");
    // A controller that runs would have the followers leave before the leader has crashed.
    match does_controller_crash {
        true => controller.kill(),
        false => signal(&controller, Signal::STOP),
    }
    [2, 3].into_iter().for_each(|id| signal(nodes.node(id), Signal::STOP));
    let log = |nodes: &Nodes| log_bytes(&nodes.node(1).partition_dir(&topic, 0));
    let (before, mut producer) = (log(&nodes), Connection::open(nodes.node(1)));
    let record = batch::encode(Identity::NONE, &[Record::of("only on the leader")]);
    producer.send(&framed(PRODUCE, 1, &produce_request(&topic, 0, record))).unwrap();
    assert_eventually!(log(&nodes) != before, "the leader has not appended the record");
    nodes.node_mut(1).kill();
    if !does_controller_crash {
        signal(&controller, Signal::CONT);
        assert_eventually!(controller.stderr().contains("other replicas in sync take over"), "no failover");
    }
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).kill());
    if does_controller_crash {
        controller.start_again_there();
    }
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).start_again_there());
    until_led_without_node_1(&nodes, &topic);

    nodes.node_mut(1).start_again_there();
    nodes.until_in_sync(&topic);
    assert!(nodes.node(1).data_dir().join(format!("quarantine/{topic}-0")).exists());
    assert_eventually!(ended(nodes.node(1), &["cluster", "--check"]).0 == Some(0), "the crash is a finding");
    assert!(nodes.ottla(&["cluster"], "").contains("whether they were acknowledged is unknown"));
    assert_eq!(metric(&controller, "ottla_unclean_leader_elections_total"), "0");
}

#[test]
fn an_end_that_no_follower_got_before_a_crash_of_all_nodes_is_no_loss() {
    crash_with_unacknowledged_end(true);
}

#[test]
fn an_end_that_no_follower_got_before_a_crash_of_all_brokers_is_no_loss() {
    crash_with_unacknowledged_end(false);
}

/// Returns whether a batch is the marker of a transaction, and still has its record.
fn is_marker(batch: &[u8]) -> bool {
    batch[22] & 0x20 != 0 && batch[57..61] != [0; 4]
}

/// The others must remove tombstones and markers although a node is down: it may never return.
#[test]
fn a_replica_that_has_missed_tombstones_and_markers_brings_nothing_back() {
    let mut nodes = start();
    let configs =
        ["cleanup.policy=compact", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=1"];
    let configs = configs.iter().flat_map(|config| ["--config", config]);
    let topic = nodes.create("table", &["--partitions", "1"].into_iter().chain(configs).collect::<Vec<_>>());
    let (leader, coordinator) = (nodes.partitions(&topic)[0].leader, coordinator_of(&mut nodes.connection(), "w"));
    nodes.until_in_sync("__transaction_state");
    let away = nodes.others(leader).into_iter().find(|id| *id != coordinator).unwrap();
    let open = |nodes: &Nodes, id| Connection::open(nodes.node(id));
    let mut writer = Writer::with(open(&nodes, coordinator), open(&nodes, leader), "w", 900_000);
    let mut connection = open(&nodes, leader);
    let mut produce = |record| connection.produce(&topic, 0, batch::encode(Identity::NONE, &[record])).unwrap();
    produce(keyed("kept", Some("value")));
    produce(keyed("deleted", Some("value")));
    writer.write(&topic, 0, &[keyed("aborted", Some("value"))]);

    assert!(nodes.node_mut(away).stop().success());
    produce(keyed("deleted", None));
    writer.abort();
    // The last batch of a producer stays, and so does the marker behind it.
    writer.write(&topic, 0, &[keyed("kept", Some("newer"))]);
    writer.commit();
    let is_compacted = |id: i32| {
        let all = open(&nodes, id).fetch_all(&topic, 0);
        let markers = batch::split(&all).into_iter().filter(|batch| is_marker(batch)).count();
        markers == 1 && !all.windows(7).any(|bytes| bytes == b"deleted")
    };
    testkit::wait_until("the tombstone and the marker are gone", || {
        let is_done = is_compacted(leader);
        if !is_done {
            produce(keyed("filler", Some(&"x".repeat(600_000))));
            testkit::pass_time(Duration::from_millis(50), "the pace of the load");
        }
        is_done
    });

    nodes.node_mut(away).start_again_there();
    nodes.until_in_sync(&topic);
    let [expected, found] = [leader, away].map(|id| PartitionView::of(&mut open(&nodes, id), &topic, true));
    assert_eq!(found.table().into_keys().collect::<Vec<_>>(), [&b"filler"[..], b"kept"]);
    assert!(found.table() == expected.table() && found.end == expected.end);
    let node = nodes.node(away);
    assert_eq!(metric(node, "ottla_follower_new_copies_total"), "1");
    assert!(!node.partition_dir(&topic, 0).join("previous").exists() && !node.data_dir().join("quarantine").exists());
}
