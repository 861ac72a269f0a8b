//! The program `encrypted`: measures what encryption costs a broker, beside unencrypted connections to the same broker
//! and beside the cipher alone.
//!
//! Every server has an unencrypted and an encrypted listener. In each round all servers write, read and accept
//! connections over both, in turn.

mod cipher;
mod load;
mod results;

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Result;

use crate::load::cpu_meter::CpuMeter;
use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::tls_certificate::Certificate;
use crate::load::tls_connection;
use crate::load::tls_connection::ClientTls;
use crate::report::{Report, ReportOutputs};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;
use load::{BATCH_RECORDS, VALUE_BYTES};
use results::{Case, Results};

/// The number of produce requests that each run sends: 1 GB of values.
const REQUESTS: u64 = 10_000;
/// The number of connections that each run opens.
const CONNECTIONS: usize = 2_000;

/// The options of the program `encrypted`.
pub struct Options {
    /// The number of times that each case runs on each server. With more than two, the first one only warms the servers
    /// up.
    pub rounds: usize,
    /// Reduces each run to a tenth, for a quick look at the figures.
    pub quick: bool,
    /// The directory of an unpacked Apache Kafka, which is started and measured too; `None` to measure only Ottla.
    pub kafka: Option<PathBuf>,
}

/// Writes, reads and opens connections on all servers in turn, unencrypted and encrypted, and returns the table of the
/// CPU times.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    let certificate = Certificate::make()?;
    let brokers = start(setup, options, &certificate)?;
    let encryption = Arc::new(ClientTls::trusting(&certificate)?);
    let tenth = if options.quick { 10 } else { 1 };
    let requests = REQUESTS / tenth;
    let records = requests * BATCH_RECORDS as u64;
    let mut results = Results::new(options.rounds);
    for round in 0..options.rounds {
        results.cipher(cipher::seconds_per_gigabyte()?);
        for broker in &brokers {
            let server = MeasuredServer::of(broker)?;
            for encryption in [None, Some(&encryption)] {
                let address = match encryption {
                    Some(_) => broker.second_listener()?,
                    None => broker.bootstrap(),
                };
                let topic = format!("encrypted-{round}-{}", encryption.is_some());
                create(&server, &topic)?;
                server.wait_until_idle(REMOVAL)?;
                let mut link = tls_connection::open(address, encryption.map(AsRef::as_ref))?;
                let meter = CpuMeter::begin(&server)?;
                load::produce(&mut link, &topic, requests)?;
                let bytes = records * VALUE_BYTES as u64;
                results.add(Case::Produce, &server, encryption.is_some(), meter.end(records, bytes, Vec::new())?);
                let meter = CpuMeter::begin(&server)?;
                load::consume(link, &topic, records)?;
                results.add(Case::Consume, &server, encryption.is_some(), meter.end(records, bytes, Vec::new())?);
                delete(&server, &topic)?;
                server.wait_until_idle(REMOVAL)?;
                let count = CONNECTIONS / tenth as usize;
                let meter = CpuMeter::begin(&server)?;
                load::connect(address, encryption, count)?;
                results.add(Case::Connect, &server, encryption.is_some(), meter.end(count as u64, 0, Vec::new())?);
            }
        }
        eprintln!("round {}/{}", round + 1, options.rounds);
        outputs.keep(&results.report())?;
    }
    Ok(results.report())
}

/// Starts Ottla and, if requested, Apache Kafka. Both present the same certificate on their encrypted listeners.
fn start(setup: &Setup, options: &Options, certificate: &Certificate) -> Result<Vec<Broker>> {
    const REMOVE_AT_ONCE: &str = "log.segment.delete.delay.ms=0";
    let keystore = format!("ssl.keystore.location={}", certificate.keystore.display());
    let settings = [REMOVE_AT_ONCE, "ssl.keystore.type=PEM", &keystore];
    let mut brokers = vec![Broker::start_beside(setup, None, "SSL", &settings)?];
    if let Some(dist) = &options.kafka {
        brokers.push(Broker::start_beside(setup, Some(dist), "SSL", &settings)?);
    }
    Ok(brokers)
}
