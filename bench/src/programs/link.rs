//! The program `link`: measures a link between two clusters, beside MirrorMaker 2 between the same kind of clusters.

mod clusters;
mod delay_line;
mod many_partitions;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Result, anyhow};
use harness::connection::Connection;
use harness::unused_address;

use crate::load::consumer::Consumer;
use crate::load::topic_fill::{self, BatchTemplate, now_ms};
use crate::load::warm_memory::WarmMemory;
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::{MeasuredServer, allow_descriptors};
use crate::servers::thread_times::cpu_seconds;
use clusters::{Target, source_with};
use delay_line::DelayLine;

const BULK: (&str, i32) = ("bench-bulk", 100);
const STEADY: (&str, i32) = ("bench-steady", 1);
const RECORDS_PER_BATCH: usize = 100;

#[derive(clap::Args)]
pub struct Options {
    /// An unpacked Apache Kafka, whose MirrorMaker 2 is measured too.
    #[arg(long)]
    kafka: Option<PathBuf>,
    /// The binary of a release without links, for a comparison of the data paths.
    #[arg(long)]
    earlier: Option<PathBuf>,
    /// The size of one round of copying, in MB. The disk needs space for four times as much.
    #[arg(long, default_value_t = 2_000)]
    megabytes: u64,
    /// The records per second while the latency is measured.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// The duration of that measurement, and of the one with many partitions.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// The numbers of partitions with which checkpoints and a failover are measured.
    #[arg(long, default_value = "1000", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(1..=10_000))]
    partitions: Vec<i32>,
}

/// Measures the cost and the latency of copying, the rate over a long line, a failover, and unused links.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let _warm = WarmMemory::for_runs_of(options.megabytes as f64 / 500.0)?;
    copy(setup, options, None, recorder)?;
    if let Some(kafka) = &options.kafka {
        copy(setup, options, Some(kafka), recorder)?;
    }
    catch_up(setup, options, recorder)?;
    options.partitions.iter().try_for_each(|count| many_partitions::run(setup, *count, options.seconds, recorder))?;
    unused(setup, options, OTTLA, recorder)?;
    let earlier = options.earlier.clone().map(|ottla| Setup { ottla, ..setup.clone() });
    earlier.map_or(Ok(()), |earlier| unused(&earlier, options, "earlier release", recorder))
}

/// Measures a link, or the MirrorMaker of `kafka`. A first round of each case warms the JVM up, and doesn't count.
fn copy(setup: &Setup, options: &Options, kafka: Option<&Path>, recorder: &mut Recorder) -> Result<()> {
    let source = source_with(setup, &[BULK, STEADY], &[])?;
    let target = Target::start(setup, source.bootstrap())?;
    let mirror_maker = kafka.map(|kafka| target.start_mirror_maker(kafka, source.bootstrap())).transpose()?;
    let subject = if mirror_maker.is_some() { "MirrorMaker 2" } else { target.link().map(|()| OTTLA)? };
    let pids: Vec<u32> = mirror_maker.iter().map(|process| process.pid()).chain([target.broker.pid()?]).collect();
    let cost = || -> Result<Figures> {
        let (before, bytes) = (cpu_seconds(&pids)?, fill(&source, options.megabytes)?);
        target.await_copy(&source, BULK)?;
        Ok(Figures::of([("CPU", "s/GB", (cpu_seconds(&pids)? - before) * 1e9 / bytes)]))
    };
    recorder.record("the target and the copier together", subject, cost().and_then(|_| cost())?)?;
    target.await_copy(&source, STEADY)?;
    rustix::fs::sync();
    let times_ns = latencies_ns(&source, &target.broker, options.rate, 2 * options.seconds)?;
    let figures = Figures::percentiles("latency", times_ns[times_ns.len() / 2..].to_vec());
    recorder.record("from the source's acknowledgement to a reader", subject, figures)
}

