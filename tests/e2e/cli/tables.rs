//! Tests of `ottla consume --latest` and `--undecodable`, and of values with units.

use harness::Broker;
use harness::tools::output_of;

use super::groups::output;
use super::{apply::apply, ottla};
use crate::cluster::ended;
use crate::operations::links::{on, write};

fn printed(broker: &Broker, line: &str) -> String {
    output(broker, &Vec::from_iter(line.split(' ')))
}

#[test]
fn only_the_present_value_of_each_key_is_printed_and_searched() {
    let broker = Broker::own(&[]);
    write(&broker, "prices -K --null-marker NULL", "tea:3 milk:1 rice:2 tea:4 milk:NULL rice:NULL rice:5");
    write(&broker, "prices", "keyless");
    assert_eq!(printed(&broker, "consume prices --latest"), "tea:4\nrice:5\n");
    assert_eq!(printed(&broker, "consume prices --latest --format value --max 1"), "4\n");
    assert_eq!(printed(&broker, "consume prices --latest --contains 3"), "");
    assert_eq!(ended(&broker, &["consume", "absent", "--latest"]).0, Some(4));
}

#[test]
fn records_that_do_not_decode_are_found() {
    let (broker, schema) = (Broker::own(&[]), tempfile::NamedTempFile::with_suffix(".avsc").unwrap());
    std::fs::write(&schema, r#"{"type": "record", "name": "O", "fields": [{"name": "id", "type": "long"}]}"#).unwrap();
    printed(&broker, &format!("schema register orders-value {}", schema.path().display()));
    write(&broker, "orders --encode", r#"{"id":1}"#);
    // JSON, text, a tombstone, an id that nobody has registered, and the right id without data.
    let others =
        r#"{"value":"{}"} {"value":"text"} {"value":null} {"value_hex":"000000006302"} {"value_hex":"0000000001"}"#;
    output_of(&mut ottla(&broker, &["produce", "orders", "--input", "json"]), others.as_bytes());
    let offsets = |option| {
        Vec::from_iter(on(&broker, &format!("consume orders {option}")).iter().map(|one| one["offset"].clone()))
    };
    assert_eq!(offsets("--undecodable"), [1, 2, 4, 5]);
    assert_eq!(offsets("--undecodable=json"), [2, 4, 5]);
    let without_registry =
        ["consume", "orders", "--undecodable", "--schema-registry", &format!("http://{}", harness::unused_address())];
    assert_eq!(ended(&broker, &without_registry).0, Some(3));
}

#[test]
fn commands_and_files_take_times_and_sizes_with_units() {
    let broker = Broker::own(&["--set", "log.segment.bytes=64MiB"]);
    printed(&broker, "topic create orders --config retention.ms=7d");
    printed(&broker, "config alter --topic orders --set max.message.bytes=2MB");
    let file = "topics: [{name: orders, configs: {retention.ms: 168h, max.message.bytes: 2000 kB}}]
quotas: [{user: a, limits: {producer_byte_rate: 10MB}}]";
    printed(&broker, "quota set --user a producer_byte_rate=10MB");
    apply(&broker, file, &["--check"], 0);
    let configs = on(&broker, "config describe --topic orders --all");
    let value = |key| configs.iter().find(|config| config["key"] == key).unwrap()["value"].clone();
    assert_eq!(["retention.ms", "max.message.bytes", "segment.bytes"].map(value), ["604800000", "2000000", "67108864"]);
    assert_eq!(ended(&broker, &["topic", "alter", "orders", "--set", "retention.ms=100MB"]).0, Some(1));
}
