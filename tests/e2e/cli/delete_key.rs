//! Tests of `ottla topic delete-key`, and of the partitioner that agrees with librdkafka.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::FileExt;
use std::process::Command;

use harness::Broker;
use harness::batch::Record;
use harness::tools::{output_of, python, require, run};
use serde_json::{Value, json};

use super::ottla;
use crate::operations::links::{CREATE, on, pair, write};
use crate::transactions::writer::Writer;

const COMPACT: &str = "--config cleanup.policy=compact";
/// Writes a record for each line of stdin with librdkafka's default partitioner.
const LIBRDKAFKA: &str = "\
import sys, confluent_kafka
producer = confluent_kafka.Producer({'bootstrap.servers': sys.argv[1]})
for key in sys.stdin.buffer.read().split():
    producer.produce('customers', b'librdkafka', key)
sys.exit(producer.flush(60))";

/// Runs `ottla topic delete-key` with the words of `line`, and checks its exit code and a text on stderr.
#[track_caller]
fn assert_ends(broker: &Broker, line: &str, code: i32, text: &str) {
    let ended = run(ottla(broker, &["topic", "delete-key"]).args(line.split(' ')), b"");
    let said = String::from_utf8(ended.stderr).unwrap();
    assert!(ended.status.code() == Some(code) && said.contains(text), "`{line}` ended with {}: {said}", ended.status);
}

