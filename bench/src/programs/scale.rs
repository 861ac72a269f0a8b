//! The program `scale`: measures costs that grow with the number of connections, partitions and consumers, or with the
//! size of a log.

mod connections;
mod consumers;
mod log_growth;
mod partitions;
mod setup;

use anyhow::Result;

use crate::report::{Report, ReportOutputs};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;
use setup::{Brokers, Figures};

pub use setup::{Measurement, Options};

const COLUMNS: &[&str] = &["what", "count", "server", "figure", "unit"];

/// Runs the requested measurements one after the other. Each runs on Ottla and then, if requested, on Kafka, with empty
/// data directories.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    allow_descriptors()?;
    let mut table = Figures(Report::new("scale", COLUMNS).plotted(&["what", "count", "unit"], "server", "figure"));
    let brokers = Brokers { setup, options };
    let wanted = |what: Measurement| options.only.is_empty() || options.only.contains(&what);
    if wanted(Measurement::Connections) {
        connections::run(&brokers, &mut table)?;
        outputs.keep(&table.0)?;
    }
    if wanted(Measurement::Partitions) {
        partitions::run(&brokers, &mut table)?;
        outputs.keep(&table.0)?;
    }
    if wanted(Measurement::Consumers) {
        consumers::run(&brokers, &mut table)?;
        outputs.keep(&table.0)?;
    }
    if wanted(Measurement::Growth) {
        log_growth::run(&brokers, &mut table)?;
    }
    Ok(table.0)
}
