//! Comparison with Apache Kafka 4.3.1. Both brokers run side by side with the same settings and get the same requests:
//! from Kafka's command-line tools ([`tools`]), and made by hand ([`requests`]). Ids, addresses and times are replaced
//! ([`normalization`]). After that the responses must be equal, or differ in a way that `differences.txt` lists with
//! its reason. A listed difference that no longer exists fails the test too.
//!
//! [`authorizer`] compares what clients may do. [`web_consoles`] sends the requests of web consoles to Ottla alone.
//! [`sequences`] compares the results of random sequences of transactions, groups, compactions and share groups.
//!
//! - Java and `target/foreign/kafka/libs` are required; `tests/foreign/setup.sh` installs them. Without them the
//!   comparisons are reported as not run, or fail with `CI=true`.
//! - `OTTLA_CASES=FILTER` compares only the cases that have FILTER in their names, and doesn't complain about listed
//!   differences that no longer exist. A filter with a colon, such as `requests/groups:`, runs that list of requests
//!   alone.
//! - `OTTLA_LIST_DIFFERENCES=1` prints each difference as soon as it is found, including the listed ones.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "the tests are the outside world: they open files, sockets and clocks themselves"
)]

#[macro_use]
extern crate testkit;

mod apache_kafka;
mod authorizer;
mod compared_broker;
mod comparison;
mod differences;
mod group_members;
mod kafka_4_4;
mod normalization;
mod open_transactions;
mod requests;
mod round_trip;
mod sequences;
mod three_nodes;
mod tool_runner;
mod tools;
mod web_consoles;
mod wire_calls;

use harness::repository_path;

use apache_kafka::Kafka;
use compared_broker::ComparedBroker;
use comparison::Comparison;
use three_nodes::ThreeNodes;

const SETTINGS: &str = "tests/conformance/server.properties";

/// Starts the binary under test with the settings that both compared brokers share.
fn ottla() -> harness::Broker {
    let listeners = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
    harness::Broker::own(&["--config", repository_path(SETTINGS).to_str().unwrap(), "--set", listeners])
}

#[test(needs_tools)]
fn kafka_and_ottla_respond_alike() {
    let (kafka, ottla) = (Kafka::start(), ottla());
    let of_kafka = ComparedBroker::new(kafka.address(), &kafka.data_dir());
    let mut subjects = (of_kafka, ComparedBroker::new(ottla.bootstrap(), &ottla.data_dir()));
    let mut comparison = Comparison::new("requests");
    for family in requests::FAMILIES {
        requests::compare(family, &mut subjects, &mut comparison);
    }
    comparison.finish();
}

#[test(needs_tools)]
fn kafkas_tools_print_the_same_for_kafka_and_ottla() {
    let (kafka, ottla) = (Kafka::start(), ottla());
    let mut comparison = Comparison::new("tools");
    tools::compare(&tools::ONE_NODE, &[kafka], &[ottla], &mut comparison);
    comparison.finish();
}

#[test(slow, needs_tools)]
fn kafkas_tools_print_the_same_for_three_nodes_of_each() {
    let (kafka, ottla) =
        (Kafka::start_three(), ThreeNodes::new().start_ottla(repository_path(SETTINGS).to_str().unwrap()));
    let mut comparison = Comparison::new("nodes");
    tools::compare(&tools::THREE_NODES, &kafka, &ottla, &mut comparison);
    comparison.finish();
}

fn main() -> std::process::ExitCode {
    harness::main(env!("CARGO_BIN_EXE_ottla"))
}
