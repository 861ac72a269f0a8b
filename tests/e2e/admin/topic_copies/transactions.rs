//! Tests that a transaction in a deleted topic comes back with the result that its producer was told.

use super::*;
use crate::replication::Nodes;
use crate::transactions::processing::coordinator;
use crate::transactions::writer::Writer;

fn broker_with(topics: &[&str]) -> Broker {
    let broker = Broker::own(&SMALL);
    for name in topics {
        topic(&broker, &["create", name]);
    }
    broker
}

#[test]
fn the_result_outlasts_later_transactions_a_new_topic_of_the_name_and_a_restart() {
    let mut broker = broker_with(&["t"]);
    let [mut commits, mut aborts] = ["commits", "aborts"].map(|id| {
        let mut writer = Writer::start(&broker, id, 60_000);
        writer.write("t", 0, &[Record::of(id)]);
        writer
    });
    topic(&broker, &["delete", "t"]);
    aborts.abort();
    // From here on the new topic gets the markers.
    topic(&broker, &["create", "t"]);
    commits.commit();
    commits.add("t", 0);
    commits.abort();
    aborts.add("t", 0);
    aborts.commit();
    commits.init(60_000);

    broker.kill();
    broker.start_again();
    assert_eq!(topic(&broker, &["undelete", "t", "back"])[0]["partitions"][0]["aborted_transactions"], 1);
    assert_eq!(values(&broker, "back"), ["commits"]);
}

#[test]
fn an_undelete_aborts_all_of_an_undecided_transaction_and_its_preview_nothing() {
    let broker = broker_with(&["debits", "previewed", "undeleted"]);
    let [mut previewed, mut undeleted] = ["previewed", "undeleted"].map(|name| {
        let mut writer = Writer::start(&broker, name, 60_000);
        writer.write("debits", 0, &[Record::of(name)]);
        writer.write(name, 0, &[Record::of(name)]);
        topic(&broker, &["delete", name]);
        writer
    });
    topic(&broker, &["undelete", "previewed", "--dry-run"]);
    topic(&broker, &["undelete", "undeleted"]);
    assert_eq!(undeleted.end(true), "ProducerFenced");
    previewed.commit();
    topic(&broker, &["undelete", "previewed"]);
    assert_eventually!(values(&broker, "debits") == ["previewed"], "debits has {:?}", values(&broker, "debits"));
    assert_eq!((values(&broker, "previewed").len(), values(&broker, "undeleted").len()), (1, 0));
}

#[test]
fn offsets_in_a_deleted_topic_share_the_result_of_their_transaction() {
    let mut broker = broker_with(&["committed", "aborted", "open"]);
    let [mut commits, mut aborts, mut open] = ["committed", "aborted", "open"].map(|name| {
        append(&broker, name, &["a", "b"]);
        commit(&broker, name, 1);
        let mut writer = Writer::start(&broker, name, 60_000);
        writer.commit_offset("g", name, 2);
        topic(&broker, &["delete", name]);
        writer
    });
    aborts.abort();
    broker.kill();
    broker.start_again();
    commits.reconnect(Connection::open(&broker), Connection::open(&broker));
    commits.commit();
    assert_eventually!(committed(&broker, "committed") == -1, "a deleted topic has an offset");
    for (name, offset) in [("committed", 2), ("aborted", 1)] {
        topic(&broker, &["undelete", name]);
        assert_eq!(committed(&broker, name), offset, "{name}");
    }
    topic(&broker, &["undelete", "open", "renamed"]);
    open.reconnect(Connection::open(&broker), Connection::open(&broker));
    open.commit();
    assert_eq!(committed(&broker, "renamed"), 2);
}

#[test]
fn the_next_coordinator_knows_the_result() {
    let mut nodes = Nodes::start(3);
    let name = nodes.create("t", &["--partitions", "1"]);
    coordinator(&nodes, 1, "transfers");
    nodes.until_in_sync("__transaction_state");
    let ((first, connection), leader) = (coordinator(&nodes, 1, "transfers"), nodes.partitions(&name)[0].leader);
    let mut writer = Writer::with(connection, Connection::open(nodes.node(leader)), "transfers", 60_000);
    writer.write(&name, 0, &[Record::of("committed")]);
    topic(nodes.running(), &["delete", &name]);
    writer.commit();
    writer.init(60_000);
    nodes.node_mut(first).kill();
    nodes.until("__transaction_state", "other coordinators", |all| all.iter().all(|one| !one.isr.contains(&first)));
    topic(nodes.running(), &["undelete", &name]);
    assert_eq!(values(nodes.node(nodes.partitions(&name)[0].leader), &name), ["committed"]);
}
