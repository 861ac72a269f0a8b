//! Tests of requests that don't fit the transaction of their client. They get the errors of Apache Kafka, by which
//! clients decide how to continue.

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request, topic_name};
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FindCoordinatorRequest, GroupId,
    InitProducerIdRequest, ProducerId, TransactionalId, TxnOffsetCommitRequest, WriteTxnMarkersRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::writer::{ATTRIBUTES_AT, TRANSACTIONAL, Writer, settled};

/// Returns the transactional id of the only producer in these tests.
fn id() -> TransactionalId {
    TransactionalId(StrBytes::from_static_str("writer"))
}

/// Begins with a new producer or, if `known` is one, with its successor. Returns the name of the error.
fn begun(connection: &mut Connection, version: i16, timeout_ms: i32, known: Option<Identity>) -> String {
    let known = known.unwrap_or(Identity::NONE);
    let request = InitProducerIdRequest::default()
        .with_transactional_id(Some(id()))
        .with_transaction_timeout_ms(timeout_ms)
        .with_producer_id(ProducerId(known.producer_id))
        .with_producer_epoch(known.epoch);
    settled(|| connection.call(version, &request).error_code)
}

/// Adds partition 0 of each of `topics` to the transaction of `identity`. Returns the names of their errors in order.
fn added(connection: &mut Connection, id: &TransactionalId, identity: Identity, topics: &[&str]) -> Vec<String> {
    let topic = |name: &&str| AddPartitionsToTxnTopic::default().with_name(topic_name(name)).with_partitions(vec![0]);
    let request = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(id.clone())
        .with_v3_and_below_producer_id(ProducerId(identity.producer_id))
        .with_v3_and_below_producer_epoch(identity.epoch)
        .with_v3_and_below_topics(topics.iter().map(topic).collect());
    let response = connection.call(3, &request);
    let results = response.results_by_topic_v3_and_below;
    let error = |name: &&str| {
        let found = results.iter().find(|result| result.name == topic_name(name)).expect("each topic has a result");
        error_name(found.results_by_partition[0].partition_error_code)
    };
    topics.iter().map(error).collect()
}

/// Ends the transaction of `identity`, as clients did before KIP-890. Returns the name of the error.
fn ended(connection: &mut Connection, identity: Identity, is_committed: bool) -> String {
    let request = EndTxnRequest::default()
        .with_transactional_id(id())
        .with_producer_id(ProducerId(identity.producer_id))
        .with_producer_epoch(identity.epoch)
        .with_committed(is_committed);
    settled(|| connection.call(3, &request).error_code)
}

/// Writes one record to partition 1 of the topic `t`. Returns its offset or the name of the error.
fn written(
    connection: &mut Connection,
    version: i16,
    identity: Identity,
    is_transactional: bool,
) -> Result<i64, String> {
    let batch = batch::encode(identity, &[Record::of("refused")]);
    let request = match is_transactional {
        true => {
            let batch = batch::with_header(&batch, ATTRIBUTES_AT, &TRANSACTIONAL);
            produce_request("t", 1, batch).with_transactional_id(Some(id()))
        }
        false => produce_request("t", 1, batch),
    };
    base_offset(&connection.call(version, &request))
}

#[test]
fn requests_without_an_open_transaction_get_kafkas_errors() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 2);
    let identity = Writer::start(&broker, "writer", 60_000).identity();
    // The longest time is that of `transaction.max.timeout.ms`, 15 minutes.
    for timeout_ms in [0, -1, 900_001] {
        assert_eq!(begun(&mut connection, 4, timeout_ms, None), "InvalidTransactionTimeout", "{timeout_ms}");
    }
    let other = Identity { producer_id: identity.producer_id + 1000, ..identity };
    assert_eq!(begun(&mut connection, 4, 60_000, Some(other)), "ProducerFenced");
    assert_eq!(begun(&mut connection, 3, 60_000, Some(other)), "InvalidProducerEpoch");

    let nobody = TransactionalId(StrBytes::from_static_str(""));
    assert_eq!(added(&mut connection, &nobody, identity, &["t"]), ["InvalidRequest"]);
    let results = added(&mut connection, &id(), identity, &["t", "missing"]);
    assert_eq!(results, ["OperationNotAttempted", "UnknownTopicOrPartition"]);
    assert_eq!(ended(&mut connection, identity, true), "InvalidTxnState");
    // Clients learned of the error TRANSACTION_ABORTABLE with version 11.
    assert_eq!(written(&mut connection, 10, identity, true), Err("InvalidTxnState".to_owned()));
    let later = Identity { sequence: 5, ..identity };
    assert_eq!(written(&mut connection, PRODUCE, later, true), Err("OutOfOrderSequenceNumber".to_owned()));
}

