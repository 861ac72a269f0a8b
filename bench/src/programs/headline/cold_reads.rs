//! A consumer that reads old records from the disk, beside one that waits for new records in another topic.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use rustix::fs::{Advice, fadvise};

use crate::load::consumer::Consumer;
use crate::load::cpu_meter::RunResult;
use crate::load::end_to_end_latency;
use crate::load::workload::{HOT, PER_SECOND, Workload};
use crate::servers::measured_server::MeasuredServer;

/// The name of the topic with the old records.
pub const COLD: &str = "cold";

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
    evict(&data.join(format!("{COLD}-0")))
}

/// Writes the files of the log in `dir` to the disk, and removes them from the page cache.
pub fn evict(dir: &Path) -> Result<()> {
    let mut count = 0;
    for entry in fs::read_dir(dir)? {
        let file = match File::open(entry?.path()) {
            // The broker is still removing segments that it has uploaded.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            opened => opened?,
        };
        file.sync_all()?;
        fadvise(&file, 0, None, Advice::DontNeed)?;
        count += 1;
    }
    ensure!(count > 0, "{} is empty", dir.display());
    Ok(())
}
