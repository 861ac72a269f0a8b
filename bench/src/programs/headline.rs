//! The program `headline`: measures the main cases on the floor, Ottla and Apache Kafka in one run, and writes
//! docs/reference/performance.md with its chart.

mod cell;
mod chart;
pub mod cold_reads;
mod contents;
mod curve;
mod disk;
mod facts;
mod lengths;
mod one_node;
mod page;
mod rates;
mod runner;
mod server;
mod standard_loads;
mod starts;
mod steady_loads;
#[cfg(test)]
mod tests;
mod three_nodes;
mod tls;
mod wide_requests;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use clap::builder::PossibleValuesParser;

use crate::load::warm_memory::WarmMemory;
use crate::programs::everyday::PYTHON;
use crate::results::run_conditions::stolen_ms;
use crate::results::{Recorder, Results, json};
use crate::servers::broker_process::Setup;
use crate::servers::measured_server::allow_descriptors;
use lengths::Lengths;
pub use page::tables;
use runner::{Plan, Runner};

#[derive(clap::Args)]
pub struct Options {
    /// The directory of an unpacked Apache Kafka. Without it, Kafka's figures are missing.
    #[arg(long, value_name = "DIST")]
    with_kafka: Option<PathBuf>,
    /// Another build of Ottla, such as target/profile-guided/ottla, which the main cases show beside that of --ottla.
    #[arg(long, value_name = "FILE")]
    second_build: Option<PathBuf>,
    /// Runs only these cases, and prints their tables instead of writing the page.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(contents::cases()))]
    only: Vec<String>,
    /// Shortens all cases and warm-ups, only to see that everything works. The page says so.
    #[arg(long)]
    quick: bool,
    /// The duration of the case `sustained`, instead of ten minutes. Its segments and retention shrink with it.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(5..))]
    sustained_seconds: Option<u64>,
    /// Measures nothing, and writes the page from the JSON of an earlier run.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["with_kafka", "second_build", "only", "quick"])]
    from: Option<PathBuf>,
    /// The directory in which performance.md, performance.svg and performance.json are written.
    #[arg(long, value_name = "DIR", default_value = "docs/reference")]
    docs: PathBuf,
    /// A Python that has the package `confluent_kafka`. tests/foreign/setup.sh installs the default.
    #[arg(long, default_value = PYTHON)]
    python: PathBuf,
}

impl Options {
    /// Returns `false` if the results come from a file.
    pub fn measures(&self) -> bool {
        self.from.is_none()
    }
}

/// Measures the cases or reads their results, and writes the page. A case that fails is a part of the results.
pub fn run(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    let writes_page = options.only.is_empty();
    ensure!(!writes_page || options.docs.is_dir(), "{} is no directory: see --docs", options.docs.display());
    match &options.from {
        Some(file) => {
            recorder.results = read(file).with_context(|| format!("{} has no results of `headline`", file.display()))?
        }
        None => measure(setup, options, recorder)?,
    }
    if writes_page {
        let results = &recorder.results;
        fs::write(options.docs.join("performance.json"), format!("{:#}\n", json::encode(results)))?;
        fs::write(options.docs.join("performance.md"), page::markdown(results))?;
        fs::write(options.docs.join("performance.svg"), chart::svg(results))?;
    }
    Ok(())
}

fn read(file: &Path) -> Result<Results> {
    let results = json::decode(&fs::read_to_string(file)?)?;
    // All programs write this form, and the results of another one would empty the page.
    ensure!(results.facts.contains_key("build"), "another program has written it");
    Ok(results)
}

fn measure(setup: &Setup, options: &Options, recorder: &mut Recorder) -> Result<()> {
    recorder.save_by_default(setup.dir.join("headline.json"));
    let (begin, stolen) = (Instant::now(), stolen_ms());
    let lengths = if options.quick { Lengths::QUICK } else { Lengths::FULL };
    let sustained_seconds = options.sustained_seconds.unwrap_or(lengths.sustained_seconds);
    let lengths = Lengths { sustained_seconds, ..lengths };
    let second_build = options.second_build.clone().map(|ottla| Setup { ottla, ..setup.clone() });
    let plan = Plan { setup, second_build, kafka: options.with_kafka.as_deref(), python: &options.python, lengths };
    facts::add(&plan, &mut recorder.results)?;
    let mut runner = Runner { recorder, only: &options.only };
    allow_descriptors()?;
    let _warm = WarmMemory::for_runs_of(2.0 * lengths.neighbour_gigabytes)?;
    for cases in [three_nodes::measure, one_node::measure, starts::measure] {
        if let Err(error) = cases(&plan, &mut runner) {
            runner.keep_interruption(&error)?;
        }
    }
    let duration = format!(
        "{:.1} minutes; the host of the machine took away {:.1} s of CPU time",
        begin.elapsed().as_secs_f64() / 60.0,
        (stolen_ms() - stolen) as f64 / 1e3
    );
    recorder.results.facts.insert("duration".to_owned(), duration);
    recorder.save()
}
