//! An unmodified broker of Apache Kafka works under the controllers of Ottla.

use std::fs::File;
use std::os::unix::fs::FileExt;

use harness::tools::{output_of, run};
use harness::{Broker, unique};
use serde_json::Value;

use super::kafka_node::{KafkaNode, ask};
use super::leader_changes::leaderships_go_to_and_fro;
use super::{LONG_SESSION, MANY_CHECKPOINTS, is_down, lines_in, produce, row, serves, share_the_work};
use crate::cli::ottla;
use crate::cluster::{shown, until};
use crate::operations::links::on;
use crate::replication::{Nodes, SETTINGS};
use crate::transactions::writer::Writer;

/// The node id of Apache Kafka's broker beside one node of Ottla.
const KAFKA: i64 = 10;

/// Waits until `node` shows that Apache Kafka's broker leads as many partitions as it has.
fn until_kafka_serves(node: &Broker) -> Value {
    until(node, &["cluster"], |cluster| {
        row(cluster, KAFKA).is_some_and(|kafka| kafka["role"] == "broker") && serves(cluster, KAFKA)
    })
}

/// The broker finds the active controller through a standby. It shares partitions and groups with the nodes of Ottla,
/// and forwards what only a controller decides. Then the nodes take turns.
#[test(slow, needs_tools)]
fn a_broker_of_apache_kafka_joins_and_shares_the_work() {
    let mut nodes = Nodes::start_with(3, &["--set", LONG_SESSION]);
    let cluster = shown(nodes.node(1), &["cluster"])["cluster"].as_str().unwrap().to_owned();
    let quorum = format!("controller.quorum.bootstrap.servers={}", nodes.node(3).bootstrap());
    let mut kafka = KafkaNode::broker(&cluster, 4, &quorum, &SETTINGS);
    kafka.await_port();
    nodes.add(kafka.as_broker());
    until(nodes.node(2), &["cluster"], |cluster| row(cluster, 4).is_some() && !is_down(cluster, 4));
    share_the_work(&nodes, nodes.node(4), nodes.node(1));
    leaderships_go_to_and_fro(&mut nodes, (&mut kafka, 4), "mixed-under-ottla");
}

/// Each node is killed, comes back with its records, and shuts down gracefully. `controller.quorum.voters` names the
/// controllers, whose metadata begin with a checkpoint.
#[test(needs_tools)]
fn nodes_of_both_kinds_go_and_come_back() {
    let mut ours = Broker::own(&["--set", MANY_CHECKPOINTS]);
    for _ in 0..10 {
        output_of(&mut ottla(&ours, &["topic", "create", &unique("early")]), b"");
    }
    let cluster = shown(&ours, &["cluster"])["cluster"].as_str().unwrap().to_owned();
    let quorum = format!("controller.quorum.voters=1@{}", ours.bootstrap());
    let mut kafka = KafkaNode::broker(&cluster, KAFKA, &quorum, &[]);
    kafka.await_port();
    until_kafka_serves(&ours);
    let topic = unique("kept");
    output_of(&mut ottla(&ours, &["topic", "create", &topic, "--partitions", "8", "--replication-factor", "1"]), b"");
    produce(&ours, &topic, 0..1_000);
    let listed = run(&mut ottla(&ours, &["clients", "--interval", "100ms"]), b"");
    let (known, unknown) = (String::from_utf8_lossy(&listed.stdout), String::from_utf8_lossy(&listed.stderr));
    assert!(known.contains("ottla-cli") && unknown.contains("node 10 are unknown: it runs Apache Kafka"), "{listed:?}");
    let refused = run(&mut ottla(&ours, &["topic", "fork", &topic, "copy"]), b"");
    let reason = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && reason.contains("need Ottla on all nodes"), "{refused:?}");

    kafka.kill();
    until(&ours, &["cluster"], |cluster| is_down(cluster, KAFKA));
    kafka.start_again();
    kafka.await_port();
    until_kafka_serves(&ours);
    assert_eq!(lines_in(&ours, &topic), 1_000);

    ours.kill();
    ours.start_again_there();
    until_kafka_serves(&ours);
    produce(&ours, &topic, 1_000..2_000);
    assert_eq!(lines_in(&ours, &topic), 2_000);

    kafka.stop();
    assert!(is_down(&shown(&ours, &["cluster"]), KAFKA), "a broker that stops in order is fenced at once");
    kafka.start_again();
    kafka.await_port();
    until_kafka_serves(&ours);
    assert_eq!(lines_in(&ours, &topic), 2_000);
    assert!(ours.stop().success());
}

/// The log gets a marker in the place of its first batch.
#[test(needs_tools)]
fn apache_kafka_loads_the_transactions_behind_a_salvage() {
    const TOPIC: &str = "__transaction_state";
    let single =
        ["num.partitions", "replication.factor", "min.isr"].map(|key| format!("transaction.state.log.{key}=1"));
    let settings = single.iter().map(String::as_str).chain(["ottla.scrub.interval.ms=300"]);
    let ours = Broker::own(&settings.flat_map(|setting| ["--set", setting]).collect::<Vec<_>>());
    let cluster = shown(&ours, &["cluster"])["cluster"].as_str().unwrap().to_owned();
    let _ = ["lost", "before"].map(|id| Writer::start(&ours, id, 60_000));
    let segment = ours.partition_dir(TOPIC, 0).join("00000000000000000000.log");
    File::options().write(true).open(segment).unwrap().write_all_at(b"damage", 70).unwrap();
    assert_eq!(crate::operations::links::salvage(&ours, TOPIC).len(), 1);
    let quorum = format!("controller.quorum.bootstrap.servers={}", ours.bootstrap());
    let kafka = KafkaNode::broker(&cluster, KAFKA, &quorum, &[]);
    kafka.await_port();
    until_kafka_serves(&ours);
    on(&ours, &format!("topic replicas 2 {TOPIC}"));
    Writer::start(&ours, "after", 60_000);
    on(&ours, &format!("topic replicas 1 {TOPIC}"));
    on(&ours, "cluster drain 1");
    let listed = || ask(&kafka.as_broker(), "org.apache.kafka.tools.TransactionsCommand", &["list"]);
    let has_both = |text: &str| ["before", "after"].iter().all(|id| text.contains(id));
    assert_eventually!(has_both(&listed()), "{}", listed());
}
