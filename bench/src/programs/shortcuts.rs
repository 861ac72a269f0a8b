//! The program `shortcuts`: runs a load on Ottla as it is and with single shortcuts switched off, in turns.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::load::setup_requests::create;
use crate::load::warm_memory::WarmMemory;
use crate::load::workload::{HOT, PER_SECOND, Unit, Workload};
use crate::load::{end_to_end_latency, producer};
use crate::programs::cluster::replication_cost::{self, LARGE, SMALL};
use crate::programs::everyday::{PYTHON, brokers, keyed_records};
use crate::results::{Figures, Recorder};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::{MeasuredServer, allow_descriptors};
use crate::servers::split_cores::SplitCores;

const TOPIC: &str = "shortcuts";

#[derive(clap::Args)]
pub struct Options {
    /// The load to measure.
    load: Load,
    /// The values of OTTLA_SHORTCUTS_OFF to compare with a broker that has all shortcuts.
    #[arg(required = true)]
    off: Vec<String>,
    /// The number of rounds. Each starts new brokers for each value.
    #[arg(long, default_value_t = 9)]
    rounds: usize,
    /// A Python that has the package `confluent_kafka`. tests/foreign/setup.sh installs the default.
    #[arg(long, default_value = PYTHON)]
    python: PathBuf,
}

/// The loads, which are short forms of the cases of `headline`.
#[derive(Clone, Copy, clap::ValueEnum)]
pub(super) enum Load {
    Everyday,
    Sparse,
    OneNode,
    OneRecord,
    #[value(name = "replicas-100")]
    SmallReplicated,
    #[value(name = "replicas-1k")]
    LargeReplicated,
    #[value(name = "bulk-100")]
    SmallBulk,
}

/// Measures the load with each value, and reports the savings. They are computed round by round, because the speed of
/// the machine drifts.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let _warm = WarmMemory::for_runs_of(1.5)?;
    let measure = |off: &str| {
        let variables = vec![("OTTLA_SHORTCUTS_OFF", off.to_owned())];
        options.load.measure(&Setup { variables, ..setup.clone() }, &options.python)
    };
    for _ in 0..options.rounds {
        let on = measure("")?;
        for name in &options.off {
            let off = measure(name)?;
            let saved = on.paired_with(&off, |on, off| 100.0 * (1.0 - on / off));
            for (subject, figures) in [("on", on.clone()), ("off", off), ("saved %", saved)] {
                recorder.record(name, subject, figures)?;
            }
        }
    }
    Ok(())
}

impl Load {
    /// Runs one round of the load on new brokers.
    pub(super) fn measure(self, setup: &Setup, python: &Path) -> Result<Figures> {
        match self {
            Load::Everyday => keyed(&brokers::start_three(setup, None)?.targets()?, keyed_records::PER_SECOND, python),
            Load::Sparse => {
                keyed(&brokers::start_three(setup, None)?.targets()?, keyed_records::PER_SECOND / 5, python)
            }
            Load::OneNode => {
                keyed(&[MeasuredServer::of(&brokers::start_one(setup, None)?)?], keyed_records::PER_SECOND, python)
            }
            Load::OneRecord => on_one_partition(setup, one_record),
            Load::SmallReplicated => replicated(setup, &SMALL.with_records(1.8e6)),
            Load::LargeReplicated => replicated(setup, &LARGE.with_bytes(0.4e9)),
            Load::SmallBulk => on_one_partition(setup, |server| {
                Ok(Figures::of([(
                    "CPU",
                    "us",
                    producer::run(server, TOPIC, &SMALL.with_records(4e6))?.cost(Unit::PerMillion),
                )]))
            }),
        }
    }
}

fn keyed(nodes: &[MeasuredServer], per_second: u64, python: &Path) -> Result<Figures> {
    let (warm_up, round) = (Duration::from_secs(1), Duration::from_secs(2));
    let plan =
        keyed_records::Plan { python, partitions: 300, per_second, has_consumer: true, warm_up, rounds: 1, round };
    let all = keyed_records::measure(nodes, &plan)?;
    Ok(Figures::of([("CPU", "us", all.rounds("CPU us")[0]), ("p50", "ms", all.rounds("p50 ms")[0])]))
}

fn on_one_partition(setup: &Setup, measure: fn(&MeasuredServer) -> Result<Figures>) -> Result<Figures> {
    let broker = brokers::start_one(setup, None)?;
    let server = MeasuredServer::of(&broker)?;
    let _cores = SplitCores::new(std::iter::once(server.pid))?;
    create(&server, TOPIC)?;
    measure(&server)
}

fn one_record(server: &MeasuredServer) -> Result<Figures> {
    let run = end_to_end_latency::run(server, TOPIC, &HOT, PER_SECOND, 1)?;
    let median_ns = run.latency_ns(0.5).context("too few records arrived")?;
    Ok(Figures::of([("CPU", "us", run.cost(Unit::PerMillion)), ("p50", "us", median_ns as f64 / 1e3)]))
}

fn replicated(setup: &Setup, workload: &Workload) -> Result<Figures> {
    let costs = replication_cost::round(&brokers::start_three(setup, None)?, workload)?;
    Ok(Figures::of([("all nodes", workload.unit.name(), costs.leader + 2.0 * costs.follower)]))
}
