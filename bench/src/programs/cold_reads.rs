//! The program `cold`: measures how much a consumer that reads old records from the disk disturbs another consumer,
//! which waits for new records at the end of a second log. The first half of the measurement runs without the reader of
//! old records.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use rustix::fs::{Advice, fadvise};
use serde_json::json;

use crate::load::consumer::Consumer;
use crate::load::cpu_meter::RunResult;
use crate::load::setup_requests::create;
use crate::load::workload::{BULK, HOT, PER_SECOND, Workload};
use crate::load::{end_to_end_latency, producer};
use crate::report::Report;
use crate::report::run_conditions::stolen_ms;
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

const COLUMNS: &[&str] = &[
    "company",
    "p50 us",
    "p99 us",
    "p99.9 us",
    "max us",
    "server CPU s",
    "MB/s of the company",
    "GB from the disk",
    "ms stolen by the host",
];
const SECONDS: u64 = 10;
/// The name of the topic with the old records.
pub const COLD: &str = "cold";

/// The options of the program `cold`: the size of the old records, and the speed at which they are read.
#[derive(Clone, Copy)]
pub struct Options {
    /// The size of the topic that is read from the disk, in GB.
    pub gigabytes: u64,
    /// The maximum rate of reading the topic, in MB per second; 0 for no limit.
    pub pace: u64,
}

/// Fills a topic and measures the latencies at the end of another topic, first without and then with a consumer that
/// reads the first topic from the disk.
pub fn run(setup: &Setup, options: Options) -> Result<Report> {
    let Options { gigabytes, pace } = options;
    let mut report = Report::new("cold", COLUMNS).plotted(&[], "company", "p99 us");
    let broker = Broker::start(setup, &[])?;
    let server = MeasuredServer::of(&broker)?;
    create(&server, COLD)?;
    let filling = Workload { requests: gigabytes * 1_000_000_000 / BULK.bytes_of_batch(), ..BULK };
    producer::run(&server, COLD, &filling)?;
    for company in [false, true] {
        drop_from_page_cache(&broker.data())?;
        let topic = format!("hot-{company}");
        create(&server, &topic)?;
        let (read_before, stolen_before) = (server.disk_read_bytes()?, stolen_ms());
        let (run, rate) = measure(&server, &topic, &filling, company.then_some(pace), SECONDS)?;
        let read = server.disk_read_bytes()? - read_before;
        report.row(vec![
            json!(if company { "a consumer of the disk" } else { "none" }),
            run.latency_us(0.5),
            run.latency_us(0.99),
            run.latency_us(0.999),
            run.latency_us(1.0),
            json!((run.cpu_ns as f64 / 1e7).round() / 100.0),
            json!((rate / 1e6).round()),
            json!((read as f64 / 1e7).round() / 100.0),
            json!(stolen_ms() - stolen_before),
        ]);
    }
    Ok(report)
}

/// Returns the latencies of the consumer at the end of `topic`, and the bytes per second that another consumer reads
/// from the disk at the same time. `pace` limits the latter, in MB per second (0: no limit); with `None` there is no
/// other consumer.
pub fn measure(
    server: &MeasuredServer,
    topic: &str,
    filled: &Workload,
    pace: Option<u64>,
    seconds: u64,
) -> Result<(RunResult, f64)> {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let backfill = scope.spawn(|| -> Result<f64> {
            let Some(pace) = pace else { return Ok(0.0) };
            run_at_lowest_priority()?;
            let mut consumer = Consumer::open(server, COLD)?;
            let (begin, mut bytes) = (Instant::now(), 0);
            while !is_over.load(Ordering::Relaxed) && consumer.offset < filled.records() as i64 {
                bytes += consumer.fetch_headers()?;
                let due = begin + Duration::from_micros(bytes.checked_div(pace).unwrap_or_default());
                thread::sleep(due.saturating_duration_since(Instant::now()));
            }
            Ok(bytes as f64 / begin.elapsed().as_secs_f64())
        });
        let run = end_to_end_latency::run(server, topic, &HOT, PER_SECOND, seconds);
        is_over.store(true, Ordering::Relaxed);
        let rate = backfill.join().map_err(|_| anyhow!("the backfill failed"))??;
        Ok((run?, rate))
    })
}

/// Gives the calling thread the lowest CPU priority (`chrt --idle`). The thread stands for a consumer on another
/// machine and must not take CPU time from the measured processes.
fn run_at_lowest_priority() -> Result<()> {
    let thread = fs::read_link("/proc/thread-self")?;
    let id = thread.file_name().context("Linux names threads by number")?;
    let output = Command::new("chrt").args(["--idle", "--pid", "0"]).arg(id).output();
    ensure!(output.context("chrt is needed")?.status.success(), "chrt cannot change a thread");
    Ok(())
}

/// Removes the files of the topic with the old records from the page cache, so that they must be read from the disk.
/// `data` is the broker's data directory.
pub fn drop_from_page_cache(data: &Path) -> Result<()> {
    let dir = data.join(format!("{COLD}-0"));
    let mut count = 0;
    for entry in fs::read_dir(&dir)? {
        let file = File::open(entry?.path())?;
        file.sync_all()?;
        fadvise(&file, 0, None, Advice::DontNeed)?;
        count += 1;
    }
    ensure!(count > 0, "{} is empty", dir.display());
    Ok(())
}
