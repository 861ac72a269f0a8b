//! The program `tiering`: measures tiered storage with SeaweedFS behind a proxy that delays and counts requests.

mod bucket;
mod download;
mod http;
mod many_objects;
mod many_readers;
mod neighbour;
mod one_reader;
mod plan;
mod proxy;
mod replacement;
pub mod topics;
mod unused;

use anyhow::Result;
use clap::ValueEnum;

use crate::load::warm_memory::WarmMemory;
use crate::results::{Outcome, Recorder};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;
use plan::Plan;

#[derive(clap::Args)]
pub struct Options {
    /// Runs only these cases. The default is all of them.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Case>,
    #[command(flatten)]
    plan: Plan,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// The rate of one consumer, beside a plain parallel download.
    Read,
    /// The requests to the store before the first record after a seek.
    Seek,
    /// The everyday load beside uploads and a remote reader, and beside a local cold reader.
    Neighbour,
    /// The time until a node with an empty disk is in sync, with and without tiering.
    Replace,
    /// The memory and the cache with 100 remote readers.
    Readers,
    /// The start and the memory with a partition of many objects.
    Objects,
    /// The threads and requests of a broker that has a store and no tiered topic.
    Unused,
}

/// Runs the chosen cases, each with its own store and brokers. A case that fails doesn't end the run.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let Options { only, plan } = options;
    let _warm = WarmMemory::for_runs_of(2.0 * plan.bytes() as f64 / 1e9)?;
    for case in if only.is_empty() { Case::value_variants() } else { only } {
        let measured = match case {
            Case::Read => one_reader::measure_rate(setup, plan),
            Case::Seek => one_reader::measure_seek(setup, plan),
            Case::Neighbour => neighbour::measure(setup, plan),
            Case::Replace => replacement::measure(setup, plan),
            Case::Readers => many_readers::measure(setup, plan),
            Case::Objects => many_objects::measure(setup, plan),
            Case::Unused => unused::measure(setup, plan),
        };
        let value = case.to_possible_value().expect("no case is hidden");
        let name = value.get_name();
        match measured {
            Ok(figures) => recorder.record(name, "Ottla", figures)?,
            Err(error) => recorder.record_outcome(name, "Ottla", Outcome::Failed(format!("{error:#}")))?,
        }
    }
    Ok(())
}
