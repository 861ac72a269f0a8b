//! The loads with which buyers compare brokers: Java's clients at a fixed rate on one node, short and sustained.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};

use super::cold_reads::evict;
use super::runner::{Overload, Plan, Runner, Started};
use super::server::Server;
use crate::load::java_clients::{JavaClients, JavaLoad, KeyedProducer};
use crate::load::setup_requests::{create_partitioned, delete};
use crate::programs::everyday::keyed_records::backlog;
use crate::results::Figures;
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

/// The producer's configs in the OpenMessaging Benchmark.
const OPEN_MESSAGING: &str = "acks=all linger.ms=1 batch.size=131072";
const UNKEYED: JavaLoad = JavaLoad { per_second: 20_000, value_bytes: 1024, configs: OPEN_MESSAGING };
const KEYED: JavaLoad = JavaLoad { per_second: 20_000, value_bytes: 1024, configs: "" };
const SUSTAINED: JavaLoad = JavaLoad { per_second: 50_000, value_bytes: 1024, configs: OPEN_MESSAGING };
const SUSTAINED_PARTITIONS: i32 = 16;
/// The number of segments that each partition fills during the sustained load. Retention keeps two.
const SEGMENTS: u64 = 7;

/// A topic with a load.
struct LoadedTopic<'a> {
    plan: &'a Plan<'a>,
    broker: &'a Broker,
    server: MeasuredServer,
    name: &'a str,
    partitions: i32,
    /// The seconds for which the load runs before it counts.
    warm_up: u64,
}

