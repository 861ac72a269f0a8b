//! Tests of clusters that have nodes of Ottla and of Apache Kafka.

mod apply;
mod controller_migration;
mod kafka_broker;
mod kafka_controllers;
pub mod kafka_node;
mod kafka_release;
mod leader_changes;
mod migration;
mod producers;
mod security;
mod share_worker;

use std::ops::Range;

use harness::tools::output_of;
use harness::{Broker, unique};
use serde_json::Value;

use kafka_node::ask;

use crate::cli::ottla;
use crate::replication::Nodes;

const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
const CONSUMER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";
const GROUPS: &str = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand";
const RECORDS: usize = 100_000;
/// The setting with which controllers of both kinds write checkpoints of the metadata so often that every node that
/// starts reads one.
pub const MANY_CHECKPOINTS: &str = "metadata.log.max.record.bytes.between.snapshots=500";
/// A session that outlasts the pauses of a JVM on a busy machine. A broker that is fenced loses its leaderships.
const LONG_SESSION: &str = "broker.session.timeout.ms=6000";

/// Creates a topic with 50 partitions, writes 100,000 records to it, and reads them as a group. Checks that each node
/// leads its share, and that all replicas have the same bytes. `one` and `other` are nodes of different kinds: they
/// answer the admin requests, and forward those that only a controller decides.
fn share_the_work(nodes: &Nodes, one: &Broker, other: &Broker) {
    let topic = unique("mixed");
    ask(one, TOPICS, &["--create", "--topic", &topic, "--partitions", "50"]);
    nodes.until_in_sync(&topic);
    let partitions = nodes.partitions(&topic);
    for id in nodes.others(0) {
        let led = partitions.iter().filter(|partition| partition.leader == id).count();
        assert!(led >= 10, "node {id} leads {led} partitions: {partitions:?}");
    }
    produce(one, &topic, 0..RECORDS);
    assert_eq!(lines_in(other, &topic), RECORDS);
    let (count, group) = (RECORDS.to_string(), unique("group"));
    let read = ["--topic", &topic, "--from-beginning", "--group", &group, "--max-messages", &count];
    assert_eq!(ask(one, CONSUMER, &read).lines().count(), RECORDS);
    let offsets = ask(other, GROUPS, &["--describe", "--group", &group]);
    assert_eq!(offsets.lines().filter(|line| line.contains(&*topic)).count(), 50, "{offsets}");
    nodes.assert_equal_logs(&topic);

    output_of(&mut ottla(one, &["config", "alter", "--topic", &topic, "--set", "retention.ms=12345"]), b"");
    eventually("all nodes know the forwarded config", || {
        let configs = output_of(&mut ottla(other, &["config", "describe", "--topic", &topic]), b"");
        String::from_utf8(configs).unwrap().contains("12345")
    });
    ask(one, TOPICS, &["--delete", "--topic", &topic]);
    eventually("the topic is gone", || !ask(one, TOPICS, &["--list"]).contains(&*topic));
}

/// Waits until `is_reached` returns true. `what` describes the expected state, such as metadata that a node learns a
/// moment after the controller has stored them.
#[track_caller]
fn eventually(what: &str, is_reached: impl Fn() -> bool) {
    assert_eventually!(is_reached(), "not reached in time: {what}");
}

/// Returns the row of the broker `id` in what `ottla cluster` shows.
fn row(cluster: &Value, id: i64) -> Option<&Value> {
    cluster["brokers"].as_array().unwrap().iter().find(|broker| broker["id"] == id)
}

/// Returns whether `ottla cluster` shows that the broker `id` is fenced.
fn is_down(cluster: &Value, id: i64) -> bool {
    cluster["down"].as_array().unwrap().iter().any(|broker| broker["id"] == id)
}

/// Returns whether `ottla cluster` shows that the broker `id` leads as many partitions as it has.
fn serves(cluster: &Value, id: i64) -> bool {
    row(cluster, id).is_some_and(|broker| broker["leads"] == broker["replicas"])
}

/// Produces the numbers in `lines`, each as a record, to all partitions in turn, through a client of `node`.
fn produce(node: &Broker, topic: &str, lines: Range<usize>) {
    let text: String = lines.map(|line| format!("{line}\n")).collect();
    output_of(&mut ottla(node, &["produce", topic, "--partitioner", "round-robin"]), text.as_bytes());
}

/// Returns how many different lines the topic has, as a client of `node` reads them.
fn lines_in(node: &Broker, topic: &str) -> usize {
    let text = String::from_utf8(output_of(&mut ottla(node, &["consume", topic]), b"")).unwrap();
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines.dedup();
    lines.len()
}
