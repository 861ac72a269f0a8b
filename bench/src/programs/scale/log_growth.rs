//! Measures the CPU time that produce and fetch requests need at several sizes of a growing log. The time should not
//! depend on the size.

use std::time::Instant;

use anyhow::{Result, ensure};
use record::Compression;

use super::setup::{Brokers, Figures};
use crate::load::consumer::Consumer;
use crate::load::producer;
use crate::load::setup_requests::create;
use crate::load::workload::{Kind, Unit, Workload};
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

const TOPIC: &str = "growing";
/// The number of bytes in record values that are written, and then read, to measure a log at one of its sizes.
const MEASURED_BYTES: u64 = 200_000_000;
/// The number of fetches at random offsets that are measured at each size of the log.
const LOOKUPS: u64 = 2_000;
const BATCHES: Workload = Workload {
    name: TOPIC,
    kind: Kind::Throughput { also_consumed: None },
    unit: Unit::PerGigabyte,
    value_bytes: 1024,
    batch_records: 100,
    in_flight: 5,
    requests: 0,
    acks: -1,
    compression: Compression::None,
    rounds_max: 1,
};

/// Fills a topic on each broker to each size from the options, and measures there how much CPU time produce and fetch
/// requests need.
pub fn run(brokers: &Brokers<'_>, table: &mut Figures) -> Result<()> {
    brokers.each(&[], |broker| {
        let server = MeasuredServer::of(&broker)?;
        create(&server, TOPIC)?;
        let mut requests = 0;
        for &size in &brokers.options.sizes {
            let wanted = (size * 1_000_000_000).saturating_sub(MEASURED_BYTES) / BATCHES.bytes_of_batch();
            let filling = Workload { requests: wanted.saturating_sub(requests), ..BATCHES };
            if filling.requests > 0 {
                producer::send(&server, TOPIC, &filling, 1)?;
            }
            requests += filling.requests;
            requests += measure(&broker, &server, size, requests, table)?;
        }
        Ok(())
    })
}

/// Measures the CPU time of produce and fetch requests in a log of `size` GB. `before` is the number of produce
/// requests that have filled the log so far. Returns the number of produce requests that the measurement added.
fn measure(broker: &Broker, server: &MeasuredServer, size: u64, before: u64, table: &mut Figures) -> Result<u64> {
    let more = Workload { requests: MEASURED_BYTES / BATCHES.bytes_of_batch(), ..BATCHES };
    let (run, last) = producer::send(server, TOPIC, &more, 1)?;
    let records = before * BATCHES.batch_records as u64 + more.records();
    ensure!(last as u64 + BATCHES.batch_records as u64 == records, "the log does not have {records} records");
    table.note("growth, produce", size, broker, run.cost(Unit::PerGigabyte), "CPU s/GB");
    let mut consumer = Consumer::open(server, TOPIC)?;
    let cpu_before = server.cpu_ns()?;
    consumer.offset = (records - more.records()) as i64;
    while consumer.offset < records as i64 {
        consumer.fetch_headers()?;
    }
    let cpu = (server.cpu_ns()? - cpu_before) as f64 / 1e9;
    table.note("growth, fetch of the newest", size, broker, cpu / (more.bytes() as f64 / 1e9), "CPU s/GB");
    consumer.limit_bytes(BATCHES.bytes_of_batch() as i32 / 2);
    let (cpu_before, begin) = (server.cpu_ns()?, Instant::now());
    let mut chance = 1_u64;
    for _ in 0..LOOKUPS {
        // The generator uses Knuth's constants. Only its high bits are random enough.
        chance = chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        consumer.offset = ((chance >> 33) % records) as i64;
        let offset = consumer.offset;
        consumer.fetch_headers()?;
        ensure!(consumer.offset > offset, "nothing at {offset}");
    }
    let each = |total: f64| total / LOOKUPS as f64;
    let cpu_us = each((server.cpu_ns()? - cpu_before) as f64 / 1e3);
    table.note("growth, fetch of a batch by offset", size, broker, cpu_us, "CPU us each");
    let wall_us = each(begin.elapsed().as_secs_f64() * 1e6);
    table.note("growth, fetch of a batch by offset", size, broker, wall_us, "us each");
    let memory = broker.resident_bytes()? as f64 / 1e6;
    table.note("growth, memory", size, broker, memory, "MB");
    Ok(more.requests)
}
