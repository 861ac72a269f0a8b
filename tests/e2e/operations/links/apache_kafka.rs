//! Apache Kafka as the source of a link.

use harness::unused_address;

use super::accidents::assert_follows_no_deletion;
use super::{Profiles, SMALL, assert_migrates};
use crate::cluster::ended;
use crate::mixed_cluster::kafka_node::KafkaNode;

const ONE_REPLICA: &str = "transaction.state.log.min.isr=1";

fn assert_is_a_source(kafka: &KafkaNode) {
    let source = kafka.as_broker();
    // Kafka listens before it has registered.
    assert_eventually!(ended(&source, &["topic", "create", "_ready"]).0 == Some(0), "Kafka creates no topic");
    let profiles = Profiles::with_old(source.bootstrap());
    let target = profiles.broker(&[]);
    assert_migrates(&source, &target);
    assert_follows_no_deletion(&source, &target);
}

#[test(needs_tools)]
fn kafka_2_8_with_zookeeper_is_a_source() {
    let [kafka, _zookeeper] = KafkaNode::with_zookeeper(&[&SMALL[..], &[ONE_REPLICA]].concat());
    assert_is_a_source(&kafka);
}

#[test(needs_tools)]
fn the_present_kafka_is_a_source() {
    let controller = unused_address();
    let quorum = format!("controller.quorum.voters=1@{controller}");
    assert_is_a_source(&KafkaNode::founder(&controller, &quorum, &[&SMALL[..], &[ONE_REPLICA]].concat()));
}
