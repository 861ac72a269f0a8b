//! Tests that `ottla consume` finds records without taking others from a group, and that `ottla produce --input json`
//! copies records exactly.

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, unique};
use serde_json::{Value, json};

use super::groups::{failed, lines, output};
use super::ottla;
use crate::transactions::writer::Writer;

/// Creates a topic, and produces the records of `json` to the partitions that they name.
fn topic_with(broker: &Broker, partitions: &str, json: &[u8]) -> String {
    let topic = unique("records");
    // Retention would delete the records with old timestamps.
    output(broker, &["topic", "create", &topic, "--partitions", partitions, "--config", "retention.ms=-1"]);
    output_of(&mut ottla(broker, &["produce", &topic, "--input", "json", "--keep-partitions"]), json);
    topic
}

#[test]
fn a_copy_through_json_is_exact() {
    let broker = Broker::start();
    let headers = json!([
        {"key": "h", "value": "1"}, {"key": "h", "value": null}, {"key": "", "value": ""},
        {"key_base64": "/w==", "value_base64": "AP4="},
    ]);
    let (time, text) = (1_700_000_000_123_i64, "\0\r\n\"\\ \u{9b}\u{feff}😀");
    let records = [
        json!({"partition": 0, "offset": 0, "timestamp": time, "key": null, "value": text, "headers": headers}),
        json!({"partition": 2, "offset": 0, "timestamp": -1, "key": "", "value": null, "headers": []}),
        json!({"partition": 2, "offset": 1, "timestamp": time, "key_base64": "gAA=", "value": "", "headers": []}),
        json!({"partition": 2, "offset": 2, "timestamp": 0, "key": "k", "value_base64": "/woA", "headers": []}),
    ];
    let source = topic_with(&broker, "3", json!(records).to_string().as_bytes());
    for form in [&["--json"][..], &["--json", "--hex"]] {
        let printed = output(&broker, &[&["consume", &source], form].concat());
        let mut copied = lines(&broker, &["consume", &topic_with(&broker, "3", printed.as_bytes())]);
        copied.sort_by_key(|record| record["partition"].as_i64());
        copied.iter_mut().for_each(|record| drop(record.as_object_mut().unwrap().remove("topic")));
        assert_eq!(copied, records, "{form:?}");
    }
}

