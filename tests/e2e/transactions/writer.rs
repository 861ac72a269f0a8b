//! A producer that writes transactions with single requests, as clients did before KIP-890: it names each partition to
//! the coordinator before it writes there. Tests use it for transactions that a client library would not leave behind.

use std::collections::{BTreeMap, BTreeSet};

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request, topic_name};
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    FindCoordinatorRequest, GroupId, InitProducerIdRequest, ProduceRequest, ProducerId, TransactionalId,
    TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::StrBytes;

use crate::groups::find_coordinator;

/// The bit in a batch's attributes that says that it belongs to a transaction.
pub const TRANSACTIONAL: [u8; 2] = [0, 0x10];
/// The position of the attributes in a batch.
pub const ATTRIBUTES_AT: usize = 21;

/// A producer with a transactional id. It is connected to the coordinator of its transactions, and to the leader of the
/// partitions that it writes.
pub struct Writer {
    id: TransactionalId,
    identity: Identity,
    coordinator: Connection,
    leader: Connection,
    /// The partitions of the present transaction.
    added_partitions: BTreeSet<(String, i32)>,
    /// The next sequence number in each partition.
    sequences: BTreeMap<(String, i32), i32>,
}

/// Repeats a request, as clients do, while the broker can't serve it yet. Returns the name of its error at the end.
pub fn settled(mut call: impl FnMut() -> i16) -> String {
    testkit::wait_for_ok(|| {
        let error = error_name(call());
        match error.as_str() {
            "CoordinatorLoadInProgress" | "CoordinatorNotAvailable" | "NotCoordinator" | "ConcurrentTransactions" => {
                Err(error)
            }
            _ => Ok(error),
        }
    })
}

/// Returns the id of the node that coordinates the transactions of `id`.
pub fn coordinator_of(connection: &mut Connection, id: &str) -> i32 {
    let keys = vec![StrBytes::from_string(id.to_owned())];
    let find = FindCoordinatorRequest::default().with_key_type(1).with_coordinator_keys(keys);
    let mut node = -1;
    let found = settled(|| {
        let response = connection.call(4, &find);
        node = response.coordinators[0].node_id.0;
        response.coordinators[0].error_code
    });
    assert_eq!(found, "None");
    node
}

impl Writer {
    /// Gets a producer id from a single broker, for transactions that last up to `timeout_ms`.
    pub fn start(broker: &Broker, id: &str, timeout_ms: i32) -> Writer {
        let mut coordinator = Connection::open(broker);
        coordinator_of(&mut coordinator, id);
        Writer::with(coordinator, Connection::open(broker), id, timeout_ms)
    }

    /// Gets a producer id like [`Writer::start`] from the node that `coordinator` is connected to.
    pub fn with(coordinator: Connection, leader: Connection, id: &str, timeout_ms: i32) -> Writer {
        let mut writer = Writer {
            id: TransactionalId(StrBytes::from_string(id.to_owned())),
            identity: Identity { producer_id: -1, epoch: -1, sequence: 0 },
            coordinator,
            leader,
            added_partitions: BTreeSet::new(),
            sequences: BTreeMap::new(),
        };
        writer.init(timeout_ms);
        writer
    }

