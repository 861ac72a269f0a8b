//! Many consumers that each read their own part of a partition in the bucket, through a cache that is too small for
//! all.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::bucket::Bucket;
use super::plan::Plan;
use super::topics;
use crate::load::workload::BULK;
use crate::results::Figures;
use crate::servers::broker_process::Setup;

const READERS: u64 = 100;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

pub fn measure(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (mut bucket, workload) = (Bucket::start(setup)?, BULK.with_bytes(plan.bytes() as f64));
    bucket.setup.settings.push(format!("ottla.tier.cache.bytes={}", plan.small_cache_bytes()));
    let mut broker = topics::start_filled(&bucket.setup, plan.segment_bytes(), &workload)?;
    let server = &bucket.restart(&mut broker)?;
    bucket.proxy.set_delay_ms(plan.delay_ms);
    let (idle, requests, begin) = (server.resident_bytes()?, bucket.proxy.requests(), Instant::now());
    let (share, mut files, mut bytes) = (workload.records() / READERS, 0, 0);
    thread::scope(|scope| {
        let start = |n| scope.spawn(move || topics::read(server, n * share..(n + 1) * share));
        let readers: Vec<_> = (0..READERS).map(start).collect();
        while !readers.iter().all(|reader| reader.is_finished()) {
            thread::sleep(SAMPLE_INTERVAL);
            let sizes = unnamed_files(server.pid)?;
            (files, bytes) = (u64::max(files, sizes.len() as u64), u64::max(bytes, sizes.iter().sum()));
        }
        readers.into_iter().try_for_each(|reader| reader.join().expect("a reader doesn't panic"))
    })?;
    ensure!(bytes > 0, "the files of the cache were not found");
    let (mut figures, mb) = (Figures::default(), |bytes: u64| bytes as f64 / 1e6);
    let growth = server.peak_bytes()?.saturating_sub(idle);
    figures.add("peak memory above idle", "MB", mb(growth));
    // Responses that are being sent may keep further files open.
    figures.add("peak of cache and files being sent", "MB", mb(bytes));
    figures.add("peak of cache and files being sent", "files", files as f64);
    figures.add("all readers", "MB/s", mb(workload.bytes()) / begin.elapsed().as_secs_f64());
    figures.add("broker's requests", "", (bucket.proxy.requests() - requests) as f64);
    Ok(figures)
}

/// Returns the sizes of the open files of a process that have no name.
fn unnamed_files(pid: u32) -> Result<Vec<u64>> {
    // A file may be closed meanwhile.
    let open = fs::read_dir(format!("/proc/{pid}/fd"))?.filter_map(|entry| fs::metadata(entry.ok()?.path()).ok());
    Ok(open.filter(|file| file.is_file() && file.nlink() == 0).map(|file| file.len()).collect())
}
