//! Tests of unusual requests in transactions that Apache Kafka takes, and that real clients send.

use harness::Broker;
use harness::batch::{Identity, Record};
use harness::calls::{commit_request, topic_name};
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, InitProducerIdRequest, ProducerId, TransactionalId, TxnOffsetCommitRequest,
};

use super::read_committed;
use super::writer::{Writer, settled};
use crate::groups::member::{Member, group_id, text};

/// The settings of a broker with few partitions in its internal topics.
const SMALL: [&str; 4] = ["--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1"];

#[track_caller]
fn until(what: &str, mut is_reached: impl FnMut() -> bool) {
    assert_eventually!(is_reached(), "not reached: {what}");
}

/// Announces offsets of the group `readers` in the transaction of `writer`. Returns the name of the error.
fn announce(connection: &mut Connection, identity: Identity) -> String {
    let request = AddOffsetsToTxnRequest::default()
        .with_transactional_id(TransactionalId(text("writer")))
        .with_producer_id(ProducerId(identity.producer_id))
        .with_producer_epoch(identity.epoch)
        .with_group_id(group_id("readers"));
    settled(|| connection.call(3, &request).error_code)
}

/// The committer of Flink's sink keeps one connection, while each of its writers opens a new one.
#[test]
fn a_transaction_goes_on_over_any_connection() {
    let broker = Broker::own(&SMALL);
    let (mut first, mut second) = (Connection::open(&broker), Connection::open(&broker));
    first.create_topic("t", 2);
    second.topics();
    let mut writer = Writer::start(&broker, "writer", 600_000);
    writer.write("t", 0, &[Record::of("on a newer connection")]);
    writer.commit_offset("readers", "t", 1);
    writer.reconnect(first, second);
    writer.write("t", 1, &[Record::of("on an older connection")]);
    writer.commit_offset("readers", "t", 2);
    writer.commit();
    let mut connection = Connection::open(&broker);
    assert_eq!([0, 1].map(|partition| read_committed::records(&mut connection, "t", partition, 0).len()), [1, 1]);
    assert_eq!(read_committed::offsets(&mut connection, "readers", "t", 1), Some(vec![2]));
}

#[test]
fn offsets_are_announced_before_any_client_has_looked_for_a_group() {
    let broker = Broker::own(&SMALL);
    let mut writer = Writer::start(&broker, "writer", 600_000);
    assert_eq!(announce(&mut Connection::open(&broker), writer.identity()), "None");
    writer.commit();
}

/// `ClassicGroup.validateOffsetCommit` in Kafka doesn't check the state of the group for a transaction.
#[test]
fn a_member_commits_offsets_in_a_transaction_between_its_join_and_its_sync() {
    let broker = Broker::own(&[&SMALL[..], &["--set", "group.initial.rebalance.delay.ms=0"]].concat());
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let (identity, mut member) =
        (Writer::start(&broker, "writer", 600_000).identity(), Member::open(&broker, "readers"));
    member.join();
    assert_eq!(announce(&mut connection, identity), "None");
    let mut commit = |generation: i32| {
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(topic_name("t"))
            .with_partitions(vec![TxnOffsetCommitRequestPartition::default()]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(TransactionalId(text("writer")))
            .with_producer_id(ProducerId(identity.producer_id))
            .with_producer_epoch(identity.epoch)
            .with_group_id(group_id("readers"))
            .with_member_id(member.id.clone())
            .with_generation_id_or_member_epoch(generation)
            .with_topics(vec![topic]);
        settled(|| connection.call(3, &request).topics[0].partitions[0].error_code)
    };
    assert_eq!([0, -1].map(|lag| commit(member.generation + lag)), ["None", "IllegalGeneration"]);
    assert_eq!(member.commit("t", 0, 1), "RebalanceInProgress", "without a transaction");
}

/// KIP-360: franz-go recovers in this way, and ends if it is fenced.
#[test]
fn a_sole_producer_recovers_from_an_open_and_from_a_timed_out_transaction() {
    let broker = Broker::own(&SMALL);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    for (id, timeout_ms) in [("open", 600_000), ("timed out", 1)] {
        let mut writer = Writer::start(&broker, id, timeout_ms);
        writer.add("t", 0);
        if timeout_ms == 1 {
            until("the marker of the time-out", || connection.latest_offset("t", 0) == Ok(2));
        }
        let Identity { producer_id, epoch, .. } = writer.identity();
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(TransactionalId(text(id))))
            .with_transaction_timeout_ms(600_000)
            .with_producer_id(ProducerId(producer_id))
            .with_producer_epoch(epoch);
        assert_eq!(settled(|| connection.call(4, &request).error_code), "None", "{id}");
        let repeated = connection.call(4, &request);
        assert_eq!((*repeated.producer_id, repeated.producer_epoch), (producer_id, epoch + 1), "{id}");
        writer.init(600_000);
        assert_eq!(error_name(connection.call(4, &request).error_code), "ProducerFenced", "{id}: a new instance");
    }
}

/// Two transactions hold the offsets 10 and 20 of a partition, and commit in both orders.
#[test]
fn the_later_offset_of_overlapping_transactions_counts_also_after_a_start_and_a_compaction() {
    let cleaning = ["offsets.topic.segment.bytes=1048576", "log.cleaner.backoff.ms=20"].map(|key| ["--set", key]);
    let mut broker = Broker::own(&[&SMALL[..], cleaning.as_flattened()].concat());
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let mut writers = ["first", "second"].map(|id| Writer::start(&broker, id, 600_000));
    for (group, order) in [("in order", [0, 1]), ("reversed", [1, 0])] {
        writers[0].commit_offset(group, "t", 10);
        writers[1].commit_offset(group, "t", 20);
        order.into_iter().for_each(|writer| writers[writer].commit());
    }
    let check = |broker: &mut Broker| {
        for restarts in [true, false] {
            let mut connection = Connection::open(broker);
            for group in ["in order", "reversed"] {
                until("stable offsets", || read_committed::offsets(&mut connection, group, "t", 1).is_some());
                assert_eq!(read_committed::offsets(&mut connection, group, "t", 1), Some(vec![20]), "{group}");
            }
            if restarts {
                broker.kill();
                broker.start_again();
            }
        }
    };
    check(&mut broker);

    let mut connection = Connection::open(&broker);
    let mut filling = commit_request("other", "t", 0, 1);
    filling.topics[0].partitions[0].committed_metadata = Some(text(&"x".repeat(4_000)));
    for _ in 0..300 {
        assert_eq!(settled(|| connection.call(8, &filling).topics[0].partitions[0].error_code), "None");
    }
    until("the first offset is compacted away", || {
        read_committed::records(&mut connection, "__consumer_offsets", 0, 0)[0].0 > 0
    });
    check(&mut broker);
}

#[test]
fn a_transaction_ends_although_it_has_a_topic_without_partitions() {
    let broker = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    ["full", "void"].into_iter().for_each(|topic| Connection::open(&broker).create_topic(topic, 1));
    let mut writer = Writer::start(&broker, "writer", 600_000);
    writer.add_all(&[("full", &[0]), ("void", &[])]);
    writer.commit();
    assert_eq!(writer.write("full", 0, &[Record::of("of the next transaction")]), 1);
}
