//! A producer that takes almost no CPU time: it encodes one request and sends it repeatedly over one connection.

use std::collections::VecDeque;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::time::Instant;

use anyhow::{Result, ensure};
use wire::Records;
use wire::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use super::cpu_meter::{CpuMeter, RunResult};
use super::record_values::batch_of;
use super::setup_requests::connect;
use super::workload::Workload;
use crate::servers::measured_server::MeasuredServer;

/// The version of Produce: the oldest that Kafka 4 accepts, and the only one that the floor accepts.
const VERSION: i16 = 3;

/// Sends the records of the workload to a topic with one partition, and waits for all acknowledgements. Returns the
/// figures of the run.
pub fn run(server: &MeasuredServer, topic: &str, workload: &Workload) -> Result<RunResult> {
    let (run, last_offset) = send(server, topic, workload)?;
    let (records, sent) = (last_offset + workload.batch_records as i64, workload.records());
    ensure!(records as u64 == sent, "{records} records are in the log of {sent}");
    Ok(run)
}

/// Sends the records of the workload, one batch to each of its partitions in turn. Returns the figures of the
/// run, and the base offset in the last acknowledgement.
pub fn send(server: &MeasuredServer, topic: &str, workload: &Workload) -> Result<(RunResult, i64)> {
    let batch = batch_of(workload);
    let mut frame = request(topic, &batch);
    // The partition number precedes the length of the records.
    let partition_at = frame.len() - batch.len() - 8;
    let Workload { requests, in_flight, partitions, .. } = *workload;
    let mut socket = connect(server)?;
    let mut acknowledgements = AckReader::new(socket.try_clone()?, topic);
    let (mut sent_at, mut latencies) = (VecDeque::new(), Vec::with_capacity(requests as usize));
    let meter = CpuMeter::begin(server)?;
    for sent in 0..requests {
        let is_last = sent + 1 == requests;
        frame[partition_at..partition_at + 4].copy_from_slice(&((sent % partitions as u64) as i32).to_be_bytes());
        socket.write_all(&frame)?;
        sent_at.push_back(Instant::now());
        let least = usize::from(sent_at.len() >= in_flight);
        acknowledgements.take(if is_last { sent_at.len() } else { least }, |_| {
            let begin = sent_at.pop_front();
            latencies.extend(begin.map(|begin: Instant| begin.elapsed().as_nanos() as u64));
        })?;
    }
    let run = meter.end(workload.records(), workload.bytes(), latencies)?;
    Ok((run, acknowledgements.last_offset))
}

/// Returns an encoded produce request with one batch for partition 0 of `topic`.
pub fn request(topic: &str, batch: &[u8]) -> Vec<u8> {
    request_to(topic, 0, batch)
}

/// Returns an encoded produce request with one batch for a partition of `topic`.
pub fn request_to(topic: &str, partition: i32, batch: &[u8]) -> Vec<u8> {
    request_to_all(topic, partition..partition + 1, batch)
}

/// Returns an encoded produce request with the same batch for each of these partitions of `topic`.
pub fn request_to_all(topic: &str, partitions: Range<i32>, batch: &[u8]) -> Vec<u8> {
    let data = partitions.map(|index| PartitionProduceData { index, records: Some(Records::Bytes(batch)) });
    let topic = TopicProduceData { name: topic, topic_id: Default::default(), partition_data: data.collect() };
    let request =
        ProduceRequest { transactional_id: None, acks: -1, timeout_ms: 30_000, topic_data: vec![topic].into() };
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 1, Some("bench"), VERSION, &request);
    frame
}

/// Reads the broker's responses to produce requests (acknowledgements) from a connection. All have the same length,
/// because each is for one partition of the same topic.
pub struct AckReader {
    socket: TcpStream,
    buffer: Vec<u8>,
    filled: usize,
    /// The length of one response in bytes.
    len: usize,
    /// The position of the error code in a response.
    error: usize,
    last_offset: i64,
}

impl AckReader {
    /// Creates a reader for the responses to produce requests with one partition of `topic`.
    pub fn new(socket: TcpStream, topic: &str) -> AckReader {
        // The error code follows the size, the correlation id, one topic with its name, and one partition with its
        // number.
        let error = 4 + 4 + 4 + 2 + topic.len() + 4 + 4;
        // The rest consists of error code, offset, timestamp and throttle time.
        let len = error + 2 + 8 + 8 + 4;
        AckReader { socket, buffer: vec![0; 1 << 16], filled: 0, len, error, last_offset: -1 }
    }

    /// Waits for at least `least` acknowledgements of produce requests, and calls `each` with the base offset in each
    /// of them. Fails if the server has refused a batch.
    pub fn take(&mut self, least: usize, mut each: impl FnMut(i64)) -> Result<()> {
        let mut taken = 0;
        while taken < least {
            let read = self.socket.read(&mut self.buffer[self.filled..])?;
            ensure!(read > 0, "the server closed the connection");
            self.filled += read;
            let whole = self.filled / self.len;
            for response in self.buffer[..whole * self.len].chunks(self.len) {
                let error = i16::from_be_bytes([response[self.error], response[self.error + 1]]);
                ensure!(error == 0, "the server refused a batch with error {error}");
                let offset = &response[self.error + 2..self.error + 10];
                self.last_offset = i64::from_be_bytes(offset.try_into()?);
                each(self.last_offset);
            }
            self.buffer.copy_within(whole * self.len..self.filled, 0);
            self.filled -= whole * self.len;
            taken += whole;
        }
        Ok(())
    }
}
