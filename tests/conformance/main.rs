//! Comparison with Apache Kafka 4.3.1. Both brokers run side by side with the same settings and get the same requests:
//! from Kafka's command-line tools ([`tools`]), and made by hand ([`requests`]). Ids, addresses and times are replaced
//! ([`normalization`]). After that the responses must be equal, or differ in a way that `differences.txt` lists with its
//! reason. A listed difference that no longer exists fails the test too.
//!
//! [`authorizer`] compares what clients may do. [`web_consoles`] sends the requests of web consoles to Ottla alone.
//! [`sequences`] compares the results of random sequences of transactions, groups and compactions.
//!
//! - Java and `target/foreign/kafka/libs` are required; `tests/foreign/setup.sh` installs them. Without them the
//!   comparison is skipped, or fails with `CI=true`.
//! - `OTTLA_WORDS=FILTER` compares only the cases that have FILTER in their names, and doesn't complain about listed
//!   differences that no longer exist. A filter with a colon, such as `requests/groups:`, runs that list of requests
//!   alone.
//! - `OTTLA_WORDS_LIST=1` prints each difference as soon as it is found, including the listed ones.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "the tests are the outside world: they open files, sockets and clocks themselves"
)]

#[allow(dead_code, reason = "shared with the end-to-end tests, each of the two uses its part")]
#[path = "../e2e/support/batch.rs"]
mod batch;
#[allow(dead_code, reason = "shared with the end-to-end tests, each of the two uses its part")]
#[path = "../e2e/support/harness.rs"]
mod harness;
#[path = "../e2e/support/random.rs"]
mod random;
#[allow(dead_code, reason = "shared with the end-to-end tests, each of the two uses its part")]
#[path = "../e2e/support/raw.rs"]
mod raw;

mod apache_kafka;
mod authorizer;
mod compared_broker;
mod comparison;
mod differences;
mod normalization;
mod open_transactions;
mod requests;
mod round_trip;
mod sequences;
mod three_nodes;
mod tool_runner;
mod tools;
mod web_consoles;

use apache_kafka::Kafka;
use compared_broker::Subject;
use comparison::Verdict;
use three_nodes::ThreeNodes;

const SETTINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/conformance/server.properties");

/// Starts the binary under test with the settings that both compared brokers share. Returns `None` if the tests are to
/// use a broker that already runs.
fn ottla() -> Option<harness::Broker> {
    let listeners = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
    Some(harness::Broker::own(&["--config", SETTINGS, "--set", listeners]))
}

#[test]
fn kafka_and_ottla_respond_alike() {
    let (Some(kafka), Some(ottla)) = (Kafka::start(), ottla()) else { return };
    let of_kafka = Subject::new(kafka.address(), &kafka.data_dir());
    let mut subjects = (of_kafka, Subject::new(ottla.bootstrap(), &ottla.data_dir()));
    let mut verdict = Verdict::new("requests");
    for family in requests::FAMILIES {
        requests::compare(family, &mut subjects, &mut verdict);
    }
    verdict.finish();
}

#[test]
fn kafkas_tools_print_the_same_for_kafka_and_ottla() {
    let (Some(kafka), Some(ottla)) = (Kafka::start(), ottla()) else { return };
    let mut verdict = Verdict::new("tools");
    tools::compare(&tools::ONE_NODE, &[kafka], &[ottla], &mut verdict);
    verdict.finish();
}

#[test]
fn kafkas_tools_print_the_same_for_three_nodes_of_each() {
    let (Some(kafka), Some(ottla)) = (Kafka::start_three(), ThreeNodes::new().start_ottla(SETTINGS)) else { return };
    let mut verdict = Verdict::new("nodes");
    tools::compare(&tools::THREE_NODES, &kafka, &ottla, &mut verdict);
    verdict.finish();
}
