//! Tests of transactions, with the clients that people use for them.

mod accepted;
mod committed;
mod compacted;
mod counting;
mod crossed;
mod flink;
mod franz;
mod kills;
mod ledger;
mod processing;
mod producer;
mod proxy;
mod raw;
mod refusals;
mod schedules;
pub mod view;
pub mod writer;

use std::process::Command;

use serde_json::{Value, json};

use crate::cli::ottla;
use crate::harness::{Broker, unique};
use crate::raw::Connection;
use crate::tools::{available, kafka_tool, output_of, python};

/// Returns the output of a Python program in `tests/e2e/transactions`, or `None` if Python has no librdkafka.
fn librdkafka(program: &str, arguments: &[&str]) -> Option<Value> {
    if !available(&python(), &["-c", "import confluent_kafka"]) {
        return None;
    }
    let program = format!("{}/../../tests/e2e/transactions/{program}", env!("CARGO_MANIFEST_DIR"));
    let output = output_of(Command::new(python()).arg(program).args(arguments), b"");
    Some(serde_json::from_slice(&output).unwrap())
}

#[test]
fn librdkafka_commits_and_aborts_transactions_and_fences_its_predecessor() {
    let Some(broker) = Broker::try_own(&[]) else { return };
    Connection::open(&broker).create_topic("t", 1);
    let Some(found) = librdkafka("librdkafka.py", &[broker.bootstrap(), "t"]) else { return };
    let values = |names: &[&str]| -> Vec<String> {
        names.iter().flat_map(|name| (0..3).map(move |number| format!("{name} {number}"))).collect()
    };
    let expected = json!({
        "committed": values(&["kept"]),
        "all": values(&["kept", "dropped", "open"]),
        "offset": 3,
        "fenced": true,
        "end": values(&["kept"]),
    });
    assert_eq!(found, expected);
}

/// The Java client adds partitions to a transaction by writing to them (KIP-890). Its tools show the transactions.
#[test]
fn the_java_client_writes_transactions_that_kafkas_tool_shows() {
    let Some(broker) = Broker::try_own(&["--set", "transaction.state.log.num.partitions=3"]) else { return };
    let topic = unique("java");
    Connection::open(&broker).create_topic(&topic, 2);
    let Some(mut tool) = kafka_tool("org.apache.kafka.tools.ProducerPerformance") else { return };
    tool.args(["--topic", &topic, "--num-records", "20000", "--record-size", "100", "--throughput", "-1"]);
    tool.args(["--transactional-id", "performer", "--transaction-duration-ms", "20"]);
    output_of(tool.args(["--bootstrap-server", broker.bootstrap()]), b"");
    let consumed = output_of(&mut ottla(&broker, &["consume", &topic]), b"");
    assert_eq!(consumed.iter().filter(|byte| **byte == b'\n').count(), 20_000);

    let transactions = |arguments: &[&str]| {
        let mut tool = kafka_tool("org.apache.kafka.tools.TransactionsCommand").unwrap();
        let output = output_of(tool.args(["--bootstrap-server", broker.bootstrap()]).args(arguments), b"");
        String::from_utf8(output).unwrap()
    };
    let listed = transactions(&["list"]);
    let row: Vec<&str> = listed.lines().nth(1).unwrap_or_else(|| panic!("{listed}")).split_whitespace().collect();
    assert_eq!((row[0], row[1], row[3]), ("performer", "1", "CompleteCommit"), "{listed}");
    let described = transactions(&["describe", "--transactional-id", "performer"]);
    assert!(described.contains("CompleteCommit"), "{described}");
}