/// Returns for each record the time from its acknowledgement until a consumer of the target has it.
fn latencies_ns(source: &Broker, target: &Broker, rate: u32, seconds: u32) -> Result<Vec<u64>> {
    let (total, mut consumer) = (rate * seconds, Consumer::open(&MeasuredServer::of(target)?, STEADY.0)?);
    let reader = thread::spawn(move || -> Result<Vec<Instant>> {
        let mut arrivals = Vec::new();
        while consumer.offset < total.into() {
            consumer.fetch()?;
            arrivals.resize(consumer.offset as usize, Instant::now());
        }
        Ok(arrivals)
    });
    let (mut connection, template, begin) = (Connection::open(source), BatchTemplate::of(1), Instant::now());
    let mut acknowledged = Vec::new();
    for number in 0..total {
        thread::sleep((begin + Duration::from_secs(number.into()) / rate).saturating_duration_since(Instant::now()));
        connection.produce(STEADY.0, 0, template.at(now_ms())).map_err(|error| anyhow!(error))?;
        acknowledged.push(Instant::now());
    }
    let arrivals = reader.join().map_err(|_| anyhow!("the consumer failed"))??;
    Ok(arrivals
        .iter()
        .zip(acknowledged)
        .map(|(at, since)| at.saturating_duration_since(since).as_nanos() as u64)
        .collect())
}

/// Measures the rate at which a new link copies a full topic, from its first record on, through a proxy.
fn catch_up(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    let far = unused_address();
    let source = source_with(setup, &[BULK], &["--set", &format!("advertised.listeners=PLAINTEXT://{far}")])?;
    let (line, bytes) = (DelayLine::start(&far, source.bootstrap())?, fill(&source, options.megabytes)?);
    for round_trip_ms in [0, 100] {
        line.set_round_trip(Duration::from_millis(round_trip_ms));
        let target = Target::start(setup, &far)?;
        rustix::fs::sync();
        let seconds = thread::scope(|scope| {
            let copied = scope.spawn(|| target.await_copy(&source, BULK));
            target.link()?;
            copied.join().map_err(|_| anyhow!("the target failed"))?
        })?;
        let case = format!("{} partitions, {round_trip_ms} ms between the clusters", BULK.1);
        recorder.record(&case, OTTLA, Figures::of([("", "MB/s", bytes / 1e6 / seconds.as_secs_f64())]))?;
    }
    Ok(())
}

/// Measures a broker without links: the CPU time of produce requests in the best of three rounds, and its link threads.
fn unused(setup: &Setup, options: &Options, subject: &str, recorder: &mut Recorder) -> Result<()> {
    let (broker, mut least) = (source_with(setup, &[BULK], &[])?, f64::MAX);
    let pid = broker.pid()?;
    for _ in 0..3 {
        let (before, bytes) = (cpu_seconds(&[pid])?, fill(&broker, options.megabytes)?);
        least = least.min((cpu_seconds(&[pid])? - before) * 1e9 / bytes);
    }
    let names = fs::read_dir(format!("/proc/{pid}/task"))?
        .filter_map(|task| fs::read_to_string(task.ok()?.path().join("comm")).ok());
    let threads = names.filter(|name| name.starts_with("link")).count();
    recorder.record(
        "links unused",
        subject,
        Figures::of([("CPU", "s/GB", least), ("link threads", "", threads as f64)]),
    )
}

/// Writes about `megabytes` MB to the large topic, and returns the exact number of bytes.
fn fill(source: &Broker, megabytes: u64) -> Result<f64> {
    let (template, now) = (BatchTemplate::of(RECORDS_PER_BATCH), now_ms());
    let count = (megabytes as usize * 1_000_000).div_ceil(template.len());
    let batches = (0..BULK.1).cycle().take(count).map(|partition| (BULK.0.to_owned(), partition, template.at(now)));
    topic_fill::send(&mut Connection::open(source), batches)?;
    Ok((count * template.len()) as f64)
}
