//! Tests of transactions that end without their producer.

use harness::Broker;
use harness::batch::{self, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::Connection;
use harness::tools::output_of;
use kafka_protocol::messages::TransactionalId;
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, json};

use super::writer::{ATTRIBUTES_AT, TRANSACTIONAL, Writer};
use crate::cli::ottla;

/// The producer is gone, and the broker is killed while the transaction is open. The next start of the broker ends the
/// transaction when its time is over, so that it doesn't hold up consumers for ever.
#[test]
fn an_open_transaction_survives_a_kill_and_ends_at_its_time_out() {
    let mut broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let mut writer = Writer::start(&broker, "writer", 2000);
    writer.write("t", 0, &[Record::of("in doubt")]);
    assert_eq!(connection.last_stable_offset("t", 0), 0);
    broker.kill();
    broker.start_again();

    let mut connection = Connection::open(&broker);
    assert_eventually!(connection.last_stable_offset("t", 0) >= 2, "the transaction is still open");
    // The producer learns that its transaction was aborted.
    writer.reconnect(Connection::open(&broker), connection);
    assert_eq!(writer.end(true), "ProducerFenced");
}

/// A batch that says that it belongs to a transaction, of a producer that has none, would hold up consumers for ever.
#[test]
fn a_batch_without_an_open_transaction_is_refused() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let identity = Writer::start(&broker, "writer", 60_000).identity();
    let batch = batch::encode(identity, &[Record::of("never stored")]);
    let batch = batch::with_header(&batch, ATTRIBUTES_AT, &TRANSACTIONAL);
    let id = TransactionalId(StrBytes::from_static_str("writer"));
    let request = produce_request("t", 0, batch).with_transactional_id(Some(id));
    assert_eq!(base_offset(&connection.call(PRODUCE - 1, &request)), Err("TransactionAbortable".to_owned()));
    assert_eq!(connection.last_stable_offset("t", 0), 0);
}

/// `ottla txn` shows which producer holds back the consumers of committed records, and ends its transaction.
#[test]
fn the_transaction_that_holds_back_consumers_is_found_and_aborted() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    Writer::start(&broker, "writer", 600_000).write("t", 0, &[Record::of("in doubt")]);
    let txn = |args: &[&str]| {
        let output = output_of(&mut ottla(&broker, &[&["txn"], args, &["--json"]].concat()), b"");
        serde_json::from_slice::<Value>(&output).unwrap()
    };
    let open = txn(&["list", "--topic", "t"]);
    assert_eq!((&open["transactional_id"], &open["start_offset"]), (&json!("writer"), &json!(0)), "{open}");
    assert_eq!(txn(&["list"])["state"], "Ongoing");
    let described = txn(&["describe", "writer"]);
    assert_eq!(described["partitions"], json!([{"topic": "t", "partition": 0}]), "{described}");
    let hanging = ottla(&broker, &["txn", "abort", "--topic", "t", "--partition", "0", "--start-offset", "0"]).output();
    assert!(String::from_utf8_lossy(&hanging.unwrap().stderr).contains("run `ottla txn abort writer`"));

    txn(&["abort", "writer"]);
    assert_eq!(connection.last_stable_offset("t", 0), 2);
    assert!(output_of(&mut ottla(&broker, &["txn", "list", "--topic", "t", "--json"]), b"").is_empty());
}

/// A removed or emptied `.txnindex` file once made consumers of committed records read aborted ones, too.
#[test]
fn a_lost_index_of_aborted_transactions_is_rebuilt() {
    let mut broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let mut writer = Writer::start(&broker, "writer", 60_000);
    writer.write("t", 0, &[Record::of("in doubt")]);
    writer.abort();
    assert_eq!(connection.last_stable_offset("t", 0), 2);
    let index = broker.data_dir().join("t-0/00000000000000000000.txnindex");
    let wanted = std::fs::read(&index).unwrap();
    for is_removed in [true, false] {
        broker.stop();
        if is_removed {
            std::fs::remove_file(&index).unwrap()
        } else {
            std::fs::write(&index, b"").unwrap()
        }
        broker.start_again();
        let consumed = |options: &[&str]| output_of(&mut ottla(&broker, &[&["consume", "t"], options].concat()), b"");
        assert_eq!(consumed(&["--read-committed"]), b"", "removed: {is_removed}");
        assert_eq!(consumed(&["--read-uncommitted"]), b"in doubt\n");
        assert_eq!(std::fs::read(&index).unwrap(), wanted);
    }
}
