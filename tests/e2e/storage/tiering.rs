//! Tests of tiered topics (KIP-405, ADR 44). Each record has a number as its value, which also decides its timestamp.

mod copies;
mod directory_store;
mod faults;
mod in_a_bucket;
mod reads;
mod removal;
mod replicas;
mod settings;

use std::ops::Range;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{FETCH, fetch_request};
use harness::connection::{Connection, error_name};
use harness::tools::{output_of, run};
use serde_json::Value;

use crate::cli::{json_lines, ottla};
use crate::cluster::ended;
use crate::transactions::writer::Writer;
use directory_store::DirectoryStore;

const SETTINGS: [&str; 8] = [
    "remote.log.manager.task.interval.ms=100",
    "log.initial.task.delay.ms=0",
    "log.retention.ms=-1",
    "log.retention.check.interval.ms=100",
    "log.segment.delete.delay.ms=100",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
];

/// The configs with which each record leaves the disk as soon as possible.
const TIERED: [(&str, &str); 2] = [("remote.storage.enable", "true"), ("local.retention.ms", "1")];

/// Returns the options of a broker with the store at `url` and with `more` settings.
fn options(url: &str, more: &[&str]) -> Vec<String> {
    let url = format!("ottla.tier.url={url}");
    [&SETTINGS, more, &[&url]].concat().into_iter().flat_map(|setting| ["--set", setting]).map(str::to_owned).collect()
}

/// Runs `ottla` with the words of `line`, which must succeed, and returns its output.
#[track_caller]
fn succeed(broker: &Broker, line: &str) -> String {
    String::from_utf8(output_of(&mut ottla(broker, &words(line)), b"")).unwrap()
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Waits until both commands that report faults end with `code` and print `text`.
#[track_caller]
fn await_report(broker: &Broker, code: i32, text: &str) {
    for line in ["tier status", "cluster --check"] {
        testkit::wait_for_ok(|| match ended(broker, &words(line)) {
            (ended, said) if ended == Some(code) && said.contains(text) => Ok(()),
            (ended, said) => Err(format!("`{line}` ends with {ended:?} instead of {code} and `{text}`: {said}")),
        });
    }
}

/// Returns what `ottla tier status` shows of partition 0, also during a fault.
fn status(broker: &Broker, topic: &str) -> Value {
    let ended = run(&mut ottla(broker, &["tier", "status", topic, "--json"]), b"");
    json_lines(&ended.stdout).into_iter().next().unwrap_or_default()
}

#[track_caller]
fn await_status(broker: &Broker, topic: &str, field: &str, value: i64) {
    assert_eventually!(status(broker, topic)[field] == value, "{field} is not {value}: {}", status(broker, topic));
}

fn time_of(number: i64) -> i64 {
    1_700_000_000_000 + 1000 * number
}

/// Appends a batch for each number to partition 0.
fn write(leader: &Broker, topic: &str, numbers: Range<i64>) {
    let mut connection = Connection::open(leader);
    connection.await_leader(topic, 0);
    for number in numbers {
        let batch = batch::encode(Identity::NONE, &[Record::of(number.to_string())]);
        connection.produce(topic, 0, batch::at(time_of(number), &batch)).unwrap();
    }
}

fn write_in(transaction: &mut Writer, topic: &str, number: i64) {
    transaction.write_at(Some(time_of(number)), topic, 0, &[Record::of(number.to_string())]);
}

/// Tiers a topic, and waits until only the store has its records. Later records stay in the active segment, so each
/// call uploads exactly one segment.
#[track_caller]
fn move_to_store(leader: &Broker, topic: &str) {
    succeed(leader, &format!("topic alter {topic} --set remote.storage.enable=true --set local.retention.ms=1"));
    await_status(leader, topic, "earliest_local", Connection::open(leader).latest_offset(topic, 0).unwrap());
    succeed(leader, &format!("topic alter {topic} --set local.retention.ms=-2"));
}

/// Starts a broker with the topic `t`. The store has the segments `0..3` and `3..6`, and the disk has `6..9`.
fn in_both_tiers() -> (DirectoryStore, Broker) {
    let store = DirectoryStore::new();
    let broker = store.broker(&[]);
    Connection::open(&broker).create_topic("t", 1);
    for numbers in [0..3, 3..6] {
        write(&broker, "t", numbers);
        move_to_store(&broker, "t");
    }
    write(&broker, "t", 6..9);
    (store, broker)
}

/// Asserts that `ottla consume` with the words of `args` prints exactly `numbers`.
#[track_caller]
fn assert_reads(broker: &Broker, args: &str, numbers: impl IntoIterator<Item = i64>) {
    let printed = succeed(broker, &format!("consume {args}"));
    let read: Vec<i64> = printed.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(read, Vec::from_iter(numbers), "{args}");
}

/// Fetches from `t` until the response has records or an error, and returns the name of the error.
fn fetch_error(broker: &Broker, offset: i64) -> String {
    let request = fetch_request("t", 0, offset, 1 << 20).with_min_bytes(1).with_max_wait_ms(500);
    testkit::wait_for("records or an error", || {
        let data = Connection::open(broker).call(FETCH, &request).responses.remove(0).partitions.remove(0);
        (data.error_code != 0 || !data.records.unwrap_or_default().is_empty()).then(|| error_name(data.error_code))
    })
}

/// Kills a broker and starts it again, which also empties its cache of downloads.
fn crash(broker: &mut Broker) {
    broker.kill();
    broker.start_again_there();
}
