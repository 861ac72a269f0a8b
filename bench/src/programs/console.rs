//! The program `console`: measures the searches of the web console, and what it costs while nobody uses it.

mod search;
mod start;

use anyhow::Result;

use crate::results::Recorder;
use crate::servers::broker_process::Setup;

/// A part of the program `console`.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Measurement {
    /// The speed of searches, and their effect on a producer and a consumer.
    Search,
    /// The memory and the start of a broker with and without the console.
    Start,
}

/// The parts and the sizes of the program `console`.
#[derive(clap::Args)]
pub struct Options {
    /// Runs only these measurements. The default is all of them.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Measurement>,
    /// The size of the searched topic, in MB.
    #[arg(long, default_value_t = 1_000)]
    megabytes: usize,
    /// The number of rounds of one second in which latencies are measured: alone, during searches, and beside a reader.
    #[arg(long, default_value_t = 15)]
    seconds: u64,
    /// The number of starts with the console, and without it.
    #[arg(long, default_value_t = 21)]
    starts: usize,
}

/// Runs the measurements that `options` select.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    let is_wanted = |measurement| options.only.is_empty() || options.only.contains(&measurement);
    // The starts go first, because the disk is busy for a while after the other measurements.
    if is_wanted(Measurement::Start) {
        start::measure(setup, options.starts, recorder)?;
    }
    if is_wanted(Measurement::Search) {
        for value_bytes in [100, 1_024] {
            search::measure(setup, value_bytes, options.megabytes * 1_000_000, options.seconds, recorder)?;
        }
    }
    Ok(())
}