#[test]
fn bad_objects_are_reported_with_their_lines() {
    let broker = Broker::start();
    let topic = topic_with(&broker, "1", b"");
    let input = "\u{feff}{\"value\":1,\"partition\":0}\r\n\r\n{\"value\":\"cut\r\n{\"value\":2,\"partition\":1}\r\n\
                 {\"value\":3}\r\n{\r\n  \"value\": 4,\r\n  \"partition\": 0\r\n}\r\n{\"value\":";
    let produce = ["produce", &topic, "--input", "json", "--keep-partitions", "-H", "added=yes"];
    let ended = run(ottla(&broker, &produce).arg("--keep-going"), input.as_bytes());
    let said = String::from_utf8(ended.stderr).unwrap();
    assert_eq!(ended.status.code(), Some(1), "{said}");
    for (line, reason) in [(3, "has no end"), (4, "no partition 1"), (5, "field `partition`"), (10, "has no end")] {
        let start = format!("line {line} was not delivered");
        assert!(said.lines().any(|said| said.starts_with(&start) && said.contains(reason)), "{line}: {said}");
    }
    assert_eq!(run(&mut ottla(&broker, &produce), input.as_bytes()).status.code(), Some(1));
    assert_eq!(output(&broker, &["consume", &topic, "-H", "added=yes"]), "1\n4\n1\n", "only --keep-going continues");

    let said = |args: &[&str], input: &[u8]| {
        let ended = run(&mut ottla(&broker, args), input);
        (ended.status.code(), String::from_utf8(ended.stderr).unwrap())
    };
    let (code, cut) = said(&produce, br#"[{"value":5,"partition":0},"#);
    assert!(code == Some(1) && cut.contains("has no `]`") && cut.contains("1 record stored"), "{cut}");
    let (code, as_text) = said(&produce[..2], output(&broker, &["consume", &topic, "--json"]).as_bytes());
    assert!(code == Some(0) && as_text.matches("`--input json`").count() == 1, "{as_text}");
}

#[test]
fn a_search_counts_matches_and_takes_nothing_from_a_group_unasked() {
    let broker = Broker::start();
    let order = |(id, city): (u8, &str)| json!({"partition": 0, "key": id % 2, "value": {"id": id, "to": city}});
    let orders: Vec<Value> = (0..).zip(["Oslo", "Bern", "Oslo", "Bern", "Rome"]).map(order).collect();
    let topic = topic_with(&broker, "1", json!(orders).to_string().as_bytes());
    let offsets = |options: &[&str]| {
        let found = lines(&broker, &[&["consume", &topic], options].concat());
        found.iter().map(|record| record["offset"].as_i64().unwrap()).collect::<Vec<_>>()
    };
    assert_eq!(offsets(&["--key", "0", "--max", "2"]), [0, 2]);
    assert_eq!(offsets(&["--key-hex", "30", "--contains", "ROME", "-i"]), [4]);
    assert_eq!(offsets(&["--key", "-1", "--key", "1", "--contains", "-5"]), [0; 0]);
    let ended = run(&mut ottla(&broker, &["consume", &topic, "--contains", "Rome", "--pretty"]), b"");
    assert_eq!(String::from_utf8(ended.stdout).unwrap(), "{\n  \"id\": 4,\n  \"to\": \"Rome\"\n}\n");
    assert_eq!(String::from_utf8(ended.stderr).unwrap(), "1 of 5 records matched\n");

    let group = unique("readers");
    for kind in ["--group", "--queue"] {
        assert_eq!(failed(&broker, &["consume", &topic, kind, &group, "--key", "1"]).0, Some(2), "{kind}");
    }
    let member = ["--group", &group, "--protocol", "consumer"];
    assert_eq!(offsets(&[&member[..], &["--key", "1", "--commit-unmatched", "--max", "1"]].concat()), [1]);
    assert_eq!(offsets(&member), [2, 3, 4], "the group continues after the last match");
}

#[test]
fn the_last_records_are_counted_without_markers_and_aborted_records() {
    let broker = Broker::own(&[]);
    Connection::open(&broker).create_topic("t", 2);
    let mut writer = Writer::start(&broker, "writer", 60_000);
    for value in ["a", "b", "c"] {
        writer.write("t", 0, &[Record::of(value)]);
        writer.commit();
    }
    writer.write("t", 0, &vec![Record::of("aborted"); 20]);
    writer.abort();
    let last = |options: &[&str]| output(&broker, &[&["consume", "t", "--from"], options].concat());
    assert_eq!(last(&["-1", "--read-uncommitted"]), "aborted\n");
    for (count, expected) in [("-0", ""), ("-1", "c\n"), ("-2", "b\nc\n"), ("-3", "a\nb\nc\n"), ("-4", "a\nb\nc\n")] {
        assert_eq!(last(&[count]), expected, "{count}");
    }
}

/// Returns a broker whose topic `t` has an aborted and a committed transaction, then at offset 4 the open one of the
/// returned writer, and a plain record behind it. Only the last two are later than the time 2000.
fn with_open_transaction() -> (Broker, Writer) {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic_with("t", 1, &[("retention.ms", "-1")]);
    let mut writer = Writer::start(&broker, "shop", 600_000);
    writer.write_at(Some(1_000), "t", 0, &[Record::of("aborted")]);
    writer.abort();
    writer.write_at(Some(1_000), "t", 0, &[Record::of("committed")]);
    writer.commit();
    writer.write("t", 0, &[Record::of("open")]);
    connection.produce("t", 0, batch::encode(Identity::NONE, &[Record::of("plain")])).unwrap();
    (broker, writer)
}

#[test]
fn an_open_transaction_is_named_if_it_holds_back_wanted_records() {
    let (broker, mut writer) = with_open_transaction();
    let rows = [
        ("", 1, "committed\n", true),
        ("--read-committed", 1, "committed\n", true),
        ("--from -1", 1, "committed\n", true),
        ("--from 5", 1, "", true),
        ("--group readers", 0, "committed\n", true),
        ("--max 1", 0, "committed\n", false),
        ("--until @2000", 0, "committed\n", false),
        ("--from end", 0, "", false),
        ("--read-uncommitted", 0, "aborted\ncommitted\nopen\nplain\n", false),
        ("--read-uncommitted --group all", 0, "aborted\ncommitted\nopen\nplain\n", false),
    ];
    // Side by side, because most of them wait for the transaction.
    std::thread::scope(|scope| {
        for (options, code, printed, is_named) in rows {
            let mut command = ottla(&broker, &["consume", "t"]);
            scope.spawn(move || {
                let ended = run(command.args(options.split_whitespace()), b"");
                let [stdout, stderr] = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
                let named = stderr.contains("the open transaction of `shop` holds back offsets 4 to 5 of");
                assert_eq!(
                    (ended.status.code(), &*stdout, named),
                    (Some(code), printed, is_named),
                    "{options}: {stderr}"
                );
            });
        }
    });
    writer.commit();
    assert_eq!(output(&broker, &["consume", "t", "--group", "readers"]), "open\nplain\n");
}

#[test]
fn a_transaction_that_ends_soon_is_awaited_and_a_later_one_is_not() {
    let (broker, mut writer) = with_open_transaction();
    let printed = std::thread::scope(|scope| {
        let command = scope.spawn(|| output(&broker, &["consume", "t"]));
        // Time itself is tested: a transaction is nearly always open, and each lasts half a second.
        while !command.is_finished() {
            let began = std::time::Instant::now();
            testkit::wait_until("the transaction is due", || began.elapsed().as_millis() >= 500);
            writer.commit();
            writer.write("t", 0, &[Record::of("later")]);
        }
        command.join().unwrap()
    });
    assert!(printed.starts_with("committed\nopen\nplain\n"), "{printed}");
}
