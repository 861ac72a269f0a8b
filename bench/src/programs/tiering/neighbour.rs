//! The everyday load on three nodes, of which the first also serves a reader of old records and a bulk producer. Their
//! two topics are local in one cluster, and tiered in another.

use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::bucket::Bucket;
use super::plan::Plan;
use super::topics::{self, COLD};
use crate::load::consumer::Consumer;
use crate::load::producer::{self, AckReader};
use crate::load::record_values::batch_of;
use crate::load::setup_requests::connect;
use crate::load::workload::BULK;
use crate::programs::everyday::{WARM_UP, brokers, keyed_records};
use crate::programs::headline::cold_reads::drop_from_page_cache;
use crate::results::Figures;
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::MeasuredServer;
use crate::servers::nodes::Nodes;

const WRITTEN: &str = "written";
/// The tiered case without the delays that the S3 server causes by sharing the brokers' cores.
const YIELDING: &str = "tiered, store yields";

pub fn measure(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (mut bucket, mut figures) = (Bucket::start(setup)?, Figures::default());
    bucket.setup.settings.push(format!("ottla.tier.cache.bytes={}", plan.small_cache_bytes()));
    for name in ["local", "tiered", YIELDING] {
        if name == YIELDING {
            bucket.server.yield_to_others();
        }
        let measured = measure_cluster(&bucket, plan, name != "local")?;
        for figure in measured.iter().filter(|figure| ["ms", "MB/s"].contains(&figure.unit.as_str())) {
            let name = format!("{name}: {}", figure.name);
            figure.rounds.iter().for_each(|&value| figures.add(&name, &figure.unit, value));
        }
        figures.overload = figures.overload.or(measured.overload);
    }
    for name in ["tiered", YIELDING] {
        let ratio = figures.ratio(&format!("{name}: p99 ms"), "local: p99 ms")?;
        figures.add(format!("p99, {name} / local"), "", ratio);
    }
    Ok(figures)
}

fn measure_cluster(bucket: &Bucket, plan: &Plan, is_tiered: bool) -> Result<Figures> {
    let (nodes, old) = (brokers::start_three(&bucket.setup, None)?, BULK.with_bytes(plan.bytes() as f64));
    let (servers, segment_bytes) = (nodes.targets()?, plan.segment_bytes().to_string());
    nodes.create_with(COLD, 1, &[1], &topics::configs(is_tiered, &segment_bytes, "0"))?;
    nodes.create_with(WRITTEN, 1, &[1], &topics::configs(is_tiered, &segment_bytes, &segment_bytes))?;
    producer::run(&servers[0], COLD, &old)?;
    if is_tiered {
        topics::await_local_start(&servers[0], old.records())?;
        bucket.proxy.set_delay_ms(plan.delay_ms);
    }
    rustix::fs::sync();
    let load = keyed_records::Plan {
        python: &plan.python,
        partitions: plan.partitions,
        per_second: plan.rate,
        has_consumer: true,
        warm_up: WARM_UP,
        rounds: plan.rounds as usize,
        round: Duration::from_secs(plan.seconds),
    };
    let (is_over, uploaded, begin) = (&AtomicBool::new(false), bucket.proxy.uploaded_bytes(), Instant::now());
    thread::scope(|scope| {
        let reader = scope.spawn(|| read(&nodes, old.records(), plan.reader_rate, is_over));
        let writer = scope.spawn(|| write(&servers[0], plan.reader_rate / 2, is_over));
        // In its own thread, so that the producer stops even after a panic.
        let measured = scope.spawn(|| keyed_records::measure(&servers, &load)).join();
        is_over.store(true, Relaxed);
        let mut figures = measured.expect("the nodes respond")?;
        figures.add("reader", "MB/s", reader.join().expect("the reader doesn't panic")?);
        figures.add("producer", "MB/s", writer.join().expect("the producer doesn't panic")?);
        let uploaded = bucket.proxy.uploaded_bytes() - uploaded;
        ensure!(!is_tiered || uploaded > plan.segment_bytes() / 2, "no segment was uploaded beside the load");
        figures.add("uploads", "MB/s", uploaded as f64 / begin.elapsed().as_micros() as f64);
        Ok(figures)
    })
}

/// Reads the old `records` again and again, never from the page cache of their segments.
fn read(nodes: &Nodes, records: u64, rate: u64, is_over: &AtomicBool) -> Result<f64> {
    let mut consumer = Consumer::open(&nodes.target(1)?, COLD)?;
    consumer.offset = records as i64;
    at_rate(rate, is_over, || {
        if consumer.offset == records as i64 {
            drop_from_page_cache(&nodes.node(1).data())?;
            consumer.offset = 0;
        }
        consumer.fetch_headers()
    })
}

fn write(server: &MeasuredServer, rate: u64, is_over: &AtomicBool) -> Result<f64> {
    let (mut socket, request) = (connect(server)?, producer::request(WRITTEN, &batch_of(&BULK)));
    let mut acknowledgements = AckReader::new(socket.try_clone()?, WRITTEN);
    at_rate(rate, is_over, || {
        socket.write_all(&request)?;
        acknowledgements.take(1, drop).map(|()| request.len() as u64)
    })
}

/// Repeats `step`, which returns a number of bytes, at `rate` MB/s. Returns the rate that it has reached.
fn at_rate(rate: u64, is_over: &AtomicBool, mut step: impl FnMut() -> Result<u64>) -> Result<f64> {
    let (begin, mut bytes) = (Instant::now(), 0);
    while !is_over.load(Relaxed) {
        bytes += step()?;
        thread::sleep(Duration::from_micros(bytes / rate).saturating_sub(begin.elapsed()));
    }
    Ok(bytes as f64 / begin.elapsed().as_micros() as f64)
}
