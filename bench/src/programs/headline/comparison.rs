//! The program `compare`: runs the everyday load and one record at a time on two binaries of Ottla, in turns.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::json;

use super::shortcuts::Load;
use crate::programs::everyday::PYTHON;
use crate::report::rounds::Rounds;
use crate::report::{Report, rounded};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;

const COLUMNS: &[&str] = &["load", "figure", "rounds", "ottla", "other", "ottla / other", "least", "most"];
/// The loads, each with the share of the run's time by which it ends.
const LOADS: [(&str, Load, f64); 2] = [("everyday", Load::Everyday, 0.8), ("one-record", Load::OneRecord, 1.0)];

/// The options of the program `compare`.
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
pub fn run(setup: &Setup, options: &Options) -> Result<Report> {
    allow_descriptors()?;
    let setups = [setup, &Setup { ottla: options.other.clone(), settings: options.settings.clone(), ..setup.clone() }];
    let (begin, mut report) = (Instant::now(), Report::new("compare", COLUMNS));
    for (name, load, share) in LOADS {
        let [mut own, mut other, mut ratios] = <[Rounds; 3]>::default();
        for round in 0.. {
            let (round_begin, mut figures) = (Instant::now(), [Vec::new(), Vec::new()]);
            // The order alternates, because a broker may pay for the removal of its predecessor's files.
            for n in [round % 2, 1 - round % 2] {
                figures[n] = load.measure(setups[n], &options.python)?;
            }
            for (&(figure, value), &(_, base)) in figures[0].iter().zip(&figures[1]) {
                own.add(figure, value);
                other.add(figure, base);
                ratios.add(figure, value / base);
            }
            if begin.elapsed() + round_begin.elapsed() > Duration::from_secs(options.seconds).mul_f64(share) {
                break;
            }
        }
        for (figure, values) in &ratios.figures {
            let [own, other, ratio] = [&own, &other, &ratios].map(|one| one.spread(figure).expect("a round has run"));
            let mut cells = vec![json!(name), json!(figure), json!(values.len())];
            cells.extend([own.median, other.median, ratio.median, ratio.least, ratio.most].map(rounded));
            report.row(cells);
        }
    }
    Ok(report)
}