    /// Gets the producer id, or its next epoch. That aborts a transaction which is open.
    pub fn init(&mut self, timeout_ms: i32) {
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(self.id.clone()))
            .with_transaction_timeout_ms(timeout_ms)
            .with_producer_id(ProducerId(-1))
            .with_producer_epoch(-1);
        let error = settled(|| {
            let response = self.coordinator.call(4, &request);
            self.identity =
                Identity { producer_id: *response.producer_id, epoch: response.producer_epoch, sequence: 0 };
            response.error_code
        });
        assert_eq!(error, "None");
        self.added_partitions.clear();
        self.sequences.clear();
    }

    /// Continues with other connections, after its nodes were restarted.
    pub fn reconnect(&mut self, coordinator: Connection, leader: Connection) {
        (self.coordinator, self.leader) = (coordinator, leader);
    }

    /// Returns the id and the epoch of the producer.
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Writes a batch in the present transaction, or begins one. Returns the offset of its first record.
    pub fn write(&mut self, topic: &str, partition: i32, records: &[Record]) -> i64 {
        self.write_at(None, topic, partition, records)
    }

    /// Writes a batch like [`Writer::write`] whose records have the given timestamp, in milliseconds since 1970.
    pub fn write_at(&mut self, timestamp: Option<i64>, topic: &str, partition: i32, records: &[Record]) -> i64 {
        let request = self.request(timestamp, topic, partition, records);
        base_offset(&self.leader.call(PRODUCE - 1, &request)).unwrap()
    }

    /// Adds the partition to the transaction, and returns the request that [`Writer::write_at`] would send.
    pub fn request(
        &mut self,
        timestamp: Option<i64>,
        topic: &str,
        partition: i32,
        records: &[Record],
    ) -> ProduceRequest {
        let place = (topic.to_owned(), partition);
        if self.added_partitions.insert(place.clone()) {
            self.add(topic, partition);
        }
        let sequence = self.sequences.entry(place).or_default();
        let identity = Identity { sequence: *sequence, ..self.identity };
        *sequence += i32::try_from(records.len()).unwrap();
        let batch = batch::with_header(&batch::encode(identity, records), ATTRIBUTES_AT, &TRANSACTIONAL);
        let batch = timestamp.map_or_else(|| batch.clone(), |timestamp| batch::at(timestamp, &batch));
        produce_request(topic, partition, batch).with_transactional_id(Some(self.id.clone()))
    }

    /// Adds a partition to the transaction.
    pub fn add(&mut self, topic: &str, partition: i32) {
        self.add_all(&[(topic, &[partition])]);
    }

    /// Adds the partitions of several topics to the transaction.
    pub fn add_all(&mut self, topics: &[(&str, &[i32])]) {
        assert_eq!(settled(|| self.try_to_add(topics)), "None");
    }

    /// Sends the request of [`Writer::add_all`] once, and returns its error code.
    pub fn try_to_add(&mut self, topics: &[(&str, &[i32])]) -> i16 {
        let topics = topics.iter().map(|(name, partitions)| {
            AddPartitionsToTxnTopic::default().with_name(topic_name(name)).with_partitions(partitions.to_vec())
        });
        let adding = AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(self.id.clone())
            .with_v3_and_below_producer_id(ProducerId(self.identity.producer_id))
            .with_v3_and_below_producer_epoch(self.identity.epoch)
            .with_v3_and_below_topics(topics.collect());
        self.coordinator.call(3, &adding).results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
    }

    /// Commits an offset of a group for partition 0 of a topic, as a part of the transaction. The group's coordinator
    /// must be the leader that the producer is connected to.
    pub fn commit_offset(&mut self, group: &str, topic: &str, offset: i64) {
        find_coordinator(&mut self.leader, group);
        let group = GroupId(StrBytes::from_string(group.to_owned()));
        let adding = AddOffsetsToTxnRequest::default()
            .with_transactional_id(self.id.clone())
            .with_producer_id(ProducerId(self.identity.producer_id))
            .with_producer_epoch(self.identity.epoch)
            .with_group_id(group.clone());
        assert_eq!(settled(|| self.coordinator.call(3, &adding).error_code), "None");
        let partition = TxnOffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic =
            TxnOffsetCommitRequestTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id.clone())
            .with_producer_id(ProducerId(self.identity.producer_id))
            .with_producer_epoch(self.identity.epoch)
            .with_group_id(group)
            .with_generation_id_or_member_epoch(-1)
            .with_topics(vec![topic]);
        assert_eq!(settled(|| self.leader.call(3, &request).topics[0].partitions[0].error_code), "None");
    }

    /// Ends the transaction, and returns the name of the error.
    pub fn end(&mut self, is_committed: bool) -> String {
        let request = EndTxnRequest::default()
            .with_transactional_id(self.id.clone())
            .with_producer_id(ProducerId(self.identity.producer_id))
            .with_producer_epoch(self.identity.epoch)
            .with_committed(is_committed);
        self.added_partitions.clear();
        settled(|| self.coordinator.call(3, &request).error_code)
    }

    /// Commits the transaction, and waits until its markers are written.
    pub fn commit(&mut self) {
        assert_eq!(self.end(true), "None");
        self.await_markers();
    }

    /// Aborts the transaction, and waits until its markers are written.
    pub fn abort(&mut self) {
        assert_eq!(self.end(false), "None");
        self.await_markers();
    }

    /// Waits until every partition of the ended transaction has its marker. The coordinator answers EndTxn before it
    /// writes them, so that the next record of another producer may precede a marker.
    fn await_markers(&mut self) {
        let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![self.id.clone()]);
        testkit::wait_for_ok(|| {
            let described = self.coordinator.call(0, &request).transaction_states.remove(0);
            assert_eq!(error_name(described.error_code), "None");
            if !described.transaction_state.starts_with("Prepare") {
                return Ok(());
            }
            Err(format!("the transaction is still in the state {:?}", described.transaction_state))
        })
    }
}
