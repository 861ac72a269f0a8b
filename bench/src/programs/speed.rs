//! The program `speed`: measures speed and CPU time. The floor, Ottla and other brokers run the same workloads in turn
//! (A B C A B C ...), so that changes of the machine's speed affect all of them.

mod fan_out;
mod many_partitions;
mod many_topics;
mod options;
pub mod servers;
pub mod startup;
mod summary;

use std::time::Duration;

use anyhow::Result;

use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::warm_memory::WarmMemory;
use crate::load::workload::{Kind, Workload};
use crate::report::{Report, ReportOutputs};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::MeasuredServer;
use servers::Servers;
use summary::Results;

use crate::load::{consumer, end_to_end_latency, producer, workload};
pub use options::{CpuPlacement, Options};

/// The maximum time to wait until the files of a topic with thousands of partitions are removed.
const REMOVAL_OF_MANY: Duration = Duration::from_secs(60);

/// Runs the workloads that the options choose on all servers in turn, and returns the table of the results.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    let _warm = WarmMemory::prepare()?;
    let servers = Servers::start(setup, options)?;
    let mut results = Results::default();
    for round in 0..options.rounds {
        let chosen = workload::ALL.iter().filter(|workload| workload.is_named(&options.only));
        for workload in chosen.filter(|workload| round < workload.rounds_max) {
            let workload = if options.quick { workload.tenth() } else { *workload };
            match workload.kind {
                Kind::Start { partitions } => {
                    servers.unpinned(|| startup::run(setup, options.kafka.as_deref(), partitions, &mut results))?;
                }
                Kind::Metadata { topics } => {
                    servers.unpinned(|| many_topics::run(setup, options.kafka.as_deref(), topics, &mut results))?;
                }
                _ => {
                    for server in &servers.all {
                        run_one(server, &workload, &format!("{}-{round}", workload.name), &mut results)?;
                    }
                }
            }
            results.print_new(round, options.rounds);
            outputs.keep(&results.report())?;
        }
    }
    Ok(results.report())
}

fn run_one(server: &MeasuredServer, workload: &Workload, topic: &str, results: &mut Results) -> Result<()> {
    match workload.kind {
        Kind::Throughput { also_consumed } => {
            create(server, topic)?;
            server.wait_until_idle(REMOVAL)?;
            results.add(workload.name, workload.unit, server, producer::run(server, topic, workload)?);
            if let Some(name) = also_consumed {
                results.add(name, workload.unit, server, consumer::run(server, topic, workload)?);
            }
        }
        Kind::Latency { per_second, seconds } => {
            create(server, topic)?;
            let run = end_to_end_latency::run(server, topic, workload, per_second, seconds)?;
            results.add(workload.name, workload.unit, server, run);
        }
        Kind::FanOut { consumers } => fan_out::run(server, topic, workload, consumers, results)?,
        // The floor has a single partition.
        Kind::Partitions { count } if count > 1 && server.is_floor() => return Ok(()),
        Kind::Partitions { count } => {
            results.add(workload.name, workload.unit, server, many_partitions::run(server, topic, workload, count)?);
            delete(server, topic)?;
            return server.wait_until_idle(REMOVAL_OF_MANY);
        }
        Kind::Start { .. } | Kind::Metadata { .. } => unreachable!("they have brokers of their own"),
    }
    delete(server, topic)
}
