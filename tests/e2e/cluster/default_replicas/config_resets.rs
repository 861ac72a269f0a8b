//! Tests that the automatic `min.insync.replicas=2` behaves like a default for the tools that manage topics.

use std::collections::BTreeMap;

use harness::Broker;
use harness::connection::Connection;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{AlterConfigsRequest, DescribeConfigsRequest};

use super::{AUTOMATIC, INHERITED, min_isr, run, until_known, until_replicas};
use crate::cli::ottla;
use crate::cluster::cluster_of;

const TOPIC: i8 = 2;
const DYNAMIC_TOPIC_CONFIG: i8 = 1;

/// Replaces all configs of `topic` by AlterConfigs, as Terraform's provider and KafkaJS do.
fn replace_configs(node: &Broker, topic: &'static str, configs: &[(&'static str, &'static str)]) {
    let configs = configs
        .iter()
        .map(|&(key, value)| AlterableConfig::default().with_name(key.into()).with_value(Some(value.into())));
    let resource = AlterConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_resource_name(topic.into())
        .with_configs(configs.collect());
    let response = Connection::open(node).call(2, &AlterConfigsRequest::default().with_resources(vec![resource]));
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

/// Returns the configs of `topic` that Terraform's provider and Strimzi compare with its definition.
fn own_configs(node: &Broker, topic: &'static str) -> BTreeMap<String, String> {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_resource_name(topic.into())
        .with_configuration_keys(None);
    let mut response =
        Connection::open(node).call(4, &DescribeConfigsRequest::default().with_resources(vec![resource]));
    let configs = response.results.remove(0).configs.into_iter();
    let own = configs.filter(|config| config.config_source == DYNAMIC_TOPIC_CONFIG);
    own.map(|config| (config.name.to_string(), config.value.unwrap().to_string())).collect()
}

#[test]
fn a_topic_has_exactly_the_configs_of_its_definition_and_two_in_sync_unless_that_names_another_number() {
    let nodes = cluster_of(3);
    run(&nodes[0], "topic create orders");
    until_known(&nodes, "orders");

    let definitions: [(&[_], _); 5] = [
        (&[("retention.ms", "1000000")], AUTOMATIC),
        (&[("retention.ms", "2000000"), ("min.insync.replicas", "2")], "2 from topic"),
        (&[("retention.ms", "3000000")], AUTOMATIC),
        (&[("min.insync.replicas", "1")], "1 from topic"),
        (&[], AUTOMATIC),
    ];
    // The nodes take turns, so that most requests are forwarded to the active controller.
    for ((configs, expected), node) in definitions.into_iter().zip(nodes.iter().cycle()) {
        replace_configs(node, "orders", configs);
        let defined: BTreeMap<_, _> = configs.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect();
        assert_eventually!(own_configs(node, "orders") == defined, "{:?}", own_configs(node, "orders"));
        assert_eq!(min_isr(node, "orders"), expected, "{configs:?}");
    }

    assert!(!run(&nodes[0], "export").contains("min.insync.replicas"));
    let events = run(&nodes[0], "events");
    assert!(events.contains("set min.insync.replicas=2 ") && !events.contains("=02"), "{events}");
}

#[test]
fn the_automatic_min_isr_is_a_config_of_the_topic_once_it_is_no_longer_the_default() {
    let nodes = cluster_of(3);
    let node = &nodes[0];
    for topic in ["shrunk", "strict", "original"] {
        run(node, &format!("topic create {topic}"));
    }
    run(node, "topic fork original fork");
    assert_eq!(min_isr(node, "fork"), AUTOMATIC);

    run(node, "topic replicas 2 shrunk");
    until_replicas(node, "shrunk", 2);
    assert_eq!(min_isr(node, "shrunk"), "2 from topic");
    run(node, "topic alter shrunk --unset min.insync.replicas");
    assert_eq!(min_isr(node, "shrunk"), INHERITED);

    run(node, "config alter --broker-defaults --set min.insync.replicas=2");
    assert_eq!(min_isr(node, "strict"), "2 from all brokers");
    run(node, "config alter --broker-defaults --set min.insync.replicas=3");
    assert_eq!(min_isr(node, "strict"), "2 from topic");
    run(node, "topic alter strict --unset min.insync.replicas");
    assert_eq!(min_isr(node, "strict"), "3 from all brokers");
}

#[test]
fn apply_judges_a_reset_of_min_isr_by_the_default_of_each_topic() {
    let nodes = cluster_of(3);
    let node = &nodes[0];
    run(node, "topic create three --config min.insync.replicas=2");
    run(node, "topic create two --config min.insync.replicas=2 --replication-factor 2");
    let apply = |file: &str| harness::tools::run(&mut ottla(node, &["apply", "-", "--yes"]), file.as_bytes());

    let three = "{name: three, unset: [min.insync.replicas]}";
    let both = apply(&format!("topics: [{three}, {{name: two, unset: [min.insync.replicas]}}]"));
    assert!(String::from_utf8_lossy(&both.stderr).contains("needs --allow weaker-durability"), "{both:?}");

    let harmless = apply(&format!("topics: [{three}]"));
    assert!(harmless.status.success(), "{harmless:?}");
    assert_eq!(min_isr(node, "three"), AUTOMATIC);
}
