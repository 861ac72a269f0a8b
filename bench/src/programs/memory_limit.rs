//! The program `memory-limit`: measures the peak memory of three nodes with a memory limit and many clients.

use std::io::Write as _;
use std::net::TcpStream;
use std::path::PathBuf;
use std::thread::{scope, sleep};
use std::time::Duration;

use anyhow::Result;
use harness::connection::Connection;

use super::everyday::{PYTHON, WARM_UP, brokers, keyed_records};
use crate::load::consumer::Consumer;
use crate::load::producer::{self, AckReader};
use crate::load::record_values;
use crate::load::setup_requests::connect;
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::Setup;
use crate::servers::control_groups::ControlGroups;
use crate::servers::measured_server::{MeasuredServer, allow_descriptors};

/// The topic of the further clients. The first node leads its only partition, and so serves all of them.
const TOPIC: &str = "clients";

#[derive(clap::Args)]
pub struct Options {
    /// A control group with the memory controller, in which this user may create a group for each node.
    #[arg(long, value_name = "DIR")]
    cgroup: PathBuf,
    /// The memory limit of each node.
    #[arg(long, default_value_t = 512)]
    mebibytes: u32,
    /// The number of clients beside those of the everyday load.
    #[arg(long, default_value_t = 1000)]
    clients: usize,
    /// The duration of the everyday load.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// A Python that has the package `confluent_kafka`.
    #[arg(long, default_value = PYTHON)]
    python: PathBuf,
}

/// Measures the everyday load beside clients that write and read once a second, and then a burst of large batches.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let groups = ControlGroups::below(&options.cgroup, u64::from(options.mebibytes) << 20, setup)?;
    let cluster = brokers::start_three(&groups.setup, None)?;
    let nodes = cluster.targets()?;
    Connection::to(&nodes[0].address).create_topic_on(TOPIC, &[1, 2, 3], &[]);
    let clients = (0..options.clients).map(|_| connect(&nodes[0])).collect::<Result<Vec<_>>>()?;
    let plan = keyed_records::Plan {
        python: &options.python,
        partitions: 300,
        per_second: keyed_records::PER_SECOND,
        has_consumer: true,
        warm_up: WARM_UP,
        rounds: 1,
        round: Duration::from_secs(options.seconds),
    };
    scope(|scope| {
        let everyday = scope.spawn(|| keyed_records::measure(&nodes, &plan));
        at_once(&clients, |client| write_and_read(client, || everyday.is_finished()))?;
        everyday.join().expect("the load returns its errors")
    })?;
    recorder.record(&format!("the everyday load and {} clients", options.clients), OTTLA, peak(&nodes)?)?;
    let large = request(1_000_000);
    at_once(&clients, |client| write(client, &large))?;
    recorder.record("then 1 MB from each client at once", OTTLA, peak(&nodes)?)
}

fn at_once(clients: &[TcpStream], work: impl Fn(&TcpStream) -> Result<()> + Sync) -> Result<()> {
    scope(|scope| {
        let threads: Vec<_> = clients.iter().map(|client| scope.spawn(|| work(client))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("a client returns its errors"))
    })
}

fn write_and_read(client: &TcpStream, is_over: impl Fn() -> bool) -> Result<()> {
    let (small, mut consumer) = (request(100), Consumer::over(client, TOPIC));
    while !is_over() {
        write(client, &small)?;
        consumer.fetch()?;
        sleep(Duration::from_secs(1));
    }
    Ok(())
}

fn request(value_bytes: usize) -> Vec<u8> {
    producer::request(TOPIC, &record_values::batch(&record_values::random(value_bytes), value_bytes))
}

fn write(mut client: &TcpStream, request: &[u8]) -> Result<()> {
    client.write_all(request)?;
    AckReader::new(client.try_clone()?, TOPIC).take(1, |_| ())
}

/// Returns the highest resident memory that any node has had since its start.
fn peak(nodes: &[MeasuredServer]) -> Result<Figures> {
    let bytes = nodes.iter().try_fold(0, |most, node| node.peak_bytes().map(|bytes| bytes.max(most)))?;
    Ok(Figures::of([("peak resident", "MiB", bytes as f64 / f64::from(1 << 20))]))
}
