//! Measures the CPU time that a broker needs for many consumers at the end of one log, each of which receives every new
//! record.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::setup::{Brokers, Figures};
use crate::load::consumer::{Consumer, request};
use crate::load::multiplexed_connections::MultiplexedConnections;
use crate::load::producer;
use crate::load::producer::{AckReader, OLDEST};
use crate::load::record_values::{batch, random};
use crate::load::setup_requests::{connect, create};
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

const TOPIC: &str = "watched";
const VALUE_BYTES: usize = 100;
/// The number of records whose delivery to all consumers is measured. The producer sends each record when all consumers
/// have received the previous one.
const RECORDS: usize = 50;
const WARM: usize = 10;

/// Measures the CPU time that each broker needs to deliver records to many consumers, for each number of consumers in
/// the options.
pub fn run(brokers: &Brokers<'_>, table: &mut Figures) -> Result<()> {
    for &count in &brokers.options.consumers {
        brokers.each(&[], |broker| case(&broker, count, table))?;
    }
    Ok(())
}

fn case(broker: &Broker, count: usize, table: &mut Figures) -> Result<()> {
    let server = MeasuredServer::of(broker)?;
    create(&server, TOPIC)?;
    let empty = broker.resident_bytes()?;
    let mut clients = MultiplexedConnections::open(&server.address, count)?;
    let (mut fetch, mut producer) = (request(TOPIC), Producer::open(&server)?);
    for n in 0..count {
        clients.send(n, &fetch)?;
    }
    let (mut last_us, mut cpu_before, mut offsets) = (Vec::new(), 0, vec![0; count]);
    for record in 0..WARM + RECORDS {
        if record == WARM {
            cpu_before = server.cpu_ns()?;
        }
        let begin = Instant::now();
        producer.send()?;
        deliver(&mut clients, &mut offsets, record as i64, &mut fetch)?;
        last_us.push(begin.elapsed().as_secs_f64() * 1e6);
    }
    let cpu_us = (server.cpu_ns()? - cpu_before) as f64 / 1e3 / (RECORDS * count) as f64;
    let memory = broker.resident_bytes()?.saturating_sub(empty) as f64 / 1024.0 / count as f64;
    let mut measured = last_us.split_off(WARM);
    measured.sort_by(f64::total_cmp);
    table.note("consumers at the end", count as u64, broker, memory, "KiB each");
    table.note("consumers, a record for all", count as u64, broker, cpu_us, "CPU us each");
    table.note(
        "consumers, a record for all",
        count as u64,
        broker,
        measured[measured.len() / 2],
        "us to the last, p50",
    );
    Ok(())
}

/// Waits until each consumer has received the record with offset `record` and sent its next fetch. `offsets` has the
/// offset that each consumer waits for, and `fetch` is the request to send again.
fn deliver(clients: &mut MultiplexedConnections, offsets: &mut [i64], record: i64, fetch: &mut [u8]) -> Result<()> {
    let (mut there, patience, begin) = (0, Duration::from_secs(60), Instant::now());
    while there < offsets.len() {
        clients.poll(Duration::from_secs(1), |n, response, out| {
            // A fetch that reaches its maximum wait time returns no records and is sent again.
            if let Some(base) = Consumer::base_offset(TOPIC, response)? {
                ensure!(base == offsets[n] && base == record, "offset {base} came instead of {}", offsets[n]);
                offsets[n] += 1;
                there += 1;
            }
            Consumer::set_offset(fetch, offsets[n]);
            out.extend_from_slice(fetch);
            Ok(())
        })?;
        let waited = begin.elapsed();
        ensure!(waited < patience, "{there} of {} consumers have a record after {waited:?}", offsets.len());
    }
    Ok(())
}

/// A producer for measurements of latency: it sends one record at a time and waits for the acknowledgement.
struct Producer {
    frame: Vec<u8>,
    socket: std::net::TcpStream,
    acknowledgements: AckReader,
}

impl Producer {
    fn open(server: &MeasuredServer) -> Result<Producer> {
        let frame = producer::request(TOPIC, &batch(&random(VALUE_BYTES), VALUE_BYTES), -1, OLDEST);
        let socket = connect(server)?;
        Ok(Producer { frame, acknowledgements: AckReader::new(socket.try_clone()?, TOPIC, OLDEST), socket })
    }

    fn send(&mut self) -> Result<()> {
        std::io::Write::write_all(&mut self.socket, &self.frame)?;
        self.acknowledgements.take(1, |_| ())
    }
}
