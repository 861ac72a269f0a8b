//! Measures the CPU time that a server needs for several consumers that read all records of one topic at the same time.

use std::thread;

use anyhow::{Result, anyhow};
use serde_json::{Value, json};

use super::summary::Results;
use crate::load::consumer::Consumer;
use crate::load::cpu_meter::{CpuMeter, RunResult};
use crate::load::producer;
use crate::load::setup_requests::create;
use crate::load::workload::Workload;
use crate::report::rounded;
use crate::servers::measured_server::MeasuredServer;

/// The name of the metric that counts the bytes which Ottla sent with `sendfile`.
const BY_SENDFILE: &str = "ottla_loop_sendfile_bytes_total";

/// Writes the records of the workload to the topic. Then, for each number in `consumers`, measures the server's CPU
/// time while so many consumers read all records at the same time.
pub fn run(
    server: &MeasuredServer,
    topic: &str,
    workload: &Workload,
    consumers: &[usize],
    results: &mut Results,
) -> Result<()> {
    create(server, topic)?;
    producer::run(server, topic, workload)?;
    for &count in consumers {
        results.add(&format!("fan-out-{count}"), workload.unit, server, read(server, topic, workload, count)?);
    }
    Ok(())
}

fn read(server: &MeasuredServer, topic: &str, workload: &Workload, consumers: usize) -> Result<RunResult> {
    let (disk_before, sendfile_before) = (server.disk_read_bytes()?, server.metric(BY_SENDFILE)?);
    let meter = CpuMeter::begin(server)?;
    let one = || -> Result<u64> {
        let (mut consumer, mut bytes) = (Consumer::open(server, topic)?, 0);
        while consumer.offset < workload.records() as i64 {
            bytes += consumer.fetch_headers()?;
        }
        Ok(bytes)
    };
    let delivered: u64 = thread::scope(|scope| {
        let threads: Vec<_> = (0..consumers).map(|_| scope.spawn(one)).collect();
        let joined = threads.into_iter().map(|thread| thread.join().map_err(|_| anyhow!("a consumer failed"))?);
        joined.sum::<Result<u64>>()
    })?;
    let run = meter.end(workload.records() * consumers as u64, workload.bytes() * consumers as u64, Vec::new())?;
    let share = match (sendfile_before, server.metric(BY_SENDFILE)?) {
        (Some(before), Some(now)) => rounded((now - before) / delivered as f64 * 100.0),
        // The floor sends records only by `sendfile`. The share of other servers is unknown.
        _ if server.is_floor() => json!(100),
        _ => Value::Null,
    };
    let disk = rounded((server.disk_read_bytes()? - disk_before) as f64 / 1e9);
    Ok(run.noted("% by sendfile", share).noted("GB from the disk", disk))
}
