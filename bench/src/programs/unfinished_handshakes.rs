//! The program `strangers`: measures how long other clients wait while connections never finish their TLS handshake, or
//! come and go by the thousand.

mod aborted_handshakes;
mod connection_counts;
mod slow_handshakes;

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use serde_json::json;

use crate::load::cpu_meter::RunResult;
use crate::load::end_to_end_latency;
use crate::load::setup_requests::create;
use crate::load::tls_certificate::Certificate;
use crate::load::tls_connection::ClientTls;
use crate::load::workload::{HOT, PER_SECOND};
use crate::report::{Report, ReportOutputs, rounded};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::{MeasuredServer, allow_descriptors};
use connection_counts::ConnectionCounts;

const COLUMNS: &[&str] =
    &["strangers", "connections", "longest s", "memory MB", "sockets left", "p50 us", "p99 us", "p99.9 us", "CPU s"];
/// The longest time until the server has closed what belonged to strangers that have left.
const CLOSED_WITHIN: Duration = Duration::from_secs(30);

/// The options of the program `strangers`.
pub struct Options {
    /// The number of connections that stay open and send a byte every ten seconds.
    pub slow: usize,
    /// The number of connections per second that end at any byte of their handshake.
    pub hasty_per_second: u64,
    /// The duration of each measurement in seconds.
    pub seconds: u64,
}

/// Measures a broker without strangers, with slow ones, and with hasty ones.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    allow_descriptors()?;
    let certificate = Certificate::make()?;
    let hello = ClientTls::trusting(&certificate)?.first_bytes()?;
    let keystore = format!("ssl.keystore.location={}", certificate.keystore.display());
    let broker = Broker::start_beside(setup, None, "SSL", &["ssl.keystore.type=PEM", &keystore])?;
    let (server, address) = (MeasuredServer::of(&broker)?, broker.second_listener()?);
    let period = Duration::from_secs(options.seconds);
    let mut report = Report::new("strangers", COLUMNS).plotted(&[], "strangers", "p99 us");
    for name in ["none", "slow", "hasty"] {
        let before = sockets(&server)?;
        let (run, crowd) = beside(&server, &format!("beside-{name}"), options.seconds, || match name {
            "slow" => slow_handshakes::connect(&server, address, &hello, options.slow, period),
            "hasty" => aborted_handshakes::connect(address, &hello, options.hasty_per_second, period),
            _ => Ok(ConnectionCounts::default()),
        })?;
        report.row(vec![
            json!(name),
            json!(crowd.connections),
            json!(crowd.longest.map(rounded)),
            json!(crowd.memory.map(|bytes| rounded(bytes as f64 / 1e6))),
            json!(sockets_left(&server, before)?),
            run.latency_us(0.5),
            run.latency_us(0.99),
            run.latency_us(0.999),
            rounded(run.cpu_ns as f64 / 1e9),
        ]);
        outputs.keep(&report)?;
    }
    Ok(report)
}

/// Measures the latency of other clients for `seconds` while `strangers` runs.
fn beside(
    server: &MeasuredServer,
    topic: &str,
    seconds: u64,
    strangers: impl FnOnce() -> Result<ConnectionCounts> + Send,
) -> Result<(RunResult, ConnectionCounts)> {
    create(server, topic)?;
    thread::scope(|scope| {
        let strangers = scope.spawn(strangers);
        let run = end_to_end_latency::run(server, topic, &HOT, PER_SECOND, seconds)?;
        Ok((run, strangers.join().map_err(|_| anyhow!("the strangers failed"))??))
    })
}

/// Returns how many sockets the server has more than `before`, as soon as there are none, or at the latest after
/// [`CLOSED_WITHIN`].
fn sockets_left(server: &MeasuredServer, before: usize) -> Result<usize> {
    let deadline = Instant::now() + CLOSED_WITHIN;
    loop {
        let left = sockets(server)?.saturating_sub(before);
        if left == 0 || Instant::now() > deadline {
            return Ok(left);
        }
        thread::sleep(Duration::from_millis(100));
    }
}

/// Returns the number of sockets that the server has open.
fn sockets(server: &MeasuredServer) -> Result<usize> {
    let descriptors = fs::read_dir(format!("/proc/{}/fd", server.pid))?;
    // A descriptor may be closed meanwhile.
    let opened = descriptors.filter_map(|entry| fs::read_link(entry.ok()?.path()).ok());
    Ok(opened.filter(|file| file.to_string_lossy().starts_with("socket:")).count())
}
