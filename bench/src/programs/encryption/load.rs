//! The load on each server: a producer, a consumer, and clients that connect and leave.

use std::sync::Arc;
use std::thread;

use anyhow::{Result, anyhow, ensure};

use crate::load::consumer::Consumer;
use crate::load::cpu_meter::{CpuMeter, RunResult};
use crate::load::producer::{OLDEST, request};
use crate::load::record_values::{batch, random};
use crate::load::tls_connection;
use crate::load::tls_connection::{ClientTls, PlainOrTlsStream};
use crate::servers::measured_server::MeasuredServer;

/// The size of a record's value in bytes.
pub const VALUE_BYTES: usize = 1024;
/// The number of records in a batch. Each request has one batch.
pub const BATCH_RECORDS: usize = 100;
/// The number of produce requests in flight, which is the default of Kafka's producers.
const IN_FLIGHT: u64 = 5;
/// The number of clients that connect at the same time, so that the server does not wait for one of them.
const CLIENTS: usize = 4;

/// The figures of records that were written to a server and read again.
pub struct Transfer {
    /// The run of the producer.
    pub produce: RunResult,
    /// The run of the consumer, which reads from the page cache.
    pub consume: RunResult,
}

/// Writes `requests` batches to the empty `topic` of `server` over `link`, and reads them again.
pub fn transfer(server: &MeasuredServer, mut link: PlainOrTlsStream, topic: &str, requests: u64) -> Result<Transfer> {
    let records = requests * BATCH_RECORDS as u64;
    let bytes = records * VALUE_BYTES as u64;
    let meter = CpuMeter::begin(server)?;
    produce(&mut link, topic, requests)?;
    let produce = meter.end(records, bytes, Vec::new())?;
    let meter = CpuMeter::begin(server)?;
    consume(link, topic, records)?;
    Ok(Transfer { produce, consume: meter.end(records, bytes, Vec::new())? })
}

/// Sends `requests` produce requests with one batch each to `topic`, and waits for all acknowledgements.
pub fn produce(link: &mut PlainOrTlsStream, topic: &str, requests: u64) -> Result<()> {
    let batch = batch(&random(VALUE_BYTES * BATCH_RECORDS), VALUE_BYTES);
    let frame = request(topic, &batch, -1, OLDEST);
    for sent in 0..requests {
        if sent >= IN_FLIGHT {
            acknowledge(link, topic)?;
        }
        link.write_all(&frame)?;
        link.flush()?;
    }
    (0..requests.min(IN_FLIGHT)).try_for_each(|_| acknowledge(link, topic))
}

/// Reads the response to a produce request with one partition of `topic`, which must have no error.
fn acknowledge(link: &mut PlainOrTlsStream, topic: &str) -> Result<()> {
    let mut size = [0; 4];
    link.read_exact(&mut size)?;
    let mut response = vec![0; u32::from_be_bytes(size) as usize];
    link.read_exact(&mut response)?;
    // The error code follows the correlation id, one topic with its name, and one partition with its number.
    let error = 4 + 4 + 2 + topic.len() + 4 + 4;
    ensure!(response.get(error..error + 2) == Some(&[0, 0]), "the server refused a batch: {response:?}");
    Ok(())
}

/// Reads all `records` records of `topic` over the connection `link`.
pub fn consume(link: PlainOrTlsStream, topic: &str, records: u64) -> Result<()> {
    let mut consumer = Consumer::over(link, topic);
    while consumer.offset < records as i64 {
        consumer.fetch()?;
    }
    Ok(())
}

/// Opens `count` connections to the listener at `address`, each with one request, and closes them again.
pub fn connect(address: &str, encryption: Option<&Arc<ClientTls>>, count: usize) -> Result<()> {
    let client = || {
        (0..count / CLIENTS).try_for_each(|_| tls_connection::open(address, encryption.map(AsRef::as_ref)).map(drop))
    };
    thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS).map(|_| scope.spawn(client)).collect();
        clients.into_iter().try_for_each(|client| client.join().map_err(|_| anyhow!("a client panicked"))?)
    })
}
