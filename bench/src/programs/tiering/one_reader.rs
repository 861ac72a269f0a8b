//! One consumer of records that only the bucket has. Each round begins with empty caches in the broker.

use std::time::Instant;

use anyhow::{Result, ensure};

use super::bucket::Bucket;
use super::download::Download;
use super::plan::Plan;
use super::topics;
use crate::load::workload::BULK;
use crate::results::Figures;
use crate::servers::broker_process::Setup;
use crate::servers::thread_times::cpu_seconds;

/// The least value of `segment.bytes`.
const SMALL_SEGMENT_BYTES: u64 = 1 << 20;
/// The size of enough small segments for a page of the manifest, which costs a seek one more request.
const PAGED_BYTES: u64 = 300_000_000;

/// Reads the whole partition, in turns with a plain download of its objects.
pub fn measure_rate(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (bucket, workload) = (Bucket::start(setup)?, BULK.with_bytes(plan.bytes() as f64));
    let mut broker = topics::start_filled(&bucket.setup, plan.segment_bytes(), &workload)?;
    let (download, mut figures) = (Download::of(&bucket)?, Figures::default());
    ensure!(download.bytes >= workload.bytes(), "the bucket has only {} bytes", download.bytes);
    // Neither side must pay for the server's first read.
    download.run()?;
    bucket.proxy.set_delay_ms(plan.delay_ms);
    let rate_since = |begin: Instant| download.bytes as f64 / 1e6 / begin.elapsed().as_secs_f64();
    for _ in 0..plan.rounds {
        let (server, begin) = (bucket.restart(&mut broker)?, Instant::now());
        download.run()?;
        let plain = rate_since(begin);
        let (requests, before, begin) = (bucket.proxy.requests(), cpu_seconds(&[server.pid])?, Instant::now());
        topics::read(&server, 0..workload.records())?;
        let (consumed, cpu) = (rate_since(begin), cpu_seconds(&[server.pid])? - before);
        figures.add("consumer / plain download", "%", 100.0 * consumed / plain);
        figures.add("consumer", "MB/s", consumed);
        figures.add("plain download", "MB/s", plain);
        figures.add("broker's requests", "", (bucket.proxy.requests() - requests) as f64);
        figures.add("broker's CPU", "s/GB", cpu * 1e9 / download.bytes as f64);
    }
    Ok(figures)
}

/// Counts the requests that reach the store between a seek and its first record, even if they overlap.
pub fn measure_seek(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (bucket, workload) = (Bucket::start(setup)?, BULK.with_bytes(plan.bytes().min(PAGED_BYTES) as f64));
    let mut broker = topics::start_filled(&bucket.setup, SMALL_SEGMENT_BYTES, &workload)?;
    bucket.proxy.set_delay_ms(plan.delay_ms);
    let mut figures = Figures::default();
    for round in 1..=plan.rounds {
        let (server, offset) = (bucket.restart(&mut broker)?, workload.records() * round / (plan.rounds + 1));
        let (requests, begin) = (bucket.proxy.requests(), Instant::now());
        topics::read(&server, offset..offset + 1)?;
        figures.add("requests before the first record", "", (bucket.proxy.requests() - requests) as f64);
        figures.add("first record", "ms", begin.elapsed().as_secs_f64() * 1e3);
    }
    Ok(figures)
}