#[test]
fn requests_that_contradict_the_open_transaction_get_kafkas_errors() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 2);
    let mut writer = Writer::start(&broker, "writer", 60_000);
    let identity = writer.identity();
    writer.write("t", 0, &[Record::of("in doubt")]);
    let plain = batch::encode(Identity { sequence: 1, ..identity }, &[Record::of("outside of the transaction")]);
    assert_eq!(connection.produce("t", 0, plain), Err("InvalidTxnState".to_owned()));

    let group = GroupId(StrBytes::from_static_str("readers"));
    // Creates the topic that stores the offsets of groups.
    connection.call(4, &FindCoordinatorRequest::default().with_coordinator_keys(vec![group.0.clone()]));
    let adding = AddOffsetsToTxnRequest::default()
        .with_transactional_id(id())
        .with_producer_id(ProducerId(identity.producer_id))
        .with_producer_epoch(identity.epoch)
        .with_group_id(group.clone());
    assert_eq!(settled(|| connection.call(3, &adding).error_code), "None");
    let partition = TxnOffsetCommitRequestPartition::default().with_committed_offset(7);
    let topic = TxnOffsetCommitRequestTopic::default().with_name(topic_name("t")).with_partitions(vec![partition]);
    let committing = TxnOffsetCommitRequest::default()
        .with_transactional_id(id())
        .with_group_id(group)
        .with_producer_id(ProducerId(identity.producer_id))
        .with_producer_epoch(identity.epoch)
        .with_generation_id_or_member_epoch(5)
        .with_member_id(StrBytes::from_static_str("left long ago"))
        .with_topics(vec![topic]);
    let committed = settled(|| connection.call(3, &committing).topics[0].partitions[0].error_code);
    assert_eq!(committed, "IllegalGeneration");

    // A repeated end is no error, but the opposite one is.
    assert_eq!(ended(&mut connection, identity, false), "None");
    assert_eq!(ended(&mut connection, identity, false), "None");
    assert_eq!(ended(&mut connection, identity, true), "InvalidTxnState");
}

/// Otherwise a client could write into the transaction of somebody else.
#[test]
fn a_request_with_the_transactions_of_two_producers_is_refused_whole() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 2);
    let mut writer = Writer::start(&broker, "writer", 60_000);
    let identity = writer.identity();
    writer.write("t", 0, &[Record::of("in doubt")]);
    let batch = |identity| {
        let batch = batch::encode(identity, &[Record::of("refused")]);
        batch::with_header(&batch, ATTRIBUTES_AT, &TRANSACTIONAL)
    };
    let other = Identity { producer_id: identity.producer_id + 1000, ..identity };
    let mut request = produce_request("t", 0, batch(Identity { sequence: 1, ..identity }));
    let second = produce_request("t", 1, batch(other)).topic_data.remove(0).partition_data.remove(0);
    request.topic_data[0].partition_data.push(second);
    let response = connection.call(PRODUCE, &request.with_transactional_id(Some(id())));
    let errors = response.responses[0].partition_responses.iter().map(|partition| error_name(partition.error_code));
    assert_eq!(errors.collect::<Vec<_>>(), ["InvalidProducerIdMapping", "InvalidProducerIdMapping"]);
    assert_eq!(writer.end(true), "None");
}

/// A coordinator that has lost its partition may still send markers.
#[test]
fn markers_of_an_earlier_coordinator_are_refused() {
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    let mut marked = |coordinator_epoch: i32| {
        let topic = WritableTxnMarkerTopic::default().with_name(topic_name("t")).with_partition_indexes(vec![0]);
        let marker = WritableTxnMarker::default()
            .with_producer_id(ProducerId(77))
            .with_producer_epoch(0)
            .with_transaction_result(false)
            .with_coordinator_epoch(coordinator_epoch)
            .with_topics(vec![topic]);
        let response = connection.call(1, &WriteTxnMarkersRequest::default().with_markers(vec![marker]));
        error_name(response.markers[0].topics[0].partitions[0].error_code)
    };
    assert_eq!(marked(5), "None");
    assert_eq!(marked(4), "TransactionCoordinatorFenced");
}
