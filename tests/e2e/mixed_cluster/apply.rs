//! `ottla apply` and `ottla export` against a cluster of Apache Kafka.

use harness::unused_address;

use super::kafka_node::KafkaNode;
use crate::cli::apply::assert_follows_files;

#[test(needs_tools)]
fn apache_kafka_follows_files_and_its_export_fits_ottla() {
    let controller = unused_address();
    let kafka = KafkaNode::founder(&controller, &format!("controller.quorum.bootstrap.servers={controller}"), &[]);
    assert_follows_files(&kafka.as_broker());
}
