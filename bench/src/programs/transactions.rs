//! The program `transactions`: measures what a transaction costs, compared with records that are written without one.
//! Other running brokers can be measured in turn with Ottla.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use kafka_protocol::messages::{
    EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest, ProduceRequest, ProducerId, TransactionalId,
};
use kafka_protocol::protocol::StrBytes;
use serde_json::json;

use crate::protocol_client::batch;
use crate::protocol_client::batch::{Identity, Record};
use crate::protocol_client::calls::{PRODUCE, base_offset, produce_request};
use crate::protocol_client::raw::{Connection, error_name};
use crate::report::Report;
use crate::servers::broker_process::{Broker, PATIENCE, Setup};
use crate::servers::measured_server::{ExternalBroker, MeasuredServer};

const TOPIC: &str = "transactions";
const COLUMNS: &[&str] = &["broker", "records", "written", "commits/s", "p50 ms", "p99 ms", "server CPU us each"];
const RECORD_BYTES: usize = 100;
/// The version of EndTxn with which each transaction gets an epoch of its own (KIP-890).
const END: i16 = 5;

/// Measures transactions with these numbers of records, `count` of each, on Ottla and on the running brokers `beside`.
pub fn run(setup: &Setup, sizes: &[usize], count: usize, beside: &[ExternalBroker]) -> Result<Report> {
    let mut report =
        Report::new("transactions", COLUMNS).plotted(&["records", "written"], "broker", "server CPU us each");
    let broker = Broker::start(setup, &[])?;
    let mut targets = vec![MeasuredServer::of(&broker)?];
    targets.extend(beside.iter().map(MeasuredServer::beside));
    for target in &targets {
        target.create_topic(TOPIC, 1);
    }
    for &records in sizes {
        for in_transactions in [false, true] {
            for target in &targets {
                let mut writer = TransactionalProducer::new(target, records, in_transactions)?;
                // A JVM is slow at first.
                writer.write(count / 2)?;
                let (before, begin) = (target.cpu_ns()?, Instant::now());
                let mut times = writer.write(count)?;
                let (seconds, cpu_ns) = (begin.elapsed().as_secs_f64(), target.cpu_ns()? - before);
                times.sort_unstable();
                let at = |share: f64| {
                    let time = times[((times.len() - 1) as f64 * share).round() as usize];
                    json!((time.as_secs_f64() * 1e5).round() / 100.0)
                };
                report.row(vec![
                    json!(target.name),
                    json!(records),
                    json!(if in_transactions { "in a transaction" } else { "without one" }),
                    json!((count as f64 / seconds).round()),
                    at(0.5),
                    at(0.99),
                    json!((cpu_ns as f64 / 1e3 / count as f64).round()),
                ]);
            }
        }
    }
    Ok(report)
}

/// A producer that writes one batch after the other, each in a transaction of its own or all without.
struct TransactionalProducer {
    connection: Connection,
    records: Vec<Record>,
    identity: Identity,
    transactional_id: Option<TransactionalId>,
}

impl TransactionalProducer {
    fn new(target: &MeasuredServer, records: usize, in_transactions: bool) -> Result<TransactionalProducer> {
        let mut connection = Connection::to(&target.address);
        let records = vec![Record::of(vec![b'x'; RECORD_BYTES]); records];
        if !in_transactions {
            let identity = connection.init_producer_id();
            return Ok(TransactionalProducer { connection, records, identity, transactional_id: None });
        }
        let id = TransactionalId(StrBytes::from_string(format!("writer-{}", records.len())));
        let find = FindCoordinatorRequest::default().with_key_type(1).with_coordinator_keys(vec![id.0.clone()]);
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(id.clone()))
            .with_transaction_timeout_ms(60_000)
            .with_producer_id(ProducerId(-1))
            .with_producer_epoch(-1);
        let deadline = Instant::now() + PATIENCE;
        let identity = loop {
            connection.call(4, &find);
            let response = connection.call(4, &request);
            if response.error_code == 0 {
                break Identity { producer_id: *response.producer_id, epoch: response.producer_epoch, sequence: 0 };
            }
            ensure!(Instant::now() < deadline, "no producer id: {}", error_name(response.error_code));
        };
        Ok(TransactionalProducer { connection, records, identity, transactional_id: Some(id) })
    }

    /// Writes `count` batches, and returns the time that each took until it was stored and committed.
    fn write(&mut self, count: usize) -> Result<Vec<Duration>> {
        (0..count).map(|_| self.write_one()).collect()
    }

    fn write_one(&mut self) -> Result<Duration> {
        let mut batch = batch::encode(self.identity, &self.records);
        if self.transactional_id.is_some() {
            batch = batch::with_header(&batch, 21, &[0, 0x10]);
        }
        let request = produce_request(TOPIC, 0, batch).with_transactional_id(self.transactional_id.clone());
        let begin = Instant::now();
        self.produce(&request)?;
        match self.transactional_id.clone() {
            Some(id) => self.commit(id)?,
            None => self.identity.sequence += self.records.len() as i32,
        }
        Ok(begin.elapsed())
    }

    /// Sends a batch again while the last transaction of the producer ends.
    fn produce(&mut self, request: &ProduceRequest) -> Result<()> {
        loop {
            match base_offset(&self.connection.call(PRODUCE, request)) {
                Ok(_) => return Ok(()),
                Err(error) => ensure!(error == "ConcurrentTransactions", "a batch was refused: {error}"),
            }
        }
    }

    fn commit(&mut self, id: TransactionalId) -> Result<()> {
        let request = EndTxnRequest::default()
            .with_transactional_id(id)
            .with_producer_id(ProducerId(self.identity.producer_id))
            .with_producer_epoch(self.identity.epoch)
            .with_committed(true);
        let response = self.connection.call(END, &request);
        ensure!(response.error_code == 0, "a transaction was not committed: {}", error_name(response.error_code));
        self.identity = Identity { producer_id: *response.producer_id, epoch: response.producer_epoch, sequence: 0 };
        Ok(())
    }
}
