//! Tests of the command line against a running broker: produce and consume, output for scripts, and exit codes. The
//! codes are 0 for success, 1 if the broker refused or data is damaged, 2 for wrong usage, 3 if no broker responds, and
//! 4 if something is not found or exists already.

pub mod apply;
mod client_properties;
mod delete_key;
mod describe;
mod erase;
mod groups;
mod help_examples;
mod manual;
mod partial_failures;
mod produce;
mod profiles;
mod promises;
mod queues;
mod queues_page;
mod records;
mod redrive;
mod tables;

use std::process::{Command, Output};

use harness::tools::{output_of, run};
use harness::{Broker, ottla_binary, unique, unused_address};
use serde_json::Value;

#[test]
fn produced_lines_are_consumed_unchanged() {
    let broker = Broker::start();
    let topic = unique("round-trip");
    output_of(&mut ottla(&broker, &["topic", "create", &topic]), b"");
    output_of(&mut ottla(&broker, &["produce", &topic]), b"one\ntwo\n\xc3\xbc three\n");
    let consumed = output_of(&mut ottla(&broker, &["consume", &topic]), b"");
    assert_eq!(String::from_utf8(consumed).unwrap(), "one\ntwo\n\u{fc} three\n");
}

#[test]
fn a_file_of_many_keyed_lines_comes_back_in_order() {
    let broker = Broker::start();
    let topic = unique("many");
    output_of(&mut ottla(&broker, &["topic", "create", &topic, "--partitions", "3"]), b"");
    let lines: Vec<String> = (0..20_000).map(|i| format!("key {}:value {i}", i % 100)).collect();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), lines.join("\n") + "\n").unwrap();
    output_of(&mut ottla(&broker, &["produce", &topic, file.path().to_str().unwrap(), "-K"]), b"");

    let consumed = output_of(&mut ottla(&broker, &["consume", &topic, "--format", "json"]), b"");
    let records = json_lines(&consumed);
    assert_eq!(records.len(), lines.len());
    for key in 0..100 {
        let key = format!("key {key}");
        let of_key: Vec<_> = records.iter().filter(|record| record["key"] == key.as_str()).collect();
        let values: Vec<_> = of_key.iter().map(|record| record["value"].as_str().unwrap().to_owned()).collect();
        let expected: Vec<_> =
            lines.iter().filter_map(|line| line.strip_prefix(&format!("{key}:"))).map(str::to_owned).collect();
        assert_eq!(values, expected, "{key}");
        assert!(
            of_key.iter().all(|record| record["partition"] == of_key[0]["partition"]),
            "all records of {key} must be in one partition"
        );
    }
}

#[test]
fn topics_are_listed_described_and_deleted() {
    let broker = Broker::start();
    let topic = unique("listed");
    output_of(&mut ottla(&broker, &["topic", "create", &topic, "--partitions", "3"]), b"");
    let printed = |args: &[&str]| String::from_utf8(output_of(&mut ottla(&broker, args), b"")).unwrap();
    assert!(printed(&["topic", "list"]).contains(&topic));
    assert!(printed(&["topic", "list", "--json"]).contains(&format!("{topic:?}")));
    let described = printed(&["topic", "describe", &topic, "--json"]);
    let described: Value = serde_json::from_str(described.lines().next().unwrap()).unwrap();
    assert_eq!(described["partitions"].as_array().map(Vec::len), Some(3), "{described}");
    printed(&["topic", "delete", &topic]);
    assert!(!printed(&["topic", "list"]).contains(&topic));
}

#[test]
fn exit_codes_name_the_kind_of_failure() {
    let broker = Broker::start();
    let topic = unique("codes");
    let code = |args: &[&str]| run(&mut ottla(&broker, args), b"").status.code();
    assert_eq!(code(&["topic", "create", &topic]), Some(0));
    assert_eq!(code(&["topic", "create", &topic]), Some(4), "the topic exists already");
    assert_eq!(code(&["topic", "create", &topic, "--if-not-exists"]), Some(0));
    assert_eq!(code(&["topic", "describe", "no-such-topic"]), Some(4));
    assert_eq!(code(&["topic", "delete", "no-such-topic"]), Some(4));
    assert_eq!(code(&["consume", "no-such-topic"]), Some(4));
    assert_eq!(code(&["topic", "create", "not/a/name"]), Some(1));
    assert_eq!(code(&["topic", "create", &unique("bad"), "--config", "no.such.config=1"]), Some(1));
    assert_eq!(code(&["topic", "create"]), Some(2));
    assert_eq!(code(&["no-such-command"]), Some(2));
}

#[test]
fn an_unreachable_broker_is_reported_with_a_hint() {
    let closed = unused_address();
    let Output { status, stderr, .. } = run(Command::new(ottla_binary()).args(["topic", "list", "-b", &closed]), b"");
    let printed = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(3), "{printed}");
    assert!(printed.contains(&closed) && printed.contains("ottla serve"), "{printed}");
}

#[test]
fn ctrl_c_stops_the_broker_with_success() {
    let mut broker = Broker::own(&[]);
    assert!(broker.stop().success());
}

/// Returns the command `ottla` with `args`, followed by `--bootstrap` and the address of `broker`.
pub fn ottla(broker: &Broker, args: &[&str]) -> Command {
    let mut command = Command::new(ottla_binary());
    command.args(args).args(["--bootstrap", broker.bootstrap()]);
    command
}

pub fn json_lines(text: &[u8]) -> Vec<Value> {
    std::str::from_utf8(text).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}