/// Measures the loads on one broker after the other.
pub fn measure(plan: &Plan<'_>, runner: &mut Runner<'_>, brokers: &Started<Broker>) -> Result<()> {
    type Load = fn(&LoadedTopic<'_>) -> Result<Figures>;
    let loads: [(&str, i32, Load); 3] =
        [("unkeyed", 12, unkeyed), ("keyed", 100, keyed), ("sustained", SUSTAINED_PARTITIONS, sustained)];
    for (name, partitions, load) in loads {
        for server in plan.brokers() {
            let is_cold = server == Server::Kafka && name == "unkeyed";
            let warm_up = if is_cold { plan.lengths.jvm_warm_up } else { plan.lengths.clients_warm_up };
            runner.record(name, server, || {
                let broker = brokers.of(server)?;
                load(&LoadedTopic { plan, broker, server: MeasuredServer::of(broker)?, name, partitions, warm_up })
            })?;
        }
    }
    Ok(())
}

fn unkeyed(topic: &LoadedTopic<'_>) -> Result<Figures> {
    let lengths = topic.plan.lengths;
    let seconds = topic.warm_up + lengths.single_rounds as u64 * lengths.everyday_seconds + 2;
    topic.with_consumer(&[], || {
        let producer = topic.clients().perf_producer(&UNKEYED, seconds * UNKEYED.per_second)?;
        let figures = topic.cpu_rounds(&UNKEYED)?;
        producer.finish()?;
        Ok(figures)
    })
}

fn keyed(topic: &LoadedTopic<'_>) -> Result<Figures> {
    topic.with_consumer(&[], || {
        let producer = topic.clients().keyed_producer(&KEYED)?;
        let figures = topic.cpu_rounds(&KEYED)?;
        producer.finish()?;
        Ok(figures)
    })
}

fn sustained(topic: &LoadedTopic<'_>) -> Result<Figures> {
    let seconds = topic.plan.lengths.sustained_seconds;
    let records = seconds * SUSTAINED.per_second;
    let segment_bytes = records * SUSTAINED.value_bytes as u64 / SUSTAINED_PARTITIONS as u64 / SEGMENTS;
    let [segment, retention] = [segment_bytes, 2 * segment_bytes].map(|bytes| bytes.to_string());
    topic.with_consumer(&[("segment.bytes", &segment), ("retention.bytes", &retention)], || {
        let (mut producer, mut figures) = (topic.clients().keyed_producer(&SUSTAINED)?, Figures::default());
        topic.await_warm_up(&SUSTAINED)?;
        producer.reset()?;
        let (start, short) = (topic.progress()?, seconds.min(20));
        sleep(Duration::from_secs(short));
        add_latencies(&mut figures, "short", &mut producer)?;
        sleep(Duration::from_secs(seconds - short));
        add_latencies(&mut figures, "long", &mut producer)?;
        figures.add("CPU", "us", topic.progress()?.cpu_us_since(&start));
        (0..topic.partitions)
            .try_for_each(|index| evict(&topic.broker.data().join(format!("{}-{index}", topic.name))))?;
        topic.server.wait_until_idle(Duration::from_secs(2))?;
        producer.reset()?;
        let (read, per_second) = topic.clients().backlog_consumer(records / 8)?.finish()?;
        ensure!(read >= records / 8, "the consumer of the backlog got only {read} records");
        add_latencies(&mut figures, "drain", &mut producer)?;
        figures.add("drain", "MB/s", per_second * SUSTAINED.value_bytes as f64 / 1e6);
        producer.finish()?;
        Ok(figures)
    })
}

fn add_latencies(figures: &mut Figures, part: &str, producer: &mut KeyedProducer) -> Result<()> {
    let latencies = producer.latencies_ms()?;
    if let Some(evidence) = backlog(latencies[0]) {
        bail!(Overload(evidence));
    }
    for (name, ms) in ["p50", "p99", "p99.9", "max"].into_iter().zip(latencies) {
        figures.add(format!("{part} {name}"), "ms", ms);
    }
    Ok(())
}

/// The records in a topic and the CPU time of its server at one moment.
struct Progress {
    records: u64,
    cpu_ns: u64,
    at: Instant,
}

impl Progress {
    /// Returns the CPU time for each record since `start`.
    fn cpu_us_since(&self, start: &Progress) -> f64 {
        (self.cpu_ns - start.cpu_ns) as f64 / 1e3 / (self.records - start.records) as f64
    }
}

impl LoadedTopic<'_> {
    fn clients(&self) -> JavaClients<'_> {
        JavaClients { dist: self.plan.java_clients(), address: &self.server.address, topic: self.name }
    }

    /// Creates the topic with `configs`, and runs `produce` beside a consumer. Checks that the consumer gets each
    /// record, and deletes the topic.
    fn with_consumer(&self, configs: &[(&str, &str)], produce: impl FnOnce() -> Result<Figures>) -> Result<Figures> {
        create_partitioned(&self.server, self.name, self.partitions, configs)?;
        let consumer = self.clients().consumer()?;
        let figures = produce();
        let (read, stored) = (consumer.finish()?.0, self.progress()?.records);
        delete(&self.server, self.name)?;
        let figures = figures?;
        ensure!(read == stored, "the consumer got {read} of {stored} records");
        Ok(figures)
    }

    fn progress(&self) -> Result<Progress> {
        let records = self.server.log_end_offsets(self.name, self.partitions)?.iter().sum::<i64>() as u64;
        Ok(Progress { records, cpu_ns: self.server.cpu_ns()?, at: Instant::now() })
    }

    /// Waits until the topic has the records of the warm-up, which begins only when the producer's JVM runs.
    fn await_warm_up(&self, load: &JavaLoad) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(self.warm_up + 60);
        while self.progress()?.records < self.warm_up * load.per_second {
            ensure!(Instant::now() < deadline, "the producer doesn't reach its rate");
            sleep(Duration::from_millis(250));
        }
        Ok(())
    }

    fn cpu_rounds(&self, load: &JavaLoad) -> Result<Figures> {
        self.await_warm_up(load)?;
        let (mut figures, mut start) = (Figures::default(), self.progress()?);
        for _ in 0..self.plan.lengths.single_rounds {
            sleep(Duration::from_secs(self.plan.lengths.everyday_seconds));
            let end = self.progress()?;
            let rate = (end.records - start.records) as f64 / (end.at - start.at).as_secs_f64();
            if rate < 0.9 * load.per_second as f64 {
                bail!(Overload(format!("it took only {rate:.0} records a second in a round")));
            }
            figures.add("CPU", "us", end.cpu_us_since(&start));
            start = end;
        }
        Ok(figures)
    }
}
