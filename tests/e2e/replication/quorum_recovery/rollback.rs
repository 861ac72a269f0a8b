//! All controllers get their metadata back from an older backup, while the logs stay as they are.

use std::process::Command;

use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;

use crate::batch::Record;
use crate::calls::topic_name;
use crate::cluster::ended;
use crate::harness::Broker;
use crate::raw::Connection;
use crate::replication::Nodes;
use crate::tools::output_of;
use crate::transactions::writer::Writer;

const FINDING: &str = "the cluster's metadata has lost changes";
const ACCEPT: &str = "config alter --broker-defaults --unset ottla.metadata.rolled.back.ms";

fn shell(node: &Broker, script: &str) {
    output_of(Command::new("sh").args(["-ec", script]).env("BACKUP", node.home()).current_dir(node.data_dir()), b"");
}

fn back_up(node: &Broker) {
    shell(node, "cp -a cluster-metadata __cluster_metadata-0 $BACKUP");
}

fn restore(node: &Broker) {
    shell(node, "for dir in cluster-metadata __cluster_metadata-0; do rm -r $dir; cp -a $BACKUP/$dir .; done");
}

fn said(node: &Broker, command: &str) -> String {
    ended(node, &command.split(' ').collect::<Vec<_>>()).1
}

#[track_caller]
fn succeed(node: &Broker, command: &str) {
    let (code, said) = ended(node, &command.split(' ').collect::<Vec<_>>());
    assert_eq!(code, Some(0), "{command}: {said}");
}

#[test]
fn a_former_retention_deletes_nothing_until_an_operator_accepts_the_metadata() {
    let mut nodes = Nodes::start(1);
    let topics = ["raised", "short"];
    topics.iter().for_each(|topic| nodes.connection().create_topic_on(topic, &[1], &[("retention.ms", "1")]));
    back_up(nodes.node(1));
    for topic in topics {
        succeed(nodes.node(1), &format!("config alter --topic {topic} --set retention.ms=-1"));
        nodes.ottla(&["produce", topic], "kept\n");
    }
    let node = nodes.node_mut(1);
    assert!(node.stop().success());
    restore(node);
    for round in 1..3 {
        node.start_again();
        // A changed config makes retention run at once.
        succeed(node, &format!("config alter --topic short --set retention.ms={}", 1 + round));
        assert!(said(node, "cluster --check").contains(FINDING));
        assert!(node.stop().success());
    }
    node.start_again();
    succeed(node, "config alter --topic raised --set retention.ms=-1");
    succeed(node, ACCEPT);
    assert_eventually!(Connection::open(node).earliest_offset("short", 0) == Ok(1), "retention stays held");
    assert_eq!(Connection::open(node).earliest_offset("raised", 0), Ok(0));
    assert!(node.stop().success());
    node.start_again();
    succeed(node, "cluster --check");
}

#[test]
fn a_moved_log_is_kept_and_no_node_replaces_what_is_lost() {
    let mut nodes = Nodes::start(2);
    Connection::open(nodes.node(2)).create_topic_on("moved", &[2], &[]);
    nodes.ottla(&["produce", "moved"], "kept\n");
    nodes.0.iter().for_each(back_up);
    Connection::open(nodes.node(1)).create_topic_on("late", &[1], &[]);
    succeed(nodes.node(1), "cluster drain 2");
    assert_eventually!(!nodes.node(2).data_dir().join("moved-0").exists(), "the former owner keeps its log");
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);

    shell(nodes.node(1), "grep -q kept moved-0.*-stray/*.log");
    let other = nodes.node(2);
    assert!(said(other, "cluster --check").contains("`moved` waits"), "{}", said(other, "cluster"));
    assert!(nodes.0.iter().all(|node| said(node, "cluster").contains("1 without a leader")));
    let late = MetadataRequestTopic::default().with_name(Some(topic_name("late")));
    let creation = MetadataRequest::default().with_topics(Some(vec![late])).with_allow_auto_topic_creation(true);
    assert_eq!(Connection::open(other).call(12, &creation).topics[0].error_code, 3);
    assert!(!said(other, "topic list").contains("late"));
}

#[test]
fn a_broker_returns_to_a_restored_controller_that_has_gone_on() {
    let mut nodes = Nodes::start(2);
    back_up(nodes.node(1));
    Connection::open(nodes.node(2)).create_topic_on("late", &[2], &[]);
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    restore(nodes.node(1));
    // Only the other node can show the rollback, as with a controller that has no broker.
    shell(nodes.node(1), "rm -f .ottla-metadata");
    nodes.node_mut(1).start_again_there();
    (0..10).for_each(|number| Connection::open(nodes.node(1)).create_topic_on(&format!("new{number}"), &[1], &[]));
    assert!(!said(nodes.node(1), "cluster").contains(FINDING));
    nodes.node_mut(2).start_again_there();
    assert!(said(nodes.node(2), "cluster").contains(FINDING));
    assert!(said(nodes.node(2), "topic list").contains("new0"));
    shell(nodes.node(2), "test -d late-0.*-stray");
}

#[test]
fn a_commit_reaches_a_stray_that_was_put_back_by_hand() {
    let mut node = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    let mut writer = Writer::start(&node, "writer", 600_000);
    back_up(&node);
    Connection::open(&node).create_topic("late", 1);
    writer.write("late", 0, &[Record::of("committed")]);
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    Connection::open(&node).create_topic("late", 1);
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    assert_eq!(writer.end(true), "None");
    assert!(node.stop().success());
    shell(&node, "rm -r late-0 .kafka_cleanshutdown; mv late-0.*-stray late-0; rm late-0/partition.metadata*");
    node.start_again();
    succeed(&node, ACCEPT);
    assert_eventually!(Connection::open(&node).last_stable_offset("late", 0) == 2, "the transaction hangs");
    assert!(said(&node, "consume late --read-committed").contains("committed\n"));
}
