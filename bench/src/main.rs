//! Programs that measure the `ottla` binary over sockets. Each starts its own broker and prints a table. README.md
//! describes the programs.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a program beside the broker: it has clocks, files and sockets of its own"
)]

mod load;
mod programs;
mod results;
mod servers;

use std::path::PathBuf;

use anyhow::{Result, ensure};
use clap::{Parser, Subcommand};

use programs::{
    balance_plan, cluster, compaction, compare, connections, console, durable_writes, everyday, headline, idle, link,
    memory_limit, operations, queue, rebalances, recovery, registry, shortcuts, slow_disk, tiering, transactions,
};
use results::{Recorder, run_conditions, table};
use servers::broker_process::Setup;
use servers::floor;

/// Measures the ottla binary.
#[derive(Parser)]
struct Arguments {
    /// The ottla binary. The default is the one in the directory of this program, which `cargo build --release`
    /// creates.
    #[arg(long, global = true)]
    ottla: Option<PathBuf>,
    /// The directory for the broker's data, which is removed at the end. Its filesystem affects the figures.
    #[arg(long, global = true, default_value = "target")]
    dir: PathBuf,
    /// Shuts brokers down gracefully instead of killing them, so that an instrumented binary writes its profile.
    #[arg(long, global = true)]
    stop_cleanly: bool,
    /// Prints one line of JSON instead of a table.
    #[arg(long, global = true)]
    json: bool,
    /// Also writes the JSON to this file.
    #[arg(long, global = true)]
    save: Option<PathBuf>,
    /// Writes a chart of the figures to this SVG file.
    #[arg(long, global = true)]
    plot: Option<PathBuf>,
    #[command(subcommand)]
    program: Program,
}

#[derive(Subcommand)]
enum Program {
    /// Measures the main cases beside the floor and Kafka, and writes docs/reference/performance.md with its chart.
    Headline(headline::Options),
    /// Measures the CPU time of single operations through each interface, at a usual size and at ten times that.
    Operations(operations::Options),
    /// Measures an everyday load and a noisy neighbour, with clients of librdkafka.
    Everyday(everyday::Options),
    /// Measures the other clients of a node while a producer offers more than one of its disks takes.
    SlowDisk(slow_disk::Options),
    /// Measures a share group with 1, 10 and 100 workers, and the memory for its backlog.
    Queue(queue::Options),
    /// Measures the time in which the balancer plans for a cluster that has grown.
    BalancePlan(balance_plan::Options),
    /// Measures the searches of the web console, and its cost while nobody uses it.
    Console(console::Options),
    /// Measures the requests to the schema registry, its start with many schemas, and the decoding of records.
    Registry(registry::Options),
    /// Measures tiered storage with SeaweedFS: readers, their neighbours, the replacement of a node, and memory.
    Tiering(tiering::Options),
    /// Measures a link between two clusters, beside MirrorMaker 2.
    Link(link::Options),
    /// Measures the time from a start after `kill -9` or a graceful shutdown to the first responses.
    Recovery(recovery::Options),
    /// Measures the memory and descriptors of idle partitions.
    Idle(idle::Options),
    /// Measures produce requests that are on disk when they are acknowledged.
    Durable(durable_writes::Options),
    /// Measures what the shortcuts of the data path save, each alone.
    Shortcuts(shortcuts::Options),
    /// Compares the CPU time of the everyday load and of one record at a time with that of another binary of Ottla.
    Compare(compare::Options),
    /// Measures what a transaction costs.
    Transactions(transactions::Options),
    /// Measures the duration of rebalances.
    Rebalances(rebalances::Options),
    /// Measures the compaction of a topic, and how long the clients of another topic wait meanwhile.
    Compaction(compaction::Options),
    /// Measures partitions with three replicas: CPU time, latencies, and the time without a leader after a failure.
    Cluster(cluster::Options),
    /// Runs the floor: the minimal server with which the brokers are compared.
    Floor(floor::Options),
    /// Measures the memory of idle connections.
    Connections(connections::Options),
    /// Measures the peak memory of nodes with a memory limit and many clients.
    MemoryLimit(memory_limit::Options),
}

fn main() -> Result<()> {
    let Arguments { ottla, dir, stop_cleanly, json, save, plot, program } = Arguments::parse();
    if let Program::Floor(options) = &program {
        return floor::run(options);
    }
    let setup = Setup {
        ottla: ottla.map_or_else(sibling, Ok)?,
        dir,
        stops_cleanly: stop_cleanly,
        variables: Vec::new(),
        settings: Vec::new(),
    };
    let mut recorder = Recorder::new(save, plot);
    let measures = !matches!(&program, Program::Headline(options) if !options.measures());
    let _lock = measures.then(|| run_conditions::observe(&setup.dir, &mut recorder.results));
    let ended = run(&program, &setup, &mut recorder);
    // A program that ends with an error still shows what it has measured.
    let results = &recorder.results;
    match program {
        _ if results.subjects().is_empty() => {}
        _ if json => println!("{}", results::json::encode(results)),
        Program::Headline(_) => println!("{}", headline::tables(results)),
        Program::Operations(_) => println!("{}", operations::report(results)),
        _ => println!("{}", table::report(results)),
    }
    ended?;
    ensure!(results.failures() == 0, "{} measurements failed", results.failures());
    Ok(())
}

fn run(program: &Program, setup: &Setup, recorder: &mut Recorder) -> Result<()> {
    match program {
        Program::Headline(options) => headline::run(setup, options, recorder),
        Program::Operations(options) => operations::run(setup, options, recorder),
        Program::Everyday(options) => everyday::run(setup, options, recorder),
        Program::SlowDisk(options) => slow_disk::run(setup, options, recorder),
        Program::Queue(options) => queue::run(setup, options, recorder),
        Program::BalancePlan(options) => balance_plan::run(options, recorder),
        Program::Console(options) => console::run(setup, options, recorder),
        Program::Registry(options) => registry::run(setup, options, recorder),
        Program::Tiering(options) => tiering::run(setup, options, recorder),
        Program::Link(options) => link::run(setup, options, recorder),
        Program::Recovery(options) => recovery::run(setup, options, recorder),
        Program::Idle(options) => idle::run(setup, options, recorder),
        Program::Durable(options) => durable_writes::run(setup, options, recorder),
        Program::Shortcuts(options) => shortcuts::run(setup, options, recorder),
        Program::Compare(options) => compare::run(setup, options, recorder),
        Program::Transactions(options) => transactions::run(setup, options, recorder),
        Program::Rebalances(options) => rebalances::run(setup, options, recorder),
        Program::Compaction(options) => compaction::run(setup, options, recorder),
        Program::Cluster(options) => cluster::run(setup, options, recorder),
        Program::Floor(_) => unreachable!("the floor has no results"),
        Program::Connections(options) => connections::run(setup, options, recorder),
        Program::MemoryLimit(options) => memory_limit::run(setup, options, recorder),
    }
}

/// Returns the path of the `ottla` binary in the directory of this program. A binary elsewhere might be older than the
/// code to measure.
fn sibling() -> Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name("ottla"))
}
