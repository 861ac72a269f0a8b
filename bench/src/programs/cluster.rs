//! The program `cluster`: measures three nodes with three replicas of each partition. Three nodes of Apache Kafka run
//! the same measurements afterwards, because idle nodes of one cluster would disturb the latencies of the other.

mod ack_latency;
mod balancing;
mod failover;
mod false_failovers;
mod follower_catch_up;
mod metadata_changes;
pub mod nodes;
mod outages;
pub mod replication_cost;
mod results;
mod sick_nodes;
pub mod slow_disk;

use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::load::warm_memory::WarmMemory;
use crate::report::{Report, ReportOutputs};
use crate::servers::broker_process::Setup;
use nodes::Nodes;
use outages::Fault;
use results::{Figures, Results};

/// The settings with which a dead node is noticed after one second instead of Kafka's nine.
const SHORT_SESSION: [&str; 2] = ["broker.session.timeout.ms=1000", "broker.heartbeat.interval.ms=250"];

/// A measurement that the program `cluster` can run alone.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Measurement {
    /// The CPU time of the leader and of its followers, beside those of the floor.
    Costs,
    /// The latency of `acks=all` at 1,000 records per second.
    Latency,
    /// The time without writes after a leader was stopped in order.
    Stop,
    /// The time without writes after `kill -9` of a leader, with Kafka's default session.
    Kill,
    /// The time without writes after `kill -9` of a leader, with a session of one second.
    KillShort,
    /// With default settings: the time until all partitions take writes after a node died or fell silent, the return of
    /// its leaderships, and the nodes that are fenced while partitions are created on saturated cores.
    Failover,
    /// With default settings: the writes while one node has a hanging disk, cut links or no file descriptors. It needs
    /// root, and runs only if it is named.
    Sick,
    /// The time in which a node copies the records that it missed, and the latency of other records meanwhile.
    CatchUp,
    /// The latency of `acks=all` while three nodes of Ottla grow to five and shrink to three.
    Balance,
    /// The time from the start of a node until it is in service.
    Start,
    /// The time from the death of the active controller until the next topic is created.
    Controller,
    /// The times to create and delete 10,000 partitions, and the memory and CPU time of idle nodes.
    Partitions,
}

/// The options of the program `cluster`.
#[derive(clap::Args)]
pub struct Options {
    /// Runs only these measurements. The default is all of them.
    #[arg(long, value_enum, value_delimiter = ',')]
    pub only: Vec<Measurement>,
    /// The number of runs of each workload. With more than two, the first one only warms the servers up.
    #[arg(long, default_value_t = 4)]
    pub rounds: usize,
    /// The number of times that a node is killed or stopped. Each time ends the leadership of ten partitions. Every
    /// second time, the node has the active controller. `failover` kills a node with the active controller this
    /// often, and one without.
    #[arg(long, default_value_t = 20)]
    pub faults: usize,
    /// The number that replaces `--faults` in `failover` for Apache Kafka, which needs 20 s for each kill and
    /// restart.
    #[arg(long, default_value_t = 2)]
    pub kafka_faults: usize,
    /// The number of partitions that `failover` creates on saturated cores.
    #[arg(long, default_value_t = 50_000)]
    pub partitions: usize,
    /// The size in GB of the records that a node copies after it was away.
    #[arg(long, default_value_t = 10)]
    pub missed_gb: u64,
    /// The size in MB of the records that the cluster has in `balance`. The disk needs five times as much.
    #[arg(long, default_value_t = 3000)]
    pub stored_mb: u64,
    /// Reduces the records of `costs` to a tenth, for a quick look at the figures.
    #[arg(long)]
    pub quick: bool,
    /// The directory of an unpacked Apache Kafka, of which three nodes are measured in the same run.
    #[arg(long = "with-kafka", value_name = "DIST")]
    pub kafka: Option<PathBuf>,
}

impl Options {
    fn has(&self, measurement: Measurement) -> bool {
        self.only.is_empty() || self.only.contains(&measurement)
    }
}

/// Runs the measurements on three nodes of Ottla, then on three of Apache Kafka if requested, and returns the table.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    let _warm = match options.only[..] {
        [Measurement::Balance] => WarmMemory::for_runs_of(options.stored_mb as f64 / 1000.0 * 2.0)?,
        _ => WarmMemory::prepare()?,
    };
    let mut results = Results::default();
    for kafka in std::iter::once(None).chain(options.kafka.as_deref().map(Some)) {
        let mut keep = |figures: Figures| {
            results.add(kafka.is_some(), figures);
            outputs.keep(&results.report())
        };
        let has_own_nodes =
            |one: &Measurement| [Measurement::Failover, Measurement::Sick, Measurement::Balance].contains(one);
        if options.only.is_empty() || !options.only.iter().all(has_own_nodes) {
            with_defaults(setup, kafka, options, &mut keep)?;
        }
        if options.has(Measurement::Failover) {
            let mut nodes = Nodes::start(setup, kafka, &[])?;
            failover::measure(&mut nodes, kafka.map_or(options.faults, |_| options.kafka_faults), &mut keep)?;
            keep(false_failovers::measure(&nodes, options.partitions)?)?;
        }
        if options.only.contains(&Measurement::Sick) {
            keep(sick_nodes::measure(Nodes::start(setup, kafka, &[])?)?)?;
        }
        if options.has(Measurement::Balance) && kafka.is_none() {
            keep(balancing::measure(setup, options.stored_mb)?)?;
        }
        if options.has(Measurement::KillShort) {
            let mut nodes = Nodes::start(setup, kafka, &SHORT_SESSION)?;
            keep(outages::measure(&mut nodes, Fault::Kill, "kill -9, session of 1 s", options.faults)?)?;
        }
    }
    Ok(results.report())
}

/// Runs the measurements for which the nodes have Kafka's default session. Calls `keep` with the figures of each.
fn with_defaults(
    setup: &Setup,
    kafka: Option<&Path>,
    options: &Options,
    keep: &mut dyn FnMut(Figures) -> Result<()>,
) -> Result<()> {
    let mut nodes = Nodes::start(setup, kafka, &[])?;
    if options.has(Measurement::Partitions) {
        keep(metadata_changes::partitions(&nodes)?)?;
    }
    if options.has(Measurement::Costs) {
        keep(replication_cost::measure(setup, &nodes, options.rounds, options.quick)?)?;
    }
    if options.has(Measurement::Latency) {
        keep(ack_latency::measure(&nodes, options.rounds)?)?;
    }
    if options.has(Measurement::Stop) {
        keep(outages::measure(&mut nodes, Fault::Stop, "stop in order", options.faults)?)?;
    }
    if options.has(Measurement::Kill) {
        keep(outages::measure(&mut nodes, Fault::Kill, "kill -9, default session", options.faults)?)?;
    }
    if options.has(Measurement::CatchUp) {
        keep(follower_catch_up::measure(&mut nodes, options.missed_gb)?)?;
    }
    if options.has(Measurement::Start) {
        keep(metadata_changes::starts(&mut nodes, options.faults)?)?;
    }
    if options.has(Measurement::Controller) {
        keep(metadata_changes::controllers(&mut nodes, options.faults)?)?;
    }
    Ok(())
}
