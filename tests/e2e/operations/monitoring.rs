//! Tests of the lag metrics, and of the rules and the dashboard in `packaging/monitoring`.

mod alerts;
mod lag;
mod names;
mod prometheus;
mod recording_rules;

use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use harness::{Broker, batch};
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest};

use super::http::address_in;
use super::small_batch;
use crate::groups::member::Member;
use crate::security::tls::certificates::now_ms;

/// The options with which a node serves its metrics on a free port.
const METRICS: [&str; 2] = ["--metrics", "127.0.0.1:0"];
const HOUR_MS: i64 = 3_600_000;

/// Returns the `HOST:PORT` at which a node serves its metrics.
fn metrics_address(node: &Broker) -> String {
    address_in(&node.stderr()).expect("the node must log the address of its metrics")
}

/// Creates a topic with one partition on the nodes `replicas`, and waits until the first of them, `leader`, leads it.
fn create_on(leader: &Broker, topic: &str, replicas: &[i32]) {
    let replicas = replicas.iter().copied().map(BrokerId).collect();
    let topic_with_replicas = CreatableTopic::default()
        .with_name(topic_name(topic))
        .with_num_partitions(-1)
        .with_replication_factor(-1)
        .with_assignments(vec![CreatableReplicaAssignment::default().with_broker_ids(replicas)]);
    let request = CreateTopicsRequest::default().with_topics(vec![topic_with_replicas]).with_timeout_ms(30_000);
    let mut connection = Connection::open(leader);
    assert_eq!(error_name(connection.call(7, &request).topics[0].error_code), "None");
    connection.await_leader(topic, 0);
}

/// Writes one record to partition 0 of `topic`, with a timestamp that is `age_ms` old.
fn produce_aged(leader: &Broker, topic: &str, age_ms: i64) {
    Connection::open(leader).produce(topic, 0, batch::at(now_ms() - age_ms, &small_batch())).unwrap();
}

/// Commits `offset` for partition 0 of `topic`. One of `nodes` must coordinate the group.
fn commit(nodes: &[&Broker], group: &str, topic: &str, offset: i64) {
    let is_taken = |node: &&Broker| Member::open(node, group).commit(topic, 0, offset) == "None";
    assert_eventually!(nodes.iter().any(is_taken), "no node takes the offset of {group}");
}
