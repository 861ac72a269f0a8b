//! Tests that a leader refuses records without a registered schema id, where the topic asks for that.

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::run;
use harness::{Broker, signal};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::cli::ottla;
use crate::operations::links::{CREATE, on, pair, write};
use crate::replication::Nodes;

const VALUES: &str = "--config confluent.value.schema.validation=true";

/// Registers a new schema, and returns its id as the first bytes of a record have it.
fn register(broker: &Broker, subject: &str, name: &str) -> String {
    let file = tempfile::NamedTempFile::with_suffix(".avsc").unwrap();
    std::fs::write(&file, json!({"type": "record", "name": "Order", "doc": name, "fields": []}).to_string()).unwrap();
    let registered = on(broker, &format!("schema register {subject} {}", file.path().display()));
    format!("00{:08x}", registered[0]["id"].as_u64().unwrap())
}

/// Produces `records` in one batch, and returns the error; an empty text without one.
fn produce(broker: &Broker, place: &str, records: &Value) -> String {
    let mut command = ottla(broker, &["produce", "--input", "json"]);
    let ended = run(command.args(place.split(' ')), records.to_string().as_bytes());
    if ended.status.success() { String::new() } else { String::from_utf8(ended.stderr).unwrap() }
}

#[test]
fn the_producer_learns_which_record_is_refused_and_why() {
    let broker = Broker::own(&[]);
    on(&broker, &format!("topic create orders {VALUES}"));
    let (own, foreign) = (register(&broker, "orders-value", "a"), register(&broker, "other-value", "b"));
    let good = json!({"key": "any", "value_hex": own});
    // The event loop reads a small batch, and the pool a large compressed one.
    for (place, padding) in [("orders", 0), ("orders --compression zstd --batch-bytes 8000000", 3 << 20)] {
        let first = json!({"key": "k".repeat(padding), "value": null});
        for (bad, reason) in [
            (json!({"value": "plain"}), "has no schema id"),
            (json!({"value_hex": foreign}), "has the schema id 2, which the subject `orders-value` doesn't have"),
            (json!({"value_hex": "00000000ff"}), "has the schema id 255"),
        ] {
            let said = produce(&broker, place, &json!([first, good, bad]));
            assert!(said.contains("INVALID_RECORD") && said.contains(&format!("in the batch {reason}")), "{said}");
        }
        assert_eq!(produce(&broker, place, &json!([first, good])), "");
    }
    on(&broker, "topic alter orders --set confluent.key.schema.validation=true");
    assert!(produce(&broker, "orders", &good).contains("the key of record 0 in the batch has no schema id"));
    assert!(on(&broker, "consume orders").iter().all(|record| record["value"] != "plain"));
}

#[test]
fn the_id_may_be_in_a_header_or_of_another_strategy() {
    let broker = Broker::own(&[]);
    on(&broker, &format!("topic create orders {VALUES}"));
    let id = register(&broker, "com.shop.Order", "a");
    let in_header = json!({"value": "", "headers": [{"key": "__value_schema_id", "value_hex": id}]});
    assert!(produce(&broker, "orders", &in_header).contains("has the schema id 1"));
    let strategy = "io.confluent.kafka.serializers.subject.RecordNameStrategy";
    on(&broker, &format!("topic alter orders --set confluent.value.subject.name.strategy={strategy}"));
    assert_eq!(produce(&broker, "orders", &in_header), "");
    let of_topic = json!({"value_hex": register(&broker, "other-value", "b")});
    assert!(produce(&broker, "orders", &of_topic).contains("no subject of a record type has"));
}

#[test]
fn each_leader_takes_a_schema_that_was_just_registered() {
    let nodes = Nodes::start(3);
    on(nodes.node(1), &format!("topic create orders --partitions 3 {VALUES}"));
    for partition in 0..3 {
        let (place, next) = (format!("orders --partition {partition}"), format!("00{:08x}", partition + 1));
        assert!(produce(nodes.node(1), &place, &json!({"value_hex": next})).contains("INVALID_RECORD"));
        assert_eq!(register(nodes.node(2), "orders-value", &place), next);
        assert_eq!(produce(nodes.node(1), &place, &json!({"value_hex": next})), "");
    }
}

#[test]
fn a_link_copies_records_from_before_the_validation() {
    let (source, standby, _profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "plain");
    on(&source, &format!("topic alter orders {VALUES}"));
    on(&standby, CREATE);
    assert_eventually!(
        run(&mut ottla(&standby, &["consume", "orders"]), b"").stdout == b"plain\n",
        "{}",
        standby.stderr()
    );
}

#[test]
fn no_batch_passes_one_that_waits_for_the_registry() {
    let nodes = Nodes::start(3);
    on(nodes.node(1), &format!("topic create orders --partitions 3 {VALUES}"));
    let [known, new] = ["a", "b"].map(|name| register(nodes.node(1), "orders-value", name));
    nodes.until_in_sync("orders");
    let registry = nodes.partitions("_schemas")[0].leader;
    let partition = nodes.partitions("orders").into_iter().find(|partition| partition.leader != registry).unwrap();
    let mut leader = Connection::open(nodes.node(partition.leader));
    leader.await_leader("orders", partition.index);
    let mut send = |identity, id: &str| {
        let value = i64::from_str_radix(id, 16).unwrap().to_be_bytes()[3..].to_vec();
        leader.produce("orders", partition.index, batch::encode(identity, &[Record::of(value)]))
    };
    let numbered = |sequence| Identity { producer_id: 7, epoch: 0, sequence };
    send(Identity::NONE, &known).unwrap();
    signal(nodes.node(registry), Signal::STOP);
    let refused = [send(numbered(0), &new), send(numbered(1), &known)];
    signal(nodes.node(registry), Signal::CONT);
    assert!(refused.iter().all(Result::is_err), "{refused:?}");
    assert_eventually!(send(numbered(0), &new) == Ok(1), "{}", nodes.node(partition.leader).stderr());
    assert_eventually!(send(numbered(1), &known) == Ok(2), "{}", nodes.node(partition.leader).stderr());
}