/// Returns the latest record of each partition and stored key, which is what compaction keeps.
fn compacted(broker: &Broker, topic: &str) -> Vec<Value> {
    let place = |record: &Value| json!([record["partition"], record["key"], record["key_base64"]]).to_string();
    let records = on(broker, &format!("consume {topic}")).into_iter().map(|record| (place(&record), record));
    records.collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Returns the sorted values that compaction keeps.
fn kept_values(broker: &Broker, topic: &str) -> Vec<String> {
    let mut values: Vec<_> =
        compacted(broker, topic).iter().filter_map(|record| record["value"].as_str().map(str::to_owned)).collect();
    values.sort();
    values
}

fn states(printed: &[Value]) -> Vec<&str> {
    printed.iter().map(|line| line["state"].as_str().unwrap()).collect()
}

fn register(broker: &Broker, subject: &str, name: &str, fields: &Value) {
    let file = tempfile::Builder::new().suffix(".avsc").tempfile().unwrap();
    std::fs::write(file.path(), json!({"type": "record", "name": name, "fields": fields}).to_string()).unwrap();
    on(broker, &format!("schema register {subject} {}", file.path().display()));
}

#[test(needs_tools)]
fn produce_can_hash_as_librdkafka_and_keys_are_deleted_wherever_they_are() {
    require(python(), &["-c", "import confluent_kafka"]);
    let broker = Broker::own(&[]);
    on(&broker, &format!("topic create customers --partitions 7 {COMPACT}"));
    let keys: Vec<String> = (0..40).map(|number| format!("kündé-{}", "7".repeat(number * 5))).collect();
    let lines = |value: &str| keys.iter().map(|key| format!("{key}:{value}")).collect::<Vec<_>>().join(" ");
    output_of(Command::new(python()).args(["-c", LIBRDKAFKA, broker.bootstrap()]), keys.join("\n").as_bytes());
    write(&broker, "customers -K --partitioner consistent_random", &lines("ottla"));
    assert_eq!(kept_values(&broker, "customers"), ["ottla"; 40], "each record must replace that of librdkafka");

    on(&broker, "topic alter customers --partitions 20");
    write(&broker, "customers -K -z zstd", &lines("java"));
    write(&broker, "customers -K", "kündé:stays");
    let (before, line) = (compacted(&broker, "customers"), format!("topic delete-key customers {}", keys.join(" ")));
    assert!(before.len() > 70, "most keys must be in two partitions");
    assert_eq!(states(&on(&broker, &format!("{line} --dry-run"))), vec!["found"; before.len() - 1]);
    assert_eq!(compacted(&broker, "customers"), before);
    assert_eq!(states(&on(&broker, &line)), vec!["deleted"; before.len() - 1]);
    assert_eq!(kept_values(&broker, "customers"), ["stays"]);
    let after = compacted(&broker, "customers");
    assert_eq!(after.len(), before.len(), "only partitions with the key get a tombstone");
    assert_eq!(states(&on(&broker, &line)), vec!["already_deleted"; before.len() - 1]);
    assert_eq!(compacted(&broker, "customers"), after);
}

#[test]
fn a_key_is_found_behind_many_fetches_and_large_batches() {
    let broker = Broker::own(&[]);
    on(&broker, "topic create t -p 2 -c cleanup.policy=compact,delete -c max.message.bytes=4000000");
    let large = format!("other:{}", "x".repeat(1_500_000));
    for place in ["t -K -p 0", "t -K -p 1"] {
        write(&broker, place, "purged:old");
        write(&broker, place, &format!("{large} {large} wanted:private"));
    }
    for partition in 0..2 {
        on(&broker, &format!("topic delete-records t -p {partition} --before 1"));
    }
    assert_ends(&broker, "t purged", 4, "has no key `purged`");
    assert_eq!(states(&on(&broker, "topic delete-key t wanted")), ["deleted"; 2]);
}

#[test]
fn binary_keys_and_keys_under_several_schema_ids_get_tombstones_with_their_stored_bytes() {
    let broker = Broker::own(&[]);
    on(&broker, &format!("topic create t --partitions 3 {COMPACT}"));
    let id = json!({"name": "id", "type": "long"});
    register(&broker, "t-key", "Customer", &json!([id]));
    write(&broker, "t -K --key-subject t-key -p 0", r#"{"id":17}:first {"id":18}:stays"#);
    register(&broker, "t-key", "Customer", &json!([{"name": "shop", "type": ["null", "int"], "default": null}, id]));
    write(&broker, "t -K --key-subject t-key -p 0", r#"{"id":17,"shop":null}:second {"id":17,"shop":1}:stays"#);
    // Avro's 17 with the schema id in a header, and Java's Long 42.
    let in_header = json!({"key": "\"", "value": "third", "headers": {"__key_schema_id": "\0\0\0\0\u{1}"}});
    write(&broker, "t --input json -p 2", &format!(r#"{in_header} {{"key_base64":"AAAAAAAAACo=","value":"long"}}"#));

    assert_eq!(states(&on(&broker, r#"topic delete-key t {"id":17}"#)), ["deleted"; 3]);
    assert_eq!(kept_values(&broker, "t"), ["long", "stays", "stays"]);
    let tombstones = compacted(&broker, "t").into_iter().filter(|record| record["value"].is_null());
    assert_eq!(tombstones.map(|record| record["key_decoded"]["id"].clone()).collect::<Vec<_>>(), [17; 3]);
    on(&broker, "topic delete-key t --key-hex 000000000000002a");
    assert_eq!(kept_values(&broker, "t"), ["stays"; 2]);

    register(&broker, "orders", "Order", &json!([id]));
    write(&broker, "t -K --key-subject orders -p 1", r#"{"id":18}:order"#);
    assert_ends(&broker, r#"t {"id":18}"#, 1, "several types: Customer 0x000000000124, Order 0x000000000324");
    write(&broker, "t --input json -p 1", r#"{"key":"\u0000\u0000\u0000\u0000c$","value":"unknown"}"#);
    assert_ends(&broker, r#"t {"id":17,"shop":1}"#, 1, "offset 1 of partition 1 may be the wanted one");
    on(&broker, "topic delete-key t --key-hex 0x000000000124");
    assert_eq!(kept_values(&broker, "t"), ["order", "stays", "unknown"]);
    assert_ends(&broker, "_schemas any", 1, "ottla schema delete");
}

#[test]
fn nothing_is_written_unless_all_keys_can_be_deleted() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create events");
    on(&source, &format!("topic create table --partitions 2 {COMPACT}"));
    for place in ["events -K", "table -K -p 0", "table -K -p 1"] {
        write(&source, place, "a:private b:private");
    }
    assert_ends(&source, "events a", 1, "is not compacted");
    assert_ends(&source, "missing a", 4, "topic `missing`");
    assert_ends(&source, "table a typo", 4, "has no key `typo`");
    assert_ends(&source, "table", 2, "<KEY>");
    assert_ends(&source, "table --key-hex f", 2, "two hexadecimal digits");
    assert_eq!([kept_values(&source, "events").len(), kept_values(&source, "table").len()], [2, 4]);
    assert_eq!(states(&on(&source, "topic delete-key table a typo --if-exists")), ["missing", "deleted", "deleted"]);

    on(&target, CREATE);
    testkit::wait_until("the mirror exists", || on(&target, "topic list").iter().any(|topic| topic["name"] == "table"));
    assert_ends(&target, "table b", 1, "delete the key at its source");

    let segment = source.partition_dir("table", 1).join("00000000000000000000.log");
    std::fs::OpenOptions::new().write(true).open(segment).unwrap().write_all_at(b"?", 70).unwrap();
    let before = source.log_bytes("table", 0);
    assert_ends(&source, "table b", 1, "partition 1");
    assert_eq!(source.log_bytes("table", 0), before);
}

#[test]
fn an_open_transaction_hides_no_key_and_an_aborted_tombstone_deletes_none() {
    let broker = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    on(&broker, &format!("topic create t --partitions 2 {COMPACT} --config max.compaction.lag.ms=86400000"));
    write(&broker, "t -K -p 0", "a:private");
    let record = |value: Option<&str>| Record { key: Some(b"a".into()), value: value.map(Into::into), headers: vec![] };
    let mut writer = Writer::start(&broker, "billing", 60_000);
    writer.write("t", 0, &[record(None)]);
    writer.abort();
    writer.write("t", 1, &[record(Some("private"))]);
    assert_ends(&broker, "t a --dry-run", 0, "compaction, which is due within 1 day");
    assert_ends(&broker, "t a", 0, "partition 1 has an open transaction from offset 0");
    writer.commit();
    let records = on(&broker, "consume t --read-committed");
    let latest: BTreeMap<_, _> = records.iter().map(|one| (one["partition"].as_i64(), one["value"].as_str())).collect();
    assert_eq!((records.len(), latest.into_values().collect::<BTreeSet<_>>()), (4, BTreeSet::from([None])));
}
