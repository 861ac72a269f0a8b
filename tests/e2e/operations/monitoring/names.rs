//! Tests that the port of the metrics, which has no login, names no topic, group or user of a node with logins.

use harness::tools::output_of;

use super::{HOUR_MS, commit, create_on, produce_aged};
use crate::cli::ottla;
use crate::operations::http::{get, observed, scrape};
use crate::security::sasl::{ottla_as, password_file};
use crate::security::tls::certificates::Certificates;

/// The options of a node that has ACLs, and lets the clients of the tests do everything without a login.
pub const WITH_ACLS: [&str; 4] = [
    "--set",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "--set",
    "super.users=User:ANONYMOUS",
];

#[test]
fn a_node_with_logins_names_topics_and_groups_only_if_it_is_told_to() {
    let (home, user) = (tempfile::tempdir().unwrap(), ("secret-user", "password"));
    let file = password_file(home.path(), "password", user.1);
    let login = ["--login", "--as", user.0, "--password-file", file.to_str().unwrap()];
    let pages = |settings: &[&str]| {
        let (node, address) = observed(&[&login, settings, &["--set", "group.initial.rebalance.delay.ms=0"]].concat());
        let run = |line: &str, input: &[u8]| {
            output_of(&mut ottla_as(user, &node, &line.split(' ').collect::<Vec<_>>()), input);
        };
        run("produce secret-topic", b"one\ntwo\n");
        run("consume secret-topic --group secret-group --max 1", b"");
        run("config alter --group secret-queue --set share.auto.offset.reset=earliest", b"");
        run("consume secret-topic --queue secret-queue --max 1", b"");
        testkit::wait_until("the group and the queue have metrics", || {
            let metrics = scrape(&address);
            metrics.sum("ottla_group_lag_records") == 1.0 && metrics.sum("ottla_share_waiting_records") == 1.0
        });
        ["/metrics", "/health", "/ready", "/"].map(|path| get(&address, path).1).concat()
    };
    let hidden = pages(&[]);
    assert!(!hidden.contains("secret"), "{hidden}");
    let shown = pages(&["--set", "ottla.metrics.show.names=true"]);
    for label in ["topic=\"secret-topic\"", "group=\"secret-group\"", "group=\"secret-queue\""] {
        assert!(shown.contains(label), "{label} is not in {shown}");
    }
}

#[test]
fn a_node_with_mtls_names_no_topic() {
    let certificates = Certificates::new();
    let settings = [
        "listeners=SSL://127.0.0.1:0".to_owned(),
        "ssl.client.auth=required".to_owned(),
        format!("ssl.keystore.location={}", certificates.server_file()),
        format!("ssl.truststore.location={}", certificates.ca_file()),
    ];
    let (node, address) = observed(&settings.iter().flat_map(|setting| ["--set", setting]).collect::<Vec<_>>());
    output_of(&mut certificates.client("alice").ottla(node.bootstrap(), &["produce", "secret"]), b"one\n");
    let page = get(&address, "/metrics").1;
    assert!(page.contains("\nottla_topic_records_in_total 1\n") && !page.contains("secret"), "{page}");
}

#[test]
fn without_names_amounts_add_up_and_ages_are_the_largest_and_no_counter_falls() {
    let (node, address) = observed(&WITH_ACLS);
    for (topic, hours) in [("old", 3), ("new", 2)] {
        create_on(&node, topic, &[1]);
        (0..hours).for_each(|_| produce_aged(&node, topic, hours * HOUR_MS));
        commit(&[&node], "readers", topic, 0);
    }
    let value = |name| scrape(&address).value(name, &[]);
    assert_eventually!(value("ottla_group_lag_records") == Some(5.0), "{:?}", value("ottla_group_lag_records"));
    assert_eq!(value("ottla_group_lag_seconds").map(|seconds| (seconds / 3600.0).round()), Some(3.0));
    assert_eq!(value("ottla_partition_log_end_offset"), None, "a sum of offsets means nothing");

    let (appended, partitions) = (value("ottla_topic_records_in_total").unwrap(), value("ottla_partitions").unwrap());
    output_of(&mut ottla(&node, &["topic", "delete", "old"]), b"");
    assert_eventually!(value("ottla_partitions") == Some(partitions - 1.0), "the topic stays");
    let after = value("ottla_topic_records_in_total").unwrap();
    assert!(after >= appended, "Prometheus takes the fall from {appended} to {after} for a restart");
    produce_aged(&node, "new", 0);
    assert!(value("ottla_topic_records_in_total").unwrap() > after);
}
