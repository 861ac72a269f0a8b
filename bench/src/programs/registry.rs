//! The program `registry`: measures the requests to the schema registry, its start, and the work on records.

mod decoding;
mod requests;
mod start;
mod validation;

use std::time::Duration;

use anyhow::Result;

use crate::results::Recorder;
use crate::servers::broker_process::Setup;

/// A part of the program `registry`.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Measurement {
    /// Lookups and registrations over HTTP, in a cluster of three nodes.
    Requests,
    /// The start and the memory of a broker with many schemas, and with none.
    Start,
    /// The speed of `ottla consume` with and without decoding.
    Decoding,
    /// The CPU time of a broker that checks schema ids, beside that for a compacted topic.
    Validation,
}

/// The parts and the sizes of the program `registry`.
#[derive(clap::Args)]
pub struct Options {
    /// Runs only these measurements. The default is all of them.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Measurement>,
    /// The numbers of schemas with which a broker starts.
    #[arg(long, value_delimiter = ',', default_value = "0,10000,100000")]
    schemas: Vec<usize>,
    /// The number of records of each format.
    #[arg(long, default_value_t = 300_000)]
    records: usize,
    /// The duration of each round of requests, in milliseconds.
    #[arg(long, default_value_t = 500)]
    round_ms: u64,
    /// The number of times that each figure is measured.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
}

/// Runs the measurements that `options` select.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    let is_wanted = |measurement| options.only.is_empty() || options.only.contains(&measurement);
    if is_wanted(Measurement::Start) {
        options.schemas.iter().try_for_each(|count| start::measure(setup, *count, options.rounds, recorder))?;
    }
    if is_wanted(Measurement::Requests) {
        requests::measure(setup, Duration::from_millis(options.round_ms), options.rounds, recorder)?;
    }
    if is_wanted(Measurement::Decoding) {
        decoding::measure(setup, options.records, options.rounds, recorder)?;
    }
    if is_wanted(Measurement::Validation) {
        validation::measure(setup, options.rounds, recorder)?;
    }
    Ok(())
}
