//! A transactional client that does nothing but send the requests of the protocol, in version 1 or 2. It behaves as the
//! Java client does when a response is missing or refused.

use std::time::{Duration, Instant};

use bytes::Bytes;
use harness::PATIENCE;
use harness::batch::{self, Identity, Record};
use harness::calls::{produce_request, topic_name};
use harness::connection::{error_name, framed};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, GroupId, InitProducerIdRequest, ProducerId,
    ResponseHeader, TransactionalId, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request, StrBytes};

use super::proxy::Proxy;

/// The bit in a batch's attributes that says that it belongs to a transaction.
const TRANSACTIONAL: [u8; 2] = [0, 0x10];
const ATTRIBUTES_AT: usize = 21;
/// The time before a refused request is sent again.
const BACKOFF: Duration = Duration::from_millis(2);

/// The version of transactions that a client uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// The client keeps its epoch for many transactions, and announces their partitions and groups.
    One,
    /// Each transaction has an epoch of its own (KIP-890).
    Two,
}

/// The result of a transaction, as the broker has told the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportedOutcome {
    Committed,
    /// The client has aborted the transaction, or it was refused.
    Aborted,
    /// The client has asked to commit the transaction, and has got no useful answer.
    Nothing,
}

/// The reason why a client gives up a transaction.
#[derive(Debug)]
enum Failure {
    /// The client doesn't wait any longer for a response.
    NoResponse,
    /// The broker refused the request with this error.
    Refused(String),
}

#[derive(Clone, Debug)]
pub struct Work {
    /// The number of records for the partitions 0 and 1 of the client's topic.
    pub records: [usize; 2],
    /// True if the transaction commits an offset of the client's group, for the input partition with the transaction's
    /// number.
    pub has_offset: bool,
    pub commits: bool,
}

/// A transactional client.
pub struct Producer {
    pub proxy: Proxy,
    pub version: Version,
    /// The name of the transactional id, of the group, and in all records.
    pub name: String,
    pub topic: String,
    /// The topic for whose partitions the transactions commit offsets.
    pub inputs: String,
    pub timeout_ms: i32,
    /// The number of broken connections after which the client gives up a request instead of sending it again. It does
    /// so once.
    pub gives_up_after: usize,
    pub has_given_up: bool,
    identity: Identity,
    sequences: [i32; 2],
    is_unsure: bool,
}

impl Producer {
    pub fn new(proxy: Proxy, version: Version, name: String, [topic, inputs]: [&str; 2]) -> Producer {
        Producer {
            proxy,
            version,
            name,
            topic: topic.to_owned(),
            inputs: inputs.to_owned(),
            timeout_ms: 60_000,
            gives_up_after: 0,
            has_given_up: false,
            identity: Identity::NONE,
            sequences: [0; 2],
            is_unsure: false,
        }
    }

    /// Returns the id and epoch with which the client writes now.
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Starts as a new instance with this transactional id. The broker aborts what earlier instances have left open.
    pub fn start(&mut self) {
        self.init(Identity::NONE);
    }

    /// Requests the next id and epoch. A client that continues names its `present` ones (KIP-360).
    fn init(&mut self, mut present: Identity) {
        self.proxy.open = None;
        loop {
            let request = InitProducerIdRequest::default()
                .with_transactional_id(Some(self.id()))
                .with_transaction_timeout_ms(self.timeout_ms)
                .with_producer_id(ProducerId(present.producer_id))
                .with_producer_epoch(present.epoch);
            match self.ask(4, &request, |response| response.error_code) {
                Ok(response) => {
                    return self.go_on_as(*response.producer_id, response.producer_epoch);
                }
                Err(Failure::NoResponse) => {}
                Err(Failure::Refused(_)) if present.producer_id >= 0 => present = Identity::NONE,
                Err(Failure::Refused(error)) => panic!("a new instance of {} is refused: {error}", self.name),
            }
        }
    }

    fn go_on_as(&mut self, producer_id: i64, epoch: i16) {
        if (producer_id, epoch) != (self.identity.producer_id, self.identity.epoch) {
            self.sequences = [0; 2];
        }
        self.identity = Identity { producer_id, epoch, sequence: 0 };
    }

    /// Writes the transaction with this number and ends it. Afterwards the client can begin the next one.
    pub fn run(&mut self, number: usize, work: &Work) -> ReportedOutcome {
        match self.write(number, work) {
            Ok(()) => self.end(work.commits),
            Err(failure) => {
                self.recover(&failure);
                ReportedOutcome::Aborted
            }
        }
    }

