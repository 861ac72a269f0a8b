//! Durable requests with one record for each of many partitions, beside the same requests without flushes.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::runner::{Plan, Runner, Started};
use crate::load::producer::request_to_all;
use crate::load::record_values::{batch, random};
use crate::load::setup_requests::{connect, create_partitioned, delete};
use crate::results::Figures;
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

const VALUE_BYTES: usize = 100;
/// The number of durable requests in a round, unless they take longer than the round.
const REQUESTS: usize = 100;

/// Measures the cases on one broker after the other.
pub fn measure(plan: &Plan<'_>, runner: &mut Runner<'_>, brokers: &Started<Broker>) -> Result<()> {
    for (case, partitions) in [("wide-100", 100), ("wide-1000", 1000)] {
        for server in plan.brokers() {
            runner.record(case, server, || rounds(plan, &MeasuredServer::of(brokers.of(server)?)?, partitions))?;
        }
    }
    Ok(())
}

fn rounds(plan: &Plan<'_>, server: &MeasuredServer, partitions: i32) -> Result<Figures> {
    let [durable, plain] = ["durable", "plain"].map(|kind| format!("wide-{kind}-{partitions}"));
    create_partitioned(server, &durable, partitions, &[("flush.messages", "1")])?;
    create_partitioned(server, &plain, partitions, &[])?;
    let batch = batch(&random(VALUE_BYTES), VALUE_BYTES);
    let [to_durable, to_plain] = [&durable, &plain].map(|topic| request_to_all(topic, 0..partitions, &batch));
    let (mut socket, mut file) = (connect(server)?, tempfile::tempfile_in(&plan.setup.dir)?);
    let (mut figures, mut sent) = (Figures::default(), 0);
    // Round 0 opens the files, and doesn't count.
    for round in 0..=plan.lengths.single_rounds {
        let end = Instant::now() + Duration::from_secs(plan.lengths.single_seconds);
        let mut times: [Vec<f64>; 3] = Default::default();
        while times[0].len() < REQUESTS && Instant::now() < end {
            times[0].push(timed_ms(|| call(&mut socket, &to_durable))?);
            times[1].push(timed_ms(|| call(&mut socket, &to_plain))?);
            times[2].push(timed_ms(|| append_and_sync(&mut file, &to_durable))?);
            sent += 1;
        }
        let [durable, plain, sync] = times.map(median);
        if round > 0 {
            let ratio = durable / (plain + sync);
            figures.merge(Figures::of([
                ("durable", "ms", durable),
                ("plain", "ms", plain),
                ("sync", "ms", sync),
                ("ratio", "", ratio),
            ]));
        }
    }
    for topic in [&durable, &plain] {
        let ends = server.log_end_offsets(topic, partitions)?;
        ensure!(ends.iter().all(|end| *end == sent), "a partition of {topic} doesn't have its {sent} records");
        delete(server, topic)?;
    }
    Ok(figures)
}

fn call(socket: &mut TcpStream, request: &[u8]) -> Result<()> {
    socket.write_all(request)?;
    let mut size = [0; 4];
    socket.read_exact(&mut size)?;
    Ok(socket.read_exact(&mut vec![0; u32::from_be_bytes(size) as usize])?)
}

fn append_and_sync(file: &mut File, bytes: &[u8]) -> Result<()> {
    file.write_all(bytes)?;
    Ok(file.sync_data()?)
}

fn timed_ms(work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let begin = Instant::now();
    work().map(|()| begin.elapsed().as_secs_f64() * 1e3)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
