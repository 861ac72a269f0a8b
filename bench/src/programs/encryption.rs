//! The program `encrypted`: measures what encryption costs a broker, beside unencrypted connections to the same broker,
//! beside the floor with TLS, and beside the cipher alone.
//!
//! Every broker has an unencrypted and an encrypted listener. In each round all brokers write, read and accept
//! connections over both, in turn.

mod cipher;
pub mod load;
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
use crate::servers::floor::FloorCluster;
use crate::servers::measured_server::MeasuredServer;
pub use load::Transfer;
use results::{Case, Results};

/// The number of produce requests that each run sends: 1 GB of values.
pub const REQUESTS: u64 = 10_000;
const TOPIC: &str = "encrypted";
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
    let mut results = Results::new(options.rounds);
    for round in 0..options.rounds {
        results.cipher(cipher::seconds_per_gigabyte()?);
        results.add_transfer("floor", true, floor_round(setup, &certificate, requests)?);
        for broker in &brokers {
            let server = MeasuredServer::of(broker)?;
            for encryption in [None, Some(&encryption)] {
                let address = match encryption {
                    Some(_) => broker.second_listener()?,
                    None => broker.bootstrap(),
                };
                let transfer = self::round(&server, address, encryption.map(AsRef::as_ref), requests)?;
                results.add_transfer(&server.name, encryption.is_some(), transfer);
                let count = CONNECTIONS / tenth as usize;
                let meter = CpuMeter::begin(&server)?;
                load::connect(address, encryption, count)?;
                let run = meter.end(count as u64, 0, Vec::new())?;
                results.add(Case::Connect, &server.name, encryption.is_some(), run);
            }
        }
        eprintln!("round {}/{}", round + 1, options.rounds);
        outputs.keep(&results.report())?;
    }
    Ok(results.report())
}

/// Writes `requests` batches to a new topic of the broker `server` and reads them again, over its listener at
/// `address`.
pub fn round(
    server: &MeasuredServer,
    address: &str,
    encryption: Option<&ClientTls>,
    requests: u64,
) -> Result<Transfer> {
    create(server, TOPIC)?;
    server.wait_until_idle(REMOVAL)?;
    let transfer = load::transfer(server, tls_connection::open(address, encryption)?, TOPIC, requests)?;
    delete(server, TOPIC)?;
    server.wait_until_idle(REMOVAL)?;
    Ok(transfer)
}

/// Writes `requests` batches to a new floor over TLS, and reads them again.
pub fn floor_round(setup: &Setup, certificate: &Certificate, requests: u64) -> Result<Transfer> {
    let floor = FloorCluster::start_encrypted(&setup.dir, &certificate.keystore, TOPIC)?;
    let link = tls_connection::open(&floor.bootstrap(), Some(&ClientTls::trusting(certificate)?))?;
    load::transfer(&floor.servers()[0], link, TOPIC, requests)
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