    /// Writes the records and the offset of a transaction, and leaves it open.
    fn write(&mut self, number: usize, work: &Work) -> Result<(), Failure> {
        if self.version == Version::One {
            // Nobody could tell afterwards whether a racing request has struck this transaction. Late ones are known.
            self.proxy.await_racing();
        }
        self.proxy.transaction = number;
        for (partition, count) in work.records.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            self.send(partition, &records(&self.name, number, partition, count))?;
        }
        if work.has_offset { self.commit_offset(number) } else { Ok(()) }
    }

    /// Writes a transaction, and leaves it open if the broker takes it.
    pub fn abandon(&mut self, number: usize, work: &Work) {
        let _ = self.write(number, work);
    }

    fn send(&mut self, partition: usize, records: &[Record]) -> Result<(), Failure> {
        let index = partition as i32;
        if self.version == Version::One {
            let topic =
                AddPartitionsToTxnTopic::default().with_name(topic_name(&self.topic)).with_partitions(vec![index]);
            let request = AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(self.id())
                .with_v3_and_below_producer_id(ProducerId(self.identity.producer_id))
                .with_v3_and_below_producer_epoch(self.identity.epoch)
                .with_v3_and_below_topics(vec![topic]);
            self.ask(3, &request, |response| {
                response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
            })?;
            self.proxy.open = Some(self.proxy.transaction);
        }
        let batch = batch::encode(Identity { sequence: self.sequences[partition], ..self.identity }, records);
        let batch = batch::with_header(&batch, ATTRIBUTES_AT, &TRANSACTIONAL);
        let request = produce_request(&self.topic, index, batch).with_transactional_id(Some(self.id()));
        let version = if self.version == Version::One { 11 } else { 12 };
        self.ask(version, &request, |response| response.responses[0].partition_responses[0].error_code)?;
        self.sequences[partition] += records.len() as i32;
        Ok(())
    }

    /// Commits an offset for the input partition with the transaction's number.
    fn commit_offset(&mut self, number: usize) -> Result<(), Failure> {
        let group = GroupId(StrBytes::from_string(self.name.clone()));
        let producer = ProducerId(self.identity.producer_id);
        if self.version == Version::One {
            let request = AddOffsetsToTxnRequest::default()
                .with_transactional_id(self.id())
                .with_producer_id(producer)
                .with_producer_epoch(self.identity.epoch)
                .with_group_id(group.clone());
            self.ask(3, &request, |response| response.error_code)?;
            self.proxy.open = Some(self.proxy.transaction);
        }
        let partition = TxnOffsetCommitRequestPartition::default()
            .with_partition_index(number as i32)
            .with_committed_offset(number as i64 + 1);
        let topic = TxnOffsetCommitRequestTopic::default();
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id())
            .with_group_id(group)
            .with_producer_id(producer)
            .with_producer_epoch(self.identity.epoch)
            .with_generation_id_or_member_epoch(-1)
            .with_topics(vec![topic.with_name(topic_name(&self.inputs)).with_partitions(vec![partition])]);
        let version = if self.version == Version::One { 3 } else { 5 };
        self.ask(version, &request, |response| response.topics[0].partitions[0].error_code)?;
        Ok(())
    }

    /// Commits or aborts the transaction. A client whose request is refused starts again.
    fn end(&mut self, commits: bool) -> ReportedOutcome {
        self.is_unsure = false;
        let ended = self.try_end(commits);
        self.proxy.open = None;
        match ended {
            Ok(()) if commits => ReportedOutcome::Committed,
            Ok(()) => ReportedOutcome::Aborted,
            Err(_) => {
                let told = if commits && self.is_unsure { ReportedOutcome::Nothing } else { ReportedOutcome::Aborted };
                self.start();
                told
            }
        }
    }

    fn try_end(&mut self, commits: bool) -> Result<(), Failure> {
        let request = EndTxnRequest::default()
            .with_transactional_id(self.id())
            .with_producer_id(ProducerId(self.identity.producer_id))
            .with_producer_epoch(self.identity.epoch)
            .with_committed(commits);
        let version = if self.version == Version::One { 3 } else { 5 };
        let response = self.ask(version, &request, |response| response.error_code)?;
        if self.version == Version::Two {
            self.go_on_as(*response.producer_id, response.producer_epoch);
        }
        Ok(())
    }

    /// Gets ready for the next transaction after a failure in the last one.
    fn recover(&mut self, failure: &Failure) {
        let is_fenced = match failure {
            Failure::NoResponse => false,
            Failure::Refused(error) => {
                ["ProducerFenced", "InvalidProducerEpoch", "InvalidProducerIdMapping"].contains(&error.as_str())
            }
        };
        let is_aborted = !is_fenced && self.try_end(false).is_ok();
        self.proxy.open = None;
        match failure {
            _ if !is_aborted => self.start(),
            // The request may still arrive, and must not belong to the next transaction.
            Failure::NoResponse if self.version == Version::One => self.init(self.identity),
            _ => {}
        }
    }

    /// Sends a request until the broker gives a final answer. `code` returns the error code of a response.
    fn ask<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code: impl Fn(&R::Response) -> i16,
    ) -> Result<R::Response, Failure> {
        let (frame, deadline) = (framed(version, 1, request), Instant::now() + PATIENCE);
        loop {
            let Some(response) = self.proxy.pass(&frame) else {
                self.is_unsure = true;
                self.gives_up_after = self.gives_up_after.wrapping_sub(1);
                if self.gives_up_after == 0 {
                    self.has_given_up = true;
                    return Err(Failure::NoResponse);
                }
                continue;
            };
            let response = decode::<R>(version, response);
            let error = error_name(code(&response));
            match error.as_str() {
                "None" => return Ok(response),
                "ConcurrentTransactions"
                | "CoordinatorLoadInProgress"
                | "CoordinatorNotAvailable"
                | "NotCoordinator"
                | "NotEnoughReplicas"
                    if Instant::now() < deadline =>
                {
                    testkit::pass_time(BACKOFF, "a client backs off after an error");
                }
                _ => return Err(Failure::Refused(error)),
            }
        }
    }

    fn id(&self) -> TransactionalId {
        TransactionalId(StrBytes::from_string(self.name.clone()))
    }
}

/// Decodes the response to a request of type `R`.
pub fn decode<R: Request>(version: i16, mut response: Bytes) -> R::Response {
    ResponseHeader::decode(&mut response, R::Response::header_version(version)).unwrap();
    R::Response::decode(&mut response, version).unwrap()
}

/// Returns the records of a transaction for one partition. Each has a text that no other record has.
fn records(name: &str, number: usize, partition: usize, count: usize) -> Vec<Record> {
    (0..count).map(|nth| Record::of(format!("{name} {number} {partition} {nth}"))).collect()
}
