//! The program `operations`: measures single operations through each interface, at a usual size and at ten times that.
//! Its table begins with the operation whose CPU time grows most, or is highest beside that of a rival such as kcat.

mod administration;
mod clients;
mod copies;
mod large_cluster;
mod meter;
mod ranking;
mod records;
mod requests;
mod segments;

use std::path::PathBuf;

use anyhow::Result;
use clap::ValueEnum as _;

use crate::results::Recorder;
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;
use meter::{Meter, Size};
pub use ranking::report;

/// A part of the program `operations`.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// Kafka's requests beside many topics, groups and ACLs.
    Requests,
    /// Commands, pages and metrics beside many topics, groups, ACLs and schemas.
    Administration,
    /// Commands, the Rust client and HTTP with many records.
    Records,
    /// The expiry and the upload of many segments.
    Segments,
}

/// The parts and the sizes of the program `operations`.
#[derive(clap::Args)]
pub struct Options {
    /// Runs only these parts. The default is all of them.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// The usual number of topics. There are 8 times as many ACLs, a tenth as many groups, schemas and quotas, half as
    /// many segments, and 100 times as many records.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(10..))]
    topics: u32,
    /// The number of times that each operation is measured.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// The directory of an unpacked Apache Kafka, which gets the same requests.
    #[arg(long, value_name = "DIST")]
    with_kafka: Option<PathBuf>,
}

/// Runs the parts that `options` select, each with new brokers for each size.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let parts = if options.only.is_empty() { Part::value_variants() } else { &options.only };
    // The two sizes of a part follow each other, because the speed of a virtual machine drifts.
    for (part, size) in parts.iter().flat_map(|part| [(part, Size::Usual), (part, Size::TenTimes)]) {
        let topics = options.topics as usize * size.factor();
        let meter = &mut Meter { setup, recorder, size, rounds: options.rounds as usize };
        match part {
            Part::Requests => requests::measure(meter, topics, options.with_kafka.as_deref())?,
            Part::Administration => administration::measure(meter, topics)?,
            Part::Records => records::measure(meter, topics * 100)?,
            Part::Segments => segments::measure(meter, topics / 2)?,
        }
    }
    Ok(())
}
