//! The program `steady`: repeats the same load for a long time, with topics that are created and deleted, and measures
//! memory, descriptors and latencies after each minute. They should stay constant.

use std::thread;

use anyhow::{Result, anyhow};
use serde_json::json;

use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::workload::{BULK, HOT, PER_SECOND, Workload};
use crate::load::{consumer, end_to_end_latency, producer};
use crate::report::{Report, ReportOutputs};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

const COLUMNS: &[&str] = &["minute", "RSS MB", "descriptors", "p50 us", "p99 us", "p99.9 us", "server CPU s"];
const MINUTE: u64 = 60;
/// The load of each minute in the program `steady`: 200 MB are written to a topic and read, and then the topic is
/// deleted. Beside it, other records are sent to measure their latency.
const BURST: Workload = Workload { requests: 2_000, ..BULK };

/// Runs the load for the given number of minutes, and returns a table with a row for each of them.
pub fn run(setup: &Setup, minutes: u64, outputs: &ReportOutputs) -> Result<Report> {
    let mut report = Report::new("steady", COLUMNS).plotted(&[], "minute", "RSS MB");
    let broker = Broker::start(setup, &["--set", "log.segment.delete.delay.ms=0"])?;
    let server = MeasuredServer::of(&broker)?;
    for minute in 1..=minutes {
        let (hot, burst) = (format!("hot-{minute}"), format!("burst-{minute}"));
        create(&server, &hot)?;
        let run = thread::scope(|scope| {
            let bursting = scope.spawn(|| -> Result<()> {
                create(&server, &burst)?;
                producer::run(&server, &burst, &BURST)?;
                consumer::run(&server, &burst, &BURST)?;
                delete(&server, &burst)
            });
            let run = end_to_end_latency::run(&server, &hot, &HOT, PER_SECOND, MINUTE);
            bursting.join().map_err(|_| anyhow!("the burst failed"))??;
            run
        })?;
        delete(&server, &hot)?;
        server.wait_until_idle(REMOVAL)?;
        report.row(vec![
            json!(minute),
            json!((server.resident_bytes()? as f64 / 1e5).round() / 10.0),
            json!(broker.descriptors()?),
            run.latency_us(0.5),
            run.latency_us(0.99),
            run.latency_us(0.999),
            json!((run.cpu_ns as f64 / 1e7).round() / 100.0),
        ]);
        outputs.keep(&report)?;
    }
    Ok(report)
}
