//! `ottla apply` and `ottla export` against a cluster of Apache Kafka.

use harness::unused_address;

use super::kafka_node::KafkaNode;
use crate::cli::apply::{
    apply, assert_an_interrupt_leaves_whole_users, assert_follows_files, assert_waits_for_the_mutation_quota,
};

#[test(needs_tools)]
fn apache_kafka_follows_files_and_its_export_fits_ottla() {
    let controller = unused_address();
    let kafka = KafkaNode::founder(&controller, &format!("controller.quorum.bootstrap.servers={controller}"), &[]);
    let broker = &kafka.as_broker();
    assert_follows_files(broker);
    let of_range = "acls: [{user: a, topic: t, operations: all, deny: true, host: 10.0.0.0/8}]";
    assert!(apply(broker, of_range, &["--dry-run"], 0)[1].contains("never applies"));
    assert_an_interrupt_leaves_whole_users(broker);
    assert_waits_for_the_mutation_quota(broker);
}
