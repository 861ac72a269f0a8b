//! The program `compare`: runs two rates of the everyday load, and one record at a time, on two binaries in turns.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::shortcuts::Load;
use crate::programs::everyday::PYTHON;
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;

/// The loads, each with the share of the run's time by which it ends.
const LOADS: [(&str, Load, f64); 3] =
    [("everyday", Load::Everyday, 0.4), ("sparse", Load::Sparse, 0.8), ("one-record", Load::OneRecord, 1.0)];

#[derive(clap::Args)]
pub struct Options {
    /// The binary with which that of --ottla is compared.
    other: PathBuf,
    /// A setting that only the other binary gets.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// The duration of the run. Each load has as many rounds as fit, and at least one.
    #[arg(long, default_value_t = 110)]
    seconds: u64,
    /// A Python that has the package `confluent_kafka`. tests/foreign/setup.sh installs the default.
    #[arg(long, default_value = PYTHON)]
    python: PathBuf,
}

/// Measures both binaries, and reports their ratios. These are computed round by round, because the speed of the
/// machine drifts.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    allow_descriptors()?;
    let setups = [setup, &Setup { ottla: options.other.clone(), settings: options.settings.clone(), ..setup.clone() }];
    let begin = Instant::now();
    for (name, load, share) in LOADS {
        for round in 0.. {
            let (round_begin, mut figures) = (Instant::now(), <[Figures; 2]>::default());
            // The order alternates, because a broker may pay for the removal of its predecessor's files.
            for n in [round % 2, 1 - round % 2] {
                figures[n] = load.measure(setups[n], &options.python)?;
            }
            let [own, other] = figures;
            let ratios = own.paired_with(&other, |own, other| own / other);
            for (subject, figures) in [(OTTLA, own), ("other", other), ("Ottla / other", ratios)] {
                recorder.record(name, subject, figures)?;
            }
            if begin.elapsed() + round_begin.elapsed() > Duration::from_secs(options.seconds).mul_f64(share) {
                break;
            }
        }
    }
    Ok(())
}
